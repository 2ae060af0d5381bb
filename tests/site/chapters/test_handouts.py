"""What the handouts say is what a run shows, and their links lead to chapters."""

import re
from pathlib import Path

import pytest
from markdown_it import MarkdownIt

from consensus_lab.board.rules_card import card_file, rules_card
from consensus_lab.course.steps.units import units
from consensus_lab.course.work.assignments import name_of
from consensus_lab.course.work.unit_progress import in_order_of_steps, is_further, main_exercises
from consensus_lab.grading.exercise_checks import script
from consensus_lab.grading.lessons import Lesson, find_lesson, lessons
from consensus_lab.grading.promises.single_node import SingleNode
from consensus_lab.grading.schedules import Played
from consensus_lab.grading.tasks import CARD, task_of
from consensus_lab.grading.workbook import start
from consensus_lab.language.catalogue import speaking
from consensus_lab.plugins.descriptor import descriptors
from consensus_lab.protocols import paxos, zab
from consensus_lab.protocols.paxos.messages import Accept, Accepted, Ballot, Prepare, Promise
from consensus_lab.site.handouts import RUNS, page, whole_handout
from consensus_lab.site.workbench.data import described
from consensus_lab.site.workbench.step_markers import STEP_MARKER, story_in_marker
from consensus_lab.zookeeper.core.log_names import LogNames
from consensus_lab.zookeeper.teaching.exercises.recipe_checks import clients
from consensus_lab.zookeeper.teaching.simulation.live_server import LiveServer, Received
from consensus_lab.zookeeper.teaching.simulation.messages import (
    CheckVersion,
    Create,
    CreateMode,
    Delete,
    Exists,
    Multi,
    Sync,
)
from tests.grading.lessons import rule_lessons
from tests.tools.handouts import handout_files, with_current_cards

HANDOUTS = ("README.md", "README.zh.md")
EXERCISE_NUMBER = re.compile(r"^(?:### )?(\d+)\. (?:`|\*\*)[A-Z]\w+(?:\.\w+|`$)", re.MULTILINE)
"""Matches the heading of an exercise's section or, in lesson 00, its list item."""
OF_ZOOKEEPER = pytest.mark.parametrize("lesson", lessons()[7:17], ids=lambda lesson: lesson.name)


def says(lesson: str, english: str, chinese: str = "") -> bool:
    texts = (" ".join(find_lesson(lesson).read(file).split()) for file in HANDOUTS)
    return all(words in text for words, text in zip((english, chinese or english), texts, strict=True))


def test_the_queue_of_lesson_07_has_the_cversion_that_a_client_sees():
    server = LiveServer(("c1",), ("/queue",), exact=True)

    def answer(request):
        return server.tell(Received("c1", request)).sent[0][1].value

    made = [answer(Create("/queue/n-", CreateMode.PERSISTENT_SEQUENTIAL)) for _ in range(7)]
    for path in made[:5]:
        answer(Delete(path))
    assert all(says("znodes", path.removeprefix("/queue/")) for path in made[5:])
    assert says("znodes", f"queue cversion {answer(Exists('/queue')).cversion} ")
    assert server.database.tree.nodes["/queue"].cversion == len(made)
    assert says("znodes", "`cversion` counts only the creations", "`cversion` 只记创建的次数")


@pytest.mark.parametrize(
    ("watch", "meanwhile", "events"),
    [
        ("Exists('/a', watch=True)", ["Create('/a')"], 1),
        ("Exists('/a', watch=True)", ["Create('/a')", "Delete('/a')"], 0),
        ("AddWatch('/a', mode=AddWatchMode.PERSISTENT)", ["Create('/a')"], 0),
    ],
)
def test_lesson_08_names_the_changes_that_a_reconnect_does_not_report(watch, meanwhile, events):
    cut = [f"submit c1 {watch}", "run for 0.1 s", "reset c1 -> zk", "deliver c1 -> zk Disconnected", "cut c1 -> zk"]
    back = ["run for 0.1 s", "heal all", "run for 9 s", "expect c1.state = CONNECTED", f"expect c1.events = {events}"]
    script(clients(None), "\n".join([*cut, *(f"submit c2 {request}" for request in meanwhile), *back]))
    assert says("watches", "cannot see a node that was created and deleted again", "被创建、又被删除，服务器就看不出来")
    assert says("watches", "For persistent watches it compares nothing", "对于持久 Watcher，服务器不做任何比较")


