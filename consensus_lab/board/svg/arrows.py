"""The traffic of a scene: cut links, messages as tokens on lines without labels, and the bar for all-to-all rounds."""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from functools import lru_cache
from math import inf
from typing import NamedTuple

from consensus_lab.board.slide import FAILURE, Arrow, Scene, tone_in
from consensus_lab.board.svg.parts import (
    NETWORK,
    Canvas,
    Layer,
    Piece,
    box_within,
    moved,
    point_within,
)
from consensus_lab.board.svg.seats import Seating, side_of
from consensus_lab.board.svg.shapes import Box, Point, Size, around, path, rectangle, turned
from consensus_lab.board.svg.symbols import disc, icon, token
from consensus_lab.board.svg.tracks import Link, routes_of
from consensus_lab.board.svg.ways import Route, curve

STOPPED = ("lost", "held")
TOKEN_STEP = 4
"""The distance between the places on a line that a token tries."""
BAR_ROOM = 48
"""What the bar and the two arrowheads beside a card take of the channel's width."""


class Line(NamedTuple):
    """A message on its route. It has come as far as the share `reach`."""

    arrow: Arrow
    way: Route
    reach: float
    is_at_cut: bool = False


class Token(NamedTuple):
    piece: Piece
    share: float  # its place on its line


def _are_copies(one: Arrow, other: Arrow) -> bool:
    return (one.sender, one.name, one.token) == (other.sender, other.name, other.token)


def is_torn(arrow: Arrow, scene: Scene) -> bool:
    """Whether a message ends in the tear of a partition."""
    if arrow.fate not in STOPPED:
        return False
    sides = {side_of(arrow.sender, scene), side_of(arrow.to, scene)}
    return len(sides) == 2 and None not in sides


def cut_links(scene: Scene) -> list[tuple[str, str]]:
    """The cuts that are drawn as lines. A link that is cut in both directions is listed once."""
    if scene.sides:
        return []
    return [(sender, to) for sender, to in scene.drawn_cuts if sender < to or (to, sender) not in scene.cuts]


def exchange_of(scene: Scene) -> dict[str, Arrow | None]:
    """If three or more nodes each tell all the others the same thing, return each member with what it has sent.

    The bar that stands for such a round is no shared medium. So if one message is lost or late, there is no bar.
    """
    sent = {arrow.sender: arrow for arrow in scene.arrows}
    if len(sent) < 3:
        return {}
    members = dict.fromkeys(end for arrow in scene.arrows for end in (arrow.sender, arrow.to))
    links = {(arrow.sender, arrow.to) for arrow in scene.arrows}
    is_complete = len(links) == len(scene.arrows) == len(sent) * (len(members) - 1)
    if not is_complete or cut_links(scene) or len({side_of(name, scene) for name in members}) > 1:
        return {}
    for arrow in scene.arrows:
        first = sent[arrow.sender]
        if arrow.fate != "arrived" or (arrow.token, arrow.label) != (first.token, first.label):
            return {}
    return {name: sent.get(name) for name in members}


def tone_of_arrow(arrow: Arrow, scene: Scene) -> str:
    """A message has the color of its token, or else that of its sender."""
    if arrow.fate == "lost" or arrow.is_faint:
        return "grey"
    if arrow.token.tone != "ink":
        return tone_in(arrow.token)
    return next((card.standing.tone for card in scene.cards if card.name == arrow.sender), "ink")


