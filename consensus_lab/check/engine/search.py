"""Breadth-first search for a shortest run that *settles* a claim: it violates an invariant, or reaches a goal.

The search only adds integers and looks them up in a set. `Space` knows what they mean. The search does not store how a
state was reached, because that would take more memory than the states. Instead, `trail_to` finds the way backwards
through the levels when it is needed.

There is no reduction here. A step is only an addition, and any test that could avoid a step costs more than the step.
Where a reduction saves enough states, the user asks for it: see `partial_order` and `symmetry`.
"""

import gc
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import reduce
from operator import or_
from typing import Protocol, Self

from consensus_lab.check.engine.bounds import Budget
from consensus_lab.check.engine.evaluator import StateEvaluator
from consensus_lab.check.engine.local_states import RuleRaised
from consensus_lab.check.engine.memory import memory_in_use
from consensus_lab.check.engine.packed_state import LimitReached
from consensus_lab.check.engine.state_space import Space, enabled_moves
from consensus_lab.sim import Choice, RuleFailed
from consensus_lab.sim.chance import Stream

INTERRUPT = "an interrupt"
"""What `stopped` says after Ctrl-C."""
CHUNK = 1_000
"""How many states are expanded before the search looks at the clock again."""
LONGEST_CHUNK = 0.2
"""How many seconds a chunk should take at most, even if invariants or rules are slow. So a search ends within a second
of its limit, even if one chunk takes several times as long as the one before.
"""


@dataclass(frozen=True)
class Progress:
    """How far a search has come. As in the model checker TLC, the initial state counts as generated and has depth 1."""

    distinct: int = 0  # different states found
    generated: int = 0  # all states reached, counted again each time that a move leads to one
    depth: int = 0
    frontier: int = 0  # states that are not expanded yet
    seconds: float = 0.0
    memory: int = 0  # bytes that this process uses
    steps: int = 0  # how often a rule ran: once for each distinct pair of local state and event
    met_copies: bool = False  # whether a step was skipped because too many copies of one message would be in flight
    by_fingerprint: bool = False  # whether states are compared by fingerprints of 63 bits, which can collide
    walks: int = 0  # how many random walks were begun
    replayed: int = 0  # how many steps were replayed to shorten the run that a walk has found

    @property
    def risk(self) -> float:
        """An upper bound on the probability that two different states had the same fingerprint."""
        return self.distinct**2 / 2**63 if self.by_fingerprint else 0.0

    @property
    def speed(self) -> float:
        """Distinct states per second."""
        return self.distinct / self.seconds if self.seconds else 0.0


ProgressCallback = Callable[[Progress], None] | None
"""A function that a search calls now and then, for example to update a progress line."""


class LimitedSearch(ABC):
    """A search that reports its progress, and stops when its budget is spent."""

    space: Space

    def __init__(self, budget: Budget, tell: ProgressCallback) -> None:
        """The search calls `tell` with its progress now and then."""
        self.budget = budget
        self.on_progress = tell
        self.stopped: str | None = None  # the limit that ended the search, in words
        self._start_time = self.budget.clock()

    @property
    @abstractmethod
    def progress(self) -> Progress:
        """How far the search has come."""

    @abstractmethod
    def run(self) -> None:
        """Search, and leave the result in `found` and `stopped`."""

    def _progress_with(self, distinct: int, generated: int, depth: int, frontier: int, left_out: int) -> Progress:
        """Return a `Progress` with these counts of states, and with the time and memory used so far.

        `left_out` is the number of states that were dropped because they had too many equal messages in flight.
        """
        return Progress(
            distinct,
            generated,
            depth,
            frontier,
            seconds=self.budget.clock() - self._start_time,
            memory=memory_in_use(),
            steps=self.space.locals.steps,
            met_copies=left_out > 0 or self.space.refused_copies,
        )

    def _is_out_of_budget(self) -> bool:
        """Report the progress, and return whether a limit is reached. If so, `stopped` names it."""
        progress = self.progress
        if self.on_progress:
            self.on_progress(progress)
        self.stopped = self.budget.spent(progress.distinct, progress.seconds, progress.memory)
        return self.stopped is not None


@dataclass(frozen=True)
class FoundRun:
    """What a search has found: the choices that lead to a counterexample, to the goal, or to a rule that raises."""

    state: int
    trail: tuple[Choice, ...]
    failure: RuleFailed | None = None  # what the last choice raised
    root: int | None = None  # the state in which the trail begins; None stands for the initial state


