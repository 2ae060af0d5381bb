"""Keeps a fetched package in the user's cache, and fetches it again if any of its files has changed or is gone.

Programs that clean caches delete old files and leave their folders. A site built from the rest would look whole, and
fail in the reader's browser.
"""

import hashlib
import os
import subprocess
import tempfile
from collections.abc import Callable
from pathlib import Path

from platformdirs import user_cache_path

CHECKSUM = ".checksum"


def cache_folder() -> Path:
    return user_cache_path("consensus-lab", appauthor=False)


def cached(folder: Path, fetch: Callable[[Path], Path | str]) -> Path | str:
    """Return `folder` with the whole package in it, fetching it if necessary, or else a sentence on what went wrong.

    `fetch` gets an empty folder to work in. It returns the package's folder inside that one, or a sentence.
    """
    if _is_intact(folder):
        return folder
    try:
        folder.parent.mkdir(parents=True, exist_ok=True)
        # The workspace is beside `folder`, so that one rename can put the finished package in place.
        with tempfile.TemporaryDirectory(dir=folder.parent) as workspace:
            fetched = fetch(Path(workspace))
            if isinstance(fetched, str):
                return fetched
            (fetched / CHECKSUM).write_bytes(folder_checksum(fetched))
            # Another build may have fetched the package meanwhile. It may be reading it, so leave it alone.
            if not _is_intact(folder):
                if os.path.lexists(folder):
                    folder.rename(Path(workspace, "damaged"))  # It is deleted together with the workspace.
                fetched.rename(folder)
    except OSError as error:
        return folder if _is_intact(folder) else f"cannot write {folder}: {error.strerror}"
    return folder


def run_in(command: list[str], folder: Path) -> subprocess.CompletedProcess[str]:
    """Run a command in a folder, and capture its output. The caller must check the return code."""
    return subprocess.run(
        command, cwd=folder, stdin=subprocess.DEVNULL, capture_output=True, errors="replace", check=False
    )


def _is_intact(folder: Path) -> bool:
    """Return whether the folder's files still match the checksum that was stored when it was fetched."""
    try:
        return (folder / CHECKSUM).read_bytes() == folder_checksum(folder)
    except OSError:
        return False


def folder_checksum(folder: Path, ignored: tuple[str, ...] = (CHECKSUM,)) -> bytes:
    """Hash the names and contents of all files, except where a part of the path begins with one of `ignored`."""
    digest = hashlib.sha256()
    for file in sorted(folder.rglob("*")):
        relative_path = file.relative_to(folder)
        is_ignored = any(part.startswith(ignored) for part in relative_path.parts)
        if file.is_file() and not is_ignored:
            content_hash = hashlib.sha256(file.read_bytes()).digest()
            digest.update(os.fsencode(relative_path) + content_hash)
    return digest.hexdigest().encode()