class Traffic:
    """Draws the lines of one scene."""

    def __init__(self, canvas: Canvas, stage: Seating, scene: Scene) -> None:
        self.canvas = canvas
        self.stage = stage
        self.scene = scene
        self.has_bar = self._fits_on_bar(exchange_of(scene))
        self._cuts = [link for link in cut_links(scene) if set(link) <= stage.seats.keys()]
        self._arrows = [arrow for arrow in scene.arrows if arrow.sender != arrow.to]

    def draw(self) -> None:
        if not self._arrows and not self._cuts:
            return
        if self.has_bar:
            self._draw_bar(exchange_of(self.scene))
            return
        # A message that stops at a cut travels on the cut's own line.
        plain = [arrow for arrow in self._arrows if not self._stops_at_cut(arrow)]
        ways = routes_of(self.stage, [*(Link(*cut) for cut in self._cuts), *map(self._link, plain)])
        cut_ways = dict(zip(self._cuts, ways, strict=False))
        for (sender, to), way in cut_ways.items():
            self._draw_cut(sender, to, way)
        lines = self._lines(cut_ways, iter(ways[len(self._cuts) :]))
        for index, line in enumerate(lines):
            self.canvas.lines.add(index, line.way.up_to(1 if line.arrow.fate == "flying" else line.reach).curves)
        self.canvas.taken += [around(*line.way.at(line.reach), 12, 12) for line in lines if line.arrow.fate != "flying"]
        tokens = self._place_tokens(lines)
        numbers: Counter[tuple[str, str]] = Counter()
        for index, line in enumerate(lines):
            link = (line.arrow.sender, line.arrow.to)
            self._draw_message(line, numbers[link], tokens.get(index))
            numbers[link] += 1

    def _link(self, arrow: Arrow) -> Link:
        look = (arrow.technical_name, arrow.token.tone, arrow.is_faint, arrow.is_earlier)
        # Answers share their arrowhead, too. So one that is rejected or stopped must not join the others.
        return Link(arrow.sender, arrow.to, look, arrow.fate in ("arrived", "flying"), is_torn(arrow, self.scene))

    def _stops_at_cut(self, arrow: Arrow) -> bool:
        return arrow.fate in STOPPED and not self.scene.sides and (arrow.sender, arrow.to) in self.scene.cuts

    def _lines(self, cut_ways: Mapping[tuple[str, str], Route], plain_ways: Iterator[Route]) -> list[Line]:
        """Put each message on its way. `plain_ways` are those of the messages that meet no cut, in their order."""
        down = {card.name for card in self.scene.cards if card.status == "down"}
        lines = []
        for arrow in self._arrows:
            if is_torn(arrow, self.scene):
                lines.append(Line(arrow, next(plain_ways), 1))
            elif self._stops_at_cut(arrow):
                way = cut_ways.get((arrow.sender, arrow.to)) or cut_ways[arrow.to, arrow.sender].backward()
                lines.append(Line(arrow, way, max(0.2, 0.5 - 12 / way.length), is_at_cut=True))
            else:
                way = next(plain_ways)
                ends_early = arrow.fate in STOPPED and arrow.to not in down
                lines.append(Line(arrow, way, max(0.72, 1 - 26 / way.length) if ends_early else 1 - 4 / way.length))
        return lines

    def _draw_cut(self, sender: str, to: str, way: Route) -> None:
        is_one_way = (to, sender) not in self.scene.cuts
        data = [("from", sender), ("to", to)]
        svg = cut_line(way, is_one_way=is_one_way)
        self.canvas.add(f"cut {sender} {to}", svg, layer=Layer.LINES, owner=NETWORK, classes="cut", data=data)
        self.canvas.lines.add(frozenset((sender, to)), way.curves)
        self.canvas.taken.append(around(*way.at(0.5), 18, 18))

    def _place_tokens(self, lines: Sequence[Line]) -> dict[int, Token]:
        """Find room for the tokens, by the indexes of their lines. Those of the main event choose first."""
        faint = [index for index, line in enumerate(lines) if line.arrow.is_faint]
        bright = [index for index in range(len(lines)) if index not in faint]
        tokens = {}
        for index in bright:
            if placed := self._place_token(lines[index], [index, *faint]):
                tokens[index] = placed
        # If no message of a broadcast has found room for its token, a single one lies across their lines.
        for index in bright:
            copies = [other for other in bright if _are_copies(lines[index].arrow, lines[other].arrow)]
            needs_token = len(copies) > 1 and tokens.keys().isdisjoint(copies)
            if needs_token and (placed := self._place_token(lines[index], [*copies, *faint])):
                tokens[index] = placed
        for index in faint:
            if placed := self._place_token(lines[index], [index]):
                tokens[index] = placed
        return tokens

    def _place_token(self, line: Line, may_cover: Sequence[int]) -> Token | None:
        """Take room for the token of a line. If there is too little, the token gets smaller, and then a second line."""
        arrow = line.arrow
        size = self.canvas.size
        tone = tone_of_arrow(arrow, self.scene)
        is_pale = arrow.fate == "lost" or arrow.is_faint
        small = token(arrow.token, tone, size, is_pale=is_pale, is_small=True)
        pieces = [small]
        if not arrow.is_faint:
            folded = token(arrow.token, tone, size, small.width * 0.6, is_pale=is_pale, is_small=True)
            pieces = [token(arrow.token, tone, size, is_pale=is_pale), small, folded]
        # On the canvas, the line of a message is named by its index, and that of a cut by its two nodes.
        ignored: set[Hashable] = set(may_cover)
        if line.is_at_cut:
            ignored.add(frozenset((arrow.sender, arrow.to)))
        for piece in dict.fromkeys(pieces):
            share = self._resting_place(line, piece, ignored)
            if share is not None:
                self.canvas.taken.append(around(*line.way.at(share), piece.width, piece.height))
                return Token(piece, share)
        return None

    def _draw_message(self, line: Line, number: int, placed: Token | None) -> None:
        arrow = line.arrow
        piece, share = placed or Token(Piece(), line.reach / 2)
        reach = share if arrow.fate == "flying" else line.reach
        svg = shaft(line.way, reach, arrow.fate, tone_of_arrow(arrow, self.scene), has_end=not line.is_at_cut)
        svg += _resting_token(moved(piece.svg, -piece.width / 2, -piece.height / 2), line.way.at(share))
        layer = Layer.LINES if placed and not arrow.is_faint else Layer.LOWER_LINES  # a token may lie across the others
        self._add_message(f"message {arrow.sender} {arrow.to} {number}", svg, arrow, layer)

    def _add_message(self, key: str, svg: str, arrow: Arrow, layer: Layer = Layer.LINES) -> None:
        data = [("from", arrow.sender), ("to", arrow.to), ("name", arrow.name), ("fate", arrow.fate)]
        classes = "arrow earlier" if arrow.is_earlier else "arrow"
        if arrow.is_faint or arrow.is_earlier:
            classes += " quiet"
        if arrow in self._arrows:  # an animation needs the order in which the messages happened
            data.append(("order", str(self._arrows.index(arrow))))
        self.canvas.add(key, svg, layer=layer, classes=classes, data=data)

    def _wanted_place(self, line: Line, piece: Piece) -> float:
        """A token rests near its receiver, or near its sender if it is one of several answers.

        In flight it keeps farther away, so that the dots of the remaining way are seen.
        """
        arrow = line.arrow
        distance = piece.width / 2 + (44 if arrow.fate == "flying" else 20)
        share = min(0.5, distance / line.way.length)
        alike = [other for other in self._arrows if other.technical_name == arrow.technical_name]
        is_answer = sum(other.to == arrow.to for other in alike) > sum(other.sender == arrow.sender for other in alike)
        return share if is_answer or is_torn(arrow, self.scene) else line.reach - share

    def _resting_place(self, line: Line, piece: Piece, own_lines: Collection[Hashable]) -> float | None:
        """The place nearest to the wanted one at which a token covers nothing."""
        wanted = self._wanted_place(line, piece)
        channel = self.stage.channel
        rightmost = self.canvas.size.width - 1
        half_width, half_height = piece.width / 2, piece.height / 2
        # Each obstacle rules out many neighboring places. So we first test those that we have met, the latest first.
        met_boxes: list[Box] = []
        met_points: list[Point] = []
        for share in _shares_on(line.way, line.reach, wanted):
            x, y = line.way.at(share)
            left, top, right, bottom = x - half_width, y - half_height, x + half_width, y + half_height
            if left < 1 or right > rightmost or top < channel.top or bottom > channel.bottom:
                continue
            if met_boxes and box_within(left - 1, top - 1, right + 1, bottom + 1, met_boxes):
                continue
            if met_points and point_within(left - 3, top - 3, right + 3, bottom + 3, met_points):
                continue
            if point := self.canvas.lines.point_within(left - 3, top - 3, right + 3, bottom + 3, own_lines):
                met_points.insert(0, point)
            elif box := box_within(left - 1, top - 1, right + 1, bottom + 1, self.canvas.taken):
                met_boxes.insert(0, box)
            else:
                return share
        return None

    # -- all to all --

    def _card(self, arrow: Arrow) -> Piece:
        return token(arrow.token, tone_of_arrow(arrow, self.scene), self.canvas.size)

    def _fits_on_bar(self, exchange: dict[str, Arrow | None]) -> bool:
        if not exchange or any(self.stage.seats[name].place != "lane" for name in exchange):
            return False
        return all(
            self._card(arrow).width + BAR_ROOM <= self.stage.channel.width for arrow in exchange.values() if arrow
        )

    def _draw_bar(self, exchange: dict[str, Arrow | None]) -> None:
        """Draw a bar with a stub to each member, in place of a line between each two of them."""
        channel = self.stage.channel
        widest = max(self._card(arrow).width for arrow in exchange.values() if arrow)
        x = max(channel.left + 6, channel.right - widest - 90)
        ys = [self.stage.seats[name].y for name in exchange]
        bar = Box(x - 5, min(ys) - 16, x + 5, max(ys) + 16)
        self.canvas.add("bar", rectangle(bar, "filled faint", 5), layer=Layer.LINES, owner=NETWORK)
        self.canvas.taken.append(bar)
        for name, arrow in exchange.items():
            y = self.stage.seats[name].y
            stub = curve((channel.right - 4, y), ((x + channel.right + 4) / 2, y), (x + 8, y))
            svg = shaft(stub, 1, "arrived", "grey", has_end=arrow is not None) + _head(stub.backward(), "grey")
            self.canvas.lines.add(name, stub.curves)
            if arrow:
                card = self._card(arrow)
                svg += _resting_token(moved(card.svg, -card.width / 2, -card.height / 2), stub.at(0.5))
            # A stub stands for all messages of its node, so its data names no single one.
            self._add_message(f"stub {name}", svg, Arrow(name, name, "", "", "arrived"))


