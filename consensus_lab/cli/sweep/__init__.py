"""``consensus-lab sweep``: many checks in parallel, of seeds, bounds, wrong answers or submissions."""

import sys
from collections.abc import Collection
from itertools import product
from pathlib import Path
from typing import Any

import click

from consensus_lab.check.engine.select_engine import usable_cores
from consensus_lab.check.fuzz.fault_profile import refuse_unsimulated
from consensus_lab.check.wrong_variants import bank
from consensus_lab.cli import exit_on, group_with_examples, was_given
from consensus_lab.cli.arguments import (
    COUNT,
    FILE,
    MEGABYTES,
    PATH,
    POSITIVE,
    PROCESSOR_TIME,
    SECONDS,
    USUAL_NAME,
    Finite,
    assignment_from,
    assignment_options,
    encoding_option,
    hidden_tests_options,
    target_with_cast,
    together,
)
from consensus_lab.cli.output_options import OutputFile, json_in_format, text_that_begins
from consensus_lab.cli.report import refuse_a_bool
from consensus_lab.cli.sweep.preparing import (
    CLASS_PAGE,
    UPLOAD,
    is_feedback,
    refuse_edited_tables,
)
from consensus_lab.cli.sweep.running import (
    exit_code_of,
    outputs_among,
    remove_partial_reports,
    run_sweep,
    write_partial_reports,
    write_reports,
)
from consensus_lab.cli.sweep.whole_class import TABLE_OPTIONS, Scope, grade_class
from consensus_lab.cli.tests_that_count import HiddenTests
from consensus_lab.course.sweep import Work
from consensus_lab.course.sweep.kinds import BOUNDS, common_row
from consensus_lab.course.sweep.outputs import written_together
from consensus_lab.course.sweep.report import report_lines
from consensus_lab.course.sweep.work import Row
from consensus_lab.grading.grade import MEMORY, PATIENCE
from consensus_lab.grading.lessons import course, find_lesson, with_lesson_in
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import in_clauses, tr
from consensus_lab.plugins.catalogue import protocol
from consensus_lab.scenarios.script_runner import CannotStart, switched_on
from consensus_lab.scenarios.targets import cast_of
from consensus_lab.user_code.time_limit import rule_limit
from consensus_lab.user_code.user_files import whole_number

MOST_SEEDS = 10_000_000
JSON_REPORT = json_in_format("consensus-lab-sweep")
TABLE_OF_FAILURES = text_that_begins(r"item,what\r?\n")
TABLE_OF_GRADES = text_that_begins(r"assignment,duedate,.*,(max_score|files|late|name_in_pack|feedback)\r?\n")
"""The last heading shows whether the teacher has added a column of her own."""
PEM_FILE = click.Path(exists=True, dir_okay=False)
"""A certificate or a key."""


@group_with_examples(
    "sweep seeds paxos --seeds 10000",
    "sweep bounds two-phase-commit --crashes 0-2 --losses 0-1",
    "sweep mutants paxos",
    "sweep submissions class/ --csv grades.csv",
    "sweep seeds paxos --scheduler tcp://127.0.0.1:8786",
)
def command() -> None:
    """Run many checks in parallel, over seeds, bounds, wrong answers or submissions.

    The work is spread across this machine's cores, or across a Dask cluster. Use --cluster to start a cluster on this
    machine, or --scheduler to connect to an existing one. If a worker dies, its work is redone.

    The exit code is 0 on success, 1 if a check fails, and 2 if the options are invalid. Exit code 3 means that the
    result is inconclusive, because a limit or Ctrl-C stopped a check.
    """


