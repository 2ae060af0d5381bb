"""Makes a crowded round of a sequence diagram shorter, and says what has been left out."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence

from consensus_lab.board.stills.compared import for_all_of
from consensus_lab.board.stills.events import StillEvent, rank_of
from consensus_lab.kernel import Cast
from consensus_lab.language.sentences import tr

MOST_NOTICES = 2
"""If more nodes than this notice the same fault, they share a mark."""
MOST_NAMED = 5
"""The line for the messages that are not drawn names at most this many of their classes."""
FAULTS = ("down", "cut")


def what_is_folded(messages: Sequence[StillEvent]) -> str:
    """Count the messages that are not drawn, and name their classes. Empty if there are none."""
    names = list(dict.fromkeys(type(event.value).__name__ for event in messages))
    if len(messages) <= 1:
        return tr("1 more message: {names}", names=names[0]) if names else ""
    if len(names) > MOST_NAMED:
        return tr("{count} more messages, from {first} to {last}", count=len(messages), first=names[0], last=names[-1])
    return tr("{count} more messages: {names}", count=len(messages), names=tr(", ").join(names))


def rows_for(events: Sequence[StillEvent]) -> int:
    """About as many rows as the messages among these events take. Equal ones that share an end also share a row."""
    alike: defaultdict[tuple[str, str], list[StillEvent]] = defaultdict(list)
    for event in events:
        if event.to:
            alike[event.text, event.fate].append(event)
    rows = 0
    for messages in alike.values():
        fans = min(len({event.lane for event in messages}), len({event.to for event in messages}))
        repeats = max(Counter((event.lane, event.to) for event in messages).values())
        rows += fans * repeats
    return rows


def with_notices_joined(events: Sequence[StillEvent]) -> list[StillEvent]:
    """If many nodes notice the same fault, such as a broken link, one mark names them all."""
    joined = []
    for event in events:
        alike = [other for other in events if other.kind == "fault" and other.text == event.text]
        if len(alike) <= MOST_NOTICES:
            joined.append(event)
        elif event is alike[0]:
            joined.append(for_all_of(sorted({other.lane for other in alike}), event))
    return joined


def in_waves(events: Sequence[StillEvent]) -> list[StillEvent]:
    """Let equal messages travel together, as they do on the board, unless a fault happens between them."""
    faults = [event.step for event in events if event.kind in FAULTS]
    firsts: dict[tuple[str, str], StillEvent] = {}
    together = []
    for event in sorted(events, key=lambda event: event.last_step):
        if event.to:
            first = firsts.setdefault((event.text, event.fate), event)
            if not any(min(first.step, event.step) < fault <= event.ended for fault in faults):
                departure = max(first.ended - 1, first.step)
                event = event._replace(step=departure, ended=first.ended, has_lost_race=False)
        together.append(event)
    # Below the last arrow, what is true of several nodes comes first, because the others can only learn of it.
    last_departure = max((event.step for event in together if event.to), default=0)
    later_steps = [event.step for event in together if event.step > last_departure]
    if later_steps and not faults:
        first_step = min(later_steps)
        bands = [event for event in together if event.among and event.step > first_step]
        others = [event for event in together if event not in bands]
        together = [*(band._replace(step=first_step) for band in bands), *others]
    return sorted(together, key=rank_of)


def outlasts_a_fold(event: StillEvent, events: Sequence[StillEvent], cast: Cast) -> bool:
    """Whether an event is drawn even in a crowded round: a fault, an outcome, or a node's last decision."""
    if event.kind in FAULTS or (event.kind == "decision" and event.value is None):
        return True
    if cast.group_of(event.lane) != event.lane and not event.chips:  # It is only a step of the group's own log.
        return False
    decisions = [other for other in events if other.kind == "decision" and other.lane == event.lane]
    return event in decisions[-1:]


def is_exchange(events: list[StillEvent]) -> bool:
    """Whether several nodes broadcast to each other, as in an election, and no fault or rejection comes between."""
    if any(event.kind in FAULTS or event.fate == "refused" for event in events):
        return False
    links = {(event.lane, event.to) for event in events if event.to not in ("", event.lane)}
    talkers = {sender for sender, _ in links} & {to for _, to in links}
    has_hub = any(all(node in link for link in links) for node in talkers)
    return len(talkers) > 2 and len(links) >= 2 * len(talkers) and not has_hub
