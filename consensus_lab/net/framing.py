"""What goes over a connection: a hello, and frames, each with four bytes for its length and then the content.

The length is checked before the content is stored, so a peer cannot make a node hold more than one frame for it.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from consensus_lab.kernel import Address
from consensus_lab.net.codec import Codec
from consensus_lab.net.errors import FrameError, TooLongError

LENGTH = struct.Struct("!I")
LONGEST = 16 * 1024 * 1024  # bytes of content


def framed(content: bytes) -> bytes:
    """One frame. Raises TooLongError if it is too long for a receiver."""
    return LENGTH.pack(len(fitting(content))) + content


def fitting(content: bytes) -> bytes:
    """The same content. Raises TooLongError if it is too long for a frame."""
    if len(content) > LONGEST:
        raise TooLongError(f"a message of {len(content):,} bytes does not fit into a frame of {LONGEST:,}")
    return content


def framed_lines(lines: Sequence[bytes]) -> bytes:
    """All lines in one frame, which is faster to read. If it would be too long, each line gets its own frame."""
    content = b"\n".join(lines)
    return framed(content) if len(content) <= LONGEST else b"".join(map(framed, lines))


class Frames:
    """Cuts a stream of bytes into frames of at most `longest` bytes."""

    def __init__(self, longest: int = LONGEST) -> None:
        self.longest = longest
        self._buffer = bytearray()

    def feed(self, data: bytes) -> Iterator[bytearray]:
        """The frames that these bytes complete. Raises FrameError as soon as a length is out of bounds."""
        buffer = self._buffer
        buffer += data
        start, size = 0, len(buffer)
        try:
            while (begin := start + LENGTH.size) <= size:
                (length,) = LENGTH.unpack_from(buffer, start)
                if length > self.longest:
                    raise FrameError(f"a frame announces {length:,} bytes; at most {self.longest:,} are allowed")
                if (end := begin + length) > size:
                    return
                start = end
                yield buffer[begin:end]
        finally:
            del buffer[:start]


# -- the hello ---------------------------------------------------------------------------------------------------------
# It is the first message in both directions, and names sender, receiver, protocol and version.

FORMAT = "consensus-lab net 2"
PLAIN = Codec({})
LONGEST_HELLO = 4096  # bytes


@dataclass(frozen=True)
class Hello:
    """`version`: the fingerprint of the protocol's messages. `life`: a random text, new after each start of a node."""

    protocol: str
    version: str
    sender: Address
    to: Address
    life: str

    def encode(self) -> bytes:
        return PLAIN.encode((FORMAT, self.protocol, self.version, self.sender, self.to, self.life))

    @classmethod
    def decode(cls, content: bytes | bytearray) -> Hello:
        """Read a hello. Raises MalformedError for anything else."""
        match PLAIN.decode(content):
            case (str(form), str(protocol), str(version), str(sender), str(to), str(life)) if form == FORMAT:
                return cls(protocol, version, sender, to, life)
            case other:
                raise FrameError(f"a connection opens with a hello of {FORMAT!r}, not with {str(other)[:60]!r}")

    def check(self, own: Hello, expected: Address | None) -> None:
        """Raise FrameError, with the reason, if the peer does not fit or is not the one that we called."""
        if self.protocol != own.protocol:
            raise FrameError(f"{self.sender} uses {self.protocol}, and {own.sender} uses {own.protocol}")
        if self.version != own.version:
            raise FrameError(f"{self.sender} and {own.sender} have different messages of {self.protocol}: update one")
        if self.to != own.sender:
            raise FrameError(f"{self.sender} looks for {self.to}, but this is {own.sender}")
        if expected is not None and self.sender != expected:
            raise FrameError(f"{own.sender} called {expected}, but {self.sender} answered")
