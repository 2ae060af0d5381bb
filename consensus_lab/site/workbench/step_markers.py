"""Reads and writes the markers ``step: LESSON NAME``, ``rule: LESSON NAME`` and ``steps-end: UNIT``."""

import re
from contextlib import suppress
from pathlib import Path
from urllib.parse import quote, unquote

from consensus_lab.course.steps.files import CourseStep, steps_of
from consensus_lab.course.steps.path import stop_of, stops
from consensus_lab.course.steps.units import LessonStep, Unit, listed_units, unit_named
from consensus_lab.grading.lessons import Lesson, find_lesson, lessons
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import in_paragraphs, tr, translated
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.site.workbench.escaping import quoted, without_html

STEP = "step"
RULE = "rule"
STEPS_END = "steps-end"
OWN = "folder:"
"""In the markers that the build writes for a teacher's lesson, LESSON is this word and the quoted path."""
STEP_MARKER = re.compile(r"^<!--\s*step:\s*(?P<lesson>\S+)\s+(?P<name>\S+)\s*-->$", re.MULTILINE)
RULE_MARKER = re.compile(r"^<!--\s*rule:\s*(?P<lesson>\S+)\s+(?P<name>\S+)\s*-->$", re.MULTILINE)


def lesson_in_marker(argument: str) -> Lesson:
    """Return the lesson that a marker names. Raises BadInput."""
    if argument.startswith(OWN):
        return Lesson(Path(unquote(argument.removeprefix(OWN))), own=True)
    for lesson in lessons():  # No lesson of the user's may take the place of ours in a chapter.
        if argument in (lesson.short, lesson.name):
            return lesson
    return find_lesson(argument)


def step_in_marker(lesson_argument: str, name: str) -> tuple[Lesson, CourseStep]:
    """Return the step that a marker names, with its lesson. Raises BadInput."""
    lesson = lesson_in_marker(lesson_argument)
    return lesson, steps_of(lesson).named(name)


def unit_in_marker(argument: str) -> Unit:
    """Return the unit that the marker of an ending names, which may be a whole lesson. Raises BadInput."""
    for unit in listed_units():
        if unit.name == argument:
            return unit
    lesson = lesson_in_marker(argument)
    return Unit(lesson.name, (lesson,))


def units_on(page: str) -> list[Unit]:
    """Return the units whose files name this page."""
    return [unit for unit in listed_units() if unit.file and unit.file.page == page]


def counted_steps(unit: Unit) -> list[LessonStep]:
    """Return the main steps that are numbered together with those of a unit: all that the path has in its chapter."""
    own_stop = stop_of(unit)
    if own_stop is None:
        return list(unit.main)
    in_chapter = [unit_named(stop.unit) for stop in stops() if stop.unit and stop.page == own_stop.page]
    return [placed for each in in_chapter for placed in each.main]


def has_figure(step: CourseStep) -> bool:
    """Return whether a step's story is an ordinary figure. A story in the lesson's own folder cannot be taken over."""
    return step.story in scenario_files()


def story_in_marker(arguments: tuple[str, ...]) -> str:
    """Return the story that a step's marker shows as an ordinary figure, or "" if there is none.

    A mistake in the marker is reported later, when the marker is expanded and its line is known.
    """
    if len(arguments) == 2:
        with suppress(BadInput):
            _, step = step_in_marker(*arguments)
            return step.story if has_figure(step) else ""
    return ""


def with_rule_markers(page: str) -> str:
    """Return a page that places the rule of every step. Unless its author has chosen a place, it follows its step."""
    placed = RULE_MARKER.findall(page)

    def with_its_rule(marker: re.Match[str]) -> str:
        if marker.groups() in placed:
            return marker[0]
        return f"{marker[0]}\n\n<!-- {RULE}: {marker['lesson']} {marker['name']} -->"

    return STEP_MARKER.sub(with_its_rule, page)


def with_rules(page: str) -> str:
    """Return the words of a page without the cards of its steps, but with their rules, which are main text."""

    def rule_of(marker: re.Match[str]) -> str:
        _, step = step_in_marker(marker["lesson"], marker["name"])
        return in_paragraphs(step.rule)

    return STEP_MARKER.sub("", RULE_MARKER.sub(rule_of, with_rule_markers(page)))


def _argument_for(lesson: Lesson) -> str:
    return OWN + quote(str(lesson.folder.resolve())) if lesson.own else lesson.short


def marker_of(placed: LessonStep) -> str:
    return f"<!-- {STEP}: {_argument_for(placed.lesson)} {placed.step.name} -->"


def sections_with_steps(unit: Unit) -> str:
    """Return a section of Markdown for each step of a unit that has no chapter. Raises BadInput."""

    def section(placed: LessonStep) -> str:
        step = placed.step
        heading = f"## {quoted(translated(step.title))} {{#about-{step.name}}}"
        situation = without_html(in_paragraphs(step.situation))
        return f"{heading}\n\n{situation}\n\n{marker_of(placed)}"

    sections = [section(placed) for placed in unit.main]
    if unit.ending or any(step.exercise for _, step in unit.main):
        argument = _argument_for(unit.whole_lesson) if unit.whole_lesson else unit.name
        sections.append(f"<!-- {STEPS_END}: {argument} -->")
    further = [section(placed) for placed in unit.all if placed.step.further]
    if further:
        sections.append(f"## {tr('Going further')} {{#steps-going-further}}")
        sections += [f"#{text}" for text in further]  # Their headings move down by one level.
    return "\n\n".join(sections)
