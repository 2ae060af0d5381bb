"""``consensus-lab grade``: grade exercises, and explain what is wrong."""

from __future__ import annotations

import os
import sys
from pathlib import Path
from typing import Any, NoReturn

import click

from consensus_lab.check.engine.select_engine import usable_cores
from consensus_lab.cli import EARLY_PROCESS_KEY, command_with_examples, exit_on, fail
from consensus_lab.cli.arguments import COUNT, EXISTING_FILE, MEGABYTES, PROCESSOR_TIME, OutputFile, write
from consensus_lab.cli.grade_report import StagePrinter, own_test_lines, point_out_missing_dot, print_lines
from consensus_lab.cli.report import print_later_output, print_output, print_steps
from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.failing_case import play_again
from consensus_lab.grading.grade import MEMORY, PATIENCE, GraderFailed, grade, grade_stages
from consensus_lab.grading.reports import FORMATS, STRICT, Report, suspicion
from consensus_lab.grading.runner.child_process import Start, started
from consensus_lab.grading.runner.warm_process import early_start
from consensus_lab.grading.workbook import Workbook, open_workbook
from consensus_lab.language.sentences import tr

EXIT_CODES = {"pass": ExitCode.SUCCESS, "incomplete": ExitCode.SUCCESS, "unjudged": ExitCode.INCONCLUSIVE}
"""The exit code for the status of a report. Any other status is a failure.

A report is "incomplete" if the student's file lacks some exercises, and all the others have passed.
"""
OPTIONS_FOR_MARKS = ("json_file", "reports", "tests", "own_tests", "coverage")
"""These options need a whole grading, so they do not go with --again."""


@command_with_examples(
    "grade two-phase-commit",
    "grade two-phase-commit 2",
    "grade commit Crashes",
    "grade 01_two_phase_commit/exercise.py --json grade.json",
    "grade two-phase-commit --own-tests my_tests.py",
    "grade submission.py --report gradescope results.json --report junit junit.xml",
    context_settings={"show_default": True},
)
@click.argument("lesson", metavar="LESSON_OR_FILE")
@click.argument("exercise", metavar="[EXERCISE]", default="")
@click.option(
    "--json",
    "json_file",
    type=OutputFile(allow_dash=True),
    metavar="FILE",
    help="Write the full report to FILE as JSON. Use '-' to print it instead.",
)
@click.option(
    "--report",
    "reports",
    type=(click.Choice(list(FORMATS)), OutputFile()),
    multiple=True,
    metavar="FORMAT FILE",
    help=f"Write a report to FILE in one of these formats: {', '.join(FORMATS)}. May be repeated.",
)
@click.option(
    "--tests",
    type=EXISTING_FILE,
    metavar="FILE",
    help="Also run a teacher's hidden tests, which are written like the lesson's own tests. They count toward the "
    "grade, but a gradescope report shows them only after the grades are published.",
)
@click.option(
    "--own-tests",
    type=EXISTING_FILE,
    metavar="FILE",
    help="Grade your own tests instead of the exercises. They earn a point for each known wrong answer that they "
    "catch.",
)
@click.option("--all", "every", is_flag=True, help="Show every failure, not just the first one in each exercise.")
@click.option(
    "--again",
    is_flag=True,
    help="Rerun only the case that failed last, showing its output and stopping at its breakpoints.",
)
@click.option("--debug", is_flag=True, help="Like --again, but stop in the debugger at the step that went wrong.")
@click.option("--step", type=COUNT, metavar="N", help="Like --debug, but stop at step N of the run.")
@click.option("--coverage", is_flag=True, help="Also show which rules the tests reach, and in which states.")
@click.option("--timeout", default=PATIENCE, type=PROCESSOR_TIME, help="CPU time limit for all exercises together.")
@click.option("--memory", default=MEMORY, type=MEGABYTES, help="Memory limit in megabytes.")
@click.option(
    "--workers",
    type=click.IntRange(1, 64),
    help="Number of project stages to grade in parallel (default: one per core).",
)
@click.option(
    "--strict/--lenient",
    default=None,
    help="Normally, an exercise earns no points if it gets its answer from the library, by using the library's rule "
    "or the ending of a story. --lenient awards those points anyway. --strict also prevents the file from "
    "reading solutions or starting programs, and fails any exercise that is missing from it. By default, "
    "gradescope and junit reports are strict.",
)
@exit_on(GraderFailed, code=ExitCode.INCONCLUSIVE)
def command(
    lesson: str,
    exercise: str,
    json_file: Path | None,
    reports: tuple[tuple[str, Path], ...],
    tests: Path | None,
    own_tests: Path | None,
    every: bool,
    coverage: bool,
    workers: int | None,
    strict: bool | None,
    **options: Any,
) -> None:
    """Grade LESSON_OR_FILE, which is a lesson's name, the folder in which you started it, or a file of exercises.

    You can also give a zip file downloaded from the site: either the file to hand in or the lesson's whole folder.

    EXERCISE selects a single exercise by number or class name. In a project, it selects a stage by number or name.

    The exit code is 0 if all exercises pass, 1 if an exercise fails or has not been started, 2 if there is no such
    lesson, and 3 if some exercises could not be graded. If the folder comes from an earlier version and lacks an
    exercise, that exercise earns no points, but it counts as a failure only with --strict.
    """
    workbook = open_lesson_or_zip(lesson)
    if not exercise:
        point_out_missing_dot("grade", lesson, workbook)
    only = workbook.lesson.exercise_named(exercise).name if exercise else ""
    if options["again"] or options["debug"] or options["step"] is not None:
        repeat_failing_case(workbook, only or first_failed(workbook), options["debug"], options["step"], every)

    # Without --strict or --lenient, grade strictly if a report for an autograder is requested, since its marks count.
    is_for_credit = any(format_name in STRICT for format_name, _ in reports) if strict is None else strict
    limits: dict[str, Any] = {"only": only, "patience": options["timeout"], "memory": options["memory"]}
    prints_json = str(json_file) == "-"
    printer = StagePrinter(workbook, only, every, strict=strict, is_silent=prints_json)
    if own_tests is not None:
        from consensus_lab.grading.authoring.own_tests import grade_own_tests  # Only this option needs the fuzzer.

        report = grade_own_tests(workbook.lesson, own_tests, **limits)
    elif workbook.lesson.is_project and not (tests or coverage):
        with printer:
            report = grade_stages(workbook, printer, workers=usable_cores(workers), strict=is_for_credit, **limits)
    else:
        report = grade(workbook, start=quickest_start(), coverage=coverage, tests=tests, strict=is_for_credit, **limits)
    report = report if strict is False else report.own_work()  # Only --lenient gives points for calling our solution.
    storage_error = "" if own_tests else workbook.remember_report(report)
    write_reports(report, reports, None if prints_json else json_file, strict)
    notes = closing_notes(report, is_for_credit, storage_error)
    finish(report.strict() if strict else report, notes, printer, as_json=prints_json, of_own_tests=bool(own_tests))


