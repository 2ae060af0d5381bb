"""Finds a small *window* of a history that cannot be explained, so that a person can see why.

Nothing may be removed that could be the reason: without a write, every read of its value would look wrong. So the
history is shortened in four safe ways:

- It ends at the moment when it became impossible. Later calls are removed, and later returns have not happened.
- It begins at a late moment at which the object can have been in only a few states, whatever happened before.
- An operation that only reads is removed if the rest still has no order.
- Any other operation is set *free* if the rest still has no order. A free operation may take effect at any moment, or
  never, and with any answer.

The operations that are left have no order, whatever the free ones did.
"""

from bisect import bisect_left
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass, replace

from consensus_lab.check.delta_debugging import halving, try_without_each
from consensus_lab.check.linearizability.history import History, Moment, Operation
from consensus_lab.check.linearizability.judge import BudgetSpent, Linearization, Meter, PartVerdict
from consensus_lab.check.linearizability.models import Model

STEPS_PER_ATTEMPT = 20_000
"""The steps that one search for a valid order may take. If they do not show that an operation can go, it stays."""
TOTAL_STEPS = 2_000_000
"""The limit for all attempts to move the beginning, and again for all attempts to leave operations out."""
LONG_HISTORY = 200
"""If a history has more operations, only some return times are tried as the beginning of its window."""
MOST_STATES = 4
"""A window may begin with at most this many possible states of the object, because a reader must remember them."""
MOST_EARLIER_READS = 2
"""How many operations from before the window are shown, besides the last one that changed the object."""
COST_OF_A_STATE = 3
"""One possible state at the beginning of a window is as hard to read as this many operations."""


@dataclass(frozen=True)
class Window:
    """A small excerpt of a history whose operations have no valid order, which shows why it is not linearizable.

    Each of the operations is needed for that, as far as the budget could tell.
    """

    model: Model
    key: Hashable  # the part of the object that the operations touch
    operations: History
    states: tuple[Hashable, ...]  # all states that this part can have had when the window begins
    free: History = ()  # operations for which it does not matter when, or whether, they took effect
    since: Moment | None = None  # when the window begins; None at the beginning of the history
    before: History = ()  # for context: the last write before the window, and a few reads after that write

    @property
    def cost_to_read(self) -> int:
        """How much a reader must remember to understand this window."""
        return len(self.operations) + COST_OF_A_STATE * len(self.states)

    def has_no_order(self, meter: Meter) -> bool:
        """Return whether the operations have no valid order, in whichever of the possible `states` the object begins.

        Also return False if the budget of `meter` is too small to tell.
        """
        try:
            for state in self.states:
                with meter.part(STEPS_PER_ATTEMPT) as attempt:
                    if meter.is_spent or self.search(state, attempt).run():
                        return False
        except BudgetSpent:
            return False
        return True

    def search(self, state: Hashable, meter: Meter) -> Linearization:
        """Return the search for an order of the window's operations that begins in this state."""
        return Linearization((*self.operations, *self.free), replace(self.model, initial=state), meter)


def minimise(part: PartVerdict, model: Model, meter: Meter | None = None) -> Window:
    """Return a small window of a part that is not linearizable.

    `meter` limits the work. When it is spent, the operations that were not examined yet stay in the window.
    """
    meter = meter or Meter()
    operations = cut_off(part.operations, impossible_from(part, model, meter))
    window = Window(model, part.key, operations, states=(model.initial,))
    steps_per_search = _steps_from_the_start(part)
    with meter.part(max(TOTAL_STEPS, 3 * steps_per_search)) as budget:
        window = with_later_beginning(window, budget, steps_per_search)
    with meter.part(TOTAL_STEPS) as budget:
        return _with_fewer_operations(window, budget)


def _steps_from_the_start(part: PartVerdict) -> int:
    """Return the limit for a search that begins where the history does, and so repeats most of the judge's work."""
    return STEPS_PER_ATTEMPT + 2 * part.steps


# -- where the window ends ---------------------------------------------------------------------------------------------


def impossible_from(part: PartVerdict, model: Model, meter: Meter | None = None) -> Moment:
    """Return the earliest return time at which the history up to that time is known not to be linearizable.

    `part.until` is the time at which the search got stuck, which may be too early. Suppose that a counter is 0, and two
    overlapping calls add(10) and add(100) both answer 110. The search knows both answers, so it gets stuck at the
    first. But that answer alone is possible, if the other call came first. Only the second answer is not.
    """
    until = part.until
    assert until is not None, "only what is not linearizable has a window"
    budget = meter or Meter()

    def is_known_to_have_no_order(moment: Moment) -> bool:
        try:
            with budget.part(_steps_from_the_start(part)) as attempt:
                return not Linearization(cut_off(part.operations, moment), model, attempt).run()
        except BudgetSpent:
            return False

    # The search has used only the operations that were called by then. Once these have returned, it fails again.
    last_return = _return_moments([operation for operation in part.operations if operation.called <= until])[-1]
    earlier_returns = [moment for moment in _return_moments(part.operations) if until <= moment < last_return]
    # A history without an order never gets one again, so we can bisect.
    index = bisect_left(earlier_returns, True, key=is_known_to_have_no_order)
    return earlier_returns[index] if index < len(earlier_returns) else last_return


def _return_moments(operations: Sequence[Operation]) -> list[Moment]:
    """Return each moment at which one of these operations returned, the earliest first."""
    return sorted({operation.returned for operation in operations if operation.returned is not None})


