"""The real purge task in a folder of real files."""

from __future__ import annotations

from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets.disk.pull_the_plug import files_of
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.serve.storage.housekeeping import purge
from consensus_lab.zookeeper.serve.storage.recovery import recover

LAST = 17


class Purged(NamedTuple):
    """The names of the files, the oldest first, those that were deleted, and the last zxid of a restart after it."""

    snapshots: list[str]
    logs: list[str]
    gone: set[str]
    last: int


@cache
def purged(keep: int, half: bool) -> Purged:
    """Purge, and then recover. With `half`, the newest snapshot is cut off in its middle."""
    with TemporaryDirectory(prefix="consensus-lab-site-") as name:
        folder = DataDir(Path(name), Path(name))
        for file, data in files_of(LAST, "answered").items():
            Path(name, file).write_bytes(data)
        snapshots, logs = folder.snapshots()[::-1], folder.logs()
        if half:
            data = snapshots[-1].path.read_bytes()
            snapshots[-1].path.write_bytes(data[: len(data) // 2])
        gone = {path.name for path in purge(folder, keep)}
        last = recover(folder, DataTree(), lambda warning: None).database.tree.last_processed_zxid
    return Purged([file.path.name for file in snapshots], [file.path.name for file in logs], gone, last)


def show(keep: int, half: bool) -> Shown:
    """Each snapshot beside the log that was begun with it."""
    found, cells = purged(keep, half), {}
    rows = tuple(str(number) for number in range(1, len(found.logs) + 1))
    for column, names in enumerate((found.snapshots, found.logs)):
        for row, name in zip(rows, names, strict=True):
            cells[row, column] = Chip(name, "grey", "gone") if name in found.gone else Chip(name, "teal", "solid")
    if half:
        cells[rows[-1], 0] = Chip(f"½ {found.snapshots[-1]}", "red", "dashed")
    sentence = tr(
        "Files deleted: {count}. A restart still finds {last} of {all} transactions.",
        count=len(found.gone),
        last=found.last,
        all=LAST,
    )
    return Shown(Board({}, Grid(rows, {0: Column(), 1: Column()}, cells)), sentence)


def widget() -> Widget:
    """A slider for the setting, and buttons for the newest snapshot."""
    controls = (
        Control("keep", "snapRetainCount", {keep: str(keep) for keep in (3, 4, 5)}, slider=True),
        Control("half", tr("Newest snapshot"), {False: tr("intact"), True: tr("half written")}),
    )
    return Widget(tr("What a purge deletes"), controls, show)
