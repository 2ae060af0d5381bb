"""An ensemble for a test: its faults have taken effect when they return, and a reset undoes all of them."""

import threading
from contextlib import suppress
from types import SimpleNamespace

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

from consensus_lab.zookeeper.testing import FaultError
from tests.patience import PATIENCE
from tests.zookeeper.serve.wire import four_letters
from tests.zookeeper.testing.fresh import assert_as_new, kazoo, make_a_mess, reset_the_mess

pytestmark = pytest.mark.long


@pytest.fixture
def three(zookeeper_ensemble):
    return zookeeper_ensemble


def ask(three, server, word):
    return four_letters(int(three.host_of(server).split(":")[1]), word)


def processes_of(three):
    return [child.process.pid for child in three._processes.children.values()]


@pytest.mark.soak(in_ci=["in memory"], covering="the servers as the next test finds them")
@pytest.mark.parametrize("where", ["in memory", "on the disk"])
def test_a_reset_empties_every_server_without_an_election(three, where):
    before = three.leader, processes_of(three)
    with kazoo(three.hosts) as never_stopped:
        make_a_mess(three, never_stopped)
        reset_the_mess(three)
        assert (three.leader, processes_of(three)) == before
        assert_as_new(three)
    if where == "on the disk":
        for server in three.servers:
            three.kill(server)
        for server in three.servers:
            three.restart(server)
    for server in three.servers:
        with kazoo(three.host_of(server)) as client:
            client.sync("/")
            assert sorted(client.get_children("/")) == ["number-0000000000", "zookeeper"]
        assert "zk_digest_mismatches_count\t0\n" in ask(three, server, "mntr")


def test_a_reset_in_the_middle_of_writes_lets_none_through(three, amount):
    processes = processes_of(three)
    for _ in range(amount(1, soak=10)):
        with kazoo(three.host_of(three.leader)) as one, kazoo(three.host_of(three.followers[0])) as other:
            busy, over = threading.Barrier(3), threading.Event()

            def write(client, busy=busy, over=over):
                client.create("/first-", sequence=True)
                busy.wait(PATIENCE)
                with suppress(KazooException):
                    while not over.is_set():
                        [client.create_async("/late-", sequence=True) for _ in range(10)][-1].wait(0.05)

            writers = [threading.Thread(target=write, args=[client]) for client in (one, other)]
            for writer in writers:
                writer.start()
            busy.wait(PATIENCE)
            three.reset(new_ports=True)
            over.set()
            for writer in writers:
                writer.join()
            assert_as_new(three)
    assert processes_of(three) == processes


def test_the_others_have_a_leader_when_a_fault_returns(three):
    for fault, undo in ((three.pause, three.resume), (three.partition, lambda server: three.heal())):
        old = three.leader
        fault("leader")
        assert len(three.followers) == 1
        assert "Mode: leader" in ask(three, three.leader, "srvr")
        assert three.leader != old
        if fault == three.pause:
            for call in three.resume, three.restart:
                with pytest.raises(FaultError, match=rf"leads now.*{old} is paused.*{call.__name__}\({old}\)"):
                    call("leader")
        undo(old)
        assert old in three.followers
    three.reset()  # at the beginning of an epoch, which has no transaction yet
    assert_as_new(three)


def test_without_a_quorum_leader_says_why_and_a_reset_brings_all_back(three):
    with kazoo(three.hosts) as client:
        client.create("/before")
    three.kill(1)
    three.pause(2)
    three.partition([1, 2], [3])
    for call, sentence in (
        (lambda: three.kill(1), "server 1 is down: nothing to kill"),
        (lambda: three.stop(1), "server 1 is down: nothing to stop"),
        (lambda: three.pause(2), "server 2 is already paused: nothing to pause"),
        (lambda: three.resume(3), "server 3 is not paused: nothing to resume"),
        (lambda: three.partition(3), "already has these sides"),
    ):
        with pytest.raises(FaultError, match=sentence):
            call()
    why = r"no quorum: server 1 is down, server 2 is paused, the partition has the sides \[1, 2\] and \[3\]"
    with pytest.raises(FaultError, match=why):
        _ = three.leader
    assert three.followers == []
    three.reset(new_ports=True)
    assert sorted([three.leader, *three.followers]) == [1, 2, 3]
    assert_as_new(three)


def test_a_wrong_server_gets_a_sentence(three):
    for call in (three.kill, three.host_of):
        with pytest.raises(FaultError, match="0 is not the number of a server; there are 1, 2, 3"):
            call(0)
    with pytest.raises(FaultError, match=r"give it \.hosts"):
        KazooClient(three)
    with pytest.raises(FaultError, match=r"a client is not a server.*cut_off"):
        three.partition(SimpleNamespace(client_id=None))
    with pytest.raises(FaultError, match="1 is a server, and not a session"):
        three.heal(1)


@pytest.mark.zookeeper(tickTime=20, localSessionsEnabled=True, localSessionsUpgradingEnabled=True)
def test_other_settings_reach_every_server(three):
    assert all("tickTime=20\n" in ask(three, server, "conf") for server in three.servers)
    with kazoo(three.host_of(three.followers[0])):
        three.reset(new_ports=True)
        assert_as_new(three)
