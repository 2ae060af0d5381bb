"""Limits the total size of the large writes that are in process.

Reads are answered when they arrive, so they are never in process. (Apache: ZooKeeperServer.java,
checkRequestSizeWhenMessageReceived.)
"""

from __future__ import annotations

from collections import deque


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
