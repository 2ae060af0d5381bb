"""A caller that does not say who it is gets little time and memory, on every port between members."""

import asyncio
import socket
import struct
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.messages import Zxid
from consensus_lab.zookeeper.quorum.notifications import GREETING
from consensus_lab.zookeeper.serve.ensemble import bus, network
from consensus_lab.zookeeper.serve.ensemble.network import Callers
from consensus_lab.zookeeper.serve.log import Complaints
from tests.ports import free_ports
from tests.zookeeper.serve.authority import Authority
from tests.zookeeper.serve.ensemble.scripted import PeerConnection, ScriptedEnsemble, lead, playing, reach
from tests.zookeeper.serve.ensemble.test_election_port import until, with_sasl
from tests.zookeeper.serve.reserved_ports import release_ports  # noqa: F401

BEGINNINGS = {
    "quorum": struct.pack(">iqi", 11, 0, 4000),
    "observerMasterPort": struct.pack(">iqi", 16, 0, 4000),
    "election": GREETING.pack(-65536, 2, 2000),
}
"""For each port, bytes after which it waits for thousands more."""


@asynccontextmanager
async def port_of(folder: Path, name: str, *lines: str) -> AsyncIterator[tuple[ScriptedEnsemble, int, Callers]]:
    """Our server in the role in which this port takes callers, the port's number, and its callers."""
    (masters,) = free_ports(1)
    async with playing(folder, 3 if name == "quorum" else 1, f"observerMasterPort={masters}", *lines) as ensemble:
        ours = ensemble.member.bus
        if name == "quorum":
            await ensemble.vote(1, 3)
            await until(ours.leads)
            yield ensemble, ensemble.quorum[3], ours.learners
        elif name == "observerMasterPort":
            await lead(await (await ensemble.elect(3)).get(), 1)
            await until(ours.follows)
            yield ensemble, masters, ours.observers
        else:
            yield ensemble, ensemble.election[1], ours._election.callers


async def call(ensemble: ScriptedEnsemble, port: int) -> PeerConnection:
    line = PeerConnection(*await reach(port))
    ensemble.ending.callback(line.close)
    return line


async def trickle(line: PeerConnection) -> None:
    while not line._writer.is_closing():
        line.say(b"a")
        await asyncio.sleep(0.01)


@pytest.mark.parametrize("name", BEGINNINGS)
def test_a_caller_that_is_silent_or_slow_is_sent_away(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, name: str
) -> None:
    async def story() -> None:
        async with port_of(tmp_path, name) as (ensemble, port, waiting):
            assert waiting.within == (10 if name == "election" else 30)  # initLimit
            waiting.within = 0.05
            silent, slow = await call(ensemble, port), await call(ensemble, port)
            slow.say(BEGINNINGS[name])
            ensemble.stop_at_end(asyncio.create_task(trickle(slow)))
            await silent.end()
            await slow.end()
            sentence = f"{name}: closing a connection from 127.0.0.1: it has not said who it is within 0.05 s"
            assert caplog.messages.count(sentence) == 1

    asyncio.run(story())


@pytest.mark.parametrize("protection", ["sasl", "sslQuorum=true", "portUnification=true"])
def test_callers_are_counted_before_any_handshake(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, protection: str
) -> None:
    monkeypatch.setattr(network, "MOST_CALLERS", 3)
    store = Authority(tmp_path).issue("member")
    stores = f"ssl.quorum.keyStore.location={store}", f"ssl.quorum.trustStore.location={store}"
    lines = with_sasl(tmp_path) if protection == "sasl" else (protection, *stores)

    async def story() -> None:
        async with port_of(tmp_path, "election", *lines) as (ensemble, port, waiting):
            waiting.within = 10_000
            strangers = [await call(ensemble, port) for _ in range(10)]
            for stranger in strangers[:7]:
                await stranger.end()
            assert len(waiting.waiting) == 3

    asyncio.run(story())


def test_a_member_gets_in_although_strangers_fill_the_port(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """And once it is in, it is no caller any more."""
    monkeypatch.setattr(network, "MOST_CALLERS", 3)

    async def story() -> None:
        async with port_of(tmp_path, "quorum") as (ensemble, port, _):
            for _ in range(5):
                await call(ensemble, port)
            ensemble.stop_at_end(asyncio.create_task((await ensemble.follow(1)).log()))
            strangers = [await call(ensemble, port) for _ in range(5)]
            await strangers[1].end()
            assert await ensemble.create("/still") == 0

    asyncio.run(story())


def test_a_flood_from_one_host_pushes_out_only_its_own_callers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(network, "MOST_CALLERS", 16)  # on macOS a process may open only 256 files

    async def story() -> None:
        waiting = Callers("quorum", 10_000, lambda called, address: asyncio.Future(), Complaints())
        sockets = [socket.socket() for _ in range(2 * network.MOST_CALLERS)]
        for number, each in enumerate(sockets):
            waiting.take(each, "10.0.0.9" if number else "10.0.0.1")
        assert list(waiting.waiting.values()) == ["10.0.0.1"] + ["10.0.0.9"] * (network.MOST_CALLERS - 1)
        await waiting.close()
        assert {each.fileno() for each in sockets} == {-1}

    asyncio.run(story())


@pytest.mark.parametrize("name", ["quorum", "observerMasterPort"])
def test_a_first_packet_must_be_small(tmp_path: Path, caplog: pytest.LogCaptureFixture, name: str) -> None:
    """Its list of identities has lengths of its own."""
    many_ids = struct.pack(">iqii", 11, 0, -1, 10) + (struct.pack(">i", 1000) + bytes(1000)) * 5
    refused = {"a packet of 500000 bytes; 4096 are allowed": struct.pack(">iqii", 11, 0, 500_000, 0)}
    refused["it announces an identity of 1000 bytes"] = many_ids

    async def story() -> None:
        async with port_of(tmp_path, name) as (ensemble, port, _):
            for reason, data in refused.items():
                line = await call(ensemble, port)
                line.say(data)
                await line.end()
                assert reason in caplog.text

    asyncio.run(story())


def test_a_leader_takes_only_so_many_learners_that_it_does_not_know(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(bus, "MOST_GUESTS", 2)

    async def story() -> None:
        async with port_of(tmp_path, "quorum") as (ensemble, port, _):
            for sid in (1, 100, 101, 101, 2):
                await ensemble.follow(sid)
            line = await call(ensemble, port)
            line.say(m.FOLLOWERINFO(Zxid(0, 0), 102, 0))
            await line.end()
            assert "it is not in the configuration, and 2 such servers are already connected" in caplog.text

    asyncio.run(story())


def test_a_follower_sends_away_a_server_that_takes_it_for_the_leader(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    """That server has counted an old vote. It would wait for initLimit, while there is a leader that it could join."""
    monkeypatch.setattr(bus, "LEAD_WITHIN", 0.01)

    async def story() -> None:
        async with port_of(tmp_path, "observerMasterPort") as (ensemble, _, _):
            ensemble.member.bus.learners.within = 10_000
            line = await ensemble.call()
            line.say(m.FOLLOWERINFO(Zxid(0, 0), 2, 0))
            await line.end()
            assert "quorum: closing a connection from 127.0.0.1: this server does not lead" in caplog.text

    asyncio.run(story())
