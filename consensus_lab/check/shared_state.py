"""The variables of a student's file that all servers share: those of the module and of its classes, default values of
parameters, and whatever is in them.

In the simulator all servers run in one Python process, so such a variable is a network without loss and a disk that
no crash tears. But to change one is not always wrong: it may be the cache of a pure function, or count calls for
`print`. What matters is whether a rule *does* something else because of it. So a project's guard keeps what each
variable held when the file was loaded. Once any has changed, it runs each rule twice, with the old contents and with
the new, and compares. Contents are put back into the same objects, so that `is` and all aliases mean what they did.
"""

from __future__ import annotations

import gc
import sys
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from enum import Enum
from functools import cache, partial
from operator import length_hint
from types import CellType, FunctionType, MemberDescriptorType, MethodType, ModuleType, SimpleNamespace
from typing import Any, TypeVar

from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.failure import is_users_file

MOST_VARIABLES = 2_000
MOST_CHANGED = 2_000
"""Items in the changed variables. Beyond that they are put back as they were: a cache is then filled anew."""
MISSING = object()
CACHED = type(cache(id))


class Variable:
    """One object that can change, with a shallow copy of what it held at first."""

    def __init__(self, name: str, holder: Any) -> None:
        self.name, self.holder = name, holder
        self.is_container = isinstance(holder, list | dict | set | deque | bytearray)
        self.first = self.content()

    def content(self) -> Any:
        if isinstance(self.holder, CellType):
            return {"cell_contents": self.holder.cell_contents}
        return self.holder.copy() if self.is_container else dict(_attributes(self.holder))

    def has_changed(self) -> bool:
        """It is asked after every step, so the usual answer must take one comparison."""
        if self.is_container:
            return bool(self.holder != self.first)
        if (self.content() if isinstance(self.holder, CellType) else _attributes(self.holder)) == self.first:
            return False
        if not self.changed_names():  # only Python's own, such as __slotnames__
            self.first = self.content()
        return bool(self.changed_names())

    def changed_names(self) -> list[str]:
        now = self.content()
        if self.is_container or isinstance(self.holder, CellType):
            return [self.name] * (now != self.first)
        names = (name for name in now | self.first if not name.startswith("__"))
        changed = [name for name in names if now.get(name, MISSING) is not self.first.get(name, MISSING)]
        return changed if isinstance(self.holder, ModuleType) else [f"{self.name}.{name}" for name in changed]

    def put(self, content: Any) -> None:
        holder = self.holder
        if self.is_container:
            holder.clear()
            holder.update(content) if isinstance(holder, dict | set) else holder.extend(content)
            return
        now = self.content()
        for name in (name for name in now | content if not name.startswith("__")):
            if name not in content:
                delattr(holder, name)
            elif now.get(name, MISSING) is not content[name]:
                setattr(holder, name, content[name])


def variables_of(module: ModuleType) -> list[Variable]:
    """All that can be reached from a module, can change, and is the student's."""
    found: list[Variable] = []
    for name, value in reachable(module):
        with suppress(TypeError, ValueError):  # a container of its own kind, or a cell that is still empty
            found += [Variable(name, value)] if len(found) < MOST_VARIABLES and _can_change(value, module) else []
    return found


def reachable(module: ModuleType) -> Iterator[tuple[str, Any]]:
    """Each object in a module's variables, with the name that leads to it."""
    seen: set[int] = set()
    waiting: deque[tuple[str, Any]] = deque([("", module)])
    while waiting:
        name, value = waiting.popleft()
        if id(value) not in seen:
            seen.add(id(value))
            yield name, value
            with suppress(TypeError, ValueError):
                waiting.extend(_parts(name, value, module))


def _attributes(value: Any) -> Any:
    if hasattr(value, "__dict__"):
        return vars(value)
    slots = (name for name in dir(type(value)) if isinstance(getattr(type(value), name), MemberDescriptorType))
    return {name: getattr(value, name) for name in slots if hasattr(value, name)}


def _is_own(value: Any, module: ModuleType) -> bool:
    kind = value if isinstance(value, type | FunctionType | MethodType | CACHED) else type(value)
    return value is module or kind is SimpleNamespace or kind.__module__ == module.__name__


def _can_change(value: Any, module: ModuleType) -> bool:
    """Messages, enums and functions without attributes are left out: each variable costs time after every step."""
    if isinstance(value, list | dict | set | deque | bytearray):
        return True
    if isinstance(value, CellType):
        return not isinstance(value.cell_contents, type | FunctionType)
    if not _is_own(value, module) or isinstance(value, Enum | tuple | MethodType | CACHED):
        return False
    if isinstance(value, FunctionType):
        return any(name != "upon" and not name.startswith("__") for name in vars(value))
    kind = value if isinstance(value, type) else type(value)
    return not issubclass(kind, Enum) and not getattr(getattr(kind, "__dataclass_params__", None), "frozen", False)


def _parts(name: str, value: Any, module: ModuleType) -> Iterator[tuple[str, Any]]:
    if isinstance(value, dict | list | tuple | deque):
        yield from ((name, part) for part in (value.values() if isinstance(value, dict) else value))
    elif isinstance(value, CellType):
        yield name, value.cell_contents
    elif isinstance(value, staticmethod | classmethod):
        yield name, value.__func__
    elif isinstance(value, MethodType | partial | CACHED) and _is_own(getattr(value, "func", value), module):
        for held in gc.get_referents(value):  # a cache's own dict may grow, but what is in it must not change
            yield from ((name, part) for part in (held.values() if type(held) is dict else [held]))
    elif _is_own(value, module) and not (isinstance(value, type) and issubclass(value, Enum)):
        named = (each for each in _attributes(value).items() if not each[0].startswith("__"))
        yield from ((f"{name}.{key}".lstrip("."), part) for key, part in named if key not in ("upon", "RULES"))
        if isinstance(value, FunctionType):
            code = value.__code__
            yield from zip(reversed(code.co_varnames[: code.co_argcount]), reversed(value.__defaults__ or ()))  # noqa: B905
            yield from (value.__kwdefaults__ or {}).items()
            yield from zip(code.co_freevars, value.__closure__ or (), strict=True)


@contextmanager
def as_at_first(changed: list[Variable]) -> Iterator[None]:
    """Let these variables hold their first contents for a while."""
    now = [variable.content() for variable in changed]
    put_back(changed)
    try:
        yield
    finally:
        if sum(len(new) - len(old.first) for new, old in zip(now, changed, strict=True)) > MOST_CHANGED:
            now = [variable.first for variable in changed]
        for variable, content in zip(changed, now, strict=True):
            variable.put(content)


def put_back(variables: Iterable[Variable]) -> None:
    for variable in variables:
        variable.put(variable.first)


# -- changes during a search -------------------------------------------------------------------------------------------
# Notices when a rule changes a variable that all nodes share, because a search then proves nothing.
#
# Such a variable is no part of a state. A rule that counts its tries there seems to come back to the same state, so the
# search never gets to the last try. Lint finds the plain cases in the source, but not a change behind a helper.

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
        """Take a step of this node. What has changed since the last one, as by an invariant, is not its doing."""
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
