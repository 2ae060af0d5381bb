"""Restores a server's state at startup: reads the newest complete snapshot, and replays the log over it.

Judging by its source code, Apache's server continues with the next file if a log file ends too early. Here a
transaction that is missing between two others is an error, and the server does not start, because the transaction may
have been acknowledged. The same holds for a transaction of which only the snapshot contains a part. (Apache:
FileTxnSnapLog.java.)
"""

import gc
import struct
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from consensus_lab.net.platforms.disk import delete
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.replay import Replay
from consensus_lab.zookeeper.core.txn_log_format import HEADER, Entry, LogError
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.serve.errors import DamagedError
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir, NamedFile, make_durable
from consensus_lab.zookeeper.serve.storage.snapshot_file import PLAIN, Style, restore_newest, write_snapshot
from consensus_lab.zookeeper.serve.storage.txn_log_file import entries_of
from consensus_lab.zookeeper.wire.jute import JuteError

EPOCH_SHIFT = 32  # a zxid's upper bits are the epoch: each new leader starts one, and counts its zxids from the start

# A replay compares the digest of each of its first transactions, and after those only one digest in every interval.
FULLY_CHECKED = 10_000
CHECK_INTERVAL = 1000


@dataclass(frozen=True, slots=True)
class Recovered:
    """The restored database, and where it came from."""

    database: Database
    snapshot: Path | None = None
    replayed: int = 0  # the number of transactions that came from the log
    measured: Mapping[str, int] = field(default_factory=dict)  # values for the startup metrics, by their names


@contextmanager
def without_collector() -> Iterator[None]:
    """Pause the garbage collector. A tree has no cycles, yet scanning its new nodes takes a sixth of the startup."""
    was_on = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_on:
            gc.enable()


@without_collector()
def recover(
    folder: DataDir,
    tree: DataTree,
    warn: Callable[[str], None],
    *,
    trust_empty: bool = False,
    autocreate: bool = True,
    style: Style = PLAIN,
) -> Recovered:
    """Read the data directory into `tree`. An empty one gets its first snapshot. Raises DamagedError.

    Without `autocreate`, an empty directory is accepted only if the operator has declared the server new, because
    otherwise its disk may have been lost. With `trust_empty`, a log is replayed even if it has no snapshot.
    """
    # An operator declares a server new by creating the file `mark_of_the_new`. That declaration counts only once.
    may_be_new = autocreate or folder.mark_of_the_new.exists()
    folder.mark_of_the_new.unlink(missing_ok=True)

    load_began = time.monotonic()
    newest = restore_newest(folder, tree, warn)
    if newest is None:
        return _recover_without_snapshot(folder, Database(tree), warn, may_be_new, trust_empty, style)
    snapshot, database = newest
    snapshot_load_ms = since(load_began)

    replay_began = time.monotonic()
    _sync_before_reading(folder, snapshot)
    replayed = replay(folder, database)
    measured = _startup_metrics(snapshot_load_ms, since(replay_began), replayed)

    # Apache's server writes snapshots while transactions continue. Such a snapshot may have some effects of any
    # transaction up to `digest_from_zxid`, so the tree is consistent only if the replay has reached that zxid.
    if database.digest_from_zxid > tree.last_processed_zxid:
        missing = f"{tree.last_processed_zxid + 1:#x} to {database.digest_from_zxid:#x}"
        raise DamagedError(
            f"{folder.log_dir}: the transactions {missing} are missing, and {snapshot.path} has only a part of them"
        )
    if database.mismatches:
        warn(f"{folder.log_dir}: {database.mismatches} digests in the log differ from those of the replayed tree")
    return Recovered(database, snapshot.path, replayed, measured)


def _recover_without_snapshot(
    folder: DataDir, database: Database, warn: Callable[[str], None], may_be_new: bool, trust_empty: bool, style: Style
) -> Recovered:
    """Start from an empty database. That is right for a new server, but otherwise data may have been lost.

    `trust_empty` allows a log without a snapshot. `style` is the format in which a first snapshot is written.
    """
    began = time.monotonic()
    if not may_be_new and not folder.logs():
        raise DamagedError(
            f"{folder.snapshot_dir}: there is no data, and db.autocreate is false; if this server is new, create "
            f"an empty file {folder.mark_of_the_new}"
        )

    first_transaction = next(transactions(folder, after=0), None)
    if first_transaction is None:  # the server is new
        path = write_snapshot(folder, database, style)
        measured = {"startup_snap_load_time": 0, "snapshottime": since(began)}
        return Recovered(database, snapshot=path, replayed=0, measured=measured)

    # A new server writes a snapshot before its first transaction, so a log alone suggests that the snapshot was lost.
    if not trust_empty:
        raise _lost_snapshot_error(folder)
    warn(f"{folder.snapshot_dir}: there is no snapshot; the whole log is replayed")
    replayed = replay(folder, database)
    measured = _startup_metrics(snapshot_load_ms=0, replay_ms=since(began), replayed=replayed)
    return Recovered(database, snapshot=None, replayed=replayed, measured=measured)


