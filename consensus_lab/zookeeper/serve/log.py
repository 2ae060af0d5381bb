"""The log of a server, and a way to report troubles that repeat without flooding it.

A server calls a missing member every few seconds, perhaps for days. An operator needs to read why that fails once,
when the reason changes, now and then as a reminder, and when it is over. The same holds for callers that are refused.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field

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
