"""The history of a server: its log, the state, and the recent transactions from which
learners are synchronized.

It is the contents of the journal in memory, as ZooKeeper's database is for its files.
Code that changes the history also forces a record that says so. A history does not know
which transactions are committed; the leader says that.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any

from consensus_lab.protocols.election.messages import Zxid
from consensus_lab.protocols.zab.application import Application, Counter
from consensus_lab.protocols.zab.messages import ZERO, Snapshot, Txn

BEGINNING = Snapshot(ZERO, None)
"""A placeholder for the base of a new history, whose state is not known yet."""


@dataclass
class History:
    """A server's log, and the state that results from it.

    A transaction is first logged (`append`). Later it is processed (`process_next`),
    which applies it to the state.

    Junqueira, Reed and Serafini (2011), section 4: h_f.
    Apache ZooKeeper 3.9, ZKDatabase.
    """

    application: Application = field(default_factory=Counter)
    log: list[Txn] = field(default_factory=list)  # all transactions since the base
    base: Snapshot = BEGINNING  # the snapshot before the log
    processed: int = 0  # how many transactions of the log are applied
    # The zxid with which the server votes. A leader sets it to (epoch, 0) when it is
    # established, although no transaction has that zxid.
    last_processed: Zxid = ZERO

    def __post_init__(self) -> None:
        # No base was given, so the log begins at the application's initial state.
        if self.base is BEGINNING:
            self.base = Snapshot(ZERO, self.application.snapshot())

    @property
    def last_logged(self) -> Zxid:
        """The zxid of the last transaction in the log, applied or not."""
        return self.log[-1].zxid if self.log else self.base.zxid

    @property
    def certain(self) -> Zxid:
        """The zxid up to which the log alone proves that everything is committed.

        This is the last zxid before the log's latest epoch. A leader proposes only
        after the history with which its epoch began has been committed.
        """
        first = self._position(Zxid(self.last_logged.epoch, 0), bisect_left)
        return self.log[first - 1].zxid if first else self.base.zxid

    @property
    def pending(self) -> Sequence[Txn]:
        """Transactions that are logged and not applied yet."""
        return self.log[self.processed :]

    @property
    def next_pending(self) -> Txn | None:
        """The next transaction to apply."""
        return self.log[self.processed] if self.processed < len(self.log) else None

    def append(self, txn: Txn) -> None:
        """Log a transaction."""
        self.log.append(txn)

    def extend(self, txns: Sequence[Txn]) -> None:
        """Log several transactions."""
        self.log += txns

    def process_next(self) -> tuple[Txn, Any]:
        """Apply the next transaction. Returns it, and the result for its client."""
        txn = self.log[self.processed]
        self.processed += 1
        self.last_processed = txn.zxid
        return txn, self.application.apply(txn.session, txn.body)

    def process_to(self, zxid: Zxid) -> Sequence[tuple[Txn, Any]]:
        """Apply all logged transactions up to this zxid. Returns each of them, and the
        result for its client.
        """
        count = self._position(zxid, bisect_right) - self.processed
        return [self.process_next() for _ in range(count)]

    def fast_forward(self) -> None:
        """Apply all logged transactions, as a server does after a crash.

        It does not know which of them are committed, and it votes with the last one.
        """
        while self.processed < len(self.log):
            self.process_next()

    def lead_into(self, epoch: int) -> None:
        """Set the last zxid to the beginning of an epoch. No transaction has that
        zxid.
        """
        self.last_processed = Zxid(epoch, 0)

    def truncate(self, zxid: Zxid) -> None:
        """Remove all transactions after this zxid, and restore the state.

        Raises ValueError if that is before the base.
        """
        self._check_cut(zxid)
        del self.log[self._position(zxid, bisect_right) :]
        self.application.restore(self.base.state)
        self.processed = 0
        self.fast_forward()
        self.last_processed = zxid

    def _check_cut(self, zxid: Zxid) -> None:
        if zxid < self.base.zxid:
            raise ValueError(
                f"the log begins after {self.base.zxid}: it cannot be cut after {zxid}"
            )

    def install(self, snapshot: Snapshot) -> None:
        """Replace the history with a snapshot."""
        self.application.restore(snapshot.state)
        self.log, self.base = [], snapshot
        self.processed, self.last_processed = 0, snapshot.zxid

    def snapshot(self) -> Snapshot:
        """A snapshot of the present state, after the last transaction processed."""
        return Snapshot(self.last_processed, self.application.snapshot())

    # -- for the synchronization of learners -------------------------------------------

    def committed_log(self, most: int) -> Sequence[Txn]:
        """The last transactions processed, at most this many (ZooKeeper's
        committedLog).
        """
        return self.log[max(0, self.processed - most) : self.processed]

    def logged_before(self, first: Zxid, known: Zxid = ZERO) -> Sequence[Txn]:
        """The logged transactions before the zxid `first`.

        The learner already has those before `known`, so a subclass may leave them out.
        """
        return self.log[: self._position(first, bisect_left)]

    def after(self, zxid: Zxid) -> Sequence[Txn]:
        """The transactions after this zxid."""
        return self.log[self._position(zxid, bisect_right) :]

    def _position(self, zxid: Zxid, bisect: Callable[..., int]) -> int:
        """The index before this zxid (`bisect_left`) or after it (`bisect_right`)."""
        return bisect(self.log, zxid, key=lambda txn: txn.zxid)
