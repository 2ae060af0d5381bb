"""A learner's work on the lessons that have server rules."""

import json
from pathlib import Path

from consensus_lab.grading.lessons import SOLUTIONS, find_lesson
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.steps.methods import method_in, with_method
from consensus_lab.zookeeper.teaching.own_server.parts import LESSONS, LOCK_RULES, RULES

SOLUTION_FILES = [find_lesson(name).folder / SOLUTIONS for name in LESSONS]
ON_ALL_SOLUTIONS = tuple(f"--peer={file}" for file in SOLUTION_FILES)


def write(folder: Path, rule_name: str, method: str = "") -> Workbook:
    """Write a rule into its lesson in this folder of lessons. By default, its whole exercise is solved."""
    rule = next(rule for rule in (*RULES, *LOCK_RULES) if rule.name == rule_name)
    lesson = find_lesson(rule.lesson)
    book = Workbook(lesson, folder / lesson.name / "exercise.py")
    if not book.exercise.exists():
        start(lesson, book.exercise.parent)
    method = method or method_in(lesson.read(SOLUTIONS), rule.exercise)
    book.write(with_method(book.text, lesson, rule.exercise, method))
    return book


def exported(book: Workbook, marks: dict, helpers: dict[str, str] | None = None) -> str:
    """The site's export of all progress, with only this lesson."""
    record = {"version": 1, "files": {"exercise.py": book.text, **(helpers or {})}, "marks": marks}
    return json.dumps({"format": "consensus-lab-progress", "version": 1, "lessons": {book.lesson.name: record}})


def line_with(words: str, book: Workbook) -> int:
    return book.text[: book.text.index(words)].count("\n") + 1
