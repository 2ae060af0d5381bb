"""One node of the tree: its data, its Stat, its children, its owner and its digest.

(Apache: DataNode.java.)
"""

import struct
from enum import Enum
from zlib import crc32

from consensus_lab.zookeeper.wire.framing import LENGTH
from consensus_lab.zookeeper.wire.jute import buffer, utf8
from consensus_lab.zookeeper.wire.numbers import INT_MASK, LONG_MASK, int64
from consensus_lab.zookeeper.wire.records import StatPersisted

STAT = struct.Struct(">qqqqIIIqIIq")
"""The record `Stat`. Its ints are unsigned here, so that a mask can wrap them around.
"""


class DataNode:
    """A node of the tree.

    Its Stat is stored as in the log, which differs in two fields from what clients get
    from `encoded_stat`. `cversion` counts only the children that were ever created, not
    the deletions. `ephemeral_owner` also marks containers and nodes with a TTL.
    """

    # Writes are checked against a DataNode, or against a ChangeRecord, which is a node
    # as pending writes will leave it. Only that knows if its ACL is open to everybody.
    open = False

    __slots__ = (
        "acl",
        "aversion",
        "children",
        "ctime",
        "cversion",
        "czxid",
        "data",
        "digest",
        "ephemeral_owner",
        "listing",
        "mtime",
        "mzxid",
        "pzxid",
        "reply",
        "version",
        "watched",
    )

    def __init__(
        self, data: bytes | None, acl: int, zxid: int, time: int, owner: int
    ) -> None:
        self.data = data
        self.acl = acl  # the ACL's number in the ACL cache
        self.czxid = self.mzxid = self.pzxid = zxid
        self.ctime = self.mtime = time  # ms since 1970
        self.version = self.cversion = self.aversion = 0
        self.ephemeral_owner = owner
        # The full paths of the children, as an ordered set. To save memory, it is None
        # until the first child is created.
        self.children: dict[str, None] | None = None
        self.digest = 0
        # If this is False, a write need not look for watches on this node's path.
        self.watched = False
        # The cached answers to getData and getChildren. A change resets them to None.
        self.reply: bytes | None = None
        self.listing: bytes | None = None

    @classmethod
    def restored(cls, data: bytes | None, acl: int, stat: StatPersisted) -> DataNode:
        """Create a node from a snapshot."""
        node = cls(data, acl, stat.czxid, stat.ctime, stat.ephemeral_owner)
        node.mzxid = stat.mzxid
        node.pzxid = stat.pzxid
        node.mtime = stat.mtime
        node.version = stat.version
        node.cversion = stat.cversion
        node.aversion = stat.aversion
        return node

    @property
    def child_count(self) -> int:
        """The number of children.

        Code that checks a write must use this instead of `children`. It may be given a
        ChangeRecord, which is a node with pending writes, and has only this number.
        """
        return len(self.children or ())

    def child_names(self) -> list[str]:
        """Return the last component of each child's path, in the order of creation."""
        return [path[path.rindex("/") + 1 :] for path in self.children or ()]

    def persisted(self) -> StatPersisted:
        """Return the Stat in the form that snapshots store."""
        return StatPersisted(
            self.czxid,
            self.mzxid,
            self.ctime,
            self.mtime,
            self.version,
            self.cversion,
            self.aversion,
            self.ephemeral_owner,
            self.pzxid,
        )

    def encoded_stat(self, children: int | None = None) -> bytes:
        """Encode the Stat as clients see it. `children` overrides the child count."""
        if children is None:
            children = len(self.children) if self.children else 0
        # The stored cversion counts the children that were ever created. For clients,
        # it counts both the creations and the deletions.
        deleted_children = self.cversion - children
        visible_cversion = self.cversion + deleted_children
        owner = visible_owner(self.ephemeral_owner) if self.ephemeral_owner else 0
        return STAT.pack(
            self.czxid,
            self.mzxid,
            self.ctime,
            self.mtime,
            self.version & INT_MASK,
            visible_cversion & INT_MASK,
            self.aversion & INT_MASK,
            owner,
            len(self.data) if self.data else 0,
            children,
            self.pzxid,
        )

    def encoded_reply(self) -> bytes:
        """Return the answer to getData, which is cached until the node changes."""
        if self.reply is None:
            self.reply = buffer(self.data) + self.encoded_stat()
        return self.reply

    def encoded_listing(self) -> bytes:
        """Return the answer to getChildren, which is cached until the node changes."""
        if self.listing is None:
            names = map(utf8, self.child_names())
            elements = [LENGTH.pack(len(name)) + name for name in names]
            self.listing = LENGTH.pack(len(elements)) + b"".join(elements)
        return self.listing


