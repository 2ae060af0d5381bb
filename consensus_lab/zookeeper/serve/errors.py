"""The errors of a server. The type says where the cause lies; the text is a message for the operator.

ServeError
├── DataDirError      configuration: a folder is missing, not writable, or holds the wrong kind of file
├── DamagedError      disk: durable data cannot be read; a server that went on would lose it
├── DiskError         disk: a write or an fsync failed, so the server acknowledges nothing more
├── ListenError       configuration: a port is in use
├── StoreError        configuration: a TLS store or a jaas file cannot be used
├── MissingError      installation: a feature needs a package that is not installed
└── BrokenError       a bug in this server: a rule raised, so the state in memory may be wrong
"""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field

from consensus_lab.installation import install_command
from consensus_lab.net.platforms.event_loop import error_text


class ServeError(Exception):
    """The base class of all errors in `consensus_lab.zookeeper.serve`."""


class DataDirError(ServeError):
    """A folder of the data directory cannot be used."""


class DamagedError(ServeError):
    """A log is damaged, or all snapshots are."""


class DiskError(ServeError):
    """A write or an fsync failed. It is unknown how much of it is on the disk, so the server does not try again."""


class ListenError(ServeError):
    """Listening on a port failed. `key` is the port's name in zoo.cfg, also if the default was used."""

    def __init__(self, key: str, address: str | None, port: int, error: OSError) -> None:
        reason = error_text(error.errno) if error.errno and error.errno > 0 else error.strerror or error
        super().__init__(f"{key}: cannot listen on port {port} of {address or 'every address'}: {reason}")


class StoreError(ServeError):
    """A certificate store or a file of users cannot be used."""


class KerberosError(StoreError):
    """A section of a jaas file has no module that this server supports."""


class MissingError(ServeError):
    """A package is not installed. `extra` is the extra that installs it."""

    def __init__(self, what: str, package: str, extra: str) -> None:
        super().__init__(f"{what} needs the package {package}: {install_command(extra)}")


class BrokenError(ServeError):
    """A bug in this server. The server stops, because a change may be only half done."""


# -- complaints --------------------------------------------------------------------------------------------------------
# Logs troubles that repeat, without flooding the log.
#
# A server calls a missing member every few seconds, perhaps for days. An operator needs to read why that fails once,
# when the reason changes, now and then as a reminder, and when it is over. The same holds for callers that are refused.

LOG = logging.getLogger("consensus_lab.serve")
REMIND_AFTER = 300.0  # seconds until the same sentence is logged again
MOST_SENTENCES = 50  # about one subject in that time: a stranger can make up reasons without end


@dataclass
class Trouble:
    """Since when something fails, and when each sentence about it was logged."""

    since: float
    logged: dict[str, float] = field(default_factory=dict)
    is_muted: bool = False


class Complaints:
    """The troubles of one server. A subject is what a trouble is about, such as a member or a port."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._troubles: dict[Hashable, Trouble] = {}

    def complain(self, subject: Hashable, sentence: str, level: int = logging.WARNING) -> bool:
        """Log a sentence, unless the same one was logged a short time ago. Return whether it was logged."""
        now = self._clock()
        trouble = self._troubles.setdefault(subject, Trouble(now))
        repeats = sentence in trouble.logged
        if repeats and now - trouble.logged[sentence] < REMIND_AFTER:
            return False
        trouble.logged = {text: at for text, at in trouble.logged.items() if now - at < REMIND_AFTER}
        if len(trouble.logged) < MOST_SENTENCES:
            trouble.logged[sentence], trouble.is_muted = now, False
            LOG.log(level, "%s%s", sentence, f" (again; this began {duration(now - trouble.since)} ago)" * repeats)
            return True
        if not trouble.is_muted:
            trouble.is_muted = True
            LOG.warning("%s (more such warnings are left out for some minutes)", sentence)
        return False

    def has(self, subject: Hashable) -> bool:
        """Return whether there is a trouble about this subject."""
        return subject in self._troubles

    def forget(self, subject: Hashable) -> None:
        """End a trouble without a word."""
        self._troubles.pop(subject, None)

    def settle(self, subject: Hashable, sentence: str) -> None:
        """Log that a trouble is over, if there was one."""
        trouble = self._troubles.pop(subject, None)
        if trouble is not None:
            LOG.info("%s, after %s", sentence, duration(self._clock() - trouble.since))


def duration(seconds: float) -> str:
    """Return a time as people say it: 12 s, 5 min or 30 h."""
    if seconds < 120:
        return f"{seconds:.0f} s"
    return f"{seconds / 60:.0f} min" if seconds < 7200 else f"{seconds / 3600:.0f} h"
