"""Stops a run of the project's tests that could only end in many import errors, and says what to run instead."""

import sys
from importlib.util import find_spec
from typing import NoReturn

import pytest

TOOLS = ("psutil", "pytest_timeout", "selenium", "xdist")
"""Modules by which we recognize that the extra `test` is installed."""
ADVICE = """\
The tests of consensus_lab itself need tools that this Python lacks:
  {what}
To install the tools and run these tests:  make test
Without make, see "Your first change" in CONTRIBUTING.md.
To test your answers instead, repeat your command with their folder at its end,
such as 01_two_phase_commit."""


def stop_for_lack_of(what: str) -> NoReturn:
    """For use while pytest imports conftest.py, where it would print a traceback for any ordinary exception."""
    print(ADVICE.format(what=what), file=sys.stderr)
    sys.exit(int(pytest.ExitCode.USAGE_ERROR))


def require_test_tools() -> None:
    if absent := [name for name in TOOLS if find_spec(name) is None]:
        raise pytest.UsageError(ADVICE.format(what=", ".join(absent)))


if sys.version_info < (3, 11):  # noqa: UP036 - An older Python could not even import conftest.py.
    stop_for_lack_of("Python 3.11 or newer")
if int(pytest.__version__.partition(".")[0]) < 8:
    stop_for_lack_of("pytest 8 or newer")
