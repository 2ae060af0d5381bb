"""What the build makes of each lesson for its page, and what a click on its boards does."""

import re
import shutil

import pytest

from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.grading.schedules import played
from consensus_lab.grading.stories.questions import games_of
from consensus_lab.grading.tasks import task_of
from consensus_lab.grading.workbook import start
from consensus_lab.kernel import message
from consensus_lab.language.catalogue import speaking
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip
from consensus_lab.site.browser.completions import members_of
from consensus_lab.site.browser.lesson_boards import game, play, prediction
from consensus_lab.site.handouts import lessons_by_page, needs_servers, own_lessons, page
from consensus_lab.site.menu import with_menu
from consensus_lab.site.sources import BuildFailed
from consensus_lab.site.workbench.data import described, lesson_files
from consensus_lab.user_code.user_modules import load_module
from tests.site.workbench.test_doing_a_lesson import command

pytestmark = pytest.mark.long

GAMES = [(lesson, each) for lesson in lessons() for each in lesson.exercises if each.base == "Adversary"]


@pytest.mark.soak(in_ci=["zh"], covering="every exercise, in the translation")
@pytest.mark.parametrize("language", ["en", "zh"])
def test_each_exercise_has_its_task_and_hints_and_no_command_is_in_sight(language):
    for lesson in (each for each in lessons() if not needs_servers(each)):
        with speaking(language):
            data = described(lesson)
            assert f'data-lesson="{lesson.name}"' in page(lesson)
        texts = [data["handout"]]
        for exercise in data["exercises"]:
            assert all([exercise["task"], exercise["hints"]]), (lesson.name, exercise["name"])
            tab = "".join([exercise["task"], exercise["calls"], *(hint["html"] for hint in exercise["hints"])])
            assert "consensus-lab" not in tab, (lesson.name, exercise["name"])
            assert not re.search(r"<code>(story|game)\.|a dictionary is|字典作答", exercise["task"]), lesson.name
            if re.search(rf"class {exercise['name']}\b(.|\n(?!class))*ctx: Context", data["shipped"]):
                assert "ctx.force(record)" in exercise["calls"], (lesson.name, exercise["name"])
            texts.append(tab)
        in_sight = re.sub(r"<details.*?</details>", "", "".join(texts), flags=re.DOTALL)
        assert re.findall(r"(?m)^.*(?:consensus-lab|```|\.md\").*", in_sight) == [], lesson.name


def test_a_task_has_the_messages_and_calls_beside_it():
    calls = {name: described(find_lesson(name))["exercises"][1]["calls"] for name in ("ping", "paxos")}
    calls["locks"] = described(find_lesson("locks"))["exercises"][0]["calls"]
    assert "Request(seat)" in calls["ping"]
    assert "Promise(ballot, accepted)" in calls["paxos"]
    assert ("self.zk.get_children" in calls["locks"], "ctx." in calls["locks"]) == (True, False)


def test_the_project_with_real_servers_says_why_it_has_no_editor():
    text = page(find_lesson("own-zookeeper"))
    assert "Do it here" not in text
    assert "neither start a process nor open a socket" in text


def test_a_teachers_lesson_gets_the_same_page(tmp_path):
    command(tmp_path, "new", "lesson", "ballots")
    own = own_lessons([tmp_path / "01_ballots"])
    assert 'data-lesson="01_ballots"' in page(lessons_by_page(own)["lesson-ballots"])
    assert "learn start" not in page(own[0]).partition("{#how-to-begin}")[2]  # Its students could not run that.
    assert "lesson-ballots.md" in with_menu("  - LESSONS\n", own)
    assert "vote_for" in lesson_files(own[0], is_published=True)["work/01_ballots.solutions.js"]
    assert "<strong>Requirement.</strong> The first server" in described(own[0])["exercises"][0]["task"]
    assert len(play(start(own[0], tmp_path / "student"), "ballots.py")["deck"]["rounds"]) > 1
    for name, complaint in (("30_paxos", "already"), ("my lesson", "needs a name")):
        with pytest.raises(BuildFailed, match=complaint):
            own_lessons([shutil.copytree(own[0].folder, tmp_path / name)])


