"""Who is in the pictures of a frame, and where each node stands in one scene.

An end of an arrow that has no card, such as ``client``, is a guest. It is drawn like a node, but has no state.
"""

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Literal, NamedTuple

from consensus_lab.board.focus.words import with_writing
from consensus_lab.board.slide import Card, Frame, Scene
from consensus_lab.board.svg.shapes import Box
from consensus_lab.kernel import CLIENT
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, Grid

Place = Literal["ring", "wing", "lane"]
"""A node sits on the ring, faces the lanes from the left wing, or is in a lane."""


class Seat(NamedTuple):
    place: Place
    x: float
    y: float
    radius: float  # of the node with its timer
    edge: float = 0  # the x at which lines meet a wing or a lane
    half_height: float = 0  # of its lane
    side: int | None = None  # the index of its side of a partition


class Seating(NamedTuple):
    """The seats of one scene. All lines between nodes stay inside `channel`, in which a plan writes nothing."""

    seats: dict[str, Seat]
    channel: Box
    speech: Box  # the row for speech on the speaker's side
    tears: tuple[float, ...] = ()  # the height of the tear below each side but the last
    is_narrow: bool = False


def is_outside(name: str) -> bool:
    """Whether this is the client that stands for the outside world, or its double on another side of a partition."""
    return name.partition("#")[0] == CLIENT


def seat_name(name: str) -> str:
    """The outside client and its doubles use the same seats."""
    return CLIENT if is_outside(name) else name


def guest_name(name: str) -> str:
    """How an end of an arrow is called."""
    return tr("client") if is_outside(name) else name


def side_of(name: str, scene: Scene) -> int | None:
    """The index of the side of the partition on which a node stands, if there is one."""
    for index, side in enumerate(scene.sides):
        if name in side:
            return index
    return None


def staged(scenes: Sequence[Scene]) -> Frame:
    """Prepare scenes for a plan, which draws a timer around its node, and puts the outside client on a side."""
    prepared: list[Scene] = []
    partner = ""  # the node to which the outside client has talked last
    for scene in scenes:
        for arrow in scene.arrows:
            if CLIENT in (arrow.sender, arrow.to):
                partner = arrow.to if arrow.sender == CLIENT else arrow.sender
        on_sides = _with_clients_on_sides(scene, partner)
        calm = _without_marks_of_passing_time(on_sides, prepared[-1]) if prepared else on_sides
        prepared.append(_with_sliding_axis(_with_facts_from_grid(_with_unwritten_records(calm))))
    return Frame(tuple(prepared))


def _with_clients_on_sides(scene: Scene, partner: str) -> Scene:
    """Put the outside client on the side of its partner. If it also talks to another side, that side gets a double.

    No partition stops this client, and a request that crossed the tear would look as if the network were whole.
    """
    if not scene.sides or side_of(CLIENT, scene) is not None:
        return scene
    home = side_of(partner, scene) or 0
    clients = [CLIENT if side == home else f"{CLIENT}#{side}" for side in range(len(scene.sides))]
    arrows = []
    for arrow in scene.arrows:
        if arrow.sender == CLIENT and (side := side_of(arrow.to, scene)) is not None:
            arrows.append(arrow._replace(sender=clients[side]))
        elif arrow.to == CLIENT and (side := side_of(arrow.sender, scene)) is not None:
            arrows.append(arrow._replace(to=clients[side]))
        else:
            arrows.append(arrow)
    sides = tuple((*side, client) for side, client in zip(scene.sides, clients, strict=True))
    bubble = scene.bubble
    if bubble and bubble.speaker == CLIENT and (side := side_of(bubble.to, scene)) is not None:
        bubble = bubble._replace(speaker=clients[side])
    return replace(scene, arrows=tuple(arrows), sides=sides, bubble=bubble)


def _with_unwritten_records(scene: Scene) -> Scene:
    return replace(scene, cards=tuple(with_writing(card, scene) for card in scene.cards))


