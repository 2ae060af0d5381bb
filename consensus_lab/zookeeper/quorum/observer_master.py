"""Lets observers follow a follower instead of the leader, to reduce the leader's load.

The follower brings its observers up to date from its own log, and passes on what the
leader commits. It sends their clients' requests to the leader like those of its own
clients. The leader answers syncs and session checks in order, so the follower keeps a
queue of who asked for each.

An observer's packets arrive wrapped in `OfObserver`, because the follower receives the
same types of packets from its leader. (Apache: ObserverMaster.java,
LearnerHandler.java.)
"""

from collections import deque
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Protocol

from consensus_lab.kernel import Address, Context, message
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.learner_handler import LearnerHandler, Stage, Sync
from consensus_lab.protocols.zab.server import Settings
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.quorum.reconfig import informs
from consensus_lab.zookeeper.quorum.replica import ServerHistory
from consensus_lab.zookeeper.quorum.snapshots import SnapshotLimit, needs_tree

Asker = tuple[Address, int]
"""An observer and the number of its connection, or this server itself and 0."""


@message
class OfObserver:
    """A packet that one of a follower's observers has sent to it."""

    word: Any  # the packet

    def __hash__(self) -> int:
        return hash(type(self.word))


@message
class ObserverTick:
    """Timer: it is time to ping the observers."""


class Master(Protocol):
    """All that `ObserverMaster` may use of its follower. It can set none of it."""

    @property
    def settings(self) -> Settings: ...
    @property
    def history(self) -> ServerHistory: ...
    @property
    def current_epoch(self) -> int: ...
    @property
    def leader(self) -> Address | None: ...
    @property
    def snapshot_limit(self) -> SnapshotLimit: ...

    def configuration_in(self, txn: m.Txn) -> object: ...
    def choose_sync(self, peer: m.Zxid) -> Sync: ...
    def queue(self, learner: Address, packets: Iterable[Any], ctx: Context) -> None: ...
    def pass_on_requests(
        self, words: Sequence[m.REQUEST | m.REVALIDATE], origin: Address, ctx: Context
    ) -> None: ...


