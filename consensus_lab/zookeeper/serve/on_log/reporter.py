"""Writes the warnings of a server on a replicated log to a file, for the command that has started the server."""

from pathlib import Path

from consensus_lab.kernel import Address
from consensus_lab.net.platforms.disk import open_to_append
from consensus_lab.zookeeper.on_log.server import LogServer
from consensus_lab.zookeeper.serve.event_files import line_of

BEGINS = "on-log"
"""The name of the first event in the recording of such a server."""
MOST_WARNINGS = 20


def address_of(sid: int) -> Address:
    """Return the address by which the replicated log knows a server. It is the same as in the simulator."""
    return f"s{sid}"


class Reporter:
    """Writes a server's warnings to a file. The `Recorder` for the board extends it, and writes all other events."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._warned: set[str] = set()

    def warn(self, warning: str) -> bool:
        """Write a warning, unless it is a duplicate or there are too many. Return whether it was written."""
        if warning in self._warned or len(self._warned) >= MOST_WARNINGS:
            return False
        self._warned.add(warning)
        self._append("warns", warning)
        return True

    def write(self, kind: str, *facts: object) -> None:
        """Do nothing. `Recorder` overrides this to record an event."""

    def show(self, role: str, core: LogServer) -> None:
        """Do nothing. `Recorder` overrides this to record the server's role and its latest writes."""

    def _append(self, kind: str, *facts: object) -> None:
        with open_to_append(self._path) as file:
            file.write(line_of((kind, *facts)))
