"""Plays "Run my lock" for the site: three clients compete for the learner's lock on three simulated servers.

The run depends only on the learner's code and actions, so each request plays it again from its beginning. The page
(`player/step/trial.js`) gets a *moment* for each change that matters to the lock, and none of the servers' messages.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, NamedTuple

from consensus_lab.grading.workbook import Workbook
from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.trace import MICROSECOND
from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim import RuleFailed, World
from consensus_lab.sim.faults import Crash, Pause, Resume
from consensus_lab.sim.moves import StartHeartbeats
from consensus_lab.sim.pickers import Seeded, steps_of
from consensus_lab.zookeeper.client import NodeExistsError, ZooKeeper, again, enter, leave, write
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.recipes.locks import Lock
from consensus_lab.zookeeper.teaching.own_server.lock_classes import lock_and_store
from consensus_lab.zookeeper.teaching.own_server.own_lock import OwnLock
from consensus_lab.zookeeper.teaching.simulation.cast import STORE
from consensus_lab.zookeeper.teaching.simulation.ensemble import Member, ensemble
from consensus_lab.zookeeper.teaching.simulation.invariants import clients_of
from consensus_lab.zookeeper.teaching.simulation.store_process import Store

Json = dict[str, Any]

CLIENTS = ("c1", "c2", "c3")
SERVERS = ("n1", "n2", "n3")
PATH = "/lock"
WRITE_INTERVAL = 2  # seconds
PATIENCE = 30
"""The seconds that the run waits for the lock to recover, which are three session timeouts."""
MOST_STEPS = 2_000
"""This ends the same wait if a lock asks the servers again and again."""
REJECTED = "rejected"
"""A client enters the section with this name to let the run know that the store has rejected its write."""


def played(book: Workbook, actions: Sequence[str]) -> Json:
    """Return what follows from the last of these actions, or from the start. Raises BadInput."""
    own = OwnLock()
    own.add_workbook(book)
    run = LockRun(_cast(*lock_and_store(own.sources)))
    script = {
        "kill-holder": (tr("Kill the holder"), run.kill_holder),
        "kill-leader": (tr("Kill the leader"), run.kill_leader),
        "pause-holder": (tr("Pause the holder"), run.pause_holder),
    }
    try:
        run.start()
        for action in actions:
            run.moments.clear()
            _, act = script[action]
            act()
    except (LockFailed, RuleFailed) as failure:
        outcome: Json = {"result": _described(failure), "isHarmful": True, "next": None}
    else:
        offers = [{"action": name, "label": label} for name, (label, _) in script.items() if name not in actions]
        result = tr("{client} holds the lock.", client=run.facts.holders[0])
        outcome = {"result": result, "isHarmful": False, "next": offers[0] if offers else None}
    limits = tr("The simulated servers are the library's, and one run can miss a mistake.")
    return outcome | {"moments": run.moments, "credits": [*own.credits(), limits]}


def _described(failure: Exception) -> str:
    error = failure.__cause__
    if error is None:
        return translated(str(failure))
    return tr("The run has stopped at an error: {error}", error=f"{type(error).__name__}: {translated(str(error))}")


def _cast(lock_class: type[Lock], store_class: type[Store]) -> Cast:
    async def compete(zk: ZooKeeper) -> None:
        """Take the lock, and write to the store for as long as it accepts that."""
        with suppress(NodeExistsError):
            await again(zk.create, PATH)
        await zk.sleep(1 + CLIENTS.index(zk.me))  # so that they stand in the order of their names
        async with lock_class(zk, PATH) as token:
            await enter(PATH)
            while await write(zk.me, token):
                await zk.sleep(WRITE_INTERVAL)
            await leave(PATH)
            await enter(REJECTED)

    cast = ensemble(len(SERVERS), CLIENTS, early=CLIENTS)
    processes: dict[Address, Any] = {**cast.processes, STORE: store_class(fenced=True)}
    for name in CLIENTS:
        processes[name] = replace(processes[name], recipe=compete, store=STORE)
    return replace(cast, processes=processes)


class LockFailed(Exception):
    """The run has shown harm, which the message describes."""


class Facts(NamedTuple):
    """What matters to the lock in one state of the run."""

    leader: Address = ""  # empty while no leader serves clients
    line: tuple[str, ...] = ()  # the lock's nodes in the order of their creation, as the latest leader has them
    sessions: frozenset[int] = frozenset()  # those that are open, likewise
    holders: tuple[Address, ...] = ()  # the clients with an open session that believe that they hold the lock
    connected: tuple[Address, ...] = ()
    rejected: tuple[Address, ...] = ()  # the clients whose write the store has rejected
    writer: str = ""  # whose text the store has


class LockRun:
    """Each action plays on until the lock has recovered from it, or else raises LockFailed."""

    def __init__(self, cast: Cast) -> None:
        self.world = World.of(cast).take(StartHeartbeats())
        self.facts = Facts()
        self.moments: list[Json] = []
        self._picker = Seeded(1)
        self._client_of_session: dict[int, Address] = {}

    # -- the learner's actions -----------------------------------------------------------------------------------------

    def start(self) -> None:
        self._play_until(lambda: self._is_settled() and len(self.facts.line) >= len(CLIENTS))

    def kill_holder(self) -> None:
        holder = self.facts.holders[0]
        self.world = self.world.take(Crash(holder))
        self._observe(tr("You kill {client}. Its session is still open.", client=holder))
        self._play_until(self._is_settled)

    def kill_leader(self) -> None:
        leader = self.facts.leader
        self.world = self.world.take(Crash(leader))
        self._observe(tr("You kill the leader, {server}.", server=leader))
        self._play_until(self._is_settled)
        self._observe(tr("The clients are connected again, with the same sessions."))

    def pause_holder(self) -> None:
        holder = self.facts.holders[0]
        self.world = self.world.take(Pause(holder))
        self._observe(tr("You pause {client}, as a long garbage collection would.", client=holder))
        self._play_until(lambda: holder not in self.facts.holders and self._is_settled())
        self.world = self.world.take(Resume(holder))
        self._observe(tr("{client} wakes up, and still believes that it holds the lock.", client=holder))
        self._play_until(lambda: holder in self.facts.rejected)

    def _is_settled(self) -> bool:
        facts = self.facts
        are_connected = len(facts.connected) == len(clients_of(self.world))
        return bool(facts.leader) and are_connected and facts.holders == (facts.writer,)

    def _play_until(self, is_done: Callable[[], bool]) -> None:
        self._play(PATIENCE, is_done)
        if not is_done():
            raise LockFailed(tr("After {count} seconds, the clients are still waiting.", count=PATIENCE))
        self._play(0.5, lambda: False)  # A second client may be just about to take the lock.

    def _play(self, seconds: float, is_done: Callable[[], bool]) -> None:
        deadline = self.world.now + seconds * MICROSECOND
        for step in steps_of(self.world, self._picker, steps=MOST_STEPS):
            self.world = step.world
            self._observe()
            self._check()
            if is_done() or self.world.now > deadline:
                return
        raise LockFailed(tr("The clients keep sending requests instead of waiting, so the simulation stops here."))

    # -- what has happened ---------------------------------------------------------------------------------------------

    @property
    def _store(self) -> Store:
        store = self.world.processes[STORE]
        assert isinstance(store, Store)
        return store

    def _observe(self, *sentences: str) -> None:
        """Bring the facts up to date, and add a moment if there is anything to say."""
        before = self.facts
        self.facts = self._present_facts()
        for name, client in clients_of(self.world).items():
            self._client_of_session[client.session] = name
        news = [*sentences, *self._changes_since(before)]
        if news:
            time = tr("{seconds} s", seconds=f"{self.world.now / MICROSECOND:.1f}")
            self.moments.append({"time": time, "sentence": " ".join(news), "rows": self._rows()})

    def _present_facts(self) -> Facts:
        facts = self.facts._replace(leader="", writer=self._store.text)
        for name, server in self.world.processes.items():
            if isinstance(server, Member) and server.leads and server.clients.server:
                database = server.history.application.database
                nodes = database.tree.nodes
                paths = [path for path in nodes if path.startswith(f"{PATH}/")]
                paths.sort(key=lambda path: nodes[path].czxid)
                line = tuple(path.removeprefix(f"{PATH}/") for path in paths)
                facts = facts._replace(leader=name, line=line, sessions=frozenset(database.sessions))
        clients = clients_of(self.world).items()
        return facts._replace(
            holders=tuple(name for name, each in clients if PATH in each.holds and each.session in facts.sessions),
            connected=tuple(name for name, each in clients if each.state is KeeperState.CONNECTED),
            rejected=tuple(name for name, each in clients if REJECTED in each.holds),
        )

    def _changes_since(self, before: Facts) -> Iterator[str]:
        now = self.facts
        if now.leader and now.leader != before.leader:
            yield tr("The servers have elected {server} as their leader.", server=now.leader)
        for session in sorted(before.sessions - now.sessions):
            yield tr("The session of {client} expires.", client=self._client_of_session.get(session, hex(session)))
        for node in _added(now.line, before.line):
            yield tr("The node {node} is deleted.", node=node)
        for node in _added(before.line, now.line):
            yield tr("The node {node} joins the line.", node=node)
        for client in _added(before.holders, now.holders):
            yield tr("{client} takes the lock.", client=client)
        if now.writer != before.writer:
            yield tr("The store accepts a write from {client}.", client=now.writer)
        for client in _added(before.rejected, now.rejected):
            yield tr("The store rejects a write from {client}.", client=client)

    def _check(self) -> None:
        if len(self.facts.holders) > 1:
            first, second, *_ = self.facts.holders
            raise LockFailed(tr("Two holders: {first} and {second} both hold the lock.", first=first, second=second))
        if self._store.overwritten:
            sentence = "A stale write: {client} has lost the lock, but has overwritten its successor's data."
            raise LockFailed(tr(sentence, client=self.facts.writer))
        for name, client in clients_of(self.world).items():
            if client.session not in self.facts.sessions:
                continue
            if name in self.facts.rejected:
                raise LockFailed(tr("The store has rejected {client}, although it held the lock.", client=name))
            if client.recipe_ended:
                raise LockFailed(translated(f"the recipe of {name} {client.recipe_ended}"))

    # -- the picture ---------------------------------------------------------------------------------------------------

    def _rows(self) -> list[Json]:
        store = self._store
        written = _box(tr("written by {client}", client=store.text), tr("highest token: {token}", token=store.newest))
        return [
            {"title": tr("Servers"), "boxes": [self._server_box(name) for name in SERVERS]},
            {"title": PATH, "boxes": [_box("", node) for node in self.facts.line]},
            {"title": tr("Clients"), "boxes": [self._client_box(name) for name in CLIENTS]},
            {"title": tr("The store"), "boxes": [written] if store.text else []},
        ]

    def _server_box(self, name: Address) -> Json:
        if name not in self.world.processes:
            return _box(name, tr("✗ killed"), "stopped")
        if name == self.facts.leader:
            return _box(name, tr("leader"), "leading")
        return _box(name, tr("follower") if self.facts.leader else tr("has no leader"))

    def _client_box(self, name: Address) -> Json:
        client = clients_of(self.world).get(name)
        if client is None:
            return _box(name, tr("✗ killed"), "stopped")
        if self.world.machines[name].paused:
            return _box(name, tr("paused"), "stopped")
        if name in self.facts.holders:
            return _box(name, tr("holds the lock"), "leading")
        if client.holds:
            return _box(name, tr("has lost the lock"))
        return _box(name, tr("waits"))


def _box(name: str, state: str, tone: str = "") -> Json:
    return {"name": name, "state": state, "tone": tone}


def _added(before: Sequence[str], after: Sequence[str]) -> list[str]:
    return [each for each in after if each not in before]
