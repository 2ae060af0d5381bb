"""A child process does its work with the memory of one moment, and lets go of everything else."""

import asyncio
import errno
import os
import socket
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from consensus_lab.zookeeper.serve.storage.snapshot_file import in_child


@pytest.fixture
def waiting() -> Iterator[ThreadPoolExecutor]:
    """The thread that waits for children."""
    with ThreadPoolExecutor(1) as thread:
        yield thread


def test_it_sees_the_memory_as_it_was_at_the_fork(tmp_path: Path, waiting: ThreadPoolExecutor) -> None:
    told = ["before"]
    seen = tmp_path / "seen"

    async def story() -> None:
        working = asyncio.create_task(in_child(lambda: seen.write_text(" ".join(told)), waiting))
        await asyncio.sleep(0)
        told.append("after")
        await working

    asyncio.run(story())
    assert seen.read_text() == "before"


def test_it_has_a_lower_priority_than_the_server(tmp_path: Path, waiting: ThreadPoolExecutor) -> None:
    seen = tmp_path / "niceness"
    asyncio.run(in_child(lambda: seen.write_text(str(os.nice(0))), waiting))
    assert int(seen.read_text()) == min(os.nice(0) + 10, 19)


def refuse() -> None:
    raise OSError(errno.ENOSPC, "the words do not matter")


def test_its_disk_errors_are_reported_in_the_server(waiting: ThreadPoolExecutor) -> None:
    with pytest.raises(OSError, match="No space left on device"):
        asyncio.run(in_child(refuse, waiting))


def test_a_mistake_and_a_violent_end_are_failures_too(waiting: ThreadPoolExecutor) -> None:
    with pytest.raises(OSError, match="255"):
        asyncio.run(in_child(lambda: {}["missing"], waiting))
    with pytest.raises(OSError, match="ended by signal 9"):
        asyncio.run(in_child(lambda: os.kill(os.getpid(), 9), waiting))


def test_a_child_does_not_keep_a_closed_connection_open(waiting: ThreadPoolExecutor) -> None:
    ours, theirs = socket.socketpair()
    theirs.settimeout(20)

    async def story() -> None:
        working = asyncio.create_task(in_child(threading.Event().wait, waiting))
        await asyncio.sleep(0)
        ours.close()
        assert await asyncio.to_thread(theirs.recv, 1) == b""
        working.cancel()  # and with it the child, which would wait for ever
        await asyncio.wait([working])

    with theirs:
        asyncio.run(story())
