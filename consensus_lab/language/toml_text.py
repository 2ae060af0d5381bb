"""Parses the TOML of descriptors, lessons and turns, so that every mistake in it is a ValueError with a reason."""

import tomllib
from collections.abc import Mapping
from functools import lru_cache
from typing import Any

from consensus_lab.language.bad_input import BadInput

DEEPEST = 100
"""The most levels of tables and arrays. Our formats have fewer than ten, and their readers are recursive."""
TOO_DEEP = f"its tables and arrays are nested more than {DEEPEST} levels deep"


@lru_cache(maxsize=128)
def parsed_toml(text: str) -> Mapping[str, Any]:
    """Parse a text only once, because screens and pages ask for the same files again and again. Raises ValueError.

    All callers share the result, so none may change it.
    """
    try:
        table = tomllib.loads(text)
    except RecursionError:
        raise BadInput(TOO_DEEP) from None
    if _depth_of(table) > DEEPEST:
        raise BadInput(TOO_DEEP)
    return table


def _depth_of(table: dict[str, Any]) -> int:
    level: list[dict[str, Any] | list[Any]] = [table]
    depth = 0
    while level:
        depth += 1
        values: list[Any] = []
        for container in level:
            values.extend(container.values() if isinstance(container, dict) else container)
        level = [value for value in values if isinstance(value, dict | list)]
    return depth
