"""An ensemble recovers by itself on each of the three logs, loses no acknowledged write, and grows only with its data.

Server 3 is the one that falls behind. It reaches the others through `Valves`, which stop its transfer halfway.
"""

import os
import random
import re
import shutil
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NodeExistsError
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.interfaces import IAsyncResult

from consensus_lab.net.ports import HOST
from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble
from consensus_lab.zookeeper.serve.on_log.ensemble import LogEnsemble
from consensus_lab.zookeeper.teaching.exercises.servers.ensemble_clients import session
from tests.patience import PATIENCE, until
from tests.ports import first_of_free_ports
from tests.zookeeper.ensemble.valves import Valves
from tests.zookeeper.serve.wire import four_letters

pytestmark = pytest.mark.long

MB = 1_000_000
NODE_SIZE = 200_000
ALL = (1, 2, 3)
BEHIND = 3
STUDENTS_LOG = f"{Path(__file__).parents[3] / 'lessons/21_log/solution.py'}:Server"

DISK_FACTOR = 4
"""Multi-Paxos writes each command as a vote and as a decision, both in base64, and may have a snapshot besides."""
MEMORY_FACTOR = 12
"""At its peak a server has the tree, the log and two snapshots, and is encoding one of them for its journal."""
SPARE_DISK = 5 * MB  # for writes that a client has repeated, and for proposals that a new leader has repeated
SPARE_MEMORY = 50 * MB


def value_of(number: int) -> bytes:
    return random.Random(number).randbytes(NODE_SIZE)


