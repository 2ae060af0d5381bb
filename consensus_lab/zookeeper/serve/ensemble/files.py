"""The files of a server in an ensemble, in Apache's formats. They serve as the journal of a `net.host.Host`.

    dataLogDir/version-2/log.HEX                proposed transactions
    dataDir/version-2/snapshot.HEX              the tree, written by this server or received from a leader
    dataDir/version-2/acceptedEpoch             the latest epoch that a leader has proposed
    dataDir/version-2/currentEpoch              the epoch of the history on this disk
    zoo.cfg, zoo.cfg.dynamic.HEX                the members of the ensemble, if reconfiguration is on

A host commits batches of records in order, in a separate thread. It sends a message only when the records that the
message depends on are durable. (Apache: FileTxnSnapLog.java, QuorumPeer.writeLongToFile.)
"""

import zlib
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from consensus_lab.language.bad_input import cited
from consensus_lab.net.platforms.disk import delete
from consensus_lab.protocols.zab import messages as m
from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.replay import replay_all
from consensus_lab.zookeeper.core.snapshot import SnapshotError, load
from consensus_lab.zookeeper.core.txn_log_format import Entry, LogError
from consensus_lab.zookeeper.quorum.batches import txn_of
from consensus_lab.zookeeper.quorum.lost_data import NO_EPOCH
from consensus_lab.zookeeper.quorum.membership import Membership
from consensus_lab.zookeeper.quorum.notifications import long_of, zxid_of
from consensus_lab.zookeeper.serve.ensemble.config_files import ConfigFiles, write_whole
from consensus_lab.zookeeper.serve.ensemble.snapshots import Received
from consensus_lab.zookeeper.serve.errors import DamagedError, DiskError
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir, make_durable
from consensus_lab.zookeeper.serve.storage.recovery import checked_entries, transactions
from consensus_lab.zookeeper.serve.storage.snapshot_file import looks_complete, read_pieces
from consensus_lab.zookeeper.serve.storage.txn_log_file import LogFile, entries_of, truncate
from consensus_lab.zookeeper.wire.jute import JuteError

ACCEPTED = "acceptedEpoch"
CURRENT = "currentEpoch"
MOST_SNAPSHOTS_CHECKED = 10  # how many snapshots `unbroken_since` looks at
MOST_BYTES = 32 * 1024 * 1024  # the most bytes of transactions that are read from the log into memory
EPOCH_SHIFT = 32  # a zxid has its epoch in the high 32 bits, and a counter in the low 32 bits
COUNTER_BITS = 0xFFFFFFFF
AFTER_EVERY_ZXID = m.Zxid(1 << 31, 0)  # higher than any real zxid


