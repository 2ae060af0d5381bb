"""Draws the rows of a sequence diagram. Time runs downward, and each node has a lane.

The lanes hold only arrows and marks. One column beside them has all the words, so a label never leaves its arrow's row.
"""

from collections.abc import Collection, Mapping, Sequence
from itertools import pairwise
from typing import Literal

from consensus_lab.board.slide import FAILURE
from consensus_lab.board.stills.event_rows import is_crash
from consensus_lab.board.stills.events import ARRIVES
from consensus_lab.board.terminal.canvas import Canvas, Span, Spot, length_of
from consensus_lab.board.terminal.row_words import Row, wordings_of
from consensus_lab.board.text import shortened, width_of, wrapped
from consensus_lab.kernel import CLIENT, Address
from consensus_lab.language.sentences import tr

WORD_COLUMNS = 42
"""The lanes spread only while the words keep this many columns, and half of the window."""
FEWEST_WORD_COLUMNS = 20
"""If even the closest lanes leave less than this, the words of each row stand above it."""
PITCHES = range(13, 2, -1)
"""The distances between two lanes, from the best to the closest. Long names need more."""
GAP = 2
"""Between the phrases of a row."""
HEAD_ROWS = 2
TIPS = {"arrived": "▶◀", "refused": "▶◀", "lost": "✗✗", "flying": "▷◁", "held": "▷◁"}
"""The tip of an arrow to the right, and that of an arrow to the left, by the fate of its message."""
STUB = 2
"""The length of the shaft at the mark for the end of a delayed message."""

Status = Literal["down", "paused"]
Statuses = dict[Address, Status]
"""The nodes that are not running."""