@contextmanager
def uncollected() -> Iterator[None]:
    """Switch the cyclic garbage collector off. It would walk over millions of states, and none of them is garbage."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            let_grow_old()
            gc.enable()


_has_frozen_objects = False


def let_grow_old() -> bool:
    """Move all objects to the garbage collector's oldest generation, which it seldom scans. Return whether that worked.

    `gc.freeze` followed by `gc.unfreeze` has this effect. But other code may have frozen objects on purpose, as the
    command `learn` does before it forks. `unfreeze` would undo that, so nothing is moved then.
    """
    global _has_frozen_objects
    # `get_freeze_count` walks over all frozen objects, which takes longer than one run of the fuzzer. So it is not
    # called again once it has found some.
    if _has_frozen_objects or gc.get_freeze_count() > 0:
        _has_frozen_objects = True
        return False
    gc.freeze()
    gc.unfreeze()
    return True


def rule_error_in(space: Space, state: int) -> RuleRaised | None:
    """Compute all moves out of this state, and return the error if a rule raises on one of them."""
    try:
        for _ in space.choices(state):
            pass
    except RuleRaised as error:
        return error
    return None


def next_chunk(usual: int, expanded: int, seconds: float) -> int:
    """Return how many states to expand next, after the last `expanded` ones have taken this many seconds.

    That is the `usual` number, or fewer if so many would take longer than LONGEST_CHUNK seconds.
    """
    usual_size_is_fast_enough = seconds * usual <= LONGEST_CHUNK * expanded
    if usual_size_is_fast_enough:
        return usual
    return max(1, int(LONGEST_CHUNK * expanded / seconds))


class Sliceable(Protocol):
    """A collection of states that can be cut into chunks."""

    def __len__(self) -> int: ...

    def __getitem__(self, part: slice, /) -> Self: ...


class ChunkedSearch[States: Sliceable](LimitedSearch):
    """The base of the Python and numpy searches. It expands states in chunks, and checks the budget after each.

    `run` ends when a state violates an invariant or reaches the goal, when all states are searched, or at a limit.
    """

    usual_chunk = CHUNK

    def __init__(
        self,
        space: Space,
        evaluator: StateEvaluator,
        budget: Budget,
        on_progress: ProgressCallback,
        roots: Sequence[int] | None,
    ) -> None:
        """`roots` are the states in which the search begins. Without any, it begins in the initial state."""
        super().__init__(budget, on_progress)
        self.space = space
        self.evaluator = evaluator
        self.found: FoundRun | None = None
        self._roots = list(roots or [space.initial])
        self._generated = len(self._roots)
        self._left_out = 0  # states with too many equal messages in flight
        self._chunk = self.usual_chunk
        self._unexpanded = 0  # states that are left of the level that is being expanded

    def run(self) -> None:
        with uncollected():
            try:
                self._search()
            except LimitReached as limit:
                self.stopped = str(limit)

    @abstractmethod
    def _search(self) -> None: ...

    @abstractmethod
    def _add_successors(self, states: States) -> States:
        """Find the new successors of these states, add them to the next level, and return them."""

    @abstractmethod
    def _settles_claim(self, states: States) -> bool:
        """Return whether one of these states violates an invariant or reaches the goal. If so, set `found`."""

    @abstractmethod
    def _record_rule_error(self, states: States) -> None:
        """Set `found` to a run through the first of these states in which a rule raises."""

    def _expand(self, frontier: States) -> bool:
        """Find the next level, one chunk of the frontier at a time. Return whether the search is over."""
        start = 0
        while start < len(frontier):
            chunk = frontier[start : start + self._chunk_size()]
            chunk_start_time = self.budget.clock()
            start += len(chunk)
            self._unexpanded = len(frontier) - start
            try:
                new_states = self._add_successors(chunk)
            except RuleRaised:
                self._record_rule_error(chunk)
                return True
            if self._settles_claim(new_states) or self._is_out_of_budget():
                return True
            # A time limit or a progress line needs chunks that end soon, so their size adapts to the speed. Other
            # searches keep a fixed size, so that the counts of states that they report never depend on the machine.
            if self.budget.seconds is not None or self.on_progress is not None:
                seconds = self.budget.clock() - chunk_start_time
                self._chunk = next_chunk(self.usual_chunk, len(chunk), seconds)
        return False

    def _chunk_size(self) -> int:
        return self._chunk


class BreadthFirstSearch(ChunkedSearch[list[int]]):
    """One search in plain Python."""

    def __init__(
        self,
        space: Space,
        judge: StateEvaluator,
        budget: Budget,
        tell: ProgressCallback = None,
        roots: Sequence[int] | None = None,
    ) -> None:
        """`judge` checks the claim in each new state, and `tell` is called with the progress now and then."""
        super().__init__(space, judge, budget, tell, roots)
        self._levels = [self._roots]  # the states by their distance from the roots
        self._seen = set(self._roots)

    @property
    def progress(self) -> Progress:
        newest_level = self._levels[-1]
        depth = len(self._levels) if newest_level else len(self._levels) - 1
        frontier = self._unexpanded + len(newest_level)
        distinct = len(self._seen) - self._left_out  # without the states that exceed the bound on copies of a message
        return self._progress_with(distinct, self._generated, depth, frontier, self._left_out)

    def _search(self) -> None:
        if not self._settles_claim(self._roots):
            self._search_beyond_roots()

    def _search_beyond_roots(self) -> None:
        """Search level by level."""
        # Level n has the states that are n steps from a root. Go on while the last one has any, and the bound allows.
        while self._levels[-1] and self.space.bound.goes_on_after(len(self._levels) - 1):
            frontier = self._levels[-1]
            self._levels.append([])
            is_over = self._expand(self.evaluator.expandable(frontier))
            if is_over:
                return

    def _add_successors(self, states: list[int]) -> list[int]:
        new_states = self._within_copies(self._successors(states))
        self._levels[-1] += new_states
        return new_states

    def _successors(self, states: Sequence[int]) -> list[int]:
        """Return the successors of these states that were not seen before, and mark them as seen.

        A state is an integer, and a move adds a number to it, its delta. For each node, `mask` selects the bits on
        which its moves depend, and `memo` caches the moves for these bits.

        This is the inner loop of the search. It is written for speed, and looks up attributes only once.
        """
        seen = self._seen
        mark_as_seen = seen.add
        new_states: list[int] = []
        add_new_state = new_states.append
        generated = 0
        masks_and_memos = list(zip(self.space.masks, self.space.memos, strict=True))
        decision_order = self.space.decision_order
        order_deltas = decision_order.deltas if decision_order else {}
        order_mask = decision_order.field.mask if decision_order else 0

        for state in states:
            for mask, memo in masks_and_memos:
                move_count, deltas, deciding_moves = memo[state & mask]
                generated += move_count
                for delta in deltas:
                    successor = state + delta
                    if successor not in seen:
                        mark_as_seen(successor)
                        add_new_state(successor)
                # If states store the order of decisions, a move that decides must also update that order.
                # `order_deltas` has the number to add for that, by what is decided and by the order so far.
                for delta, decided in deciding_moves:
                    successor = state + delta + order_deltas[decided][state & order_mask]
                    if successor not in seen:
                        mark_as_seen(successor)
                        add_new_state(successor)

        self._generated += generated
        if self.space.bound.timers == "late":
            new_states += self._successors_by_late_timers(states)
        return new_states

    def _successors_by_late_timers(self, states: Iterable[int]) -> list[int]:
        """Return the new states that "late" timers lead to, and mark them as seen.

        Such a timer fires only in a state in which no node has a message, request or disk write pending.
        """
        space = self.space
        successors = []
        for state in states:
            if not space.is_still(state):
                continue
            for mask, memo in zip(space.masks, space.memos, strict=True):
                for delta, decided in memo.late_timer_moves[state & mask]:
                    successor = state + delta
                    if decided:
                        successor += space.order_change(state, decided)
                    successors.append(successor)
        self._generated += len(successors)

        new_states = []
        for successor in successors:
            if successor not in self._seen:
                self._seen.add(successor)
                new_states.append(successor)
        return new_states

    def _within_copies(self, states: list[int]) -> list[int]:
        """Return the states that do not have more equal messages in flight than the bound allows.

        A state has a counter for each message. Adding `bias` makes each counter that is too high overflow into its
        spare top bit, and `guard` selects these top bits.
        """
        bias = self.space.network.bias
        guard = self.space.network.guard
        if not guard:  # no message has a counter
            return states
        if not bias:
            # This is the usual case. Nothing must be added, so one test of all states' bits together may be enough.
            union_of_all_bits = reduce(or_, states, 0)
            if not union_of_all_bits & guard:
                return states
        allowed = [state for state in states if not (state + bias) & guard]
        self._left_out += len(states) - len(allowed)
        return allowed

    def _settles_claim(self, states: list[int]) -> bool:
        """Return whether one of these states violates an invariant or reaches the goal. If so, set `found`."""
        decisive_state = self.evaluator.first_decisive(states)
        if decisive_state is None:
            return False
        root, trail = self.trail_to(decisive_state)
        self.found = FoundRun(decisive_state, trail, root=root)
        return True

    def _record_rule_error(self, states: Iterable[int]) -> None:
        for state in states:
            error = rule_error_in(self.space, state)
            if error is not None:
                root, trail = self.trail_to(state)
                self.found = FoundRun(state, (*trail, error.choice), error.failure, root)
                return
        raise AssertionError("a rule has raised in one of these states")

    # -- the way back to a root ----------------------------------------------------------------------------------------

    def trail_to(self, state: int) -> tuple[int, tuple[Choice, ...]]:
        """Return a root from which the search reached this state, and the choices that lead from there to it."""
        depth = len(self._levels) - 1
        while state not in self._levels[depth]:
            depth -= 1
        choices: list[Choice] = []
        for earlier_level in reversed(self._levels[:depth]):
            state, choice = self._predecessor(state, earlier_level)
            choices.append(choice)
        return state, tuple(reversed(choices))

    def _predecessor(self, state: int, level: Iterable[int]) -> tuple[int, Choice]:
        """Return the first state of this level that has a move to `state`, and the choice of that move."""
        order_mask = self.space.decision_order.field.mask if self.space.decision_order else 0
        for candidate in level:
            # States are integers, and a move adds a number (its delta) to a state. Computing all moves is slow, so
            # first look whether any cached move of `candidate` has the right delta. Cached deltas do not cover the bits
            # that store the order of decisions, so these bits are masked out.
            delta = (state & ~order_mask) - (candidate & ~order_mask)
            if not self._has_cached_delta(candidate, delta):
                continue
            for move in enabled_moves(self.space.choices(candidate), self.space.bound):
                if self.space.after(candidate, move) == state:
                    return candidate, move.choice
        raise AssertionError("every state but the first was reached from the level before")

    def _has_cached_delta(self, state: int, delta: int) -> bool:
        """Return whether some cached move out of this state adds `delta` to it, apart from the order of decisions."""
        # For each node, `mask` selects the bits on which its moves depend, and `memo` caches the moves for these bits.
        # An entry has the number of moves, the deltas of ordinary moves, and (delta, decisions) for moves that decide.
        no_moves = (0, (), ())
        for mask, memo in zip(self.space.masks, self.space.memos, strict=True):
            masked_state = state & mask
            _, deltas, deciding_moves = memo.get(masked_state, no_moves)
            if delta in deltas:
                return True
            timer_moves = memo.late_timer_moves.get(masked_state, ())  # timers that wait until nothing else is pending
            for other_delta, _ in (*deciding_moves, *timer_moves):
                if other_delta == delta:
                    return True
        return False


# -- depth first, and random walks -------------------------------------------------------------------------------------
# Breadth-first search finds the shortest run, but only after it has tried all shorter ones. The two orders below go far
# at once. So they need few states to find a bug that shows only after many steps, but the run that they find can be
# long. A depth-first search that comes to its end proves the claim. Random walks prove nothing.

ORDERS = ("breadth", "depth", "walks")
LONGEST_WALK = 1_000
"""The largest number of steps in one random walk."""
SHORTENING_EVENTS = 40_000
"""The number of events that may be replayed to shorten a random run. They take a few seconds."""
REPORT_INTERVAL = 100
"""How many states a search along paths enters before it reports its progress again."""


@dataclass(frozen=True)
class DepthFirst:
    """The setting for a depth-first search, as in DSLabs and SPIN."""

    def search(
        self,
        space: Space,
        evaluator: StateEvaluator,
        budget: Budget,
        on_progress: ProgressCallback,
        roots: Sequence[int] | None,
    ) -> PathSearch:
        return DepthFirstSearch(space, evaluator, budget, on_progress, roots)

    def __str__(self) -> str:
        return "depth first, so the run may be longer than necessary"


@dataclass(frozen=True)
class RandomWalks:
    """The setting for random walks. Each goes on until nothing can happen, or for `LONGEST_WALK` steps."""

    seed: int = 1  # the same seed makes the same walks
    count: int | None = 1_000  # None: until a limit ends the search
    shortening_events: int = SHORTENING_EVENTS  # the budget for shortening the run that a walk finds

    def search(
        self,
        space: Space,
        evaluator: StateEvaluator,
        budget: Budget,
        on_progress: ProgressCallback,
        roots: Sequence[int] | None,
    ) -> PathSearch:
        return RandomWalkSearch(self, space, evaluator, budget, on_progress, roots)

    def __str__(self) -> str:
        walks = f"random walks of seed {self.seed}"
        return f"{self.count:,} {walks}" if self.count else walks


Order = DepthFirst | RandomWalks
"""A search order other than breadth first. Its `str` is printed as a part of the search's result."""


