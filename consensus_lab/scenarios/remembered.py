"""Small JSON files that the program writes for its next start: the settings of the screen, a student's progress.

Such a file never keeps a command from running. One that cannot be read counts as empty, and is copied before it is
replaced, because a person may still get something out of it.
"""

from __future__ import annotations

import json
import os
import shutil
from itertools import count
from pathlib import Path
from typing import Any

from consensus_lab.scenarios.user_files import read_text
from consensus_lab.sim.trace_files import write_whole

DEEPEST = 20


def json_object(text: str) -> dict[str, Any] | None:
    """The object in a text of JSON. None for any other text, and for one that is nested too deeply to write again."""
    try:
        found = json.loads(text)
    except (ValueError, RecursionError):
        return None
    level = [found]
    for _ in range(DEEPEST):
        nested = (each.values() if isinstance(each, dict) else each for each in level if isinstance(each, dict | list))
        level = [value for values in nested for value in values]
    return found if isinstance(found, dict) and not level else None


def recall(path: Path) -> dict[str, Any] | None:
    """The object in a file; None if the file is missing or damaged. A pipe is not opened, since that would wait."""
    try:
        return json_object(read_text(path)) if os.path.isfile(path) else None
    except ValueError:
        return None


def is_newer(stored: dict[str, Any], known: int) -> bool:
    """Whether a newer version wrote this object. It must then stay as it is."""
    version = stored.get("version", known)
    return isinstance(version, int | float) and version > known


def store(path: Path, values: dict[str, Any], *, keep_old: bool = False) -> None:
    """Replace the file. Raises OSError, and then the file is as it was.

    The old file is kept as NAME.damaged-1 if it cannot be read, or with `keep_old`.
    """
    if os.path.exists(path) and not os.path.isfile(path):
        raise OSError(None, "it is not a file", str(path))
    path.parent.mkdir(parents=True, exist_ok=True)
    if path.exists() and path.stat().st_size and (keep_old or recall(path) is None):
        names = (path.with_name(f"{path.name}.damaged-{number}") for number in count(1))
        shutil.copyfile(path, next(name for name in names if not os.path.lexists(name)))
    write_whole(path, json.dumps(values, indent=1) + "\n")
