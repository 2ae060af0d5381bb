"""The way of a line between two nodes. Every way stays in the stage's channel, so it meets no words."""

from collections.abc import Sequence
from functools import lru_cache
from math import dist
from typing import NamedTuple

from consensus_lab.board.svg.seats import Seat
from consensus_lab.board.svg.shapes import Box, Point

SPACING = 6
"""The greatest distance between two of the points that stand for a line when something looks for free room."""


def between(start: Point, end: Point, share: float) -> Point:
    return start[0] + (end[0] - start[0]) * share, start[1] + (end[1] - start[1]) * share


def toward(start: Point, end: Point, length: float) -> Point:
    return between(start, end, length / (dist(start, end) or 1))


class Curve(NamedTuple):
    """A quadratic Bézier curve. A place on it is a share between 0 and 1."""

    start: Point
    control: Point
    end: Point

    def at(self, share: float) -> Point:
        # This is `between` on both legs, and then between the two results. It is written out because it runs so often.
        (start_x, start_y), (control_x, control_y), (end_x, end_y) = self
        first_x = start_x + (control_x - start_x) * share
        first_y = start_y + (control_y - start_y) * share
        second_x = control_x + (end_x - control_x) * share
        second_y = control_y + (end_y - control_y) * share
        return first_x + (second_x - first_x) * share, first_y + (second_y - first_y) * share

    def up_to(self, share: float) -> Curve:
        return Curve(self.start, between(self.start, self.control, share), self.at(share))

    @property
    def length(self) -> float:
        """An estimate, which is good enough for placing things on the curve."""
        middle = self.at(0.5)
        return max(1, dist(self.start, middle) + dist(middle, self.end))

    def bounds(self) -> Box:
        """A curve stays between its three points. The extra pixel allows for rounding."""
        (start_x, start_y), (control_x, control_y), (end_x, end_y) = self
        left, _, right = sorted((start_x, control_x, end_x))
        top, _, bottom = sorted((start_y, control_y, end_y))
        return Box(left - 1, top - 1, right + 1, bottom + 1)

    def points(self) -> tuple[Point, ...]:
        return _points_on(self)


@lru_cache(maxsize=1 << 10)
def _points_on(curve: Curve) -> tuple[Point, ...]:
    """Nodes keep their seats, so the same curves come again in many rounds."""
    longer_leg = max(dist(curve.start, curve.control), dist(curve.control, curve.end))
    count = int(2 * longer_leg / SPACING) + 1
    return tuple([curve.at(step / count) for step in range(count + 1)])


class Route:
    """Curves that follow each other. A place on the route is a share between 0 and 1.

    Nodes keep their seats, so the same routes come again in many rounds. A route never changes, and the functions that
    make routes return the same object again. What is derived from a route can therefore be cached under that object.
    """

    def __init__(self, curves: Sequence[Curve]) -> None:
        self.curves = curves
        self._lengths = [each.length for each in curves]
        self.length = sum(self._lengths)
        self.end = curves[-1].end
        self._last = len(curves) - 1
        self._beginnings: dict[float, Route] = {}  # by their shares. A token has only a few places to choose from.
        self._backward: Route | None = None

    def _locate(self, share: float) -> tuple[int, float]:
        """The index of the curve on which a place lies, and its share of that curve."""
        rest = share * self.length
        index = 0
        for length in self._lengths:
            if rest <= length or index == self._last:
                break
            rest -= length
            index += 1
        return index, rest / length

    def at(self, share: float) -> Point:
        index, share_of_curve = self._locate(share)
        return self.curves[index].at(share_of_curve)

    def up_to(self, share: float) -> Route:
        if share not in self._beginnings:
            index, share_of_curve = self._locate(share)
            self._beginnings[share] = Route([*self.curves[:index], self.curves[index].up_to(share_of_curve)])
        return self._beginnings[share]

    def from_(self, share: float) -> Route:
        return self.backward().up_to(1 - share).backward()

    def backward(self) -> Route:
        if self._backward is None:
            self._backward = Route([Curve(end, control, start) for start, control, end in reversed(self.curves)])
        return self._backward

    @property
    def outline(self) -> str:
        pieces = ["Q{:.0f} {:.0f} {:.0f} {:.0f}".format(*control, *end) for _, control, end in self.curves]
        return "M{:.0f} {:.0f}".format(*self.curves[0].start) + "".join(pieces)


@lru_cache(maxsize=1 << 10)
def curve(start: Point, control: Point, end: Point) -> Route:
    """A route that is a single curve."""
    return Route([Curve(start, control, end)])


def chord(sender: Seat, receiver: Seat, aside: float) -> Route:
    """The way across the ring. It is the same in both directions.

    If two nodes have several lines, each has another `aside` between -1 and 1, which moves it away from the others.
    """
    first, second = sorted((sender, receiver), key=lambda seat: (seat.y, seat.x))
    start, end = (first.x, first.y), (second.x, second.y)
    length = dist(start, end)
    middle = between(start, end, 0.5)
    bend = 22 * aside / length
    control = (middle[0] + (end[1] - start[1]) * bend, middle[1] - (end[0] - start[0]) * bend)
    way = curve(toward(start, control, first.radius + 5), control, toward(end, control, second.radius + 5))
    return way if sender is first else way.backward()
