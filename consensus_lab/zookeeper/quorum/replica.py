"""ZooKeeper's tree as the state that ZAB replicates.

This module has the `Application` and the `History` of a server's `Peer`. While the
server has a role, committed transactions go to its `ClientService`, which applies them
and answers the clients that wait for them.

A history also counts other transactions as processed: those that were logged before an
election, and those that a synchronization brings. They wait in `unapplied` until the
server has a role again. So the tree never contains transactions that a later leader may
truncate, unless it was read from a disk.
"""

from abc import ABC, abstractmethod
from bisect import bisect_right
from collections.abc import Iterable, Sequence
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.protocols.zab.history import History
from consensus_lab.protocols.zab.messages import (
    REQUEST,
    Snapshot,
    State,
    Txn,
    ZabState,
    Zxid,
)
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.replay import replay_all
from consensus_lab.zookeeper.core.settings import Now
from consensus_lab.zookeeper.quorum.leading_server import LeadingServer
from consensus_lab.zookeeper.quorum.learning_server import LearningServer
from consensus_lab.zookeeper.quorum.notifications import long_of


class ClientService(ABC):
    """Serves the clients of a server, according to its role in the ensemble.

    A subclass creates the `server` for each role.
    """

    server: LeadingServer | LearningServer | None = None

    @abstractmethod
    def time(self) -> Now: ...

    @abstractmethod
    def lead(self, database: Database, epoch: int) -> None:
        """Start to serve clients as a leader."""

    @abstractmethod
    def learn(self, database: Database, *, observing: bool) -> None:
        """Start to serve clients as a follower or an observer."""

    @abstractmethod
    def read_only(self, database: Database) -> None:
        """Start to answer reads without a leader."""

    def leave(self) -> None:
        """Stop serving clients: this server has no role now."""
        if isinstance(self.server, LeadingServer):
            self.server.end()
        self.server = None

    @abstractmethod
    def committed(self, txns: Sequence[Txn]) -> None:
        """Apply committed transactions, and answer the clients that wait for them."""

    @property
    def last_zxid(self) -> int:
        """On a leader: the last zxid that Prep assigned. It may not be proposed yet."""
        return self.server.last_zxid if isinstance(self.server, LeadingServer) else 0

    def take_forwarded_writes(
        self, learner: Address, writes: Sequence[REQUEST]
    ) -> None:
        """On a leader: check and number the writes that a learner has forwarded."""
        if isinstance(self.server, LeadingServer):
            self.server.take_forwarded_writes(learner, writes, self.time())

    def synced(self) -> int:
        """On a learner: answer the oldest sync. Return the number of answers."""
        if not isinstance(self.server, LearningServer):
            return 0
        return self.server.synced(self.time())

    def revalidate(self, learner: Address, session: int, timeout: int) -> bool:
        """On a leader: return whether a session that moved to this learner is open."""
        if not isinstance(self.server, LeadingServer):
            return False
        return self.server.revalidate(learner, session, timeout, self.time())

    def revalidated(self, session: int, valid: bool) -> int:
        """On a learner: handle the leader's answer about a session that moved here.

        Return the number of answers.
        """
        if not isinstance(self.server, LearningServer):
            return 0
        return self.server.revalidated(session, valid, self.time())

    def touch(self, sessions: Iterable[tuple[int, int]]) -> None:
        """Keep alive the sessions that another server reports as active."""
        if self.server is not None:
            self.server.touch(sessions, self.time())

    def touched(self) -> tuple[tuple[int, int], ...]:
        """On a learner: return id and timeout of each recently active session."""
        return self.server.touched() if isinstance(self.server, LearningServer) else ()


