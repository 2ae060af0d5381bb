"""Connects the two terminals of a lecture through small files, which needs no port and works on every system.

Each terminal keeps its latest message in a file of its own, and polls the files of the other side. A message is a
whole state and never an event, so it does no harm if a reader misses one or reads one twice. That matters on Windows,
which refuses to replace a file while it is being read: the writer simply tries again at its next poll.

A killed program cannot delete its file. So a message has the time of its writing, and is written again every second.
"""

import hashlib
import json
import os
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, Literal

from consensus_lab.board.lectures.reading import lecture_key
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.scenarios import remembered
from consensus_lab.whole_files import write_whole

VERSION = 1
POLL_SECONDS = 0.02
HEARTBEAT_SECONDS = 1
SILENCE_SECONDS = 5
"""A terminal that has written nothing for so long counts as closed."""
ABANDONED_SECONDS = 60
"""A file of this age is deleted. If its terminal was only suspended, it writes the file again."""

Role = Literal["projector", "speaker"]
Message = dict[str, Any]
Clock = Callable[[], float]


def folder_for(preferences: Preferences) -> Path | None:
    """The folder of the links, beside the user's settings. None if those are kept only in memory."""
    return preferences.path.with_name("presenting") if preferences.path else None


def link_of_user(lecture: str, role: Role) -> Link:
    """One end of the link for the lecture with this name or path. Raises BadInput."""
    folder = folder_for(Preferences.of_user())
    assert folder is not None
    return Link(folder, lecture_key(lecture), role)


class Link:
    """One end of the link for the lecture with this `lecture_key`."""

    def __init__(self, folder: Path, lecture_key: str, role: Role, now: Clock = time.time) -> None:
        self.now = now
        self.name = f"{time.time_ns():020}-{os.urandom(4).hex()}"  # Names sort by the age of their terminals.
        self.trouble = ""  # why nothing could be written for some seconds, if that is so
        channel = hashlib.sha256(os.fsencode(lecture_key)).hexdigest()[:16]
        other_role = "speaker" if role == "projector" else "projector"
        self._folder = folder
        self._file = folder / f"{channel}.{role}.{self.name}"
        self._others_prefix = f"{channel}.{other_role}."
        self._sent: Message | None = None
        self._sent_at = now()
        self._last_read: dict[str, Message] = {}
        self._last_listed: set[str] = set()
        self._delete_abandoned_files()

    def send(self, message: Message) -> None:
        """Write the message if it is new, or if a heartbeat is due. Call this at every poll, since it may fail."""
        if message == self._sent and self.is_recent(self._sent_at, HEARTBEAT_SECONDS):
            return
        now = self.now()
        try:
            self._folder.mkdir(mode=0o700, parents=True, exist_ok=True)  # Other users must not read the notes.
            write_whole(self._file, json.dumps({"version": VERSION, "at": now, "message": message}))
        except OSError as error:
            if not self.is_recent(self._sent_at):
                self.trouble = f"{self._folder}: {error.strerror}"
            return
        self.trouble = ""
        self._sent = message
        self._sent_at = now

    def receive(self) -> dict[str, Message]:
        """The latest message of each open terminal on the other side, by its name. The newest terminal comes last."""
        listed = {name for name in self._file_names() if name.startswith(self._others_prefix)}
        # While a file is being replaced, it may be unreadable or missing from a listing. Then its last message holds.
        self._last_read = {name: old for name, old in self._last_read.items() if name in listed | self._last_listed}
        self._last_listed = listed
        for name in listed:
            stored = remembered.recall(self._folder / name)
            if stored is not None and _is_envelope(stored):
                self._last_read[name] = stored
        messages = {}
        for name, stored in sorted(self._last_read.items()):
            if self.is_recent(stored["at"]):
                messages[name.removeprefix(self._others_prefix)] = stored["message"]
        return messages

    def is_recent(self, moment: float, seconds: float = SILENCE_SECONDS) -> bool:
        """A moment far in the future is not recent either. It means that the system's clock was set back."""
        return abs(self.now() - moment) < seconds

    def withdraw(self) -> None:
        """Delete our message. If that fails, the other side ignores it after a few seconds."""
        if self._sent is not None:
            self._sent = None
            with suppress(OSError):
                self._file.unlink()

    def _file_names(self) -> list[str]:
        try:
            return os.listdir(self._folder)
        except OSError:
            return []

    def _delete_abandoned_files(self) -> None:
        for name in self._file_names():
            file = self._folder / name
            with suppress(OSError):
                if time.time() - file.stat().st_mtime > ABANDONED_SECONDS:
                    file.unlink()


def _is_envelope(stored: dict[str, Any]) -> bool:
    """Whether this is what `Link.send` writes. Another release may use the same folder."""
    has_time = isinstance(stored.get("at"), int | float)
    return stored.get("version") == VERSION and has_time and isinstance(stored.get("message"), dict)
