"""Snappy compression in snappy-java's format: a header, then blocks, each compressed separately after its length.

Needs the package cramjam from the extra `snappy`. (Apache: SnapStream.java; org.xerial.snappy, SnappyOutputStream.)
"""

import os
import struct
from collections.abc import Iterable, Iterator
from typing import IO

from consensus_lab.zookeeper.core.snapshot import SnapshotError
from consensus_lab.zookeeper.serve.errors import MissingError

MAGIC = b"\x82SNAPPY\0"
HEADER = MAGIC + struct.pack(">ii", 1, 1)  # the format's version, and the oldest version that can read it
BLOCK_SIZE = 32 * 1024  # bytes, before compression
LENGTH_SIZE = 4  # bytes of the length in front of each block


def require() -> None:
    """Raise MissingError if snappy is not installed."""
    try:
        import cramjam  # noqa: F401
    except ImportError as error:
        raise MissingError("snapshot.compression.method=snappy", package="cramjam", extra="snappy") from error


def packed(parts: Iterable[bytes]) -> Iterator[bytes]:
    """Compress a stream of bytes. Yield the file's header, and then its blocks."""
    yield HEADER
    pending = bytearray()
    for part in parts:
        pending += part
        while len(pending) >= BLOCK_SIZE:
            yield _compress_block(pending[:BLOCK_SIZE])
            del pending[:BLOCK_SIZE]
    if pending:
        yield _compress_block(pending)


def _compress_block(data: bytearray) -> bytes:
    import cramjam

    block = bytes(cramjam.snappy.compress_raw(bytes(data)))
    return struct.pack(">i", len(block)) + block


def unpacked(file: IO[bytes]) -> Iterator[bytes]:
    """Yield the decompressed blocks of a file. Raises SnapshotError."""
    try:
        import cramjam
    except ImportError:
        # The text goes on with "needs the package cramjam", and says how to install it.
        missing = MissingError("it is compressed with snappy, which", package="cramjam", extra="snappy")
        raise SnapshotError(offset=0, sentence=str(missing)) from None
    file_size = file.seek(0, os.SEEK_END)
    offset = file.seek(len(HEADER))
    while length_field := file.read(LENGTH_SIZE):
        length = int.from_bytes(length_field, "big")
        block = file.read(min(length, file_size))  # a damaged length must not make Python allocate gigabytes
        offset += LENGTH_SIZE + length
        if len(block) < length:
            raise SnapshotError(offset, f"a block of {length} bytes is cut off after {len(block)}")
        try:
            yield bytes(cramjam.snappy.decompress_raw(block))
        except cramjam.DecompressionError as error:
            raise SnapshotError(offset, f"a block cannot be unpacked: {error}") from error
