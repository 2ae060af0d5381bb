"""Check a lesson for its author, before students get it.

Every exercise must fail as shipped, by saying what is missing. The solution must pass. And the tests must refute every
wrong answer (see `wrong_answers`), unless equivalent.md says why it makes no difference. An answer that only crashes
(see `is_crash`) does not count as refuted.
"""

import ast
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple

from consensus_lab.grading.authoring.wrong_answers import (
    WrongAnswer,
    classes_in,
    equivalent,
    imports_of_wrong_answers,
    in_rounds,
    wrong_answers,
)
from consensus_lab.grading.exercise_text import Function, parse
from consensus_lab.grading.findings import PROBE
from consensus_lab.grading.grade import grade_text
from consensus_lab.grading.lessons import EQUIVALENT, FILES, SOLUTIONS, WRONG, Lesson
from consensus_lab.grading.reports import Result
from consensus_lab.grading.runner.child_process import Start, started
from consensus_lab.grading.runner.control import is_crash
from consensus_lab.grading.runner.warm_process import warm_start

Progress = Callable[[int, int], None]
"""A callback that gets the number of finished gradings and the total number."""


class Problem(NamedTuple):
    """A defect of a lesson. `exercise` is empty if it concerns the whole lesson."""

    exercise: str
    what: str


@dataclass
class LessonReport:
    """The result of checking a lesson or a project."""

    lesson: Lesson
    problems: list[Problem] = field(default_factory=list)
    refuted: Counter[str] = field(default_factory=Counter)
    """For each exercise, the number of wrong answers that the tests refute."""
    accepted: list[WrongAnswer] = field(default_factory=list)
    """The wrong answers that pass the tests."""
    crashed: Counter[str] = field(default_factory=Counter)
    """For each exercise, the number of generated answers that only crash, and so say nothing about the tests."""
    unseen: list[str] = field(default_factory=list)
    """The known bugs of a project that were not tried, each with the reason."""

    @property
    def is_good(self) -> bool:
        return not self.problems and not self.accepted


def check_lesson(lesson: Lesson, *, only: str = "", workers: int = 1, progress: Progress | None = None) -> LessonReport:
    """Check that a lesson's tests fail on the unsolved file, pass on the solution, and catch each wrong answer.

    With `only`, just the wrong answers to the exercise of that name are tried. Each of the `workers` grades one file at
    a time. Raises GraderFailed if grading is impossible.
    """
    report = LessonReport(lesson, list(incomplete(lesson)))
    if report.problems:
        return report
    # `start` starts the process for one grading. It is quick, because pytest is imported in advance.
    with warm_start(lesson.folder / "test_exercise.py", workers) as start:
        report.problems += as_shipped(lesson, start)  # the unsolved file must fail
        report.problems += with_solution(lesson, start)  # the solution must pass
        if report.problems:
            return report

        answers = [answer for answer in wrong_answers(lesson) if not only or answer.exercise == only]
        rounds = in_rounds(answers)  # Each round is one file to grade, with at most one wrong answer per exercise.
        with ThreadPoolExecutor(workers) as pool:
            graded_rounds = pool.map(partial(_grade_round, lesson, start), rounds)
            for finished_count, graded_round in enumerate(graded_rounds, 1):
                for answer, results in graded_round:
                    _record_answer(report, answer, results)
                if progress:
                    progress(finished_count, len(rounds))
    _apply_equivalents(report, answers)  # excuses the wrong answers that equivalent.md declares harmless
    return report


# -- the files -------------------------------------------------------------------------------------------------------


def incomplete(lesson: Lesson) -> Iterator[Problem]:
    """Yield what is missing in the files of a lesson. This runs no test."""
    missing_files = [name for name in (*FILES, SOLUTIONS) if not (lesson.folder / name).is_file()]
    for name in missing_files:
        yield Problem(exercise="", what=f"{name} is missing")
    if missing_files:
        return

    solutions = classes_in(lesson, SOLUTIONS)
    test_classes = classes_in(lesson, "test_exercise.py")
    classes_in(lesson, WRONG)  # raises BadInput for a syntax error in the wrong answers, before any grading
    for exercise in lesson.exercises:
        solved_rules = _method_names(solutions.get(exercise.name))
        for rule in exercise.rules:
            if rule not in solved_rules:
                yield Problem(exercise.name, f"{SOLUTIONS} has no {exercise.name}.{rule}")
        if f"Test{exercise.name}" not in test_classes:
            yield Problem(exercise.name, f"test_exercise.py has no class Test{exercise.name}")
        if not lesson.hints(exercise):
            yield Problem(exercise.name, f"hints.md has no hint under '## {exercise.name}'")


def _method_names(definition: ast.ClassDef | None) -> list[str]:
    if definition is None:
        return []
    return [member.name for member in definition.body if isinstance(member, Function)]


# -- as shipped, and solved ------------------------------------------------------------------------------------------


def as_shipped(lesson: Lesson, start: Start = started) -> Iterator[Problem]:
    """Grade the unsolved exercise.py. Each test must fail, with the text of the exercise's NotImplementedError.

    `start` is the function that starts the process of the tests.
    """
    shipped_text = lesson.read("exercise.py")
    # A variable with the name PROBE tells the checks that no method is written yet.
    report = grade_text(lesson, f"{shipped_text}\n{PROBE} = True\n", start=start, explain=False)
    for error in report.errors:
        yield Problem(exercise="", what=f"exercise.py cannot be loaded: {error}")
    for exercise in lesson.exercises:
        if not report.exercises.get(exercise.name) and not report.left_out:
            yield Problem(exercise.name, f"no test of Test{exercise.name} counts, because none has the mark @points")
        for result in report.exercises.get(exercise.name, ()):
            if result.status == "pass":
                yield Problem(
                    exercise.name, f"'{result.name}' never calls the rule, so it passes before the rule is written"
                )
            elif result.status == "fail" and result.written:  # the test has not noticed that the rule is unwritten
                first_line = result.message.partition("\n")[0]
                yield Problem(exercise.name, f"'{result.name}' shows this instead of the question: {first_line}")


