"""Keeps the machine's chance and its event loop away from a user's recipe in the simulator.

The simulator goes back to an earlier state by running a recipe again (see `object_state`), so a recipe must draw the
same random numbers and UUIDs each time. And a recipe must meet the same errors of asyncio everywhere, although a
browser and the terminal interface have a running event loop, and the grader has none.
"""

import linecache
import os
import random
import re
import sys
import threading
import time
from collections.abc import Coroutine, Hashable, Iterator
from contextlib import contextmanager
from functools import lru_cache
from typing import NoReturn

from consensus_lab.kernel.failure import files_of, is_users_file

OUTSIDE_IMPORT = re.compile(r"\b(import|from) .*\b(asyncio|random|secrets|uuid|urandom)\b")

_one_recipe_at_a_time = threading.RLock()


@lru_cache(maxsize=64)
def needs_isolation(recipe: object) -> bool:
    """Whether the file of a user's class or function imports asyncio or chance. Other recipes don't pay for that."""
    members = [recipe]
    if isinstance(recipe, type):
        members = [member for base in recipe.__mro__ for member in vars(base).values()]
    for file in filter(is_users_file, files_of(members)):
        linecache.checkcache(file)  # A learner edits the file between two runs.
        if any(OUTSIDE_IMPORT.search(line) for line in linecache.getlines(file)):
            return True
    return False


class Isolation:
    """The random numbers of one client. They depend only on its `seed`, so no two clients draw the same UUID."""

    def __init__(self, seed: str) -> None:
        self._generator_state = random.Random(seed).getstate()

    def state(self) -> Hashable:
        """Two clients with equal results here will draw the same numbers."""
        return self._generator_state

    @contextmanager
    def running(self) -> Iterator[None]:
        """In this block, `random`, `uuid.uuid4` and `secrets` draw this client's numbers, and no event loop runs."""
        with _one_recipe_at_a_time, _without_event_loop(), _urandom_from_generator():
            outer_state = random.getstate()
            try:
                random.setstate(self._generator_state)
                yield
            finally:
                self._generator_state = random.getstate()
                random.setstate(outer_state)


@contextmanager
def _urandom_from_generator() -> Iterator[None]:
    """Let this thread's calls of `os.urandom` draw from the module `random`. Other threads still get real bytes."""
    real_urandom = os.urandom
    own_thread = threading.get_ident()

    def urandom(size: int, /) -> bytes:
        return random.randbytes(size) if threading.get_ident() == own_thread else real_urandom(size)

    # `secrets` draws through the name under which `random` has imported that function.
    places = ((os, "urandom"), (random, "_urandom"))
    try:
        for module, name in places:
            setattr(module, name, urandom)
        yield
    finally:
        for module, name in places:
            setattr(module, name, real_urandom)


class _NoEventLoop:
    """Takes the place of an event loop. It refuses all work, where asyncio might otherwise find or make a real loop."""

    time = staticmethod(time.monotonic)

    def get_debug(self) -> bool:
        return False

    def create_task(self, work: object, **options: object) -> NoReturn:
        if isinstance(work, Coroutine):
            work.close()  # Otherwise Python would also warn that it was never awaited.
        raise RuntimeError("no running event loop")

    def __getattr__(self, name: str) -> NoReturn:
        raise RuntimeError("no running event loop")


@contextmanager
def _without_event_loop() -> Iterator[None]:
    """Hide the running event loop. It would accept a recipe's task, but run it only after the simulation."""
    asyncio = sys.modules.get("asyncio")  # Importing it is slow, and without it there is no loop.
    if asyncio is None:
        yield
        return
    loop = asyncio._get_running_loop()
    try:
        asyncio._set_running_loop(_NoEventLoop())
        yield
    finally:
        asyncio._set_running_loop(loop)
