"""The traffic of a scene: cut and repaired links, messages as tokens on lines, and the bar for all-to-all rounds."""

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
    Fragment,
    Layer,
    LinePoints,
    box_within,
    grown,
    meets_box,
    meets_point,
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
CLEARANCE = 5
"""A faint line is left out if it comes this close to a bright line or its token."""
CUT_GAP = 16
"""From the middle of a cut to each loose end of its link."""
BAR_ROOM = 48
"""What the bar and the two arrowheads beside a card take of the channel's width."""


class Line(NamedTuple):
    """A message on its route. It has come as far as the share `reach`."""

    arrow: Arrow
    way: Route
    reach: float
    is_at_cut: bool = False

    @property
    def drawn(self) -> Route:
        """The part of the way that is in sight. A message in flight also shows the part that is still ahead."""
        return self.way.up_to(1 if self.arrow.fate == "flying" else self.reach)


class Token(NamedTuple):
    piece: Fragment
    share: float  # its place on its line
    shift: Point = (0, 0)  # from that place to its middle, if it leans away from another line

    def box_on(self, way: Route) -> Box:
        x, y = way.at(self.share)
        return around(x + self.shift[0], y + self.shift[1], self.piece.width, self.piece.height)


def _are_copies(one: Arrow, other: Arrow) -> bool:
    return (one.sender, one.name, one.token) == (other.sender, other.name, other.token)


