"""A window on a growing still. The heads of the lanes stay at its top, and the rounds scroll below them.

Only the rounds in sight are laid out, from the current one upward. The older messages in flight come last.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import dropwhile, takewhile
from typing import NamedTuple

from consensus_lab.board.scenes import cuts_in_words
from consensus_lab.board.slide import FAILURE, Slide
from consensus_lab.board.stills.event_rows import FAULTS, rows_of, with_client_lane
from consensus_lab.board.stills.events import StillEvent
from consensus_lab.board.stills.growing import GrowingStill, Section
from consensus_lab.board.stills.phases import phase_of_summary, phases_of_rows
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
MOST_UNDRAWN_ROWS = 3
"""The details add at most this many rows for the messages that the class has not seen yet."""
MOST_ROUNDS_IN_A_LINE = 20
WIDEST_WORDS = 76
"""In a wide window, the names of the phases stay within this distance from the lanes."""


class _Line(NamedTuple):
    """A line of the part that scrolls."""

    cells: Line
    phase: str = ""
    is_current: bool = False
    is_continuation: bool = False  # of a row or a summary that is too long for one line


class GrowingDiagram:
    """Draws a growing still, and remembers how far the viewer has scrolled in the current round."""

    def __init__(self, still: GrowingStill) -> None:
        self.still = still
        self.scrolled = 0  # in lines; it is negative toward earlier rounds
        self._at = 0

    def draw(self, slide: Slide, width: int, height: int, *, has_thought: bool = True) -> Canvas:
        """The diagram up to the slide's round."""
        if slide.at != self._at:
            self._at = slide.at
            self.scrolled = 0
        painter = _Painter(self.still, slide, width)
        canvas = painter.heads()
        remarks = painter.remarks(has_thought)
        room = max(height - len(canvas.rows) - len(remarks), FEWEST_LINES)
        bottom = len(canvas.rows) + room
        lines = painter.last_lines(at_least=room + 1 - min(self.scrolled, 0))

        lowest_top = max(len(lines) - room, 0)
        usual_top = min(lowest_top, _top_that_shows_the_round(lines, room))
        top = max(min(usual_top + self.scrolled, lowest_top), 0)
        self.scrolled = top - usual_top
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

    def __init__(self, still: GrowingStill, slide: Slide, width: int) -> None:
        self._still = still
        self._slide = slide
        self._width = width
        self._number_columns = max(NUMBER_COLUMNS, len(str(slide.at)))
        self.lanes = Lanes(still.lanes, self._number_columns + len(CURRENT), width)
        self.statuses = _statuses_in(still.deck.world(slide.at))
        self._in_round, self._older = self._flying()

    def _canvas(self) -> Canvas:
        canvas = Canvas(self._width)
        canvas.failure = self._slide.frame.failure
        return canvas

    def _section(self, at: int) -> Section:
        return self._still.section(at, current=self._slide.at)

    def _flying(self) -> tuple[list[StillEvent], list[StillEvent]]:
        """The messages in flight that stand in the current round, and those that stand below it.

        The round has those that it has sent, those that leave a node blocked, and those whose sender crashes in it.
        It also has the rest of each broadcast of which it draws a part, right below that part.
        """
        still, at = self._still, self._slide.at
        blocked = {mark.lane for mark in still.blocked_below(at, current=at)}
        crashed = {node for _, node in still.events.crashes_in(at, at)}
        ends = {(event.lane, event.text): event.ended for event in self._section(at).events if event.to}
        in_round, older = [], []
        for event in still.in_flight(at):
            is_news = still.events.round_of[event.step] == at
            if is_news or event.lane in crashed or blocked & {event.lane, event.to}:
                in_round.append(event)
            elif (event.lane, event.text) in ends:
                in_round.append(event._replace(ended=ends[event.lane, event.text]))
            else:
                older.append(event)
        return in_round, older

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
        lines = []
        if has_thought and scene.bubble and scene.bubble.is_thought:
            thought = tr("{node} thinks: {text}", node=scene.bubble.speaker, text=scene.bubble.text)
            lines += paragraph(thought, self._width, "ink", bold=True)
        if not any(event.cuts for event in self._section(self._slide.at).events):  # or else its row says so
            lines += paragraph(cuts_in_words(scene), self._width, FAILURE)
        return [*lines, *alarm_lines(scene, self._width)]

    def hint(self, text: str, tone: str = "amber") -> _Line:
        canvas = self._canvas()
        canvas.put(self.lanes.left, 0, shortened(text, self._width - self.lanes.left), tone)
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
        while at > 0 and len(lines) < at_least:
            first = self._first_of_line(at)
            lines[:0] = self._lines_of_round(at, first)
            at = first - 1
        return [*lines, *self._lines_in_flight()]

    def _first_of_line(self, at: int) -> int:
        """The first of the rounds that share the summary of this one, because they have nothing else."""
        section = self._section(at)
        if not section.topic or at == self._slide.at:
            return at
        first = at
        for earlier in range(at - 1, max(at - MOST_ROUNDS_IN_A_LINE, 0), -1):
            other = self._section(earlier)
            if other.events or (other.summary and other.topic != section.topic):
                break
            if other.summary:
                first = earlier
        return first

    def _lines_of_round(self, at: int, first: int) -> list[_Line]:
        """The lines of a round. Its summary also stands for the rounds from `first` on."""
        still = self._still
        is_current = at == self._slide.at
        rows = self._rows_of_round(at)
        summary = wrapped(self._summary(at, first), self._width - self.lanes.left - 3)
        of_summary = phase_of_summary(still.deck, first, self._section(first).folded) if summary else ""
        parts: list[tuple[list[StillEvent] | None, str]] = []  # None stands for the summary
        parts += zip(rows, phases_of_rows(still.deck, at, rows, of_summary), strict=True)
        parts.insert(_opening_faults(rows, self._section(at).folded) if is_current else 0, (None, of_summary))

        canvas = self._canvas()
        # No step is moved across a fault, so the recorded world before the round's first step will do.
        statuses = _statuses_in(still.events.world_after(min(still.deck.rounds[at].numbers, default=0)))
        phases: list[str] = []  # of each line
        tops = set()  # the lines in which a part begins
        for events, phase in parts:
            tops.add(len(canvas.rows))
            if events is None:
                self._add_summary(canvas, summary, is_current)
            else:
                self.lanes.add_row(canvas, self._row(events, at, is_current), statuses)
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
        section = self._section(at)
        events = with_client_lane(section.events, self._still.events.callers)
        if at == self._slide.at:
            events += self._in_round
        blocked = self._still.blocked_below(at, current=self._slide.at)
        return [*rows_of(events, in_any_order=section.is_exchange), *rows_of(blocked)]

    def _row(self, events: Sequence[StillEvent], at: int, is_current: bool) -> Row:
        """An arrow stands where it ends, so words must say if it has left long before."""
        of_run = self._still.events
        event = events[0]
        sent_in = {of_run.round_of[each.step] for each in events}
        is_late = event.kind == "message" and event.fate != "lost" and max(sent_in) < at - 1
        date = ""
        if is_late:
            has_one_round = len(sent_in) == 1 and 0 not in sent_in
            date = tr("sent in round {round}", round=max(sent_in)) if has_one_round else tr("sent earlier")
        client = of_run.letter_of_client(event.value) if event.kind in ("request", "answer") else ""
        if is_current and event.fate == "flying" and max(sent_in) < at and self.statuses.get(event.lane) == "down":
            # It stands in this round only because its sender crashes, and must not seem to have just been sent.
            return Row(events, is_current, is_pale=True, date=date, fate=tr("still in flight"))
        return Row(events, is_current, is_pale=not is_current, date=date, client=client)

    def _lines_in_flight(self) -> list[_Line]:
        """The lines below the current round."""
        slide, still = self._slide, self._still
        rows = [self._row(events, slide.at + 1, is_current=False) for events in rows_of(self._older)]
        # The board knows which messages would give the answer away, and which ones real servers have lost.
        has_undrawn = still.details and not slide.question and not still.events.is_recording
        undrawn = rows_of(still.undrawn_in_flight(slide.at)) if has_undrawn else []
        for events in undrawn[-MOST_UNDRAWN_ROWS:]:
            # A crash of its sender would still lose such a message.
            has_left = any(self.statuses.get(event.lane) == "down" for event in events)
            rows.append(Row(events, is_pale=True, fate="" if has_left else tr("about to leave")))
        canvas = self._canvas()
        for row in rows:
            self.lanes.add_row(canvas, row, self.statuses)
        lines = [_Line(cells) for cells in canvas.rows]
        further_count = sum(map(len, undrawn[:-MOST_UNDRAWN_ROWS]))
        if further_count:
            lines.append(self.hint(" " + tr("⋯ and {count} more in flight", count=further_count), "grey"))
        return lines


def _opening_faults(rows: Sequence[Sequence[StillEvent]], folded: Sequence[StillEvent]) -> int:
    """How many rows of faults and repairs come before the first of the messages for which a summary stands."""
    first_step = min((message.ended for message in folded), default=0)
    return len(list(takewhile(lambda row: row[0].kind in FAULTS and row[0].step < first_step, rows)))


def _top_that_shows_the_round(lines: Sequence[_Line], room: int) -> int:
    """The messages in flight must not push the current round out of sight. If that is too tall, show its end."""
    current = [y for y, line in enumerate(lines) if line.is_current] or [len(lines)]
    # The first and the last line of the window may be taken by hints.
    return max(current[0] - 1, current[-1] + 2 - room, 0)


def _heading(phase: str) -> str:
    """The name of a phase in the margin, where the order of the phases needs no numbers."""
    return re.sub(r"^\d+\. ?", "", phase).upper()


def _statuses_in(world: World) -> Statuses:
    stopped = {node: machine for node, machine in world.machines.items() if not machine.running}
    return {node: "paused" if machine.up else "down" for node, machine in stopped.items()}
