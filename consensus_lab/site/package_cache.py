"""Keeps a fetched package in the user's cache, and fetches it again if any of its files has changed or is gone.

Programs that clean caches delete old files and leave their folders. A site built from the rest would look whole, and
fail in the reader's browser.
"""

from __future__ import annotations

import hashlib
import os
import tempfile
from collections.abc import Callable
from pathlib import Path

CHECKSUM = ".checksum"


def cached(folder: Path, fetch: Callable[[Path], Path | str]) -> Path | str:
    """This folder with the whole package in it, or a sentence on why there is none.

    `fetch` gets an empty folder to work in. It returns the folder of the package in there, or a sentence.
    """
    if _is_whole(folder):
        return folder
    try:
        folder.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=folder.parent) as aside:
            fetched = fetch(Path(aside))
            if isinstance(fetched, str):
                return fetched
            (fetched / CHECKSUM).write_bytes(folder_checksum(fetched))
            if not _is_whole(folder):  # else another build has fetched it meanwhile, and may be reading it
                if os.path.lexists(folder):
                    folder.rename(Path(aside, "damaged"))
                fetched.rename(folder)
    except OSError as error:
        return folder if _is_whole(folder) else f"cannot write {folder}: {error.strerror}"
    return folder


def _is_whole(folder: Path) -> bool:
    try:
        return (folder / CHECKSUM).read_bytes() == folder_checksum(folder)
    except OSError:
        return False


def folder_checksum(folder: Path, ignored: tuple[str, ...] = (CHECKSUM,)) -> bytes:
    """Of the names and the contents of all files, except where a part of the path begins with one of `ignored`."""
    digest = hashlib.sha256()
    for file in sorted(folder.rglob("*")):
        if file.is_file() and not any(part.startswith(ignored) for part in file.relative_to(folder).parts):
            digest.update(os.fsencode(file.relative_to(folder)) + hashlib.sha256(file.read_bytes()).digest())
    return digest.hexdigest().encode()