class PathSearch(BreadthFirstSearch):
    """A search that follows one path at a time.

    The base class keeps the states of each depth in `_levels`, and finds the way back through them. Here each level
    holds only the one state of the present path, and the last level holds the successors of the path's end.
    """

    _greatest_depth = 1
    _budget_checks = 0
    _unvisited: Sequence[list[int]] = ()  # for each depth of the path, the other states that are still to be visited

    @property
    def progress(self) -> Progress:
        """How far the search has come. `depth` is that of the deepest state so far."""
        frontier = sum(len(states) for states in self._unvisited)
        return replace(super().progress, depth=self._greatest_depth, frontier=frontier)

    def _enter(self, state: int, depth: int) -> bool:
        """Make this state the end of the path, at this depth, and expand it. Return whether the search is over."""
        del self._levels[depth:]
        self._levels.append([state])
        self._levels.append([])  # `_expand` puts the successors here
        is_over = self._expand([state])
        has_successors = bool(self._levels[-1])
        # `depth` counts from 0, so the path has depth + 1 states. A successor makes it one longer.
        states_on_path = depth + 2 if has_successors else depth + 1
        self._greatest_depth = max(self._greatest_depth, states_on_path)
        return is_over

    def _is_out_of_budget(self) -> bool:
        """This is called after every single state here, so it measures the progress only now and then."""
        self._budget_checks += 1
        is_due = self._budget_checks % REPORT_INTERVAL == 0 or self.budget.out_of_time(self._start_time)
        return is_due and super()._is_out_of_budget()


