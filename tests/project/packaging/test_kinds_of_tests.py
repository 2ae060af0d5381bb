"""Each tier runs the tests that are marked for it, and no mark can take a kind of test out of CI."""

import shlex
from pathlib import Path

import pytest

from tests.project.packaging.small_suite import ended, run_suite

pytestmark = pytest.mark.long

TESTS = """
import pytest

@pytest.mark.parametrize("case", "ab")
def test_quick(case):
    pass

@pytest.mark.long
def test_seeded(first_seed, amount):
    assert (first_seed, amount(2, soak=20)) in [(1, 2), (7, 20)]

@pytest.mark.soak(in_ci=["b"], covering="a consonant")
@pytest.mark.parametrize("case", ["a", "b", "bb"])
def test_many(case):
    pass

@pytest.mark.soak_only(ci_runs="test_many")
def test_moved():
    pass
"""
QUICK = ["test_quick[a]", "test_quick[b]"]
MANY = ["test_many[a]", "test_many[b]", "test_many[bb]"]

TWO_CASES = '@pytest.mark.parametrize("case", "ab")'
INVALID_MARKS = {
    "moved_alone": ("@pytest.mark.soak_only", "give the function one mark that names a test"),
    "other_is_gone": ('@pytest.mark.soak_only(ci_runs="test_x", in_file="gone.py")', "gone.py has no test test_x"),
    "other_has_moved": ('@pytest.mark.soak_only(ci_runs="test_other_has_moved")', "test_other_has_moved has left CI"),
    "renamed_moved_case": (
        f'@pytest.mark.soak_only(ci_runs="test_x", cases=["c"])\n{TWO_CASES}',
        "`cases` names ['c']",
    ),
    "without_cases": ('@pytest.mark.soak(in_ci=["a"], covering="x")', "put one `soak` mark on a function"),
    "on_a_case": ('@pytest.mark.parametrize("case", [pytest.param(1, marks=pytest.mark.soak)])', "put one `soak` mark"),
    "bare": (f"@pytest.mark.soak\n{TWO_CASES}", "name the cases that CI runs"),
    "none_in_ci": (f'@pytest.mark.soak(in_ci=[], covering="x")\n{TWO_CASES}', "name the cases that CI runs"),
    "no_reason": (f'@pytest.mark.soak(in_ci=["a"])\n{TWO_CASES}', "name the cases that CI runs"),
    "renamed_case": (
        f'@pytest.mark.soak(in_ci=["a", "c"], covering="x")\n{TWO_CASES}',
        "`in_ci` names ['c'], but the cases are ['a', 'b']",
    ),
}


def run(folder: Path, *options: str) -> str:
    return run_suite(folder, "tests.kinds_of_tests", {"test_a.py": TESTS}, *options)


def test_the_first_tier_runs_every_case_of_the_unmarked_tests(tmp_path: Path):
    assert ended(run(tmp_path, "-m", "not long"), "PASSED") == QUICK


def test_the_second_tier_adds_the_long_tests_and_exactly_the_named_cases(tmp_path: Path):
    assert ended(run(tmp_path), "PASSED") == [*QUICK, "test_seeded", "test_many[b]"]


def test_the_cases_of_other_tiers_are_not_even_made(tmp_path: Path):
    one_long_case = '@pytest.mark.parametrize("case", [1, pytest.param(2, marks=pytest.mark.long)])'
    files = {"test_a.py": f"{TESTS}\n{one_long_case}\ndef test_mixed(case): pass\n"}
    output = run_suite(tmp_path, "tests.kinds_of_tests", files, "-m", "long")
    assert ended(output, "PASSED") == ["test_seeded", "test_many[b]", "test_mixed[2]"]
    assert "3 deselected" in output  # one case each of test_quick, test_moved and test_mixed


def test_all_fixed_cases_run_with_the_usual_seed_and_amount(tmp_path: Path):
    assert ended(run(tmp_path, "--all-cases"), "PASSED") == [*QUICK, "test_seeded", *MANY, "test_moved"]


def test_one_option_runs_the_tests_that_have_moved_as_a_whole(tmp_path: Path):
    assert ended(run(tmp_path, "--moved"), "PASSED") == ["test_moved"]


def test_it_runs_only_the_named_cases_of_a_moved_test(tmp_path: Path):
    mark = '@pytest.mark.soak_only(ci_runs="test_quick", cases=["b"])'
    files = {"test_a.py": f"{TESTS}\n{mark}\n{TWO_CASES}\ndef test_costly(case): pass\n"}
    output = run_suite(tmp_path, "tests.kinds_of_tests", files, "--moved")
    assert ended(output, "PASSED") == ["test_moved", "test_costly[b]"]


def test_a_case_of_the_soak_runs_when_the_command_line_names_it(tmp_path: Path):
    assert ended(run(tmp_path, "test_a.py::test_many[a]"), "PASSED") == ["test_many[a]"]


def test_a_soak_plays_its_seed_and_the_larger_amount(tmp_path: Path):
    assert ended(run(tmp_path, "--soak", "--first-seed=7"), "PASSED") == ["test_seeded", *MANY, "test_moved"]


def test_the_command_that_a_soak_prints_repeats_its_failure(tmp_path: Path):
    lines = run(tmp_path, "--soak", "--first-seed=8").splitlines()
    (command,) = [line for line in lines if line.startswith(".venv/bin/pytest")]
    again = run(tmp_path, *shlex.split(command)[1:])
    assert (ended(again, "FAILED"), ended(again, "PASSED")) == (["test_seeded"], [])
    assert "assert (8, 20) in" in again


def test_ci_runs_a_case_of_every_test_or_of_the_test_that_it_names(tmp_path: Path):
    """A mark that would leave a kind of test without a case in CI, or would lose a named case, stops the collection."""
    files = {}
    for name, (marks, _) in INVALID_MARKS.items():
        files[f"test_{name}.py"] = f"import pytest\n{marks}\ndef test_{name}(case):\n    pass\n"
    output = run_suite(tmp_path, "tests.kinds_of_tests", files)
    assert f"{len(files)} errors during collection" in output
    for name, (_, complaint) in INVALID_MARKS.items():
        assert f"test_{name}: {complaint}" in output
