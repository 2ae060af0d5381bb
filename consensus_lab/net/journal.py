"""The journal of a node: a file to which batches of records are appended, each with one write and one fsync.

If the power fails before an fsync returns, the disk may hold any part of that batch, because pages are written in any
order, and missing ones read as zeros. Only the last batch can be damaged in that way, and no message depends on it yet.
So this is what happens when a node starts:

- Everything after the last intact batch is cut off.
- But if an intact batch follows the damaged bytes, then these bytes were once durable, and messages may depend on them.
  In that case the journal is refused.

We cannot detect a disk that loses or damages the last batch after its fsync, because the file then looks as if the
batch had never been written. Only a copy on another disk helps against that.

Each journal belongs to one process. After a failed fsync there is no second try, because the operating system may have
dropped the pages, and would then report success (Rebello et al., 2020).
"""

import os
import struct
import zlib
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from consensus_lab.net.codec import Codec
from consensus_lab.net.errors import JournalError, MalformedError, UnencodableError
from consensus_lab.net.platforms.disk import datasync, fsync, lock_file, open_file, rename, sync_path, write_all

WRITE_FAILED = "the disk refused: {}; what it holds now is unknown"
CLOSED = -1
"""Takes the place of the file descriptor once the journal is closed."""


class Journal:
    """The journal of one node. Opening it locks the file and reads its records.

    Raises JournalError if the file is in use, is damaged in the middle or is no journal, and if the disk fails.
    """

    def __init__(self, path: Path, codec: Codec) -> None:
        self.path = path
        self.codec = codec
        self.existed = path.exists()
        """Whether the node has run before, and so recovers."""
        self.records: tuple[Any, ...] = ()
        """The records that were in the file when it was opened, the oldest first."""
        self.cut = 0
        """The length in bytes of an unfinished batch that was cut off when the file was opened."""
        self.syncs = 0
        """The number of writes since the file was opened, each of which has needed one sync."""
        self._size = 0  # the number of valid bytes in the file, which is also the offset of the next batch
        self._failed = False

        new_folders = [folder for folder in path.parents if not folder.exists()]
        with self._translating_os_errors("cannot open this journal: {}"):
            path.parent.mkdir(parents=True, exist_ok=True)
            self._descriptor = open_file(path, os.O_CREAT | os.O_RDWR | os.O_APPEND, 0o600)
        try:
            self._lock()
            self._read_and_repair()
            with self._translating_os_errors(WRITE_FAILED):
                # The last writer may have died before its fsync. So make the records durable before they are used.
                fsync(self._descriptor)
                # A name is durable only when its folder is synced. Until then a crash could remove the whole file.
                for file_or_folder in (path, *new_folders):
                    sync_path(file_or_folder.parent)
        except BaseException:
            self.close()
            raise

    def commit(self, records: Sequence[Any]) -> None:
        """Write these records to disk as one batch. Once this returns, no crash can lose them.

        Raises JournalError if the disk fails, and then accepts nothing more. If it raises UnencodableError, it has not
        written anything.
        """
        content = self.codec.encode(tuple(records))
        self._append(framed(content, offset=self._size))

    def replace(self, records: Sequence[Any]) -> None:
        """Make these records the whole journal. A crash leaves either the old journal or the new one.

        Raises the same errors as `commit`.
        """
        self._refuse_unless_usable()
        data = MAGIC + framed(self.codec.encode(tuple(records)), offset=len(MAGIC))
        # Damage to the last batch looks like an unfinished write, and is cut off. With an empty batch behind the
        # records, it is reported instead.
        data += framed(self.codec.encode(()), offset=len(data))
        unfinished = self.path.with_name(f"{self.path.name}.new")
        with self._translating_os_errors(WRITE_FAILED):
            descriptor = open_file(unfinished, os.O_CREAT | os.O_WRONLY | os.O_TRUNC, 0o600)
            try:
                write_all(descriptor, data)
                fsync(descriptor)
            finally:
                os.close(descriptor)
            self.close()  # Windows does not replace a file that is open
            rename(unfinished, self.path)
            self._descriptor = open_file(self.path, os.O_RDWR | os.O_APPEND)
            sync_path(self.path.parent)
        self._lock()
        self._size = len(data)
        self.syncs += 1

    def close(self) -> None:
        """Close the file, so that another process can open it."""
        if self._descriptor != CLOSED:
            os.close(self._descriptor)
            self._descriptor = CLOSED

    # -- opening -------------------------------------------------------------------------------------------------------

    def _lock(self) -> None:
        """Lock the file, so that no second process can use it. Raises JournalError if one already does."""
        try:
            lock_file(self._descriptor)
        except BlockingIOError:
            sentence = "another process has this journal open; a journal belongs to one node, and a node to one process"
            raise JournalError(self.path, sentence) from None

    def _read_and_repair(self) -> None:
        """Read the records, and cut off a batch that a crash has left half written.

        A new file gets its first line, MAGIC, which names the format.
        """
        with self._translating_os_errors("cannot read this journal: {}"):
            data = self.path.read_bytes()
        is_new = is_unfinished_first_line(data)
        if not is_new:
            self._check_first_line(data)
            self._read_batches(data)
        self.cut = len(data) - self._size
        if self.cut or is_new:
            with self._translating_os_errors(WRITE_FAILED):
                os.ftruncate(self._descriptor, self._size)
                fsync(self._descriptor)
        if is_new:
            self._append(MAGIC)

    def _check_first_line(self, data: bytes) -> None:
        """Raise JournalError unless the file is a journal in the format that this program reads."""
        if data.startswith(MAGIC):
            return
        magic_without_version = MAGIC[:-2]  # without the version's digit and the line break
        if data.startswith(magic_without_version):
            problem = "this journal is of another version; this program reads"
        else:
            problem = "this is not a journal: it should begin with"
        expected_line = MAGIC.decode().strip()
        raise self._error_at(0, f"{problem} {expected_line!r}. Move it away, or name another data directory")

    def _read_batches(self, data: bytes) -> None:
        """Read the records of all batches up to the first damaged one, which must be the last in the file.

        A crash can damage only the last batch. If an intact batch follows the damage, the disk has corrupted durable
        data, and this raises JournalError.
        """
        batches, self._size = scan(data)
        later_batch = next_intact(data, self._size)
        if later_batch is not None:
            raise self._error_at(
                self._size,
                f"a batch of records is damaged, but an intact one follows at byte {later_batch}: what was durable has "
                "changed on the disk. Do not cut this file or put an older copy in its place: the node would forget "
                "its votes. For the same reason, remove it only if the protocol guards against a lost disk. Otherwise "
                "leave this node down, or start all nodes again with empty folders",
            )
        records: list[Any] = []
        for batch in batches:
            records += self._records_in(batch)
        self.records = tuple(records)

    def _records_in(self, batch: StoredBatch) -> tuple[Any, ...]:
        """Decode a batch whose checksum is right. Raises JournalError if it does not fit the codec."""
        try:
            records = self.codec.decode(batch.content)
            if type(records) is not tuple:
                raise MalformedError(f"{records!r} is not a tuple of records")
        except MalformedError as error:
            sentence = f"an intact batch cannot be read: {error}. Was it written by another protocol?"
            raise self._error_at(batch.offset, sentence) from error
        return records

    def _error_at(self, offset: int, sentence: str) -> JournalError:
        """Return a JournalError with this sentence, and with the offset at which the file is wrong."""
        return JournalError(self.path, f"{sentence} (at byte {offset})")

    # -- writing -------------------------------------------------------------------------------------------------------

    def _append(self, data: bytes) -> None:
        """Append bytes to the file, and wait until they are durable."""
        self._refuse_unless_usable()
        with self._translating_os_errors(WRITE_FAILED):
            write_all(self._descriptor, data)
            datasync(self._descriptor)
        self._size += len(data)
        self.syncs += 1

    def _refuse_unless_usable(self) -> None:
        if self._descriptor == CLOSED:
            raise JournalError(self.path, "closed")
        if self._failed:
            raise JournalError(self.path, "an earlier write to it failed")

    @contextmanager
    def _translating_os_errors(self, template: str) -> Iterator[None]:
        """Turn an OSError in the `with` block into a JournalError, and refuse all later writes.

        `template` is the new error's message. The system's description of the OSError replaces its {}.
        """
        try:
            yield
        except OSError as error:
            self._failed = True
            raise JournalError(self.path, template.format(error.strerror)) from error


