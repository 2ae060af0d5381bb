"""What the grader tells the tests' process in private: a file that is deleted before the submission is loaded."""

from __future__ import annotations

import ast
import json
from dataclasses import asdict, dataclass, field
from pathlib import Path

from consensus_lab.grading.lessons import Lesson


@dataclass(frozen=True)
class Orders:
    """All values are those of JSON."""

    key: str = ""  # signs the log
    lesson: str = ""  # its folder
    bases: dict[str, str] = field(default_factory=dict)  # by exercise: the library's class, as MODULE:CLASS
    rules: dict[str, list[str]] = field(default_factory=dict)  # by exercise: the methods to write
    library: list[str] = field(default_factory=list)  # the library's classes that would solve a project
    hidden: list[str] = field(default_factory=list)  # files of hidden tests
    selected: list[str] = field(default_factory=list)  # the ids of the tests to run; empty: all
    user: list[int] = field(default_factory=list)  # the ids of the user and the group to become, if any
    strict: bool = False  # whether to refuse files and programs, and to look for replaced functions after each test

    def leave(self, path: Path) -> None:
        path.touch(0o600)
        path.write_text(json.dumps(asdict(self)), encoding="utf-8")


def take_orders(path: Path) -> Orders:
    """Read the file, and delete it."""
    orders = Orders(**json.loads(path.read_text(encoding="utf-8")))
    path.unlink()
    return orders


def orders_for(lesson: Lesson) -> Orders:
    """The exercises of a lesson as they are shipped, whatever a submission has made of them."""
    imports = (node for node in lesson.parsed("exercise.py").body if isinstance(node, ast.ImportFrom))
    places = {name.asname or name.name: f"{node.module}:{name.name}" for node in imports for name in node.names}
    return Orders(
        lesson=str(lesson.folder.absolute()),
        bases={exercise.name: places[exercise.base] for exercise in lesson.exercises if exercise.base in places},
        rules={exercise.name: list(exercise.rules) for exercise in lesson.exercises},
        library=list(lesson.library),
    )
