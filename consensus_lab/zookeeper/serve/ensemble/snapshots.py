"""Sends and receives whole trees: a leader sends one to a learner that lacks too many transactions.

Neither side blocks its server for long. The leader forks a child process, which writes a large tree into a file. The
leader sends that file in pieces while it is still being written, because a learner leaves a leader that is silent for
initLimit, and on a busy machine the child may need longer. The learner also reads the tree in pieces, and writes them
into the file that becomes its snapshot. Windows cannot fork, so there the leader pauses to serialize the whole tree.
"""

import asyncio
import os
import signal
from collections.abc import AsyncGenerator, Iterator
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from typing import IO
from weakref import finalize

from consensus_lab.net.platforms import CAN_FORK
from consensus_lab.net.platforms.disk import delete
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.snapshot import END_OF_NODES, HEADER, LONG, chunks
from consensus_lab.zookeeper.quorum.snapshots import SIGNATURE, SnapshotStream
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.serve.storage.snapshot_file import finish, fork, live, unfinished

SMALL = 2000  # trees with up to this many nodes are written at once, without a child
SMALL_BYTES = 4 * 1024 * 1024  # ... unless their paths and data are larger than this
PIECE = 256 * 1024  # bytes of the file that are sent at a time
SOON = 0.02  # seconds until the child has probably written more

# Temporary files are named like snapshots. Their numbers are higher than every zxid, so that they cannot collide with a
# snapshot that this server is writing at the same time.
_numbers = count(1 << 63)


def temporary(folder: DataDir) -> Path:
    """Return the name of a new temporary file. If the server is killed, its next start deletes the file."""
    return unfinished(folder.snapshot_named(next(_numbers)))  # `unfinished` adds ".tmp" and the like


def body_of(database: Database) -> Iterator[bytes]:
    """Yield a tree in the format for sending, which is the part of a snapshot file between header and checksum."""
    tree = database.tree
    nodes = ((path, node.data, node.acl, node) for path, node in tree.in_order())
    pieces = chunks(database.sessions, tree.acls.lists, nodes)
    first_piece = next(pieces)
    # Stay one piece behind, so that the last piece, which is the checksum, is left out.
    previous_piece = first_piece[len(HEADER) :]
    for piece in pieces:
        yield previous_piece
        previous_piece = piece


def forget(file: IO[bytes], path: Path) -> None:
    """Close a temporary file, and delete it unless it has been renamed."""
    file.close()
    delete(path)


@dataclass
class Transfer:
    """How much of a tree was sent, or received."""

    size: int = 0  # bytes
    is_whole: bool = False


class Received:
    """A tree that is arriving from a leader. It is built in memory, and also written to a temporary file."""

    def __init__(self, folder: DataDir, tree: DataTree, longest: int) -> None:
        self.transfer = Transfer()
        # This parses the bytes into `tree`, and rejects a field of more than `longest` bytes.
        self._stream = SnapshotStream(tree, longest)
        self._path = temporary(folder)
        self._file = self._path.open("w+b")
        self._file.write(HEADER)
        # The leader may be gone before the tree is complete. Then calling `drop()` closes and deletes the file. Garbage
        # collection does the same if nobody calls it.
        self.drop = finalize(self, forget, self._file, self._path)

    @property
    def database(self) -> Database:
        return self._stream.database

    def feed(self, data: bytes) -> bytes | None:
        """Process the next piece. Return None until the tree is complete, and then the bytes that follow the tree.

        Raises PeerError or OSError.
        """
        self._file.write(data)
        rest = self._stream.feed(data)
        if rest is None:
            self.transfer.size += len(data)
            return None

        self.transfer.size += len(data) - len(rest)
        self.transfer.is_whole = True
        # The leader's signature and the following packets were written, too, but don't belong in a snapshot.
        self._file.flush()
        end_of_tree = self._file.tell() - len(rest) - len(SIGNATURE)
        self._file.truncate(end_of_tree)
        return rest

    def keep(self, target: Path) -> None:
        """Add the checksum, make the file durable, and rename it to `target`."""
        with self._file:
            self._file.seek(0, os.SEEK_END)
            self._file.write(LONG.pack(self._stream.checksum) + END_OF_NODES)
        finish(self._path, target)  # syncs and renames


