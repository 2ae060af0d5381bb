"""Sends a message in parts if it is too long for a frame, so that no protocol has to split its own messages.

A large `bytes` value, such as the state in a snapshot, is not written into the message's JSON text. Encoding 100 MB
would stop the sender for longer than its followers wait for a heartbeat. The value follows the text as an *attachment*
instead, and the text has only its number.

    a frame that announces the sizes | the text, in parts | the first attachment, in parts | the second ...

Nothing else is sent between these frames, so a long message keeps its place in the order of a FIFO link. The receiver
delivers it when the last part has arrived, and forgets it if the connection is lost before that.
"""

from collections.abc import Iterator, Sequence
from typing import Any

from consensus_lab.net.codec import Codec, Reader, Writer, tagged_array, write_bytes
from consensus_lab.net.errors import FrameError, MalformedError, TooLongError
from consensus_lab.net.framing import LENGTH, framed

LONGEST_MESSAGE = 1024 * 1024 * 1024
"""The maximum number of bytes in a message, including its attachments."""
PART = 256 * 1024
"""The maximum number of bytes in one part."""
SMALLEST_ATTACHMENT = 2 * 1024 * 1024
"""Shorter `bytes` values stay in the text. That includes every command of a ZooKeeper server."""
ANNOUNCEMENT = b"\0"
"""The first byte of the frame that announces a long message. No JSON text begins with it."""
ATTACHMENT = "b#"
"""The tag of the array that stands for an attachment in the text, as in ``["b#",0]``."""


class AttachingCodec(Codec):
    """A codec that keeps large `bytes` values out of the text.

    `encode` adds them to `attachments`, which the caller must empty afterwards.
    """

    attachments: tuple[bytes, ...] = ()

    def decode_attached(self, text: bytes, attachments: Sequence[bytes]) -> Any:
        """Read a message whose text refers to these attachments. Raises MalformedError."""
        self.attachments = tuple(attachments)
        try:
            return self.decode(text)
        finally:
            self.attachments = ()

    def _writers_of_builtins(self) -> dict[type, Writer]:
        return {**super()._writers_of_builtins(), bytes: self._write_or_attach}

    def _readers_of_builtins(self) -> dict[str, Reader]:
        return {**super()._readers_of_builtins(), ATTACHMENT: self._read_attachment}

    def _write_or_attach(self, data: bytes) -> str:
        if len(data) < SMALLEST_ATTACHMENT:
            return write_bytes(data)
        number = len(self.attachments)
        self.attachments += (data,)
        return tagged_array(ATTACHMENT, [str(number)])

    def _read_attachment(self, array: list[Any]) -> bytes:
        match array:
            case [_, int(number)] if 0 <= number < len(self.attachments):
                return self.attachments[number]
        raise MalformedError(f"the message has no attachment {array[1:]!r}")


class LongMessage:
    """An encoded message that must be sent in parts. Raises TooLongError if it is too long even for that."""

    def __init__(self, text: bytes, attachments: tuple[bytes, ...]) -> None:
        self.sections = (text, *attachments)
        size = sum(map(len, self.sections))
        if size > LONGEST_MESSAGE:
            raise TooLongError(f"a message of {size:,} bytes is too long: at most {LONGEST_MESSAGE:,} are allowed")

    def frames(self) -> Iterator[bytes]:
        """Yield the announcement, and then each part. A part is copied only when it is asked for."""
        sizes = [LENGTH.pack(len(section)) for section in self.sections]
        yield framed(ANNOUNCEMENT + b"".join(sizes))
        for section in self.sections:
            for start in range(0, len(section), PART):
                yield framed(section[start : start + PART])

    def size_beside(self, other: LongMessage) -> int:
        """Return the bytes of memory that this message needs in addition to those of another.

        Two messages with the same snapshot share it.
        """
        shared = {id(section) for section in other.sections}
        return sum(len(section) for section in self.sections if id(section) not in shared)


class ArrivingMessage:
    """Collects the parts of a long message. Raises FrameError if the announcement or a part is invalid."""

    def __init__(self, announcement: bytes | bytearray) -> None:
        packed_sizes = announcement[len(ANNOUNCEMENT) :]
        if not packed_sizes or len(packed_sizes) % LENGTH.size:
            raise FrameError("a long message is announced without its sizes")
        self._sizes: list[int] = [size for (size,) in LENGTH.iter_unpack(packed_sizes)]
        size = sum(self._sizes)
        if size > LONGEST_MESSAGE:
            raise FrameError(f"a long message announces {size:,} bytes; at most {LONGEST_MESSAGE:,} are allowed")
        self.sections: list[bytes] = []  # those that are complete: the text, and then the attachments
        self._parts: list[bytes | bytearray] = []  # of the next section
        self._received = 0  # the number of bytes in these parts

    @property
    def is_complete(self) -> bool:
        return len(self.sections) == len(self._sizes)

    def add(self, part: bytes | bytearray) -> None:
        """Take the next part."""
        self._parts.append(part)
        self._received += len(part)
        announced = self._sizes[len(self.sections)]
        if self._received > announced:
            raise FrameError("a long message is longer than was announced")
        if self._received == announced:
            self.sections.append(b"".join(self._parts))
            self._parts = []
            self._received = 0
