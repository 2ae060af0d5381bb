"""A pytest that belongs to another Python says which command grades the lesson, and prints no traceback."""

import subprocess
import sys
import venv
from pathlib import Path

import pytest
from click.testing import CliRunner
from packaging.requirements import Requirement

from consensus_lab.cli import main
from consensus_lab.cli.new import TEMPLATES
from consensus_lab.grading.lessons import find_lesson
from tests.conftest import REPO
from tests.project.packaging.test_wheel import link, required
from tests.shipped_lessons import copy_lesson

pytestmark = pytest.mark.long


def foreign_pytest(folder: Path) -> Path:
    """Make an environment that has only pytest, and return its command."""
    venv.create(folder, symlinks=True)
    (site_packages,) = folder.glob("lib/python3.*/site-packages")
    for distribution in required(Requirement("pytest"), path=sys.path):
        link(distribution, site_packages)
    command = folder / "bin" / "pytest"
    command.write_text('#!/bin/sh\nexec "${0%/*}/python" -P -m pytest "$@"\n', "utf-8")
    command.chmod(0o755)
    return command


@pytest.fixture(scope="module")
def foreign(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return foreign_pytest(tmp_path_factory.mktemp("foreign"))


@pytest.fixture
def home(tmp_path: Path) -> Path:
    copy_lesson(find_lesson("paxos"), tmp_path / "course/03_paxos")
    return tmp_path


def advice(foreign: Path, home: Path, folder: str, *arguments: str, **variables: str) -> list[str]:
    """The sentence and the command."""
    variables |= {"HOME": str(home), "PATH": str(home / "bin"), "PYTHONUTF8": "1"}
    command = [foreign, *arguments]
    done = subprocess.run(command, cwd=home / folder, env=variables, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == pytest.ExitCode.USAGE_ERROR, done.stdout + done.stderr
    assert "Error" not in done.stdout
    assert "teacher" not in done.stdout
    sentence, suggestion = done.stderr.strip().splitlines()
    return [sentence, suggestion.strip()]


@pytest.mark.parametrize(
    ("folder", "arguments", "repeated"),
    [
        ("course", ["03_paxos"], "pytest 03_paxos"),
        ("course", [], "pytest"),
        ("course/03_paxos", ["test_exercise.py", "-k", "not Voting"], "pytest test_exercise.py -k 'not Voting'"),
    ],
)
def test_it_repeats_the_users_arguments(foreign: Path, home: Path, folder: str, arguments: list[str], repeated: str):
    sentence, command = advice(foreign, home, folder, *arguments)
    assert "No module named 'consensus_lab'" in sentence
    assert command == f"consensus-lab {repeated}"


@pytest.mark.parametrize(
    ("installed", "typed"),
    [
        ("bin", "consensus-lab"),
        ("course/.venv/bin", "../.venv/bin/consensus-lab"),
        ("consensus-env/bin", "~/consensus-env/bin/consensus-lab"),
        (".local/bin", "~/.local/bin/consensus-lab"),
    ],
    ids=["on the PATH", "make", "pip", "uv"],
)
def test_it_finds_our_command_without_an_activation(foreign: Path, home: Path, installed: str, typed: str):
    (home / installed).mkdir(parents=True)
    (home / installed / "consensus-lab").touch(0o755)
    _, command = advice(foreign, home, "course/03_paxos")
    assert command == f"{typed} pytest"


def test_in_the_repository_it_finds_our_code_but_not_its_libraries(foreign: Path):
    sentence, command = advice(foreign, REPO, ".", "lessons", "-p", "no:cacheprovider")
    assert "No module named 'hypothesis'" in sentence
    assert command.endswith("consensus-lab pytest lessons -p no:cacheprovider")


def test_a_new_protocol_gives_the_same_advice(foreign: Path, home: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(home)
    assert CliRunner().invoke(main, ["new", "protocol", "mine"]).exit_code == 0
    _, command = advice(foreign, home, ".", "mine", "-x")
    assert command == "consensus-lab pytest mine -x"


def test_it_speaks_chinese(foreign: Path, home: Path):
    sentence, _ = advice(foreign, home, "course/03_paxos", LANG="zh_CN.UTF-8")
    assert "请改为运行" in sentence


def test_all_lessons_and_templates_have_the_same_conftest():
    files = [*REPO.glob("lessons/*/conftest.py"), TEMPLATES / "lesson" / "conftest.py.txt"]
    assert len({file.read_bytes() for file in files}) == 1
