"""A student's own copy of a lesson: nothing of theirs is ever lost, and help comes in steps."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab.cli import main
from consensus_lab.cli.learn import command as learn
from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.grading.exercise_text import class_block
from consensus_lab.grading.lessons import FILES, find_lesson, lessons
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.protocols.two_phase_commit.teaching.wrong_variants import CommitsAtTheFirstYes
from tests.conftest import REPO
from tests.grading.lessons import answer

pytestmark = pytest.mark.long

NAME = "01_two_phase_commit"


def invoke(*arguments: str, text: str | None = None) -> Result:
    return CliRunner().invoke(main, list(arguments), input=text)


@pytest.fixture
def book(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Workbook:
    """The lesson as just started by command, in an empty folder."""
    monkeypatch.chdir(tmp_path)
    assert invoke("learn", "start", "two-phase-commit").exit_code == 0
    return Workbook(find_lesson(NAME), tmp_path / NAME / "exercise.py")


def write_something(book: Workbook) -> None:
    book.exercise.write_text(book.exercise.read_text("utf-8") + "# my own thoughts\n", "utf-8")


@pytest.mark.parametrize("verb", learn.commands)  # type: ignore[attr-defined]
def test_the_help_of_every_verb_has_an_example(verb: str):
    shown = invoke("learn", verb, "--help")
    assert f"Examples:\n    consensus-lab learn {verb}" in shown.output


def test_a_started_lesson_is_the_shipped_one(book: Workbook):
    link = re.compile(rb"\[([^]]+)]\(\.\./\.\./site/pages/[^)]+\)")  # the chapters are not beside a student's folder
    for name in FILES:
        shipped = book.lesson.shipped_bytes(name)
        assert (book.exercise.parent / name).read_bytes() == link.sub(rb"*\1*", shipped)


def test_lessons_are_listed_with_progress(book: Workbook):
    assert "0/7 passed" in invoke("learn", "list").output
    rows = {row["name"]: row for row in json.loads(invoke("learn", "list", "--json").output)}
    assert (rows[NAME]["passed"], len(rows[NAME]["exercises"])) == ([], 7)


def test_a_hint_for_a_lesson_that_is_not_started_starts_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Nor is anything written beside the lesson as it is shipped, where another folder's student would meet it."""
    monkeypatch.chdir(tmp_path)
    assert "2 more: ask again." in invoke("learn", "hint", NAME, "1").output
    assert "not started here" in invoke("learn", "list").output.splitlines()[0]
    assert json.loads(invoke("learn", "list", "--json").output)[0]["folder"] is None
    assert not (find_lesson(NAME).folder / ".consensus-lab").exists()
    assert "1 more: ask again." in invoke("learn", "hint", NAME, "1").output


def test_a_folder_with_the_name_of_a_lesson_does_not_disturb_the_list(book: Workbook):
    book.exercise.rename(book.exercise.with_name("answers.py"))
    listed = invoke("learn", "list")
    assert listed.exit_code == 0
    assert [line.split()[0] for line in listed.output.splitlines() if "not started here" in line] == [
        lesson.name for lesson in lessons()
    ]


def test_starting_again_never_overwrites_answers(book: Workbook):
    write_something(book)
    refused = invoke("learn", "start", NAME)
    assert refused.exit_code == 2
    assert "already has your own exercise.py; use --force" in refused.stderr
    assert "my own thoughts" in book.exercise.read_text("utf-8")


def test_starting_again_by_force_keeps_a_copy(book: Workbook):
    write_something(book)
    assert invoke("learn", "start", NAME, "--force").exit_code == 0
    assert "my own thoughts" not in book.exercise.read_text("utf-8")
    assert "my own thoughts" in (book.private / "backups" / "exercise-1.py").read_text("utf-8")


def test_a_lesson_is_not_started_over_itself():
    lesson = find_lesson(NAME)
    refused = invoke("learn", "start", NAME, str(lesson.folder), "--force")
    assert refused.exit_code == 2
    assert "choose another folder" in refused.stderr


