"""Starts pytest by a fork of a process that has imported everything, for whoever grades many files of one lesson.

A new interpreter needs about a second to import pytest and the library, which is often longer than the tests take. The
warm process does that once. It runs no test itself, so each copy of it begins in the same state, and whatever a graded
file does ends with its copy. Only Linux gets this: Windows has no fork, and on macOS it is not safe.

The warm process reads a line of JSON for each run, and answers with two lines: the process id, and later the exit code.
"""

from __future__ import annotations

import ast
import gc
import json
import os
import select
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from importlib import import_module
from pathlib import Path
from queue import SimpleQueue
from typing import IO, NoReturn

from consensus_lab.grading.child_process import Running, Start, started, surroundings
from consensus_lab.grading.parsing import parse

KILLED = -9


@contextmanager
def warm_start(tests: Path, count: int) -> Iterator[Start]:
    """A way to start pytest for this file of tests, for `count` threads at once."""
    if sys.platform != "linux" or not hasattr(os, "fork"):
        yield started
        return
    warm = [WarmProcess(tests) for _ in range(count)]
    idle: SimpleQueue[WarmProcess] = SimpleQueue()
    for process in warm:
        idle.put(process)

    @contextmanager
    def start(command: list[str], output: Path) -> Iterator[Running]:
        process = idle.get()
        try:
            with process.forked(command, output) if process.is_ready() else started(command, output) as running:
                yield running
        finally:
            idle.put(process)

    try:
        yield start
    finally:
        for process in warm:
            process.end()


class WarmProcess:
    """The process that is copied. It ends when its standard input does, so it does not outlive this one."""

    def __init__(self, tests: Path) -> None:
        command, pipe = [sys.executable, "-P", "-m", __name__, str(tests)], subprocess.PIPE
        self._process = subprocess.Popen(
            command, bufsize=0, env=surroundings(), stdin=pipe, stdout=pipe, start_new_session=True
        )
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        self._requests, self._answers = self._process.stdin, self._process.stdout

    def is_ready(self) -> bool:
        return self._process.poll() is None

    @contextmanager
    def forked(self, command: list[str], output: Path) -> Iterator[Running]:
        """Like `child_process.started`, for a command that runs ``python -m pytest``."""
        arguments = command[command.index("pytest") + 1 :]
        with suppress(BrokenPipeError):
            self._requests.write(json.dumps([arguments, str(output)]).encode() + b"\n")
        pid = self._answers.readline()
        copy = Copy(self._answers)
        try:
            yield copy
        finally:
            if pid:
                with suppress(ProcessLookupError):
                    os.killpg(int(pid), signal.SIGKILL)
            copy.wait()

    def end(self) -> None:
        self._process.kill()
        self._process.communicate()


class Copy:
    """A copy of the warm process. If the warm one is lost, it counts as killed, and its test is run once more."""

    def __init__(self, answers: IO[bytes]) -> None:
        self._answers = answers
        self.returncode: int | None = None

    def wait(self, timeout: float | None = None) -> int:
        if self.returncode is None:
            if not select.select([self._answers], [], [], timeout)[0]:
                raise subprocess.TimeoutExpired("pytest", timeout or 0)
            self.returncode = int(self._answers.readline() or KILLED)
        return self.returncode


# -- in the warm process ---------------------------------------------------------------------------------------------


def main(tests: Path) -> None:
    """Import pytest and what the tests import of this package. Then make a copy for each request."""
    import_module("pytest")
    with suppress(Exception):  # a mistake in the tests is for pytest to report
        for node in parse(tests.read_text(encoding="utf-8")).body:
            if isinstance(node, ast.ImportFrom) and node.module and node.module.startswith("consensus_lab."):
                import_module(node.module)
    gc.freeze()
    for request in sys.stdin:
        arguments, output = json.loads(request)
        pid = os.fork()
        if pid == 0:
            run_pytest(arguments, output)
        print(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), flush=True)


def run_pytest(arguments: list[str], output: str) -> NoReturn:
    """Be what `child_process.started` starts. The id is told only when there is a group that can be ended by it."""
    code = 1
    try:
        os.setsid()
        print(os.getpid(), flush=True)
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        os.dup2(os.open(output, os.O_WRONLY | os.O_CREAT | os.O_TRUNC), 1)
        os.dup2(1, 2)
        code = int(import_module("pytest").main(arguments))
        sys.stdout.flush()
    finally:
        os._exit(code)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
