"""`make test` and CI play the same seeds each time; `make soak` plays others, and says how to repeat a failure."""

import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from tests.conftest import REPO

pytestmark = pytest.mark.long

TESTS = """
import pytest

def test_plain():
    pass

def test_seeded(first_seed, amount):
    assert (first_seed, amount(2, soak=20)) in [(1, 2), (7, 20)]

@pytest.mark.sample(every=2)
@pytest.mark.parametrize("case", "abc")
def test_many(case):
    pass

@pytest.mark.sample("b")
@pytest.mark.parametrize("case", "ab")
def test_named(case):
    pass

@pytest.mark.soak
def test_unsteady():
    pass
"""


def run(folder: Path, *words: str) -> list[str]:
    (folder / "test_a.py").write_text(TESTS, "utf-8")
    (folder / "pytest.ini").write_text(f"[pytest]\nmarkers = soak\n  sample\npythonpath = {REPO}\n", "utf-8")
    command = [sys.executable, "-m", "pytest", "--disable-plugin-autoload", "-p", "tests.kinds_of_tests", "-rA", *words]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False).stdout.splitlines()


def ended(lines: list[str], how: str) -> list[str]:
    return [line.split()[1].partition("::")[2] for line in lines if line.startswith(how)]


def test_a_usual_run_plays_the_fixed_sample(tmp_path: Path):
    sampled = ["test_many[a]", "test_many[c]", "test_named[b]"]
    assert ended(run(tmp_path), "PASSED") == ["test_plain", "test_seeded", *sampled]


def test_a_soak_plays_its_seed_and_the_larger_amount(tmp_path: Path):
    cases = ["test_many[a]", "test_many[b]", "test_many[c]", "test_named[a]", "test_named[b]"]
    assert ended(run(tmp_path, "--soak", "--first-seed=7"), "PASSED") == ["test_seeded", *cases, "test_unsteady"]


def test_the_command_that_a_soak_prints_repeats_its_failure(tmp_path: Path):
    (command,) = [line for line in run(tmp_path, "--soak", "--first-seed=8") if line.startswith(".venv/bin/pytest")]
    again = run(tmp_path, *shlex.split(command)[1:])
    assert (ended(again, "FAILED"), ended(again, "PASSED")) == (["test_seeded"], [])
    assert any("assert (8, 20) in" in line for line in again)
