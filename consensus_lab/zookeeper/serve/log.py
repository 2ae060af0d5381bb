"""The log of a server, and a way to report recurring problems without flooding that log.

A server tries to connect to a missing member every few seconds, perhaps for days. An operator needs to read about that
four times: when it first fails, when the reason changes, occasionally as a reminder, and when it works again. The same
holds for incoming connections that the server refuses.
"""

import logging
import time
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field

LOG = logging.getLogger("consensus_lab.serve")
REMIND_AFTER = 300.0  # seconds until the same sentence is logged again
MOST_SENTENCES = 50  # per subject in that time, because an attacker can provoke any number of different ones


@dataclass
class Trouble:
    """A problem that has not been resolved yet."""

    since: float  # when it was first reported
    logged: dict[str, float] = field(default_factory=dict)  # when each sentence about it was last logged
    is_muted: bool = False  # whether the log has announced that further sentences are left out


class Complaints:
    """Logs a server's recurring problems at a limited rate.

    The limit applies to each subject separately. A subject is whatever a problem is about, such as a member or a port.
    """

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._troubles: dict[Hashable, Trouble] = {}

    def complain(self, subject: Hashable, sentence: str, level: int = logging.WARNING) -> bool:
        """Log a sentence, unless the same one was logged a short time ago. Return whether it was logged."""
        now = self._clock()
        trouble = self._troubles.setdefault(subject, Trouble(now))
        is_repeat = sentence in trouble.logged
        if is_repeat and now - trouble.logged[sentence] < REMIND_AFTER:
            return False

        # Only recent sentences count toward the limit.
        trouble.logged = {text: when for text, when in trouble.logged.items() if now - when < REMIND_AFTER}
        if len(trouble.logged) >= MOST_SENTENCES:
            if not trouble.is_muted:
                trouble.is_muted = True
                LOG.warning("%s (more such warnings are left out for some minutes)", sentence)
            return False

        trouble.logged[sentence] = now
        trouble.is_muted = False
        reminder = f" (again; this began {duration(now - trouble.since)} ago)" if is_repeat else ""
        LOG.log(level, "%s%s", sentence, reminder)
        return True

    def has(self, subject: Hashable) -> bool:
        """Return whether this subject has an unresolved problem."""
        return subject in self._troubles

    def forget(self, subject: Hashable) -> None:
        """Mark this subject's problem as resolved, without logging that."""
        self._troubles.pop(subject, None)

    def settle(self, subject: Hashable, sentence: str) -> None:
        """Mark this subject's problem as resolved. If there was one, log the sentence and how long it lasted."""
        trouble = self._troubles.pop(subject, None)
        if trouble is not None:
            LOG.info("%s, after %s", sentence, duration(self._clock() - trouble.since))


def duration(seconds: float) -> str:
    """Return a duration as people say it: 12 s, 5 min or 30 h."""
    if seconds < 2 * 60:
        return f"{seconds:.0f} s"
    if seconds < 2 * 3600:
        return f"{seconds / 60:.0f} min"
    return f"{seconds / 3600:.0f} h"
