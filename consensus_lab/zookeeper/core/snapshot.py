"""Encodes and decodes snapshots, which hold the sessions, the ACLs and the nodes.

    file = FileHeader {"ZKSN", 2, -1}, sessions, ACLs, nodes, seal
           [, digest, seal [, last zxid, seal]]
    seal = long Adler-32 of every byte before it, ustring "/"

The digest came with ZooKeeper 3.6 and the last zxid with 3.9: older files end earlier,
and older readers stop reading there. Parents must be written before their children.

A snapshot may be fuzzy, which means that the tree changed while it was written.
Replaying the log from the snapshot's zxid on makes it consistent. Files and compression
are handled elsewhere. (Apache: FileSnap.java, SerializeUtils.java.)
"""

import struct
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import NamedTuple
from zlib import adler32

from consensus_lab.zookeeper.core.data_node import DataNode
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.wire.framing import Gathering
from consensus_lab.zookeeper.wire.jute import (
    NULL,
    InputArchive,
    JuteError,
    encode,
    utf8,
)
from consensus_lab.zookeeper.wire.numbers import INT_MASK, LONG_MASK, MAX_INT, int64
from consensus_lab.zookeeper.wire.records import ACL, FileHeader, StatPersisted

MAGIC = int.from_bytes(b"ZKSN", "big")
VERSION = 2
HEADER = encode(FileHeader(MAGIC, VERSION, -1))
END_OF_NODES = b"\0\0\0\1/"
"""The text "/" after its length. No node has this path, as the root is stored as ""."""
LAST_BYTES = END_OF_NODES
"""The end of every complete snapshot. Apache uses it to detect one that was cut off."""

INT = struct.Struct(">i")
LONG = struct.Struct(">q")
SESSION = struct.Struct(">qi")  # id, timeout
NODE = struct.Struct(">qqqqqiiiqq")  # the ACL's number and StatPersisted
DIGEST = struct.Struct(">qiq")  # the fields of `Digest`
SEALED_ZXID = LONG.size * 2 + len(END_OF_NODES)  # bytes of the last zxid and its seal
BATCH = 64 * 1024  # bytes of nodes that are checksummed and written together
CUT_OFF = "the file ends before the end mark of the nodes"


class SnapshotError(Exception):
    """The bytes are not a complete snapshot. `offset` is the place of the error."""

    def __init__(self, offset: int, sentence: str) -> None:
        super().__init__(sentence)
        self.offset = offset


class Node(NamedTuple):
    """One node, as a snapshot stores it."""

    path: str  # "" for the root
    data: bytes | None
    acl: int  # the number of its ACL
    stat: StatPersisted


class Digest(NamedTuple):
    """The digest of the whole tree after the transaction `zxid`."""

    zxid: int
    version: int
    value: int


Closing = tuple[Digest | None, int | None]
"""The optional parts at the end of a snapshot: the tree's digest and its last zxid."""


# -- values to bytes -------------------------------------------------------------------


def opening(sessions: Mapping[int, int], lists: Mapping[int, tuple[ACL, ...]]) -> bytes:
    """Encode everything before the nodes: the header, the sessions and the ACLs."""
    parts = [HEADER, INT.pack(len(sessions))]
    for session_id, timeout in sessions.items():
        parts.append(SESSION.pack(session_id, timeout))
    parts.append(INT.pack(len(lists)))
    for number, acl in lists.items():
        parts.append(LONG.pack(number))
        parts.append(INT.pack(len(acl)))
        parts.extend(map(encode, acl))
    return b"".join(parts)


