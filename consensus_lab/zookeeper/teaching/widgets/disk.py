"""The widgets of the chapter on a server's memory, its files and its start."""

import asyncio
import logging
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Bytes, Chip, Column, Field, Grid, Pipe, tone_number
from consensus_lab.site.sources import BuildFailed
from consensus_lab.site.widgets import Panel, Shown, widget
from consensus_lab.zookeeper.client import operations
from consensus_lab.zookeeper.core.data_node import DataNode
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.snapshot import chunks
from consensus_lab.zookeeper.core.txn_log_format import HEADER, entry, padded_size, zxid_of
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.serve.configuration.config import Config, embedded_config
from consensus_lab.zookeeper.serve.errors import DamagedError
from consensus_lab.zookeeper.serve.log import LOG
from consensus_lab.zookeeper.serve.standalone import Standalone
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.serve.storage.housekeeping import purge
from consensus_lab.zookeeper.serve.storage.recovery import recover
from consensus_lab.zookeeper.serve.storage.snapshot_file import PLAIN, pieces, restore
from consensus_lab.zookeeper.serve.storage.txn_log_file import LogFile
from consensus_lab.zookeeper.teaching.in_memory import InMemory
from consensus_lab.zookeeper.teaching.requests.fields import labelled, record_fields
from consensus_lab.zookeeper.teaching.widgets.server_calls import create, session
from consensus_lab.zookeeper.teaching.widgets.startup_path import client_station, startup_path
from consensus_lab.zookeeper.wire.jute import InputArchive
from consensus_lab.zookeeper.wire.opcodes import CreateMode
from consensus_lab.zookeeper.wire.records import ACL, FileHeader, Id, TxnHeader


@contextmanager
def _data_folder(files: dict[str, bytes]) -> Iterator[DataDir]:
    """Make a temporary data folder with these files, which are given by their names."""
    with TemporaryDirectory(prefix="consensus-lab-site-") as folder_name:
        folder = Path(folder_name)
        for name, data in files.items():
            (folder / name).write_bytes(data)
        yield DataDir(snapshot_dir=folder, log_dir=folder)


def _text_in(tree: DataTree, path: str) -> str:
    """The data of a node, as text."""
    return (tree.nodes[path].data or b"").decode()


# -- memory ------------------------------------------------------------------------------------------------------------

READ_ONLY = (ACL(1, Id("world", "anyone")),)  # 1 is the permission READ


def tree_after(steps: int) -> DataTree:
    """The server's tree after the first `steps` of the four writes that the widget `tables` shows."""
    writes = (
        create("/a", b""),  # this helper gives the node an ACL that is open to everybody
        operations.create("/a/b", b"", READ_ONLY, CreateMode.PERSISTENT),
        operations.create("/a/c", b"", READ_ONLY, CreateMode.EPHEMERAL),
        operations.close_session(),
    )
    # `session` starts a server and a client in memory, and lets the client make these calls.
    return session(*writes[:steps]).server.database.tree


@widget("Inside a DataTree")
def tables(panel: Panel) -> Shown:
    """Show the tables of a real tree, with a row for each key of its hash table. ZooKeeper's own nodes are left out."""
    writes = {1: "create /a", 2: "create /a/b", 3: "create -e /a/c", 4: "closeSession"}
    steps = panel.slider("steps", tr("After step"), writes, start=3)  # the value that the reader has chosen
    tree = tree_after(steps)

    paths = tuple(sorted(path for path in tree.nodes if path.startswith("/a")))
    headings = ("children", "ACL", "ephemerals")
    columns = {key: Column(Chip(heading, "grey")) for key, heading in enumerate(headings)}
    cells = {}
    for path in paths:
        node = tree.nodes[path]
        children = " ".join(sorted(node.children)) if node.children else "-"
        cells[path, 0] = Chip(children)
        cells[path, 1] = Chip(str(node.acl), tone_number(node.acl), "solid")  # each ACL number has its own color
        is_ephemeral = any(path in paths_of_session for paths_of_session in tree.ephemerals.values())
        if is_ephemeral:
            cells[path, 2] = Chip("✓", "amber", "hollow")

    sentences = (
        tr("The whole path is the key. The node holds only the number of its ACL."),
        tr("A child has its own entry, and its parent only lists it. A new ACL gets a new number."),
        tr("The same ACL gets the same number. An ephemeral node is also recorded under its session."),
        tr("The session ends. Its list in ephemerals says what to delete, so the tree is not searched."),
    )
    return Shown(Board(badges={}, body=Grid(paths, columns, cells)), sentences[steps - 1])


