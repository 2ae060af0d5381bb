"""Reads what the file of a recipe declares for its runs, such as `NODES`."""

import sys
from collections.abc import Callable
from typing import Any


def declared(recipe: Callable[..., Any] | None, name: str, otherwise: Any) -> Any:
    """The value of this variable in a recipe's file, or else `otherwise`.

    If the recipe is a class, the files of its base classes are searched, too.
    """
    definitions = recipe.__mro__ if isinstance(recipe, type) else (recipe,)
    for definition in definitions:
        module = sys.modules.get(getattr(definition, "__module__", ""))
        value = getattr(module, name, None)
        if value is not None:
            return value
    return otherwise
