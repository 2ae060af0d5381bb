"""A student runs `make lab` in a download, and later moves the folder into iCloud. Each shell has a bare PATH."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from consensus_lab.grading.lessons import course
from tests.conftest import REPO, needs
from tests.project.compatibility.test_students_way import PROMPT, pass_one_step, run, type_command
from tests.project.packaging.readme_commands import Readme, grade_after_uv, grade_and_hand_in, open_the_screens
from tests.project.packaging.test_foreign_pytest import foreign_pytest
from tests.project.packaging.test_make import make
from tests.shipped_lessons import copy_lessons
from tests.tui.course.terminal_learner import Learner

pytestmark = pytest.mark.long


def left_out(folder: str, names: list[str]) -> set[str]:
    """Whoever runs the tests may have answered in lessons/, or in a copy such as 03_paxos/."""
    with_answers = ("lessons", "[0-9][0-9]_*") if Path(folder) == REPO else ()
    return shutil.ignore_patterns(".*", "__pycache__", *with_answers)(folder, names)


@pytest.fixture(scope="module")
def moved(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The folder after its move. make has not run there yet."""
    home = tmp_path_factory.mktemp("home")
    download = shutil.copytree(REPO, home / "Downloads/the course", ignore=left_out)
    copy_lessons(download / "lessons")
    made = make("-C", str(download), "lab", "ARGS=--help", f"CANDIDATES={shlex.quote(sys.executable)}")
    assert made.returncode == 0, made.stderr
    # Python skips a .pth file that iCloud has marked as hidden. Linux has no such mark.
    (hidden,) = download.glob(".venv/lib/*/site-packages/*consensus_lab.pth")
    hidden.unlink()
    return download.rename(home / "我的 课程")


def variables_at(folder: Path) -> dict[str, str]:
    return {"HOME": str(folder.parent), "PATH": os.defpath, "LANG": "C.UTF-8", "PIP_NO_INDEX": "1"}


def shell(folder: Path, line: str) -> subprocess.CompletedProcess[str]:
    command = [needs("bash"), "-c", line]
    return subprocess.run(command, cwd=folder, env=variables_at(folder), capture_output=True, text=True, check=False)


def test_the_command_grades_from_another_folder(moved: Path):
    graded = shell(moved, "cd lessons && ../.venv/bin/consensus-lab grade 00_ping/solution.py 1")
    assert (graded.returncode, graded.stderr) == (0, ""), graded.stdout


def test_make_repairs_the_activation_without_a_network(moved: Path):
    done = shell(moved, "make lab ARGS=--help && . .venv/bin/activate && command -v consensus-lab")
    assert done.stdout.endswith(f"\n{moved}/.venv/bin/consensus-lab\n"), done.stderr


@pytest.fixture
def student(moved: Path, tmp_path: Path) -> Iterator[Learner]:
    """A new terminal window in the folder."""
    variables = variables_at(moved) | {"PS1": f"{PROMPT} ", "TERM": "xterm-256color", "TEXTUAL_ANIMATIONS": "none"}
    variables |= {"CONSENSUS_LAB_MIRROR": "off", "BROWSER": "true", "VIRTUAL_ENV_DISABLE_PROMPT": "1"}
    assignments = [f"{name}={value}" for name, value in variables.items()]
    bash = shlex.join(["env", "-i", *assignments, "bash", "--norc", "+o", "history", "-i"])
    with closing(Learner(tmp_path, bash)) as learner:
        run(learner, f"cd ~/{shlex.quote(moved.name)}")
        yield learner


def test_a_command_on_the_screen_can_be_typed(student: Learner):
    type_command(student, ".venv/bin/consensus-lab learn start ping")
    suggestion = re.compile(r"Ask +(.* learn hint 00_ping)")
    run(student, suggestion.search(student.terminal.wait(suggestion.search))[1])


def test_the_commands_of_the_readme_work_after_a_passed_step(student: Learner, moved: Path, tmp_path: Path):
    readme = Readme()
    run(student, readme.command("make lab") + " ARGS=--help")  # After a move, this repairs the activation.
    run(student, readme.command(r"\. "))
    pass_one_step(student, "paxos", "ListeningProposer", is_thorough=False)
    student.terminal.keys("q")
    grade_and_hand_in(student, readme, moved)
    open_the_screens(student, readme)

    # `uv tool install` links our command into a folder on the PATH, which may already have another pytest.
    commands = foreign_pytest(tmp_path / "foreign").parent
    (commands / "consensus-lab").symlink_to(moved / ".venv/bin/consensus-lab")
    run(student, f"deactivate && PATH={shlex.quote(str(commands))}:$PATH")
    grade_after_uv(student, readme, moved)
    # A new command in the README must be added to this test. tests/site/test_plain_mkdocs.py runs `mkdocs serve`.
    installing = {"make serve", "make test", "uv tool install .", "uv tool update-shell"}
    assert readme.not_run() == {*installing, "mkdocs serve"}


def test_pytest_finds_the_tests_of_every_lesson(moved: Path):
    collected = shell(moved, ".venv/bin/pytest lessons --collect-only -q")
    assert collected.returncode == 0, collected.stdout[-2000:]
    assert set(re.findall(r"lessons/(\w+)/test_exercise.py::", collected.stdout)) == {each.name for each in course()}


def test_pytest_grades_a_project_whose_tests_import_a_module_beside_them(moved: Path):
    graded = shell(moved, ".venv/bin/pytest lessons/20_commit -q")
    assert graded.returncode == 1, graded.stdout[-2000:]
    assert re.search(r"\d+ of \d+ +in all", graded.stdout)


def test_bare_pytest_stops_at_once_and_says_what_to_run(moved: Path):
    done = shell(moved, ".venv/bin/pytest")
    assert (done.returncode, done.stdout) == (pytest.ExitCode.USAGE_ERROR, "")
    assert "make test" in done.stderr
    assert "such as lessons/01_two_phase_commit." in done.stderr
    assert "Traceback" not in done.stderr
