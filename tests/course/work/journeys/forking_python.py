"""Runs commands in copies of a Python that has already imported the package, which takes longer than most of them do.

This file is also that Python's script. It reads one request for each command, forks, and answers with the exit code
when the copy has ended. It runs no command itself, so each copy begins in the same state.
"""

import gc
import json
import os
import runpy
import signal
import subprocess
import sys
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory

IMPORTED_AHEAD = (
    *(f"consensus_lab.cli.{command}" for command in ("grade", "learn", "learn_pack", "sweep")),
    "pytest",
)


class ForkingPython:
    """`variables` must lead to the installation that all of its commands use."""

    def __init__(self, variables: dict[str, str]) -> None:
        command = [sys.executable, "-P", __file__]
        streams = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "encoding": "utf-8"}
        self._process = subprocess.Popen(command, env=variables, start_new_session=True, **streams)
        self._is_busy = False

    def run(self, arguments: tuple[str, ...], cwd: Path, variables: dict[str, str]) -> tuple[str, str]:
        """Do what `python -P ARGUMENTS` does, and return its standard output and its errors."""
        with TemporaryDirectory() as folder:
            outputs = [Path(folder, "stdout"), Path(folder, "stderr")]
            request = [arguments, str(cwd), variables, [str(file) for file in outputs]]
            self._is_busy = True
            print(json.dumps(request), file=self._process.stdin, flush=True)
            status = int(self._process.stdout.readline())
            self._is_busy = False
            assert status >= 0, f"{arguments} was ended by {signal.Signals(-status).name}"
            stdout, stderr = (file.read_text("utf-8") for file in outputs)
        return stdout, stderr

    def end(self) -> None:
        if self._is_busy:  # The command hangs, and its test has timed out.
            os.killpg(self._process.pid, signal.SIGKILL)
        self._process.communicate()


def serve() -> None:
    for module in IMPORTED_AHEAD:
        import_module(module)
    gc.freeze()
    for line in sys.stdin:
        pid = os.fork()
        if pid == 0:
            run_command(*json.loads(line))
            return  # The copy ends as any Python does.
        _, status = os.waitpid(pid, 0)
        print(os.waitstatus_to_exitcode(status), flush=True)


def run_command(arguments: list[str], cwd: str, variables: dict[str, str], outputs: list[str]) -> None:
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    for descriptor, file in enumerate(outputs, 1):
        os.dup2(os.open(file, os.O_WRONLY | os.O_CREAT), descriptor)
    os.chdir(cwd)
    os.environ.clear()
    os.environ.update(variables)
    if arguments[0] == "-m":
        sys.argv = arguments[1:]
        runpy.run_module(arguments[1], run_name="__main__", alter_sys=True)
    else:
        sys.argv = arguments
        runpy.run_path(arguments[0], run_name="__main__")


if __name__ == "__main__":
    serve()
