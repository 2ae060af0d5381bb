"""On Windows the screen, the lessons and the checker work; other commands say what to install.

There is no Windows here. `windows/sitecustomize.py` takes from consensus_lab the modules, functions and file names that
Windows lacks, in these processes and in those that they start.
"""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.compatibility.short_set import run_short_set
from tests.zookeeper.serve.serving import serving

pytestmark = pytest.mark.long

WITHOUT_UNIX = {"PYTHONPATH": str(Path(__file__).with_name("windows"))}


def run(*words: str, folder: Path) -> subprocess.CompletedProcess[str]:
    """Run a command with its output in an encoding that is usual on Windows."""
    surroundings = os.environ | WITHOUT_UNIX | {"PYTHONIOENCODING": "cp1252"}
    command = [sys.executable, "-m", "consensus_lab", *words]
    return subprocess.run(
        command, cwd=folder, env=surroundings, capture_output=True, encoding="cp1252", timeout=120, check=False
    )


def test_the_screen_the_lessons_and_the_checker_work():
    run_short_set(sys.executable, WITHOUT_UNIX)


@pytest.mark.parametrize("command", ["zk serve", "run multi-paxos/normal --on tcp"])
def test_a_command_that_needs_unix_says_what_to_install(tmp_path: Path, command: str):
    refused = run(*command.split(), folder=tmp_path)
    assert refused.returncode == 1
    assert refused.stderr.endswith("On Windows install WSL ('wsl --install') and run it there\n")
    assert refused.stderr.count("\n") == 1


def test_the_shell_talks_to_a_server(tmp_path: Path):
    with serving(tmp_path / "server") as server:
        shown = run("zk", "shell", f"127.0.0.1:{server.port}", "-c", "ls /", folder=tmp_path)
    assert (shown.returncode, shown.stdout, shown.stderr) == (0, "[zookeeper]\n", "")


def test_results_are_printed_in_the_encoding_of_the_output(tmp_path: Path):
    shown = run("run", "two-phase-commit/commits", folder=tmp_path)
    assert (shown.returncode, shown.stderr) == (0, "")
    assert "+ AC1" in shown.stdout
