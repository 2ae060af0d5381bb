"""The frame of a page: what its reader will be able to do, how long it takes, a summary, exercises, a box to tick.

A page describes its frame in its front matter:

    minutes: 45                     # for reading; the time of a chapter's exercises is added to it
    before: [two-phase-commit]      # only for a page that is off the course's path
    goals: [say why a participant that has voted yes must wait]
    summary: [A participant in doubt cannot decide alone.]
    lesson: two-phase-commit        # or a list of lessons

The pages of lessons get their front matter from `handouts`.
"""

import re
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from html import escape
from itertools import pairwise
from typing import Any

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.path import stops
from consensus_lab.course.steps.units import unit_named
from consensus_lab.grading.lessons import Exercise, Lesson, find_lesson
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.problems.catalogue import kinds_by_chapter
from consensus_lab.scenarios.free.boards import free_boards
from consensus_lab.scenarios.reading_once import reading_once
from consensus_lab.site.chapters import above_title, anchor_of_unit, chapters
from consensus_lab.site.lectures import slides_links
from consensus_lab.site.sources import FRONT, BuildFailed, body_of, metadata_of
from consensus_lab.site.workbench.step_markers import marker_of, units_on

KEYS = {"minutes", "before", "goals", "summary", "lesson"}
"""A page gets a frame if its front matter has any of these keys."""
OPENING = "<!-- opening -->"
"""Marks the place for a page's goals. Without it, they go right below the title."""
STEP = re.compile(r"^<!--\s*step:\s*(?P<lesson>\S+)\s+(?P<name>\S+)", re.MULTILINE)
"""The marker of a step, in which the reader writes a rule of a lesson without leaving the chapter."""
EXERCISE = re.compile(r"^<!-- exercise (?P<lesson>\S+) (?P<name>\w+) -->$", re.MULTILINE)
"""Becomes a link to an exercise. Our chapters have steps instead, but a teacher's own pages may have this marker."""
MINUTES_PER_RULE = 15
"""The time for writing one rule, including reading its task."""
MINUTES_PER_STEP = 5
"""The time for a step's introduction, story and turn."""


@reading_once()
def framed(text: str, page: str, titles: Mapping[str, str]) -> str:
    """Return a page with its frame: a box of goals at the top, and a summary and exercises at the end.

    A page whose front matter has none of the KEYS gets no frame. `page` is the page's path, and `titles` has the text
    of a link to each page. Raises BuildFailed if the front matter is incomplete.
    """
    metadata = metadata_of(text)
    if KEYS.isdisjoint(metadata):
        return text
    problems = [f"its front matter has no {key}" for key in ("goals", "minutes", "summary") if key not in metadata]
    earlier_pages = (*metadata.get("before", ()), *metadata.get("instead", ()))
    problems += [f"there is no page {other} to read before it" for other in earlier_pages if other not in titles]
    front_matter = FRONT.match(text)
    name = page.rpartition("/")[2].removesuffix(".md")
    body = _with_anchors_of_units(body_of(text), name)
    body = EXERCISE.sub(lambda marker: link_to_exercise(marker["lesson"], marker["name"], page), body)
    title = re.search(r"^# .*\n", body, re.MULTILINE)
    if problems or title is None or front_matter is None:
        raise BuildFailed(f"{page}: {'; '.join(problems) or 'there is no title'}")

    through_title = body[: title.end()]
    after_title = body[title.end() :].rstrip("\n")
    before_goals, _, after_goals = after_title.rpartition(OPENING)  # Without the marker, `before_goals` is empty.
    goals = opening(metadata, titles, name)
    content = through_title + before_goals + goals + after_goals
    in_steps = lessons_in_steps(text)
    ending = closing(metadata, name, in_steps)
    return f"{front_matter[0]}{above_title(name)}{content}\n\n{ending}"


def _with_anchors_of_units(body: str, page_name: str) -> str:
    """Mark the heading at which a unit begins, unless it has the page's first step."""
    for unit in units_on(page_name):
        start = body.find(marker_of(unit.all[0])) if unit.all else -1
        previous_step = body.rfind("\n<!-- step", 0, max(start - 1, 0))
        if previous_step < 0:
            continue
        for heading in ("\n## ", "\n### "):
            if heading in body[previous_step:start]:
                start = body.rindex(heading, previous_step, start)
                break
        anchor = f'<div class="unit-start screen" id="{anchor_of_unit(unit.name)}"></div>'
        body = f"{body[:start]}\n{anchor}\n\n{body[start:]}"
    return body