def test_reset_asks_for_confirmation_and_keeps_backups(book: Workbook):
    for number in (1, 2):
        write_something(book)
        assert invoke("learn", "reset", NAME, text="n\n").exit_code == 1
        assert "my own thoughts" in book.exercise.read_text("utf-8")
        assert invoke("learn", "reset", NAME, text="y\n").exit_code == 0
        assert book.exercise.read_bytes() == book.lesson.shipped_bytes("exercise.py")
        assert "my own thoughts" in (book.private / "backups" / f"exercise-{number}.py").read_text("utf-8")


def test_one_exercise_is_reset_alone(book: Workbook):
    shipped = book.lesson.read("exercise.py")
    mine = shipped.replace("raise NotImplementedError", "raise ValueError")
    book.exercise.write_text(mine + "\ndef (\n", "utf-8")  # also in a file that does not run
    assert invoke("learn", "reset", NAME, "2", "--yes").exit_code == 0
    classes = book.exercise.read_text("utf-8").split("\nclass ")
    assert [("raise NotImpl" in text) for text in classes[1:]] == [False, True, *[False] * 5]
    assert classes[2] == shipped.split("\nclass ")[2]
    assert classes[-1].endswith("def (\n")
    assert "raise ValueError" in (book.private / "backups" / "exercise-1.py").read_text("utf-8")


def test_an_exercise_that_an_older_copy_lacks_is_added(book: Workbook):
    shipped = book.lesson.read("exercise.py")
    book.exercise.write_text(shipped[: shipped.index("class BlockingAdversary")], "utf-8")
    assert invoke("learn", "reset", NAME, "BlockingAdversary", "--yes").exit_code == 0
    assert book.exercise.read_text("utf-8") == shipped


