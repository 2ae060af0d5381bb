"""Dialogs that change something: what the diagram hides, which fields are shown, and the sides of a partition."""

from collections.abc import Iterator, Sequence
from itertools import combinations, permutations

from rich.text import Text
from textual import events
from textual.binding import Binding
from textual.widgets import Static

from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim import Cut, Deliver, Heal, Partition, World
from consensus_lab.tui.describe import role
from consensus_lab.tui.screens.dialog import Checklist, Dialog
from consensus_lab.tui.step_view.view_model import Hidden, ViewModel

VERBS = {"fire": "timers", "sync": "disks", "submit": "requests"}
"""The verbs of the events that can be hidden, each with its label."""


def hide_dialog(model: ViewModel) -> Checklist:
    """Ask which nodes and kinds of events the diagram shows. The answer is a `Hidden`."""
    event_labels = {verb: tr(label) for verb, label in VERBS.items()}
    for step in model.session.steps:
        if isinstance(step.choice, Deliver):
            name = type(step.choice.message).__name__
            if name not in event_labels:
                event_labels[name] = tr("message {name}", name=name)

    # A node and a message may have the same name, so the value of each entry says which of the two it is.
    entries = []  # each is (label, value, whether it is checked)
    for node in model.nodes:
        entries.append((tr("node {node}", node=node), ("node", node), node not in model.hidden.nodes))
    for kind, label in event_labels.items():
        entries.append((label, ("kind", kind), kind not in model.hidden.kinds))

    def read_hidden(checked: list[tuple[str, str]]) -> Hidden:
        """Hide all that is not checked. A checked value is ("node", address) or ("kind", kind of event)."""
        shown_nodes = {node for node in model.nodes if ("node", node) in checked}
        if not shown_nodes:
            shown_nodes = {model.node}  # The diagram needs at least one lane.
        hidden_kinds = frozenset(kind for kind in event_labels if ("kind", kind) not in checked)
        return Hidden(frozenset(model.nodes) - shown_nodes, hidden_kinds)

    return Checklist(tr("show in the diagram"), entries, read_hidden)


def fields_dialog(model: ViewModel) -> Checklist:
    """Ask which fields to show for each kind of node. The answer is an update for `ViewModel.fields`."""
    cast = model.session.start.cast
    # Nodes of one kind, such as all acceptors, show the same fields, so the first node of each kind represents it.
    # Going through the nodes backwards lets that first node overwrite the others.
    representatives = {model.kind_of(node): node for node in reversed(model.nodes)}
    entries = []  # each is (label, value, whether it is checked)
    for node in reversed(representatives.values()):  # this undoes the reversal above
        process = cast.processes[node]
        role_name = translated(role(cast, node))
        shown_fields = model.field_names(node)
        all_fields = dict.fromkeys([*shown_fields, *process.key_fields, *process.facts()])  # in this order, each once
        for name in all_fields:
            label = f"{role_name}: {name.replace('_', ' ')}"
            entries.append((label, (node, name), name in shown_fields))

    def read_fields(checked: list[tuple[Address, str]]) -> dict[str, tuple[str, ...]]:
        fields_by_kind = {}
        for kind, representative in representatives.items():
            fields_by_kind[kind] = tuple(name for node, name in checked if node == representative)
        return fields_by_kind

    return Checklist(tr("fields of the nodes"), entries, read_fields)


# -- partition ---------------------------------------------------------------------------------------------------------

LETTERS = "ABCD"
"""The names of the sides of a partition."""


def sides(world: World, nodes: Sequence[Address]) -> list[list[Address]]:
    """Divide these nodes into the network's connected components, between which nothing passes either way."""
    is_cut = world.network.is_cut
    component_of = {node: {node} for node in nodes}
    for one, other in combinations(nodes, 2):
        are_separated = is_cut((one, other)) and is_cut((other, one))
        if not are_separated:
            merged = component_of[one] | component_of[other]
            for member in merged:
                component_of[member] = merged

    components: list[list[Address]] = []
    for node in nodes:
        component = [member for member in nodes if member in component_of[node]]
        if component not in components:
            components.append(component)
    return components