@dataclass(eq=False)
class QuorumFiles:
    """Writes the records of the process to Apache's files.

    After each fsync it calls `written` with the number of transactions, their size in bytes, and the time in ms.
    """

    folder: DataDir
    log: LogFile
    written: Callable[..., object]
    config: ConfigFiles
    # `net.host.Host` reads these three attributes of its journal. There are no records for it to replay, because
    # `Member` reads the files itself.
    records: tuple[Any, ...] = ()
    existed = True  # the host always starts the process as one that has recovered
    cut = 0  # the bytes of a half-written batch that were cut off the journal
    _roll_next = False  # whether the next transaction begins a new log file

    def roll(self) -> None:
        """Begin a new log file with the next record, because a snapshot of everything before it is being taken."""
        self._roll_next = True

    def commit(self, records: Sequence[Any]) -> None:
        """Make these records durable, in order. Raises DiskError."""
        bodies: list[bytes] = []  # consecutive transactions, which share one fsync
        for record in records:
            if type(record) is m.LoggedRun:  # several transactions in one record
                bodies += [txn.body for txn in record.txns]
            elif type(record) is m.Logged:
                bodies.append(record.txn.body)
            else:
                self._append(bodies)
                bodies = []
                self._keep(record)  # not a transaction, but for example an epoch
        self._append(bodies)

    def close(self) -> None:
        self.log.close()

    def _append(self, bodies: list[bytes]) -> None:
        """Append these transactions to the log, and sync it."""
        if not bodies:
            return
        if self._roll_next:
            self._roll_next = False
            self.log.roll()
        size = self.log.append(bodies)
        self.written(len(bodies), size, self.log.last_sync_ms)  # a callback, for the server's statistics

    def _keep(self, record: Any) -> None:
        """Write a record that is not a transaction: an epoch, a truncation, a received snapshot or a configuration."""
        try:
            match record:
                case m.AcceptedEpoch(epoch):
                    write_number(self.folder.snapshot_dir / ACCEPTED, epoch)
                case m.CurrentEpoch(epoch, _):
                    write_number(self.folder.snapshot_dir / CURRENT, epoch)
                case m.Truncated(zxid):
                    self._truncate_after(long_of(zxid))  # `long_of` packs epoch and counter into one number
                case m.Snapshot(zxid, Received() as received):
                    # A leader's snapshot is in a temporary file so far. Give it its final name.
                    received.keep(self.folder.snapshot_named(long_of(zxid)))
                    self._truncate_after(long_of(zxid))
                case m.Proposed(Membership() as membership):
                    self.config.propose(membership)
                case m.Activated(Membership() as membership):
                    self.config.activate(membership)
                case _:
                    raise TypeError(f"no file is known for {record!r}")
        except OSError as error:
            raise DiskError(f"{self.folder.snapshot_dir}: the disk refused {type(record).__name__}: {error}") from error
        if recording.recorder and isinstance(record, m.Truncated | m.Snapshot):
            is_replaced = isinstance(record, m.Snapshot)
            recording.recorder.log_cut(long_of(record.zxid), is_replaced=is_replaced, by=self._truncate_after)

    def _truncate_after(self, zxid: int) -> None:
        """Delete everything after `zxid` from the logs, and then all later snapshots.

        The order matters if a crash interrupts this. The newest snapshot that is left can always be loaded, together
        with the log after it. If the snapshots were deleted first, a restart would use an older one, and the log might
        have a gap after that one.
        """
        self.log.roll()
        if self.folder.logs_after(zxid):
            truncate(self.folder, zxid)
        for file in self.folder.snapshots():
            if file.zxid > zxid:
                delete(file.path)
                make_durable(self.folder.snapshot_dir)


# -- epochs ------------------------------------------------------------------------------------------------------------


def write_number(path: Path, number: int) -> None:
    """Replace the number in a file atomically: after a crash the file has either the old or the new number."""
    write_whole(path, str(number))


def read_epochs(folder: DataDir, last: int) -> tuple[int, int]:
    """Return the accepted and the current epoch from their files. Raises DamagedError.

    `last` is the server's last zxid. Its epoch stands in for a missing file.

    The current epoch may be older than that of `last`: a learner that is brought up to date writes the history first,
    and may be killed before it writes the epoch. It then votes with the older epoch. (Judging by its source code,
    Apache's server refuses to start.)
    """
    epoch_of_last = last >> EPOCH_SHIFT
    accepted = _read_epoch(folder.snapshot_dir / ACCEPTED, default=epoch_of_last)
    current = _read_epoch(folder.snapshot_dir / CURRENT, default=epoch_of_last)
    if accepted < epoch_of_last:
        raise DamagedError(f"{folder.snapshot_dir}: acceptedEpoch is {accepted}, older than the last zxid {last:#x}")
    if accepted < current:
        raise DamagedError(f"{folder.snapshot_dir}: acceptedEpoch is {accepted}, older than currentEpoch {current}")
    return accepted, current


def _read_epoch(path: Path, default: int) -> int:
    """Return the epoch in a file, or the default if the file is missing. Raises DamagedError."""
    try:
        return int(path.read_text()) if path.exists() else default
    except OSError as error:
        raise DamagedError(f"{path}: the epoch in it cannot be read: {error.strerror}") from error
    except ValueError:
        text = path.read_text(errors="replace").strip()
        raise DamagedError(f"{path}: the epoch in it cannot be read: {cited(text)} is not a number") from None


# -- reading the disk --------------------------------------------------------------------------------------------------


