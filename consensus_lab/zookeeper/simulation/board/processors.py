"""The latest requests on their way through the server's processors: Prep, Sync and Final."""

from __future__ import annotations

from typing import Any

from consensus_lab.kernel import View
from consensus_lab.kernel.picture import Board, Chip, Column, Grid
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.simulation.board.calls import Call, calls_in
from consensus_lab.zookeeper.simulation.board.reading import RECENT, operation, past, waiting_for_disk
from consensus_lab.zookeeper.simulation.cast import SERVER
from consensus_lab.zookeeper.simulation.messages import Connect, Logged
from consensus_lab.zookeeper.simulation.wire import request_record
from consensus_lab.zookeeper.wire.opcodes import OpCode

ROWS = PREP, SYNC, FINAL = "Prep", "Sync", "Final"
LATEST = 5


def processors_board(view: View) -> Board:
    """A column for each request. The box is where it stands now, and the words above it are what was done to it."""
    server: Any = view.processes.get(SERVER)
    if server is None:
        return Board({}, Grid(ROWS, {}, {}), Chip(tr("The server is down."), "red"))
    moments = past(view, SERVER, None if server.detail.slow_sync else RECENT)
    unwritten, held = waiting_for_disk(view)
    columns, waiting = {}, sum(isinstance(record, Logged) for record in unwritten)
    cells: dict[tuple[str, int], Chip] = {}
    for call in calls_in(moments)[-LATEST:]:
        key = server.life.age - len(moments) + call.place
        name = "connect" if isinstance(call.request, Connect) else operation(request_record(call.request)[0])
        columns[key] = Column(Chip(name), Chip(tr("from {node}", node=call.client), "grey"))
        is_answered = call.answer is not None and not any(call.answer is message for message in held)
        is_written = not any(call.record is record for record in unwritten)
        chips = _of_write(call, is_written, is_answered) if call.record else _of_read(call, is_answered)
        if (call.is_cut_off or (call.is_turned_away and not call.answer)) and is_written:
            chips |= {SYNC: Chip(tr("on disk") if call.record else "", "grey"), FINAL: Chip(tr("no answer"), "grey")}
        cells |= {(row, key): chip._replace(fleeting=True) for row, chip in chips.items()}
    note = Chip(tr("Writes that wait for the disk: {count}", count=waiting), "amber") if waiting else Chip()
    legend = (Chip(tr("waits"), "amber", "hollow"), Chip(tr("answered"), "green", "solid"))
    return Board({}, Grid(ROWS, columns, cells), note, legend)


def _of_write(call: Call, is_written: bool, is_answered: bool) -> dict[str, Chip]:
    assert call.record is not None
    header = decode_txn(call.record.data).header
    is_error = header.type == OpCode.error
    text = tr("error, zxid {zxid}" if is_error else "zxid {zxid}", zxid=header.zxid)
    chips = {PREP: Chip(text, "red" if is_error else "ink")}
    if not is_answered:
        return chips | {SYNC: Chip(tr("on disk") if is_written else tr("waits"), "amber", "hollow")}
    return chips | {SYNC: Chip(tr("on disk"), "grey"), FINAL: _answer(call)}


def _of_read(call: Call, is_answered: bool) -> dict[str, Chip]:
    """A read makes no transaction, but it may have to wait in line behind a write."""
    chips = {PREP: Chip(tr("no zxid"), "grey")}
    return chips | ({FINAL: _answer(call)} if is_answered else {SYNC: Chip(tr("in line"), "amber", "hollow")})


def _answer(call: Call) -> Chip:
    if call.error == "NONODE" and call.record is None:
        return Chip(tr("not found"), "green", "solid")
    return Chip(tr("refused"), "red", "solid") if call.error else Chip(tr("answered"), "green", "solid")