class PartitionEditor(Dialog):
    """Puts each node on a side, and answers with the partition that cuts all links between the sides."""

    BINDINGS = [
        Binding("down", "move(1)", "down"),
        Binding("up", "move(-1)", "up"),
        Binding("space,right", "side(1)", "other side"),
        Binding("left", "side(-1)", "side before"),
        Binding("enter", "done", "part"),
    ]

    def __init__(self, world: World, node: Address) -> None:
        self.table = Static()
        super().__init__(tr("partition"), self.table, hint=tr("↑↓ node · ←→ side · ⏎ splits · esc closes"))
        self.world = world
        self.nodes = list(world.cast.addresses)
        self.pointed_index = self.nodes.index(node)  # the index of the node at the pointer
        # The side of each node, as an index into LETTERS. We begin with the sides that the network has already.
        self.side = dict.fromkeys(self.nodes, 0)
        current_sides = sides(world, self.nodes)[: len(LETTERS)]
        for side, members in enumerate(current_sides):
            for member in members:
                self.side[member] = side
        if len(current_sides) == 1:
            self.side[node] = 1  # The network is whole, so suggest cutting off the chosen node.

    @property
    def partition(self) -> Partition:
        """The partition as it is set now, without its empty sides."""
        groups = []
        for side in range(len(LETTERS)):
            members = frozenset(node for node in self.nodes if self.side[node] == side)
            if members:
                groups.append(members)
        return Partition(tuple(groups))

    def on_mount(self) -> None:
        self._draw()

    def _draw(self) -> None:
        """Draw a line for each node, such as ``▸ p1    A   (B)   C    D``, and below them what Enter would do."""
        name_width = max(map(len, self.nodes))
        text = Text()
        for index, node in enumerate(self.nodes):
            letters = [f" {letter} " for letter in LETTERS]  # one for each side of the partition
            letters[self.side[node]] = f"({LETTERS[self.side[node]]})"
            is_pointed = index == self.pointed_index
            pointer = "▸" if is_pointed else " "
            text.append(f"{pointer} {node:<{name_width}}   {'  '.join(letters)}\n", "bold" if is_pointed else "")
        text.append("\n")
        text.append(self._outcome(), "dim")
        self.table.update(text)

    def _outcome(self) -> str:
        if len(self.partition.sides) < 2:
            return tr("All nodes are on one side, so nothing would be cut.")
        refusal = self.partition.refusal(self.world)
        if refusal:
            return tr("Cannot: {refusal}.", refusal=translated(refusal))
        return tr("Result: {partition}.", partition=self.partition)

    def action_move(self, by: int) -> None:
        self.pointed_index = (self.pointed_index + by) % len(self.nodes)
        self._draw()

    def action_side(self, by: int) -> None:
        node = self.nodes[self.pointed_index]
        self.side[node] = (self.side[node] + by) % len(LETTERS)
        self._draw()

    def action_done(self) -> None:
        if len(self.partition.sides) > 1:
            self.dismiss(self.partition)

    def on_click(self, event: events.Click) -> None:
        offset = event.get_content_offset(self.table)
        if offset is not None and 0 <= offset.y < len(self.nodes):
            self.pointed_index = offset.y
            self.action_side(1)


def links(world: World) -> Iterator[tuple[str, Cut | Heal]]:
    """An entry of a list for each directed link, which heals the link if it is cut, and cuts it otherwise."""
    for sender, to in permutations(world.cast.addresses, 2):
        if world.network.is_cut((sender, to)):
            yield f"{tr('heal')} {sender} → {to}", Heal(sender, to)
        else:
            yield f"{tr('cut')} {sender} → {to}", Cut(sender, to)
