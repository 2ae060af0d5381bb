"""Each supported Python runs a short set of tests: one with the lowest versions that pyproject.toml allows, others with
the tested ones. Only `make soak` runs the latter.
"""

import re
from pathlib import Path

import pytest

from tests.compatibility.environments import environment, requirements
from tests.compatibility.short_set import REPO, run_short_set

pytestmark = pytest.mark.long

EXTRAS = ("fast", "metrics", "snappy", "tls")  # the short set runs their code
TOOLS = "hypothesis"


def lowest(requirement: str) -> str:
    """`textual>=8.2.5,<9` allows `textual==8.2.5`."""
    name, version = re.fullmatch(r"([\w-]+)>=([\w.]+)(?:[,;].*)?", requirement).groups()
    return f"{name}=={version}"


def test_the_lowest_versions_work(tmp_path: Path):
    python = environment(tmp_path, "3.12", *map(lowest, requirements(*EXTRAS)), TOOLS)
    run_short_set(python, {}, "tests/zookeeper/serve/test_metrics.py", "tests/zookeeper/serve/test_tls.py")


@pytest.mark.soak
def test_the_tested_versions_work_with_python_3_13(tmp_path: Path):
    tested = ("--constraint", str(REPO / "constraints.txt"))
    python = environment(tmp_path, "3.13", *tested, *requirements(*EXTRAS), TOOLS)
    run_short_set(python, {})