common_options = together(
    click.option("--workers", type=click.IntRange(1, 1000), help="Use at most this many cores (default: all)."),
    click.option("--cluster", is_flag=True, help="Start a Dask cluster on this machine."),
    click.option(
        "--scheduler", default="", metavar="ADDRESS", help="Use the Dask scheduler at this tcp:// or tls:// address."
    ),
    click.option("--tls-ca", type=PEM_FILE, help="CA certificate for a tls:// scheduler."),
    click.option("--tls-cert", type=PEM_FILE, help="Client certificate for a tls:// scheduler."),
    click.option("--tls-key", type=PEM_FILE, help="Private key for the client certificate."),
    click.option("--batch", type=POSITIVE, help="Number of checks per batch (default: based on how long they take)."),
    click.option("--json", type=OutputFile(JSON_REPORT), metavar="FILE", help="Write the report as JSON to this file."),
)
"""The options of every sweep: where to run it, and where to write the report."""
CSV_HELP = "Write the report as CSV to this file."
sweep_options = together(
    common_options, click.option("--csv", type=OutputFile(TABLE_OF_FAILURES), metavar="FILE", help=CSV_HELP)
)
"""The options of a sweep of checks, whose table must not replace one of grades."""
states_option = click.option(
    "--states", type=POSITIVE, default=200_000, help="Maximum number of states per search (default: 200,000)."
)
seconds_option = click.option(
    "--seconds", type=SECONDS, default=60, help="Time limit per search, in seconds (default: 60)."
)
limit_options = together(
    states_option,
    seconds_option,
    click.option(
        "--memory",
        type=Finite("megabytes"),
        help="Memory limit per search, in megabytes (default: the workers share three quarters of the machine's "
        "memory, unless you give --states).",
    ),
)
"""The limits of each search by the model checker."""


@command.subcommand("List every failing seed, also on a cluster.", "sweep seeds paxos --seeds 10000")
@target_with_cast
@click.option(
    "--seeds",
    type=click.IntRange(1, MOST_SEEDS),
    default=1_000,
    help="Number of seeds to run, starting at seed 1 (default: 1,000).",
)
@sweep_options
def seeds(target: str, parameters: str, seeds: int, **options: Any) -> None:
    """Run many random seeds, and list every seed that fails.

    Use this command to run seeds on a cluster, or to see how many of them fail. To find a bug on this machine, use
    "consensus-lab fuzz". It uses all cores too, but stops at the first failure and shortens it. For a cast without a
    service, it also runs each seed a second time with targeted faults, which this command does not.
    """
    common = common_row(target, parameters)  # what each worker needs to make the cast
    # A cast that cannot even start is reported once, here. Otherwise every seed would fail in the same way.
    with exit_on(CannotStart), rule_limit():
        switched_on(cast_of(target, read_parameters(parameters)))  # starts its nodes, which runs their rules for Start
    run_checks_and_exit(Work("seeds", common), range(1, seeds + 1), options)


@command.subcommand(
    "Model-check a protocol for a range of bounds.", "sweep bounds two-phase-commit --crashes 0-2 --losses 0-1"
)
@target_with_cast
@click.option("--crashes", default="0", metavar="FROM-TO", help="Maximum number of crashes per run (default: 0).")
@click.option("--losses", default="0", metavar="FROM-TO", help="Maximum number of lost messages (default: 0).")
@click.option(
    "--duplicates", default="0", metavar="FROM-TO", help="Maximum number of duplicated messages (default: 0)."
)
@click.option("--timeouts", default="", metavar="FROM-TO", help="Maximum number of timeouts (default: no limit).")
@limit_options
@sweep_options
def bounds(target: str, parameters: str, **options: Any) -> None:
    """Explore every schedule once for each combination of the given bounds."""
    limits: dict[str, list[int]] = {}  # such as {"crashes": [0, 1, 2], "losses": [0, 1]}
    for name in BOUNDS:
        values = read_range(name, options.pop(name))
        if values:
            limits[name] = values
    # Each search gets one combination, such as {"crashes": 2, "losses": 0}.
    searches = [dict(zip(limits, combination, strict=True)) for combination in product(*limits.values())]

    common = common_row(target, parameters)  # what each worker needs to make the cast
    cast = cast_of(target, read_parameters(parameters), search=True)
    if not cast.invariants:
        raise BadInput("there is nothing to check: the cast claims no invariants")
    if any(limits.get("crashes", ())):
        refuse_unsimulated(cast_of(target, read_parameters(parameters)), ["crash"])  # the cast that the workers search
    run_checks_and_exit(Work("bounds", common | search_limits(options, len(searches))), searches, options)


