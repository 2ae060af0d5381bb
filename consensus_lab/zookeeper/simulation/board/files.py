"""The server's disk on an axis of zxids: its transactions, the log files that hold them, and its snapshots.

The simulated disk is one journal. It is shown as ZooKeeper divides it: after each snapshot a new log file begins, and
a file is named after its first zxid, or after the last one in a snapshot, in hexadecimal.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from consensus_lab.kernel import View
from consensus_lab.kernel.picture import Board, Brace, Chip, Column, Grid, tone_number
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.core.txn_log_format import zxid_of
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.simulation.board.reading import operation, waiting_for_disk
from consensus_lab.zookeeper.simulation.cast import SERVER
from consensus_lab.zookeeper.simulation.messages import Logged, Saved
from consensus_lab.zookeeper.wire.opcodes import OpCode

LATEST = 24


def files_board(view: View) -> Board:
    """What the cast creates before the first step is in no file, so the axis begins after it."""
    written = view.journal(SERVER)
    records = (*written, *waiting_for_disk(view)[0])
    fresh: Any = view.cast.processes[SERVER]
    rows = (tr("transaction"), tr("log file"), *([tr("snapshot")] if fresh.detail.snap_count else []))
    columns, cells = {}, {}
    for place, record, file, file_number in _in_files(records)[-LATEST:]:
        header = decode_txn(record.data).header
        columns[header.zxid] = Column(Chip(f"zxid {header.zxid}", "grey"))
        look: Any = "hollow" if place < len(written) else "dashed"
        cells[rows[0], header.zxid] = Chip(operation(OpCode(header.type)), "ink", look, fleeting=True)
        if place < len(written):
            cells[rows[1], header.zxid] = Chip(f"log.{file:x}", tone_number(file_number), "solid", True, True)
    saved = max((record.zxid for record in written if isinstance(record, Saved)), default=0)
    for zxid in columns:
        if zxid <= saved:
            cells[rows[2], zxid] = Chip(f"snapshot.{saved:x}", "green", "solid", joins=True, fleeting=True)
    replayed = [zxid for zxid in columns if zxid > saved and (rows[1], zxid) in cells]
    brace = Brace(replayed[0], replayed[-1], tr("to replay")) if replayed else None
    legend = (
        Chip(tr("not on disk yet"), "ink", "dashed"),
        Chip(tr("on disk"), "ink", "hollow"),
        Chip(tr("a file"), "ink", "solid"),
    )
    return Board({}, Grid(rows, columns, cells, brace), _note(view, written, saved), legend)


def _in_files(records: Sequence[Any]) -> list[tuple[int, Logged, int, int]]:
    """Each transaction with its place in the journal, the first zxid of its log file, and the number of that file."""
    found, file, number = [], 0, 0
    for place, record in enumerate(records):
        if isinstance(record, Saved):
            file = 0
        else:
            if not file:
                file, number = zxid_of(record.data), number + 1
            found.append((place, record, file, number))
    return found


def _note(view: View, written: Sequence[Any], saved: int) -> Chip:
    if SERVER not in view.processes:
        return Chip(tr("The server is down. Only its files are left."), "red")
    if not written:
        return Chip(tr("The log is empty."), "grey")
    if saved:
        return Chip(tr("A restart loads snapshot.{zxid}, and replays the log after it.", zxid=f"{saved:x}"), "grey")
    return Chip(tr("There is no snapshot, so a restart replays the whole log."), "grey")
