"""The partition editor: it puts each node on a side, and cuts all links between the sides."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import permutations
from typing import Any

from rich.text import Text
from textual import events
from textual.binding import Binding
from textual.widgets import Static

from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim import Partition, World
from consensus_lab.tui.screens.dialog import Dialog

LETTERS = "ABCD"


def sides(world: World, nodes: Sequence[Address]) -> list[list[Address]]:
    """The sets into which cuts have parted these nodes: between two of them nothing passes either way."""
    groups: list[list[Address]] = []
    for node in nodes:
        touching = [group for group in groups if any(_linked(world, node, other) for other in group)]
        groups = [group for group in groups if group not in touching]
        groups.append([other for group in touching for other in group] + [node])
    order = {node: place for place, node in enumerate(nodes)}
    return sorted((sorted(group, key=order.__getitem__) for group in groups), key=lambda group: order[group[0]])


def _linked(world: World, a: Address, b: Address) -> bool:
    return not (world.network.is_cut((a, b)) and world.network.is_cut((b, a)))


class PartitionEditor(Dialog[Partition]):
    """Answers with the partition to make."""

    BINDINGS = [
        Binding("down", "move(1)", "down"),
        Binding("up", "move(-1)", "up"),
        Binding("space,right", "side(1)", "other side"),
        Binding("left", "side(-1)", "side before"),
        Binding("enter", "done", "part"),
    ]

    def __init__(self, world: World, node: Address) -> None:
        super().__init__(tr("partition"), tr("↑↓ node · ←→ side · ⏎ parts · esc closes"))
        self.world = world
        self.nodes = list(world.cast.addresses)
        self.place = self.nodes.index(node)
        groups = sides(world, self.nodes)[: len(LETTERS)]
        self.side = dict.fromkeys(self.nodes, 0) | {node: i for i, group in enumerate(groups) for node in group}
        if len(groups) == 1:
            self.side[node] = 1

    def content(self) -> list[Any]:
        return [Static(self._text(), id="sides")]

    @property
    def partition(self) -> Partition:
        """The partition that is shown."""
        groups = [[node for node in self.nodes if self.side[node] == side] for side in range(len(LETTERS))]
        return Partition(tuple(frozenset(group) for group in groups if group))

    def _text(self) -> Text:
        widest = max(map(len, self.nodes))
        text = Text()
        for place, node in enumerate(self.nodes):
            pointed = place == self.place
            letters = "  ".join(f"({c})" if self.side[node] == i else f" {c} " for i, c in enumerate(LETTERS))
            text.append(f"{'▸' if pointed else ' '} {node:<{widest}}   {letters}\n", "bold" if pointed else "")
        return text.append("\n").append(self._outcome(), "dim")

    def _outcome(self) -> str:
        refusal = self.partition.refusal(self.world)
        if len(self.partition.sides) < 2:
            return tr("All are on one side: nothing would be cut.")
        return (
            tr("It will be: {partition}.", partition=self.partition)
            if refusal is None
            else tr("Cannot: {refusal}.", refusal=translated(refusal))
        )

    def action_move(self, by: int) -> None:
        self.place = (self.place + by) % len(self.nodes)
        self._again()

    def action_side(self, by: int) -> None:
        node = self.nodes[self.place]
        self.side[node] = (self.side[node] + by) % len(LETTERS)
        self._again()

    def _again(self) -> None:
        self.query_one("#sides", Static).update(self._text())

    def action_done(self) -> None:
        if len(self.partition.sides) > 1:
            self.dismiss(self.partition)

    def on_click(self, event: events.Click) -> None:
        offset = event.get_content_offset(self.query_one("#sides"))
        if offset is not None and 0 <= offset.y < len(self.nodes):
            self.place = offset.y
            self.action_side(1)


def links(world: World) -> Sequence[tuple[str, tuple[Address, Address]]]:
    """Every direction, as an entry of a list: healed when it is cut, cut when it is not."""
    pairs = permutations(world.cast.addresses, 2)
    return [
        (f"{tr('heal') if world.network.is_cut(pair) else tr('cut')} {pair[0]} → {pair[1]}", pair) for pair in pairs
    ]
