"""Frames, which divide the stream between a client and a server into messages.

A frame is a length of four bytes, followed by that many bytes of payload. Of the
payload, this module knows only the headers and the end mark of a multi, which both
sides need. (Apache: NIOServerCnxn.java, ClientCnxnSocketNIO.java.)
"""

import struct
from collections.abc import Iterator

from consensus_lab.zookeeper.wire.jute import MAX_BUFFER, encode
from consensus_lab.zookeeper.wire.records import MultiHeader

LENGTH = struct.Struct(">i")
"""The length with which a frame begins."""
HEAD = struct.Struct(">iii")
"""The beginning of every request: the length of the rest, xid, type."""
REPLY = struct.Struct(">iiqi")
"""The beginning of every reply: the length of the rest, xid, zxid, error."""
MULTI_END = encode(MultiHeader(type=-1, done=True, err=-1))
"""Follows the last part of a multi, in its request and in its reply."""


class FrameError(Exception):
    """A frame has an invalid length.

    Like Apache's server, ours then closes the connection without a reply.
    """


def framed(payload: bytes) -> bytes:
    """Put a payload into a frame."""
    return LENGTH.pack(len(payload)) + payload


def framed_request(xid: int, type: int, body: bytes = b"") -> bytes:
    """Return the frame of a request. `body` is its encoded record."""
    length = 8 + len(body)  # the xid and the type have four bytes each
    return HEAD.pack(length, xid, type) + body


class Gathering:
    """A buffer for the beginning of a message whose end has not arrived yet.

    A socket delivers 60 MB in hundreds of pieces. If a parser joined each piece to all
    earlier ones, only to find that more must come, it would copy gigabytes. So the
    parser tells `keep` how many bytes it needs, and `add` returns nothing until that
    many have arrived.
    """

    __slots__ = ("_wanted", "kept")

    def __init__(self) -> None:
        self.kept = bytearray()
        self._wanted = 0

    def add(self, data: bytes) -> bytes:
        """Return the kept bytes followed by `data`, and empty the buffer.

        If there are still fewer bytes than wanted, keep them all and return b"".
        """
        if not self.kept:
            return data
        self.kept += data
        if len(self.kept) < self._wanted:
            return b""
        gathered = bytes(self.kept)
        self.kept = bytearray()
        return gathered

    def keep(self, rest: bytes, wanted: int) -> None:
        """Keep the bytes that the parser could not use, until there are `wanted`."""
        if rest:
            self.kept = bytearray(rest)
            self._wanted = wanted

    def keep_frames(self, rest: bytes, longest: int) -> None:
        """Keep bytes that begin with a frame, until that frame is complete."""
        length = LENGTH.unpack_from(rest)[0] if len(rest) >= LENGTH.size else 0
        if length <= longest:
            self.keep(rest, LENGTH.size + length)
        else:
            # The parser will reject this frame, so do not wait for its payload.
            self.keep(rest, wanted=0)


class Frames:
    """Splits a stream of bytes into the payloads of its frames.

    A frame's length is checked against `longest` as soon as its four bytes have
    arrived.
    """

    def __init__(self, longest: int = MAX_BUFFER) -> None:
        self._longest = longest
        self._rest = Gathering()  # buffers the beginning of an incomplete frame

    @property
    def rest(self) -> bytes:
        """The bytes after the last complete frame."""
        return bytes(self._rest.kept)

    def feed(self, data: bytes) -> Iterator[bytes]:
        """Yield every payload that is now complete. Raises FrameError, after the
        complete payloads before it.
        """
        data = self._rest.add(data)
        frame_start = 0
        try:
            while len(data) - frame_start >= LENGTH.size:
                (length,) = LENGTH.unpack_from(data, frame_start)
                if not 0 <= length <= self._longest:
                    raise FrameError(
                        f"a frame of {length} bytes; 0 to {self._longest} are allowed"
                    )
                payload_start = frame_start + LENGTH.size
                frame_end = payload_start + length
                if frame_end > len(data):
                    break
                yield data[payload_start:frame_end]
                frame_start = frame_end
        finally:
            self._rest.keep_frames(data[frame_start:], self._longest)
