"""Copies the state of a node, as `kernel.state.layout` defines it.

Each simulated step runs on a copy of its process, so this is written for speed. Unlike `copy.deepcopy`, it copies only
what can change. Immutable values, such as messages and records, are shared by the copy and the original. An object
that has two names is copied once, so that it has both names in the copy, too.
"""

from collections.abc import Callable
from types import FunctionType
from typing import Any

from consensus_lab.kernel.state.freezing import unchanged_form
from consensus_lab.kernel.state.layout import (
    ATOMS,
    UnsupportedState,
    found_in,
    is_immutable,
    is_users_class,
    known_immutable,
    layout_of,
)
from consensus_lab.kernel.state.sharing import note_global_objects, shared_objects

Copies = dict[int, Any]
"""The copies that have been made so far, by the id of their original."""

COPIERS: dict[type, Callable[[Any], Any]] = {}
"""A class of the library that knows a faster way to copy its objects may register it here."""


def own(value: Any) -> Any:
    """Return a copy of `value` that shares no mutable part with it. Raises UnsupportedState, as for an open file."""
    return _copy(value, {})


def as_received(message: Any, receiver: object) -> Any:
    """Return a message or a record as a network or a disk would deliver it: with its own copy of any mutable part."""
    if not is_users_class(type(receiver)) or is_immutable(message):  # our rules never change what they receive
        return message
    try:
        return own(message)
    except UnsupportedState as error:
        raise found_in(type(message).__name__, error) from None


def _copy(value: Any, copies: Copies) -> Any:
    identity = id(value)
    if identity in copies:
        return copies[identity]
    if identity in shared_objects:
        unchanged_form(shared_objects[identity])
        return value

    # The three usual containers have shortcuts. Each is noted before its items are copied, which may refer to it.
    value_type = type(value)
    if value_type is list or (value_type is dict and _are_immutable(value)):
        duplicate = copies[identity] = value.copy()
        for key, item in enumerate(value) if value_type is list else value.items():
            if id(item) not in known_immutable and type(item) not in ATOMS:
                duplicate[key] = _copy(item, copies)
        return duplicate
    if value_type is set and _are_immutable(value):
        duplicate = copies[identity] = set(value)
        return duplicate

    if is_immutable(value):
        return value
    if value_type in COPIERS:
        return COPIERS[value_type](value)
    return copy_object(value, copies)


def _are_immutable(keys: Any) -> bool:
    for key in keys:
        if type(key) not in ATOMS and id(key) not in known_immutable and not is_immutable(key):
            return False
    return True


def copy_object(original: Any, copies: Copies) -> Any:
    """Copy a mutable object. This is `rebuild`, with a shortcut for an object that has nothing but a `__dict__`."""
    cls: Any = type(original)
    layout = layout_of(cls)
    if not layout.is_ours:
        note_global_objects(cls)
    if layout.base is not object or layout.slots or not layout.has_dict:
        return rebuild(original, copies, _copy)

    duplicate = copies[id(original)] = object.__new__(cls)
    attributes = original.__dict__.copy()
    object.__setattr__(duplicate, "__dict__", attributes)
    for name, value in attributes.items():
        if type(value) in ATOMS or id(value) in known_immutable:
            continue
        if layout.is_ours and type(value) is FunctionType:  # our classes keep functions only as settings
            continue
        try:
            attributes[name] = _copy(value, copies)
        except (UnsupportedState, RecursionError) as error:
            raise found_in(name, error) from None
    return duplicate


def rebuild(original: Any, copies: Copies, convert: Callable[[Any, Copies], Any]) -> Any:
    """Return a new object of the same class, in which `convert` was applied to each item and each attribute."""
    layout = layout_of(type(original))
    storage = layout.storage
    items = list(storage.items(original))
    copies[id(items)] = items  # Some items were made just now. This keeps their ids from being used again.
    if storage.fill is None:
        items = [convert(item, copies) for item in items]
        if id(original) in copies:  # one of its items refers to it, so it has been rebuilt meanwhile
            return copies[id(original)]
    duplicate = copies[id(original)] = storage.make(original, items)

    # One of its parts may have the object in a set, and so need its hash. The old attributes serve for that at first.
    attributes = layout.attributes(original)
    for name, value in attributes.items():
        layout.assign(duplicate, name, value)
    for name, value in attributes.items():
        try:
            layout.assign(duplicate, name, convert(value, copies))
        except (UnsupportedState, RecursionError) as error:
            raise found_in(name, error) from None
    if storage.fill is not None:
        storage.fill(duplicate, [convert(item, copies) for item in items])
    return duplicate
