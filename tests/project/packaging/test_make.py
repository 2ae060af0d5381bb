"""make on a machine where something is missing says what, and on one that is ready installs nothing again."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.conftest import REPO, needs

pytestmark = pytest.mark.long

# A make that runs these tests hands its own ARGS and PYTHON down through these.
OF_AN_OUTER_MAKE = ("MAKEFLAGS", "MAKELEVEL", "MAKEOVERRIDES", "MFLAGS", "ARGS", "PYTHON", "TIMES", "VENV")


def make(*arguments: str, **variables: str) -> subprocess.CompletedProcess[str]:
    environment = {name: value for name, value in os.environ.items() if name not in OF_AN_OUTER_MAKE} | variables
    command = [needs("make"), *arguments]
    return subprocess.run(command, cwd=REPO, env=environment, capture_output=True, text=True, check=False)


def python_without(tmp_path: Path, refused: str, name: str = "python3") -> Path:
    """A Python that fails whatever mentions `refused`, as an interpreter without that part does."""
    python = tmp_path / "bin" / name
    python.parent.mkdir(exist_ok=True)
    python.write_text(f'#!/bin/sh\ncase "$*" in *{refused}*) exit 1;; esac\nexec "{sys.executable}" "$@"\n', "utf-8")
    python.chmod(0o755)
    return python


def make_with_only(tmp_path: Path, goal: str) -> subprocess.CompletedProcess[str]:
    """Run make on a machine whose only programs are those in `tmp_path / "bin"`."""
    return make(goal, "ELSEWHERE=", f"VENV={tmp_path / 'venv'}", PATH=str(tmp_path / "bin"))


@pytest.mark.parametrize("goal", ["lab", "serve", "test", "check", "site"])
def test_without_venv_the_message_names_apt_only_where_there_is_one(tmp_path: Path, goal: str):
    python_without(tmp_path, "ensurepip")
    made = make_with_only(tmp_path, goal)
    assert made.returncode != 0
    assert "cannot make a virtual environment. Install Python from" in made.stderr
    (tmp_path / "bin" / "apt-get").touch(0o755)
    assert "Install the missing part: apt install python3-venv" in make_with_only(tmp_path, goal).stderr
    assert not (tmp_path / "venv").exists()


def test_an_old_python_is_refused_with_a_message(tmp_path: Path):
    python_without(tmp_path, "version_info")
    made = make_with_only(tmp_path, "test")
    assert made.returncode != 0
    assert "No Python 3.14 or newer was found. Install Python from" in made.stderr


def test_a_newer_python_is_found_and_replaces_an_environment_whose_python_is_gone(tmp_path: Path):
    python_without(tmp_path, "version_info")
    python_without(tmp_path, "ensurepip", "python3.15")
    (tmp_path / "bin" / "python3.14").symlink_to(os.path.realpath(sys.executable))
    python = tmp_path / "venv" / "bin" / "python"
    python.parent.mkdir(parents=True)
    python.symlink_to(tmp_path / "uninstalled")
    (tmp_path / "venv" / "pyvenv.cfg").touch()
    assert make_with_only(tmp_path, "new-venv").returncode == 0
    assert python.samefile(sys.executable)


def test_a_python_that_was_named_is_not_replaced_by_another(tmp_path: Path):
    made = make("lab", "PYTHON=no-such-python", f"VENV={tmp_path / 'venv'}")
    assert made.returncode != 0
    assert "'no-such-python' is missing, or older than Python 3.14" in made.stderr


@pytest.fixture
def installed(tmp_path: Path) -> str:
    """VENV=... naming an environment in which everything was installed a moment ago."""
    python_without(tmp_path, "nothing", "python")
    for name in (".installed", ".installed-site", ".installed-test"):
        (tmp_path / name).touch()
    return f"VENV={tmp_path}"


@pytest.mark.parametrize("goal", ["lab", "serve", "test"])
def test_a_warm_make_installs_nothing(installed: str, goal: str):
    assert "pip install" not in make("--dry-run", goal, installed).stdout


@pytest.mark.parametrize("goal", ["lab", "serve", "test"])
def test_a_changed_constraint_installs_again(installed: str, goal: str):
    assert "pip install" in make("--dry-run", "--assume-new=constraints.txt", goal, installed).stdout


def test_each_interpreter_has_its_own_environment():
    assert ".venv-python3.15/bin/python -m pytest" in make("--dry-run", "test", "PYTHON=python3.15").stdout
    assert ".venv/bin/python -m pytest" in make("--dry-run", "test", "PYTHON=/usr/bin/python3").stdout


def test_one_command_runs_all_fixed_cases_of_a_folder(installed: str):
    assert "--all-cases tests/board" in make("--dry-run", "soak-fixed", "FOLDER=tests/board", installed).stdout


def test_make_alone_lists_the_commands():
    listed = make().stdout
    assert all(
        f"make {goal}" in listed for goal in ("lab", "serve", "test", "test-all", "soak", "check", "site", "bench")
    )
