"""What a leader tells a learner from its files: everything without a gap, or nothing."""

import struct
from collections.abc import Callable
from contextlib import nullcontext, suppress
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from consensus_lab.protocols.zab.learner_handler import sync_follower
from consensus_lab.protocols.zab.messages import (
    DIFF,
    PROPOSAL,
    SNAP,
    ZERO,
    AcceptedEpoch,
    CurrentEpoch,
    LoggedRun,
    Snapshot,
    Truncated,
    Txn,
    Zxid,
)
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.quorum.snapshots import SIGNATURE
from consensus_lab.zookeeper.serve.ensemble.files import (
    QuorumFiles,
    last_logged,
    read_epochs,
    refuse_gap,
    unbroken_since,
)
from consensus_lab.zookeeper.serve.ensemble.member import LiveHistory
from consensus_lab.zookeeper.serve.ensemble.snapshots import Received, body_of
from consensus_lab.zookeeper.serve.errors import DamagedError, DiskError
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.serve.storage.recovery import recover
from consensus_lab.zookeeper.serve.storage.snapshot_file import write_snapshot
from consensus_lab.zookeeper.serve.storage.txn_log_file import LogFile
from tests.net.syncs import before_each_sync

WINDOW = 10


def txn(counter: int, epoch: int = 1) -> Txn:
    body = struct.pack(">qiqqi", 7, counter, epoch << 32 | counter, 0, -11)
    return Txn(Zxid(epoch, counter), 7, counter, body)


def leader(folder: Path, logged: int, committed: int) -> LiveHistory:
    """A leader whose own disk has so many transactions, and a quorum so many."""
    files = DataDir(folder, folder)
    log = LogFile(files, block=4096)
    log.append([txn(counter).body for counter in range(1, logged + 1)])
    log.close()
    replica: Any = SimpleNamespace(
        _member=SimpleNamespace(folder=files), database=Database(), snapshot=lambda: "the tree"
    )
    history = LiveHistory(replica, Snapshot(ZERO, None), (), ZERO, WINDOW)
    history.serving = True
    replica.client_service = SimpleNamespace(committed=lambda txns: None)
    for counter in range(1, committed + 1):
        history.append(txn(counter))
        history.process_next()
    return history


@pytest.mark.parametrize("known", [1, 20, 60, 79, 80, 85, 90, 99])
def test_a_learner_is_sent_all_that_it_lacks(tmp_path: Path, known: int) -> None:
    sync = sync_follower(leader(tmp_path, logged=100, committed=100), Zxid(1, known), WINDOW, 1000)
    told = [packet.txn.zxid.counter for packet in sync.queue if isinstance(packet, PROPOSAL)]
    assert sync.queue[0] == DIFF(Zxid(1, 100))
    assert told == list(range(known + 1, 101))


def test_a_disk_that_is_behind_the_others_tells_nothing(tmp_path: Path) -> None:
    """Two followers were quicker than the leader's own disk, and committed without it."""
    sync = sync_follower(leader(tmp_path, logged=50, committed=100), Zxid(1, 40), WINDOW, 1000)
    assert sync.queue == [SNAP(Zxid(1, 100), "the tree")]


def test_a_server_stops_before_it_logs_a_gap(tmp_path: Path) -> None:
    history = leader(tmp_path, logged=3, committed=3)
    for log in (history.append, lambda later: history.extend([later])):
        with pytest.raises(DamagedError, match="does not follow"):
            log(txn(5))
        with pytest.raises(DamagedError, match="does not follow"):
            log(txn(2, epoch=2))  # the first of its epoch is missing
    history.append(txn(4))
    history.append(txn(1, epoch=2))
    with pytest.raises(DamagedError, match="does not follow"):
        history.append(txn(5))


def test_what_follows_upon_a_gap_is_told_alone(tmp_path: Path) -> None:
    """A gap is where a leader's snapshot took the place of transactions."""
    files = DataDir(tmp_path, tmp_path)
    log = LogFile(files, block=4096)
    log.append([txn(counter).body for counter in (1, 2, 3, 7, 8)])
    log.close()
    assert [found.zxid.counter for found in last_logged(files, 1 << 32 | 9, 10)] == [7, 8]


