"""Decides which solutions the site has: those of the course, and those of a teacher that she has asked to publish.

The place of a lesson doesn't tell whose it is. A teacher may add a lesson to lessons/, or change one of ours, and
after `lesson adopt` her work has an original like any other. So every solution is hers unless `COURSE_SOLUTIONS`
lists it.
"""

import ast
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from pathlib import Path
from zlib import crc32

from consensus_lab.grading.course_solutions import COURSE_SOLUTIONS
from consensus_lab.grading.exercise_text import Function, class_block
from consensus_lab.grading.lessons import SOLUTIONS, Exercise, Lesson, lessons, names_of
from consensus_lab.language.catalogue import ENGLISH, speaking
from consensus_lab.site.sources import BuildFailed, read_yaml

OPTION = "--publish-solutions"
SETTING = "publish_solutions"
"""The key below `extra` in mkdocs.yml that does the same as the option, for every command that makes the site."""


def solved_exercises(lesson: Lesson) -> tuple[Exercise, ...]:
    """Return the exercises that can have a solution. A project has one for all stages, which counts as the first's."""
    return lesson.exercises[:1] if lesson.is_project else lesson.exercises


def has_written_solution(lesson: Lesson, exercise: Exercise) -> bool:
    """Return whether the lesson's folder has a solution.py that answers this exercise."""
    if not (lesson.folder / SOLUTIONS).is_file():
        return False
    return lesson.is_project or class_block(lesson.read(SOLUTIONS), exercise.name) is not None


def checksum_of_solution(lesson: Lesson, exercise: Exercise) -> int:
    """Return a checksum of the methods that solve an exercise, or of all that solve a project. Raises BadInput."""
    code_by_name = _code_of_definitions(lesson, lesson.read(SOLUTIONS))
    code = " ".join(code_by_name.values()) if lesson.is_project else code_by_name.get(exercise.name, "")
    return crc32(" ".join(code.split()).encode("utf-8", "replace"))


@lru_cache(maxsize=64)
def _code_of_definitions(lesson: Lesson, text: str) -> dict[str, str]:
    """Return the source of each function in a lesson's solution.py, and that of each class's methods, by name."""
    lines = text.splitlines()
    code = {}
    for node in lesson.parsed(SOLUTIONS).body:
        if isinstance(node, ast.ClassDef | Function):
            parts = node.body if isinstance(node, ast.ClassDef) else [node]
            functions = [part for part in parts if isinstance(part, Function)]
            code[node.name] = " ".join(" ".join(lines[each.lineno - 1 : each.end_lineno]) for each in functions)
    return code


def _is_from_course(lesson: Lesson, exercise: Exercise) -> bool:
    checksums = {} if lesson.own else COURSE_SOLUTIONS.get(lesson.name, {})
    name = lesson.exercises[0].name if lesson.is_project else exercise.name
    if name not in checksums:
        return False
    # An installation for students has no solution.py. There, the site shows the library's method instead.
    return not has_written_solution(lesson, exercise) or checksum_of_solution(lesson, exercise) == checksums[name]


def withholds_solution(lesson: Lesson, exercise: Exercise, *, is_published: bool = False) -> bool:
    """Return whether the site has no solution for an exercise. `is_published` says that the teacher has asked for hers.

    If she has written none, the library's method must not stand in for it.
    """
    if _is_from_course(lesson, exercise):
        return False
    return not (is_published and has_written_solution(lesson, exercise))


def _solved_by_teacher(lesson: Lesson) -> list[Exercise]:
    written = [exercise for exercise in solved_exercises(lesson) if has_written_solution(lesson, exercise)]
    return [exercise for exercise in written if not _is_from_course(lesson, exercise)]


def published_modules(lesson: Lesson) -> list[str]:
    """Return the lesson's further Python files that students get. A teacher's hidden tests are not among them."""
    handed_out = lesson.files
    return [name for name in lesson.modules if name in handed_out]


def private_explanations(lesson: Lesson) -> set[str]:
    """Return the paragraphs that explain a teacher's solutions, in the form in which a catalog would translate them."""
    paragraphs: set[str] = set()
    with speaking(ENGLISH):
        for exercise in _solved_by_teacher(lesson):
            reasons = lesson.solution(exercise).reasons
            paragraphs.update(" ".join(paragraph.split()) for paragraph in reasons.split("\n\n"))
    if not paragraphs:
        return set()
    # A solution may repeat the title of its exercise, whose translation the grader needs.
    template = " ".join(lesson.read("exercise.py").split())
    return {paragraph for paragraph in paragraphs if paragraph not in template}


def lessons_to_publish(names: Iterable[str], own: Sequence[Lesson], sources: Path) -> tuple[str, ...]:
    """Return the full names of the lessons that the option or mkdocs.yml names. Raises BuildFailed."""
    configured = read_yaml(sources / "mkdocs.yml").get("extra", {}).get(SETTING) or []
    if not isinstance(configured, list):
        configured = [configured]
    on_site = (*lessons(), *own)
    published = {_lesson_called(name, on_site, OPTION).name for name in names}
    published |= {_lesson_called(str(name), on_site, f"{SETTING} in mkdocs.yml").name for name in configured}
    return tuple(sorted(published))


def _lesson_called(name: str, on_site: Sequence[Lesson], origin: str) -> Lesson:
    """Find a lesson by its name or its folder. A number won't do, because two lessons may have the same one."""
    for lesson in on_site:
        full_name, short_name, *_numbers = names_of(lesson)
        if Path(name).name.replace("_", "-").lower() in (full_name, short_name):
            return lesson
    raise BuildFailed(
        f"{origin} names {name}, but the site has no such lesson; give the name of its folder, such as 30_my_lesson, "
        "and add it with --lesson if it is not in lessons/"
    )


def notes_on_solutions(on_site: Iterable[Lesson], published: Sequence[str]) -> Iterator[str]:
    """Yield a sentence for each lesson with solutions of the teacher's, which says whether the site has them."""
    for lesson in on_site:
        exercises = _solved_by_teacher(lesson)
        if not exercises:
            continue
        which = "the whole project" if lesson.is_project else ", ".join(exercise.name for exercise in exercises)
        if lesson.name in published:
            yield f"Your solutions to {lesson.name} ({which}) are on the site, as you have asked."
            continue
        yield (
            f"Your solutions to {lesson.name} ({which}) are withheld. To publish them, add {OPTION} {lesson.name}, "
            f"or list the lesson under {SETTING} in site/mkdocs.yml."
        )
        if modules := published_modules(lesson):
            yield f"The tests run in the browser, so students can read what those use: {', '.join(modules)}."