@command.subcommand("Test a protocol's known wrong answers.", "sweep mutants paxos", "sweep mutants paxos --search")
@click.argument("protocol_name", metavar="PROTOCOL", type=USUAL_NAME)
@click.option("--search", is_flag=True, help="Catch the wrong answers by model checking instead of with their stories.")
@click.option("--crashes", type=COUNT, default=1, help="Maximum number of crashes for --search (default: 1).")
@click.option("--losses", type=COUNT, default=0, help="Maximum number of lost messages for --search (default: 0).")
@limit_options
@sweep_options
def mutants(protocol_name: str, **options: Any) -> None:
    """Test every known wrong answer for a protocol, and list the ones that no test catches."""
    protocol(protocol_name)  # raises BadInput for an unknown name
    names = [mutant.name for mutant in bank(protocol_name)]  # `bank` has the protocol's wrong answers
    if not names:
        raise BadInput(f"there are no known wrong answers for {protocol_name}")
    common: Row = {"protocol": protocol_name}
    for option in ("search", "crashes", "losses"):
        common[option] = options[option]
    run_checks_and_exit(Work("mutants", common | search_limits(options, len(names))), names, options)


@command.subcommand(
    "Grade a class's submissions.",
    "sweep submissions class/ --csv grades.csv --html class.html",
    "sweep submissions class/ --unit paxos,zab --csv grades.csv --feedback feedback/",
    "sweep submissions all.zip --unit paxos --class list.csv --gradebook upload.csv --feedback feedback.zip",
)
@click.argument("paths", nargs=-1, required=True, type=PATH)
@assignment_options
@click.option("--lesson", default="", metavar="NAME|FOLDER", help="Grade this whole lesson, and no other.")
@click.option(
    "--timeout", default=PATIENCE, show_default=True, type=PROCESSOR_TIME, help="CPU time limit for each submission."
)
@click.option(
    "--strict/--lenient",
    default=True,
    help="With --strict, an answer that calls the library's own solution earns no points.",
)
@click.option(
    "--memory",
    default=MEMORY,
    show_default=True,
    type=MEGABYTES,
    help="Memory limit for each submission, in megabytes.",
)
@click.option(
    "--resume",
    type=FILE,
    metavar="FILE",
    help="Write each result to this file as soon as it is ready, and skip submissions that are already in the file.",
)
@hidden_tests_options
@click.option("--class", "class_list", type=PATH, metavar="FILE", help="The class list, as a CSV file.")
@encoding_option
@click.option(
    "--gradebook",
    type=OutputFile(UPLOAD),
    metavar="FILE",
    help="Write the grades to a file that you can upload. The class list must be a Moodle grading worksheet or a "
    "Canvas gradebook.",
)
@click.option(
    "--assignment", default="", metavar="TITLE", help="The column of the Canvas gradebook that receives the grades."
)
@click.option(
    "--replace",
    multiple=True,
    metavar="STUDENT",
    help="Upload this student's grade even if the class list has another one. Give a name or an ID, or 'all'. You can "
    "repeat this option.",
)
@click.option(
    "--html",
    type=OutputFile(CLASS_PAGE),
    metavar="FILE",
    help="Write a web page that summarizes what the class got wrong.",
)
@click.option(
    "--feedback",
    type=OutputFile(is_feedback, dir_okay=True),
    metavar="FOLDER|FILE.zip",
    help="Write a report for each student into this folder, or into a zip file that Moodle or Canvas imports.",
)
@click.option(
    "--reveal-tests", is_flag=True, help="Add the hidden tests' names and messages to the reports, after the deadline."
)
@click.option(
    "--overwrite", is_flag=True, help="Replace results for which other units, lessons or hidden tests have counted."
)
@common_options
@click.option("--csv", type=OutputFile(TABLE_OF_GRADES), metavar="FILE", help=CSV_HELP)
def submissions(paths: tuple[Path, ...], **options: Any) -> None:
    """Grade a class's submissions.

    Each of the PATHS can be a pack (see "learn pack"), the site's export, a file named STUDENT.py, a folder that
    contains such files or one subfolder per student, or the zip of all submissions from Moodle or Canvas. Each lesson
    is graded in its own process, with limits on CPU time and memory. The CSV report has a row for each student and
    lesson, with the same columns as nbgrader's export, plus one for each exercise.

    With --path or --unit, each student gets one row, with a column for each unit and their total as the score.

    A file hidden_tests.py in a lesson's folder counts, too. A table of grades that you have edited is never replaced.

    If you are root, the submissions run as the user 'nobody'. Otherwise they run under your account, and can do
    anything that you can do.
    """
    units = assignment_from(options["whole_path"], options["units"], options["tests"])
    if units and options["lesson"]:
        raise BadInput(tr("--lesson grades a whole lesson, so it does not go with --path or --unit"))
    if options["reveal_tests"] and not options["feedback"]:
        raise BadInput(tr("--reveal-tests needs --feedback"))
    hidden_tests = HiddenTests(options["tests"], options["no_tests"])
    if units:
        hidden_tests.refuse_in(units)
    refuse_edited_tables(outputs_among(TABLE_OPTIONS, options))
    lesson = find_lesson(options["lesson"]) if options["lesson"] else None
    is_named_by_path = lesson and not any(lesson.folder.samefile(known.folder) for known in course())
    folder = str(lesson.folder) if lesson and is_named_by_path else ""
    scope = Scope(units, lesson.name if lesson else "", folder, hidden_tests)
    with with_lesson_in(scope.lesson_folder):
        sys.exit(grade_class(paths, scope, options))


