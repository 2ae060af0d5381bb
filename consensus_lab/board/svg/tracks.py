"""Chooses the ways of all lines in a scene.

Lines between two lanes, or between two wings, run on vertical tracks, like those of a subway map. Each has a level
stretch to itself, on which its token rests. The lines of a broadcast share one trunk, and so do those of its answers.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Mapping, Sequence
from functools import lru_cache
from itertools import pairwise
from math import copysign, dist
from typing import NamedTuple

from consensus_lab.board.svg.seats import Seating
from consensus_lab.board.svg.shapes import Point
from consensus_lab.board.svg.ways import Curve, Route, between, route, toward

CORNER = 10
LEVEL_STRETCH = 140
"""How far the tracks keep from their nodes if there is room."""
PORT_GAP = 24
"""The distance between two lines at one node if there is room. A token then fits between them."""


class Link(NamedTuple):
    """A line that needs a way."""

    sender: str
    to: str
    look: Hashable = None  # lines with the same look may share a trunk, unless it is None
    arrives: bool = True
    is_torn: bool = False  # it ends in the tear of a partition


def routes_of(stage: Seating, links: Sequence[Link]) -> list[Route]:
    """A way for each link. The same two nodes may have several links."""
    columns: dict[str, dict[int, Link]] = {}
    pairs: dict[frozenset[str], list[int]] = {}
    for number, link in enumerate(links):
        place = stage.seats[link.sender].place
        if place != "ring" and (link.is_torn or place == stage.seats[link.to].place):
            columns.setdefault(place, {})[number] = link
        else:
            pairs.setdefault(frozenset((link.sender, link.to)), []).append(number)

    ways = {}
    for column in columns.values():
        ways.update(_on_tracks(stage, column, stage.channel.width / len(columns)))
    for numbers in pairs.values():
        for index, number in enumerate(numbers):
            ways[number] = route(stage, links[number].sender, links[number].to, _spread(index, len(numbers)))
    return [ways[number] for number in range(len(links))]


def _spread(place: int, count: int) -> float:
    """Spread `count` things evenly between -1 and 1."""
    return 2 * place / (count - 1) - 1 if count > 1 else 0


def _trunks(links: Mapping[int, Link]) -> list[dict[int, Link]]:
    """Group the lines that look alike and have the same sender, or the same receiver."""
    sent = Counter((link.sender, link.look) for link in links.values())
    received = Counter((link.to, link.look) for link in links.values() if link.arrives)
    repeats: Counter[Hashable] = Counter()  # a second message between the same nodes needs a line of its own
    trunks: dict[Hashable, dict[int, Link]] = {}
    for number, link in links.items():
        repeats[link.sender, link.to, link.look] += 1
        is_answer = link.arrives and received[link.to, link.look] > sent[link.sender, link.look]
        hub = link.to if is_answer else link.sender
        key = (hub, is_answer, link.look, repeats[link.sender, link.to, link.look])
        trunks.setdefault(number if link.look is None else key, {})[number] = link
    return list(trunks.values())


def _end_y(stage: Seating, link: Link) -> float:
    sender, receiver = stage.seats[link.sender], stage.seats[link.to]
    if not link.is_torn or sender.side is None:
        return receiver.y
    return stage.tears[sender.side if receiver.y > sender.y else sender.side - 1]


def _on_tracks(stage: Seating, links: Mapping[int, Link], room: float) -> dict[int, Route]:
    """The ways of the links in one column of nodes, by the same numbers. They take at most the width `room`."""
    trunks = _trunks(links)
    spans = []
    for trunk in trunks:
        ys = [y for link in trunk.values() for y in (stage.seats[link.sender].y, _end_y(stage, link))]
        spans.append((min(ys), max(ys)))
    distances = _distances(spans, room - (8 if stage.is_narrow else 14))
    ports = _ports(stage, trunks, spans, distances)

    ways = {}
    for index, trunk in enumerate(trunks):
        torn_count = 0
        for number, link in trunk.items():
            seat = stage.seats[link.sender]
            outward = 1 if seat.place == "wing" else -1
            edge = seat.edge + 3 * outward
            x = seat.edge + distances[index] * outward
            start_y = ports[link.sender, index]
            if link.is_torn:  # the lines part just before the tear, so that each has an end of its own
                y = _end_y(stage, link)
                aside = min(16 * torn_count, distances[index] - 10)
                ending = ((x, y - copysign(16, y - start_y)), (x - aside * outward, y))
                torn_count += 1
            else:
                ending = ((x, ports[link.to, index]), (edge, ports[link.to, index]))
            ways[number] = _rounded(((edge, start_y), (x, start_y), *ending))
    return ways


def _distances(spans: Sequence[tuple[float, float]], room: float) -> list[float]:
    """How far each trunk is from the nodes. Shorter ones run nearer, so that the lines of one node do not cross."""
    tracks: dict[int, int] = {}  # track 0 is next to the nodes
    for index in sorted(range(len(spans)), key=lambda each: spans[each][1] - spans[each][0]):
        top, bottom = spans[index]
        used = {track for other, track in tracks.items() if spans[other][0] <= bottom and top <= spans[other][1]}
        tracks[index] = min(set(range(len(used) + 1)) - used)
    outermost = max(tracks.values())
    spacing = min(12, room / 12, room / 3 / max(1, outermost))
    nearest = min(LEVEL_STRETCH, room - outermost * spacing)
    return [nearest + tracks[index] * spacing for index in range(len(spans))]


def _ports(
    stage: Seating,
    trunks: Sequence[Mapping[int, Link]],
    spans: Sequence[tuple[float, float]],
    distances: Sequence[float],
) -> dict[tuple[str, int], float]:
    """The height at which a trunk meets a node, by that node and the index of the trunk."""
    # From the top down come the trunks that lead up, with the inner ones first, and then the others in reverse.
    orders: dict[str, set[tuple[int, float, int]]] = {}
    for index, trunk in enumerate(trunks):
        top, bottom = spans[index]
        for link in trunk.values():
            for node in (link.sender,) if link.is_torn else (link.sender, link.to):
                y = stage.seats[node].y
                direction = 1 if y == top else -1 if y == bottom else 0
                orders.setdefault(node, set()).add((direction, -direction * distances[index], index))
    ports = {}
    for node, order in orders.items():
        seat = stage.seats[node]
        reach = min(seat.half_height - 6, PORT_GAP * (len(order) - 1) / 2)
        for place, (_, _, index) in enumerate(sorted(order)):
            ports[node, index] = seat.y + reach * _spread(place, len(order))
    return ports


@lru_cache(maxsize=1 << 9)
def _rounded(points: tuple[Point, ...]) -> Route:
    """Straight lines through these points, with round corners."""
    curves = []
    here = points[0]
    for corner, following in pairwise(points[1:]):
        radius = min(CORNER, dist(here, corner), dist(corner, following) / 2)
        before = toward(corner, here, radius)
        after = toward(corner, following, radius)
        curves += [Curve(here, between(here, before, 0.5), before), Curve(before, corner, after)]
        here = after
    return Route([*curves, Curve(here, between(here, points[-1], 0.5), points[-1])])
