"""The pane of the nodes, and the panes that processes offer themselves.

Each node shows its key fields. The chosen node also shows its disk, its timers, and its whole state as a tree.
"""

from collections.abc import Iterator, Mapping
from dataclasses import fields, is_dataclass

from rich.text import Text

from consensus_lab.kernel import Address
from consensus_lab.kernel.display import NOTHING, Listing, Outline, brief
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.steps import held_back
from consensus_lab.narrator.values import written
from consensus_lab.sim.machine import Machine
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.describe import node_status, role, time_left
from consensus_lab.tui.step_view.view_model import Fold, ViewModel
from consensus_lab.tui.step_view.widgets.pane import Line, Pane, fitting, flowing, wrapped

MARK = {"up": "●", "down": "✗", "paused": "‖"}
MOST_RECORDS = 4
"""Of a long journal only the newest records are shown."""


class Nodes(Pane):
    """Lists all nodes. A click on a node chooses it, and a click on ▸ opens a part of its state."""

    leaves_margin = True

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> list[Line]:
        lines: list[Line] = []
        for node in model.nodes:
            lines += _node_lines(model, node, colours, width)
        return lines

    def adjust(self, model: ViewModel) -> None:
        """Scroll to the chosen node, unless all its lines are in sight."""
        # `meanings` has what a click on each line selects, which for most lines is their node.
        node_lines = [line for line, meaning in enumerate(self.meanings) if meaning == model.node]
        if not node_lines:
            return
        top = self.scroll_offset.y
        bottom = top + self.scrollable_content_region.height
        if node_lines[0] < top or node_lines[-1] >= bottom:
            self.scroll_to(y=node_lines[0], animate=False, force=True)


def _node_lines(model: ViewModel, node: Address, colours: Colours, width: int) -> Iterator[Line]:
    """Yield the lines that describe one node. Each is a pair: its text, and the value that a click on it selects."""
    is_chosen = node == model.node  # `model.node` is the node that the viewer has chosen
    yield _heading(model, node, colours), node

    room = width - 5  # The indentation below takes four cells, and the margin one.
    details = flowing(list(_key_fields(model, node, colours)), room, indent=2)  # several fields share a line
    if is_chosen:
        for text in (*_disk(model, node, colours), *_timers(model, node, colours)):
            details += wrapped(text, room, indent=2)
    for line in details:
        yield Text("    ").append_text(line), node

    # The tree of all fields stays open when another node is chosen. A node that is down has none.
    root: Fold = (node,)
    is_open = root in model.opened
    live_node = model.world.machines[node].node  # None while the node is down
    if live_node and (is_chosen or is_open):
        all_fields = live_node.process.facts()
        if all_fields:
            label = tr("all fields ({count})", count=len(all_fields))
            yield Text(f"    {_fold_mark(all_fields, is_open)} {label}", colours["dim"]), root
            yield from _state_tree(all_fields, root, model, colours, width)


def _heading(model: ViewModel, node: Address, colours: Colours) -> Text:
    """A node's first line, such as ``▸2 ✗ a1  acceptor  down``. Its number is the key that chooses it."""
    status = node_status(model.world, node)
    number = model.nodes.index(node) + 1
    pointer = "▸" if node == model.node else " "
    mark_style = colours["strong" if status == "up" else "fault"]
    text = Text.assemble((f"{pointer}{number} {MARK[status]} ", mark_style), (node, colours["strong"]))
    role_name = role(model.world.cast, node)
    if role_name != node:
        text.append(f"  {translated(role_name)}", colours["dim"])
    if status != "up":
        text.append(f"  {tr(status)}", colours["fault"])
    return text