class Servers:
    """Three real servers on one log, and the writes that they have acknowledged."""

    def __init__(self, log: str, folder: Path) -> None:
        port = first_of_free_ports(3)
        if log == "zab":
            self.ensemble = LocalEnsemble(folder, 3, port=port, records=False)
        else:
            self.ensemble = LogEnsemble(folder, 3, port=port, options=[log], records=False)
        self.ensemble.prepare()
        self.by_number = self.ensemble.servers
        self.valves = self._put_valves_before(BEHIND)
        self.attempted = 0  # the number of nodes that a client has tried to create
        self.acknowledged: list[int] = []
        self.idle_memory = 0

    def _put_valves_before(self, sid: int) -> Valves:
        config = self.by_number[sid].folder / "zoo.cfg"
        text = config.read_text("utf-8")
        lines = re.findall(rf"server\.(\d)={HOST}:(\d+):", text)
        quorum_ports = {int(other): int(port) for other, port in lines if int(other) != sid}
        valves = Valves(quorum_ports)
        for other, port in quorum_ports.items():
            text = text.replace(f"={HOST}:{port}:", f"={HOST}:{valves.ports[other]}:")
        config.write_text(text, "utf-8")
        return valves

    def role_of(self, sid: int) -> str:
        server = self.by_number[sid]
        assert not server.has_failed, server.last_line()
        try:
            answer = four_letters(server.port, "srvr")
        except OSError:  # it has not opened its port yet
            return ""
        return "".join(re.findall(r"Mode: (\w+)", answer))

    def await_service(self, *sids: int) -> int:
        """Wait until one of these servers leads and the others follow. Return the leader."""
        roles: dict[int, str] = {}

        def all_serve() -> bool:
            roles.update({sid: self.role_of(sid) for sid in sids})
            return sorted(roles.values()) == ["follower"] * (len(sids) - 1) + ["leader"]

        until(all_serve)
        return next(sid for sid, role in roles.items() if role == "leader")

    @contextmanager
    def client(self, *sids: int) -> Iterator[KazooClient]:
        hosts = ",".join(f"{HOST}:{self.by_number[sid].port}" for sid in sids)
        with session(hosts, in_order=False) as (client, _):
            yield client

    def write(self, client: KazooClient, size: int) -> None:
        """Create nodes with this many bytes in all. Each write is repeated until it is acknowledged."""
        for _ in range(size // NODE_SIZE):
            number = self.attempted
            self.attempted += 1
            until(lambda number=number: creates(client, number))
            self.acknowledged.append(number)

    def disk_of(self, sid: int) -> int:
        """The bytes of a server's journal, or of its log files and its largest snapshot.

        With ZAB, earlier snapshots stay until they are purged, and the room that a log file reserves takes no blocks.
        """
        logs = []
        others = []
        for file in (self.by_number[sid].folder / "data").rglob("*"):
            sizes = logs if file.name.startswith("log.") else others
            with suppress(FileNotFoundError):  # a temporary file
                sizes.append(512 * file.stat().st_blocks)
        return sum(logs) + max(others)

    def peak_memory_of(self, sid: int) -> int:
        status = Path(f"/proc/{self.by_number[sid].process.pid}/status").read_text("utf-8")
        return 1024 * int(re.findall(r"VmHWM:\s+(\d+) kB", status)[0])

    def assert_all_have_every_write(self) -> None:
        """All servers serve again, and each has every acknowledged write."""
        self.await_service(*ALL)
        for sid in ALL:
            with self.client(sid) as client:
                self.write(client, NODE_SIZE)
                for number in self.acknowledged:
                    value, _ = client.retry(client.get, f"/{number}")
                    is_intact = value == value_of(number)
                    assert is_intact, f"node {number} at server {sid}"

    def assert_recovered(self) -> None:
        """Nothing is lost, and no server has outgrown the data."""
        self.assert_all_have_every_write()
        data = self.attempted * NODE_SIZE
        disk = max(map(self.disk_of, ALL))
        memory = max(map(self.peak_memory_of, ALL)) - self.idle_memory
        print(f"data {data / MB:.0f} MB, on disk {disk / MB:.0f} MB, peak memory +{memory / MB:.0f} MB")
        assert disk < DISK_FACTOR * data + SPARE_DISK
        assert memory < MEMORY_FACTOR * data + SPARE_MEMORY


def creates(client: KazooClient, number: int) -> bool:
    """Try to create a node. Return whether it is known to exist."""
    try:
        client.create_async(f"/{number}", value_of(number)).get(timeout=PATIENCE)
    except NodeExistsError:  # an earlier attempt has succeeded, although its answer was lost
        return True
    except KazooException, KazooTimeoutError:
        return False
    return True


@pytest.fixture(params=["zab", "multi-paxos", "raft"])
def servers(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Servers]:
    made = Servers(request.param, tmp_path)
    try:
        made.ensemble.start()
        made.await_service(*ALL)
        made.idle_memory = max(map(made.peak_memory_of, ALL))
        yield made
    finally:
        made.ensemble.kill()
        made.valves.end()
        made.ensemble.layout.close()
        for server in made.by_number.values():
            shutil.rmtree(server.folder / "data")  # hundreds of megabytes; the servers' logs stay


def fall_behind(servers: Servers, size: int) -> None:
    servers.by_number[BEHIND].kill()
    servers.await_service(1, 2)
    with servers.client(1, 2) as client:
        servers.write(client, size)


def stop_halfway(servers: Servers, size: int) -> int:
    """Let a server miss this many bytes, and then receive half as many. Return the server that was sending them."""
    fall_behind(servers, size)
    servers.valves.close_after(size // 2)
    servers.by_number[BEHIND].start()
    until(lambda: servers.valves.are_closed)
    ((sender, _),) = servers.valves.passed.most_common(1)
    assert servers.role_of(BEHIND) not in ("leader", "follower")
    with servers.client(1, 2) as client:  # the others go on serving meanwhile
        servers.write(client, NODE_SIZE)
    return sender


@pytest.mark.soak_only(ci_runs="test_the_receiver_dies_in_the_middle_of_the_transfer", cases=["zab"])
def test_a_server_catches_up_on_more_than_a_frame_can_hold(servers: Servers, amount: Callable[..., int]) -> None:
    fall_behind(servers, amount(24, soak=100) * MB)
    servers.by_number[BEHIND].start()
    servers.assert_recovered()


@pytest.mark.soak_only(ci_runs="test_the_receiver_dies_in_the_middle_of_the_transfer")
@pytest.mark.parametrize("servers", [STUDENTS_LOG], indirect=True, ids=["project 21"])
def test_a_students_log_may_send_a_large_snapshot_as_one_message(servers: Servers, amount: Callable[..., int]) -> None:
    fall_behind(servers, amount(24, soak=100) * MB)
    servers.by_number[BEHIND].start()
    servers.assert_all_have_every_write()
    logs = {sid: server.log.read_text("utf-8") for sid, server in servers.by_number.items()}
    assert "snapshot: installed" in logs[BEHIND]
    # A server takes a snapshot whenever its tree has doubled, so the last one has about half of the data or more.
    sizes = re.findall(r"snapshot: (\d+) bytes", logs[1] + logs[2])
    assert max(map(int, sizes)) > 9 * MB


@pytest.mark.soak_only(ci_runs="test_the_receiver_dies_in_the_middle_of_the_transfer", cases=["raft"])
def test_the_leader_dies_in_the_middle_of_the_transfer(servers: Servers, amount: Callable[..., int]) -> None:
    sender = stop_halfway(servers, amount(10, soak=100) * MB)
    servers.by_number[sender].kill()
    servers.valves.open()
    survivors = [sid for sid in ALL if sid != sender]
    servers.await_service(*survivors)  # there is no quorum without the server that was behind
    with servers.client(*survivors) as client:
        servers.write(client, NODE_SIZE)
    servers.by_number[sender].start()
    servers.assert_recovered()


@pytest.mark.soak(in_ci=["zab"], covering="an interrupted synchronization of ZooKeeper's own server")
def test_the_receiver_dies_in_the_middle_of_the_transfer(servers: Servers, amount: Callable[..., int]) -> None:
    stop_halfway(servers, amount(10, soak=100) * MB)
    servers.by_number[BEHIND].kill()
    servers.valves.open()
    servers.by_number[BEHIND].start()
    servers.assert_recovered()


@pytest.mark.soak_only(ci_runs="test_the_receiver_dies_in_the_middle_of_the_transfer", cases=["multi-paxos"])
def test_the_majority_is_away_while_a_client_keeps_writing(servers: Servers, amount: Callable[..., int]) -> None:
    """One follower is dead, and the other is frozen with its connections open. Each attempt to write takes a second."""
    attempts = amount(4, soak=60)
    leader = servers.await_service(*ALL)
    dead, frozen = (servers.by_number[sid] for sid in ALL if sid != leader)
    with servers.client(leader) as client:
        dead.kill()
        servers.write(client, 5 * NODE_SIZE)
        frozen.process.send_signal(signal.SIGSTOP)
        try:
            os.waitpid(frozen.process.pid, os.WUNTRACED)  # returns when the process has stopped
            disk_before = servers.disk_of(leader)
            memory_before = servers.peak_memory_of(leader)
            for number in range(servers.attempted, servers.attempted + attempts):
                assert not is_answered_within_a_second(client, number)
            servers.attempted += attempts
            offered = attempts * NODE_SIZE
            disk = servers.disk_of(leader) - disk_before
            memory = servers.peak_memory_of(leader) - memory_before
            print(f"offered {offered / MB:.1f} MB, on disk +{disk / MB:.1f} MB, peak memory +{memory / MB:.1f} MB")
            assert disk < 2 * offered
            assert memory < MEMORY_FACTOR * offered
        finally:
            frozen.process.send_signal(signal.SIGCONT)
        dead.start()
    servers.assert_recovered()


def is_answered_within_a_second(client: KazooClient, number: int) -> bool:
    """Try to create a node. The client waits for the whole second even if its connection is lost."""
    is_acknowledged = threading.Event()

    def note(result: IAsyncResult) -> None:
        if result.successful():
            is_acknowledged.set()

    client.create_async(f"/{number}", value_of(number)).rawlink(note)
    return is_acknowledged.wait(1)
