"""The first processor: checks a write and makes a transaction of it.

It checks a write against the tree as it will be when all earlier writes are applied,
and then records the write's own changes. So a write that it accepts cannot fail any
more. In its methods, `asked` is the record that the client sent. (Apache:
PrepRequestProcessor.java.)
"""

from collections.abc import Callable, Sequence
from typing import Any, Protocol

from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.acl_cache import AccessList
from consensus_lab.zookeeper.core.authority import Authority
from consensus_lab.zookeeper.core.change_record import ChangeRecord
from consensus_lab.zookeeper.core.changes import OutstandingChanges
from consensus_lab.zookeeper.core.data_node import (
    MAX_TTL,
    DataNode,
    EphemeralType,
    type_of,
)
from consensus_lab.zookeeper.core.database import owner_of_new_node
from consensus_lab.zookeeper.core.processors.sync import SyncRequestProcessor
from consensus_lab.zookeeper.core.requests import (
    Op,
    Request,
    limit_acl_growth,
    paths_that_fit,
)
from consensus_lab.zookeeper.core.sessions import SessionTracker
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.core.txns import Part
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code, KeeperError
from consensus_lab.zookeeper.wire.numbers import MAX_INT, int32
from consensus_lab.zookeeper.wire.opcodes import (
    CREATES,
    EPHEMERAL_MODES,
    MODES,
    SEQUENTIAL_MODES,
    TTL_MODES,
    OpCode,
    Perms,
)
from consensus_lab.zookeeper.wire.paths import (
    CONFIG,
    NO_PATH,
    ROOT,
    SPECIAL,
    is_valid,
    parent_of,
)


class FirstProcessor(Protocol):
    """The first processor of a chain. It checks a write, or forwards it to a leader."""

    zxid: int  # the last zxid that was assigned to a write

    @property
    def changes(self) -> OutstandingChanges: ...

    def process(self, request: Request) -> None: ...


class Reconfigurer(Protocol):
    """Validates requests to change the members of an ensemble.

    The class of a configuration is defined in a higher layer. Prep needs only its
    `str`, which it writes into the node /zookeeper/config.
    """

    latest: Any  # the last configuration that was accepted

    def next(self, asked: r.ReconfigRequest, zxid: int) -> Any:
        """Return the requested configuration. Raises KeeperError."""


