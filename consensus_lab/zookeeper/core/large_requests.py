"""Limits the total size of the large writes that are in process, and the size of the transactions that they become.

Reads are answered when they arrive, so they are never in process. (Apache: ZooKeeperServer.java,
checkRequestSizeWhenMessageReceived.)

A leader must never log a transaction that is too long for its followers: they would hang up whenever it is sent. The
numbers of sequential nodes make a multi at most a quarter longer than its request, and a packet may be twice as long.
Only two things grow without a limit: the list of nodes that a session leaves, and an ACL with the scheme "auth".
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator
from typing import Any

from consensus_lab.zookeeper.core.acl import Ids
from consensus_lab.zookeeper.wire.errors import Code, KeeperError
from consensus_lab.zookeeper.wire.jute import utf8


def fitting(paths: Iterable[str], most: int) -> Iterator[str]:
    """Yield the first paths that take at most this many bytes in the transaction that closes their session.

    Every server also deletes the session's other ephemeral nodes, as Apache's does (DataTree.killSession).
    """
    for path in paths:
        most -= 4 + len(utf8(path))
        if most < 0:
            return
        yield path


def size_of(ids: Ids) -> int:
    """The bytes of an ACL with one entry for each of these ids."""
    return sum([12 + len(utf8(id.scheme or "")) + len(utf8(id.id or "")) for id in ids])


def limit_growth(asked: Any, ids: Ids, most: int) -> None:
    """Raise KeeperError INVALIDACL if the client's ids in place of "auth" would add more than `most` bytes."""
    records = [op.record for op in asked] if type(asked) is tuple else [asked]
    entries = sum([entry.id.scheme == "auth" for each in records for entry in getattr(each, "acl", None) or ()])
    if entries and entries * size_of(ids) > most:
        raise KeeperError(Code.INVALIDACL)


class LargeRequests:
    """The large writes in process, by zxid. A request is large above `threshold` bytes; -1 means that none is."""

    def __init__(self, threshold: int, most: int) -> None:
        self.rejected = 0
        self._threshold = threshold
        self._most = most
        self._bytes = 0
        self._held: deque[tuple[int, int]] = deque()  # zxid, bytes

    @property
    def limited(self) -> bool:
        """Whether there is a limit."""
        return self._threshold != -1

    def admit(self, length: int, zxid: int, done: int) -> bool:
        """Return whether a write of `length` bytes may start as `zxid`. All writes up to `done` are already applied."""
        if length <= self._threshold:
            return True
        while self._held and self._held[0][0] <= done:
            self._bytes -= self._held.popleft()[1]
        if self._bytes + length > self._most:
            self.rejected += 1
            return False
        self._held.append((zxid, length))
        self._bytes += length
        return True
