"""Each supported Python runs a short set of tests: one with the lowest versions that pyproject.toml allows, others with
the tested ones. The packages come from the usual index, into environments that are thrown away. Only `make soak` runs
the newest Python.
"""

import re
import subprocess
import tomllib
from pathlib import Path

import pytest

from tests.compatibility.short_set import REPO, run_short_set
from tests.conftest import missing, needs_python

pytestmark = pytest.mark.long

EXTRAS = ("fast", "metrics", "snappy", "tls")
TOOLS = "hypothesis"


def requirements() -> list[str]:
    """What the package needs, with the extras whose code the short set runs."""
    project = tomllib.loads((REPO / "pyproject.toml").read_text("utf-8"))["project"]
    return [*project["dependencies"], *(line for extra in EXTRAS for line in project["optional-dependencies"][extra])]


def lowest(requirement: str) -> str:
    """`textual>=8.2.5,<9` allows `textual==8.2.5`."""
    name, version = re.fullmatch(r"([\w-]+)>=([\w.]+)(?:[,;].*)?", requirement).groups()
    return f"{name}=={version}"


def environment(folder: Path, version: str, *wanted: str) -> str:
    """A new environment with these packages; its interpreter."""
    subprocess.run([needs_python(version), "-m", "venv", folder], check=True, timeout=120)
    python = str(folder / "bin" / "python")
    install = [python, "-m", "pip", "install", "--quiet", "--no-compile", "--disable-pip-version-check", *wanted]
    done = subprocess.run(install, capture_output=True, text=True, timeout=600, check=False)
    if done.returncode != 0:
        missing(f"needs packages that pip could not install; is there a network? {done.stderr.strip()[-1000:]}")
    return python


def test_the_lowest_versions_work(tmp_path: Path):
    python = environment(tmp_path, "3.12", *map(lowest, requirements()), TOOLS)
    run_short_set(python, {}, "tests/zookeeper/serve/test_metrics.py", "tests/zookeeper/serve/test_tls.py")


@pytest.mark.soak
def test_the_tested_versions_work_with_the_newest_python(tmp_path: Path):
    python = environment(tmp_path, "3.13", "--constraint", str(REPO / "constraints.txt"), *requirements(), TOOLS)
    run_short_set(python, {})
