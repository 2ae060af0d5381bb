"""Each supported Python runs a short set of tests: one with the lowest versions that pyproject.toml allows, others with
the tested ones. Only `make soak` runs the latter.
"""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.compatibility.environments import environment, requirements
from tests.compatibility.short_set import REPO, run_short_set, run_tests, surroundings_with

pytestmark = pytest.mark.long

EXTRAS = ("fast", "metrics", "snappy", "tls")  # the short set runs their code
OF_THE_INTERPRETER = ("tests/kernel", "tests/grading/test_solutions.py")
TOOLS = ("freezegun", "pyfakefs")


def lowest(requirement: str) -> str:
    """`textual>=8.2.5,<9` allows `textual==8.2.5`."""
    name, version = re.fullmatch(r"([\w-]+)[>=]=([\w.]+)(?:[,;].*)?", requirement).groups()
    return f"{name}=={version}"


def marks(python: str, exercise: Path) -> dict:
    command = [python, "-m", "consensus_lab", "grade", exercise, "--strict", "--json", "-"]
    told = json.loads(subprocess.run(command, env=surroundings_with({}), stdout=subprocess.PIPE, check=False).stdout)
    return {key: told[key] for key in ("status", "score", "max_score", "suspicious")}


def test_the_lowest_versions_work(tmp_path: Path):
    """pytest 8 is among them: the grader gives a solution full marks with it, and the fixtures work."""
    python = environment(tmp_path, "3.12", *map(lowest, requirements(*EXTRAS)), *TOOLS)
    of_the_extras = "tests/zookeeper/serve/test_metrics.py", "tests/zookeeper/serve/test_tls.py"
    run_short_set(python, {}, *OF_THE_INTERPRETER, *of_the_extras)
    run_tests(python, {}, "-p", "consensus_lab.zookeeper.testing.plugin", "tests/zookeeper/testing/beside_mocks.py")


@pytest.mark.soak
def test_a_wrong_answer_gets_the_same_marks_with_the_lowest_versions(tmp_path: Path):
    python = environment(tmp_path, "3.12", *map(lowest, requirements()))
    wrong = tmp_path / "work" / "exercise.py"
    wrong.parent.mkdir()
    solution = (REPO / "lessons" / "01_two_phase_commit" / "solution.py").read_text("utf-8")
    wrong.write_text(solution.replace("ctx.force(", "repr(", 1), "utf-8")
    told = marks(python, wrong)
    assert told == marks(sys.executable, wrong)
    assert 0 < told["score"] < told["max_score"]


@pytest.mark.soak
def test_the_tested_versions_work_with_python_3_13(tmp_path: Path):
    tested = ("--constraint", str(REPO / "constraints.txt"))
    python = environment(tmp_path, "3.13", *tested, *requirements(*EXTRAS))
    run_short_set(python, {}, *OF_THE_INTERPRETER)
