"""The data directory: its files, the zxids in their names, the purging of old ones, and its locks.

    dataDir/version-2/snapshot.HEX[.gz|.snappy]     HEX: the last zxid applied when the snapshot began
    dataLogDir/version-2/log.HEX                    HEX: the zxid of its first transaction
    dataLogDir/initialize                           an empty file: this server is new and rightly has no data

Other modules read and write the contents of the files. (Apache: FileTxnSnapLog.java, Util.java, PurgeTxnLog.java.)
"""

import os
import re
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from consensus_lab.net.platforms.disk import delete, lock_file, open_file, sync_path
from consensus_lab.zookeeper.core.log_names import LogNames
from consensus_lab.zookeeper.serve.errors import DataDirError, DiskError

LOG_NAME = re.compile(r"log\.([0-9a-f]{1,16})")
SNAPSHOT_NAME = re.compile(r"snapshot\.([0-9a-f]{1,16})(\.gz|\.snappy)?")
UNFINISHED = re.compile(r"\.snapshot\.[0-9a-f]{1,16}(\.gz|\.snappy)?(\.\d+)?\.tmp")
"""The temporary name of a snapshot that is still being written, such as .snapshot.1f.gz.4711.tmp."""
LOCK = "serving.lock"
"""The file that is locked in place of its folder, on systems that cannot lock a folder."""


class NamedFile(NamedTuple):
    """A file with a zxid in its name."""

    zxid: int
    path: Path


@dataclass(frozen=True, slots=True)
class DataDir:
    """The two folders of one server, which may be the same folder."""

    snapshot_dir: Path
    log_dir: Path
    log_names: type[LogNames] = LogNames  # chooses the logs that follow a snapshot, and may be a student's class

    def open(self, *, autocreate: bool = True) -> list[Path]:
        """Create missing folders, and check that each holds the right kind of files. Raises DataDirError.

        Return those of dataDir and dataLogDir that did not exist. Our two folders lie inside them.
        """
        created = []
        for folder in (self.log_dir, self.snapshot_dir):
            if not os.path.exists(folder.parent):
                created.append(folder.parent)
            make_folder(folder, autocreate)
        if self.log_dir != self.snapshot_dir:
            advice = "have dataDir and dataLogDir changed?"
            if _list_files(self.log_dir, SNAPSHOT_NAME):
                raise DataDirError(f"{self.log_dir}: the log folder holds snapshots; {advice}")
            if _list_files(self.snapshot_dir, LOG_NAME):
                raise DataDirError(f"{self.snapshot_dir}: the snapshot folder holds logs; {advice}")
        return created

    def sweep(self) -> None:
        """Delete unfinished snapshots. No other process may be writing one."""
        for leftover in self.snapshot_dir.iterdir():
            if UNFINISHED.fullmatch(leftover.name):
                delete(leftover)

    @property
    def mark_of_the_new(self) -> Path:
        """The empty file by which an operator declares that this server is new (bin/zkServer-initialize.sh)."""
        return self.log_dir.parent / "initialize"

    def logs(self) -> list[NamedFile]:
        """Return all logs, the oldest first."""
        return _list_files(self.log_dir, LOG_NAME)

    def snapshots(self) -> list[NamedFile]:
        """Return all snapshots, the newest first."""
        return _list_files(self.snapshot_dir, SNAPSHOT_NAME)[::-1]

    def logs_after(self, zxid: int) -> list[NamedFile]:
        """Return the logs that may hold transactions after this zxid, the oldest first.

        A log is named after its first zxid. So the last log that begins at or before this zxid is included, too.
        """
        logs = self.logs()
        log_by_name = {log.path.name: log for log in logs}
        needed_names = self.log_names(log_by_name).after(zxid)
        needed = [log_by_name[name] for name in needed_names]

        # A student's rule may leave out a log that ends with this very zxid, but our callers look for it there.
        earlier = [log for log in logs if log.zxid <= zxid]
        if earlier and needed and needed[0].zxid == zxid + 1:
            needed.insert(0, earlier[-1])
        return needed

    def log_named(self, zxid: int) -> Path:
        return self.log_dir / f"log.{zxid:x}"

    def snapshot_named(self, zxid: int, suffix: str = "") -> Path:
        return self.snapshot_dir / f"snapshot.{zxid:x}{suffix}"

    def purge(self, oldest_kept: int) -> list[Path]:
        """Delete all files that are not needed if the snapshot of `oldest_kept` is kept. Return their paths."""
        needed_logs = {log.path for log in self.logs_after(oldest_kept)}
        deleted = []
        for file in self.logs() + self.snapshots():
            if file.zxid < oldest_kept and file.path not in needed_logs:
                file.path.unlink(missing_ok=True)
                deleted.append(file.path)
        return deleted

    @contextmanager
    def locked(self, warn: Callable[[str], None] = lambda warning: None) -> Iterator[None]:
        """Lock both folders against other servers of this project. Raises DataDirError if one of them is in use.

        On a file system without locks this only warns: Apache's server locks nothing, and works there.
        """
        with ExitStack() as locks:
            locks.enter_context(lock(self.log_dir, warn))
            if self.snapshot_dir != self.log_dir:
                locks.enter_context(lock(self.snapshot_dir, warn))
            yield


