"""``consensus-lab fuzz``: many short random runs with random faults."""

from __future__ import annotations

import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import replace
from itertools import takewhile

import click

from consensus_lab.check.claims import Always
from consensus_lab.check.engine.bounds import count
from consensus_lab.check.engine.search import INTERRUPT
from consensus_lab.check.fuzz.campaign import STEPS, Campaign, Failure, Statistics, needs_phases
from consensus_lab.check.fuzz.counterexample import LINES
from consensus_lab.check.fuzz.fault_profile import COUNTED, KINDS, REACTIONS, menu_of
from consensus_lab.check.fuzz.report import Finding, investigate, more_failures, searched
from consensus_lab.check.fuzz.schedules import SCHEDULES, Schedule, usual_schedule
from consensus_lab.check.idle_claims import ONLY_NONE, Doubt, only_returns_none, unlisted
from consensus_lab.check.incremental import InvariantViolated
from consensus_lab.check.saved_traces import tried_out
from consensus_lab.check.unused_rules import unused_rules, warning
from consensus_lab.check.watched_claims import watched
from consensus_lab.cli import begun, fail, verb, was_given
from consensus_lab.cli.arguments import POSITIVE, SECONDS, SEED, coverage_option, target_with_cast
from consensus_lab.cli.lint import deterministic, refuse_nondeterministic
from consensus_lab.cli.progress_line import ProgressLine
from consensus_lab.cli.report import print_coverage, refuse_a_bool
from consensus_lab.exit_codes import ExitCode
from consensus_lab.kernel import Cast, Invariant
from consensus_lab.kernel.python_errors import explained
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.language.sentences import in_clauses, tr
from consensus_lab.scenarios.targets import cast_of
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.sim import RuleFailed
from consensus_lab.sim.coverage import Coverage, watching
from consensus_lab.sim.trace_files import Filing, filing
from consensus_lab.sweep import ParallelCampaign, Pool
from consensus_lab.sweep.campaign import HEAD_START
from consensus_lab.sweep.kinds import common_row
from consensus_lab.sweep.work import Row

QUIETLY = 10  # seconds between two lines of progress without a terminal
MANY = 5_000  # from this many seeds on, it pays to start more processes
WATCHED = 50_000  # events that are played again, to see which rules run
SEARCH = 30  # time limit in seconds of the search for the shortest run
AIMED = "aimed"  # the schedule that plain `fuzz` plays after the random faults
ENDLESS = range(1, 10**9)
NO_RULE_RAISES = Invariant("RULES", "no rule raises an exception", lambda view: None)
"""Every search stops at a rule that raises. This is its invariant if the cast has none."""
AnyCampaign = Campaign | ParallelCampaign


class Spent(Exception):
    """The time limit was reached."""


