"""Encodes and decodes the transaction log, in which each entry has a checksum.

    file   = FileHeader {"ZKLG", 2, 0}, entry ..., zeros
    entry  = long Adler-32 of body, buffer body, byte "B"
    body   = TxnHeader, the transaction's record, TxnDigest

A file is preallocated with zeros, so an entry of length 0 ends the log. An incomplete
entry ends it, too: a crash leaves one behind, and it was never acknowledged. A complete
entry with a wrong checksum is an error: it may have been acknowledged, and without it
the restored tree would be wrong.

This module does not depend on files, or on the meaning of the transactions. (Apache:
FileTxnLog.java, FilePadding.java, TxnLogToolkit.java.)
"""

import struct
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple
from zlib import adler32

from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.records import FileHeader

MAGIC = int.from_bytes(b"ZKLG", "big")
VERSION = 2
HEADER = encode(FileHeader(MAGIC, VERSION, 0))
MARGIN = 4096
"""If fewer preallocated bytes than this are left, the file gets more."""

END_OF_RECORD = b"B"
SUM_AND_LENGTH = struct.Struct(">qi")  # the prefix of an entry, before its body
PREFIX_SIZE = SUM_AND_LENGTH.size
ZXID = struct.Struct(">q")
ZXID_AT = 12  # offset in a body, after TxnHeader's client id and cxid
SMALLEST_BODY = ZXID_AT + ZXID.size
PIECE = 64 * 1024  # bytes that are read at a time, unless an entry is longer

Read = Callable[[int, int], bytes]
"""``read(offset, count)`` returns `count` bytes of a file, or fewer at its end."""

_new_tuple = tuple.__new__  # makes a NamedTuple in half the time of its class


class LogError(Exception):
    """The bytes are not a transaction log, or the log is damaged at `offset`."""

    def __init__(self, offset: int, sentence: str) -> None:
        super().__init__(sentence)
        self.offset = offset


class Entry(NamedTuple):
    """One transaction, with the offsets at which its entry begins and ends."""

    zxid: int
    body: bytes
    start: int
    end: int


def entry(*bodies: bytes) -> bytes:
    """Encode each of these transactions as an entry of a log."""
    pack = SUM_AND_LENGTH.pack
    parts = [pack(adler32(body), len(body)) + body for body in bodies]
    parts.append(b"")  # so that `join` puts an end mark after the last entry, too
    return END_OF_RECORD.join(parts)


def zxid_of(body: bytes) -> int:
    """Return the zxid in the body of a transaction."""
    zxid: int = ZXID.unpack_from(body, ZXID_AT)[0]
    return zxid


def check_header(data: bytes) -> None:
    """Raise LogError unless the data begins with the header of a transaction log."""
    if len(data) < len(HEADER):
        raise LogError(
            0,  # the offset of the damage
            f"the header of a transaction log has {len(HEADER)} bytes; "
            f"this file has {len(data)}",
        )
    magic = int.from_bytes(data[:4], "big")
    if magic != MAGIC:
        raise LogError(
            0,
            f"a transaction log begins with {MAGIC:#x}, but this file with {magic:#x}",
        )


def entries(data: bytes | memoryview, after: int = 0) -> Iterator[Entry]:
    """Do what `read_entries` does, for a log that is in memory."""

    def read(offset: int, count: int) -> bytes:
        return bytes(data[offset : offset + count])

    return read_entries(read, after)


def read_entries(read: Read, after: int = 0) -> Iterator[Entry]:
    """Yield the complete entries of a log. Raises LogError when it reaches damage.

    The first entries, up to the zxid `after`, are skipped without being checked. A log
    may have gigabytes, so only one piece of it is in memory at a time.
    """
    piece = read(0, PIECE)
    check_header(piece)
    piece_start = 0  # where the piece begins in the file
    at = len(HEADER)  # where the next entry begins in the piece
    while True:
        if len(piece) - at < PREFIX_SIZE + SMALLEST_BODY:
            # Too little is left for the head of an entry, so read the next piece.
            piece_start += at
            piece = read(piece_start, PIECE)
            at = 0
            if len(piece) < PREFIX_SIZE:
                return
        checksum, length = SUM_AND_LENGTH.unpack_from(piece, at)
        if length <= 0:
            return  # the zeros after the last entry
        entry_start = piece_start + at
        start = at + PREFIX_SIZE  # where the body begins and ends in the piece
        end = start + length
        at = end + 1

        # An entry that a crash has left incomplete may state any length. So check its
        # end mark before reading it.
        in_piece = end < len(piece)  # otherwise it reaches beyond what is in memory
        end_mark = piece[end:at] if in_piece else read(piece_start + end, 1)
        if end_mark != END_OF_RECORD:
            return
        # The caller does not want the entries up to the zxid `after`.
        may_skip = after != 0 and length >= SMALLEST_BODY
        if may_skip and ZXID.unpack_from(piece, start + ZXID_AT)[0] <= after:
            continue
        after = 0  # no later entry is skipped

        body = piece[start:end] if in_piece else read(piece_start + start, length)
        if checksum != adler32(body) or len(body) < SMALLEST_BODY:
            raise _damaged_entry(entry_start, checksum, body)
        (zxid,) = ZXID.unpack_from(body, ZXID_AT)
        # This is ``Entry(zxid, body, start, end)``, but faster.
        yield _new_tuple(Entry, (zxid, body, entry_start, piece_start + at))


def _damaged_entry(offset: int, checksum: int, body: bytes) -> LogError:
    """Return the error for an entry whose checksum is wrong or that is too short."""
    if checksum != adler32(body):
        return LogError(offset, "the checksum of an entry is wrong")
    return LogError(
        offset, f"an entry of {len(body)} bytes is too short for a transaction's header"
    )


def padded_size(position: int, size: int, block: int) -> int:
    """Return the new size of a `size`-byte file written up to `position`, adding a
    `block` if it is nearly full.
    """
    if block <= 0 or position + MARGIN < size:
        return size
    if position > size:  # the data has grown past the file's padding
        return (position + block) // block * block
    return size + block


def end_of(log: Iterable[Entry], zxid: int) -> int:
    """Return the offset at which to truncate a log so that it ends with `zxid`."""
    end = len(HEADER)
    for log_entry in log:
        if log_entry.zxid > zxid:
            break
        end = log_entry.end
    return end
