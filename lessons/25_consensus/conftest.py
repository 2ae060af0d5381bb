"""Lets plain `pytest` in this folder find your exercise.py, count points, and keep the
trace of what fails. If pytest belongs to another Python, this file says what to run.
"""

import os
import shlex
import shutil
from glob import glob

import pytest

try:
    from consensus_lab.grading.pytest_plugin import exercise, pytest_configure

    __all__ = ["exercise", "pytest_configure"]
except Exception as error:  # An old Python or pytest raises more than ImportError.
    advice = f"This pytest can't load consensus-lab ({error}). Run this instead:"
    if os.environ.get("LANG", "").startswith("zh"):
        advice = f"这个 pytest 无法加载 consensus-lab（{error}）。请改为运行："

    def pytest_collectstart(collector: pytest.Collector) -> None:
        arguments = shlex.join(["pytest", *collector.config.invocation_params.args])
        raise pytest.UsageError(f"{advice}\n  {installed_command()} {arguments}")


def installed_command() -> str:
    """Look for consensus-lab on the PATH, and then where make, pip and uv put it."""
    folders = glob(".venv*/bin") + glob("../.venv*/bin") + glob("../../.venv*/bin")
    folders += ["~/consensus-env/bin", "~/consensus-env/Scripts", "~/.local/bin"]
    if not shutil.which("consensus-lab"):
        for folder in folders:
            if shutil.which("consensus-lab", path=os.path.expanduser(folder)):
                return f"{folder}/consensus-lab"
    return "consensus-lab"
