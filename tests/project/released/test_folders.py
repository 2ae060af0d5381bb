"""A student's lesson folder and an ensemble's data folder of any release go on working."""

import shutil
import subprocess
import sys
from contextlib import chdir
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab.cli import main
from consensus_lab.grading.lessons import find_lesson
from tests.zookeeper.serve.ensemble.test_local_ensemble import first_of_free_ports
from tests.zookeeper.testing.fresh import kazoo

pytestmark = pytest.mark.long

STORED = Path(__file__).parent / "0.1.0"
SECOND = STORED.with_name("0.2.0")
THIRD = STORED.with_name("0.3.0")
FIFTH = STORED.with_name("0.5.0")
SIXTH = STORED.with_name("0.6.0")


def run(*words: str, folder: Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-P", *words], cwd=folder, capture_output=True, encoding="utf-8", timeout=300, check=False
    )


def invoke(command: str, folder: Path) -> Result:
    with chdir(folder):
        return CliRunner().invoke(main, command.split())


@pytest.fixture
def lesson(tmp_path: Path) -> Path:
    """The folder of a student who has passed the first exercise, failed the second, and read a hint for the third."""
    return Path(shutil.copytree(STORED / "lesson", tmp_path / "lesson"))


def test_a_lesson_knows_its_progress_and_is_graded(lesson: Path):
    assert "1/7 passed" in invoke("learn list", lesson).stdout
    hint = invoke("learn hint . 3", lesson).stdout
    assert "1 more: ask again." in hint, "one was read before"
    graded = invoke("grade .", lesson)
    assert graded.exit_code == 1
    assert "passed 5/5 1 CountingCoordinator" in " ".join(graded.stdout.split())


def test_plain_pytest_runs_the_tests_of_the_lesson(lesson: Path):
    """A folder of 0.1.0 needs today's conftest.py for this, as the upgrade notes say."""
    shutil.copy(find_lesson("two-phase-commit").folder / "conftest.py", lesson)
    ran = run("-m", "pytest", "-q", "-k", "Counting", folder=lesson)
    assert ran.returncode == 0, ran.stdout
    assert "matters only if you have added tests" in " ".join(ran.stdout.split())
    assert "ModuleNotFoundError" not in ran.stdout


def test_a_finished_lesson_that_imports_the_server_by_its_old_paths_keeps_its_points(tmp_path: Path):
    lesson = Path(shutil.copytree(SECOND / "lesson", tmp_path / "lesson"))
    assert "5/5 passed" in invoke("learn list", lesson).stdout
    graded = invoke("grade .", lesson)
    assert graded.exit_code == 1
    assert "13 of 15 points" in graded.stdout  # as in test_new_exercises.py, what was added since is not judged
    assert "not judged 0/2 6 RecoveryLogs" in " ".join(graded.stdout.split())


@pytest.mark.soak_only(ci_runs="test_plain_pytest_runs_the_tests_of_the_lesson")
def test_plain_pytest_passes_that_finished_lesson(tmp_path: Path):
    ran = run("-m", "pytest", "-q", folder=shutil.copytree(SECOND / "lesson", tmp_path / "lesson"))
    assert ran.returncode == 0, ran.stdout


def test_a_project_knows_its_progress_and_is_graded(tmp_path: Path):
    project = Path(shutil.copytree(THIRD / "project", tmp_path / "project"))
    assert "1/5 passed" in invoke("learn list", project).stdout
    assert "1 more: ask again." in invoke("learn hint . 2", project).stdout
    graded = invoke("grade . 1", project)
    assert (graded.exit_code, "15 of 15 points" in graded.stdout) == (0, True)


@pytest.mark.soak(
    in_ci=["0.2.0", "0.3.0 on a log", "0.6.0 with snapshots on Raft"], covering="each protocol, and each format"
)
@pytest.mark.parametrize(
    ("stored", "options"),
    [
        (SECOND / "ensemble", ()),
        (THIRD / "log_ensemble", ("--log", "multi-paxos")),
        (FIFTH / "raft_ensemble", ("--log", "raft")),
        (SIXTH / "multi_paxos_snapshots", ("--log", "multi-paxos")),
        (SIXTH / "raft_snapshots", ("--log", "raft")),
    ],
    ids=["0.2.0", "0.3.0 on a log", "0.5.0 on Raft", "0.6.0 with snapshots", "0.6.0 with snapshots on Raft"],
)
def test_an_ensemble_starts_from_its_folder_in_another_place(tmp_path: Path, stored: Path, options: tuple[str, ...]):
    """The logs are stored without most of the zeros at their ends."""
    folder = shutil.copytree(stored, tmp_path / "ensemble")
    port = first_of_free_ports(3)
    words = [sys.executable, "-m", "consensus_lab", "zk", "ensemble", "--port", str(port), "--data", str(folder)]
    with subprocess.Popen([*words, *options], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as ensemble:
        try:
            assert any(": leader" in line for line in ensemble.stdout)
            with kazoo(f"127.0.0.1:{port}") as zk:
                assert (zk.get("/app")[0], zk.get_children("/app")) == (b"last", ["n0000000000"])
        finally:
            ensemble.communicate("quit\n")
