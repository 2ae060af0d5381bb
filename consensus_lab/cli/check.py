"""``consensus-lab check``: the model checker."""

from __future__ import annotations

import sys
from contextlib import nullcontext
from dataclasses import replace
from typing import Any

import click

from consensus_lab.check import Exploration, Ruling, explore
from consensus_lab.check.claims import Always, Claim, Quiescent
from consensus_lab.check.engine.bounds import FAULTS, MEGABYTE, NETWORKS, TIMERS
from consensus_lab.check.engine.search import ORDERS, Progress
from consensus_lab.check.engine.select_engine import ENGINES
from consensus_lab.check.fuzz.counterexample import in_few_lines
from consensus_lab.check.idle_claims import unlisted
from consensus_lab.check.liveness import FAIRNESS, Eventually, Fairness, everyone_decides
from consensus_lab.check.saved_traces import tried_out
from consensus_lab.check.unused_rules import unused_rules, warning
from consensus_lab.cli import begun, refusing, verb, was_given
from consensus_lab.cli.arguments import COUNT, POSITIVE, SCENARIO, SECONDS, Finite, coverage_option, target_with_cast
from consensus_lab.cli.lint import deterministic, refuse_nondeterministic
from consensus_lab.cli.progress_line import ProgressLine
from consensus_lab.cli.report import print_coverage, refuse_a_bool
from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.difference_from_library import first_difference
from consensus_lab.kernel import Cast, Invariant
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.language.sentences import in_clauses
from consensus_lab.scenarios.claims import BadClaim, read_claim
from consensus_lab.scenarios.targets import cast_of, steps_of_target
from consensus_lab.scenarios.time_limit import rule_limit
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.sim import Impossible, RuleFailed, World
from consensus_lab.sim.coverage import watching

ENDINGS = {
    Ruling.PROVED: (ExitCode.SUCCESS, "green"),
    Ruling.FALSIFIED: (ExitCode.FAILED, "red"),
    Ruling.UNDECIDED: (ExitCode.INCONCLUSIVE, "yellow"),
    Ruling.NOT_JUDGED: (ExitCode.INCONCLUSIVE, "yellow"),
}
HEADINGS = {
    "What to check": "--cast --after --eventually --fairness --blocked",
    "Faults": "--crashes --fail-stop --wipes --losses --duplicates --cuts --resets",
    "Network and timers": "--network --copies --timeouts --timers --steps",
    "How to search": "--order --seed --symmetry --partial-order --engine --workers",
    "Limits": "--states --seconds --memory",
}
"""The options in `--help`. Those that are not named here come last."""


class WithHeadings(click.Command):
    """A command whose help lists its options under `HEADINGS`."""

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        options = (each for each in self.get_params(ctx) if isinstance(each, click.Option))
        rows = {option.opts[0]: row for option in options if (row := option.get_help_record(ctx))}
        groups = {heading: [rows.pop(name) for name in names.split()] for heading, names in HEADINGS.items()}
        for heading, group in (groups | {"Other options": list(rows.values())}).items():
            with formatter.section(heading):
                formatter.write_dl(group)


