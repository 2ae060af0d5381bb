"""What is synced is on the drive, also on macOS, whose request for that is simulated here."""

import errno
import fcntl
import os
import re
from pathlib import Path

import pytest

import consensus_lab
from consensus_lab.net import journal
from consensus_lab.net.codec import Codec
from consensus_lab.net.platforms import disk
from tests.net.syncs import synced_inodes

FULL, FILE = 51, 7


def as_on_macos(monkeypatch: pytest.MonkeyPatch, error: int = 0) -> list[str]:
    """The requests that the system gets. It answers F_FULLFSYNC with this error."""
    asked = []

    def control(descriptor: int, request: int) -> None:
        assert (descriptor, request) == (FILE, FULL)
        asked.append("full")
        if error:
            raise OSError(error, os.strerror(error))

    monkeypatch.setattr(fcntl, "F_FULLFSYNC", FULL, raising=False)
    monkeypatch.setattr(fcntl, "fcntl", control)
    monkeypatch.setattr(os, "fsync", lambda descriptor: asked.append("plain"))
    monkeypatch.delattr(os, "fdatasync", raising=False)
    return asked


@pytest.mark.parametrize("sync", [disk.fsync, disk.datasync])
@pytest.mark.parametrize(("error", "requests"), [(0, ["full"]), (errno.ENOTSUP, ["full", "plain"])])
def test_the_drive_empties_its_cache_where_it_can(monkeypatch: pytest.MonkeyPatch, sync, error: int, requests):
    asked = as_on_macos(monkeypatch, error)
    sync(FILE)
    assert asked == requests


def test_a_sync_that_failed_is_not_tried_again(monkeypatch: pytest.MonkeyPatch):
    asked = as_on_macos(monkeypatch, errno.EIO)
    with pytest.raises(OSError, match=os.strerror(errno.EIO)):
        disk.fsync(FILE)
    assert asked == ["full"]


def test_no_other_module_syncs_by_itself():
    files = Path(consensus_lab.__file__).parent.rglob("*.py")
    assert [file.name for file in files if re.search(rb"os\.f(data)?sync\b", file.read_bytes())] == ["disk.py"]


def test_a_journal_in_new_folders_outlives_a_power_cut(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """The name of each new folder is on the disk only when the folder above it is synced."""
    synced = synced_inodes(monkeypatch)
    path = tmp_path / "data" / "n1" / "journal"
    journal.Journal(path, Codec({})).close()
    assert set(synced) == {each.stat().st_ino for each in (path, path.parent, path.parent.parent, tmp_path)}
