"""The lessons as pages: each handout, its exercises, and hints that open one at a time."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from consensus_lab.grading.lessons import Lesson, find_lesson, lessons
from consensus_lab.language.sentences import language, tr
from consensus_lab.site.front_matter import body_of, metadata_of, with_entry
from consensus_lab.site.guides import whole_handout

RUNS = Path(__file__).resolve().parents[2] / "site" / "lessons"
PLACE = re.compile(r"^(?P<indent> +)- LESSON(?:S| (?P<name>[\w-]+))\n", re.MULTILINE)
CHAPTERS = re.compile(r"\]\(\.\./\.\./(?:site|course)/\w+/")
"""How a handout links to a chapter, which 0.3.0 had in `course/`. On the site both are in one folder."""
MINUTES = 15
"""For one exercise, with its part of the handout."""


def handout_pages() -> dict[str, str]:
    """A page for each lesson, by its file name."""
    return {f"lesson-{lesson.short}.md": page(lesson) for lesson in lessons()}


def handout_titles() -> dict[str, str]:
    """How other pages name these pages in a sentence."""
    return {f"lesson-{lesson.short}": tr("lesson {number}", number=number_of(lesson)) for lesson in lessons()}


def with_menu(config: str) -> str:
    """The configuration of mkdocs with each lesson at its line LESSON of the menu, and all others at LESSONS."""
    placed = {found["name"] for found in PLACE.finditer(config)}

    def entries(found: re.Match[str]) -> str:
        here = [find_lesson(found["name"])] if found["name"] else [one for one in lessons() if one.short not in placed]
        return "".join(f"{found['indent']}- {json.dumps(_in_menu(one))}: lesson-{one.short}.md\n" for one in here)

    return PLACE.sub(entries, config)


def _in_menu(lesson: Lesson) -> str:
    return tr("✎ {number}. {title}", number=number_of(lesson), title=lesson.title)


def number_of(lesson: Lesson) -> int:
    """Its place in the course."""
    return int(lesson.name[:2])


def page(lesson: Lesson) -> str:
    """The README as students get it, runs of its subject, and the hints."""
    steps = (
        f"consensus-lab learn start {lesson.short}    # {tr('copies the lesson into this folder')}",
        f"consensus-lab learn continue {lesson.short} # {tr('grades whenever you save')}",
    )
    start = "\n".join(("```sh", *steps, "```"))
    readme, beside = lesson.in_my_language("README.md"), beside_handout(lesson)
    sections = re.split(r"^(?=## )", CHAPTERS.sub("](", whole_handout(lesson)), flags=re.MULTILINE)
    parts = [*sections[:2], body_of(beside), *sections[2:]]  # the runs follow the story, before the exercises
    parts += [f"## {tr('How to begin')} {{#how-to-begin}}", start, f"## {tr('Hints')} {{#hints}}", hints(lesson)]
    text = "\n\n".join(part.strip("\n") for part in parts if part.strip())
    for key, value in frame(lesson, metadata_of(beside)).items():
        text = with_entry(text, key, value)
    return with_entry(text, "source", f"lessons/{lesson.name}/{readme}")


def frame(lesson: Lesson, metadata: Mapping[str, Any]) -> dict[str, Any]:
    """What the frame of its page needs (see `course`). `metadata` has the summary, and the pages to read before it."""
    lead = tr("After this lesson you can answer these questions, each by a rule or a prediction of your own")
    return {
        "lead": tr("In this project your own code passes these stages") if lesson.is_project else lead,
        "goals": [exercise.question for exercise in lesson.exercises],
        "minutes": metadata.get("minutes") or MINUTES * sum(len(exercise.rules) or 4 for exercise in lesson.exercises),
        "before": metadata.get("before", []),
        "summary": metadata.get("summary", []),
        **{key: metadata[key] for key in ("onward", "hide") if key in metadata},
    }


def beside_handout(lesson: Lesson) -> str:
    """What the site adds to a handout: its summary, stories of its subject, and the bytes of a recorded run."""
    name = lesson.name.partition("_")[2]
    files = (RUNS / f"{name}.{language()}.md", RUNS / f"{name}.md")
    return next((file.read_text(encoding="utf-8") for file in files if file.is_file()), "")


def hints(lesson: Lesson) -> str:
    """Every hint in a box of its own, closed at first."""
    parts: list[str] = []
    for exercise in re.split(r"^## ", lesson.read(lesson.in_my_language("hints.md")), flags=re.MULTILINE)[1:]:
        name, _, text = exercise.partition("\n")
        parts.append(f"### {name.strip()}\n")
        for hint in re.split(r"^### ", text, flags=re.MULTILINE)[1:]:
            title, _, body = hint.partition("\n")
            indented = "".join(f"    {line}\n" if line else "\n" for line in body.strip().splitlines())
            parts.append(f'??? tip "{title.strip()}"\n\n{indented}')
    return "\n".join(parts)
