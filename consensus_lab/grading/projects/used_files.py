"""Finds the student's other files: helper modules, and for a project those of the lessons in ``USES``.

While a student works, the file of a used lesson is in that lesson's folder, beside the folder of the project. A
submission has no such folders. There the file lies beside exercise.py under any name, and is recognized by its code.
"""

from contextlib import suppress
from fnmatch import fnmatchcase
from pathlib import Path

from consensus_lab.grading.lessons import FILES, PATH, Lesson, find_lesson, is_secret, recognized
from consensus_lab.grading.originals import is_only_reworded
from consensus_lab.grading.own_modules import imported_files
from consensus_lab.language.bad_input import BadInput
from consensus_lab.user_code.user_files import read_text


def handed_in_as(lesson: str) -> str:
    """Return the name that the file of a used lesson gets when a project is packed for handing in."""
    return f"lesson_{lesson}.py"


def is_of_used_lesson(file_name: str) -> bool:
    return fnmatchcase(file_name, handed_in_as("*"))


def used_file(exercise: Path, lesson: str) -> Path | None:
    """Find the student's answer to an earlier `lesson` that a project builds on. `exercise` is the project's file.

    A file in one of the usual places is taken by its name. Any other file must be recognized by its code.
    """
    folder = exercise.absolute().parent
    packed_file = folder / handed_in_as(lesson)
    in_subfolder = folder / lesson / "exercise.py"
    in_sibling_folder = _neighbor(folder.parent, lesson)
    usual_places = (packed_file, in_subfolder, in_sibling_folder)

    other_files = []
    for file in sorted(folder.glob("*.py")):
        if file.name != exercise.name and not is_secret(file.name):
            other_files.append(file)

    for file in (packed_file, *other_files, in_subfolder, in_sibling_folder):
        with suppress(BadInput, OSError):  # a file that cannot be read is skipped
            if not _is_regular_file(file):
                continue
            if file in usual_places or recognized(file) == lesson:
                return file
    return None


def _neighbor(parent: Path, lesson: str) -> Path:
    """The file of a lesson whose folder stands beside a project's, in `parent`.

    In the course's repository, a student may answer one of the two in lessons/, and the other in a copy at the top.
    """
    beside = parent / lesson / "exercise.py"
    if (parent / PATH).is_file():
        templates = parent
        other = parent.parent / lesson / "exercise.py"
    elif (parent / "lessons" / PATH).is_file():
        templates = parent / "lessons"
        other = templates / lesson / "exercise.py"
    else:
        return beside
    in_repository = Lesson(templates / lesson)
    for file in (beside, other):
        with suppress(BadInput):  # The file is missing or unreadable, or its lesson is not installed.
            blanks = (in_repository if in_repository.original else find_lesson(lesson)).blanks
            if not any(is_only_reworded(read_text(file), blank) for blank in blanks):
                return file
    return beside


def used_files(project: Lesson, exercise: Path) -> dict[str, Path]:
    """Return the student's answers to the lessons that the project uses, by lesson. Missing ones are left out."""
    files = {}
    for lesson in project.uses:
        file = used_file(exercise, lesson)
        if file is not None:
            files[lesson] = file
    return files


def own_modules(project: Lesson, exercise: Path) -> list[Path]:
    """Return the student's modules: all those in a project's folder, and otherwise those that the answers import."""
    if project.is_project and exercise.name == "exercise.py":
        files = [file for file in sorted(exercise.parent.glob("*.py")) if _may_be_own_module(file)]
    else:
        files = list(imported_files(exercise))  # The other files here may be backups, or the work of other students.
    if all(file.name in FILES for file in files):
        return []  # Most students have no module, and listing the lesson's files is slow.
    course_files = _files_of_the_course(project)
    return [file for file in files if file.name not in course_files]


def _may_be_own_module(file: Path) -> bool:
    is_importable = file.stem.isidentifier() and _is_regular_file(file)
    return is_importable and not is_secret(file.name) and not file.name.startswith("test_")


def _files_of_the_course(lesson: Lesson) -> tuple[str, ...]:
    if lesson.lacks_original:  # A module that only its template imports may be a student's.
        return (*FILES, *lesson.files_for_tests, *lesson.contents.kept_back)
    # A folder that was started with an earlier release has all the modules.
    return (*lesson.files, *lesson.modules, *lesson.contents.kept_back)


def companions(project: Lesson, exercise: Path) -> dict[str, Path]:
    """Return the student's other files, which must be handed in with exercise.py, by the names that they get there.

    They are the student's helper modules, and the student's answers to the lessons that the project builds on.
    """
    files = {module.name: module for module in own_modules(project, exercise)}
    module_paths = {module.absolute() for module in files.values()}
    for lesson, file in used_files(project, exercise).items():
        if file not in module_paths:  # otherwise it is already handed in under its own name
            files[handed_in_as(lesson)] = file
    return files


def _is_regular_file(path: Path) -> bool:
    """Whether this is a file and no symbolic link. A link could lead to a file that is not the student's."""
    return path.is_file() and not path.is_symlink()