def test_our_client_of_lesson_09_waits_longer_than_that_of_java():
    script(clients(None), "partition c1 | zk c2\nrun for 30 s\nexpect c1.state = CONNECTING")
    assert says("sessions", "our client, which waits until a server tells it", "一直等服务器告知结果")


def test_the_check_of_lesson_11_is_logged_like_any_write_and_sync_is_not():
    server = LiveServer(("c1",), ("/order",), exact=True)
    requests = Sync("/order"), Multi((CheckVersion("/order", -1),))
    assert [len(server.tell(Received("c1", request)).records) for request in requests] == [0, 1]
    assert server.database.tree.nodes["/order"].version == 0


def test_the_folder_of_lesson_15_needs_the_log_that_looks_older_than_its_snapshot():
    for file in HANDOUTS:
        text = find_lesson("server").read(file)
        (snapshot,), logs = re.findall(r"^snapshot\.(\w+)", text, re.M), re.findall(r"^log\.\w+", text, re.M)
        assert LogNames(logs).after(int(snapshot, 16)) == logs == ["log.1", "log.c", "log.1f"]


def test_only_committed_histories_are_beginnings_of_each_other():
    story = """
        run
        submit n3 WriteRequest(session=3, cxid=1, operation=Increment(1))
        sync n3
        crash n3
        run until n2.state = LEADING
        run until n2.zab_state = BROADCAST
        submit n2 WriteRequest(session=2, cxid=1, operation=Increment(10))
        run
        recover n3
        expect n3.log = (Zxid(1, 1),)
        expect n2.log = (Zxid(2, 1),)
    """
    script(zab.cast(ticking=False), story)
    assert "*committed* histories" in (RUNS.parent / "pages" / "side-by-side.md").read_text("utf-8")
    assert "*已提交*的历史" in (RUNS.parent / "zh" / "side-by-side.md").read_text("utf-8")


@OF_ZOOKEEPER
def test_a_handout_links_to_its_chapters_in_its_own_language(lesson: Lesson):
    english, chinese = (re.findall(r"\]\(([^)]+)\)", lesson.read(file)) for file in HANDOUTS)
    assert english
    assert chinese == [link.replace("/pages/", "/zh/") for link in english]
    assert [link for link in english + chinese if not (lesson.folder / link.partition("#")[0]).is_file()] == []


@OF_ZOOKEEPER
@pytest.mark.parametrize("language", ["en", "zh"])
def test_on_the_site_the_runs_come_before_the_exercises(lesson: Lesson, language: str):
    with speaking(language):
        text = page(lesson)
    first_exercise = EXERCISE_NUMBER.search(text)
    assert first_exercise
    assert text.rindex("<!-- trace:") < first_exercise.start()
    assert "](../" not in text


@pytest.mark.parametrize("lesson", rule_lessons(), ids=lambda lesson: lesson.name)
@pytest.mark.parametrize(("language", "folder"), [("en", "pages"), ("zh", "zh")])
def test_on_the_site_a_story_is_a_link_to_its_figure_and_no_command(lesson: Lesson, language: str, folder: str):
    with speaking(language):
        text = page(lesson)
    assert re.findall(r"consensus-lab play [\w-]+/\S+", text) == []
    links = re.findall(r"\[`([^`]+)`]\(([\w.-]*)#story-", text)
    assert links or not re.search(r"consensus-lab play [\w-]+/", lesson.read("README.md"))
    for story, file in links:
        target = (RUNS.parent / folder / file).read_text("utf-8") if file else text
        in_steps = [story_in_marker(arguments) for arguments in STEP_MARKER.findall(target)]
        assert f"<!-- trace: {story} " in target or story in in_steps


@pytest.mark.parametrize("lesson", ["two-phase-commit", "paxos", "multi-paxos", "election", "zab", "raft"])
def test_a_handout_with_games_states_the_scale_of_their_points(lesson: str):
    longer, least = f"{Played(25, 20).share:.0%}", f"{Played(1000, 20).share:.0%}"
    assert says(lesson, f"25 steps where 20 would do earn {longer}", f"20 步能赢而你用了 25 步，就得 {longer}")
    assert says(lesson, f"less than {least}", f"至少得 {least}")