def is_quoted(arrow: Arrow, scene: Scene) -> bool:
    """Whether the bubble says what this message means."""
    return scene.bubble is not None and (arrow.sender, arrow.speech) == (scene.bubble.speaker, scene.bubble.text)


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
        self.arrows = [arrow for arrow in scene.arrows if arrow.sender != arrow.to]
        """The messages to draw. `draw` removes the faint ones that would be in the way."""
        # What a token must not cover. The line of a message is named by its index, and that of a cut by its two nodes.
        self._points = LinePoints()
        self._taken: list[Box] = []

    def draw(self, *, keeps_flight: bool) -> None:
        """With `keeps_flight`, a message in flight stays even if it is in the way."""
        self._draw_links("repair", self.scene.drawn_repairs, "check", "green")
        self._draw_links("reset", self.scene.drawn_resets, "cross", FAILURE)
        if not self.arrows and not self._cuts:
            return
        if self.has_bar:
            self._draw_bar(exchange_of(self.scene))
            return
        while True:
            cut_ways, lines = self._lay_lines()
            tokens = self._place_tokens(lines)
            unwanted = _in_the_way(lines, tokens, self._points)
            if keeps_flight:
                unwanted = {index for index in unwanted if lines[index].arrow.fate != "flying"}
            if not unwanted:
                break
            self.arrows = [arrow for index, arrow in enumerate(self.arrows) if index not in unwanted]
        for (sender, to), way in cut_ways.items():
            self._draw_cut(sender, to, way)
        numbers: Counter[tuple[str, str]] = Counter()
        for index, line in enumerate(lines):
            link = (line.arrow.sender, line.arrow.to)
            self._draw_message(line, numbers[link], tokens.get(index))
            numbers[link] += 1

    def _lay_lines(self) -> tuple[dict[tuple[str, str], Route], list[Line]]:
        """Find the ways of the cuts and the lines of the messages, and note the room that they take."""
        # A message that stops at a cut travels on the cut's own line.
        plain = [arrow for arrow in self.arrows if not self._stops_at_cut(arrow)]
        ways = routes_of(self.stage, [*(Link(*cut) for cut in self._cuts), *map(self._link, plain)])
        cut_ways = dict(zip(self._cuts, ways, strict=False))
        lines = self._lines(cut_ways, iter(ways[len(self._cuts) :]))
        self._points = LinePoints()
        self._taken = list(self.canvas.taken)
        for cut, way in cut_ways.items():
            self._points.add(frozenset(cut), way.curves)
            self._taken.append(around(*way.at(self._place_of_cut(*cut, way)), 22, 22))
        for index, line in enumerate(lines):
            self._points.add(index, line.drawn.curves)
            if line.arrow.fate != "flying":
                self._taken.append(around(*line.way.at(line.reach), 12, 12))
        return cut_ways, lines

    def _place_of_cut(self, sender: str, to: str, way: Route) -> float:
        """A link is cut in its middle. If it stops messages from one end only, their tokens get most of its length."""
        stopped = {(arrow.sender, arrow.to) for arrow in self.arrows if self._stops_at_cut(arrow)}
        if ((sender, to) in stopped) == ((to, sender) in stopped):
            return 0.5
        rest = min(0.5, (CUT_GAP + 10) / way.length)
        return 1 - rest if (sender, to) in stopped else rest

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
        for arrow in self.arrows:
            if is_torn(arrow, self.scene):
                lines.append(Line(arrow, next(plain_ways), 1))
            elif self._stops_at_cut(arrow):
                way = cut_ways.get((arrow.sender, arrow.to)) or cut_ways[arrow.to, arrow.sender].backward()
                reach = self._place_of_cut(arrow.sender, arrow.to, way) - (CUT_GAP + 3) / way.length
                lines.append(Line(arrow, way, max(0.2, reach), is_at_cut=True))
            else:
                way = next(plain_ways)
                ends_early = arrow.fate in STOPPED and arrow.to not in down
                lines.append(Line(arrow, way, max(0.72, 1 - 26 / way.length) if ends_early else 1 - 4 / way.length))
        return lines

    def _draw_cut(self, sender: str, to: str, way: Route) -> None:
        is_one_way = (to, sender) not in self.scene.cuts
        data = [("from", sender), ("to", to)]
        svg = cut_line(way, self._place_of_cut(sender, to, way), is_one_way=is_one_way)
        self.canvas.add(f"cut {sender} {to}", svg, layer=Layer.LINES, owner=NETWORK, classes="cut", data=data)

    def _draw_links(self, name: str, pairs: Sequence[tuple[str, str]], sign: str, tone: str) -> None:
        """Join each pair of nodes by a line that has a sign in its middle."""
        links = [Link(*pair) for pair in pairs if set(pair) <= self.stage.seats.keys()]
        for link, way in zip(links, routes_of(self.stage, links), strict=True):
            x, y = way.at(0.5)
            svg = path(way.outline, f"link {tone}") + disc(x, y, 9, f"solid {tone}") + icon(sign, "ground", 8, x, y)
            self.canvas.add(f"{name} {link.sender} {link.to}", svg, layer=Layer.LINES, owner=NETWORK)

    def _place_tokens(self, lines: Sequence[Line]) -> dict[int, Token]:
        """Find room for the tokens, by the indexes of their lines. The quoted one goes first, faint ones last."""
        faint = [index for index, line in enumerate(lines) if line.arrow.is_faint]
        bright = [index for index in range(len(lines)) if index not in faint]
        bright.sort(key=lambda index: not is_quoted(lines[index].arrow, self.scene))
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
        """Take room for the token of a line. If there is too little, it shrinks, leans aside, or gets a second line."""
        arrow = line.arrow
        size = self.canvas.size
        tone = tone_of_arrow(arrow, self.scene)
        is_pale = arrow.fate == "lost" or arrow.is_faint
        small = token(arrow.token, tone, size, is_pale=is_pale, is_small=True)
        attempts: list[tuple[Fragment, Point]] = [(small, (0, 0))]
        if not arrow.is_faint:
            usual = token(arrow.token, tone, size, is_pale=is_pale)
            folded = token(arrow.token, tone, size, small.width * 0.6, is_pale=is_pale, is_small=True)
            attempts = [(usual, (0, 0)), *_leanings(small), *_leanings(folded)]
        ignored: set[Hashable] = set(may_cover)
        if line.is_at_cut:
            ignored.add(frozenset((arrow.sender, arrow.to)))
        for piece, shift in dict.fromkeys(attempts):
            share = self._resting_place(line, piece, shift, ignored)
            if share is not None:
                placed = Token(piece, share, shift)
                self._taken.append(placed.box_on(line.way))
                return placed
        if arrow.shorter_tokens:
            shorter = arrow._replace(token=arrow.shorter_tokens[0], shorter_tokens=arrow.shorter_tokens[1:])
            return self._place_token(line._replace(arrow=shorter), may_cover)
        return None

    def _draw_message(self, line: Line, number: int, placed: Token | None) -> None:
        arrow = line.arrow
        piece, share, (right, down) = placed or Token(Fragment(), line.reach / 2)
        reach = share if arrow.fate == "flying" else line.reach
        svg = shaft(line.way, reach, arrow.fate, tone_of_arrow(arrow, self.scene))
        svg += _resting_token(moved(piece.svg, right - piece.width / 2, down - piece.height / 2), line.way.at(share))
        layer = Layer.LINES if placed and not arrow.is_faint else Layer.LOWER_LINES  # a token may lie across the others
        self._add_message(f"message {arrow.sender} {arrow.to} {number}", svg, arrow, layer)

    def _add_message(self, key: str, svg: str, arrow: Arrow, layer: Layer = Layer.LINES) -> None:
        data = [("from", arrow.sender), ("to", arrow.to), ("name", arrow.name), ("fate", arrow.fate)]
        classes = "arrow earlier" if arrow.is_earlier else "arrow"
        if arrow.is_faint or arrow.is_earlier:
            classes += " quiet"
        if arrow in self.arrows:  # an animation needs the order in which the messages happened
            data.append(("order", str(self.arrows.index(arrow))))
        self.canvas.add(key, svg, layer=layer, classes=classes, data=data)

    def _wanted_place(self, line: Line, piece: Fragment) -> float:
        """A token rests near its receiver, or near its sender if it is one of several answers.

        In flight it keeps farther away, so that the dots of the remaining way are seen.
        """
        arrow = line.arrow
        distance = piece.width / 2 + (44 if arrow.fate == "flying" else 20)
        # On a steep line across the channel, a token near the end would touch the neighbor of its node.
        is_across = self.stage.seats[arrow.sender].place != self.stage.seats[arrow.to].place
        length = self.stage.channel.width if is_across and len(line.way.curves) == 1 else line.way.length
        share = min(0.5, distance / length)
        alike = [other for other in self.arrows if other.technical_name == arrow.technical_name]
        is_answer = sum(other.to == arrow.to for other in alike) > sum(other.sender == arrow.sender for other in alike)
        if any((other.to, other.sender) == (arrow.sender, arrow.to) for other in self.arrows):
            is_answer = False  # The tokens of a request and of its reply keep apart.
        return share if is_answer or is_torn(arrow, self.scene) else line.reach - share

    def _resting_place(
        self, line: Line, piece: Fragment, shift: Point, own_lines: Collection[Hashable]
    ) -> float | None:
        """The place nearest to the wanted one at which a token covers nothing."""
        wanted = self._wanted_place(line, piece)
        channel = self.stage.channel
        rightmost = self.canvas.size.width - 1
        half_width, half_height = piece.width / 2, piece.height / 2
        # A request and its reply run side by side on the ring, where a token must not seem to lie on both.
        gap = 8 if self.stage.seats[line.arrow.sender].place == "ring" else 3
        # Each obstacle rules out many neighboring places. So we first test those that we have met, the latest first.
        met_boxes: list[Box] = []
        met_points: list[Point] = []
        for share in _shares_on(line.way, line.reach, wanted):
            x, y = line.way.at(share)
            x += shift[0]
            y += shift[1]
            left, top, right, bottom = x - half_width, y - half_height, x + half_width, y + half_height
            if left < 1 or right > rightmost or top < channel.top or bottom > channel.bottom:
                continue
            if met_boxes and box_within(left - 1, top - 1, right + 1, bottom + 1, met_boxes):
                continue
            if met_points and point_within(left - gap, top - 3, right + gap, bottom + 3, met_points):
                continue
            if point := self._points.point_within(left - gap, top - 3, right + gap, bottom + 3, own_lines):
                met_points.insert(0, point)
            elif box := box_within(left - 1, top - 1, right + 1, bottom + 1, self._taken):
                met_boxes.insert(0, box)
            else:
                return share
        return None

    # -- all to all --

    def _card(self, arrow: Arrow) -> Fragment:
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
            if arrow:
                card = self._card(arrow)
                svg += _resting_token(moved(card.svg, -card.width / 2, -card.height / 2), stub.at(0.5))
            # A stub stands for all messages of its node, so its data names no single one.
            self._add_message(f"stub {name}", svg, Arrow(name, name, "", "", "arrived"))


