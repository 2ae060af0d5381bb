"""Puts the classes that a cast names as its `part` into the simulated server or client: see `zookeeper.own_parts`."""

from collections.abc import Collection, Iterable
from typing import Any

from consensus_lab.kernel.state.layout import attributes_of, slots_of
from consensus_lab.zookeeper.own_parts import OwnParts, server_parts

__all__ = ["added_fields", "classes_in", "replace_parts", "server_parts", "usual_fields"]


def classes_in(given: type) -> tuple[type, ...]:
    """The student's classes that a cast's `part` stands for. That is one class, unless it lists several in PARTS."""
    return tuple(getattr(given, "PARTS", (given,)))


def replace_parts(parts: Iterable[Any], given: type | None) -> None:
    """Change the class of each part that a student's class inherits from, so that the student's methods run in it.

    For example, a subclass of `WatchManager` becomes the class of both watch tables. None changes nothing.
    """
    if given is not None:
        OwnParts(classes_in(given)).put_into(parts)


def usual_fields(part: object) -> frozenset[str]:
    """The names of a part's attributes before its class is replaced, including those that only have a default yet."""
    return frozenset({*attributes_of(part), *vars(type(part))})


def added_fields(part: object, usual: Collection[str]) -> dict[str, Any]:
    """The attributes that a student's methods have given a part, in the order of their names. They are state, too."""
    cls = type(part)
    fields = dict(getattr(part, "__dict__", {}))
    for name in slots_of(cls):
        if name not in usual and hasattr(part, name):
            fields[name] = getattr(part, name)
    if cls.__module__ == OwnParts.__module__:
        # This class combines several others, and is in no file that a search watches. A rule reaches it as type(self).
        fields |= {f"class {name}": value for name, value in vars(cls).items() if not name.startswith("__")}
    return {name: fields[name] for name in sorted(fields) if name not in usual}
