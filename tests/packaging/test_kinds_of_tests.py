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
WITH_OUR_PLUGIN = ("--disable-plugin-autoload", "-p", "tests.kinds_of_tests")


def write_tests(folder: Path, tests: str) -> None:
    (folder / "test_a.py").write_text(tests, "utf-8")
    (folder / "pytest.ini").write_text(f"[pytest]\nmarkers = soak\n  sample\npythonpath = {REPO}\n", "utf-8")


def run(folder: Path, *words: str) -> list[str]:
    write_tests(folder, TESTS)
    command = [sys.executable, "-m", "pytest", *WITH_OUR_PLUGIN, "-rA", *words]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False).stdout.splitlines()


def collected_functions(folder: Path, *options: str) -> set[str]:
    """The test functions of which a run with these options has at least one case."""
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", "-p", "no:cacheprovider", *options]
    listed = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=True)
    return {line.partition("[")[0] for line in listed.stdout.splitlines() if "::" in line}


def only_in_the_soak(folder: Path, *options: str) -> set[str]:
    return collected_functions(folder, *options, "--soak") - collected_functions(folder, *options)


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


def test_a_test_that_only_the_soak_runs_is_noticed(tmp_path: Path):
    with_an_empty_sample = TESTS.replace('sample("b")', 'sample("c")')
    write_tests(tmp_path, with_an_empty_sample)
    assert only_in_the_soak(tmp_path, *WITH_OUR_PLUGIN) == {"test_a.py::test_named", "test_a.py::test_unsteady"}


def test_ci_runs_at_least_one_case_of_every_test():
    """Only more seeds and more cases of the same kind belong in the soak."""
    assert only_in_the_soak(REPO) == set()