def encode_node(
    path: str, data: bytes | None, acl: int, stat: StatPersisted | DataNode
) -> bytes:
    """Encode a node's path, its data, the number of its ACL, and its Stat."""
    raw_path = utf8(path)
    data_buffer = NULL if data is None else INT.pack(len(data)) + data
    acl_and_stat = NODE.pack(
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
    return b"%b%b%b%b" % (INT.pack(len(raw_path)), raw_path, data_buffer, acl_and_stat)


def chunks(
    sessions: Mapping[int, int],
    lists: Mapping[int, tuple[ACL, ...]],
    nodes: Iterable[tuple[str, bytes | None, int, StatPersisted | DataNode]],
    closing: Callable[[], Closing] = lambda: (None, None),
) -> Iterator[bytes]:
    """Encode a snapshot in pieces. The tree may change between two pieces.

    `sessions` has the timeout of each session, and `lists` has the ACLs by number. Each
    item of `nodes` is a path, its data, the number of its ACL, and its stat. The stat
    may be a live node of the tree, because it is encoded at once. `closing` returns the
    tree's digest and its last zxid, or None for either. It is called after the last
    node, so that it can describe the final state of the tree.
    """
    checksum = 1  # the initial value of Adler-32

    def add_to_checksum(data: bytes) -> bytes:
        nonlocal checksum
        checksum = adler32(data, checksum)
        return data

    yield add_to_checksum(opening(sessions, lists))
    batch: list[bytes] = []
    batch_size = 0
    for path, data, acl, stat in nodes:
        encoded_node = encode_node(path, data, acl, stat)
        batch.append(encoded_node)
        batch_size += len(encoded_node)
        if batch_size >= BATCH:
            yield add_to_checksum(b"".join(batch))
            batch = []
            batch_size = 0

    # Each of the last sections is followed by a seal, which has the checksum so far.
    sections = [b"".join(batch) + END_OF_NODES]
    digest, last_zxid = closing()
    if digest is not None:
        sections.append(DIGEST.pack(digest.zxid, digest.version, int64(digest.value)))
    if last_zxid is not None:
        sections.append(LONG.pack(last_zxid))
    for section in sections:
        yield add_to_checksum(section)
        yield add_to_checksum(LONG.pack(checksum) + END_OF_NODES)


# -- bytes to values -------------------------------------------------------------------
# `read_opening`, `read_nodes` and `read_closing` read the three parts of a file, in
# this order. What they return is valid only after the last one has checked the
# checksums.


@contextmanager
def as_snapshot_error(archive: InputArchive, prefix: str = "") -> Iterator[None]:
    """Turn a JuteError into a SnapshotError at the archive's current offset."""
    try:
        yield
    except JuteError as error:
        raise SnapshotError(archive.at, f"{prefix}{error}") from error


def read_header(archive: InputArchive) -> None:
    """Read and check the header. Raises SnapshotError."""
    with as_snapshot_error(archive):
        header = archive.read_record(FileHeader)
    if header.magic != MAGIC:
        magic = header.magic & INT_MASK
        raise SnapshotError(
            0, f"a snapshot begins with {MAGIC:#x}, but this file with {magic:#x}"
        )


def read_opening(
    archive: InputArchive,
) -> tuple[dict[int, int], dict[int, tuple[ACL, ...]]]:
    """Return the timeouts by session and the ACLs by number. Raises SnapshotError."""
    read_header(archive)
    sessions = {}
    acls = {}
    with as_snapshot_error(archive):
        session_count = archive.read_int()
        for _ in range(session_count):
            session_id = archive.read_long()
            sessions[session_id] = archive.read_int()
        acl_count = archive.read_int()
        for _ in range(acl_count):
            number = archive.read_long()
            acls[number] = read_acl_entries(archive)
    return sessions, acls


def read_acl_entries(archive: InputArchive) -> tuple[ACL, ...]:
    """Decode one ACL. A null is read as an empty ACL."""
    return archive.read_vector(lambda archive: archive.read_record(ACL)) or ()


def read_nodes(archive: InputArchive) -> Iterator[Node]:
    """Decode nodes up to the path "/", which marks their end. Raises SnapshotError."""
    with as_snapshot_error(archive, f"{CUT_OFF}: "):
        while (path := archive.read_ustring()) != "/":
            if path is None:
                raise JuteError("a path is null, but must not be")
            data = archive.read_buffer()
            acl_number = archive.read_long()
            stat = archive.read_record(StatPersisted)
            yield Node(path, data, acl_number, stat)


def check_seal(archive: InputArchive, initial_checksum: int) -> None:
    """Read a seal, and compare its checksum with that of all bytes before it."""
    seal_start = archive.at
    stored_checksum = archive.read_long()
    archive.read_ustring()  # the "/"
    sealed_bytes = memoryview(archive.data)[:seal_start]
    if stored_checksum != adler32(sealed_bytes, initial_checksum):
        raise SnapshotError(seal_start, "the checksum of the bytes before it is wrong")


def read_closing(archive: InputArchive, initial_checksum: int = 1) -> Closing:
    """Check the seal after the nodes, and decode the optional parts that follow it.

    If the archive lacks the beginning of the file, `initial_checksum` is the checksum
    of the missing bytes. Raises SnapshotError.
    """
    digest = None
    last_zxid = None
    with as_snapshot_error(archive):
        check_seal(archive, initial_checksum)
        # The parts have no tags, so only the length shows whether a digest comes next.
        if archive.rest > SEALED_ZXID:  # more bytes remain than a last zxid needs
            zxid = archive.read_long()
            version = archive.read_int()
            value = archive.read_long() & LONG_MASK  # as an unsigned number
            digest = Digest(zxid, version, value)
            check_seal(archive, initial_checksum)
        if archive.rest:
            last_zxid = archive.read_long()
            check_seal(archive, initial_checksum)
    return digest, last_zxid


# -- bytes to a database ---------------------------------------------------------------
# A snapshot arrives in pieces, from a file or from a leader. The functions above need
# all of its bytes at once. `Loader` keeps only the current piece besides the tree, so
# that loading a snapshot of one gigabyte does not take two.

MAX_CLOSING_SIZE = 1024
"""How many bytes are read after the nodes: far more than the last sections need."""

_unpack_int = INT.unpack_from


class Incomplete(Exception):
    """The next item cannot be read until the data reaches the offset `needed`."""

    def __init__(self, needed: int) -> None:
        self.needed = needed


class Loader:
    """Builds a database from the sessions, ACLs and nodes after a snapshot's header.

    A piece may end in the middle of an item. The methods then raise Incomplete, and
    read that item again from its beginning when more bytes have arrived.

    `checksum` covers the header and everything that was read. `longest` limits the
    bytes of each path, of each node's data, and of each id.
    """

    def __init__(
        self, tree: DataTree, longest: int = MAX_INT, header: bytes = HEADER
    ) -> None:
        tree.clear()
        self.database = Database(tree)
        self.checksum = adler32(header)
        self.offset = len(header)  # where the current piece begins in the snapshot
        self._longest = longest
        self._rest = Gathering()  # keeps an item that a piece has cut in two
        self._at = 0  # where the next item begins in the current piece
        # How many items are still to come, or None before their count was read.
        self._sessions_left: int | None = None
        self._acls_left: int | None = None

    def feed(self, data: bytes) -> bytes | None:
        """Read the next piece. Raises SnapshotError.

        Return None while the tree is incomplete, and then the bytes that follow it.
        """
        data = self._rest.add(data)
        self._at = 0
        needed = None
        try:
            self._read_sessions(data)
            self._read_acls(data)
            self._read_nodes(data)
        except Incomplete as incomplete:
            needed = incomplete.needed
        self.checksum = adler32(memoryview(data)[: self._at], self.checksum)
        self.offset += self._at
        unread = data[self._at :]
        if needed is not None:
            # `add` will return these bytes again, once enough have arrived for the
            # item.
            self._rest.keep(unread, needed - self._at)
            return None
        self.database.tree.restored()
        return unread

    def _read_sessions(self, data: bytes) -> None:
        if self._sessions_left is None:
            self._sessions_left = self._read_count(data, "sessions")
        while self._sessions_left:
            _require_bytes(data, self._at + SESSION.size)
            session_id, timeout = SESSION.unpack_from(data, self._at)
            self.database.sessions[session_id] = timeout
            self._at += SESSION.size
            self._sessions_left -= 1

    def _read_acls(self, data: bytes) -> None:
        if self._acls_left is None:
            self._acls_left = self._read_count(data, "lists of permissions")
        while self._acls_left:
            acl_end = self._end_of_acl(data)
            archive = InputArchive(data, self._at)
            try:
                number = archive.read_long()
                acl = read_acl_entries(archive)
            except JuteError as error:
                problem = f"has a list of permissions that cannot be read: {error}"
                raise self._error(problem) from error
            self.database.tree.acls.learn(number, acl)
            self._at = acl_end
            self._acls_left -= 1

    def _read_count(self, data: bytes, items: str) -> int:
        """Read the length of a list. `items` names its contents for an error."""
        _require_bytes(data, self._at + INT.size)
        count: int = _unpack_int(data, self._at)[0]
        if count < 0:
            raise self._error(f"announces {count} {items}")
        self._at += INT.size
        return count

    def _end_of_acl(self, data: bytes) -> int:
        """Return the offset after the next ACL. Raises Incomplete if it is cut off."""
        count_start = self._at + LONG.size  # after the ACL's number
        end = count_start + INT.size
        _require_bytes(data, end)
        (entry_count,) = _unpack_int(data, count_start)
        for _ in range(entry_count):
            end += INT.size  # the permissions
            end = self._end_of_buffer(data, end)  # the scheme
            end = self._end_of_buffer(data, end)  # the id
        return end

    def _end_of_buffer(self, data: bytes, start: int) -> int:
        """Return the offset after the buffer that begins at `start`."""
        _require_bytes(data, start + INT.size)
        length: int = _unpack_int(data, start)[0]  # -1 stands for null
        if not -1 <= length <= self._longest:
            raise self._error(f"has an id of {length} bytes")
        end = start + INT.size + max(length, 0)
        _require_bytes(data, end)
        return end

    def _read_nodes(self, data: bytes) -> None:
        """Add nodes to the tree, up to their end mark.

        A node is its path, its content and the struct NODE. The first two each follow
        their length. This loop may run a million times, so it calls few functions.
        """
        longest = self._longest
        available = len(data)
        while True:
            path_start = self._at + 4  # after the length of the path
            if path_start > available:
                raise Incomplete(path_start)
            (path_length,) = _unpack_int(data, self._at)
            if not 0 <= path_length <= longest:
                raise self._error(f"has a node of {path_length} bytes")
            path_end = path_start + path_length
            content_start = path_end + 4  # after the length of the content
            if path_end > available:
                raise Incomplete(content_start)
            path = data[path_start:path_end].decode("utf-8", "replace")
            if path == "/":  # the end mark
                self._at = path_end
                return

            if content_start > available:
                raise Incomplete(content_start)
            (length,) = _unpack_int(data, path_end)  # -1 stands for null
            if not -1 <= length <= longest:
                raise self._content_length_error(path, length)
            content_end = content_start + length if length > 0 else content_start
            node_end = content_end + NODE.size
            if node_end > available:
                raise Incomplete(node_end)
            content = data[content_start:content_end] if length >= 0 else None
            self._add_node(path, content, NODE.unpack_from(data, content_end))
            self._at = node_end

    def _add_node(
        self, path: str, content: bytes | None, fields: tuple[int, ...]
    ) -> None:
        """Add one node to the tree. `fields` are those of the struct NODE."""
        acl, czxid, mzxid, ctime, mtime, version, cversion, aversion, owner, pzxid = (
            fields
        )
        node = DataNode(content, acl, czxid, ctime, owner)
        # The constructor has set mzxid and pzxid to czxid, and mtime to ctime. If that
        # is right, leave them: sharing those int objects saves 100 bytes for each node.
        if mzxid != czxid or mtime != ctime or pzxid != czxid:
            node.mzxid = mzxid
            node.mtime = mtime
            node.pzxid = pzxid
        node.version = version
        node.cversion = cversion
        node.aversion = aversion
        try:
            self.database.tree.restore(path, node)
        except KeyError:
            raise self._error(f"has the node {path[:100]} before its parent") from None
        except ValueError:
            raise self._error(f"has a node with the path {path[:100]!r}") from None

    def _content_length_error(self, path: str, length: int) -> SnapshotError:
        problem = f"has a node of {length} bytes, {path[:200]!r}"
        if length > 0:
            problem += "; raise jute.maxbuffer here, or delete that node"
        return self._error(problem)

    def _error(self, problem: str) -> SnapshotError:
        """Return an error at the beginning of the current item."""
        return SnapshotError(self.offset + self._at, f"the snapshot {problem}")


def _require_bytes(data: bytes, end: int) -> None:
    """Raise Incomplete if the data ends before the offset `end`."""
    if end > len(data):
        raise Incomplete(end)


def load(file: Iterable[bytes], zxid: int, tree: DataTree) -> Database:
    """Replace the contents of `tree` by a snapshot, and return its database.

    `file` yields the pieces of the snapshot's file, and `zxid` comes from its name.
    Raises SnapshotError unless the file is complete and all its checksums are right.
    """
    pieces = iter(file)
    beginning = _read_at_least(len(HEADER), b"", pieces)
    read_header(InputArchive(beginning))
    loader = Loader(tree, header=beginning[: len(HEADER)])

    after_nodes = loader.feed(beginning[len(HEADER) :])
    while after_nodes is None:
        piece = next(pieces, None)
        if piece is None:
            raise SnapshotError(loader.offset, CUT_OFF)
        after_nodes = loader.feed(piece)

    # The file ends with a few short sections, each followed by a checksum.
    closing = _read_at_least(MAX_CLOSING_SIZE, after_nodes, pieces)[:MAX_CLOSING_SIZE]
    try:
        digest, _ = read_closing(InputArchive(closing), loader.checksum)
    except SnapshotError as error:
        # The error's offset counts from the end of the nodes, not from the file's
        # start.
        raise SnapshotError(loader.offset + error.offset, str(error)) from error
    tree.last_processed_zxid = zxid
    if digest is not None:
        # The snapshot may already contain changes up to this zxid, so the digests of
        # earlier transactions cannot be checked during the replay.
        loader.database.digest_from_zxid = digest.zxid
    return loader.database


def _read_at_least(size: int, data: bytes, pieces: Iterator[bytes]) -> bytes:
    """Append pieces to `data` until it has `size` bytes, or until there are no more."""
    while len(data) < size:
        piece = next(pieces, None)
        if piece is None:
            break
        data += piece
    return data
