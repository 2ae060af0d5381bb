"""Starts the processes in which tests run.

This module imports almost nothing, so `consensus-lab grade` and plain pytest can start such a process before they have
imported the rest of the grader. Each of the two processes needs some tenths of a second for its imports, and they then
do them side by side.
"""

import json
import os
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from consensus_lab.installation import python_command
from consensus_lab.net.platforms.processes import end_group, start_group

ONCE = "--once"  # the option with which a warm process runs pytest itself, once, instead of forking


class EarlyProcess(NamedTuple):
    """A warm process for one run of pytest, which was started before it was known what to grade."""

    process: subprocess.Popen[bytes]
    environment: dict[str, str]  # the variables with which it was started
    folder: str  # an empty one, for its copy of the tests

    def expect(self, tests: Path) -> None:
        """Let the process get ready for this file of tests, while the caller is busy with other things."""
        send_line(self.process, {"tests": str(tests), "folder": self.folder})


@contextmanager
def start_early() -> Iterator[EarlyProcess]:
    """Start a process that imports pytest, for `warm_process.early_start`. It is ended when the context ends."""
    with tempfile.TemporaryDirectory(prefix="consensus-lab-", ignore_cleanup_errors=True) as folder:
        process = start_warm_process(ONCE)
        try:
            yield EarlyProcess(process, surroundings(), folder)
        finally:
            end_warm_process(process)


def start_warm_process(*arguments: str) -> subprocess.Popen[bytes]:
    """Start a process that runs `warm_process.main`: it gets pytest ready, and then waits for requests."""
    command = python_command("-m", f"{__package__}.warm_process", *arguments)
    pipe = subprocess.PIPE
    return start_group(command, bufsize=0, env=surroundings(), stdin=pipe, stdout=pipe, stderr=subprocess.DEVNULL)


def send_line(process: subprocess.Popen[bytes], value: object) -> None:
    """Send a value to a warm process, as a line of JSON."""
    assert process.stdin is not None
    with suppress(OSError):  # The process has died, and the caller will see that it has ended.
        process.stdin.write(json.dumps(value).encode() + b"\n")


def end_warm_process(process: subprocess.Popen[bytes]) -> None:
    """Kill a warm process and close its pipes, unless this function has already done so."""
    assert process.stdout is not None
    if not process.stdout.closed:
        end_group(process)
        process.communicate()


def surroundings() -> dict[str, str]:
    """The child's environment variables. PYTEST_* is not inherited."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    return inherited | {
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        "HYPOTHESIS_NO_PLUGINS": "1",  # `grading.promises` sets this here too, perhaps after an early start.
        "PYTHONHASHSEED": "0",  # A rule that iterates over a set must get the same marks each time.
        "PYTHONUTF8": "1",
    }
