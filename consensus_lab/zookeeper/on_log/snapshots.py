"""The state of a server as bytes, which a log may keep in place of its old entries.

A server that loads these bytes must go on exactly like one that has applied every
entry. So the tree is not enough. They also hold the log's clock, the moment at which
each session expires, its current connection, and the last command of each origin.

    state = MAGIC, CRC32 of the rest, one line of JSON, the tree in ZooKeeper's format
"""

import json
import struct
import zlib
from typing import Any

from consensus_lab.language.sentences import tr
from consensus_lab.protocols.replicated_log.messages import Install
from consensus_lab.zookeeper.core import snapshot
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.on_log.commands import BrokenLog

MAGIC = b"zk state 1\n"
CHECKSUM = struct.Struct(">I")

Progress = dict[str, Any]
"""All that follows from the log besides the database, as values that JSON can hold."""

ENTRY_OVERHEAD = 200
"""About the bytes of memory that an entry of the log takes besides its command."""


def pack_state(index: int, database: Database, progress: Progress) -> bytes:
    """Encode the state after the entry at this index."""
    tree = database.tree
    facts = {"index": index, "zxid": tree.last_processed_zxid, "progress": progress}
    nodes = ((path, node.data, node.acl, node) for path, node in tree.in_order())
    pieces = snapshot.chunks(database.sessions, tree.acls.lists, nodes)
    content = [json.dumps(facts).encode(), b"\n", *pieces]
    checksum = 0
    for piece in content:  # piece by piece, so that a large tree is joined only once
        checksum = zlib.crc32(piece, checksum)
    return b"".join([MAGIC, CHECKSUM.pack(checksum), *content])


def unpack_state(install: Install, tree: DataTree) -> tuple[Database, Progress]:
    """Decode a state, and put its nodes into `tree`. Raises BrokenLog."""
    state = install.state if type(install.state) is bytes else b""
    content = state[len(MAGIC) + CHECKSUM.size :]
    if state.startswith(MAGIC + CHECKSUM.pack(zlib.crc32(content))):
        line, _, tree_bytes = content.partition(b"\n")
        facts = json.loads(line)
        if facts["index"] == install.index:
            database = snapshot.load([tree_bytes], facts["zxid"], tree)
            return database, facts["progress"]
    problem = tr(
        "the log installs a state at index {index} that no server has had there",
        index=install.index,
    )
    raise BrokenLog(problem)


class SnapshotSchedule:
    """Says when the entries since the last snapshot are worth a new one.

    That is when they take `limit` bytes, and at least as many as that snapshot. So a
    large tree is not written again for every few entries.
    """

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._snapshot_size = 0
        self._log_size = 0

    def note_entry(self, command: bytes | None) -> None:
        self._log_size += ENTRY_OVERHEAD + len(command or b"")

    def note_snapshot(self, state: bytes) -> None:
        self._snapshot_size = len(state)
        self._log_size = 0

    @property
    def is_due(self) -> bool:
        return self._log_size >= max(self._limit, self._snapshot_size)
