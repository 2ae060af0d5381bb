"""Finds room for the one speech bubble of a round, and draws it.

The bubble is drawn last, in the free rectangle that is nearest to its speaker. Of several nodes that say the same,
it takes the one with the most room. A straight tail leads to the speaker, or else to its message. Unless that tail is
short and ends at the speaker, the bubble has the speaker's name.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from operator import attrgetter
from typing import NamedTuple

from consensus_lab.board.slide import Arrow, Bubble, Scene
from consensus_lab.board.terminal.canvas import BLANK, Area, Canvas, Span, colored
from consensus_lab.board.terminal.shapes import BORDERS, edge
from consensus_lab.board.terminal.wires import Cell, Stage
from consensus_lab.board.text import width_of, wrapped
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr, translated

LINE_WIDTHS = (60, 34, 27, 22, 18, 15, 12, 10)
MOST_LINES = 5
LONGEST_TAIL = 10
MOST_MOUTHS = 6
CLEARLY_NEARER = 4
"""By so many columns, one node must be nearer to a bubble than another for a reader to notice it."""
# What makes a place worse, in columns of distance from the speaker.
COST_WITHOUT_TAIL = 14
COST_WITHOUT_BORDER = 45
COST_OF_LINE = 2
COST_AT_TOKEN = 6
COST_BESIDE_OTHER_NODE = 12
GOOD_ENOUGH = 12
"""We try no further mouths once a place costs no more than this."""


NOWHERE = Area(0, 0, 0, 0)
"""The mouth of a speaker that is not drawn. No tail leads to it."""


class Shape(NamedTuple):
    """One way to break a bubble's text into lines."""

    lines: tuple[str, ...]
    width: int
    has_border: bool = True

    @property
    def height(self) -> int:
        return len(self.lines) + (2 if self.has_border else 0)


class Mouth(NamedTuple):
    """Something at which a bubble may point: the box of a node that says these words, or the line with its token."""

    bubble: Bubble
    area: Area
    is_token: bool = False


class Place(NamedTuple):
    """Where a bubble stands. `tail` has the cells from the bubble to its mouth, with their characters."""

    mouth: Mouth
    shape: Shape
    area: Area
    tail: tuple[tuple[Cell, str], ...] = ()


class Option(NamedTuple):
    """A place, and how bad it is."""

    cost: float
    place: Place


def quoted(bubble: Bubble) -> str:
    """A bubble as a line of text."""
    text = f"{bubble.text} ({bubble.name})" if bubble.name else bubble.text
    return f"{_speaker(bubble)}: {text}"


def _speaker(bubble: Bubble) -> str:
    name = translated(bubble.speaker)
    return tr("{node} thinks", node=name) if bubble.is_thought else tr("{node} says", node=name)


def _shapes(bubble: Bubble) -> Iterator[Shape]:
    least = max(width_of(_speaker(bubble)), width_of(bubble.name))
    for has_border, text in ((True, bubble.text), (False, quoted(bubble))):
        unbreakable = [word for word in text.split() if width_of(word) == len(word)]  # Chinese may break anywhere.
        longest_word = max(map(width_of, unbreakable), default=0)
        for lines in dict.fromkeys(wrapped(text, width) for width in LINE_WIDTHS if width >= longest_word):
            if 0 < len(lines) <= MOST_LINES:
                widest = max(map(width_of, lines))
                yield Shape(lines, max(widest, least) + 4 if has_border else widest + 2, has_border)


def _used_columns(canvas: Canvas, y: int, body: Area) -> int:
    """The cells of a row where no bubble may stand, as the bits of a number."""
    used = 0
    for x, cell in enumerate(canvas.row(y)):
        if cell is not BLANK:
            used |= 1 << x
    used |= used << 1 | used >> 1  # a bubble keeps one column of distance
    if body.top <= y < body.bottom:
        used |= -1 << body.left  # everything from there on
    return used


def _free_strips(height: int, used: list[int], width: int) -> Iterator[Area]:
    """All free rectangles of this height, each as wide as it can be."""
    for top in range(len(used) - height + 1):
        blocked = 0
        for row in used[top : top + height]:
            blocked |= row
        bits = f"{blocked & ((1 << width) - 1):0{width}b}"
        for run in re.finditer("0+", bits[::-1]):  # the lowest bit is the leftmost column
            yield Area(run.start(), top, len(run[0]), height)


