"""The process of one client in "Run my lock". It uses the learner's lock as it is told, and reports what it believes.

Orders arrive on the standard input, in the format of `serve/faults/child.py`, and the process ends when that is closed.
Each report is a line of JSON on the standard output.
"""

import asyncio
import json
import os
import sys
import traceback
from collections import Counter
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from queue import SimpleQueue
from typing import Any, Literal, NamedTuple, TextIO

from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import is_users_file
from consensus_lab.kernel.python_errors import error_text
from consensus_lab.language.escaping import shortened
from consensus_lab.net.platforms.processes import follow_input
from consensus_lab.user_code.time_limit import rule_limit
from consensus_lab.zookeeper.client import KeeperState, SessionExpiredError
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.connect.client import Client
from consensus_lab.zookeeper.recipes.locks import Lock
from consensus_lab.zookeeper.serve.own_rules.sources import ClassSource
from consensus_lab.zookeeper.teaching.own_server.lock_classes import lock_and_store
from consensus_lab.zookeeper.teaching.own_server.parts import LOCK_RULES

Phase = Literal["starting", "idle", "asking", "holding", "paused", "released", "expired", "failed"]

REPORT_EVERY = 0.05  # seconds
MANY_REQUESTS = 8
"""A lock that has sent this many requests without setting a watch is polling."""
CONNECT_WITHIN = 3600.0
"""The parent has its own time limit, so this one must not end first."""


class Mistake(NamedTuple):
    """An exception, with the last line of the learner's through which it passed, if there is one."""

    error: str
    rule: str = ""
    file: str = ""
    line: int = 0

    @classmethod
    def of(cls, error: BaseException) -> Mistake:
        text = shortened(f"{type(error).__name__}: {error_text(error)}")
        frames = [frame for frame in traceback.extract_tb(error.__traceback__) if is_users_file(frame.filename)]
        if not frames:
            return cls(text)
        rules = [rule.name for frame in frames for rule in LOCK_RULES if rule.name == frame.name]
        file = "/".join(Path(frames[-1].filename).parts[-2:])
        return cls(text, rules[-1] if rules else "", file, frames[-1].lineno or 0)


class Report(NamedTuple):
    """What a client believes at one moment."""

    phase: Phase = "starting"
    session: int = 0
    server: str = ""  # the address to which it is connected; empty without a connection
    watched: Sequence[str] = ()  # the paths on which it has a watch
    has_asked_often: bool = False
    events: int = 0  # how many watch events it has received
    token: int = -1
    writes: int = 0  # how many writes it has sent to the store, each with its token
    mistake: Sequence[Any] = ()  # the fields of a `Mistake`
    calls: Sequence[tuple[str, int]] = ()  # for each rule of the lock that it has called: its name, and how often


class LockUser:
    """The program around the learner's lock."""

    def __init__(self, zk: Client, orders: SimpleQueue[list[Any]], output: TextIO) -> None:
        self._zk = zk
        self._orders = orders
        self._output = output
        self._last = Report()
        self._calls: Counter[str] = Counter()

    def report(self, **changes: Any) -> None:
        """Tell the parent of these changes, and of those in the connection."""
        zk = self._zk
        report = self._last._replace(
            server=str(zk.connection.server) if zk.connected else "",
            watched=[path for table in zk.cnxn.watch_manager.watches.values() for path in table],
            has_asked_often=zk.requests_sent >= MANY_REQUESTS,
            events=zk.events_heard,
            calls=list(self._calls.items()),
            **changes,
        )
        if zk.client_state is KeeperState.EXPIRED_SESSION:
            report = report._replace(phase="expired")
        if report != self._last:
            self._last = report
            print(json.dumps(report), file=self._output, flush=True)

    async def keep_reporting(self) -> None:
        while True:
            self.report()
            await asyncio.sleep(REPORT_EVERY)

    async def use(self, sources: Sequence[ClassSource], path: str) -> None:
        try:
            lock_class, _ = lock_and_store(sources)
            self.report(phase="idle", session=self._zk.cnxn.session.id)
            await self._next_order()  # "acquire"
            self.report(phase="asking")
            lock = lock_class(self._zk, path)
            for rule in LOCK_RULES:
                if hasattr(lock, rule.name):  # One of them is the store's.
                    setattr(lock, rule.name, partial(self._call, rule.name, getattr(lock, rule.name)))
            async with lock as token:
                await self._hold(token)
        except SessionExpiredError:
            self.report(phase="expired")
        except (Exception, SystemExit, TimeLimit) as error:
            self.report(phase="failed", mistake=Mistake.of(error))

    def _call(self, name: str, rule: Callable[..., object], /, *arguments: object, **keywords: object) -> object:
        """Call a rule. Its first call is reported at once, because the rule may never return."""
        self._calls[name] += 1
        if self._calls[name] == 1:
            self.report()
        return rule(*arguments, **keywords)

    async def _hold(self, token: int) -> None:
        """Write to the store at once, and again after each order "write" or "pause"."""
        order = "write"
        while order != "release":
            if order == "pause":
                self.report(phase="paused")
                # This blocks the event loop until "resume", so the client sends no pings and notices nothing, as in a
                # long garbage collection. Windows has no signal that would do the same.
                self._orders.get()
            self.report(phase="holding", token=token, writes=self._last.writes + 1)
            order = await self._next_order()
        self.report(phase="released")

    async def _next_order(self) -> str:
        _, order, _ = await asyncio.to_thread(self._orders.get)
        return str(order)


async def _run(orders: SimpleQueue[list[Any]], output: TextIO) -> None:
    orders.get()  # The first order of every `Child` lists a server's faults.
    _, _, (name, addresses, timeout, path, sources) = orders.get()
    zk = await connect(addresses, timeout, patience=CONNECT_WITHIN, name=name)
    user = LockUser(zk, orders, output)
    await asyncio.gather(user.keep_reporting(), user.use([ClassSource(**fields) for fields in sources], path))


def main() -> None:
    # What the learner's code prints must not get among the reports, so it goes to the client's log.
    output = os.fdopen(os.dup(sys.stdout.fileno()), "w", encoding="ascii")
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())
    sys.stdout = sys.stderr
    orders: SimpleQueue[list[Any]] = SimpleQueue()
    follow_input(on_line=lambda line: orders.put(json.loads(line)), on_end=lambda: os._exit(0))
    with rule_limit(roles=(Lock,)):
        asyncio.run(_run(orders, output))


if __name__ == "__main__":
    main()
