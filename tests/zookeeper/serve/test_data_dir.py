"""The data directory: which files are whose, and which may go."""

import errno
import fcntl
import os
from pathlib import Path

import pytest

from consensus_lab.zookeeper.serve import standalone
from consensus_lab.zookeeper.serve.errors import DataDirError
from consensus_lab.zookeeper.serve.storage import data_dir
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from tests.zookeeper.serve.serving import serving


def folder_with(path: Path, *names: str) -> DataDir:
    path.mkdir(parents=True, exist_ok=True)
    for name in names:
        (path / name).touch()
    return DataDir(path, path)


def test_a_file_name_contains_the_zxid_in_hexadecimal(tmp_path: Path) -> None:
    folder = folder_with(tmp_path, "log.1", "log.ff", "snapshot.0", "snapshot.a.gz", "acceptedEpoch", "log.xyz")
    assert [log.zxid for log in folder.logs()] == [1, 255]
    assert [snapshot.zxid for snapshot in folder.snapshots()] == [10, 0]


def test_replay_begins_in_the_last_log_that_starts_at_or_before_the_snapshot(tmp_path: Path) -> None:
    folder = folder_with(tmp_path, "log.1", "log.5", "log.9")
    assert [log.zxid for log in folder.logs_after(4)] == [1, 5, 9]
    assert [log.zxid for log in folder.logs_after(5)] == [5, 9]
    assert [log.zxid for log in folder.logs_after(99)] == [9]


def test_purging_keeps_the_logs_that_the_oldest_kept_snapshot_needs(tmp_path: Path) -> None:
    folder = folder_with(tmp_path, "log.1", "log.5", "log.9", "snapshot.0", "snapshot.4", "snapshot.7", "snapshot.c")
    folder.purge(7)
    assert sorted(path.name for path in tmp_path.iterdir()) == ["log.5", "log.9", "snapshot.7", "snapshot.c"]


def test_missing_folders_are_made_unless_that_is_forbidden(tmp_path: Path) -> None:
    folder = DataDir(tmp_path / "data" / "version-2", tmp_path / "log" / "version-2")
    with pytest.raises(DataDirError, match=r"this folder does not exist, and zookeeper\.datadir\.autocreate is false"):
        folder.open(autocreate=False)
    folder.open()
    assert folder.snapshot_dir.is_dir()
    assert folder.log_dir.is_dir()


def test_two_folders_must_not_mix_their_kinds(tmp_path: Path) -> None:
    folder_with(tmp_path / "logs", "snapshot.1")
    with pytest.raises(DataDirError, match="the log folder holds snapshots"):
        DataDir(tmp_path / "snaps", tmp_path / "logs").open()
    folder_with(tmp_path / "snaps", "log.1")
    (tmp_path / "logs" / "snapshot.1").unlink()
    with pytest.raises(DataDirError, match="the snapshot folder holds logs"):
        DataDir(tmp_path / "snaps", tmp_path / "logs").open()


def test_a_snapshot_that_was_being_written_when_the_server_died_is_swept_away(tmp_path: Path) -> None:
    folder = folder_with(tmp_path, ".snapshot.5.tmp", "snapshot.4")
    folder.sweep()
    assert [path.name for path in tmp_path.iterdir()] == ["snapshot.4"]


def test_two_servers_cannot_serve_from_one_folder(tmp_path: Path) -> None:
    folder = folder_with(tmp_path)
    with folder.locked(), pytest.raises(DataDirError, match="another server is using this folder"), folder.locked():
        pass
    with folder.locked():
        pass


def test_two_servers_cannot_share_a_folder_of_snapshots_either(tmp_path: Path) -> None:
    snapshots, first, second = (tmp_path / name for name in ("snapshots", "first", "second"))
    for folder in (snapshots, first, second):
        folder.mkdir()
    with (
        DataDir(snapshots, first).locked(),
        pytest.raises(DataDirError, match="snapshots: another server is using this folder"),
        DataDir(snapshots, second).locked(),
    ):
        pass


def test_where_a_folder_cannot_be_locked_a_file_in_it_is(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """As on NFS, which locks nothing that is open for reading only."""
    lock = fcntl.flock

    def on_nfs(descriptor: int, how: int) -> None:
        if not fcntl.fcntl(descriptor, fcntl.F_GETFL) & os.O_RDWR:
            raise OSError(errno.EBADF, "Bad file descriptor")
        lock(descriptor, how)

    monkeypatch.setattr(fcntl, "flock", on_nfs)
    warnings: list[str] = []
    folder = folder_with(tmp_path)
    with folder.locked(warnings.append), pytest.raises(DataDirError, match="another server"), folder.locked():
        pass
    assert warnings == []


def test_a_file_system_without_locks_gets_a_warning(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def no_locks(descriptor: int, how: int) -> None:
        raise OSError(errno.ENOLCK, "No locks available")

    monkeypatch.setattr(fcntl, "flock", no_locks)
    warnings: list[str] = []
    with folder_with(tmp_path).locked(warnings.append):
        assert "this file system has no locks" in warnings[0]


def test_every_folder_that_is_made_is_synced_into_its_parent(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    synced: list[Path] = []
    monkeypatch.setattr(data_dir, "make_durable", synced.append)
    inner = tmp_path / "a" / "b" / "version-2"
    DataDir(inner, inner).open()
    assert set(synced) == {tmp_path, tmp_path / "a", tmp_path / "a" / "b"}


def test_a_second_server_leaves_the_first_ones_unfinished_snapshot_alone(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(standalone, "LOCK_AGAIN", 0)
    with serving(tmp_path) as server:
        unfinished = server.server.folder.snapshot_dir / ".snapshot.5.tmp"
        unfinished.touch()
        with pytest.raises(DataDirError, match="another server is using this folder"), serving(tmp_path):
            pass
        assert unfinished.exists()
