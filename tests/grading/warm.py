"""A test's gradings start as copies of a warm process, which saves each of them the imports of a new interpreter.

The conftest.py of a folder asks for that by importing both fixtures. A test that is about the new interpreter itself
passes `start=cold`. One that changes the environment gets a new interpreter, and so does a command in a process of its
own.
"""

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, nullcontext
from functools import cache, partial
from pathlib import Path

import pytest

from consensus_lab.grading import grade
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.runner.child_process import ChildProcesses, Start, started
from consensus_lab.grading.runner.launcher import surroundings
from consensus_lab.grading.runner.warm_process import can_fork, warm_start
from tests.shipped_lessons import LESSONS

cold = partial(started)

MOST_GRADED = ("00_ping", "01_two_phase_commit", "03_paxos", "12_locks", "20_commit", "21_log")
"""Each of these gets a warm process of its own, which has also collected its tests."""


@pytest.fixture(scope="session")
def quickest_start(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[Lesson], Start]]:
    """Gives a warm start where it does the same as a new interpreter. Its process begins with the first grading."""
    usual = os.getpid(), surroundings()

    @cache
    def all_tests() -> Path:
        """The process for the other lessons of the course imports what any of them needs."""
        file = tmp_path_factory.mktemp("warm") / grade.LESSON_TESTS
        texts = [tests.read_text("utf-8") for tests in sorted(LESSONS.glob(f"*/{file.name}"))]
        file.write_text("\n".join(texts), "utf-8")
        return file

    def start_for(lesson: Lesson) -> Start:
        if not can_fork() or (os.getpid(), surroundings()) != usual:
            return started
        if lesson.own:  # The lessons that our tests make up need little more than the grader.
            return warm(LESSONS / MOST_GRADED[0] / grade.LESSON_TESTS)
        return warm(LESSONS / lesson.name / grade.LESSON_TESTS if lesson.name in MOST_GRADED else all_tests())

    with ExitStack() as stack:
        warm = cache(lambda tests: stack.enter_context(warm_start(tests, 1)))
        yield start_for


@pytest.fixture(scope="module", autouse=True)
def warm_gradings(quickest_start: Callable[[Lesson], Start]) -> Iterator[None]:
    def children(book, orders, start: Start, *more, **named) -> ChildProcesses:
        return ChildProcesses(book, orders, quickest_start(book.lesson) if start is started else start, *more, **named)

    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(grade, "ChildProcesses", children)
        patched.setattr(grade, "warm_start", lambda *_: nullcontext(started))  # so the stages share one, too
        yield
