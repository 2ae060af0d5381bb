"""A server's end of the pipes to its parent: it carries out orders, and answers each with a line of JSON.

    orders = Orders()          # before anything is printed
    await server.start()
    orders.act_on(server)

A pause needs no signal: the event loop's thread waits for the next order, and does nothing else. So a paused server
still notices that its parent is gone, which a process that was stopped by SIGSTOP cannot.
"""

from __future__ import annotations

import asyncio
import json
import os
import shutil
import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from queue import SimpleQueue
from typing import TYPE_CHECKING, Any, Protocol

from consensus_lab.net.platforms.processes import input_lines
from consensus_lab.zookeeper.serve.client_port import ClientPort
from consensus_lab.zookeeper.serve.faults import sessions
from consensus_lab.zookeeper.serve.faults.clients import ClientFaults, FaultyClient
from consensus_lab.zookeeper.serve.faults.reports import LostAnswer, State, Switches
from consensus_lab.zookeeper.serve.service import WallClock

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.standalone import Standalone

STDOUT, STDERR = 1, 2


class Links(Protocol):
    """The links of a member to the other servers of its ensemble."""

    @property
    def leader(self) -> int | None: ...
    def switch(self, switches: Switches) -> None: ...
    def give_up_on(self, silent: Sequence[int]) -> None: ...
    def lose_patience(self) -> None: ...


class Orders:
    """Takes over the standard input and output of this process, which runs one server at a time.

    `own` holds further orders by their names. They may be coroutine functions.
    """

    def __init__(self) -> None:
        self.own: dict[str, Callable[..., Any]] = {}
        self.parent_is_gone = False
        self._answers = os.fdopen(os.dup(STDOUT), "wb", buffering=0)
        os.dup2(STDERR, STDOUT)  # what a user's rule prints goes to the log
        self._clients = ClientFaults()
        self._links: Links | None = None
        self._arrived: SimpleQueue[bytes] = SimpleQueue()
        self._lines = (line for line in input_lines() if line.endswith(b"\n"))  # a killed parent may leave half a line
        self._reader: threading.Thread | None = None
        self._tasks: set[asyncio.Task[Any]] = set()
        ClientPort.make_client = partial(FaultyClient, self._clients)
        first = next(self._lines, None)
        if first is not None:
            self._switch(*json.loads(first)[2])

    @property
    def switches(self) -> Switches:
        return self._clients.switches

    def act_on(self, server: Standalone, links: Links | None = None) -> None:
        """Carry out the orders on this server, which has just started: it must not have sent a vote yet.

        `links` are needed only for a member with another protocol than ZAB.
        """
        if links is None and server.config.ensemble is not None:
            from consensus_lab.zookeeper.serve.ensemble.member import Member
            from consensus_lab.zookeeper.serve.faults.partition import PartitionedBus

            assert isinstance(server, Member)
            links = PartitionedBus(server)
        self._server, self._links, self._loop = server, links, asyncio.get_running_loop()
        self._switch(*self.switches)
        if self.parent_is_gone:
            server.ended.set()
        if self._reader is None:
            self._reader = threading.Thread(target=self._read, daemon=True)
            self._reader.start()

    def remove_leftovers(self) -> None:
        """Remove a killed parent's temporary folder: a starting server may have made it again after the janitor."""
        if self.parent_is_gone and self.switches.leftovers:
            shutil.rmtree(self.switches.leftovers, ignore_errors=True)

    # -- the pipes -----------------------------------------------------------------------------------------------------

    def _read(self) -> None:
        """Pass each line to the event loop, and an empty one at the end. This runs in a thread."""
        while True:
            line = next(self._lines, b"")
            self._arrived.put(line)
            with suppress(RuntimeError):  # the loop is closed
                self._loop.call_soon_threadsafe(self._obey)
            if not line:
                return

    def _obey(self) -> None:
        while self._clients.is_paused or not self._arrived.empty():
            line = self._arrived.get()
            if not line:
                self.parent_is_gone = True
                self._stop()
                return
            number, order, arguments = json.loads(line)
            result = (self.own.get(order) or getattr(self, f"_{order}"))(*arguments)
            if asyncio.iscoroutine(result):
                task = asyncio.create_task(result)
                self._tasks.add(task)
                task.add_done_callback(partial(self._answer_when_done, number))
            else:
                self._answer(number, result)

    def _answer_when_done(self, number: int, task: asyncio.Task[Any]) -> None:
        self._tasks.discard(task)
        if not task.cancelled():
            self._answer(number, task.result())

    def _answer(self, number: int, result: Any) -> None:
        if number:
            with suppress(OSError):  # the parent is gone
                self._answers.write(f"{json.dumps([number, result])}\n".encode())

    # -- the orders ----------------------------------------------------------------------------------------------------

    def _switch(self, *fields: Any) -> None:
        switches = Switches(*fields)
        WallClock.ahead = switches.ahead
        self._clients.switch(switches)
        if self._links is not None:
            self._links.switch(switches)

    def _pause(self) -> None:
        self._clients.is_paused = True

    def _resume(self) -> None:
        self._clients.is_paused = False

    def _stop(self) -> None:
        self._clients.is_paused = False
        self._server.ended.set()

    def _state(self) -> State:
        server, ensemble = self._server, self._server.config.ensemble
        return State(
            server.mode,
            server.client_port,
            server.zxid,
            self._links.leader if self._links else None,
            sorted(ensemble.membership.voters) if ensemble else [],
            ensemble.sync_limit * server.settings.tick_time / 1000 if ensemble else 0.0,
        )

    def _last_zxid(self) -> int:
        """The zxid of the last write that this server has begun."""
        return self._server.service.core.last_zxid

    def _sessions(self) -> list[tuple[int, float, list[str]]]:
        return sessions.listed(self._server)

    def _connections(self) -> tuple[list[int], list[int], list[int]]:
        """The sessions that are connected here, those of them that are alive, and those that were just dropped."""
        connected = [client for client in self._clients.open if client.is_connected]
        alive = [client.session for client in connected if client.is_alive]
        return [client.session for client in connected], alive, self._clients.returning()

    def _drop(self, session: int | None) -> int:
        return self._clients.drop(session)

    def _take_lost(self) -> list[LostAnswer]:
        lost, self._clients.lost = self._clients.lost, []
        return lost

    def _take_unaimed(self) -> list[LostAnswer]:
        unaimed, self._clients.unaimed = self._clients.unaimed, []
        return unaimed

    def _passed(self) -> list[str]:
        return list(self._clients.passed)

    def _take_ahead(self) -> list[tuple[int, int]]:
        """The session and the zxid of each client that was turned away, because it has seen more than this server."""
        ahead, self._clients.ahead = self._clients.ahead, {}
        return list(ahead.items())

    def _expire(self, session: int) -> None:
        sessions.expire(self._server, session)

    def _age(self, ms: int, alive: Sequence[int]) -> list[int]:
        return sessions.age(self._server, ms, set(alive))

    def _sweep(self) -> list[str]:
        return sessions.sweep(self._server)

    def _give_up_on(self, silent: Sequence[int]) -> None:
        if self._links is not None:
            self._links.give_up_on(silent)

    def _lose_patience(self) -> None:
        if self._links is not None:
            self._links.lose_patience()
