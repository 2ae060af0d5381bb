"""The board of the server's memory and its disk: the newest snapshot, and the log files before and after it.

The simulated disk is a single journal, but we show it as ZooKeeper would divide it into files. A new log file begins
after each snapshot. A log file is named after its first zxid, and a snapshot after its last, both in hexadecimal.
"""

from collections.abc import Sequence
from typing import Any

from consensus_lab.kernel import View
from consensus_lab.language.sentences import counted, tr
from consensus_lab.presentation.picture import Board, Chip, Diagram, Occupant, Pipe, Station, Thought
from consensus_lab.zookeeper.core.txn_log_format import zxid_of
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.teaching.observed.reading import (
    ZooKeeperWorld,
    configured_server,
    operation_name,
    quoted,
    saved_by_server,
)
from consensus_lab.zookeeper.teaching.observed.received_calls import calls_in
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.events import SessionExpired
from consensus_lab.zookeeper.teaching.simulation.live_server import ServerView
from consensus_lab.zookeeper.teaching.simulation.messages import Logged, Saved
from consensus_lab.zookeeper.teaching.words.conversations import words_in_context
from consensus_lab.zookeeper.wire.opcodes import OpCode

MEMORY = "memory"
FIRST_LOG = "first log"
SNAPSHOT = "snapshot"
NEXT_LOG = "next log"
LONGEST_TREE = 20
"""A tree whose nodes and data would take more letters than this is shown only by its size."""
LATEST_TXNS = 4
"""The number of lines for the transactions of one file."""
LONGEST_LABEL = 12
"""A transaction whose label would be longer is shown only by its operation, which leaves room for the others."""


def files_board(view: View) -> Board:
    """Draw the memory above the files. The cast's initial nodes and sessions are in no log file."""
    world = ZooKeeperWorld(view)
    journal = view.journal(SERVER)
    snapshot_zxid = max((record.zxid for record in journal if isinstance(record, Saved)), default=0)
    files = _files(view, journal)
    has_written = _has_written_since_start(world)
    pipes = [Pipe(MEMORY, key) for key, file in files.items() if file.occupants and has_written]
    if snapshot_zxid:  # Only the newest file is written to.
        pipes = pipes[-1:]
    thought = None
    reads = _reads_at_restart(files) if _has_just_restarted(world) else []
    if reads:
        pipes = reads
        thought = Thought(SERVER, tr("I rebuild my tree from the files on my disk."))
    elif has_written and journal and isinstance(journal[-1], Saved) and not world.unwritten_records():
        thought = Thought(SERVER, tr("I have logged write no. {zxid}, and now save my whole tree.", zxid=snapshot_zxid))
    diagram = Diagram({MEMORY: _memory(world, reads), **files}, tuple(pipes), bands={1: tr("its disk")})
    badges = {client.name: Chip() for client in world.clients}
    badges[SERVER] = Chip()
    note = _note(view, journal, snapshot_zxid)
    # A client's attempts to connect have nothing to do with the disk.
    return Board(badges, diagram, note, on_arrows={"Connect": ""}, thought=thought, arrivals=words_in_context(world))


def _reads_at_restart(files: dict[str, Station]) -> list[Pipe]:
    """A restart loads the newest snapshot, and replays the transactions that come after it."""
    filled = [key for key, file in files.items() if file.occupants]
    if SNAPSHOT in filled:
        filled = filled[filled.index(SNAPSHOT) :]
    return [Pipe(key, MEMORY, tr("loaded") if key == SNAPSHOT else tr("replayed")) for key in filled]


def _memory(world: ZooKeeperWorld, reads: Sequence[Pipe]) -> Station:
    """The tree that clients can see, and the transactions that a crash would still take away."""
    memory = Station(tr("the server's memory"), 0, 0, columns=3)
    if world.server_process is None:
        return memory._replace(purpose=tr("lost in the crash"), is_absent=True)
    if world.has_server_restarted() and not _has_written_since_start(world):
        memory = memory._replace(purpose=tr("rebuilt from the disk after the crash"))
    # Without a slow disk, the simulated server applies a write at once, and only holds back what would reveal it.
    visible = world.server if world.server_process.detail.slow_sync else saved_by_server(world.simulated)
    route: list[str] = []  # A rebuilt tree has come through each of these pipes, which lights them.
    for pipe in reads:
        route += [pipe.source, pipe.target]
    occupants = [Occupant(Chip(tr("tree: {content}", content=_content(visible))), via=tuple(route))]
    unwritten = [record for record in world.unwritten_records() if isinstance(record, Logged)]
    for occupant in _transactions(unwritten):
        text = tr("{write} (not on disk)", write=occupant.chip.text)
        occupants.append(occupant._replace(chip=Chip(text, "amber", "hollow")))
    return memory._replace(occupants=tuple(occupants))


