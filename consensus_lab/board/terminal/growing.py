"""A window on a growing still. The heads of the lanes stay at its top, and the rounds scroll below them.

Only the rounds in sight are laid out, from the current one upward. So we always know the end of a delayed message by
the time we come to the round that has sent it.
"""

import re
from collections import defaultdict
from collections.abc import Sequence
from itertools import dropwhile, takewhile
from typing import NamedTuple

from consensus_lab.board.scenes import cuts_in_words
from consensus_lab.board.slide import FAILURE, Slide
from consensus_lab.board.stills.delays import below_earlier_arrows, departure_of, is_overtaken
from consensus_lab.board.stills.event_rows import rows_of, with_client_lane, with_repeats_joined
from consensus_lab.board.stills.events import StillEvent
from consensus_lab.board.stills.growing import GrowingStill, Section
from consensus_lab.board.stills.phases import only_advances, phase_of_run, phase_of_summary, phases_of_rows
from consensus_lab.board.style import elected_leaders
from consensus_lab.board.terminal.canvas import Canvas, Line, Span
from consensus_lab.board.terminal.lanes import GAP, HEAD_ROWS, Lanes, Statuses
from consensus_lab.board.terminal.remarks import alarm_lines, paragraph
from consensus_lab.board.terminal.row_words import Row
from consensus_lab.board.text import shortened, width_of, wrapped
from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim import World

NUMBER_COLUMNS = 3
"""The columns at the left for the numbers of the rounds, unless those have more digits."""
CURRENT = "▍"
"""Marks the rows of the current round."""
FEWEST_LINES = 4
MOST_ROUNDS_IN_A_LINE = 20
WIDEST_WORDS = 76
"""In a wide window, the names of the phases stay within this distance from the lanes."""


class _Line(NamedTuple):
    """A line of the part that scrolls."""

    cells: Line
    phase: str = ""
    is_current: bool = False
    is_continuation: bool = False  # of a row or a summary that is too long for one line


class _Part(NamedTuple):
    """A row of a round, or its summary if it has no events."""

    events: list[StillEvent]
    phase: str


class GrowingDiagram:
    """Draws a growing still, and remembers how far the viewer has scrolled in the current round."""

    def __init__(self, still: GrowingStill) -> None:
        self.still = still
        self.scrolled = 0  # in lines; it is negative toward earlier rounds
        self._at = 0

    def draw(
        self, slide: Slide, width: int, height: int, *, has_thought: bool = True, has_caption: bool = True
    ) -> Canvas:
        """The diagram up to the slide's round."""
        if slide.at != self._at:
            self._at = slide.at
            self.scrolled = 0
        painter = _Painter(self.still, slide, width, has_caption)
        canvas = painter.heads()
        remarks = painter.remarks(has_thought)
        room = max(height - len(canvas.rows) - len(remarks), FEWEST_LINES)
        bottom = len(canvas.rows) + room
        lines = painter.last_lines(at_least=room + 1 - min(self.scrolled, 0))

        lowest_top = max(len(lines) - room, 0)
        top = max(min(lowest_top + self.scrolled, lowest_top), 0)
        self.scrolled = top - lowest_top
        visible = lines[top : top + room]
        if top > 0:
            whole_rows = dropwhile(lambda line: line.is_continuation and not line.is_current, visible[1:])
            visible = [painter.hint(tr("↑ earlier events")), *whole_rows]
        if top < lowest_top:
            visible[-1] = painter.hint(tr("↓ later events"))
        painter.add_lines(canvas, visible)

        while len(canvas.rows) < bottom - 1:
            painter.lanes.add_empty_line(canvas, painter.statuses)
        canvas.row(bottom - 1)
        for y, line in enumerate(remarks, bottom):
            canvas.write(0, y, *line)
        return canvas