@verb(
    "fuzz paxos",
    "fuzz exercise.py:MyAcceptor --seeds 20000 --faults crash,loss",
    "fuzz paxos --seed 42",
    "fuzz zab --schedule aimed --minority-down",
)
@target_with_cast
@click.option("--seeds", type=POSITIVE, default=1_000, help="Number of seeds, from 1 on (1,000).")
@click.option("--seed", type=SEED, help="Run only this seed.")
@click.option("--faults", metavar="KINDS", help=f"Kinds of faults: {', '.join(KINDS)}; or none.")
@click.option(
    "--schedule",
    type=click.Choice(list(SCHEDULES)),
    metavar="NAME",
    help=f"Faults that belong together. {'; '.join(f'{name}: {each.sentence}' for name, each in SCHEDULES.items())}.",
)
@click.option(
    "--minority-down/--no-minority-down",
    default=None,
    help="Demand progress while a minority of the servers stays down (yes, if the cast has a replicated service).",
)
@click.option("--steps", type=POSITIVE, default=STEPS, help=f"Events with faults in each run ({STEPS}).")
@click.option(
    "--seconds",
    type=SECONDS,
    default=60,
    help="Time limit (60). Without --seeds, more seeds fill the time that you give.",
)
@click.option(
    "--workers", type=click.IntRange(1, 1000), help="Number of processes (one for each core, if there are many seeds)."
)
@click.option("--shrink/--no-shrink", default=True, help="Remove unnecessary steps from a failing run (yes).")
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

    TARGET is a protocol, a story, or a class or recipe of your own as FILE.py:NAME.

    Each seed switches every kind of fault on or off at random. Invariants are checked after every event. At the end
    all faults are repaired, and the protocol must make progress. With --schedule aimed, a server is cut off or crashes
    just when it has written or answered. A cast with a service gets --schedule mixed, which has random faults, too.
    Any other gets its seeds twice, with random faults and with aimed ones, unless you choose faults or one seed.

    Exit code 0: no run failed, which is not a proof. 1: a run failed; it is shortened, printed and saved as a trace.
    2: invalid input. 3: inconclusive, a limit was reached or no node ever decided.
    """
    since, cast = begun(), cast_of(target, read_parameters(parameters))
    refuse_nondeterministic(target, cast)
    numbers: Sequence[int] = range(1, seeds + 1) if seed is None else [seed]
    campaigns: list[AnyCampaign] = []
    covering = watching() if coverage else nullcontext()
    with covering as reached, unused_rules(cast) as unused, watching_claims(cast) as doubts, deterministic():
        for name, batch in (planned := batches(cast, numbers, schedule, faults)).items():
            campaigns.append(here := prepared(cast, faults, steps, name, minority_down))
            if not coverage and workers != 1 and (workers or len(batch) >= MANY):
                campaigns[-1] = on_workers(here, common_row(target, parameters), workers, since + seconds)
            failure, stopped = played(campaigns[-1], batch, seconds, lambda: time.monotonic() - since)
            if failure or stopped:
                break
        stopped = cut_short(stopped, campaigns[0], len(numbers))
        never_ran = "" if failure or stopped else what_never_ran(campaigns, numbers, steps, unused, doubts)
    if reached is not None:
        tell_coverage(reached, campaigns)
    if failure is None:
        unplayed = in_clauses(f"  weak:     no time was left for --schedule {AIMED}")
        sys.exit(conclude(campaigns, len(numbers), stopped, unplayed if len(campaigns) < len(planned) else never_ran))
    later, runs = batch[batch.index(failure.seed) + 1 :], sum(each.statistics.runs for each in campaigns)
    tell_failure(here, failure, later, runs, name, shrink=shrink, shortest=shortest)
    sys.exit(ExitCode.FAILED)


def watching_claims(cast: Cast) -> AbstractContextManager[Callable[[], list[Doubt]]]:
    """Watch the invariants and the goals of a cast, to tell how near they come to failing."""
    goals = [goal for goal in cast.eventually if goal not in cast.invariants]
    return watched((*cast.invariants, *goals), goals=goals)


def batches(
    cast: Cast, seeds: Sequence[int], schedule: str | None, faults: str | None
) -> dict[str | None, Sequence[int]]:
    """The schedules to play in turn, each with its seeds. With only `--seconds`, the last one's seeds have no end."""
    if was_given("seed"):
        return {schedule: seeds}
    last = AIMED if faults is None and schedule is None and cast.service is None else schedule
    return {schedule: seeds} | {last: ENDLESS if was_given("seconds") and not was_given("seeds") else seeds}


def investigated(campaign: Campaign, failure: Failure, later: Sequence[int], shrink: bool) -> Finding:
    """The run that failed, or one of a `later` seed that fails sooner. Raises BadInput if it does not fail again."""
    refuse_a_bool(str(failure.error))
    with deterministic():
        others = more_failures(campaign, failure, later) if shrink else []
        return investigate(campaign.cast, failure, shrinks=shrink, others=others)


def prepared(
    cast: Cast, faults: str | None, steps: int, name: str | None = None, minority_down: bool | None = None
) -> Campaign:
    """The campaign, ready to start. Raises BadInput for unknown kinds of faults."""
    if name and faults is not None:
        raise BadInput("give --schedule or --faults, not both: a schedule has its own kinds of faults")
    needs_only_a_majority = cast.eventually and all(goal.of_a_majority for goal in cast.eventually)
    if minority_down and cast.service is None and not needs_only_a_majority:  # else a right protocol could fail
        raise BadInput(
            "--minority-down cannot judge this cast:\n"
            "it does not promise progress while nodes stay down.\n"
            "Leave the option out. A cast makes that promise with a service, or with\n"
            "@invariant(..., of_a_majority=True) on each of its goals."
        )
    kinds = None if faults is None else [] if faults == "none" else [word.strip() for word in faults.split(",")]
    try:
        menu = menu_of(cast, kinds)
        schedule = SCHEDULES[name] if name else usual_schedule(cast) if faults is None else None
        if schedule is None and (minority_down or needs_phases(cast, menu)):
            schedule = Schedule.of_menu(menu)
        if schedule is not None and minority_down is not None:
            schedule = replace(schedule, minority_down=minority_down)
        if schedule is not None and steps != STEPS:
            schedule = replace(schedule, steps=steps)
        return Campaign(cast, menu, steps=steps, schedule=schedule)
    except ValueError as error:
        raise BadInput(str(error)) from None
    except RuleFailed as error:
        fail(explained(f"before the first step, {error}", error))


