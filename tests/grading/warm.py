"""A test's gradings start as copies of one warm process, which saves each of them the imports of a new interpreter.

The conftest.py of a folder asks for that by importing both fixtures. A test that is about the new interpreter itself
passes `start=cold`. One that changes the environment gets a new interpreter, and so does a command in a process of its
own.
"""

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, nullcontext
from functools import cache, partial

import pytest

from consensus_lab.grading import grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.runner.child_process import ChildProcesses, Start, started
from consensus_lab.grading.runner.launcher import surroundings
from consensus_lab.grading.runner.warm_process import can_fork, warm_start

cold = partial(started)


@pytest.fixture(scope="session")
def quickest_start() -> Iterator[Callable[[], Start]]:
    """Gives the warm start where it does the same as a new interpreter. Its process begins with the first grading."""
    usual = os.getpid(), surroundings()
    with ExitStack() as stack:
        warm = cache(lambda: stack.enter_context(warm_start(find_lesson("01").folder / grade.LESSON_TESTS, 1)))
        yield lambda: warm() if can_fork() and (os.getpid(), surroundings()) == usual else started


@pytest.fixture(scope="module", autouse=True)
def warm_gradings(quickest_start: Callable[[], Start]) -> Iterator[None]:
    def children(book, orders, start: Start, *more, **named) -> ChildProcesses:
        return ChildProcesses(book, orders, quickest_start() if start is started else start, *more, **named)

    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(grade, "ChildProcesses", children)
        patched.setattr(grade, "warm_start", lambda *_: nullcontext(started))  # so the stages share this one, too
        yield
