"""Finds the log files that follow a snapshot, from their names alone.

A log is named after the zxid of its first transaction, in hexadecimal, and ends before
the next log begins. Recovery reads the logs that this module chooses, and a purge keeps
them. (Apache: FileTxnLog.getLogFiles.)
"""

from collections.abc import Iterable, Sequence


class LogNames:
    """The names of a server's logs, such as ``log.1f``, in any order."""

    def __init__(self, names: Iterable[str]) -> None:
        self.names = list(names)

    def after(self, zxid: int) -> Sequence[str]:
        """Return the logs that may hold transactions after this zxid, oldest first.

        A snapshot is taken while a log is being written. So the last log that begins at
        or before the snapshot's zxid is among them, although its name looks too old.
        """
        logs = sorted((_first_zxid(name), name) for name in self.names)
        earlier_starts = [start for start, _ in logs if start <= zxid]
        oldest_needed = max(earlier_starts, default=0)
        return [name for start, name in logs if start >= oldest_needed]


def _first_zxid(name: str) -> int:
    return int(name.removeprefix("log."), 16)