def quickest_start() -> Start:
    """Return the way to start the tests: in the process that was started along with this command, if there is one."""
    early_process = click.get_current_context().meta.get(EARLY_PROCESS_KEY)
    return started if early_process is None else early_start(early_process)


def finish(report: Report, notes: list[str], printer: StagePrinter, *, as_json: bool, of_own_tests: bool) -> NoReturn:
    """Print all of the report that the `printer` has not printed yet, and exit with its verdict."""
    if as_json:
        click.echo(FORMATS["own"](report), nl=False)  # "own" is our JSON format
    elif of_own_tests:
        print_lines(*own_test_lines(report, notes))
    else:
        printer.finish(report, notes)
    sys.exit(EXIT_CODES.get(report.status, ExitCode.FAILED))


def open_lesson_or_zip(lesson: str) -> Workbook:
    """Open the workbook that the command's argument names. A zip is unpacked first."""
    if lesson.lower().endswith(".zip") and os.path.isfile(lesson):
        from consensus_lab.classroom.submissions import unpacked  # Only a zip pays for the imports of sweeps.

        lesson = str(unpacked(Path(lesson)))
    return open_workbook(lesson)


def write_reports(
    report: Report, reports: tuple[tuple[str, Path], ...], json_file: Path | None, strict: bool | None
) -> None:
    """Write the files for --report and --json. If `strict` is None, each format decides whether it is strict."""
    files = list(reports)
    if json_file is not None:
        files.append(("own", json_file))  # "own" is our JSON format
    for format_name, path in files:
        is_strict = format_name in STRICT if strict is None else strict
        render = FORMATS[format_name]
        write(path, render(report.strict() if is_strict else report))


def closing_notes(report: Report, is_for_credit: bool, storage_error: str) -> list[str]:
    """Return the notes that follow the points: signs of cheating, and why the progress could not be stored."""
    notes = suspicion(report) if is_for_credit else []
    if storage_error:
        notes.append(tr("Your progress was not saved: {not_kept}", not_kept=storage_error))
    return notes


def first_failed(workbook: Workbook) -> str:
    """Return the name of the first unfinished exercise that has a stored failing case, or else of the next exercise."""
    for exercise in workbook.lesson.exercises:
        case_file = workbook.traces / f"{exercise.name}.case"
        if exercise.name not in workbook.done and case_file.exists():
            return exercise.name
    return workbook.next.name


def repeat_failing_case(workbook: Workbook, exercise: str, debug: bool, step: int | None, show_all: bool) -> NoReturn:
    """Run the stored test case in which an exercise failed last, print what happens, and exit with its verdict."""
    options = click.get_current_context().params
    if any(options.get(name) for name in OPTIONS_FOR_MARKS):
        fail(tr("a single case earns no grade: leave out the options for reports and other tests"), ExitCode.BAD_INPUT)
    uses_debugger = debug or step is not None
    case = play_again(workbook, exercise, uses_debugger, step)

    # A test case is either a simulated run, which has steps, or a list of sentences. It never has both.
    print_steps(case.steps, printed=case.printed, fields=True)
    for position, sentence in enumerate(case.sentences, 1):
        step_number = case.numbers.get(position) or "-"  # Not every sentence counts as a step.
        print_lines(f"{step_number:>4}  {sentence}")
        print_output(case.printed.get(position, ""), indent=" " * 8)
    print_later_output(case.printed, len(case.steps or case.sentences), show_all)

    print_lines("", *case.verdict.sentence.splitlines())
    if case.verdict.code is not ExitCode.FAILED:
        number = workbook.lesson.exercise_named(exercise).number
        print_lines(tr("To try all cases: consensus-lab grade {typed} {number}", typed=workbook.typed, number=number))
    sys.exit(case.verdict.code)