class PrepRequestProcessor:
    """Assigns a zxid to every write, also to refused ones: a refusal is logged like a
    change.
    """

    def __init__(
        self,
        settings: Settings,
        authority: Authority,
        changes: OutstandingChanges,
        sessions: SessionTracker,
        next_processor: SyncRequestProcessor,
    ) -> None:
        self.zxid = changes.tree.last_processed_zxid  # the last one that was assigned
        self._settings = settings
        self._authority = authority
        self.changes = changes
        self._sessions = sessions
        self._next = next_processor
        self.ensemble: Reconfigurer | None = None

    def process(self, request: Request) -> None:
        self.zxid += 1
        request.zxid = self.zxid
        type = request.type
        try:
            if len(request.ids) > 1:
                # the first id is the client's address, which "auth" does not include
                max_growth = self._settings.longest_packet // 4
                limit_acl_growth(request.record, request.ids, max_growth)
            make_txn = WAYS[type]
            request.txn = make_txn(self, request, type, request.record)
            request.digest = self.changes.tree_digest
        except KeeperError as error:
            request.fail(error.code)
        self._next.process(request)

    # -- creating ----------------------------------------------------------------------

    def create(
        self, request: Request, type: int, asked: r.CreateRequest | r.CreateTTLRequest
    ) -> r.CreateTxn | r.CreateTTLTxn | r.CreateContainerTxn:
        """Create a node.

        Clients can observe the order of these checks: an invalid ACL is reported before
        a missing parent, and a missing parent before an invalid name.
        """
        changes = self.changes
        self._check_mode(type, asked)
        is_ephemeral = asked.flags in EPHEMERAL_MODES
        if is_ephemeral:
            # Its owner must be a session that all servers know, and not a local one.
            self._sessions.check_global(request.session_id, request.owner)
        else:
            self._sessions.check(request.session_id, request.owner)
        path = asked.path
        if path is None:
            raise KeeperError(Code.MARSHALLINGERROR)
        if "/" not in path or "\0" in path:
            raise KeeperError(Code.BADARGUMENTS)
        acl = self._authority.fix_up(asked.acl, request.ids)
        parent_path = parent_of(path) or ROOT
        parent = changes.get(parent_path)
        self._authority.demand(changes.access_of(parent), Perms.CREATE, request.ids)
        if asked.flags in SEQUENTIAL_MODES:
            path = self.numbered(path, parent)
        self._check_new_path(path, parent)
        if self._settings.enforce_quota:
            size = len(asked.data or b"")
            self._authority.demand_room(changes.tree, path, size, more_nodes=1)

        # All checks have passed, so record the changes to the parent and the new node.
        cversion = int32(parent.cversion + 1)
        self._change_parent(request.zxid, parent_path, parent, +1, cversion)
        txn = _create_txn(type, asked, path, acl, cversion)
        owner = owner_of_new_node(txn, request.session_id)
        # The 0 stands for the ACL's number, which a new ACL does not have yet.
        node = DataNode(asked.data, 0, request.zxid, request.now.wall, owner)
        changes.put(request.zxid, ChangeRecord(path, node, acl, child_count=0))
        return txn

    def numbered(self, path: str, parent: DataNode) -> str:
        """Return the path of a sequential node.

        It ends with the number of children that the parent has ever had.
        """
        return f"{path}{parent.cversion:010d}"

    def _check_mode(
        self, type: int, asked: r.CreateRequest | r.CreateTTLRequest
    ) -> None:
        """Raise KeeperError unless the mode of a create is valid and fits its type."""
        if asked.flags not in MODES:
            raise KeeperError(Code.BADARGUMENTS)
        mode_has_ttl = asked.flags in TTL_MODES
        if mode_has_ttl and not self._settings.extended_types:
            raise KeeperError(Code.UNIMPLEMENTED)
        type_has_ttl = type == OpCode.create_ttl
        if mode_has_ttl != type_has_ttl:
            raise KeeperError(Code.BADARGUMENTS)
        if isinstance(asked, r.CreateTTLRequest) and not 1 <= asked.ttl <= MAX_TTL:
            raise KeeperError(Code.BADARGUMENTS)

    def _check_new_path(self, path: str, parent: DataNode) -> None:
        """Raise KeeperError unless a node may be created at this path."""
        if not is_valid(path):
            raise KeeperError(Code.BADARGUMENTS)
        if self.changes.find(path) is not None:
            raise KeeperError(Code.NODEEXISTS)
        # Containers and nodes with a TTL also have an `ephemeral_owner`, but they may
        # have children.
        if parent.ephemeral_owner and self._is_ephemeral(parent):
            raise KeeperError(Code.NOCHILDRENFOREPHEMERALS)

    # -- changing ----------------------------------------------------------------------

    def set_data(
        self, request: Request, type: int, asked: r.SetDataRequest
    ) -> r.SetDataTxn:
        """Write the data of a node."""
        self._sessions.check(request.session_id, request.owner)
        path = asked.path or NO_PATH  # a null path becomes "", which is refused
        node = self._existing_node(path)
        self._authority.demand(self.changes.access_of(node), Perms.WRITE, request.ids)
        if self._settings.enforce_quota:
            added_bytes = len(asked.data or b"") - len(node.data or b"")
            self._authority.demand_room(
                self.changes.tree, path, added_bytes, more_nodes=0
            )
        version = int32(self.next_version(node.version, asked.version))
        return self._write(request, path, node, asked.data, version)

    def _write(
        self,
        request: Request,
        path: str,
        node: DataNode,
        data: bytes | None,
        version: int,
    ) -> r.SetDataTxn:
        """Record a write that has passed its checks, and return its transaction."""
        record = self.changes.change(path, node)
        record.version = version
        record.data = data
        record.mtime = request.now.wall
        record.mzxid = request.zxid
        self.changes.put(request.zxid, record)
        return r.SetDataTxn(path, data, version)

    def set_acl(
        self, request: Request, type: int, asked: r.SetACLRequest
    ) -> r.SetACLTxn:
        """Change the ACL of a node."""
        self._sessions.check(request.session_id, request.owner)
        path = asked.path or NO_PATH
        if not is_valid(path):
            raise KeeperError(Code.BADARGUMENTS)
        acl = self._authority.fix_up(asked.acl, request.ids)
        node = self.changes.get(path)
        self._authority.demand(self.changes.access_of(node), Perms.ADMIN, request.ids)
        aversion = int32(self.next_version(node.aversion, asked.version))
        record = self.changes.change(path, node)
        record.aversion = aversion
        record.access = acl
        self.changes.put(request.zxid, record)
        return r.SetACLTxn(path, acl, aversion)

    def check(
        self, request: Request, type: int, asked: r.CheckVersionRequest
    ) -> r.CheckVersionTxn:
        """Check a node's version. This is only possible in a multi."""
        self._sessions.check(request.session_id, request.owner)
        node = self._existing_node(asked.path)
        self._authority.demand(self.changes.access_of(node), Perms.READ, request.ids)
        version = int32(self.next_version(node.version, asked.version))
        return r.CheckVersionTxn(asked.path, version)

    # -- deleting ----------------------------------------------------------------------

    def delete(
        self, request: Request, type: int, asked: r.DeleteRequest
    ) -> r.DeleteTxn:
        """Delete a node without children. It is the parent's ACL that must allow it."""
        self._sessions.check(request.session_id, request.owner)
        parent = self._parent_for_delete(asked.path)
        parent_acl = self.changes.access_of(parent)
        self._authority.demand(parent_acl, Perms.DELETE, request.ids)
        node = self.changes.get(asked.path)
        self.next_version(node.version, asked.version)  # only to check the version
        return self._remove(request.zxid, parent, asked.path, node)

    def delete_container(
        self, request: Request, type: int, asked: r.DeleteContainerRequest
    ) -> r.DeleteTxn:
        """Delete a container or a TTL node, unless it has children again.

        Usually the server itself sends this request, but a client may send it, too.
        Judging by its source code, Apache's server then lets any client delete the
        node. Here the parent's ACL must allow it, as for any deletion.
        """
        parent = self._parent_for_delete(asked.path)
        if request.connection is not None:  # a client has sent it
            parent_acl = self.changes.access_of(parent)
            self._authority.demand(parent_acl, Perms.DELETE, request.ids)
        node = self.changes.get(asked.path)
        # An ephemeral node belongs to its session, so this request may not delete it.
        if self._is_ephemeral(node):
            raise KeeperError(Code.BADVERSION)
        return self._remove(request.zxid, parent, asked.path, node)

    def _parent_for_delete(self, path: str) -> DataNode:
        """Return a node's parent. Raises KeeperError for a path that must stay."""
        if "/" not in path or "\0" in path or path in SPECIAL:
            raise KeeperError(Code.BADARGUMENTS)
        return self.changes.get(parent_of(path) or ROOT)

    def _remove(
        self, zxid: int, parent: DataNode, path: str, node: DataNode
    ) -> r.DeleteTxn:
        """Record the deletion of a node. Raises KeeperError if it has children."""
        record = self.changes.change(path, node)
        if record.child_count > 0:
            raise KeeperError(Code.NOTEMPTY)
        record.gone = True
        # Inside the server, cversion counts only creations, so it stays the same.
        self._change_parent(zxid, parent_of(path) or ROOT, parent, -1, parent.cversion)
        self.changes.put(zxid, record)
        return r.DeleteTxn(path)

    def _change_parent(
        self, zxid: int, path: str, parent: DataNode, added_children: int, cversion: int
    ) -> None:
        """Record that the node at `path` gains (+1) or loses (-1) a child."""
        # The tree never lowers a cversion, so it ignores one that has overflowed.
        has_overflowed = cversion < parent.cversion
        record = self.changes.change(path, parent)
        record.child_count += added_children
        if not has_overflowed:
            record.cversion = cversion
            record.pzxid = zxid
        self.changes.put(zxid, record)

    # -- sessions ----------------------------------------------------------------------

    def create_session(
        self, request: Request, type: int, txn: r.CreateSessionTxn
    ) -> r.CreateSessionTxn:
        """Begin a session, or make a local session global."""
        return txn

    def close_session(
        self, request: Request, type: int, asked: None
    ) -> r.CloseSessionTxn | None:
        """End a session that was closed or has expired, and delete its ephemerals.

        `type` and `asked` are unused. All methods that make a transaction take them.
        """
        paths = self.ephemerals_of(request.session_id)
        for path in paths:
            parent = self.changes.get(parent_of(path) or ROOT)
            node = self.changes.get(path)
            self._remove(request.zxid, parent, path, node)
        self._sessions.close(request.session_id)
        # If this setting is off, the log does not list the deleted nodes.
        if not self._settings.close_session_txn:
            return None
        logged_paths = paths_that_fit(paths, self._settings.longest_frame)
        return r.CloseSessionTxn(tuple(logged_paths))

    def ephemerals_of(self, session_id: int) -> dict[str, None]:
        """Return the ordered set of ephemeral nodes that a session will have."""
        # Begin with the nodes in the tree, and correct them by the outstanding changes.
        paths = dict.fromkeys(self.changes.tree.ephemerals.get(session_id, ()))
        for path in self.changes.outstanding_paths():
            node = self.changes.find(path)
            if node is None or node.ephemeral_owner != session_id:
                paths.pop(path, None)
            else:
                paths[path] = None
        return paths

    # -- several operations ------------------------------------------------------------

    def multi(self, request: Request, type: int, ops: Sequence[Op]) -> tuple[Part, ...]:
        """Make one transaction of several operations."""
        return tuple(self.all_or_nothing(request, ops))

    def all_or_nothing(self, request: Request, ops: Sequence[Op]) -> Sequence[Part]:
        """Check the operations of a multi, and return a part for each of them.

        If one fails, the changes of the earlier ones are rolled back. Their parts are
        still logged, but a transaction with an error among its parts is never applied.
        """
        parts = []
        self.changes.begin()
        try:
            for op in ops:
                parts.append(self.prepare(request, op))
        except KeeperError as error:
            self.changes.roll_back()
            parts.append(self.error_part(error.code))
            # ZooKeeper reports the operations after the failed one with this error.
            untried_count = len(ops) - len(parts)
            return parts + [self.error_part(Code.RUNTIMEINCONSISTENCY)] * untried_count
        self.changes.commit()
        return parts

    def prepare(self, request: Request, op: Op) -> Part:
        """Check one operation of a multi, and record its change. Raises KeeperError."""
        make_txn = WAYS[op.type]  # one of this class's methods, such as `create`
        return Part(op.type, make_txn(self, request, op.type, op.record))

    def error_part(self, code: int) -> Part:
        """Return the part for an operation that has failed or was not tried."""
        return Part(OpCode.error, r.ErrorTxn(code))

    def reconfig(
        self, request: Request, type: int, asked: r.ReconfigRequest
    ) -> r.SetDataTxn:
        """Change who belongs to the ensemble. A standalone server has no members."""
        if not self._settings.reconfig_enabled:
            raise KeeperError(Code.RECONFIGDISABLED)
        self._sessions.check(request.session_id, request.owner)
        if self.ensemble is None:
            raise KeeperError(Code.UNIMPLEMENTED)
        configuration = self.ensemble.next(asked, request.zxid)
        node = self.changes.get(CONFIG)
        self._authority.demand(self.changes.access_of(node), Perms.WRITE, request.ids)
        self.ensemble.latest = configuration
        # The configuration has its own version, so the node's version is always -1.
        return self._write(request, CONFIG, node, str(configuration).encode(), -1)

    def refuse(self, request: Request, type: int, asked: None) -> Any:
        """Refuse a write that could not be decoded."""
        raise KeeperError(Code.MARSHALLINGERROR)

    # -- helpers -----------------------------------------------------------------------

    def _existing_node(self, path: str) -> DataNode:
        """Return the node that will be at this path. Raises KeeperError."""
        node = self.changes.find(path)
        # An existing node has a valid path, so the slow validation is needed only if
        # there is no node. The exception is "", which is the root's internal name.
        if node is None or not path:
            raise KeeperError(Code.NONODE if is_valid(path) else Code.BADARGUMENTS)
        return node

    def next_version(self, current: int, expected: int) -> int:
        """Call the function `next_version`.

        A lesson overrides this method and ignores overflow, so callers apply `int32`.
        """
        if recording.recorder:
            recording.recorder.version_checked(current, expected, by=next_version)
        return next_version(current, expected)

    def _is_ephemeral(self, node: DataNode) -> bool:
        """Return whether a session owns the node. A container or TTL does not count."""
        extended = self._settings.extended_types
        return type_of(node.ephemeral_owner, extended=extended) is EphemeralType.NORMAL


