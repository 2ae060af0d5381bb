"""A still that grows by one round at a time, as a teacher steps through a run. This module chooses its content.

The diagram says what the board says. Each round has every message and every outcome that the board shows in it. It
also has the other messages of the round, with these exceptions:

- Heartbeats, most disk writes and a node's messages to itself are left to the details, which draw everything.
- If a round has too many messages, one line says what it holds besides those of the board.
- A board may list `passing` messages, such as the votes with which ZAB elects a leader. They get an arrow only while
  the board draws them, and are summed up in one line afterward.

`board.drawn` decides which messages are drawn in flight, and `delays` where they stand. `results` adds to the current
round what only its caption would say.

An author's plan was made for a small, finished figure, so it chooses only the titles of the lanes. Their order is that
of the cast, which is the same in all stories of a protocol.
"""

import re
from collections.abc import Collection, Hashable, Mapping, Sequence
from typing import NamedTuple

from consensus_lab.board.deck import Deck
from consensus_lab.board.drawn import drawn_in_flight, is_among, waiting_state
from consensus_lab.board.overlap import terms_of
from consensus_lab.board.scenes.arrows import AND_OTHERS
from consensus_lab.board.slide import Arrow
from consensus_lab.board.speech import answer_of, token_of
from consensus_lab.board.stills import Still, StillPlan, folding, lanes_with_nouns
from consensus_lab.board.stills.compared import caption_of, compared_numbers
from consensus_lab.board.stills.delays import is_overtaken, with_delays, with_held_messages_backdated
from consensus_lab.board.stills.events import ARRIVES, StillEvent, rank_of
from consensus_lab.board.stills.outcomes import is_blocking, with_outcomes
from consensus_lab.board.stills.results import results_of, with_results
from consensus_lab.board.stills.rounds import RoundEvents
from consensus_lab.board.text import name_in
from consensus_lab.kernel import CLIENT, Address, Cast, Disconnected, Links
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.own_designs import with_field_names
from consensus_lab.narrator.stuck import named_in
from consensus_lab.presentation.facts import SENTENCE_END
from consensus_lab.presentation.picture import Chip

MOST_ROWS = 7
"""If the messages of a round would take more rows than this, only those of the board are drawn."""
MOST_ROWS_IN_A_FOLD = 4
"""The same for a round into which an author has folded many steps, because they are of little interest."""
RECENT_ROUNDS = 12
"""How far back we look for the message that has a compared number."""
MESSAGES = ("message", "request", "answer")
NUMBERED_ANSWER = re.compile(r"(?P<name>\w+) (?P<number>\d+)")


class Section(NamedTuple):
    """The part of a diagram that one round adds."""

    events: list[StillEvent]
    summary: str = ""  # stands for the events that are left out
    is_exchange: bool = False  # many messages cross, so each broadcast gets one row, whenever its copies arrive
    folded: Sequence[StillEvent] = ()  # the messages for which the summary stands
    topic: str = ""  # what the summary is about, if one line may stand for several rounds in a row with this topic


