"""The clients of the live test, and what they have seen.

Each server has a writer of its own, so that a server which is cut off is asked for writes, too. Four more clients use
any server, and take turns with one lock: two with the student's class and two with kazoo's.

A client that is stopped for long may lose its session, and with it the lock, however right the servers are. So a turn
counts only if the client finds afterwards that it has still held the lock.
"""

from __future__ import annotations

import asyncio
import threading
import time
import traceback
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import count, pairwise
from pathlib import Path
from typing import Any, NamedTuple

from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from consensus_lab.grading.servers.ensemble_clients import SESSION, session
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.sentences import tr, translated
from consensus_lab.zookeeper.client import ConnectionLoss, SessionExpiredError, ZooKeeper, again
from consensus_lab.zookeeper.connect import NoServer, connect
from consensus_lab.zookeeper.connect.recipe_run import OURS
from consensus_lab.zookeeper.recipes.locks import Lock

WRITES, LOCK = "/writes", "/lock"
REST = 0.1  # seconds between two writes of a client, to save processor time
HOLD = 0.1  # seconds for which a client holds the lock
YOURS, KAZOOS = ("c1", "c2"), ("k1", "k2")


class Write(NamedTuple):
    """An acknowledged write: its node, the server that answered, and the number of faults before the answer."""

    name: str
    sid: int
    faults: int


class Turn(NamedTuple):
    """A client has held the lock between these two moments, after this number of faults."""

    began: int
    ended: int
    client: str
    faults: int


class Clients:
    """`faults` returns the number of faults so far. kazoo's clients run in threads that end with the process."""

    def __init__(self, faults: Callable[[], int]) -> None:
        self.writes: list[Write] = []
        self.turns: list[Turn] = []
        self.done: Counter[int | str] = Counter()  # writes by the number of their server, turns by their client
        self.raised = ""  # what the student's lock has raised
        self._faults = faults
        self._moments = count()
        self._tasks: list[asyncio.Task[None]] = []

    def write_at(self, sid: int, address: str) -> None:
        """Let a client create nodes through this server alone, from now on."""
        self._repeat(address, lambda client: self._write(client, sid))

    def contend(self, addresses: str, lock: type[Lock]) -> None:
        """Let the four clients take turns, from now on."""
        for name in KAZOOS:
            self._repeat(addresses, lambda client, name=name: self._take_kazoos(client, name))  # type: ignore[misc]
        self._tasks += [asyncio.create_task(self._contend(addresses, lock, name)) for name in YOURS]

    def overlaps(self) -> Iterator[tuple[Turn, Turn]]:
        """The turns that began before the one before them had ended."""
        return ((one, other) for one, other in pairwise(sorted(self.turns)) if other.began < one.ended)

    # -- kazoo ---------------------------------------------------------------------------------------------------------

    def _repeat(self, addresses: str, job: Callable[[Any], None]) -> None:
        def run() -> None:
            while True:
                with suppress(KazooException, KazooTimeoutError), session(addresses) as (client, _):
                    job(client)

        threading.Thread(target=run, daemon=True).start()

    def _write(self, client: Any, sid: int) -> None:
        """A write may fail, and is not tried again. But one that is acknowledged must stay."""
        while True:
            with suppress(KazooException):
                name = f"s{sid}-{next(self._moments)}"
                client.create(f"{WRITES}/{name}", makepath=True)
                self.writes.append(Write(name, sid, self._faults()))
                self.done[sid] += 1
            time.sleep(REST)

    def _take_kazoos(self, client: Any, name: str) -> None:
        lock = client.Lock(LOCK, name)
        while True:
            with suppress(KazooException):
                if lock.is_acquired or lock.acquire():
                    began = next(self._moments)
                    time.sleep(HOLD)
                    turn = Turn(began, next(self._moments), name, self._faults())
                    client.retry(client.sync, LOCK)
                    if client.retry(client.exists, f"{LOCK}/{lock.node}"):
                        self._count(turn)
                    lock.release()
            time.sleep(REST)

    # -- the student's lock --------------------------------------------------------------------------------------------

    async def _contend(self, addresses: str, lock: type[Lock], name: str) -> None:
        while not self.raised:
            with suppress(NoServer, SessionExpiredError):
                async with connect(addresses, SESSION, patience=SESSION, name=name) as zk:
                    await again(zk.ensure_path, LOCK)
                    await self._take_yours(zk, lock, name)

    async def _take_yours(self, zk: ZooKeeper, lock: type[Lock], name: str) -> None:
        try:
            while True:
                async with lock(zk, LOCK):
                    began = next(self._moments)
                    await asyncio.sleep(HOLD)
                    turn = Turn(began, next(self._moments), name, self._faults())
                    await again(zk.sync, LOCK)  # it raises if the session has expired
                    self._count(turn)
        except SessionExpiredError:
            raise
        except (Exception, TimeLimit) as error:
            self.raised = self.raised or _described(error)

    def _count(self, turn: Turn) -> None:
        self.turns.append(turn)
        self.done[turn.client] += 1


def _described(error: BaseException) -> str:
    """What the student's lock has raised, and the last line of the student's own that ran."""
    frames = [each for each in traceback.extract_tb(error.__traceback__) if not each.filename.startswith(OURS)]
    what = f"{type(error).__name__}: {translated(str(error))}"
    if not frames:
        return tr("Your lock raised {error}", error=what)
    facts = {"rule": frames[-1].name, "file": Path(frames[-1].filename).name, "line": frames[-1].lineno}
    return tr("The rule {rule} of your lock ({file}, line {line}) raised {error}", error=what, **facts)


async def names_at(address: str, path: str) -> list[str] | None:
    """The children of a node at one server, after a sync. None if that server has not answered."""
    with suppress(NoServer, ConnectionLoss, SessionExpiredError):
        async with connect(address, SESSION, patience=SESSION / 4) as zk:
            await zk.sync("/")
            return list(await zk.get_children(path)) if await zk.exists(path) else []
    return None