def _key_fields(model: ViewModel, node: Address, colours: Colours) -> Iterator[Text]:
    """Each key field with its value. One that the last step has changed also shows its old value: ``•term 2 ← 1``."""
    values = model.field_values(node, model.world)
    old_values = model.field_values(node, model.session.before)
    is_down = model.world.machines[node].node is None
    if is_down and values:
        yield Text(tr("on disk:"), colours["dim"])
    for name, value in values.items():
        label = name.replace("_", " ")
        old_value = old_values.get(name, value)
        if old_value == value:
            yield Text.assemble((f"{label} ", colours["dim"]), (value, colours["text"]))
        else:
            yield Text.assemble(
                (f"•{label} ", colours["dim"]), (value, colours["changed"]), (f" ← {old_value}", colours["dim"])
            )


def _fold_mark(children: Mapping[str, object], is_open: bool) -> str:
    """The mark before an item of a tree. A leaf has none."""
    if not children:
        return " "
    return "▾" if is_open else "▸"


def _state_tree(
    values: Mapping[str, object], parent: Fold, model: ViewModel, colours: Colours, width: int
) -> Iterator[Line]:
    """Yield the lines of a foldable tree of a node's state, below the item `parent`, if the viewer has opened it.

    `parent` is a path such as ("s1", "log"), and `values` are that item's children by name.
    """
    if parent not in model.opened:
        return
    node = parent[0]
    indent = "  " * len(parent)
    for name, value in values.items():
        path = (*parent, name)
        children = _children_of(value)
        is_open = bool(children) and path in model.opened
        text = Text.assemble((f"    {indent}{_fold_mark(children, is_open)} {name} ", colours["dim"]))
        summary = "" if is_open else brief(value)
        text.append(fitting(summary, width - text.cell_len), colours["dim" if summary == NOTHING else "text"])
        # A click on a leaf has nothing to open, so it chooses the node.
        click_value = path if children else node
        yield text, click_value
        yield from _state_tree(children, path, model, colours, width)


def _children_of(value: object) -> dict[str, object]:
    """The children of a value in the tree of a node's state, by name.

    A value that reads well on one line, such as a list of numbers, has none. The values come from users' protocols, so
    they may be of any type.
    """
    if is_dataclass(value) and not isinstance(value, type):
        parts = {field.name: getattr(value, field.name) for field in fields(value)}
        return parts if len(parts) > 1 else {}
    if isinstance(value, Mapping):
        return {brief(key): item for key, item in value.items()}
    if isinstance(value, tuple | list):
        is_named_tuple = hasattr(value, "_fields")  # such as a ballot, which reads best as a whole
        if not is_named_tuple and any(_children_of(item) for item in value):
            return {str(index): item for index, item in enumerate(value)}
    return {}


def _disk(model: ViewModel, node: Address, colours: Colours) -> Iterator[Text]:
    """A node's journal, record by record, and the messages and decisions that wait until it is on disk."""
    machine = model.world.machines[node]
    # Below, the function `written` returns the text of a record. It has nothing to do with the disk.
    yield from _written_records(machine, model.session.before.machines[node], colours)
    if machine.disk.torn is not None:
        yield Text(tr("◪ {record} torn by the crash", record=written(machine.disk.torn)), colours["fault"])
    for record in machine.unwritten:
        yield Text.assemble((f"□ {written(record)}", colours["disk"]), (f"  {tr('not on disk yet')}", colours["dim"]))
    if machine.node and machine.node.held:  # it holds back effects, such as messages, until its disk has synced
        held_effects = [effect for _, effect in machine.node.held]
        waiting = " · ".join(held_back(held_effects))
        yield Text.assemble((f"{tr('waiting for the disk:')} ", colours["dim"]), (waiting, colours["text"]))


def _written_records(machine: Machine, before_last_step: Machine, colours: Colours) -> Iterator[Text]:
    """The newest records on a disk. Those that the last step has written are marked."""
    records = machine.disk.records
    hidden_count = len(records) - MOST_RECORDS
    if hidden_count > 1:
        yield Text(f"■ {tr('{count} older records', count=hidden_count)}", colours["dim"])
    else:
        hidden_count = 0  # To hide a single record would not save a line.
    for index in range(hidden_count, len(records)):
        if index < len(before_last_step.disk.records):
            yield Text(f"■ {written(records[index])}", colours["text"])
        else:
            yield Text(f"•■ {written(records[index])}", colours["disk"])