def _shares_on(way: Route, reach: float, wanted: float) -> Iterator[float]:
    """The places at which a token may rest on a way, those nearest to the `wanted` share first."""
    length = way.length
    distances = range(TOKEN_STEP, int(length * reach), TOKEN_STEP)
    # Most tokens take one of the first places. So instead of sorting them all, we walk away from `wanted` both ways.
    above = bisect_right(distances, wanted, key=lambda distance: distance / length)
    below = above - 1
    count = len(distances)
    while below >= 0 or above < count:
        lower = distances[below] / length if below >= 0 else -inf
        upper = distances[above] / length if above < count else inf
        if wanted - lower <= upper - wanted:
            yield lower
            below -= 1
        else:
            yield upper
            above += 1


def _resting_token(face: str, at: Point) -> str:
    return f'<g class="token" transform="translate({at[0]:.0f} {at[1]:.0f})">{face}</g>' if face else ""


def _head(way: Route, tone: str) -> str:
    behind = way.at(max(0, 1 - 7 / way.length))
    return turned("M1 0l-9 -5v10z", f"end tip {tone}", way.end, behind)


def _open_head(way: Route, tone: str) -> str:
    """The head of a message that is still on its way. Only one that has arrived gets a filled head."""
    behind = way.at(max(0, 1 - 7 / way.length))
    return turned("M-7 -5l7 5l-7 5", f"end open {tone}", way.end, behind)


