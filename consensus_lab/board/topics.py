"""Removes from a picture what the reader has not been told about yet.

A *topic* is an idea that a reader must know to understand some part of a board, such as "term". A story introduces
topics with its lines ``show``. The renderers know nothing of this, and draw all that they get.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any, NamedTuple

from consensus_lab.board.slide import Arrow, Scene
from consensus_lab.presentation.picture import (
    Board,
    Brace,
    Chip,
    Column,
    Grid,
    Group,
    Limit,
    Phases,
    Standing,
    Tally,
    Thought,
    Tree,
)

NAMES = "names"
"""The topic that stands for the technical names of all messages."""
SIDES = "sides"
"""A story introduces this topic to show which side of a partition has a quorum, although a question follows."""
CLIENTS = "clients"
"""A story introduces this topic to say which of several outside clients a round is about."""
BLANK_TOKEN = Chip()
"""It replaces a token that the reader could not understand yet, so that only the line is drawn."""

Part = Brace | Chip | Column | Group | Limit | Phases | Tally | Thought
"""The parts of a board that may have a topic."""


class Topics(NamedTuple):
    """The topics that a picture shows. Names of topics are compared without regard to case."""

    introduced: frozenset[str] = frozenset()
    all_but: frozenset[str] | None = None  # if given, every topic is shown that is not listed here

    @classmethod
    def of_free_board(cls, board: Board) -> Topics:
        """What a run shows that introduces nothing: every topic except the board's details."""
        return cls(all_but=frozenset(topic.lower() for topic in board.details))

    def has(self, topic: str) -> bool:
        topic = topic.lower()
        if not topic or topic in self.introduced:
            return True
        return self.all_but is not None and topic not in self.all_but

    def has_name_of(self, arrow: Arrow) -> bool:
        """Whether the technical name of this arrow's message is shown. A board may list it among its details."""
        name = arrow.technical_name.lower()
        if NAMES in self.introduced or name in self.introduced:
            return True
        return self.has(NAMES) and self.has(name)

    def keep[SomePart: Part](self, part: SomePart | None) -> SomePart | None:
        """The part if it is shown, and otherwise None."""
        return part if part is not None and self.has(part.topic) else None

    def chip(self, chip: Chip) -> Chip:
        """What is shown of a chip: all of it, all but its label, or nothing."""
        if not self.has(chip.topic):
            return Chip()
        return chip if self.has(chip.label_topic) else chip._replace(label="")


ALL_TOPICS = Topics(all_but=frozenset())


def limited_to(topics: Topics, scene: Scene) -> Scene:
    """The scene without the parts whose topics are not shown."""
    cards = tuple(
        card._replace(badge=topics.chip(card.badge), standing=_limited_standing(topics, card.standing))
        for card in scene.cards
    )
    arrows = tuple(
        arrow._replace(token=topics.chip(arrow.token) if topics.has(arrow.token.topic) else BLANK_TOKEN)
        for arrow in scene.arrows
        if not _only_lingers(arrow, scene)
    )
    return replace(scene, board=_limited_board(topics, scene.board), cards=cards, arrows=arrows)


def _only_lingers(arrow: Arrow, scene: Scene) -> bool:
    """Whether the board wants this older message left out. It stays while others like it reach its receiver."""
    if not arrow.is_earlier or arrow.name not in scene.board.lingering:
        return False
    arrivals = {(other.name, other.to) for other in scene.arrows if other.fate == "arrived"}
    return (arrow.name, arrow.to) not in arrivals


def _limited_board(topics: Topics, board: Board) -> Board:
    body = board.body
    if isinstance(body, Grid):
        body = _limited_grid(topics, body)
    elif isinstance(body, Tree):
        body = _limited_tree(topics, body)
    return board._replace(
        badges={node: topics.chip(badge) for node, badge in board.badges.items()},
        body=body,
        note=topics.chip(board.note),
        legend=tuple(topics.chip(chip) for chip in board.legend if topics.has(chip.topic)),
        beside=_limited_tree(topics, board.beside) if board.beside else None,
        standings={node: _limited_standing(topics, standing) for node, standing in board.standings.items()},
        phases=topics.keep(board.phases),
        thought=topics.keep(board.thought),
    )


