"""Check a project for its author, before students get it.

As shipped it must earn no point. Each solution must pass every required stage, and each extra stage must be passed by
at least one solution. Each known bug must be refuted by the stage that it names, and not by a mere crash.
"""

import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from consensus_lab.grading.authoring.lesson_check import LessonReport, Problem, Progress
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import FILES, SOLUTIONS, WRONG, Lesson
from consensus_lab.grading.projects.bank import Answer, hand_in, known_bugs, solutions
from consensus_lab.grading.reports import Report
from consensus_lab.grading.runner.child_process import Start, started
from consensus_lab.grading.runner.control import NO_SUCH_NAME
from consensus_lab.grading.runner.warm_process import warm_start


class _Job(NamedTuple):
    """One answer to be graded."""

    answer: Answer | None  # None stands for the project as it is shipped
    stage: str  # empty for all stages


def check_project(
    project: Lesson, *, only: str = "", workers: int = 1, progress: Progress | None = None
) -> LessonReport:
    """Check a project, or only one stage of it. Raises GraderFailed if grading is impossible."""
    report = LessonReport(project, list(incomplete(project)))
    if report.problems:
        return report

    right_answers = solutions(project)
    bugs = []
    for bug in known_bugs(project):
        is_detectable = not bug.unseen  # `unseen` is the author's reason why no stage can catch the bug.
        is_selected = not only or only == bug.stage  # `only` names the one stage to check, if it is not empty.
        if is_detectable and is_selected:
            bugs.append(bug)
        elif not is_detectable and not only:
            report.unseen.append(f"{bug.name} {bug.what}: {bug.unseen}")

    jobs = [_Job(answer=None, stage=only)]  # the unsolved project
    jobs += [_Job(answer, only) for answer in right_answers]
    jobs += [_Job(bug, bug.stage) for bug in bugs]
    shipped_report, *other_reports = _grade_all(project, jobs, workers, progress)
    solution_reports = other_reports[: len(right_answers)]
    bug_reports = other_reports[len(right_answers) :]

    report.problems += _problems_as_shipped(shipped_report)
    report.problems += _problems_of_solutions(project, dict(zip(right_answers, solution_reports, strict=True)))
    for bug, bug_report in zip(bugs, bug_reports, strict=True):
        _record_bug(report, bug, bug_report)
    return report


def _grade_all(project: Lesson, jobs: list[_Job], workers: int, progress: Progress | None) -> list[Report]:
    """Grade the answers in parallel, and return their reports in the order of the jobs."""
    reports = []
    with warm_start(project.folder / "test_exercise.py", workers) as start, ThreadPoolExecutor(workers) as pool:

        def run_job(job: _Job) -> Report:
            return graded(project, job.answer, only=job.stage, start=start)

        for report in pool.map(run_job, jobs):
            reports.append(report)
            if progress:
                progress(len(reports), len(jobs))
    return reports


def graded(project: Lesson, answer: Answer | None, *, only: str = "", start: Start = started) -> Report:
    """Grade an answer in all stages, or `only` in one. A stage ends at its first failed test.

    For None, this grades the project as it is shipped, and runs every test.
    """
    with tempfile.TemporaryDirectory(prefix="consensus-lab-project-", ignore_cleanup_errors=True) as folder:
        workbook = hand_in(project, answer, Path(folder) / project.name)
        stops_at_first_failure = answer is not None
        return grade(workbook, only=only, briefly=stops_at_first_failure, start=start, explain=False)


def incomplete(project: Lesson) -> Iterator[Problem]:
    """Yield what is missing in the files of a project. This runs no test.

    A `Problem` begins with the name of its stage, or with "" if it concerns the whole project.
    """
    missing_files = [name for name in (*FILES, SOLUTIONS, WRONG) if not (project.folder / name).is_file()]
    for name in missing_files:
        yield Problem("", f"{name} is missing")
    if missing_files:
        return

    for stage in project.exercises:
        stage_title = stage.question
        if not stage_title:
            yield Problem(stage.name, f"the class Test{stage.name} has no docstring, which is the stage's title")
        if not project.hints(stage):
            yield Problem(stage.name, f"hints.md has no hint under '## {stage.name}'")

    stage_names = [stage.name for stage in project.exercises]
    for bug in known_bugs(project):
        is_detectable = not bug.unseen
        if is_detectable and bug.stage not in stage_names:
            choices = ", ".join(stage_names)
            yield Problem("", f"@bug of {bug.name} must name the stage that catches it: one of {choices}")


def _problems_as_shipped(report: Report) -> Iterator[Problem]:
    """The shipped exercise.py must load, and must earn nothing."""
    for error in report.errors:
        yield Problem("", f"exercise.py cannot be loaded: {error}")
    for result in report.results:
        if result.earned or result.status == "pass":
            yield Problem(result.exercise, f"'{result.name}' passes before anything is written")


def _problems_of_solutions(project: Lesson, reports: dict[Answer, Report]) -> Iterator[Problem]:
    """Each solution must load and pass. It may fail an optional ("extra") stage if another solution passes it."""
    passed_stages: set[str] = set()
    for report in reports.values():
        passed_stages.update(report.passed)
    extra_stages = {stage.name for stage in project.exercises if stage.extra}
    excused_stages = extra_stages & passed_stages

    for answer, report in reports.items():
        for error in report.errors:
            yield Problem("", f"{answer.module}.py cannot be loaded: {error}")
        for result in report.results:
            if result.status in ("fail", "unjudged") and result.exercise not in excused_stages:
                cause = result.message.partition("\n")[0]
                yield Problem(result.exercise, f"{answer.module}.py fails '{result.name}': {cause}")


def _record_bug(report: LessonReport, bug: Answer, bug_report: Report) -> None:
    """Note in the project's `report` whether the tests have caught a known bug. `bug_report` is the bug's grading."""
    failures = [result for result in bug_report.results if result.status in ("fail", "error")]
    causes = [failure.message.partition("\n")[0] for failure in failures]
    # An error such as a NameError shows that the bug is badly written, and not that the stage would find it.
    only_crashes = bool(causes) and all(NO_SUCH_NAME.search(cause) for cause in causes)

    if not bug_report.results:
        report.unseen.append(f"{bug.name} {bug.what}: its stage cannot be run on this machine")
    elif bug_report.errors or only_crashes:
        report.problems.append(Problem(bug.stage, f"not caught, because it only crashes: {bug.name}: {causes[0]}"))
    elif causes:
        report.refuted[bug.stage] += 1
    elif bug_report.status == "unjudged":
        report.problems.append(Problem(bug.stage, f"its tests did not finish: {bug.name} {bug.what}"))
    else:
        report.problems.append(Problem(bug.stage, f"this known bug passes the stage: {bug.name} {bug.what}"))
