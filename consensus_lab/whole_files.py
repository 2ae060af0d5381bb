"""Writes a file so that a failure never leaves half of it."""

import os
from pathlib import Path


def write_whole(path: Path, content: str | bytes) -> None:
    """Write a file. If that fails, a file that was there stays as it was. Raises OSError.

    The content goes to a new file, which then takes the place of the old one. A pipe, a terminal, and a file in a
    folder in which nothing may be created, are written directly.
    """
    target = Path(os.path.realpath(path))
    temporary = target.with_name(f".{target.name[:200]}.{os.getpid()}.new")  # most file systems allow 255 bytes
    is_special_file = target.exists() and not target.is_file()
    if is_special_file or not os.access(target.parent, os.W_OK):
        _write(path, content)
        return
    try:
        _write(temporary, content)
        if target.exists():
            temporary.chmod(target.stat().st_mode)
        temporary.replace(target)
    except BaseException:
        temporary.unlink(missing_ok=True)
        raise


def _write(path: Path, content: str | bytes) -> None:
    if isinstance(content, bytes):
        path.write_bytes(content)
    else:
        path.write_text(content, encoding="utf-8")