@pytest.mark.parametrize("received", [0, 6])
def test_a_snapshot_of_a_later_epoch_leaves_a_gap(tmp_path: Path, received: int) -> None:
    """What was logged before it may have been discarded, and what the snapshot contains is in no log."""
    files = DataDir(tmp_path, tmp_path)
    log = LogFile(files, block=4096)
    log.append([txn(counter).body for counter in (1, 2, 3)])
    files.snapshot_named(2 << 32 | received).touch()
    log.roll()
    log.append([txn(counter, epoch=2).body for counter in (received + 1, received + 2)])
    log.close()
    assert [found.zxid for found in last_logged(files, 2 << 32 | received + 3, 10)] == [
        Zxid(2, received + 1),
        Zxid(2, received + 2),
    ]


def test_a_new_epoch_alone_leaves_no_gap(tmp_path: Path) -> None:
    files = DataDir(tmp_path, tmp_path)
    log = LogFile(files, block=4096)
    log.append([txn(1).body, txn(2).body])
    files.snapshot_named(1 << 32 | 2).touch()
    log.roll()
    log.append([txn(1, epoch=2).body])
    log.close()
    assert [found.zxid for found in last_logged(files, 2 << 32 | 2, 10)] == [Zxid(1, 1), Zxid(1, 2), Zxid(2, 1)]


def test_a_log_is_not_cut_before_a_received_snapshot(tmp_path: Path) -> None:
    """An older snapshot is still there, but the log after it lacks what only the received one contains."""
    history = leader(tmp_path, logged=3, committed=3)
    write_snapshot(DataDir(tmp_path, tmp_path), Database())
    history.application.restore = lambda state: None  # type: ignore[method-assign]
    history.install(Snapshot(Zxid(2, 6), "the tree"))
    history.application.client_service.leave = lambda: None  # type: ignore[method-assign]
    history.fast_forward()
    assert history.base.zxid == Zxid(2, 6)


def write_files(folder: Path, *files: Zxid | tuple[Txn, ...]) -> DataDir:
    """Write snapshots and logs. A snapshot is given by its zxid."""
    data = DataDir(folder, folder)
    log = LogFile(data, block=4096)
    for file in files:
        if isinstance(file, Zxid):
            database = Database()
            database.tree.last_processed_zxid = file.epoch << 32 | file.counter
            write_snapshot(data, database)
        else:
            log.append([txn.body for txn in file])
            log.roll()
    return data


OLD = (txn(1), txn(2), txn(3))
NEW = (txn(7, epoch=2), txn(8, epoch=2))


@pytest.mark.parametrize(
    ("files", "since"),
    [
        ([ZERO], ZERO),
        ([ZERO, OLD], ZERO),
        ([ZERO, OLD, Zxid(1, 2), Zxid(1, 3), (txn(4),)], ZERO),
        ([ZERO, OLD, Zxid(2, 6)], Zxid(2, 6)),
        ([ZERO, OLD, Zxid(2, 6), NEW], Zxid(2, 6)),
        ([ZERO, OLD, Zxid(2, 6), NEW, Zxid(2, 8)], Zxid(2, 6)),
        ([ZERO, OLD, Zxid(1, 3), Zxid(2, 0), (txn(1, epoch=2),), Zxid(2, 1)], Zxid(2, 0)),
    ],
)
def test_after_a_restart_a_received_snapshot_is_known_by_its_gap(tmp_path: Path, files: list[Any], since: Zxid) -> None:
    """The log cannot be cut before it: what only the snapshot contained would be missing."""
    assert unbroken_since(write_files(tmp_path, *files)) == since