@dataclass
class ObserverMaster:
    """The part of a follower that serves observers.

    Its methods get the follower as the argument `peer`. A field for it would be a
    circular reference, which the simulator could not copy. Apache ZooKeeper 3.9,
    ObserverMaster.
    """

    observers: dict[Address, LearnerHandler] = field(default_factory=dict)
    # Who asked for each sync and each session check that the leader has not answered.
    asked_syncs: deque[Asker] = field(default_factory=deque)
    asked_sessions: deque[Asker] = field(default_factory=deque)
    half_ticks: int = 0  # the clock for the observers' deadlines

    def hear(self, peer: Master, packet: object, ctx: Context) -> None:
        """Handle a packet from an observer, as a leader would."""
        observer = ctx.sender
        if isinstance(packet, m.Connect):
            # Until it serves, the follower does not know what is committed in its log.
            if peer.history.serving:
                self.accept(peer, observer, packet.connection, ctx)
        elif isinstance(packet, m.Closed):
            self.observers.pop(observer, None)
        elif observer in self.observers:
            handler = self.observers[observer]
            handler.deadline = self.half_ticks + 2 * peer.settings.sync_limit
            self.answer(peer, observer, handler, packet, ctx)

    def accept(
        self, peer: Master, observer: Address, connection: int, ctx: Context
    ) -> None:
        """Register an observer that has connected."""
        if not self.observers:
            peer.history.take_news()  # this starts to collect new commits
            ctx.set_timer(ObserverTick(), peer.settings.tick_time / 2)
        allowed_ticks = peer.settings.init_limit + peer.settings.sync_limit
        deadline = self.half_ticks + 2 * allowed_ticks
        handler = LearnerHandler(connection, deadline, participant=False)
        self.observers[observer] = handler
        ctx.send(observer, m.Connected(connection), eager=True)

    def answer(
        self,
        peer: Master,
        observer: Address,
        handler: LearnerHandler,
        packet: object,
        ctx: Context,
    ) -> None:
        """Answer one packet from a registered observer."""
        match packet:
            case m.OBSERVERINFO():
                peer.queue(observer, [m.LEADERINFO(m.Zxid(peer.current_epoch, 0))], ctx)
            case m.ACKEPOCH(zxid):
                self.update(peer, observer, handler, zxid, ctx)
            case m.ACK():
                if handler.stage is Stage.SYNCING:  # it acknowledges NEWLEADER
                    handler.stage = Stage.SYNCED
                    peer.queue(observer, [m.UPTODATE()], ctx)
            case m.PING(_, sessions):
                peer.history.application.client_service.touch(sessions)
            case Requests():
                peer.pass_on_requests(packet.requests, observer, ctx)
            case m.REQUEST() | m.REVALIDATE():
                peer.pass_on_requests((packet,), observer, ctx)
            case _:
                self.drop(observer, f"{observer} is no observer", ctx)

    def update(
        self,
        peer: Master,
        observer: Address,
        handler: LearnerHandler,
        last: m.Zxid,
        ctx: Context,
    ) -> None:
        """Send an observer the transactions after its `last`, and later all commits."""
        has_write_of_this_epoch = last.epoch == peer.current_epoch and last.counter != 0
        if has_write_of_this_epoch and last > peer.history.last_processed:
            # Such a write is committed, so it must not be truncated just because this
            # follower is behind. The observer will try again later.
            self.drop(observer, f"{observer} is ahead of this follower", ctx)
            return
        needs_snapshot = partial(needs_tree, peer.history, peer.settings, last)
        refusal = peer.snapshot_limit.refusal(self.observers, observer, needs_snapshot)
        if refusal:
            self.drop(observer, refusal, ctx)
            return
        history_packets = peer.choose_sync(last).queue
        new_leader = m.NEWLEADER(m.Zxid(peer.current_epoch, 0))
        peer.queue(observer, [*history_packets, new_leader], ctx)
        handler.stage = Stage.SYNCING

    def ping(self, peer: Master, ctx: Context) -> None:
        """Ping the observers twice per tick, as a leader does, and drop silent ones."""
        self.half_ticks += 1
        for observer, handler in sorted(self.observers.items()):
            is_overdue = handler.deadline < self.half_ticks
            # An observer that is catching up is silent until it has stored everything.
            if is_overdue and handler.stage is not Stage.SYNCING:
                self.drop(observer, f"{observer} is silent", ctx)
            elif handler.forwarding:
                peer.queue(observer, [m.PING(peer.history.last_processed)], ctx)
        if self.observers:
            ctx.set_timer(ObserverTick(), peer.settings.tick_time / 2)

    def drop(self, observer: Address, reason: str, ctx: Context) -> None:
        """Close the connection to an observer."""
        ctx.note(reason)
        del self.observers[observer]
        ctx.send(observer, m.Closed(), eager=True)

    def drop_all(self, ctx: Context) -> None:
        """Disconnect all observers, because this server has lost its leader."""
        for observer in self.observers:
            ctx.send(observer, m.Closed(), eager=True)
        ctx.cancel_timer(ObserverTick())
        self.observers = {}
        self.half_ticks = 0
        self.asked_syncs.clear()
        self.asked_sessions.clear()

    def inform(self, peer: Master, ctx: Context) -> None:
        """Send new commits to all observers that have been sent the history."""
        if not self.observers:
            peer.history.stop_news()
            return
        txns = peer.history.take_news()
        if not txns:
            return
        receivers = [
            observer
            for observer, handler in self.observers.items()
            if handler.forwarding
        ]
        for packet in informs(txns, peer.configuration_in, str(peer.leader)):
            ctx.broadcast(receivers, packet, eager=True)

    # -- passing the leader's answers to whoever asked ---------------------------------

    def note_asker(
        self, origin: Address, packets: Iterable[m.REQUEST | m.REVALIDATE]
    ) -> None:
        """Note that `origin` waits for answers to these syncs and session checks."""
        asker = (origin, self.connection_of(origin))
        for packet in packets:
            if isinstance(packet, m.REVALIDATE):
                self.asked_sessions.append(asker)
            elif packet.type == m.SYNC_TYPE:
                self.asked_syncs.append(asker)

    def connection_of(self, observer: Address) -> int:
        """Return the number of an observer's current connection, or 0 without one."""
        handler = self.observers.get(observer)
        return handler.connection if handler is not None else 0

    def takes_answer(
        self, peer: Master, answer: m.SYNC | m.REVALIDATE, ctx: Context
    ) -> bool:
        """If the leader's answer is for an observer, pass it on and return True."""
        askers = self.asked_syncs if isinstance(answer, m.SYNC) else self.asked_sessions
        if not askers:
            return False
        origin, connection = askers.popleft()
        # An observer that has reconnected would mistake it for the answer to a later
        # request, so it does not get it.
        if connection and self.connection_of(origin) == connection:
            peer.queue(origin, [answer], ctx)
        return origin != ctx.me
