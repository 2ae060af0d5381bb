"""``consensus-lab fuzz``: many short random runs with random faults.

A campaign is a series of runs, one for each random seed. A schedule is a named strategy for injecting faults. For
example, the schedule "aimed" crashes or cuts off a server just after it has written or answered.
"""

import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass, field, replace
from itertools import takewhile
from typing import NamedTuple

import click

from consensus_lab.check.claims import Always
from consensus_lab.check.engine.bounds import count
from consensus_lab.check.engine.search import INTERRUPT
from consensus_lab.check.engine.select_engine import usable_cores
from consensus_lab.check.fuzz.campaign import STEPS, Campaign, Failure, Statistics, needs_phases
from consensus_lab.check.fuzz.counterexample import LINES
from consensus_lab.check.fuzz.fault_profile import COUNTED, KINDS, REACTIONS, menu_of
from consensus_lab.check.fuzz.report import Finding, investigate, more_failures, searched
from consensus_lab.check.fuzz.schedules import SCHEDULES, Schedule, usual_schedule
from consensus_lab.check.incremental import InvariantViolated
from consensus_lab.check.saved_traces import tried_out
from consensus_lab.check.vacuity.idle_claims import ONLY_NONE, Doubt, only_returns_none, unlisted
from consensus_lab.check.vacuity.unused_rules import unused_rules, warning
from consensus_lab.check.vacuity.watched_claims import watched
from consensus_lab.check.verdict import LOST_DISKS_UNREAD
from consensus_lab.cli import command_start_time, command_with_examples, fail, was_given
from consensus_lab.cli.arguments import POSITIVE, SECONDS, SEED, coverage_option, target_with_cast
from consensus_lab.cli.check import progress_text, shortening_text
from consensus_lab.cli.lint import deterministic, refuse_nondeterministic
from consensus_lab.cli.progress_line import ProgressLine
from consensus_lab.cli.report import print_coverage, refuse_a_bool
from consensus_lab.course.sweep import ParallelCampaign, Pool
from consensus_lab.course.sweep.campaign import HEAD_START
from consensus_lab.course.sweep.kinds import common_row
from consensus_lab.exit_codes import ExitCode
from consensus_lab.kernel import Cast, Invariant
from consensus_lab.kernel.python_errors import explained
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import in_clauses, tr
from consensus_lab.plugins.descriptor import built_in
from consensus_lab.scenarios.targets import cast_of
from consensus_lab.sim import RuleFailed, Wipe
from consensus_lab.sim.coverage import Coverage, watching
from consensus_lab.sim.trace_files import Filing, filing

PROGRESS_INTERVAL = 10
"""The seconds between two lines of progress if there is no terminal."""
MIN_SEEDS_FOR_WORKERS = 5_000
"""From this many seeds on, it pays to start more processes."""
EVENTS_TO_WATCH = 50_000
"""After a parallel campaign, about this many events are played again in this process, to see which rules run."""
SHORTEST_SEARCH_SECONDS = 30
"""The time limit of the search for the shortest failing run."""
AIMED = "aimed"
"""The name of the schedule whose faults strike at critical moments. Plain `fuzz` runs it after the random faults."""
ENDLESS = range(1, 10**9)
"""More seeds than any time limit allows."""
NO_RULE_RAISES = Invariant("RULES", "no rule raises an exception", lambda view: None)
"""A dummy invariant for a cast that has none. It always holds, but a search still stops if a rule raises."""

_SCHEDULES_IN_WORDS = "; ".join(f"{name}: {schedule.sentence}" for name, schedule in SCHEDULES.items())
"""The name and the description of each strategy for injecting faults, for the help of --schedule."""

AnyCampaign = Campaign | ParallelCampaign


class TimeLimitReached(Exception):
    """Raised by the callback for progress, to end a campaign between two seeds."""


class FailedRun(NamedTuple):
    """A run that failed, with what is needed to investigate it."""

    failure: Failure
    campaign: Campaign  # It runs in this process, even if a worker found the failure.
    schedule: str | None  # the name for --schedule with which the seed repeats
    later_seeds: Sequence[int]  # One of these may give a shorter counterexample.


@dataclass
class FuzzResult:
    """What has happened in all campaigns of one command."""

    campaigns: list[AnyCampaign] = field(default_factory=list)  # those that were started
    failed_run: FailedRun | None = None
    stopped_by: str | None = None  # the time limit or Ctrl-C, in words
    skipped_aimed: bool = False  # whether a second campaign, with aimed faults, was planned but never started


