"""Starts pytest by forking a "warm" process that has already imported everything. This speeds up repeated grading.

A new interpreter needs about a second to import pytest and the library, which is often longer than the tests take. The
warm process does that once, and also collects the lesson's tests (see `ready_session`). It runs no test itself, so each
fork begins in the same state, and whatever a graded file does ends with its fork. It never imports a file of a student
or of a teacher's own lesson, so each run reads those files anew.

For each run, the warm process reads a line of JSON from its standard input: [pytest's arguments, the file for the
output, the working folder]. It answers with the process id of the fork, as in `<forked 14298>`, and later with its exit
code, as in `<ended 0>`. A process that was started early may first get {"tests": their file, "folder": an empty one}.

Windows has no fork, and on macOS it is not safe. There a spare process does the imports in the background, and serves a
single run itself. Then the next spare is started.
"""

import gc
import json
import os
import re
import select
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import traceback
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from importlib import import_module, invalidate_caches
from pathlib import Path
from queue import SimpleQueue
from typing import IO, NoReturn

from consensus_lab.grading.runner.child_process import PLUGIN, Running, Start, started
from consensus_lab.grading.runner.imports import finish_imports, import_ahead, import_for, stop_caching_bytecode
from consensus_lab.grading.runner.launcher import (
    ONCE,
    EarlyProcess,
    end_warm_process,
    send_line,
    start_warm_process,
    surroundings,
)
from consensus_lab.language.catalogue import choose
from consensus_lab.plugins.descriptor import built_in

KILLED = -9  # the return code of a process that SIGKILL has ended
ANSWER = re.compile(rb"<(?P<kind>forked|ended) (?P<number>-?\d{1,9})>")
"""Matches a whole answer of the warm process. The same pipe gets whatever Python prints at its start, and an answer may
be cut short when the process is ended. Neither must be taken for a process id, because that gets a signal."""
READY_SESSION = "consensus_lab.grading.runner.ready_session"
"""This module is imported by name, because it imports pytest, which the grader's own process does not need."""
LATE_IMPORTS = (
    "consensus_lab.grading.failing_case",
    "consensus_lab.grading.pictures.cases",
    "consensus_lab.grading.pictures.counterexamples",
    "consensus_lab.grading.pictures.runs",
    "consensus_lab.grading.promises.first_difference",
    "cloudpickle",
    "pdb",
    "_ast_unparse",
    "_pytest._argcomplete",
    "encodings.unicode_escape",
)
"""Modules that would otherwise be imported in the middle of a grading, most of them to explain a failure."""


def can_fork() -> bool:
    return sys.platform == "linux" and hasattr(os, "fork")


@contextmanager
def warm_start(tests: Path, count: int) -> Iterator[Start]:
    """Provide a function that starts pytest quickly for this file of tests. `count` threads may use it at once.

    Each thread borrows a "warm" process, which has already imported pytest and the library.
    """
    processes = [WarmProcess(tests) for _ in range(count)]
    idle: SimpleQueue[WarmProcess] = SimpleQueue()
    for process in processes:
        idle.put(process)

    @contextmanager
    def start(command: list[str], output: Path) -> Iterator[Running]:
        process = idle.get()
        try:
            # If the warm process has died, pytest is started in the ordinary way.
            run = process.running(command, output) if process.is_ready() else started(command, output)
            with run as running:
                yield running
        finally:
            idle.put(process)

    try:
        yield start
    finally:
        for process in processes:
            process.end()


def early_start(early: EarlyProcess) -> Start:
    """Return a function that starts pytest in this process the first time, and after that in the ordinary way."""

    @contextmanager
    def start(command: list[str], output: Path) -> Iterator[Running]:
        # The environment has changed if an option of the command has chosen another language.
        is_usable = early.process.poll() is None and early.environment == surroundings()
        try:
            if is_usable:
                _send_request(early.process, command, output)
                yield early.process
            else:
                with started(command, output) as process:
                    yield process
        finally:
            end_warm_process(early.process)

    return start


