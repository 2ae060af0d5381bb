"""Partitions between five servers of ours, each in a network namespace of its own. All histories are linearizable.

`make test-ensemble` runs this in a new network namespace, which needs root. There a bridge connects the namespaces of
the servers. Everything disappears when the processes in it have ended.
"""

import logging
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from itertools import permutations
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from consensus_lab.check.linearizability import HistoryRuling, Recorder, judge
from consensus_lab.zookeeper.teaching.znode_model import Znodes
from tests.patience import PATIENCE, until
from tests.zookeeper.ensemble.servers import OURS, Ensemble

SERVERS = range(1, 6)
ADDRESS = "10.77.0.{sid}"
Pairs = set[tuple[int, int]]
WRITE_EVERY = 0.02  # seconds
PAUSE = 12.0  # seconds: longer than servers wait for each other


def between(*groups: set[int]) -> Pairs:
    """Every pair of servers, in both directions, that are in no common group."""
    return {pair for pair in permutations(SERVERS, 2) if not any(set(pair) <= group for group in groups)}


def partitions(leader: int) -> dict[str, Pairs]:
    """The connections that are cut: `(1, 2)` drops what server 1 sends to server 2.

    In each of them some server loses its leader.
    """
    one, two, three, four = (sid for sid in SERVERS if sid != leader)
    ring = [leader, one, two, three, four]
    return {
        "halves": between({leader, one}, {two, three, four}),
        "bridge": between({leader, one, two}, {two, three, four}),
        "majority ring": between(*({sid, ring[at - 1]} for at, sid in enumerate(ring))),
        "one way": {(leader, sid) for sid in SERVERS if sid != leader},
    }


class Network:
    """A namespace for each server. A sleeping process keeps it, because a server may be restarted."""

    def __init__(self) -> None:
        run("ip link set lo up")
        run("ip link add hub type bridge")
        run(f"ip address add {ADDRESS.format(sid=254)}/24 dev hub")
        run("ip link set hub up")
        self._keepers: dict[int, subprocess.Popen[bytes]] = {}
        own = Path("/proc/self/ns/net").readlink()
        for sid in SERVERS:
            keeper = self._keepers[sid] = subprocess.Popen(["unshare", "--net", "sleep", "infinity"])
            namespace = Path(f"/proc/{keeper.pid}/ns/net")
            until(lambda namespace=namespace: namespace.readlink() != own)
            run(f"ip link add server{sid} type veth peer name eth0 netns {keeper.pid}")
            run(f"ip link set server{sid} master hub up")
            self._run_at(sid, "ip link set lo up")
            self._run_at(sid, f"ip address add {ADDRESS.format(sid=sid)}/24 dev eth0")
            self._run_at(sid, "ip link set eth0 up")

    def inside(self, sid: int) -> list[str]:
        """The beginning of a command that runs in the namespace of a server."""
        return ["nsenter", f"--net=/proc/{self._keepers[sid].pid}/ns/net"]

    def _run_at(self, sid: int, command: str) -> None:
        subprocess.run([*self.inside(sid), *command.split()], check=True)

    @contextmanager
    def cut(self, pairs: Pairs) -> Iterator[None]:
        """Drop what is sent from the first to the second of each pair."""
        for sender, receiver in pairs:
            self._run_at(sender, f"ip route add blackhole {ADDRESS.format(sid=receiver)}")
        try:
            yield
        finally:
            for sender, receiver in pairs:
                self._run_at(sender, f"ip route delete blackhole {ADDRESS.format(sid=receiver)}")

    def close(self) -> None:
        for keeper in self._keepers.values():
            keeper.kill()
            keeper.wait()


def run(command: str) -> None:
    subprocess.run(command.split(), check=True)


class Writer(threading.Thread):
    """Sets one node again and again, at one server, and records every answer."""

    def __init__(self, host: str, path: str, recorder: Recorder, lock: threading.Lock) -> None:
        super().__init__(daemon=True)
        self.over = threading.Event()
        self._host, self._path, self._recorder, self._lock = host, path, recorder, lock

    def run(self) -> None:
        number = 0
        while not self.over.is_set():
            client = KazooClient(self._host, timeout=8.0)
            with suppress(KazooException, KazooTimeoutError, TimeoutError):
                client.start(timeout=5)
                while not self.over.wait(WRITE_EVERY):
                    number += 1
                    data = f"{self.name}-{number}"
                    with self._lock:
                        self._recorder.called(self.name, "set", self._path, data)
                    version = client.set_async(self._path, data.encode()).get(timeout=10).version
                    with self._lock:
                        self._recorder.returned(self.name, version)
            with suppress(KazooException, KazooTimeoutError):
                client.stop()
                client.close()


def play(servers: Ensemble, network: Network, name: str, pairs: Pairs) -> int:
    """Write at all servers during a partition and after it. Returns how many writes were answered."""
    path, lock, recorder = f"/{name.replace(' ', '-')}", threading.Lock(), Recorder(time.monotonic_ns)
    reader = KazooClient(servers.hosts, timeout=20.0)
    reader.start(PATIENCE)
    recorder.called("reader", "create", path, "")
    recorder.returned("reader", reader.create(path, b""))
    writers = [Writer(host, path, recorder, lock) for host in servers.hosts.split(",")]
    for writer in writers:
        writer.start()
    with network.cut(pairs):
        until(lambda: "" in map(servers.mode, SERVERS))  # it serves nobody
        time.sleep(PAUSE)
    servers.settle()
    time.sleep(1)  # the clients find their servers again
    for writer in writers:
        writer.over.set()
    for writer in writers:
        writer.join(PATIENCE)
    reader.retry(reader.sync, path)
    recorder.called("reader", "get", path)
    data, stat = reader.retry(reader.get, path)
    recorder.returned("reader", (data.decode(), stat.version))
    reader.stop()
    reader.close()
    answered = [operation for operation in recorder.history if operation.answer is not None]
    verdict = judge(recorder.history, Znodes())
    assert verdict.ruling is HistoryRuling.LINEARIZABLE, f"{name}: {verdict}"
    return len(answered)


def main() -> None:
    logging.getLogger("kazoo").addHandler(logging.NullHandler())
    network = Network()
    try:
        with tempfile.TemporaryDirectory(prefix="partitions-") as folder:
            servers = Ensemble(Path(folder), 5 * OURS, host=ADDRESS, client_host=ADDRESS, inside=network.inside)
            try:
                for name in partitions(1):
                    leader = next(sid for sid, mode in servers.settle().items() if mode == "leader")
                    answered = play(servers, network, name, partitions(leader)[name])
                    print(f"{name}: {answered:,} writes answered, their history is linearizable", flush=True)
            finally:
                servers.stop()
    finally:
        network.close()


if __name__ == "__main__":
    main()