@lru_cache(maxsize=1 << 10)
def shaft(way: Route, reach: float, fate: str, tone: str, *, has_end: bool = True) -> str:
    """The line of a message. Its end says what has become of it, and dots show the way that it still has to go."""
    traveled = way.up_to(reach)
    svg = path(traveled.outline, f"way broken {tone}" if fate in STOPPED else f"way {tone}")
    if fate == "flying":
        return path(way.from_(reach).outline, f"ahead {tone}") + _open_head(way, tone) + svg
    if not has_end:
        return svg
    if fate == "lost":
        return svg + icon("cross", f"end {FAILURE}", 11, *traveled.end)
    if fate == "held":
        return svg + turned("M0 -7v14", f"end thick {FAILURE}", traveled.end, traveled.at(0.95))
    if fate == "refused":
        return svg + disc(*traveled.end, 6, "end card") + icon("barred", "end amber", 9, *traveled.end)
    return svg + _head(traveled, tone)


def cut_line(way: Route, *, is_one_way: bool) -> str:
    """A link with a cross in a gap. If only one direction is cut, an arrowhead says which."""
    half = max(0.2, 0.5 - 11 / way.length)
    svg = path(way.up_to(half).outline, "link faint") + path(way.backward().up_to(half).outline, "link faint")
    if is_one_way:
        svg += _head(way, "faint")
    return svg + icon("cross", FAILURE, 13, *way.at(0.5))


def least_channel(scenes: Sequence[Scene], size: Size) -> float:
    """The width that the channel needs for its tokens, and for the cards of all-to-all rounds."""
    widths = [0.0]
    for scene in scenes:
        widths += [token(arrow.token, "ink", size).width + BAR_ROOM for arrow in exchange_of(scene).values() if arrow]
    chips = {arrow.token for scene in scenes for arrow in scene.arrows if not arrow.is_faint}
    ends, most = (30, 86) if size.is_narrow else (54, 140)
    widths += [min(most, token(chip, "ink", size, is_small=size.is_narrow).width + ends) for chip in chips]
    return min(max(widths), size.width / 3)