# -- playing ----------------------------------------------------------------------------------------------------------


def on_workers(campaign: Campaign, row: Row, workers: int | None, deadline: float) -> ParallelCampaign:
    """The campaign on several processes. Unless the user asked for `workers`, this process gets a head start."""
    pool, head_start = (Pool(workers), 0.0) if workers else (Pool(), HEAD_START)
    return ParallelCampaign(campaign, row, pool, seconds=deadline - time.monotonic(), head_start=head_start)


def played(
    campaign: AnyCampaign, seeds: Sequence[int], seconds: float, passed: Callable[[], float]
) -> tuple[Failure | None, str | None]:
    """The seed that failed, if one did, and what ended the campaign early, if anything did.

    `passed`: the seconds since the command began. Progress is a bar on a terminal, else a line every few seconds.
    """
    total, last = None if seeds is ENDLESS else len(seeds), time.monotonic()

    def tell(statistics: Statistics) -> None:
        nonlocal last
        if bar.due:
            bar.show(figures(statistics), statistics.runs)
        elif not bar.visible and time.monotonic() - last >= QUIETLY:
            last = time.monotonic()
            done = f"{statistics.runs:,}{f' of {total:,}' if total else ''}"
            click.echo(in_clauses(f"{done} seeds, {figures(statistics)}"), err=True)
        if passed() >= seconds:
            raise Spent

    try:
        with ProgressLine(total) as bar:
            return campaign.run(seeds, tell), None
    except Spent:
        return None, f"the limit of {seconds:g} seconds"
    except KeyboardInterrupt:
        return None, INTERRUPT


def cut_short(stopped: str | None, first: AnyCampaign, wanted: int) -> str | None:
    """Why the campaigns stopped, unless the wanted seeds were all played: further seeds only fill the time left."""
    return None if stopped != INTERRUPT and first.statistics.runs >= wanted else stopped


def figures(statistics: Statistics) -> str:
    """``1,234 runs/s  123,456 events/s``."""
    seconds = statistics.seconds or 1e-9
    return f"{statistics.runs / seconds:,.0f} runs/s  {statistics.events / seconds:,.0f} events/s"


# -- telling ----------------------------------------------------------------------------------------------------------


def tell_failure(
    campaign: Campaign,
    failure: Failure,
    later: Sequence[int],
    runs: int,
    schedule: str | None,
    *,
    shrink: bool,
    shortest: bool,
) -> None:
    """Investigate a failed run and print what was found."""
    finding = investigated(campaign, failure, later, shrink)
    tell(finding, runs, schedule)
    if shortest:
        tell_shortest(campaign.cast, failure, finding)


def tell(finding: Finding, survived: int, schedule: str | None) -> None:
    """Print what failed and how, the options that repeat this seed, and at last the command that opens the run."""
    with filed_as(finding.name):
        heading, *rest, look = finding.report(LINES - 1 - bool(survived)).split("\n")
        look = tried_out(finding.story, look)
    click.secho(heading, fg="red", bold=True)
    if survived:
        rest.append(tr("The first seed that failed came after {count} that did not.", count=f"{survived:,}"))
    options = f"--seed {finding.seed}" + (f" --schedule {schedule}" if schedule else "")
    click.echo("\n".join([*rest, tr("To repeat only this seed, add {options}", options=options), look]))


@contextmanager
def filed_as(name: str) -> Iterator[None]:
    before = filing.set(Filing(name=name))
    try:
        yield
    finally:
        filing.reset(before)


def tell_shortest(cast: Cast, failure: Failure, finding: Finding) -> None:
    """Search for a shorter run with the same faults, and print it."""
    if isinstance(failure.error, InvariantViolated) and failure.error.repaired is not None:
        click.echo("\n" + tr("--shortest searches for a violated invariant; this run missed a goal at its end."))
        return
    click.echo(in_clauses("\nSearching for the shortest failing run with at most these faults and timeouts ..."))
    verdict = searched(cast, finding, SEARCH).judge(Always(cast.invariants or (NO_RULE_RAISES,)))
    click.secho(in_clauses(verdict.finding), bold=True)
    if verdict.story:
        with filed_as(f"{finding.name}-shortest"):
            *steps, look = in_clauses(verdict.story.told()).split("\n")
            click.echo("\n".join([*steps, tried_out(verdict.story, look)]))


def tell_coverage(reached: Coverage, campaigns: Sequence[AnyCampaign]) -> None:
    """Print what the runs reached, and which faults struck in all campaigns together."""
    reached.struck.update(sum((each.statistics.struck for each in campaigns), Counter()))
    print_coverage(reached)
    click.echo()