def _with_facts_from_grid(scene: Scene) -> Scene:
    """Move each timer from the grid to the facts of its node, and say of a node in two groups that it is in both."""
    grid = scene.board.body
    if not isinstance(grid, Grid) or not (grid.countdown or grid.groups):
        return scene
    timer_keys = grid.countdown[:1] if grid.countdown else ()
    cards = []
    for card in scene.cards:
        cells = [grid.cells.get((card.name, key), Chip()) for key in timer_keys]
        facts = [*card.standing.facts, *(chip for chip in cells if chip.gauge is not None)]
        if card.name in shared_rows(grid):
            facts.append(Chip(tr("in both quorums"), "amber"))
        cards.append(card._replace(standing=card.standing._replace(facts=tuple(facts))))
    columns = {key: column for key, column in grid.columns.items() if key not in timer_keys}
    others = {place: chip for place, chip in grid.cells.items() if place[1] not in timer_keys}
    board = scene.board._replace(body=grid._replace(columns=columns, cells=others))
    return replace(scene, board=board, cards=tuple(cards))


def shared_rows(grid: Grid) -> set[str]:
    """The rows in which two groups meet."""
    if len(grid.groups) < 2:
        return set()
    return {name for name in grid.rows if sum(name in group.rows for group in grid.groups) >= 2}


def _without_marks_of_passing_time(scene: Scene, before: Scene) -> Scene:
    """A bar on a time axis is not new just because it has moved on, but only if its row had no such words before."""
    grid = scene.board.body
    old_grid = before.board.body
    if not isinstance(grid, Grid) or not isinstance(old_grid, Grid) or not grid.axis:
        return scene
    old_words = {(name, chip.text) for (name, _), chip in old_grid.cells.items()}
    cells = {}
    for (name, key), chip in grid.cells.items():
        cells[name, key] = chip._replace(new=chip.new and (name, chip.text) not in old_words)
    return replace(scene, board=scene.board._replace(body=grid._replace(cells=cells)))


def _with_sliding_axis(scene: Scene) -> Scene:
    """Number the columns of a time axis from 0, so that times that have scrolled away keep no room."""
    grid = scene.board.body
    if not isinstance(grid, Grid) or not grid.axis or not grid.columns or grid.groups or grid.limit:
        return scene
    keys = sorted(grid.columns)
    index = {key: place for place, key in enumerate(keys)}
    brace = grid.brace
    if brace:
        brace = brace._replace(first=bisect_left(keys, brace.first), last=bisect_right(keys, brace.last) - 1)
    columns = {index[key]: grid.columns[key] for key in keys}
    cells = {(name, index[key]): chip for (name, key), chip in grid.cells.items() if key in index}
    return replace(scene, board=scene.board._replace(body=grid._replace(columns=columns, cells=cells, brace=brace)))


class Company:
    """The nodes and the guests of a frame."""

    def __init__(self, frame: Frame, earlier: Company | None = None) -> None:
        """The guests of an `earlier` frame of the same run stay."""
        earlier_guests = earlier.guests if earlier else []
        self.has_traffic = earlier is not None or any(scene.arrows or scene.cuts for scene in frame.scenes)
        self.nodes = frame.nodes
        ends: Counter[str] = Counter()
        for scene in frame.scenes:
            ends.update(end for arrow in scene.arrows for end in (arrow.to, arrow.sender))
        for scene in frame.scenes:
            # A cut needs both of its ends, and a side needs somebody who stands on it.
            if not scene.sides:
                ends.update(end for link in sorted(scene.cuts) for end in link)
            for side in scene.sides:
                if not any(name in self.nodes or name in ends for name in side if not is_outside(name)):
                    ends.update(side[:1])
        ends.update({tree.host for tree in frame.trees if tree.host})
        names = dict.fromkeys([*earlier_guests, *(name for name, _ in ends.most_common())])  # the busiest comes first
        self.guests: list[str] = [name for name in names if name not in self.nodes]
        self.cards: dict[str, set[Card]] = {name: set() for name in (*self.guests, *self.nodes)}
        """All cards that each of them ever has."""
        self._present = {id(scene): self._cards_in(scene) for scene in frame.scenes}
        for cards in self._present.values():
            for name, card in cards.items():
                self.cards[name].add(card)

    def present(self, scene: Scene) -> Mapping[str, Card]:
        """The cards to draw in a scene of the frame."""
        return self._present[id(scene)]

    def _cards_in(self, scene: Scene) -> dict[str, Card]:
        """The seat of the outside client is empty while it has no card and no message."""
        cards = {card.name: card for card in scene.cards}
        ends = {end for arrow in scene.arrows for end in (arrow.sender, arrow.to)}
        for name in self.cards:
            is_steady_guest = name in self.guests and not is_outside(name)
            if name not in cards and (name in ends or is_steady_guest):
                cards[name] = Card(name, "", Chip())
        return cards

    def is_guest(self, name: str) -> bool:
        return name in self.guests or is_outside(name)
