"""The tree of nodes, and the changes that transactions make to it.

The tree does not validate requests, because that was done before their transactions
were logged. Its changes trigger the watches.

A change may be applied twice: the tree can change while a snapshot is written, and the
log is later replayed over that snapshot. So each method says what it does if its change
is already there. (Apache: DataTree.java.)
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress

from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.acl_cache import (
    OPEN_ID,
    READ_ACL_UNSAFE,
    AccessList,
    ReferenceCountedACLCache,
)
from consensus_lab.zookeeper.core.data_node import (
    DataNode,
    EphemeralType,
    node_digest,
    replaced,
    type_of,
)
from consensus_lab.zookeeper.core.quota import (
    LIMIT_NODE,
    STAT_NODE,
    QuotaPaths,
    StatsTrack,
    stat_path,
)
from consensus_lab.zookeeper.core.watches import Mode, Watcher, WatchManager
from consensus_lab.zookeeper.wire.errors import Code, KeeperError
from consensus_lab.zookeeper.wire.numbers import LONG_MASK
from consensus_lab.zookeeper.wire.opcodes import EventType
from consensus_lab.zookeeper.wire.paths import CONFIG, PROC, QUOTA, ROOT, parent_of
from consensus_lab.zookeeper.wire.records import StatPersisted

INITIAL_STAT = StatPersisted(0, 0, 0, 0, 0, 0, 0, 0, 0)
"""The Stat of the nodes that exist from the start. All of its fields are 0."""

MOST_UNDIGESTED = 10_000
"""The number of changed nodes whose digests may wait until the tree's digest is read.

