"""The oldest supported Python runs a short set of tests with the lowest versions that pyproject.toml allows."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.project.compatibility.environments import environment, requirements
from tests.project.compatibility.short_set import REPO, THE_SCREEN, run_short_set, run_tests, surroundings_with

pytestmark = pytest.mark.long

EXTRAS = ("fast", "metrics", "snappy", "tls")  # the short set runs their code
OF_THE_INTERPRETER = ("tests/kernel", "tests/grading/test_solutions.py")
OF_THE_EXTRAS = ("tests/zookeeper/serve/test_metrics.py", "tests/zookeeper/serve/test_tls.py")
TOOLS = ("freezegun", "pyfakefs")


def lowest(requirement: str) -> str:
    """`textual>=8.2.8,<9` allows `textual==8.2.8`."""
    name, version = re.fullmatch(r"([\w-]+)[>=]=([\w.]+)(?:[,;].*)?", requirement).groups()
    return f"{name}=={version}"


def marks(python: str, exercise: Path) -> dict:
    command = [python, "-m", "consensus_lab", "grade", exercise, "--strict", "--json", "-"]
    told = json.loads(subprocess.run(command, env=surroundings_with({}), stdout=subprocess.PIPE, check=False).stdout)
    return {key: told[key] for key in ("status", "score", "max_score", "suspicious")}


@pytest.fixture(scope="module")
def with_the_lowest(tmp_path_factory: pytest.TempPathFactory) -> str:
    return environment(tmp_path_factory.mktemp("lowest"), "3.14", *map(lowest, requirements(*EXTRAS)), *TOOLS)


def test_the_screen_and_the_fixtures_work_with_the_lowest_versions(with_the_lowest: str):
    plugin = ("-p", "consensus_lab.zookeeper.testing.plugin")
    run_tests(with_the_lowest, {}, *plugin, THE_SCREEN, "tests/zookeeper/testing/beside_mocks.py")


def test_the_whole_short_set_and_the_extras_pass_with_the_lowest_versions(with_the_lowest: str):
    run_short_set(with_the_lowest, {}, *OF_THE_INTERPRETER, *OF_THE_EXTRAS)


@pytest.mark.soak_only(ci_runs="test_the_screen_and_the_fixtures_work_with_the_lowest_versions")
def test_a_wrong_answer_gets_the_same_marks_with_the_lowest_versions(with_the_lowest: str, tmp_path: Path):
    wrong = tmp_path / "work" / "exercise.py"
    wrong.parent.mkdir()
    solution = (REPO / "lessons" / "01_two_phase_commit" / "solution.py").read_text("utf-8")
    wrong.write_text(solution.replace("ctx.force(", "repr(", 1), "utf-8")
    told = marks(with_the_lowest, wrong)
    assert told == marks(sys.executable, wrong)
    assert told["suspicious"] == []
    assert 0 < told["score"] < told["max_score"]