class Replica:
    """The `Application` of ZAB that holds ZooKeeper's tree.

    The body of a transaction is its bytes, which the leader's Prep makes before ZAB
    proposes it. Subclasses define how to store and send the whole state: on a disk, or
    in the memory of a simulated server.
    """

    def __init__(self, database: Database, client_service: ClientService) -> None:
        self.database = database
        self.client_service = client_service

    def lead(self) -> None:
        """Do nothing, because `QuorumPeer.after_rule` starts to serve clients."""

    def prepare(self, session: int, operation: Any) -> Any:
        """Return the operation as it is: Prep has already made a transaction of it."""
        return operation

    def apply(self, session: int, body: Any) -> None:
        """Apply one transaction. Only a user's rule may call this."""
        replay_all(self.database, (body,))

    def read(self, query: Any) -> Any:
        """Refuse, because reads do not go through ZAB."""
        raise NotImplementedError(
            "clients of a ZooKeeper server read from the server that they are "
            "connected to"
        )

    def knows(self, session: int) -> bool:
        """Return whether a session is open."""
        return session in self.database.sessions

    def snapshot(self) -> Any:
        """Return the whole state."""
        raise NotImplementedError(f"{type(self).__name__} must define snapshot")

    def restore(self, state: Any) -> None:
        """Replace the whole state."""
        raise NotImplementedError(f"{type(self).__name__} must define restore")

    def reload(self, base: Snapshot, log: Sequence[Txn], zxid: Zxid) -> None:
        """Rebuild the state as of `zxid`, after later transactions were truncated."""
        raise NotImplementedError(f"{type(self).__name__} must define reload")


