"""The events of a deck's rounds, one round at a time. Nothing here takes longer because the run is long.

As everywhere in a still, steps are counted from 1, whereas a deck counts them from 0.
"""

from bisect import bisect_left
from collections.abc import Callable, Iterator
from dataclasses import is_dataclass
from string import ascii_uppercase

from consensus_lab.board.branch_rounds import LONGEST
from consensus_lab.board.deck import Deck, shows_real_servers
from consensus_lab.board.scenes.clients import sessions_in
from consensus_lab.board.speech import answer_of, token_of
from consensus_lab.board.stills import text_of_cuts, with_fewer_cuts
from consensus_lab.board.stills.events import (
    Fate,
    StillEvent,
    callers_in,
    events_of_step,
    message_event,
    messages_that_never_left,
    rank_of,
)
from consensus_lab.board.style import style_of
from consensus_lab.kernel import Address, Disconnected, Send
from consensus_lab.kernel.state.layout import is_users_class
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.own_designs import with_field_names
from consensus_lab.narrator.stuck import split_of
from consensus_lab.presentation.labels import is_heartbeat
from consensus_lab.presentation.picture import QUIET, Chip, tone_of
from consensus_lab.sim import Deliver, Drop, Submit, World, WorldStep
from consensus_lab.sim.moves import Recorded
from consensus_lab.sim.network import Envelope

RECENT_DECISIONS = 50
"""A decision that repeats one of the latest so many, as after a restart, is routine."""


