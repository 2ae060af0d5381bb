"""``consensus-lab grade``: grade exercises, and explain what is wrong."""

import sys
from pathlib import Path
from typing import Any, NoReturn

import click

from consensus_lab.check.engine.select_engine import usable_cores
from consensus_lab.cli import EARLY_PROCESS_KEY, command_with_examples, exit_on, fail
from consensus_lab.cli.arguments import (
    COUNT,
    EXISTING_FILE,
    MEGABYTES,
    PROCESSOR_TIME,
    assignment_from,
    assignment_options,
)
from consensus_lab.cli.assignment_report import assignment_lines, grade_assignment
from consensus_lab.cli.grade_report import StagePrinter, own_test_lines, point_out_missing_dot, print_lines, tell
from consensus_lab.cli.output_options import OutputFile, text_that_begins, write
from consensus_lab.cli.progress_line import ProgressLine
from consensus_lab.cli.report import print_later_output, print_output, print_steps
from consensus_lab.course.work.assignments import Assignment
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.opening import all_workbooks, how_to_start, names_a_path, open_workbook, open_workbooks
from consensus_lab.course.work.unit_progress import main_exercises, untouched_further
from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.failing_case import play_again
from consensus_lab.grading.grade import MEMORY, PATIENCE, GraderFailed, grade, grade_stages
from consensus_lab.grading.reports import FORMATS, STRICT, Report, suspicion
from consensus_lab.grading.runner.child_process import Start, started
from consensus_lab.grading.runner.warm_process import early_start
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr

EXIT_CODES = {"pass": ExitCode.SUCCESS, "unjudged": ExitCode.INCONCLUSIVE}
"""The exit code for the status of a report. Any other status is a failure, including that of an incomplete file."""
REPORT = text_that_begins(r'\{\s*"format":\s*"consensus-lab-grade"|\{\s*"score":|<\?xml[^>]*>\s*<testsuites')
"""A report in any of the formats: ours, Gradescope's, and JUnit's."""
OPTIONS_FOR_MARKS = ("json_file", "reports", "tests", "own_tests", "coverage")
"""These options need a whole grading, so they do not go with --again."""
OPTIONS_FOR_ONE_LESSON = ("exercise", "tests", "own_tests", "coverage", "again", "debug", "step")


@command_with_examples(
    "grade two-phase-commit",
    "grade two-phase-commit 2",
    "grade commit Crashes",
    "grade --path",
    "grade Ada-consensus-lab.zip --unit paxos,zab",
    "grade 01_two_phase_commit/exercise.py --json grade.json",
    "grade two-phase-commit --own-tests my_tests.py",
    "grade submission.py --report gradescope results.json --report junit junit.xml",
    context_settings={"show_default": True},
)
@click.argument("lesson", metavar="LESSON_OR_FILE", default="")
@click.argument("exercise", metavar="[EXERCISE]", default="")
@assignment_options
@click.option(
    "--json",
    "json_file",
    type=OutputFile(REPORT, allow_dash=True),
    metavar="FILE",
    help="Write the full report to FILE as JSON. Use '-' to print it instead.",
)
@click.option(
    "--report",
    "reports",
    type=(click.Choice(list(FORMATS)), OutputFile(REPORT)),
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
    "reading solutions or starting programs, and fails any exercise that is missing or not begun. By default, "
    "gradescope and junit reports are strict.",
)
@exit_on(GraderFailed, code=ExitCode.INCONCLUSIVE)
def command(lesson: str, whole_path: bool, units: tuple[str, ...], **options: Any) -> None:
    """Grade LESSON_OR_FILE, which is a lesson's name, the folder in which you started it, or a file of exercises.

    You can also give a folder of lessons, a file that was packed for handing in, or a zip or an export from the site.

    EXERCISE selects a single exercise by number or class name. In a project, it selects a stage by number or name.

    With --path or --unit, only the exercises in the main steps of those units count, and extra credit among them counts
    like any other exercise. If you then leave out LESSON_OR_FILE, your own work is graded, wherever the steps saved it.

    The exit code is 0 if all required exercises pass, 1 if one of them fails, has not been started or is missing from
    the file, 2 if there is no such lesson, and 3 if some exercises could not be graded. Further exercises that you
    have not touched are skipped, unless you name one or add --strict.

    To grade a whole class, use "sweep submissions".
    """
    assignment = assignment_from(whole_path, units, options["tests"])
    if assignment is not None:
        sys.exit(grade_units(assignment, lesson, options))
    if not lesson:
        raise click.UsageError("Missing argument 'LESSON_OR_FILE'.")
    needs_one_lesson = any(options[name] for name in (*OPTIONS_FOR_ONE_LESSON, *OPTIONS_FOR_MARKS))
    workbooks = (
        [open_workbook(lesson, tell, exercise=options["exercise"])]
        if needs_one_lesson
        else open_workbooks(lesson, tell)
    )
    if len(workbooks) == 1:
        sys.exit(grade_lesson(workbooks[0], lesson, options, quickest_start()))
    codes = set()
    for workbook in workbooks:
        codes.add(grade_lesson(workbook, lesson, options, started))
        click.echo()
    print_lines(tr("Each lesson was graded whole. To grade only the main steps, add --path or --unit NAME."))
    sys.exit(ExitCode.FAILED if ExitCode.FAILED in codes else max(codes))


