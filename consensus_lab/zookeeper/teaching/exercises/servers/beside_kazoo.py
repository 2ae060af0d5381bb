"""A student's recipe beside kazoo's on one real server: both libraries use the same lock, election or queue.

The server, kazoo's client and the student's client run in this process. No check depends on timing. After each step,
`settle` waits until the student's client has nothing left to do, and then the result is certain.
"""

import asyncio
import threading
from asyncio import to_thread
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

import pytest
from kazoo.client import KazooClient

from consensus_lab.grading.findings import ASKED, Refuted, not_written, overridden_by
from consensus_lab.grading.runner.system import has_server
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

SERVER_SETTINGS = ("forceSync=no", "maxSessionTimeout=600000")
SESSION = 600.0
"""The session timeout in seconds. It is so long that no session expires just because the machine is busy."""
STUDENT_NAME = "0"
"""The student's `zk.me`. The names of kazoo's nodes begin with random digits, and this name sorts before them."""
ROOT = "/app"
LOOP_TURNS = 20
"""How many turns the event loop gets after each answer, so that tasks which wait for one another can all run."""
MOST_ROUNDS = 50
"""A recipe that still sends requests after this many round trips is polling instead of waiting for an event."""

Scenario = Callable[[Any, "StudentClient", KazooClient], Awaitable[None]]
"""A function that is given the student's class and both clients, and checks how they work together."""


class StudentClient:
    """The student's client, and the recipe that runs in it."""

    def __init__(self, zk: ZooKeeper, server: BackgroundServer, student_class: type, question: str) -> None:
        self.zk = zk
        self.question = question  # what a report names as the thing that was tried
        self.leads = False  # whether the recipe is between its calls of `enter` and `leave`
        self._server = server
        self._rule = overridden_by(student_class)  # the name of the student's method or class, for a report
        self._task: asyncio.Future[Any] = asyncio.Future()  # a placeholder until `begin` starts a recipe

    # `begin` stores this object in the context variable OBSERVER, so the recipe's `enter`, `leave` and `write` call
    # these three methods.

    async def enter(self, name: str) -> None:
        self.leads = True

    async def leave(self, name: str) -> None:
        self.leads = False

    async def write(self, text: str, token: int) -> bool:
        return True  # These checks have no store, so every write counts as accepted.

    async def begin(self, recipe: Awaitable[Any]) -> None:
        """Start a recipe, and let it run as far as it can."""
        OBSERVER.set(self)
        self._task = asyncio.ensure_future(recipe)
        await self.settle()

    async def settle(self) -> None:
        """Wait until the recipe has finished, or waits for an event. Raises Refuted if it does neither, or fails.

        We send `sync` requests on the recipe's connection. The answer to each arrives after the events of all earlier
        changes. If the recipe sends nothing itself during two such round trips in a row, it must be waiting.
        """
        rounds = 0
        quiet_rounds = 0
        while quiet_rounds < 2:
            sent_before = self.zk.requests_sent
            await again(self.zk.sync, "/")
            await _let_other_tasks_run()
            only_sync_was_sent = self.zk.requests_sent == sent_before + 1
            quiet_rounds = quiet_rounds + 1 if only_sync_was_sent else 0
            rounds += 1
            self.require(rounds < MOST_ROUNDS, tr("it keeps sending requests instead of waiting for an event"))

        error = self._task.exception() if self.is_done else None
        if isinstance(error, NotImplementedError):
            raise not_written(error, self.question) from None
        self.require(error is None, f"{type(error).__name__}: {error}")

    async def expire(self) -> None:
        """End the session on the server, as if the client had been silent for too long.

        Then wait until the client knows that, and until it has a new session if the recipe asks for one.
        """
        assert self.zk.client_id is not None
        session, _password = self.zk.client_id
        lost = asyncio.Event()

        def on_state_change(state: KazooState) -> None:
            if state is KazooState.LOST:
                lost.set()

        async def expire_on_server() -> None:
            service = self._server.server.service
            service.core.expire(session, now())
            service.end_turn_soon()

        self.zk.add_listener(on_state_change)
        await to_thread(self._server.ask, expire_on_server())  # This runs in the server's own thread.
        await lost.wait()
        await _let_other_tasks_run()
        while self.zk.state is KazooState.SUSPENDED:
            await self.zk.state_change()

    @property
    def is_done(self) -> bool:
        return self._task.done()

    @property
    def result(self) -> Any:
        """What the recipe has returned. None while it waits."""
        return self._task.result() if self.is_done else None

    async def end(self) -> None:
        """Stop the recipe if it is still running."""
        self._task.cancel()
        await asyncio.gather(self._task, return_exceptions=True)

    def require(self, holds: bool, otherwise: str) -> None:
        """Raise Refuted with this sentence if something does not hold."""
        __tracebackhide__ = True
        if not holds:
            wrong = tr("{rule} fails when used together with kazoo: {wrong}", rule=self._rule, wrong=otherwise)
            raise Refuted(f"{wrong}\n  {tr(ASKED)} {self.question}")


