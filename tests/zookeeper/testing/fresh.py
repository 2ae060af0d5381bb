"""What the tests of the fixtures share: clients that are stopped at the end, a mess, and the look of a new server."""

import time
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from kazoo.client import KazooClient
from kazoo.retry import KazooRetry
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

from consensus_lab.zookeeper.testing import FaultError
from tests.patience import PATIENCE

DAY = 24 * 3600


@contextmanager
def kazoo(hosts: str) -> Iterator[KazooClient]:
    """A client that never gives up, and whose session no busy machine ends."""
    eager = KazooRetry(max_tries=-1, delay=0.01, max_delay=0.05)
    client = KazooClient(hosts, timeout=PATIENCE, connection_retry=eager, command_retry=eager.copy())
    try:
        client.start(PATIENCE)
        yield client
    finally:
        client.stop()
        client.close()


def make_a_mess(zookeeper, client: KazooClient) -> None:
    """Leave all that deleting the nodes would not undo."""
    client.create("/locked/inside", makepath=True)
    client.create("/mine", ephemeral=True)
    client.create("/number-", sequence=True)
    client.create("/zookeeper/quota/locked/zookeeper_limits", b"count=1,bytes=-1", makepath=True)
    client.set("/", b"written")
    for path in ("/locked", "/"):
        client.set_acls(path, [make_acl("world", "anyone", read=True)])
    zookeeper.advance_time(365 * DAY)
    zookeeper.lose_next_answer()
    zookeeper.cut_off()


def reset_the_mess(zookeeper) -> None:
    """The reset is done, and then tells of the answer that was never lost."""
    with pytest.raises(FaultError, match=r"^lose_next_answer\(\) has lost no answer"):
        zookeeper.reset(new_ports=True)


def assert_as_new(zookeeper) -> None:
    """Each server has no session, no fault, today's date, and the tree of one that has just been installed."""
    assert (zookeeper.sessions, zookeeper.lost_answers) == ([], [])
    assert "FAULT" not in zookeeper.log
    for host in zookeeper.hosts.split(","):
        with kazoo(host) as client:
            data, stat = client.get("/")
            assert (data, stat.version, stat.aversion, stat.mzxid) == (b"", 0, 0, 0)
            assert client.get_acls("/")[0] == OPEN_ACL_UNSAFE
            assert (client.get_children("/"), client.get_children("/zookeeper/quota")) == (["zookeeper"], [])
    with kazoo(zookeeper.hosts) as client:
        path, stat = client.create("/number-", sequence=True, include_data=True)
    assert path == "/number-0000000000"
    assert stat.created < time.time() + DAY


class SyncingClient(KazooClient):
    """The client with which kazoo's lock finds its node after a lost answer, as the page on the fixtures shows it."""

    def get_children(self, path, *args, **kwargs):
        self.sync(path)
        return super().get_children(path, *args, **kwargs)
