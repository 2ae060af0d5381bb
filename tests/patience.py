"""How a test waits for another thread or process: until it has happened, on however slow a machine."""

import time
from collections.abc import Callable

PATIENCE = 120.0  # seconds, after which what never came is a failure; what comes is waited for no longer than it takes


def until(happened: Callable[[], object]) -> None:
    """Ask again and again until it has. The pauses grow, so that a long wait takes no core from the other tests."""
    begun = time.monotonic()
    while not happened():
        waited = time.monotonic() - begun
        assert waited < PATIENCE, "it never happened"
        time.sleep(min(waited / 20, 0.05))
