"""Grade the tests that a student has written, by running them on the lesson's wrong answers.

A good test passes with a right answer and fails with a wrong one. So each wrong answer that the tests refute earns a
point. If they also refute our solution of an exercise, they earn nothing there. The tests are in classes named after
the exercises, as in the lesson: ``TestCountingCoordinator``.
"""

import ast
import time
from pathlib import Path
from typing import Any

from consensus_lab.grading.authoring.lesson_check import with_answers
from consensus_lab.grading.authoring.wrong_answers import WrongAnswer, equivalent, in_rounds, wrong_answers
from consensus_lab.grading.exercise_text import parse
from consensus_lab.grading.grade import Follower, grade_text
from consensus_lab.grading.lessons import SOLUTIONS, Exercise, Lesson
from consensus_lab.grading.reports import Report, Result
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import read_text

NOT_REFUTED = "your tests pass with this wrong answer"


def grade_own_tests(
    lesson: Lesson, tests: Path, *, only: str = "", follow: Follower | None = None, **limits: Any
) -> Report:
    """Return a report with one result for each wrong answer to the exercises that the student has tested.

    The `limits` are passed on to `grade`. Raises BadInput if the file tests no exercise, and GraderFailed if the tests
    cannot be run.
    """
    if lesson.is_project:
        raise BadInput(f"--own-tests grades the tests of single rules, and {lesson.name} is a project")
    start_time = time.monotonic()
    exercises = [exercise for exercise in tested(lesson, tests) if not only or exercise.name == only]
    if not exercises:
        raise BadInput(f"{tests} tests no exercise: write classes such as Test{lesson.exercises[0].name}")
    # With "own", only the student's tests run. With "briefly", each exercise stops at its first failure.
    options = {"tests": tests, "own": True, "briefly": True} | limits

    # A test that fails with the solution is wrong itself. The wrong answers to its exercise are then not tried.
    solution_report = grade_text(lesson, lesson.read(SOLUTIONS), **options)
    wrong_tests = _first_failures(solution_report)
    answers = _answers_to_refute(lesson, exercises)
    # Each round is one file to grade, with at most one wrong answer to each exercise.
    rounds = in_rounds(answer for answer in answers if answer.exercise not in wrong_tests)
    round_reports: list[Report] = []
    for round_answers in rounds:
        if follow is not None:
            follow(tests.name, len(round_reports), len(rounds))
        round_reports.append(grade_text(lesson, with_answers(lesson, round_answers), **options))

    results = []
    for exercise in exercises:
        answers_to_exercise = [answer for answer in answers if answer.exercise == exercise.name]
        for index, answer in enumerate(answers_to_exercise):
            if exercise.name in wrong_tests:
                status = "fail"
                message = _describe_wrong_test(wrong_tests[exercise.name])
            else:
                # An exercise's first answer was graded in the first round, its second in the second, and so on.
                status, message = _verdict_on_tests(answer, round_reports[index])
            results.append(_result(exercise, index, answer, status, message))
    seconds = time.monotonic() - start_time
    return Report(lesson.name, str(tests), tuple(results), solution_report.errors, seconds)


def tested(lesson: Lesson, tests: Path) -> list[Exercise]:
    """Return the exercises for which a file of tests has classes. Raises BadInput if it is not valid Python."""
    try:
        module = parse(read_text(tests, errors="replace"))
    except (SyntaxError, ValueError) as error:
        line = f", line {error.lineno}" if isinstance(error, SyntaxError) else ""
        raise BadInput(f"{tests}{line}: this is not valid Python") from None
    class_names = {node.name for node in module.body if isinstance(node, ast.ClassDef)}
    return [exercise for exercise in lesson.exercises if f"Test{exercise.name}" in class_names]


def _first_failures(report: Report) -> dict[str, Result]:
    """For each exercise that has not passed, return the result of its first test that has not."""
    failures: dict[str, Result] = {}
    for result in report.results:
        if result.status != "pass" and result.exercise not in failures:
            failures[result.exercise] = result
    return failures


def _answers_to_refute(lesson: Lesson, exercises: list[Exercise]) -> list[WrongAnswer]:
    """Return the wrong answers to these exercises, except those that no test can tell from the solution."""
    equivalents = equivalent(lesson)  # the mutations of the solution that the lesson declares harmless
    exercise_names = {exercise.name for exercise in exercises}
    answers = []
    for answer in wrong_answers(lesson):
        if answer.exercise in exercise_names and (answer.exercise, answer.what) not in equivalents:
            answers.append(answer)
    return answers


def _describe_wrong_test(failure: Result) -> str:
    reason = failure.message.partition("\n")[0]
    return tr("your test '{name}' fails on a correct answer: {reason}", name=failure.name, reason=reason)


def _verdict_on_tests(answer: WrongAnswer, report: Report) -> tuple[str, str]:
    """Return a status and a message for the student. The student passes if any test has failed on the wrong answer."""
    statuses = {result.status for result in report.exercises.get(answer.exercise, ())}
    if "fail" in statuses or "error" in statuses:
        return "pass", ""
    if "unjudged" in statuses:
        return "unjudged", tr(NOT_REFUTED)
    return "fail", tr(NOT_REFUTED)


def _result(exercise: Exercise, index: int, answer: WrongAnswer, status: str, message: str) -> Result:
    """Build the report's entry for one wrong answer, which is worth one point."""
    return Result(
        id=f"{exercise.name}: {answer.what}",
        name=answer.what,
        number=f"{exercise.number}.{index + 1}",
        exercise=exercise.name,
        title=exercise.question,
        points=1.0,
        earned=1.0 if status == "pass" else 0.0,
        rubric="tests",
        hidden=False,
        status=status,
        message=message,
    )
