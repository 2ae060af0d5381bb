"""Reports a seed that failed: the run is shrunk, put into causal order and written in sentences.

The run is played again in a `World`, as every counterexample of the checker. If it does not fail there, the fuzzer has
a bug: `investigate` then raises, and nothing is reported.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from consensus_lab.check.claims import Always
from consensus_lab.check.engine.bounds import count
from consensus_lab.check.engine.local_states import RuleRaised
from consensus_lab.check.engine.repeated_steps import ADVICE
from consensus_lab.check.explore import Exploration, explore
from consensus_lab.check.fuzz.campaign import Failure
from consensus_lab.check.fuzz.fault_profile import MENU
from consensus_lab.check.fuzz.shrink import MOST_ATTEMPTS, Attempt, Picks, Replayer, repairs, shrunk
from consensus_lab.check.incremental.monitor import ClaimFailed
from consensus_lab.check.story import Disagreement, Story, in_causal_order
from consensus_lab.kernel import Cast
from consensus_lab.sim import (
    Crash,
    Cut,
    Drop,
    Duplicate,
    Fire,
    Pick,
    Reset,
    World,
    WorldStep,
    WorldTrace,
)

MOST_ATTEMPTS_AT_THE_END = 200
"""Attempts to shrink a run that fails a claim about the end. Each must be played on for a while, so there are fewer."""
MOST_REORDERED = 80
"""A longer run is not put into causal order, because it is too long to read."""


@dataclass(frozen=True)
class Finding:
    """The claim that a seed has refuted, with the run after shrinking."""

    seed: int
    faults: tuple[str, ...]  # the kinds that were on
    claim: str  # the claim that failed, with its witness
    original: int  # the number of choices before the failure
    story: Story

    @property
    def weather(self) -> tuple[str, ...]:
        """The released name of `faults`."""
        return self.faults

    @property
    def name(self) -> str:
        return f"fuzz-{self.story.cast.protocol}-{self.seed}"

    def __str__(self) -> str:
        faults = "; ".join(f"{kind} ({MENU[kind]})" for kind in self.faults) or "none"
        return f"{self.claim}\n  seed:     {self.seed}\n  faults:   {faults}\n  shrunk:   {self._shrunk}"

    @property
    def _shrunk(self) -> str:
        left = len(self.story.trace)
        return (
            f"from {count(self.original, 'choice')} to {left:,}"
            if left < self.original
            else f"no: {count(left, 'choice')}"
        )


def searched(cast: Cast, finding: Finding, seconds: float) -> Exploration:
    """A search with as many faults and timeouts as this run has. It finds the shortest run that fails."""
    taken = [type(step.choice) for step in finding.story.trace]
    return explore(
        cast,
        crashes=taken.count(Crash),
        losses=taken.count(Drop),
        duplicates=taken.count(Duplicate),
        cuts=taken.count(Cut),
        resets=taken.count(Reset),
        timeouts=taken.count(Fire),
        seconds=seconds,
    )


def investigate(cast: Cast, failure: Failure, *, shrinks: bool = True) -> Finding:
    """Play a failed seed in a `World`, and leave out the steps that it does not need.

    Raises story.Disagreement if it does not fail there.
    """
    replayer, error = Replayer(cast, failure.profile.clocks), failure.error
    if isinstance(error, RuleRaised):
        left = _left(failure.trail, replayer.until_raised(error.failure.rule), shrinks)
        steps, ending = as_steps(cast, left[:-1]), f"{error} (on '{left[-1].choice}', the next step)"
    elif error.repaired is not None:
        steps, ending = _stuck(cast, failure, error, replayer, shrinks), str(error)
    else:
        claim = error.violation.invariant
        steps = as_steps(cast, _left(failure.trail, replayer.until_refuted(claim), shrinks))
        steps = in_causal_order(cast, Always((claim,)), steps) if len(steps) <= MOST_REORDERED else steps
        ending = str(claim.refute(steps[-1].world if steps else World.of(cast)))
    way = "A run in which every step is needed" if shrinks else "The run"
    story = Story(cast, WorldTrace(steps), ending, way=way, found_by=f"fuzz seed {failure.seed}")
    return Finding(failure.seed, failure.profile.kinds, ending, len(failure.trail), story)


def _left(picks: Picks, attempt: Attempt, shrinks: bool, most: int = MOST_ATTEMPTS) -> Picks:
    """The picks as they fail in a `World`, shrunk if wanted."""
    failing = attempt(picks)
    if failing is None:
        raise Disagreement(f"the run of this seed does not fail when a World repeats it. {ADVICE}")
    return shrunk(failing, attempt, most) if shrinks else failing


def _stuck(cast: Cast, failure: Failure, error: ClaimFailed, replayer: Replayer, shrinks: bool) -> list[WorldStep]:
    """The steps to a world that makes no progress although all faults are repaired.

    These are all steps of the seed if it makes progress with other latencies after the repair.
    """
    picks = failure.trail[: error.repaired]
    attempt = replayer.until_stuck(error.violation.invariant, failure.seed)
    if attempt(picks) is None:
        return as_steps(cast, failure.trail)
    steps = as_steps(cast, _left(picks, attempt, shrinks, MOST_ATTEMPTS_AT_THE_END))
    world = steps[-1].world if steps else World.of(cast)
    for choice in repairs(world):
        steps.append(world.step(choice))
        world = steps[-1].world
    return steps


def as_steps(cast: Cast, picks: Sequence[Pick]) -> list[WorldStep]:
    """These picks as steps of a `World`. Raises RuleFailed if a rule raises."""
    world, steps = World.of(cast), []
    for pick in picks:
        steps.append(world.step(pick.choice, pick.at))
        world = steps[-1].world
    return steps
