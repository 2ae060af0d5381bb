"""The site's menu, which is completed from the `nav` of mkdocs.yml."""

import json
import re
from collections.abc import Sequence

from consensus_lab.course.steps.units import has_steps
from consensus_lab.grading.lessons import Lesson, find_lesson, lessons
from consensus_lab.language.sentences import tr
from consensus_lab.site.lectures import published_lectures, with_lectures

LESSON_PLACEHOLDER = re.compile(r"^(?P<indent> +)- LESSON(?:S| (?P<name>[\w-]+))\n", re.MULTILINE)
"""Matches a placeholder in the menu: `- LESSON name` for one lesson, or `- LESSONS` for all that have no such line."""


def with_menu(config: str, own: Sequence[Lesson] = ()) -> str:
    """Return the text of mkdocs.yml with a complete menu, which also has the lessons and the lectures."""
    # In the menu, a line `- LESSON name` stands for that lesson, and `- LESSONS` for all others. `own` are the
    # teacher's lessons.
    placed_by_name = {placeholder["name"] for placeholder in LESSON_PLACEHOLDER.finditer(config)}
    other_lessons = [lesson for lesson in (*lessons(), *own) if lesson.short not in placed_by_name]

    def menu_lines(placeholder: re.Match[str]) -> str:
        name = placeholder["name"]
        lessons_here = [find_lesson(name)] if name else other_lessons
        lines = []
        for lesson in lessons_here:
            lines.append(f"{placeholder['indent']}- {json.dumps(_menu_title(lesson))}: lesson-{lesson.short}.md\n")
        return "".join(lines)

    with_lessons = LESSON_PLACEHOLDER.sub(menu_lines, config)
    return with_lectures(with_lessons, published_lectures())


def _menu_title(lesson: Lesson) -> str:
    """Return a lesson's title for the menu.

    A lesson with steps is learned in its chapter. Its title ends with a pencil, and `player/course.js` shows such a row
    only on the lesson's own page, which thus keeps its tab and its menu. All other titles begin with the pencil.
    """
    if lesson.own or not has_steps(lesson):
        return f"✎ {lesson.title}"
    return tr("Lesson: {title}", title=lesson.title) + " ✎"
