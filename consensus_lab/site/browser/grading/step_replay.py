"""The requests of steps: the code that a step is judged by, and stories on the learner's rules, which are no verdicts."""

from __future__ import annotations

from typing import Any

from consensus_lab.board.svg.export import Rendition
from consensus_lab.grading.exercise_text import blocks_of, lines_of, set_aside_broken
from consensus_lab.grading.workbook import Workbook
from consensus_lab.site.browser.lesson_boards import exported_run
from consensus_lab.steps.files import steps_of
from consensus_lab.steps.methods import blocking_flaw, hand_in_notice, missing_def_advice
from consensus_lab.steps.replay import replay


def isolated(workbook: Workbook, exercise: str) -> dict[str, Any]:
    """Return the file without the half-written code that this exercise doesn't need, and what to say about that."""
    text = workbook.text
    remainder = set_aside_broken(text)
    answer: dict[str, Any] = {"text": remainder.text, "advice": missing_def_advice(text, workbook.lesson, exercise)}
    flaw = blocking_flaw(text, workbook.lesson, exercise)
    if flaw is not None:  # This one mistake stays in the file, so that the grader explains it.
        block = next(block for block in blocks_of(text) if flaw.line - 1 in block.rows)
        lines = lines_of(remainder.text)
        lines[block.rows.start : block.rows.stop] = [block.source]
        answer["text"] = "".join(lines).rstrip() + "\n"
    elif remainder.flaws:
        answer["unfinished"] = {"notice": hand_in_notice(text), "line": remainder.flaws[0].line}
    return answer


def replayed(workbook: Workbook, step: str, rendition: Rendition | None = None) -> dict[str, Any] | None:
    """Return the run from the round in which the rule first makes a difference. None if the step has no story."""
    lesson = workbook.lesson
    run = replay(lesson, steps_of(lesson).named(step), workbook.exercise)
    if run is None:
        return None
    return exported_run(run.deck, run.first, rendition) | {"harm": run.harm, "error": run.error}