def with_solution(lesson: Lesson, start: Start = started) -> Iterator[Problem]:
    """Grade the solution, with which each test must pass."""
    report = grade_text(lesson, lesson.read(SOLUTIONS), start=start, explain=False)
    for error in report.errors:
        yield Problem(exercise="", what=f"{SOLUTIONS} cannot be loaded: {error}")
    for result in report.results:
        if result.status != "pass":
            first_line = result.message.partition("\n")[0]
            yield Problem(result.exercise, f"the solution fails '{result.name}': {first_line}")


# -- wrong answers ---------------------------------------------------------------------------------------------------


def _grade_round(
    lesson: Lesson, start: Start, answers: list[WrongAnswer]
) -> list[tuple[WrongAnswer, tuple[Result, ...]]]:
    """Grade one file with these wrong answers, each to another exercise. Return each with the results of its tests."""
    # One failed test is enough to refute a wrong answer. With `briefly`, each exercise stops at its first failure.
    quick_report = grade_text(lesson, with_answers(lesson, answers), start=start, explain=False, briefly=True)
    results = {answer.exercise: quick_report.exercises.get(answer.exercise, ()) for answer in answers}

    # A crash, such as a NameError, does not show that the tests notice the mistake. So a handwritten answer that has
    # crashed is graded again with all tests, because a later one may catch it properly.
    crashed = [answer for answer in answers if answer.is_handwritten and _only_crashed(results[answer.exercise])]
    if crashed:
        full_report = grade_text(lesson, with_answers(lesson, crashed), start=start, explain=False)
        for answer in crashed:
            results[answer.exercise] = full_report.exercises.get(answer.exercise, ())
    return [(answer, results[answer.exercise]) for answer in answers]


def _failure_messages(results: Iterable[Result]) -> list[str]:
    return [result.message for result in results if result.status in ("fail", "error")]


def _only_crashed(results: Iterable[Result]) -> bool:
    """Whether some tests have failed, and all of those because of a crash."""
    messages = _failure_messages(results)
    return bool(messages) and all(is_crash(message) for message in messages)


def with_answers(lesson: Lesson, answers: Iterable[WrongAnswer]) -> str:
    """Return the text of an exercise.py with these answers. The other exercises are left unwritten."""
    answer_classes = {answer.exercise: answer.answer for answer in answers}
    rule_names = {exercise.name: exercise.rules for exercise in lesson.exercises}
    module = lesson.parsed(SOLUTIONS)
    for index, node in enumerate(module.body):
        if not isinstance(node, ast.ClassDef) or node.name not in rule_names:
            continue
        if node.name in answer_classes:
            module.body[index] = answer_classes[node.name]
        else:
            _erase_rules(node, rule_names[node.name])

    # Insert the imports that the author's wrong answers need above the first class.
    class_positions = [index for index, node in enumerate(module.body) if isinstance(node, ast.ClassDef)]
    header = module.body[: class_positions[0]]
    rest = module.body[class_positions[0] :]
    module.body = header + imports_of_wrong_answers(lesson) + rest
    return ast.unparse(ast.fix_missing_locations(module))


def _erase_rules(solution: ast.ClassDef, rules: Collection[str]) -> None:
    """Make these methods of a class raise NotImplementedError, so that their tests end at once."""
    for member in solution.body:
        if isinstance(member, Function) and member.name in rules:
            member.body = parse("raise NotImplementedError('not in this round')").body


def _record_answer(report: LessonReport, answer: WrongAnswer, results: tuple[Result, ...]) -> None:
    """Note in the report whether a wrong answer was refuted, has crashed, could not be judged, or was accepted."""
    failures = _failure_messages(results)
    only_crashed = _only_crashed(results)
    if only_crashed and answer.is_handwritten:
        first_line = failures[0].partition("\n")[0]
        report.problems.append(
            Problem(answer.exercise, f"not caught, because it only crashes: {answer.what}: {first_line}")
        )
    elif only_crashed:
        report.crashed[answer.exercise] += 1
    elif failures:
        report.refuted[answer.exercise] += 1
    elif any(result.status == "unjudged" for result in results):
        report.problems.append(Problem(answer.exercise, f"its tests did not finish, {answer.what}"))
    else:
        report.accepted.append(answer)


def _apply_equivalents(report: LessonReport, tried_answers: Iterable[WrongAnswer]) -> None:
    """Excuse the passing mutations that equivalent.md declares harmless, and report that file's invalid entries."""
    # Like the entries of equivalent.md, an answer is identified by its exercise and its description.
    accepted = {(answer.exercise, answer.what) for answer in report.accepted}
    tried = {(answer.exercise, answer.what) for answer in tried_answers}
    tried_exercises = {exercise for exercise, _ in tried}
    reasons = equivalent(report.lesson)

    report.accepted = [answer for answer in report.accepted if (answer.exercise, answer.what) not in reasons]
    for (exercise, what), reason in reasons.items():
        if exercise not in tried_exercises:
            continue
        if (exercise, what) not in tried:
            complaint = f"{EQUIVALENT} lists something that is not a wrong answer: {what}"
            report.problems.append(Problem(exercise, complaint))
        elif (exercise, what) not in accepted:
            report.problems.append(Problem(exercise, f"{EQUIVALENT} lists an answer that the tests catch: {what}"))
        elif not reason:
            report.problems.append(Problem(exercise, f"{EQUIVALENT} gives no reason for: {what}"))
