"""The errors for typical mistakes in a recipe, and how the line of such a mistake is found."""

import sys
from collections.abc import Coroutine
from contextlib import suppress
from traceback import walk_tb
from typing import Any

from consensus_lab.kernel.cast import PACKAGE_PREFIX
from consensus_lab.kernel.context import TimeLimit

CLIENT_PACKAGES = ("consensus_lab.zookeeper.client", "consensus_lab.zookeeper.teaching.simulation")
"""The packages that a recipe calls. Their frames are not part of the recipe."""
EVENT_LOOP_PACKAGES = ("asyncio", "pyodide")
"""The packages in which a call of asyncio can fail. The browser's event loop is Pyodide's."""
MOST_CALLS = 100
"""A recipe that makes more calls than this without ever having to wait counts as an endless loop."""


class RecipeMistake(RuntimeError):
    """A mistake in a recipe. `place` is its line, such as ``line 25``, if that is known."""

    def __init__(self, sentence: str, place: str = "") -> None:
        super().__init__(sentence)
        self.place = place


class Unrepeatable(RecipeMistake):
    """A recipe has acted differently when it ran again, for example because it reads a clock."""

    is_unrepeatable = True  # The engines, which import no subject, recognize the error by this.


class Endless(BaseException):
    """Raised inside a recipe that keeps sending requests after its session has expired.

    It is no `Exception`, because such a recipe often has an `except Exception` in its loop.
    """


def is_recipe(module: str) -> bool:
    """Whether the module of this name can be part of a recipe: it is neither the client nor the standard library."""
    top_level_package = module.partition(".")[0]
    return not module.startswith(CLIENT_PACKAGES) and top_level_package not in sys.stdlib_module_names


def place_of(error: BaseException) -> str:
    """The user's innermost line in the traceback of an error, such as ``line 25``. Empty if there is none."""
    place = ""
    for frame, line_number in walk_tb(error.__traceback__):
        module = frame.f_globals.get("__name__", "")
        if is_recipe(module) and not module.startswith((PACKAGE_PREFIX, *EVENT_LOOP_PACKAGES)):
            place = f"line {line_number}"
    return place


def comes_from_asyncio(error: Exception) -> bool:
    """Whether a call of asyncio has raised this error, or the recipe has tried to use it without importing it."""
    if isinstance(error, NameError):
        return error.name == "asyncio"
    if isinstance(error, RuntimeError) and "event loop" in str(error):  # The parts written in C have no frames.
        return True
    packages = [frame.f_globals.get("__name__", "").partition(".")[0] for frame, _ in walk_tb(error.__traceback__)]
    for package in reversed(packages):
        if package in EVENT_LOOP_PACKAGES:
            return True
        if package not in sys.stdlib_module_names:
            break
    return False


def close_quietly(coroutine: Coroutine[Any, Any, object]) -> None:
    """Close a coroutine and ignore its errors, even if its `finally` or `async with` still awaits something."""
    with suppress(Exception, TimeLimit):
        for _ in range(MOST_CALLS):  # a limit, because a wrong recipe may await again every time
            # If the coroutine awaits again, Python raises "coroutine ignored GeneratorExit", and we try once more.
            with suppress(RuntimeError):
                coroutine.close()
                return
