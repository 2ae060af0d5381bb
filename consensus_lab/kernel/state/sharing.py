"""The mutable objects that a node refers to, but does not own.

A rule may store a global object in a field, and later test ``self.role is LEADER``. A cast may give one list of peers
to all of its nodes. A copy of a process keeps referring to such an object, as it would in plain Python. That is sound
only while the object stays as it is, so `kernel.state.freezing` refuses one that has changed.
"""

import sys
from collections.abc import Hashable, Iterator, Mapping
from dataclasses import dataclass, fields, is_dataclass
from functools import cache
from types import FunctionType, ModuleType
from typing import Any

from consensus_lab.kernel.introspection import names_in
from consensus_lab.kernel.state.layout import PACKAGE_PREFIX, is_immutable, is_users_class, objects_in


@dataclass
class SharedObject:
    """An object that several nodes can reach."""

    value: Any  # this keeps it alive, so that no other object gets its id
    name: str  # such as "LEADER" or "s1.peers"
    position: int  # among all objects that can be reached by that name
    first_form: Hashable = None  # its frozen form when it was first found in the state of a node


shared_objects: dict[int, SharedObject] = {}
"""All such objects, by their id."""


def note_shared_objects(processes: Mapping[str, Any]) -> None:
    """Find the objects that the user's processes in a cast share with each other."""
    first_owners: dict[int, tuple[Any, SharedObject]] = {}
    default_ids: set[int] = set()

    def is_private(value: Any) -> bool:
        """Python makes the default of a field only once, but each real server would make its own."""
        if id(value) in default_ids or is_immutable(value):
            return True
        default_ids.update(_default_ids(value))
        return False

    for address, process in processes.items():
        if not is_users_class(type(process)):
            continue
        default_ids.update(_default_ids(process))
        for name, value in vars(process).items():
            for position, part in enumerate(objects_in(value, skip=is_private)):
                if id(part) not in first_owners:
                    first_owners[id(part)] = (process, SharedObject(part, f"{address}.{name}", position))
                owner, candidate = first_owners[id(part)]
                if owner is not process:
                    shared_objects.setdefault(id(part), candidate)


def _default_ids(value: Any) -> list[int]:
    return [id(field.default) for field in fields(value)] if is_dataclass(value) else []


@cache
def note_global_objects(cls: Any) -> None:
    """Find the global objects that the methods of a user's class, or of the classes beside it, refer to by name."""
    for ancestor in cls.__mro__:
        module = sys.modules.get(ancestor.__module__)
        package = ancestor.__module__.partition(".")[0]
        if module is not None and f"{package}." != PACKAGE_PREFIX and package not in sys.stdlib_module_names:
            _note_globals_of(module)


@cache
def _note_globals_of(module: ModuleType) -> None:
    variables = list(vars(module).items())
    classes = [value for _, value in variables if isinstance(value, type) and value.__module__ == module.__name__]
    used_names: set[str] = set()
    states_of_rules: set[int] = set()  # the ids of the objects in ``@upon(Kind, when=STATE)``
    for cls in classes:
        field_names = getattr(cls, "__dataclass_fields__", ())
        for name, value in vars(cls).items():
            if name not in field_names:
                variables.append((f"{cls.__name__}.{name}", value))
        for method in _methods_of(cls):
            used_names |= names_in(method.__code__)
            for _, states in getattr(method, "upon", ()):
                states_of_rules.update(map(id, states))

    for full_name, value in variables:
        name = full_name.rpartition(".")[2]
        is_used = name in used_names or id(value) in states_of_rules or type(value) is object
        is_method = hasattr(type(value), "__get__")
        if is_used and not is_method and not name.startswith("__"):
            for position, part in enumerate(objects_in(value, skip=_needs_no_watching)):
                shared_objects.setdefault(id(part), SharedObject(part, full_name, position))


def _needs_no_watching(value: Any) -> bool:
    """A global cast or process is only the pattern from which each run copies its own."""
    is_process = hasattr(type(value), "RULES")
    return is_process or not is_users_class(type(value)) or is_immutable(value)


def _methods_of(cls: type) -> Iterator[FunctionType]:
    for member in vars(cls).values():
        if isinstance(member, property):
            member = member.fget
        elif isinstance(member, staticmethod | classmethod):
            member = member.__func__
        if isinstance(member, FunctionType):
            yield member
