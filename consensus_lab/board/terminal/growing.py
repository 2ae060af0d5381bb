"""A window on a growing still. The heads of the lanes stay at its top, and the rounds scroll below them.

Each round has its own rows, which no later round changes. So only the rounds in sight need to be laid out, from the
current one upward. The messages that are still in flight come last.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from consensus_lab.board.scenes import cuts_in_words
from consensus_lab.board.slide import FAILURE, Slide
from consensus_lab.board.stills.events import ARRIVES, StillEvent
from consensus_lab.board.stills.growing import GrowingStill
from consensus_lab.board.terminal.canvas import Canvas, Line, Spot
from consensus_lab.board.terminal.remarks import alarm_lines, paragraph
from consensus_lab.board.terminal.sequence import BRIGHT, PALE, Lanes, Part, Status, Stroke, strokes_of
from consensus_lab.board.terminal.still import note_lines
from consensus_lab.board.text import shortened, width_of, wrapped
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.sim import World

GUTTER = 5
"""The columns at the left for the numbers of the rounds."""
FEWEST_ROWS = 4
MOST_ROWS_IN_FLIGHT = 3
LONG_AGO = 12
"""A message that has been in flight for more rounds than this is overdue, whatever its sender has done since."""


class GrowingDiagram:
    """Draws a growing still, and remembers how far the viewer has scrolled in the current round."""

    def __init__(self, still: GrowingStill) -> None:
        self.still = still
        self.scrolled = 0  # in rows: negative toward earlier rounds, and positive toward the notes
        self._at = 0

    def draw(self, slide: Slide, width: int, height: int) -> Canvas:
        """The diagram up to the slide's round."""
        if slide.at != self._at:
            self._at = slide.at
            self.scrolled = 0
        painter = _Painter(self.still, slide, width)
        canvas = painter.heads()
        remarks = painter.remarks()
        room = max(height - len(canvas.rows) - len(remarks), FEWEST_ROWS)
        bottom = len(canvas.rows) + room

        rows = painter.last_rows(at_least=room + 1 - min(self.scrolled, 0))
        notes = painter.notes()
        usual_top = max(len(rows) + min(len(notes), 1) - room, 0)  # One row tells that there are notes.
        rows += notes
        top = max(min(usual_top + self.scrolled, len(rows) - room), 0)
        self.scrolled = top - usual_top
        visible = rows[top : top + room]
        if top > 0:
            visible[0] = painter.hint(tr("↑ earlier events"))
        if top + room < len(rows):
            visible[-1] = painter.hint(tr("↓ notes") if self.scrolled >= 0 else tr("↓ later events"))
        canvas.rows += visible

        while len(canvas.rows) < bottom - 1 and not notes:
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
        self.lanes = Lanes(list(still.lanes), GUTTER, width - 1)
        self.statuses = _statuses_in(still.deck.world(slide.at))

    def _canvas(self) -> Canvas:
        canvas = Canvas(self._width)
        canvas.failure = self._slide.frame.failure
        return canvas

    def heads(self) -> Canvas:
        """The names of the nodes. Their roles get a second row, unless all are the same."""
        canvas = self._canvas()
        nouns = self._still.lanes
        has_second_row = len(set(nouns.values())) > 1
        canvas.row(int(has_second_row))
        leaders = {card.name for card in self._slide.scene.cards if card.standing.rank == "leader"}
        for node, x in self.lanes.xs.items():
            name = shortened(node, self.lanes.pitch - 1)
            left = x - width_of(name) // 2
            status = self.statuses.get(node)
            right = canvas.put(left, 0, name, FAILURE if status == "down" else "ink", bold=True)
            canvas.spots.append(Spot(left, 0, right - left, 1, node))
            if width_of(name) + 4 < self.lanes.pitch and (status or node in leaders):
                sign, tone = {"down": ("✗", FAILURE), "paused": ("‖", "amber")}.get(status or "", ("★", "ink"))
                canvas.put(right + 1, 0, sign, tone, bold=True)
            noun = nouns[node]
            if has_second_row and self._still.has_nouns(self._slide.at) and width_of(noun) < self.lanes.pitch:
                canvas.put(x - width_of(noun) // 2, 1, noun, "grey")
        return canvas

    def remarks(self) -> list[Line]:
        """What stays below the diagram, however far it scrolls."""
        scene = self._slide.scene
        lines = paragraph("   ".join(self._still.explanations(self._slide.at)), self._width, "grey")
        if scene.bubble and scene.bubble.is_thought and not self._still.has_notes(self._slide.at):
            thought = tr("{node} thinks: {text}", node=scene.bubble.speaker, text=scene.bubble.text)
            lines += paragraph(thought, self._width, "ink", bold=True)
        lines += paragraph(cuts_in_words(scene), self._width, FAILURE)
        return [*lines, *alarm_lines(scene, self._width)]

    def hint(self, text: str) -> Line:
        canvas = self._canvas()
        canvas.put(GUTTER - 1, 0, shortened(text, self._width - GUTTER), "amber")
        return canvas.rows[0]

    def notes(self) -> list[Line]:
        canvas = self._canvas()
        if self._still.planned and self._still.has_notes(self._slide.at):
            for y, text in enumerate(note_lines(self._still.planned, self._width - GUTTER)):
                canvas.words(GUTTER - 1, y, text)
        return canvas.rows

    def last_rows(self, at_least: int) -> list[Line]:
        """The bottom of the diagram, with this many rows or more if it has them."""
        rows = self._rows_in_flight()
        at = self._slide.at
        while at >= 0 and len(rows) < at_least:
            rows[:0] = self._rows_of_round(at)
            at -= 1
        return rows

    def _rows_of_round(self, at: int) -> list[Line]:
        still = self._still
        section = still.section(at)
        pen = BRIGHT if at == self._slide.at else PALE
        canvas = self._canvas()
        for y, text in enumerate(wrapped(section.summary, self._width - GUTTER - 4)):
            canvas.put(GUTTER + 1, y, f"  {text}" if y else f"⋯ {text}", pen.word_tone)
        events = section.events
        if not still.has_notes(self._slide.at):
            events = [event._replace(note=0) for event in events]
        if section.is_exchange:
            in_order = sorted(events, key=lambda event: (event.step, event.serial))
            strokes = [Stroke((event.step, 0), event) for event in in_order]
        else:
            strokes = [stroke._replace(part="whole") for stroke in strokes_of(events) if stroke.part != "leaves"]
        # No step is moved across a fault, so the recorded world before the round's first step will do.
        before = still.events.world_after(min(still.deck.rounds[at].numbers, default=0))
        rows = self._dated_rows(strokes, at, late="earlier" if section.is_exchange else "overdue")
        self.lanes.draw(canvas, rows, _statuses_in(before), pen)
        if canvas.rows and at > 0:
            canvas.put(0, 0, str(at).rjust(GUTTER - 2), "ink" if pen is BRIGHT else "faint", bold=pen.is_bold)
        if pen is BRIGHT:
            for y in range(len(canvas.rows)):
                canvas.put(GUTTER - 1, y, "▌", "blue")
        return canvas.rows

    def _rows_in_flight(self) -> list[Line]:
        slide = self._slide
        events = self._still.in_flight(slide.at)
        if slide.question or self._still.events.is_recording:
            # The board knows which messages would give the answer away, and which ones real servers have lost.
            links = {(arrow.sender, arrow.to) for arrow in slide.scene.arrows if arrow.fate in ("flying", "held")}
            events = [event for event in events if (event.lane, event.to) in links]
        strokes = [Stroke((event.step, 0), event) for event in events]
        rows = self._dated_rows(strokes, slide.at + 1, late="earlier")
        canvas = self._canvas()
        self.lanes.draw(canvas, rows[-MOST_ROWS_IN_FLIGHT:], self.statuses, PALE._replace(line_tone="grey"))
        older_count = sum(map(len, rows[:-MOST_ROWS_IN_FLIGHT]))
        if older_count:
            text = tr("⋯ and {count} more in flight", count=older_count)
            canvas.put(GUTTER + 1, len(canvas.rows), shortened(text, self._width - GUTTER - 1), "grey")
        return canvas.rows

    def _dated_rows(self, strokes: Sequence[Stroke], at: int, late: Part) -> list[list[Stroke]]:
        """The rows for the strokes of a round. A message that lies below a later event of its sender is `late`."""
        round_of = self._still.events.round_of
        sending_rounds = [round_of[stroke.event.step] for stroke in strokes if stroke.event.to]
        first_round = max(min(sending_rounds, default=at), at - LONG_AGO)
        latest: dict[Address, int] = {}  # the step of the latest event that is drawn on each lane so far
        for earlier in range(first_round, at):
            _note_steps(self._still.section(earlier).events, latest)
        rows = []
        for row in self.lanes.rows_of(strokes, passes_departures=True):
            dated = []
            for stroke in row:
                event = stroke.event
                is_late = latest.get(event.lane, 0) > event.step or round_of[event.step] < first_round
                dated.append(stroke._replace(part=late) if is_late else stroke)
            rows.append(dated)
            _note_steps([stroke.event for stroke in row], latest)
        return rows


def _note_steps(events: Sequence[StillEvent], latest: dict[Address, int]) -> None:
    """Equal messages count from the first of them, so an answer to a quorum is not late for those that come after."""
    steps: defaultdict[tuple[Address, str, str], list[int]] = defaultdict(list)
    for event in events:
        steps[event.lane, event.kind, event.text].append(event.step)
        if event.to and event.fate in ARRIVES:
            steps[event.to, "arrival", event.text].append(event.ended)
    for (lane, _, _), numbers in steps.items():
        latest[lane] = max(latest.get(lane, 0), min(numbers))


def _statuses_in(world: World) -> dict[Address, Status]:
    """The nodes that are not running."""
    stopped = {node: machine for node, machine in world.machines.items() if not machine.running}
    return {node: "paused" if machine.up else "down" for node, machine in stopped.items()}
