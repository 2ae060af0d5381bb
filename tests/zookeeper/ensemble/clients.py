"""Clients of an ensemble, which are closed whatever happens."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from kazoo.client import KazooClient

from tests.conftest import missing, needs
from tests.patience import PATIENCE
from tests.zookeeper.ensemble.servers import APACHE
from tests.zookeeper.serve.apache import JAR


@contextmanager
def client(hosts: str | int, **options: Any) -> Iterator[KazooClient]:
    """A client that has a session: with any of these servers, or with the one at this port."""
    made = KazooClient(hosts if isinstance(hosts, str) else f"127.0.0.1:{hosts}", **options)
    try:
        made.start(PATIENCE)
        yield made
    finally:
        made.stop()
        made.close()


def need(kinds: str) -> None:
    """Skip where a server of this mix is not installed."""
    if APACHE in kinds.lower():
        needs("java")
        if not JAR.exists():
            missing("needs Apache ZooKeeper: apt install zookeeper")