# -- the log -----------------------------------------------------------------------------------------------------------


def _header_fields() -> tuple[Field, ...]:
    """The fields of a log's file header. Its magic number is shown as the four letters that it spells."""
    magic, *other_fields = record_fields(InputArchive(HEADER), FileHeader, "violet")
    return (magic._replace(value=magic.data.decode()), *other_fields)


def _entry_fields(body: bytes) -> tuple[Field, ...]:
    """The fields of the log entry for a transaction: a checksum, a length, the transaction, and one closing letter."""
    data = entry(body)
    checksum = data[:8]  # 8 bytes for the checksum, and then 4 for the length
    length = data[8:12]
    end_mark = data[-1:]

    # A transaction consists of a header, a record, and the digest of the tree.
    archive = InputArchive(body)
    record_class = type(decode_txn(body).txn)
    header_fields = list(record_fields(archive, TxnHeader, "violet"))
    txn_fields = [labelled(field) for field in record_fields(archive, record_class, "teal")]
    digest = body[archive.at :]  # the bytes that remain after the header and the record
    return (
        Field("checksum", checksum, "Adler-32", "pink"),
        Field("length", length, str(len(body)), "pink"),
        *header_fields,
        *txn_fields,
        Field("digest", digest, "", "blue"),
        Field("end", end_mark, end_mark.decode(), "pink"),
    )


@widget("Inside a log file")
def log_bytes(panel: Panel) -> Shown:
    """Show the header of a log file, or its entry for one of a real server's transactions."""
    parts = {0: tr("file header"), 1: "1 createSession", 2: "2 create", 3: "3 setData", 4: "4 error"}
    zxid = panel.buttons("zxid", tr("Part of the file"), parts, start=3)
    if zxid == 0:
        sentence = tr("Four letters say that this is a log, in format 2.")
        return Shown(Board(badges={}, body=Bytes("log.1", _header_fields())), sentence)

    delete_with_wrong_version = operations.delete("/a", version=7)
    system = session(create("/a", b"hi"), operations.set_data("/a", b"yes", version=-1), delete_with_wrong_version)
    fields = _entry_fields(system.logged[zxid - 1])  # `logged` has the server's transactions, from zxid 1 on
    sentences = (
        tr("A new session is a transaction. Its record contains only the timeout."),
        tr("A create has the path, data and ACL of the node, and the new cversion of its parent."),
        tr("The client sent version -1, for any version. The log has the result: version 1."),
        tr("A delete with the wrong version was rejected. The log has only the error, -103 for BadVersion."),
    )
    return Shown(Board(badges={}, body=Bytes("log.1", fields)), sentences[zxid - 1])


KIB = 1024
WRITE_COUNT = 6
NODE_DATA = bytes(3 * KIB - 100)  # together with its other fields, a log entry with this data has about 3 KiB


class LogSize(NamedTuple):
    """The size of a log in bytes. The file may be longer than its used part, because it is filled with zeros."""

    used: int
    file: int


@cache
def log_sizes(block_kib: int) -> list[LogSize]:
    """The size of a real log after each of six writes, if its file grows by blocks of so many KiB."""
    system = session()  # a real server and its client, in memory
    used = len(HEADER)
    sizes = []
    with _data_folder({}) as folder, closing(LogFile(folder, block=block_kib * KIB, sync=False)) as log:
        for number in range(WRITE_COUNT):
            system.call(create(f"/{number}", NODE_DATA))
            newest_txn = system.logged[-1]
            used += log.append([newest_txn])
            log_path = folder.logs()[0].path
            sizes.append(LogSize(used, log_path.stat().st_size))
    return sizes


