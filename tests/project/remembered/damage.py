"""What can happen to a file between two starts."""

from collections.abc import Callable
from pathlib import Path

import pytest

DAMAGE: dict[str, Callable[[bytes], bytes]] = {
    "empty": lambda data: b"",
    "cut off": lambda data: data[: len(data) // 2],
    "zeros": lambda data: bytes(len(data)),
    "binary": lambda data: bytes(range(255, -1, -1)),
    "a list": lambda data: b"[1, 2]\n",
    "null": lambda data: b"null\n",
    "a huge number": lambda data: b"9" * 10_000,
    "deep lists": lambda data: b"[" * 100_000,
    "a deep value": lambda data: b'{"a":' * 900 + b"1" + b"}" * 900,
}
ENCODINGS = ["utf-8-sig", "utf-16"]
"""How editors on Windows save text."""


def damage(file: Path, kind: str) -> bytes:
    """Damage a file. Returns what it then holds."""
    file.write_bytes(data := DAMAGE[kind](file.read_bytes()))
    return data


def save_again(file: Path, encoding: str) -> None:
    file.write_bytes(file.read_text("utf-8").replace("\n", "\r\n").encode(encoding))


def is_kept(data: bytes, folder: Path) -> bool:
    """Whether these bytes, if there are any, are still in some file of the folder."""
    return not data or any(file.is_file() and file.read_bytes() == data for file in folder.iterdir())


def forbid_writing(monkeypatch: pytest.MonkeyPatch) -> None:
    """No file can be written. Taking away permissions would not stop root."""

    def refuse(path: Path, *args: object, **keywords: object) -> None:
        raise PermissionError(13, "Permission denied", str(path))

    monkeypatch.setattr(Path, "write_text", refuse)
    monkeypatch.setattr(Path, "write_bytes", refuse)