def test_the_acceptor_of_lesson_03_treats_duplicates_as_its_handout_says():
    node, ballot = SingleNode(None, paxos.cast(), "a1"), Ballot(1, "p1")
    requests = Prepare(ballot), Prepare(ballot), Accept(ballot, "red"), Accept(ballot, "red")
    assert [bool(node.hears("p1", each).sent(Promise, Accepted)) for each in requests] == [True, False, True, True]
    assert says("paxos", "ignores a repeated `Prepare`", "重复的 `Prepare` 不予理睬")


@pytest.mark.parametrize("name", ["two-phase-commit", "paxos", "multi-paxos", "election", "zab", "raft"])
def test_a_handout_names_every_message_and_timer_that_wins_its_games(name: str):
    lesson = find_lesson(name)
    adversary = [exercise for exercise in lesson.exercises if not exercise.extra][-1]
    needed = re.findall(r"(?:deliver \S+ -> \S+|fire \S+) (\w+)", lesson.solution(adversary).rule)
    assert needed
    assert [word for word in needed if not says(name, word)] == []


def test_the_solution_that_lesson_14_says_to_compare_with_is_shown_with_its_helper():
    lesson = find_lesson("queues-and-barriers")
    assert "async def wait_for_end_of_round" in lesson.solution(lesson.exercise(5)).rule


@pytest.mark.parametrize("lesson", [each for each in lessons() if each.is_project], ids=lambda lesson: lesson.name)
def test_a_project_points_to_the_chapter_on_debugging_and_names_its_command(lesson: Lesson):
    assert says(lesson.name, "site/pages/finding-a-bug.md", "site/zh/finding-a-bug.md")
    assert says(lesson.name, "consensus-lab grade . 1 --again")


def test_a_students_handout_names_its_chapter_without_a_dead_link(tmp_path):
    start(find_lesson("znodes"), tmp_path)
    start(find_lesson("znodes"), tmp_path)  # and it does not count as changed by the student
    handout = (tmp_path / "README.md").read_text("utf-8")
    assert "*The tree, versions and ACLs*" in handout
    assert "../../course" not in handout


# -- a lesson can be done from its handout and exercise.py -------------------------------------------------------------

EVERY_HANDOUT = pytest.mark.parametrize(
    ("lesson", "file"),
    [pytest.param(lesson, file, id=f"{lesson.name}-{file}") for lesson in lessons() for file in HANDOUTS],
)
HAND_IN = 'consensus-lab learn pack --all "Your Name"'
CODE_OF_A_STEP = re.compile(
    r"starting code|(rule|code) that you (start|begin) with|already has (a correct|this rule)"
    r"|already written for you|\b(the step's|the step has|a later step)|press `f`|What is missing\?|Repair it\."
    r"|初始代码|初稿|替你写好|步骤里已经|按 `f`",
    re.IGNORECASE,
)


def how_to_work(handout: str) -> str:
    (section,) = re.findall(r"^## (?:How to work|[^\n]*\{#how-to-work\})\n(.*?)(?=^## |\Z)", handout, re.M | re.S)
    return section


def commands_in(section: str) -> list[str]:
    """The lines of a section's first block of commands, without their comments."""
    block = section.split("```")[1].removeprefix("sh\n")
    return [line.partition("#")[0].strip() for line in block.splitlines()]


@EVERY_HANDOUT
def test_how_to_work_begins_with_pytest_and_needs_no_copy(lesson: Lesson, file: str):
    handout = lesson.read(file)
    section = how_to_work(handout)
    commands = commands_in(section)
    assert section.startswith("\n```sh\n")
    assert commands[0] == "pytest ."
    assert {"consensus-lab learn hint .", "consensus-lab grade .", HAND_IN} <= set(commands)
    assert "`consensus-lab pytest .`" in section
    assert re.findall(r"^cd .*", handout, re.MULTILINE) == []
    # A lesson's name may lead to another copy, or make one. Only "." is always the folder that the student is in.
    assert [command for command in commands if lesson.short in command.split()] == []
    assert commands == commands_in(how_to_work(lesson.read("README.md")))


