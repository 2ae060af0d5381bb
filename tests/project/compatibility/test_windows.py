"""On Windows the screen, the lessons, the checker and real servers work.

There is no Windows here. `windows/sitecustomize.py` takes from consensus_lab the modules, functions and file names that
Windows lacks, in these processes and in those that they start.
"""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.project.compatibility.short_set import run_short_set, run_tests
from tests.zookeeper.serve.serving import serving

pytestmark = pytest.mark.long

WITHOUT_UNIX = {"PYTHONPATH": str(Path(__file__).with_name("windows"))}
ONE_OF_EACH_USE = "takes_over or on_tcp or (behind and down)"


def run(*words: str, folder: Path) -> subprocess.CompletedProcess[str]:
    """Run a command with its output in an encoding that is usual on Windows."""
    surroundings = os.environ | WITHOUT_UNIX | {"PYTHONIOENCODING": "cp1252"}
    command = [sys.executable, "-m", "consensus_lab", *words]
    return subprocess.run(
        command, cwd=folder, env=surroundings, capture_output=True, encoding="cp1252", timeout=120, check=False
    )


def test_the_commands_and_the_checker_work():
    """test_student_machines.py tries the screen and the other commands there, and grades lessons."""
    run_short_set(sys.executable, WITHOUT_UNIX)


@pytest.mark.soak(in_ci=["one of each use"], covering="a server's folder, a story on TCP, and the end of an ensemble")
@pytest.mark.parametrize("tests", [ONE_OF_EACH_USE, f"not ({ONE_OF_EACH_USE})"], ids=["one of each use", "the others"])
def test_real_servers_work(tests: str):
    run_tests(sys.executable, WITHOUT_UNIX, "tests/project/compatibility/live/servers.py", "-k", tests)


def test_the_shell_talks_to_a_server(tmp_path: Path):
    with serving(tmp_path / "server") as server:
        shown = run("zk", "shell", f"127.0.0.1:{server.port}", "-c", "ls /", folder=tmp_path)
    assert (shown.returncode, shown.stdout, shown.stderr) == (0, "[zookeeper]\n", "")


def test_results_are_printed_in_the_encoding_of_the_output(tmp_path: Path):
    shown = run("run", "two-phase-commit/commits", folder=tmp_path)
    assert (shown.returncode, shown.stderr) == (0, "")
    assert "+ AC1" in shown.stdout