def forwarding_links(moved: Mapping[str, str]) -> str:
    """Return a hidden link for each old anchor of a page, which `player/links.js` follows to the section's new place.

    The page's front matter lists them under `moved`, in lines such as "extras: install.md#extras".
    """
    links = ""
    for anchor, target in moved.items():
        address = target.replace(".md", ".html", 1)
        links += f'<a class="moved" id="{escape(anchor)}" href="{escape(address)}"></a>'
    return f"\n\n<div hidden>{links}</div>\n" if links else ""


def lessons_in_steps(text: str) -> set[str]:
    """Return the short names of the lessons whose exercises a page has in its steps."""
    short_names = set()
    for marker in STEP.finditer(text):
        with suppress(BadInput):  # An unknown step is reported with its line when the marker is expanded.
            lesson = find_lesson(marker["lesson"])
            if steps_of(lesson).named(marker["name"]).exercise:
                short_names.add(lesson.short)
    return short_names


@reading_once()
def opening(metadata: Mapping[str, Any], titles: Mapping[str, str], page_name: str) -> str:
    """Return the box above a page's text: its goals, the time that it takes, and what to read before it."""

    def link(page: str) -> str:
        return f"[{titles[page]}]({page}.md)"

    reading_advice = ""
    if earlier_pages := [link(page) for page in pages_before(page_name, metadata)]:
        reading_advice += tr("**Read before**: {pages}.", pages=tr(" and ").join(earlier_pages)) + " "
    for page in metadata.get("instead", ()):  # Each of these pages can replace the pages under "before".
        reading_advice += tr("Or read only {page}, if you build that protocol.", page=link(page)) + " "

    time = _study_time(metadata, page_name)
    lead = metadata.get("lead") or tr("After this page you can")
    goals = "".join(f"- {goal}\n" for goal in metadata["goals"])
    return (
        '\n<div class="course-opening" markdown>\n\n'
        f"**{lead}**\n\n{goals}\n"
        f"{time} {reading_advice}\n\n{playground_link(page_name)}{slides_links(page_name)}\n\n</div>\n"
    )


def pages_before(page_name: str, metadata: Mapping[str, Any]) -> list[str]:
    """Return what to read before a page. On the course's path, that is the last stop that may not be skipped."""
    path = [stop for stop in stops() if not stop.optional or stop.page == page_name]
    for previous, stop in pairwise(path):
        if stop.lesson and stop.page == page_name:
            return [previous.page] if previous.lesson else []  # Otherwise it is an entrance, which assumes nothing.
    return list(metadata.get("before", ()))


def minutes_of_exercises(lesson: Lesson) -> int:
    return _minutes_of(lesson.exercises)


def _minutes_of(exercises: Iterable[Exercise]) -> int:
    """An exercise that names no rule, such as a stage of a project, counts as four rules."""
    return MINUTES_PER_RULE * sum(len(exercise.rules) or 4 for exercise in exercises)


def _exercises_of_chapter(metadata: Mapping[str, Any], page_name: str) -> list[Exercise]:
    """Return the exercises of a chapter's units, or else those of its first lesson."""
    if not any(chapter.page == page_name for chapter in chapters()):
        return []
    if units := units_on(page_name):
        return [placed.exercise for unit in units for placed in unit.all if placed.exercise]
    return [exercise for name in lessons_of(metadata)[:1] for exercise in find_lesson(name).exercises]


def _time_of_main_steps(page_name: str) -> str:
    """Return a sentence on the part of a chapter that the path asks for, or "" if it is not on the path."""
    on_path = [unit_named(stop.unit) for stop in stops() if stop.unit and stop.page == page_name]
    if not on_path:
        return ""
    steps = [placed for unit in on_path for placed in unit.main]
    exercises = [placed.exercise for placed in steps if placed.exercise]
    minutes = MINUTES_PER_STEP * len(steps) + _minutes_of(exercises)
    return tr("**Time**: {count} minutes for the main steps.", count=minutes)


def _study_time(metadata: Mapping[str, Any], page_name: str) -> str:
    """Return the sentence on a page's time. That of a chapter includes its exercises."""
    minutes = metadata["minutes"]
    exercises = _minutes_of(_exercises_of_chapter(metadata, page_name))
    if main_steps := _time_of_main_steps(page_name):
        whole = tr("The whole chapter takes {count}, with all its exercises.", count=minutes + exercises)
        return f"{main_steps} {whole}"
    if exercises:
        sentence = "**Time**: {count} minutes, including {exercises} for the exercises."
        return tr(sentence, count=minutes + exercises, exercises=exercises)
    hours, extra_minutes = divmod(minutes, 60)
    if hours >= 3 and not extra_minutes:  # Shorter times are given in minutes, as in "120 minutes".
        return tr("**Time**: {count} hours.", count=hours)
    return tr("**Time**: {count} minutes.", count=minutes)


