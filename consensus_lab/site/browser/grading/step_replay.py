"""The request of a step that plays its story on the learner's rule. The result is a picture, and never a verdict."""

from __future__ import annotations

from typing import Any

from consensus_lab.board.svg.export import Rendition
from consensus_lab.grading.workbook import Workbook
from consensus_lab.site.browser.lesson_boards import exported_run
from consensus_lab.steps.files import steps_of
from consensus_lab.steps.replay import replay


def replayed(workbook: Workbook, step: str, rendition: Rendition | None = None) -> dict[str, Any] | None:
    """Return the run from the round in which the rule first makes a difference. None if the step has no story."""
    lesson = workbook.lesson
    run = replay(lesson, steps_of(lesson).named(step), workbook.exercise)
    if run is None:
        return None
    return exported_run(run.deck, run.first, rendition) | {"harm": run.harm, "error": run.error}
