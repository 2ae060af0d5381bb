"""Arranges the events of a sequence diagram in rows, for a medium in which an arrow has no slope.

One event is one row, and a message stands where it ends. Equal events share a row, unless a cause stands between them.
"""

from collections.abc import Collection, Iterable, Sequence

from consensus_lab.board.stills.events import ARRIVES, RESULT, StillEvent
from consensus_lab.kernel import CLIENT, Address

FAULTS = ("down", "cut", "fault")
ARRIVAL, LAST_WORDS, MARK, LOSS = range(4)
"""The order within one step. A message that goes down with its sender needs a living lane, so it precedes the crash."""


def with_client_lane(events: Iterable[StillEvent], callers: Collection[Address]) -> list[StillEvent]:
    """Turn requests and answers into arrows from and to the lane that all clients share.

    At the nodes in `callers`, which are clients themselves, they are calls within one program, and remain marks.
    """
    converted = []
    for event in events:
        if event.kind == "request" and event.lane not in callers:
            event = event._replace(lane=CLIENT, to=event.lane, ended=event.step)
        elif event.kind == "answer" and event.lane not in callers:
            event = event._replace(to=CLIENT, ended=event.step)
        converted.append(event)
    return converted


def rows_of(events: Sequence[StillEvent], *, in_any_order: bool = False) -> list[list[StillEvent]]:
    """The rows for these events, from the top down. With `in_any_order`, equal messages always share a row."""
    faults = [event for event in events if event.kind in FAULTS and event.on]
    rows: list[list[StillEvent]] = []
    for event in sorted(events, key=lambda event: _moment_of(event, faults)):
        row = _row_to_join(event, rows, in_any_order)
        if row is None:
            rows.append([event])
        else:
            row.append(event)

    joined: list[list[StillEvent]] = []  # Several senders with the same recipients share a row, too.
    for row in rows:
        if joined and _are_equal(row[0], joined[-1][0]) and _is_from_each_to_each([*joined[-1], *row]):
            joined[-1] += row
        else:
            joined.append(row)
    return joined


def with_repeats_joined(rows: Sequence[list[StillEvent]]) -> list[list[StillEvent]]:
    """Add each row that only repeats an earlier one to that row, unless something new has caused the repetition."""
    joined: list[list[StillEvent]] = []
    for place, row in enumerate(rows):
        original = _original_of(row, joined, later=rows[place + 1 :])
        if original is None:
            joined.append(list(row))
        else:
            original += row
    return joined


def _original_of(
    row: Sequence[StillEvent], earlier: Sequence[list[StillEvent]], later: Sequence[list[StillEvent]]
) -> list[StillEvent] | None:
    actors = {event.lane for event in row}
    for other in reversed(earlier):
        if _repeats(row, other):
            return other
        if other[0].name == RESULT:  # It only retells the round, and causes nothing.
            continue
        reached = {node for event in other if event.fate in ARRIVES for node in event.among or [event.to or event.lane]}
        is_part_of_cycle = _has_repeats(other) or any(_repeats(each, other) for each in later)
        if other[0].kind in FAULTS or (reached & actors and not is_part_of_cycle):
            break
    return None


def _repeats(row: Sequence[StillEvent], other: Sequence[StillEvent]) -> bool:
    """Whether a row has only messages or timeouts that the other has, too."""
    if row[0].kind not in ("message", "timeout") or not _are_equal(row[0], other[0]):
        return False
    return _links_of(row) <= _links_of(other)


def _has_repeats(row: Sequence[StillEvent]) -> bool:
    return len(_links_of(row)) < len(row)


def _links_of(row: Sequence[StillEvent]) -> set[tuple[Address, Address]]:
    return {(event.lane, event.to) for event in row}


def is_crash(event: StillEvent) -> bool:
    return event.kind == "down" and event.on and event.name != "paused"


def _moment_of(event: StillEvent, faults: Sequence[StillEvent]) -> tuple[int, int]:
    """The step at which an event stands, and its place within that step."""
    if not event.to or event.kind == "answer":
        return event.step, MARK
    if event.fate in ARRIVES:
        return event.ended, ARRIVAL
    if event.sent_in is not None:  # The mark for its loss has no tail.
        return event.ended, LOSS
    meanwhile = [fault for fault in faults if event.step < fault.step <= event.ended]
    crash = next((fault for fault in meanwhile if is_crash(fault) and fault.lane == event.lane), None)
    if crash is None or any(_destroys(fault, event) for fault in meanwhile if fault.step > crash.step):
        return event.ended, LOSS
    return crash.step, LAST_WORDS


def _destroys(fault: StillEvent, message: StillEvent) -> bool:
    """Whether a fault has cut the link of a lost message, or has struck its receiver."""
    return message.fate == "lost" and (fault.lane == message.to or (message.lane, message.to) in fault.cuts)


def _row_to_join(event: StillEvent, rows: Sequence[list[StillEvent]], in_any_order: bool) -> list[StillEvent] | None:
    for row in reversed(rows):
        if _can_join(event, row):
            return row
        if not (in_any_order and event.to) and any(_must_stay_below(event, other) for other in row):
            break
    return None


def _are_equal(one: StillEvent, other: StillEvent) -> bool:
    def words_of(event: StillEvent) -> tuple[object, ...]:
        course = (event.fate, event.has_lost_race, event.sent_in, event.is_delayed, event.is_unseen)
        return event.kind, event.text, event.name, event.on, course

    return words_of(one) == words_of(other)


def _can_join(event: StillEvent, row: Sequence[StillEvent]) -> bool:
    """The arrows of a row have one sender or one receiver. Requests and answers may belong to different clients."""
    if event.kind in ("request", "answer") or not _are_equal(event, row[0]):
        return False
    is_repetition = any((other.lane, other.to) == (event.lane, event.to) for other in row)
    has_hub = all(other.lane == event.lane for other in row) or all(other.to == event.to for other in row)
    return has_hub and not is_repetition


def _is_from_each_to_each(row: Sequence[StillEvent]) -> bool:
    senders = {event.lane for event in row}
    receivers = {event.to for event in row}
    is_complete = len(row) == len(_links_of(row)) == len(senders) * len(receivers)
    return row[0].kind == "message" and is_complete and senders.isdisjoint(receivers)


def _must_stay_below(event: StillEvent, other: StillEvent) -> bool:
    """Whether an event would seem to come before its cause, if it moved above this earlier one."""
    if other.kind == "cut":
        return True
    if other.kind in FAULTS and (event.kind == "timeout" or event.fate == "lost"):  # No arrow joins these two.
        return True
    if event.kind == "down" and other.lane == event.lane:
        return True
    affected = set(other.among or [other.to or other.lane]) if other.fate in ARRIVES else set()
    has_caused_sending = event.lane in affected and other.last_step <= event.step
    return (event.to or event.lane) in affected or has_caused_sending
