"""Small JSON files that the program writes for its next start: the settings of the screen, a student's progress.

Such a file never keeps a command from running. One that cannot be read counts as empty, and is copied before it is
replaced, because a person may still get something out of it.
"""

import json
import os
import shutil
from pathlib import Path
from typing import Any

from consensus_lab.user_code.user_files import read_text
from consensus_lab.whole_files import write_whole

DEEPEST = 20
"""A file whose lists and objects are nested more deeply than this counts as damaged."""


def json_object(text: str) -> dict[str, Any] | None:
    """The object in a text of JSON. None for any other text, and for one that is nested too deeply to write again."""
    try:
        value = json.loads(text)
    except ValueError, RecursionError:
        return None
    if not isinstance(value, dict) or _is_too_deep(value):
        return None
    return value


def _is_too_deep(value: object) -> bool:
    """Descend level by level, without recursion, and see whether anything is left after DEEPEST levels."""
    level = [value]
    for _ in range(DEEPEST):
        next_level: list[object] = []
        for item in level:
            if isinstance(item, dict):
                next_level += item.values()
            elif isinstance(item, list):
                next_level += item
        level = next_level
    return bool(level)


def recall(path: Path) -> dict[str, Any] | None:
    """The object in a file; None if the file is missing or damaged. A pipe is not opened, since that would wait."""
    try:
        return json_object(read_text(path)) if os.path.isfile(path) else None
    except ValueError:
        return None


def is_newer(stored: dict[str, Any], known: int) -> bool:
    """Whether this object has a version above the `known` one. A newer program wrote it, so it must stay as it is."""
    version = stored.get("version", known)
    return isinstance(version, int | float) and version > known


def store(path: Path, values: dict[str, Any], *, keep_old: bool = False) -> None:
    """Replace the file. Raises OSError, and then the file is as it was.

    The old file is kept as NAME.damaged-1 if it cannot be read, or with `keep_old`.
    """
    if os.path.exists(path) and not os.path.isfile(path):
        raise OSError(None, "it is not a file", str(path))  # the arguments are errno, strerror and filename
    path.parent.mkdir(parents=True, exist_ok=True)
    has_content = path.exists() and path.stat().st_size > 0
    if has_content and (keep_old or recall(path) is None):
        shutil.copyfile(path, _unused_backup_path(path))
    write_whole(path, json.dumps(values, indent=1) + "\n")


def _unused_backup_path(path: Path) -> Path:
    number = 1
    while True:
        backup = path.with_name(f"{path.name}.damaged-{number}")
        if not os.path.lexists(backup):
            return backup
        number += 1
