"""The board of the server's disk, on an axis of zxids: its transactions, the log files that hold them, its snapshots.

The simulated disk is a single journal, but we show it as ZooKeeper would divide it into files. A new log file begins
after each snapshot. A log file is named after its first zxid, and a snapshot after its last, both in hexadecimal::

    zxid         2  3  4       5  6
    log file     [ log.2 ]     [ log.5 ]
    snapshot     [ snapshot.4 ]
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

from consensus_lab.kernel import View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Brace, Chip, Column, Grid, tone_number
from consensus_lab.zookeeper.core.txn_log_format import zxid_of
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.teaching.observed.reading import ZooKeeperWorld, configured_server, operation_name, quoted
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.messages import Logged, Saved
from consensus_lab.zookeeper.wire.opcodes import OpCode

LATEST_TXNS = 24
"""The number of transactions that are shown."""
LONGEST_LABEL = 12
"""A transaction whose label would be longer is shown only by its operation, which leaves room for the others."""


class _Transaction(NamedTuple):
    """A transaction, and the log file that holds it."""

    zxid: int
    record: Logged
    is_on_disk: bool
    first_zxid_of_file: int
    file_number: int  # counting from 1


def files_board(view: View) -> Board:
    """Draw a column for each transaction. The cast's initial nodes and sessions are in no file, and are left out."""
    world = ZooKeeperWorld(view)
    journal = view.journal(SERVER)
    transactions = _transactions(journal, world.unwritten_records())[-LATEST_TXNS:]
    snapshot_zxid = max((record.zxid for record in journal if isinstance(record, Saved)), default=0)

    rows = [tr("transaction"), tr("log file")]
    if configured_server(view).detail.snap_count:
        rows.append(tr("snapshot"))
    columns = {txn.zxid: Column(Chip(tr("no. {zxid}", zxid=txn.zxid), "grey")) for txn in transactions}

    # A restart loads the newest snapshot, and replays the transactions on disk that come after it.
    to_replay = [txn.zxid for txn in transactions if txn.is_on_disk and txn.zxid > snapshot_zxid]
    title = tr("zk's disk") if SERVER in view.processes else tr("zk is down")
    replay = tr("a restart replays this")
    if _has_just_restarted(world):
        title = tr("zk restarts")
        replay = tr("replayed just now")
    brace = Brace(to_replay[0], to_replay[-1], replay) if to_replay else None
    grid = Grid(tuple(rows), columns, _cells(transactions, snapshot_zxid), brace, title=title)
    # A client's attempts to connect have nothing to do with the disk.
    return Board({}, grid, _note(view, journal, snapshot_zxid), on_arrows={"Connect": ""})


def _has_just_restarted(world: ZooKeeperWorld) -> bool:
    """Whether the server is up again, and no client has reconnected yet."""
    has_served = any(entry.after.connected for entry in world.server_history(most=None))
    return SERVER in world.up and world.has_server_restarted() and not has_served


def _transactions(journal: Sequence[Logged | Saved], unwritten_records: Sequence[Logged | Saved]) -> list[_Transaction]:
    """Assign each transaction to a log file. `journal` has the records on disk, and the others follow them."""
    transactions = []
    first_zxid_of_file = 0  # 0 means that the next transaction begins a new file
    file_number = 0
    for index, record in enumerate((*journal, *unwritten_records)):
        if isinstance(record, Saved):  # after a snapshot, ZooKeeper begins a new log file
            first_zxid_of_file = 0
            continue
        zxid = zxid_of(record.data)
        if not first_zxid_of_file:
            first_zxid_of_file = zxid
            file_number += 1
        is_on_disk = index < len(journal)
        transactions.append(_Transaction(zxid, record, is_on_disk, first_zxid_of_file, file_number))
    return transactions


def _cells(transactions: Sequence[_Transaction], snapshot_zxid: int) -> dict[tuple[str, int], Chip]:
    """The labeled boxes of the grid, by row and zxid.

    All boxes of one file have the same label and `joins=True`, which makes the renderer draw them as one long bar.
    `fleeting` means that a box which leaves the picture is not struck out. Each log file has its own color (tone).
    """
    cells = {}
    for txn in transactions:
        # A transaction that a crash takes away is struck out.
        cells[tr("transaction"), txn.zxid] = Chip(_label(txn.record), "ink", "hollow", fleeting=txn.is_on_disk)
        if not txn.is_on_disk:
            cells[tr("log file"), txn.zxid] = Chip(tr("not yet"), "amber", "dashed")
        else:
            file_name = f"log.{txn.first_zxid_of_file:x}"
            tone = tone_number(txn.file_number)
            cells[tr("log file"), txn.zxid] = Chip(file_name, tone, "solid", joins=True, fleeting=True)

    snapshot = Chip(f"snapshot.{snapshot_zxid:x}", "green", "solid", joins=True, fleeting=True)
    for txn in transactions:
        if txn.zxid <= snapshot_zxid:
            cells[tr("snapshot"), txn.zxid] = snapshot
    return cells


def _label(record: Logged) -> str:
    """A transaction in a few words, such as ``set /a '1'``, with which a reader can do the replay by hand."""
    decoded = decode_txn(record.data)
    body: Any = decoded.txn  # each operation has its own class of record, and only some have a path
    operation = operation_name(OpCode(decoded.header.type))
    path = getattr(body, "path", "")
    if not path:
        return operation
    label = f"set {path} {quoted(body.data or b'')}" if operation == "setData" else f"{operation} {path}"
    return label if len(label) <= LONGEST_LABEL else operation


def _note(view: View, journal: Sequence[Logged | Saved], snapshot_zxid: int) -> Chip:
    """The line below the board, which says what a restart would read. `snapshot_zxid` is 0 if there is no snapshot."""
    if SERVER not in view.processes:
        return Chip(tr("The server is down. Only its files are left."), "red")
    if not journal:
        return Chip(tr("Nothing has been logged since the run began."), "grey")
    if snapshot_zxid:
        hexadecimal = f"{snapshot_zxid:x}"
        return Chip(tr("A restart loads snapshot.{zxid} and replays the log after it.", zxid=hexadecimal), "grey")
    return Chip(tr("There is no snapshot, so a restart replays the whole log."), "grey")
