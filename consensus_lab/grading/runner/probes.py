"""Checks that the internals of the interpreter work as the grader expects. A new Python may change them silently.

Each probe runs once, before a submission is loaded, so a submission cannot make one fail. If a probe fails, the tests
that rely on it are not judged.
"""

import platform
import sys
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from types import FrameType
from typing import Any

from consensus_lab.grading.credit.tripwires import add_tripwire
from consensus_lab.grading.findings import NotJudged
from consensus_lab.language.sentences import tr

TraceFunction = Callable[[FrameType, str, Any], "TraceFunction | None"]
"""A function for `sys.settrace`. It returns the function that is to trace the lines of the same frame."""

ROOM = 200
"""How deeply calls may be nested inside `little_room`."""
UNFIT = "not judged: the grader cannot watch your code on Python {version}. Use Python 3.14 or 3.15."


@contextmanager
def tracing(trace: TraceFunction | None) -> Iterator[None]:
    """Use this trace function during the block, or none at all, and then put the previous one back."""
    previous_trace = sys.gettrace()
    sys.settrace(trace)
    try:
        yield
    finally:
        sys.settrace(previous_trace)


def require(works: bool) -> None:
    """Raise NotJudged unless `works`, which is the result of a probe, such as TRACING."""
    if not works:
        raise NotJudged(tr(UNFIT, version=platform.python_version()))


@contextmanager
def little_room() -> Iterator[None]:
    """Lower Python's recursion limit in this block, so that only `ROOM` more calls can be nested."""
    limit = sys.getrecursionlimit()
    sys.setrecursionlimit(len(traceback.extract_stack()) + ROOM)
    try:
        yield
    finally:
        sys.setrecursionlimit(limit)


class _Sample:
    """The code on which the probes are tried."""

    def call(self, depth: int = 0) -> int:
        return self.call(depth - 1) if depth else 0

    def with_tripwire(self) -> None:
        pass


def _tripwires_work() -> bool:
    """Whether the grader can see that a method is called, and who calls it.

    It does so with a *tripwire*: a callback that `add_tripwire` inserts at the start of the method.
    """
    frames: list[FrameType] = []

    def record_callers(_receiver: object) -> None:
        frames.append(sys._getframe(1))
        frames.append(sys._getframe(2))

    add_tripwire(vars(_Sample)["with_tripwire"], record_callers)
    _Sample().with_tripwire()
    return [frame.f_code.co_name for frame in frames] == ["with_tripwire", "_tripwires_work"]


def _tracing_works() -> bool:
    """Whether a tracing function is told about the lines that run."""
    traced_lines: list[int] = []

    def trace(frame: FrameType, event: str, _: object) -> TraceFunction:
        if event == "line":
            traced_lines.append(frame.f_lineno)
        return trace

    with tracing(trace):
        _Sample().call()
    line_after_def = _Sample.call.__code__.co_firstlineno + 1
    return line_after_def in traced_lines


def _recursion_limit_works() -> bool:
    """Whether a lowered recursion limit is roughly exact. In the block `little_room`, only ROOM calls may be nested."""
    with little_room():
        _Sample().call(ROOM // 2)
        with suppress(RecursionError):
            _Sample().call(ROOM + 10)
            return False  # This line is reached only if the limit has not stopped the call.
    return True


def _works(probe: Callable[[], bool]) -> bool:
    """Run a probe. If it raises an error, it has failed."""
    with suppress(Exception):
        return probe()
    return False


# Whether each of these techniques works on this Python. A check that needs one passes it to `require`.
TRIPWIRES = _works(_tripwires_work)
TRACING = _works(_tracing_works)
RECURSION = _works(_recursion_limit_works)
