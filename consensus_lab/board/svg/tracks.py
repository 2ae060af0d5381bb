"""Chooses the ways of all lines in a scene.

Lines between two lanes, or between two wings, run on vertical tracks, like those of a subway map. Each has a level
stretch to itself, on which its token rests. The lines of a broadcast share one trunk, and so do those of its answers.
Lines between a wing and a lane cross the channel. Each line meets its node at a height of its own, which is its port.
"""

from collections import Counter
from collections.abc import Hashable, Mapping, Sequence
from functools import lru_cache
from itertools import pairwise
from math import copysign, dist
from typing import NamedTuple

from consensus_lab.board.svg.seats import Seating
from consensus_lab.board.svg.shapes import Point
from consensus_lab.board.svg.ways import Curve, Route, between, chord, curve, toward

CORNER = 10
LEVEL_STRETCH = 140
"""How far the tracks keep from their nodes if there is room."""
PASSAGE = 26
"""How much more room the tracks leave beside the wings if other lines have to get around them."""
PORT_GAP = 26
"""The distance between two lines at one node if there is room. A token then fits between them."""


class Link(NamedTuple):
    """A line that needs a way."""

    sender: str
    to: str
    look: Hashable = None  # lines with the same look may share a trunk, unless it is None
    arrives: bool = True
    is_torn: bool = False  # it ends in the tear of a partition


class Trunk(NamedTuple):
    """Lines that share a vertical track, by their numbers."""

    links: dict[int, Link]
    top: float
    bottom: float
    distance: float  # from the nodes


Ports = dict[tuple[str, int], float]
"""The height at which a line meets a node, by that node and the number of the line, or of the first in its trunk."""


def routes_of(stage: Seating, links: Sequence[Link]) -> list[Route]:
    """A way for each link. The same two nodes may have several links."""
    columns: dict[str, dict[int, Link]] = {}
    across: dict[int, Link] = {}
    for number, link in enumerate(links):
        place = stage.seats[link.sender].place
        if place == "ring":
            return _on_ring(stage, links)
        if link.is_torn or place == stage.seats[link.to].place:
            columns.setdefault(place, {})[number] = link
        else:
            across[number] = link

    room = stage.channel.width - (PASSAGE if across else 0)
    trunks = [trunk for column in columns.values() for trunk in _placed_trunks(stage, column, room / len(columns))]
    ports = _ports(stage, trunks, across)
    ways = {number: _across(stage, number, across, trunks, ports) for number in across}
    for trunk in trunks:
        ways.update(_on_track(stage, trunk, ports))
    return [ways[number] for number in range(len(links))]


def _on_ring(stage: Seating, links: Sequence[Link]) -> list[Route]:
    pairs = [{link.sender, link.to} for link in links]
    ways = []
    for number, link in enumerate(links):
        aside = _spread(pairs[:number].count(pairs[number]), pairs.count(pairs[number]))
        ways.append(chord(stage.seats[link.sender], stage.seats[link.to], aside))
    return ways


def _wing_and_lane(stage: Seating, link: Link) -> tuple[str, str]:
    return (link.sender, link.to) if stage.seats[link.sender].place == "wing" else (link.to, link.sender)


def _across(stage: Seating, number: int, across: Mapping[int, Link], trunks: Sequence[Trunk], ports: Ports) -> Route:
    """The way between a wing and a lane. It stays level until it has passed the tracks that it would run into."""
    wing, lane = _wing_and_lane(stage, across[number])
    start = (stage.seats[wing].edge + 2, ports[wing, number])
    end = (stage.seats[lane].edge - 4, ports[lane, number])
    top, bottom = sorted((start[1], end[1]))
    own_trunks = [trunk for trunk in trunks if (lane, min(trunk.links)) in ports]
    distances = [trunk.distance for trunk in own_trunks if trunk.top < bottom and top < trunk.bottom]
    if distances:
        way = _rounded((start, (end[0] - max(distances), end[1]), end))
    else:
        # Sloping lines between the same two nodes bend apart to make room for their tokens, unless others are near.
        near = [other for other, link in across.items() if {wing, lane} & {link.sender, link.to}]
        are_alone = all(_wing_and_lane(stage, across[other]) == (wing, lane) for other in near)
        aside = _spread(near.index(number), len(near)) if are_alone else 0
        x, y = between(start, end, 0.5)
        way = curve(start, (x, y + aside * min(30, (bottom - top) / 2)), end)
    return way if across[number].sender == wing else way.backward()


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


