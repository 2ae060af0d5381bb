"""Stops a run of the project's tests that could only end in many import errors, and says what to run instead."""

import sys
from importlib.util import find_spec
from pathlib import Path
from typing import NoReturn

import pytest

TOOLS = ("pytest_timeout", "selenium", "xdist")
"""Modules by which we recognize that the extra `test` is installed."""
ADVICE = """\
The tests of consensus_lab itself need tools that this Python lacks:
  {what}
To install the tools and run these tests:  make test
Without make, see "Your first change" in CONTRIBUTING.md.
To test your answers instead, repeat your command with their folder at its end,
such as {example}."""

FIRST_LESSON = Path(__file__).resolve().parents[1] / "lessons" / "01_two_phase_commit"


def advice(what: str) -> str:
    """The example is a folder that exists, as seen from where pytest was started."""
    here = Path.cwd()
    example = FIRST_LESSON.relative_to(here) if here in FIRST_LESSON.parents else FIRST_LESSON
    return ADVICE.format(what=what, example=example.as_posix())


def stop_for_lack_of(what: str) -> NoReturn:
    """For use while pytest imports conftest.py, where it would print a traceback for any ordinary exception."""
    print(advice(what), file=sys.stderr)
    sys.exit(int(pytest.ExitCode.USAGE_ERROR))


def require_test_tools() -> None:
    if absent := [name for name in TOOLS if find_spec(name) is None]:
        raise pytest.UsageError(advice(", ".join(absent)))


if sys.version_info < (3, 14):  # An older Python could not even import conftest.py.
    stop_for_lack_of("Python 3.14 or newer")
if int(pytest.__version__.partition(".")[0]) < 8:
    stop_for_lack_of("pytest 8 or newer")
