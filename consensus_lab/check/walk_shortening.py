"""Shortens the run that a random walk has found, with the fuzzer's `Shortener`.

The shortener replays runs in a `World`, which knows nothing of a search's bound. Without its crash, a lost message
would be a fault of its own, and without a delivery, a "late" timer would overtake a message. So a shorter run counts
only if the search could have taken each of its steps.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace

from consensus_lab.check.claims import Always, Claim, Predicate
from consensus_lab.check.engine.local_states import RuleRaised
from consensus_lab.check.engine.packed_state import LimitReached
from consensus_lab.check.engine.search import FoundRun, rule_error_in
from consensus_lab.check.engine.state_space import CachedMove, Space, enabled_moves
from consensus_lab.check.fuzz.shortening import (
    FailureTest,
    Moves,
    Player,
    Shortener,
    failing_prefix,
    raising,
    refuting,
    steps_of,
)
from consensus_lab.check.story import in_causal_order, repeating
from consensus_lab.sim import Choice, Duplicate, Pick


class WalkShortener:
    """Shortens one walk through a state space. `beginning` has the choices that lead to the walk's first state."""

    def __init__(
        self, space: Space, claim: Claim, prune: Predicate | None, beginning: Sequence[Choice], walk: FoundRun
    ) -> None:
        self._space = space
        self._claim = claim
        self._prune = prune
        self._walk = walk
        self._is_on_set_network = space.bound.network == "set"
        self._moves_by_state: dict[int, list[CachedMove]] = {}
        self._player = Player(space.cast)
        self._beginning = self._played(beginning)
        self._player.start = self._player.world_after(self._beginning)

    def shortened(self, events: int, on_progress: Callable[[int], None]) -> FoundRun:
        """Return a walk that begins and ends in the same way, after replaying at most about `events` steps.

        Its steps are in causal order if the bound allows that. After Ctrl-C, it is the shortest walk so far.
        """
        choices = repeating(self._walk.trail) if self._is_on_set_network else self._walk.trail
        run = self._played(choices)
        ends_alike = self._test_of_ending(run)

        def fails(candidate: Moves) -> bool:
            return ends_alike(candidate) and self._as_walk(candidate) is not None

        if not fails(run):
            return self._walk
        shortener = Shortener(self._player, run, fails, events)
        self._player.on_progress = on_progress
        with suppress(KeyboardInterrupt):
            shortener.shorten()
        self._player.on_progress = None
        reordered = self._in_causal_order(shortener.run)
        shortest = reordered if fails(reordered) else shortener.run
        return self._as_walk(failing_prefix(shortest, fails)) or self._walk

    def _in_causal_order(self, run: Moves) -> Moves:
        if self._walk.failure is not None:
            return run
        steps = steps_of([*self._beginning, *run])
        given_steps = len(self._beginning)
        has_late_timers = self._space.bound.timers == "late"
        reordered = in_causal_order(
            self._space.cast, self._claim, steps, has_late_timers=has_late_timers, given_steps=given_steps
        )
        return self._played([step.choice for step in reordered[given_steps:]])

    def _played(self, choices: Sequence[Choice]) -> Moves:
        return self._player.exactly(Pick(choice) for choice in choices)

    def _test_of_ending(self, original: Moves) -> FailureTest:
        """Return a test for runs that end like the original: in its exception, in its violation, or at the goal."""
        if self._walk.failure is not None:
            return raising(self._walk.failure.rule)
        if isinstance(self._claim, Always):
            last_world = self._player.world_after(original)
            for invariant in self._claim.invariants:
                if invariant.refute(last_world):
                    return refuting(invariant, self._player)

        def settles_claim(run: Moves) -> bool:
            has_raised = bool(run) and run[-1].raised is not None
            return not has_raised and self._claim.settled_by(self._player.world_after(run)) is not None

        return settles_claim

    def _as_walk(self, run: Moves) -> FoundRun | None:
        """Repeat a run in the state space. Return None if the search could not have found it."""
        if self._prune and any(self._prune(move.world) for move in run[:-1]):
            return None
        trail = [move.pick.choice for move in run]
        if self._is_on_set_network:  # There a message can arrive again without being duplicated.
            trail = [choice for choice in trail if not isinstance(choice, Duplicate)]
        if trail and not self._space.bound.goes_on_after(len(trail) - 1):
            return None

        failure = run[-1].raised if run else None
        try:
            state = self._state_after(trail[:-1] if failure else trail)
            if state is None:
                return None
            if failure:
                error = rule_error_in(self._space, state)
                can_end_here = error is not None and error.choice == trail[-1]
            else:
                can_end_here = not self._claim.when_quiescent or self._space.quiescent(state)
        except RuleRaised, LimitReached:  # The search would have ended at an earlier step.
            return None
        return replace(self._walk, state=state, trail=tuple(trail), failure=failure) if can_end_here else None

    def _state_after(self, choices: Sequence[Choice]) -> int | None:
        """Return the state to which these choices lead, or None if the bound forbids one of them."""
        space = self._space
        state = space.initial if self._walk.root is None else self._walk.root
        for choice in choices:
            if state not in self._moves_by_state:
                self._moves_by_state[state] = enabled_moves(space.choices(state), space.bound)
            move = next((move for move in self._moves_by_state[state] if move.choice == choice), None)
            if move is None:
                return None
            state = space.after(state, move)
            has_too_many_copies = (state + space.network.bias) & space.network.guard
            if has_too_many_copies:
                return None
        return state
