"""Real servers that take orders, and kazoo's clients for them."""

import threading
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from pathlib import Path

from kazoo.client import KazooClient

from consensus_lab.zookeeper.serve.faults.control import Control, FaultError
from consensus_lab.zookeeper.serve.layout import Layout
from consensus_lab.zookeeper.serve.local_ensemble import ServerProcess
from tests.patience import PATIENCE

SETTINGS = """
tickTime=100
initLimit=6000
syncLimit=6000
maxSessionTimeout=600000
forceSync=no
extendedTypesEnabled=true
"""
"""No timeout between servers is over while a test runs: what happens, a fault has done."""
TIMEOUT = 300  # seconds, of a session
AT_ONCE = {"max_tries": -1, "delay": 0.01, "backoff": 1, "max_jitter": 0}


@contextmanager
def controlled(folder: Path, size: int) -> Iterator[Control]:
    layout = Layout(folder, size)
    layout.choose_members()
    layout.create(SETTINGS.split())
    children = {sid: ServerProcess(sid, port, layout.home_of(sid), ()) for sid, port in layout.client_ports.items()}
    control = Control(children, folder)
    try:
        for child in children.values():
            child.start()
        control.settle()
        yield control
    finally:
        for child in children.values():
            child.kill()
        layout.close()


@contextmanager
def cleared(control: Control) -> Iterator[Control]:
    """Leave no fault and no session to the next test."""
    yield control
    control.clear()
    control.settle()
    for session in control.sessions():
        with suppress(FaultError):  # its client's close was under way
            control.expire_session(session.id)


class Client(KazooClient):
    """`heard` are the states that it has gone through since it was connected."""

    def listen(self) -> None:
        self.heard: list[str] = []
        self._news = threading.Condition()
        self.add_listener(self._hear)

    def _hear(self, state: str) -> None:
        with self._news:
            self.heard.append(state)
            self._news.notify_all()

    def hears(self, *states: str) -> None:
        """Wait for these states, which must be the first ones."""
        with self._news:
            self._news.wait_for(lambda: len(self.heard) >= len(states), PATIENCE)
        assert self.heard[: len(states)] == [*states]


def client(control: Control, *servers: int) -> AbstractContextManager[Client]:
    """A client of these servers, or of all."""
    hosts = [f"127.0.0.1:{state.port}" for sid, state in control.states().items() if sid in servers or not servers]
    return started(hosts, TIMEOUT)


@contextmanager
def started(hosts: list[str], timeout: float) -> Iterator[Client]:
    zk = Client(",".join(hosts), timeout=timeout, connection_retry=AT_ONCE)
    try:
        zk.start(PATIENCE)
        zk.listen()
        yield zk
    finally:
        zk.stop()
        zk.close()