def _startup_metrics(snapshot_load_ms: int, replay_ms: int, replayed: int) -> dict[str, int]:
    return {
        "startup_snap_load_time": snapshot_load_ms,
        "startup_txns_load_time": replay_ms,
        "startup_txns_loaded": replayed,
    }


def _lost_snapshot_error(folder: DataDir) -> DamagedError:
    """Return the error for a log that has no snapshot to start from."""
    empty_files = [snapshot.path.name for snapshot in folder.snapshots() if snapshot.path.stat().st_size == 0]
    problem = "there is no snapshot"
    if empty_files:
        problem += f" except empty files ({', '.join(empty_files)})"
    return DamagedError(
        f"{folder.snapshot_dir}: {problem}, but {folder.log_dir} holds transactions, so a snapshot was "
        "lost; to replay the log without it, as after an upgrade from before 3.5, set snapshot.trust.empty=true"
    )


def _sync_before_reading(folder: DataDir, snapshot: NamedFile) -> None:
    """Fsync the snapshot, the logs after it, and their folders. Raises DiskError.

    The previous server may have been killed between a write and its fsync. What it wrote is then only in the kernel's
    memory, but this server is about to serve it to clients, and to tell a leader that it has it.
    """
    logs = folder.logs_after(snapshot.zxid)
    make_durable(snapshot.path)
    for log in logs:
        make_durable(log.path)
    make_durable(folder.snapshot_dir)
    if folder.log_dir != folder.snapshot_dir:
        make_durable(folder.log_dir)


def since(began: float) -> int:
    """Return the milliseconds that have passed since `began`, which is a time of the monotonic clock."""
    return int((time.monotonic() - began) * 1000)


def replay(folder: DataDir, database: Database) -> int:
    """Apply every transaction that follows the snapshot, and return how many there were.

    Comparing every digest would double the time of a long replay. Once a tree has gone wrong, its digest stays wrong,
    so in a long replay it is enough to compare a digest from time to time.
    """
    fast_path = Replay(database)
    count = 0
    for log, entry in transactions(folder, after=database.tree.last_processed_zxid):
        count += 1
        try:
            was_applied = fast_path.take(entry.body)
            if not was_applied:
                fast_path.end()
                database.replay(*decode_txn(entry.body))
            elif count <= FULLY_CHECKED or count % CHECK_INTERVAL == 0:
                fast_path.end()
        except (JuteError, struct.error) as error:
            raise DamagedError(f"{log.path}: the transaction {entry.zxid:#x} cannot be read: {error}") from error
    fast_path.end()
    return count


def transactions(folder: DataDir, after: int) -> Iterator[tuple[NamedFile, Entry]]:
    """Yield the transactions after a zxid, each with its file. Raises DamagedError if one is damaged or missing."""
    last_zxid = after
    logs = folder.logs_after(after)
    for log in logs:
        for entry in _read_log(log, is_last=log is logs[-1]):
            zxid = entry.zxid
            if zxid <= last_zxid:
                continue
            # Within an epoch, zxids are consecutive. They may jump at the very beginning, and into a new epoch.
            if zxid != last_zxid + 1 and last_zxid != 0 and zxid >> EPOCH_SHIFT == last_zxid >> EPOCH_SHIFT:
                missing = f"{last_zxid + 1:#x} to {zxid - 1:#x}"
                raise DamagedError(f"{log.path}: the transactions {missing} are missing before it")
            last_zxid = zxid
            yield log, entry


def _read_log(log: NamedFile, *, is_last: bool) -> Iterator[Entry]:
    """Yield the entries of one file. If it is the last file and has no header, delete it instead.

    If the server died just after it had created that file, the file is empty. After a power failure it may also be full
    of zeros, because a file's size can reach the disk before its content. Either way nothing in it was acknowledged.
    """
    with log.path.open("rb") as file:
        header = file.read(len(HEADER))
    is_blank = not any(header)
    if is_last and is_blank:
        delete(log.path)
    elif is_last and len(header) < len(HEADER):
        # A crash hardly tears so small a write, so this may be what a failed copy has left of a whole log.
        raise DamagedError(
            f"{log.path}: the newest log has only {len(header)} bytes, so it holds no transaction; if the server died "
            "while it created the log, delete this file and start again; if it was cut short later, restore it from a "
            "backup, because it may have held acknowledged writes"
        )
    else:
        yield from checked_entries(log.path)


def checked_entries(path: Path, after: int = 0) -> Iterator[Entry]:
    """Yield the entries of a log file as `entries_of` does, but raise DamagedError, which names the file and offset."""
    try:
        yield from entries_of(path, after)
    except LogError as error:
        raise DamagedError(f"{path}: at byte {error.offset}: {error}") from error