@pytest.mark.parametrize("deleted", range(5))
def test_a_crash_while_the_log_is_cut_leaves_files_that_can_be_loaded(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, deleted: int
) -> None:
    """The server dies after it has deleted so many files."""
    data = write_files(tmp_path, ZERO, OLD, Zxid(1, 3), (txn(4), txn(5)), Zxid(1, 5), (txn(6),))
    unlink, paths = Path.unlink, list[Path]()

    def delete(path: Path, missing_ok: bool = False) -> None:
        if len(paths) == deleted:
            raise OSError("the power has failed")
        paths.append(path)
        unlink(path)

    config: Any = None
    files = QuorumFiles(data, LogFile(data, block=4096), lambda *facts: None, config)
    with monkeypatch.context() as patched, suppress(DiskError):
        patched.setattr(Path, "unlink", delete)
        files.commit([Truncated(Zxid(1, 2))])
    assert len(paths) == min(deleted, 4)
    last = recover(data, DataTree(), lambda sentence: None).database.tree.last_processed_zxid
    assert last & 0xFFFFFFFF == (6, 5, 5, 3, 2)[deleted]


class Power:
    """Fails at the given one of all moments at which a file is synced, renamed or deleted."""

    def __init__(self, patched: pytest.MonkeyPatch, fails_at: int) -> None:
        self.left = fails_at
        before_each_sync(patched, self.needed_for(lambda descriptor: None))
        for name in ("rename", "unlink"):
            patched.setattr(Path, name, self.needed_for(getattr(Path, name)))

    def needed_for(self, act: Callable[..., Any]) -> Callable[..., Any]:
        def use(*facts: Any, **options: Any) -> Any:
            self.left -= 1
            if self.left < 0:
                raise OSError("the power has failed")
            return act(*facts, **options)

        return use


def test_a_crash_while_a_received_tree_is_kept_leaves_the_old_data_or_the_new(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    found, moment, power = set[Any](), 0, None
    while power is None or power.left < 0:
        folder = tmp_path / str(moment)
        folder.mkdir()
        data = write_files(folder, ZERO, OLD, Zxid(1, 3), (txn(4), txn(5)))
        config: Any = None
        files = QuorumFiles(data, LogFile(data, block=4096), lambda *facts: None, config)
        files.commit([CurrentEpoch(1, "n3"), AcceptedEpoch(2)])
        tree = Received(data, DataTree(), 1 << 20)
        for piece in (*body_of(Database()), SIGNATURE):
            tree.feed(piece)
        with monkeypatch.context() as patched, suppress(DiskError):
            power = Power(patched, moment)
            files.commit([Snapshot(Zxid(2, 6), tree), LoggedRun((txn(7, epoch=2),)), CurrentEpoch(2, "n3")])
        recovered = recover(data, DataTree(), lambda sentence: None)
        refuse_gap(data, recovered.snapshot)
        last = recovered.database.tree.last_processed_zxid
        found.add((last, read_epochs(data, last)))
        moment += 1
    old, new = 1 << 32 | 5, 2 << 32 | 6
    assert found == {(old, (2, 1)), (new, (2, 1)), (new + 1, (2, 1)), (new + 1, (2, 2))}


def test_a_damaged_epoch_is_told_in_a_sentence(tmp_path: Path) -> None:
    (tmp_path / "currentEpoch").write_text("five\n")
    with pytest.raises(DamagedError, match=r"currentEpoch: the epoch in it cannot be read: 'five' is not a number"):
        read_epochs(DataDir(tmp_path, tmp_path), 0)


@pytest.mark.parametrize(("files", "loads"), [((OLD, Zxid(1, 3), (txn(4),)), True), ((OLD, Zxid(2, 6), NEW), False)])
def test_a_damaged_snapshot_is_only_replaced_by_a_log_that_has_all_of_it(
    tmp_path: Path, files: tuple[Any, ...], loads: bool
) -> None:
    data = write_files(tmp_path, ZERO, *files)
    newest = data.snapshots()[0].path
    content = newest.read_bytes()
    newest.write_bytes(content[:40] + b"????" + content[44:])
    recovered = recover(data, DataTree(), lambda sentence: None)
    assert recovered.snapshot == data.snapshot_named(0)
    with nullcontext() if loads else pytest.raises(DamagedError, match="does not contain all of it"):
        refuse_gap(data, recovered.snapshot)