def what_never_ran(
    campaigns: Sequence[AnyCampaign],
    seeds: Sequence[int],
    steps: int,
    unused: Callable[[], set[str]],
    doubts: Callable[[], list[Doubt]],
) -> str:
    """The warnings about rules and claims. Other processes are not seen, so their first seeds are played again."""
    runs = 0
    for played in campaigns:
        here = played
        if (unused() or doubts()) and isinstance(played, ParallelCampaign):
            here = Campaign(played.cast, played.menu, steps=steps, schedule=played.schedule)
            here.run(takewhile(lambda _: unused() or doubts(), seeds), events=WATCHED)
        runs += here.statistics.runs
    lines = [in_clauses(f"  weak:     {doubt}; seeds watched: {runs}") for doubt in doubts()]
    return "\n".join([*lines, warning(unused(), runs)] if unused() else lines)


def conclude(campaigns: Sequence[AnyCampaign], wanted: int, stopped: str | None, never_ran: str) -> int:
    """Print what happened in these seeds, and return the exit code. Only the first campaign is told in full."""
    campaign, *aimed = campaigns
    runs = campaign.statistics.runs
    survived = f"{f'{runs:,} of ' if runs < wanted else ''}{count(max(runs, wanted), 'seed')} survived"
    weak = weaknesses(campaign)
    click.secho(in_clauses(survived), fg="yellow" if weak or stopped or never_ran else "green", bold=True)
    for name, text in details(campaign, stopped):
        click.echo(in_clauses(f"  {name + ':':<10}{text}"))
    for more in aimed:
        click.echo(in_clauses(f"  also:     {count(more.statistics.runs, 'seed')} survived --schedule {AIMED}"))
    for sentence in weak:
        click.secho(in_clauses(f"  weak:     {sentence}"), fg="yellow")
    if never_ran:
        click.secho(never_ran, fg="yellow")
    return ExitCode.INCONCLUSIVE if stopped or not campaign.statistics.decisions else ExitCode.SUCCESS


def details(campaign: AnyCampaign, stopped: str | None) -> Iterator[tuple[str, str]]:
    """What was checked, and what happened."""
    statistics, cast = campaign.statistics, campaign.cast
    yield "always", ", ".join(invariant.name for invariant in cast.invariants) or "nothing is checked"
    yield "at last", ", ".join(invariant.name for invariant in cast.eventually) or "nothing is checked"
    if schedule := campaign.schedule:
        seconds = f"{schedule.patience_with(cast):g}"
        if schedule.spares_a_minority(cast):
            yield "progress", tr("within {seconds} s after the faults, also with a minority down", seconds=seconds)
        else:
            yield "progress", tr("within {seconds} s after the faults, with all servers up", seconds=seconds)
    yield "played", f"{statistics.events:,} events, {figures(statistics)}"
    struck = (f"{kind} {times:,}" for kind in (*COUNTED, *REACTIONS) if (times := statistics.struck[kind]))
    yield "struck", ", ".join(struck) or "-"
    yield "drawn", ", ".join(f"{kind} {statistics.drawn[kind]:,}" for kind in campaign.menu) or "-"
    decided = f"{count(statistics.decisions, 'time')}, in {count(statistics.deciding, 'seed')}"
    yield "decided", f"{decided}; {count(statistics.timeouts, 'timeout')}"
    if stopped:
        yield "ended by", stopped
    if cast.service is not None and not cast.service.needs_all:  # its majorities depend on the number
        yield "untried", tr("another number of servers than {count}: see --cast", count=len(cast.servers))


def weaknesses(campaign: AnyCampaign) -> list[str]:
    """Reasons why this result says little."""
    statistics = campaign.statistics
    missed = [kind for kind in campaign.menu if kind in (*COUNTED, *REACTIONS) and not statistics.struck[kind]]
    never = [kind for kind in campaign.menu if not statistics.drawn[kind] and kind not in missed]
    sentences = [f"{', '.join(missed)} never struck"] if missed else []
    sentences += [f"{', '.join(never)} was never on"] if never else []
    if not (claims := (*campaign.cast.invariants, *campaign.cast.eventually)):
        sentences.append("the cast claims nothing, so only a rule that raises can fail a seed")
    sentences += [str(Doubt(claim, ONLY_NONE)) for claim in claims if only_returns_none(claim)]
    sentences += unlisted(campaign.cast)
    if not statistics.decisions:
        return [*sentences, "no node ever decided, so little was tested"]
    few = statistics.deciding < statistics.runs / 2
    return [*sentences, "in most seeds no node decided"] if few else sentences
