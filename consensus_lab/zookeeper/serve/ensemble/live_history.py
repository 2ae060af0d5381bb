"""The tree and the log of a running server in an ensemble, with their older parts in files."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from consensus_lab.protocols.zab.messages import SNAP, ZERO, Snapshot, Txn, Zxid
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.replay import replay_all
from consensus_lab.zookeeper.quorum.handshake import STEP_OF
from consensus_lab.zookeeper.quorum.notifications import long_of
from consensus_lab.zookeeper.quorum.replica import Replica, ServerHistory
from consensus_lab.zookeeper.serve.ensemble.files import last_logged, load_as_of, oldest_state
from consensus_lab.zookeeper.serve.ensemble.snapshots import Received, Sent
from consensus_lab.zookeeper.serve.errors import DamagedError
from consensus_lab.zookeeper.serve.log import LOG

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.ensemble.client_service import LiveClientService
    from consensus_lab.zookeeper.serve.ensemble.member import Member

FROM_DISK = 20_000  # transactions that a learner may be sent from the log files; if it lacks more, it gets a snapshot
AT_ONCE = 500  # transactions that are applied, or old nodes that are freed, in one turn of the event loop
MOST_RECENT = 16 * 1024 * 1024  # bytes of processed transactions in memory; beyond that, half of them are kept
SPARE_NODES, SPARE_BYTES = 50_000, 32 * 1024 * 1024  # a tree up to this size stays while a leader sends another


async def discard(tree: DataTree) -> None:
    """Free the nodes of a tree that another one has replaced, some in each turn of the event loop.

    The servers of earlier roles still refer to it, in cycles that the garbage collector does not search for: see
    `tune_interpreter`.
    """
    while tree.nodes:
        for _ in range(min(len(tree.nodes), AT_ONCE)):
            tree.nodes.popitem()
        await asyncio.sleep(0)
    tree.clear()


class LiveReplica(Replica):
    """The tree of a running server."""

    def __init__(self, member: Member, database: Database, client_service: LiveClientService) -> None:
        super().__init__(database, client_service)
        self._member = member

    def snapshot(self) -> Sent:
        """Return the tree for a learner."""
        return Sent(self.database, self._member.folder)

    def restore(self, state: Received) -> None:
        """Use the tree that a leader has sent."""
        self.database = state.database

    def reload(self, base: Snapshot, log: Sequence[Txn], zxid: Zxid) -> None:
        """Load the tree from the disk again. The process is paused until it is there."""
        folder, tree = self._member.folder, self._member._new_tree()
        self._member.host.hold_for(lambda: load_as_of(folder, long_of(zxid), tree), self._reloaded)

    def _reloaded(self, database: Database) -> None:
        LOG.info("data: read again, as of zxid %#x", database.tree.last_processed_zxid)
        self.database = database


class LiveHistory(ServerHistory):
    """The log of a running server. Older transactions are in its files."""

    application: LiveReplica

    def __init__(self, *facts: Any) -> None:
        super().__init__(*facts)
        self.received = self.base.zxid  # the last snapshot from a leader
        self.ahead: dict[Zxid, Sequence[Txn]] = {}  # see `read_ahead`: by the last zxid of a learner
        self._recent_bytes = sum(len(txn.body) for txn in self.log)  # of the processed ones in `log`, or more
        self._discarding: asyncio.Task[None] | None = None  # not None: the tree has made room for a leader's

    @property
    def folder(self) -> Path:
        return self.application._member.folder.snapshot_dir

    def _process(self, upto: int) -> None:
        """Also limit the bytes in memory: a thousand transactions may have a gigabyte. The last one always stays."""
        self._recent_bytes += sum([len(txn.body) for txn in self.log[self.processed : upto]])
        super()._process(upto)
        if self._recent_bytes > MOST_RECENT and self.processed:
            first = self.processed - 1
            self._recent_bytes = len(self.log[first].body)
            while first and self._recent_bytes + len(self.log[first - 1].body) <= MOST_RECENT // 2:
                first -= 1
                self._recent_bytes += len(self.log[first].body)
            if first:
                self._forget(first)

    def append(self, txn: Txn) -> None:
        self.refuse_gap(txn.zxid)
        super().append(txn)

    def extend(self, txns: Sequence[Txn]) -> None:
        self.refuse_gap(txns[0].zxid)
        super().extend(txns)

    def refuse_gap(self, zxid: Zxid) -> None:
        """Stop before a log with a gap is written: an acknowledgement of this zxid holds for all earlier ones, too.

        Raises DamagedError.
        """
        last = self.last_logged
        if zxid != (last.epoch, last.counter + 1) and (zxid.epoch <= last.epoch or zxid.counter != 1):
            raise DamagedError(f"the transaction {zxid} does not follow {last}, which is the last one in the log")

    def logged_before(self, first: Zxid, known: Zxid = ZERO) -> Sequence[Txn]:
        """Return the transactions that a learner lacks, from memory and from the log files.

        Return nothing if a snapshot is quicker: for an empty server, or one that lacks too many transactions or too
        many bytes. A committed transaction may not be in the files yet, because a quorum of other servers was quicker.
        Then the files end before the transactions in memory begin, and cannot be used either.
        """
        remembered = super().logged_before(first)
        if remembered and remembered[0].zxid <= known:
            return remembered
        if not self.log or known == ZERO or (known.epoch == first.epoch and first.counter - known.counter > FROM_DISK):
            return ()
        try:
            older = self._older(known)
        except (DamagedError, OSError) as error:
            LOG.warning("a learner is sent a snapshot, because the log cannot be read: %s", error)
            return ()
        return (*older, *remembered) if older and older[-1].zxid == self.before else ()

    def _older(self, known: Zxid) -> Sequence[Txn]:
        """Return the transactions in the files from `known` on. Read only those that were not read ahead."""
        ahead = self.ahead.get(known)
        if ahead is None:
            return self.read_files(self.oldest_in_memory(), known)
        if not ahead or ahead[-1].zxid == self.before:
            return ahead
        rest = self.read_files(self.oldest_in_memory(), ahead[-1].zxid)
        return (*ahead, *rest[1:]) if rest and rest[0] == ahead[-1] else ()

    def needs_files(self, known: Zxid) -> bool:
        """Return whether a learner lacks transactions that are only in the files, and not too many for them."""
        if not self.serving or not self.log or not ZERO < known < self.oldest_in_memory():
            return False
        first = self.oldest_in_memory()
        return known.epoch != first.epoch or first.counter - known.counter <= FROM_DISK

    def oldest_in_memory(self) -> Zxid:
        return self.log[0].zxid

    def read_files(self, before: Zxid, known: Zxid) -> Sequence[Txn]:
        """Return the transactions in the files from `known` on, up to `before`. Raises DamagedError or OSError."""
        return last_logged(self.application._member.folder, long_of(before), FROM_DISK + 1, long_of(known) - 1)

    def serve(self, *, leading: bool, observing: bool) -> None:
        """Start to serve clients in this server's new role, after all waiting transactions are applied."""
        begin = partial(super().serve, leading=leading, observing=observing)
        if len(self.unapplied) > AT_ONCE:
            self.application._member.host.hold_through(self._settle_in_parts(), begin)
        else:
            begin()

    def settle_soon(self) -> None:
        self.application._member.host.hold_through(self._settle_in_parts(), lambda: None)

    def _settle_in_parts(self) -> Iterator[None]:
        """Apply the waiting transactions, a part at each step."""
        while self.unapplied:
            part, self.unapplied = self.unapplied[:AT_ONCE], self.unapplied[AT_ONCE:]
            replay_all(self.application.database, [txn.body for txn in part])
            yield

    def make_room(self) -> None:
        """Free a large tree, because the leader has begun to send its own: two would take twice the memory.

        If the leader is lost before its tree is installed, `fast_forward` loads the old one from the disk, as Apache's
        server does. So the tree is freed only when the disk has all of it, and only if the leader's SNAP is in turn.
        """
        member, tree = self.application._member, self.application.database.tree
        connection = member.process.connection

        def free() -> None:
            awaits_tree = (member.process.connection, member.process.handshake_step) == (connection, STEP_OF[SNAP])
            if awaits_tree and member.host.is_idle:
                self.unapplied, self._discarding = [], asyncio.create_task(discard(tree))

        if len(tree.nodes) > SPARE_NODES or tree.data_size > SPARE_BYTES:
            member.host.when_written(free)

    def install(self, snapshot: Snapshot) -> None:
        super().install(snapshot)
        self.received, self._discarding = snapshot.zxid, None

    def fast_forward(self) -> None:
        """Process the whole log, and look how far it can be cut now: old snapshots may have been deleted.

        It cannot be cut before a received snapshot, because the log lacks what that snapshot contains.
        """
        super().fast_forward()
        self.base = Snapshot(max(self.received, oldest_state(self.application._member.folder)), None)
        if self._discarding is not None:
            self.unapplied, self._discarding = [], None
            self.application.reload(self.base, self.log, self.last_processed)