class GrowingStill:
    """The sequence diagram of a deck. `planned` is the author's still of the story from which the run began."""

    def __init__(
        self, deck: Deck, planned: Still | None = None, *, follows_script: bool = False, details: bool = False
    ) -> None:
        self.deck = deck
        self.events = RoundEvents(deck)
        self.details = details
        self._follows_script = follows_script
        self._planned = planned
        self._events_by_round: dict[int, list[StillEvent]] = {}
        self._dated_by_round: dict[int, list[StillEvent]] = {}
        self._sections: dict[Hashable, Section] = {}
        self._drawn_by_round: dict[int, list[StillEvent]] = {}

    @property
    def lanes(self) -> list[Address]:
        """The nodes from left to right. All clients of the outside world share the first lane, if the run has any."""
        self.events.catch_up()
        clients = [CLIENT] if self.events.has_outside_clients else []
        return list(dict.fromkeys([*clients, *self.deck.start.cast.addresses]))

    def is_of(self, deck: Deck, follows_script: bool, details: bool) -> bool:
        """Whether it was made with these arguments."""
        return deck is self.deck and (follows_script, details) == (self._follows_script, self.details)

    def titles(self, at: int) -> list[Mapping[Address, str]]:
        """The words that say what the nodes are: first with the author's titles, and then only with the roles.

        A title such as "new leader" need not be true before the plan's first event, or once a viewer leaves the script.
        Then it stays only while the board says the same.
        """
        roles = lanes_with_nouns(self.deck.start.cast, StillPlan())
        if self._planned and self._follows_script and self._planned.steps.start <= self.deck.cursor_of(at) + 1:
            # A lane that stands in for others has a title such as "one of three acceptors".
            planned = self._planned.lanes
            incomplete = {role for node, role in roles.items() if node not in planned}
            return [roles | {node: title for node, title in planned.items() if roles[node] not in incomplete}, roles]
        badges = self.deck.scene(at).board.badges
        planned = self._planned.lanes if self._planned else {}
        still_true = {node: title for node, title in planned.items() if title == badges.get(node, Chip()).text}
        return [roles | still_true, roles]

    def section(self, at: int, current: int, *, has_caption: bool = True) -> Section:
        """What the round `at` adds to the diagram, while the viewer is at the round `current`.

        A question hides the caption, which may answer it. The rows with the caption's results must then go, too.
        """
        self.events.catch_up()
        crashes = self.events.crashes_in(at, current)
        crashed = {node for _, node in crashes}
        has_results = at == current and has_caption
        key = (at, at == current, has_results, crashes)
        if key not in self._sections:
            section = Section(self._all_events(at)) if self.details else self._selection(at, at == current, crashed)
            events = [event for event in section.events if not is_blocking(event)]  # see `blocked_in`
            section = section._replace(events=sorted([*events, *self._left_waiting(at)], key=rank_of))
            if at == current:
                section = self._with_compared_numbers(section, at)
            if has_results:
                results = results_of(self.deck, at, [*section.events, *self.blocked_in(at)])
                section = section._replace(events=with_results(section.events, results))
            if at > 0 and not (section.events or section.summary):
                section = self._without_events(at, at == current)
            self._sections[key] = section
        return self._sections[key]

    def blocked_in(self, at: int) -> list[StillEvent]:
        """The marks of the nodes that become blocked in a round. Each is blocked by its vote, so these come last."""
        end = self.deck.cursor_of(at)
        blocked = {mark.lane: mark._replace(step=end) for mark in self._all_events(at) if is_blocking(mark)}
        unsent = tr("its reply still waits for the disk")
        writers = [node for node in blocked if self.deck.world(at).machines[node].held]
        return [*(StillEvent("value", end, node, unsent, unsent) for node in writers), *blocked.values()]

    def _left_waiting(self, at: int) -> list[StillEvent]:
        """The state of each node whose unseen answer is on its way to a node that crashes, such as "in doubt".

        It explains why that answer is drawn from now on. A node that is blocked has a mark of its own.
        """
        crashed = {node for _, node in self.events.crashes_in(at, at)}
        if not crashed:
            return []
        seen = {event.serial for event in self.in_flight(at - 1)}
        answers = [event for event in self.events.in_flight(at) if event.to in crashed and event.serial not in seen]
        states = {event.lane: waiting_state(self.deck, at, event.lane) for event in answers}
        end = self.deck.cursor_of(at)
        return [StillEvent("value", end, node, state, state) for node, state in states.items() if state]

    def _without_events(self, at: int, is_current: bool) -> Section:
        """The diagram never passes over the current round in silence. Later, its passing messages leave no trace."""
        if not is_current and self._passing(self._all_events(at), at) and self.deck.rounds[at].opener != "fold":
            return Section([])
        if is_current and any(self.events.round_of[event.step] == at for event in self.in_flight(at)):
            return Section([])
        headline = self.deck.headline(at)
        return Section([], headline, topic=headline)

    def _with_compared_numbers(self, section: Section, at: int) -> Section:
        drawn = [*section.events, *self.in_flight(at)]
        recent_rounds = range(at, max(at - RECENT_ROUNDS, 0), -1)
        others = [event for round_ in recent_rounds for event in self._all_events(round_) if event.to]
        above = self.section(at - 1, current=at).events if at > 0 else []
        added = compared_numbers(self.deck, at, drawn, others, above)
        return section._replace(events=sorted([*section.events, *added], key=rank_of))

    def in_flight(self, at: int) -> list[StillEvent]:
        """The messages in flight that the class has seen by the end of a round. Nothing tells how they will end."""
        if at in self._drawn_by_round:
            return self._drawn_by_round[at]
        # Before a question, the details could give its answer away.
        details = self.details and self.deck.cursor_of(at) not in self.deck.telling.polls
        drawn = drawn_in_flight(self.deck, at, details)
        self.events.catch_up()
        flying = self.events.in_flight(at, lambda envelope: is_among(envelope, drawn)) if drawn else []
        events = self._once_each(flying, at)
        if not self.events.is_recording:  # A partition of real servers changes the picture of the present round.
            self._drawn_by_round[at] = events
        return events

    def undrawn_in_flight(self, at: int) -> list[StillEvent]:
        """The other messages in flight, which only the details have. A crash of their sender would still lose them."""
        drawn = {_route_of(event) for event in self.in_flight(at)}
        flying = self._once_each(self.events.in_flight(at), at)
        running = self.deck.world(at).processes
        undrawn = [event for event in flying if _route_of(event) not in drawn]
        return [event._replace(is_unseen=event.lane in running) for event in undrawn]

    def has_undrawn_ahead(self, at: int) -> bool:
        """Whether a drawn message waits behind an undrawn one on its connection, and so only seems to be the next."""
        drawn = self.in_flight(at)
        if not drawn or self.events.is_recording or self.deck.world(at).network.links is not Links.FIFO:
            return False
        undrawn = [event for event in self.undrawn_in_flight(at) if not event.routine]
        return any(is_overtaken(event, drawn) for event in undrawn)

    def _once_each(self, flying: Sequence[StillEvent], at: int) -> list[StillEvent]:
        """One arrow stands for all copies of a message that wait on one link."""
        worded = [self._worded(event, at) for event in flying]
        return list({_route_of(event): event for event in worded}.values())

    def _undated_events(self, at: int) -> list[StillEvent]:
        """The events of a round, in which the board's outcomes replace the decisions of their nodes."""
        if at not in self._events_by_round:
            events = [self._worded(event, at) for event in self.events.of_round(at)]
            steps = {index + 1: self.deck.steps[index] for index in self.deck.rounds[at].numbers}
            events = with_held_messages_backdated(events, steps)
            events = with_outcomes(events, self.deck, at)
            self._events_by_round[at] = sorted(events, key=rank_of)
        return self._events_by_round[at]

    def _all_events(self, at: int) -> list[StillEvent]:
        """The same, with each delayed message marked as such."""
        if at not in self._dated_by_round:
            events = self._undated_events(at)
            has_older_message = any(event.to and self.events.round_of[event.step] < at for event in events)
            previous = self._undated_events(at - 1) if has_older_message else []
            self._dated_by_round[at] = with_delays(events, previous, self.events.round_of)
        return self._dated_by_round[at]

    def _worded(self, event: StillEvent, at: int) -> StillEvent:
        """Give an event the board's colors, and leave out the words that the board implies."""
        scene = self.deck.scene(at)
        text = self._plain_label(event, at) if event.kind in MESSAGES and not self.details else event.text
        for word in () if self.details else scene.board.implied_words:
            text = re.sub(rf" {re.escape(word)}\b", "", text)
        if event.kind in MESSAGES and event.value is not None:
            token = token_of(event.value, name_in(text), text)
            return event._replace(text=text, chips=(Chip(text, token.tone),))
        return event._replace(text=text)

    def _plain_label(self, message: StillEvent, at: int) -> str:
        """The label of a message without the details. The number in an answer stays only if the round speaks of it."""
        own_label = answer_of(message.value, "on_arrow")
        usual_label = with_field_names(message.value) if own_label is None else str(own_label)
        short_name = answer_of(message.value, "name_on_arrow") if own_label is None else None
        plain_label = answer_of(message.value, "in_diagram") or short_name or usual_label
        text = message.text.replace(usual_label, str(plain_label))  # It may also say that this is a duplicate.
        answer = NUMBERED_ANSWER.fullmatch(text) if message.kind == "answer" else None
        if answer and answer["number"] not in terms_of(caption_of(self.deck, at)):
            return answer["name"]
        return text

    def _selection(self, at: int, is_current: bool, crashed: Collection[Address]) -> Section:
        """The events of a round without its details, and the line that says what else it holds."""
        all_events = self._all_events(at)
        passing = self._passing(all_events, at)
        essential = self._essential(at, passing, is_current)
        events = [event for event in self._usual(at, crashed) if event not in passing]
        events = folding.with_notices_joined([event for event in all_events if event in events or event in essential])
        summed_up = [event for event in passing if event not in events and self._topic_of(event, at)]

        is_fold = self.deck.rounds[at].opener == "fold"
        is_crowded = folding.rows_for(events) > (MOST_ROWS_IN_A_FOLD if is_fold else MOST_ROWS)
        if is_crowded or (is_fold and summed_up) or self._has_hidden_group_work(events, at):
            cast = self.deck.start.cast
            kept = [event for event in events if event in essential or folding.outlasts_a_fold(event, events, cast)]
            if is_current:
                named = named_in(self.deck.rounds[at].sentence or self.deck.headline(at), self.lanes)
                idle = folding.idle_timeouts(all_events, shown=[*events, *summed_up])
                candidates = [event for event in events if event in kept or event not in idle]
                kept = folding.with_causes(kept, candidates, named)
            left_out = [event for event in events if event.to and event not in kept]
            if len(left_out) == 1 and not summed_up:  # Its arrow takes no more room than a line about it.
                kept = [event for event in events if event in kept or event in left_out]
            else:
                summed_up += left_out
            events = folding.in_waves(kept) if summed_up or left_out else events
        return self._with_summary(events, summed_up, at, is_current)

    def _with_summary(
        self, events: list[StillEvent], summed_up: list[StillEvent], at: int, is_current: bool
    ) -> Section:
        """The section with these events, and with one line for those that are `summed_up`."""
        passing = self._passing(summed_up, at)
        is_fold = self.deck.rounds[at].opener == "fold"
        messages = [event for event in summed_up if event.to]
        section = Section(events, is_exchange=folding.is_exchange(events), folded=messages)
        if is_current and len(messages) > 1 and all(event in passing for event in messages):
            return section._replace(summary=self._topic_of(messages[0], at))
        if is_current or not summed_up:
            return section._replace(summary=folding.what_is_folded(messages))
        if is_fold:  # Its sentence no longer stands below the diagram.
            return section._replace(summary=self.deck.headline(at))
        if any(event not in passing for event in summed_up):
            return section._replace(summary=folding.what_is_folded(messages))
        topic = self._topic_of(summed_up[0], at)
        has_result = any(event.kind == "decision" for event in summed_up)
        summary = SENTENCE_END.split(self.deck.headline(at))[0] if has_result else topic
        return section._replace(summary=summary, topic=topic)

    def _essential(self, at: int, passing: Sequence[StillEvent], is_current: bool) -> list[StillEvent]:
        """The events that no fold hides: the board's, and in the current round also those that its caption is about."""
        all_events = self._all_events(at)
        of_board = self._on_the_board(all_events, at)
        if not is_current:
            return [event for event in of_board if event not in passing]
        scene = self.deck.scene(at)
        # Such a card says that a link has broken, for example.
        news = {(card.name, card.event) for card in scene.cards}
        marks = [event for event in passing if event.kind == "decision" or (event.lane, event.text) in news]
        thought = scene.bubble if scene.bubble and scene.bubble.is_thought else None
        if thought is None or any(event.to == thought.speaker for event in of_board):
            return [*of_board, *marks]
        named = named_in(thought.text, self.lanes)
        causes = [event for event in passing if event.to == thought.speaker and event.lane in named]
        return [*of_board, *marks, *[event for event in causes if event.fate == "arrived"][:1]]

    def _usual(self, at: int, crashed: Collection[Address]) -> list[StillEvent]:
        """The events of a round that are no details."""
        scene = self.deck.scene(at)
        # What a node has on its disk matters once it has crashed. Others with the same record must not lack it.
        writers = {*crashed, *(card.name for card in scene.cards if card.has_event("write"))}
        records = {event.text for event in self._all_events(at) if event.kind == "write" and event.lane in writers}
        seen = {event.serial for event in self.in_flight(at - 1)} if at > 0 else set()
        usual = []
        for event in self._all_events(at):
            is_left_out_by_board = bool(event.to) and scene.board.on_arrows.get(type(event.value).__name__) == ""
            has_hollow_arrow = event.kind == "message" and event.serial in seen  # It must not just disappear.
            is_detail = (event.routine and not has_hollow_arrow) or is_left_out_by_board or event.to == event.lane != ""
            if event.kind == "write":
                is_detail = event.text not in records
            if not is_detail:
                usual.append(event)
        return usual

    def _passing(self, events: Sequence[StillEvent], at: int) -> list[StillEvent]:
        """Those that the board lists as passing, and the notices of broken connections, which only repeat a fault."""
        names = {*self.deck.scene(at).board.passing, Disconnected.__name__}
        return [event for event in events if type(event.value).__name__ in names]

    def _topic_of(self, event: StillEvent, at: int) -> str:
        """The words that sum up a passing event. It has none unless it is a decision or a message that has arrived."""
        counts = event.kind in ("message", "decision") and event.fate in ARRIVES and not event.routine
        return self.deck.scene(at).board.passing.get(type(event.value).__name__, "") if counts else ""

    def _has_hidden_group_work(self, events: Sequence[StillEvent], at: int) -> bool:
        """Whether the servers of a group talk to each other, while the board draws that group as one node."""
        group_of = self.deck.start.cast.group_of
        groups = {card.name for card in self.deck.scene(at).cards} & self.deck.start.cast.groups.keys()
        return any(group_of(event.lane) in groups and group_of(event.lane) == group_of(event.to) for event in events)

    def _on_the_board(self, events: Sequence[StillEvent], at: int) -> list[StillEvent]:
        """For each arrow of the board, the one of these events that it stands for."""
        cast = self.deck.start.cast
        chosen: list[StillEvent] = []
        for arrow in self.deck.scene(at).arrows:
            fitting = [event for event in events if _is_drawn_as(event, arrow, cast)]
            if arrow.sender in cast.groups or arrow.to in cast.groups:  # It stands for a copy to each server.
                chosen += {(event.lane, event.to): event for event in fitting}.values()
                continue
            with_its_label = [event for event in fitting if event.text == arrow.label.removesuffix(AND_OTHERS)]
            in_order = sorted(with_its_label or fitting, key=lambda event: event.ended)
            chosen += in_order[-1:]
        return [event for event in events if event in chosen]


def _route_of(event: StillEvent) -> tuple[Address, Address, str]:
    return event.lane, event.to, event.text


def _is_drawn_as(event: StillEvent, arrow: Arrow, cast: Cast) -> bool:
    """Whether an arrow of the board can stand for this event. Its ends may be groups of nodes."""
    if type(event.value) is not arrow.kind or event.kind not in MESSAGES:
        return False
    sender = CLIENT if event.kind == "request" else event.lane
    to = {"request": event.lane, "answer": CLIENT}.get(event.kind, event.to)
    has_ends = arrow.sender in (sender, cast.group_of(sender)) and arrow.to in (to, cast.group_of(to))
    return has_ends and event.fate == arrow.fate
