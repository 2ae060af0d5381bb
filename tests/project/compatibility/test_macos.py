"""The simulated macOS differs from Linux where a Mac does. If it did not, `make test-macos` would prove nothing."""

import sys
from pathlib import Path

import pytest

from tests.project.compatibility.short_set import run_tests
from tests.project.compatibility.test_student_machines import python

pytestmark = pytest.mark.long

ON_A_MAC = """
import os, pathlib, resource, select, socket, sys
from consensus_lab.net import ports
from consensus_lab.net.platforms import disk

__package__ = "consensus_lab"
assert {sys.platform for _ in range(1000)} == {"darwin"}, "Python optimizes a line that it has run often"
assert not ports.HOLDS_TCP
assert not any(hasattr(os, name) for name in ("fdatasync", "sched_getaffinity", "posix_fallocate"))
assert not hasattr(select, "epoll") and not hasattr(socket, "TCP_USER_TIMEOUT")
assert resource.getrusage(resource.RUSAGE_SELF).ru_maxrss > 5e6
for look in (open, os.listdir, os.readlink, os.stat):
    try:
        sys.exit(f"found {look(pathlib.Path('/proc/self'))}")
    except FileNotFoundError:
        pass
del os.fsync
disk.sync_path(pathlib.Path.cwd())
"""
IN_A_CHILD = f"import subprocess, sys; subprocess.run([sys.executable, '-c', {ON_A_MAC!r}], env={{}}, check=True)"


@pytest.mark.parametrize("code", [ON_A_MAC, IN_A_CHILD], ids=["itself", "a child without its variables"])
def test_a_process_has_what_a_mac_has_and_lacks_what_it_lacks(tmp_path: Path, code: str):
    done = python("macos", tmp_path, "-c", code)
    assert (done.returncode, done.stderr) == (0, "")


def test_a_step_gets_its_verdicts_there():
    on_a_mac = {"PYTHONPATH": str(Path(__file__).with_name("macos"))}
    step = "tests/project/compatibility/live/course.py::test_a_step_fails_a_wrong_rule_and_passes_the_right_one"
    run_tests(sys.executable, on_a_mac, step)
