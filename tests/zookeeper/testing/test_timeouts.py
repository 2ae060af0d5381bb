"""A session that times out is named in the log, and none times out because a fault was slow.

To know that a timeout is over, these tests wait for the end of a witness: a later session with the same timeout.
"""

import itertools
import socket
import struct
from contextlib import contextmanager

import pytest

from consensus_lab.zookeeper.serve.faults.child import Child
from consensus_lab.zookeeper.testing import LostAnswerError
from consensus_lab.zookeeper.testing.plugin import log_excerpt
from tests.patience import PATIENCE, until
from tests.zookeeper.testing.fresh import kazoo

pytestmark = pytest.mark.long

SHORT = 300  # ms


@pytest.fixture(params=["zookeeper", "zookeeper_ensemble"])
def servers(request):
    return request.getfixturevalue(request.param)


@contextmanager
def silent_client(hosts):
    """A connection that opens a session and says no more. Yields its id, which is 0 if it has ended at once."""
    host, port = hosts.split(",")[-1].split(":")
    with socket.create_connection((host, int(port)), PATIENCE) as link:
        link.sendall(struct.pack(">iiqiqi17x", 45, 0, 0, SHORT, 0, 16))
        yield int.from_bytes(link.recv(99)[12:20])


def lives(servers, id):
    return any(session.id == id for session in servers.sessions)


def time_one_out(servers):
    id = 0
    while not id:
        with silent_client(servers.hosts) as id:
            until(lambda id=id: not lives(servers, id))
    return id


def silent_through(servers, fault):
    """The id of a session whose client was connected when the fault began. On a slow machine that takes attempts."""
    for _ in range(10):
        with silent_client(servers.hosts) as id:
            fault()
        if lives(servers, id):
            return id
    pytest.fail("the session has timed out during the fault")


@pytest.fixture
def slow_faults(monkeypatch):
    monkeypatch.setattr("consensus_lab.zookeeper.testing.servers.real_clock", itertools.count(0, 25).__next__)


def test_the_log_names_a_session_that_timed_out_and_no_other(servers):
    with kazoo(servers.hosts) as client:
        servers.expire_session(client)
    id = time_one_out(servers)
    assert servers.log.count(f"session {id:#x} has timed out: nothing was heard from its client for 0.3 s") == 1
    assert "for 120 s" not in servers.log
    assert f"{id:#x} has timed out" in log_excerpt(servers.log + "a later line\n" * 50)


def test_the_report_of_a_lost_answer_names_a_session_that_timed_out(zookeeper):
    def test(hosts):
        with kazoo(hosts) as client:
            asked = client.exists_async("/a")
            if asked.wait() and asked.exception:
                assert lives(zookeeper, time_one_out(zookeeper))

    with pytest.raises(LostAnswerError, match=r"(?s)has timed out: nothing was heard.*timeout=60"):
        zookeeper.lose_each_answer(test, only=1)
    with pytest.raises(AssertionError, match=r"(?s)without any fault.*has timed out: nothing was heard"):
        zookeeper.lose_each_answer(lambda hosts: lives(zookeeper, time_one_out(zookeeper)))


def test_after_a_slow_outage_a_session_waits_for_its_client(servers, slow_faults):
    def outage():
        for fault in servers.pause, servers.resume:
            for server in getattr(servers, "servers", [1])[:2]:
                fault(server)

    id = silent_through(servers, outage)
    time_one_out(servers)
    assert lives(servers, id)
    servers.cut_off(id)
    until(lambda: not lives(servers, id))


def test_no_session_times_out_while_a_server_starts(zookeeper_ensemble, monkeypatch, slow_faults):
    three, start = zookeeper_ensemble, Child.start
    with monkeypatch.context() as slowly:
        slowly.setattr(Child, "start", lambda child: (three._faults.settle(), time_one_out(three), start(child)))
        id = silent_through(three, lambda: three.restart(1))
    monkeypatch.setattr("consensus_lab.zookeeper.serve.faults.control.RETURN_WITHIN", 0)
    monkeypatch.setattr("consensus_lab.zookeeper.serve.faults.control.LONGEST_PAUSE", 0)
    assert id in three.advance_time(SHORT / 1000).sessions


def test_after_a_quick_fault_a_session_times_out_as_ever(zookeeper):
    with silent_client(zookeeper.hosts) as id:
        zookeeper.pause()
        zookeeper.resume()
        until(lambda: not lives(zookeeper, id))
