"""Faults that are typed into `consensus-lab zk ensemble`, on real processes."""

import re
import socket
import time
from contextlib import AbstractContextManager
from pathlib import Path

import pytest
from click.testing import CliRunner
from kazoo.exceptions import ConnectionLoss

from consensus_lab.cli import main
from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.zookeeper.teaching.recordings.following import Following
from consensus_lab.zookeeper.wire.framing import framed
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.records import ConnectRequest
from tests.patience import PATIENCE, until
from tests.ports import first_of_free_ports
from tests.site.chapters.printed_examples import both
from tests.zookeeper.serve.ensemble.test_local_ensemble import Typed, ensemble
from tests.zookeeper.serve.faults.controlled import Client, started

ALL_SERVE = r"^(server \d: (leader|follower)(; |$)){3}$"
BACK, ANEW = ("SUSPENDED", "CONNECTED"), ("SUSPENDED", "LOST", "CONNECTED")


def await_caption(followed: Following, caption: str) -> None:
    def is_shown() -> bool:
        time.sleep(0.05)  # asking takes no time here
        followed.news()
        return any(caption in told for told in followed.captions.values())

    until(is_shown)


class Person:
    """Types into an ensemble, and remembers what."""

    def __init__(self, typed: Typed) -> None:
        self.typed, self.lines = typed, set[str]()
        self.hosts = typed.until(r"connect to +(\S+)")[1].split(",")
        typed.until(ALL_SERVE)

    def answer(self, line: str, pattern: str) -> re.Match[str]:
        self.lines.add(line)
        self.typed.type(line)
        return self.typed.until(pattern)

    def client(self, *servers: int) -> AbstractContextManager[Client]:
        """It gets the longest session, 40 s."""
        return started([self.hosts[sid - 1] for sid in servers], PATIENCE)


def faults_of_clients(person: Person) -> None:
    with person.client(1) as zk:
        zk.create("/master", ephemeral=True)
        zk.create("/visits")
        id = person.answer("sessions", r"^(0x\w+)  at server 1, timeout 40 s, owns /master$")[1]
        person.answer("drop", "closed 1 connection")
        zk.hears(*BACK)
        person.answer("lose set /visits", "the next set on /visits")
        with pytest.raises(ConnectionLoss):
            zk.set("/visits", b"1")
        person.typed.until(f"lost the answer to `set /visits` of session {id}")
        zk.hears(*BACK, *BACK)
        assert zk.get("/visits")[0] == b"1"
        person.answer("expire /master", f"session {id} has expired; deleted: /master")
        zk.hears(*BACK, *BACK, *ANEW)
        zk.create("/master", ephemeral=True)
        person.answer("cut clients", "all clients are disconnected")
        person.answer("advance 60", "time has moved on by 60 s; expired: 0x")
        person.answer("heal", "all clients can connect again")
        zk.hears(*BACK, *BACK, *ANEW, *ANEW)
        assert zk.exists("/master") is None
    with socket.create_connection(("127.0.0.1", int(person.hosts[0].split(":")[1]))) as from_before:
        from_before.sendall(framed(encode(ConnectRequest(0, 1 << 40, 4000, 7, bytes(16), False))))
        person.typed.until(r"a client is turned away.*session 0x7.*earlier ensemble")


def faults_of_servers(person: Person) -> None:
    with person.client(2) as zk:
        person.answer("pause 2", "server 2: paused")
        asked = zk.exists_async("/visits")
        person.answer("status", "server 2: paused")
        assert not asked.ready() or asked.exception
        person.answer("resume 2", "server 2 resumes")
        assert zk.retry(zk.exists, "/visits")
    person.answer("status", ALL_SERVE)
    with person.client(1) as zk:
        person.answer("partition 1", r"the network is split: 1 \| 2 3")
        person.answer("advance 10", "time has moved on by 10 s")
        zk.hears("SUSPENDED")
        person.answer("heal", "all servers reach each other again")
        assert zk.retry(zk.exists, "/visits")
    person.answer("status", ALL_SERVE)
    with person.client(1, 2, 3) as zk:
        before = zk.exists("/visits").mzxid
        old = person.answer("kill leader", r"server (\d): down")[1]
        assert zk.retry(zk.set, "/visits", b"2").mzxid >> 32 > before >> 32, "a new epoch"
    person.typed.type(f"start {old}")
    with person.client(1) as zk:
        person.answer("restart 1", "server 1: ")
        zk.hears(*BACK)
        assert zk.retry(zk.get, "/visits")[0] == b"2"


@pytest.mark.long
def test_each_word_of_the_pages_table_reaches_a_client_and_the_board_and_the_trace_follow(tmp_path: Path) -> None:
    trace, data = tmp_path / "class.trace", tmp_path / "data"
    with ensemble("--trace", str(trace), "--data", str(data)) as typed:
        person = Person(typed)
        faults_of_clients(person)
        faults_of_servers(person)
        await_caption(Following(data), "The network heals.")
        person.answer("quit", "open it with")
        typed.process.wait(PATIENCE)
    replayed = replay(*load_trace(trace))
    assert replayed.diverged is None
    assert not list(replayed.violations())
    assert "The network is split: n1 | " in trace.read_text()
    section = both("ensemble")[0].split("## Inject faults from the prompt")[1].split("\n## ")[0]
    cells = re.findall(r"^\| (`.*?) \|", section, re.M)
    assert len(cells) > 5
    assert set(re.findall(r"`(.*?)`", " ".join(cells))) <= person.lines


@pytest.mark.long
def test_without_a_recording_and_after_kill_9_nothing_is_left_not_even_a_paused_server() -> None:
    port = first_of_free_ports(2)
    typed = Typed("--port", str(port), "--size", "2", "--no-record")
    with typed.process:
        try:
            folder = Path(typed.until(r"logs +(\S+)/server\*")[1])
            typed.until(r"server \d: leader")
            assert not list(folder.glob("server*/heard.jsonl"))
            typed.type("pause 1")
            typed.until("server 1: paused")
        finally:
            typed.limit.cancel()
            typed.process.kill()
    until(lambda: not (folder.exists() or listens(port) or listens(port + 1)))


def listens(port: int) -> bool:
    with socket.socket() as asking:
        return asking.connect_ex(("127.0.0.1", port)) == 0


def test_a_trace_needs_the_recording(tmp_path: Path) -> None:
    result = CliRunner().invoke(main, ["zk", "ensemble", "--no-record", "--trace", str(tmp_path / "a.trace")])
    assert (result.exit_code, "leave out --no-record or --trace" in result.output) == (2, True)