def _placed_trunks(stage: Seating, links: Mapping[int, Link], room: float) -> list[Trunk]:
    """The trunks for the links in one column of nodes. They take at most the width `room`."""
    trunks = _trunks(links)
    spans = []
    for trunk in trunks:
        ys = [y for link in trunk.values() for y in (stage.seats[link.sender].y, _end_y(stage, link))]
        spans.append((min(ys), max(ys)))
    distances = _distances(spans, room - (8 if stage.is_narrow else 14))
    return [Trunk(trunk, *span, distance) for trunk, span, distance in zip(trunks, spans, distances, strict=True)]


def _on_track(stage: Seating, trunk: Trunk, ports: Ports) -> dict[int, Route]:
    """The ways of the links of a trunk, by their numbers."""
    first = min(trunk.links)
    ways = {}
    torn_count = 0
    for number, link in trunk.links.items():
        seat = stage.seats[link.sender]
        outward = 1 if seat.place == "wing" else -1
        edge = seat.edge + 3 * outward
        x = seat.edge + trunk.distance * outward
        start_y = ports[link.sender, first]
        if link.is_torn:  # the lines part just before the tear, so that each has an end of its own
            y = _end_y(stage, link)
            aside = min(16 * torn_count, trunk.distance - 10)
            ending = ((x, y - copysign(16, y - start_y)), (x - aside * outward, y))
            torn_count += 1
        else:
            ending = ((x, ports[link.to, first]), (edge, ports[link.to, first]))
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


def _ports(stage: Seating, trunks: Sequence[Trunk], across: Mapping[int, Link]) -> Ports:
    """Order the lines at each node so that they do not cross there.

    From the top down come the trunks that lead up, with the inner ones first, then the lines across the channel in
    the order of their other ends, and then the trunks that lead down, with the inner ones last.
    """
    orders: dict[str, set[tuple[int, float, int]]] = {}
    for trunk in trunks:
        for link in trunk.links.values():
            for node in (link.sender,) if link.is_torn else (link.sender, link.to):
                y = stage.seats[node].y
                direction = 1 if y == trunk.top else -1 if y == trunk.bottom else 0
                orders.setdefault(node, set()).add((direction, -direction * trunk.distance, min(trunk.links)))
    for number, link in across.items():
        orders.setdefault(link.sender, set()).add((0, stage.seats[link.to].y, number))
        orders.setdefault(link.to, set()).add((0, stage.seats[link.sender].y, number))
    ports = {}
    for node, order in orders.items():
        seat = stage.seats[node]
        reach = min(seat.half_height - 6, PORT_GAP * (len(order) - 1) / 2)
        for place, (_, _, number) in enumerate(sorted(order)):
            ports[node, number] = seat.y + reach * _spread(place, len(order))
    for node, order in orders.items():
        seat = stage.seats[node]
        numbers = [number for _, _, number in order]
        if seat.half_height > 2 * seat.radius and across.keys() >= set(numbers):
            ports |= _facing_ports(stage, node, {number: across[number] for number in numbers}, ports)
    return ports


def _facing_ports(stage: Seating, lane: str, links: Mapping[int, Link], ports: Ports) -> Ports:
    """A tall lane, such as that of a tree, meets each line as nearly as it can at the height of its other end."""
    seat = stage.seats[lane]
    rises = {}
    for number, link in links.items():
        wing, _ = _wing_and_lane(stage, link)
        rises[number] = ports[wing, number] - seat.y
    reach = seat.half_height - 12
    scale = reach / max(reach, *map(abs, rises.values()))
    return {(lane, number): seat.y + rise * scale for number, rise in rises.items()}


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