@pytest.mark.parametrize("lesson", lessons(), ids=lambda lesson: lesson.name)
def test_the_example_of_selecting_tests_names_an_exercise(lesson: Lesson):
    (selected,) = re.findall(r"^pytest \. -k (\w+)", lesson.read("README.md"), re.MULTILINE)
    assert [each.name for each in lesson.exercises if selected.lower() in each.name.lower()] == [selected]


@EVERY_HANDOUT
def test_no_task_or_hint_speaks_of_code_that_only_a_step_has(lesson: Lesson, file: str):
    texts = [lesson.read(file.replace("README", "hints"))]
    for exercise in lesson.exercises:
        texts += [exercise.question, task_of(exercise, lesson.read(file))]
    one_line = " ".join(" ".join(texts).split())
    assert [found[0] for found in CODE_OF_A_STEP.finditer(one_line)] == []


@EVERY_HANDOUT
def test_the_hints_name_a_command_that_works_as_it_stands(lesson: Lesson, file: str):
    assert "`consensus-lab learn hint`" not in lesson.read(file.replace("README", "hints"))


@pytest.mark.parametrize("file", HANDOUTS)
@pytest.mark.parametrize(
    ("name", "exercise", "exception"),
    [
        ("election", "JudgingPeer", "self.weightless"),
        ("election", "CheckingPeer", "ctx.me"),
        ("zab", "TruncatingFollower", "self.needs_snapshot"),
        ("locks", "SturdyLock", "__lock__"),
    ],
)
def test_a_special_case_that_a_step_provides_is_part_of_the_requirement(
    name: str, exercise: str, exception: str, file: str
):
    lesson = find_lesson(name)
    paragraphs = task_of(lesson.exercise_named(exercise), lesson.read(file)).split("\n\n")
    (requirement,) = [each for each in paragraphs if each.startswith(("**Requirement.**", "**保证**"))]
    assert exception in requirement


@pytest.mark.parametrize("lesson", rule_lessons(), ids=lambda lesson: lesson.name)
def test_a_handout_names_every_field_and_method_that_its_solutions_use(lesson: Lesson):
    """A student who works in exercise.py has no starting code from which to learn a name."""
    known = lesson.read("README.md") + lesson.read("exercise.py")
    solutions = lesson.read("solution.py")
    used = set(re.findall(r"\bself\.(\w+)", solutions)) - set(re.findall(r"\bdef (\w+)", solutions))
    assert sorted(name for name in used if not re.search(rf"\.{name}\b", known)) == []


# -- the handout is enough ---------------------------------------------------------------------------------------------

EVERY_HANDOUT_OF_RULES = pytest.mark.parametrize(
    ("lesson", "file"),
    [pytest.param(lesson, file, id=f"{lesson.name}-{file}") for lesson in rule_lessons() for file in HANDOUTS],
)
MARKS = {"README.md": ("**Main exercise**", "**Further exercise**"), "README.zh.md": ("**主要练习**", "**深入练习**")}
LIST_OF_FURTHER = re.compile(r"Exercises? ([\d, and]+) (?:is a|are) \*further\*|练习 ([\d、 和]+) 是\*深入练习\*")
STEP_OF_THE_COURSE = re.compile(r"(main|same|last|exercise's) step|step by step|(主要|同样的|对应|一个)步骤")


