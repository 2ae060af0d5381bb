"""The state that the log's transactions produce: the tree and the open sessions.

(Apache: ZKDatabase.java, DataTree.processTxn.)
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.data_node import CONTAINER_OWNER, VERSION, ttl_owner
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.txns import Part
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code, KeeperError
from consensus_lab.zookeeper.wire.jute import buffer, utf8
from consensus_lab.zookeeper.wire.numbers import LONG_MASK
from consensus_lab.zookeeper.wire.opcodes import CREATES, DELETES, OpCode


@dataclass(slots=True)
class Applied:
    """The result of a transaction, as its client gets it."""

    type: int
    error: int = Code.OK
    body: bytes = b""  # the reply's body: the created path, the node's Stat
    parts: Sequence[Applied] = ()  # the results of a multi's operations


class Database:
    """A tree and its sessions.

    `mismatches` counts the transactions after which the tree had an unexpected digest.
    """

    def __init__(
        self, tree: DataTree | None = None, sessions: dict[int, int] | None = None
    ) -> None:
        self.tree = tree or DataTree()
        self.sessions = {} if sessions is None else sessions  # timeouts in ms, by id
        # A tree from a fuzzy snapshot is inconsistent until the log is replayed up to
        # this zxid, so the digests of earlier transactions cannot match.
        self.digest_from_zxid = 0
        self.mismatches = 0

    def replay(
        self, header: r.TxnHeader, txn: Any, digest: r.TxnDigest | None = None
    ) -> Applied:
        """Apply a transaction from the log. The tree may already contain it."""
        expected_digest = None
        is_consistent = header.zxid >= self.digest_from_zxid
        # A digest can be compared only if it was made by our VERSION of the algorithm.
        if digest is not None and digest.version == VERSION and is_consistent:
            expected_digest = digest.tree_digest & LONG_MASK
        return self.apply(
            header.client_id,
            header.zxid,
            header.time,
            header.type,
            txn,
            expected_digest,
        )

    def apply(
        self,
        session_id: int,
        zxid: int,
        time: int,
        type: int,
        txn: Any,
        digest: int | None = None,
    ) -> Applied:
        """Apply a transaction, and return its result, which may be an error.

        `txn` is the record that `txns.TXN_RECORDS` lists for `type`, or the parts of a
        multi. `digest` is the tree's expected digest afterwards. A mismatch is counted,
        because it means a bug in this server or in the leader.
        """
        tree = self.tree
        applied = Applied(type)
        try:
            self._change(applied, txn, session_id, zxid, time)
        except KeeperError as error:
            applied.error = error.code
        if zxid > tree.last_processed_zxid:
            tree.last_processed_zxid = zxid
        if digest is not None and digest != tree.digest and tree.digests:
            self.mismatches += 1
        if recording.recorder:
            recording.recorder.transaction_applied(
                zxid, type, applied.error, by=Database.apply
            )
        return applied

    def delete_orphaned_ephemerals(self) -> None:
        """After loading, delete the ephemeral nodes of sessions that do not exist."""
        tree = self.tree
        dead_sessions = [id for id in tree.ephemerals if id not in self.sessions]
        for session_id in dead_sessions:
            self._delete_ephemerals(session_id, (), tree.last_processed_zxid)

    def _change(
        self, applied: Applied, txn: Any, session_id: int, zxid: int, time: int
    ) -> None:
        """Make the change of a transaction, and fill in its result `applied`.

        The operation `check` has no branch here. It changes nothing, and was evaluated
        before the transaction was logged.
        """
        tree = self.tree
        type = applied.type
        if type in CREATES:
            owner = owner_of_new_node(txn, session_id)
            node = tree.create(
                txn.path, txn.data, txn.acl, owner, txn.parent_cversion, zxid, time
            )
            # Only the original type of create is answered without a Stat.
            stat = b"" if type == OpCode.create else node.encoded_stat()
            applied.body = buffer(utf8(txn.path)) + stat
        elif type in DELETES:
            tree.delete(txn.path, zxid)
        elif isinstance(txn, r.SetDataTxn):
            node = tree.set_data(txn.path, txn.data, txn.version, zxid, time)
            applied.body = node.encoded_stat()
            if type != OpCode.set_data:
                # This is a reconfig, whose reply begins with the new configuration.
                applied.body = buffer(txn.data or b"") + applied.body
        elif type == OpCode.set_acl:
            applied.body = self._set_acl(txn, zxid)
        elif type == OpCode.multi:
            self._apply_multi(applied, txn, session_id, zxid, time)
        elif type == OpCode.error:
            applied.error = txn.err
        elif type == OpCode.create_session:
            self.sessions[session_id] = txn.timeout
        elif type == OpCode.close_session:
            self.sessions.pop(session_id, None)
            # This transaction may come without a record, and then lists no paths.
            logged_paths = txn.paths_to_delete if txn else None
            self._delete_ephemerals(session_id, logged_paths or (), zxid)

    def _delete_ephemerals(
        self, session_id: int, logged_paths: Sequence[str], zxid: int
    ) -> None:
        """End a session in the tree, and tell it exactly which nodes the session owns.

        The log may name too few of them. In a replay over a snapshot, it may also name
        nodes that are gone already, or that another session has created again.
        """
        owned_paths = self.tree.ephemerals.get(session_id, {})
        paths: dict[str, None] = {}  # an ordered set, which keeps the order of the log
        for path in logged_paths:
            if path in owned_paths:
                paths[path] = None
            else:
                with suppress(KeeperError):
                    self.tree.delete(path, zxid)
        paths.update(owned_paths)
        self.tree.close_session(session_id, tuple(paths), zxid)

    def _set_acl(self, txn: r.SetACLTxn, zxid: int) -> bytes:
        """Change a node's ACL, and return its encoded Stat."""
        node = self.tree.set_acl(txn.path, txn.acl, txn.version)
        if recording.recorder:  # this point is not in the tree, which is told no zxid
            recording.recorder.node_changed("set_acl", txn.path, zxid, DataTree.set_acl)
        return node.encoded_stat()

    def _apply_multi(
        self,
        applied: Applied,
        parts: tuple[Part, ...],
        session_id: int,
        zxid: int,
        time: int,
    ) -> None:
        """Apply all operations of a multi, or none if one of them was refused."""
        errors = [txn.err for type, txn in parts if type == OpCode.error]
        if errors:
            # The log has an error for the failed operation and for each one after it.
            # Those before it are logged unchanged. They are not applied either, and
            # their result is an "error" with the code OK.
            codes = [Code.OK] * (len(parts) - len(errors)) + errors
            applied.parts = [Applied(OpCode.error, code) for code in codes]
        else:
            applied.parts = [
                self.apply(session_id, zxid, time, type, txn) for type, txn in parts
            ]
        for result in applied.parts:
            if result.error:
                applied.error = result.error
                break


def owner_of_new_node(
    txn: r.CreateTxn | r.CreateTTLTxn | r.CreateContainerTxn, session_id: int
) -> int:
    """Return the `ephemeral_owner` of the node that this transaction creates."""
    if isinstance(txn, r.CreateTxn):
        return session_id if txn.ephemeral else 0
    if isinstance(txn, r.CreateTTLTxn):
        return ttl_owner(txn.ttl)
    return CONTAINER_OWNER