def _has_written_since_start(world: ZooKeeperWorld) -> bool:
    """Whether the server has logged anything in its present life. Otherwise all of its files are from before."""
    entries = world.server_history(most=None)
    has_expired = any(isinstance(event, SessionExpired) for entry in entries for event in entry.outcome.events)
    return has_expired or any(call.record for call in calls_in(entries))


def _has_just_restarted(world: ZooKeeperWorld) -> bool:
    """Whether the server is up again, and no client has reconnected yet."""
    has_served = any(entry.after.connected for entry in world.server_history(most=None))
    return SERVER in world.up and world.has_server_restarted() and not has_served


def _files(view: View, journal: Sequence[Logged | Saved]) -> dict[str, Station]:
    """The newest files, in the order in which they were begun."""
    logs: list[list[Logged]] = [[]]
    snapshot_zxid = 0
    for record in journal:
        if isinstance(record, Saved):
            snapshot_zxid = record.zxid
            logs.append([])
        else:
            logs[-1].append(record)
    if not snapshot_zxid:
        files = {FIRST_LOG: _log_file(logs[0], column=0)}
        if configured_server(view).detail.snap_count:
            files[SNAPSHOT] = Station(tr("no snapshot yet"), 1, 1, is_absent=True)
        return files

    saved = saved_by_server(view, records=len(journal) - len(logs[-1]))
    tree = Occupant(Chip(_content(saved), "ink" if logs[-1] else "green"), f"snapshot {snapshot_zxid}", via=(MEMORY,))
    purpose = tr("the tree after no. {zxid}", zxid=snapshot_zxid)
    files = {FIRST_LOG: _log_file(logs[-2], column=0)}
    files[SNAPSHOT] = Station(f"snapshot.{snapshot_zxid:x}", 1, 1, (tree,), purpose)
    if logs[-1]:
        files[NEXT_LOG] = _log_file(logs[-1], column=2)
    return files


def _log_file(records: Sequence[Logged], column: int) -> Station:
    if not records:
        return Station(tr("log file"), column, 1, is_absent=True)
    first_zxid = zxid_of(records[0].data)
    purpose = tr("writes from no. {zxid}", zxid=first_zxid)
    return Station(f"log.{first_zxid:x}", column, 1, _transactions(records), purpose)


def _transactions(records: Sequence[Logged]) -> tuple[Occupant, ...]:
    """The latest of these transactions. Each keeps its key on its way from the memory to a file."""
    occupants = []
    for record in records[-LATEST_TXNS:]:
        zxid = zxid_of(record.data)
        number = tr("no. {zxid}", zxid=zxid)
        occupants.append(Occupant(Chip(f"{number} {_label(record)}"), f"zxid {zxid}", via=(MEMORY,)))
    if len(records) > LATEST_TXNS:
        occupants[0] = Occupant(Chip("…", "grey"))
    return tuple(occupants)


def _content(server: ServerView) -> str:
    """A tree in a few words, such as ``/a = '1', /b``."""
    nodes = [node for node in server.nodes if node.path != "/"]
    text = tr(", ").join(f"{node.path} = {quoted(node.data)}" if node.data else node.path for node in nodes)
    if len(text) > LONGEST_TREE:
        return counted(len(nodes), "node")
    return text or tr("empty")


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
        return Chip(tr("The server is down. Only its files are left."), "grey")
    if not journal:
        return Chip(tr("Nothing has been logged since the run began."), "grey")
    if snapshot_zxid:
        hexadecimal = f"{snapshot_zxid:x}"
        return Chip(tr("A restart loads snapshot.{zxid} and replays the log after it.", zxid=hexadecimal), "grey")
    return Chip(tr("There is no snapshot, so a restart replays the whole log."), "grey")
