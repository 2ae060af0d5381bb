"""The solutions that come with a lesson earn all of its points."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab.cli import main
from consensus_lab.grading.credit.internals import borrowed
from consensus_lab.grading.lessons import SOLUTIONS, Lesson, find_lesson
from consensus_lab.grading.workbook import Workbook
from tests.grading.lessons import rule_lessons, started


def invoke(*arguments: str) -> Result:
    return CliRunner().invoke(main, list(arguments))


@pytest.mark.parametrize("lesson", rule_lessons(), ids=lambda lesson: lesson.name)
def test_no_solution_calls_the_library_for_its_answer(lesson: Lesson):
    assert list(borrowed(Workbook(lesson, lesson.folder / SOLUTIONS))) == []


def test_a_solution_earns_all_points_on_this_system(tmp_path: Path):
    """This must stay a quick test, because the simulated macOS and the other Pythons run only those."""
    assert_that_the_solution_earns_all_points(find_lesson("01_two_phase_commit"), tmp_path)


@pytest.mark.soak(in_ci=["00_ping"], covering="a student's first lesson; test_lessons.py grades all solutions")
@pytest.mark.parametrize("lesson", rule_lessons(), ids=lambda lesson: lesson.name)
def test_the_solutions_earn_all_points_without_calling_the_library(lesson: Lesson, tmp_path: Path):
    assert_that_the_solution_earns_all_points(lesson, tmp_path)


def assert_that_the_solution_earns_all_points(lesson: Lesson, tmp_path: Path):
    book = started(lesson, tmp_path)
    folder = str(book.exercise.parent)
    assert invoke("learn", "solution", folder, "1").exit_code == 1
    book.exercise.write_text(lesson.read(SOLUTIONS), "utf-8")
    graded = invoke("grade", folder, "--strict", "--json", "-")
    told = json.loads(graded.output)
    messages = [test["message"] for test in told["tests"] if test["message"]]
    # A trial on real servers says what it has judged, even if it passes.
    assert [message for message in messages if not message.startswith("The servers ran ")] == []
    assert (graded.exit_code, told["status"], told["borrowed"], told["suspicious"]) == (0, "pass", [], [])
    extra_credit = sum(test["points"] for test in told["tests"] if test["extra"])
    assert told["score"] - extra_credit == told["max_score"] > 0
    assert not list(book.private.glob("*.trace"))
    assert f"def {lesson.exercises[0].rule}(self" in invoke("learn", "solution", folder, "1").output
