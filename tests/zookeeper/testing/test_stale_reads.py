"""After `partition(..., stale_reads=True)`, a server that is cut off keeps answering reads from its old tree."""

from contextlib import contextmanager

import pytest
from kazoo.exceptions import ConnectionLoss

from consensus_lab.zookeeper.testing import FaultError
from tests.zookeeper.testing.fresh import assert_as_new, kazoo
from tests.zookeeper.testing.test_several import ask

pytestmark = pytest.mark.long


@pytest.fixture
def three(zookeeper_ensemble):
    return zookeeper_ensemble


@contextmanager
def stale_reader(three, behind):
    """Give the block a client of the server `behind`, which has missed the change of /a from "old" to "new"."""
    other = next(server for server in three.servers if server != behind)
    with kazoo(three.host_of(behind)) as reader, kazoo(three.host_of(other)) as writer:
        writer.create("/a", b"old")
        three.partition(behind, stale_reads=True)
        writer.retry(writer.set, "/a", b"new")
        assert reader.get("/a")[0] == b"old"
        yield reader


def serves(three, server):
    return "Mode:" in ask(three, server, "srvr")


def test_a_follower_answers_reads_until_the_partition_heals(three):
    behind = three.followers[0]
    with stale_reader(three, behind) as reader:
        assert behind not in three.followers
        assert f"FAULT partition({behind}, stale_reads=True)" in three.log
        three.heal()
        assert behind in three.followers
        assert reader.retry(reader.get, "/a")[0] == b"new"


@pytest.mark.parametrize("call", [lambda zk: zk.sync("/a"), lambda zk: zk.create("/b")], ids=["sync", "write"])
def test_only_the_client_that_needs_the_leader_loses_its_connection(three, call):
    behind = three.followers[0]
    with kazoo(three.host_of(behind)) as mover, stale_reader(three, behind) as reader:
        mover.set_hosts(three.hosts)
        with pytest.raises(ConnectionLoss):
            call(mover)
        assert mover.retry(mover.get, "/a")[0] == b"new"
        assert mover.exists("/b") is None
        assert reader.get("/a")[0] == b"old"


def test_a_deposed_leader_answers_even_a_sync(three):
    deposed = three.leader
    with stale_reader(three, deposed) as reader:
        assert three.leader != deposed
        reader.sync("/a")
        assert reader.get("/a")[0] == b"old"
        with pytest.raises(ConnectionLoss):
            reader.set("/a", b"lost")
        three.heal()
        assert reader.retry(reader.get, "/a")[0] == b"new"


@pytest.mark.parametrize("call", ["advance_time", "partition", "restart", "kill"])
def test_other_faults_end_the_stale_reads(three, call):
    behind = three.followers[0]
    with stale_reader(three, behind) as reader:
        reader.set_hosts(three.hosts)  # or `advance_time` would wait for it to reconnect
        getattr(three, call)(0.1 if call == "advance_time" else behind)
        if call == "kill":
            three.restart(behind)
        assert not serves(three, behind)
        three.heal()
        assert reader.retry(reader.get, "/a")[0] == b"new"


def test_a_reset_ends_the_stale_reads(three):
    with stale_reader(three, three.followers[0]):
        pass
    three.reset(new_ports=True)
    assert len(three.followers) == 2
    assert_as_new(three)


def test_a_server_that_does_not_serve_cannot_answer_stale_reads(three):
    down = three.followers[0]
    three.kill(down)
    with pytest.raises(FaultError, match="no read can be stale"):
        three.partition(down, stale_reads=True)
    assert "partition" not in three.log


def test_a_stale_follower_keeps_a_session_that_has_expired_elsewhere(three):
    behind = three.followers[0]
    with kazoo(three.host_of(behind)) as master:
        master.create("/master", ephemeral=True)
        three.partition(behind, stale_reads=True)
        three.expire_session(master)
        assert three.sessions == []
        assert master.exists("/master")