@verb(
    "check two-phase-commit --crashes 1",
    "check exercise.py:CountingCoordinator --cast participants=3 --duplicates 1",
    "check two-phase-commit/ack-lost --losses 1 --seconds 20",
    "check three-phase-commit --crashes 1 --eventually decided --timers late --fail-stop",
    "check zab --crashes 1 --order walks --seconds 20",
    "check two-phase-commit --after .consensus-lab/refuted.trace --crashes 1",
    cls=WithHeadings,
)
@target_with_cast
@click.option("--crashes", type=COUNT, default=0, help="Most crashes in a run (0).")
@click.option("--losses", type=COUNT, default=0, help="Most lost messages (0).")
@click.option("--duplicates", type=COUNT, default=0, help="Most messages that arrive twice (0).")
@click.option("--cuts", type=COUNT, default=0, help="Most links that are cut (0).")
@click.option("--resets", type=COUNT, default=0, help="Most connections that are reset (0).")
@click.option("--wipes", type=COUNT, default=0, help="Most disks that crashed nodes lose (0).")
@click.option("--timeouts", type=COUNT, help="Most timeouts (no limit).")
@click.option("--steps", type=COUNT, help="Most steps in a run (no limit).")
@click.option("--network", type=click.Choice(NETWORKS), help="Kind of links (as the protocol says).")
@click.option("--copies", type=POSITIVE, default=1, help="Most equal messages in flight at once (1).")
@click.option(
    "--eventually",
    metavar="GOAL",
    help="Check that every fair run reaches GOAL, instead of the invariants. Examples: 'decided', 'l1 decided'.",
)
@click.option(
    "--fairness",
    type=click.Choice(FAIRNESS),
    default="message",
    help="What --eventually assumes about the network and the nodes.",
)
@click.option(
    "--timers", type=click.Choice(TIMERS), default="any", help="late: timers fire only when nothing else can happen."
)
@click.option("--fail-stop", is_flag=True, help="Crashed nodes do not restart.")
@click.option(
    "--blocked",
    is_flag=True,
    help="Check that no node stays undecided when nothing more can happen, instead of the invariants.",
)
@click.option(
    "--engine", type=click.Choice(ENGINES), default="auto", help="auto: numpy for large searches, if it is installed."
)
@click.option("--workers", type=POSITIVE, help="Most cores that a search with numpy uses (all).")
@click.option(
    "--order", type=click.Choice(ORDERS), default="breadth", help="breadth finds the shortest counterexample."
)
@click.option(
    "--symmetry", is_flag=True, help="Search one of several states that differ only in the names of equal nodes."
)
@click.option(
    "--partial-order",
    is_flag=True,
    help="Deliver messages that no rule will handle immediately (partial-order reduction).",
)
@click.option("--seed", type=COUNT, help="Random seed for --order walks (1).")
@click.option("--after", type=SCENARIO, metavar="STORY", help="Begin the search where this story or trace ends.")
@coverage_option
@click.option("--states", type=POSITIVE, default=2_000_000, help="Most states to search (2,000,000).")
@click.option("--seconds", type=SECONDS, default=60, help="Time limit (60). Walks use all that you give.")
@click.option("--memory", type=Finite("megabytes"), help="Memory limit in megabytes.")
def command(
    target: str, coverage: bool, eventually: str | None, fairness: Fairness, blocked: bool, **options: Any
) -> None:
    """Search every schedule within a bound of faults, and check the invariants in every state.

    TARGET is a protocol, a story, or a class or recipe of your own as FILE.py:NAME.

    A line that begins with "weak:" warns that a proof may say less than it seems to. For example, a rule never ran,
    a field that an invariant reads never changed, or a comparison never saw two different values. A correct model can
    get this warning, too, so it does not change the exit code. Plant a bug, and see whether the invariant catches it.

    Exit code 0: proved within this bound. 1: falsified, or a rule raised an exception; the run that leads there is
    printed and saved as a trace. 2: invalid input. 3: inconclusive: a limit or Ctrl-C ended the search, or a claim
    was not judged because it reads something that this search cannot keep, or because it could not have failed.
    """
    with rule_limit(), refusing(ValueError):
        exploration = prepared(target, **options)
        if eventually is not None and exploration.bound.steps is not None:
            raise BadInput("--eventually checks runs without end: leave out --steps")
        if eventually is not None and (exploration.order or options["after"] or exploration.reduction):
            raise BadInput("--eventually does not go with --order, --after, --symmetry or --partial-order")
        claim = claimed(exploration.cast, eventually, fairness, blocked)
    refuse_nondeterministic(target, exploration.cast)
    covering = watching() if coverage else nullcontext()
    with covering as reached, unused_rules(exploration.cast) as unused, ProgressLine() as line, deterministic():
        verdict = exploration.judge(claim, (lambda now: line.show(live(now))) if line.visible else None)
    refuse_a_bool(verdict.finding)
    heading, _, rest = in_clauses(str(verdict)).partition("\n")
    weak = [in_clauses(f"  weak:     {each}") for each in unlisted(exploration.cast) if not verdict.story]
    weak += [warning(unused())] if verdict.proved and unused() else []
    code, colour = ENDINGS[verdict.ruling]
    click.secho(heading, fg="yellow" if weak or verdict.warnings else colour, bold=True)
    click.echo(rest)
    if weak:
        click.secho("\n".join(weak), fg="yellow")
    if reached is not None:
        print_coverage(reached)
    if story := verdict.story:  # the first difference between the user's class and the library's precedes the command
        *steps, look = (in_few_lines(story) if story.cast.service else in_clauses(story.told())).split("\n")
        found = first_difference(story.cast, story.trace) if story.native else None
        click.echo("\n".join([*steps, *(found.lines() if found else ()), tried_out(story, look)]))
    sys.exit(code)