def last_logged(folder: DataDir, before: int, max_count: int, after: int = 0) -> tuple[m.Txn, ...]:
    """Return the last `max_count` transactions between the zxids `after` and `before`, or fewer. Raises DamagedError.

    The result has no gaps. The log has a gap where this server received a snapshot instead of the transactions that it
    had missed. Transactions before a gap are left out, because the last of them may never have been committed.

    The result has at most `MOST_BYTES`, unless it is a single transaction. If there are more bytes, the oldest
    transactions are left out. But a caller that passes `after` needs everything from there on, for a learner, so it
    gets nothing in that case.
    """
    # Choose where to begin reading: `first_file_zxid` selects the log files, and `skip_until` the first entry.
    if after:
        first_file_zxid = after
        skip_until = after
    else:
        # Within an epoch zxids are consecutive, so count back from `before`. If that leads into an earlier epoch, no
        # entry can be skipped, because it is unknown where that epoch ended.
        first_file_zxid = max(0, before - max_count - 1)
        is_same_epoch = (first_file_zxid >> EPOCH_SHIFT) == (before >> EPOCH_SHIFT)
        skip_until = first_file_zxid if is_same_epoch else 0

    window: deque[Entry] = deque()  # the latest entries so far, within the limits on their number and size
    window_bytes = 0
    for entry in logged_between(folder, first_file_zxid, skip_until, before):
        if entry is None:  # a gap
            window.clear()
            window_bytes = 0
            continue
        window.append(entry)
        window_bytes += len(entry.body)
        while len(window) > max_count or (window_bytes > MOST_BYTES and len(window) > 1):
            if after and window_bytes > MOST_BYTES:  # this caller needs all transactions since `after`, or none
                return ()
            oldest = window.popleft()
            window_bytes -= len(oldest.body)
    return tuple(txn_of(entry.body) for entry in window)


def logged_between(folder: DataDir, since: int, after: int, before: int) -> Iterator[Entry | None]:
    """Yield the log entries between the zxids `after` and `before`. Raises DamagedError.

    Where transactions may be missing between two entries, yield None. Only the log files that may hold transactions
    after the zxid `since` are read.
    """
    snapshot_zxids = [file.zxid for file in folder.snapshots()]
    previous_zxid = 0
    for log in folder.logs_after(since):
        # A snapshot whose zxid lies between two log files was received from a leader, in place of transactions, so the
        # log has a gap here. The snapshot with which a leader begins its epoch can look the same. Reporting a gap there
        # is harmless: a learner is then sent a whole tree, which only takes longer.
        if any(previous_zxid < snapshot_zxid < log.zxid for snapshot_zxid in snapshot_zxids):
            yield None
        for entry in checked_entries(log.path, after):
            zxid = entry.zxid
            if zxid >= before:
                return
            is_next = zxid == previous_zxid + 1
            is_first_of_epoch = (zxid & COUNTER_BITS) == 1
            if not is_next and not is_first_of_epoch:
                yield None
            yield entry
            previous_zxid = zxid


def oldest_state(folder: DataDir) -> m.Zxid:
    """Return the zxid of the oldest complete snapshot. The log cannot be truncated further back."""
    zxids_newest_first = [file.zxid for file in folder.snapshots() if looks_complete(file.path)]
    if not zxids_newest_first:
        return AFTER_EVERY_ZXID  # without a snapshot, the log cannot be truncated at all
    return zxid_of(zxids_newest_first[-1])


def unbroken_since(folder: DataDir) -> m.Zxid:
    """Return the zxid of the oldest snapshot from which the log leads to the newest snapshot without a gap.

    To truncate its log, a server must rebuild its tree from a snapshot and the log, so it cannot go back further than
    this. A gap arises when a leader sends a snapshot in place of transactions. Such a snapshot can be recognized
    because no log has its zxid.

    The result may be more recent than necessary. That is safe, because a server that must go back further asks its
    leader for a snapshot. It happens at the snapshot with which a leader begins its epoch, whose zxid is in no log
    either. It also happens because only MOST_SNAPSHOTS_CHECKED snapshots are checked, to keep the start short.
    """
    oldest_zxid = AFTER_EVERY_ZXID
    for file in folder.snapshots()[:MOST_SNAPSHOTS_CHECKED]:  # the newest comes first
        if looks_complete(file.path):
            oldest_zxid = zxid_of(file.zxid)
            if not is_logged(folder, file.zxid):
                break
    return oldest_zxid


