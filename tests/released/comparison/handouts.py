"""The commands that a release's handouts tell students to type. Each student's folder has a copy of its handout."""

import re
import shlex
import subprocess
import sys
from pathlib import Path

from tests.released.comparison.release import Release, restored
from tests.released.comparison.runs import Json, Meanings
from tests.released.comparison.solutions import work_of_a_student
from tests.released.comparison.versions import Version
from tests.released.history import COMMITS, files_of

HANDOUT = re.compile(r"lessons/(\w+)/README\.md")
COMMAND = re.compile(r"(?:^|`)((?:consensus-lab|python -m|pytest) [^`#\n]+)", re.MULTILINE)
"""Matches a command in a block of code, without its comment, or a command between backticks."""
SMALL_SEARCH = {"check": ["--states", "200"], "fuzz": ["--seeds", "2", "--workers", "1"]}


def lesson_names(release: str) -> list[str]:
    found = map(HANDOUT.fullmatch, files_of(COMMITS[release]))
    return [each[1] for each in found if each]


def compare_handout(old: Release, today: Version, lesson: str, folder: Path) -> Meanings:
    """A student has solved a lesson with the release, and types each command of its handout."""
    kept = old.answer(_handout_then, lesson, folder)
    lines = list(kept["exit codes"])
    return kept["exit codes"], _exit_codes(today, lines, restored(kept["files"], folder / "now") / lesson)


def _handout_then(old: Version, lesson: str, folder: Path) -> Json:
    files = work_of_a_student(old, f"{lesson}/solution", folder)
    then = folder / lesson
    handouts = "\n".join(file.read_text("utf-8") for file in sorted(then.glob("README*.md")))
    lines = list(dict.fromkeys(line.strip() for line in COMMAND.findall(handouts)))
    assert lines
    return {"files": files, "exit codes": _exit_codes(old, lines, then)}


def _exit_codes(version: Version, lines: list[str], folder: Path) -> Json:
    return {line: _exit_code(version, shlex.split(line), folder) for line in lines}


def _exit_code(version: Version, words: list[str], folder: Path) -> int:
    """Run a command, in a form that ends soon and needs neither a terminal nor a server."""
    match words:
        case ["python", "-m", module, *arguments]:
            # Without its last argument, the addresses of the servers, the program starts and then explains its usage.
            return _run_module(version, folder, module, *arguments[:-1])
        case ["pytest", *arguments]:
            return _run_module(version, folder, "pytest", *arguments)
        case [_, "play" | "run", target] if ".py" not in target:
            return version.quick_command(folder, "run", target, "--quiet")[0]
        case [_, "play", target]:
            return version.command(folder, "run", target, "--quiet").returncode
        case [_, "check" | "fuzz" as search, *arguments]:
            return version.command(folder, search, *arguments, *SMALL_SEARCH[search]).returncode
        case [_, "learn", "hint" | "solution", *_]:
            return version.command(folder, *words[1:]).returncode
        case _:
            # The others are sessions, servers and gradings, which other kinds compare. Here they are only parsed.
            return version.quick_command(folder, *words[1:], "--help")[0]


def _run_module(version: Version, folder: Path, module: str, *arguments: str) -> int:
    line = [sys.executable, "-P", "-m", module, *arguments]
    streams = {"stdin": subprocess.DEVNULL, "capture_output": True}
    return subprocess.run(line, cwd=folder, env=version.environment, check=False, **streams).returncode