async def _let_other_tasks_run() -> None:
    for _ in range(LOOP_TURNS):
        await asyncio.sleep(0)


def play(question: str, root: str, scenario: Scenario, kind: type) -> None:
    """Start a server, connect one client of each library, and play a scenario with the student's class `kind`.

    The student's client sees only the nodes below `root`. On a system without a server, the test is skipped, unless the
    mark ``points(..., server=True)`` has left it out altogether.
    """
    __tracebackhide__ = True
    if not has_server():
        pytest.skip(tr("it needs a real server, which cannot run on this system"))

    async def with_both(server: BackgroundServer, kazoo: KazooClient) -> None:
        # SESSION is a very long timeout, so that nothing fails just because the machine is busy.
        async with connect(f"127.0.0.1:{server.port}{root}", SESSION, name=STUDENT_NAME, patience=SESSION) as zk:
            student = StudentClient(zk, server, kind, question)
            try:
                await scenario(kind, student, kazoo)
            finally:
                await student.end()

    with TemporaryDirectory(prefix="consensus-lab-") as folder, serving(Path(folder), *SERVER_SETTINGS) as server:
        kazoo = KazooClient(f"127.0.0.1:{server.port}", timeout=SESSION)
        try:
            kazoo.start(SESSION)
            asyncio.run(with_both(server, kazoo))
        finally:
            kazoo.stop()
            kazoo.close()


def check(question: str, *, root: str = "") -> Callable[[Scenario], Callable[[type], None]]:
    """A decorator that turns a scenario into a check, which a test calls with the student's class.

    `question` says in a failure's report what was tried, such as "kazoo's Lock('/lock')". The student's client sees
    only the nodes below `root`. The check raises Refuted or NotWritten.
    """

    def decorate(scenario: Scenario) -> Callable[[type], None]:
        return partial(play, question, root, scenario)

    return decorate


# -- the scenarios -----------------------------------------------------------------------------------------------------
# `kind` is the student's class. `student.begin` starts a coroutine, and `student.is_done` tells whether it has ended.
# kazoo's calls block, so they run in a thread. The student's client can then go on in the event loop meanwhile.


@check("kazoo's Lock('/lock')")
async def shares_lock(kind: type[Lock], student: StudentClient, kazoo: KazooClient) -> None:
    """A student's lock and kazoo's `Lock` exclude each other."""
    first_kazoo_lock = kazoo.Lock("/lock")
    second_kazoo_lock = kazoo.Lock("/lock")
    await to_thread(first_kazoo_lock.acquire)
    lock = kind(student.zk, "/lock")
    await student.begin(lock.__aenter__())
    student.require(not student.is_done, tr("you get the lock while kazoo's client holds it"))

    await to_thread(first_kazoo_lock.release)
    await student.settle()
    student.require(student.is_done, tr("kazoo's client has released the lock, but you are still waiting"))
    kazoo_got_the_lock = await to_thread(second_kazoo_lock.acquire, blocking=False)
    student.require(not kazoo_got_the_lock, tr("kazoo's client gets the lock while you hold it"))

    await student.begin(lock.__aexit__())
    kazoo_got_the_lock = await to_thread(second_kazoo_lock.acquire, blocking=False)
    student.require(kazoo_got_the_lock, tr("you have released the lock, but kazoo's client is still waiting"))


class KazooMaster:
    """kazoo's `Election`, in a thread: its master leads until it is told to stop."""

    def __init__(self, client: KazooClient) -> None:
        self._leads = threading.Event()
        self._may_stop = threading.Event()
        election = client.Election("/election")
        self._running = asyncio.create_task(to_thread(election.run, self._lead))

    def _lead(self) -> None:
        self._leads.set()
        self._may_stop.wait()

    async def elected(self) -> None:
        """Wait until it leads."""
        await to_thread(self._leads.wait)

    async def stop(self) -> None:
        """Let it stop as soon as it leads."""
        self._may_stop.set()
        await self._running