def refuse_gap(folder: DataDir, used: Path | None) -> None:
    """Raise DamagedError if starting from the snapshot `used` has lost transactions.

    A server that cannot read its newest snapshot starts from an older one, and replays the log. That is not enough if
    the newest snapshot came from a leader, because then its transactions are in no log.
    """
    for file in folder.snapshots():  # the newest comes first
        if file.path == used:
            return
        if looks_complete(file.path) and not is_logged(folder, file.zxid):
            raise DamagedError(
                f"{file.path} cannot be read, and the log does not contain all of it; if the other servers are "
                f"healthy, empty {folder.snapshot_dir} and {folder.log_dir}: this server then gets everything from "
                "its leader"
            )


def is_logged(folder: DataDir, zxid: int) -> bool:
    """Return whether a log file holds the transaction with this zxid."""
    logs = folder.logs_after(zxid)
    if not logs:
        return False
    try:
        first_entry = next(entries_of(logs[0].path, zxid - 1), None)  # the first one with this zxid or a higher one
    except LogError:
        return False
    return first_entry is not None and first_entry.zxid == zxid


def load_as_of(folder: DataDir, zxid: int, tree: DataTree) -> Database:
    """Load the state as of `zxid`, from the newest snapshot up to it and the log. Raises DamagedError."""
    for file in folder.snapshots():
        if file.zxid <= zxid and looks_complete(file.path):
            try:
                database = load(read_pieces(file.path), file.zxid, tree)
                bodies = (entry.body for _, entry in transactions(folder, file.zxid) if entry.zxid <= zxid)
                replay_all(database, bodies)
            except (SnapshotError, JuteError, OSError, EOFError, zlib.error) as error:
                raise DamagedError(f"{file.path} and the log after it cannot be read again: {error}") from error
            tree.last_processed_zxid = zxid
            return database
    raise DamagedError(f"{folder.snapshot_dir}: there is no snapshot from {zxid:#x} or earlier")


# -- a member that has lost its disk, with db.autocreate=false ---------------------------------------------------------
# Such a member starts, but takes no part in elections (see `quorum.lost_data`). Its file currentEpoch says -1, as on
# Apache's server. A learner writes that file last, after the leader's tree and transactions. So a member that crashes
# while it fetches them still knows at its next start that it must not vote, whatever else is in its folder by then.


def note_lost_data(folder: DataDir, *, autocreate: bool) -> bool:
    """Return whether this member has lost its data, and so must wait for a leader's tree before it may vote.

    The wait is recorded as the epoch -1 (NO_EPOCH) in the file currentEpoch, so that it outlasts a restart. It ends if
    an operator declares the member new, or no longer sets db.autocreate=false. Raises DiskError or DamagedError.
    """
    accepted_file = folder.snapshot_dir / ACCEPTED
    current_file = folder.snapshot_dir / CURRENT
    try:
        if autocreate or folder.mark_of_the_new.exists():  # that file is the operator's declaration
            for path in (accepted_file, current_file):
                if has_no_epoch(path):
                    path.unlink()
        elif _has_no_data(folder):
            write_number(current_file, NO_EPOCH)
    except OSError as error:
        raise DiskError(f"{folder.snapshot_dir}: {error.strerror}") from error
    return has_no_epoch(current_file)


def _has_no_data(folder: DataDir) -> bool:
    """Return whether there is neither a snapshot nor a logged transaction."""
    if folder.snapshots():
        return False
    first_transaction = next(transactions(folder, 0), None)
    return first_transaction is None


def has_no_epoch(path: Path) -> bool:
    """Return whether this epoch file holds NO_EPOCH, which is -1. A missing or unreadable file does not."""
    with suppress(OSError, ValueError):
        return int(path.read_text()) == NO_EPOCH
    return False