def _create_txn(
    type: int,
    asked: r.CreateRequest | r.CreateTTLRequest,
    path: str,
    acl: AccessList,
    parent_cversion: int,
) -> r.CreateTxn | r.CreateTTLTxn | r.CreateContainerTxn:
    """Return the transaction for a create, with its final path and ACL."""
    if isinstance(asked, r.CreateTTLRequest):
        return r.CreateTTLTxn(path, asked.data, acl, parent_cversion, asked.ttl)
    if type == OpCode.create_container:
        return r.CreateContainerTxn(path, asked.data, acl, parent_cversion)
    is_ephemeral = asked.flags in EPHEMERAL_MODES
    return r.CreateTxn(path, asked.data, acl, is_ephemeral, parent_cversion)


def next_version(current: int, expected: int) -> int:
    """The version after `current`. Raises KeeperError BADVERSION if `expected` is
    neither `current` nor -1.
    """
    if expected != current and expected != -1:
        raise KeeperError(Code.BADVERSION)
    return current + 1 if current < MAX_INT else -MAX_INT - 1


WAYS: dict[int, Callable[[PrepRequestProcessor, Request, int, Any], Any]] = {
    **dict.fromkeys(CREATES, PrepRequestProcessor.create),
    OpCode.delete: PrepRequestProcessor.delete,
    OpCode.delete_container: PrepRequestProcessor.delete_container,
    OpCode.set_data: PrepRequestProcessor.set_data,
    OpCode.set_acl: PrepRequestProcessor.set_acl,
    OpCode.check: PrepRequestProcessor.check,
    OpCode.multi: PrepRequestProcessor.multi,
    OpCode.reconfig: PrepRequestProcessor.reconfig,
    OpCode.create_session: PrepRequestProcessor.create_session,
    OpCode.close_session: PrepRequestProcessor.close_session,
    OpCode.error: PrepRequestProcessor.refuse,
}
"""The method that makes a transaction from each type of write."""
