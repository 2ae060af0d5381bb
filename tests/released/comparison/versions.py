"""A version of consensus_lab in processes of its own: a release from git history, or today's code."""

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

from tests.released.history import COMMITS, REPO, source_of

WORKER = Path(__file__).parent / "in_release" / "worker.py"
TODAY = "today"


class CallFailed(Exception):
    """A script has raised an error inside a version. The message is its traceback."""


@dataclass(frozen=True, eq=False)
class Version:
    """`root` holds its package, its lessons and its site. One warm process, `worker`, answers all calls."""

    name: str
    root: Path
    environment: dict[str, str]
    worker: subprocess.Popen[str]

    def call(self, folder: Path, function: str, *arguments: object) -> Any:
        """Run a function of the scripts in `in_release`, such as "lectures.of_file", in this folder."""
        print(json.dumps([str(folder), function, arguments]), file=self.worker.stdin, flush=True)
        try:
            line = self.worker.stdout.readline()
        except BaseException:
            self.worker.kill()  # or the next call would get the answer to this one
            raise
        answer = json.loads(line) if line else {"error": "its process has ended"}
        if "error" in answer:
            raise CallFailed(f"{function} in {self.name}: {answer['error']}")
        return answer["result"]

    def quick_command(self, folder: Path, *words: str) -> tuple[int, str]:
        """The exit code and the output of a command that leaves nothing behind in the warm process."""
        exit_code, printed = self.call(folder, "product.command", *words)
        return exit_code, printed

    def forget_settings(self) -> None:
        """They list the files that were graded, so one case's commands would find the work of another."""
        Path(self.environment["XDG_CONFIG_HOME"], "consensus-lab", "screen.json").unlink(missing_ok=True)

    def command_line(self, *words: str) -> list[str]:
        """Start it with `environment`. With -P, Python ignores a package in the current folder."""
        return [sys.executable, "-P", "-m", "consensus_lab", *words]

    def command(self, folder: Path, *words: str) -> subprocess.CompletedProcess[str]:
        """Run a command in a new process, as a user does."""
        return subprocess.run(
            self.command_line(*words),
            cwd=folder,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            encoding="utf-8",
            check=False,
        )


@contextmanager
def started(name: str, root: Path, home: Path) -> Iterator[Version]:
    """The version whose files are in `root`. It keeps its settings in `home`."""
    environment = os.environ | {"PYTHONPATH": str(root), "PYTHONUTF8": "1", "CONSENSUS_LAB_COURSE_FIRST": "1"}
    environment |= dict.fromkeys(("XDG_CONFIG_HOME", "XDG_STATE_HOME", "XDG_DATA_HOME"), str(home))
    environment["CONSENSUS_LAB_LANG"] = "en"
    if name != TODAY:
        environment["XDG_CACHE_HOME"] = str(home)  # Nobody could use the site's cache of a temporary checkout again.
    environment.pop("PYTHONDONTWRITEBYTECODE", None)  # each new process would compile the whole release again
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "encoding": "utf-8"}
    with subprocess.Popen([sys.executable, WORKER], cwd=home, env=environment, **pipes) as worker:
        yield Version(name, root, environment, worker)


Versions = Callable[[str], Version]
"""Gives a release by its number, or today's code. Raises LookupError if git history lacks the release."""


@contextmanager
def started_on_demand(homes: Path) -> Iterator[Versions]:
    """Each version is checked out and started when it is first needed."""
    with ExitStack() as stack:

        @cache
        def version(name: str) -> Version:
            root = REPO if name == TODAY else Path(source_of(COMMITS[name]).name)
            (homes / name).mkdir()
            return stack.enter_context(started(name, root, homes / name))

        yield version
