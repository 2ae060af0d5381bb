"""How a test waits for a page."""

import time
from collections.abc import Callable
from contextlib import suppress

from selenium.common.exceptions import NoSuchElementException, StaleElementReferenceException

from tests.patience import PATIENCE


def until[Found](condition: Callable[[], Found], patience: float = PATIENCE, *ignored: type[Exception]) -> Found:
    """The first true answer. What is not there yet, or is drawn anew while it is read, is read again.

    The pauses grow with the wait. Each question costs the browser some hundredths of a second, so at a fixed short
    pause the questions would take as much of the processor as the Python that they wait for.
    """
    begun = time.monotonic()
    while True:
        with suppress(NoSuchElementException, StaleElementReferenceException, *ignored):
            if found := condition():
                return found
        waited = time.monotonic() - begun
        assert waited < patience, "it never happened"
        time.sleep(min(0.05 + waited / 6, 1.5))
