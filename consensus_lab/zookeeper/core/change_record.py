"""A node as it will be when all outstanding transactions are applied.

The two most frequent changes, writing data and adding a child, have a fast path. Each
change needs the node's new digest, which is a CRC32 of its path, its data and these 60
bytes of its Stat:

    offset   0      8      16     24     32     40       44        48        52
    field    czxid  mzxid  pzxid  ctime  mtime  version  cversion  aversion  owner

A write changes only mzxid, mtime and version, and a new child changes only pzxid and
cversion. So a record caches the other fields as packed bytes, and reuses them.

(Apache: ZooKeeperServer.ChangeRecord.)
"""

import struct
from zlib import crc32

from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, AccessList
from consensus_lab.zookeeper.core.data_node import DataNode, digested_stat, name_digest
from consensus_lab.zookeeper.wire.jute import Layouts

_DIGEST_INPUT_AFTER_WRITE = Layouts(">{}s8s8s16s8si16s")
"""Packs data, czxid, mzxid, pzxid with ctime, mtime, version, and cversion to owner."""

_pack_stat_after_create = struct.Struct(">16s8s20si12s").pack
"""Packs czxid with mzxid, pzxid, ctime to version, cversion, and the last two."""

_UnchangedInput = tuple[bytes, bytes, bytes, int]
"""Three packed pieces of a Stat, and the CRC32 of the input that comes before them."""


class ChangeRecord(DataNode):
    """The future state of a node. If `gone` is set, the node will be deleted.

    It has the number of children, not their names, and the whole ACL, because a new ACL
    has no number yet. A path has one record, which each change updates in place. Only a
    multi copies it first, because a multi may be rolled back.
    """

    child_count: int

    __slots__ = (
        "_unchanged_by_create",
        "_unchanged_by_write",
        "access",
        "child_count",
        "gone",
        "name_digest",
        "open",
        "path",
        "told",
        "zxid",
    )

    def __init__(
        self, path: str, node: DataNode, access: AccessList, child_count: int
    ) -> None:
        """Copy the fields of `node`, so that changes to the record do not affect it."""
        self.path = path
        self.access = access  # the ACL
        self.child_count = child_count
        self.gone = False  # whether the node will be deleted
        # The CRC32 of the path. None if the node does not count in the tree's digest.
        self.name_digest = name_digest(path)
        self.data = node.data
        self.czxid = node.czxid
        self.mzxid = node.mzxid
        self.pzxid = node.pzxid
        self.ctime = node.ctime
        self.mtime = node.mtime
        self.version = node.version
        self.cversion = node.cversion
        self.aversion = node.aversion
        self.ephemeral_owner = node.ephemeral_owner
        self.digest = node.digest
        # The last transaction that changes this node. Each change updates it.
        self.zxid = node.czxid
        self.changed()

    def changed(self) -> None:
        """Update `open` and discard the cached bytes. Call this after any change."""
        # The fast path handles only "open" nodes: those that anyone may change, that
        # will exist, and that count in the tree's digest.
        self.open = (
            self.access is OPEN_ACL_UNSAFE
            and not self.gone
            and self.name_digest is not None
        )
        self._unchanged_by_write: _UnchangedInput | None = None
        self._unchanged_by_create: _UnchangedInput | None = None
        # What clients are told: cached pieces of the Stat in the reply to setData.
        self.told: tuple[bytes, bytes, bytes, bytes] | None = None

    def write(
        self, data: bytes, zxid: int, packed_zxid: bytes, time: int, packed_time: bytes
    ) -> int:
        """Write the data of an open node. Return how much the tree's digest changes.

        This is written for speed: the caller has already packed the zxid and the time.
        """
        version = self.version + 1
        self.data = data
        self.version = version
        self.mzxid = self.zxid = zxid
        self.mtime = time
        self._unchanged_by_create = None

        unchanged = self._unchanged_by_write or self._pack_unchanged_by_write()
        czxid, pzxid_and_ctime, stat_end, path_crc = unchanged
        # There is a precompiled struct for each length of the data.
        digest_input = _DIGEST_INPUT_AFTER_WRITE[len(data)](
            data, czxid, packed_zxid, pzxid_and_ctime, packed_time, version, stat_end
        )
        old_digest = self.digest
        self.digest = crc32(digest_input, path_crc)  # continues the CRC of the path
        return self.digest - old_digest

    def adopt(self, zxid: int, packed_zxid: bytes) -> int:
        """Add a child to an open node. Return how much the tree's digest changes."""
        cversion = self.cversion + 1
        self.child_count += 1
        self.cversion = cversion
        self.pzxid = self.zxid = zxid
        # Both caches contain cversion and pzxid, which have just changed.
        self._unchanged_by_write = None
        self.told = None

        unchanged = self._unchanged_by_create or self._pack_unchanged_by_create()
        stat_start, ctime_to_version, stat_end, path_and_data_crc = unchanged
        stat = _pack_stat_after_create(
            stat_start, packed_zxid, ctime_to_version, cversion, stat_end
        )
        old_digest = self.digest
        self.digest = crc32(stat, path_and_data_crc)  # continues that CRC
        return self.digest - old_digest

    def _pack_unchanged_by_write(self) -> _UnchangedInput:
        """Cache and return the digest's input that a write leaves as it is."""
        assert self.name_digest is not None
        stat = digested_stat(self)
        self._unchanged_by_write = (
            stat[:8],  # czxid
            stat[16:32],  # pzxid, ctime
            stat[44:],  # cversion, aversion, owner
            self.name_digest,  # the CRC32 of the path
        )
        return self._unchanged_by_write

    def _pack_unchanged_by_create(self) -> _UnchangedInput:
        """Cache and return the digest's input that a new child leaves as it is."""
        assert self.name_digest is not None
        stat = digested_stat(self)
        self._unchanged_by_create = (
            stat[:16],  # czxid, mzxid
            stat[24:44],  # ctime, mtime, version
            stat[48:],  # aversion, owner
            crc32(self.data or b"", self.name_digest),  # of the path and the data
        )
        return self._unchanged_by_create

    def pack_told(self) -> tuple[bytes, bytes, bytes, bytes]:
        """Cache and return the pieces of the Stat that clients are told after a write.

        These are the fields that no write changes, so each reply to setData reuses
        them.
        """
        stat = self.encoded_stat(self.child_count)
        self.told = (
            stat[:8],  # czxid
            stat[16:24],  # ctime
            stat[36:52],  # cversion, aversion, ephemeral_owner
            stat[56:],  # num_children, pzxid
        )
        return self.told
