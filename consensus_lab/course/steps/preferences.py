"""Stores the settings of the screen, and the progress through the steps, in a small JSON file of the user's."""

from contextlib import suppress
from pathlib import Path

from platformdirs import user_config_path

from consensus_lab.scenarios import remembered

VERSION = 1
TABLES = ("files", "lectures")
"""The settings whose entries are independent. Any other dictionary, such as a place, is replaced as a whole."""


class Preferences:
    """The settings, by name. A file that is missing or damaged counts as empty.

    A file that cannot be written, or that a newer version has written, is left as it is.
    """

    def __init__(self, path: Path | None = None) -> None:
        """`path` is the file; None keeps everything in memory."""
        self.path = path
        stored = remembered.recall(path) if path else None
        self.values: dict[str, object] = stored or {}
        self._in_file = dict(self.values)  # as it was last read or written

    @classmethod
    def of_user(cls) -> Preferences:
        return cls(user_config_path("consensus-lab") / "screen.json")

    def get(self, name: str, default: object = None) -> object:
        """A remembered value. The caller checks it, because the file may have been edited."""
        return self.values.get(name, default)

    def remember(self, name: str, value: object) -> None:
        """Keep a value, in the file too. What other windows have stored there meanwhile stays."""
        if self.values.get(name) == value:
            return
        self.values[name] = value
        if self.path is None:
            return
        stored = remembered.recall(self.path) or self._in_file
        if remembered.is_newer(stored, VERSION):
            return
        changed = [key for key in self.values if self.values[key] != self._in_file.get(key)]
        self.values = stored | {key: self._merged(key, stored.get(key)) for key in changed}
        self._in_file = stored
        with suppress(OSError):
            remembered.store(self.path, self.values)
            self._in_file = dict(self.values)

    def _merged(self, name: str, theirs: object) -> object:
        """Our value of a setting that we have changed, with the entries that other windows have added to it."""
        ours = self.values[name]
        old = self._in_file.get(name)
        if isinstance(ours, list) and isinstance(theirs, list):
            known = ours + old if isinstance(old, list) else ours
            return ours + [entry for entry in theirs if entry not in known]
        if name in TABLES and isinstance(ours, dict) and isinstance(theirs, dict):
            old_entries = old if isinstance(old, dict) else {}
            return theirs | {key: entry for key, entry in ours.items() if entry != old_entries.get(key)}
        return ours