def _has_returned_by(operation: Operation, moment: Moment) -> bool:
    return operation.returned is not None and operation.returned <= moment


def cut_off(operations: Sequence[Operation], moment: Moment) -> History:
    """Return the history up to this moment: without later calls, and as if later returns had not happened."""
    history = []
    for operation in operations:
        if operation.called > moment:
            continue
        if _has_returned_by(operation, moment):
            history.append(operation)
        else:
            history.append(operation.unanswered())
    return tuple(history)


# -- where the window begins -------------------------------------------------------------------------------------------


def with_later_beginning(whole: Window, meter: Meter, steps_per_search: int) -> Window:
    """Cut off the beginning of a window, so that a reader has less to read.

    Return times are tried as the new beginning, the latest first. The operations before it are replaced by the states
    to which they can have led. The result is the window that is easiest to read and still has no valid order.
    """
    best = whole
    for moment in _beginnings(whole.operations):
        operations = since_moment(whole.operations, moment)
        lowest_cost = len(operations) + COST_OF_A_STATE
        if lowest_cost >= best.cost_to_read or meter.is_spent:
            break  # An earlier beginning has even more operations.
        with meter.part(steps_per_search) as attempt:
            states, preceding_operations = states_at(moment, whole, attempt)
        if not states:  # there are too many, or the budget was too small to find them
            continue
        candidate = replace(whole, operations=operations, states=states, since=moment)
        if candidate.cost_to_read < best.cost_to_read and candidate.has_no_order(meter):
            best = replace(candidate, before=preceding_operations)
            if len(whole.operations) > LONG_HISTORY:
                break  # Each further attempt would take as long as the verdict did.
    return best


def _beginnings(operations: Sequence[Operation]) -> Iterator[Moment]:
    """Yield return times before the last one, the latest first. In a long history they get ever farther apart."""
    moments = _return_moments(operations)[:-1]
    is_long = len(operations) > LONG_HISTORY
    distance = 1  # from the end
    while distance <= len(moments):
        yield moments[-distance]
        distance += max(1, distance // 2) if is_long else 1


def states_at(moment: Moment, whole: Window, meter: Meter) -> tuple[tuple[Hashable, ...], History]:
    """Return all states that the object can have had at this moment, and a few operations to show as context.

    These operations are the last write and the last reads after it, taken from one valid order up to the moment. Both
    results are empty if there are more than a few states, or if finding them takes too long.
    """
    states: dict[Hashable, None] = {}  # a set that keeps its order
    since_last_change: History = ()
    try:
        search = Linearization(cut_off(whole.operations, moment), whole.model, meter)
        for state in search.final_states():
            if not since_last_change:
                # In the first valid order that is found, take the last write and the reads after it.
                since_last_change = search.order[search.last_change :]
            states[state] = None
            if len(states) > MOST_STATES:  # too many for a reader, so return no states and no context
                return (), ()
    except BudgetSpent:  # some states may be missing, so those that were found are of no use
        return (), ()
    last_change = since_last_change[:1]
    later_reads = since_last_change[1:]
    return tuple(states), last_change + later_reads[-MOST_EARLIER_READS:]


def since_moment(operations: Sequence[Operation], moment: Moment) -> History:
    """Return the history after this moment.

    An operation that is under way at the moment may have taken effect already, or may do so later. So it is kept as one
    that never returned, which may take effect at any time or not at all.
    """
    under_way = []
    later = []
    for operation in operations:
        if operation.called > moment:
            later.append(operation)
        elif not _has_returned_by(operation, moment):
            under_way.append(_set_free(operation, since=moment))
    return (*under_way, *later)


# -- which operations are needed ---------------------------------------------------------------------------------------


def _set_free(operation: Operation, since: Moment) -> Operation:
    """Return the operation as one that may take effect at any moment from `since` on, or never."""
    return replace(operation.unanswered(), called=since)


def _with_fewer_operations(window: Window, meter: Meter) -> Window:
    """Remove operations from the window for as long as the rest still has no valid order.

    A read is simply dropped. A write might explain another answer, so it is set *free* instead: it may take effect at
    any moment, or never.
    """
    first_call = min(operation.called for operation in window.operations)
    only_reads = window.model.observes

    # An operation that never returned is free already. If it only reads, it explains nothing, and is dropped.
    returned = [operation for operation in window.operations if operation.returned is not None]
    unanswered = [operation for operation in window.operations if operation.returned is None]
    free = [operation for operation in unanswered if not only_reads(operation)]
    window = replace(window, operations=tuple(returned), free=tuple(free))

    def try_to_leave_out(chunk: Sequence[Operation]) -> bool:
        nonlocal window
        if meter.is_spent:
            return False
        left_out = {id(operation) for operation in chunk}  # An operation's arguments may not be hashable.
        remaining = tuple(operation for operation in window.operations if id(operation) not in left_out)
        freed = tuple(_set_free(operation, since=first_call) for operation in chunk if not only_reads(operation))
        smaller = replace(window, operations=remaining, free=window.free + freed)
        if not remaining or not smaller.has_no_order(meter):
            return False
        window = smaller
        return True

    # Try to leave out large chunks first: half of the operations, then a quarter, and so on.
    for size in halving(lambda: len(window.operations)):
        try_without_each(window.operations, try_to_leave_out, size)
    # When one operation is gone, others may become unnecessary. So try single ones until none can go.
    has_shrunk = True
    while has_shrunk:
        has_shrunk = try_without_each(window.operations, try_to_leave_out)
    return window
