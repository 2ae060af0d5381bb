"""The two bodies that are no grid: a tree of items, and bytes. Each is one piece, which stands in a lane."""

from collections.abc import Mapping

from consensus_lab.board.slide import Frame
from consensus_lab.board.svg.grid import mentions
from consensus_lab.board.svg.parts import Fragment, centered, column, moved, row, text, wrapped
from consensus_lab.board.svg.shapes import Box, Size, path, rectangle
from consensus_lab.board.svg.symbols import PADDING, icon, tag
from consensus_lab.board.text import digits
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Bytes, Chip, Field, Item, Path, Tree

MOST_ITEMS = 12
"""Of a larger tree, a picture shows this many items around the latest change, and counts the rest."""
MOST_ITEMS_ON_PHONE = 9
MOST_BYTES = 32
"""Of a longer field, a picture shows this many bytes, and counts the rest."""
ROW_GAP = 8

Panel = list[tuple[str, Fragment, float]]
"""The rows of a body, each with its key and its distance from the top."""


def panels_of(frame: Frame, size: Size, room: float) -> dict[int, Panel]:
    """Draw each tree and each packet of a frame in this width. The keys are the ids of the bodies."""
    panels = {}
    before: Mapping[Path, Item] = {}
    latest: Path = ()
    for number, scene in enumerate(frame.scenes):
        sentence = frame.texts[number][0] if number < len(frame.texts) else ""
        body = scene.board.body
        if isinstance(body, Bytes):
            panels[id(body)] = [("bytes", _packet(body, size, room), 0.0)]
        elif isinstance(body, Tree):
            latest = max((where for where, item in body.items.items() if before.get(where) != item), default=latest)
            before = body.items
            is_said_by_server = any(body.title in (card.role, card.badge.text) for card in scene.cards)
            panels[id(body)] = _tree(
                body._replace(title="") if is_said_by_server else body, latest, sentence, size, room
            )
    return panels


def height_of(panel: Panel) -> float:
    return max((top + piece.height for _, piece, top in panel), default=0)


def _tree(tree: Tree, latest: Path, sentence: str, size: Size, room: float) -> Panel:
    shown = sorted(tree.items)
    mentioned = {where for where, item in tree.items.items() if mentions(sentence, item.chip.text)}
    while len(shown) > (MOST_ITEMS_ON_PHONE if size.is_narrow else MOST_ITEMS):
        others = [where for where in shown if where not in mentioned] or shown
        shown.remove(others[-1] if others[-1] > latest else others[0])
    title = text(tree.title, size.small, "grey", room)
    panel: Panel = [("title", title, 0)]
    branches = ""
    feet: dict[Path, tuple[float, float]] = {}  # where the branches to an item's children begin
    y = title.height + ROW_GAP / 2 if title.height else 0
    for where in shown:
        depth = sum(where[:length] in shown for length in range(len(where)))
        indent = min(depth * (size.font + 6), room / 4)
        name = tag(tree.items[where].chip, size.small if size.is_narrow else size.font, size, room - indent)
        first_line, *further_lines = wrapped(
            [name, *_remarks(tree, where, size, room - indent - 16)], room - indent - 16, 8
        )
        heading = row(first_line, gap=8)
        rest = column((row(line, gap=8) for line in further_lines), gap=2)
        # Further lines are indented, so that the branches to the children pass them.
        entry = column([heading, Fragment(moved(rest.svg, 16, 0), rest.width + 16, rest.height)], gap=2)
        panel.append((f"item {'/'.join(where)}", Fragment(moved(entry.svg, indent, 0), room, entry.height), y))
        if where and where[:-1] in feet and feet[where[:-1]][0] < indent:
            x, top = feet[where[:-1]]
            branches += f"M{x:.0f} {top:.0f}V{y + heading.height / 2:.0f}H{indent:.0f}"
        feet[where] = (indent + 8, y + (heading.height + name.height) / 2)
        y += entry.height + ROW_GAP
    if branches:
        panel.append(("branches", Fragment(path(branches, "faint")), 0))
    if len(tree.items) > len(shown):
        panel.append(("more", text(tr("and {count} more", count=len(tree.items) - len(shown)), size.least, "grey"), y))
    return panel


def _remarks(tree: Tree, where: Path, size: Size, room: float) -> list[Fragment]:
    """What stands beside an item: its data, its owner, and who watches it."""
    item = tree.items[where]
    remarks = [text(item.detail, size.least, "grey", room)]
    if item.owner and item.chip.look != "gone":
        remarks.append(text(tr("owned by {node}", node=item.owner), size.least, "ink", room, bold=True))
    watches = [watch for watch in tree.watches if watch.path == where]
    waiting = tr(", ").join(watch.node for watch in watches if not watch.fires)
    woken = tr(", ").join(watch.node for watch in watches if watch.fires)
    if waiting:
        words = text(tr("watched by {nodes}", nodes=waiting), size.least, "blue", room - 24, bold=True)
        remarks.append(row([Fragment(icon("eye", "blue", 9, 9, 7), 18, 14), words], gap=4))
    if woken:
        remarks.append(tag(Chip(tr("notifies {nodes}", nodes=woken), "amber", "solid"), size.least, size, room))
    return remarks


def _packet(packet: Bytes, size: Size, room: float) -> Fragment:
    title = text(packet.title, size.font, "ink", room, bold=True)
    fields = [_field(field, size, room) for field in packet.fields]
    lines = []
    for line in wrapped(fields, room, gap=6):
        height = max(field.height for field in line)
        lines.append(row((field._replace(height=height) for field in line), gap=6))  # so they align at the top
    return column([title, *lines], gap=5)


def _field(field: Field, size: Size, room: float) -> Fragment:
    """The bytes of a field in a box, with its name above and its meaning below."""
    data = text(digits(field.data, MOST_BYTES), size.least, "ink", room - 2 * PADDING)
    box = Box(0, 0, data.width + 2 * PADDING, max(data.height, size.least) + 6)
    shaded = Fragment(rectangle(box, f"tinted {field.tone}", 4) + centered(data, *box.middle), box.width, box.height)
    name = text(field.name, size.least, field.tone, room, bold=True)
    return column([name, shaded, text(field.value, size.least, "grey", room)], align=0.5, gap=1)
