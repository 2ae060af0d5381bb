"""The tests that show that a Python, or the versions of other packages, will do: a part of each use."""

import os
import subprocess
import tempfile
from pathlib import Path

REPO = Path(__file__).resolve().parents[3]
SHORT_SET = (
    "tests/check/test_command.py",
    "tests/check/test_engines.py",
    "tests/check/lint",
    "tests/cli/test_commands.py",
    *("-m", "not long"),
)
THE_SCREEN = "tests/tui/step_view/test_screen.py::test_stepping_forward_and_back_draws_the_same_screen_again"


def run_short_set(python: str, surroundings: dict[str, str], *more: str) -> None:
    run_tests(python, surroundings, *SHORT_SET, *more)


def run_tests(python: str, surroundings: dict[str, str], *tests: str) -> None:
    """Run tests with another interpreter or in other surroundings. Raises AssertionError with its report."""
    command = [python, "-m", "pytest", "-q", "--tb=short", "-p", "no:cacheprovider", *tests]
    variables = surroundings_with(surroundings)
    # At its end, pytest removes old folders from the shared temporary one. That fails if another does so at once.
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        command.append(f"--basetemp={folder}")
        done = subprocess.run(command, cwd=REPO, env=variables, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-10_000:] + done.stderr[-2_000:]


def surroundings_with(surroundings: dict[str, str]) -> dict[str, str]:
    """The environment variables for another interpreter that runs this package."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    kept.pop("PYTHONDONTWRITEBYTECODE", None)  # or each process of another Python compiles the package again
    path = os.pathsep.join(filter(None, [str(REPO), surroundings.get("PYTHONPATH")]))
    return kept | surroundings | {"PYTHONPATH": path}
