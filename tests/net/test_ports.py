"""A reserved port is free for its own server only, although nothing listens there yet."""

import random
import socket

import pytest

from consensus_lab.net import ports
from consensus_lab.net.ports import HOST, Ports


@pytest.fixture(autouse=True, params=sorted({False, ports.HOLDS_TCP}), ids=lambda tcp: "tcp" if tcp else "udp")
def each_kind_of_holder(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ports, "HOLDS_TCP", request.param)


def test_a_port_stays_reserved_while_its_server_comes_and_goes():
    with Ports() as ours, Ports() as theirs:
        port = ours.reserve()
        for _ in range(2):
            assert not theirs.claim(port)
            with socket.create_server((HOST, port)):
                assert not theirs.claim(port)
        ours.release(port)
        assert theirs.claim(port)


def test_a_port_that_is_in_use_is_not_reserved():
    with socket.create_server((HOST, 0)) as listener, Ports() as ours:
        assert not ours.claim(listener.getsockname()[1])


def test_only_the_last_retired_ports_stay_reserved(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(ports, "MOST_RETIRED", 2)
    with Ports("abc") as ours, Ports() as theirs:
        for port in ours.numbers.values():
            ours.retire(port)
        assert [theirs.claim(port) for port in ours.numbers.values()] == [True, False, False]


def test_no_port_is_chosen_twice_and_the_users_random_numbers_stay_as_they_are():
    before, chosen = random.getstate(), set()
    with Ports() as ours:
        for _ in range(600):  # by chance, eight would come twice
            chosen.add(port := ours.reserve())
            ours.release(port)
    assert (len(chosen), random.getstate()) == (600, before)
