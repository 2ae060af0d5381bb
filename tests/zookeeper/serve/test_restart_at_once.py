"""A server can start right after another one has ended, although a forked child shares its lock and its port."""

import asyncio
import os
import signal
import socket
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import pytest

from consensus_lab.zookeeper.serve.storage import snapshot_file
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from tests.zookeeper.serve.serving import serving

KILL, WAIT, FORK = os.kill, os.waitpid, snapshot_file.fork


class BusyMachine:
    """A child gets no processor, neither to close its descriptors nor to die, until somebody waits for it."""

    def __init__(self) -> None:
        self.children: list[int] = []

    def fork(self) -> int:
        pid = FORK()
        while pid == 0:
            signal.pause()
        self.children.append(pid)
        return pid

    def wait(self, pid: int, options: int = 0) -> tuple[int, int]:
        self.children.remove(pid)
        KILL(pid, signal.SIGKILL)
        return WAIT(pid, options)

    def run_children(self) -> None:
        for pid in list(self.children):
            self.wait(pid)


@pytest.fixture
def machine() -> Iterator[BusyMachine]:
    busy = BusyMachine()
    yield busy
    busy.run_children()


def test_an_aborted_snapshot_leaves_no_child_with_the_lock_and_the_port(
    tmp_path: Path, machine: BusyMachine, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The server stops so soon after the fork that its thread has not begun to wait for the child."""
    folder, may_begin = DataDir(tmp_path, tmp_path), threading.Event()
    monkeypatch.setattr(snapshot_file, "fork", machine.fork)
    monkeypatch.setattr(os, "kill", lambda pid, number: may_begin.set())
    monkeypatch.setattr(os, "waitpid", machine.wait)

    async def abort(thread: ThreadPoolExecutor) -> None:
        thread.submit(may_begin.wait)
        snapshot = asyncio.create_task(snapshot_file.in_child(print, thread))
        await asyncio.sleep(0)
        snapshot.cancel()
        with suppress(asyncio.CancelledError):
            await snapshot

    with folder.locked(), socket.create_server(("127.0.0.1", 0)) as port, ThreadPoolExecutor(1) as thread:
        address = port.getsockname()
        asyncio.run(abort(thread))
    with folder.locked(), socket.create_server(address):
        assert not machine.children


def test_a_server_waits_for_the_child_of_a_killed_one(
    tmp_path: Path, machine: BusyMachine, monkeypatch: pytest.MonkeyPatch
) -> None:
    """After kill -9 the kernel closes the server's own descriptors, and nobody ends its child."""
    data = tmp_path / "data" / "version-2"
    data.mkdir(parents=True)
    with DataDir(data, data).locked(), socket.create_server(("127.0.0.1", 0)) as port:
        number = port.getsockname()[1]
        machine.fork()
    sleep: Callable[[float], object] = asyncio.sleep

    def let_others_run(seconds: float) -> object:
        machine.run_children()
        return sleep(0)

    monkeypatch.setattr(asyncio, "sleep", let_others_run)
    with serving(tmp_path, f"clientPort={number}") as server:
        assert server.port == number
