"""Judges a history part by part, within a budget.

There are three results. A history is linearizable, and then there is an order that shows it. Or it is not linearizable.
Or that is unknown because the budget was spent, since the problem is NP-complete (Gibbons and Korach, 1997).
"""

from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from enum import Enum

from consensus_lab.check.engine.freeze import freeze
from consensus_lab.check.engine.packed_state import Numbering
from consensus_lab.check.linearizability.history import UNKNOWN, History, Moment, Operation
from consensus_lab.check.linearizability.models import EVERYTHING, Model, refuse_changing

STEPS = 5_000_000
"""The default limit for the number of steps in the search of one part."""


class HistoryRuling(Enum):
    """The result for a history, or for a part of it."""

    LINEARIZABLE = "linearizable"
    VIOLATED = "not linearizable"
    UNKNOWN = "unknown"


@dataclass(frozen=True)
class PartVerdict:
    """The result for one independent part of a history, such as the operations on one key."""

    key: Hashable
    operations: History
    ruling: HistoryRuling
    order: History = ()  # if the part is linearizable: an order that explains it
    until: Moment | None = None  # if it is not: the latest return time beyond which the search could not get
    spent: str = ""  # if the result is unknown: the budget that was spent, in words
    steps: int = 0  # if it is not linearizable: the steps that the search needed to find that out


@dataclass(frozen=True)
class HistoryVerdict:
    """The result for a whole history."""

    model: Model
    parts: tuple[PartVerdict, ...]  # those that were judged. Judging ends with the first one that is not linearizable
    operations: int  # the number of operations in the history
    steps: int  # the number of steps that the search has taken

    @property
    def ruling(self) -> HistoryRuling:
        """The worst ruling of any part."""
        rulings = {part.ruling for part in self.parts}
        if HistoryRuling.VIOLATED in rulings:
            return HistoryRuling.VIOLATED
        if HistoryRuling.UNKNOWN in rulings:
            return HistoryRuling.UNKNOWN
        return HistoryRuling.LINEARIZABLE

    @property
    def offending(self) -> PartVerdict | None:
        """The part that is not linearizable, if there is one."""
        for part in self.parts:
            if part.ruling is HistoryRuling.VIOLATED:
                return part
        return None

    def __str__(self) -> str:
        """Return the verdict as one sentence."""
        figures = f"{self.operations:,} operations on a {self.model.name}, {self.steps:,} steps"
        if self.offending:
            return f"{self.ruling.value}: {self.model.name_of(self.offending.key)} ({figures})"
        unsettled = [part for part in self.parts if part.ruling is HistoryRuling.UNKNOWN]
        if unsettled:
            names = ", ".join(self.model.name_of(part.key) for part in unsettled)
            # `spent` names the budget that ran out, such as "5,000 steps".
            return f"unknown: {names} not settled within {unsettled[0].spent} ({figures})"
        return f"{self.ruling.value} ({figures})"


def judge(
    history: Sequence[Operation],
    model: Model,
    *,
    steps: int | None = STEPS,
    seconds: float | None = None,
    clock: Callable[[], float] | None = None,
) -> HistoryVerdict:
    """Decide whether a history is linearizable. Its independent parts, such as keys, are judged one by one.

    The search may take `steps` steps for each part, and `seconds` seconds for all parts together. `clock` measures
    these seconds. Raises ValueError for an operation that the model does not have, and for seconds without a clock.
    """
    refuse_changing(model.initial, "the initial state")  # raises ValueError if the state is mutable
    for operation in history:
        model.refuse_unknown(operation)
    total_meter = Meter(steps=None, seconds=seconds, clock=clock)
    parts = parts_of(history, model)
    verdicts: list[PartVerdict] = []
    # Short parts come first, because they are judged quickly, and a violation in them is easy to read.
    for key in sorted(parts, key=lambda key: len(parts[key])):
        with total_meter.part(steps) as meter:  # a meter counts the search's steps and time against the limits
            verdict = judge_part(key, parts[key], model, meter)
        verdicts.append(verdict)
        if verdict.ruling is HistoryRuling.VIOLATED:
            break
    return HistoryVerdict(model, tuple(verdicts), len(history), total_meter.spent)


