"""The newest Python gives the verdicts and marks that this one gives. It gets the tested versions of the packages."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.project.compatibility.environments import environment, requirements
from tests.project.compatibility.short_set import REPO, run_tests, surroundings_with

pytestmark = pytest.mark.long

NO_LOCK = """
from consensus_lab.zookeeper.client import again, enter, leave


async def recipe(zk):
    for path in ["/"] * 3:
        await again(zk.exists, path)
    await enter("room")
    await again(zk.exists, "/")
    await leave("room")
"""
ABOUT_THE_INTERPRETER = (
    "tests/grading/projects/test_limits_of_a_log.py",
    "tests/grading/test_grader_faults.py",
    "tests/kernel/test_introspection.py",
    "tests/kernel/test_lazy_copy.py",
    "tests/kernel/test_message.py",
    "tests/zookeeper/connect/test_answer.py",
    "tests/zookeeper/teaching/simulation/test_coroutine_state.py",
)


@pytest.fixture(scope="module")
def newest(tmp_path_factory: pytest.TempPathFactory) -> str:
    tested = ("--constraint", str(REPO / "constraints.txt"), "--only-binary=:all:")
    wanted = requirements(with_site=True)
    python = environment(tmp_path_factory.mktemp("newest"), "newest", *tested, *wanted, by_its_pip=True)
    (packages,) = Path(python).parents[1].glob("lib/python*.*/site-packages")
    (packages / "consensus_lab.pth").write_text(str(REPO), "utf-8")
    return python


def run(python: str, folder: Path, *words: str) -> subprocess.CompletedProcess[str]:
    command = [python, "-m", "consensus_lab", *words]
    return subprocess.run(command, cwd=folder, env=surroundings_with({}), capture_output=True, text=True, check=False)


def test_a_recipe_without_a_lock_is_refuted(newest: str, tmp_path: Path):
    (tmp_path / "mine.py").write_text(NO_LOCK, "utf-8")
    checked = run(newest, tmp_path, "check", "mine.py:recipe", "--cast", "expiries=0")
    assert (checked.returncode, "refuted" in checked.stdout) == (1, True), checked


def test_the_lock_of_the_course_is_proved(newest: str, tmp_path: Path):
    checked = run(newest, tmp_path, "check", "zookeeper", "--cast", "expiries=0")
    assert (checked.returncode, "proved within this bound" in checked.stdout) == (0, True), checked


def test_a_protocol_has_the_same_number_of_states(newest: str, tmp_path: Path):
    outputs = [run(python, tmp_path, "check", "two-phase-commit", "--crashes=1") for python in (sys.executable, newest)]
    here, there = (re.findall(r"[\d,]+ distinct states, [\d,]+ generated", each.stdout) for each in outputs)
    assert here == there != [], outputs


@pytest.mark.soak(in_ci=["solution"], covering="a passing grade; the first test here has a refuted recipe")
@pytest.mark.parametrize("is_right", [True, False], ids=["solution", "wrong"])
def test_a_solution_gets_all_points_and_a_wrong_answer_does_not(newest: str, tmp_path: Path, is_right: bool):
    solution = (REPO / "lessons" / "12_locks" / "solution.py").read_text("utf-8")
    wrong = solution.replace('"__lock__" in name and number(name) < number(self.mine)', "False")
    (tmp_path / "exercise.py").write_text(solution if is_right else wrong, "utf-8")
    graded = run(newest, tmp_path, "grade", "exercise.py", "SharedLock", "--json", "-")
    assert graded.returncode == (0 if is_right else 1), graded
    report = json.loads(graded.stdout)
    assert (report["score"] == report["max_score"]) == is_right


def test_the_tests_of_what_depends_on_the_interpreter_pass(newest: str):
    run_tests(newest, {}, *ABOUT_THE_INTERPRETER, "-m", "not long")
