"""How many times as fast this version is as the released one: the simulator, the checker, and grading.

The ratio is of processor times. Both versions work at the same time on the same core, each run in a new process, and
this version repeats its work until the released one is done. So a machine whose speed changes from minute to minute
slows both alike. The released version is taken from the repository's history. Its lessons had fewer exercises
and tests.
"""

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import harmonic_mean

from tests.project.released.history import COMMITS, source_of
from tests.tools.bench.workloads import WORK

RELEASED = COMMITS["0.1.0"]
HERE = Path(__file__).parents[3]


def main() -> None:
    """Print a line for each kind of work."""
    try:
        folder = Path(source_of(RELEASED).name)
    except LookupError as error:
        print(f"released: {error}")
        return
    print(f"{'work for each second of processor time':<40}{'released':>10}{'now':>10}{'ratio':>7}")
    for name in WORK:
        before, now = side_by_side(name, folder)
        print(f"{name:<40}{amount(before):>10}{amount(now):>10}{now / before:>7.1f}", flush=True)


def side_by_side(name: str, released: Path) -> tuple[float, float]:
    """The work that the released version and this one do in a second."""
    with ThreadPoolExecutor(1) as other:
        before, now = other.submit(speed, name, released), [speed(name, HERE)]
        while not before.done():
            now.append(speed(name, HERE))
    return before.result(), harmonic_mean(now)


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
