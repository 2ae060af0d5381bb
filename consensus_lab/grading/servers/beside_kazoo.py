"""A student's recipe beside kazoo's on one real server: both libraries use the same lock, election or queue.

The server, kazoo's client and the student's client run in this process. No check depends on the time. After each step,
`settle` waits until the student's client has nothing left to do, and then the result is certain.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Awaitable, Callable, Coroutine
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

import pytest
from kazoo.client import KazooClient

from consensus_lab.grading.findings import ASKED, Refuted, not_written, overridden_by
from consensus_lab.grading.servers import has_server
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client import KazooState, Watcher, ZooKeeper, again
from consensus_lab.zookeeper.client.cnxn import ClientCnxn
from consensus_lab.zookeeper.client.critical_section import OBSERVER
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.recipes.election import Master
from consensus_lab.zookeeper.recipes.locks import Lock
from consensus_lab.zookeeper.recipes.queues import Queue
from consensus_lab.zookeeper.recipes.services import Instance

if TYPE_CHECKING or has_server():
    from consensus_lab.zookeeper.serve.background import BackgroundServer, serving
    from consensus_lab.zookeeper.serve.service import now

SERVER = ("forceSync=no", "maxSessionTimeout=600000")
SESSION = 600.0
"""Seconds: no session ends because the machine is busy."""
NAME = "0"
"""The student's nodes come first by name, and kazoo's begin with random digits. So the order of names is certain."""
ROOT = "/app"
TURNS = 20
"""Turns of the event loop after each answer, for tasks that wait for one another."""
MOST_ROUNDS = 50
"""A recipe that still sends requests after so many answers does not wait for an event."""

Story = Callable[["Student", KazooClient], Awaitable[None]]


class Student:
    """The student's client, and what its recipe reports."""

    def __init__(self, zk: ZooKeeper, server: BackgroundServer, kind: type, question: str) -> None:
        self.zk = zk
        self._server = server
        self.leads = False
        self._rule = overridden_by(kind)
        self._question = question
        self._task: asyncio.Task[Any] | None = None

    async def enter(self, name: str) -> None:
        self.leads = True

    async def leave(self, name: str) -> None:
        self.leads = False

    async def write(self, text: str, token: int) -> bool:
        return True

    async def begin(self, recipe: Coroutine[Any, Any, Any]) -> None:
        """Start a recipe, and let it run as far as it can."""
        OBSERVER.set(self)
        self._task = asyncio.create_task(recipe)
        await self.settle()

    async def settle(self) -> None:
        """Wait until the recipe has finished, or waits for an event. Raises Refuted if it does neither, or fails.

        The answer to `sync` comes after all events of earlier changes. If the recipe has sent nothing since then, it
        waits.
        """
        quiet = rounds = 0
        while quiet < 2:
            sent = self.zk.requests_sent
            await again(self.zk.sync, "/")
            for _ in range(TURNS):
                await asyncio.sleep(0)
            quiet = quiet + 1 if self.zk.requests_sent == sent + 1 else 0
            rounds += 1
            self.require(rounds < MOST_ROUNDS, tr("it sends requests again and again, and does not wait for an event"))
        if self.is_done:
            self._report_failure()

    async def expire(self) -> None:
        """End the session on the server, as if the client had been silent for too long. Wait until the client knows it,
        and until a new session has begun if the recipe asks for one.
        """
        assert self.zk.client_id is not None
        lost, session = asyncio.Event(), self.zk.client_id[0]
        self.zk.add_listener(lambda state: lost.set() if state is KazooState.LOST else None)

        async def end() -> None:
            service = self._server.server.service
            service.core.expire(session, now())
            service.end_turn_soon()

        await asyncio.to_thread(self._server.ask, end())
        await lost.wait()
        for _ in range(TURNS):
            await asyncio.sleep(0)
        while self.zk.state is KazooState.SUSPENDED:
            await self.zk.state_change()

    @property
    def is_done(self) -> bool:
        """Whether the recipe has finished."""
        return self._task is not None and self._task.done()

    @property
    def result(self) -> Any:
        """What the recipe has returned. None while it waits."""
        return self._task.result() if self._task is not None and self._task.done() else None

    async def end(self) -> None:
        """Stop the recipe if it is still running."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)

    def require(self, holds: bool, otherwise: str) -> None:
        """Raise Refuted with this sentence if something does not hold."""
        __tracebackhide__ = True
        if not holds:
            wrong = tr("{rule} fails beside kazoo: {wrong}", rule=self._rule, wrong=otherwise)
            raise Refuted(f"{wrong}\n  {tr(ASKED)} {self._question}")

    def _report_failure(self) -> None:
        __tracebackhide__ = True
        error = self._task.exception() if self._task is not None else None
        if isinstance(error, NotImplementedError):
            raise not_written(error, self._question) from None
        self.require(error is None, f"{type(error).__name__}: {error}")


def play(kind: type, question: str, story: Story, *, root: str = "") -> None:
    """Start a server, connect one client of each library, and play a story with them. The student's client sees only
    the nodes below `root`.

    The mark ``points(..., server=True)`` leaves such a test out where there is no server. One without it is skipped.
    """
    __tracebackhide__ = True
    if not has_server():
        pytest.skip(tr("it needs a real server, which cannot run on this system"))

    async def with_both(server: BackgroundServer, theirs: KazooClient) -> None:
        async with connect(f"127.0.0.1:{server.port}{root}", SESSION, name=NAME, patience=SESSION) as zk:
            student = Student(zk, server, kind, question)
            try:
                await story(student, theirs)
            finally:
                await student.end()

    with TemporaryDirectory(prefix="consensus-lab-") as folder, serving(Path(folder), *SERVER) as server:
        theirs = KazooClient(f"127.0.0.1:{server.port}", timeout=SESSION)
        try:
            theirs.start(SESSION)
            asyncio.run(with_both(server, theirs))
        finally:
            theirs.stop()
            theirs.close()


# -- the stories -------------------------------------------------------------------------------------------------------


def shares_lock(kind: type[Lock]) -> None:
    """A student's lock and kazoo's `Lock` exclude each other. Raises Refuted and NotWritten."""
    __tracebackhide__ = True

    async def story(student: Student, theirs: KazooClient) -> None:
        in_thread = asyncio.to_thread
        first, second = theirs.Lock("/lock"), theirs.Lock("/lock")
        await in_thread(first.acquire)
        lock = kind(student.zk, "/lock")
        await student.begin(lock.__aenter__())
        student.require(not student.is_done, tr("you get the lock while kazoo's client holds it"))
        await in_thread(first.release)
        await student.settle()
        student.require(student.is_done, tr("kazoo's client has released the lock, and you still wait"))
        student.require(
            not await in_thread(second.acquire, blocking=False), tr("kazoo's client gets the lock while you hold it")
        )
        await student.begin(lock.__aexit__())
        student.require(
            await in_thread(second.acquire, blocking=False), tr("you have released the lock, and kazoo's client waits")
        )

    play(kind, "kazoo's Lock('/lock')", story)


class TheirMaster:
    """kazoo's `Election`, in a thread: its master leads until it is told to stop."""

    def __init__(self, client: KazooClient) -> None:
        self._leads, self._may_stop = threading.Event(), threading.Event()
        self._running = asyncio.create_task(asyncio.to_thread(client.Election("/election").run, self._lead))

    def _lead(self) -> None:
        self._leads.set()
        self._may_stop.wait()

    async def elected(self) -> None:
        """Wait until it leads."""
        await asyncio.to_thread(self._leads.wait)

    async def stop(self) -> None:
        """Let it stop as soon as it leads."""
        self._may_stop.set()
        await self._running


