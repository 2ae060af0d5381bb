"""The earlier side of a comparison: a release, which runs only if its answer is not known yet."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.released.comparison.versions import Version, Versions

Question = Callable[[Version, str, Path], Any]
"""Takes a release, the name of a case and an empty folder. Its answer is JSON, and does not depend on today's code."""


@dataclass(frozen=True)
class Release:
    """A release in one case of the comparison."""

    name: str
    versions: Versions
    answers: dict[str, Any]  # by the names of the questions

    @property
    def running(self) -> Version:
        return self.versions(self.name)

    def answer(self, question: Question, name: str, folder: Path) -> Any:
        """Return the known answer, or else ask the release in a new subfolder of `folder`."""
        key = question.__name__
        if key not in self.answers:
            (folder / key).mkdir()
            answer = question(self.running, name, folder / key)
            self.answers[key] = json.loads(json.dumps(answer))
        return self.answers[key]


def files_in(folder: Path) -> dict[str, str]:
    """The contents of all files by their paths, in a form that fits into an answer even if a file is not text."""
    files = {}
    for file in sorted(folder.rglob("*")):
        if file.is_file() and "__pycache__" not in file.parts:
            files[file.relative_to(folder).as_posix()] = file.read_bytes().decode("utf-8", "surrogateescape")
    return files


def restored(files: dict[str, str], folder: Path) -> Path:
    """Write the result of `files_in` into a new folder, and return that folder."""
    folder.mkdir()
    for path, text in files.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_bytes(text.encode("utf-8", "surrogateescape"))
    return folder
