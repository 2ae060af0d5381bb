"""What goes over a connection: first a hello in each direction, and then messages. Both travel in *frames*.

A frame has four bytes for the length of its content, and then the content. A receiver checks the length before it
stores the content, so a peer cannot make it hold more than one frame. A message that needs several frames is
described in `long_messages`.
"""

import struct
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from consensus_lab.kernel import Address
from consensus_lab.net.codec import Codec
from consensus_lab.net.errors import FrameError, TooLongError

LENGTH = struct.Struct("!I")
"""The header of a frame, which is the length of its content in network byte order."""
LONGEST = 16 * 1024 * 1024
"""The maximum number of bytes in the content of a frame."""


def framed(content: bytes) -> bytes:
    """Put content into a frame. Raises TooLongError if a receiver would reject it."""
    check_length(content)
    return LENGTH.pack(len(content)) + content


def check_length(content: bytes) -> None:
    """Raise TooLongError if the content does not fit into a frame."""
    if len(content) > LONGEST:
        raise TooLongError(f"a message of {len(content):,} bytes does not fit into a frame of {LONGEST:,}")


def framed_lines(lines: Sequence[bytes]) -> bytes:
    """Put all lines into one frame, which is faster to read. If that is too long, give each line its own frame."""
    content = b"\n".join(lines)
    if len(content) <= LONGEST:
        return framed(content)
    return b"".join(framed(line) for line in lines)


class Frames:
    """Cuts a stream of bytes into frames, whose content may have at most `longest` bytes."""

    def __init__(self, longest: int = LONGEST) -> None:
        self.longest = longest
        self._buffer = bytearray()  # the bytes that have arrived, but do not form a whole frame yet

    def feed(self, data: bytes) -> Iterator[bytearray]:
        """Yield the content of each frame that these bytes complete. Raises FrameError if a length is too large."""
        buffer = self._buffer
        buffer += data
        available = len(buffer)
        consumed = 0
        try:
            while consumed + LENGTH.size <= available:
                (length,) = LENGTH.unpack_from(buffer, consumed)
                if length > self.longest:
                    raise FrameError(f"a frame announces {length:,} bytes; at most {self.longest:,} are allowed")
                content_start = consumed + LENGTH.size
                content_end = content_start + length
                if content_end > available:
                    return  # the rest of this frame has not arrived yet
                consumed = content_end
                yield buffer[content_start:content_end]
        finally:
            # Removing all finished frames at once is faster than removing them one by one.
            del buffer[:consumed]


# -- the hello ---------------------------------------------------------------------------------------------------------

FORMAT = "consensus-lab net 3"
PLAIN_CODEC = Codec({})
"""A hello has only strings, so it can be read before the two ends know that they have the same messages."""
LONGEST_HELLO = 4096  # bytes


@dataclass(frozen=True)
class Hello:
    """The first frame in each direction of a connection, in which a node introduces itself."""

    protocol: str
    version: str  # the fingerprint of the protocol's messages
    sender: Address
    to: Address
    incarnation: str  # a random text that the sender draws at each start, so that its peers can notice a restart

    def encode(self) -> bytes:
        return PLAIN_CODEC.encode((FORMAT, self.protocol, self.version, self.sender, self.to, self.incarnation))

    @classmethod
    def decode(cls, content: bytes | bytearray) -> Hello:
        """Read a hello. Raises MalformedError for anything else."""
        match PLAIN_CODEC.decode(content):
            case (str(form), str(protocol), str(version), str(sender), str(to), str(incarnation)) if form == FORMAT:
                return cls(protocol, version, sender, to, incarnation)
            case other:
                raise FrameError(f"a connection opens with a hello of {FORMAT!r}, not with {str(other)[:60]!r}")

    def check(self, ours: Hello, expected: Address | None) -> None:
        """Compare a peer's hello with our own, and raise FrameError if the two nodes must not talk to each other.

        `expected` is the peer that we have called, or None if the peer has called us.
        """
        if self.protocol != ours.protocol:
            raise FrameError(f"{self.sender} uses {self.protocol}, and {ours.sender} uses {ours.protocol}")
        if self.version != ours.version:
            raise FrameError(f"{self.sender} and {ours.sender} have different messages of {self.protocol}: update one")
        if self.to != ours.sender:
            raise FrameError(f"{self.sender} looks for {self.to}, but this is {ours.sender}")
        if expected is not None and self.sender != expected:
            raise FrameError(f"{ours.sender} called {expected}, but {self.sender} answered")
