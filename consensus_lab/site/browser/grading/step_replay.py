"""The requests of steps: the code that a step is judged by, and stories on the learner's rules."""

from typing import Any

from consensus_lab.board.deck import deck_of
from consensus_lab.board.svg.export import Rendition
from consensus_lab.course.steps.exercise_code import ExerciseCode
from consensus_lab.course.steps.files import CourseStep, steps_of
from consensus_lab.course.steps.methods import blocking_flaw, hand_in_notice, missing_def_advice
from consensus_lab.course.steps.own_rules import FILE, class_in_role, own_board, parts_of
from consensus_lab.course.steps.replay import Unrepeatable, replay, story_of
from consensus_lab.course.work.written import rule_names
from consensus_lab.grading.exercise_text import (
    blocks_of,
    class_block,
    lines_of,
    set_aside_broken,
    with_needs_of,
)
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.loading import loadable
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr
from consensus_lab.site.browser.lesson_boards import exported_run


def with_imports(workbook: Workbook, exercise: str) -> dict[str, str]:
    """Return the file with the imports that today's version of an exercise needs. An older file may lack some."""
    text = workbook.text
    block = class_block(text, exercise)
    if block is not None:
        text = with_needs_of(text, workbook.lesson.read("exercise.py"), exercise, class_start=block[0])
    return {"text": text}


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


def broken_classes(workbook: Workbook, text: str) -> list[str]:
    """Return the names that Python cannot load from a file of any lesson. This runs none of its code."""
    return list(set_aside_broken(text).lost)


def replayed(workbook: Workbook, step: str, rendition: Rendition | None = None) -> dict[str, Any] | None:
    """Return the run from the round in which the rule first makes a difference. None if the step has no story.

    A `note` says what has ended the run early, or why there is no run.
    """
    lesson = workbook.lesson
    try:
        named = steps_of(lesson).named(step)
        run = replay(lesson, named, loadable(workbook, named.exercise).exercise)
    except Unrepeatable as error:
        return {"note": str(error)}
    if run is None:
        return None
    words = {"showsHarm": run.shows_harm, "sentence": run.harm_in_words, "note": run.error}
    return exported_run(run.deck, run.first, rendition) | words


def simulated(workbook: Workbook, story: str, rendition: Rendition | None = None) -> dict[str, Any]:
    """Play a story on the rules that the learner has written in this lesson, whose nodes must have a single role."""
    lesson = workbook.lesson
    text = workbook.text
    workbook.exercise.write_text(set_aside_broken(text).text, encoding="utf-8")
    notice = notice_of_missing_rules(lesson, text)

    code = ExerciseCode(lesson, text)
    parts = [part for part in parts_of(lesson) if code.written_rules(part.exercise.name)]
    if not parts:
        whose = tr("This run uses only the library's rules.")
        return exported_run(deck_of(story_of(story)), rendition=rendition) | {"whose": f"{whose} {notice}"}
    joined = class_in_role(own_board(workbook).cast, parts[0].role)  # This writes FILE, which defines that class.
    assert joined is not None
    run = replay(lesson, CourseStep("simulation", story=story, exercise=joined.__name__), workbook.traces / FILE)
    assert run is not None
    rules = tr(", ").join(rule for part in parts for rule in code.written_rules(part.exercise.name))
    whose = tr("This run uses your {rules}, and the library's other rules.", rules=rules)
    words = {"whose": f"{whose} {notice}", "trouble": run.harm or run.error}
    return exported_run(run.deck, rendition=rendition) | words


def notice_of_missing_rules(lesson: Lesson, text: str) -> str:
    """Return a sentence on the half-written code that a run leaves out, or "" if there is none."""
    names = rule_names(lesson, list(set_aside_broken(text).lost))
    return tr("Your {names} is left out, because Python cannot run it yet.", names=names) if names else ""
