"""`consensus-lab pytest` and `consensus-lab python` behave like the programs that they start."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from consensus_lab.installation import python_command

SHOWS_ITS_START = "import json, sys; print(json.dumps([sys.prefix, *sys.argv[1:]])); sys.exit(7)"
TESTS = """
import importlib.util
import os


def test_the_working_folder_is_not_searched():
    assert importlib.util.find_spec("in_the_working_folder") is None


def test_the_language_is_passed_on():
    assert os.environ["CONSENSUS_LAB_LANG"] == "zh"


def test_that_fails():
    assert False
"""


def run(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    command = python_command("-m", "consensus_lab", *arguments)
    return subprocess.run(command, cwd=folder, capture_output=True, encoding="utf-8", check=False)


def test_python_gets_every_argument_and_gives_the_exit_code(tmp_path: Path):
    arguments = ["--", "--help", "--lang", "two words", "*.py", "$HOME", ""]
    (tmp_path / "mine.py").write_text(SHOWS_ITS_START, "utf-8")
    done = run(tmp_path, "python", "mine.py", *arguments)
    assert (done.returncode, json.loads(done.stdout)) == (7, [sys.prefix, *arguments])


@pytest.mark.long
def test_pytest_runs_as_its_own_command_does(tmp_path: Path):
    (tmp_path / "in_the_working_folder.py").touch()
    (tmp_path / "tests").mkdir()
    (tmp_path / "tests" / "test_mine.py").write_text(TESTS, "utf-8")
    done = run(tmp_path, "--lang", "zh", "pytest", "-q", "--", "tests")
    assert (done.returncode, done.stderr) == (pytest.ExitCode.TESTS_FAILED, "")
    assert "1 failed, 2 passed" in done.stdout


def test_the_short_option_shows_the_help_of_the_program_itself(tmp_path: Path):
    assert "PYTHONPATH" in run(tmp_path, "python", "-h").stdout
