"""The student's own run: the picture in a grading, the search for harm, and the free board with the student's rules."""

import asyncio
import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.board.deck import deck_of
from consensus_lab.cli import main
from consensus_lab.cli.grade_report import report_lines
from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.course.steps.harm import search_for_harm
from consensus_lab.course.steps.methods import with_method
from consensus_lab.course.steps.own_rules import own_board, own_boards, own_command, parts_of
from consensus_lab.grading.authoring.lesson_check import with_answers
from consensus_lab.grading.exercise_checks import script, storm
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.grading.projects.bank import hand_in, known_bugs, solutions
from consensus_lab.grading.reports import FORMATS
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.kernel.cast import cast_words
from consensus_lab.language.bad_input import BadInput
from consensus_lab.protocols.two_phase_commit.messages import Yes
from consensus_lab.scenarios.replay import recorded_scenario
from consensus_lab.site.browser.grading.own_runs import board_answer
from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.screens.failure import FailureScreen
from consensus_lab.user_code.user_modules import load_module
from consensus_lab.zookeeper.teaching.observed.reading import server_of
from tests.grading.failures import wrong_rules

pytestmark = pytest.mark.long


def solved(number: str, folder: Path) -> Workbook:
    lesson = find_lesson(number)
    book = start(lesson, folder / lesson.name)
    book.exercise.write_text(lesson.read("solution.py"), encoding="utf-8")
    return book


def mistaken(number: str, mistake: str, folder: Path) -> Workbook:
    book = solved(number, folder)
    answer = next(answer for answer in wrong_rules(book.lesson) if mistake in answer.what)
    book.exercise.write_text(with_answers(book.lesson, [answer]), encoding="utf-8")
    return book


@pytest.fixture(scope="module")
def hasty(tmp_path_factory) -> Workbook:
    return mistaken("01", "commits at the first yes", tmp_path_factory.mktemp("hasty"))


@pytest.fixture(scope="module")
def report(hasty):
    return grade(hasty, only="CountingCoordinator")


def test_grade_prints_the_picture_and_offers_the_harm(hasty, report):
    text = "\n".join(report_lines(hasty, report, show_all=False))
    assert "What must happen" in text
    assert "decides nothing" in text
    assert "learn harm" in text


def test_a_failing_story_gets_a_picture_too(report):
    assert any(result.picture and result.picture.is_whole_run for result in report.results)


def test_strict_grading_gives_the_same_marks_and_no_picture(hasty, report):
    strict = grade(hasty, only="CountingCoordinator", strict=True)
    assert [result.earned for result in strict.results] == [result.earned for result in report.results]
    assert not any(result.picture for result in strict.results)
    assert not any("picture" in write(report) for write in FORMATS.values())


