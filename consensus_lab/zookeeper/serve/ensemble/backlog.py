"""The packets that wait for a learner that reads slowly, or that is still being sent a tree.

A leader commits as fast as its quickest followers write, so a slow one may fall behind by hundreds of megabytes before
its time is over. Apache's leader keeps them in memory. To drop the learner would save that, but then a large tree could
never be sent while clients write much. So all but the first megabytes wait in a file that has no name, and that is gone
when it is closed or the server is killed.

An observer that is always too slow, but answers each ping when it gets to it, is never dropped for silence. Its file
would fill the disk, and a leader that cannot write its log or its snapshots stops. So the file has a limit.
"""

from __future__ import annotations

import asyncio
import errno
import shutil
from collections.abc import AsyncGenerator, Sequence
from contextlib import suppress
from pathlib import Path
from tempfile import SpooledTemporaryFile, gettempdir

from consensus_lab.protocols.zab.messages import Txn
from consensus_lab.zookeeper.quorum.batches import Missed
from consensus_lab.zookeeper.quorum.packets import encode_packet

IN_MEMORY = 8 * 1024 * 1024  # bytes; more wait in a file
PIECE = 256 * 1024  # bytes that are sent at a time
AT_ONCE = 500  # transactions that a learner lacks and that are written in one turn of the event loop


async def in_pieces(txns: Sequence[Txn]) -> AsyncGenerator[bytes]:
    """Yield the packets of committed transactions. The event loop turns between the pieces."""
    start = size = 0
    for end, txn in enumerate(txns, 1):
        size += len(txn.body)
        if end in (start + AT_ONCE, len(txns)) or size >= PIECE:
            yield encode_packet(Missed(tuple(txns[start:end])))
            start, size = end, 0
            await asyncio.sleep(0)


class Backlog:
    """Bytes that wait in order. A file for them is made in `folder`: the system's own may be in memory."""

    def __init__(self, folder: Path | None) -> None:
        self._folder = str(folder or gettempdir())
        self._file: SpooledTemporaryFile[bytes] | None = None

    def __bool__(self) -> bool:
        """Whether bytes were added since `pieces` has begun."""
        return self._file is not None

    def add(self, packets: list[bytes]) -> None:
        """Keep these packets behind all others. Raises OSError, also if the file outgrows the disk's free space."""
        if self._file is None:
            self._file = SpooledTemporaryFile(IN_MEMORY, dir=self._folder)  # noqa: SIM115
        before = self._file.tell()
        for packet in packets:
            self._file.write(packet)
        size = self._file.tell()
        if size // IN_MEMORY > before // IN_MEMORY and size >= shutil.disk_usage(self._folder).free:
            raise OSError(errno.ENOSPC, f"it reads too slowly: {size:,} bytes wait, more than is free on the disk")

    async def pieces(self) -> AsyncGenerator[bytes]:
        """Yield what waits now. Raises OSError.

        What is added meanwhile goes into a new file, so the disk never holds much that has been sent already.
        """
        file, self._file = self._file, None
        if file is not None:
            with file:
                file.seek(0)
                while piece := file.read(PIECE):
                    yield piece
                    await asyncio.sleep(0)

    def close(self) -> None:
        """Forget what waits."""
        file, self._file = self._file, None
        if file is not None:
            with suppress(OSError):  # closing writes the last bytes, which nobody needs
                file.close()