def _start_warm_process(tests: Path, folder: Path) -> subprocess.Popen[bytes]:
    """Start a warm process for this file of tests. It may use the empty `folder`."""
    options = [] if can_fork() else [ONCE]
    return start_warm_process(str(tests), str(folder), *options)


def _send_request(process: subprocess.Popen[bytes], command: list[str], output: Path) -> None:
    """Send the arguments of ``python -m pytest ...`` to a warm process."""
    pytest_arguments = command[command.index("pytest") + 1 :]
    try:
        folder = os.getcwd()
    except OSError:  # The working folder has been deleted.
        folder = os.curdir
    send_line(process, [pytest_arguments, str(output), folder])


class WarmProcess:
    """The grader's handle on a process that has already imported pytest. It ends when the grader closes its input.

    On Linux that process forks for each run of pytest. Elsewhere it does one run itself, and is then replaced.
    """

    def __init__(self, tests: Path) -> None:
        self._tests = tests
        self._is_ended = False
        self._replacing = threading.Lock()  # Another thread may call `end` during a run.
        self._begin()

    def _begin(self) -> None:
        self._folder = Path(tempfile.mkdtemp(prefix="consensus-lab-"))  # for the process's copy of the tests
        self._process = _start_warm_process(self._tests, self._folder)

    def is_ready(self) -> bool:
        return self._process.poll() is None

    @contextmanager
    def running(self, command: list[str], output: Path) -> Iterator[Running]:
        """Let the warm process run this command, and yield the process in which it runs."""
        _send_request(self._process, command, output)
        if can_fork():
            assert self._process.stdout is not None
            fork = Fork(self._process.stdout)
            try:
                yield fork
            finally:
                fork.end()
        else:
            try:
                yield self._process
            finally:
                # Without fork, the process is used up after one run, so the next one is started.
                with self._replacing:
                    if not self._is_ended:
                        self._end_process()
                        self._begin()

    def end(self) -> None:
        with self._replacing:
            self._is_ended = True
            self._end_process()

    def _end_process(self) -> None:
        end_warm_process(self._process)
        shutil.rmtree(self._folder, ignore_errors=True)


class Fork:
    """The grader's handle on a fork of the warm process, with the same interface as a `subprocess.Popen`.

    If the warm process dies, the fork counts as killed, so its test is run once more.
    """

    def __init__(self, answers: IO[bytes]) -> None:
        self._answers = answers
        self._pid: int | None = None
        self.returncode: int | None = None
        while self._pid is None and self.returncode is None:
            self._read_answer(timeout=None)

    def _read_answer(self, timeout: float | None) -> None:
        """Read up to the end of the next answer, and no further, because what follows belongs to the next fork."""
        received = b""
        while (answer := ANSWER.search(received)) is None:
            readable, _, _ = select.select([self._answers], [], [], timeout)
            if not readable:  # An answer is written all at once, so no part of one is lost here.
                raise subprocess.TimeoutExpired("pytest", timeout or 0)
            byte = self._answers.read(1)
            if not byte:  # The warm process has died.
                self.returncode = KILLED
                return
            received = b"" if byte == b"\n" else received + byte
        if answer["kind"] == b"forked":
            self._pid = int(answer["number"])
        else:
            self.returncode = int(answer["number"])

    def wait(self, timeout: float | None = None) -> int:
        """Wait until the warm process reports the exit code of the fork."""
        while self.returncode is None:
            self._read_answer(timeout)
        return self.returncode

    def end(self) -> None:
        """Kill the fork and all the processes that it started."""
        # For `killpg`, 0 means our own group, and on Linux 1 means every process of the user.
        if self._pid is not None and self._pid > 1 and self._pid != os.getpgrp():
            with suppress(ProcessLookupError):
                os.killpg(self._pid, signal.SIGKILL)
        self.wait()


