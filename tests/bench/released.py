"""How many times as fast this version is as the released one: the simulator, the checker, and grading.

Both versions do the same work in turn, each in a new process, and the ratio is of their processor times. So the load
and the speed of the machine matter little. A line shows the round with the median ratio. The released version is taken
from the repository's history. Its lessons had fewer exercises and tests.
"""

from __future__ import annotations

import io
import os
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from tests.bench.workloads import WORK

RELEASED = "8fc0a9f"
HERE = Path(__file__).parents[2]
ROUNDS = 3


def main() -> None:
    """Print a line for each kind of work."""
    archive = subprocess.run(["git", "-C", HERE, "archive", RELEASED, "consensus_lab", "lessons"], capture_output=True)
    if archive.returncode:
        print(f"released: the history here lacks {RELEASED}: git fetch --unshallow")
        return
    with tempfile.TemporaryDirectory(prefix="released-") as folder:
        with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
            files.extractall(folder, filter="data")
        print(f"{'work for each second of processor time':<40}{'released':>10}{'now':>10}{'ratio':>7}")
        for name in WORK:
            turns = [(speed(name, Path(folder)), speed(name, HERE)) for _ in range(ROUNDS)]
            before, now = sorted(turns, key=lambda turn: turn[1] / turn[0])[ROUNDS // 2]
            print(f"{name:<40}{amount(before):>10}{amount(now):>10}{now / before:>7.1f}", flush=True)


def amount(work: float) -> str:
    """``32,800``; ``0.35`` of a lesson."""
    return f"{work:,.0f}" if work > 10 else f"{work:.2f}"


def speed(name: str, version: Path) -> float:
    """The work that this version does in a second."""
    work = [sys.executable, Path(__file__).with_name("workloads.py"), name]
    told = subprocess.run(
        work, env=os.environ | {"PYTHONPATH": str(version)}, check=True, capture_output=True, cwd="/", text=True
    )
    return float(told.stdout)


if __name__ == "__main__":
    main()
