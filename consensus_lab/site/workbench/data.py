"""All that "Do it here" shows of a lesson before Python has started, as a script beside the pages."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Collection, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from consensus_lab.grading.lessons import Exercise, Lesson, lessons
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.scenarios.user_modules import load_module
from consensus_lab.site.browser.completions import members_of
from consensus_lab.site.guides import whole_handout
from consensus_lab.site.handouts import CHAPTERS, NEEDS_SERVERS
from consensus_lab.site.sources import BuildFailed
from consensus_lab.site.workbench.handout import as_html, task_of

FOLDER = "work"
KINDS = {"Prediction": "prediction", "Adversary": "game"}
"""The exercises that can be answered by clicks, by their base class."""


def write_lessons(pages: Path, own: Sequence[Lesson] = (), only: Collection[str] = ()) -> None:
    """Write the scripts in the language that is spoken now. The page loads the solutions only when one is opened."""
    (pages / FOLDER).mkdir(exist_ok=True)
    for lesson in (*lessons(), *own):
        if lesson.name in NEEDS_SERVERS or (only and f"lesson-{lesson.short}" not in only):
            continue
        try:
            files = {lesson.name: described(lesson), f"{lesson.name}.solutions": solutions(lesson)}
        except BadInput as error:
            raise BuildFailed(str(error)) from error
        for name, data in files.items():
            script = f"ConsensusLab.receive({json.dumps(name)},{json.dumps(data, ensure_ascii=False)});\n"
            (pages / FOLDER / f"{name}.js").write_text(script, encoding="utf-8")


def described(lesson: Lesson) -> dict[str, Any]:
    """`edition` is the lesson's version, which is stored with a student's text. All languages have the same."""
    handout = CHAPTERS.sub("](", whole_handout(lesson)).partition("\n")[2]
    shipped = lesson.read("exercise.py")
    names = vars(load_module(lesson.folder / "exercise.py"))
    return {
        "name": lesson.name,
        "title": lesson.title,
        "edition": hashlib.sha256((shipped + lesson.read("test_exercise.py")).encode()).hexdigest()[:12],
        "project": lesson.is_project,
        "playable": "consensus-lab play exercise.py " in handout,
        "uses": lesson.uses,
        "shipped": shipped,
        "handout": as_html(handout, "handout"),
        "exercises": [_exercise(lesson, each, handout) for each in lesson.exercises],
        "members": {name: members_of(kind) for name, kind in names.items() if isinstance(kind, type)},
    }


def _exercise(lesson: Lesson, exercise: Exercise, handout: str) -> dict[str, Any]:
    hints = (hint.partition("\n") for hint in lesson.hints(exercise))
    return {
        "name": exercise.name,
        "question": exercise.question,
        "extra": exercise.extra,
        "warmUp": exercise.warm_up,
        "kind": KINDS.get(exercise.base, "code"),
        "task": as_html(task_of(exercise, handout), "task"),
        "hints": [{"title": title.partition(" {#")[0], "html": as_html(body, "hint")} for title, _, body in hints],
    }


def solutions(lesson: Lesson) -> dict[str, str]:
    """By the name of the exercise. A project has one for all stages, under the first, unless it is withheld."""
    found = {}
    for exercise in lesson.exercises[: 1 if lesson.is_project else None]:
        with suppress(BadInput):
            solution = lesson.solution(exercise)
            found[exercise.name] = as_html(f"{solution.reasons}\n\n```python\n{solution.rule}\n```", "solution")
    return found
