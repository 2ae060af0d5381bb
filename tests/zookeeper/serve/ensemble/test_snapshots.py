"""A large tree goes to a learner in small pieces, and other work is done between them."""

import asyncio
import gc
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from errno import ENOMEM
from os import WNOHANG, sched_yield, waitpid
from pathlib import Path
from socket import socketpair
from types import SimpleNamespace
from typing import Any

import pytest

from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.messages import SNAP, Zxid
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.quorum.notifications import long_of
from consensus_lab.zookeeper.quorum.snapshots import SIGNATURE
from consensus_lab.zookeeper.serve.ensemble import snapshots
from consensus_lab.zookeeper.serve.ensemble.bus import LAST_EPOCH, MOST_UNSENT, Connection
from consensus_lab.zookeeper.serve.ensemble.snapshots import PIECE, SMALL, Received, Sent, temporary
from consensus_lab.zookeeper.serve.storage.data_dir import UNFINISHED, DataDir
from tests.patience import PATIENCE
from tests.zookeeper.serve.ensemble.scripted import playing

NODES = 2 * SMALL


async def turn_until(happened: Callable[[], bool]) -> None:
    """Let the event loop turn until it has."""
    late = asyncio.get_running_loop().time() + PATIENCE
    while not happened():
        assert asyncio.get_running_loop().time() < late, "it never happened"
        await asyncio.sleep(0)


class InstantThreads(ThreadPoolExecutor):
    """Each call has ended before anyone waits for it, as it may on a busy machine."""

    def submit(self, *call):
        future = super().submit(*call)
        future.result()
        return future


@pytest.mark.long
def test_the_event_loop_turns_between_the_pieces_of_a_tree(tmp_path: Path) -> None:
    folder, database = DataDir(tmp_path, tmp_path), Database()
    for number in range(NODES):
        database.tree.create(f"/{number}", bytes(1000), None, 0, -1, number + 1, 0)

    async def story() -> None:
        asyncio.get_running_loop().set_default_executor(InstantThreads())
        turns = 0

        async def serve() -> None:
            nonlocal turns
            while True:
                turns += 1
                await asyncio.sleep(0)

        serving = asyncio.create_task(serve())
        received, counts = Received(folder, DataTree(), 1 << 20), [0]
        async for piece in Sent(database, folder).pieces():
            assert len(piece) <= PIECE
            assert turns > counts[-1]
            counts.append(turns)
            assert received.feed(piece) is None
        serving.cancel()
        assert len(counts) > NODES * 1000 // PIECE
        assert received.feed(SIGNATURE) == b""
        assert received.database.tree.nodes.keys() == database.tree.nodes.keys()
        received.drop()

    asyncio.run(story())


