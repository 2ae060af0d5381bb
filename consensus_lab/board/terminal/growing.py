"""A window on a growing still. The heads of the lanes stay at its top, and the rounds scroll below them.

Only the rounds in sight are laid out, from the current one upward. The messages that are still in flight come last.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence

from consensus_lab.board.legend import FLAT
from consensus_lab.board.scenes import cuts_in_words
from consensus_lab.board.slide import FAILURE, Slide
from consensus_lab.board.stills.events import ARRIVES, StillEvent
from consensus_lab.board.stills.growing import GrowingStill, Section
from consensus_lab.board.stills.outcomes import LONGEST_MEANING, meaning_of_solid_boxes
from consensus_lab.board.stills.phases import phase_of_summary, phases_of_rows
from consensus_lab.board.style import elected_leaders
from consensus_lab.board.terminal.canvas import Canvas, Line, Span, Spot
from consensus_lab.board.terminal.fans import LOOP
from consensus_lab.board.terminal.remarks import alarm_lines, paragraph
from consensus_lab.board.terminal.sequence import BRIGHT, PALE, Lanes, Status, Stroke, strokes_of
from consensus_lab.board.text import shortened, width_of, wrapped
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import PENCIL
from consensus_lab.sim import World

GUTTER = 5
"""The columns at the left for the numbers of the rounds."""
CURRENT = "▍"
"""Marks the rows of the current round."""
NARROWEST_PITCH = 14
"""The names of the phases get a column of their own only if the lanes then stay this far apart."""
FEWEST_ROWS = 4
MOST_ROWS_IN_FLIGHT = 3
"""The details add at most this many rows to the messages in flight that the board draws."""
MOST_ROUNDS_IN_A_LINE = 20
LONG_AGO = 12
"""A message that has been in flight for more rounds than this is late, whatever its sender has done since."""


class GrowingDiagram:
    """Draws a growing still, and remembers how far the viewer has scrolled in the current round."""

    def __init__(self, still: GrowingStill) -> None:
        self.still = still
        self.scrolled = 0  # in rows; it is negative toward earlier rounds
        self._at = 0

    def draw(self, slide: Slide, width: int, height: int, *, has_thought: bool = True) -> Canvas:
        """The diagram up to the slide's round."""
        if slide.at != self._at:
            self._at = slide.at
            self.scrolled = 0
        painter = _Painter(self.still, slide, width)
        canvas = painter.heads()
        remarks = painter.remarks(has_thought)
        room = max(height - len(canvas.rows) - len(remarks), FEWEST_ROWS)
        rows = painter.last_rows(at_least=room + 1 - min(self.scrolled, 0))
        key = painter.key([row for row, _ in rows[-room + min(self.scrolled, 0) :]])
        if room - len(key) >= FEWEST_ROWS:
            remarks = [*key, *remarks]
            room -= len(key)
        bottom = len(canvas.rows) + room

        lowest_top = max(len(rows) - room, 0)
        usual_top = min(lowest_top, _top_that_shows_the_round([row for row, _ in rows], room))
        top = max(min(usual_top + self.scrolled, lowest_top), 0)
        self.scrolled = top - usual_top
        visible = rows[top : top + room]
        if top > 0:
            visible[0] = (painter.hint(tr("↑ earlier events")), "")
        if top < lowest_top:
            visible[-1] = (painter.hint(tr("↓ later events")), "")
        painter.add_rows(canvas, visible)

        while len(canvas.rows) < bottom - 1:
            painter.lanes.add_empty_row(canvas, painter.statuses)
        canvas.row(bottom - 1)
        for y, line in enumerate(remarks, bottom):
            canvas.write(0, y, *line)
        return canvas


