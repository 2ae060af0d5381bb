"""Draws one row of a space-time diagram in box-drawing characters. Time runs down, and lanes are columns.

A message leaves its sender along the row, turns into a track beside its receiver's lane, and turns again where it
arrives: ``●─Yes──╮`` ... ``╰▶○``. Each kind of event has a sign of its own and a label, so colour is never needed. The
result is characters with the names of their colours; a widget draws them.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import groupby

from consensus_lab.kernel import Address
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import tr
from consensus_lab.tui.diagram import DiagramLine, LanePlaces, PassingArrow
from consensus_lab.tui.labels import Labels, forms

GLYPHS = {
    "deliver": "○", "fire": "◆", "sync": "◇", "submit": "●", "crash": "✗", "recover": "▲", "pause": "▼", "resume": "▲",
}  # fmt: skip
"""The sign on the lane of the node that acts. See the help screen."""

SENDS, DECIDES, REFUSES = "●", "★", "⊘"
LIFELINES = {"up": "│", "paused": "╎", "down": " "}
COLOURS = {"fire": "timer", "sync": "disk", "submit": "client", "recover": "repair", "resume": "repair"}
ABOUT_MESSAGES = ("drop", "duplicate", "delay")


class DiagramRenderer(LanePlaces):
    """Draws any line of a diagram of this width."""

    def __init__(self, lanes: Sequence[Address], width: int, labels: Labels | None = None) -> None:
        super().__init__(lanes, width)
        self.labels = labels or Labels()

    def draw(self, row: DiagramLine) -> ColouredRuns:
        """One row as characters."""
        cells = Cells(self.width)
        self._lifelines(cells, row)
        for passing in row.arrows:
            self._arrow(cells, passing)
        self._signs(cells, row)
        if row.part == 0:
            self._label_event(cells, row)
        self._label_message(cells, row)
        return cells.runs()

    def _lifelines(self, cells: Cells, row: DiagramLine) -> None:
        for lane, status in zip(self.lanes, row.node_status, strict=True):
            x = self.at[lane]
            if status != "down":
                cells.join(x, UP | DOWN, "lane", 1)
                cells.put(x, LIFELINES[status], "lane", 1)

    # -- arrows ------------------------------------------------------------------------------------------------------

    def _turn(self, passing: PassingArrow) -> tuple[int, int]:
        """Where the arrow's track runs, and on which side of the receiver's lane: -1 left, 1 right."""
        arrow = passing.arrow
        to = self.at[arrow.to]
        side = -1 if self.at.get(arrow.sender, -1) < to else 1
        most = max((self.pitch - 2) // 2, 2)
        offsets = [*range(2, most + 1, 2), *range(3, most + 1, 2)]  # with spaces between them while there is room
        return to + side * offsets[passing.track % len(offsets)], side

    def _arrow(self, cells: Cells, passing: PassingArrow) -> None:
        arrow = passing.arrow
        colour, (turn, side) = self.labels.colour(arrow.label), self._turn(passing)
        if passing.does == "leaves":
            start = self.at.get(arrow.sender, -1)
            self._uncover(cells, start, turn)
            cells.horizontal(start, turn, colour)
            cells.join(turn, (LEFT if turn > start else RIGHT) | DOWN, colour, 4)
        elif passing.does == "ends":
            self._end(cells, passing, turn, side, colour)
        else:
            cells.join(turn, UP | DOWN, colour, 2)

    def _end(self, cells: Cells, passing: PassingArrow, turn: int, side: int, colour: str) -> None:
        if passing.arrow.lost:
            cells.put(turn, "✗", "fault", 7)
            return
        to = self.at[passing.arrow.to]
        cells.join(turn, UP | (RIGHT if side < 0 else LEFT), colour, 4)
        cells.horizontal(turn, to, colour)
        cells.put(to + side, "▶" if side < 0 else "◀", colour, 6)

    def _uncover(self, cells: Cells, start: int, end: int) -> None:
        """Let a line that crosses a lane join it, where its sign would hide the line."""
        for x in self.at.values():
            if min(start, end) < x < max(start, end):
                cells.glyphs[x] = ""

    # -- the node that acts --------------------------------------------------------------------------------------------

    def _signs(self, cells: Cells, row: DiagramLine) -> None:
        event = row.event
        for passing in row.arrows:
            sender = passing.arrow.sender
            if passing.does != "leaves" or sender not in self.at:
                continue
            if row.part and sender == event.actor:  # its sign stands above: this is the same event
                cells.branch(self.at[sender], RIGHT if self._turn(passing)[0] > self.at[sender] else LEFT)
            else:
                cells.put(self.at[sender], SENDS, self.labels.colour(passing.arrow.label), 8)
        if row.part == 0 and event.actor in self.at and event.verb not in ABOUT_MESSAGES:
            cells.put(self.at[event.actor], self._sign(row), self._colour(row), 9)

    def _sign(self, row: DiagramLine) -> str:
        event = row.event
        if row.decided:
            return DECIDES
        if event.refused:
            return REFUSES
        if event.verb == "deliver" and any(p.does == "leaves" and p.arrow.sender == event.actor for p in row.arrows):
            return SENDS
        return GLYPHS.get(event.verb, SENDS)

    def _colour(self, row: DiagramLine) -> str:
        event = row.event
        if row.decided:
            return "decided"
        if event.refused:
            return "fault"
        if event.verb == "deliver":
            return self.labels.colour(event.label)
        return COLOURS.get(event.verb, "fault")

    # -- labels ------------------------------------------------------------------------------------------------------

    def _label_message(self, cells: Cells, row: DiagramLine) -> None:
        """Name the message that leaves on this line: on its line if there is room, else at one of its ends.

        The first fact matters more than the place, so a label with it may even hide where the line branches. The tracks
        that begin there go on in the next line.
        """
        leaving = [passing for passing in row.arrows if passing.does == "leaves"]
        if not leaving:
            return
        arrow = leaving[0].arrow
        texts, colour = forms(arrow.label, arrow.facts), self.labels.colour(arrow.label)
        if row.event.verb == "duplicate":
            texts = tuple(tr("duplicate {message}", message=text) for text in texts)
        start, turns = self.at.get(arrow.sender, -1), [self._turn(passing)[0] for passing in leaving]
        ways = [range(start, end, _towards(start, end)) for end in dict.fromkeys((max(turns), min(turns)))]
        fits = (cells.on_line, lambda x: cells.on_line(x, crossed=True))
        plain = [run for fit in fits for way in ways for run in _runs(way, fit)]
        branching = [run for way in ways for run in _runs(way, cells.on_branching_line)]
        ends = [(way.stop, way.step) for way in ways]
        if row.part or not row.texts:  # else the label of the event stands there
            ends.append((start, -ways[0].step))
        for some in (texts[:-1], texts[-1:]):
            for text in some:
                if _on_line(cells, plain, text, colour) or _beside(cells, ends, text, colour):
                    return
            if any(_on_line(cells, branching, text, colour) for text in some):
                return
        _anywhere(cells, start, texts[-1], colour)

    def _label_event(self, cells: Cells, row: DiagramLine) -> None:
        event = row.event
        if not row.texts:
            return
        if event.actor is None:
            cells.put(1, f" {row.texts[0]} ", "fault", 6)
        elif event.actor in self.at:
            x, colour = self.at[event.actor], self._colour(row)
            ends = [self._turn(passing)[0] for passing in row.arrows if passing.does == "ends"]
            if event.verb in ABOUT_MESSAGES and ends:
                x = ends[0]
            near = [end for end in ends if abs(end - x) <= self.pitch // 2]
            places = [(max([x, *near]), 1), (min([x, *near]), -1)]
            places.sort(key=lambda place: place[0] != x)  # directly at the sign, rather than behind the arrow
            if not any(_beside(cells, places, text, colour) for text in row.texts):
                _anywhere(cells, x, row.texts[-1], colour)


def _towards(start: int, end: int) -> int:
    """The step of a walk from start to end."""
    return 1 if end > start else -1


def _runs(line: range, fits: Callable[[int], bool]) -> list[list[int]]:
    """The unbroken stretches of a line on which something holds, in the direction of the line."""
    return [list(run) for holds, run in groupby(line, fits) if holds]


def _on_line(cells: Cells, stretches: Sequence[Sequence[int]], text: str, colour: str) -> bool:
    """Write the text on the first stretch of line that stays in sight on both sides of it. False when there is none."""
    length = columns(text)
    for stretch in stretches:
        if len(stretch) >= length + 2:
            cells.put(min(stretch[1], stretch[length]), text, colour, 6)
            return True
    return False


def _beside(cells: Cells, places: Sequence[tuple[int, int]], text: str, colour: str) -> bool:
    """Write the text beside one of these cells: (x, 1) is to its right, (x, -1) to its left. False without room.

    An empty place is preferred. Otherwise it hides lanes and tracks that only pass: they go on above and below.
    """
    padded = f" {text} "
    length = columns(padded)
    for is_free in (cells.empty, lambda x: cells.empty(x) or cells.passed(x)):
        for x, side in places:
            first = x + 1 if side > 0 else x - length
            inside = first + 1 >= 0 and first + length - 1 <= cells.width
            if inside and all(map(is_free, range(max(first, 0), min(first + length, cells.width)))):
                cells.put(first, padded, colour, 5)
                return True
    return False


def _anywhere(cells: Cells, x: int, text: str, colour: str) -> None:
    """Write the text as near to x as there is room for it, which the crosses of lost messages may have taken."""
    nearest = sorted(range(-1, cells.width + 1), key=lambda place: abs(place - x))
    _ = any(_beside(cells, [(place, 1 if place >= x else -1)], text, colour) for place in nearest)


# -- cells -------------------------------------------------------------------------------------------------------------
# One row of a drawing made of box-drawing characters.

LEFT, RIGHT, UP, DOWN = 1, 2, 4, 8
SHAPE = {
    LEFT: "─", RIGHT: "─", LEFT | RIGHT: "─", UP: "│", DOWN: "│", UP | DOWN: "│",
    LEFT | DOWN: "╮", RIGHT | DOWN: "╭", LEFT | UP: "╯", RIGHT | UP: "╰",
    LEFT | UP | DOWN: "┤", RIGHT | UP | DOWN: "├", LEFT | RIGHT | DOWN: "┬", LEFT | RIGHT | UP: "┴",
    LEFT | RIGHT | UP | DOWN: "┼",
}  # fmt: skip

SECOND_HALF = "\0"
"""Stands in the cell to the right of a character that takes two."""

ColouredRuns = list[tuple[str, str]]
"""Runs of characters of one colour: (characters, name of the colour)."""


class Cells:
    """A row of characters. Lines join where they meet. Of two things in one cell, that of the higher rank is seen."""

    def __init__(self, width: int) -> None:
        self.width = width
        self.joins = [0] * width
        self.glyphs = [""] * width
        self.colours = [""] * width
        self.ranks = [0] * width

    def join(self, x: int, sides: int, colour: str, rank: int) -> None:
        """Add a piece of line to a cell."""
        if 0 <= x < self.width:
            self.joins[x] |= sides
            if rank >= self.ranks[x]:
                self.colours[x], self.ranks[x] = colour, rank

    def put(self, x: int, text: str, colour: str, rank: int) -> None:
        """Write over characters of a lower rank."""
        halves = text if text.isascii() else "".join(sign + SECOND_HALF * (columns(sign) - 1) for sign in text)
        for place, character in enumerate(halves, x):
            if 0 <= place < self.width and rank >= self.ranks[place]:
                self.glyphs[place], self.colours[place], self.ranks[place] = character, colour, rank

    def branch(self, x: int, side: int) -> None:
        """Let a horizontal line begin at a lane."""
        self.glyphs[x] = ""
        self.joins[x] |= side

    def horizontal(self, start: int, end: int, colour: str) -> None:
        """A line from beside `start` up to, but without, `end`."""
        step = 1 if end > start else -1
        for x in range(start + step, end, step):
            self.join(x, LEFT | RIGHT, colour, 3)

    def empty(self, x: int) -> bool:
        """Whether nothing is drawn here."""
        return 0 <= x < self.width and not self.joins[x] and not self.glyphs[x]

    def on_line(self, x: int, *, crossed: bool = False) -> bool:
        """Whether a horizontal line is drawn here, on which a label can stand; `crossed`: or one that others cross."""
        allowed = (LEFT | RIGHT, LEFT | RIGHT | UP | DOWN) if crossed else (LEFT | RIGHT,)
        return 0 <= x < self.width and self.joins[x] in allowed and not self.glyphs[x]

    def on_branching_line(self, x: int) -> bool:
        """Whether a horizontal line goes through here, whatever crosses it or branches off."""
        return 0 <= x < self.width and self.joins[x] & (LEFT | RIGHT) == LEFT | RIGHT and not self.glyphs[x]

    def passed(self, x: int) -> bool:
        """Whether there is only a lane or a track here, which goes on above and below."""
        return 0 <= x < self.width and self.joins[x] == UP | DOWN and self.ranks[x] <= 2

    def runs(self) -> ColouredRuns:
        characters = (self._character(x) for x in range(self.width))
        runs = groupby(zip(self.colours, characters, strict=True), key=lambda cell: cell[0])
        return [("".join(character for _, character in cells), colour) for colour, cells in runs]

    def _character(self, x: int) -> str:
        if self.glyphs[x]:
            return self.glyphs[x].replace(SECOND_HALF, "")
        sides = self.joins[x]
        if sides == UP | DOWN:
            return "┆"
        return SHAPE[sides] if sides else " "