@check("kazoo's Election('/election')")
async def shares_election(kind: type[Master], student: StudentClient, kazoo: KazooClient) -> None:
    """A student's master and kazoo's `Election` lead in turn."""
    first = KazooMaster(kazoo)
    try:
        await first.elected()
        master = kind(student.zk, "/election")
        await student.begin(master.run(master.lead))
        student.require(not student.leads, tr("you act as the leader while kazoo's client is the master"))
    finally:
        await first.stop()
    await student.settle()
    student.require(student.leads, tr("kazoo's client has stopped, but you do not take over"))

    student.zk.cnxn.host.hang_up()  # The connection breaks, but the session stays alive.
    await student.settle()
    student.require(not student.leads, tr("your connection was lost, but you still act as the leader"))
    student.require(student.is_done, tr("your connection was lost, but you do not let kazoo's client take over"))
    await KazooMaster(kazoo).stop()  # This returns only if a new master can be elected.


@check("kazoo's Queue('/queue')")
async def shares_queue(kind: type[Queue], student: StudentClient, kazoo: KazooClient) -> None:
    """A student's queue and kazoo's `Queue` take each element once, in order."""
    kazoo_queue = kazoo.Queue("/queue")
    queue = kind(student.zk, "/queue")
    for element in (b"first", b"second"):
        await to_thread(kazoo_queue.put, element)
    await student.begin(queue.get())
    student.require(student.result == b"first", tr("kazoo's client has added an element, but you do not take it"))
    taken_by_kazoo = await to_thread(kazoo_queue.get)
    student.require(taken_by_kazoo == b"second", tr("you took an element, and kazoo's client gets the wrong one"))

    await student.begin(queue.get())
    student.require(not student.is_done, tr("kazoo's client has taken the last element, but you do not wait"))
    await to_thread(kazoo_queue.put, b"third")
    await student.settle()
    student.require(student.result == b"third", tr("kazoo's client has added an element, but you do not take it"))


@check(f"kazoo's client.chroot = '{ROOT}'", root=ROOT)
async def shares_root(kind: type[ClientCnxn], student: StudentClient, kazoo: KazooClient) -> None:
    """A student's client and kazoo's have the same root, and call a node by the same name."""
    zk = student.zk
    try:  # Call the student's rule directly first, to report it if it is not written yet.
        kind.unchroot(zk.cnxn, f"{ROOT}/node")
    except NotImplementedError as error:
        raise not_written(error, student.question) from None
    zk.cnxn.__class__ = kind  # From here on, the open connection uses the student's rule.

    await to_thread(kazoo.ensure_path, ROOT)
    kazoo.chroot = ROOT
    await student.begin(zk.create("/node-", sequence=True))
    children = await to_thread(kazoo.get_children, "/")
    name = children[0]
    student.require(
        student.result == f"/{name}",
        tr("you call a node {mine}, but kazoo's client calls it {theirs}", mine=student.result, theirs=f"/{name}"),
    )

    changed = Watcher()
    await zk.get(f"/{name}", watch=changed)
    await student.begin(changed)  # awaiting a Watcher waits for its event
    await to_thread(kazoo.set, f"/{name}", b"new")
    await student.settle()
    student.require(student.is_done, tr("kazoo's client has changed a node, but your watcher is not notified"))


@check("kazoo's client.exists('/services/web')")
async def shares_services(kind: type[Instance], student: StudentClient, kazoo: KazooClient) -> None:
    """kazoo's client finds the server that a student's recipe registers, also after its session has expired."""

    async def is_visible() -> bool:
        stat = await to_thread(kazoo.exists, "/services/web")
        return stat is not None and stat.children_count == 1

    # The student's recipe registers the server 10.0.0.1:80 for the service "web".
    instance = kind(student.zk, "/services", "web", "10.0.0.1", 80)
    await student.begin(instance.stay_registered())
    student.require(await is_visible(), tr("kazoo's client does not find your server"))
    await student.expire()
    student.require(student.zk.connected, tr("your session has expired, but you do not start a new one"))
    await student.settle()
    student.require(await is_visible(), tr("your session has expired, and kazoo's client can no longer find you"))
