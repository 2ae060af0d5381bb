"""Tells the course's own files from a student's, when both come in one folder or zip.

The package, the site and the repository's tests are known by their places, so they are never unzipped or read. A
lesson's tests, modules and wrong answers are known by their names. A solution is known by its text, because a student
may well call their own file solution.py.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from consensus_lab.grading.lessons import PATH, SOLUTIONS, WRONG, Lesson, course, is_secret, lessons, named_in
from consensus_lab.language.bad_input import BadInput
from consensus_lab.migrations.course_files import is_released_solution
from consensus_lab.user_code.user_files import read_text

Parts = tuple[str, ...]
"""A path below the top of a folder or zip."""

LESSONS = "lessons"
PACKAGE = "consensus_lab"
PROJECT_FILE = "pyproject.toml"
LANDMARKS = (PATH, PROJECT_FILE)
"""These are unzipped along with the answers, so that a repository can still be recognized afterward."""
BESIDE_THE_LESSONS = frozenset({PACKAGE, "site", "tests", "course"})  # Release 0.3.0 had its site in course/.
WITH_SAMPLES = frozenset({("tests", "project"), ("tests", "released"), ("site", "site"), (PACKAGE, "_lessons")})
"""Only in these places does the course's code have folders that are named after lessons.

Up to release 0.12.0, the samples of stored data were in tests/released/.
"""
LESSON_FOLDER = re.compile(r"\d\d_\w+")
FEWEST_SOLUTIONS = 5
"""Before release 0.8.0, lessons/ had no path.toml. It is known by having at least so many lessons with a solution."""

TESTS = ("test_exercise.py", "conftest.py")
TITLE_OF_A_SOLUTION = re.compile(r"Lesson \w+: how each exercise can be solved, and why\.")
"""Every ordinary lesson's solution begins like this, in all releases, and so does one from `new lesson`."""


class Layout:
    """Finds the copies of the course among the paths of some files."""

    def __init__(self, files: Iterable[Sequence[str]]) -> None:
        paths = [tuple(parts) for parts in files if not any(name.startswith(".") for name in parts)]
        built_in = {lesson.name for lesson in lessons()}
        self.lesson_folders = _folders_of_lessons(paths, built_in)
        self._with_package = {parts[:-2] for parts in paths if parts[-2:] == (PACKAGE, "__init__.py")}
        with_lessons = {folder[:-1] for folder in self.lesson_folders if folder[-1:] == (LESSONS,)}

        # A class's folder may hold one student's lessons/, so that alone does not make a repository.
        further_signs = {PROJECT_FILE, *BESIDE_THE_LESSONS, *built_in}
        self.repositories: set[Parts] = set()
        for folder, names in _names_in(self._with_package | with_lessons, paths).items():
            if LESSONS in names and names & further_signs:
                self.repositories.add(folder)
        self._depths = {len(folder) for folder in self.repositories | self._with_package}

    @property
    def copies(self) -> set[Parts]:
        """The repositories, and each lessons/ that has come without one. Each of them is one student's."""
        in_repositories = {(*folder, LESSONS) for folder in self.repositories}
        return self.repositories | (self.lesson_folders - in_repositories)

    def is_course_code(self, file: Sequence[str]) -> bool:
        """Whether a file belongs to the package, the site or the repository's tests."""
        for depth in self._depths:
            top, below = tuple(file[:depth]), tuple(file[depth:-1])
            is_in_package = top in self._with_package and below[:1] == (PACKAGE,)
            is_beside_lessons = top in self.repositories and not BESIDE_THE_LESSONS.isdisjoint(below[:1])
            # A student who reads the code may have started a lesson right there.
            is_started_lesson = any(map(LESSON_FOLDER.fullmatch, below)) and below[:2] not in WITH_SAMPLES
            if (is_in_package or is_beside_lessons) and not is_started_lesson:
                return True
        return False


def _folders_of_lessons(paths: list[Parts], built_in: Collection[str]) -> set[Parts]:
    """The folders that are a copy of lessons/, under whatever name."""
    solutions = [parts for parts in paths if len(parts) > 1 and parts[-1] == SOLUTIONS and parts[-2] in built_in]
    counts = Counter(parts[:-2] for parts in solutions)
    with_solutions = {folder for folder, count in counts.items() if count >= FEWEST_SOLUTIONS}
    return with_solutions | {parts[:-1] for parts in paths if parts[-1] == PATH}


def _names_in(folders: set[Parts], paths: list[Parts]) -> dict[Parts, set[str]]:
    """The names of the files and subfolders in each of these folders."""
    names = defaultdict(set)
    for depth in set(map(len, folders)):
        for parts in paths:
            if len(parts) > depth and parts[:depth] in folders:
                names[parts[:depth]].add(parts[depth])
    return names


def is_copy_of_course(folder: Path) -> bool:
    """Whether a folder on the disk is itself a repository or a lessons/."""
    near_the_top = [path for pattern in ("*", "*/*", f"{LESSONS}/*/*") for path in folder.glob(pattern)]
    return () in Layout(path.relative_to(folder).parts for path in near_the_top).copies


# -- the files in a lesson's folder ------------------------------------------------------------------------------------


def has_name_of_course_file(name: str) -> bool:
    return name in TESTS or name in LANDMARKS or is_secret(name)


def is_course_file(file: Path) -> bool:
    """Whether a Python file is one of a lesson's, other than its exercise.py."""
    return file.name in TESTS or is_course_secret(file) or _is_module_of_lesson(file)


def is_course_secret(file: Path) -> bool:
    """Whether a file has a lesson's own solution or wrong answers, and not just the name of such a file."""
    if not is_secret(file.name):
        return False
    if file.name.startswith(Path(WRONG).stem) or file.with_name(WRONG).exists():
        return True
    with suppress(BadInput):  # Whoever takes it for a student's file says why it cannot be read.
        text = read_text(file, "replace")
        first_paragraph = re.split(r"\n\s*\n", text, maxsplit=1)[0]
        if TITLE_OF_A_SOLUTION.search(first_paragraph) or is_released_solution(first_paragraph):
            return True
        return any(text.split() == read_text(installed, "replace").split() for installed in _installed_as(file))
    return False


def _installed_as(file: Path) -> Iterator[Path]:
    """The files of this name in the lessons that we have, which include a teacher's own.

    The file itself is no evidence, because a student may have overwritten it.
    """
    for lesson in course():
        installed = lesson.folder / file.name
        if installed.is_file() and not installed.samefile(file):
            yield installed


def _is_module_of_lesson(file: Path) -> bool:
    lesson = _lesson_around(file)
    # In the lesson's own folder, a student's further file would look like one of its modules.
    return lesson is not None and file.name in lesson.modules and not lesson.folder.samefile(file.parent)


def _lesson_around(file: Path) -> Lesson | None:
    """The lesson of the exercise.py beside a file, if that is another file."""
    exercise = file.with_name("exercise.py")
    with suppress(BadInput):
        if file != exercise and exercise.is_file():
            name = named_in(exercise)
            return next((lesson for lesson in course() if lesson.name == name), None)
    return None
