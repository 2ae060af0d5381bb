"""Reads the tree that a leader sends after SNAP, piece by piece, so that a large tree does not block the server.

The stream has the format of a snapshot file, from behind the header to the first checksum, and ends with a signature.
(Apache: LearnerHandler.java, Learner.syncWithLeader, SerializeUtils.java.)
"""

from __future__ import annotations

import struct

from consensus_lab.zookeeper.core.data_node import DataNode
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.snapshot import NODE, read_list
from consensus_lab.zookeeper.quorum.errors import PeerError
from consensus_lab.zookeeper.wire.jute import InputArchive, JuteError
from consensus_lab.zookeeper.wire.records import StatPersisted

SIGNATURE = b"\0\0\0\x0aBenWasHere"
END_OF_NODES = b"\0\0\0\x01/"
MOST_OPENING = 1 << 30  # the maximum size of the sessions and access control lists, in bytes

_int = struct.Struct(">i")


class SnapshotStream:
    """Builds a database from the stream."""

    def __init__(self, tree: DataTree, longest: int) -> None:
        tree.clear()
        self.database = Database(tree)
        self._longest = longest  # the maximum size of a node's path or data, in bytes
        self._rest = b""
        self._opened = False

    def feed(self, data: bytes) -> bytes | None:
        """Read the next piece. Return None until the tree is complete, then the bytes behind it. Raises PeerError."""
        data = self._rest + data if self._rest else data
        at = 0 if self._opened else self._open(data)
        if self._opened:
            at, whole = self._read_nodes(data, at)
            if whole:
                if not self.database.tree.nodes:
                    raise PeerError("its snapshot has no nodes")
                self.database.tree.restored()
                return data[at:]
        self._rest = data[at:]
        return None

    def _open(self, data: bytes) -> int:
        """Read the sessions and access control lists once all have arrived. Return the offset of the first node."""
        archive = InputArchive(data)
        try:
            sessions = archive.read_int()
            if not 0 <= sessions * 12 <= MOST_OPENING:
                raise PeerError(f"its snapshot announces {sessions} sessions")
            if archive.rest < sessions * 12 + _int.size:
                return 0
            known = {archive.read_long(): archive.read_int() for _ in range(sessions)}
            lists = {archive.read_long(): read_list(archive) for _ in range(archive.read_int())}
        except JuteError:
            if len(data) > MOST_OPENING:
                raise PeerError("its snapshot does not begin with lists of sessions and permissions") from None
            return 0  # the rest has not arrived yet
        for number, acl in lists.items():
            self.database.tree.acls.restore(number, acl)
        self.database.sessions = known
        self._opened = True
        return archive.at

    def _read_nodes(self, data: bytes, at: int) -> tuple[int, bool]:
        """Read all complete nodes. Return the offset behind them, and whether the tree has ended."""
        tree, size = self.database.tree, len(data)
        while True:
            path_end = self._end_of_buffer(data, at)
            if path_end is None:
                return at, False
            path = data[at + 4 : path_end].decode("utf-8", "replace")
            if path == "/":
                if size < path_end + len(SIGNATURE):
                    return at, False
                if data[path_end : path_end + len(SIGNATURE)] != SIGNATURE:
                    raise PeerError("its snapshot does not end with the expected signature")
                return path_end + len(SIGNATURE), True
            end = self._end_of_buffer(data, path_end)
            if end is None or size < end + NODE.size:
                return at, False
            content = None if data[path_end : path_end + 4] == b"\xff\xff\xff\xff" else data[path_end + 4 : end]
            number, *stat = NODE.unpack_from(data, end)
            try:
                tree.restore(path, DataNode.restored(content, number, StatPersisted(*stat)))
            except KeyError:
                raise PeerError(f"its snapshot has the node {path[:100]} before its parent") from None
            except ValueError:
                raise PeerError(f"its snapshot has a node with the path {path[:100]!r}") from None
            at = end + NODE.size

    def _end_of_buffer(self, data: bytes, at: int) -> int | None:
        """Return the end of the buffer that begins at `at`, or None if it is incomplete. Raises PeerError."""
        if len(data) < at + _int.size:
            return None
        length = _int.unpack_from(data, at)[0]
        if not -1 <= length <= self._longest:
            raise PeerError(f"its snapshot has a node of {length} bytes")
        end: int = at + _int.size + max(length, 0)
        return end if end <= len(data) else None
