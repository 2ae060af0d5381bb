"""The plan for equal nodes without logs: they sit on a ring, and their words face outward.

The ring is convex, so no straight line between two nodes meets a third.
"""

from itertools import combinations
from math import cos, pi, sin

from consensus_lab.board.focus.news import main_events
from consensus_lab.board.slide import Card, Scene
from consensus_lab.board.svg.nodes import draw_node, words_of
from consensus_lab.board.svg.parts import Canvas, Fragment, Layer, clamp, column, grown, meets_box, meets_point
from consensus_lab.board.svg.seats import Company, Seat, Seating
from consensus_lab.board.svg.shapes import Box, Point, Size, around
from consensus_lab.board.svg.symbols import disc, tally_of

LINE_ROOM = 12
"""Words keep this far from the straight line between two nodes, because crossing messages bend away from it."""
WORDS_HEIGHT = 70
"""The least room for the words of a node, so that those of a branch fit as well."""


class Ring:
    """The seats of `names` for a whole frame. Use it only if `has_room` says that all their words fit."""

    def __init__(
        self, company: Company, names: list[str], size: Size, top: float, speech: float, earlier: Ring | None
    ) -> None:
        """`speech` is the height of the row for speech, which lies above the ring."""
        self.company = company
        self.size = size
        self.top = top
        speech = max(speech, earlier.speech if earlier else 0)
        self.speech: float = speech
        self.radius = (22 if size.is_narrow else 34 if len(names) <= 3 else 29) + size.rim
        self.room = 150 if size.is_narrow else 168
        self.centers = dict(zip(names, self._centers(len(names)), strict=True))
        self._chords = [point for a, b in combinations(self.centers.values(), 2) for point in _points_between(a, b)]
        self.boxes = {name: self._box_for_words(name) for name in names}

        # So far, the middle of the ring is at the height 0.
        shapes = [around(x, y, 0, 2 * self.radius) for x, y in self.centers.values()]
        everything = [*shapes, *self.boxes.values()]
        highest = min(box.top for box in everything)
        self.shift: float = max(earlier.shift, top + speech - highest) if earlier else top + speech - highest
        self.bottom = self.shift + max(box.bottom for box in everything) + size.margin

    def _centers(self, count: int) -> list[Point]:
        """The first node is at the left, or at the top on a phone, and the others follow clockwise."""
        is_upright = self.size.is_narrow and count > 2
        first = -pi / 2 if is_upright else pi
        angles = [first + 2 * pi * place / count for place in range(count)]
        xs = [cos(angle) for angle in angles]
        span = self.size.width * (0.52 if self.size.is_narrow else 0.41)
        stretch = span / (max(xs) - min(xs) or 1)
        middle = (max(xs) + min(xs)) / 2
        half_height = 96 if self.size.is_narrow else 112 if count <= 3 else 110 + 8 * count
        ys = [round(half_height * sin(angle)) for angle in angles]
        return [(round(self.size.width / 2 + (x - middle) * stretch), y) for x, y in zip(xs, ys, strict=True)]

    def _align(self, name: str) -> float:
        if self.size.is_narrow:
            return 0.5
        return 1 if self.centers[name][0] < self.size.width / 2 - 1 else 0

    def _words(self, card: Card) -> Fragment:
        """A ring has room for large dots below the words of a tally."""
        align = self._align(card.name)
        words = words_of(card._replace(standing=card.standing._replace(tally=None)), self.size, self.room, align)
        tally = tally_of(card.standing.tally, self.size, self.room, align) if card.standing.tally else Fragment()
        return column([words, tally], align, gap=2)

    def _box_for_words(self, name: str) -> Box:
        """Room for the most words that a node ever has, away from every line that it could have."""
        pieces = [self._words(card) for card in self.company.cards[name]]
        width = max(piece.width for piece in pieces)
        height = max(WORDS_HEIGHT, *(piece.height for piece in pieces))
        x, y = self.centers[name]
        if self.size.is_narrow:
            left = clamp(x - width / 2, self.size.margin, self.size.width - self.size.margin - width)
            top = y - self.radius - 2 - height if y < 0 else y + self.radius + 2
            return Box(left, top, left + width, top + height)
        outward = -1 if self._align(name) else 1
        box = around(x + outward * (self.radius + 8 + width / 2), y, width, height)
        for _ in range(20):
            if not meets_point(grown(box, LINE_ROOM), self._chords):
                break
            rise = -4 if y < 0 else 4
            box = Box(box.left + 2 * outward, box.top + rise, box.right + 2 * outward, box.bottom + rise)
        return box

    @property
    def has_room(self) -> bool:
        shapes = [around(x, y, 2 * self.radius, 2 * self.radius) for x, y in self.centers.values()]
        boxes = [box for box in self.boxes.values() if box.width]
        for index, box in enumerate(boxes):
            if box.left < 2 or box.right > self.size.width - 2 or meets_box(box, [*shapes, *boxes[:index]]):
                return False
            if meets_point(grown(box, LINE_ROOM), self._chords):
                return False
        return True

    def draw(self, canvas: Canvas, scene: Scene) -> Seating:
        seats = {}
        for name, card in self.company.present(scene).items():
            x, y = self.centers[name]
            seat = Seat("ring", x, y + self.shift, self.radius)
            draw_node(canvas, card, seat, is_guest=self.company.is_guest(name))
            if name in main_events(scene) and not any(chip.gauge is not None for chip in card.standing.facts):
                halo = disc(0, 0, self.radius - 1, "lit")  # it takes the place of a timer
                canvas.add(f"halo {name}", halo, (seat.x, seat.y), layer=Layer.LANES, owner=name)
            seats[name] = seat
            words = self._words(card)
            box = self.boxes[name]
            left = box.left + (box.width - words.width) * self._align(name)
            top = clamp(y - words.height / 2, box.top, box.bottom - words.height)  # as near to the node as can be
            canvas.put(f"words {name}", words, left, top + self.shift, name)
        whole = Box(0, self.top, self.size.width, self.bottom)
        return Seating(seats, whole, whole._replace(bottom=self.top + self.speech))


def _points_between(start: Point, end: Point) -> list[Point]:
    shares = [step / 40 for step in range(41)]
    return [(start[0] + (end[0] - start[0]) * share, start[1] + (end[1] - start[1]) * share) for share in shares]