def counts_for_credit(options: dict[str, Any]) -> bool:
    """Without --strict or --lenient, grading is strict if a report for an autograder is requested."""
    if options["strict"] is None:
        return any(format_name in STRICT for format_name, _ in options["reports"])
    return bool(options["strict"])


def skipping_untouched(report: Report, workbook: Workbook, options: dict[str, Any]) -> Report:
    """Skip the further exercises that the student has not begun, unless one is named or the options are a teacher's."""
    is_for_marks = options["strict"] is not None or counts_for_credit(options) or options["tests"]
    if is_for_marks or options["exercise"] or options["own_tests"]:
        return report
    return report.skipping(untouched_further(workbook), main_exercises(workbook.lesson))


def grade_lesson(workbook: Workbook, typed: str, options: dict[str, Any], start: Start) -> ExitCode:
    """Grade and print one lesson, which the user has named as `typed`."""
    strict, tests, own_tests = options["strict"], options["tests"], options["own_tests"]
    if not options["exercise"]:
        point_out_missing_dot("grade", typed, workbook)
    only = workbook.lesson.exercise_named(options["exercise"]).name if options["exercise"] else ""
    if options["again"] or options["debug"] or options["step"] is not None:
        exercise = only or first_failed(workbook)
        repeat_failing_case(workbook, exercise, options["debug"], options["step"], options["every"])

    is_for_credit = counts_for_credit(options)
    limits: dict[str, Any] = {"only": only, "patience": options["timeout"], "memory": options["memory"]}
    prints_json = str(options["json_file"]) == "-"
    if not (workbook.started or own_tests or prints_json or names_a_path(typed)):
        print_lines(how_to_start(workbook.lesson), "")
    printer = StagePrinter(workbook, only, options["every"], strict=strict, is_silent=prints_json)
    if own_tests is not None:
        report = grade_tests_of_student(workbook, own_tests, limits)
    elif workbook.lesson.is_project and not (tests or options["coverage"]):
        with printer:
            workers = usable_cores(options["workers"])
            report = grade_stages(workbook, printer, workers=workers, strict=is_for_credit, **limits)
    else:
        settings: dict[str, Any] = {"coverage": options["coverage"], "tests": tests, "strict": is_for_credit}
        with ProgressLine(with_time=False) as progress:  # The tests differ too much in length for an estimate.
            report = grade(workbook, start=start, follow=progress.show, **limits, **settings)
    report = report if strict is False else report.own_work()  # Only --lenient gives points for calling our solution.
    report = skipping_untouched(report, workbook, options)
    storage_error = "" if own_tests else Folders.of_user().remember_grading(workbook, report)
    write_reports(report, options["reports"], None if prints_json else options["json_file"], strict)
    notes = closing_notes(report, is_for_credit, storage_error)
    report = report.strict() if strict else report
    return finish(report, notes, printer, as_json=prints_json, of_own_tests=bool(own_tests))


def grade_tests_of_student(workbook: Workbook, tests: Path, limits: dict[str, Any]) -> Report:
    from consensus_lab.grading.authoring.own_tests import grade_own_tests  # Only this option needs the fuzzer.

    with ProgressLine() as progress:
        return grade_own_tests(workbook.lesson, tests, follow=progress.show, **limits)


def grade_units(assignment: Assignment, work: str, options: dict[str, Any]) -> ExitCode:
    """Grade and print the assigned units of the work in a path, or else of the user's own work."""
    if any(options[name] for name in OPTIONS_FOR_ONE_LESSON):
        sentence = "--path and --unit don't go with an EXERCISE, --own-tests, --coverage or a rerun of one case"
        fail(tr(sentence), ExitCode.BAD_INPUT)
    books = all_workbooks(work, tell, assignment)
    is_for_credit = counts_for_credit(options)
    limits = {"patience": options["timeout"], "memory": options["memory"]}
    reports = grade_assignment(assignment, books, is_lenient=options["strict"] is False, strict=is_for_credit, **limits)
    whole = assignment.joined(reports, work)
    prints_json = str(options["json_file"]) == "-"
    # Each lesson's report is already as strict as it should be.
    write_reports(whole, options["reports"], None if prints_json else options["json_file"], strict=False)
    if prints_json:
        click.echo(FORMATS["own"](whole), nl=False)
    else:
        print_lines(*assignment_lines(assignment, reports, books, closing_notes(whole, is_for_credit, ""), source=work))
    return EXIT_CODES.get(whole.status, ExitCode.FAILED)


def quickest_start() -> Start:
    """Return the way to start the tests: in the process that was started along with this command, if there is one."""
    early_process = click.get_current_context().meta.get(EARLY_PROCESS_KEY)
    return started if early_process is None else early_start(early_process)


def finish(report: Report, notes: list[str], printer: StagePrinter, *, as_json: bool, of_own_tests: bool) -> ExitCode:
    """Print all of the report that the `printer` has not printed yet, and return the code of its verdict."""
    if as_json:
        click.echo(FORMATS["own"](report), nl=False)  # "own" is our JSON format
    elif of_own_tests:
        print_lines(*own_test_lines(report, notes))
    else:
        printer.finish(report, notes)
    return EXIT_CODES.get(report.status, ExitCode.FAILED)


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
