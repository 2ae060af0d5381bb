"""Says which lessons a learner is offered after the last step of a lesson."""

from __future__ import annotations

from consensus_lab.grading.lessons import STEPS, Lesson, course
from consensus_lab.scenarios.user_files import read_text
from consensus_lab.steps.files import core_path

AFTER_CORE_PATH = "after_core_path.txt"
"""The file beside the built-in lessons that names those to which the core path leads, one on each line."""


def lessons_after(lesson: Lesson) -> list[Lesson]:
    """The next lesson of the core path, or those to which the whole path leads, or else the next one with steps."""
    core = core_path()
    if lesson in core[:-1]:
        return [core[core.index(lesson) + 1]]
    known = course()
    route = lesson.folder.with_name(AFTER_CORE_PATH)
    if lesson in core and route.is_file():
        names = read_text(route).split()
        return [other for name in names for other in known if other.name == name]
    later = known[known.index(lesson) + 1 :] if lesson in known else ()
    return [other for other in later if (other.folder / STEPS).is_file()][:1]
