"""The client against servers that follow a script: they are silent, refuse, lose answers, or are behind the others."""

import asyncio
import struct
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any

import pytest

from consensus_lab.zookeeper.client import (
    AuthFailedError,
    ConnectionClosedError,
    ConnectionLoss,
    KeeperState,
    ZooKeeper,
)
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.connect.recipe_run import LATE, run_recipe
from consensus_lab.zookeeper.recipes.exactly_once import create_numbered, delete_once
from consensus_lab.zookeeper.recipes.locks import Lock
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import framed
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import (
    ConnectResponse,
    CreateResponse,
    GetChildrenResponse,
    ReplyHeader,
    SyncResponse,
)
from tests.patience import PATIENCE
from tests.zookeeper.connect.cancelling import cancel_during

Answer = bytes | int | None
"""The record of an answer, the number of an error, or None: the server closes the connection without an answer."""

Script = Callable[[int, int], Answer]
"""The answer for the number of the connection, from 1, and the type of the request."""


def play(
    script: Script, story: Callable[[ZooKeeper], Awaitable[None]], *, timeout: int = 10_000, ports: int = 1
) -> None:
    """Play a story with one client. The server grants this session timeout in ms."""
    connections = 0

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        nonlocal connections
        connections += 1
        number = connections
        with suppress(asyncio.IncompleteReadError, ConnectionError):
            await read(reader)
            writer.write(framed(encode(ConnectResponse(0, timeout, 5, bytes(16), False))))
            while True:
                xid, type = struct.unpack_from(">ii", await read(reader))
                answer = b"" if type in (OpCode.close_session, OpCode.ping) else script(number, type)
                if answer is None:
                    break
                error, record = (answer, b"") if isinstance(answer, int) else (0, answer)
                writer.write(framed(encode(ReplyHeader(xid, 1, error)) + record))
        writer.close()

    async def run() -> None:
        servers = [await asyncio.start_server(serve, "127.0.0.1", 0) for _ in range(ports)]
        hosts = ",".join(f"127.0.0.1:{server.sockets[0].getsockname()[1]}" for server in servers)
        async with asyncio.timeout(PATIENCE), connect(hosts, timeout=timeout / 1000) as zk:
            await story(zk)
        for server in servers:
            server.close()

    asyncio.run(run())


async def read(reader: asyncio.StreamReader) -> bytes:
    (length,) = struct.unpack(">i", await reader.readexactly(4))
    return await reader.readexactly(length)


def test_a_server_that_takes_no_more_data_is_given_up() -> None:
    writers: list[asyncio.StreamWriter] = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await read(reader)
        writer.write(framed(encode(ConnectResponse(0, 100, 5, bytes(16), False))))
        writer.transport.pause_reading()  # type: ignore[attr-defined]
        writers.append(writer)

    async def run() -> None:
        server = await asyncio.start_server(serve, "127.0.0.1", 0)
        port = server.sockets[0].getsockname()[1]
        async with asyncio.timeout(PATIENCE), connect(f"127.0.0.1:{port}", timeout=0.1) as zk:
            calls = [zk.set("/a", bytes(900_000)) for _ in range(20)]  # more than the sockets hold
            for error in await asyncio.gather(*calls, return_exceptions=True):
                assert isinstance(error, ConnectionLoss)
        server.close()
        for writer in writers:
            writer.transport.abort()
        await asyncio.gather(*(writer.wait_closed() for writer in writers), return_exceptions=True)

    asyncio.run(run())


def test_a_client_is_closed_although_nobody_waits_for_that() -> None:
    async def run() -> None:
        left = asyncio.Event()

        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            """Accept the client, and then say nothing until it is gone."""
            await read(reader)
            writer.write(framed(encode(ConnectResponse(0, 10_000, 5, bytes(16), False))))
            await reader.read()
            writer.close()
            left.set()

        server = await asyncio.start_server(serve, "127.0.0.1", 0)
        async with asyncio.timeout(PATIENCE):
            zk = await connect(f"127.0.0.1:{server.sockets[0].getsockname()[1]}", 10)
            await cancel_during(zk, zk.__aexit__(), OpCode.close_session)
            assert zk.client_state is KeeperState.CLOSED
            await left.wait()
        server.close()

    asyncio.run(run())


def test_a_client_that_is_closed_while_it_connects_stays_closed() -> None:
    async def story(zk: ZooKeeper) -> None:
        lost = zk.state_change()
        zk.cnxn.host.hang_up()
        await lost  # now it connects to the other server
        await zk.close()
        states: list[KeeperState] = []
        zk.add_listener(lambda _: states.append(zk.client_state))
        await zk.restart()
        assert states == [KeeperState.CONNECTING, KeeperState.CONNECTED]

    play(lambda connection, type: b"", story, ports=2)