@dataclass(frozen=True)
class FuzzSettings:
    """What the command line says about how to play the seeds."""

    target: str
    parameters: str  # the text of --cast, such as "acceptors=5"
    faults: str | None  # the text of --faults, if it is given
    minority_down: bool | None  # whether to demand progress with a minority down; None leaves that to the schedule
    steps: int  # the number of events with faults in each run
    workers: int | None  # With None, the number of seeds decides.
    start_time: float  # when the command began, on the monotonic clock
    seconds: float  # the time limit

    def seconds_passed(self) -> float:
        return time.monotonic() - self.start_time


@command_with_examples(
    "fuzz paxos",
    "fuzz exercise.py:MyAcceptor --seeds 20000 --faults crash,loss",
    "fuzz paxos --seed 42",
    "fuzz zab --schedule aimed --minority-down",
)
@target_with_cast
@click.option(
    "--seeds", type=POSITIVE, default=1_000, help="Number of seeds to run, starting at seed 1 (default: 1,000)."
)
@click.option("--seed", type=SEED, help="Run only this seed.")
@click.option(
    "--faults", metavar="KINDS", help=f"Kinds of faults to inject, or 'none'. The kinds are {', '.join(KINDS)}."
)
@click.option(
    "--schedule",
    type=click.Choice(list(SCHEDULES)),
    metavar="NAME",
    help=f"Use a predefined combination of faults. {_SCHEDULES_IN_WORDS}.",
)
@click.option(
    "--minority-down/--no-minority-down",
    default=None,
    help="Require progress while a minority of the servers stays down (default: on if the cast has a replicated "
    "service).",
)
@click.option(
    "--steps",
    type=POSITIVE,
    default=STEPS,
    help=f"Number of events in each run during which faults are injected (default: {STEPS}).",
)
@click.option(
    "--seconds",
    type=SECONDS,
    default=60,
    help="Time limit in seconds (default: 60). If you set it and omit --seeds, seeds are run until the time is up.",
)
@click.option(
    "--workers",
    type=click.IntRange(1, 1000),
    help="Number of worker processes, at most one per core (default: one per core if there are many seeds).",
)
@click.option("--shrink/--no-shrink", default=True, help="Remove unnecessary steps from a failing run (default: on).")
@click.option("--shortest", is_flag=True, help="Also search for the shortest failing run with the same faults.")
@coverage_option
def command(
    target: str,
    parameters: str,
    seeds: int,
    seed: int | None,
    faults: str | None,
    schedule: str | None,
    minority_down: bool | None,
    steps: int,
    seconds: float,
    workers: int | None,
    shrink: bool,
    shortest: bool,
    coverage: bool,
) -> None:
    """Run a protocol many times with random faults, until a run violates an invariant.

    TARGET is a protocol, a story, or your own class or recipe, written as FILE.py:NAME.

    Each seed randomly turns every kind of fault on or off, and the invariants are checked after every event. At the end
    of a run, all faults are repaired and the protocol must make progress.

    With --schedule aimed, the faults are targeted: a server is partitioned or crashes right after it has written to
    disk or replied. A cast that has a service uses --schedule mixed, which adds random faults. For any other cast, each
    seed runs twice, once with random faults and once with targeted faults, unless you choose the faults or a single
    seed.

    The exit code is 0 if no run fails, although that is not a proof. It is 1 if a run fails, in which case the run is
    shortened, printed and saved as a trace, and 2 if the input is invalid. Exit code 3 means that the result is
    inconclusive, because a limit was reached or no node ever decided.
    """
    start_time = command_start_time()
    cast = cast_of(target, read_parameters(parameters))
    refuse_nondeterministic(target, cast)
    if coverage:
        workers = 1  # Coverage is recorded only in this process.
    settings = FuzzSettings(target, parameters, faults, minority_down, steps, workers, start_time, seconds)
    wanted_seeds: Sequence[int] = range(1, seeds + 1) if seed is None else [seed]

    result, warnings = fuzz_and_watch(cast, wanted_seeds, schedule, settings, coverage=coverage)
    if result.failed_run is None:
        sys.exit(print_summary(result, len(wanted_seeds), warnings))
    passed_seed_count = sum(campaign.statistics.runs for campaign in result.campaigns)
    print_failure(result.failed_run, passed_seed_count, shrink=shrink, shortest=shortest)
    sys.exit(ExitCode.FAILED)


