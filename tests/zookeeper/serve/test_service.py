"""Turns of the loop: what arrives in a row shares an fsync, and nobody waits for the sake of it."""

import asyncio
import gc
import weakref
from typing import Any, cast

import pytest

from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.core.settings import Now
from consensus_lab.zookeeper.core.settings import Settings as CoreSettings
from consensus_lab.zookeeper.serve import service as service_module
from consensus_lab.zookeeper.serve.configuration.settings import Settings
from consensus_lab.zookeeper.serve.monitoring.metrics import Metrics
from consensus_lab.zookeeper.serve.service import Client, Service
from consensus_lab.zookeeper.wire.framing import framed
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import ConnectRequest, CreateRequest, RequestHeader

GREETING = framed(encode(ConnectRequest(0, 0, 30_000, 0, bytes(16), False)))


class Silent:
    """A client that is told nothing, and holds itself in a circle, as a transport of asyncio does."""

    connection: Connection | None = None

    def __init__(self) -> None:
        self.told = self.deliver

    def deliver(self) -> None:
        """Nothing is carried anywhere."""


def create(path: str, flags: int = 0) -> bytes:
    header = RequestHeader(1, OpCode.create)
    return framed(encode(header) + encode(CreateRequest(path, b"", OPEN_ACL_UNSAFE, flags)))


def begun(submitted: list[int], **settings: Any) -> Service:
    """A service that notes how many transactions go to the disk at once."""
    service = Service(
        lambda admit: Server(Database(), CoreSettings(), Now(0, 0), admit),
        Settings(**settings),
        Metrics(shown=False),
        lambda records: submitted.append(len(records)),
        None,
    )
    service.serving = True
    return service


async def batches(turns: int) -> list[int]:
    """What goes to the disk where a client greets, and then creates a node in each turn."""
    submitted: list[int] = []
    service = begun(submitted)
    connection = service.connected(cast(Client, Silent()), "127.0.0.1", None)
    for data in [GREETING, *(create(f"/{number}") for number in range(turns))]:
        service.take_client_bytes(connection, data)
        await asyncio.sleep(0)
    await asyncio.sleep(0)
    return submitted


def test_the_first_write_goes_at_once_and_those_of_the_next_turns_share_an_fsync() -> None:
    assert asyncio.run(batches(5)) == [1, 5]


def test_a_batch_that_is_large_enough_waits_for_no_more(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(service_module, "ENOUGH", 2)
    assert asyncio.run(batches(6)) == [1, 2, 2, 2]


def test_received_writes_are_synced_when_no_more_arrive() -> None:
    async def story() -> list[int]:
        submitted: list[int] = []
        service = begun(submitted)
        service.take_client_bytes(service.connected(cast(Client, Silent()), "127.0.0.1", None), GREETING)
        service.stop()
        return submitted

    assert asyncio.run(story()) == [1]


def test_requests_that_wait_when_the_service_ends_are_forgotten() -> None:
    """A server of an ensemble goes on in another role, and would wait for their answers for ever."""

    async def story() -> int:
        service = begun([], request_throttle_most=1, request_throttle_drop_stale=False)
        client = cast(Client, Silent())
        client.connection = service.connected(client, "127.0.0.1", None)
        service.take_client_bytes(client.connection, GREETING)
        assert service._throttle is not None
        service._throttle.hold(client.connection, create("/a"), 0)
        service.abandon()
        service.lost(client)
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        return service.outstanding

    assert asyncio.run(story()) == 0


def test_the_log_names_a_session_that_times_out_and_its_first_nodes(monkeypatch, caplog) -> None:
    async def story() -> int:
        service = begun([])
        service.start()
        connection = service.connected(cast(Client, Silent()), "127.0.0.1", None)
        for request in GREETING, *(create(f"/{name}", flags=1) for name in "edcba"):
            service.take_client_bytes(connection, request)
            service.durable(len(service.core.take_records()))
        service.core.tick(Now(60_000, 60_000))
        service.abandon()
        return connection.session_id

    monkeypatch.setattr(service_module, "now", lambda: Now(0, 0))
    with caplog.at_level("INFO", "consensus_lab.serve"):
        id = asyncio.run(story())
    assert caplog.messages == [
        f"session {id:#x} has timed out: nothing was heard from its client for 30 s; deleting /a, /b, /c and 2 more"
    ]


def test_a_pause_of_the_server_ends_no_session(monkeypatch: pytest.MonkeyPatch) -> None:
    """The client has pinged meanwhile, and the server reads that only now."""
    time = 0

    def pass_until(service: Service, end: int) -> None:
        nonlocal time
        while time < end:
            time += 500
            service._tick()

    async def story() -> None:
        nonlocal time
        service = begun([])
        service.start()
        connection = service.connected(cast(Client, Silent()), "127.0.0.1", None)
        service.take_client_bytes(connection, GREETING)
        sessions = service.core.sessions.sessions
        assert len(sessions) == 1
        time = 60_000
        service._tick()
        service.take_client_bytes(connection, framed(encode(RequestHeader(-2, OpCode.ping))))
        pass_until(service, 80_000)
        assert not next(iter(sessions.values())).closing
        time = 120_000
        service._tick()
        time = 122_000  # a busy server may be late each time
        service._tick()
        assert next(iter(sessions.values())).closing, "a client that stays silent loses its session"
        service.abandon()

    monkeypatch.setattr(service_module, "now", lambda: Now(time, time))
    asyncio.run(story())


def test_memory_of_disconnected_clients_is_collected_after_many_have_left(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(service_module, "MANY_GONE", 3)

    async def story() -> list[bool]:
        service = begun([])
        left, was_there = [], []
        for _ in range(4):
            client = cast(Client, Silent())
            client.connection = service.connected(client, "127.0.0.1", None)
            left.append(weakref.ref(client))
            service.lost(client)
            del client
            was_there.append(left[0]() is not None)
        return was_there

    gc.disable()  # by itself it comes at any time
    try:
        assert asyncio.run(story()) == [True, True, False, False]
    finally:
        gc.enable()