def _leanings(piece: Fragment) -> list[tuple[Fragment, Point]]:
    """A token with each shift that it may have. Its line always passes through it."""
    x = piece.width / 2 - 8
    y = piece.height / 2 - 3
    return [(piece, shift) for shift in ((0, 0), (0, -y), (0, y), (-x, 0), (x, 0))]


def _in_the_way(lines: Sequence[Line], tokens: Mapping[int, Token], points: LinePoints) -> set[int]:
    """The indexes of the faint lines that cross or crowd bright ones, or that have no token to explain them."""
    faint = {index for index, line in enumerate(lines) if line.arrow.is_faint}
    bright = set(range(len(lines))) - faint
    if not bright or not faint:
        return set()
    if not bright <= tokens.keys():
        return faint
    boxes = [grown(tokens[index].box_on(lines[index].way), CLEARANCE) for index in bright]
    crowding: set[int] = set()
    # Of two faint lines that cross, the one stays that has more to do with the nodes of the event.
    receivers = {lines[index].arrow.to for index in bright}
    waiting = sorted(faint, key=lambda index: (lines[index].arrow.to in receivers, index))
    while waiting:
        index = waiting.pop()
        line = lines[index]
        ends = frozenset((line.arrow.sender, line.arrow.to))
        related = [other for other in faint if ends & {lines[other].arrow.sender, lines[other].arrow.to}]
        ignored: set[Hashable] = {*related, *waiting, *crowding, ends}
        own_points = [point for each in line.drawn.curves for point in each.points()]
        surroundings = (around(x, y, 2 * CLEARANCE, 2 * CLEARANCE) for x, y in own_points)
        is_near_token = any(meets_point(box, own_points) for box in boxes)
        is_near_token |= index in tokens and meets_box(tokens[index].box_on(line.way), boxes)
        if is_near_token or any(points.point_within(*box, ignored) for box in surroundings):
            crowding.add(index)
    return crowding or faint - tokens.keys()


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


def cut_line(way: Route, place: float = 0.5, *, is_one_way: bool) -> str:
    """A broad, pale cable with scissors in a gap. If only one direction is cut, an arrowhead says which."""
    gap = CUT_GAP / way.length
    halves = (way.up_to(max(0.01, place - gap)), way.backward().up_to(max(0.01, 1 - place - gap)))
    svg = "".join(path(half.outline, f"link {FAILURE}") for half in halves)
    if is_one_way:
        svg += _head(way, FAILURE)
    return svg + icon("scissors", FAILURE, min(13, way.length / 3), *way.at(place))


def least_channel(scenes: Sequence[Scene], size: Size) -> float:
    """The width that the channel needs for its tokens, and for the cards of all-to-all rounds."""
    widths = [0.0]
    for scene in scenes:
        widths += [token(arrow.token, "ink", size).width + BAR_ROOM for arrow in exchange_of(scene).values() if arrow]
    chips = {arrow.token for scene in scenes for arrow in scene.arrows if not arrow.is_faint}
    ends, most = (30, 86) if size.is_narrow else (54, 140)
    widths += [min(most, token(chip, "ink", size, is_small=size.is_narrow).width + ends) for chip in chips]
    return min(max(widths), size.width / 3)