@widget("Six writes to a log file")
def preallocation(panel: Panel) -> Shown:
    """Show the size of a real log file, with a column for each write. Each new size is highlighted."""
    block_kib = panel.slider("block", "preAllocSize", {kib: f"{kib} KiB" for kib in (0, 8, 16, 64)})
    used_row = tr("KiB in use")
    file_row = tr("KiB of file")

    columns = {}
    cells = {}
    previous_file_size = 0
    times_grown = 0
    for write_number, size in enumerate(log_sizes(block_kib), 1):
        columns[write_number] = Column(Chip(str(write_number), "grey"))
        cells[used_row, write_number] = Chip(str(round(size.used / KIB)))
        file_kib = str(round(size.file / KIB))
        if size.file == previous_file_size:
            cells[file_row, write_number] = Chip(file_kib, "grey")
        else:
            cells[file_row, write_number] = Chip(file_kib, "amber", "solid")
            times_grown += 1
        previous_file_size = size.file

    template = "Writes that also require saving a new file size: {grown} of {all}."
    sentence = tr(template, grown=times_grown, all=WRITE_COUNT)
    return Shown(Board(badges={}, body=Grid((used_row, file_row), columns, cells)), sentence)


# -- a snapshot --------------------------------------------------------------------------------------------------------
# A server goes on serving while it writes a snapshot, so the snapshot is "fuzzy". Here /a and /b are both 0 at first.
# The snapshot saves /a, then three writes arrive, and only then it saves /b.

PATHS = ("/a", "/b")
WRITES_DURING_SNAPSHOT = (("/a", b"1"), ("/b", b"1"), ("/b", b"2"))
SNAPSHOT_ZXID = 3
"""The last zxid before the snapshot begins. The session and the two nodes have taken one zxid each."""

Values = tuple[str, ...]
"""The data of each of the `PATHS`."""


def _values(tree: DataTree) -> Values:
    return tuple(_text_in(tree, path) for path in PATHS)


def replayed(last_zxid: int) -> tuple[dict[int, Values], Values]:
    """Write a snapshot while writes arrive (a "fuzzy" one), restore it, and replay the log up to `last_zxid`.

    Returns the data of /a and /b in the live tree after each zxid, and their data in the restored tree.
    """
    # A real server and its client, in memory. The client creates /a and /b.
    system = session(create("/a", b"0"), create("/b", b"0"))
    live_database = system.server.database
    tree = live_database.tree
    live_values = {SNAPSHOT_ZXID: _values(tree)}

    def nodes_with_interruption() -> Iterator[tuple[str, bytes | None, int, DataNode]]:
        # The snapshot takes its nodes from this generator one by one, so the writes happen in the middle of it.
        paths = {"", *tree.nodes} - {"/"}  # a snapshot calls the root ""
        for path in sorted(paths):
            if path == "/b":
                for written_path, data in WRITES_DURING_SNAPSHOT:
                    system.call(operations.set_data(written_path, data, version=-1))
                    live_values[tree.last_processed_zxid] = _values(tree)
            node = tree.nodes[path]
            yield path, node.data, node.acl, node

    snapshot = b"".join(chunks(live_database.sessions, tree.acls.lists, nodes_with_interruption()))
    restored = restore(snapshot, SNAPSHOT_ZXID, DataTree())
    for zxid in range(SNAPSHOT_ZXID + 1, last_zxid + 1):
        header, txn, digest = decode_txn(system.logged[zxid - 1])  # `logged` begins with zxid 1
        restored.replay(header, txn, digest)
    return live_values, _values(restored.tree)


@widget("A fuzzy snapshot")
def fuzzy_snapshot(panel: Panel) -> Shown:
    """Show how a tree changes while its snapshot is written, and beside it how far the replay has repaired that."""
    choices = {SNAPSHOT_ZXID: tr("snapshot only")}
    for zxid, _write in enumerate(WRITES_DURING_SNAPSHOT, SNAPSHOT_ZXID + 1):
        choices[zxid] = f"zxid {zxid}"
    last_zxid = panel.slider("upto", tr("Replay up to"), choices)
    live_values, restored_values = replayed(last_zxid)
    is_repaired = restored_values == live_values[last_zxid]

    columns = {}
    cells = {}
    for zxid, values in live_values.items():
        columns[zxid] = Column(Chip(f"zxid {zxid}", "grey"))
        for path, value in zip(PATHS, values, strict=True):
            cells[path, zxid] = Chip(value, "ink", "hollow")
    last_column = max(live_values) + 1
    columns[last_column] = Column(Chip(tr("restored")))
    for path, value in zip(PATHS, restored_values, strict=True):
        cells[path, last_column] = Chip(value, "green" if is_repaired else "red", "solid")

    if is_repaired:
        sentence = tr("The restored tree is the live tree at zxid {zxid}.", zxid=last_zxid)
    elif restored_values in live_values.values():
        sentence = tr("/b is still ahead: it has a value from after zxid {zxid}.", zxid=last_zxid)
    else:
        sentence = tr("The snapshot has the old /a and the new /b. The live tree never looked like this.")
    return Shown(Board(badges={}, body=Grid(PATHS, columns, cells)), sentence)


