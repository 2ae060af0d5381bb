"""The part of exercise.py that a step's editor holds, and how it gets back into the file.

That part is the body of the exercise's class after its docstring. At first it is a single method, but it includes any
helper that the learner adds. It is found with patterns, so a syntax error in the file does no harm.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from consensus_lab.grading.exercise_text import class_block, with_exercise_of
from consensus_lab.grading.lessons import Lesson
from consensus_lab.steps.files import Step

INDENT = "    "
HEADING = re.compile(
    r'''
    (?: @.*\n )* class\ [^:]*: .*\n?        # the decorators, and the line that begins the class
    (?: \s* (?P<docstring_indent> ^[ \t]+ ) [rR]? ( """ | \'\'\' ) (?s:.*?) \2 .*\n? )?
    (?: [ \t]*\n )*                         # blank lines
    ''',
    re.VERBOSE | re.MULTILINE,
)
QUESTION = re.compile(r"""raise NotImplementedError\((?:\s*f?"[^"\n]*"|\s*f?'[^'\n]*')*,?\s*\)""")
"""The statement that stands in for a missing rule."""


class _Body(NamedTuple):
    """Where the methods of a class are in a file."""

    start: int
    end: int  # before the blank lines that follow
    indent: str


def method_in(text: str, exercise: str) -> str | None:
    """What the editor shows of the class `exercise` in a file, without its indentation. None if it is not there."""
    text = text.replace("\r\n", "\n")
    body = _body_of(text, exercise)
    if body is None:
        return None
    lines = text[body.start : body.end].split("\n")
    return _tidy("\n".join(line.removeprefix(body.indent) for line in lines))


def with_method(text: str, lesson: Lesson, exercise: str, method: str) -> str:
    """Put the editor's text into a file, whose other lines stay as they are. A missing class is added first."""
    text = text.replace("\r\n", "\n")
    body = _body_of(text, exercise)
    if body is None:
        text = with_exercise_of(text, lesson.read("exercise.py"), exercise)
        body = _body_of(text, exercise)
        assert body is not None
    # Even a line that the learner has not indented gets the class's indentation, and so stays inside the class.
    lines = [body.indent + line if line.strip() else "" for line in _tidy(method).split("\n")]
    before, after = text[: body.start], text[body.end :].lstrip("\n")
    if body.start == body.end:  # The class has no methods, so `before` ends with the blank lines below it.
        before = before.rstrip("\n") + "\n\n"
    return before + "\n".join(lines) + ("\n\n" + after if after else "")


def is_unwritten(text: str, lesson: Lesson, exercise: str) -> bool:
    """Whether a file lacks this exercise, or still has the blank that the lesson came with."""
    method = method_in(text, exercise)
    blank = method_in(lesson.read("exercise.py"), exercise) or ""
    if method is None or method == blank:
        return True
    # The blank of an earlier release may ask its question in other words.
    return QUESTION.sub("", method) == QUESTION.sub("", blank) and QUESTION.search(method) is not None


def editor_text(text: str, lesson: Lesson, step: Step) -> str:
    """What a step's editor opens with: the learner's own work in the file `text`, or else the step's faulty rule."""
    if not is_unwritten(text, lesson, step.exercise):
        return method_in(text, step.exercise) or ""
    return starting_method(lesson, step)


def starting_method(lesson: Lesson, step: Step) -> str:
    if step.start:
        return _tidy(step.start)
    return method_in(lesson.read("exercise.py"), step.exercise) or ""


def _tidy(method: str) -> str:
    """Remove blank lines at the beginning, and end with a single line break."""
    without_blank_lines = re.sub(r"\A(?:[ \t]*\n)+", "", method.replace("\r\n", "\n"))
    return without_blank_lines.rstrip() + "\n"


def _body_of(text: str, exercise: str) -> _Body | None:
    block = class_block(text, exercise)
    if block is None:
        return None
    block_start, block_end = block
    heading = HEADING.match(text, block_start, block_end)
    start = heading.end() if heading else block_end
    body = text[start:block_end]
    first_line = re.match(r"[ \t]+", body)
    docstring_indent = heading["docstring_indent"] if heading else None
    indent = docstring_indent or (first_line[0] if first_line else INDENT)
    return _Body(start, start + len(body.rstrip()), indent)
