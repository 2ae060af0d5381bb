"""Writes the files of a sweep together, so that a failure leaves the earlier results as they were.

Each file is first written under a hidden name beside its target. Only when all of them are on the disk do they take
their real names. The results of a sweep that is not complete never take those names at all.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.escaping import escaped
from consensus_lab.net.platforms.processes import ctrl_c_held_back
from consensus_lab.whole_files import write_whole

CSV_ENCODING = "utf-8-sig"
"""Excel takes a file for UTF-8 only if it begins with a byte order mark. Moodle and Canvas import a file with one."""


class Outputs:
    """The changes to files that `written_together` makes at its end."""

    def __init__(self) -> None:
        self._drafts: dict[Path, Path] = {}  # the hidden file of each target
        self._direct: dict[Path, bytes] = {}  # the contents for pipes, and for files beside which we may create none
        self._outdated: list[Path] = []

    def write_text(self, path: Path, text: str, encoding: str = "utf-8") -> None:
        self.write_bytes(path, escaped(text).encode(encoding))

    def write_bytes(self, path: Path, content: bytes) -> None:
        """Files take their real names in the order in which they were written. Raises BadInput."""
        target = Path(os.path.realpath(path))
        if _is_special_file(path) or not os.access(target.parent, os.W_OK):
            self._direct[path] = content
            return
        draft = target.with_name(f".{target.name[:50]}.{os.getpid()}-{len(self._drafts)}.new")
        self._drafts[target] = draft
        with _naming(path):
            draft.write_bytes(content)
            if target.exists():
                draft.chmod(target.stat().st_mode)

    def write_first(self, path: Path, content: bytes) -> None:
        """This file takes its real name before all that were written so far. Raises BadInput."""
        self.write_bytes(path, content)
        target = Path(os.path.realpath(path))
        if target in self._drafts:
            self._drafts = {target: self._drafts[target]} | self._drafts

    def content_of(self, path: Path) -> bytes | None:
        """What this file is about to get. None if it is written directly, or not at all."""
        draft = self._drafts.get(Path(os.path.realpath(path)))
        return draft.read_bytes() if draft else None

    def remove(self, path: Path) -> None:
        """Remove an outdated file once the new ones are in place."""
        self._outdated.append(path)

    def publish(self) -> None:
        for path, content in self._direct.items():
            with _naming(path):
                write_whole(path, content)
        with ctrl_c_held_back():
            for target, draft in self._drafts.items():
                with _naming(target):
                    draft.replace(target)
            for path in self._outdated:
                with _naming(path):
                    path.unlink(missing_ok=True)

    def discard_drafts(self) -> None:
        for draft in self._drafts.values():
            draft.unlink(missing_ok=True)


@contextmanager
def written_together() -> Iterator[Outputs]:
    """Collect files, and put them in place only if the block ends without an error. Raises BadInput."""
    outputs = Outputs()
    try:
        yield outputs
        outputs.publish()
    finally:
        outputs.discard_drafts()


def name_beside(path: Path, label: str) -> Path:
    """An unused name such as grades.partial.csv, for the label "partial". A pipe has nothing to lose, and stays."""
    if _is_special_file(path):
        return path
    numbers = count(2)
    unused = path.with_name(f"{path.stem}.{label}{path.suffix}")
    while os.path.lexists(unused):
        unused = path.with_name(f"{path.stem}.{label}-{next(numbers)}{path.suffix}")
    return unused


def _is_special_file(path: Path) -> bool:
    return path.exists() and not path.is_file()


@contextmanager
def _naming(path: Path) -> Iterator[None]:
    """Report an error of the file system under the name that the user knows, and not under that of the draft."""
    try:
        yield
    except OSError as error:
        raise BadInput(f"cannot write {path}: {error.strerror}") from None
