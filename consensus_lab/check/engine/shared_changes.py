"""Notices when a rule changes a variable that all nodes share, because a search then proves nothing.

Such a variable is no part of a state. A rule that counts its tries there seems to come back to the same state, so the
search never gets to the last try. Lint finds the plain cases in the source, but not a change behind a helper.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from operator import length_hint
from types import FunctionType, ModuleType
from typing import Any, TypeVar

from consensus_lab.check.shared_state import CACHED, Variable, reachable, variables_of
from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.failure import is_users_file

T = TypeVar("T")

CHANGES = (
    "{node} changes {name}, which all nodes share and a search cannot see; keep it in a field, or in a recipe's own "
    "variable. For a cache of values that never change, use functools.cache"
)


class SharedChanges:
    """Watches the user's files behind a cast. `found` is the sentence on the first change by a rule."""

    def __init__(self, cast: Cast) -> None:
        self.found = ""
        self._modules = _modules_of(cast)
        self._look()

    def _look(self) -> None:
        self._variables: list[Variable] = [each for module in self._modules for each in variables_of(module)]
        values = [each for module in self._modules for each in reachable(module)]
        self._iterators = [(name, it, _position(it)) for name, it in values if isinstance(it, Iterator)]
        self._caches = [(it, it.cache_info().misses) for _, it in values if isinstance(it, CACHED)]

    def _changed(self) -> list[str]:
        names = [name for each in self._variables if each.has_changed() for name in each.changed_names()]
        return names + [name for name, iterator, position in self._iterators if _position(iterator) != position]

    def during(self, node: Address, step: Callable[[], T]) -> T:
        """Take a step of this node. What has changed since the last one, as by a claim, is not its doing."""
        if self.found or not self._modules:
            return step()
        if self._changed() or any(cache.cache_info().misses != misses for cache, misses in self._caches):
            self._look()
        result = step()
        if changed := self._changed():
            self.found = CHANGES.format(node=node, name=changed[0])
        return result


watching: ContextVar[SharedChanges | None] = ContextVar("watching", default=None)
"""That of the running search."""


def _position(iterator: Any) -> object:
    frame = getattr(iterator, "gi_frame", None)
    return (frame.f_lasti, repr(frame.f_locals)) if frame else (repr(iterator), length_hint(iterator))


def _modules_of(cast: Cast) -> list[ModuleType]:
    """The user's modules with the processes, with what these were given, and with whatever those modules import."""
    found: dict[str, ModuleType] = {}
    waiting: list[Any] = [each for process in cast.processes.values() for each in (process, *vars(process).values())]
    while waiting:
        value = waiting.pop()
        kind = value if isinstance(value, type | FunctionType) else type(value)
        modules = [sys.modules.get(each.__module__) for each in getattr(kind, "__mro__", [kind])]
        for module in [value] if isinstance(value, ModuleType) else filter(None, modules):
            if module.__name__ not in found and is_users_file(vars(module).get("__file__") or "<built-in>"):
                found[module.__name__] = module
                waiting += vars(module).values()
    return list(found.values())
