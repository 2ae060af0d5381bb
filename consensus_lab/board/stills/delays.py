"""Draws each message of a growing still where it was sent.

An arrow has no slope, so it seems to leave at the moment at which it ends. That is close enough for a message that ends
promptly. But a late one would show a participant that votes yes after it has aborted, for example. So a *delayed*
message has two rows: a hollow arrow for its *departure*, and a mark on its receiver's lane for its end.
"""

from collections.abc import Mapping, Sequence

from consensus_lab.board.stills.event_rows import is_crash
from consensus_lab.board.stills.events import ARRIVES, StillEvent
from consensus_lab.board.stills.outcomes import is_blocking
from consensus_lab.kernel import Decide, Send
from consensus_lab.sim import Sync, WorldStep

NEWS = ("decision", "timeout", "down")
"""The kinds of marks below which a node's older message would seem to be a new act."""


def with_held_messages_backdated(events: Sequence[StillEvent], steps: Mapping[int, WorldStep]) -> list[StillEvent]:
    """Date a message back to its rule, if it has waited for the disk together with a later decision of its sender.

    One write releases both, and the message would seem to follow from that decision. `steps` are those of the round.
    """
    dated = []
    for event in events:
        is_released = event.kind == "message" and event.step in steps and isinstance(steps[event.step].choice, Sync)
        if is_released:
            earlier = [number for number in steps if number < event.step and steps[number].choice.actor == event.lane]
            sending = [number for number in earlier if _asks_to_send(steps[number], event)]
            deciding = [number for number in earlier if _asks_to_decide(steps[number])]
            if sending and deciding and max(sending) < max(deciding):
                event = event._replace(step=max(sending))
        dated.append(event)
    return dated


def _asks_to_decide(step: WorldStep) -> bool:
    return any(isinstance(effect, Decide) for effect in step.asked)


def _asks_to_send(step: WorldStep, message: StillEvent) -> bool:
    sends = [effect for effect in step.asked if isinstance(effect, Send)]
    return any(send.to == message.to and send.message == message.value for send in sends)


def with_delays(
    events: Sequence[StillEvent], previous: Sequence[StillEvent], round_of: Mapping[int, int]
) -> list[StillEvent]:
    """The events of a round, in which each delayed message has a `sent_in`. `previous` has those of the round before.

    A message is delayed if a whole round passes before it ends, or if its sender has news in the meantime.
    """
    news = [event for event in (*previous, *events) if event.kind in NEWS and not event.routine]
    dated = []
    for event in events:
        if event.kind == "message" and event.serial:  # Without one, it has no known time in the network.
            sent_in = round_of[event.step]
            is_late = round_of[event.ended] > sent_in + 1
            if is_late or any(_comes_between(mark, event, round_of) for mark in news):
                event = event._replace(sent_in=sent_in)
        dated.append(event)
    return dated


def _comes_between(mark: StillEvent, message: StillEvent, round_of: Mapping[int, int]) -> bool:
    """Whether a mark on the sender's lane separates the departure of a message from its end."""
    if mark.lane != message.lane:
        return False
    is_in_last_round = round_of[mark.step] == round_of[message.ended]
    if is_blocking(mark):  # It stands at the bottom of its round.
        return not is_in_last_round and round_of[mark.step] >= round_of[message.step]
    if not message.step < mark.step <= message.ended:
        return False
    if is_crash(mark) and message.fate == "lost":  # The arrow of a message that goes down with it stands above it.
        return not is_in_last_round
    if mark.kind == "decision" and message.to == message.lane:  # It may be this very message that decides.
        return mark.step < message.ended
    return True


def departure_of(message: StillEvent) -> StillEvent:
    """The hollow arrow for a message that is in flight, or that has ended with a mark."""
    if message.sent_in is not None:
        message = message._replace(fate="flying", is_delayed=True, sent_in=None, has_lost_race=False)
    return message._replace(ended=message.step)


def is_overtaken(message: StillEvent, departures: Sequence[StillEvent]) -> bool:
    """Whether one of these hollow arrows has left after the message on its link, and so must not stand above it."""
    on_its_link = [other for other in departures if (other.lane, other.to) == (message.lane, message.to)]
    return any(other.serial > message.serial > 0 for other in on_its_link)


def below_earlier_arrows(departure: StillEvent, events: Sequence[StillEvent]) -> StillEvent:
    """Keep a hollow arrow below the whole arrows of its round that have left before it, or with it as a broadcast."""
    arrows = [event for event in events if event.to and event.fate in ARRIVES and event.sent_in is None]
    own = [arrow for arrow in arrows if arrow.lane == departure.lane]
    earlier = [arrow for arrow in own if 0 < arrow.serial < departure.serial or _are_copies(arrow, departure)]
    return departure._replace(ended=max([departure.step, *(arrow.ended for arrow in earlier)]))


def _are_copies(arrow: StillEvent, departure: StillEvent) -> bool:
    return (arrow.step, arrow.text) == (departure.step, departure.text)
