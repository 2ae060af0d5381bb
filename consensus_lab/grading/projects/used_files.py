"""The student's files of other lessons, which a project names in ``USES``.

While a student works, such a file is in its own lesson's folder, beside that of the project. What is handed in has no
such folders: there it lies beside exercise.py, under any name, and is known by its code.
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from consensus_lab.grading.lessons import Lesson, is_secret, recognised
from consensus_lab.scenarios.user_files import BadInput


def handed_in_as(lesson: str) -> str:
    """The name that a pack gives to the file of a used lesson."""
    return f"lesson_{lesson}.py"


def used_file(exercise: Path, lesson: str) -> Path | None:
    """The student's file of this lesson, for the project in `exercise`."""
    folder = exercise.absolute().parent
    beside = [file for file in sorted(folder.glob("*.py")) if file.name != exercise.name and not is_secret(file.name)]
    places = (folder / handed_in_as(lesson), folder / lesson / "exercise.py", folder.parent / lesson / "exercise.py")
    for file in (places[0], *beside, *places[1:]):
        with suppress(BadInput, OSError):
            if file.is_file() and not file.is_symlink() and (file in places or recognised(file) == lesson):
                return file
    return None


def used_files(project: Lesson, exercise: Path) -> dict[str, Path]:
    """All that are there, by lesson."""
    return {lesson: file for lesson in project.uses if (file := used_file(exercise, lesson))}


def own_modules(project: Lesson, exercise: Path) -> list[Path]:
    """The other Python files in a student's folder, over which a project may be spread."""
    if not project.is_project or exercise.name != "exercise.py":
        return []
    files = (file for file in sorted(exercise.parent.glob("*.py")) if file.is_file() and not file.is_symlink())
    others = (file for file in files if file.name not in project.files and not is_secret(file.name))
    return [file for file in others if file.stem.isidentifier() and not file.name.startswith("test_")]


def companions(project: Lesson, exercise: Path) -> dict[str, Path]:
    """What must be handed in with exercise.py, by the names that the files get beside it."""
    own = {file.name: file for file in own_modules(project, exercise)}
    listed = {file.absolute() for file in own.values()}
    used = used_files(project, exercise).items()
    return own | {handed_in_as(lesson): file for lesson, file in used if file not in listed}
