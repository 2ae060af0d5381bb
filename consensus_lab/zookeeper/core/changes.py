"""Outstanding changes: those on their way to the log, which are not yet applied.

Each request is checked against the tree as it will be when all earlier requests are
applied, so a request sees the effect of those before it. (Apache: ZooKeeperServer's
ChangeRecord and outstandingChanges; PrepRequestProcessor.getRecordForPath,
rollbackPendingChanges.)
"""

from collections import deque

from consensus_lab.zookeeper.core.acl_cache import AccessList
from consensus_lab.zookeeper.core.change_record import ChangeRecord
from consensus_lab.zookeeper.core.data_node import DataNode, node_digest, replaced
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.wire.errors import Code, KeeperError

MAX_CACHED_RECORDS = 10_000
"""With more records than this, those without an outstanding change are removed."""


class OutstandingChanges:
    """The future state of the paths that outstanding transactions change.

    Once its transaction is applied, a record equals the node in the tree. It still
    stays here for a while, so that a node that is written often is copied only once.

    The tree's digest after each transaction is computed here, too, because it is logged
    with the transaction. The tree does not compute it again when it applies the
    transaction.

    So while a server runs, every change of the tree must begin in Prep, the processor
    that checks requests. Any other change would make these records wrong.
    """

    def __init__(self, tree: DataTree) -> None:
        self.tree = tree
        # The future nodes by path, with the root under "/". Most are ChangeRecords, but
        # the fast path stores a node that it creates as a plain DataNode.
        self.newest: dict[str, DataNode] = {}
        # Take the computing of digests over from the tree, if they are enabled.
        self.digests = tree.digests
        tree.digests = False
        self.foreseen = tree.digest  # the tree's digest after all outstanding changes
        # The zxid and the path of each change from `put` that is not applied yet.
        self._outstanding: deque[tuple[int, str]] = deque()
        # During a multi, this has the previous entry of `newest` for each path that the
        # multi has changed, so that it can be rolled back. Otherwise it is None.
        self._before_multi: dict[str, DataNode | None] | None = None
        self._max_records = MAX_CACHED_RECORDS

    @property
    def tree_digest(self) -> int | None:
        """The tree's digest after all outstanding changes. None if digests are off."""
        return self.foreseen if self.digests else None

    def find(self, path: str) -> DataNode | None:
        """Return the node that will be at this path, or None if there will be none.

        That is the newest record, or else the tree's node. Callers must not change it.
        """
        node = self.newest.get(path)
        if node is None:
            return self.tree.nodes.get(path)
        if isinstance(node, ChangeRecord) and node.gone:
            return None
        return node

    def get(self, path: str) -> DataNode:
        """Return the node that will be at this path. Raises KeeperError NONODE."""
        node = self.find(path)
        if node is None:
            raise KeeperError(Code.NONODE)
        return node

    def access_of(self, node: DataNode) -> AccessList:
        """Return the ACL of a node that `find` returned."""
        if isinstance(node, ChangeRecord):
            return node.access
        return self.tree.acls[node.acl]

    def change(self, path: str, node: DataNode) -> ChangeRecord:
        """Return a record of a node from `find`, to be changed and then given to `put`.

        Outside a multi, the result may be the existing record itself. So call this only
        when the change can no longer fail.
        """
        # A node of the tree, or one that was just made.
        if not isinstance(node, ChangeRecord):
            acl = self.tree.acls[node.acl]
            return ChangeRecord(path, node, acl, len(node.children or ()))
        if self._before_multi is not None and path not in self._before_multi:
            # A multi changes a copy, so that a rollback can restore the original.
            return ChangeRecord(path, node, node.access, node.child_count)
        return node

    def put(self, zxid: int, record: ChangeRecord) -> None:
        """Store a record that transaction `zxid` changes.

        The record's digest must still be that of the old node, or 0 if there was none.
        """
        path = record.path
        record.zxid = zxid
        record.changed()
        if self._before_multi is None:
            self._make_outstanding(record)
        elif path in self._before_multi:
            # The multi changes this path again, perhaps with a new record. `commit`
            # needs the digest from before the multi, so pass that on.
            record.digest = self.newest[path].digest
        else:
            self._before_multi[path] = self.newest.get(path)
        self.newest[path] = record

    def _make_outstanding(self, record: ChangeRecord) -> None:
        """Register a change that can no longer be rolled back, and digest it."""
        self._outstanding.append((record.zxid, record.path))
        if self.digests:
            new_digest = 0 if record.gone else node_digest(record.path, record)
            # In the tree's future digest, replace the node's old digest by its new one.
            self.foreseen = replaced(self.foreseen, record.digest, new_digest)
            record.digest = new_digest

    def outstanding_paths(self) -> dict[str, None]:
        """Return the paths of the changes that are not applied, as an ordered set."""
        return {path: None for _, path in self._outstanding}

    def applied(self, zxid: int, digest: int | None) -> None:
        """Note that the tree has applied everything up to `zxid`, and has `digest`."""
        # We compute the digests in place of the tree, so we must pass on the result.
        # But once `end` has handed that job back, `tree.digests` is set, and we must
        # not.
        if digest is not None and self.digests and not self.tree.digests:
            self.tree.digest = digest
        while self._outstanding:
            oldest_zxid, _ = self._outstanding[0]
            if oldest_zxid > zxid:
                break
            self._outstanding.popleft()
        if len(self.newest) > self._max_records:
            self.forget(zxid)

    def forget(self, zxid: int) -> None:
        """Remove the records with no change after `zxid`, which equal their nodes."""
        for path, node in list(self.newest.items()):
            if not isinstance(node, ChangeRecord):
                # The only change of a plain node is its creation.
                if node.czxid <= zxid:
                    del self.newest[path]
            elif node.zxid <= zxid:
                del self.newest[path]
                if path in self.tree.nodes:
                    # Only the record's digest was kept up to date.
                    self.tree.nodes[path].digest = node.digest
        # If many records had to stay, wait until they double before looking again.
        self._max_records = max(MAX_CACHED_RECORDS, 2 * len(self.newest))

    def end(self) -> None:
        """Discard all records, and let the tree compute its own digest again."""
        for path in self.newest:
            node = self.tree.nodes.get(path)
            if node is not None:
                # The record's digest is of no use: its changes may never be applied.
                node.digest = node_digest(path, node)
        self.newest.clear()
        self.tree.digests = self.digests  # whether digests are enabled at all

    # -- a multi -----------------------------------------------------------------------

    def begin(self) -> None:
        """Begin a multi: the following changes may be rolled back."""
        self._before_multi = {}

    @property
    def is_in_multi(self) -> bool:
        """Whether a multi has begun, and is neither committed nor rolled back."""
        return self._before_multi is not None

    def commit(self) -> None:
        """End the multi, and keep its changes."""
        changed_paths = self._before_multi or {}
        self._before_multi = None
        for path in changed_paths:
            record = self.newest[path]
            assert isinstance(record, ChangeRecord)
            self._make_outstanding(record)

    def roll_back(self) -> None:
        """End the multi, and restore the records to their state at `begin`."""
        previous_records = self._before_multi or {}
        self._before_multi = None
        for path, previous in previous_records.items():
            if previous is None:
                del self.newest[path]
            else:
                self.newest[path] = previous