@pytest.mark.soak(
    in_ci=["01_two_phase_commit-BlockingAdversary", "17_raft-Saboteur"],
    covering="a commit protocol and a replicated log",
)
@pytest.mark.parametrize(("lesson", "exercise"), GAMES, ids=lambda each: each.name)
def test_each_game_can_be_won_for_all_points_by_what_is_offered(lesson, exercise, tmp_path):
    book, games = start(lesson, tmp_path), games_of(lesson, exercise)
    for place, one in enumerate(games):
        answer = game(book, exercise.name, place)
        for line in one.shortest:
            assert not answer["marks"][place]
            assert line in [offer["line"] for offer in answer["offers"]]
            answer = game(book, exercise.name, place, [*answer["lines"], line])
        book.write(answer["text"])
    assert game(book, exercise.name)["marks"] == [True, True]
    assert [played(getattr(load_module(book.exercise), exercise.name)(), one).share for one in games] == [1, 1]
    assert game(book, exercise.name, 0, ['no """ step\\'])["stuck"] == 'no """ step\\'


def test_only_a_right_prediction_is_shown_the_end_and_own_code_is_not_rewritten(tmp_path):
    book = start(find_lesson("two-phase-commit"), tmp_path)
    asked = prediction(book, "Forecast", 1)
    wrong, right = (prediction(book, "Forecast", 1, claim) for claim in ("p1 undecided", "p1 decided Abort(T1)"))
    assert [each["marks"][1] for each in (asked, wrong, right)] == [None, False, True]
    assert wrong["run"] == asked["run"]
    assert right["round"] > asked["round"]
    book.write(right["text"].replace("[story.name]", ".get(story.name)"))
    assert prediction(book, "Forecast", 1, "p1 undecided") is None


def test_the_suggested_members_keep_their_order_when_a_class_gets_another_base():
    """Importing `zookeeper.connect` adds kazoo's errors as bases, and a build may do that before or after a lesson."""

    class Foreign(Exception):
        code = 0

    class Ours(Exception):
        cause = ""
        code = 1

    class Both(Ours, Foreign):
        pass

    assert list(members_of(Both)) == list(members_of(Ours)) == ["cause", "code"]


@pytest.mark.parametrize("first_line", ["from __future__ import annotations", ""], ids=["with it", "without it"])
def test_the_suggested_members_have_their_type_hints_whatever_the_import_from_future(first_line):
    code = """
class Voter:
    votes: frozenset[str]
    leader: Misspelled | None = None

    def vote(self, request: Misspelled, ctx): ...
"""
    names = {"__name__": "exercise"}
    exec(first_line + code, names)
    hints = {"leader": "Misspelled | None", "vote": "(request, ctx)", "votes": "frozenset[str]"}
    assert members_of(names["Voter"]) == hints


def test_the_suggested_members_do_not_depend_on_whether_a_board_has_labeled_the_message():
    @message
    class Write:
        token: int

    @message
    class Read:
        pass

    shown(Write, Read, speech=lambda _: "Do it.")
    shown(Read, token=lambda _: Chip("?"))
    assert (list(members_of(Write)), list(members_of(Read))) == (["token"], [])


@pytest.mark.parametrize("lesson", [each for each in lessons() if not each.is_project], ids=lambda each: each.name)
def test_no_task_opens_with_a_paragraph_that_the_browser_leaves_out(lesson):
    """A paragraph that names a command is missing from a task in the browser, so it must not introduce the task."""
    for exercise in lesson.exercises:
        for handout in ("README.md", "README.zh.md"):
            opening, _, _ = task_of(exercise, lesson.read(handout)).strip().partition("\n\n")
            assert "`consensus-lab learn`" not in opening, f"{exercise.name} in {handout}"
