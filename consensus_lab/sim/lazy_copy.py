"""Copies of a process that copy a field only when a rule reads it.

A step runs on a copy of the process, because the world before it stays as it is. Most rules touch few fields: a ZAB
server has forty, and answers a ping after reading five. So during a rule the copy is of a subclass that knows the
original, and its missing fields are looked up there by descriptors. `completed` makes an ordinary process of it.
Containers that were never read are then shared by both, which is safe because neither changes any more.

A user's process is always copied whole. Two of its fields may refer to one object, so that a rule can change a field
without reading it.
"""

from dataclasses import MISSING, fields
from functools import cache
from inspect import getattr_static
from types import FunctionType
from typing import Any

from consensus_lab.kernel.process import Process
from consensus_lab.kernel.state.copying import own
from consensus_lab.kernel.state.layout import (
    ATOMS,
    UnsupportedState,
    found_in,
    is_immutable,
    is_users_class,
    known_immutable,
)
from consensus_lab.sim.names_used import REVEALING, names_used_by

ORIGINAL = "__original__"
"""The key in a lazy copy's `__dict__` under which it keeps the `__dict__` of the original."""
FEW = 4
"""A process with fewer containers than this is copied whole, because that is faster than looking up its fields."""
_set_class = vars(object)["__class__"].__set__
"""Changes the class of an object. An assignment would fail on a lazy copy, whose `__class__` is a property."""


def lazy_copy(process: Process, few: int = FEW) -> Process:
    """Copy a process for one step, so that each field is copied only when the rule first reads it.

    Call `completed` after the step. A process with fewer than `few` containers, such as lists and dicts, is copied at
    once.
    """
    cls: Any = type(process)
    container_count, lazy_names = _examine(cls)
    if container_count < few or not container_count:  # a count of 0 rules out a lazy copy, whatever `few` is
        return process.clone()
    original = process.__dict__
    attributes = {ORIGINAL: original}
    if [*original] != lazy_names:  # a quick test whether the attributes are exactly the expected fields
        # The process may have attributes for which the subclass has no descriptor. These may refer to other fields.
        for name, value in original.items():
            if name not in lazy_names:
                if not is_immutable(value):
                    return process.clone()
                attributes[name] = value
    copy = object.__new__(_lazy_subclass(cls))
    copy.__dict__ = attributes
    return copy


def completed(copy: Process) -> Process:
    """Turn a lazy copy into an ordinary process. Neither it nor the original may change from now on.

    It stays the same object, because a rule may have kept a method of it. Any other process stays as it is.
    """
    attributes = copy.__dict__
    if ORIGINAL in attributes:
        _set_class(copy, type(copy).__base__)  # the base of the lazy subclass is the ordinary class
        original = attributes.pop(ORIGINAL)
        copy.__dict__ = original | attributes  # the fields that the rule never touched are shared
    return copy


def _copy_attribute(cls: type, name: str, value: Any) -> Any:
    """Copy the value of one attribute. If that is impossible, raise the same TypeError as `Process.clone`."""
    if type(value) is FunctionType:  # our classes keep functions only as settings
        return value
    try:
        return own(value)
    except (UnsupportedState, RecursionError) as error:
        raise found_in(f"{cls.__name__}.{name}", error) from None


class _LazyField:
    """A descriptor that copies a field from the original when the field is first read.

    It stores the value in the copy's `__dict__`, where Python finds it from then on without calling the descriptor.
    """

    def __init__(self, name: str, default: Any) -> None:
        self.name = name
        self.default = default  # what the process's class has under this name, or MISSING

    def __get__(self, copy: Any, cls: Any = None) -> Any:
        try:
            attributes = copy.__dict__
            value = attributes[ORIGINAL][self.name]
        except AttributeError, KeyError:  # the field is read from the class, or was deleted
            if self.default is not MISSING:
                return self.default
            text = f"{cls.__name__!r} object has no attribute {self.name!r}"
            raise AttributeError(text, name=self.name, obj=copy) from None
        # A value needs no copy if its type is immutable, or if this very object was found to be immutable before.
        if type(value) not in ATOMS and id(value) not in known_immutable:
            value = _copy_attribute(cls, self.name, value)
        attributes[self.name] = value
        return value


def _copy_remaining_fields(copy: Process) -> dict[str, Any]:
    """Copy the fields that a lazy copy has not read yet. Returns all of its attributes, in the original's order."""
    attributes = vars(copy)
    original: dict[str, Any] = attributes[ORIGINAL]
    for name in original:
        getattr(copy, name, None)  # reading a field copies it
    return original | attributes


def _delete_attribute(copy: Any, name: str) -> None:
    """The `__delattr__` of a lazy copy.

    We first copy all remaining fields and drop the link to the original. Otherwise the next read would fetch the
    deleted attribute from there again.
    """
    ordinary_class: Any = type(copy).__base__
    copy.__dict__ = _copy_remaining_fields(copy) | {ORIGINAL: {}}
    ordinary_class.__delattr__(copy, name)


def _reduce(copy: Any, protocol: Any) -> Any:
    """The `__reduce_ex__` of a lazy copy. It lets `copy.copy` and `pickle` make an ordinary process."""
    ordinary_class: Any = type(copy).__base__
    process: Any = object.__new__(ordinary_class)
    process.__dict__ = {name: value for name, value in _copy_remaining_fields(copy).items() if name != ORIGINAL}
    return process.__reduce_ex__(protocol)


@cache
def _examine(cls: Any) -> tuple[int, list[str]]:
    """Return the number of a class's fields that hold containers, and the names of the fields that can be copied
    lazily.

    A lazy copy belongs to a subclass, which a method could notice by calling `type` or `vars`. For such a class we
    return 0 containers, so that its processes are always copied at once.
    """
    lazy_names = []
    container_count = 0
    for field in fields(cls):
        has_descriptor = hasattr(getattr_static(cls, field.name, None), "__get__")
        if not has_descriptor:
            lazy_names.append(field.name)
            if field.default_factory is not MISSING:  # as in field(default_factory=list)
                container_count += 1
    may_notice_subclass = bool(REVEALING & names_used_by(cls))
    if may_notice_subclass or is_users_class(cls):
        container_count = 0
    return container_count, lazy_names


@cache
def _lazy_subclass(cls: Any) -> type[Process]:
    """Make the subclass for lazy copies of this class. As far as possible, it poses as the class itself."""
    _, lazy_names = _examine(cls)
    namespace: dict[str, Any] = {name: _LazyField(name, getattr_static(cls, name, MISSING)) for name in lazy_names}
    namespace |= {
        "__module__": cls.__module__,
        "__qualname__": cls.__qualname__,
        "__class__": property(lambda _: cls),
        "__delattr__": _delete_attribute,
        "__reduce_ex__": _reduce,
    }
    return type(cls.__name__, (cls,), namespace)