# -- sweeps of checks --------------------------------------------------------------------------------------------------


def read_range(name: str, text: str) -> list[int]:
    """Parse the option of this name: ``0-2`` gives 0, 1 and 2, and an empty text gives nothing. Raises BadInput."""
    if not text:
        return []
    ends = text.split("-")
    if len(ends) > 2 or not all(end.isascii() and end.isdecimal() for end in ends):
        raise BadInput(f"{name} must be a whole number or FROM-TO, such as 0-2, not {text[:40]!r}")
    first = whole_number(name, ends[0])
    last = whole_number(name, ends[-1])
    if last < first:
        raise BadInput(f"{name} must be FROM-TO with the smaller number first, not {text}")
    return list(range(first, last + 1))


def search_limits(options: dict[str, Any], search_count: int) -> Row:
    """Return what a worker needs to limit each of this many searches."""
    workers = usable_cores(options["workers"])
    # We don't know how the workers of an existing cluster are spread over its machines. Dask divides their memory.
    searches_at_once = 1 if options["scheduler"] else min(workers, search_count)
    return {
        "states": options["states"],
        "seconds": options["seconds"],
        "memory": options["memory"],
        "shares_memory": not was_given("states"),  # whether there is a limit without --memory
        "searches_at_once": searches_at_once,
    }


def run_checks_and_exit(work: Work, items: Collection[Any], options: dict[str, Any]) -> None:
    """Run a sweep of checks, print and write its report, and exit with the code for its result."""
    sweep = run_sweep(work, items, options)
    # An invariant that returns a bool is a mistake in the input. That cannot be the cause in a sweep of mutants, where
    # a failure means that a wrong answer has passed.
    if work.kind != "mutants":
        for failure in sweep.tally.failures:
            refuse_a_bool(failure["what"])
    click.echo("\n".join(in_clauses(line) for line in report_lines(sweep)))
    if sweep.complete:
        with written_together() as outputs:
            write_reports(sweep, options, outputs)
            remove_partial_reports(options, outputs)
    else:
        write_partial_reports(sweep, options)
    sys.exit(exit_code_of(sweep))