Computing this many digests takes a few milliseconds.
"""


class DataTree:
    """All nodes by path, the root under "/" and "". Ephemeral nodes, containers and TTL
    nodes are also kept in sets.

    `digests` says whether the tree computes its own digest, and `extended` whether
    nodes may have a TTL. The sets are dicts without values, which keep their order.
    """

    def __init__(self, *, digests: bool = True, extended: bool = False) -> None:
        self.digests = digests
        self.extended = extended
        self.data_watches = WatchManager()
        self.child_watches = WatchManager()
        self.last_processed_zxid = 0
        self.clear()
        for path in ("", PROC, QUOTA, CONFIG):
            self.restore(path, DataNode.restored(b"", OPEN_ID, INITIAL_STAT))
        self.set_acl(CONFIG, READ_ACL_UNSAFE, aversion=-1)  # clients may only read it

    def clear(self) -> None:
        """Remove all nodes, before `restore` adds those of a snapshot."""
        self.nodes: dict[str, DataNode] = {}
        self.acls = ReferenceCountedACLCache()
        self.ephemerals: dict[int, dict[str, None]] = {}  # the paths of each session
        self.containers: dict[str, None] = {}
        self.ttls: dict[str, None] = {}
        self.quotas = QuotaPaths()
        self._digest = 0
        # The paths that have changed since `_digest` was last brought up to date.
        self._undigested: set[str] = set()
        self.data_size = 0  # total bytes of paths and data

    # -- transactions ------------------------------------------------------------------

    def create(
        self,
        path: str,
        data: bytes | None,
        acl: AccessList | None,
        owner: int,
        parent_cversion: int,
        zxid: int,
        time: int,
    ) -> DataNode:
        """Create a node, and set its parent's cversion to `parent_cversion`.

        A `parent_cversion` of -1, from a log older than 3.4, means the next number.

        Raises KeeperError NONODE if the parent is missing, and NODEEXISTS if the node
        exists. The latter happens only in a replay, and the node's ACL and its parent's
        cversion are then still set.
        """
        # OPEN_ID is only a placeholder, which `add` replaces by the number of the ACL.
        node = DataNode(data, OPEN_ID, zxid, time, owner)
        self.add(path, node, acl, parent_cversion, zxid)
        return node

    def add(
        self,
        path: str,
        node: DataNode,
        acl: AccessList | None,
        parent_cversion: int,
        zxid: int,
    ) -> None:
        """Do what `create` does, with a node that the caller has already made."""
        parent_path = path[: path.rindex("/")]
        parent = self.nodes.get(parent_path)
        if parent is None:
            raise KeeperError(Code.NONODE)
        acl_number = self.acls.use(acl)
        existing = self.nodes.setdefault(path, node)  # adds `node` if the path is free
        if existing is not node:
            # The log is being replayed over a snapshot that already has this node.
            self.acls.release(existing.acl)
            existing.acl = acl_number
            self._advance_cversion(parent_path, parent, parent_cversion, zxid)
            raise KeeperError(Code.NODEEXISTS)

        node.acl = acl_number
        self._advance_cversion(parent_path, parent, parent_cversion, zxid)
        if parent.children is None:
            parent.children = {}
        parent.children[path] = None  # a dict that serves as an ordered set
        self.data_size += len(path) + len(node.data or b"")
        self._mark_changed(path, node)
        if node.ephemeral_owner:
            self._paths_owned_by(node.ephemeral_owner)[path] = None
        if self.quotas or parent_path.startswith(QUOTA):
            self._update_quotas_for_new_node(path, node)
        if recording.recorder:
            recording.recorder.node_changed("add", path, zxid, by=DataTree.add)
        self._trigger_for_new_node(path, node, parent_path, zxid)

    def _trigger_for_new_node(
        self, path: str, node: DataNode, parent_path: str, zxid: int
    ) -> None:
        # `heed` is a quick test for watches, which most paths do not have.
        if self.data_watches.heed(path):
            self.data_watches.trigger(
                EventType.NodeCreated, path, zxid, self.acls[node.acl]
            )
            node.watched = self.data_watches.watches(path)
        watched_parent = parent_path or ROOT
        if self.child_watches.heed(watched_parent):
            # The parent of "/a" has the path "", but watches know the root as "/".
            parent_acl = self.acls[self.nodes[parent_path].acl]
            self.child_watches.trigger(
                EventType.NodeChildrenChanged, watched_parent, zxid, parent_acl
            )

    def is_unobserved(self, parent_path: str, paths: Collection[str]) -> bool:
        """Return whether new siblings at these paths concern no watch and no quota."""
        if self.quotas or parent_path.startswith(QUOTA):  # they may define a quota
            return False
        if self.data_watches.recursive or self.child_watches.recursive:
            return False
        if (parent_path or ROOT) in self.child_watches.by_path:
            return False
        return self.data_watches.by_path.keys().isdisjoint(paths)

    def add_unobserved(
        self,
        parent_path: str,
        nodes: Mapping[str, DataNode],
        acl: AccessList,
        parent_cversion: int,
        zxid: int,
    ) -> None:
        """Add many new siblings at once, which must concern no watch and no quota.

        The caller checks that with `is_unobserved`. This is faster than calling `add`
        for each node. `parent_cversion` and `zxid` are those of the last one.
        """
        parent = self.nodes[parent_path]
        acl_number = self.acls.use(acl, len(nodes))
        computes_digests = self.digests
        tree_digest = self._digest
        added_bytes = 0
        for path, node in nodes.items():
            node.acl = acl_number
            added_bytes += len(path) + len(node.data or b"")
            if computes_digests:
                node.digest = node_digest(path, node)
                tree_digest += node.digest
            if node.ephemeral_owner:
                self._paths_owned_by(node.ephemeral_owner)[path] = None
        self._digest = tree_digest & LONG_MASK
        self.data_size += added_bytes
        self.nodes.update(nodes)
        self._advance_cversion(parent_path, parent, parent_cversion, zxid)
        if parent.children is None:
            parent.children = {}
        parent.children.update(dict.fromkeys(nodes))
        if recording.recorder:
            recording.recorder.nodes_added(nodes, by=DataTree.add_unobserved)

    def delete(self, path: str, zxid: int) -> None:
        """Delete a node. Raises KeeperError NONODE if it does not exist.

        In a replay the node may be gone already, but its parent's pzxid is still set.
        """
        parent_path = parent_of(path)
        parent = self._node(parent_path)
        if parent.children:
            parent.children.pop(path, None)
        parent.pzxid = max(parent.pzxid, zxid)
        self._mark_changed(parent_path, parent)

        node = self._node(path)
        acl = self.acls[node.acl]
        data_length = len(node.data or b"")
        del self.nodes[path]
        self.data_size -= len(path) + data_length
        # Take the node's digest out of the tree's. A missing node has the digest 0.
        self._digest = replaced(self._digest, node.digest, 0)
        self.acls.release(node.acl)
        if node.ephemeral_owner:
            # The path is in one of these. Its session may have been forgotten already.
            self.ephemerals.get(node.ephemeral_owner, {}).pop(path, None)
            self.containers.pop(path, None)
            self.ttls.pop(path, None)
        if parent_path.startswith(QUOTA) and path.endswith(f"/{LIMIT_NODE}"):
            # This node held the limits of a quota, so that quota ends.
            self.quotas.pop(parent_path.removeprefix(QUOTA), None)
        self._add_to_usage(path, -data_length, -1)  # fewer bytes, and one node fewer
        if recording.recorder:
            recording.recorder.node_changed("delete", path, zxid, by=DataTree.delete)

        # A client that watches both the data and the children gets only one event.
        notified = self.data_watches.trigger(EventType.NodeDeleted, path, zxid, acl)
        self.child_watches.trigger(EventType.NodeDeleted, path, zxid, acl, notified)
        parent_acl = self.acls[parent.acl]
        self.child_watches.trigger(
            EventType.NodeChildrenChanged, parent_path or ROOT, zxid, parent_acl
        )

    def set_data(
        self, path: str, data: bytes | None, version: int, zxid: int, time: int
    ) -> DataNode:
        """Write a node's data. Raises KeeperError NONODE.

        The transaction contains the new version, so applying it twice does no harm.
        """
        node = self.nodes.get(path)
        if node is None:
            raise KeeperError(Code.NONODE)
        added_bytes = len(data or b"") - len(node.data or b"")
        node.data = data
        node.mzxid = zxid
        node.mtime = time
        node.version = version
        node.reply = None  # the cached answer to getData
        self.data_size += added_bytes
        if self.digests:
            self._mark_changed(path, node)
        if self.quotas:
            self._add_to_usage(path, more_bytes=added_bytes, more_nodes=0)
        if recording.recorder:
            recording.recorder.node_changed("set_data", path, zxid, by=self.set_data)
        # `watched` saves a lookup for most nodes. A recursive watch on an ancestor does
        # not set that flag.
        if node.watched or self.data_watches.recursive:
            acl = self.acls[node.acl]
            self.data_watches.trigger(EventType.NodeDataChanged, path, zxid, acl)
            node.watched = self.data_watches.watches(path)
        return node

    def set_acl(self, path: str, acl: AccessList | None, aversion: int) -> DataNode:
        """Change a node's ACL. Raises KeeperError NONODE. No watch is triggered."""
        node = self._node(path)
        # Count the new ACL before releasing the old, so an equal ACL keeps its number.
        acl_number = self.acls.use(acl)
        self.acls.release(node.acl)
        node.acl = acl_number
        node.aversion = aversion
        self._mark_changed(path, node)
        return node

    def close_session(self, session_id: int, paths: Iterable[str], zxid: int) -> None:
        """Delete a session's ephemeral nodes, beginning with those in `paths`."""
        owned_paths = self.ephemerals.get(session_id, ())
        unique_paths = dict.fromkeys([*paths, *owned_paths])
        for path in unique_paths:
            with suppress(KeeperError):  # in a replay, the node may be gone already
                self.delete(path, zxid)
        self.ephemerals.pop(session_id, None)

    # -- watches -----------------------------------------------------------------------

    def watch_data(
        self, path: str, watcher: Watcher, mode: Mode = Mode.STANDARD
    ) -> None:
        """Watch the creation, data and deletion of a node, which need not exist."""
        self.data_watches.add(path, watcher, mode)
        node = self.nodes.get(path)
        if node is not None:
            node.watched = True  # only then does a write look for watches on its path

    def is_older_than(self, seen: int) -> bool:
        """Whether a client has seen a later transaction than this tree contains. This
        server must not serve it.
        """
        return seen > self.last_processed_zxid

    def missed(self, path: str, seen: int) -> EventType | None:
        """The event for a client that watched a node's data and has seen all
        transactions up to this zxid.
        """
        node = self.nodes.get(path)
        if node is None:
            return EventType.NodeDeleted
        return EventType.NodeDataChanged if node.mzxid > seen else None

    # -- snapshots ---------------------------------------------------------------------

    def restore(self, path: str, node: DataNode) -> None:
        """Add a node from a snapshot. Call `restored` after the last node.

        Raises KeyError if the parent is missing. This may run a million times at
        startup, so unlike `add` it ignores watches and quotas.
        """
        if path:
            parent = self.nodes[path[: path.rindex("/")]]
            if parent.children is None:
                parent.children = {}
            parent.children[path] = None  # a dict that serves as an ordered set
        else:
            self.nodes[ROOT] = node  # the root is stored under both "" and "/"
            self.data_size += len(ROOT)
        self.nodes[path] = node
        node.acl = self.acls.reuse(node.acl)
        self.data_size += len(path) + len(node.data or b"")
        if self.digests:
            node.digest = node_digest(path, node)
            self._digest = (self._digest + node.digest) & LONG_MASK
        if node.ephemeral_owner:
            self._paths_owned_by(node.ephemeral_owner)[path] = None

    def restored(self) -> None:
        """Finish reading a snapshot: drop unused ACLs, and find and recount quotas."""
        self.acls.purge_unused()
        for path in self.nodes:
            if path.startswith(QUOTA) and path.endswith(f"/{LIMIT_NODE}"):
                # /zookeeper/quota/a/zookeeper_limits has the limits of the subtree /a.
                quota_root = parent_of(path).removeprefix(QUOTA)
                self.quotas[quota_root] = None
                self._recount_usage(quota_root)

    def in_order(self) -> Iterator[tuple[str, DataNode]]:
        """Yield every path and node in the order of creation, so parents come first.

        The root comes once, as "". The tree must not change during the iteration.
        """
        return ((path, node) for path, node in self.nodes.items() if path != ROOT)

    def walk(self, path: str = "") -> Iterator[tuple[str, DataNode]]:
        """Yield every path and node at and below `path`, parents first."""
        stack = [path]
        while stack:
            path = stack.pop()
            node = self.nodes.get(path)
            if node is None:
                continue
            # Copy the children before yielding, because the caller may change the tree.
            # They are reversed, so that the first child ends up on top of the stack.
            children = list(reversed(node.children)) if node.children else ()
            yield path, node
            stack += children

    # -- helpers -----------------------------------------------------------------------

    def _node(self, path: str) -> DataNode:
        node = self.nodes.get(path)
        if node is None:
            raise KeeperError(Code.NONODE)
        return node

    def _paths_owned_by(self, owner: int) -> dict[str, None]:
        """Return the set of paths to which a node with this ephemeral owner belongs."""
        node_type = type_of(owner, extended=self.extended)
        if node_type is EphemeralType.CONTAINER:
            return self.containers
        if node_type is EphemeralType.TTL:
            return self.ttls
        return self.ephemerals.setdefault(owner, {})

    def _advance_cversion(
        self, path: str, node: DataNode, cversion: int, zxid: int
    ) -> None:
        """Count a new child of `node`, unless a snapshot gave it a later cversion."""
        if cversion == -1:  # logs older than 3.4 do not have this number
            cversion = node.cversion + 1
        if cversion > node.cversion:
            node.cversion = cversion
            node.pzxid = zxid
        self._mark_changed(path, node)

    def _mark_changed(self, path: str, node: DataNode) -> None:
        """Drop a node's cached answers, and note that its digest is out of date."""
        node.reply = None
        node.listing = None
        if self.digests:
            self._undigested.add(path)
            if len(self._undigested) > MOST_UNDIGESTED:
                self._update_digest()

    # -- the digest --------------------------------------------------------------------

    @property
    def digest(self) -> int:
        """The sum of the digests of all nodes.

        It is brought up to date when it is read. A learner reads it once for many
        transactions, so a node that was written often in between is digested only once.
        """
        if self._undigested:
            self._update_digest()
        return self._digest

    @digest.setter
    def digest(self, digest: int) -> None:
        self._digest = digest

    def _update_digest(self) -> None:
        """Replace the old digests of the changed nodes by their new ones."""
        tree_digest = self._digest
        nodes = self.nodes
        for path in self._undigested:
            node = nodes.get(path)
            if node is not None:  # `delete` has already subtracted a deleted node
                new_digest = node_digest(path, node)
                tree_digest += new_digest - node.digest
                node.digest = new_digest
        self._digest = tree_digest & LONG_MASK
        self._undigested.clear()

    # -- quotas ------------------------------------------------------------------------

    def _update_quotas_for_new_node(self, path: str, node: DataNode) -> None:
        """Count a new node in its quota. The node may also define a quota itself."""
        parent_path, _, name = path.rpartition("/")
        if parent_path.startswith(QUOTA):
            quota_root = parent_path.removeprefix(QUOTA)
            if name == LIMIT_NODE:
                self.quotas[quota_root] = None  # adds it to the set of quotas
            elif name == STAT_NODE:
                self._recount_usage(quota_root)
        self._add_to_usage(path, more_bytes=len(node.data or b""), more_nodes=1)

    def _add_to_usage(self, path: str, more_bytes: int, more_nodes: int) -> None:
        """Change the usage of the nearest quota at or above `path`, if there is one."""
        quota_root = self.quotas.deepest(path) if self.quotas else None
        if not quota_root:
            return
        stat_node = self.nodes.get(stat_path(quota_root))
        if stat_node is not None:
            usage = StatsTrack(stat_node.data)
            usage.add("count", more_nodes)
            usage.add("bytes", more_bytes)
            self._write_usage(stat_node, usage)

    def _recount_usage(self, quota_root: str) -> None:
        """Count the nodes and the bytes in a subtree from scratch."""
        stat_node = self.nodes.get(stat_path(quota_root))
        if stat_node is not None:
            subtree = [node for _, node in self.walk(quota_root)]
            usage = StatsTrack()
            usage.set("count", len(subtree))
            usage.set("bytes", sum(len(node.data or b"") for node in subtree))
            self._write_usage(stat_node, usage)

    @staticmethod
    def _write_usage(stat_node: DataNode, usage: StatsTrack) -> None:
        # This is not a transaction, so the node keeps its version and its zxid.
        stat_node.data = usage.encode()
        stat_node.reply = None  # the cached answer to getData

    # -- counts ------------------------------------------------------------------------

    @property
    def node_count(self) -> int:
        """The number of nodes that ``srvr`` reports. The root counts twice."""
        return len(self.nodes)

    def descendants(self, path: str) -> int:
        """Return the number of nodes below a path."""
        # `nodes` has the root under two keys, "/" and "". For "/" we subtract both. For
        # "" we subtract only one, to give the same answer as Apache's server.
        if path == ROOT:
            return len(self.nodes) - 2
        if path == "":
            return len(self.nodes) - 1
        subtree_size = sum(1 for _ in self.walk(path))
        return subtree_size - 1