def test_a_lesson_that_is_not_started_cannot_be_reset(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    refused = invoke("learn", "reset", NAME, "--yes")
    assert refused.exit_code == 2
    assert f"consensus-lab learn start {NAME}" in refused.stderr


def test_hints_come_one_at_a_time(book: Workbook):
    hints = book.lesson.hints(book.lesson.exercise(2))
    for shown in (1, 2, 3, 3):
        said = invoke("learn", "hint", NAME, "2").output
        assert [hint in said for hint in hints] == [number < shown for number in range(3)]
    assert "That was the last hint." in said


def test_without_a_number_the_hint_is_for_the_first_exercise_not_passed(book: Workbook):
    assert "1 CountingCoordinator: " in invoke("learn", "hint", NAME).output
    book.remember(passed=["CountingCoordinator", "PromisingParticipant"])
    assert "3 DoubtfulParticipant: " in invoke("learn", "hint", NAME).output


def test_after_grading_a_hint_shows_the_first_difference_from_the_library(book: Workbook):
    answer(book, {"CountingCoordinator": CommitsAtTheFirstYes})
    assert "The first difference" not in invoke("learn", "hint", NAME, "1").output
    assert invoke("grade", NAME, "1").exit_code == 1
    assert "library: " not in invoke("learn", "hint", NAME, "1").output, "only the last hint shows it"
    said = invoke("learn", "hint", NAME, "1").output
    assert "When you last graded it:\n  The first difference from the library: step 7 of 8, " in said
    assert said.endswith("library: count_vote\n")


NEWER = '{"version": 2, "lesson": "01_two_phase_commit", "passed": {"CountingCoordinator": {"at": 5}}, "new": 1}'


def test_the_progress_of_a_newer_version_is_left_as_it_is(book: Workbook):
    (book.private / "state.json").write_text(NEWER, "utf-8")
    assert book.remember(passed=[]).endswith("was written by a newer version of consensus-lab, so it was not changed")
    assert "0/7 passed" in invoke("learn", "list").output
    hinted = invoke("learn", "hint", NAME, "1").output
    assert "newer version" in hinted
    assert all(hint in hinted for hint in book.lesson.hints(book.lesson.exercise(1))), "asking again would not help"
    assert "newer version" in invoke("grade", NAME, "6").output
    assert (book.private / "state.json").read_text("utf-8") == NEWER


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_an_exercise_and_its_progress_may_be_saved_in_another_encoding(book: Workbook, encoding: str):
    book.remember(passed=["CountingCoordinator"])
    for file, text in ((book.exercise, book.lesson.read("solution.py")), (book.private / "state.json", None)):
        file.write_text(file.read_text("utf-8") if text is None else text, encoding)
    assert "1/7 passed" in invoke("learn", "list").output
    graded = invoke("grade", NAME, "6", "--strict")
    assert (graded.exit_code, "6 of 6 points" in graded.output) == (0, True), graded.output
    assert "2/7 passed" in invoke("learn", "list").output


def test_progress_that_cannot_be_stored_hides_no_verdict(book: Workbook):
    (book.private / "state.json").unlink()
    (book.private / "state.json").mkdir()
    graded = invoke("grade", NAME, "6", "--json", "grade.json")
    assert "Your progress was not saved: cannot write " in graded.output
    assert json.loads(Path("grade.json").read_text("utf-8"))["max_score"] == 6


def test_a_file_alone_in_which_all_pass_is_sent_to_the_next_lesson(tmp_path: Path):
    ping = find_lesson("ping")
    (tmp_path / "mine.py").write_text(ping.read("solution.py"), "utf-8")
    graded = invoke("grade", str(tmp_path / "mine.py"))
    assert "9 of 9 points" in graded.output
    assert f"The lesson is done. The next one: consensus-lab learn start {NAME}" in graded.output


def test_an_exercise_that_does_not_exist_is_refused(book: Workbook):
    refused = invoke("learn", "hint", NAME, "8")
    assert refused.exit_code == 2
    assert "has exercises 1 to 7, and no exercise 8" in refused.stderr


def test_a_solution_is_shown_before_it_passed_only_on_demand(book: Workbook):
    refused = invoke("learn", "solution", NAME, "1")
    assert refused.exit_code == 1
    assert "has not passed yet" in refused.stderr
    shown = invoke("learn", "solution", NAME, "1", "--anyway").output
    assert "Commit only when every participant has voted yes." in shown
    assert "def count_vote(self, yes: Yes" in shown
    assert "story.outcome" not in invoke("learn", "solution", NAME, "Forecast", "--anyway").output


@pytest.mark.soak(in_ci=["in the repository"], covering="strict settings, since the next test has none")
@pytest.mark.parametrize("ini", [None, REPO / "pyproject.toml"], ids=["nowhere", "in the repository"])
def test_plain_pytest_shows_points_and_claims(book: Workbook, ini: Path | None):
    """Also under this repository's own settings: importlib mode, strict markers, warnings as errors."""
    there = ["-c", str(ini), "--rootdir", "."] if ini else []
    command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", *there, "."]
    ran = subprocess.run(command, cwd=book.exercise.parent, capture_output=True, text=True, timeout=120, check=False)
    assert ran.returncode == 1
    assert "not written yet: CountingCoordinator.count_vote asks: " in ran.stdout
    assert "   0 of 35   in all" in ran.stdout
    assert "INTERNALERROR" not in ran.stdout + ran.stderr
    assert "Warning" not in ran.stdout


@pytest.mark.soak_only(ci_runs="test_plain_pytest_shows_points_and_claims")
def test_only_points_of_selected_tests_are_counted(book: Workbook):
    command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "-k", "Counting and twice"]
    ran = subprocess.run(command, cwd=book.exercise.parent, capture_output=True, text=True, timeout=120, check=False)
    assert "   0 of 1    in all" in ran.stdout


@pytest.mark.soak(in_ci=["a change"], covering="an edit that matters")
@pytest.mark.parametrize(
    ("edit", "is_done"),
    [("    broken = True\n", False), ("    # only a comment\n", True)],
    ids=["a change", "a comment"],
)
def test_a_lesson_is_not_done_if_an_exercise_has_changed_since_it_passed(tmp_path: Path, edit: str, is_done: bool):
    ping = find_lesson("ping")
    book, (first, *_, last) = start(ping, tmp_path / "ping"), ping.exercises
    book.write(ping.read("solution.py"))
    assert "The lesson is done" in invoke("grade", book.typed).output
    _, end = class_block(book.text, last.name)
    book.write(book.text[:end] + edit + book.text[end:])
    graded = invoke("grade", book.typed, str(first.number)).output
    assert ("The lesson is done" in graded) == is_done
    assert (f"Next is exercise {last.number}" in graded) != is_done
    session = LearnSession(book, first)
    session.grade()
    assert ("You have finished" in "\n".join(session.lines())) == is_done
