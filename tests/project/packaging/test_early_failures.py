"""A failure is explained before the next test has ended."""

from pathlib import Path

import pytest

from tests.project.packaging.small_suite import run_suite

pytestmark = pytest.mark.long

SUITE = """
def test_first():
    assert 6 * 7 == 41

def test_second():
    pass
"""


@pytest.mark.parametrize("options", [(), ("-p", "xdist", "-n1")], ids=["alone", "in a worker"])
def test_a_failure_is_printed_at_once(tmp_path: Path, options: tuple[str, ...]):
    output = run_suite(tmp_path, "tests.early_failures", {"test_it.py": SUITE}, "-v", *options)
    before_the_second_ends = output[: output.index("PASSED")]
    assert before_the_second_ends.count("== FAILED in call: test_it.py::test_first") == 1
    assert "(6 * 7) == 41" in before_the_second_ends
