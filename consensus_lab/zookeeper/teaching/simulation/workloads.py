"""A workload says what the tree holds at the start of a run, what each client does, and which harms are looked for.

A story names it in its cast, apart from the `recipe` or `part` that is on trial. So the same workload runs on a faulty
class, on the library's, and on a learner's.

An invariant may only read a node's state, because the model checker merges equal states with different pasts. The nodes
of a workload therefore keep in fields what its harms need to know of the past. Other casts don't pay for that.
"""

from collections.abc import Callable, Coroutine, Hashable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, ClassVar

from consensus_lab.kernel import Address, Context, Invariant
from consensus_lab.zookeeper.client.api import ZooKeeper
from consensus_lab.zookeeper.client.critical_section import OBSERVER
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.calls import Change, Conversation, changes_in, continued
from consensus_lab.zookeeper.teaching.simulation.client_process import LateClient, ZooKeeperClient
from consensus_lab.zookeeper.teaching.simulation.live_client import LiveClient, Recipe
from consensus_lab.zookeeper.teaching.simulation.live_server import NOBODY, Received, ServerEntry
from consensus_lab.zookeeper.teaching.simulation.server_process import ZooKeeperServer

Job = Callable[..., Coroutine[Any, Any, object]]
"""The program of one client: ``async def job(zk, recipe)``, or ``async def job(zk)`` if the cast has no recipe."""


class Workload:
    """The base class of workloads. A subclass sets those attributes that it needs, and is never instantiated."""

    # The znodes that exist from the start, with their data. A parent comes before its children.
    nodes: ClassVar[Mapping[str, bytes]] = {}
    # The client that owns each of these nodes that is ephemeral.
    owners: ClassVar[Mapping[str, Address]] = {}
    # A client without a job waits for commands. If there are no jobs at all, every client runs the cast's recipe.
    jobs: ClassVar[Mapping[Address, Job]] = {}
    # If there are any, they replace the usual invariants, except for NO-ERROR.
    harms: ClassVar[tuple[Invariant, ...]] = ()


def report(sentence: str, value: Hashable = "") -> None:
    """Let a job tell what it has done, as in ``report("{client} gets the number {value}", 3)``.

    The board shows the sentence. A harm can read the report even after the client has crashed.
    """
    client = OBSERVER.get()
    if isinstance(client, LiveClient):
        client.report(m.Reported(sentence, value))


@dataclass(kw_only=True)
class WorkloadClient(ZooKeeperClient):
    """A client that may have a job of its own, and that remembers its calls and notifications until it crashes."""

    job: Job | None = None  # It is called with the client's recipe, in place of that recipe's `play`.
    conversation: Conversation = ()
    reports: tuple[m.Reported, ...] = ()  # Unlike the run's decisions, these are forgotten in a crash.
    sleeps: int = 0  # the timers that its program has set, and that have yet to fire

    @property
    def only_waits(self) -> bool:
        """Whether its program is connected and running, but can go on only after a notification."""
        view = self.view
        is_busy = bool(view.pending or view.holds or self.sleeps)
        return view.state is KeeperState.CONNECTED and not view.ended and not is_busy

    def _program(self) -> Recipe | None:
        return partial(_start_job, self.job, self.recipe) if self.job else self.recipe

    def hear(self, received: Any, ctx: Context) -> None:
        super().hear(received, ctx)
        (entry,) = self.history(1)
        self.conversation = continued(self.conversation, entry)
        self.reports += tuple(message for message in entry.outcome.other_messages if isinstance(message, m.Reported))
        self.sleeps += len(entry.outcome.sleeps)
        if isinstance(received, m.Slept):
            self.sleeps -= 1


def _start_job(job: Job, recipe: object, zk: ZooKeeper) -> Coroutine[Any, Any, object]:
    return job(zk, recipe)


@dataclass(kw_only=True)
class LateWorkloadClient(LateClient, WorkloadClient):
    """A client of a workload that starts only at the command `Connect`."""


@dataclass(kw_only=True)
class WorkloadServer(ZooKeeperServer):
    """A server that starts with the nodes of a workload, and remembers the changes to its tree until it crashes."""

    workload: type[Workload]
    changes: tuple[Change, ...] = ()
    changing_sessions: tuple[int, ...] = ()  # for each of these changes, the session of its client, or else 0
    # These two are kept only by a server that has expiry buckets.
    silent_ticks: tuple[tuple[int, int], ...] = ()  # (open session, the ticks since its last message)
    expired_after: tuple[tuple[Address, int], ...] = ()  # (client, those ticks when its session expired)

    def initial_nodes(self) -> tuple[Received, ...]:
        requests = []
        for path in self.nodes:
            owner = self.workload.owners.get(path, NOBODY)
            mode = m.CreateMode.EPHEMERAL if owner else m.CreateMode.PERSISTENT
            data = self.workload.nodes.get(path, b"")
            requests.append(Received(owner, m.Create(path, mode, data)))
        return tuple(requests)

    def _pass_to_server(self, client: Address, message: Any, ctx: Context) -> None:
        super()._pass_to_server(client, message, ctx)
        (entry,) = self.history(1)
        for change in changes_in(entry):
            self.changes += (change,)
            self.changing_sessions += (dict(entry.before.connected).get(change.client, 0),)
        if self.detail.buckets:
            self._count_silence(entry)

    def _count_silence(self, entry: ServerEntry) -> None:
        client, message = entry.received
        silences = dict(self.silent_ticks)
        if isinstance(message, m.ServerTick):
            for session in silences:
                silences[session] += 1
                if self.view.has_ended(session):
                    self.expired_after += ((self.view.client_of(session), silences[session]),)
        elif message is not None and client in self.connected:
            session = dict(self.view.connected)[client]
            silences[session] = 0
        self.silent_ticks = tuple((session, ticks) for session, ticks in silences.items() if self.view.is_open(session))
