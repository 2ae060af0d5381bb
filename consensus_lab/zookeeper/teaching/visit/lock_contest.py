"""Client processes that compete for a learner's lock, and the store to which the holders write.

Nothing here is simulated. Each client reports what it believes, and the line of nodes is read from the servers.
"""

import asyncio
import json
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import NamedTuple

from consensus_lab.installation import python_command
from consensus_lab.kernel import Context
from consensus_lab.kernel.context import Send, TimeLimit
from consensus_lab.language.sentences import tr, translated
from consensus_lab.user_code.time_limit import rule_limit
from consensus_lab.zookeeper.client import SessionExpiredError, again
from consensus_lab.zookeeper.connect.client import Client
from consensus_lab.zookeeper.serve.faults.child import END_OF_OUTPUT, Child
from consensus_lab.zookeeper.teaching.own_server import lock_words
from consensus_lab.zookeeper.teaching.own_server.lock_classes import lock_and_store
from consensus_lab.zookeeper.teaching.own_server.lock_words import CLIENTS, Harm
from consensus_lab.zookeeper.teaching.own_server.own_lock import OwnLock
from consensus_lab.zookeeper.teaching.simulation.messages import Write
from consensus_lab.zookeeper.teaching.visit import lock_client
from consensus_lab.zookeeper.teaching.visit.lock_client import Mistake, Report
from consensus_lab.zookeeper.teaching.visit.servers import Servers, Setback, unused_path

SESSION_TIMEOUT = 10.0  # seconds, as in the course's stories
LOOK_EVERY = 0.25  # seconds


class LockNode(NamedTuple):
    """A child of the lock's znode."""

    path: str
    session: int  # of its owner; 0 if it is not ephemeral

    @property
    def number(self) -> str:
        return lock_words.number_of(self.path)


class StoreWrite(NamedTuple):
    client: str
    token: int
    is_accepted: bool


class Contender(Child):
    """The process of one client. Unlike a server, it reports without being asked."""

    def __init__(self, name: str, folder: Path) -> None:
        super().__init__(python_command("-m", lock_client.__name__), folder / f"{name}.txt")
        self.name = name
        self.report = Report()
        self.silent_since: float | None = None  # when we killed or paused it
        self.must_release = False

    def new_reports(self) -> Iterator[Report]:
        while not self._answers.empty():
            line = self._answers.get()
            if line != END_OF_OUTPUT:
                yield Report(*json.loads(line))

    @property
    def holds(self) -> bool:
        """Whether it believes that it holds the lock, and we have done nothing that should take the lock away."""
        return self.report.phase == "holding" and self.silent_since is None and not self.must_release

    @property
    def waits(self) -> bool:
        report = self.report
        return report.phase == "asking" and bool(report.server) and bool(report.watched or report.has_asked_often)

    def crash(self) -> None:
        self.silent_since = time.monotonic()
        self.kill()

    def pause(self) -> None:
        self.silent_since = time.monotonic()
        super().pause()

    def release(self) -> None:
        self.must_release = True
        self.tell("release")