def shares_election(kind: type[Master]) -> None:
    """A student's master and kazoo's `Election` lead in turn. Raises Refuted and NotWritten."""
    __tracebackhide__ = True

    async def story(student: Student, theirs: KazooClient) -> None:
        first = TheirMaster(theirs)
        try:
            await first.elected()
            master = kind(student.zk, "/election")
            await student.begin(master.run(master.lead))
            student.require(not student.leads, tr("you lead while kazoo's client is the master"))
        finally:
            await first.stop()
        await student.settle()
        student.require(student.leads, tr("kazoo's client has stopped, and you do not lead"))
        student.zk.cnxn.host.hang_up()
        await student.settle()
        student.require(not student.leads, tr("your connection was lost, and you still lead"))
        student.require(student.is_done, tr("your connection was lost, and you do not let kazoo's client lead"))
        await TheirMaster(theirs).stop()

    play(kind, "kazoo's Election('/election')", story)


def shares_queue(kind: type[Queue]) -> None:
    """A student's queue and kazoo's `Queue` take each element once, in order. Raises Refuted and NotWritten."""
    __tracebackhide__ = True

    async def story(student: Student, theirs: KazooClient) -> None:
        in_thread = asyncio.to_thread
        added, queue = theirs.Queue("/queue"), kind(student.zk, "/queue")
        for element in (b"first", b"second"):
            await in_thread(added.put, element)
        await student.begin(queue.get())
        student.require(student.result == b"first", tr("kazoo's client has added an element, and you do not take it"))
        student.require(
            await in_thread(added.get) == b"second",
            tr("you took an element, and kazoo's client gets a wrong one"),
        )
        await student.begin(queue.get())
        student.require(not student.is_done, tr("kazoo's client has taken the last element, and you do not wait"))
        await in_thread(added.put, b"third")
        await student.settle()
        student.require(student.result == b"third", tr("kazoo's client has added an element, and you do not take it"))

    play(kind, "kazoo's Queue('/queue')", story)


