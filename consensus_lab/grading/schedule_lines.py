"""Splits a student's schedule into its choices, and finds the line of the student's file on which each one stands."""

import ast
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from consensus_lab.grading.exercise_text import parse
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import read_text


class ScheduleLine(NamedTuple):
    choice: str  # such as "crash p1"
    place: str  # such as "exercise.py, line 88", or "choice 3 of the schedule" if the file doesn't spell it out


def schedule_lines(schedule: str, method: Callable[..., object]) -> list[ScheduleLine]:
    """The choices of the `schedule` that this method has returned."""
    choices = list(_choices_in(schedule).values())
    code = getattr(method, "__code__", None)
    file = Path(code.co_filename) if code else None
    numbers = _line_numbers(choices, file) if file else []
    lines = []
    for index, choice in enumerate(choices):
        if file and numbers:
            place = tr("{file}, line {number}", file=file.name, number=numbers[index])
        else:
            place = tr("choice {number} of the schedule", number=index + 1)
        lines.append(ScheduleLine(choice, place))
    return lines


def _choices_in(text: str) -> dict[int, str]:
    """The choices in a text, by the index of their line. A # starts a comment."""
    lines = [line.partition("#")[0].strip() for line in text.splitlines()]
    return {index: line for index, line in enumerate(lines) if line}


def _line_numbers(choices: list[str], file: Path) -> list[int]:
    """The line of each choice. Empty unless exactly one string in the file has these choices, on lines of their own."""
    try:
        source = read_text(file)
        module = parse(source)
    except BadInput, SyntaxError, ValueError:
        return []
    candidates = []
    for node in ast.walk(module):
        if isinstance(node, ast.Constant) and isinstance(node.value, str):
            found = _choices_in(node.value)
            if list(found.values()) == choices:
                candidates.append([node.lineno + index for index in found])
    if len(candidates) != 1:
        return []
    # Escapes such as \\n make the lines of a string differ from those of the file.
    source_lines = dict(enumerate(source.split("\n"), 1))
    for number, choice in zip(candidates[0], choices, strict=True):
        if choice not in source_lines.get(number, ""):
            return []
    return candidates[0]