class Sent:
    """A tree to send to a learner, as it was when this object was made.

    A small tree is serialized at once. A large one is written to a file by a forked child, whose copy of the memory
    stays unchanged while this server continues to apply writes.
    """

    def __init__(self, database: Database, folder: DataDir) -> None:
        self.transfer = Transfer()
        self._serialized = b""
        self._path: Path | None = None  # the child's file, if there is a child
        is_small = len(database.tree.nodes) <= SMALL and database.tree.data_size <= SMALL_BYTES
        if is_small or not CAN_FORK:
            self._serialized = b"".join(body_of(database))
            return

        path = temporary(folder)
        self._path = path
        self._failure: OSError | None = None
        try:
            path.touch()
            self._child = fork()
        except OSError as error:
            # Memory or disk space is lacking. Raise that only when the tree is sent, so that just this learner suffers.
            self._failure = error
            delete(path)
            return
        if self._child == 0:  # this is the child: `live` runs the function, and then exits the process
            live(lambda: write_body(path, database))
        # If the learner is gone before the sending begins, garbage collection ends the child.
        self._cleanup_if_unsent = finalize(self, give_up, self._child, path)

    def pieces(self) -> AsyncGenerator[bytes]:
        """Yield the tree in pieces. Raises OSError if the child has failed."""
        return self._from_memory() if self._path is None else self._from_file(self._path)

    async def _from_memory(self) -> AsyncGenerator[bytes]:
        total_size = len(self._serialized)
        for start in range(0, total_size, SMALL_BYTES):
            end = min(start + SMALL_BYTES, total_size)
            self.transfer.size = end
            self.transfer.is_whole = end == total_size
            yield self._serialized[start:end]

    async def _from_file(self, path: Path) -> AsyncGenerator[bytes]:
        """Yield the file in pieces while the child is still writing it.

        This polls the child instead of waiting for it in a thread. Several learners may need a tree at once, and the
        few threads are needed to read their files.
        """
        if self._failure is not None:
            raise self._failure
        child_has_ended = False
        status = 0
        try:
            with path.open("rb") as file:
                while True:
                    # Check on the child before reading. In the other order, its last write might be missed.
                    if not child_has_ended:
                        ended_pid, status = os.waitpid(self._child, os.WNOHANG)  # noqa: ASYNC222 - it does not wait
                        child_has_ended = ended_pid != 0
                    piece = await asyncio.to_thread(file.read, PIECE)  # up to PIECE bytes
                    if piece:
                        # Let the clients be served. A newer Python skips the wait above if the thread is done already.
                        await asyncio.sleep(0)
                        yield piece
                        self.transfer.size += len(piece)
                    elif child_has_ended:
                        break
                    else:
                        await asyncio.sleep(SOON)  # until the child has probably written more
            if status:
                raise OSError(f"the child that wrote {path} ended with {os.waitstatus_to_exitcode(status)}")
            self.transfer.is_whole = True
        finally:
            self._cleanup_if_unsent.detach()
            if child_has_ended:
                delete(path)
            else:  # the learner is gone
                asyncio.get_running_loop().run_in_executor(None, give_up, self._child, path)


def give_up(child: int, path: Path) -> None:
    """End a child whose tree nobody needs, and delete its file."""
    os.kill(child, signal.SIGKILL)
    os.waitpid(child, 0)
    delete(path)


def write_body(path: Path, database: Database) -> None:
    """Write a tree into a file, in the format for sending. This runs in a child process."""
    with path.open("wb") as file:
        file.writelines(body_of(database))
