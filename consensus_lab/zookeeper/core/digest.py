"""The digest of a tree (version 2): the sum of its nodes' digests, so that a change only costs the digest of one node.

Nodes below /zookeeper are not included, because they may differ between servers. (Apache: DigestCalculator.java.)
"""

from __future__ import annotations

import struct
from zlib import crc32

from consensus_lab.zookeeper.core.data_node import DataNode
from consensus_lab.zookeeper.wire.numbers import LONG_MASK

VERSION = 2
NOT_IN_DIGEST = "/zookeeper/"
_STAT = struct.Struct(">qqqqqiiiq")


def node_digest(path: str, node: DataNode) -> int:
    """The CRC32 of a node's path, data and persisted Stat. The root's path is "".

    The node's children and its ACL are not included.
    """
    if path.startswith(NOT_IN_DIGEST):
        return 0
    return crc32(digested_stat(node), crc32(node.data or b"", crc32(path.encode()) if path != "/" else 0))


def name_digest(path: str) -> int | None:
    """The CRC32 of a path, with which the digests of its nodes begin. None if its nodes are not included."""
    if path.startswith(NOT_IN_DIGEST):
        return None
    return crc32(path.encode()) if path != "/" else 0


def digest_behind(name: int | None, node: DataNode) -> int:
    """The digest of a node, given the CRC32 of its path."""
    if name is None:
        return 0
    return crc32(digested_stat(node), crc32(node.data, name) if node.data else name)


def digested_stat(node: DataNode) -> bytes:
    """The Stat as the digest's input, after path and data."""
    return _STAT.pack(
        node.czxid,
        node.mzxid,
        node.pzxid,
        node.ctime,
        node.mtime,
        node.version,
        node.cversion,
        node.aversion,
        node.ephemeral_owner,
    )


def replaced(total: int, old: int, new: int) -> int:
    """The tree's digest after a node's digest changes from `old` to `new`. A missing node has digest 0."""
    return (total - old + new) & LONG_MASK