class _Painter:
    """Makes the parts of one picture."""

    def __init__(self, still: GrowingStill, slide: Slide, width: int, has_caption: bool) -> None:
        self._still = still
        self._slide = slide
        self._width = width
        self._has_caption = has_caption
        self._number_columns = max(NUMBER_COLUMNS, len(str(slide.at)))
        self.lanes = Lanes(still.lanes, self._number_columns + len(CURRENT), width)
        self.statuses = _statuses_in(still.deck.world(slide.at))
        self._departures: defaultdict[int, list[StillEvent]] = defaultdict(list)  # the hollow arrows, by their rounds
        # The board knows which messages would give the answer away, and which ones real servers have lost.
        has_undrawn = still.details and not slide.question and not still.events.is_recording
        undrawn = still.undrawn_in_flight(slide.at) if has_undrawn else []
        for message in (*still.in_flight(slide.at), *undrawn):
            self._add_departure(message)

    def _canvas(self) -> Canvas:
        canvas = Canvas(self._width)
        canvas.failure = self._slide.frame.failure
        return canvas

    def _section(self, at: int) -> Section:
        return self._still.section(at, current=self._slide.at, has_caption=self._has_caption)

    def _add_departure(self, message: StillEvent) -> None:
        if message.to != message.lane:
            self._departures[self._still.events.round_of[message.step]].append(departure_of(message))

    def heads(self) -> Canvas:
        canvas = self._canvas()
        canvas.row(HEAD_ROWS - 1)
        cards = self._slide.scene.cards
        # A name such as "coordinator" already says that its node leads.
        leading = [card for card in cards if card.standing.rank == "leader" and translated(card.name) != card.role]
        leaders = {card.name: card.badge.text for card in leading}
        world = self._still.deck.world(self._slide.at)
        if world.cast.groups:  # The board has cards for the groups, and not for their servers.
            leaders |= dict.fromkeys(elected_leaders(world), tr("leader"))
        self.lanes.draw_heads(canvas, self.statuses, leaders)
        self.lanes.draw_titles(canvas, *self._still.titles(self._slide.at))
        return canvas

    def remarks(self, has_thought: bool) -> list[Line]:
        """What stays below the diagram, however far it scrolls."""
        scene = self._slide.scene
        lines = paragraph(self._count_in_flight(), self._width, "grey")
        if has_thought and scene.bubble and scene.bubble.is_thought:
            thought = tr("{node} thinks: {text}", node=scene.bubble.speaker, text=scene.bubble.text)
            lines += paragraph(thought, self._width, "ink", bold=True)
        if not any(event.cuts for event in self._section(self._slide.at).events):  # or else its row says so
            lines += paragraph(cuts_in_words(scene), self._width, FAILURE)
        return [*lines, *alarm_lines(scene, self._width)]

    def _count_in_flight(self) -> str:
        """It counts only those that are drawn, because the others may give away what comes next."""
        count = len(self._still.in_flight(self._slide.at))
        if not self._still.details and self._still.has_undrawn_ahead(self._slide.at):
            return tr("▷ In flight: {count} of these messages, and earlier ones that are not drawn yet.", count=count)
        if count == 1:
            return tr("▷ 1 of these messages is still in flight.")
        return tr("▷ {count} of these messages are still in flight.", count=count) if count else ""

    def hint(self, text: str) -> _Line:
        canvas = self._canvas()
        canvas.put(self.lanes.left, 0, shortened(text, self._width - self.lanes.left), "amber")
        return _Line(canvas.rows[0])

    def add_lines(self, canvas: Canvas, lines: Sequence[_Line]) -> None:
        """Add lines at the bottom of a canvas, and name each phase at the right of its first line that has room."""
        right = min(self._width - 1, self.lanes.words_left + WIDEST_WORDS)
        named = ""
        for line in lines:
            canvas.rows.append(line.cells)
            heading = Span(" " * GAP + _heading(line.phase), "grey")
            if line.phase not in ("", named):
                has_room = canvas.write_if_unused(right - width_of(heading.text), len(canvas.rows) - 1, heading)
                named = line.phase if has_room else named

    def last_lines(self, at_least: int) -> list[_Line]:
        """The bottom of the diagram, whose rounds have this many lines or more if the run is long enough."""
        at = self._slide.at
        lines: list[_Line] = []
        while at >= 0 and len(lines) < at_least:
            rows = self._rows_of_round(at)
            first = self._first_of_line(at)
            lines[:0] = self._lines_of_round(at, first, rows)
            at = first - 1
        return lines

    def _first_of_line(self, at: int) -> int:
        """The first of the rounds that share the summary of this one, because they have nothing else."""
        section = self._section(at)
        if not section.topic or at == self._slide.at:
            return at
        first = at
        for earlier in range(at - 1, max(at - MOST_ROUNDS_IN_A_LINE, 0), -1):
            other = self._section(earlier)
            if other.events or self._departures[earlier] or (other.summary and other.topic != section.topic):
                break
            if other.summary:
                first = earlier
        return first

    def _parts_of_round(self, at: int, first: int, rows: Sequence[list[StillEvent]], has_summary: bool) -> list[_Part]:
        deck = self._still.deck
        of_summary = phase_of_summary(deck, first, self._section(first).folded) if has_summary else ""
        parts = list(map(_Part, rows, phases_of_rows(deck, at, rows, of_summary), strict=True))
        if has_summary:
            place = _rows_before(rows, self._section(at).folded) if at == self._slide.at else 0
            parts.insert(place, _Part([], of_summary))
        if self._still.details:
            return parts
        advances = only_advances(deck, first, at, [part.phase for part in parts])
        return [part._replace(phase=phase) for part, phase in zip(parts, advances, strict=True)]

    def _lines_of_round(self, at: int, first: int, rows: Sequence[list[StillEvent]]) -> list[_Line]:
        """The lines of a round. Its summary also stands for the rounds from `first` on."""
        still = self._still
        is_current = at == self._slide.at
        summary = wrapped(self._summary(at, first), self._width - self.lanes.left - 3)
        canvas = self._canvas()
        # No step is moved across a fault, so the recorded world before the round's first step will do.
        statuses = _statuses_in(still.events.world_after(min(still.deck.rounds[at].numbers, default=0)))
        phases: list[str] = []  # of each line
        tops = set()  # the lines in which a part begins
        for events, phase in self._parts_of_round(at, first, rows, has_summary=bool(summary)):
            tops.add(len(canvas.rows))
            begins_phase = phase not in ("", phase_of_run(still.deck, first - 1), *phases)
            margin = GAP + width_of(_heading(phase)) + 1 if begins_phase else 0
            if events:
                self.lanes.add_row(canvas, self._row(events, is_current)._replace(margin=margin), statuses)
            else:
                self._add_summary(canvas, summary, is_current)
            phases += [phase] * (len(canvas.rows) - len(phases))

        numbers = {len(summary): str(at), 0: str(first)}
        if first == at:
            numbers = {0: str(at)}
        elif not rows and len(f"{first}–{at}") <= self.lanes.left:
            numbers = {0: f"{first}–{at}"}
        for y in range(len(canvas.rows)):
            if y in numbers:
                canvas.put(0, y, numbers[y].rjust(self._number_columns), "ink" if is_current else "grey", is_current)
            if is_current:
                canvas.put(self._number_columns, y, CURRENT, "blue")
        return [_Line(cells, phases[y], is_current, y not in tops) for y, cells in enumerate(canvas.rows)]

    def _add_summary(self, canvas: Canvas, lines: Sequence[str], is_current: bool) -> None:
        for number, text in enumerate(lines):
            line = f"  {text}" if number else f"⋯ {text}"
            canvas.put(self.lanes.left + 1, len(canvas.rows), line, "ink" if is_current else "grey")

    def _summary(self, at: int, first: int) -> str:
        """A sentence with the result of these rounds says more than their topic."""
        section = self._section(at)
        summaries = [self._section(each).summary for each in range(at, first - 1, -1)]
        return next((text for text in summaries if text not in ("", section.topic)), section.summary)

    def _rows_of_round(self, at: int) -> list[list[StillEvent]]:
        """The rows of a round. Its delayed messages leave their hollow arrows for the rounds that have sent them."""
        still = self._still
        section = self._section(at)
        events = with_client_lane(section.events, still.events.callers)
        for event in events:
            if event.sent_in is not None:
                self._add_departure(event)
        for place, event in enumerate(events):
            is_from_last_round = event.kind == "message" and still.events.round_of[event.step] == at - 1
            if is_from_last_round and event.sent_in is None and is_overtaken(event, self._departures[at - 1]):
                events[place] = event._replace(sent_in=at - 1)
                self._add_departure(events[place])
        in_order = sorted(self._departures[at], key=lambda departure: departure.serial)
        departures = [below_earlier_arrows(departure, events) for departure in in_order]
        rows = rows_of([*events, *departures], in_any_order=section.is_exchange)
        return [*(rows if still.details else with_repeats_joined(rows)), *rows_of(still.blocked_in(at))]

    def _row(self, events: Sequence[StillEvent], is_current: bool) -> Row:
        event = events[0]
        client = self._still.events.letter_of_client(event.value) if event.kind in ("request", "answer") else ""
        return Row(events, is_current, is_pale=not is_current, client=client)


def _rows_before(rows: Sequence[Sequence[StillEvent]], folded: Sequence[StillEvent]) -> int:
    """How many rows come before the first of the messages for which a summary stands."""
    first_step = min((message.ended for message in folded), default=0)
    return len(list(takewhile(lambda row: row[0].last_step < first_step, rows)))


def _heading(phase: str) -> str:
    """The name of a phase in the margin, where the order of the phases needs no numbers."""
    return re.sub(r"^\d+\. ?", "", phase).upper()


def _statuses_in(world: World) -> Statuses:
    stopped = {node: machine for node, machine in world.machines.items() if not machine.running}
    return {node: "paused" if machine.up else "down" for node, machine in stopped.items()}