def _timers(model: ViewModel, node: Address, colours: Colours) -> Iterator[Text]:
    for armed in model.world.machines[node].timers:
        when = time_left(armed, model.world)
        yield Text.assemble((f"◆ {written(armed.timer)}", colours["timer"]), (f"  {when}", colours["dim"]))


# -- a process's own panes ---------------------------------------------------------------------------------------------
# A process may offer an `Outline`, which is a tree, or a `Listing`, which is a program with its current line. See
# `kernel/display.py`.


class Display(Pane):
    """An extra pane that the processes provide, such as a program listing or a tree.

    `place` is its index in `ViewModel.displays`. It shows the chosen node's content, or else that of the first node
    that has any.
    """

    def __init__(self, place: int) -> None:
        super().__init__(f"display-{place}")
        self.place = place

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> list[Line]:
        if self.place >= len(model.displays):
            return []
        title, contents = model.displays[self.place]  # `contents` has what each node shows in this pane
        owner = model.node if model.node in contents else next(iter(contents))
        content = contents[owner]
        if isinstance(content, Listing):
            self.border_title = Text(translated(title))
            return list(_listing_lines(content.text, contents, colours, width))
        self.border_title = Text(tr("{title} of {owner}", title=translated(title), owner=owner))
        return list(_outline_lines(content, (title, owner), model, colours, width))

    def adjust(self, model: ViewModel) -> None:
        """In a listing, scroll to the current line of the chosen node, or else to the first line that has any node."""
        # `meanings` has what a click on each line selects. In a listing, that is the name of a node at that line.
        lines_with_nodes = [line for line, meaning in enumerate(self.meanings) if isinstance(meaning, str)]
        if model.node in self.meanings:
            self.reveal(self.meanings.index(model.node))
        elif lines_with_nodes:
            self.reveal(lines_with_nodes[0])


def _listing_lines(
    program: str, contents: Mapping[Address, Outline | Listing], colours: Colours, width: int
) -> Iterator[Line]:
    """The lines of a program. The name of each node that runs it stands beside that node's current line."""
    nodes_by_line: dict[int, list[Address]] = {}
    for node, content in contents.items():
        # Lines are counted from 1, so a node at line 0 is not shown.
        if isinstance(content, Listing) and content.text == program and content.line:
            nodes_by_line.setdefault(content.line, []).append(node)
    gutter_width = max((len(" ".join(nodes)) for nodes in nodes_by_line.values()), default=0)

    for number, line in enumerate(program.splitlines(), 1):
        nodes = nodes_by_line.get(number, [])
        names = " ".join(nodes).rjust(gutter_width)
        pointer = "▸" if nodes else " "
        code = line.lstrip()
        indent = " " * ((len(line) - len(code)) // 2)  # The pane is narrow, so we halve the indentation.
        prefix = f"{names} {pointer} {indent}"
        style = colours["strong" if nodes else "text"]
        first_part, *more_parts = wrapped(Text(code, style), width - len(prefix), indent=2)
        click_value = nodes[0] if nodes else None
        yield Text.assemble((prefix, colours["key"])).append_text(first_part), click_value
        for part in more_parts:
            yield Text(" " * len(prefix)).append_text(part), None


def _outline_lines(outline: Outline, parent: Fold, model: ViewModel, colours: Colours, width: int) -> Iterator[Line]:
    """Yield the lines of a tree that a process provides, below the item at the path `parent`.

    `model.opened` holds the items that the viewer has toggled. This tree starts fully open, so here those are the
    closed ones.
    """
    depth = len(parent) - 2  # Every path begins with the pane's title and its owner.
    indent = "  " * depth
    for label, children in outline.items():
        path = (*parent, label)
        is_toggled = path in model.opened
        is_open = not is_toggled
        line = fitting(f"{indent}{_fold_mark(children, is_open)} {label}", width)
        click_value = path if children else None
        yield Text(line, colours["text"]), click_value
        if is_open:
            yield from _outline_lines(children, path, model, colours, width)