def shares_root(kind: type[ClientCnxn]) -> None:
    """A student's client and kazoo's have the same root, and call a node by the same name. Raises Refuted and
    NotWritten.
    """
    __tracebackhide__ = True
    question = f"kazoo's client.chroot = '{ROOT}'"

    async def story(student: Student, theirs: KazooClient) -> None:
        zk, in_thread = student.zk, asyncio.to_thread
        try:
            kind.unchroot(zk.cnxn, f"{ROOT}/node")
        except NotImplementedError as error:
            raise not_written(error, question) from None
        zk.cnxn.__class__ = kind
        await in_thread(theirs.ensure_path, ROOT)
        theirs.chroot = ROOT
        await student.begin(creating(zk))
        name = (await in_thread(theirs.get_children, "/"))[0]
        student.require(
            student.result == f"/{name}",
            tr("you call a node {mine}, and kazoo's client calls it {theirs}", mine=student.result, theirs=f"/{name}"),
        )
        changed = Watcher()
        await zk.get(f"/{name}", watch=changed)
        await student.begin(waiting(changed))
        await in_thread(theirs.set, f"/{name}", b"new")
        await student.settle()
        student.require(student.is_done, tr("kazoo's client has changed a node, and your watcher hears nothing"))

    play(kind, question, story, root=ROOT)


async def creating(zk: ZooKeeper) -> str:
    """Create a node, as a recipe."""
    return await zk.create("/node-", sequence=True)


async def waiting(watcher: Watcher) -> None:
    """Wait for an event, as a recipe."""
    await watcher


def shares_services(kind: type[Instance]) -> None:
    """kazoo's client finds the server that a student's recipe registers, also after its session has expired. Raises
    Refuted and NotWritten.
    """
    __tracebackhide__ = True

    async def story(student: Student, theirs: KazooClient) -> None:
        async def finds() -> bool:
            known = await asyncio.to_thread(theirs.exists, "/services/web")
            return known is not None and known.children_count == 1

        await student.begin(kind(student.zk, "/services", "web", "10.0.0.1", 80).stay_registered())
        student.require(await finds(), tr("kazoo's client does not find your server"))
        await student.expire()
        student.require(student.zk.connected, tr("your session has expired, and you do not begin a new one"))
        await student.settle()
        student.require(await finds(), tr("your session has expired, and kazoo's client does not find you any more"))

    play(kind, "kazoo's client.exists('/services/web')", story)
