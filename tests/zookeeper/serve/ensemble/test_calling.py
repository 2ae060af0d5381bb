"""A server is reached at whichever of its addresses answers."""

from __future__ import annotations

import asyncio
import socket
from contextlib import ExitStack

from consensus_lab.zookeeper.serve.ensemble.calling import first_to_answer
from consensus_lab.zookeeper.serve.local_ensemble import free_ports


def test_an_address_that_is_cut_off_does_not_keep_the_others_waiting() -> None:
    with ExitStack() as open_sockets:
        silent = open_sockets.enter_context(socket.create_server(("127.0.0.1", 0), backlog=0))
        for _ in range(2):  # its queue is full, so the kernel ignores further connections
            caller = open_sockets.enter_context(socket.socket())
            caller.setblocking(False)
            caller.connect_ex(silent.getsockname())
        there = open_sockets.enter_context(socket.create_server(("127.0.0.1", 0)))
        found = asyncio.run(first_to_answer([silent.getsockname(), there.getsockname()]))
        assert found is not None
        called, host = found
        with called:
            assert host == "127.0.0.1"
            assert called.getpeername() == there.getsockname()


def test_nobody_answers_where_all_refuse() -> None:
    assert asyncio.run(first_to_answer([("127.0.0.1", port) for port in free_ports(2, ())])) is None
