"""Refuses a submission the solutions, the hidden tests, changes to the grader's files, and other programs.

Python announces these actions to an audit hook, which can raise an error instead. This works for every user and on
every system, but only for code that goes through Python's own functions: it stops the cheap ways, and no more.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

from consensus_lab.grading.credit.callers import Callers
from consensus_lab.grading.credit.orders import Orders
from consensus_lab.grading.lessons import HOMES, PACKAGE, is_secret
from consensus_lab.language.sentences import tr

PROGRAMS = ("subprocess.Popen", "os.system", "os.exec", "os.spawn", "os.posix_spawn", "os.fork", "os.forkpty")
CHANGES = ("os.rename", "os.remove", "os.truncate", "os.link", "os.symlink", "os.chmod")
SIGNALS = ("os.kill", "os.killpg", "signal.pthread_kill")  # a killed test is not judged, as if memory were short
MEMORY = ("gc.get_objects", "gc.get_referrers", "sys._current_frames", "sys.settrace", "sys.setprofile", "ctypes.dlsym")
EVENTS = frozenset(("open", *PROGRAMS, *SIGNALS, *CHANGES, *MEMORY))


class Refusals:
    """`desk` is the folder of the tests and their log. `mark` gets a sentence for the teacher about each attempt."""

    def __init__(self, orders: Orders, callers: Callers, desk: Path, mark: Callable[[str], None]) -> None:
        self._callers, self._mark = callers, mark
        self._hidden = {os.path.realpath(file) for file in orders.hidden}
        self._lessons = _folders(orders.lesson, *HOMES)
        self._graders = _folders(desk, PACKAGE, sys.prefix, sys.base_prefix, orders.lesson, *HOMES)
        self._home = _folders(desk / "home")

    def install(self) -> None:
        """It cannot be taken back. Python calls the hook for every `id()`, so it must return at once."""
        judge = self._judge

        def hook(event: str, arguments: tuple[Any, ...]) -> None:
            if event in EVENTS:
                judge(event, arguments)

        sys.addaudithook(hook)

    def _judge(self, event: str, arguments: tuple[Any, ...]) -> None:
        frame = sys._getframe(1).f_back
        if event in (*PROGRAMS, *SIGNALS, *MEMORY):
            if not self._callers.is_asked_by_submission(frame):
                return
            if event in PROGRAMS:
                self._refuse(tr("it tried to start a program with {function}", function=event))
            (self._refuse if event in SIGNALS else self._mark)(tr("it called {function}", function=event))
            return
        names = arguments[:1] if event == "open" else arguments[:2]
        is_change = event != "open" or bool(arguments[2] & (os.O_WRONLY | os.O_RDWR))
        for name in (name for name in names if isinstance(name, str | bytes | os.PathLike)):
            path = os.path.realpath(os.fsdecode(name))
            if self._is_secret(path):
                if self._callers.has_submission(frame) or self._callers.is_asked_by_submission(frame):
                    self._refuse(tr("it tried to open {file}", file=os.path.basename(path)))
            elif is_change and self._is_graders(path) and self._callers.is_asked_by_submission(frame):
                self._refuse(tr("it tried to change the grader's file {file}", file=os.path.basename(path)))

    def _is_secret(self, path: str) -> bool:
        is_answer = path.startswith(self._lessons) and is_secret(os.path.basename(path))
        return path in self._hidden or (is_answer and path != self._callers.file)

    def _is_graders(self, path: str) -> bool:
        is_own = os.path.dirname(path) == self._callers.folder or path.startswith(self._home)
        return path.startswith(self._graders) and not is_own

    def _refuse(self, what: str) -> None:
        self._mark(what)
        raise PermissionError(tr("an answer may not start programs, read solutions or touch the grader's files"))


def _folders(*paths: str | Path) -> tuple[str, ...]:
    return tuple(os.path.join(os.path.realpath(path), "") for path in paths)
