"""Reads one direction of the quorum port as a server does: packets, and a whole tree after each SNAP."""

from collections.abc import Iterator
from typing import Any

from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.quorum.packets import PacketReader
from consensus_lab.zookeeper.quorum.snapshots import SnapshotStream

LONGEST = 1 << 20


class PacketStream:
    def __init__(self) -> None:
        self._packets = PacketReader(LONGEST)
        self._tree: SnapshotStream | None = None

    def feed(self, data: bytes) -> Iterator[Any]:
        """Yield each message, and the database that comes after SNAP. Raises PeerError."""
        while data:
            if self._tree is not None:
                rest = self._tree.feed(data)
                if rest is None:
                    return
                yield self._tree.database
                data, self._tree = rest, None
            yield from self._packets.feed(data)
            data = b""
            if self._packets.in_snapshot:
                data, self._tree = self._packets.rest, SnapshotStream(DataTree(), LONGEST)
                self._packets.go_on(b"")