def _areas_near(mouth: Area, shape: Shape, strips: Iterable[Area]) -> Iterator[Area]:
    """The places within these strips that come nearest to standing at the left of a mouth, over it, or at its right."""
    wanted_lefts = (mouth.left - shape.width - 1, mouth.center - shape.width // 2, mouth.right + 1)
    for strip in strips:
        if strip.width >= shape.width:
            for left in {max(strip.left, min(wanted, strip.right - shape.width)) for wanted in wanted_lefts}:
                yield Area(left, strip.top, shape.width, shape.height)


def _distance(area: Area, speaker: Area) -> float:
    """How far apart two rectangles look. A row is as high as two columns are wide."""
    across = max(speaker.left - area.right, area.left - speaker.right, 0)
    down = max(speaker.top - area.bottom, area.top - speaker.bottom, 0)
    off_center = abs(area.middle - speaker.middle) / 4 + abs(area.center - speaker.center) / 50
    touches = across == down == 0  # then there is no room for a tail
    return across + 2 * down + off_center + (3 if touches else 0)


def _level_tails(area: Area, speaker: Area) -> Iterator[list[tuple[Cell, str]]]:
    for y in sorted(range(speaker.top, speaker.bottom), key=lambda row: abs(row - speaker.middle)):
        if area.top < y < area.bottom - 1:
            if area.right < speaker.left:
                yield [((x, y), "▸" if x == speaker.left - 1 else "─") for x in range(area.right, speaker.left)]
            elif speaker.right < area.left:
                yield [((x, y), "◂" if x == speaker.right else "─") for x in range(speaker.right, area.left)]


def _tails(area: Area, speaker: Area) -> Iterator[list[tuple[Cell, str]]]:
    """The straight tails that could lead from a bubble to its speaker: level ones, upright ones, and slanted ones."""
    if speaker == NOWHERE:
        return
    yield from _level_tails(area, speaker)
    for x in range(max(area.left, speaker.left) + 1, min(area.right, speaker.right) - 1):
        if area.bottom < speaker.top:
            yield [((x, y), "▾" if y == speaker.top - 1 else "│") for y in range(area.bottom, speaker.top)]
        elif speaker.bottom < area.top:
            yield [((x, y), "▴" if y == speaker.bottom else "│") for y in range(speaker.bottom, area.top)]
    if area.right == speaker.left - 1:
        if area.top == speaker.bottom:
            yield [((area.right, area.top - 1), "╱")]
        elif area.bottom == speaker.top:
            yield [((area.right, area.bottom), "╲")]


def mouths_of(
    scene: Scene, boxes: Mapping[Address, Area], guests: Mapping[Arrow, Area], tokens: Mapping[Arrow, Area]
) -> list[Mouth]:
    """All at which the bubble of a scene may point, given where the nodes and the tokens are drawn.

    A sender without a box, such as the client, has its name at each of its lines. `guests` has those places.
    """
    bubble = scene.bubble
    if bubble is None:
        return []
    names = [area for arrow, area in guests.items() if (arrow.sender, arrow.speech) == (bubble.speaker, bubble.text)]
    mouths = [Mouth(bubble, boxes.get(bubble.speaker, names[0] if names else NOWHERE))]
    if bubble.is_thought:
        return mouths
    saying_it = [arrow for arrow in scene.arrows if arrow.speech == bubble.text and not arrow.is_earlier]
    # A lost message must not speak in the place of one that has arrived.
    fates = {arrow.fate for arrow in saying_it if (arrow.sender, arrow.to) == (bubble.speaker, bubble.to)}
    for arrow in saying_it:
        if arrow.fate not in fates:
            continue
        own_bubble = bubble._replace(speaker=arrow.sender, to=arrow.to)
        if arrow.sender != bubble.speaker and arrow.sender in boxes:
            mouths.append(Mouth(own_bubble, boxes[arrow.sender]))
        if arrow in tokens:
            mouths.append(Mouth(own_bubble, tokens[arrow], is_token=True))
    return mouths[:MOST_MOUTHS]


def find_place(canvas: Canvas, mouths: Sequence[Mouth], height: int, stage: Stage) -> Place | None:
    """The best place within the first `height` rows, and outside of the stage's body. None if there is no room."""
    used = [_used_columns(canvas, y, stage.body) for y in range(height)]
    strips = {rows: list(_free_strips(rows, used, canvas.width)) for rows in range(1, MOST_LINES + 3)}
    best: Option | None = None
    for mouth in mouths:
        option = _best_option(canvas, mouth, strips, stage)
        if option is not None and (best is None or option.cost < best.cost):
            best = option
        if best is not None and best.cost <= GOOD_ENOUGH:
            break
    return best.place if best else None


def _best_option(canvas: Canvas, mouth: Mouth, strips: Mapping[int, list[Area]], stage: Stage) -> Option | None:
    """The best place for a bubble at one mouth. `strips` has the free rectangles by their heights."""
    options: list[Option] = []
    for shape in _shapes(mouth.bubble):
        if options and not shape.has_border and min(option.cost for option in options) < COST_WITHOUT_BORDER:
            break  # The shapes without a border come last, and none of them can be better.
        for area in _areas_near(mouth.area, shape, strips[shape.height]):
            place = Place(mouth, shape, area)
            if not _is_across_tear(place, stage):
                options.append(Option(_cost(place, stage), place))
    if not options:
        return None
    options.sort(key=attrgetter("cost"))
    without_tail = options[0]._replace(cost=options[0].cost + COST_WITHOUT_TAIL)
    for cost, place in options:
        if cost > without_tail.cost:
            break
        for tail in _tails(place.area, mouth.area) if place.shape.has_border else ():
            if len(tail) <= LONGEST_TAIL and all(canvas.is_unused(*cell) for cell, _ in tail):
                return Option(cost, place._replace(tail=tuple(tail)))
    return without_tail


def _cost(place: Place, stage: Stage) -> float:
    mouth = place.mouth.area
    cost = _distance(place.area, mouth) + COST_OF_LINE * len(place.shape.lines)
    if not place.shape.has_border:
        cost += COST_WITHOUT_BORDER
    if place.mouth.is_token:
        cost += COST_AT_TOKEN
    if _is_beside_other_node(place, stage):
        cost += COST_BESIDE_OTHER_NODE
    return cost


def _is_across_tear(place: Place, stage: Stage) -> bool:
    """Whether a partition lies between a bubble and its speaker, so that the words would seem to have got through."""
    seat = stage.seats.get(place.mouth.bubble.speaker)
    speaker = seat.box if seat else place.mouth.area
    return any((place.area.top < tear.y) != (speaker.top < tear.y) for tear in stage.tears)


def _is_beside_other_node(place: Place, stage: Stage) -> bool:
    """Whether a bubble stands so much nearer to another node than to its speaker that it seems to be that node's."""
    speaker = stage.seats.get(place.mouth.bubble.speaker)
    if speaker is None:
        return False
    nearest = min(_distance(place.area, seat.box) for seat in stage.seats.values())
    return _distance(place.area, speaker.box) > nearest + CLEARLY_NEARER


def is_free(canvas: Canvas, place: Place) -> bool:
    """Whether a bubble could be drawn in a place that was found on another canvas."""
    area = place.area
    return all(canvas.is_unused(area.left, y, area.width) for y in range(area.top, area.bottom))


def draw_bubble(canvas: Canvas, scene: Scene, place: Place) -> None:
    bubble = place.mouth.bubble
    area = place.area
    tone = next((card.standing.tone for card in scene.cards if card.name == bubble.speaker), "ink")
    if not place.shape.has_border:
        for y, line in enumerate(place.shape.lines, area.top):
            canvas.write(area.left, y, Span("▌", tone), *colored(line, bold=True))
        return
    border = BORDERS["dashed" if bubble.is_thought else "hollow"]
    needs_name = bubble.is_thought or place.mouth.is_token or not 0 < len(place.tail) <= 2
    title = f" {_speaker(bubble)} " if needs_name else ""
    canvas.write(area.left, area.top, *edge(border.top, area.width, tone, title))
    for y, line in enumerate(place.shape.lines, area.top + 1):
        padding = " " * (area.width - 3 - width_of(line))
        left, right = Span(f"{border.sides[0]} ", tone), Span(padding + border.sides[1], tone)
        canvas.write(area.left, y, left, *colored(line, bold=True), right)
    technical_name = f" {bubble.name} " if bubble.name else ""
    canvas.write(area.left, area.bottom - 1, *edge(border.bottom, area.width, tone, technical_name))
    for cell, character in place.tail:
        canvas.write_if_unused(*cell, Span("∘" if bubble.is_thought else character, tone))