def playground_link(page_name: str) -> str:
    """Return a link to the playground for a chapter that is named like a protocol. Other pages get none."""
    is_chapter = any(chapter.page == page_name for chapter in chapters())
    if not is_chapter or page_name not in free_boards():
        return ""
    link = tr("[Break it yourself in the playground]({page}).", page=f"playground.md?board={page_name}")
    return f'<span class="screen">{link}</span> '


def closing(metadata: Mapping[str, Any], page_name: str, in_steps: Collection[str] = ()) -> str:
    """Return what follows a page's text: the summary, problems to practice, its lessons' exercises, and a checkbox.

    The lessons `in_steps` get only a link, because the reader has met their exercises in the text.
    """
    parts = []
    if summary_items := "".join(f"- {point}\n" for point in metadata["summary"]):
        parts.append(f"## {tr('In short')} {{#in-short}}\n\n{summary_items}\n")
    else:  # The book finds the end of a chapter's text by this anchor.
        parts.append('<div id="in-short"></div>\n\n')
    if link := playground_link(page_name):
        parts.append(f"{link}\n\n")
    if page_name in kinds_by_chapter():
        parts.append(f"## {tr('Practice')} {{#practise}}\n\n{tr('Each problem is generated from a new run.')}\n\n")
        parts.append(f'<div class="practise" data-chapter="{page_name}"></div>\n\n')
    if in_steps:
        parts.append(links_to_whole_lessons(in_steps))
    parts += [exercises(lesson) for lesson in lessons_of(metadata) if lesson not in in_steps]
    checkbox = f'<input type="checkbox" data-page="{escape(page_name)}">'
    parts.append(f'<label class="course-done">{checkbox} {tr("I have worked through this page")}</label>\n')
    return "".join(parts)


def lessons_of(metadata: Mapping[str, Any]) -> list[str]:
    """Return the names of the lessons that follow a page. Its front matter may give one name or a list."""
    names = metadata.get("lesson", [])
    return [names] if isinstance(names, str) else list(names)


def link_to_exercise(lesson_name: str, class_name: str, page: str) -> str:
    """Return a paragraph that opens an exercise in its lesson's editor. The book leaves it out. Raises BuildFailed."""
    try:
        lesson = find_lesson(lesson_name)
    except BadInput as error:
        raise BuildFailed(f"{page}: {error}") from None
    exercise = next((exercise for exercise in lesson.exercises if exercise.name == class_name), None)
    if exercise is None:
        raise BuildFailed(f"{page}: the lesson {lesson_name} has no exercise {class_name}")
    label = tr("Lesson {lesson}, exercise {number}", lesson=int(lesson.name[:2]), number=exercise.number)
    link = f'<a href="lesson-{lesson.short}.html#do&amp;exercise={exercise.number}">✎ {label}</a>'
    return f'<p class="screen" data-search-exclude>{link} {escape(exercise.question)}</p>'


def links_to_whole_lessons(names: Collection[str]) -> str:
    """Return a paragraph that says what the pages of these lessons add to their steps."""
    links = []
    for lesson in sorted(map(find_lesson, names), key=lambda lesson: lesson.name):
        label = tr("Lesson {number}, {title}", number=int(lesson.name[:2]), title=lesson.title)
        links.append(f"[{label}](lesson-{lesson.short}.md)")
    sentence = tr(
        "On a lesson's page, you can see your whole file, grade all its exercises and hand it in: {links}.",
        links=" · ".join(links),
    )
    return f"{sentence}\n\n"


def exercises(name: str) -> str:
    """Return a link to a lesson, followed by the question of each of its exercises."""
    lesson = find_lesson(name)
    invitation = tr(
        "**Now write it**. [Lesson {number}, {title}]({page}), has these exercises:",
        number=int(lesson.name[:2]),  # A lesson's name begins with its number, as in 01_two_phase_commit.
        title=lesson.title,
        page=f"lesson-{lesson.short}.md",
    )
    questions = "".join(f"- {exercise.question}\n" for exercise in lesson.exercises)
    return f"{invitation}\n\n{questions}\n"
