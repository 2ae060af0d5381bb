"""Lets a test see each sync, whichever call the system has for it: fsync, fdatasync or macOS's F_FULLFSYNC."""

import os
from collections.abc import Callable

import pytest

from consensus_lab.net.platforms import disk


def before_each_sync(monkeypatch: pytest.MonkeyPatch, act: Callable[[int], object]) -> None:
    """Call `act` with the descriptor. If it raises, nothing is synced."""

    def watch(owner: object, name: str, is_sync: Callable[..., bool] = lambda: True) -> None:
        real = getattr(owner, name)

        def call(descriptor: int, *more: object) -> object:
            if is_sync(*more):
                act(descriptor)
            return real(descriptor, *more)

        monkeypatch.setattr(owner, name, call)

    watch(os, "fsync")
    if hasattr(os, "fdatasync"):
        watch(os, "fdatasync")
    if not disk.WINDOWS and hasattr(disk.fcntl, "F_FULLFSYNC"):
        watch(disk.fcntl, "fcntl", lambda request, *_: request == disk.fcntl.F_FULLFSYNC)


def synced_inodes(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """A list that gets the inode of each file or folder that is synced from here on."""
    inodes: list[int] = []
    before_each_sync(monkeypatch, lambda descriptor: inodes.append(os.fstat(descriptor).st_ino))
    return inodes
