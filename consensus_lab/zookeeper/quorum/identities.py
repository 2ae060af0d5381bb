"""The list at the end of a packet: who the client of a forwarded write has proven to be, as schemes and ids.

Encoding and decoding are cached, because the same few lists occur again and again. (Apache: QuorumPacket.authinfo.)
"""

from __future__ import annotations

import struct
from functools import lru_cache

from consensus_lab.zookeeper.core.identification import MOST_IDS
from consensus_lab.zookeeper.quorum.errors import PeerError

_int = struct.Struct(">i")


@lru_cache(maxsize=1024)
def encoded_ids(authinfo: tuple[tuple[str, str], ...]) -> bytes:
    """Return a client's authenticated identities as bytes."""
    texts = [text.encode() for identity in authinfo for text in identity]
    return b"".join([_int.pack(len(authinfo)), *(_int.pack(len(text)) + text for text in texts)])


@lru_cache(maxsize=1024)
def decoded_ids(data: bytes) -> tuple[tuple[str, str], ...]:
    """Parse a complete list of ids."""
    texts, at = [], _int.size
    while at < len(data):
        (length,) = _int.unpack_from(data, at)
        texts.append(data[at + 4 : at + 4 + length].decode("utf-8", "replace"))
        at += _int.size + length
    return tuple(zip(texts[::2], texts[1::2], strict=True))


def end_of_ids(data: bytes, start: int, longest: int) -> int:
    """Return where the list ends that begins at `start`. Raises PeerError if it has more than `longest` bytes.

    If the list is incomplete, the result is behind the end of `data`: at least so many bytes are needed.
    """
    at = start + _int.size
    count = _int.unpack_from(data, start)[0] if at <= len(data) else -1  # -1: no list
    if not -1 <= count <= MOST_IDS:
        raise PeerError(f"it announces {count} identities; {MOST_IDS} are allowed")
    for _ in range(2 * count):
        if len(data) < at + _int.size:
            return at + _int.size
        (length,) = _int.unpack_from(data, at)
        if not 0 <= length <= longest - (at - start):
            raise PeerError(f"it announces an identity of {length} bytes")
        at += _int.size + length
    return at