def test_each_authentication_gets_its_own_answer() -> None:
    asked: list[int] = []

    def script(connection: int, type: int) -> Answer:
        """Accept the first on each connection. The answer to the second is lost at first, and then a refusal."""
        asked.append(connection)
        if asked.count(connection) == 1:
            return b""
        return None if connection == 1 else -115

    async def story(zk: ZooKeeper) -> None:
        assert await zk.add_auth("digest", "alice:a")
        with pytest.raises(AuthFailedError):
            await zk.add_auth("digest", "bob:b")
        with pytest.raises(AuthFailedError):
            await zk.add_auth("digest", "carol:c")
        await zk.restart()  # without the refused one
        assert zk.connected

    play(script, story)


def test_an_authentication_fails_when_the_client_is_closed() -> None:
    async def story(zk: ZooKeeper) -> None:
        await zk.close()
        with pytest.raises(ConnectionClosedError):
            await zk.add_auth("digest", "alice:a")

    play(lambda connection, type: b"", story)


def test_an_answer_with_half_a_record_costs_the_connection() -> None:
    async def story(zk: ZooKeeper) -> None:
        with pytest.raises(ConnectionLoss):
            await zk.get_acls("/a")

    play(lambda connection, type: b"\0\0", story)


def test_a_lasting_watch_asks_a_busy_server_again(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("consensus_lab.zookeeper.connect.watches.PAUSE", 0)
    answers: list[Answer] = [Code.THROTTLEDOP, Code.NONODE, Code.NONODE]
    calls: list[object] = []

    async def story(zk: Any) -> None:
        await zk.DataWatch("/a", lambda data, stat: calls.append((data, stat)))

    play(lambda connection, type: answers.pop(0), story)
    assert calls == [(None, None)]


def test_a_numbered_node_is_found_by_a_server_that_is_behind() -> None:
    """The first server creates the node, and its answer is lost. The next one knows the node only after a sync."""
    asked: list[int] = []

    def script(connection: int, type: int) -> Answer:
        asked.append(type)
        if type == OpCode.create:
            return None if connection == 1 else encode(CreateResponse("/lock/me-0000000002"))
        if type == OpCode.sync:
            return encode(SyncResponse("/lock"))
        return encode(GetChildrenResponse(("me-0000000001",) if OpCode.sync in asked else ()))

    async def story(zk: ZooKeeper) -> None:
        assert await create_numbered(zk, "/lock", "me-") == "me-0000000001"

    play(script, story)


def test_a_call_that_is_cancelled_after_a_lost_answer_leaves_no_node() -> None:
    """The node of a create and of a delete is deleted on the second connection or a later one."""
    asked: list[tuple[int, int]] = []

    def script(connection: int, type: int) -> Answer:
        asked.append((connection, type))
        if connection == 1:
            return None
        return encode(GetChildrenResponse(("me-0000000001",))) if type == OpCode.get_children else b""

    async def creates(zk: ZooKeeper) -> None:
        await cancel_during(zk, create_numbered(zk, "/lock", "me-"), OpCode.get_children)

    async def deletes(zk: ZooKeeper) -> None:
        await cancel_during(zk, delete_once(zk, "/lock/me-0000000001"), OpCode.delete)

    for story in (creates, deletes):
        asked.clear()
        play(script, story)  # at its end the client is closed at once
        assert (2, OpCode.delete) in asked


def test_a_run_of_a_recipe_ends_in_time_although_the_server_is_gone() -> None:
    answers = {
        OpCode.create: encode(CreateResponse("/lock/__lock__0000000001")),
        OpCode.get_children: encode(GetChildrenResponse(("__lock__0000000001",))),
    }

    async def hold(zk: ZooKeeper) -> None:
        async with Lock(zk, "/lock"):
            await asyncio.Event().wait()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Answer everything but the delete that releases the lock."""
        with suppress(asyncio.IncompleteReadError, ConnectionError):
            await read(reader)
            writer.write(framed(encode(ConnectResponse(0, 10_000, 5, bytes(16), False))))
            while True:
                xid, type = struct.unpack_from(">ii", await read(reader))
                if type != OpCode.delete:
                    writer.write(framed(encode(ReplyHeader(xid, 1, 0)) + answers.get(OpCode(type), b"")))
        writer.close()

    async def run() -> None:
        server = await asyncio.start_server(serve, "127.0.0.1", 0)
        port = server.sockets[0].getsockname()[1]
        async with asyncio.timeout(PATIENCE):
            done = await run_recipe(hold, f"127.0.0.1:{port}", 1, 0.1)
        assert done.endings == {"c1": LATE}
        server.close()

    asyncio.run(run())