class ServerHistory(History):
    """The log of a server that serves clients.

    Only the end of the log stays in memory: when it grows long, all but the last `most`
    processed transactions are dropped. `recent` is the end of the log on the disk,
    `last` is the last zxid in the tree, and `base` is the oldest state on the disk.
    """

    application: Replica
    # Whether to report each delivered transaction, as a simulation's invariants need.
    reports_all = False

    def __init__(
        self,
        application: Replica,
        base: Snapshot,
        recent: Sequence[Txn],
        last: Zxid,
        most: int,
    ) -> None:
        # The first recent transaction only marks where the log in memory begins. The
        # others are all in the tree, so they count as processed.
        log = list(recent[1:])
        super().__init__(application, log, base, len(log), last)
        self.before = recent[0].zxid if recent else last  # the zxid that precedes `log`
        self._most = most
        self.unapplied: list[Txn] = []  # processed, but not in the tree yet
        self.serving = False  # whether it serves clients as a leader or a learner
        self.reading = False  # whether it serves reads without a quorum
        # The commits that the observers have not been sent. None without observers.
        self.news: list[Txn] | None = None

    @property
    def last_logged(self) -> Zxid:
        return self.log[-1].zxid if self.log else self.before

    @property
    def certain(self) -> Zxid:
        """The last zxid that need not be reported as delivered again after a start."""
        return super().certain if self.reports_all else self.last_processed

    # -- committed transactions --------------------------------------------------------

    def process_next(self) -> tuple[Txn, Any]:
        """Process the next transaction, which is committed, and answer its client.

        The clients of the batched writes before it are answered, too.
        """
        txn = self.log[self.processed]
        self._process(self.processed + 1)
        self.answer_clients()
        return txn, None

    def process_to(self, zxid: Zxid) -> Sequence[tuple[Txn, Any]]:
        """Process all transactions up to `zxid`, which are committed and of one epoch.

        They wait in `unapplied`. If they are batched writes, the last write of their
        batch follows at once, and a client then gets all its replies in one piece.
        """
        first = self.log[self.processed]
        count = zxid.counter - first.zxid.counter + 1
        upto = self.processed + count
        assert self.log[upto - 1].zxid == zxid, (
            f"{zxid} is committed, and does not stand where it should"
        )
        reported = self.log[self.processed : upto] if self.reports_all else ()
        self._process(upto)
        return [(txn, None) for txn in reported]

    def answer_clients(self) -> None:
        """Apply and answer the waiting transactions, if this server has a role.

        Only then are they known to be committed.
        """
        if not self.serving or not self.unapplied:
            return
        txns = self.unapplied
        self.unapplied = []
        self.application.client_service.committed(txns)
        if self.news is not None:
            self.news += txns

    def fast_forward(self) -> None:
        """Process the whole log, but answer no client: it may not be committed."""
        self.stop_serving()
        self._process(len(self.log))

    def _process(self, upto: int) -> None:
        """Count the first `upto` transactions of the log as processed."""
        txns = self.log[self.processed : upto]
        if not txns:
            return
        self.processed = upto
        self.last_processed = txns[-1].zxid
        self.unapplied += txns
        # Deleting from the front of a list is slow, so let the log double first.
        if upto > 2 * self._most:
            self._forget(upto - self._most)

    def _forget(self, count: int) -> None:
        """Remove the oldest `count` transactions, which are processed, from memory."""
        self.before = self.log[count - 1].zxid
        del self.log[:count]
        self.processed -= count

    def take_news(self) -> tuple[Txn, ...]:
        """Return the transactions that were committed since the last call.

        The first call starts to collect them, so the caller must go on calling until
        it calls `stop_news`.
        """
        news = tuple(self.news or ())
        self.news = []
        return news

    def stop_news(self) -> None:
        """Stop collecting commits, because no observer needs them."""
        self.news = None

    def snapshot(self) -> Snapshot:
        self.settle()
        return super().snapshot()

    def settle(self) -> None:
        """Apply the waiting transactions, without answering any client.

        Call this when they are all committed, or when the whole state is needed.
        """
        records = [txn.body for txn in self.unapplied]
        self.unapplied = []
        replay_all(self.application.database, records)

    def settle_soon(self) -> None:
        """Settle before the process handles its next message. Here, do it at once."""
        self.settle()

    # -- serving -----------------------------------------------------------------------

    def serve_if_established(self, state: State, zab_state: ZabState) -> None:
        """Serve clients if this server has a role in ZAB's broadcast, and else stop."""
        if state is State.LOOKING or zab_state is not ZabState.BROADCAST:
            self.stop_serving()
        elif not self.serving:
            is_leader = state is State.LEADING
            self.serve(leading=is_leader, observing=state is State.OBSERVING)

    def serve(self, *, leading: bool, observing: bool) -> None:
        """Start to serve clients in this server's new role."""
        self.settle()
        self.serving = True
        client_service = self.application.client_service
        database = self.application.database
        database.tree.last_processed_zxid = long_of(self.last_processed)
        if leading:
            client_service.lead(database, self.last_processed.epoch)
        else:
            client_service.learn(database, observing=observing)

    def stop_serving(self) -> None:
        """Stop serving clients, so that none is told that a write has succeeded."""
        if self.serving:
            self.serving = False
            self.application.client_service.leave()

    def serve_reads(self) -> None:
        """Start to answer reads without a quorum.

        Transactions that may not be committed stay in `unapplied`, so no client sees
        them.
        """
        self.reading = True
        self.application.client_service.read_only(self.application.database)

    def stop_reading(self) -> None:
        """Stop read-only service: there is a leader again."""
        if self.reading:
            self.reading = False
            self.application.client_service.leave()

    # -- replacing the history ---------------------------------------------------------

    def truncate(self, zxid: Zxid) -> None:
        """Delete all transactions after `zxid`, and reload the tree if it has any.

        Raises ValueError if that is before the base.
        """
        self._check_cut(zxid)
        keep_count = self._position(zxid, bisect_right)
        # The tree is safe if the first deleted transaction is still waiting to be
        # applied. That is known only if this transaction is still in memory.
        is_tree_safe = False
        if zxid >= self.before and keep_count < len(self.log) and self.unapplied:
            first_deleted = self.log[keep_count]
            is_tree_safe = first_deleted.zxid >= self.unapplied[0].zxid

        del self.log[keep_count:]
        self.before = min(self.before, zxid)
        self.processed = min(self.processed, keep_count)
        self.last_processed = zxid
        if is_tree_safe:
            self.unapplied = [txn for txn in self.unapplied if txn.zxid <= zxid]
        else:
            self.unapplied = []
            self.application.reload(self.base, self.log, zxid)

    def install(self, snapshot: Snapshot) -> None:
        """Replace the state and the log with a snapshot."""
        super().install(snapshot)
        self.unapplied = []
        self.before = snapshot.zxid
