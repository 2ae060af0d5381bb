"""Reads from a chapter's markers which stories and turns it plays."""

import re
from functools import cache

from consensus_lab.course.steps.files import CourseStep
from consensus_lab.site.sources import SOURCES
from consensus_lab.site.workbench.step_markers import step_in_marker

MARKER = re.compile(r"<!-- (?P<kind>step|trace): (?P<first>\S+) (?P<second>\S+)")


def _markers_in(page: str) -> list[re.Match[str]]:
    return list(MARKER.finditer((SOURCES / "pages" / f"{page}.md").read_text("utf-8")))


def _step_of(marker: re.Match[str]) -> CourseStep:
    _, step = step_in_marker(marker["first"], marker["second"])
    return step


@cache
def stories_in(page: str) -> list[str]:
    """The stories of a page's figures and steps, in their order."""
    names = [marker["first"] if marker["kind"] == "trace" else _step_of(marker).story for marker in _markers_in(page)]
    return [name for name in names if name]


@cache
def turns_in(page: str) -> set[str]:
    """The names of the turns of a page's steps, without their protocol."""
    steps = [_step_of(marker) for marker in _markers_in(page) if marker["kind"] == "step"]
    return {step.turn.rpartition("/")[2] for step in steps if step.turn}


def lessons_in(page: str) -> set[str]:
    """The names of the lessons whose exercises are written in a page's steps."""
    steps = [step_in_marker(each["first"], each["second"]) for each in _markers_in(page) if each["kind"] == "step"]
    return {lesson.name for lesson, step in steps if step.exercise}
