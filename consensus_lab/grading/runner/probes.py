"""Tries what marks need of the interpreter's insides. A new Python may change them without any error.

Each probe runs once, before a submission is loaded, so a submission cannot make one fail. If one fails, the tests that
rest on it are not judged.
"""

from __future__ import annotations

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

ROOM = 200
"""So many calls may be nested in `little_room`."""
UNFIT = "not judged: the grader cannot watch your code on Python {version}. Use Python 3.11 to 3.15."


def require(works: bool) -> None:
    """Raise NotJudged if this probe has failed."""
    if not works:
        raise NotJudged(tr(UNFIT, version=platform.python_version()))


@contextmanager
def little_room() -> Iterator[None]:
    """Let Python raise RecursionError at `ROOM` calls below this one."""
    limit = sys.getrecursionlimit()
    sys.setrecursionlimit(len(traceback.extract_stack()) + ROOM)
    try:
        yield
    finally:
        sys.setrecursionlimit(limit)


class _Sample:
    def call(self, depth: int = 0) -> int:
        return self.call(depth - 1) if depth else 0

    def wired(self) -> None:
        pass


def _tripwires() -> bool:
    """Whether a tripwire fires, and finds the method and its caller on the stack."""
    seen: list[FrameType] = []
    add_tripwire(vars(_Sample)["wired"], lambda _: seen.extend([sys._getframe(1), sys._getframe(2)]))
    _Sample().wired()
    return [frame.f_code.co_name for frame in seen] == ["wired", "_tripwires"]


def _tracing() -> bool:
    """Whether a tracing function learns of the lines that run."""
    lines: list[int] = []

    def trace(frame: FrameType, event: str, _: Any) -> Any:
        lines.extend([frame.f_lineno] * (event == "line"))
        return trace

    before = sys.gettrace()
    sys.settrace(trace)
    try:
        _Sample().call()
    finally:
        sys.settrace(before)
    return _Sample.call.__code__.co_firstlineno + 1 in lines


def _recursion() -> bool:
    """Whether `little_room` leaves about the room that it should."""
    with little_room():
        _Sample().call(ROOM // 2)
        with suppress(RecursionError):
            _Sample().call(ROOM + 10)
            return False
    return True


def _works(probe: Callable[[], bool]) -> bool:
    with suppress(Exception):
        return probe()
    return False


TRIPWIRES, TRACING, RECURSION = map(_works, (_tripwires, _tracing, _recursion))