# -- preparing the campaigns -------------------------------------------------------------------------------------------


def plan_campaigns(
    cast: Cast, seeds: Sequence[int], schedule: str | None, faults: str | None
) -> dict[str | None, Sequence[int]]:
    """Return the campaigns (series of random runs) to run in turn, as a map from a schedule's name to its seeds.

    A schedule is a strategy for injecting faults, and None stands for the default one. For example, a plain `fuzz
    paxos` gives {None: seeds, "aimed": seeds}.
    """
    plan: dict[str | None, Sequence[int]] = {schedule: seeds}
    if was_given("seed"):
        return plan  # The user repeats a single run.

    # Add a second campaign with aimed faults, unless the user has chosen the faults. A cast with a service for clients
    # needs none, because its default schedule already includes them.
    adds_aimed = faults is None and schedule is None and cast.service is None
    last_schedule = AIMED if adds_aimed else schedule
    fills_the_time = was_given("seconds") and not was_given("seeds")
    # With --seconds alone, the last campaign takes ever more seeds until the time is up.
    plan[last_schedule] = ENDLESS if fills_the_time else seeds
    return plan


def make_campaign(
    cast: Cast, faults: str | None, steps: int, schedule_name: str | None = None, minority_down: bool | None = None
) -> Campaign:
    """Make a series of random runs that is ready to start. Raises BadInput for unknown faults or unfit options.

    `faults` is the text of --faults, and `schedule_name` names a strategy for injecting faults. With `minority_down`,
    the protocol must make progress while a minority of its servers stays down.
    """
    if schedule_name and faults is not None:
        raise BadInput("--schedule and --faults cannot be combined, because a schedule chooses its own kinds of faults")
    if minority_down:
        require_progress_with_a_majority(cast)
    try:
        fault_kinds = menu_of(cast, read_fault_kinds(faults))
        schedule = initial_schedule(cast, schedule_name, faults)
        # A plain run needs no schedule. But only a schedule can keep a minority down, aim faults, or invent requests.
        if schedule is None and (minority_down or needs_phases(cast, fault_kinds)):
            schedule = Schedule.of_menu(fault_kinds)
        if schedule is not None and minority_down is not None:
            schedule = replace(schedule, minority_down=minority_down)
        if schedule is not None and steps != STEPS:
            schedule = replace(schedule, steps=steps)
        return Campaign(cast, fault_kinds, steps=steps, schedule=schedule)
    except ValueError as error:
        raise BadInput(str(error)) from None
    except RuleFailed as error:
        fail(explained(f"before the first step, {error}", error))


def read_fault_kinds(faults: str | None) -> list[str] | None:
    """Parse the option --faults, such as ``crash,loss`` or ``none``. Return None if it was not given."""
    if faults is None:
        return None
    if faults == "none":
        return []
    return [word.strip() for word in faults.split(",")]


def initial_schedule(cast: Cast, name: str | None, faults: str | None) -> Schedule | None:
    """Return the schedule with this name, or else the cast's usual one, unless the user has chosen the faults."""
    if name:
        return SCHEDULES[name]
    if faults is None:
        return usual_schedule(cast)
    return None


def require_progress_with_a_majority(cast: Cast) -> None:
    """Raise BadInput unless the cast promises progress while a minority of its servers is down.

    Without that promise, --minority-down could report a correct protocol as wrong.
    """
    needs_only_a_majority = cast.eventually and all(goal.of_a_majority for goal in cast.eventually)
    if cast.service is None and not needs_only_a_majority:
        raise BadInput(
            "--minority-down cannot judge this cast:\n"
            "it does not promise progress while nodes stay down.\n"
            "Leave the option out. A cast makes that promise with a service, or with\n"
            "@invariant(..., of_a_majority=True) on each of its goals."
        )


