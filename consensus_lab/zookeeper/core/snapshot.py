"""The format of snapshots: sessions, access control lists (ACLs) and nodes, with checksums. Encodes and decodes them.

    file   = FileHeader {"ZKSN", 2, -1}, sessions, lists, nodes, seal [, digest, seal [, last zxid, seal]]
    seal   = long Adler-32 of every byte before it, ustring "/"

The digest came with ZooKeeper 3.6 and the last zxid with 3.9: older files end earlier, and older readers stop reading
there. A snapshot may be fuzzy: if the tree changed while it was written, the log must be replayed from the snapshot's
zxid on to make it consistent. The caller must write parents before children. Files and compression are handled
elsewhere. (Apache: FileSnap.java, SerializeUtils.java.)
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import NamedTuple
from zlib import adler32

from consensus_lab.zookeeper.core.data_node import DataNode
from consensus_lab.zookeeper.wire.jute import NULL, InputArchive, JuteError, OutputArchive, encode, utf8
from consensus_lab.zookeeper.wire.numbers import int64
from consensus_lab.zookeeper.wire.records.data import ACL, StatPersisted
from consensus_lab.zookeeper.wire.records.persistence import FileHeader

MAGIC = int.from_bytes(b"ZKSN", "big")
VERSION = 2
HEADER = encode(FileHeader(MAGIC, VERSION, -1))
END_OF_NODES = b"\0\0\0\1/"
LAST_BYTES = END_OF_NODES
"""The end of every complete snapshot. Apache uses it to detect one that was cut off."""

INT = struct.Struct(">i")
LONG = struct.Struct(">q")
NODE = struct.Struct(">qqqqqiiiqq")  # the ACL's number and StatPersisted
SEALED_ZXID = LONG.size * 2 + len(END_OF_NODES)
BATCH = 64 * 1024  # bytes of nodes that are checksummed and written together


class SnapshotError(Exception):
    """The bytes are not a complete snapshot. `offset` is the place of the error."""

    def __init__(self, offset: int, sentence: str) -> None:
        super().__init__(sentence)
        self.offset = offset


class Node(NamedTuple):
    """One node: its path (the root's is empty), its data, the number of its ACL, and its persisted Stat."""

    path: str
    data: bytes | None
    acl: int
    stat: StatPersisted


class Digest(NamedTuple):
    """The digest of the whole tree after the transaction `zxid`."""

    zxid: int
    version: int
    value: int


Closing = tuple[Digest | None, int | None]
"""The parts after the first checksum in newer versions: the digest, and the last zxid in the tree."""


class Snapshot(NamedTuple):
    """The contents of a snapshot: timeouts (ms) by session id, ACLs by number, and the nodes."""

    sessions: dict[int, int]
    lists: dict[int, tuple[ACL, ...]]
    nodes: list[Node]
    digest: Digest | None = None
    last_zxid: int | None = None


# -- values to bytes ---------------------------------------------------------------------------------------------------


def opening(sessions: Mapping[int, int], lists: Mapping[int, tuple[ACL, ...]]) -> bytes:
    """Encode everything before the nodes."""
    archive = OutputArchive()
    archive.parts.append(HEADER)
    archive.write_int(len(sessions))
    for session, timeout in sessions.items():
        archive.write_long(session)
        archive.write_int(timeout)
    archive.write_int(len(lists))
    for number, acl in lists.items():
        archive.write_long(number)
        archive.write_vector(acl, OutputArchive.write_record)
    return archive.getvalue()


def encoded(path: str, data: bytes | None, acl: int, stat: StatPersisted | DataNode) -> bytes:
    """One node."""
    name = utf8(path)
    content = NULL if data is None else INT.pack(len(data)) + data
    numbers = NODE.pack(
        acl,
        stat.czxid,
        stat.mzxid,
        stat.ctime,
        stat.mtime,
        stat.version,
        stat.cversion,
        stat.aversion,
        stat.ephemeral_owner,
        stat.pzxid,
    )
    return b"%b%b%b%b" % (INT.pack(len(name)), name, content, numbers)


def chunks(
    sessions: Mapping[int, int],
    lists: Mapping[int, tuple[ACL, ...]],
    nodes: Iterable[tuple[str, bytes | None, int, StatPersisted | DataNode]],
    closing: Callable[[], Closing] = lambda: (None, None),
) -> Iterator[bytes]:
    """Encode a snapshot in pieces. Between two pieces the tree, and so `nodes`, may change.

    `nodes` has the fields of `Node`, but its stat may be the node of a tree; it is read at once.
    `closing` is called after the last node, for the final state of the tree.
    """
    summed = Sealing()
    yield summed.add(opening(sessions, lists))
    batch, size = list[bytes](), 0
    for path, data, acl, stat in nodes:
        batch.append(node := encoded(path, data, acl, stat))
        size += len(node)
        if size >= BATCH:
            yield summed.add(b"".join(batch))
            batch, size = [], 0
    yield summed.add(b"".join((*batch, END_OF_NODES)))
    yield summed.seal()
    digest, last_zxid = closing()
    if digest is not None:
        yield summed.add(LONG.pack(digest.zxid) + INT.pack(digest.version) + LONG.pack(int64(digest.value)))
        yield summed.seal()
    if last_zxid is not None:
        yield summed.add(LONG.pack(last_zxid))
        yield summed.seal()


class Sealing:
    """Computes the checksum of all bytes added so far."""

    def __init__(self) -> None:
        self._sum = 1

    def add(self, data: bytes) -> bytes:
        self._sum = adler32(data, self._sum)
        return data

    def seal(self) -> bytes:
        """Return the checksum so far, which is itself added."""
        return self.add(LONG.pack(self._sum) + END_OF_NODES)


# -- bytes to values ---------------------------------------------------------------------------------------------------


def read_snapshot(data: bytes | memoryview) -> Snapshot:
    """Decode a whole snapshot. Raises SnapshotError unless all its checksums are right.

    The three parts can also be read one by one, in this order. They are valid only after the last has been checked.
    """
    archive = InputArchive(data)
    return Snapshot(*read_opening(archive), list(read_nodes(archive)), *read_closing(archive))


def read_header(archive: InputArchive) -> None:
    """Check the header. Raises SnapshotError."""
    try:
        header = archive.read_record(FileHeader)
    except JuteError as error:
        raise SnapshotError(archive.at, str(error)) from error
    if header.magic != MAGIC:
        raise SnapshotError(0, f"a snapshot begins with {MAGIC:#x}, but this file with {header.magic & 0xFFFFFFFF:#x}")


def read_opening(archive: InputArchive) -> tuple[dict[int, int], dict[int, tuple[ACL, ...]]]:
    """Decode the header, the sessions and the ACLs. Raises SnapshotError."""
    read_header(archive)
    try:
        sessions = {archive.read_long(): archive.read_int() for _ in range(archive.read_int())}
        lists = {archive.read_long(): read_list(archive) for _ in range(archive.read_int())}
    except JuteError as error:
        raise SnapshotError(archive.at, str(error)) from error
    return sessions, lists


def read_list(archive: InputArchive) -> tuple[ACL, ...]:
    return archive.read_vector(lambda inner: inner.read_record(ACL)) or ()


def read_nodes(archive: InputArchive) -> Iterator[Node]:
    """Decode nodes up to the path ``/``, which marks their end. Raises SnapshotError."""
    data, at, size = memoryview(archive.data), archive.at, len(archive.data)
    try:
        while True:
            start, at = at, at + INT.size
            length = INT.unpack_from(data, start)[0]
            path = str(data[at : at + check_length(length, size - at, start)], "utf-8", "replace")
            at += length
            if path == "/":
                break
            length, at = INT.unpack_from(data, at)[0], at + INT.size
            content = None
            if length != -1:
                content = bytes(data[at : at + check_length(length, size - at, start)])
                at += length
            number, *stat = NODE.unpack_from(data, at)
            archive.at = at = at + NODE.size
            yield Node(path, content, number, StatPersisted(*stat))
    except struct.error as error:
        raise SnapshotError(at, "the file ends before the end mark of the nodes") from error
    archive.at = at


def check_length(length: int, left: int, at: int) -> int:
    """Return the length if that many bytes follow. Otherwise raise SnapshotError."""
    if not 0 <= length <= left:
        raise SnapshotError(at, f"{length} bytes should follow, but there are {left}")
    return length


def check_seal(archive: InputArchive, before: int) -> None:
    """Compare the checksum here with that of all bytes before it."""
    end = archive.at
    found = archive.read_long()
    archive.read_ustring()
    if found != adler32(memoryview(archive.data)[:end], before):
        raise SnapshotError(end, "the checksum of the bytes before it is wrong")


def read_closing(archive: InputArchive, before: int = 1) -> Closing:
    """Check the checksum behind the nodes, and decode the parts after it, as far as they are there.

    If the archive lacks the beginning of the file, `before` is the checksum of that. Raises SnapshotError.
    """
    digest = last_zxid = None
    try:
        check_seal(archive, before)
        if archive.rest > SEALED_ZXID:
            digest = Digest(archive.read_long(), archive.read_int(), archive.read_long() % (1 << 64))
            check_seal(archive, before)
        if archive.rest:
            last_zxid = archive.read_long()
            check_seal(archive, before)
    except JuteError as error:
        raise SnapshotError(archive.at, str(error)) from error
    return digest, last_zxid
