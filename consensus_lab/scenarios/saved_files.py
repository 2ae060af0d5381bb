"""Notices that an editor has saved a file."""

from collections.abc import Mapping
from pathlib import Path

Stamp = tuple[int, int, int] | None
"""What changes when a file is saved: its time, its size and its identity. None if the file is missing or empty."""


def stamp_of(path: Path) -> Stamp:
    try:
        status = path.stat()
    except OSError, ValueError:
        return None
    return (status.st_mtime_ns, status.st_size, status.st_ino) if status.st_size else None


class SaveDetector:
    """An editor saves in several steps, between which the file may be missing, empty or half written.

    So a save counts only when two looks in a row have found the same.
    """

    def __init__(self) -> None:
        self._last_seen: dict[Path, Stamp] = {}

    def has_new_save(self, as_read: Mapping[Path, Stamp]) -> bool:
        """Whether one of these files has been saved since it was read, when it had the given stamp."""
        seen = {path: stamp_of(path) for path in as_read}
        is_settled = seen == self._last_seen
        self._last_seen = seen
        saved = [path for path, stamp in seen.items() if stamp not in (None, as_read[path])]
        return is_settled and any(map(_can_be_read, saved))


def _can_be_read(path: Path) -> bool:
    """On Windows, an editor or a virus scanner may keep a file locked for a while after it is saved."""
    try:
        path.open("rb").close()
    except OSError:
        return False
    return True
