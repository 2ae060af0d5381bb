"""Lets plain `pytest` in this folder find your exercise.py, count points, and keep the
trace of what fails. If pytest belongs to another Python, this file says what to run.
"""

import locale
import os
import shlex
import shutil
from importlib.metadata import distributions
from importlib.util import find_spec
from pathlib import Path

import pytest

NEEDED = ["consensus_lab", "hypothesis", "cloudpickle", "kazoo", "polib", "rich"]
ENGLISH = "This pytest can't load consensus-lab ({cause}). Run this instead:"
CHINESE = "这个 pytest 无法加载 consensus-lab（{cause}）。请改为运行："

try:
    # In the repository's folder, any pytest finds our package, but not its libraries.
    is_installed = any(distributions(name="consensus-lab"))
    missing = [module for module in NEEDED if find_spec(module) is None]
    if missing and not is_installed:
        raise ModuleNotFoundError(f"No module named {missing[0]!r}")
    from consensus_lab.grading.pytest_plugin import exercise, pytest_configure
except Exception as error:  # An old Python or pytest raises more than ImportError.
    import_error = str(error)
else:
    import_error = ""
    __all__ = ["exercise", "pytest_configure"]


def pytest_collectstart(collector: pytest.Collector) -> None:
    """Stop before the first test if this pytest can't run the lesson."""
    if not import_error:
        return
    sentence = CHINESE if prefers_chinese() else ENGLISH
    arguments = shlex.join(["pytest", *collector.config.invocation_params.args])
    command = f"{installed_command()} {arguments}"
    raise pytest.UsageError(f"{sentence.format(cause=import_error)}\n  {command}")


def installed_command() -> str:
    """Look for consensus-lab on the PATH, and then where make, pip and uv put it."""
    if shutil.which("consensus-lab"):
        return "consensus-lab"
    for folder in Path(__file__).parents:
        program = folder / ".venv/bin/consensus-lab"
        if program.exists():
            return shlex.quote(os.path.relpath(program))
    for place in ["~/consensus-env/bin", "~/consensus-env/Scripts", "~/.local/bin"]:
        if shutil.which("consensus-lab", path=os.path.expanduser(place)):
            return f"{place}/consensus-lab"
    return "consensus-lab"


def prefers_chinese() -> bool:
    for variable in ["CONSENSUS_LAB_LANG", "LC_ALL", "LC_MESSAGES", "LANG"]:
        if os.environ.get(variable):
            return os.environ[variable].startswith("zh")
    return locale.setlocale(locale.LC_CTYPE).startswith("Chinese")  # on Windows
