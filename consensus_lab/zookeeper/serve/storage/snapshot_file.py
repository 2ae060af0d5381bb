"""Reads the newest complete snapshot from disk, and writes snapshots while the server runs.

A snapshot is written under a temporary name and renamed when it is durable. So a snapshot that a crash cut off is never
taken for a complete one, and never causes older ones to be deleted. (Apache: FileSnap.java, SnapStream.java. Apache
writes in place, and recognizes a complete snapshot by its last bytes.)

A forked child writes it, so it shows the tree at one moment. Apache's snapshots are fuzzy: the tree changes while they
are written. This module reads both kinds. Windows cannot fork, so there the server stops to copy the tree into bytes,
and a thread compresses and writes them.
"""

import asyncio
import gc
import gzip
import os
import signal
import warnings
import zlib
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Executor
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import NoReturn

from consensus_lab.net.platforms import CAN_FORK
from consensus_lab.net.platforms.disk import datasync, fsync, rename
from consensus_lab.zookeeper.core.data_node import VERSION
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.snapshot import LAST_BYTES, Closing, Digest, SnapshotError, chunks, load
from consensus_lab.zookeeper.serve.errors import DamagedError
from consensus_lab.zookeeper.serve.storage import snappy
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir, NamedFile, make_durable

MAX_ATTEMPTS = 100  # the number of snapshots that recovery tries, as with Apache
PIECE = 1024 * 1024  # the number of bytes that are read at a time
MAX_UNSYNCED_BYTES = 1024 * 1024  # the log's next fsync might have to wait for this much of a snapshot
MAGIC = {".gz": b"\x1f\x8b", ".snappy": snappy.MAGIC}
"""The first bytes of compressed snapshots."""


# -- reading -----------------------------------------------------------------------------------------------------------


def restore_newest(folder: DataDir, tree: DataTree, warn: Callable[[str], None]) -> tuple[NamedFile, Database] | None:
    """Read the newest complete snapshot into `tree`. Returns its file and database, or None without a snapshot.

    Raises DamagedError if there are snapshots but none can be read.
    """
    candidates = [file for file in folder.snapshots() if looks_complete(file.path)]
    for file in candidates[:MAX_ATTEMPTS]:
        try:
            return file, load(read_pieces(file.path), file.zxid, tree)
        except (SnapshotError, OSError, EOFError, zlib.error) as error:
            warn(f"{file.path} is skipped: {error}")
    if candidates:
        raise DamagedError(f"{folder.snapshot_dir}: none of the snapshots can be read")
    return None


def looks_complete(path: Path) -> bool:
    """Return whether a snapshot seems complete, without reading all of it (SnapStream.isValidSnapshot).

    A plain snapshot must end with the right bytes. The end of a compressed one cannot be seen without decompressing
    it, so only its first bytes are checked.
    """
    with path.open("rb") as file:
        if path.suffix in MAGIC:
            magic = MAGIC[path.suffix]
            return file.read(len(magic)) == magic
        if os.fstat(file.fileno()).st_size < 2 * len(LAST_BYTES):  # too short for even an empty snapshot
            return False
        file.seek(-len(LAST_BYTES), os.SEEK_END)
        return file.read() == LAST_BYTES


def read_pieces(path: Path) -> Iterator[bytes]:
    """Yield the bytes of a snapshot in pieces, and decompress them if necessary."""
    if path.suffix == ".snappy":
        with path.open("rb") as compressed:
            yield from snappy.unpacked(compressed)
        return
    with gzip.open(path, "rb") if path.suffix == ".gz" else path.open("rb") as file:
        while piece := file.read(PIECE):
            yield piece


def restore(data: bytes, zxid: int, tree: DataTree) -> Database:
    """Replace the contents of `tree` by a snapshot whose name has this zxid. Raises SnapshotError."""
    return load([data], zxid, tree)


# -- writing -----------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Style:
    """The format of new snapshots."""

    suffix: str = ""  # ".gz" or ".snappy" selects that compression
    digest: bool = True  # whether the tree's digest follows the nodes
    last_zxid: bool = True  # whether the file ends with the zxid of the last transaction


PLAIN = Style()
"""Apache's default format."""


def pieces(database: Database, style: Style, zxid: int | None = None) -> Iterator[bytes]:
    """Yield the uncompressed bytes of a snapshot in pieces. The database must not change meanwhile.

    The snapshot gives `zxid` as its last transaction, which by default is the last one that the tree has applied.
    """
    tree = database.tree
    if zxid is None:
        zxid = tree.last_processed_zxid
    digest = Digest(zxid, VERSION, tree.digest) if style.digest else None
    last_zxid = zxid if style.last_zxid else None
    closing: Closing = (digest, last_zxid)
    nodes = ((path, node.data, node.acl, node) for path, node in tree.in_order())  # a node serves as its own stat
    # `chunks` asks for the closing part only after the last node. This tree does not change, so we know it already.
    return chunks(database.sessions, tree.acls.lists, nodes, lambda: closing)


def write_snapshot(folder: DataDir, database: Database, style: Style = PLAIN) -> Path:
    """Write a snapshot in this process, and return its path."""
    target = folder.snapshot_named(database.tree.last_processed_zxid, style.suffix)
    temporary = unfinished(target)
    write(temporary, pieces(database, style))
    return finish(temporary, target)


