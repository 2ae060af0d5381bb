"""Raises the pinned version of hypothesis, which generates the cases of exercises.

Another version may change a mark, so the pin is raised only once for each release, when the work on it begins.
"""

import json
import subprocess
from pathlib import Path

from consensus_lab.installation import python_command
from consensus_lab.site.fetching.libraries import PLATFORM

PINS = {
    "pyproject.toml": '"hypothesis=={}"',
    "constraints.txt": "hypothesis=={}\n",
    "consensus_lab/grading/promises/__init__.py": 'HYPOTHESIS = "{}"',
}
"""How each file writes the version."""

TASKS = (
    "Renew constraints.txt as its header says. If hypothesis has a new dependency, also add that to LIBRARIES in "
    "consensus_lab/site/fetching/libraries.py.",
    "Record the cases of the new hypothesis: `make soak-fixed FOLDER=tests/grading/test_recorded_cases.py "
    "ARGS=--record`.",
    "Run `make soak-fixed FOLDER=tests/grading`. If a wrong answer now passes, give its test a fixed example. If the "
    "digest in test_grader_faults.py has changed, correct it, and say in the upgrade notes that marks can change.",
)
"""What the maintainer has to do by hand after the pin has been raised."""


def latest_version() -> str:
    """Ask pip for the latest version that the grader can also use in the browser. Raises CalledProcessError."""
    command = python_command("-m", "pip", "index", "versions", "--json", "--only-binary=:all:", *PLATFORM, "hypothesis")
    answer = json.loads(subprocess.check_output(command))
    return answer["latest"]


def raise_pin(repository: Path, old: str, new: str) -> None:
    for name, pin in PINS.items():
        file = repository / name
        text = file.read_text("utf-8").replace(pin.format(old), pin.format(new))
        file.write_text(text, "utf-8", newline="\n")