def spread_over_workers(campaign: Campaign, seed_count: int, settings: FuzzSettings) -> AnyCampaign:
    """Return the campaign on several processes if the user asks for that or if it pays. Otherwise return it as is."""
    workers = settings.workers
    if workers == 1 or (not workers and seed_count < MIN_SEEDS_FOR_WORKERS):
        return campaign

    description = common_row(settings.target, settings.parameters)  # Each worker makes its own cast from this.
    if workers:
        pool = Pool(usable_cores(workers))
        head_start = 0.0
    else:
        # This process begins alone, because it may find a failure in less time than the workers need to start.
        pool = Pool()
        head_start = HEAD_START
    deadline = settings.start_time + settings.seconds
    return ParallelCampaign(campaign, description, pool, seconds=deadline - time.monotonic(), head_start=head_start)


# -- playing the seeds -------------------------------------------------------------------------------------------------


def fuzz_and_watch(
    cast: Cast, seeds: Sequence[int], schedule: str | None, settings: FuzzSettings, *, coverage: bool
) -> tuple[FuzzResult, str]:
    """Run the seeds, and record which rules run and whether each invariant could ever have failed.

    Return the result, and warnings for the case that no seed failed, such as "this rule never ran". With `coverage`,
    also print which rules ran in which states.
    """
    coverage_watch = watching() if coverage else nullcontext()
    warnings = ""
    with (
        coverage_watch as recorded_coverage,
        unused_rules(cast) as get_unused_rules,
        watching_claims(cast) as get_doubts,  # a doubt is a sign that an invariant was hardly tested
        deterministic(),
    ):
        result = run_campaigns(cast, seeds, schedule, settings)
        if result.failed_run is None and not result.stopped_by:
            warnings = warn_of_untested_code(result.campaigns, seeds, settings.steps, get_unused_rules, get_doubts)
    if recorded_coverage is not None:
        print_coverage_with_faults(recorded_coverage, result.campaigns)
    if result.failed_run is None and result.skipped_aimed:
        warnings = in_clauses(f"  weak:     no time was left for --schedule {AIMED}")
    return result, warnings


def watching_claims(cast: Cast) -> AbstractContextManager[Callable[[], list[Doubt]]]:
    """Watch a cast's invariants and goals. The block gets a function that lists those that were hardly tested."""
    goals = [goal for goal in cast.eventually if goal not in cast.invariants]
    return watched((*cast.invariants, *goals), goals=goals)


def run_campaigns(cast: Cast, seeds: Sequence[int], schedule: str | None, settings: FuzzSettings) -> FuzzResult:
    """Run one campaign (a series of seeds) for each planned strategy of faults, until a seed fails or time is up."""
    result = FuzzResult()
    plan = plan_campaigns(cast, seeds, schedule, settings.faults)
    for schedule_name, planned_seeds in plan.items():
        local_campaign = make_campaign(cast, settings.faults, settings.steps, schedule_name, settings.minority_down)
        campaign = spread_over_workers(local_campaign, len(planned_seeds), settings)
        result.campaigns.append(campaign)
        failure, result.stopped_by = run_campaign(campaign, planned_seeds, settings.seconds, settings.seconds_passed)
        if failure is not None:
            later_seeds = planned_seeds[planned_seeds.index(failure.seed) + 1 :]
            result.failed_run = FailedRun(failure, local_campaign, schedule_name, later_seeds)
            break
        if result.stopped_by:
            break

    result.skipped_aimed = len(result.campaigns) < len(plan)
    # If the first campaign has run all requested seeds, the rest was a bonus. Then the time limit is a normal end, and
    # must not make the result inconclusive.
    played_all_seeds = result.campaigns[0].statistics.runs >= len(seeds)
    if played_all_seeds and result.stopped_by != INTERRUPT:
        result.stopped_by = None
    return result


def run_campaign(
    campaign: AnyCampaign, seeds: Sequence[int], seconds: float, seconds_passed: Callable[[], float]
) -> tuple[Failure | None, str | None]:
    """Play the seeds until one fails, or until `seconds_passed` reaches the limit of `seconds`.

    Returns the failure, if there was one, and what ended the campaign early, if anything did. A terminal shows the
    progress as a bar. Without a terminal, a line is printed every few seconds.
    """
    total = None if seeds is ENDLESS else len(seeds)
    last_line_time = time.monotonic()

    def report_progress(statistics: Statistics) -> None:
        nonlocal last_line_time
        if bar.due:  # it is time to redraw the progress bar
            bar.show(speed_text(statistics), statistics.runs)
        elif not bar.visible and time.monotonic() - last_line_time >= PROGRESS_INTERVAL:
            last_line_time = time.monotonic()
            done = f"{statistics.runs:,} of {total:,}" if total else f"{statistics.runs:,}"
            click.echo(in_clauses(f"{done} seeds, {speed_text(statistics)}"), err=True)
        if seconds_passed() >= seconds:
            raise TimeLimitReached

    try:
        with ProgressLine(total) as bar:
            failure = campaign.run(seeds, report_progress)
    except TimeLimitReached:
        return None, f"the limit of {seconds:g} seconds"
    except KeyboardInterrupt:
        return None, INTERRUPT
    return failure, None


