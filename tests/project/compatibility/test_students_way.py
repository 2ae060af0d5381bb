"""A student's way, with none of a developer's advantages.

The wheel is installed outside the checkout, in a folder whose name has a space and Chinese characters. An ordinary user
types into a shell in a real terminal, fails a step, passes it, takes both visits to their ends, and hands the work in.
"""

import json
import os
import re
import shlex
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import psutil
import pytest

from consensus_lab.course.steps.units import unit_named
from consensus_lab.zookeeper.teaching.visit.screen import VISITED, VISITED_RULES
from tests.conftest import REPO, VERSIONS, missing, needs
from tests.project.compatibility.environments import built_wheel, environment
from tests.project.compatibility.test_child_pythons import plant_namesakes
from tests.tui.course.terminal_learner import Learner, take_the_step

pytestmark = pytest.mark.long

NOBODY = 65534
PROMPT = "student>"
LAST_BUTTON = "stop the servers, and go on"  # of a visit


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return built_wheel(tmp_path_factory)


@pytest.fixture
def home() -> Iterator[Path]:
    """Another user could not enter pytest's own temporary folders."""
    with tempfile.TemporaryDirectory(prefix="我的 课程 ") as folder:
        yield Path(folder)


@pytest.fixture
def student(version: str, wheel: Path, home: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Learner]:
    wanted = ("--constraint", str(REPO / "constraints.txt"), str(wheel))
    python = environment(home / "venv", version, *wanted, by_its_pip=True)
    plant_namesakes(home)

    as_student = []
    if os.geteuid() == 0:
        subprocess.run(["chown", "-R", "--no-dereference", f"{NOBODY}:{NOBODY}", home], check=True)
        as_student = [needs("setpriv"), f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]
        if subprocess.run([*as_student, python, "-I", "-c", "import os"], check=False).returncode:
            missing(f"needs Python {version} in a folder that other users may read")

    variables = [f"HOME={home}", f"PATH={Path(python).parent}:{os.defpath}", f"PS1={PROMPT} "]
    variables += ["TERM=xterm-256color", "LANG=C.UTF-8", "TEXTUAL_ANIMATIONS=none"]
    shell = shlex.join([*as_student, "env", "-i", *variables, "bash", "--norc", "+o", "history", "-i"])
    with closing(Learner(tmp_path_factory.mktemp("tmux"), shell)) as learner:
        run(learner, 'cd && test "$(id -u)" != 0')
        yield learner


def type_command(student: Learner, command: str) -> None:
    student.terminal.wait(lambda glass: glass.rstrip().endswith(PROMPT))
    student.terminal.keys("C-l")
    student.terminal.wait(lambda glass: glass.strip() == PROMPT)
    student.paste(command)
    student.terminal.keys("Enter")


def run(student: Learner, command: str, exit_code: int = 0) -> str:
    """Return what is on the screen when the command has ended."""
    type_command(student, f"{command}; echo exit=$?")
    glass = student.terminal.wait(lambda glass: re.search(r"exit=\d", glass))
    assert f"exit={exit_code}\n" in glass, glass
    return glass


def pass_one_step(student: Learner, unit_name: str, exercise: str, *, is_thorough: bool) -> None:
    """Take the step of this exercise. A thorough student sees the starting rule fail first."""
    steps = unit_named(unit_name).main
    index = [step.exercise for _, step in steps].index(exercise)
    type_command(student, f"consensus-lab learn steps {unit_name}")
    student.sees(f"step 1 of {len(steps)}")
    student.press("Escape", "n to the end")
    student.terminal.keys(str(index + 1), "Enter")
    take_the_step(student, *steps[index], is_thorough=is_thorough)
    student.sees(f"step {index + 2} of {len(steps)}")


def repair_one_rule(student: Learner, unit_name: str, exercise: str) -> None:
    """Take the step of this exercise, and skip to the unit's ending."""
    pass_one_step(student, unit_name, exercise, is_thorough=True)
    student.press("Escape", "n to the end")
    diagram = unit_named(unit_name).diagram
    if diagram:
        student.press("n", diagram.title)
    student.press("Enter" if diagram else "n", "What next?", "Enter: Run my", "q leave")


def button_of(glass: str) -> str:
    button = re.search(r"Enter: (.+?)  +\S", glass)  # Another key follows it.
    return button[1] if button else ""


def suspend_and_return(student: Learner, button: str) -> None:
    student.press("C-z", "Stopped")
    run(student, "jobs")
    type_command(student, "fg")
    student.terminal.wait_for_frame(lambda glass: button_of(glass) == button)


def take_the_visit(student: Learner) -> str:
    """Press Enter at each new button, until the unit's ending is back. Return all the pages, in one line."""
    pages = [student.terminal.glass()]

    def has_new_button(glass: str) -> bool:
        return button_of(glass) not in ("", button_of(pages[-1]))

    while button_of(pages[-1]) != LAST_BUTTON:
        student.terminal.keys("Enter")
        pages.append(student.terminal.wait_for_frame(has_new_button))
        print(pages[-1])  # pytest shows it after a failure
        if len(pages) == 3:
            suspend_and_return(student, button_of(pages[-1]))
    # A new button doesn't prove that the ending is whole: Textual first draws only the rows that have changed.
    student.press("Enter", "What next?")
    return " ".join(" ".join(pages).split())


def go_on_and_leave(student: Learner, next_unit: str) -> None:
    student.sees(f"Enter: Go on to “{unit_named(next_unit).title}”")
    student.terminal.keys("q")


@pytest.mark.soak(in_ci=["newest"], covering="the Python that students have; all other tests run on the oldest")
@pytest.mark.parametrize("version", VERSIONS)
def test_a_student_repairs_rules_runs_them_on_real_servers_and_hands_them_in(student: Learner, home: Path):
    repair_one_rule(student, "zab", "CommittingLeader")
    visit = take_the_visit(student)
    for result in ("Created /pizza", "get /pizza → 'hot'", "may_commit ×", "soup LOST"):
        assert result in visit
    go_on_and_leave(student, "tree")
    (settings_file,) = home.rglob("screen.json")
    settings = json.loads(settings_file.read_bytes())
    assert (settings[VISITED], settings[VISITED_RULES]) == (True, 1)

    repair_one_rule(student, "locks", "ExclusiveLock")
    visit = take_the_visit(student)
    for result in ("#0 c1 #1 c2 #2 c3", "your rule before()", "✓ c3 #2 ✗ c2 #1", "async with"):
        assert result in visit
    go_on_and_leave(student, "tree-server")

    assert re.search(r"\b([1-9]\d*) of \1 +in all", run(student, "pytest 06_zab -k Committing"))
    run(student, "consensus-lab learn pack zab 张伟")
    run(student, "consensus-lab grade 张伟-06_zab.zip CommittingLeader --json grade.json")
    grade = json.loads((home / "grade.json").read_bytes())
    assert grade["score"] == grade["max_score"] > 0
    command_lines = [process.info["cmdline"] or [] for process in psutil.process_iter(["cmdline"])]
    assert [words for words in command_lines if words and words[0].startswith(str(home))] == []