class DepthFirstSearch(PathSearch):
    """Depth-first search. The depth of a state is that of the first path that reaches it."""

    def _search_beyond_roots(self) -> None:
        # For each depth, the states that are still to be visited. `expandable` leaves out those that the user prunes.
        stack = [self.evaluator.expandable(self._levels[0])]
        self._unvisited = stack
        while stack:
            if not stack[-1]:
                stack.pop()  # go back one step
                continue
            state = stack[-1].pop()
            is_over = self._enter(state, depth=len(stack) - 1)
            if is_over:
                return
            stack.append(self.evaluator.expandable(self._levels[-1]))


class RandomWalkSearch(PathSearch):
    """Random walks. A walk may visit a known state again, so states are remembered only to count them."""

    def __init__(
        self,
        walks: RandomWalks,
        space: Space,
        evaluator: StateEvaluator,
        budget: Budget,
        on_progress: ProgressCallback,
        roots: Sequence[int] | None,
    ) -> None:
        super().__init__(space, evaluator, budget, on_progress, roots)
        self._walk_count = walks.count
        self._walks_begun = 0
        self._random = Stream.of(walks.seed)

    @property
    def progress(self) -> Progress:
        """How far the search has come.

        The base class subtracts from `distinct` how often it has dropped a state with too many copies of a message.
        Walks drop the same state again at each visit, which would subtract too much, so here nothing is subtracted.
        """
        return replace(super().progress, distinct=len(self._seen), walks=self._walks_begun)

    def _search_beyond_roots(self) -> None:
        roots = self.evaluator.expandable(self._levels[0])
        if self._walk_count is None:
            # The budget is checked here, too, because a walk that cannot take any step never checks it.
            while not self._walk(roots) and not self._is_out_of_budget():
                pass
            return
        for _ in range(self._walk_count):
            if self._walk(roots):
                return
        self.stopped = f"the end of {self._walk_count:,} walks"

    def _walk(self, roots: list[int]) -> bool:
        """Take one walk from one of these states. Return whether the search is over."""
        self._walks_begun += 1
        candidates = roots
        steps = 0
        while candidates and steps < LONGEST_WALK and self.space.bound.goes_on_after(steps):
            state = candidates[self._random.below(len(candidates))]
            if self._enter(state, depth=steps):
                return True
            candidates = self.evaluator.expandable(self._levels[-1])
            steps += 1
        return False

    def _successors(self, states: Sequence[int]) -> list[int]:
        """Return all successors of these states, including the known ones."""
        # The inherited method leaves out what is in `_seen`, so hide the known states from it for a moment.
        all_seen = self._seen
        self._seen = set(states)
        try:
            return super()._successors(states)
        finally:
            all_seen |= self._seen
            self._seen = all_seen
