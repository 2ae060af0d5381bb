"""A student's queue.py or random.py stops no server and no grader, and a user's own modules can still be imported."""

import os
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.runner.launcher import surroundings
from consensus_lab.grading.workbook import start
from consensus_lab.installation import python_command
from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble
from tests.conftest import REPO
from tests.patience import PATIENCE

PACKAGE = REPO / "consensus_lab"
SCRIPTS = Path(sysconfig.get_path("scripts"))
LIKELY_NAMES = ("queue", "random", "socket", "select", "signal", "token", "string", "copy", "code", "uuid", "kazoo")


def plant_namesakes(folder: Path) -> None:
    """Each file ends the process that imports it."""
    for name in LIKELY_NAMES:
        (folder / f"{name}.py").write_text("import os\nprint('imported', __file__, flush=True)\nos._exit(9)\n", "utf-8")


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    plant_namesakes(tmp_path)
    monkeypatch.chdir(tmp_path)
    return tmp_path


def output_of(*command: str | Path, **options) -> str:
    done = subprocess.run(command, capture_output=True, encoding="utf-8", timeout=4 * PATIENCE, check=False, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_one_function_builds_the_command_of_every_child():
    naming = [file for file in PACKAGE.rglob("*.py") if b"sys.executable" in file.read_bytes()]
    # On Windows, a finished command's first word is replaced with the real interpreter.
    # `consensus-lab python` starts no child of ours: it behaves like the plain interpreter.
    allowed = ["cli/python.py", "installation.py", "net/platforms/windows.py"]
    assert sorted(naming) == [PACKAGE / name for name in allowed]


@pytest.mark.parametrize("is_offered", [False, True])
def test_the_working_folder_comes_last_or_not_at_all(folder: Path, is_offered: bool):
    (folder / "my_helpers.py").touch()
    code = "import queue, random, importlib.util; print(bool(importlib.util.find_spec('my_helpers')))"
    assert output_of(*python_command("-c", code, with_working_folder=is_offered)).strip() == str(is_offered)


def test_a_child_runs_its_parents_copy_of_the_package_and_no_file_beside_that(folder: Path, monkeypatch):
    """This is the situation in a clone, where `make lab` saves the student's work beside the package."""
    copy = folder / "consensus_lab"
    copy.mkdir()
    (copy / "__init__.py").write_text("import queue, random", "utf-8")
    (copy / "__main__.py").write_text("import sys; print('the copy got', sys.argv[1:])", "utf-8")
    monkeypatch.setattr("consensus_lab.installation.CHILD_MAIN", shutil.copy(PACKAGE / "child_main.py", copy))
    monkeypatch.setattr("consensus_lab.__file__", str(copy / "__init__.py"))
    command = python_command("-m", "consensus_lab", "a b")
    assert output_of(*command, env=surroundings()).strip() == "the copy got ['a b']"


@pytest.mark.long
def test_a_real_server_starts(folder: Path):
    ensemble = LocalEnsemble(folder / "data", size=1)
    ensemble.prepare()
    try:
        ensemble.start()
        assert ensemble.servers[1].ask("state")
    finally:
        ensemble.kill()


COMMANDS = {
    "grade": [SCRIPTS / "consensus-lab", "grade", ".", "1"],
    "python -m": [sys.executable, "-m", "consensus_lab", "grade", ".", "1"],
    "pytest": [SCRIPTS / "pytest", "-q"],
    "lint": [SCRIPTS / "consensus-lab", "lint", "exercise.py:CountingCoordinator"],
    "sweep": [SCRIPTS / "consensus-lab", "sweep", "seeds", "ping", "--seeds=2", "--workers=2"],
    "cluster": [SCRIPTS / "consensus-lab", "sweep", "seeds", "ping", "--seeds=2", "--workers=1", "--cluster"],
}


@pytest.mark.soak(in_ci=["grade", "python -m", "sweep"], covering="the grader, a module and a pool of workers")
@pytest.mark.parametrize("name", COMMANDS)
def test_a_command_works_in_a_lessons_folder(tmp_path: Path, name: str):
    lesson = find_lesson("two-phase-commit")
    book = start(lesson, tmp_path / lesson.name)
    book.write(lesson.read("solution.py") + "\nimport my_helpers\n")
    book.exercise.with_name("my_helpers.py").touch()
    plant_namesakes(book.exercise.parent)
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    assert "imported" not in output_of(*COMMANDS[name], cwd=book.exercise.parent, env=environment)