class RoundEvents:
    """Reads a deck, which may still be growing. A message belongs to the round in which it arrives or is lost."""

    def __init__(self, deck: Deck) -> None:
        self._deck = deck
        self.round_of = {0: 0}  # by step
        self._crashes: list[tuple[int, Address]] = []  # each with its round
        self.is_recording = shows_real_servers(deck.start)
        self._phase = style_of(deck.start.cast).phase
        self.callers = callers_in(deck.start.cast)
        self.has_outside_clients = any(node not in self.callers for node, _ in deck.start.cast.requests)
        self._sessions: list[object] = []  # in the order in which they appear, as long as there are letters for them
        self._last_read = 0
        self.catch_up()

    def catch_up(self) -> None:
        """Take note of the rounds that the deck has got since the last call."""
        deck = self._deck
        for at in range(self._last_read + 1, deck.last + 1):
            for index in deck.rounds[at].numbers:
                self.round_of[index + 1] = at
                step = deck.steps[index]
                self._note_clients(step)
                if step.choice.fault:
                    crashed = self.world_after(index).processes.keys() - step.world.processes.keys()
                    self._crashes += [(at, node) for node in sorted(crashed)]
        self._last_read = deck.last

    def _note_clients(self, step: WorldStep) -> None:
        served = [answer.sender for answer in step.world.answers[-1:]]
        if isinstance(step.choice, Submit):
            served.append(step.choice.to)
        if not self.callers.issuperset(served):
            self.has_outside_clients = True
        for session in sessions_in([step]) if len(self._sessions) < len(ascii_uppercase) else ():
            if session not in self._sessions:
                self._sessions.append(session)

    def letter_of_client(self, message: object) -> str:
        """The letter by which the board knows the client of a request or an answer. Empty if the run has only one."""
        session = getattr(message, "session", None)
        letters = zip(self._sessions, ascii_uppercase, strict=False) if len(self._sessions) > 1 else ()
        return next((letter for known, letter in letters if known == session), "")

    def crashes_in(self, first: int, last: int) -> tuple[tuple[int, Address], ...]:
        """The round and the node of each crash in the rounds from `first` to `last`."""
        return tuple((at, node) for at, node in self._crashes if first <= at <= last)

    def world_after(self, step_number: int) -> World:
        return self._deck.steps[step_number - 1].world if step_number else self._deck.start

    def of_round(self, at: int) -> list[StillEvent]:
        """All that happens in a round. Heartbeats and repetitions are marked as routine, unless they have an effect."""
        if self._deck.is_burst(at):
            return []
        round_ = self._deck.rounds[at]
        events = []
        for index in round_.numbers:
            is_repetition = index in round_.routine or round_.opener == "idle"
            for event in (*self._marks(index + 1), *self._ended_messages(index + 1)):
                can_repeat = event.kind in ("message", "timeout")
                if event.to and self._is_aside(event, at):
                    event = event._replace(routine=True)
                if event.line:
                    events.append(event._replace(routine=True) if is_repetition and can_repeat else event)
        events = sorted(self._with_races(_with_whole_waves(events)), key=rank_of)
        is_only_cuts = all(event.kind == "cut" and event.on for event in events)
        return with_fewer_cuts(events) if is_only_cuts else events

    def _is_aside(self, message: StillEvent, at: int) -> bool:
        """Whether a message to its own sender is quiet or lost, or an old message ends unmentioned and in vain."""
        if message.to == message.lane:
            return message.fate == "lost" or self._phase(message.value) == QUIET
        round_ = self._deck.rounds[at]
        is_old = self.round_of[message.step] < at - 1
        is_mentioned = round_.opener != "fold" and message.ended - 1 in round_.shown
        step = self._deck.steps[message.ended - 1]
        # Without its lost vote, a node would seem never to have voted.
        is_missed = type(message.value).__name__ not in self._deck.scene(at).board.lingering
        has_effect = is_missed if message.fate == "lost" else bool(step.asked)
        return is_old and not is_mentioned and not has_effect and isinstance(step.choice, Deliver | Drop)

    def _with_races(self, events: list[StillEvent]) -> Iterator[StillEvent]:
        """Mark the messages that must not share an arrow with an earlier one, because their order has mattered."""
        was_first_answered: dict[tuple[Address, str], bool] = {}
        for event in events:
            if event.to and event.fate == "arrived":
                effects = self._deck.steps[event.ended - 1].asked
                is_answered = any(isinstance(effect, Send) and effect.to == event.lane for effect in effects)
                if was_first_answered.setdefault((event.to, event.text), is_answered) and not is_answered:
                    event = event._replace(has_lost_race=True)
            yield event

    def _marks(self, step_number: int) -> Iterator[StillEvent]:
        """The events of a step on single lanes, in words that need no author to explain them."""
        step = self._deck.steps[step_number - 1]
        cast = step.world.cast
        before = self.world_after(step_number - 1)
        for event in events_of_step(step_number, before, step):
            if event.kind == "timeout" and isinstance(step.choice, Recorded):
                continue  # A real server's report only arrives like a timer.
            if event.kind == "cut":
                sides = " | ".join(" ".join(side) for side in split_of(cast.addresses, event.cuts))
                yield event._replace(text=text_of_cuts(event.cuts, cast.addresses) + (f": {sides}" if sides else ""))
            elif event.kind == "timeout" and is_users_class(type(event.value)):
                yield event._replace(text=tr("the timer {timer} runs out", timer=with_field_names(event.value)))
            elif event.kind == "decision" and event.lane not in cast.clients:  # A client only gets a result.
                earlier = before.decisions[-RECENT_DECISIONS:]
                decision = _as_decision(event)
                yield decision._replace(routine=True) if (event.lane, event.value) in earlier else decision
            elif event.kind in ("decision", "write"):
                yield event._replace(text=str(answer_of(event.value, "on_lane") or event.text))
            else:
                yield event

    def _ended_messages(self, step_number: int) -> Iterator[StillEvent]:
        before = self.world_after(step_number - 1)
        step = self._deck.steps[step_number - 1]
        delivered = step.choice.envelope(before) if isinstance(step.choice, Deliver) else None
        own_steps_from = self._deck.telling.own_steps_from
        if self.is_recording and (own_steps_from is None or step_number <= own_steps_from):
            # A recording has only arrivals. The simulator loses messages, and makes up quiet ones, to keep up with it.
            if delivered is not None and (delivered.serial or self._phase(delivered.message) != QUIET):
                yield self._event(delivered, step_number, "arrived")
            return
        for envelope in self._ended_envelopes(step_number):
            if envelope is not delivered:
                lost = self._event(envelope, step_number, "lost")
                yield lost._replace(routine=lost.routine and not isinstance(step.choice, Drop))
        if delivered is not None:
            event = self._event(delivered, step_number, "refused" if step.refusal else "arrived")
            has_effect = bool(step.refusal) or len(step.world.decisions) > len(before.decisions)
            yield event._replace(routine=event.routine and not has_effect)
        has_reached_others = any(envelope.serial > before.serial for envelope in step.world.network.flight)
        for event in messages_that_never_left(step_number, before, step):
            # It goes without saying that a broadcast misses a node that has been down for a while.
            is_obvious = has_reached_others and event.to not in before.processes
            yield event._replace(routine=event.routine or is_obvious)

    def _ended_envelopes(self, step_number: int) -> list[Envelope]:
        remaining = {envelope.serial for envelope in self.world_after(step_number).network.undelivered}
        flight = self.world_after(step_number - 1).network.undelivered
        return [envelope for envelope in flight if envelope.serial not in remaining]

    def in_flight(self, at: int, is_wanted: Callable[[Envelope], bool] = lambda _: True) -> list[StillEvent]:
        """The messages that have been sent by the end of a round, and have neither arrived nor been lost."""
        if self._deck.is_burst(at):
            return []
        cursor = self._deck.cursor_of(at)
        envelopes = list(self.world_after(cursor).network.flight)
        # Some steps before the cursor may belong to later rounds. What they send and receive must not count yet.
        for step_number in range(max(cursor - LONGEST, 1), cursor):
            if self.round_of[step_number] > at:
                envelopes += self._ended_envelopes(step_number)
        events = []
        for envelope in sorted(filter(is_wanted, envelopes), key=lambda envelope: envelope.serial):
            if envelope.sender != envelope.to and not isinstance(envelope.message, Disconnected):
                is_cut = self.world_after(cursor).network.is_cut(envelope.link)
                events.append(self._event(envelope, cursor, "held" if is_cut else "flying"))
        return [event for event in events if self.round_of[event.step] <= at]

    def _sending_step(self, envelope: Envelope, ended: int) -> int:
        """A duplicate is made by the network, so it counts as sent with its original."""
        if not envelope.serial:  # A recording has this message's arrival, but not its departure.
            return ended - 1
        # Serial numbers only rise, so the sending step is the first whose world has used this one.
        sent = bisect_left(range(ended), envelope.serial, key=lambda number: self.world_after(number).serial)
        if not envelope.copy or sent == 0:
            return sent
        original = self.world_after(sent - 1).network.find(envelope.sender, envelope.to, envelope.message)
        return self._sending_step(original, sent) if original else sent

    def _event(self, envelope: Envelope, ended: int, fate: Fate) -> StillEvent:
        sent = self._sending_step(envelope, ended)
        event = message_event(sent, envelope.sender, Send(envelope.to, envelope.message), ended, fate)
        if isinstance(envelope.message, Disconnected):
            event = event._replace(text=tr("link to {node} broke", node=envelope.sender), value=envelope.message)
        elif envelope.copy:
            event = event._replace(text=f"{tr('duplicate')}: {event.text}")
        return event._replace(serial=envelope.serial, routine=is_heartbeat(envelope.message))


def _with_whole_waves(events: list[StillEvent]) -> list[StillEvent]:
    """If one of several equal answers matters, all do. Otherwise a single one would seem to have made a quorum."""
    waves = {(event.to, event.text) for event in events if event.fate == "arrived" and event.to and not event.routine}
    return [
        event._replace(routine=False) if event.fate == "arrived" and (event.to, event.text) in waves else event
        for event in events
    ]


def _as_decision(event: StillEvent) -> StillEvent:
    """A decision in its own words, or else as a solid box. One that only an upper layer understands is routine."""
    value = event.value
    own_words = answer_of(value, "on_lane")
    if own_words:
        return event._replace(text=str(own_words))
    token = token_of(value, event.text, event.text)
    if token.look == "solid":
        return event._replace(text=token.text, chips=(token,))
    text = tr("decides {value}", value=event.text)
    if is_dataclass(value) and not is_users_class(type(value)):
        return event._replace(text=text, routine=True)
    return event._replace(text=text, chips=(Chip(text, tone_of(event.text), "solid"),))
