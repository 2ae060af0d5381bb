"""The snapshots of the simulated server. They have the bytes of a real snapshot file, and are kept in its journal."""

from __future__ import annotations

from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.snapshot import chunks
from consensus_lab.zookeeper.core.snapshot_loading import load
from consensus_lab.zookeeper.simulation.messages import Saved


def saved(database: Database) -> Saved:
    """A snapshot of the tree and the sessions as they are now."""
    tree = database.tree
    nodes = ((path, node.data, node.acl, node) for path, node in tree.walk())
    return Saved(tree.last_processed_zxid, b"".join(chunks(database.sessions, tree.acls.lists, nodes)))


def restored(record: Saved) -> Database:
    """The tree and the sessions of a snapshot."""
    return load([record.data], record.zxid, DataTree(digests=False))