def lock(folder: Path, warn: Callable[[str], None]) -> ExitStack:
    """Lock a folder, and return an ExitStack whose `close` releases the lock.

    NFS locks only files that are open for writing (flock(2)), and Windows cannot open a folder at all. So if the folder
    itself cannot be locked, a file in it is locked instead. If that fails too, this only calls `warn`. Raises
    DataDirError if another server holds the lock.
    """
    candidates = [(folder, os.O_RDONLY), (folder / LOCK, os.O_RDWR | os.O_CREAT)]
    last_error: OSError | None = None
    for path, open_flags in candidates:
        try:
            with ExitStack() as cleanup:
                descriptor = open_file(path, open_flags)
                cleanup.callback(os.close, descriptor)
                lock_file(descriptor)
                # The lock lasts as long as the descriptor is open, so closing it becomes the caller's job.
                return cleanup.pop_all()
        except BlockingIOError:
            raise DataDirError(f"{folder}: another server is using this folder") from None
        except OSError as error:
            last_error = error
    warn(f"{folder}: this file system has no locks ({last_error}); make sure that no other server uses the folder")
    return ExitStack()


def make_folder(folder: Path, autocreate: bool) -> None:
    """Create the folder if it is missing, and check that it can be written to. Raises DataDirError.

    A new folder survives a power failure only if its parent is synced, so this syncs the parent of each new one.
    """
    if not folder.is_dir():
        if not autocreate:
            raise DataDirError(f"{folder}: this folder does not exist, and zookeeper.datadir.autocreate is false")
        missing = [path for path in (folder, *folder.parents) if not path.exists()]
        try:
            folder.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise DataDirError(f"{folder}: cannot create this folder: {error.strerror}") from error
        for path in missing:
            make_durable(path.parent)
    if not os.access(folder, os.W_OK | os.X_OK):
        raise DataDirError(f"{folder}: cannot write to this folder")


def _list_files(folder: Path, name_pattern: re.Pattern[str]) -> list[NamedFile]:
    """Return the files whose names match the pattern, sorted by the zxid in their names."""
    files = []
    for path in folder.iterdir():
        match = name_pattern.fullmatch(path.name)
        if match:
            files.append(NamedFile(zxid=int(match[1], 16), path=path))
    return sorted(files)


def zxid_of(snapshot: Path) -> int:
    """Return the zxid in the name of a snapshot."""
    return int(snapshot.name.split(".")[1], 16)


def make_durable(path: Path) -> None:
    """Fsync a file or a folder, whichever process has changed it. Raises DiskError.

    For a folder, this makes the names of its files durable, but not their contents.
    """
    try:
        sync_path(path)
    except OSError as error:
        raise DiskError(f"{path}: {error.strerror}") from error


def size_of(folder: Path) -> int:
    """Return the total size of the files in a folder, in bytes (ZooKeeperServer.dirSize)."""
    total = 0
    for path in folder.iterdir():
        with suppress(FileNotFoundError):  # the file may have been renamed or purged since the folder was listed
            if path.is_file():
                total += path.stat().st_size
    return total


# -- the lock on the folder of a whole ensemble ------------------------------------------------------------------------
# This lock keeps a second `zk ensemble` out of a folder that is in use, before it rewrites the files of the first.
#
# The servers' own locks are not enough: a server that was killed holds none, and will be started again. So the command
# locks the whole folder. The kernel releases that lock when the command ends, even after kill -9.

COMMAND_ENDS_WITHIN = 0.5  # seconds: a killed process keeps its files for a moment
SERVER_ENDS_WITHIN = 10.0  # seconds: the servers of a killed command shut down by themselves
RETRY_INTERVAL = 0.05  # seconds


@contextmanager
def locked(folder: Path, say: Callable[[str], None]) -> Iterator[None]:
    """Create and lock the folder of an ensemble, and wait until no server runs in it. Raises DataDirError."""
    folder.mkdir(parents=True, exist_ok=True)
    in_use_message = f"{folder}: another `zk ensemble` is using this folder"
    with _lock_within(COMMAND_ENDS_WITHIN, folder, in_use_message, lambda warning: say(f"warning: {warning}")):
        for data_folder in sorted(folder.glob("server*/data/version-2")):
            _wait_until_unused(data_folder, say)
        yield


def _wait_until_unused(data_folder: Path, say: Callable[[str], None]) -> None:
    """Wait until no server holds the lock on its data folder. To find out, take the lock and release it again."""
    try:
        lock(data_folder, warn=lambda warning: None).close()
    except DataDirError:
        server_home = data_folder.parents[1]
        say(f"waiting for the server that still uses {server_home}")
        in_use_message = f"{server_home}: a server is still using this folder"
        _lock_within(SERVER_ENDS_WITHIN, data_folder, in_use_message, warn=lambda warning: None).close()


def _lock_within(seconds: float, folder: Path, in_use_message: str, warn: Callable[[str], None]) -> ExitStack:
    """Lock a folder as `lock` does, but keep trying for this long before raising DataDirError."""
    deadline = time.monotonic() + seconds
    while True:
        with suppress(DataDirError):
            return lock(folder, warn)
        if time.monotonic() >= deadline:
            raise DataDirError(f"{in_use_message}; end it first, or choose another folder with --data")
        time.sleep(RETRY_INTERVAL)