# -- in the warm process ---------------------------------------------------------------------------------------------


def import_pytest() -> None:
    """Import pytest with its own plugins and ours."""
    with suppress(Exception):  # this only saves time, so it may fail if pytest renames its private modules
        import_module(READY_SESSION)
        import_module(f"{PLUGIN}.logged_run")
        for name in import_module("_pytest.config").default_plugins:
            import_module(f"_pytest.{name}")


def warm_up(tests: Path) -> None:
    """Import pytest, what these tests need, and what the report on a failure needs."""
    import_pytest()
    for module in LATE_IMPORTS:
        with suppress(Exception):  # Some of them exist only in some versions of Python, or not in a browser.
            import_module(module)
    import_for(tests)
    for subject in built_in().values():
        if f"{subject.package}.teaching.exercises" in sys.modules:
            with suppress(ImportError):  # The picture of a failing run shows the rows of the subject's board.
                import_module(f"{subject.package}.teaching.board")
    finish_imports()
    stop_caching_bytecode()


def main(arguments: list[str]) -> None:
    """Get ready for the tests. Then fork for each request, or with the option `ONCE`, serve one in this process.

    The other arguments are the file of tests and an empty folder. A process that is started early has neither.
    """
    paths = [Path(argument) for argument in arguments if argument != ONCE]
    gc.disable()  # Imports create many objects, but hardly any garbage.
    choose()  # the language
    if paths:
        tests, own_folder = paths
        warm_up(tests)
        _collect_ahead(tests, own_folder)
    else:
        import_pytest()
    _serve_requests(once=ONCE in arguments)
    if paths:
        shutil.rmtree(own_folder, ignore_errors=True)  # The input has ended, so the grader may have been killed.


def _collect_ahead(tests: Path, own_folder: Path) -> None:
    with suppress(Exception):  # If pytest is broken, the run will say so.
        import_module(READY_SESSION).get_ready(tests, own_folder)


def _serve_requests(*, once: bool) -> None:
    """Run pytest for each line of the standard input."""
    for request in map(json.loads, sys.stdin):
        if isinstance(request, dict):
            # Somebody is already waiting for this process, so it imports only what a passing answer needs.
            tests = Path(request["tests"])
            import_ahead(tests)
            _collect_ahead(tests, Path(request["folder"]))
            continue
        gc.freeze()  # Later garbage collections need not visit all that was imported.
        gc.enable()
        arguments, output, folder = request
        if once:
            run_pytest(arguments, output, folder)  # It does not return.
        pid = os.fork()
        if pid == 0:
            os.setsid()
            _answer("forked", os.getpid())  # Only after `setsid` is there a process group with this id to kill.
            run_pytest(arguments, output, folder)
        _, status = os.waitpid(pid, 0)
        _answer("ended", os.waitstatus_to_exitcode(status))


def _answer(kind: str, number: int) -> None:
    sys.stdout.flush()  # Otherwise a fork would inherit earlier output, and add it to that of the tests.
    os.write(sys.stdout.fileno(), f"<{kind} {number}>\n".encode())


def run_pytest(arguments: list[str], output: str, folder: str) -> NoReturn:
    """Run pytest in this process as if `child_process.started` had started it, and then exit."""
    exit_code = 1
    try:
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)  # The standard input is empty.
        os.dup2(os.open(output, os.O_WRONLY | os.O_CREAT | os.O_TRUNC), 1)  # The standard output goes to the file,
        os.dup2(1, 2)  # and so do errors.
        os.chdir(folder)
        invalidate_caches()  # Files may have been created since the warm process did its imports.
        exit_code = import_module(READY_SESSION).run_pytest(arguments)
        sys.stdout.flush()
    except Exception:
        traceback.print_exc()  # The grader reports the last line of the output.
    finally:
        os._exit(exit_code)  # A fork must never return into the loop of the warm process.


if __name__ == "__main__":
    main(sys.argv[1:])
