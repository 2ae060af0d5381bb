"""A check inside `for_a_note` costs no points, and each kind of report says what the answer lacks."""

import json
import subprocess
import sys
from dataclasses import replace

import pytest

from consensus_lab.grading.authoring.lesson_check import with_solution
from consensus_lab.grading.grade import grade_text
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.reports import Report, Result, gradescope, own
from tests.course.steps.own_lesson import edit, invoke
from tests.course.steps.own_lesson import lesson as lesson

pytestmark = pytest.mark.long

NOTE = "Your rule does not work with 31 servers."
USUAL_CHECK = "        keeps(exercise.CountingServer, leads_with_more_than_half, others=pools.sizes)\n"
FURTHER_CHECK = f"""
        from consensus_lab.grading.for_a_note import for_a_note

        with for_a_note({NOTE!r}):
            keeps(exercise.CountingServer, leads_with_more_than_half, others=pools.one_of([30]))
"""
FIRST_LINE = "        self.votes |= {ctx.sender}\n"


@pytest.fixture
def with_note(lesson: Lesson) -> Lesson:
    edit(lesson, "test_exercise.py", USUAL_CHECK, USUAL_CHECK + FURTHER_CHECK)
    return lesson


def answer_that(lesson: Lesson, statement: str) -> str:
    """The solution, except that it runs this statement in the case that the task does not mention."""
    special_case = f"        if len(self.others) == 30:\n            {statement}\n"
    return lesson.read("solution.py").replace(FIRST_LINE, special_case + FIRST_LINE)


@pytest.mark.soak(in_ci=["error"], covering="an answer that raises in that case")
@pytest.mark.parametrize(
    ("statement", "has_note"),
    [
        pytest.param("return", True, id="wrong"),
        pytest.param("1 / 0", True, id="error"),
        pytest.param("raise NotImplementedError('only small clusters')", True, id="unwritten"),
        pytest.param("while True: pass", True, id="loop"),
        pytest.param("pass", False, id="right"),
    ],
)
def test_whatever_an_answer_does_in_the_further_case_it_keeps_its_points(with_note, statement, has_note):
    report = grade_text(with_note, answer_that(with_note, statement)).strict()
    assert report.status == "pass"
    assert report.score == report.max_score
    assert report.shortcomings == ({"CountingServer": (NOTE,)} if has_note else {})


def test_every_report_has_the_note_unless_it_is_hidden_or_the_exercise_fails(with_note):
    text = answer_that(with_note, "return")
    report = grade_text(with_note, text)
    assert json.loads(own(report))["shortcomings"] == {"CountingServer": [NOTE]}
    assert NOTE in json.loads(gradescope(report))["output"]

    hidden = replace(report, results=tuple(replace(result, hidden=True) for result in report.results))
    assert NOTE not in gradescope(hidden)
    results = [result if result.shortcomings else replace(result, status="fail") for result in report.results]
    assert not replace(report, results=tuple(results)).shortcomings

    (with_note.folder / "exercise.py").write_text(text, "utf-8")
    graded = invoke("grade", with_note.folder / "exercise.py")
    assert graded.exit_code == 0
    assert f"A note on CountingServer, which costs no points: {NOTE}" in " ".join(graded.output.split())
    command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "-k", "any_number"]
    assert NOTE in subprocess.run(command, cwd=with_note.folder, capture_output=True, text=True, check=True).stdout


def test_a_note_is_not_called_free_if_written_code_fails_elsewhere():
    passed = Result("a", "It counts", "1.1", "Counter", "", 1, 1, "", False, "pass", "", shortcomings=(NOTE,))
    failed = Result("b", "It leads", "2.1", "Leader", "", 1, 0, "", False, "fail", "Harm.")
    assert Report("lesson", "file", (passed, failed)).shortcoming_notes == [f"A note on Counter: {NOTE}"]
    for unrelated in (replace(failed, written=False), replace(failed, hidden=True)):
        assert "costs no points" in Report("lesson", "file", (passed, unrelated)).shortcoming_notes[0]


def test_a_solution_with_a_note_is_a_problem_of_its_lesson(with_note):
    (with_note.folder / "solution.py").write_text(answer_that(with_note, "return"), "utf-8")
    assert [problem.what for problem in with_solution(with_note)] == [f"the solution gets a note: {NOTE}"]