def speed_text(statistics: Statistics) -> str:
    """Return a text such as ``1,234 runs/s  123,456 events/s``."""
    seconds = statistics.seconds or 1e-9  # never zero, because we divide by it
    return f"{statistics.runs / seconds:,.0f} runs/s  {statistics.events / seconds:,.0f} events/s"


def warn_of_untested_code(
    campaigns: Sequence[AnyCampaign],
    seeds: Sequence[int],
    steps: int,
    get_unused_rules: Callable[[], set[str]],
    get_doubts: Callable[[], list[Doubt]],
) -> str:
    """Return warnings about rules that never ran, and about invariants that never came near to failing (doubts).

    The two functions know only what has happened in this process, and a parallel campaign runs in others. So we repeat
    its first seeds here, until there is nothing left to warn about or EVENTS_TO_WATCH events have been played.
    """

    def has_warnings() -> bool:
        return bool(get_unused_rules() or get_doubts())

    watched_runs = 0
    for campaign in campaigns:
        if has_warnings() and isinstance(campaign, ParallelCampaign):
            repetition = Campaign(campaign.cast, campaign.menu, steps=steps, schedule=campaign.schedule)
            repetition.run(takewhile(lambda _seed: has_warnings(), seeds), events=EVENTS_TO_WATCH)
            watched_runs += repetition.statistics.runs
        else:
            watched_runs += campaign.statistics.runs

    # "weak:" labels each line that says why this test proves little. `in_clauses` translates such a line.
    lines = [in_clauses(f"  weak:     {doubt}; seeds watched: {watched_runs}") for doubt in get_doubts()]
    if get_unused_rules():
        lines.append(warning(get_unused_rules(), watched_runs))
    overlooking = about_todays_disks(campaigns[0], seeds, steps)
    if overlooking:
        lines.append(in_clauses(f"  disks:    {LOST_DISKS_UNREAD.format(names=', '.join(overlooking))}"))
    return "\n".join(lines)


def about_todays_disks(campaign: AnyCampaign, seeds: Sequence[int], steps: int) -> tuple[str, ...]:
    """Return the names of the claims that have read nothing of the disks that a campaign has lost."""
    if not campaign.statistics.struck["wipe"]:
        return ()
    if isinstance(campaign, ParallelCampaign):  # Only its workers know what the claims have read.
        campaign = Campaign(campaign.cast, campaign.menu, steps=steps, schedule=campaign.schedule)
        campaign.run(seeds, events=EVENTS_TO_WATCH)
    return campaign.todays_disks


# -- printing a failure ------------------------------------------------------------------------------------------------


def print_failure(failed_run: FailedRun, passed_seed_count: int, *, shrink: bool, shortest: bool) -> None:
    """Shorten a failed run if `shrink` is set, and print it. `passed_seed_count` seeds have passed before it.

    Raises BadInput if the run does not fail again when it is repeated.
    """
    failure = failed_run.failure
    cast = failed_run.campaign.cast
    refuse_a_bool(str(failure.error))  # An invariant that returns a bool is a mistake in the input, not a violation.
    with ProgressLine() as line, deterministic():

        def show_progress(replayed: int) -> None:
            line.show(shortening_text(replayed))

        if shrink:
            show_progress(0)
        # A later seed may fail in the same way but sooner, and a short run is much quicker to shrink.
        others = more_failures(failed_run.campaign, failure, failed_run.later_seeds) if shrink else []
        finding = investigate(
            cast, failure, shrinks=shrink, others=others, on_progress=show_progress if shrink else None
        )
    print_finding(finding, passed_seed_count, failed_run.schedule)
    if shortest:
        print_shortest(cast, failure, finding)


