"""Python 3.14 runs the tests of the kernel, the protocols and `lint`.

npm's package pyodide brings it as WebAssembly, which has no processes, threads or sockets. It is slow: random worlds
and crashes at every point are left out.
"""

import subprocess
import sys
from pathlib import Path

import pytest

from consensus_lab.site.fetching.pyodide import VERSION
from tests.conftest import missing, needs
from tests.project.compatibility.short_set import REPO

pytestmark = pytest.mark.long

PYODIDE = f"pyodide@{VERSION}"
PLAIN_PYTHON = ("--only-binary=:all:", "--platform=any", "--python-version=3.14.2", "--implementation=py", "--abi=none")
PACKAGES = ("pytest", "click", "hypothesis", "platformdirs", "polib", "textual")
TESTS = {
    "kernel, lint and Paxos": ("tests/kernel", "tests/check/lint", "tests/protocols/paxos"),
    "other protocols": ("tests/protocols", "--ignore=tests/protocols/paxos"),
}
OLDER_HYPOTHESIS = "ignore:Generating overly large repr"  # the last one in plain Python; newer ones say nothing
LEFT_OUT = "not properties and not mutants and not crash and not storm and not hash_seed"


def installed(*command: str | Path) -> None:
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=300, check=False)
    if done.returncode != 0:
        missing(f"needs {command[-1]}, which could not be installed; is there a network? {done.stderr[-1000:]}")


@pytest.mark.soak_only(
    ci_runs="test_a_sample_gets_the_marks_and_first_sentences_of_the_command_line",
    in_file="tests/site/grader/test_grader_in_browser.py",
)
@pytest.mark.parametrize("part", TESTS)
def test_python_3_14_runs_the_tests_of_kernel_protocols_and_lint(tmp_path: Path, part: str):
    node = needs("node")
    installed(needs("npm"), "install", "--silent", "--no-audit", "--no-fund", "--prefix", tmp_path, PYODIDE)
    packages = tmp_path / "packages"
    installed(sys.executable, "-m", "pip", "install", "--quiet", *PLAIN_PYTHON, "--target", packages, *PACKAGES)
    script = Path(__file__).with_name("pyodide.mjs")
    pyodide = tmp_path / "node_modules" / "pyodide" / "pyodide.mjs"
    options = ["-q", "--tb=short", "-p", "no:cacheprovider", "-m", "not long", "-k", LEFT_OUT, "-W", OLDER_HYPOTHESIS]
    command = [node, "--stack-size=7600", script, pyodide, REPO, packages, *options, *TESTS[part]]
    ran = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=1800, check=False)
    assert ran.returncode == 0, ran.stdout[-10_000:] + ran.stderr[-2_000:]
