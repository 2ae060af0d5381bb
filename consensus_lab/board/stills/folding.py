"""Makes a crowded round of a sequence diagram shorter, and says what has been left out."""

from collections import Counter, defaultdict
from collections.abc import Collection, Sequence

from consensus_lab.board.overlap import terms_of
from consensus_lab.board.stills.compared import for_all_of
from consensus_lab.board.stills.events import ARRIVES, StillEvent, rank_of
from consensus_lab.kernel import Address, Cast
from consensus_lab.language.sentences import tr

MOST_NOTICES = 2
"""If more nodes than this notice the same fault, they share a mark."""
MOST_NAMED = 5
"""The line for the messages that are not drawn names at most this many of their classes."""
MOST_SENDERS = 4
"""It names their senders only if there are at most so many."""
MOST_CAUSES = 4
"""The current round adds at most this many rows that explain how its outcomes have come about."""
FAULTS = ("down", "cut")


def what_is_folded(messages: Sequence[StillEvent]) -> str:
    """Count the messages that are not drawn, and name their senders and classes. Empty unless there are several.

    They may be spread over the whole round, so the line must not read like an event that happens in its place.
    """
    if len(messages) < 2:
        return ""
    classes = list(dict.fromkeys(type(event.value).__name__ for event in messages))
    names = tr(", ").join(classes if len(classes) <= MOST_NAMED else [*classes[: MOST_NAMED - 2], "…"])
    senders = sorted({event.lane for event in messages})
    who = " ".join(senders)
    if len(senders) > MOST_SENDERS:
        return tr("Not drawn: {count} messages ({names})", count=len(messages), names=names)
    return tr("Not drawn: {count} messages from {who} ({names})", count=len(messages), who=who, names=names)


def idle_timeouts(all_events: Sequence[StillEvent], shown: Sequence[StillEvent]) -> list[StillEvent]:
    """The timeouts that only send details, such as another attempt to connect. They explain no `shown` event."""
    sending_steps = {event.step for event in all_events if event.to}
    telling_steps = {event.step for event in shown if event.to or event.kind == "decision"}
    return [event for event in shown if event.kind == "timeout" and event.step in sending_steps - telling_steps]


def with_causes(
    kept: Sequence[StillEvent], events: Sequence[StillEvent], named: Collection[Address]
) -> list[StillEvent]:
    """Add to the `kept` events of a round the messages and timeouts that have led to them, as far as there is room.

    The caption is about what the `named` nodes do, so we explain only that, unless they do nothing.
    """
    effects = [event for event in kept if event.kind in ("decision", "message") and event.lane]
    effects = [event for event in effects if event.lane in named] or effects
    chosen = list(kept)
    room = MOST_CAUSES
    for outcome in sorted(effects, key=lambda event: (event.kind != "decision", -event.step)):
        effect = outcome
        cause = _cause_of(effect, events)
        while cause and room:
            if cause not in chosen:
                chosen += _with_its_copies(cause, effect, events, chosen)
                room -= 1
            # A timeout begins a chain. But a node that decides at a timeout goes by what it has heard until then.
            is_first_cause = cause.kind == "timeout" and effect.kind != "decision"
            effect, cause = cause, None if is_first_cause else _cause_of(cause, events)
    for column in kept:
        if column.name == "column":
            chosen += [event for event in events if _fills_column(event, column)]
    return [event for event in events if event in chosen]


def _fills_column(message: StillEvent, column: StillEvent) -> bool:
    """Whether a message has brought a column's value and number to one of its nodes, as for "blue chosen (3.p2)".

    Such a mark waits for the disks, and without these arrows it would seem to follow from a later message.
    """
    has_arrived = message.to in column.among and message.fate == "arrived" and message.ended <= column.step
    return has_arrived and len(terms_of(message.text) & terms_of(column.text)) > 1


def _cause_of(effect: StillEvent, events: Sequence[StillEvent]) -> StillEvent | None:
    """The last thing that has happened to a node before it has sent a message, decided or timed out."""
    earlier = [event for event in events if event != effect and event.last_step <= effect.step]
    arrivals = [event for event in earlier if event.to == effect.lane and event.fate in ARRIVES]
    timeouts = [event for event in earlier if event.kind == "timeout" and event.lane == effect.lane]
    return max([*arrivals, *timeouts], key=lambda event: event.last_step, default=None)


def _with_its_copies(
    cause: StillEvent, effect: StillEvent, events: Sequence[StillEvent], drawn: Sequence[StillEvent]
) -> list[StillEvent]:
    """A broadcast has all of its recipients, and a quorum all of its answers. One copy on each link is enough.

    An answer that comes after the effect can't stand for an earlier one, or the effect would seem to lack its quorum.
    """
    if not cause.to:
        return [cause]
    alike = [event for event in events if event.to and event.text == cause.text]
    in_time = [event for event in alike if event.to != cause.to or event.last_step <= effect.step]
    links_in_time = {(event.lane, event.to) for event in in_time}
    alike = [event for event in alike if event in in_time or (event.lane, event.to) not in links_in_time]
    copies = {(event.lane, event.to): event for event in alike if event.lane == cause.lane or event.to == cause.to}
    drawn_links = {(event.lane, event.to) for event in alike if event == cause or event in drawn}
    return [cause, *(event for link, event in copies.items() if link not in drawn_links)]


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
    """Let equal messages travel together, as they do on the board, unless a fault or a cause stands between them."""
    faults = [event.step for event in events if event.kind in FAULTS]
    firsts: dict[tuple[str, str], StillEvent] = {}
    together: list[StillEvent] = []
    for event in sorted(events, key=lambda event: event.last_step):
        if event.to and event.sent_in is None:
            first = firsts.setdefault((event.text, event.fate), event)
            if _last_news_of_sender(event, together) >= first.ended:  # It begins a wave of its own.
                first = firsts[event.text, event.fate] = event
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


def _last_news_of_sender(message: StillEvent, earlier: Sequence[StillEvent]) -> int:
    """The last step before a message has left in which its sender has a mark, or has received something."""
    own = [event for event in earlier if (event.to or event.lane) == message.lane and event.fate in ARRIVES]
    return max((event.last_step for event in own if event.last_step <= message.step), default=0)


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