def parts_of(history: Sequence[Operation], model: Model) -> dict[Hashable, History]:
    """Split a history into its independent parts, each in the order of the calls.

    If any operation touches the whole object, there is only one part.
    """
    in_call_order = tuple(sorted(history, key=lambda operation: operation.called))
    parts: dict[Hashable, list[Operation]] = {}
    for operation in in_call_order:
        parts.setdefault(model.part(operation), []).append(operation)
    touches_whole_object = EVERYTHING in parts
    if touches_whole_object:
        return {EVERYTHING: in_call_order}
    return {key: tuple(operations) for key, operations in parts.items()}


def judge_part(key: Hashable, operations: History, model: Model, meter: Meter) -> PartVerdict:
    """Search for a valid order of the operations of one independent part, within the budget of `meter`."""
    search = Linearization(operations, model, meter)
    try:
        has_order = search.run()
    except BudgetSpent as error:
        return PartVerdict(key, operations, HistoryRuling.UNKNOWN, spent=str(error))
    if has_order:
        return PartVerdict(key, operations, HistoryRuling.LINEARIZABLE, search.order)
    # `until` is the time up to which the search has come. A report looks for the violation from there on.
    return PartVerdict(key, operations, HistoryRuling.VIOLATED, until=search.latest_deadline, steps=meter.spent)


# -- the budget --------------------------------------------------------------------------------------------------------

CLOCK_INTERVAL = 1024
"""How many steps pass between two looks at the clock."""


class BudgetSpent(Exception):
    """The budget is spent. The message names it, such as "5,000 steps", to complete a sentence."""


@dataclass
class Meter:
    """Counts steps and time against a budget. `clock` is passed in, because this package reads no clock itself."""

    steps: int | None = None  # the limit, or None
    seconds: float | None = None  # the limit, or None
    clock: Callable[[], float] | None = None
    spent: int = 0  # steps so far
    deadline: float = field(init=False, default=0.0)  # the time on `clock` at which the seconds are over

    def __post_init__(self) -> None:
        if self.seconds is not None:
            if self.clock is None:
                raise ValueError("a limit in seconds needs a clock to read them from")
            self.deadline = self.clock() + self.seconds

    def tick(self) -> None:
        """Count one step. Raises BudgetSpent."""
        self.spent += 1
        if self.steps is not None and self.spent > self.steps:
            raise BudgetSpent(f"{self.steps:,} steps")
        if self.spent % CLOCK_INTERVAL == 0 and self.is_late:
            raise BudgetSpent(f"{self.seconds:g} seconds")

    @property
    def is_late(self) -> bool:
        """Whether the time is over."""
        return self.clock is not None and self.seconds is not None and self.clock() >= self.deadline

    @property
    def is_spent(self) -> bool:
        """Whether the time is over, or no step is left."""
        return self.is_late or (self.steps is not None and self.spent >= self.steps)

    @contextmanager
    def part(self, steps: int | None) -> Iterator[Meter]:
        """Give a ``with`` block its own meter for at most this many of the remaining steps, with the same deadline.

        The steps that the block takes are added to this meter afterwards.
        """
        limit = steps
        if self.steps is not None:
            steps_left = max(0, self.steps - self.spent)
            limit = steps_left if steps is None else min(steps, steps_left)
        meter = Meter(limit, self.seconds, self.clock)
        meter.deadline = self.deadline
        try:
            yield meter
        finally:
            self.spent += meter.spent


# -- the search --------------------------------------------------------------------------------------------------------
# This is the search of Wing and Gong (JPDC 1993) with the cache of Lowe (CCPE 2017), for one part of a history.
#
# It chooses the operations one by one. The next one must have been called before any operation that is left has
# returned, and the object must give the answer that the client got. If no operation fits, the search backtracks. The
# cache has each set of chosen operations with the state of the object, so that each such pair is tried only once.
#
# An operation that returned is *required*. One that never returned is *optional*, because it may never have taken
# effect. Four shortcuts save time and miss nothing:
# - An operation that only reads, and gives its answer now, is chosen at once.
# - An optional operation is chosen only if nothing else helps.
# - Of several equal optional operations, the earliest is chosen first.
# - A set with fewer optional operations is at least as good as one with more, if the rest is equal.