class Contest:
    """The clients and their store. The owner must call `close`. Raises BadInput if the lock cannot be loaded."""

    def __init__(self, servers: Servers, own: OwnLock, names: Sequence[str] = CLIENTS) -> None:
        self.servers = servers
        self._names = names
        self.own = own
        _, self._store_class = lock_and_store(own.sources)
        self.clients: list[Contender] = []
        self.reset()

    def reset(self) -> None:
        """End the clients of an earlier run, and begin with an empty store."""
        self.close()
        self.clients = [Contender(name, self.servers.ensemble.folder) for name in self._names]
        self.path = "/lock"
        self.line: list[LockNode] = []  # in the order of their creation
        self.read_at = 0.0  # when the line was last read
        self.modes: dict[int, str] = {}  # of the servers that run, such as "leader"
        self.writes: list[StoreWrite] = []
        self._store = self._store_class(fenced=True)
        self._store_calls = 0  # It asks its rule `takes` once for each write.
        self._store_mistake: Mistake | None = None
        self._reader: Client | None = None

    async def start(self) -> None:
        """Create the lock's znode, and wait until each client has a session."""
        servers = self.servers
        for client in self.clients:
            client.start()
        reader = await servers.client_at(servers.numbers)
        self.path = await unused_path(servers, reader, "lock")
        await servers.answer_to(reader.create(self.path))
        self._reader = reader
        sources = [asdict(source) for source in self.own.sources]
        for client in self.clients:
            client.tell("connect", client.name, servers.ensemble.connect_string, SESSION_TIMEOUT, self.path, sources)
        await self.until(
            lambda: all(client.report.phase == "idle" for client in self.clients),
            tr("The client gets no session from the servers."),
        )

    def close(self) -> None:
        for client in self.clients:
            client.kill()

    def rule_calls(self) -> Counter[str]:
        """How often the clients and the store have called each of the learner's rules so far."""
        calls = Counter(takes=self._store_calls)
        for client in self.clients:
            calls.update(dict(client.report.calls))
        return Counter({name: count for name, count in calls.items() if count and name in self.own.written})

    def owner_of(self, node: LockNode) -> Contender | None:
        return next((client for client in self.clients if node.session and client.report.session == node.session), None)

    def nodes_of(self, client: Contender) -> list[LockNode]:
        return [node for node in self.line if self.owner_of(node) is client]

    def watched_by(self, client: Contender) -> list[LockNode]:
        return [node for node in self.line if node.path in client.report.watched]

    # -- following the clients and the servers -------------------------------------------------------------------------

    async def until(self, condition: Callable[[], object], otherwise: str) -> None:
        """Wait for a condition. Raises Harm as soon as there is one, and Setback like `Servers.wait_for`."""
        await self.servers.wait_for(self._poll(condition), otherwise)

    async def _poll(self, condition: Callable[[], object]) -> None:
        while True:
            self._read_reports()
            # The servers are asked afterwards, so the line shows everything that the clients have reported.
            try:
                await self._read_servers()
            except SessionExpiredError:
                # Our own client sends no pings while the learner has suspended the screen. The contenders run on.
                self._reader = await self.servers.client_at(self.servers.numbers)
                continue
            await self._refuse_harm()
            if condition():
                return
            await asyncio.sleep(LOOK_EVERY)

    def _read_reports(self) -> None:
        for client in self.clients:
            for report in client.new_reports():
                if report.writes > client.report.writes:
                    self._write(client.name, report.token)
                client.report = report

    def _write(self, client: str, token: int) -> None:
        ctx = Context("store", client)
        self._store_calls += 1
        try:
            with rule_limit():
                self._store.write(Write(client, token), ctx)
        except (Exception, SystemExit, TimeLimit) as error:
            self._store_mistake = Mistake.of(error)._replace(rule="takes")
            return
        replies = [effect.message for effect in ctx.effects if isinstance(effect, Send)]
        self.writes.append(StoreWrite(client, token, any(reply.accepted for reply in replies)))

    async def _read_servers(self) -> None:
        reader = self._reader
        assert reader is not None
        states = await self.servers.states()
        self.modes = {number: state.mode for number, state in states.items()}
        await again(reader.sync, self.path)
        created = []
        for name in await again(reader.get_children, self.path):
            path = f"{self.path}/{name}"
            stat = await again(reader.exists, path)
            if stat is not None:
                created.append((stat.czxid, LockNode(path, stat.ephemeralOwner)))
        self.line = [node for _, node in sorted(created)]
        self.read_at = time.monotonic()

    # -- harms ---------------------------------------------------------------------------------------------------------

    async def _refuse_harm(self) -> None:
        if self._store_mistake is not None:
            raise _harm_of(self._store_mistake, tr("The store"))
        for client in self.clients:
            self._refuse_harm_of(client)
        holders = [client for client in self.clients if client.holds]
        if len(holders) > 1:
            # No lock can help it if a holder has lost its session, as when this computer was asleep.
            for client in holders:
                if not await self.has_session(client):
                    raise _unplanned_expiry(client)
            raise lock_words.two_holders(
                holders[0].name, holders[1].name, have_tickets=all(map(self.nodes_of, holders))
            )

    async def has_session(self, client: Contender) -> bool:
        sessions = await asyncio.to_thread(self.servers.ensemble.control.sessions)
        return any(session.id == client.report.session for session in sessions)

    def _refuse_harm_of(self, client: Contender) -> None:
        name = client.name
        if client.report.mistake:
            raise _harm_of(Mistake(*client.report.mistake), name)
        if not (client.runs or client.killed):
            raise Harm(tr("{client}'s process has ended by itself. {reason}", client=name, reason=client.last_line()))
        if client.report.phase == "expired" and client.silent_since is None:
            raise _unplanned_expiry(client)
        own_nodes = self.nodes_of(client)
        if len(own_nodes) > 1 and client.waits and self.watched_by(client) == own_nodes[-2:-1]:
            raise lock_words.waits_for_itself(name)


def _harm_of(mistake: Mistake, who: str) -> Harm:
    sentence = tr("{who} has stopped with {error}", who=who, error=translated(mistake.error))
    if mistake.file:
        sentence += tr(" ({file}, line {line})", file=mistake.file, line=mistake.line)
    return Harm(sentence, mistake.rule)


def _unplanned_expiry(client: Contender) -> Setback:
    sentence = (
        "{client}'s session has expired, although you neither killed nor paused {client}. This computer may have been "
        "asleep or very busy, or a server's rule for sessions may be wrong."
    )
    return Setback(tr(sentence, client=client.name))