def visible_owner(owner: int) -> int:
    """Return the owner that clients see: the session, or 0 for a container or a TTL."""
    # The top byte 0xFF (`_EXTENDED`) marks a TTL.
    if owner == CONTAINER_OWNER or owner & _EXTENDED == _EXTENDED:
        return 0
    return owner


# -- the owner of a node ---------------------------------------------------------------
# The field `ephemeral_owner` is one long that tells four types of nodes apart:
#
#     0                       a persistent node
#     0x8000000000000000      a container
#     0xFF0000tttttttttt      a node with a time to live (TTL) of t ms
#     any other number        an ephemeral node of the session with that id
#
# (Apache: EphemeralType.java.)

CONTAINER_OWNER = -(2**63)
_EXTENDED = 0xFF00000000000000  # all of these bits are set in an "extended" type
_RESERVED = 0x00FFFF0000000000  # says which extended type it is; only 0, a TTL, exists
MAX_TTL = 2**40 - 1
"""The longest time to live in ms, which is about 34 years."""

MAX_EXTENDED_SERVER_ID = 254
"""With extended types on, a session id with the top byte 255 would look like a TTL."""


class EphemeralType(Enum):
    """The types of nodes, by what deletes them automatically."""

    VOID = "persistent"  # nothing
    NORMAL = "ephemeral"  # the end of the node's session
    CONTAINER = "container"  # the deletion of its last child
    TTL = "ttl"  # the end of its time to live


def type_of(owner: int, *, extended: bool) -> EphemeralType:
    """Return the type of an ephemeral owner.

    Without `extended` (zookeeper.extendedTypesEnabled) there is no TTL. Raises
    ValueError for an unknown extended type.
    """
    if owner == 0:
        return EphemeralType.VOID
    if extended and owner & _EXTENDED == _EXTENDED:
        if owner & _RESERVED:
            raise ValueError(f"Invalid ephemeralOwner. [{owner & LONG_MASK:x}]")
        return EphemeralType.TTL
    return EphemeralType.CONTAINER if owner == CONTAINER_OWNER else EphemeralType.NORMAL


def ttl_owner(ttl: int) -> int:
    """Return the owner that stands for a time to live in ms. Raises ValueError."""
    if not 1 <= ttl <= MAX_TTL:
        raise ValueError(f"ttl must be positive and cannot be larger than: {MAX_TTL}")
    return int64(_EXTENDED | ttl)


def ttl_of(owner: int) -> int:
    """Return the time to live, in ms, that an owner of type TTL stands for."""
    return owner & MAX_TTL


# -- digests ---------------------------------------------------------------------------
# A digest is a checksum with which servers notice that their trees differ. The digest
# of a tree is the sum of its nodes' digests, so that a change costs only the digest of
# one node. (Apache: DigestCalculator.java.)

VERSION = 2
"""The version of Apache's algorithm. It is stored beside every digest."""
NOT_IN_DIGEST = "/zookeeper/"
"""The nodes below this path may differ between servers, so they are left out."""
_DIGESTED_STAT = struct.Struct(">qqqqqiiiq")


def node_digest(path: str, node: DataNode) -> int:
    """Return the CRC32 of a node's path, data and persisted Stat.

    The root's path counts as "". The node's children and its ACL are not included.
    """
    if path.startswith(NOT_IN_DIGEST):
        return 0
    crc = crc32(path.encode()) if path != "/" else 0
    crc = crc32(node.data or b"", crc)
    return crc32(digested_stat(node), crc)


def name_digest(path: str) -> int | None:
    """Return the CRC32 of a path, which is the first step of `node_digest`.

    Return None if the node at this path does not count in the tree's digest.
    """
    if path.startswith(NOT_IN_DIGEST):
        return None
    return crc32(path.encode()) if path != "/" else 0


def digested_stat(node: DataNode) -> bytes:
    """Pack the Stat as the digest reads it, which is not the order of `Stat`."""
    return _DIGESTED_STAT.pack(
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
    """Return the tree's digest after one node's digest changes from `old` to `new`.

    A node that does not exist has the digest 0.
    """
    return (total - old + new) & LONG_MASK