def test_learn_fits_the_picture_into_a_small_terminal(hasty, report, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("LINES", "24")
    session = LearnSession(hasty, hasty.lesson.exercise(1), report)
    assert any("What must happen" in line for line in session.lines())
    assert len(list(session.lines())) < 24


def test_the_screen_opens_with_the_picture_and_then_shows_the_run(report):
    trace = report.results[0].failure.run.trace

    async def screens() -> list[bool]:
        app = SteppingApp(open_session(trace), view="board")
        async with app.run_test() as pilot:
            await pilot.pause()
            shows_picture = isinstance(app.screen, FailureScreen) and "Your code" in app.screen.canvas.sheet.plain()
            await pilot.press("enter")
            return [shows_picture, app.screen is app.board]

    assert asyncio.run(screens()) == [True, True]


def test_in_the_run_of_one_node_each_message_has_its_true_sender(report):
    trace = report.results[0].failure.run.trace
    deck = deck_of(recorded_scenario(Path(trace)).perform())
    sentences = " ".join(deck.sentence(at) for at in range(1, deck.last + 1))
    assert "The test has p1 send Yes" in sentences
    senders = {arrow.sender for at in range(deck.last + 1) for arrow in deck.scene(at).arrows if arrow.kind is Yes}
    assert senders == {"p1"}


def test_the_run_of_one_node_gives_no_reason_that_only_the_right_rule_has(tmp_path):
    book = solved("06", tmp_path)
    two_acks = (
        "def may_commit(self, zxid):\n    return zxid == min(self.outstanding) and len(self.outstanding[zxid]) >= 2"
    )
    book.write(with_method(book.text, book.lesson, "CommittingLeader", two_acks))
    failure = grade(book, only="CommittingLeader", briefly=True).results[0].failure
    deck = deck_of(recorded_scenario(Path(failure.run.trace)).perform())
    assert "not a quorum" in failure.headline
    assert "ACK" in deck.sentence(deck.last)
    assert [at for at in range(deck.last + 1) if "quorum" in deck.sentence(at)] == []


@pytest.mark.parametrize(
    ("number", "mistake", "exercise"),
    [("01", "commits at the first yes", 1), ("17", "without the condition self.voted_for in", 3)],
)
def test_the_run_with_harm_ends_in_a_violation(number, mistake, exercise, tmp_path):
    book = mistaken(number, mistake, tmp_path)
    harm = search_for_harm(book, book.lesson.exercise(exercise))
    assert recorded_scenario(harm.trace).perform().trace[-1].world.violations()


@pytest.mark.parametrize(
    ("number", "mistake", "harm_in_words"),
    [
        ("12", "watches the parent", "Needless wake-up"),
        ("07", "writes without a version", "One addition is missing"),
        ("07", "without the condition expected not in", "Lost update"),
    ],
)
def test_a_wrong_recipe_and_a_wrong_part_of_the_server_get_a_whole_run(number, mistake, harm_in_words, tmp_path):
    book = mistaken(number, mistake, tmp_path)
    name = next(answer.exercise for answer in wrong_rules(book.lesson) if mistake in answer.what)
    harm = search_for_harm(book, book.lesson.exercise_named(name))
    assert harm_in_words in harm.sentence
    assert recorded_scenario(harm.trace).perform().trace


def test_a_run_that_only_leaves_a_script_is_no_harm_and_grade_offers_no_search(tmp_path):
    book = mistaken("07", "writes the number without zeros", tmp_path)
    harm = search_for_harm(book, book.lesson.exercise_named("NumberingProcessor"))
    assert (harm.trace, harm.run) == (None, None)
    assert "as written" not in harm.sentence
    report = grade(book, only="NumberingProcessor", briefly=True)
    assert "learn harm" not in " ".join(report_lines(book, report, show_all=False))


def test_grade_says_that_a_failed_recipe_is_a_whole_run(tmp_path):
    book = mistaken("12", "watches the parent", tmp_path)
    text = " ".join(report_lines(book, grade(book, only="ExclusiveLock", briefly=True), show_all=False))
    assert "already a whole run" in text
    assert "learn harm" not in text


@pytest.mark.soak_only(
    ci_runs="test_one_key_finds_a_whole_run_that_ends_at_the_harm", in_file="tests/tui/course/test_wrong_rule.py"
)
def test_the_search_says_when_it_finds_no_harm(tmp_path):
    book = solved("00", tmp_path)
    result = CliRunner().invoke(main, ["learn", "harm", str(book.exercise), "3"])
    assert result.exit_code == 3
    assert "found no run" in result.output


@pytest.mark.parametrize("number", ["00", "01", "02", "03", "04", "05", "06", "17"])
def test_the_joined_solutions_run_on_the_free_board_without_harm(number, tmp_path):
    book = solved(number, tmp_path)
    cast = own_board(book).cast
    running = {kind.__name__ for process in cast.processes.values() for kind in type(process).__mro__}
    left_out = {part.exercise.name for part in parts_of(book.lesson)} - running
    of_other_variants = {"ForeseeingAcceptor", "UncertainParticipant", "ReadingLeader", "QuorumBackup"}
    assert left_out <= of_other_variants
    storm(cast, seeds=3, steps=200)


def offers(lesson_number: str) -> list[str]:
    return [board.offer for board in own_boards(find_lesson(lesson_number))]


def test_every_lesson_offers_to_run_its_code():
    assert [lesson.name for lesson in lessons() if not own_boards(lesson)] == []
    assert offers("03") == ["Run my Paxos"]
    assert offers("09") == ["Simulate my ZooKeeper", "Run my ListedWorker"]
    assert offers("23") == ["Run ZooKeeper on my project"]
    assert offers("12") == ["Run my ExclusiveLock", "Run my SharedLock", "Run my SturdyLock", "Run my FencedStore"]


@pytest.mark.parametrize("number", ["07", "08", "09", "10", "11", "12", "13", "14", "15", "16"])
def test_each_board_of_a_lesson_on_zookeeper_runs_the_students_file_without_harm(number, tmp_path):
    book = solved(number, tmp_path)
    for board in own_boards(book.lesson):
        cast = own_board(book, book.lesson.exercise(board.number)).cast
        assert str(tmp_path) in str(cast_words(cast.parameters))
        script(cast, "run for 5 s")


def test_all_parts_of_the_students_zookeeper_run_together(tmp_path):
    """Exercises 2 and 3 replace methods of the same object, and exercise 5 one of another object."""
    book = solved("07", tmp_path)
    wrong = """
NumberingProcessor.numbered = lambda self, path, parent: path + "mine"
VersionProcessor.next_version = lambda self, *versions: 77
Guard.grants = lambda self, *arguments: True
"""
    book.exercise.write_text(book.text + wrong, encoding="utf-8")
    story = """
        submit c1 Create('/n-', mode=CreateMode.PERSISTENT_SEQUENTIAL, acl='world:anyone:r')
        run for 0.1 s
        expect c1.answer = '/n-mine'
        submit c2 SetData('/n-mine', data=b'new', version=5)
        run for 0.1 s
    """
    nodes = server_of(script(own_board(book).cast, story)).nodes
    assert [(node.data, node.version) for node in nodes if node.path == "/n-mine"] == [(b"new", 77)]


def finished_project(number: str, folder: Path) -> Workbook:
    project = find_lesson(number)
    return hand_in(project, solutions(project)[0], folder)


@pytest.mark.parametrize("number", ["20", "21", "22"])
def test_a_finished_project_runs_on_its_board(number, tmp_path):
    cast = own_board(finished_project(number, tmp_path)).cast
    assert str(tmp_path) in f"{cast.source} {cast_words(cast.parameters)}"
    script(cast, "run for 2 s")


def test_a_failing_project_gets_a_picture_of_its_servers(tmp_path):
    project = find_lesson("20")
    bug = next(bug for bug in known_bugs(project) if "is in doubt after a crash, and never asks" in bug.what)
    results = grade(hand_in(project, bug, tmp_path), only=bug.stage, briefly=True).results
    drawn = next(result.picture for result in results if result.status == "fail")
    assert drawn.is_whole_run
    assert "s2" in [item.label for item in drawn.sections[-1].items]
    assert "crashes" in drawn.in_words()
    assert "What must happen" not in drawn.in_words()


def test_the_students_master_and_workers_do_their_tasks_on_the_board(tmp_path):
    world = script(own_board(finished_project("24", tmp_path)).cast, "run for 5 s")
    assert [node.data for node in server_of(world).nodes if node.path == "/count"] == [b"3"]


def test_the_students_zookeeper_starts_on_the_students_log(tmp_path):
    book = finished_project("23", tmp_path)
    assert own_command(book) == ["zk", "ensemble", "--log", f"{tmp_path / 'lesson_21_log.py'}:Server"]
    (tmp_path / "lesson_12_locks.py").unlink()
    for file in tmp_path.glob("bank_*.py"):
        file.unlink()
    with pytest.raises(BadInput, match="from 12_locks, which is missing"):
        own_command(book)


def test_two_helpers_of_one_name_are_not_mixed_up(tmp_path):
    book = solved("17", tmp_path)
    book.exercise.write_text(book.text + "\nVoter.helper = lambda self: 1\nFollower.helper = lambda self: 2\n")
    with pytest.raises(BadInput, match="Follower and Voter both define helper"):
        own_board(book)


def test_the_page_can_crash_a_node_of_the_students_board(tmp_path):
    book = solved("17", tmp_path)
    opened = board_answer(book, 1, {"ask": "open", "figure": "mine"})
    request = {"ask": "take", "figure": "mine", "run": opened["run"], "place": {"round": 0}, "choice": "crash s1"}
    assert "crash s1" in json.dumps(board_answer(book, 1, request)["saved"])


def test_the_classes_of_a_saved_run_load_after_the_folder_has_moved(tmp_path):
    lesson = find_lesson("two-phase-commit")
    exercise = tmp_path / "before" / "exercise.py"
    exercise.parent.mkdir()
    exercise.write_text(lesson.read("solution.py"), "utf-8")
    own_board(Workbook(lesson, exercise))
    moved = exercise.parent.rename(tmp_path / "after")
    classes = load_module(moved / ".consensus-lab" / "my_rules.py")
    assert (moved / "exercise.py").samefile(classes.exercise.__file__)
