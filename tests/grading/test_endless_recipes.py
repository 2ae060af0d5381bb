"""The report on a recipe that never ends names a line inside the loop that is to blame."""

import re
import textwrap
from pathlib import Path

import pytest

from consensus_lab.board import deck  # noqa: F401 (the board copies PATIENCE, so it is loaded before the patch)
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.user_code import time_limit
from tests.grading.failures import Failure, first_failure_of

IN_THE_LOOP = "# endless"
"""This comment marks each line that a report may name."""
LOOPS = {
    "no increment": """
        i = 0
        while i < 1:  # endless
            last = i  # endless
    """,
    "a helper that ends": """
        def total():
            result = 0
            for term in range(2000):
                result += term
            return result
        while total():  # endless
            pass  # endless
    """,
    "in a helper": """
        def spin():
            while True:  # endless
                pass  # endless
        for attempt in range(3):
            spin()
    """,
    "an await that never waits": """
        async def at_once():
            return sum(range(2000))
        while True:  # endless
            await at_once()  # endless
    """,
    "a bare except": """
        while True:  # endless
            try:  # endless
                sum(range(2000))  # endless
            except:  # endless
                pass  # endless
    """,
}
LOOP_OF_REQUESTS = """
    i = 0
    while i < 1:  # endless
        await self.line()  # endless
"""
METHODS = {
    "ExclusiveLock": ("12", "async def before("),
    "NewestFollower": ("08", "async def newer("),
}


@pytest.fixture(autouse=True)
def little_patience(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(time_limit, "PATIENCE", 0.1)


def failure_with(loop: str, exercise: str, folder: Path) -> Failure:
    """Grade the solution, with this loop at the beginning of the exercise's method."""
    lesson_number, header = METHODS[exercise]
    lesson = find_lesson(lesson_number)
    solution = lesson.read("solution.py")
    header_start = solution.index(header, solution.index(f"class {exercise}("))
    header_end = solution.index(":\n", header_start) + 1
    body = textwrap.indent(textwrap.dedent(loop), " " * 8)
    failure = first_failure_of(lesson, exercise, solution[:header_end] + body + solution[header_end:], folder)
    assert failure is not None
    return failure


def lines_in_the_loop(folder: Path) -> set[int]:
    lines = (folder / "exercise.py").read_text("utf-8").splitlines()
    return {number for number, line in enumerate(lines, 1) if line.endswith(IN_THE_LOOP)}


def named_line(failure: Failure) -> int:
    headline = failure.error.failure.headline
    place = re.search(r"a loop that never ends\? \(exercise\.py, line (\d+)\)", headline)
    assert place, headline
    return int(place[1])


@pytest.mark.parametrize("loop", LOOPS)
def test_the_verdict_names_a_line_inside_the_endless_loop(loop: str, tmp_path: Path) -> None:
    failure = failure_with(LOOPS[loop], "ExclusiveLock", tmp_path)
    assert named_line(failure) in lines_in_the_loop(tmp_path)


def test_a_recipe_of_another_lesson_gets_that_line_too(tmp_path: Path) -> None:
    failure = failure_with(LOOPS["a helper that ends"], "NewestFollower", tmp_path)
    assert named_line(failure) in lines_in_the_loop(tmp_path)


def test_a_loop_that_sends_requests_is_shown_in_the_picture(tmp_path: Path) -> None:
    failure = failure_with(LOOP_OF_REQUESTS, "ExclusiveLock", tmp_path)
    assert failure.picture is not None
    assert lines_in_the_loop(tmp_path) <= {line.number for line in failure.picture.path.lines}
