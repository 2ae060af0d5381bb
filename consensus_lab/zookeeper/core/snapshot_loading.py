"""Builds a database from a snapshot that arrives in pieces, from a file or from a leader.

Only the current piece is in memory besides the tree, so a snapshot of a gigabyte does not need two. `snapshot` has the
format, and a reader that returns its parts as values.
"""

from __future__ import annotations

import struct
from collections.abc import Iterable
from itertools import chain, islice
from zlib import adler32

from consensus_lab.zookeeper.core.data_node import DataNode
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.snapshot import (
    HEADER,
    INT,
    LONG,
    NODE,
    SnapshotError,
    read_closing,
    read_header,
    read_list,
)
from consensus_lab.zookeeper.wire.framing import Gathering
from consensus_lab.zookeeper.wire.jute import InputArchive, JuteError
from consensus_lab.zookeeper.wire.numbers import MAX_INT

SESSION = struct.Struct(">qi")  # id, timeout
MOST_BEHIND = 1024  # bytes behind the nodes that are read: far more than the checksums, the digest and the last zxid

_int = INT.unpack_from


class Incomplete(Exception):
    """The next part cannot be read before the data reaches the offset `needed`."""

    def __init__(self, needed: int) -> None:
        self.needed = needed


class Loader:
    """Reads the sessions, the ACLs and the nodes that follow a snapshot's header, up to the end mark of the nodes.

    `checksum` is that of the header and of all that was read. `longest` limits each path, data and id, in bytes.
    """

    def __init__(self, tree: DataTree, longest: int = MAX_INT, header: bytes = HEADER) -> None:
        tree.clear()
        self.database = Database(tree)
        self.checksum = adler32(header)
        self.offset = len(header)  # of the first byte that is not read yet
        self._longest = longest
        self._rest = Gathering()
        self._at = 0  # how far the current piece is read
        self._sessions: int | None = None  # how many are still to come; None: not known yet
        self._lists: int | None = None

    def feed(self, data: bytes) -> bytes | None:
        """Read the next piece. Return None until the tree is complete, then the bytes behind it.

        Raises SnapshotError.
        """
        data, self._at, needed = self._rest.add(data), 0, 0
        try:
            self._read_sessions(data)
            self._read_lists(data)
            self._read_nodes(data)
        except Incomplete as incomplete:
            needed = incomplete.needed
        self.checksum = adler32(memoryview(data)[: self._at], self.checksum)
        self.offset += self._at
        if needed:
            self._rest.keep(data[self._at :], needed - self._at)
            return None
        self.database.tree.restored()
        return data[self._at :]

    def _read_sessions(self, data: bytes) -> None:
        if self._sessions is None:
            self._sessions = self._count(data, "sessions")
        while self._sessions:
            end = within(data, self._at + SESSION.size)
            session, timeout = SESSION.unpack_from(data, self._at)
            self.database.sessions[session] = timeout
            self._at, self._sessions = end, self._sessions - 1

    def _read_lists(self, data: bytes) -> None:
        if self._lists is None:
            self._lists = self._count(data, "lists of permissions")
        while self._lists:
            end = within(data, self._at + LONG.size + INT.size)
            for _ in range(_int(data, end - INT.size)[0]):
                end = self._behind_buffer(data, self._behind_buffer(data, end + INT.size))  # rights, scheme, id
            archive = InputArchive(data, self._at)
            try:
                self.database.tree.acls.restore(archive.read_long(), read_list(archive))
            except JuteError as error:
                raise self._error(f"has a list of permissions that cannot be read: {error}") from error
            self._at, self._lists = end, self._lists - 1

    def _count(self, data: bytes, what: str) -> int:
        end = within(data, self._at + INT.size)
        count: int = _int(data, self._at)[0]
        if count < 0:
            raise self._error(f"announces {count} {what}")
        self._at = end
        return count

    def _behind_buffer(self, data: bytes, at: int) -> int:
        begin = within(data, at + INT.size)
        length: int = _int(data, at)[0]
        if not -1 <= length <= self._longest:
            raise self._error(f"has an id of {length} bytes")
        return within(data, begin + max(length, 0))

    def _read_nodes(self, data: bytes) -> None:
        """Add nodes to the tree. This loop runs a million times at a start, so it calls few functions."""
        restore, longest, size, at = self.database.tree.restore, self._longest, len(data), self._at
        while (needed := at + 4) <= size:
            (length,) = _int(data, at)
            if not 0 <= length <= longest:
                raise self._error(f"has a node of {length} bytes")
            path_end = needed + length
            path = data[needed:path_end].decode("utf-8", "replace") if path_end <= size else ""
            if path == "/":
                self._at = path_end
                return
            if (needed := path_end + 4) > size:
                break
            (length,) = _int(data, path_end)
            if not -1 <= length <= longest:
                way_out = "; raise jute.maxbuffer here, or delete that node" if length > 0 else ""
                raise self._error(f"has a node of {length} bytes, {path[:200]!r}{way_out}")
            end = needed + length if length > 0 else needed
            if (needed := end + NODE.size) > size:
                break
            try:
                restore(path, node_of(data[path_end + 4 : end] if length >= 0 else None, data, end))
            except KeyError:
                raise self._error(f"has the node {path[:100]} before its parent") from None
            except ValueError:
                raise self._error(f"has a node with the path {path[:100]!r}") from None
            at = self._at = needed
        raise Incomplete(needed)

    def _error(self, fault: str) -> SnapshotError:
        return SnapshotError(self.offset + self._at, f"the snapshot {fault}")


def node_of(content: bytes | None, data: bytes, at: int) -> DataNode:
    """Make a node with this content, and with the ACL and the Stat that begin at `at`."""
    acl, czxid, mzxid, ctime, mtime, version, cversion, aversion, owner, pzxid = NODE.unpack_from(data, at)
    node = DataNode(content, acl, czxid, ctime, owner)
    if mzxid != czxid or mtime != ctime or pzxid != czxid:  # else the five share two numbers: 100 bytes less
        node.mzxid, node.mtime, node.pzxid = mzxid, mtime, pzxid
    node.version, node.cversion, node.aversion = version, cversion, aversion
    return node


def within(data: bytes, end: int) -> int:
    """Return the offset `end`. Raises Incomplete if the data ends before it."""
    if end > len(data):
        raise Incomplete(end)
    return end


def load(file: Iterable[bytes], zxid: int, tree: DataTree) -> Database:
    """Replace the contents of `tree` by the pieces of a snapshot file, whose name has this zxid.

    Raises SnapshotError unless the file is complete and all its checksums are right.
    """
    pieces, first = iter(file), b""
    for piece in pieces:
        first += piece
        if len(first) >= len(HEADER):
            break
    read_header(InputArchive(first))
    loader = Loader(tree, header=first[: len(HEADER)])
    for piece in chain([first[len(HEADER) :]], pieces):
        if (rest := loader.feed(piece)) is not None:
            break
    else:
        raise SnapshotError(loader.offset, "the file ends before the end mark of the nodes")
    behind = bytes(islice(chain(rest, chain.from_iterable(pieces)), MOST_BEHIND))
    try:
        digest, _ = read_closing(InputArchive(behind), loader.checksum)
    except SnapshotError as error:
        raise SnapshotError(loader.offset + error.offset, str(error)) from error
    tree.last_processed_zxid = zxid
    if digest is not None:
        loader.database.digest_from_zxid = digest.zxid
    return loader.database
