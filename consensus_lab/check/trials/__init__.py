"""Three ways to try a reader's rules on one cast: a known schedule, random runs, and every schedule within a bound.

Each has a budget of work and not of time, so a slow phone comes to the same verdict as a fast laptop.
The module `plans` chooses the trials for an edit.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from consensus_lab.check import Ruling, Verdict, explore
from consensus_lab.check.claims import Always, Quiescent
from consensus_lab.check.engine.packed_state import LimitReached
from consensus_lab.check.engine.search import Progress
from consensus_lab.check.fuzz import Campaign, Failure, investigate, menu_of
from consensus_lab.check.fuzz.fault_profile import CALM
from consensus_lab.check.incremental import InvariantViolated
from consensus_lab.check.walks import after_walks
from consensus_lab.check.wrong_variants.searching import played
from consensus_lab.kernel import Cast
from consensus_lab.kernel.python_errors import explained
from consensus_lab.language.sentences import in_clauses
from consensus_lab.scenarios.claims import BadClaim, Claim
from consensus_lab.scenarios.scenario import Scenario
from consensus_lab.scenarios.script import ScriptError
from consensus_lab.scenarios.script_runner import CannotStart, Stage, Unmet
from consensus_lab.sim import Choice, Impossible, Pick, RuleFailed, World, WorldStep
from consensus_lab.sim.reading import BadChoice

MOST_STATES = 100_000
"""The default limit on the distinct states of one search."""
MOST_RULE_STEPS = 10_000
"""The limit on the distinct steps of single nodes in one search. Only a rule whose state keeps growing reaches it."""
SURE_STATES = 25_000
SURE_RULE_STEPS = 2_000
"""A search ignores its time limit until it has reached one of these two counts, so even a slow phone gets this far."""
MOST_STEPS_PER_LINE = 300
"""The limit on the steps for one line of a script. An edit may have made a line such as `run until` endless."""
MOST_PENDING = 300
"""The limit on the messages in flight after a random run's faults are repaired.

A figure's few nodes have that many only if an edit makes each message cause several new ones. Every step then costs
more than the last, until the browser has no memory left.
"""
SHORTENING_EVENTS = 1_500
"""The number of events that may be played to shorten a counterexample."""
RAISES = "a rule raises"
"""Takes the place of an invariant's name when a run fails because a rule raised an exception."""

OnProgress = Callable[[dict[str, Any]], None]
"""A function that sends the progress of a long computation to the page."""


class TrialOutcome(NamedTuple):
    """The result of one trial. If the trial found nothing, `broken` and `unmet` are both empty."""

    broken: str = ""  # the name of the violated invariant, or RAISES
    headline: str = ""  # what went wrong, as a sentence for the reader
    steps: Sequence[WorldStep] = ()  # the run that shows the result
    unmet: str = ""  # the first condition that a script expected and that did not come true
    runs: int = 0  # the number of random runs that passed
    verdict: Verdict | None = None  # the model checker's verdict, if the trial was a search
    failure: Failure | None = None  # a failed run that `replayed` must still turn into a headline and steps

    def replayed(self, cast: Cast, *, shortened: bool) -> TrialOutcome:
        """Return this outcome with its headline and steps filled in, by replaying the failed run if there is one."""
        if self.failure is None:
            return self
        finding = investigate(cast, self.failure, shrinks=shortened, events=SHORTENING_EVENTS)
        steps = finding.story.trace
        # A run stalls if it never reaches a goal. Otherwise the violation is in its last state.
        violations = [finding.stall.violation] if finding.stall else []
        if steps:
            # Check only the invariant that has failed.
            broken_invariants = judging(cast, [self.broken]).invariants
            violations += steps[-1].world.violations(broken_invariants)
        headline = violations[0].in_words if violations else finding.heading
        return self._replace(headline=headline, steps=steps)


