"""Real servers on a log keep their journals short, and a snapshot brings back a server that has missed much."""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from consensus_lab.zookeeper.serve.on_log.ensemble import JOURNAL, SNAPSHOTS, LogEnsemble, LogProcess
from consensus_lab.zookeeper.teaching.exercises.servers.ensemble_clients import session
from tests.patience import until
from tests.ports import first_of_free_ports

LIMIT = 32 * 1024  # bytes of entries between two snapshots
WRITES = 100
VALUE_SIZE = 4000


class SmallLimit(LogEnsemble):
    settings = tuple(f"snapSizeLimitInKb={LIMIT >> 10}" if line == SNAPSHOTS else line for line in LogEnsemble.settings)


@contextmanager
def servers_on(log: str, folder: Path) -> Iterator[list[LogProcess]]:
    ensemble = SmallLimit(folder, 3, 0, first_of_free_ports(3), [log])
    ensemble.prepare()
    try:
        for server in ensemble.members:
            server.start()
        yield ensemble.members
    finally:
        for server in ensemble.members:
            server.kill()


@contextmanager
def client_of(*servers: LogProcess) -> Iterator[KazooClient]:
    until(lambda: all(asyncio.run(server.look()) in ("leader", "follower") for server in servers))
    with session(",".join(f"127.0.0.1:{server.port}" for server in servers)) as (client, _):
        yield client


def answer_to(request: Callable[..., Any], *arguments: Any) -> Any:
    """Repeat an asynchronous request until it is answered. A change of leaders may lose it."""
    answers = []

    def is_answered() -> bool:
        try:
            answers.append(request(*arguments).get(timeout=10))
        except KazooException, KazooTimeoutError:
            return False
        return True

    until(is_answered)
    return answers[0]


def value_at(server: LogProcess) -> bytes:
    with client_of(server) as reader:
        value, _ = answer_to(reader.get_async, "/")
    return value


@pytest.mark.soak(in_ci=["raft"], covering="the log that also survives a lost disk")
@pytest.mark.parametrize("log", ["multi-paxos", "raft"])
def test_the_journals_stay_short_and_every_server_comes_back(log: str, tmp_path: Path) -> None:
    last_value = bytes([WRITES - 1]) * VALUE_SIZE
    with servers_on(log, tmp_path) as servers:
        first, second, third = servers
        journals = [server.folder / "data" / JOURNAL for server in servers]
        with client_of(third) as stranded:
            answer_to(stranded.exists_async, "/")
            third.cut()
            stranded.set_async("/zookeeper", b"in flight when the snapshot comes")
            with client_of(first, second) as writer:
                for number in range(WRITES):
                    answer_to(writer.set_async, "/", bytes([number]) * VALUE_SIZE)
            third.cut(is_cut=False)
            assert value_at(third) == last_value
        assert "snapshot: installed" in (third.folder / "log.txt").read_text("utf-8")
        # Without snapshots a journal would have more than all the values. Multi-Paxos writes each of them twice.
        until(lambda: max(journal.stat().st_size for journal in journals) < WRITES * VALUE_SIZE / 2)

        for server in servers:
            server.kill()
        if log == "raft":
            journals[0].unlink()  # only Raft guards against a lost disk
        for server in servers:
            server.start()
        assert [value_at(server) for server in (first, third)] == [last_value] * 2
    has_asked = "its disk is empty" in (first.folder / "log.txt").read_text("utf-8")
    assert has_asked is (log == "raft")