async def write_in_background(folder: DataDir, database: Database, zxid: int, style: Style, thread: Executor) -> Path:
    """Write a snapshot of the current database, as of `zxid`, while the server runs. Return its path; raises OSError.

    Only the server renames the file. So if the server is killed, a child that is still writing does no harm.
    """
    target = folder.snapshot_named(zxid, style.suffix)
    temporary = unfinished(target)
    try:
        if CAN_FORK:
            await in_child(lambda: write(temporary, pieces(database, style, zxid)), thread)
        else:
            # A thread would see the tree change, so the event loop encodes all of it first.
            encoded_pieces = list(pieces(database, style, zxid))
            await in_thread(partial(write, temporary, encoded_pieces), thread)
        return await asyncio.get_running_loop().run_in_executor(thread, finish, temporary, target)
    except BaseException:
        temporary.unlink(missing_ok=True)
        raise


def write(path: Path, parts: Iterable[bytes]) -> None:
    """Write a snapshot into a file, with the compression that its name asks for.

    This syncs the file from time to time, so that little is left for a later fsync. `finish` syncs the rest.
    """
    if ".snappy" in path.suffixes:
        parts = snappy.packed(parts)
    is_gzip = ".gz" in path.suffixes
    with (
        gzip.open(path, "wb", compresslevel=6) if is_gzip else path.open("wb") as file,
        # A second handle on the same file, because `file` may be gzip's wrapper.
        path.open("r+b") as handle_for_sync,
    ):
        unsynced_bytes = 0
        for piece in parts:
            file.write(piece)
            unsynced_bytes += len(piece)
            if unsynced_bytes > MAX_UNSYNCED_BYTES:
                datasync(handle_for_sync.fileno())
                unsynced_bytes = 0


def unfinished(target: Path) -> Path:
    """Return the temporary name that a snapshot has while this process, or its child, writes it."""
    return target.with_name(f".{target.name}.{os.getpid()}.tmp")


def finish(temporary: Path, target: Path) -> Path:
    """Make a written file durable, and only then give it its final name."""
    with temporary.open("r+b") as file:
        fsync(file.fileno())
    rename(temporary, target)
    make_durable(target.parent)
    return target


# -- work in a forked child process ------------------------------------------------------------------------------------
# The child sees the server's memory as it was at the fork. For the server this costs a single call: the kernel copies a
# memory page only when one of the two processes changes it. So a snapshot needs no lock, and requests need not wait for
# it. These functions do not depend on the kind of work. (Redis saves its databases in this way.)

FIRST_OTHER_DESCRIPTOR = 3  # after standard input, output and error
EXIT_CODE_OF_BUG = 255  # after an OSError, the child's exit code is its errno, which is never 255
CHILD_NICENESS = 10  # if all cores are busy, clients go first, and the child gets about a tenth of a core


async def in_child(work: Callable[[], object], thread: Executor) -> None:
    """Run `work` in a child process, and wait for the child in `thread`. Raises OSError if the work failed.

    Cancelling this kills the child, and waits until it is gone. A new child has copies of the server's descriptors,
    including the lock on the data folder and the listening sockets, until it runs or has died. If the server ended
    before that, the next server would find its folder and its ports in use.
    """
    pid = fork()
    if pid == 0:
        live(work)  # this is the child: it does the work, and then exits without returning
    child_ended = asyncio.get_running_loop().run_in_executor(thread, os.waitpid, pid, 0)
    try:
        # Without `shield`, a cancellation could remove the call of `waitpid` from the thread's queue.
        _, status = await asyncio.shield(child_ended)
    except asyncio.CancelledError:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
        await asyncio.wait([child_ended])
        raise
    exit_code = os.waitstatus_to_exitcode(status)
    if exit_code > 0:  # the child exits with the errno of its failure
        raise OSError(exit_code, os.strerror(exit_code))
    if exit_code < 0:
        raise OSError(exit_code, f"the child process was ended by signal {-exit_code}")


async def in_thread(work: Callable[[], object], thread: Executor) -> None:
    """Run `work` in a thread, on a system that cannot fork. The work must have its own copy of the data.

    A thread cannot be killed, so cancelling this waits until the work has ended.
    """
    work_ended = asyncio.get_running_loop().run_in_executor(thread, work)
    try:
        await asyncio.shield(work_ended)
    finally:
        await asyncio.wait([work_ended])


def fork() -> int:
    """Call os.fork without Python's warning about threads: the child here does not wait for any of them."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)
        return os.fork()


def live(work: Callable[[], object]) -> NoReturn:
    """Do `work` in a freshly forked child, and exit with 0, or with the errno of its failure.

    The child first closes its copies of all connections, so that a client sees the end of its connection when the
    server closes it.
    """
    exit_code = EXIT_CODE_OF_BUG
    try:
        for signal_number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(signal_number, signal.SIG_DFL)  # the server's handlers must not run in the child
        os.closerange(FIRST_OTHER_DESCRIPTOR, os.sysconf("SC_OPEN_MAX"))
        gc.disable()  # the collector would write to every page, so the kernel would copy them all
        os.nice(CHILD_NICENESS)
        work()
        exit_code = 0
    except OSError as error:
        exit_code = error.errno or EXIT_CODE_OF_BUG
    finally:
        os._exit(exit_code)
