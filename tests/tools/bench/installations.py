"""Installations like those of our users, and their times, for the benchmarks of starting up.

Our own environment would flatter us, because the plugins of our test tools slow down every run of pytest, including
the empty one with which we compare. The two installers differ too: pip compiles every module, and uv compiles none.
"""

import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import median
from typing import NamedTuple

REPOSITORY = Path(__file__).parents[3]
INSTALLERS = ("pip", "uv")


class Seconds(NamedTuple):
    clock: float
    cpu: float


def median_of(times: list[Seconds]) -> Seconds:
    return Seconds(median(taken.clock for taken in times), median(taken.cpu for taken in times))


def install(installer: str, source: Path, folder: Path) -> Path:
    """Install the package from this source tree into a new environment of our Python, and return its interpreter."""
    python = folder / "bin" / "python"
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", folder], check=True)
    wanted = ["--quiet", "--constraint", str(source / "constraints.txt"), str(source)]
    if installer == "pip":
        subprocess.run([sys.executable, "-m", "pip", "--python", python, "install", *wanted], check=True)
    else:
        subprocess.run(["uv", "pip", "install", "--python", python, *wanted], check=True)
    return python


@contextmanager
def installed_by(installer: str) -> Iterator[Path]:
    """Provide the interpreter of a temporary installation of this repository."""
    with tempfile.TemporaryDirectory() as folder:
        yield install(installer, REPOSITORY, Path(folder))


def users_environment(home: Path) -> dict[str, str]:
    """The environment variables of a user who has this home folder, and no settings for Python or pytest."""
    settings = ("XDG_", "PYTHON", "PYTEST_", "CONSENSUS_LAB_")
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(settings)}
    return inherited | {"HOME": str(home)}
