"""The format of the transaction log: a header, and entries with a checksum each. Encodes and decodes them.

    file   = FileHeader {"ZKLG", 2, 0}, entry ..., zeros
    entry  = long Adler-32 of body, buffer body, byte "B"
    body   = TxnHeader, the transaction's record, TxnDigest

A file is preallocated with zeros, so an entry of length 0 ends the log. An incomplete entry ends it, too: a crash
leaves one behind, and it was never acknowledged. A complete entry with a wrong checksum is an error: it may have been
acknowledged, and without it the restored tree would be wrong. This module does not depend on files, or on the meaning
of the transactions. (Apache: FileTxnLog.java, FilePadding.java, TxnLogToolkit.java.)
"""

from __future__ import annotations

import struct
from collections.abc import Iterator
from typing import NamedTuple
from zlib import adler32

from consensus_lab.zookeeper.wire.jute import JuteError, decode, encode
from consensus_lab.zookeeper.wire.records.persistence import FileHeader

MAGIC = int.from_bytes(b"ZKLG", "big")
VERSION = 2
HEADER = encode(FileHeader(MAGIC, VERSION, 0))
MARGIN = 4096
"""If fewer preallocated bytes than this are left, the file gets more."""

END_OF_RECORD = b"B"
SUM_AND_LENGTH = struct.Struct(">qi")
ZXID = struct.Struct(">q")
ZXID_AT = 12  # offset in a body, after TxnHeader's client id and cxid


SMALLEST_ENTRY = SUM_AND_LENGTH.size + ZXID_AT + ZXID.size + len(END_OF_RECORD)


class LogError(Exception):
    """The bytes are not a transaction log, or a damaged one. `offset` is the place of the error."""

    def __init__(self, offset: int, sentence: str) -> None:
        super().__init__(sentence)
        self.offset = offset


class Entry(NamedTuple):
    """One transaction: its zxid, its body, and where it begins and ends in the file (bytes)."""

    zxid: int
    body: bytes
    start: int
    end: int


def entry(*bodies: bytes) -> bytes:
    """Encode transactions as entries of a file."""
    pack = SUM_AND_LENGTH.pack
    return END_OF_RECORD.join([*[pack(adler32(body), len(body)) + body for body in bodies], b""])


def zxid_of(body: bytes) -> int:
    """The zxid in the body of a transaction."""
    zxid: int = ZXID.unpack_from(body, ZXID_AT)[0]
    return zxid


def read_header(data: bytes | memoryview) -> FileHeader:
    """Decode the header of a file. Raises LogError if it is incomplete or not that of a transaction log."""
    try:
        header = decode(FileHeader, data)
    except JuteError as error:
        raise LogError(
            0, f"the header of a transaction log has {len(HEADER)} bytes; this file has {len(data)}"
        ) from error
    if header.magic != MAGIC:
        raise LogError(
            0, f"a transaction log begins with {MAGIC:#x}, but this file with {header.magic & 0xFFFFFFFF:#x}"
        )
    return header


def entries(data: bytes | memoryview, after: int = 0) -> Iterator[Entry]:
    """Check the header, and yield the complete entries. Raises LogError at damage, after the valid entries before it.

    Entries up to the zxid `after` are skipped, and their checksums are not checked.
    """
    read_header(data)
    data = memoryview(data)
    start = len(HEADER)
    while after and (end := whole_entry(data, start)) is not None:
        if end - start < SMALLEST_ENTRY or ZXID.unpack_from(data, start + SUM_AND_LENGTH.size + ZXID_AT)[0] > after:
            break
        start = end
    while (end := whole_entry(data, start)) is not None:
        checksum, _ = SUM_AND_LENGTH.unpack_from(data, start)
        body = bytes(data[start + SUM_AND_LENGTH.size : end - len(END_OF_RECORD)])
        if checksum != adler32(body):
            raise LogError(start, "the checksum of an entry is wrong")
        if len(body) < ZXID_AT + ZXID.size:
            raise LogError(start, f"an entry of {len(body)} bytes is too short for a transaction's header")
        yield Entry(zxid_of(body), body, start, end)
        start = end


def whole_entry(data: memoryview, start: int) -> int | None:
    """Return the end of the entry at `start`, or None if the log ends here."""
    if len(data) < start + SUM_AND_LENGTH.size:
        return None
    length: int = SUM_AND_LENGTH.unpack_from(data, start)[1]
    end = start + SUM_AND_LENGTH.size + length + len(END_OF_RECORD)
    if length <= 0 or len(data) < end or data[end - 1 : end] != END_OF_RECORD:
        return None
    return end


def padded_size(position: int, size: int, block: int) -> int:
    """The size for a file of `size` bytes that is written up to `position`: near its end, a `block` is added."""
    if block <= 0 or position + MARGIN < size:
        return size
    if position > size:  # the file was written beyond its zeros
        return (position + block) // block * block
    return size + block


def end_of(data: bytes | memoryview, zxid: int) -> int:
    """The offset at which to cut a log so that it has nothing after `zxid`. Raises LogError as `entries` does."""
    end = len(HEADER)
    for found in entries(data):
        if found.zxid > zxid:
            break
        end = found.end
    return end