def recorded(data: bytes, codec: Codec) -> tuple[Any, ...]:
    """Return the intact records at the beginning of a journal's bytes. No file is locked or changed."""
    batches, _ = scan(data)
    records: list[Any] = []
    for batch in batches:
        records += codec.decode(batch.content)
    return tuple(records)


# -- the format of the file --------------------------------------------------------------------------------------------
# A first line names the format. Then come the batches, each with a header of 12 bytes:
#
#     consensus-lab journal 2\n | mark (4) | length (4) | CRC32 (4) | content | mark | length | CRC32 | content | ...
#
# A batch holds the records of one fsync, and counts either as a whole or not at all. Its checksum also covers its
# position in the file, so a block that the disk returns from another place is not mistaken for a batch.

MAGIC = b"consensus-lab journal 2\n"
MARK = b"\0\x01\x02\n"  # these bytes never occur in JSON, so a search for them finds the batches after a damaged one
HEAD = struct.Struct("!4sII")  # the header of a batch: mark, length and checksum
LONGEST = 1024 * 1024 * 1024  # the maximum number of bytes in the content of a batch


class StoredBatch(NamedTuple):
    """An intact batch in a journal's file."""

    offset: int  # where its header begins
    content: bytes


def framed(content: bytes, offset: int) -> bytes:
    """Add the header to the content of a batch that will be written at this offset. Raises UnencodableError."""
    if len(content) > LONGEST:
        raise UnencodableError(f"a batch of {len(content):,} bytes does not fit: at most {LONGEST:,} are allowed")
    return HEAD.pack(MARK, len(content), checksum(offset, content)) + content