@dataclass(eq=False)
class EditTrial(ABC):
    """One test of the reader's rules on one cast. A link to a counterexample uses `name` to find the cast again."""

    name: str
    cast: Cast
    # A cache of the outcomes under the original rules. The key names the one invariant that was checked, or is "" if
    # all were checked.
    original_outcomes: dict[str, TrialOutcome] = field(default_factory=dict, init=False)

    def outcome(self, cast: Cast, on_progress: OnProgress) -> TrialOutcome:
        """Run the trial with whichever rules are in force.

        `cast` is this trial's own cast, but it may have fewer invariants, or the reader's classes.
        """
        try:
            return self._try(cast, on_progress)
        except (RuleFailed, CannotStart) as error:
            return TrialOutcome(RAISES, _exception_in_words(error))

    @abstractmethod
    def _try(self, cast: Cast, on_progress: OnProgress) -> TrialOutcome: ...


def _exception_in_words(error: Exception) -> str:
    return explained(in_clauses(str(error)), error)  # translated, and followed by advice


def invariants_of(cast: Cast) -> list[str]:
    """Return the names of all that a cast claims: its invariants, and the goals that it must eventually reach."""
    return [claim.name for claim in (*cast.invariants, *cast.eventually)]


def judging(cast: Cast, names: Collection[str]) -> Cast:
    """Return a copy of the cast that checks only the invariants and goals with these names."""
    invariants = tuple(invariant for invariant in cast.invariants if invariant.name in names)
    goals = tuple(goal for goal in cast.eventually if goal.name in names)
    return replace(cast, invariants=invariants, eventually=goals)


@dataclass(eq=False)
class ScriptedTrial(EditTrial):
    """Plays one known schedule: a story, or the script that refutes one of the protocol's wrong variants."""

    scenario: Scenario

    def _try(self, cast: Cast, on_progress: OnProgress) -> TrialOutcome:
        stage = _LenientStage(  # A stage holds the world in which a script is played.
            cast,
            self.scenario.picker(),
            self.scenario.words,
            most=MOST_STEPS_PER_LINE,
            most_in_flight=MOST_STEPS_PER_LINE,
        )
        try:
            self.scenario.script(stage)
        except Exception as error:
            # A story written in Python may rely on anything that the original rules do, so an edit can make it raise
            # any exception. Only an exception in a rule counts against the edit.
            cause = error.__cause__ if isinstance(error, ScriptError) else error
            if isinstance(cause, RuleFailed) and not stage.violations:
                return TrialOutcome(RAISES, _exception_in_words(cause), stage.steps)
        if not stage.violations:
            return stage.first_miss if stage.first_miss.unmet else TrialOutcome(steps=stage.steps)
        # Report the violation as if a random run had found it, so that the fuzzer can shorten the schedule.
        violating_step, violation = stage.violations[0]
        schedule = tuple(Pick(step.choice, step.now) for step in stage.steps[: violating_step + 1])
        unused_seed = 0
        failure = Failure(unused_seed, CALM, InvariantViolated(violation), schedule)  # CALM: no random faults
        return TrialOutcome(violation.invariant.name, failure=failure)


class _LenientStage(Stage):
    """Plays a script, but skips the lines that the edit has made impossible. The rest may still find a violation."""

    first_miss = TrialOutcome()  # the first claim of the script that did not come true, and the steps up to it

    def take(self, choice: Choice | str) -> None:
        with suppress(Impossible, BadChoice):
            super().take(choice)

    def run(self, **how: Any) -> None:
        self._play_leniently(super().run, **how)

    def expect(self, claim: Claim | str) -> None:
        self._play_leniently(super().expect, claim=claim)

    def _play_leniently(self, line: Callable[..., None], **arguments: Any) -> None:
        """Play one line of the script. If its claim does not come true, remember that instead of raising."""
        # Stop once a violation is found, or if the whole run has become too long.
        if self.violations or len(self.steps) > 2 * MOST_STEPS_PER_LINE:
            raise Unmet("the rest of the script adds nothing")
        try:
            line(**arguments)
        except (Unmet, BadClaim) as error:
            if not self.first_miss.unmet:
                unmet_claim = error.claim if isinstance(error, Unmet) else ""
                self.first_miss = TrialOutcome(steps=self.steps[:], unmet=unmet_claim)