def test_a_tree_is_sent_while_it_is_written(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A learner leaves a leader that is silent for too long, also if others get a tree at the same time."""
    heard = tmp_path / "heard"

    def write_slowly(path: Path, database: Database) -> None:
        with path.open("wb", buffering=0) as file:
            file.write(b"first")
            while not heard.exists():
                sched_yield()
            file.write(b"last")

    monkeypatch.setattr(snapshots, "SMALL", 0)
    monkeypatch.setattr(snapshots, "write_body", write_slowly)

    async def story() -> None:
        pieces = []
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))  # fewer threads than children
        async with asyncio.timeout(PATIENCE):
            async for piece in Sent(Database(), DataDir(tmp_path, tmp_path)).pieces():
                heard.touch()
                pieces.append(piece)
        assert pieces == [b"first", b"last"]

    asyncio.run(story())
    assert list(tmp_path.iterdir()) == [heard]


@pytest.mark.parametrize("begun", [False, True])
def test_a_tree_that_is_not_sent_leaves_no_file_and_no_child(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, begun: bool
) -> None:
    """A learner may be gone when its leader begins to write the tree, or while it is written."""
    children, fork = list[int](), snapshots.fork

    def write_for_ever(path: Path, database: Database) -> None:
        path.write_bytes(b"first")
        while True:
            sched_yield()

    async def send_a_part(sent: Sent) -> None:
        pieces = sent.pieces()
        assert await anext(pieces) == b"first"
        await pieces.aclose()

    def note() -> int:
        children.append(fork())
        return children[-1]

    monkeypatch.setattr(snapshots, "SMALL", 0)
    monkeypatch.setattr(snapshots, "fork", note)
    monkeypatch.setattr(snapshots, "write_body", write_for_ever)
    sent = Sent(Database(), DataDir(tmp_path, tmp_path))
    assert len(list(tmp_path.iterdir())) == 1
    if begun:
        asyncio.run(send_a_part(sent))
    del sent
    assert not list(tmp_path.iterdir())
    with pytest.raises(ChildProcessError):
        waitpid(children[0], WNOHANG)


def test_a_leader_goes_on_if_it_has_no_memory_for_a_child(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    def refuse() -> int:
        raise OSError(ENOMEM, "Cannot allocate memory")

    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            await ensemble.vote(1, 3)
            ensemble.stop_at_end(asyncio.create_task((await ensemble.follow(1)).log()))
            assert await ensemble.create("/here") == 0
            monkeypatch.setattr(snapshots, "SMALL", 0)
            monkeypatch.setattr(snapshots, "fork", refuse)
            learner = await ensemble.call()
            learner.say(m.OBSERVERINFO(Zxid(0, 0), 4, 0))
            await learner.hear(m.LEADERINFO)
            learner.say(m.ACKEPOCH(Zxid(0, 0), 0))
            await learner.end()
            assert await ensemble.create("/there") == 0

    asyncio.run(story())
    assert any("the tree or the packets for n4 could not be written" in said for said in caplog.messages)


@pytest.mark.parametrize("begun", [False, True])
def test_a_lost_connection_ends_the_child_that_writes_its_tree(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, begun: bool
) -> None:
    """The garbage collector may not come for a long time, so the tree must not wait for it."""

    def write_for_ever(path: Path, database: Database) -> None:
        path.write_bytes(bytes(2 * MOST_UNSENT))
        while True:
            sched_yield()

    async def story() -> None:
        server = SimpleNamespace(folder=DataDir(tmp_path, tmp_path))
        bus: Any = SimpleNamespace(
            longest=1, server=server, patience=PATIENCE, all_open=SimpleNamespace(add=id), lost=id
        )
        ours, theirs = socketpair()
        transport, connection = await asyncio.get_running_loop().create_connection(lambda: Connection(bus), sock=ours)
        if not begun:
            transport.abort()
        connection.say(SNAP(Zxid(1, 1), Sent(Database(), DataDir(tmp_path, tmp_path))))
        writable = connection._writable
        if begun:
            await turn_until(lambda: not writable.is_set())
        theirs.close()
        del connection, transport
        await turn_until(lambda: not list(tmp_path.iterdir()))

    monkeypatch.setattr(snapshots, "SMALL", 0)
    monkeypatch.setattr(snapshots, "write_body", write_for_ever)
    gc.disable()
    try:
        asyncio.run(story())
    finally:
        gc.enable()


def test_no_snapshot_is_written_to_the_file_of_a_tree(tmp_path: Path) -> None:
    """A server without transactions writes its own snapshot as of zxid 0, while a leader may send it a tree."""
    path = temporary(DataDir(tmp_path, tmp_path))
    assert UNFINISHED.fullmatch(path.name), "the next start would not delete it"
    assert int(path.name.split(".")[2], 16) > long_of(Zxid(LAST_EPOCH, 0xFFFFFFFF))


def test_a_tree_that_is_not_used_leaves_no_file(tmp_path: Path) -> None:
    """A leader may be gone when it has sent its tree and before it has said that this is its history."""
    received = Received(DataDir(tmp_path, tmp_path), DataTree(), 1 << 20)
    assert len(list(tmp_path.iterdir())) == 1
    del received
    assert not list(tmp_path.iterdir())
