"""Faults in turn under writers: nothing that was acknowledged is lost, and in the end all trees are equal."""

import threading
from contextlib import suppress

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from tests.patience import PATIENCE
from tests.zookeeper.ensemble.servers import Ensemble

FAULTS = ("kill", "kill", "restart", "pause")
AT_ONCE = 20  # writes
EVERY = 0.1  # seconds: the servers, not their writers, keep the processor, and the tree of 200 rounds fits into memory
READINGS = 5


class Writer(threading.Thread):
    """Makes nodes until it is told to end, and remembers which ones it was told are made."""

    def __init__(self, hosts: str, name: str) -> None:
        super().__init__(name=name, daemon=True)
        self.acknowledged: dict[str, bytes] = {}
        self.over = threading.Event()
        self._hosts = hosts

    def run(self) -> None:
        number = 0
        while not self.over.is_set():
            client = KazooClient(self._hosts, timeout=8.0)
            with suppress(KazooException, KazooTimeoutError, TimeoutError):
                client.start(timeout=20)
                while not self.over.wait(EVERY):
                    number += AT_ONCE
                    paths = [f"/{self.name}-{each}" for each in range(number, number + AT_ONCE)]
                    made = [(path, client.create_async(path, path.encode())) for path in paths]
                    for path, result in made:
                        result.get(timeout=20)
                        self.acknowledged[path] = path.encode()
            with suppress(KazooException, KazooTimeoutError):
                client.stop()
                client.close()


def tree_of(port: int) -> dict[str, tuple[bytes, object]]:
    """Every node below the root, as one server tells it after a sync."""
    client = KazooClient(f"127.0.0.1:{port}", timeout=20.0)
    client.start(timeout=PATIENCE)
    try:
        client.sync("/")
        names = [name for name in client.get_children("/") if name != "zookeeper"]
        asked = [(f"/{name}", client.get_async(f"/{name}")) for name in names]
        return {path: result.get(timeout=PATIENCE) for path, result in asked}
    finally:
        client.stop()
        client.close()


def differences(trees: list[dict[str, tuple[bytes, object]]]) -> list[tuple[str, list[object]]]:
    """The nodes that are not alike at all servers, each with what every server says of it."""
    paths = sorted(set().union(*trees))
    told = [(path, [tree.get(path) for tree in trees]) for path in paths]
    return [(path, said) for path, said in told if any(each != said[0] for each in said)]


def common_tree(ensemble: Ensemble) -> dict[str, tuple[bytes, object]]:
    """The tree that all servers have.

    They are asked one after the other, and a write whose client has gone may still be under way. So they are asked
    again if they differ: a server that has lost a write, or kept one that the others discarded, differs each time.
    """
    for _ in range(READINGS):
        trees = [tree_of(port) for port in ensemble.clients.values()]
        differing = differences(trees)
        if not differing:
            return trees[0]
    raise AssertionError(f"{len(differing)} nodes differ, such as {differing[0]}")


def play(ensemble: Ensemble, rounds: int) -> int:
    """So many faults, each on the next server. Returns how many writes were acknowledged."""
    writers = [Writer(ensemble.hosts, f"w{number}") for number in range(2)]
    for writer in writers:
        writer.start()
    for turn in range(rounds):
        before = sum(len(writer.acknowledged) for writer in writers)
        sid = turn % len(ensemble.clients) + 1
        getattr(ensemble, FAULTS[turn % len(FAULTS)])(sid)
        ensemble.settle()
        while sum(len(writer.acknowledged) for writer in writers) == before:
            threading.Event().wait(0.1)
    for writer in writers:
        writer.over.set()
    for writer in writers:
        writer.join(PATIENCE)
    tree = common_tree(ensemble)
    acknowledged = {path: data for writer in writers for path, data in writer.acknowledged.items()}
    lost = [path for path, data in acknowledged.items() if tree.get(path, (None,))[0] != data]
    assert not lost, f"{len(lost)} of {len(acknowledged)} acknowledged writes are lost, such as {lost[0]}"
    return len(acknowledged)
