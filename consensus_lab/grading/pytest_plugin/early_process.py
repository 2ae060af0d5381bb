"""Starts the process for a lesson's tests as soon as plain pytest loads the lesson's conftest.py.

That process and pytest's own import much the same modules, which takes each of them longer than most tests do. With an
early start they do so side by side, on any system. This module therefore imports almost nothing.
"""

import atexit
import sys
from contextlib import ExitStack, suppress

from consensus_lab.grading.runner.launcher import EarlyProcess, start_early

_unused: list[EarlyProcess] = []


def start_process_for_tests() -> None:
    """Start the process. It ends along with this one at the latest."""
    if is_in_debugger():  # The tests will run in pytest's own process.
        return
    processes = ExitStack()
    atexit.register(processes.close)
    with suppress(OSError):  # The grader will try again, and report what is wrong.
        _unused.append(processes.enter_context(start_early()))


def take_early_process() -> EarlyProcess | None:
    """The process, for the first lesson that asks. It serves only one grading."""
    return _unused.pop() if _unused else None


def is_in_debugger() -> bool:
    return sys.gettrace() is not None or "pydevd" in sys.modules  # pydevd is the debugger of many editors.