class _Painter:
    """Makes the parts of one picture. A row is a list of cells, as on a canvas."""

    def __init__(self, still: GrowingStill, slide: Slide, width: int) -> None:
        self._still = still
        self._slide = slide
        self._width = width
        phases = still.deck.scene(slide.at, details=True).board.phases
        self._indent = max(width_of(_heading(name)) + 1 for name in phases.names) if phases else 0
        self.lanes = Lanes(still.lanes, self._indent + GUTTER, width - 1)
        if self.lanes.pitch < NARROWEST_PITCH:
            self._indent = 0
            self.lanes = Lanes(still.lanes, GUTTER, width - 1)
        self.statuses = _statuses_in(still.deck.world(slide.at))

    def _canvas(self) -> Canvas:
        canvas = Canvas(self._width)
        canvas.failure = self._slide.frame.failure
        return canvas

    def _section(self, at: int) -> Section:
        return self._still.section(at, current=self._slide.at)

    def heads(self) -> Canvas:
        """The names of the nodes. Their titles get a row or two, unless all are the same."""
        canvas = self._canvas()
        titles = {node: self._title_of(node) for node in self.lanes.xs}
        if len(set(titles.values())) == 1:
            titles = dict.fromkeys(titles, ())
        canvas.row(max(map(len, titles.values()), default=0))
        leaders = {card.name for card in self._slide.scene.cards if card.standing.rank == "leader"}
        world = self._still.deck.world(self._slide.at)
        if world.cast.groups:  # The board has cards for the groups, and not for their servers.
            leaders |= set(elected_leaders(world))
        for node, x in self.lanes.xs.items():
            name = shortened(node, self.lanes.pitch - 1)
            left = x - width_of(name) // 2
            status = self.statuses.get(node)
            right = canvas.put(left, 0, name, FAILURE if status == "down" else "ink", bold=True)
            canvas.spots.append(Spot(left, 0, right - left, 1, node))
            if width_of(name) + 4 <= self.lanes.pitch and (status or node in leaders):
                sign, tone = {"down": ("✗", FAILURE), "paused": ("‖", "amber")}.get(status or "", ("★", "ink"))
                canvas.put(right + 1, 0, sign, tone, bold=True)
            for y, line in enumerate(titles[node], 1):
                left = min(x - width_of(line) // 2, self._width - width_of(line))
                canvas.words(max(left, 0), y, line, "grey")
        return canvas

    def _title_of(self, node: Address) -> tuple[str, ...]:
        """The lines of the first title that has room."""
        pitch = self.lanes.pitch
        for title in (each[node] for each in self._still.titles(self._slide.at) if node in each):
            if width_of(title) < pitch:
                return (title,) if title else ()
            lines = wrapped(title, pitch)
            if len(lines) == 2 and " ".join(lines) == title:  # No word is divided.
                return lines
        return ()

    def key(self, rows: Sequence[Line]) -> list[Line]:
        """Explain the signs in these rows that don't explain themselves."""
        signs = {cell.text for row in rows for cell in row}
        current = next((y for y, row in enumerate(rows) if _is_current(row)), len(rows))
        latest_signs = {cell.text for row in rows[current:] for cell in row}
        meanings = {PENCIL: tr("saved to disk"), LOOP: tr("a message to itself"), "○": tr("sent a while ago")}
        texts = [f"{sign} {meaning}" for sign, meaning in meanings.items() if sign in signs]
        if "←" in latest_signs:
            texts.append(f"← {tr('the answer to a client')}")
        solid = meaning_of_solid_boxes(self._slide.scene.board)
        if FLAT["solid"][0] in signs and width_of(solid) > LONGEST_MEANING:
            texts.append(f"{'█'.join(FLAT['solid'])} {solid}")
        # In the middle, these words would seem to belong to a lane.
        return [[Span(f" {text}", "grey")] for text in wrapped(" · ".join(texts), self._width - 1)]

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

    def hint(self, text: str) -> Line:
        canvas = self._canvas()
        canvas.put(self.lanes.left - 1, 0, shortened(text, self._width - self.lanes.left), "amber")
        return canvas.rows[0]

    def add_rows(self, canvas: Canvas, rows: Sequence[tuple[Line, str]]) -> None:
        """Add rows at the bottom of a canvas, and name each phase beside the first of its rows."""
        named = ""
        for row, phase in rows:
            canvas.rows.append(row)
            if self._indent and phase not in ("", named):
                canvas.put(1, len(canvas.rows) - 1, _heading(phase), "ink", bold=True)
                named = phase

    def last_rows(self, at_least: int) -> list[tuple[Line, str]]:
        """The bottom of the diagram, with this many rows or more if it has them. Each row comes with its phase."""
        at = self._slide.at
        rows = self._rows_in_flight()
        while at > 0 and len(rows) < at_least:
            first = self._first_of_line(at)
            rows[:0] = self._rows_of_round(at, first)
            at = first - 1
        return rows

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

    def _rows_of_round(self, at: int, first: int) -> list[tuple[Line, str]]:
        """The rows of a round, each with its phase. Its summary also stands for the rounds from `first` on."""
        still = self._still
        section = self._section(at)
        pen = BRIGHT if at == self._slide.at else PALE
        canvas = self._canvas()
        left = self.lanes.left
        # A sentence with the result of these rounds says more than their topic.
        summaries = [self._section(each).summary for each in range(at, first - 1, -1)]
        summary = next((text for text in summaries if text not in ("", section.topic)), section.summary)
        for y, text in enumerate(wrapped(summary, self._width - left - 4)):
            canvas.put(left + 1, y, f"  {text}" if y else f"⋯ {text}", pen.word_tone)
        summary_rows = len(canvas.rows)
        of_summary = phase_of_summary(still.deck, first, self._section(first).folded) if summary_rows else ""
        rows = self._dated(self._rows_of_events(section), at, are_simultaneous=section.is_exchange)
        if at == self._slide.at:
            rows += self._flying_rows(self._flying_in_round())
        rows += self.lanes.rows_of(strokes_of(still.blocked_below(at, current=self._slide.at)))
        # No step is moved across a fault, so the recorded world before the round's first step will do.
        before = still.events.world_after(min(still.deck.rounds[at].numbers, default=0))
        heights = self.lanes.draw(canvas, rows, _statuses_in(before), pen)
        phases = [of_summary] * summary_rows + self._phases_of_lines(rows, heights, at, of_summary)
        numbers = {summary_rows: str(at), 0: str(first)}
        if first == at:
            numbers = {0: str(at)}
        elif not section.events and len(f"{first}–{at}") <= GUTTER:
            numbers = {0: f"{first}–{at}"}
        for y, number in numbers.items():
            if y < len(canvas.rows):
                canvas.put(self._indent, y, number.rjust(GUTTER - 2), pen.word_tone, bold=pen.is_bold)
        if pen is BRIGHT:
            for y in range(len(canvas.rows)):
                canvas.put(left - 1, y, CURRENT, "blue")
        return list(zip(canvas.rows, phases, strict=True))

    def _phases_of_lines(
        self, rows: Sequence[list[Stroke]], heights: Sequence[int], at: int, of_summary: str = ""
    ) -> list[str]:
        """The phase of each line that these rows of a round have taken. An arrow's label may have a line of its own."""
        events = [[stroke.event for stroke in row] for row in rows]
        phases = phases_of_rows(self._still.deck, at, events, of_summary)
        return [phase for phase, height in zip(phases, heights, strict=True) for _ in range(height)]

    def _rows_of_events(self, section: Section) -> list[list[Stroke]]:
        if not section.is_exchange:
            parts = [stroke for stroke in strokes_of(section.events) if stroke.part != "leaves"]
            return self.lanes.rows_of([stroke._replace(part="whole") for stroke in parts], passes_departures=True)
        messages = sorted((event for event in section.events if event.to), key=lambda event: (event.step, event.serial))
        broadcasts: defaultdict[tuple[Address, str, str], list[Stroke]] = defaultdict(list)
        for event in messages:
            broadcasts[event.lane, event.text, event.fate].append(Stroke((event.step, 0), event))
        first_arrival = min(event.ended for event in messages)
        above = [event for event in section.events if not event.to and event.step < first_arrival]
        below = [event for event in section.events if not event.to and event.step >= first_arrival]
        return [*self.lanes.rows_of(strokes_of(above)), *broadcasts.values(), *self.lanes.rows_of(strokes_of(below))]

    def _flying_in_round(self) -> list[StillEvent]:
        """The messages in flight that stand in the current round: its news, and those that leave a node blocked."""
        at = self._slide.at
        news = self._still.news_in_flight(at)
        blocked = {mark.lane for mark in self._still.blocked_below(at, current=at)}
        return [event for event in self._still.in_flight(at) if event in news or blocked & {event.lane, event.to}]

    def _rows_in_flight(self) -> list[tuple[Line, str]]:
        """The rows below the current round, each with its phase."""
        slide = self._slide
        still = self._still
        canvas = self._canvas()
        above = self._flying_in_round()
        rows = self._flying_rows([event for event in still.in_flight(slide.at) if event not in above])
        # The board knows which messages would give the answer away, and which ones real servers have lost.
        has_others = still.details and not slide.question and not still.events.is_recording
        others = self._flying_rows(still.others_in_flight(slide.at)) if has_others else []
        rows += others[-MOST_ROWS_IN_FLIGHT:]
        heights = self.lanes.draw(canvas, rows, self.statuses, PALE)
        phases = self._phases_of_lines(rows, heights, slide.at)
        older_count = sum(map(len, others[:-MOST_ROWS_IN_FLIGHT]))
        if older_count:
            text = tr("⋯ and {count} more in flight", count=older_count)
            left = self.lanes.left + 1
            canvas.put(left, len(canvas.rows), shortened(text, self._width - left), "grey")
            phases.append("")
        return list(zip(canvas.rows, phases, strict=True))

    def _flying_rows(self, events: Sequence[StillEvent]) -> list[list[Stroke]]:
        strokes = [Stroke((event.step, 0), event) for event in events]
        return self._dated(self.lanes.rows_of(strokes, passes_departures=True), self._slide.at + 1)

    def _dated(self, undated: Sequence[list[Stroke]], at: int, are_simultaneous: bool = False) -> list[list[Stroke]]:
        """Mark each message in the rows of a round that lies below a later event of its sender as "earlier"."""
        round_of = self._still.events.round_of
        sending_rounds = [round_of[stroke.event.step] for row in undated for stroke in row if stroke.event.to]
        first_round = max(min(sending_rounds, default=at), at - LONG_AGO)
        latest: dict[Address, int] = {}  # the step of the latest event that is drawn on each lane so far
        for earlier in range(first_round, at):
            _note_steps(self._section(earlier).events, latest)
            if earlier < self._slide.at:  # In the current round, these marks stand below the messages in flight.
                _note_steps(self._still.blocked_below(earlier, current=self._slide.at), latest)
        rows = []
        for row in undated:
            dated = []
            for stroke in row:
                event = stroke.event
                is_late = latest.get(event.lane, 0) > event.step or round_of[event.step] < first_round
                dated.append(stroke._replace(part="earlier") if is_late else stroke)
            rows.append(dated)
            if not are_simultaneous:
                _note_steps([stroke.event for stroke in row], latest)
        return rows


def _is_current(row: Line) -> bool:
    return any(cell.text == CURRENT for cell in row)


def _top_that_shows_the_round(rows: Sequence[Line], room: int) -> int:
    """The messages in flight must not push the current round out of sight. If that is too tall, show its end."""
    current = [y for y, row in enumerate(rows) if _is_current(row)] or [len(rows)]
    # The first and the last row of the window may be taken by hints.
    return max(current[0] - 1, current[-1] + 2 - room, 0)


def _heading(phase: str) -> str:
    """The name of a phase in the margin, where the order of the phases needs no numbers."""
    return re.sub(r"^\d+\. ?", "", phase).upper()


def _note_steps(events: Sequence[StillEvent], latest: dict[Address, int]) -> None:
    """Equal messages count from the first of them, so an answer to a quorum is not late for those that come after."""
    steps: defaultdict[tuple[Address, str, str], list[int]] = defaultdict(list)
    for event in events:
        if event.kind == "value":  # It only reminds the reader of a node's state.
            continue
        steps[event.lane, event.kind, event.text].append(event.step)
        if event.to and event.fate in ARRIVES:
            steps[event.to, "arrival", event.text].append(event.ended)
    for (lane, _, _), numbers in steps.items():
        latest[lane] = max(latest.get(lane, 0), min(numbers))


def _statuses_in(world: World) -> dict[Address, Status]:
    """The nodes that are not running."""
    stopped = {node: machine for node, machine in world.machines.items() if not machine.running}
    return {node: "paused" if machine.up else "down" for node, machine in stopped.items()}