class Linearization:
    """Searches for an order of all required operations, and of as many optional ones as necessary.

    An operation is given by its index in the order of calls, and a set of operations by an integer with a bit for each.
    A state of the object is given by its number. If one operation is called at the very moment at which another
    returns, the two are concurrent. The methods form the inner loop, and are written for speed.
    """

    def __init__(self, operations: Sequence[Operation], model: Model, meter: Meter) -> None:
        self.operations = sorted(operations, key=lambda operation: operation.called)
        self.model = model
        self.meter = meter
        self.latest_deadline: Moment | None = None  # the latest return time beyond which the search could not get
        self._prepare_operations()

        self._states: list[Hashable] = [model.initial]  # by number
        self._state_numbers: dict[Hashable, int] = {freeze(model.initial): 0}
        # A cache of the model: (state, call number) -> (next state, answer), or None if the call is impossible there.
        self._effects: dict[tuple[int, int], tuple[int, Hashable] | None] = {}

        # Where the search is now:
        self._state = 0  # the number of the object's state
        self._chosen = 0  # a bit for each operation that is in the order already
        self._trail: list[tuple[int, int]] = []  # the chosen operations in order, each with the state before it
        # This has a 1 for each *required* operation, which is one that returned, until it is chosen. `bytearray.find`
        # scans it quickly. An operation that never returned is *optional*, because it may not have taken effect.
        self._pending = bytearray(operation.returned is not None for operation in self.operations)
        # The positions that the search has visited (Lowe's cache). It maps (chosen required operations, state) to the
        # sets of optional operations with which the search has been there.
        self._visited = {(0, 0): [0]}  # at first only the start: nothing is chosen, and the state is number 0

    def _prepare_operations(self) -> None:
        """Compute all that the search needs to know about each operation. `freeze` makes a value hashable."""
        self._answers: list[Hashable] = []  # frozen, or UNKNOWN
        self._call_numbers: list[int] = []  # equal for equal calls of the same client
        self._return_moments: dict[int, Moment] = {}  # of the required operations
        # Maps each operation that never returned to the previous equal one that never returned, or to None.
        self._optional: dict[int, int | None] = {}
        call_numbers = Numbering[Hashable]()  # gives each new key the next number
        latest_optional: dict[int, int] = {}  # by the number of the call
        for index, operation in enumerate(self.operations):
            self._answers.append(UNKNOWN if operation.answer is UNKNOWN else freeze(operation.answer))
            call_number = call_numbers[operation.verb, operation.client, freeze(operation.arguments)]
            self._call_numbers.append(call_number)
            if operation.returned is None:
                self._optional[index] = latest_optional.get(call_number)
                latest_optional[call_number] = index
            else:
                self._return_moments[index] = operation.returned
        self._required = sum(1 << index for index in self._return_moments)  # a bit for each operation that returned
        self._read_only = {index for index in self._return_moments if self.model.observes(self.operations[index])}

    def run(self) -> bool:
        """Return whether there is an order. If so, it is in `order`. Raises BudgetSpent."""
        for _ in self.final_states():
            return True
        return False

    @property
    def order(self) -> History:
        """The operations that are chosen now."""
        return tuple(self.operations[index] for index, _ in self._trail)

    def final_states(self) -> Iterator[Hashable]:
        """Find every complete order, except for equivalent ones, and yield the object's state after each.

        While the caller has a state, `order` is the order that leads to it. Raises BudgetSpent.
        """
        stack = [self._candidates()]  # for each depth of the search, the operations that are still to be tried
        while stack:
            chosen: int | None = None
            # `_pending` has a 1 for each operation that has returned, but is not in the order yet.
            is_complete = self._pending.rfind(1) < 0
            if is_complete:
                yield self._states[self._state]
            else:
                for candidate in stack[-1]:
                    if self._try_to_choose(candidate):
                        chosen = candidate
                        break

            if chosen is None:  # backtrack
                stack.pop()
                if stack:
                    self._undo_last_choice()
            else:
                if chosen in self._read_only:
                    # A read changes nothing, so choosing it now rules out no later choice. Skip the alternatives.
                    stack[-1] = iter(())
                stack.append(self._candidates())

    def _candidates(self) -> Iterator[int]:
        """Yield the operations that may come next: first those that returned, and then those that never did.

        A *pending* operation has returned, but is not in the order yet. The *deadline* is the earliest return time of a
        pending operation. An operation that was called after the deadline cannot come next, because the pending one
        must precede it.
        """
        index = self._pending.find(1)  # the pending operation that was called first
        deadline = self._return_moments[index]
        while index >= 0 and self.operations[index].called <= deadline:
            yield index
            deadline = min(deadline, self._return_moments[index])
            index = self._pending.find(1, index + 1)

        # Remember how far the search has come. If it fails, the report looks for the violation from that time on.
        if self.latest_deadline is None or deadline > self.latest_deadline:
            self.latest_deadline = deadline

        # Equal operations that never returned are interchangeable. So one is tried only if the one before it is chosen.
        for index, equal_earlier in self._optional.items():
            if self.operations[index].called > deadline:
                return
            is_chosen = (self._chosen >> index) & 1  # `_chosen` has a bit for each operation that is in the order
            if is_chosen:
                continue
            is_its_turn = equal_earlier is None or (self._chosen >> equal_earlier) & 1
            if is_its_turn:
                yield index

    def _try_to_choose(self, index: int) -> bool:
        """Append this operation to the order, if the model gives the recorded answer. Return whether it was appended.

        It is not appended either if the search has already been in the position to which it leads.
        """
        self.meter.tick()  # counts a step, and raises BudgetSpent if none is left
        effect = self._effect(index, self._state)
        if effect is None:
            return False
        next_state, answer = effect
        recorded_answer = self._answers[index]
        if recorded_answer is not UNKNOWN and recorded_answer != answer:
            return False

        # These are bit sets of operations. The required ones have returned, and the optional ones never did.
        chosen = self._chosen | (1 << index)
        chosen_optional = chosen & ~self._required
        earlier_visits = self._visited.setdefault((chosen & self._required, next_state), [])
        for earlier_optional in earlier_visits:
            is_subset = (earlier_optional & chosen_optional) == earlier_optional
            if is_subset:
                return False  # the earlier visit had at least the same optional operations left to choose from
        earlier_visits.append(chosen_optional)

        self._trail.append((index, self._state))
        self._chosen = chosen
        self._state = next_state
        self._pending[index] = 0
        return True

    def _undo_last_choice(self) -> None:
        index, state_before = self._trail.pop()
        self._state = state_before
        self._chosen ^= 1 << index  # clears the operation's bit
        has_returned = index in self._return_moments
        if has_returned:
            self._pending[index] = 1

    @property
    def last_change(self) -> int:
        """The position in `order` of the last operation that changed the object, or 0 if none did."""
        for position in reversed(range(len(self._trail))):
            _, state_before = self._trail[position]
            if state_before != self._state:  # all later operations have left the state as it is now
                return position
        return 0

    def _effect(self, index: int, state: int) -> tuple[int, Hashable] | None:
        """Apply an operation to the state with this number. Return the next state's number and the hashable answer.

        Return None if the operation is impossible in that state. The results are cached.
        """
        key = (state, self._call_numbers[index])
        if key not in self._effects:
            effect = self.model.apply(self._states[state], self.operations[index])  # the next state, and the answer
            if effect:
                next_state = self._number_of_state(effect[0])
                frozen_answer = freeze(effect[1])
                self._effects[key] = (next_state, frozen_answer)
            else:
                self._effects[key] = effect
        return self._effects[key]

    def _number_of_state(self, state: Hashable) -> int:
        """Return the number of a state of the object. A state that is new gets the next free number."""
        next_number = len(self._states)
        number = self._state_numbers.setdefault(freeze(state), next_number)
        if number == next_number:
            self._states.append(state)
        return number
