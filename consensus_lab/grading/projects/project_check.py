"""Check a project for its author, before students get it.

As shipped it must earn no point. Each solution must pass every required stage, and some solution each extra one. Each
known bug must be refuted by the stage that it names, and not by a mere crash.
"""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from consensus_lab.grading.authoring.lesson_check import LessonReport, Problem, Progress
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import FILES, SOLUTIONS, WRONG, Lesson
from consensus_lab.grading.projects.bank import Answer, hand_in, known_bugs, solutions
from consensus_lab.grading.reports import Report
from consensus_lab.grading.runner.child_process import Start, started
from consensus_lab.grading.runner.control import NO_SUCH_NAME
from consensus_lab.grading.runner.warm_process import warm_start


def check_project(
    project: Lesson, *, only: str = "", workers: int = 1, progress: Progress | None = None
) -> LessonReport:
    """Check a project, or only one stage of it. Raises GraderFailed if grading is impossible."""
    report = LessonReport(project, list(incomplete(project)))
    if report.problems:
        return report
    right, bugs = solutions(project), known_bugs(project)
    report.unseen = [f"{bug.name} {bug.what}: {bug.unseen}" for bug in bugs if bug.unseen and not only]
    bugs = [bug for bug in bugs if not bug.unseen and only in ("", bug.stage)]
    answers: list[Answer | None] = [None, *right, *bugs]
    stages, reports = [only] * (1 + len(right)) + [bug.stage for bug in bugs], []
    with warm_start(project.folder / "test_exercise.py", workers) as start, ThreadPoolExecutor(workers) as pool:
        for found in pool.map(lambda each, stage: graded(project, each, only=stage, start=start), answers, stages):
            reports.append(found)
            if progress:
                progress(len(reports), len(answers))
    solved = dict(zip(right, reports[1:], strict=False))
    report.problems += [*_as_shipped(reports[0]), *_with_solutions(project, solved)]
    for bug, found in zip(bugs, reports[1 + len(right) :], strict=True):
        _count(report, bug, found)
    return report


def incomplete(project: Lesson) -> Iterator[Problem]:
    """The problems with the files of a project."""
    missing = [name for name in (*FILES, SOLUTIONS, WRONG) if not (project.folder / name).is_file()]
    yield from (Problem("", f"{name} is missing") for name in missing)
    if missing:
        return
    for stage in project.exercises:
        if not stage.question:
            yield Problem(stage.name, f"the class Test{stage.name} has no docstring, which is the stage's title")
        if not project.hints(stage):
            yield Problem(stage.name, f"hints.md has no hint under '## {stage.name}'")
    names = [stage.name for stage in project.exercises]
    for bug in known_bugs(project):
        if not bug.unseen and bug.stage not in names:
            yield Problem("", f"@bug of {bug.name} must name the stage that refutes it: one of {', '.join(names)}")


def _as_shipped(report: Report) -> Iterator[Problem]:
    yield from (Problem("", f"exercise.py cannot be loaded: {error}") for error in report.errors)
    for result in report.results:
        if result.earned or result.status == "pass":
            yield Problem(result.exercise, f"'{result.name}' passes before anything is written")


def _with_solutions(project: Lesson, reports: dict[Answer, Report]) -> Iterator[Problem]:
    solved = {name for report in reports.values() for name in report.passed}
    excused = {stage.name for stage in project.exercises if stage.extra} & solved
    for answer, report in reports.items():
        yield from (Problem("", f"{answer.module}.py cannot be loaded: {error}") for error in report.errors)
        for result in report.results:
            if result.status in ("fail", "unjudged") and result.exercise not in excused:
                cause = result.message.partition("\n")[0]
                yield Problem(result.exercise, f"{answer.module}.py fails '{result.name}': {cause}")


def _count(report: LessonReport, bug: Answer, found: Report) -> None:
    causes = [result.message.partition("\n")[0] for result in found.results if result.status in ("fail", "error")]
    if not found.results:
        report.unseen.append(f"{bug.name} {bug.what}: its stage cannot be run on this machine")
    elif found.errors or (causes and all(map(NO_SUCH_NAME.search, causes))):
        report.problems.append(Problem(bug.stage, f"not refuted, it only crashes: {bug.name}: {causes[0]}"))
    elif causes:
        report.refuted[bug.stage] = report.refuted.get(bug.stage, 0) + 1
    elif found.status == "unjudged":
        report.problems.append(Problem(bug.stage, f"its tests did not end: {bug.name} {bug.what}"))
    else:
        report.problems.append(Problem(bug.stage, f"this known bug passes the stage: {bug.name} {bug.what}"))


def graded(project: Lesson, answer: Answer | None, *, only: str = "", start: Start = started) -> Report:
    """Grade an answer, in all stages or in one. The first failed test of a stage ends it."""
    with tempfile.TemporaryDirectory(prefix="consensus-lab-project-", ignore_cleanup_errors=True) as folder:
        book = hand_in(project, answer, Path(folder) / project.name)
        return grade(book, only=only, briefly=answer is not None, start=start, explain=False)