def checksum(offset: int, content: bytes | memoryview) -> int:
    """Compute the CRC32 of a batch's position, length and content."""
    position_and_length = struct.pack("!QI", offset, len(content))
    return zlib.crc32(content, zlib.crc32(position_and_length))


def batch_at(data: bytes, offset: int) -> bytes | None:
    """Return the content of the batch at this offset, or None if no intact batch begins there."""
    content_start = offset + HEAD.size
    if content_start > len(data):
        return None
    mark, length, stored_checksum = HEAD.unpack_from(data, offset)
    content_end = content_start + length
    if mark != MARK or content_end > len(data):
        return None
    content = memoryview(data)[content_start:content_end]
    if checksum(offset, content) != stored_checksum:
        return None
    return bytes(content)


def scan(data: bytes) -> tuple[list[StoredBatch], int]:
    """Return all batches up to the first damaged one, and the offset at which the valid part of the file ends."""
    batches = []
    offset = len(MAGIC)
    while (content := batch_at(data, offset)) is not None:
        batches.append(StoredBatch(offset, content))
        offset += HEAD.size + len(content)
    return batches, min(offset, len(data))


def next_intact(data: bytes, offset: int) -> int | None:
    """Return the offset of the first intact batch after `offset`, or None if there is none."""
    candidate = data.find(MARK, offset + 1)
    while candidate >= 0:
        if batch_at(data, candidate) is not None:
            return candidate
        candidate = data.find(MARK, candidate + 1)
    return None


def is_unfinished_first_line(data: bytes) -> bool:
    """Whether a file is empty, or a crash has cut its first line short. The missing part may then read as zeros."""
    if len(data) > len(MAGIC) or data == MAGIC:
        return False
    return MAGIC.startswith(data.rstrip(b"\0"))
