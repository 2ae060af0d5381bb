"""On a busy machine Linux charges a process more than `time.process_time` shows. A long grading must survive that."""

import subprocess
import sys
import time
from types import SimpleNamespace

import pytest

from consensus_lab.grading.pictures.failures import PATIENCE
from consensus_lab.grading.runner import process_limits
from consensus_lab.grading.runner.child_process import ChildProcesses

HANGING = """
import faulthandler, threading
def hang():
    faulthandler.dump_traceback()
threading.Thread(target=threading.Event().wait, daemon=True).start()
hang()
"""


def test_a_hang_outside_the_students_file_is_not_blamed_on_another_thread():
    """On Windows the watchdog reports all threads, among them the one that keeps the time."""
    stack = subprocess.run([sys.executable, "-c", HANGING], capture_output=True, text=True, check=True).stderr
    processes = SimpleNamespace(book=SimpleNamespace(exercise="exercise.py"))
    assert "threading.py" in stack
    assert ChildProcesses._describe_hang(processes, stack).startswith("hang (<string>, line 4)")


@pytest.mark.skipif(sys.platform != "linux", reason="the second clock is Linux's")
def test_the_watchdog_counts_from_the_time_that_the_system_has_charged(monkeypatch):
    allowed: list[int] = []
    watchdog = object.__new__(process_limits.Watchdog)  # a whole one would limit this process
    monkeypatch.setattr(watchdog, "_allow", allowed.append)
    with monkeypatch.context() as patched:
        patched.setattr(time, "process_time", lambda: 23.0)
        patched.setattr(time, "clock_gettime", {-8: 27.5}.__getitem__)
        watchdog.renew()
    assert allowed[0] >= 27.5 + process_limits.SPAN


def test_a_failure_has_far_more_time_for_its_picture_than_the_picture_may_take(monkeypatch):
    allowed: list[int] = []
    watchdog = object.__new__(process_limits.Watchdog)
    monkeypatch.setattr(watchdog, "_allow", allowed.append)
    monkeypatch.setattr(process_limits, "_charged_time", lambda: 10.0)
    watchdog.renew(process_limits.SPAN_TO_EXPLAIN)
    watchdog.renew()
    while_explaining, afterward = allowed
    assert while_explaining >= 10 + 5 * PATIENCE
    assert afterward == 11 + process_limits.SPAN