@dataclass(eq=False)
class RandomTrial(EditTrial):
    """Plays seeded random runs. They also judge progress: at the end, all faults are repaired and nodes must finish."""

    events: int  # the budget of all runs together
    faults: bool = True
    first_seed: int = 1

    def _try(self, cast: Cast, on_progress: OnProgress) -> TrialOutcome:
        allowed_faults = menu_of(cast) if self.faults else ()
        campaign = Campaign(cast, allowed_faults)  # the fuzzer
        campaign.learns_first = False  # The warm-up of the fuzzer does not pay for so few seeds.
        campaign.most_pending = MOST_PENDING  # This ends a flood of messages.
        # There are enough seeds for runs of only ten events. Usually the budget of events is spent first.
        seeds = range(self.first_seed, self.first_seed + self.events // 10)
        failure = campaign.run(seeds, events=self.events)
        if failure is None:
            return TrialOutcome(runs=campaign.statistics.runs)
        if isinstance(failure.error, InvariantViolated):
            return TrialOutcome(failure.error.violation.invariant.name, failure=failure)
        return TrialOutcome(RAISES, failure=failure)


@dataclass(eq=False)
class ExhaustiveTrial(EditTrial):
    """Lets the model checker search every schedule within a bound."""

    bound: Mapping[str, Any]  # the keyword arguments of `explore`, such as {"crashes": 1}
    after: str | Sequence[WorldStep] = ()  # the search begins at the end of this script, or of these steps
    proves: bool = False  # whether it counts for a green verdict; other searches only look for particular mistakes
    at_the_end: bool = False  # whether to judge the cast's goals instead, in the states where no node can continue
    time_limit: float | None = None  # in seconds

    def _try(self, cast: Cast, on_progress: OnProgress) -> TrialOutcome:
        claims = cast.eventually if self.at_the_end else cast.invariants
        if not claims:
            return TrialOutcome()
        options: dict[str, Any] = {"states": MOST_STATES, "engine": "python", **self.bound}
        try:
            prefix = played(cast, self.after) if isinstance(self.after, str) else self.after
            exploration = explore(cast, **options).after(prefix)
        except ScriptError, Impossible:
            return TrialOutcome()  # The edit has made the prefix impossible, so there is nothing to search.
        claim = Quiescent(claims) if self.at_the_end else Always(claims)
        verdict = exploration.judge(claim, lambda progress: self._report_or_stop(progress, on_progress))
        if self.name == "":  # The reader has set this search up. A planned one comes with random trials of its own.
            verdict = after_walks(exploration, verdict, _stop_long_walks, SHORTENING_EVENTS)
        if verdict.ruling is not Ruling.FALSIFIED or verdict.story is None:
            return TrialOutcome(verdict=verdict)

        # The counterexample ends either in a violation, or just before a step in which a rule raises an exception.
        trace = verdict.story.trace
        last_world = trace[-1].world if trace else World.of(cast)
        # The checker describes an exception with a text that ends in "(on ..., the next step)".
        rule_raised = verdict.finding.endswith("the next step)")
        if not rule_raised and (violations := last_world.violations(claims)):
            return TrialOutcome(violations[0].invariant.name, violations[0].in_words, trace, verdict=verdict)
        return TrialOutcome(RAISES, in_clauses(verdict.finding), trace, verdict=verdict)

    def _report_or_stop(self, progress: Progress, on_progress: OnProgress) -> None:
        """Send the search's progress to the page, and stop the search if it has reached one of our limits."""
        on_progress({"states": progress.distinct, "depth": progress.depth})
        # A search that the reader has set up has no name. It is limited by time, and a planned search by steps.
        is_planned_search = self.name != ""
        if is_planned_search and progress.steps > MOST_RULE_STEPS:
            raise KeyboardInterrupt  # The checker handles this like Ctrl-C, and returns what it has found so far.
        # The time limit counts only after a minimum of work, so that even a slow phone gets that far.
        has_searched_enough = progress.distinct >= SURE_STATES or progress.steps >= SURE_RULE_STEPS
        if has_searched_enough and self.time_limit is not None and progress.seconds >= self.time_limit:
            raise LimitReached(f"the limit of {self.time_limit:g} seconds")


def _stop_long_walks(progress: Progress) -> None:
    """End the random walks after as much work as even a slow phone does for a search."""
    if progress.replayed:
        return  # A walk has found a run, and shortening it has a budget of its own.
    if progress.distinct >= SURE_STATES or progress.steps >= SURE_RULE_STEPS:
        raise LimitReached("the limit of work in a browser")
