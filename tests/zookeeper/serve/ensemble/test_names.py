"""Host names of members: looked up for every call, never on the event loop, and confirmed for certificates."""

import asyncio
import socket
import threading
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.zookeeper.quorum.messages import PeerError
from consensus_lab.zookeeper.serve.ensemble import election_port, network, role_log
from consensus_lab.zookeeper.serve.ensemble.links import examine
from consensus_lab.zookeeper.serve.ensemble.network import (
    Resolver,
    Unreachable,
    first_to_answer,
    is_address,
    plain_address,
)
from tests.patience import PATIENCE
from tests.ports import free_ports
from tests.zookeeper.serve.ensemble.scripted import LOOPBACK, playing
from tests.zookeeper.serve.ensemble.test_election_port import calls_at, greet, until


@dataclass
class Dns:
    """Stands for the system's resolver. It answers only while `works` is set."""

    addresses: dict[str, str] = field(default_factory=dict)
    names: dict[str, str] = field(default_factory=dict)
    asked: list[str] = field(default_factory=list)
    works: threading.Event = field(default_factory=threading.Event)

    def getaddrinfo(self, host: str, port: int | None, *rest: Any, **more: Any) -> list[Any]:
        if not is_address(host):
            self.asked.append(host)
            self.works.wait(PATIENCE)
            if host not in self.addresses:
                raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", (self.addresses.get(host, host), port))]

    def getnameinfo(self, place: tuple[str, int], flags: int) -> tuple[str, str]:
        if place[0] not in self.names:
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        return self.names[place[0]], "0"


@pytest.fixture
def dns(monkeypatch: pytest.MonkeyPatch) -> Dns:
    made = Dns()
    made.works.set()
    monkeypatch.setattr(socket, "getaddrinfo", made.getaddrinfo)
    monkeypatch.setattr(socket, "getnameinfo", made.getnameinfo)
    return made


def test_a_member_is_found_once_its_name_leads_to_it(
    tmp_path: Path, dns: Dns, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(role_log, "CALL_EVERY", 0.005)

    async def story() -> None:
        (port,) = free_ports(1)
        async with playing(tmp_path, 3, f"server.1=zk1.test:1:{port}", "cnxTimeout=100") as ensemble:
            calls = await calls_at(ensemble, port)
            lacks = f"election: cannot reach server 1 at zk1.test:{port}"
            await until(lambda: f"{lacks}: the name cannot be resolved: Name or service not known" in caplog.messages)
            dns.addresses["zk1.test"] = "127.0.0.2"
            await until(lambda: f"{lacks} (127.0.0.2): " in caplog.text)
            dns.addresses["zk1.test"] = LOOPBACK
            await calls.get()

    asyncio.run(story())


def test_a_slow_resolver_is_asked_once_and_its_late_answer_is_used(dns: Dns, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(network, "ANSWER_WITHIN", 0.001)
    dns.addresses["zk1.test"] = LOOPBACK
    dns.works.clear()

    async def story() -> None:
        asker = Resolver()
        for _ in range(10):
            with pytest.raises(Unreachable, match=":1: the name cannot be resolved: the resolver does not"):
                await first_to_answer([("zk1.test", 1)], asker, PATIENCE)
        await asyncio.to_thread(dns.works.set)  # the loop's own threads are free
        await asyncio.wait(asker._asked.values())
        assert await asker.addresses("zk1.test") == [LOOPBACK]
        assert dns.asked == ["zk1.test"]

    asyncio.run(story())


def test_answers_that_nobody_waits_for_leave_room_for_new_questions(
    tmp_path: Path, dns: Dns, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Guest 0 has lost its place to guest 9 while its name was looked up."""
    monkeypatch.setattr(network, "MOST_QUESTIONS", 1)
    monkeypatch.setattr(election_port, "MOST_GUESTS", 1)
    dns.addresses["zk1.test"] = LOOPBACK
    dns.works.clear()

    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            port = ensemble.member.bus._election
            asker = port._links._resolver
            await greet(ensemble, 0, host="guest.test")
            await until(lambda: dns.asked)
            await greet(ensemble, 9)
            await until(lambda: 9 in port._guests)
            with pytest.raises(OSError, match="has not answered 1 earlier questions"):
                await asker.addresses("zk1.test")
            dns.works.set()
            await asyncio.wait(asker._asked.values())
            assert await asker.addresses("zk1.test") == [LOOPBACK]

    asyncio.run(story())


def test_a_name_that_cannot_be_one_is_only_a_reason() -> None:
    """Python refuses it before it asks anybody, and not with an OSError."""
    with pytest.raises(Unreachable, match="it is not a valid host name"):
        asyncio.run(first_to_answer([("a" * 100, 1)], Resolver(), PATIENCE))


OF_ZK1 = {"subjectAltName": (("DNS", "zk1.test"), ("IP Address", "10.0.0.7"))}


@pytest.mark.parametrize(
    ("address", "host", "refusal"),
    [
        ("10.0.0.1", "10.0.0.1", ""),
        ("10.0.0.7", "10.0.0.7", ""),
        (plain_address("::ffff:10.0.0.7"), "zk2.test", ""),
        ("10.0.0.9", "zk1.test", ""),
        ("10.0.0.9", "10.0.0.9", "not for 10.0.0.9, whose name zk1.test does not lead back to it; check=false"),
        ("10.0.0.2", "10.0.0.2", "is for 'zk1.test', '10.0.0.7', and not for 10.0.0.2, whose name is zk2.test"),
        ("10.0.0.3", "10.0.0.3", "whose name cannot be confirmed"),
        ("10.0.0.1", "zk2.test", "not for zk2.test; check=false"),
    ],
)
def test_a_reverse_name_counts_if_it_leads_back_and_no_other_was_called(
    dns: Dns, address: str, host: str, refusal: str
) -> None:
    """The owner of 10.0.0.9 has given it the name of a member."""
    dns.addresses = {"zk1.test": "10.0.0.1"}
    dns.names = {"10.0.0.1": "zk1.test", "10.0.0.2": "zk2.test", "10.0.0.9": "zk1.test"}
    check = examine(OF_ZK1, address, host, Resolver(), "check")
    if refusal:
        with pytest.raises(PeerError, match=refusal):
            asyncio.run(check)
    else:
        assert asyncio.run(check) is None