class Lanes:
    """The columns of a diagram between `left` and `right`: first the lanes, and from `words_left` on their words."""

    def __init__(self, nodes: Sequence[Address], left: int, right: int) -> None:
        self.left = left
        self.right = right
        self._names = {node: tr("client") if node == CLIENT else node for node in nodes}
        widths = [width_of(name) for name in self._names.values()]
        for pitch in PITCHES:
            places = _places(widths, left, pitch)
            self.words_left = places[-1] + max(min(pitch, 5), (widths[-1] + 1) // 2 + GAP)
            if right - self.words_left >= max(WORD_COLUMNS, right // 2):
                break
        self._has_words_above = right - self.words_left < FEWEST_WORD_COLUMNS
        if self._has_words_above:
            pitch = max((right - left) // len(widths), 1)
            places = [left + pitch // 2 + pitch * place for place in range(len(widths))]
            self._names = {node: shortened(name, max(pitch - 1, min(pitch, 2))) for node, name in self._names.items()}
            self.words_left = left
        self._lanes_right = right if self._has_words_above else self.words_left
        self.xs = dict(zip(self._names, places, strict=True))

    def draw_heads(self, canvas: Canvas, statuses: Statuses, leaders: Mapping[Address, str]) -> None:
        """The names of the nodes, and below them who is down or paused. `leaders` has a badge for each that leads."""
        states = {node: (badge.lstrip("★☆ "), "☆" if "☆" in badge else "★", "ink") for node, badge in leaders.items()}
        for node, status in statuses.items():
            states[node] = (tr("down"), "✗", FAILURE) if status == "down" else (tr("paused"), "‖", "amber")
        for node, x in self.xs.items():
            name = self._names[node]
            left = x - width_of(name) // 2
            canvas.put(left, 0, name, FAILURE if statuses.get(node) == "down" else "ink", bold=True)
            canvas.spots.append(Spot(left, 0, width_of(name), 1, node))
            if node in states:
                word, sign, tone = states[node]
                text = word if word and self._has_room_below(node, width_of(word), states) else sign
                canvas.put(x - width_of(text) // 2, 1, text, tone)

    def _has_room_below(self, node: Address, width: int, marked: Collection[Address]) -> bool:
        """Whether a word below a name stays clear of the other lanes, and of the words below the `marked` nodes."""
        x = self.xs[node]
        distances = {other: abs(x - place) for other, place in self.xs.items() if other != node}
        is_clear = all(distance > (width if other in marked else width // 2) for other, distance in distances.items())
        return is_clear and width // 2 <= x < self._lanes_right - (width + 1) // 2

    def draw_titles(self, canvas: Canvas, *choices: Mapping[Address, str]) -> None:
        """Say above the words what the nodes are, so that no title widens a lane. The first choice that fits counts."""
        if self._has_words_above:
            return
        for titles in choices:
            nodes_by_title: dict[str, list[Address]] = {}
            for node in filter(titles.__contains__, self.xs):
                nodes_by_title.setdefault(titles[node], []).append(node)
            if len(nodes_by_title) == 1:  # A title that all nodes have tells nobody apart.
                return
            phrases = [
                Span(tr("{who}: {what}", who=" ".join(nodes), what=title), "grey")
                for title, nodes in nodes_by_title.items()
                if title
            ]
            lines = _in_lines(phrases, self.right - self.words_left, gap=GAP + 1)
            if len(lines) <= HEAD_ROWS or titles is choices[-1]:
                for y, line in enumerate(lines):
                    canvas.write_if_unused(self.words_left, y, *line)
                return

    def add_empty_line(self, canvas: Canvas, statuses: Statuses) -> int:
        """Add a line that has only the lanes, and return its number. A node that is down has no lane."""
        y = len(canvas.rows)
        canvas.row(y)
        for node, x in self.xs.items():
            if statuses.get(node) != "down":
                canvas.put(x, y, "┊" if node in statuses else "│", "faint")
        return y

    def add_row(self, canvas: Canvas, row: Row, statuses: Statuses) -> None:
        """Add a row at the bottom of a canvas. `statuses` is updated if a node stops or goes on in this row."""
        lines = self._words_of(row, statuses)
        if self._has_words_above:
            for line in lines:
                canvas.write(self.left, len(canvas.rows), *line)
            lines = []
        y = self.add_empty_line(canvas, statuses)
        if row.events[0].to:
            self._draw_arrows(canvas, y, row)
        else:
            self._draw_marks(canvas, y, row)
        for event in row.events:
            if event.kind == "down" and event.on:
                statuses[event.lane] = "down" if is_crash(event) else "paused"
            elif event.kind == "down":
                statuses.pop(event.lane, None)
        for number, line in enumerate(lines):
            canvas.write(self.words_left, self.add_empty_line(canvas, statuses) if number else y, *line)

    def _words_of(self, row: Row, statuses: Statuses) -> list[list[Span]]:
        """The lines of the fullest wording that fits into one, if there is such a wording."""
        room = self.right - self.words_left
        crashed = [node for node, status in statuses.items() if status == "down"]
        wordings = wordings_of(row, list(self.xs), crashed)
        fitting = (
            phrases
            for width in (room - row.margin, room)
            for phrases in wordings
            if length_of(phrases) + GAP * (len(phrases) - 1) <= width
        )
        # Words that need a second line anyway have room for everything, except in a tiny window.
        phrases = next(fitting, wordings[-1] if self._has_words_above else wordings[0])
        return _in_lines(phrases, room, GAP, indent=GAP)

    def _draw_arrows(self, canvas: Canvas, y: int, row: Row) -> None:
        """One line from each sender to each receiver. The end of a delayed message has only the last bit of it."""
        fate = row.events[0].fate
        ends = [(self.xs[event.lane], self.xs[event.to]) for event in row.events]
        if row.events[0].sent_in is None:
            left = min(map(min, ends))
            right = max(map(max, ends))
            shaft = ("━" if row.is_current else "─") if fate in ARRIVES else "╌"
            canvas.put(left, y, shaft * (right - left + 1), row.tone)
            for start, _ in ends:
                canvas.put(start, y, "●", row.tone)
        else:
            ends = [(end + 1 if start == end else start, end) for start, end in ends]  # One to itself has a tip, too.
            for start, end in ends:
                canvas.put(end - STUB if start < end else end + 1, y, "╌" * STUB, row.tone)
        to_the_right, to_the_left = tuple(TIPS[fate])
        from_the_left = {end for start, end in ends if start < end}
        from_the_right = {end for start, end in ends if start > end}
        tone = FAILURE if fate == "lost" else row.tone
        for end in from_the_left | from_the_right:
            if end in from_the_left and end in from_the_right and fate != "lost":
                canvas.put(end - 1, y, f"{to_the_right}│{to_the_left}", tone)
            else:
                canvas.put(end, y, to_the_right if end in from_the_left else to_the_left, tone)

    def _draw_marks(self, canvas: Canvas, y: int, row: Row) -> None:
        event = row.events[0]
        if event.kind in ("cut", "violation"):  # A cut spans the ends of its links, and the others span all nodes.
            ends = {node for link in event.cuts for node in link} or self.xs.keys() - {CLIENT}
            xs = [x for node, x in self.xs.items() if node in ends]
            canvas.put(min(xs), y, "·" * (max(xs) - min(xs) + 1), row.tone)
        sign = "✗" if is_crash(event) else "■" if row.is_final else "□"
        for each in row.events:
            for node in filter(self.xs.__contains__, each.among or [each.lane]):
                canvas.put(self.xs[node], y, sign, row.tone)


def _places(widths: Sequence[int], left: int, pitch: int) -> list[int]:
    """The columns of lanes whose names have these widths."""
    space = min(pitch - 2, GAP)
    places = [left + widths[0] // 2]
    for one, other in pairwise(widths):
        places.append(places[-1] + max(pitch, (one + 1) // 2 + space + other // 2))
    return places


def _in_lines(phrases: Sequence[Span], width: int, gap: int, indent: int = 0) -> list[list[Span]]:
    """Put phrases side by side, and indent all lines but the first. A phrase is divided only if no line can hold it."""
    lines: list[list[Span]] = []
    for phrase in phrases:
        is_whole = width_of(phrase.text) <= (width - indent if lines else width)
        for number, text in enumerate([phrase.text] if is_whole else wrapped(phrase.text, width - indent)):
            part = phrase._replace(text=text)
            if lines and not number and length_of(lines[-1]) + gap + width_of(text) <= width:
                lines[-1] += [Span(" " * gap), part]
            else:
                lines.append([Span(" " * indent), part] if lines else [part])
    return lines
