"""Strikes three servers on a log, waits for what must follow, and says what went wrong.

Every wait is for a condition. A right log must pass on a very busy machine, where a server may get no processor for
longer than the log's timeouts, so that no leader lasts. Two things see to that:

- Patience is counted in looks, and not in seconds. Each look asks every server, so looks are slow when servers are.
- When a look or a wait takes long, the timers of all servers are slowed down alike, up to `SLOWEST` times. For the log
  that is as if the machine had become so much faster.

Safety does not depend on time: a lost write or a second holder of the lock is wrong on any machine.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Sequence

from consensus_lab.grading.servers.aimed_faults import Failed, last_line_of
from consensus_lab.grading.servers.on_log.clients import KAZOOS, LOCK, WRITES, YOURS, Clients, Turn, names_at
from consensus_lab.kernel.picture import Names
from consensus_lab.language.sentences import tr
from consensus_lab.net.ports import HOST
from consensus_lab.zookeeper.serve.on_log.ensemble import LogEnsemble, LogProcess

LOOK_EVERY = 0.1  # seconds
PATIENCE = 500  # looks
BRIEFLY = 50  # looks
QUICK_LOOK, QUICK_WAIT = 0.1, 3.0
"""Seconds. If a look or a wait takes n times as long, timers run n times as long, too."""
SLOWEST = 8.0
RECOVERY = 0.95
"""What is left of that after one more look."""
NO_ANSWER = 0.1
"""What a look counts for if a server has not answered it. Such a server is starting, or waits for the processor."""
SERVING = ("leader", "follower")


class Faults:
    """The servers, their clients, and the faults so far. Every method that waits raises Failed or PortTaken."""

    def __init__(self, ensemble: LogEnsemble) -> None:
        self.ensemble, self.servers = ensemble, ensemble.members
        self.history: list[str] = []
        self.clients = Clients(lambda: len(self.history))
        self.counts = dict.fromkeys(("killed servers", "cut servers", "kept writes"), 0)
        self._roles: dict[int, str] = {}
        self._warnings: list[str] = []
        self._slowed = 1.0

    # -- faults --------------------------------------------------------------------------------------------------------

    def kill(self, *servers: LogProcess) -> None:
        for server in servers:
            server.kill()
        self.counts["killed servers"] += len(servers)
        self.history.append(tr("killed: {servers}", servers=self._named(servers)))

    def start(self, *servers: LogProcess) -> None:
        for server in servers:
            self._roles.pop(server.sid, None)
            server.start()
        self.history.append(tr("started again: {servers}", servers=self._named(servers)))

    def cut(self, server: LogProcess) -> None:
        server.cut()
        self.counts["cut servers"] += 1
        self.history.append(tr("cut off from the other servers: {servers}", servers=self._named([server])))

    def heal(self, server: LogProcess) -> None:
        server.cut(False)
        self.history.append(tr("connected again: {servers}", servers=self._named([server])))

    def _named(self, servers: Sequence[LogProcess]) -> str:
        return str(Names(map(self._name, servers)))

    def _name(self, server: LogProcess) -> str:
        name = f"s{server.sid}"
        return tr("{server} (the leader)", server=name) if self._roles.get(server.sid) == "leader" else name

    # -- what must follow ----------------------------------------------------------------------------------------------

    @property
    def majority(self) -> list[LogProcess]:
        """The servers that are up and can reach each other."""
        return [each for each in self.servers if not each.is_cut and not each.killed]

    async def leader(self) -> LogProcess:
        """The server that says that it leads. If none does, any server: a log needs no leader."""
        await self.serving()
        leading = (each for each in self.majority if self._roles[each.sid] == "leader")
        return next(leading, self.majority[0])

    async def serving(self) -> None:
        """Wait until the log delivers commands on all servers of the majority."""

        def late() -> list[str]:
            return [f"s{each.sid}" for each in self.majority if self._roles[each.sid] not in SERVING]

        await self._wait(lambda: not late(), lambda: self._stalled(late()))

    async def writing(self) -> None:
        """Wait until each server of the majority has acknowledged a write that was sent after this call."""
        before, done = self.clients.done.copy(), self.clients.done

        def late() -> list[str]:
            return [f"s{each.sid}" for each in self.majority if done[each.sid] < before[each.sid] + 2]

        await self._wait(lambda: not late(), lambda: self._stalled(late()))

    async def locking(self) -> None:
        """Wait until a lock of each kind has been taken again."""
        before, done = self.clients.done.copy(), self.clients.done

        def goes_round() -> bool:
            return all(any(done[name] > before[name] for name in kind) for kind in (YOURS, KAZOOS))

        try:
            await self._wait(goes_round, str)
        except Failed as failed:
            if failed.args[0]:
                raise
            await self.writing()  # if the log has stalled, the lock is not to blame
            line = sorted(await names_at(_address(self.majority[0]), LOCK) or (), key=lambda name: name[-10:])
            message = tr(
                "The servers take writes, but the lock no longer goes round. Its nodes, in their order: {nodes}. A "
                "name that begins with c1 or c2 is of your lock. Does the first one wait for an event that never "
                "comes, or has its client forgotten it?",
                nodes=", ".join(line) or "-",
            )
            raise Failed(message) from None

    async def left_behind(self, server: LogProcess) -> None:
        """Wait until a server that is cut off has noticed that, but not for long: nothing is judged by it."""
        for _ in range(BRIEFLY):
            await self._look()
            if self._roles[server.sid] == "looking":
                return
            await asyncio.sleep(LOOK_EVERY)

    async def nothing_lost(self) -> None:
        """Each server of the majority must have every write that any server has acknowledged."""
        acknowledged = list(self.clients.writes)
        await self.serving()
        for server in self.majority:
            reading = asyncio.create_task(_written_at(server))
            try:
                await self._wait(reading.done, lambda: self._stalled([f"s{server.sid}"]), reading)  # noqa: B023
            finally:
                reading.cancel()
            if lost := [write for write in acknowledged if write.name not in reading.result()]:
                message = tr(
                    "The acknowledged write {path} is lost: {server} does not have it. {writer} had acknowledged it "
                    "{when}. Writes that are lost in all: {count}.",
                    path=f"{WRITES}/{lost[0].name}",
                    server=f"s{server.sid}",
                    writer=f"s{lost[0].sid}",
                    when=_when(lost[0].faults),
                    count=len(lost),
                )
                raise Failed(message)
        self.counts["kept writes"] = len(acknowledged)

    def _stalled(self, late: Sequence[str]) -> str:
        message = tr(
            "The log makes no progress: {majority} are up and can reach each other, but no new command is delivered on "
            "{late}.",
            majority=Names(f"s{each.sid}" for each in self.majority),
            late=Names(late),
        )
        return "\n  ".join([message, *dict.fromkeys(self._warnings)])

    # -- waiting -------------------------------------------------------------------------------------------------------

    async def _wait(
        self, condition: Callable[[], bool], otherwise: Callable[[], str], task: asyncio.Task[set[str]] | None = None
    ) -> None:
        """Look until the condition holds. `task`: look again as soon as this is done."""
        looks, began = 0.0, time.monotonic()
        while not await self._holds(condition, began):
            looks += NO_ANSWER if "starting" in self._roles.values() else 1
            if looks >= PATIENCE:
                raise Failed(otherwise())
            await (asyncio.sleep(LOOK_EVERY) if task is None else asyncio.wait([task], timeout=LOOK_EVERY))

    async def _holds(self, condition: Callable[[], bool], began: float) -> bool:
        """Look once, and set the speed of the timers by how long this look and the whole wait have taken."""
        asked = time.monotonic()
        await self._look()
        now = time.monotonic()
        slowed = max(1.0, self._slowed * RECOVERY, (now - asked) / QUICK_LOOK, (now - began) / QUICK_WAIT)
        self._slowed = min(slowed, SLOWEST)
        for server in self.servers:
            if server.switches.slowed != int(self._slowed):
                server.switch(slowed=int(self._slowed))
        return condition()

    async def _look(self) -> None:
        """Ask every server for its role, and raise for anything that has gone wrong meanwhile."""
        roles = await asyncio.gather(*(server.look() for server in self.servers))
        self._roles = {server.sid: role for server, role in zip(self.servers, roles, strict=True)}
        self._warnings += self.ensemble.warnings()
        for server in self.servers:
            if server.has_failed:
                last = last_line_of(server)
                named = last.startswith(f"s{server.sid} ")
                raise Failed(last if named else tr("server {sid} has stopped: {reason}", sid=server.sid, reason=last))
        for one, other in self.clients.overlaps():
            message = tr(
                "{one} and {other} held the lock at the same time, {when}.",
                one=_holder(one),
                other=_holder(other),
                when=_when(other.faults),
            )
            raise Failed(message)
        if self.clients.raised:
            raise Failed(self.clients.raised)


def _address(server: LogProcess) -> str:
    return f"{HOST}:{server.port}"


async def _written_at(server: LogProcess) -> set[str]:
    while (names := await names_at(_address(server), WRITES)) is None:  # noqa: ASYNC110 - only a new try can tell
        await asyncio.sleep(LOOK_EVERY)
    return set(names)


def _when(faults: int) -> str:
    return tr("after event {number}", number=faults) if faults else tr("before any fault")


def _holder(turn: Turn) -> str:
    if turn.client in YOURS:
        return tr("{client} (with your lock)", client=turn.client)
    return tr("{client} (with kazoo's lock)", client=turn.client)
