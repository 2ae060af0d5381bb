"""Runs a few made-up tests in a new process, to try out the plugins of our own suite."""

import subprocess
import sys
from pathlib import Path

from tests.conftest import REPO

SETTINGS = f"""
[pytest]
markers =
    long
    soak
    soak_only
pythonpath = "{REPO.as_posix()}"
"""


def run_suite(folder: Path, plugin: str, files: dict[str, str], *options: str) -> str:
    """Write these files into the folder, and return what pytest prints there."""
    for name, text in {"pytest.ini": SETTINGS, **files}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, "utf-8")
    command = [sys.executable, "-m", "pytest", "--disable-plugin-autoload", "-p", plugin, "-rA", *options]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


def ended(output: str, how: str) -> list[str]:
    """The tests that the summary lists as PASSED, FAILED or ERROR."""
    return [line.split()[1].partition("::")[2] for line in output.splitlines() if line.startswith(f"{how} ")]
