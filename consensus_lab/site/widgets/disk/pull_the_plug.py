"""A server writes real files, loses power at a chosen moment, and the real recovery reads what is left."""

from __future__ import annotations

from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid, tone_number
from consensus_lab.site.browser.in_memory import InMemory
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets._packets import create
from consensus_lab.zookeeper.client import operations
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.txn_log_format import HEADER, entry, padded_size, zxid_of
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.serve.storage.recovery import recover
from consensus_lab.zookeeper.serve.storage.snapshot_file import PLAIN, pieces

EVERY = 3  # transactions between two snapshots
BLOCK = 8192  # bytes of preallocation


class Outcome(NamedTuple):
    """The zxids in the names of the files, and what the recovery has made of them."""

    logs: list[int]
    snapshots: list[int]
    loaded: int
    last: int
    data: str


def files_of(last: int, moment: str) -> dict[str, bytes]:
    """The data folder when the power fails. Each write stores its own zxid in /a."""
    system, files, log = InMemory(), {}, ""
    for zxid in range(1, last + 1):
        if (zxid - 1) % EVERY == 0:
            files[f"snapshot.{zxid - 1:x}"] = b"".join(pieces(system.server.database, PLAIN))
            files[log := f"log.{zxid:x}"] = HEADER
        if zxid == 1:
            system.greet()
        else:
            system.call(create("/a", b"2") if zxid == 2 else operations.set_data("/a", b"%d" % zxid, -1))
        assert zxid_of(system.logged[-1]) == zxid
        written = entry(system.logged[-1])
        files[log] += written[: len(written) // 2] if (zxid, moment) == (last, "half") else written
    size = padded_size(len(HEADER), len(HEADER), BLOCK)
    return {name: data.ljust(size, b"\0") if name.startswith("log") else data for name, data in files.items()}


@cache
def outcome(last: int, moment: str, damaged: bool) -> Outcome:
    """Put the files into a folder, perhaps with one wrong bit in the newest snapshot, and start from them."""
    with TemporaryDirectory(prefix="consensus-lab-site-") as name:
        folder = DataDir(Path(name), Path(name))
        for file, data in files_of(last, moment).items():
            Path(name, file).write_bytes(data)
        if damaged:
            newest = folder.snapshots()[0].path
            spoiled = bytearray(newest.read_bytes())
            spoiled[spoiled.rindex(b"/a") + 6] ^= 1  # the data of /a
            newest.write_bytes(spoiled)
        logs, snapshots = ([file.zxid for file in files] for files in (folder.logs(), folder.snapshots()))
        recovered = recover(folder, DataTree(), lambda warning: None)
    tree = recovered.database.tree
    end = tree.last_processed_zxid
    return Outcome(logs, snapshots, end - recovered.replayed, end, (tree.nodes["/a"].data or b"").decode())


def show(last: int, moment: str, damaged: bool) -> Shown:
    """The files on an axis of zxids, and below them where each transaction came back from."""
    found = outcome(last, moment, damaged)
    rows = entries, logs, snapshots, back = tr("entry"), tr("log file"), tr("snapshot"), tr("recovery")
    cells = {(entries, last + 1): Chip("00", "grey")}
    for zxid in range(1, last + 2):
        first = max(each for each in found.logs if each <= zxid)
        cells[logs, zxid] = Chip(f"log.{first:x}", tone_number(found.logs.index(first) + 1), "solid", joins=True)
        if zxid <= found.last:
            cells[entries, zxid] = Chip("✓", "ink", "hollow")
            source = Chip(tr("load"), "green") if zxid <= found.loaded else Chip(tr("replay"), "blue")
            cells[back, zxid] = source._replace(look="solid", joins=True)
        elif zxid == last:
            cells[entries, zxid] = Chip("½", "red", "dashed")
    for zxid in filter(None, found.snapshots):
        is_bad = zxid > found.loaded
        cells[snapshots, zxid] = Chip("✗", "red", "solid") if is_bad else Chip(f"{zxid:x}", "green", "hollow")
    columns = {zxid: Column(Chip(str(zxid) if zxid <= last else "", "grey")) for zxid in range(1, last + 2)}
    result = tr(
        "The server loads snapshot.{zxid}, and replays the log: /a is {data}.", zxid=found.loaded, data=found.data
    )
    why = {
        "half": tr("Write {zxid} is lost, but nobody was told that it was done.", zxid=last),
        "written": tr("Write {zxid} is there, although its client got ConnectionLoss.", zxid=last),
        "answered": tr("Write {zxid} is there, as its client was told.", zxid=last),
    }
    note = Chip(tr("The last write that was answered: {zxid}", zxid=last - (moment != "answered")), "grey")
    return Shown(Board({}, Grid(rows, columns, cells), note), f"{result} {why[moment]}")


def widget() -> Widget:
    """A slider for the write, and buttons for the moment and for the snapshot."""
    moments = {"half": tr("half written"), "written": tr("on disk"), "answered": tr("already answered")}
    controls = (
        Control("last", tr("Power fails at zxid"), {zxid: str(zxid) for zxid in range(4, 10)}, True, 8),
        Control("moment", tr("That write is"), moments),
        Control("damaged", tr("Newest snapshot"), {False: tr("intact"), True: tr("damaged")}),
    )
    return Widget(tr("Pull the plug"), controls, show)