def print_finding(finding: Finding, passed_seed_count: int, schedule: str | None) -> None:
    """Print what failed and how, the options that repeat this seed, and finally the command that opens the run."""
    notes = []
    if any(isinstance(step.choice, Wipe) for step in finding.story.trace):
        notes.append(tr("This run loses a disk. A correct protocol may rely on its disks, so that need not be a bug."))
    if may_need_all_servers(finding):
        notes.append(tr("If your protocol needs all of its servers by design, add --no-minority-down."))
    if passed_seed_count:
        notes.append(tr("The first failing seed came after {count} that passed.", count=f"{passed_seed_count:,}"))
    options = f"--seed {finding.seed}"
    if schedule:
        options += f" --schedule {schedule}"
    notes.append(tr("To repeat only this seed, add {options}", options=options))

    most_lines = LINES - len(notes)  # LINES limits the whole counterexample, including the lines that we add
    with saving_traces_as(finding.name):
        heading, *lines, command_line = finding.report(most_lines).split("\n")
        command_line = tried_out(finding.story, command_line)  # It becomes a warning if the trace does not replay.
    click.secho(heading, fg="red", bold=True)
    click.echo("\n".join([*lines, *notes, command_line]))


def may_need_all_servers(finding: Finding) -> bool:
    """Whether a user's own service has stalled while the fuzzer kept a server down, which the user did not ask for.

    That is no bug in a protocol such as plain chain replication, which does not claim to survive it.
    """
    cast = finding.story.cast
    is_users_service = cast.service is not None and cast.protocol not in built_in()
    if not is_users_service or was_given("minority_down") or finding.stall is None or not finding.stall.steps:
        return False
    final_world = finding.stall.steps[-1].world
    return not all(machine.up for machine in final_world.machines.values())


@contextmanager
def saving_traces_as(name: str) -> Iterator[None]:
    """Give this name to the trace that a report saves during the block."""
    token = filing.set(Filing(name=name))  # `filing` is a context variable that says where traces are saved
    try:
        yield
    finally:
        filing.reset(token)


def print_shortest(cast: Cast, failure: Failure, finding: Finding) -> None:
    """Let the model checker search for the shortest failing run with at most the same faults, and print it."""
    # `repaired` is set if the failure came after all faults were repaired, when the run had to reach its goals.
    missed_a_goal = isinstance(failure.error, InvariantViolated) and failure.error.repaired is not None
    if missed_a_goal:
        click.echo(
            "\n"
            + tr("--shortest searches only for invariant violations, but this run failed by missing a goal at its end.")
        )
        return
    # `in_clauses` translates a text clause by clause.
    click.echo(in_clauses("\nSearching for the shortest failing run with at most these faults and timeouts ..."))
    exploration = searched(cast, finding, SHORTEST_SEARCH_SECONDS)
    invariants = cast.invariants or (NO_RULE_RAISES,)
    with ProgressLine() as line:
        verdict = exploration.judge(Always(invariants), lambda progress: line.show(progress_text(progress)))
    click.secho(in_clauses(verdict.finding), bold=True)
    if verdict.story:
        with saving_traces_as(f"{finding.name}-shortest"):
            *lines, command_line = in_clauses(verdict.story.told()).split("\n")
            lines.append(tried_out(verdict.story, command_line))
            click.echo("\n".join(lines))


# -- printing a summary ------------------------------------------------------------------------------------------------


def print_coverage_with_faults(coverage: Coverage, campaigns: Sequence[AnyCampaign]) -> None:
    """Print which rules ran in which states, and how often each kind of fault occurred in all campaigns together."""
    fault_counts: Counter[str] = Counter()
    for campaign in campaigns:
        fault_counts += campaign.statistics.struck
    coverage.struck.update(fault_counts)
    print_coverage(coverage)
    click.echo()


