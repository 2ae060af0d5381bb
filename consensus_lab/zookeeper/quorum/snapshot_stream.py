"""Reads the tree that a leader sends after SNAP, piece by piece, so that a large tree does not block the server.

The stream has the format of a snapshot file, from behind the header to the first checksum, and ends with a signature.
(Apache: LearnerHandler.java, Learner.syncWithLeader, SerializeUtils.java.)
"""

from __future__ import annotations

from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.snapshot import SnapshotError
from consensus_lab.zookeeper.core.snapshot_loading import Loader
from consensus_lab.zookeeper.quorum.errors import PeerError

SIGNATURE = b"\0\0\0\x0aBenWasHere"


class SnapshotStream:
    """Builds a database from the stream. `longest` is the maximum size of a node's path or data, in bytes."""

    def __init__(self, tree: DataTree, longest: int) -> None:
        self._loader = Loader(tree, longest)
        self._behind: bytes | None = None  # what has come since the last node
        self.database = self._loader.database

    @property
    def checksum(self) -> int:
        """The first checksum of a snapshot file that has the complete tree."""
        return self._loader.checksum

    def feed(self, data: bytes) -> bytes | None:
        """Read the next piece. Return None until the tree is complete, then the bytes behind it. Raises PeerError."""
        try:
            self._behind = behind = self._loader.feed(data) if self._behind is None else self._behind + data
        except SnapshotError as error:
            raise PeerError(str(error)) from None
        if behind is None or len(behind) < len(SIGNATURE):
            return None
        if not behind.startswith(SIGNATURE):
            raise PeerError("the snapshot does not end with the expected signature")
        if not self.database.tree.nodes:
            raise PeerError("the snapshot has no nodes")
        return behind[len(SIGNATURE) :]
