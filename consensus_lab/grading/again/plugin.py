"""The part of the grader's pytest plugin that prepares ``grade --again``, and points to it."""

from __future__ import annotations

import pdb
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from types import FrameType

import pytest

from consensus_lab.grading.findings import NotJudged, NotWritten, Refuted
from consensus_lab.grading.first_failure import is_promise
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.debugging import breakpoints
from consensus_lab.scenarios.time_limit import in_browser

SKIPPED = (
    "Grading skips the breakpoint in {file}, line {line}. To stop there, add --again to grade, or press d in learn."
)
NO_DEBUGGER = "The breakpoint in {file}, line {line}, was skipped: this page has no debugger. Use print() instead."


class Cases:
    """Skips breakpoints, so that they change no mark. If it `stores`, it keeps the case that a report shows first."""

    def __init__(self, write: Callable[..., None], *, stores: bool) -> None:
        self._write, self._stores = write, stores and not in_browser()
        self._ranks: dict[str, int] = {}  # by exercise: 1 after a failure, 2 after that of a promise
        self._has_warned = False

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_protocol(self) -> Iterator[None]:
        with breakpoints(self._skip), pytest.MonkeyPatch.context() as patch:
            patch.setattr(pdb, "set_trace", sys.breakpointhook)
            return (yield)

    def _skip(self, frame: FrameType) -> None:
        if not self._has_warned:
            self._has_warned, place = True, {"file": Path(frame.f_code.co_filename).name, "line": frame.f_lineno}
            self._write(warning=tr(NO_DEBUGGER, **place) if in_browser() else tr(SKIPPED, **place))

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_makereport(self, item: pytest.Function, call: pytest.CallInfo[None]) -> None:
        if not self._stores or call.when != "call" or not call.excinfo or call.excinfo.type in (NotWritten, NotJudged):
            return
        from consensus_lab.grading.again.stored import store

        name, option = getattr(item.cls, "__name__", "").removeprefix("Test"), item.config.option
        rank = 1 + (call.excinfo.type is Refuted and is_promise(item))
        if rank > self._ranks.get(name, 0):
            self._ranks[name], path = rank, Path(option.lab_traces, f"{name}.case")
            store(path, Path(option.lab_exercise), item.nodeid, item.module, call.excinfo.value)