def _limited_standing(topics: Topics, standing: Standing) -> Standing:
    facts = tuple(topics.chip(fact) for fact in standing.facts if topics.has(fact.topic))
    return standing._replace(facts=facts, tally=topics.keep(standing.tally))


def _limited_grid(topics: Topics, grid: Grid) -> Grid:
    """A hidden column takes with it all that refers to it: its cells, groups, limit, brace and countdown."""
    columns = {
        key: column._replace(
            head=topics.chip(column.head), foot=topics.chip(column.foot), tally=topics.keep(column.tally)
        )
        for key, column in grid.columns.items()
        if topics.has(column.topic)
    }
    hidden_keys = grid.columns.keys() - columns.keys()
    cells = {
        (row, key): topics.chip(chip)
        for (row, key), chip in grid.cells.items()
        if key in columns and topics.has(chip.topic)
    }
    groups = tuple(group for group in grid.groups if group.column in columns and topics.has(group.topic))
    grid = grid._replace(
        columns=columns, cells=cells, groups=groups, brace=topics.keep(grid.brace), limit=topics.keep(grid.limit)
    )
    if grid.limit and grid.limit.after in hidden_keys:
        grid = grid._replace(limit=None)
    if grid.brace and (grid.brace.first in hidden_keys or grid.brace.last in hidden_keys):
        grid = grid._replace(brace=None)
    if grid.countdown and grid.countdown[0] in hidden_keys:
        grid = grid._replace(countdown=None)
    if hidden_keys and not columns:  # no column is left for these words to describe
        grid = grid._replace(title="", feet="")
    return grid


def _limited_tree(topics: Topics, tree: Tree) -> Tree:
    """A hidden item takes its descendants and their watches with it."""
    hidden_paths = [path for path, item in tree.items.items() if not topics.has(item.chip.topic)]
    items = {
        path: item
        for path, item in tree.items.items()
        if not any(path[: len(hidden)] == hidden for hidden in hidden_paths)
    }
    return tree._replace(items=items, watches=tuple(watch for watch in tree.watches if watch.path in items))


# -- what a branch needs -----------------------------------------------------------------------------------------------


def changed_topics(old: Board, new: Board) -> set[str]:
    """The topics whose parts differ between two boards. A reader who cannot see these misses what has happened."""
    old_parts = _parts_by_topic(old)
    new_parts = _parts_by_topic(new)
    return {topic for topic in old_parts.keys() | new_parts.keys() if old_parts[topic] != new_parts[topic]}


def _parts_by_topic(board: Board) -> Mapping[str, list[tuple[Any, Part]]]:
    """The parts of a board by their topics, each with its place. An unknown topic has an empty list."""
    parts: defaultdict[str, list[tuple[Any, Part]]] = defaultdict(list)
    for place, part in _placed_parts(board):
        if part is not None and part.topic:
            parts[part.topic.lower()].append((place, part))
        if isinstance(part, Chip) and part.label_topic:
            parts[part.label_topic.lower()].append((place, Chip(part.label)))
    if isinstance(board.body, Grid):  # a cell also belongs to the topic of its column
        for (row, key), chip in board.body.cells.items():
            topic = board.body.columns[key].topic
            if topic:
                parts[topic.lower()].append(((row, key), chip))
    return parts


def _placed_parts(board: Board) -> Iterator[tuple[Any, Part | None]]:
    """Yield each part of a board with the node, cell or path at which it stands, or with None."""
    yield from board.badges.items()
    for node, standing in board.standings.items():
        yield from _at(node, [*standing.facts, standing.tally])
    yield from _at(None, [board.phases, board.thought])
    body = board.body
    if isinstance(body, Grid):
        yield from body.cells.items()
        for key, column in body.columns.items():
            yield from _at(key, [column, column.head, column.foot, column.tally])
        yield from _at(None, [*body.groups, body.brace, body.limit])
    elif isinstance(body, Tree):
        yield from ((path, item.chip) for path, item in body.items.items())


def _at(place: Any, parts: Iterable[Part | None]) -> list[tuple[Any, Part | None]]:
    return [(place, part) for part in parts]
