"""Decides what `breakpoint()` does in a user's rules."""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType


@contextmanager
def breakpoints(reached: Callable[[FrameType], object] = lambda frame: None) -> Iterator[None]:
    """In this block `breakpoint()` calls `reached` with the frame in which it stands. By default it does nothing.

    As a decorator, ``@breakpoints()`` marks a function that only repeats runs, in which a debugger must not stop.
    """

    def hook(*_: object, **__: object) -> object:
        return reached(sys._getframe(1))

    previous_hook = sys.breakpointhook
    sys.breakpointhook = hook
    try:
        yield
    finally:
        sys.breakpointhook = previous_hook
