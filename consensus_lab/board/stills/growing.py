"""A still that grows by one round at a time, as a teacher steps through a run. This module chooses its content.

What is drawn depends on who has chosen:

- While a story follows its script, its author's plan selects and words the events. Crashes and cuts are added even if
  the plan has no lane for them, or covers only another part of the run.
- Any other run shows all but heartbeats and repetitions. Disk writes are left out, too, unless a node crashes.
- With details, everything is drawn.

A round of which nothing is selected gets its headline instead, so the diagram never passes over a round in silence.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from consensus_lab.board.deck import Deck
from consensus_lab.board.stills import Still, StillPlan, lanes_with_nouns
from consensus_lab.board.stills.events import StillEvent, rank_of
from consensus_lab.board.stills.rounds import RoundEvents
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr, translated
from consensus_lab.presentation.picture import PENCIL
from consensus_lab.scenarios.narration import NO_MESSAGE, Fold

FAULTS = ("down", "cut")
ROUNDS_IN_SIGHT = 20
"""About as many rounds as a terminal has room for."""
MOST_FOLDED_MESSAGES = 16
"""If an author has folded more messages than this into one round, their sentence stands for them.

The limit is half as high if the author has asked the board to draw none of them.
"""


class Section(NamedTuple):
    """The part of a diagram that one round adds."""

    events: list[StillEvent]
    summary: str = ""  # stands for the events that are left out
    is_exchange: bool = False  # many messages cross, so they are drawn in the order in which they were sent


class GrowingStill:
    """The sequence diagram of a deck. `planned` is the author's still of the story from which the run began."""

    def __init__(
        self, deck: Deck, planned: Still | None = None, *, follows_script: bool = False, details: bool = False
    ) -> None:
        self.deck = deck
        self.events = RoundEvents(deck)
        self.planned = planned if follows_script and not details else None
        self._follows_script = follows_script
        self._details = details
        self._sections: dict[tuple[int, bool], Section] = {}

        roles = lanes_with_nouns(deck.start.cast, StillPlan())
        self.lanes: Mapping[Address, str] = roles  # with the words below their names
        if self.planned:
            self.lanes = self.planned.lanes
        elif planned and planned.lanes.keys() == roles.keys():  # The lanes keep their places when the plan ends.
            self.lanes = {node: roles[node] for node in planned.lanes}
        self.without_lane = [node for node in roles if node not in self.lanes]

    def is_of(self, deck: Deck, follows_script: bool, details: bool) -> bool:
        """Whether it was made with these arguments."""
        return deck is self.deck and (follows_script, details) == (self._follows_script, self._details)

    def has_notes(self, at: int) -> bool:
        """The author's notes comment on the whole run, and may tell what comes later. So they wait for its end."""
        return self.planned is not None and bool(self.planned.notes) and at == self.deck.last

    def has_nouns(self, at: int) -> bool:
        """An author's word for a node, such as "new leader", need not be true before the plan's first event."""
        return self.planned is None or self.planned.steps.start <= self.deck.cursor_of(at) + 1

    def explanations(self, at: int) -> list[str]:
        """What a reader must know about the signs in the diagram, and about what its author has left out."""
        planned = self.planned
        texts = [f"[ ] {chip.text}" for chip in planned.legend if chip.look == "solid"] if planned else []
        # The board uses the same sign for a record that is still being written, so explain it while it may be in sight.
        recent = range(max(at - ROUNDS_IN_SIGHT, 0), at + 1)
        has_write = any(event.kind == "write" for round_ in recent for event in self.section(round_).events)
        if has_write and not self.has_notes(at):
            texts.append(f"{PENCIL} {tr('saved to disk')}")
        if self.without_lane:
            texts.append(tr("Not drawn: {nodes}. Press d to see everything.", nodes=tr(", ").join(self.without_lane)))
        elif planned and planned.unseen:
            texts.append(tr("Some messages are left out. Press d to see everything."))
        return texts

    def section(self, at: int) -> Section:
        """What a round adds to the diagram."""
        self.events.catch_up()
        key = (at, self.events.has_crash)
        if key not in self._sections:
            section = self._planned_section(at, self.planned) if self.planned else self._unplanned_section(at)
            if at > 0 and not section.events:
                section = Section([], self.deck.headline(at))
            self._sections[key] = section
        return self._sections[key]

    def _planned_section(self, at: int, planned: Still) -> Section:
        chosen = []
        for event in planned.events:
            is_in_round = self.events.round_of.get(event.last_step) == at
            is_old_fault = event.kind in FAULTS and event.step not in planned.steps
            # The banner below the diagram reports a violation.
            if is_in_round and not is_old_fault and event.fate != "flying" and event.kind != "violation":
                # In text, a row of boxes needs its name to be recognized as a log.
                text = f"{translated(event.name)}: {event.text}" if event.chips else event.text
                chosen.append(event._replace(text=text))
        omitted = []
        for event in self.events.of_round(at):
            if event.last_step not in planned.steps or event.lane in self.without_lane:
                omitted.append(event)
        faults = [event for event in omitted if event.kind in FAULTS]
        is_covered = any(event.step in planned.steps for event in chosen)
        needs_summary = not is_covered and any(event.kind == "message" and event.fate != "lost" for event in omitted)
        return Section(sorted([*chosen, *faults], key=rank_of), self.deck.headline(at) if needs_summary else "")

    def _unplanned_section(self, at: int) -> Section:
        all_events = [event for event in self.events.of_round(at) if not event.to or event.to in self.lanes]
        if self._details:
            return Section(all_events)
        events = [event for event in all_events if self._is_drawn_by_default(event)]
        round_ = self.deck.rounds[at]
        fold = self.deck.telling.folds.get(min(round_.numbers, default=0), Fold())
        most_messages = MOST_FOLDED_MESSAGES // 2 if fold.drawn == NO_MESSAGE else MOST_FOLDED_MESSAGES
        if round_.opener != "fold" or sum(event.kind == "message" for event in events) <= most_messages:
            if _is_exchange(events):
                summary = tr("These messages cross. Press d for their order of arrival.")
                return Section(events, summary, is_exchange=True)
            return Section(events)
        last_decisions = {event.lane: event for event in events if event.kind == "decision"}
        kept = [event for event in events if event.kind in FAULTS or event is last_decisions.get(event.lane)]
        return Section(kept, self.deck.headline(at))

    def _is_drawn_by_default(self, event: StillEvent) -> bool:
        return self.events.has_crash if event.kind == "write" else not event.routine

    def in_flight(self, at: int) -> list[StillEvent]:
        """The messages to draw as in flight after a round. Nothing about them tells how they will end."""
        self.events.catch_up()
        flying = self.events.in_flight(at)
        if self.planned is None:
            wanted = [event for event in flying if event.to in self.lanes and (self._details or not event.routine)]
            # A node that gets no answer repeats its message. One arrow stands for all those copies.
            return list({(event.lane, event.to, event.text): event for event in wanted}.values())
        labels = {event.serial: event.text for event in self.planned.events if event.serial}
        # If only those copies of a broadcast were drawn that the author shows later, they would betray their fate.
        broadcasts = {(event.step, event.text): labels[event.serial] for event in flying if event.serial in labels}
        chosen = []
        for event in flying:
            label = labels.get(event.serial) or broadcasts.get((event.step, event.text))
            if label and event.lane in self.lanes and event.to in self.lanes:
                chosen.append(event._replace(text=label))
        return chosen


def _is_exchange(events: list[StillEvent]) -> bool:
    """Whether several nodes broadcast to each other, as in an election, and nothing else happens."""
    if any(event.kind != "message" or event.fate == "refused" for event in events):
        return False
    talkers = {event.lane for event in events} & {event.to for event in events}
    links = {(event.lane, event.to) for event in events}
    has_hub = any(all(node in link for link in links) for node in talkers)
    return len(talkers) > 2 and len(events) >= 2 * len(talkers) and not has_hub
