"""A snapshot that is written while the tree changes, and the replay that repairs it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid
from consensus_lab.site.browser.in_memory import InMemory
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets._packets import create
from consensus_lab.zookeeper.client import operations
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.snapshot import chunks
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.serve.storage.snapshot_file import restore

PATHS = ("/a", "/b")
WRITES = (("/a", b"1"), ("/b", b"1"), ("/b", b"2"))
BEGUN = 3  # the zxid at which the snapshot begins


def _values(tree: DataTree) -> tuple[str, ...]:
    return tuple((tree.nodes[path].data or b"").decode() for path in PATHS)


def run(upto: int) -> tuple[dict[int, tuple[str, ...]], tuple[str, ...]]:
    """The live values after each zxid, and those from the snapshot with the log replayed up to `upto`."""
    system = InMemory()
    system.greet()
    for path in PATHS:
        system.call(create(path, b"0"))
    tree = system.server.database.tree
    live = {BEGUN: _values(tree)}

    def nodes() -> Iterator[Any]:
        for path in sorted({"", *tree.nodes} - {"/"}):
            for written, data in WRITES if path == "/b" else ():
                system.call(operations.set_data(written, data, -1))
                live[tree.last_processed_zxid] = _values(tree)
            yield path, tree.nodes[path].data, tree.nodes[path].acl, tree.nodes[path]

    file = b"".join(chunks(system.server.database.sessions, tree.acls.lists, nodes(), lambda: (None, None)))
    database = restore(file, BEGUN, DataTree())
    for body in system.logged[BEGUN:upto]:
        database.replay(*decode_txn(body))
    return live, _values(database.tree)


def show(upto: int) -> Shown:
    """The history of the live tree, and the restored tree beside it."""
    live, restored = run(upto)
    columns = {zxid: Column(Chip(f"zxid {zxid}", "grey")) for zxid in live}
    cells = {(path, zxid): Chip(live[zxid][at], "ink", "hollow") for zxid in live for at, path in enumerate(PATHS)}
    beside, is_right = max(live) + 1, restored == live[upto]
    columns[beside] = Column(Chip(tr("restored")))
    for path, value in zip(PATHS, restored, strict=True):
        cells[path, beside] = Chip(value, "green" if is_right else "red", "solid")
    if is_right:
        sentence = tr("The restored tree is the live tree at zxid {zxid}.", zxid=upto)
    elif restored in live.values():
        sentence = tr("/b is still ahead: it has a value from after zxid {zxid}.", zxid=upto)
    else:
        sentence = tr("The snapshot has the old /a and the new /b. The live tree never looked like this.")
    return Shown(Board({}, Grid(PATHS, columns, cells)), sentence)


def widget() -> Widget:
    """A slider over the replay."""
    steps = {BEGUN: tr("snapshot only")} | {BEGUN + at: f"zxid {BEGUN + at}" for at in range(1, len(WRITES) + 1)}
    return Widget(tr("A fuzzy snapshot"), (Control("upto", tr("Replay up to"), steps, slider=True),), show)