# -- the data folder ---------------------------------------------------------------------------------------------------

TXNS_PER_LOG = 3  # after so many transactions, the server takes a snapshot and begins a new log
LOG_BLOCK = 8192  # the bytes by which a log file grows
LAST = 17  # the last zxid of a server that has run for a while


def _make_transaction(system: InMemory, zxid: int) -> bytes:
    """Let the server make the transaction with this zxid, and return it.

    The first transaction opens the session. Each later one stores its own zxid in /a, so /a shows how far a recovery
    has come.
    """
    data = str(zxid).encode()
    if zxid == 1:
        system.greet()
    elif zxid == 2:
        system.call(create("/a", data))
    else:
        system.call(operations.set_data("/a", data, version=-1))
    txn = system.logged[-1]
    assert zxid_of(txn) == zxid
    return txn


def data_files(last_zxid: int, *, half_written: bool = False) -> dict[str, bytes]:
    """The files of a server that has run up to this zxid, by their names. The last entry may be only `half_written`."""
    system = InMemory()
    files = {}
    log_name = ""
    for zxid in range(1, last_zxid + 1):
        previous_zxid = zxid - 1
        begins_new_log = previous_zxid % TXNS_PER_LOG == 0  # together with a snapshot of everything before it
        if begins_new_log:
            # A snapshot in Apache's default format.
            files[f"snapshot.{previous_zxid:x}"] = b"".join(pieces(system.server.database, PLAIN))
            log_name = f"log.{zxid:x}"
            files[log_name] = HEADER
        log_entry = entry(_make_transaction(system, zxid))
        if half_written and zxid == last_zxid:
            log_entry = log_entry[: len(log_entry) // 2]
        files[log_name] += log_entry

    # A real server fills each log with zeros in advance.
    log_size = padded_size(position=len(HEADER), size=len(HEADER), block=LOG_BLOCK)
    for name, data in files.items():
        if name.startswith("log"):
            files[name] = data.ljust(log_size, b"\0")
    return files


def _ignore_warning(warning: str) -> None:
    """The recovery warns about the damage that these widgets do on purpose."""


class Recovery(NamedTuple):
    """The files after a power failure, and what the real recovery has made of them."""

    logs: list[int]  # the zxids in the names of the logs, the oldest first
    snapshots: list[int]  # the zxids in the names of the snapshots, the newest first
    loaded_zxid: int  # the zxid of the snapshot that was loaded
    last_zxid: int  # the last zxid after the replay of the log
    data: str  # the data of /a at the end


@cache
def recovery_after(failure_zxid: int, moment: str, damaged: bool) -> Recovery:
    """Recover from a power failure during the write `failure_zxid`, which is "half" written, "written" or "answered".

    With `damaged`, the newest snapshot has one wrong bit.
    """
    files = data_files(failure_zxid, half_written=moment == "half")
    with _data_folder(files) as folder:
        if damaged:
            _flip_a_bit(folder.snapshots()[0].path)  # the newest comes first
        logs = [file.zxid for file in folder.logs()]
        snapshots = [file.zxid for file in folder.snapshots()]
        recovered = recover(folder, DataTree(), _ignore_warning)
    tree = recovered.database.tree
    loaded_zxid = tree.last_processed_zxid - recovered.replayed  # `replayed` counts the transactions from the log
    return Recovery(logs, snapshots, loaded_zxid, tree.last_processed_zxid, _text_in(tree, "/a"))


def _flip_a_bit(snapshot_path: Path) -> None:
    """Change one bit in the data of /a. The snapshot can still be decoded, and only its checksum shows the damage."""
    content = bytearray(snapshot_path.read_bytes())
    end_of_path = content.rindex(b"/a") + len(b"/a")
    start_of_data = end_of_path + 4  # the length of the data stands before it
    content[start_of_data] ^= 1
    snapshot_path.write_bytes(content)


def _recovery_grid(recovery: Recovery, failure_zxid: int) -> Grid:
    """Draw the files on an axis of zxids, and below them whether the recovery has loaded or replayed each zxid.

    A cell is keyed by its row and zxid. Neighboring cells with the same text and `joins=True` are drawn as one bar.
    """
    entry_row = tr("entry")
    log_row = tr("log file")
    snapshot_row = tr("snapshot")
    recovery_row = tr("recovery")
    zeros_column = failure_zxid + 1  # one more column stands for the zeros at the end of the last log

    columns = {}
    cells = {(entry_row, zeros_column): Chip("00", "grey")}
    for zxid in range(1, zeros_column + 1):
        columns[zxid] = Column(Chip("" if zxid == zeros_column else str(zxid), "grey"))
        logs_so_far = [first_zxid for first_zxid in recovery.logs if first_zxid <= zxid]
        log_tone = tone_number(len(logs_so_far))  # neighboring logs get different colors
        cells[log_row, zxid] = Chip(f"log.{logs_so_far[-1]:x}", log_tone, "solid", joins=True)
        if zxid <= recovery.last_zxid:
            cells[entry_row, zxid] = Chip("✓", "ink", "hollow")
            if zxid <= recovery.loaded_zxid:
                cells[recovery_row, zxid] = Chip(tr("load"), "green", "solid", joins=True)
            else:
                cells[recovery_row, zxid] = Chip(tr("replay"), "blue", "solid", joins=True)
        elif zxid == failure_zxid:  # this entry was only half written, so the recovery has dropped it
            cells[entry_row, zxid] = Chip("½", "red", "dashed")

    for zxid in recovery.snapshots:
        if zxid > recovery.loaded_zxid:  # the recovery has skipped it, because it is damaged
            cells[snapshot_row, zxid] = Chip("✗", "red", "solid")
        elif zxid > 0:  # the axis has no column for snapshot.0
            cells[snapshot_row, zxid] = Chip(f"{zxid:x}", "green", "hollow")
    return Grid((entry_row, log_row, snapshot_row, recovery_row), columns, cells)


@widget("Pull the plug")
def pull_the_plug(panel: Panel) -> Shown:
    """Show the files after a power failure, and where the real recovery finds each transaction."""
    moments = {"half": tr("half written"), "written": tr("on disk"), "answered": tr("already answered")}
    failure_zxid = panel.slider("last", tr("Power fails at zxid"), range(4, 10), start=8)
    moment = panel.buttons("moment", tr("That write is"), moments)
    damaged = panel.buttons("damaged", tr("Newest snapshot"), {False: tr("intact"), True: tr("damaged")})
    recovery = recovery_after(failure_zxid, moment, damaged)

    last_answered = failure_zxid if moment == "answered" else failure_zxid - 1
    note = Chip(tr("Last acknowledged write: {zxid}", zxid=last_answered), "grey")
    board = Board(badges={}, body=_recovery_grid(recovery, failure_zxid), note=note)

    template = "The server loads snapshot.{zxid}, and replays the log: /a is {data}."
    result = tr(template, zxid=recovery.loaded_zxid, data=recovery.data)
    fate_of_the_write = {
        "half": tr("Write {zxid} is lost, but nobody was told that it was done.", zxid=failure_zxid),
        "written": tr("Write {zxid} is there, although its client got ConnectionLoss.", zxid=failure_zxid),
        "answered": tr("Write {zxid} is there, as its client was told.", zxid=failure_zxid),
    }
    return Shown(board, f"{result} {fate_of_the_write[moment]}")


class Purged(NamedTuple):
    """What a purge has done to a data folder."""

    snapshots: list[str]  # the names of all snapshots before the purge, the oldest first
    logs: list[str]  # the names of all logs before the purge, the oldest first
    deleted: set[str]
    last_zxid: int  # how far a recovery comes with the files that are left


@cache
def purged(keep: int, half_written: bool) -> Purged:
    """Purge old files, keeping `keep` snapshots, and then recover. The newest snapshot may be only `half_written`."""
    with _data_folder(data_files(LAST)) as folder:  # the files of a server that has run up to the zxid LAST
        snapshot_names = [file.path.name for file in reversed(folder.snapshots())]
        log_names = [file.path.name for file in folder.logs()]
        if half_written:
            newest_snapshot = folder.snapshots()[0].path
            data = newest_snapshot.read_bytes()
            newest_snapshot.write_bytes(data[: len(data) // 2])
        deleted_names = {path.name for path in purge(folder, keep)}
        recovered = recover(folder, DataTree(), _ignore_warning)
    return Purged(snapshot_names, log_names, deleted_names, recovered.database.tree.last_processed_zxid)


@widget("What a purge deletes")
def purging(panel: Panel) -> Shown:
    """Show which files the real purge task deletes. Each snapshot stands beside the log that was begun with it."""
    keep = panel.slider("keep", "snapRetainCount", (3, 4, 5))
    half_written = panel.buttons("half", tr("Newest snapshot"), {False: tr("intact"), True: tr("half written")})
    result = purged(keep, half_written)

    rows = tuple(str(number) for number in range(1, len(result.logs) + 1))
    cells = {}
    for column, names in enumerate((result.snapshots, result.logs)):
        for row, name in zip(rows, names, strict=True):
            cells[row, column] = Chip(name, "grey", "gone") if name in result.deleted else Chip(name, "teal", "solid")
    if half_written:
        cells[rows[-1], 0] = Chip(f"½ {result.snapshots[-1]}", "red", "dashed")

    template = "Files deleted: {count}. A restart still finds {last} of {all} transactions."
    sentence = tr(template, count=len(result.deleted), last=result.last_zxid, all=LAST)
    return Shown(Board(badges={}, body=Grid(rows, {0: Column(), 1: Column()}, cells)), sentence)


# -- the start ---------------------------------------------------------------------------------------------------------
# A real standalone server starts, on a free port of loopback. It logs a line after each step of its start, and we note
# its state at each of those lines.

STEPS = ("configuration", "purge task", "data", "network", "session tracker", "processors", "serving")
"""The steps of the start, in order. The line that the server logs for a step begins with its name and a colon."""
HOUR = 3_600_000  # ms


class StartupState(NamedTuple):
    """The state of a server after one step of its start."""

    file_count: int
    zxid: int | None  # None before the recovery
    session_count: int | None  # None before the recovery
    listens: bool
    serves: bool


class ObservedServer(Standalone):
    """A standalone server that notes its state whenever it logs one of the `STEPS`."""

    def __init__(self, config: Config) -> None:
        super().__init__(config)
        self.state_after: dict[str, StartupState] = {}  # by the name of the step

    def observe(self, record: logging.LogRecord) -> bool:
        """Note the server's state if this log line reports a step of the start.

        This method is installed as a filter of the logger. It returns False, so that no line is printed.
        """
        step, _, _ = record.getMessage().partition(":")
        if step in STEPS:
            self.state_after[step] = self._current_state()
        return False

    def _current_state(self) -> StartupState:
        file_count = len(self.folder.logs()) + len(self.folder.snapshots())
        listens = bool(self.ports)
        has_recovered = hasattr(self, "service")  # the server makes its service from the recovered data
        if not has_recovered:
            return StartupState(file_count, zxid=None, session_count=None, listens=listens, serves=False)
        session_count = len(self.service.core.sessions.sessions)
        return StartupState(file_count, self.zxid, session_count, listens, self.serving)

    async def _open_network(self) -> None:
        # The server logs its step "data" a moment before the recovered data is in place, which is too early for us.
        # Opening the network is the next step, so we note the state after "data" again here.
        self.state_after["data"] = self._current_state()
        await super()._open_network()

    async def start_and_stop(self) -> None:
        try:
            await self.start()
            await self._snapshots.stop()  # otherwise the server forks to write a snapshot that we do not show
        except DamagedError:
            pass  # the caller sees that the later steps are missing
        finally:
            await self.stop()


def _initial_files(folder_kind: str) -> dict[str, bytes]:
    """The files in a data folder that is "empty", that has been "used", or that has logs but "no snapshots"."""
    if folder_kind == "empty":
        return {}
    files = data_files(LAST)
    if folder_kind == "no snapshots":
        return {name: data for name, data in files.items() if name.startswith("log")}
    return files


@cache
def startup_states(folder_kind: str) -> list[StartupState]:
    """Start a real server on this kind of data folder. Returns its state after each step that succeeds."""
    with TemporaryDirectory(prefix="consensus-lab-site-") as state_folder:
        config = embedded_config({"XDG_STATE_HOME": state_folder})
        settings = replace(config.settings, client_port=0, purge_interval=HOUR)
        server = ObservedServer(replace(config, settings=settings))
        server.folder.open()
        for name, data in _initial_files(folder_kind).items():
            (server.folder.log_dir / name).write_bytes(data)

        previous_level = LOG.level
        LOG.setLevel(logging.INFO)
        LOG.addFilter(server.observe)
        try:
            asyncio.run(server.start_and_stop())
        finally:
            LOG.removeFilter(server.observe)
            LOG.setLevel(previous_level)
    observed_order = tuple(server.state_after)
    if observed_order != STEPS[: len(observed_order)]:
        raise BuildFailed(f"the server starts in another order than its figure says: {', '.join(observed_order)}")
    return list(server.state_after.values())


def _startup_result(step: str, state: StartupState) -> Chip:
    """What the server has after one of the `STEPS`."""
    results = {
        "configuration": tr("files: {count}", count=state.file_count),
        "purge task": tr("files left: {count}", count=state.file_count),
        "data": tr("tree at zxid {zxid}", zxid=state.zxid),
        "network": tr("is listening") if state.listens else tr("not open"),
        "session tracker": tr("sessions: {count}", count=state.session_count),
        "processors": "Prep → Sync → Final",
        "serving": "✓" if state.serves else "✗",
    }
    return Chip(results[step], "green")


def _startup_sentence(step: int, folder_kind: str) -> str:
    """Say what the server has done in this step."""
    if folder_kind == "empty":
        about_the_data = tr("The folder is empty, so the server begins with a new tree, and writes its first snapshot.")
    else:
        about_the_data = tr("Recovery loads the newest snapshot, and replays the log after it.")
    sentences = (
        tr("The server has read its settings. It knows where its files are, but not what is in them."),
        tr("The purge task runs once at startup. It keeps three snapshots and their logs, if there are that many."),
        about_the_data,
        tr("The port is open. A client can connect now, but gets no session yet."),
        tr("The session tracker has the recovered sessions. Each one starts again with its full timeout."),
        tr("The chain of processors is ready for requests."),
        tr("The server is now serving. A returning client finds its session, provided that it was in the files."),
    )
    return sentences[step]


@widget("A standalone server starts")
def lone_start(panel: Panel) -> Shown:
    """Show the start of a standalone server, step by step, and what a client would meet at its port."""
    step_labels = (
        tr("read the settings"),
        tr("purge"),
        tr("recover the data"),
        tr("open the port"),
        tr("track sessions"),
        tr("build the chain"),
        tr("start serving"),
    )
    folder_kinds = {"used": tr("has old files"), "empty": tr("is empty"), "no snapshots": tr("has lost its snapshots")}
    step = panel.slider("step", tr("After step"), dict(enumerate(step_labels)), start=3)
    folder_kind = panel.buttons("folder", tr("The data folder"), folder_kinds)

    states = startup_states(folder_kind)[: step + 1]  # a start that fails does not reach the later steps
    results = [_startup_result(name, state) for name, state in zip(STEPS, states, strict=False)]
    if step < len(states):
        sentence = _startup_sentence(step, folder_kind)
    else:
        results.append(Chip(tr("✗ failed"), "red"))
        sentence = tr(
            "There are logs but no snapshot, so files were lost. The server exits without serving any clients."
        )

    path = startup_path(step_labels, results)
    port_key = str(STEPS.index("network"))
    port = path.stations[port_key]
    client = client_station(port.column, port.row + 1, listens=states[-1].listens, serves=states[-1].serves)
    knock = Pipe("client", port_key)
    diagram = path._replace(stations={**path.stations, "client": client}, pipes=(*path.pipes, knock))
    return Shown(Board(badges={}, body=diagram), sentence)