def print_summary(result: FuzzResult, wanted_seed_count: int, warnings: str) -> int:
    """Print what happened if no seed failed, and return the exit code. Only the first campaign is described in full."""
    # `count` writes a number with its noun, as in "3 seeds", and `in_clauses` translates a line.
    campaign, *aimed_campaigns = result.campaigns
    runs = campaign.statistics.runs
    if runs < wanted_seed_count:
        heading = f"{runs:,} of {count(wanted_seed_count, 'seed')} survived"
    else:
        heading = f"{count(runs, 'seed')} survived"
    weak_points = weaknesses(campaign)
    has_caveats = weak_points or result.stopped_by or warnings
    click.secho(in_clauses(heading), fg="yellow" if has_caveats else "green", bold=True)

    for label, text in summary_rows(campaign, result.stopped_by):
        click.echo(in_clauses(f"  {label + ':':<10}{text}"))
    for aimed in aimed_campaigns:
        click.echo(in_clauses(f"  also:     {count(aimed.statistics.runs, 'seed')} survived --schedule {AIMED}"))
    for sentence in weak_points:
        click.secho(in_clauses(f"  weak:     {sentence}"), fg="yellow")
    if warnings:
        click.secho(warnings, fg="yellow")

    nobody_ever_decided = campaign.statistics.decisions == 0
    if result.stopped_by or nobody_ever_decided:
        return ExitCode.INCONCLUSIVE
    return ExitCode.SUCCESS


def summary_rows(campaign: AnyCampaign, stopped_by: str | None) -> Iterator[tuple[str, str]]:
    """Yield the label and the text of each row that says what was checked and what happened."""
    statistics = campaign.statistics
    cast = campaign.cast
    yield "always", ", ".join(invariant.name for invariant in cast.invariants) or "nothing is checked"
    yield "at last", ", ".join(goal.name for goal in cast.eventually) or "nothing is checked"
    schedule = campaign.schedule
    if schedule:
        seconds = f"{schedule.patience_with(cast):g}"
        if schedule.spares_a_minority(cast) and cast.groups:
            yield "progress", tr("within {seconds} s, also with a minority of each group down", seconds=seconds)
        elif schedule.spares_a_minority(cast):
            yield "progress", tr("within {seconds} s after the faults, also with a minority down", seconds=seconds)
        else:
            yield "progress", tr("within {seconds} s after the faults, with all servers up", seconds=seconds)
    yield "played", f"{statistics.events:,} events, {speed_text(statistics)}"

    # "drawn" counts the seeds that switched a kind of fault on, and "struck" how often the fault really happened.
    countable_faults = (*COUNTED, *REACTIONS)  # the other kinds only change how long things take
    struck_faults = [fault for fault in countable_faults if statistics.struck[fault]]
    yield "struck", ", ".join(f"{fault} {statistics.struck[fault]:,}" for fault in struck_faults) or "-"
    yield "drawn", ", ".join(f"{fault} {statistics.drawn[fault]:,}" for fault in campaign.menu) or "-"

    decisions = f"{count(statistics.decisions, 'time')}, in {count(statistics.deciding, 'seed')}"
    yield "decided", f"{decisions}; {count(statistics.timeouts, 'timeout')}"
    if stopped_by:
        yield "ended by", stopped_by
    if cast.service is not None and not cast.service.needs_all:
        # This service relies on majorities. A bug in counting them may show only with another number of servers.
        yield "untried", tr("a number of servers other than {count}: see --cast", count=len(cast.servers))


def weaknesses(campaign: AnyCampaign) -> list[str]:
    """Return the reasons why a campaign without a failure says little, such as a fault that never occurred."""
    statistics = campaign.statistics
    sentences = []

    # Each seed switches some of the allowed kinds of faults (`menu`) on. `drawn` counts those seeds for each kind, and
    # `struck` counts how often the fault then occurred. Occurrences are counted only for some kinds.
    countable_faults = (*COUNTED, *REACTIONS)
    never_struck = [fault for fault in campaign.menu if fault in countable_faults and not statistics.struck[fault]]
    never_on = [fault for fault in campaign.menu if not statistics.drawn[fault] and fault not in never_struck]
    if never_struck:
        sentences.append(f"{', '.join(never_struck)} never struck")
    if never_on:
        sentences.append(f"{', '.join(never_on)} was never on")

    claims = (*campaign.cast.invariants, *campaign.cast.eventually)
    if not claims:
        sentences.append("the cast has no claims, so a seed can fail only if a rule raises an exception")
    # An invariant reports a violation by returning a text. One that can only return None can never fail.
    sentences += [str(Doubt(claim, ONLY_NONE)) for claim in claims if only_returns_none(claim)]
    sentences += unlisted(campaign.cast)  # invariants that the user has defined, but not listed in the cast

    if not statistics.decisions:
        sentences.append("no node ever decided, so little was tested")
    elif statistics.deciding < statistics.runs / 2:  # `deciding` counts the runs in which some node decided.
        sentences.append("in most seeds no node decided")
    return sentences
