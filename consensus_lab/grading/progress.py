"""A student's progress: the exercises that have passed, and the hints that were shown. It is in state.json beside the
exercise.

A file that was written by a newer version is left as it is. So is one that cannot be replaced. Of a damaged file,
the facts that are sound still count, and a copy is kept when it is replaced.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

from consensus_lab.scenarios import remembered

VERSION = 1


@dataclass(frozen=True)
class Progress:
    """The progress in one lesson, as one file has it."""

    file: Path
    lesson: str

    @cached_property
    def _stored(self) -> dict[str, Any]:
        """The content of the file. Empty if it cannot be read."""
        return remembered.recall(self.file) or {}

    @property
    def is_newer(self) -> bool:
        """Whether a newer version of consensus_lab wrote it."""
        return remembered.is_newer(self._stored, VERSION)

    @property
    def facts(self) -> dict[str, Any]:
        """The known progress. Empty if the file is of a newer version or of another lesson."""
        is_known = not self.is_newer and self._stored.get("lesson") == self.lesson
        return {name: fact for name, fact in self._stored.items() if _is_sound(name, fact)} if is_known else {}

    def add(self, **facts: Any) -> str:
        """Store more facts. Returns why that is not possible, as a sentence; empty if all went well."""
        if self.is_newer:
            return f"{self.file} was written by a newer version of consensus-lab; it is left as it is"
        state = {"version": VERSION, "lesson": self.lesson} | self.facts | facts
        try:
            remembered.store(self.file, state, keep_old=self.facts != self._stored)
        except OSError as error:
            return f"cannot write {error.filename or self.file}: {error.strerror}"
        self.__dict__.pop("_stored", None)
        return ""


def _is_sound(name: str, fact: Any) -> bool:
    """Whether a fact has the type that it should have. One that this version does not know is kept as it is."""
    match name:
        case "version":
            return bool(fact == VERSION)
        case "passed" | "skipped":
            return _are_texts(fact)
        case "hints":
            return isinstance(fact, dict) and all(isinstance(count, int) and count >= 0 for count in fact.values())
        case "judged":
            return isinstance(fact, dict) and all(_is_sound("hints", counts) for counts in fact.values())
        case "versions":
            return isinstance(fact, dict) and _are_texts(list(fact.values()))
        case "differences":
            return isinstance(fact, dict) and all(map(_are_texts, fact.values()))
    return True


def _are_texts(fact: Any) -> bool:
    return isinstance(fact, list) and all(isinstance(each, str) for each in fact)