def prepared(
    target: str, parameters: str, after: str | None, fail_stop: bool, symmetry: bool, partial_order: bool, **search: Any
) -> Exploration:
    """What to search. Raises ValueError for options that are invalid."""
    order, seed = search.pop("order"), search.pop("seed")
    cast = cast_of(target, read_parameters(parameters), search=not any(search[fault] for fault in FAULTS))
    exploration = explore(cast, recover=not fail_stop, **search)
    exploration = replace(exploration, budget=exploration.budget.started(begun()))
    if after is not None:
        _, steps, failure = steps_of_target(after)
        if failure:
            raise BadInput(f"the search cannot begin where {after} ends, because it fails: {failure}")
        with refusing(Impossible, RuleFailed, where=f"the search cannot begin where {after} ends: "):
            exploration = exploration.after(steps)
    exploration = ordered(exploration, order, seed)
    exploration = exploration.symmetric() if symmetry else exploration
    return exploration.partially_ordered() if partial_order else exploration


def ordered(exploration: Exploration, order: str, seed: int | None) -> Exploration:
    """Set the order of the search. Raises BadInput for options that do not go together."""
    if seed is not None and order != "walks":
        raise BadInput("--seed needs --order walks: other searches are not random")
    if order == "depth" and exploration.bound.steps is not None:
        raise BadInput("--order depth does not go with --steps")
    if order == "walks":
        return exploration.walking(1 if seed is None else seed, None if was_given("seconds") else 1_000)
    return exploration.depth_first() if order == "depth" else exploration


def claimed(cast: Cast, eventually: str | None, fairness: Fairness, blocked: bool) -> Claim | Eventually:
    """What to check. Raises BadInput for options that do not go together."""
    if eventually is not None and blocked:
        raise BadInput("--eventually and --blocked do not go together: use one of them")
    if eventually is not None:
        return Eventually(read_goal(eventually, cast), fairness)
    if fairness != "message":
        raise BadInput("--fairness needs --eventually")
    return Quiescent((goal_of_all(cast),)) if blocked else Always(cast.invariants)


def live(progress: Progress) -> str:
    """``123,456 states  98,765 states/s  depth 12  frontier 4,321  87 MB``."""
    figures = f"{progress.distinct:,} states  {progress.speed:,.0f} states/s  depth {progress.depth}"
    return f"{figures}  frontier {progress.frontier:,}  {progress.memory / MEGABYTE:,.0f} MB"


# -- goals -------------------------------------------------------------------------------------------------------------
# Reads the goals of `check --eventually` and `check --blocked`.
#
# ``decided`` fits every protocol. Any other goal is a claim as in a scenario, such as ``l1 decided red``.

DECIDED = "decided"
FORMS = (DECIDED, "NODE decided [VALUE]", "NODE.FIELD = VALUE", "at rest", "not GOAL")
UNSEEN = ("quiet", "violated", "up", "down")
"""Words of claims that a search of goals cannot check."""


def read_goal(text: str, cast: Cast) -> Invariant:
    """A goal of this cast. Raises BadInput for another text, and for an unknown node or field."""
    if text.strip() == DECIDED:
        return goal_of_all(cast)
    try:
        claim = read_claim(text)
        claim.holds(World.of(cast))
    except BadClaim as error:
        raise BadInput(f"--eventually: {error}; or {DECIDED}") from None
    if set(UNSEEN) & set(text.split()):
        raise BadInput(f"--eventually {text!r}: a goal is one of {' | '.join(FORMS)}")
    return Invariant("GOAL", claim.text, lambda view: None if claim.holds(view) else "it is false")


def goal_of_all(cast: Cast) -> Invariant:
    """Every node that is up has decided. Raises BadInput if no node ever decides."""
    try:
        return everyone_decides(cast)
    except ValueError as error:
        raise BadInput(f"{error}; a goal is one of {' | '.join(FORMS[1:])}") from None
