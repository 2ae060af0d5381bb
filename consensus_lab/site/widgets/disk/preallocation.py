"""The size of a real log file after each write, with several steps of preallocation."""

from __future__ import annotations

from contextlib import closing
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid
from consensus_lab.site.browser.in_memory import InMemory
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets._packets import create
from consensus_lab.zookeeper.core.txn_log_format import HEADER
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.serve.storage.txn_log_file import LogFile

KIB, WRITES = 1024, 6
DATA = bytes(3 * KIB - 100)  # with its header, an entry has about 3 KiB


@cache
def sizes(block: int) -> list[tuple[int, int]]:
    """After each write: the bytes that are in use, and the size of the file. `block` is in KiB."""
    system, used, found = InMemory(), len(HEADER), []
    system.greet()
    with TemporaryDirectory(prefix="consensus-lab-site-") as name:
        folder = DataDir(Path(name), Path(name))
        with closing(LogFile(folder, block=block * KIB, sync=False)) as log:
            for number in range(WRITES):
                system.call(create(f"/{number}", DATA))
                used += log.append(system.logged[-1:])
                found.append((used, folder.logs()[0].path.stat().st_size))
    return found


def show(block: int) -> Shown:
    """One column for each write. A size is solid if this write has changed it."""
    rows = in_use, of_file = tr("KiB in use"), tr("KiB of file")
    cells, before, grown = {}, 0, 0
    for write, (used, size) in enumerate(sizes(block), 1):
        cells[in_use, write] = Chip(str(round(used / KIB)))
        shown = str(round(size / KIB))
        cells[of_file, write] = Chip(shown, "amber", "solid") if size != before else Chip(shown, "grey")
        before, grown = size, grown + (size != before)
    columns = {write: Column(Chip(str(write), "grey")) for write in range(1, WRITES + 1)}
    sentence = tr("Writes after which a new size must be saved, too: {grown} of {all}.", grown=grown, all=WRITES)
    return Shown(Board({}, Grid(rows, columns, cells)), sentence)


def widget() -> Widget:
    """A slider for the step."""
    blocks = {block: f"{block} KiB" for block in (0, 8, 16, 64)}
    return Widget(tr("Six writes to a log file"), (Control("block", "preAllocSize", blocks, slider=True),), show)
