"""The answers that come with a project: its solutions, and its bank of known bugs. Each can be handed in."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from consensus_lab.grading.exercise_text import Function
from consensus_lab.grading.lessons import SOLUTIONS, Lesson, find_lesson
from consensus_lab.grading.projects.outline import mark_of
from consensus_lab.grading.projects.used_files import handed_in_as
from consensus_lab.grading.workbook import Workbook

SECRET_IMPORT = re.compile(r"^(\s*)(from|import) ((?:solution|wrong_answers)(?:_\w+)?)\b( as\b)?", re.MULTILINE)


@dataclass(frozen=True)
class Answer:
    """A whole solution, or a solution in which the class or function `name` takes the place of `replaces`."""

    module: str  # the file that has it, without .py
    name: str = ""  # empty: the whole file
    what: str = ""  # what is wrong with it
    stage: str = ""  # the stage that must refute it
    unseen: str = ""  # why no stage does
    replaces: str = ""
    solution: str = ""  # the module from which all other names come
    lesson: str = ""  # the used lesson whose file is wrong; empty: the project's own


def solutions(project: Lesson) -> list[Answer]:
    """solution.py, and then the files solution_NAME.py."""
    return [Answer(file.stem) for file in sorted(project.folder.glob("solution*.py"))]


def known_bugs(project: Lesson) -> list[Answer]:
    """What is marked `@bug` in wrong_answers.py and wrong_answers_NAME.py. Raises BadInput."""
    return [bug for file in sorted(project.folder.glob("wrong_answers*.py")) for bug in _bugs_in(project, file)]


def _bugs_in(project: Lesson, file: Path) -> Iterator[Answer]:
    module = project.parsed(file.name)
    for node in module.body:
        if isinstance(node, ast.ClassDef | Function) and (marked := mark_of(node, "bug")) is not None:
            given = dict(zip(["stage"], marked[0], strict=False)) | marked[1]
            used = given.get("lesson", "")
            handed = _handed_in(find_lesson(used) if used else project)
            solution, base = _origin(module, node.name)
            is_own = solution.startswith("solution") and (project.folder / f"{solution}.py").is_file()
            yield Answer(
                file.stem,
                node.name,
                " ".join((ast.get_docstring(node) or node.name).partition("\n\n")[0].split()),
                given.get("stage", ""),
                given.get("unseen", ""),
                given.get("replaces") or (base if base in handed else handed[0]),
                f"solution_{used}" if used else solution if is_own else Path(SOLUTIONS).stem,
                used,
            )


def _handed_in(lesson: Lesson) -> list[str]:
    """The classes of exercise.py, and then its functions."""
    body = lesson.parsed("exercise.py").body
    return [node.name for kind in (ast.ClassDef, Function) for node in body if isinstance(node, kind)] or ["Server"]


def _origin(module: ast.Module, name: str) -> tuple[str, str]:
    """The module and the name of the nearest imported class from which this one inherits."""
    classes = {node.name: node for node in module.body if isinstance(node, ast.ClassDef)}
    imports = (node for node in module.body if isinstance(node, ast.ImportFrom))
    origins = {each.asname or each.name: (node.module or "", each.name) for node in imports for each in node.names}
    waiting = [name]
    while waiting:
        name = waiting.pop(0)
        if name in classes:
            waiting += [ast.unparse(base) for base in classes.pop(name).bases]
        elif name in origins:
            return origins[name]
    return "", ""


def hand_in(project: Lesson, answer: Answer | None, folder: Path) -> Workbook:
    """Write an answer into a folder, as a student would have it. None: the project as it is shipped.

    The grader lets no submission import a module that is called like a solution, so the copies get other names.
    """
    texts = {f"bank_{file.name}": project.read(file.name) for file in project.secrets if file.suffix == ".py"}
    for used in project.uses:
        texts[f"bank_solution_{used}.py"] = find_lesson(used).read(SOLUTIONS)
        texts[handed_in_as(used)] = texts[f"bank_solution_{used}.py"]
    if answer is None:
        texts = {"exercise.py": project.read("exercise.py")}
    elif not answer.name:
        texts["exercise.py"] = project.read(f"{answer.module}.py")
    else:
        texts["exercise.py"] = project.read(SOLUTIONS)
        texts[handed_in_as(answer.lesson) if answer.lesson else "exercise.py"] = (
            f'"""Lesson {answer.lesson or project.name}: with the known bug {answer.name}."""\n\n'
            f"from {answer.solution} import *\nfrom {answer.module} import {answer.name} as {answer.replaces}\n"
        )
    folder.mkdir(parents=True, exist_ok=True)
    for name, text in texts.items():
        (folder / name).write_text(SECRET_IMPORT.sub(_renamed, text), encoding="utf-8")
    return Workbook(project, folder / "exercise.py")


def _renamed(found: re.Match[str]) -> str:
    indent, word, module, alias = found.groups("")
    return f"{indent}{word} bank_{module}" + (alias or (f" as {module}" if word == "import" else ""))