def numbers_in(text: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", text)]


def test_the_cards_in_the_handouts_are_current():
    outdated = [str(file) for file in handout_files() if with_current_cards(file) != file.read_text("utf-8")]
    assert outdated == [], "run 'make handouts'"


def test_an_outdated_card_is_rewritten_in_the_language_of_its_handout(tmp_path: Path):
    handout = tmp_path / "README.zh.md"
    handout.write_text("above\n\n<!-- begin card paxos -->\nold\n<!-- end card -->\n\n<!-- card: zab -->\n", "utf-8")
    text = with_current_cards(handout)
    assert text.startswith("above\n\n<!-- begin card paxos -->\n\n**状态与消息**\n")
    assert text.endswith("\n\n<!-- end card -->\n\n<!-- card: zab -->\n")
    assert "old" not in text


@pytest.mark.parametrize("language", ["en", "zh"])
def test_each_card_is_text_in_its_lesson_and_a_link_on_the_site(language: str):
    protocols = [subject.name for subject in descriptors() if card_file(subject.name)]
    assert "paxos" in protocols
    for protocol in protocols:
        lesson = find_lesson(protocol)
        with speaking(language):
            title, parts = rules_card(protocol)
            handout = lesson.read(lesson.in_my_language("README.md"))
            on_the_site = page(lesson)
        rules = [rule for part in parts for _, rule in part.rows]
        in_one_line = " ".join(handout.split())
        assert [rule for rule in rules if rule not in in_one_line] == []
        assert f"[{title}]({protocol}.md#rules-card)" in on_the_site
        assert "begin card" not in on_the_site
        assert f"**{parts[0].caption}**" not in on_the_site


def test_a_teachers_lesson_keeps_its_cards_on_the_site(tmp_path: Path):
    cards = "# Mine\n\n<!-- card: paxos -->\n\n<!-- begin card paxos -->\nMy own words.\n<!-- end card -->\n"
    (tmp_path / "README.md").write_text(cards, "utf-8")
    assert whole_handout(Lesson(tmp_path, own=True)) == cards


@EVERY_HANDOUT_OF_RULES
def test_a_handout_marks_its_exercises_and_orders_them_as_pytest_does(lesson: Lesson, file: str, tmp_path: Path):
    handout = lesson.read(file)
    main_mark, further_mark = MARKS[file]
    main = main_exercises(lesson)
    further = [exercise.number for exercise in lesson.exercises if is_further(exercise.name, main)]
    in_order = [exercise.number for exercise in in_order_of_steps(start(lesson, tmp_path))]

    assert [int(number) for number in EXERCISE_NUMBER.findall(handout)] == in_order

    in_one_line = " ".join(handout.split())
    stated_further = LIST_OF_FURTHER.search(in_one_line)
    assert numbers_in(stated_further[0] if stated_further else "") == further

    for exercise in lesson.exercises if main else ():
        (mark,) = re.findall(rf"^### {exercise.number}\. .*\n\n(.*)", handout, re.MULTILINE)
        assert mark == (further_mark if exercise.number in further else main_mark), exercise.name
        assert mark not in task_of(exercise, handout)


@EVERY_HANDOUT
def test_a_copied_handout_has_no_link_to_a_missing_file_and_no_marker(lesson: Lesson, file: str, tmp_path: Path):
    assert ".md#rules-card" not in lesson.read(file)
    start(lesson, tmp_path)
    handout = (tmp_path / file).read_text("utf-8")
    linked_files = re.findall(r"\]\(([^)#:]+)[#)]", handout)
    assert [name for name in linked_files if not (tmp_path / name).is_file()] == []
    assert "<!--" not in CARD.sub("", handout)


@EVERY_HANDOUT_OF_RULES
def test_a_handout_asks_for_no_click_and_has_one_meaning_of_step(lesson: Lesson, file: str):
    text = " ".join(CARD.sub("", lesson.read(file)).split())
    assert re.findall(r"\bclick|点一下|点击", text) == []
    without_pytests_words = text.replace('calls "the main steps"', "").replace("称之为“主要步骤”", "")
    assert STEP_OF_THE_COURSE.search(without_pytests_words) is None


@EVERY_HANDOUT_OF_RULES
def test_all_emphasis_in_a_handout_is_understood_by_an_editors_preview(lesson: Lesson, file: str):
    """CommonMark is stricter than the site about an asterisk next to Chinese punctuation."""
    blocks = MarkdownIt().parse(lesson.read(file))
    texts = [piece.content for block in blocks for piece in block.children or () if piece.type == "text"]
    assert [text for text in texts if "*" in text] == []


@pytest.mark.parametrize("language", ["en", "zh"])
def test_in_the_browser_a_prediction_has_no_instructions_for_typing(language: str):
    with speaking(language):
        exercises = described(find_lesson("zab"))["exercises"]
    task = exercises[0]["task"]
    assert "TRUNC" in task
    assert re.findall(r"\bstory\.|foretell|dictionary|字典", task) == []


@pytest.mark.parametrize("handout", HANDOUTS)
@pytest.mark.parametrize("lesson", rule_lessons(), ids=lambda lesson: lesson.name)
def test_the_opening_names_only_units_that_exist(lesson, handout):
    opening = lesson.read(handout).split("\n\n")[1]
    named = set(re.findall(r"(?:`|learn steps )([a-z-]+)`", opening))
    assert named <= {name_of(unit) for unit in units()}
