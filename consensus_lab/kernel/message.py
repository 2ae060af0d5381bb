"""Messages, and the three that every node gets from its host: Start, Recovered and Disconnected.

A message is a frozen dataclass with slots. It cannot change after it is sent, and two messages are equal only if they
are of the same class. (With a NamedTuple, ``Yes("t") == No("t")`` would be true.)
"""

from collections.abc import Callable
from dataclasses import MISSING, dataclass, fields, is_dataclass
from functools import wraps
from typing import Any, cast, dataclass_transform

Address = str
"""The name of a node, such as ``"p1"``. Addresses are compared and sorted as strings."""


@dataclass_transform(frozen_default=True)
def message[T](cls: type[T]) -> type[T]:
    """Turn a class into a message, which is a frozen dataclass with slots. Records and timers are also messages."""
    return value(cls)


@dataclass_transform(frozen_default=True)
def value[T](cls: type[T]) -> type[T]:
    """Make a class a frozen dataclass with slots and a fast `__init__`."""
    defined_by_author = set(vars(cls))  # noted first, because `dataclass` adds methods of its own
    frozen_class = dataclass(frozen=True, slots=True)(cls)
    if "__init__" not in defined_by_author:
        _install_fast_init(frozen_class)
    if "__setstate__" not in defined_by_author:
        cast(Any, frozen_class).__setstate__ = _unpickle
    return frozen_class


def defaults_of(kind: Any) -> dict[str, Any]:
    """The defaults of a message class or a NamedTuple, by field. A stored value that lacks a field gets its default."""
    if not is_dataclass(kind):
        return dict(getattr(kind, "_field_defaults", {}))
    defaults = {field.name: field.default for field in fields(kind) if field.default is not MISSING}
    for field in fields(kind):
        if field.default_factory is not MISSING:
            defaults[field.name] = field.default_factory()
    return defaults


def _unpickle(instance: Any, stored_values: list[Any]) -> None:
    """Fill a message from a pickle, such as a failing case. Fields that are newer than the pickle get defaults."""
    all_fields = fields(instance)
    lacks_fields = len(stored_values) < len(all_fields)
    values = defaults_of(type(instance)) if lacks_fields else {}
    for field, stored in zip(all_fields, stored_values, strict=False):
        values[field.name] = stored
    for name, content in values.items():
        object.__setattr__(instance, name, content)


def _install_fast_init(cls: Any) -> None:
    """Replace the `__init__` of a frozen dataclass with one that does the same in two thirds of the time.

    The `__init__` that dataclass writes for a frozen class looks up each slot by name. The new one calls the setter of
    each slot directly. For a class with the fields `term` and `vote`, its source is::

        def __init__(__made, term, vote): __fill_term(__made, term); __fill_vote(__made, vote)

    Our own names begin with underscores, because a user may give a field any other name, even `self`. A class with a
    `__post_init__`, a default factory or keyword-only fields keeps its `__init__`.
    """
    all_fields = fields(cls)
    are_plain = all(field.init and not field.kw_only and field.default_factory is MISSING for field in all_fields)
    if not are_plain or hasattr(cls, "__post_init__"):
        return
    names = [field.name for field in all_fields]
    namespace: dict[str, Any] = {f"__fill_{name}": getattr(cls, name).__set__ for name in names}
    parameters = ", ".join(["__made", *names])
    body = "; ".join(f"__fill_{name}(__made, {name})" for name in names) or "pass"
    exec(f"def __init__({parameters}): {body}", namespace)

    usual_init = cls.__init__
    cls.__init__ = wraps(usual_init)(namespace["__init__"])
    cls.__init__.__defaults__ = usual_init.__defaults__


def maker[**Parts, T](kind: Callable[Parts, T]) -> Callable[Parts, T]:
    """Return a function that makes the same objects as this message class, in half of the time.

    The simulator makes about ten such objects in each step. Filling a frozen object takes a call for each slot, while
    an ordinary assignment is many times faster. So the function fills an object of an unfrozen subclass, and then
    changes its class. For a class with the fields `term` and `vote`, its source is::

        def make(term, vote):
            __made = __unfrozen()
            __made.term = term
            __made.vote = vote
            __made.__class__ = __kind
            return __made

    The message class must not have a `__post_init__` or a default factory.
    """
    cls: Any = kind
    # The subclass is unfrozen because it takes these methods from `object` again.
    attributes = {name: vars(object)[name] for name in ("__init__", "__setattr__", "__delattr__")}
    unfrozen = type(cls.__name__, (cls,), {"__slots__": (), "__module__": cls.__module__, **attributes})

    names = [field.name for field in fields(cls)]
    lines = [f"def make({', '.join(names)}):", "__made = __unfrozen()"]
    lines += [f"__made.{name} = {name}" for name in names]
    lines += ["__made.__class__ = __kind", "return __made"]
    namespace: dict[str, Any] = {"__unfrozen": unfrozen, "__kind": cls}
    exec("\n ".join(lines), namespace)

    make = namespace["make"]
    make.__defaults__ = cls.__init__.__defaults__
    return cast(Callable[Parts, T], make)


def unchanging(content: Any) -> Any:
    """Return `content` if it is immutable, as a message or a record must be.

    Raises TypeError with the name of a mutable field, and also if `content` is a class instead of an object of it.
    """
    try:
        hash(content)  # fails if any part of it is a list, a set or a dict
    except TypeError:
        raise TypeError(f"{type(content).__name__} {_why_mutable(content)}; use a tuple or a frozenset") from None
    if isinstance(content, type):
        names = ", ".join(field.name for field in fields(content)) if is_dataclass(content) else ""
        raise TypeError(f"{content.__name__} is a class, not a message: write {content.__name__}({names})")
    return content


def _why_mutable(content: Any) -> str:
    """The rest of an error message that begins with the name of the content's class."""
    if is_dataclass(content):
        for field in fields(content):
            part = getattr(content, field.name)
            if not is_hashable(part):
                return f"holds a {type(part).__name__} in its field {field.name}, which could change after it was sent"
    return "is not a @message, and could change after it was sent"


def is_hashable(content: Any) -> bool:
    """Whether the value has a hash. It has none if it contains a list, a set or a dict, as a student's message may."""
    try:
        hash(content)
    except TypeError:
        return False
    return True


@message
class Start:
    """The node has started for the first time. Every process that has a rule for this message receives it once."""


@message
class Recovered:
    """The node is up again after a crash, and its journal has been replayed with `Process.restore`."""


@message
class Disconnected:
    """The connection to `peer` was lost, along with all messages in flight in either direction. FIFO links only."""

    peer: Address
