"""The tables of a real DataTree, after each of a few writes."""

from __future__ import annotations

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid, tone_number
from consensus_lab.site.browser.in_memory import InMemory
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets._packets import create
from consensus_lab.zookeeper.client import operations
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.wire.opcodes import CreateMode
from consensus_lab.zookeeper.wire.records import ACL, Id

READ_ONLY = (ACL(1, Id("world", "anyone")),)


def tree_after(steps: int) -> DataTree:
    """The server's tree after so many of the writes."""
    system = InMemory()
    system.greet()
    writes = (
        create("/a", b""),
        operations.create("/a/b", b"", READ_ONLY, CreateMode.PERSISTENT),
        operations.create("/a/c", b"", READ_ONLY, CreateMode.EPHEMERAL),
        operations.close_session(),
    )
    for packet in writes[:steps]:
        system.call(packet)
    return system.server.database.tree


def show(steps: int) -> Shown:
    """One row for each key of the hash table. ZooKeeper's own nodes are left out."""
    tree, cells = tree_after(steps), {}
    paths = tuple(sorted(path for path in tree.nodes if path.startswith("/a")))
    for path in paths:
        node = tree.nodes[path]
        cells[path, 0] = Chip(" ".join(sorted(node.children or ())) or "-")
        cells[path, 1] = Chip(str(node.acl), tone_number(node.acl), "solid")
        if any(path in owned for owned in tree.ephemerals.values()):
            cells[path, 2] = Chip("✓", "amber", "hollow")
    columns = dict(enumerate(Column(Chip(head, "grey")) for head in ("children", "ACL", "ephemerals")))
    sentences = (
        tr("The whole path is the key. The node holds only the number of its ACL."),
        tr("A child is an entry of its own, and its parent only lists it. A new ACL gets a new number."),
        tr("The same ACL gets the same number. An ephemeral node is also noted under its session."),
        tr("The session ends. Its list in ephemerals says what to delete, so the tree is not searched."),
    )
    return Shown(Board({}, Grid(paths, columns, cells)), sentences[steps - 1])


def widget() -> Widget:
    """A slider over the writes."""
    writes = dict(enumerate(("create /a", "create /a/b", "create -e /a/c", "closeSession"), 1))
    return Widget(tr("Inside a DataTree"), (Control("steps", tr("After step"), writes, slider=True, start=3),), show)
