"""Whole servers under faults: ZAB's invariants in every step, and what ZooKeeper promises to its clients."""

import pytest

from consensus_lab.sim.conditions import STORMY
from tests.zookeeper.quorum.clients import Seen
from tests.zookeeper.quorum.storms import ROUGH, check_reads, storm


@pytest.mark.long
@pytest.mark.parametrize("seed", [74, 77])
def test_in_storms_servers_keep_what_they_promise(seed: int):
    clients = storm(seed, ROUGH if seed % 2 else STORMY, 100, ("n4",) if seed % 2 else ())
    assert any(write.answered for client in clients for write in client.writes.values())
    assert any(client.reads for client in clients)
    assert any(client.events for client in clients)
    assert max(client.connection for client in clients) > 1, "somebody had to change the server"


def test_a_stale_read_is_noticed() -> None:
    with pytest.raises(AssertionError, match="as of its zxid"):
        check_reads([], [Seen(5, 3, b"new"), Seen(6, 0, b"")])
