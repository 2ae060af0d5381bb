"""A server is reached at whichever of its addresses answers."""

import asyncio
import socket
from contextlib import ExitStack

import pytest

from consensus_lab.zookeeper.serve.ensemble.network import Resolver, Unreachable, first_to_answer
from tests.patience import PATIENCE
from tests.ports import free_ports


def test_an_address_that_is_cut_off_does_not_keep_the_others_waiting() -> None:
    with ExitStack() as open_sockets:
        silent = open_sockets.enter_context(socket.create_server(("127.0.0.1", 0), backlog=0))
        for _ in range(2):  # its queue is full, so the kernel ignores further connections
            caller = open_sockets.enter_context(socket.socket())
            caller.setblocking(False)
            caller.connect_ex(silent.getsockname())
        there = open_sockets.enter_context(socket.create_server(("127.0.0.1", 0)))
        found = asyncio.run(first_to_answer([silent.getsockname(), there.getsockname()], Resolver(), PATIENCE))
        called, place = found
        with called:
            assert place == there.getsockname()
            assert called.getpeername() == there.getsockname()


def test_nobody_answers_where_all_refuse() -> None:
    places = [("127.0.0.1", port) for port in free_ports(2)]
    with pytest.raises(Unreachable) as raised:
        asyncio.run(first_to_answer(places, Resolver(), PATIENCE))
    assert str(raised.value) == "; at ".join(f"{host}:{port}: Connection refused" for host, port in places)
