"""Frames, used in both directions: a length of four bytes, and then that many bytes.

This module does not depend on the contents. (Apache: NIOServerCnxn.java, ClientCnxnSocketNIO.java.)
"""

from __future__ import annotations

import struct
from collections.abc import Iterator

from consensus_lab.zookeeper.wire.jute import MAX_BUFFER

LENGTH = struct.Struct(">i")


class FrameError(Exception):
    """A frame has an invalid length. The connection is then closed without a reply, as by Apache's server."""


def framed(payload: bytes) -> bytes:
    """Put a payload into a frame."""
    return LENGTH.pack(len(payload)) + payload


class Frames:
    """Splits a stream into payloads. A frame's length is checked as soon as its four bytes are there."""

    def __init__(self, longest: int = MAX_BUFFER) -> None:
        self._longest = longest
        self._rest = b""

    @property
    def rest(self) -> bytes:
        """The bytes after the last complete frame."""
        return self._rest

    def feed(self, data: bytes) -> Iterator[bytes]:
        """Yield every payload that is now complete. Raises FrameError, after the complete payloads before it."""
        data = self._rest + data if self._rest else data
        at = 0
        try:
            while len(data) - at >= LENGTH.size:
                (length,) = LENGTH.unpack_from(data, at)
                if not 0 <= length <= self._longest:
                    raise FrameError(f"a frame of {length} bytes; 0 to {self._longest} are allowed")
                end = at + LENGTH.size + length
                if end > len(data):
                    break
                yield data[at + LENGTH.size : end]
                at = end
        finally:
            self._rest = data[at:]
