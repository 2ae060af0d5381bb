"""A learner's work on the lessons that have server rules."""

import json
import re
from pathlib import Path

from consensus_lab.course.steps.methods import method_in, with_method
from consensus_lab.grading.lessons import SOLUTIONS, find_lesson
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.zookeeper.teaching.own_server.parts import LESSONS, LOCK_RULES, REPEATED, RULES, ServerRule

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


def solution_of(rule: ServerRule) -> str:
    return method_in(find_lesson(rule.lesson).read(SOLUTIONS), rule.exercise)


def solved(folder: Path, rule: ServerRule, additions: str = "", first_line: str = "", decorator: str = "") -> Workbook:
    """A right answer with these further members, whose rule begins with `first_line`."""
    book = write(folder, "forward" if rule in REPEATED else rule.name)
    method = solution_of(rule)
    if first_line:
        method = re.sub(rf"(def {rule.name}\((?s:.*?):\n)", rf"\1    {first_line}\n", method, count=1)
    text = with_method(book.text, book.lesson, rule.exercise, f"{method}\n{additions}")
    if decorator:
        header = f"class {rule.exercise}("
        text = text.replace(header, f"from dataclasses import dataclass, field\n{decorator}\n{header}")
    book.write(text)
    return book


def exported(book: Workbook, marks: dict, helpers: dict[str, str] | None = None) -> str:
    """The site's export of all progress, with only this lesson."""
    record = {"version": 1, "files": {"exercise.py": book.text, **(helpers or {})}, "marks": marks}
    return json.dumps({"format": "consensus-lab-progress", "version": 1, "lessons": {book.lesson.name: record}})


def line_with(words: str, book: Workbook) -> int:
    return book.text[: book.text.index(words)].count("\n") + 1
