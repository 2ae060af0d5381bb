"""Parses Python in one thread at a time.

`lesson check` grades in several threads. CPython 3.11 has one counter for the depth of all syntax trees that are being
built. If the garbage collector lets another thread run and parse meanwhile, `ast.parse` raises SystemError.
"""

from __future__ import annotations

import ast
import threading
from collections.abc import Callable
from functools import wraps
from typing import Any, TypeVar, cast

Function = TypeVar("Function", bound=Callable[..., Any])


def _in_turn(function: Function) -> Function:
    turn = threading.RLock()

    @wraps(function)
    def alone(*given: Any, **named: Any) -> Any:
        with turn:
            return function(*given, **named)

    return cast("Function", alone)


parse = _in_turn(ast.parse)
