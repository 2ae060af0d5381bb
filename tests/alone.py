"""How a test counts the objects of a process: in a new one, where no other test has left any.

The kernel and the checker keep values in caches for the whole process, and empty a cache when it is full. What an
earlier test has put there becomes garbage at that moment, which may lie in the middle of any later test. No call of
`gc.collect()` beforehand prevents that.
"""

import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

REPO = Path(__file__).resolve().parents[1]


def in_a_new_process(check: Callable[[], None]) -> None:
    """Call this function of a test module in a new Python. If it raises, the test fails with its traceback."""
    program = f"from {check.__module__} import {check.__name__}; {check.__name__}()"
    done = subprocess.run([sys.executable, "-c", program], cwd=REPO, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
