"""The solution of every lesson and project gets all points on this system, also those of the tests on real servers."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.conftest import REPO

pytestmark = pytest.mark.long

SOLUTIONS = sorted(REPO.glob("lessons/*/solution.py"))


@pytest.mark.parametrize("lesson", [solution.parent.name for solution in SOLUTIONS])
def test_the_solution_gets_all_points(tmp_path: Path, lesson: str):
    for solution in SOLUTIONS:  # a project builds on the student's earlier answers
        (tmp_path / solution.parent.name).mkdir()
        shutil.copy(solution, tmp_path / solution.parent.name / "exercise.py")
    command = [sys.executable, "-m", "consensus_lab", "grade", f"{lesson}/exercise.py", "--json", "report.json"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, errors="replace", check=False)
    assert (done.returncode, done.stderr) == (0, ""), done.stdout
    report = json.loads((tmp_path / "report.json").read_bytes())
    assert report["score"] >= report["max_score"] > 0  # two projects have extra credit
    assert [reason for reason in report["left_out"] if "Apache" not in reason] == []
