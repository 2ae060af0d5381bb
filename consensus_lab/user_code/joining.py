"""Joins a learner's classes with one of the library's, so that a single object runs the rules of them all.

Boards, locks and real servers all get their classes from `join`. It uses plain inheritance, so ``super()`` in a rule
leads to the earlier classes, and finally to the library's:

    >>> class Server:
    ...     def steps(self): return ["library"]
    >>> class First(Server):
    ...     def steps(self): return ["first", *super().steps()]
    >>> class Second(Server):
    ...     def steps(self): return ["second", *super().steps()]
    >>> join(Server, [First, Second])().steps()
    ['second', 'first', 'library']

Whether the classes get in each other's way is a question for `grading.admission`. ZooKeeper's pure parts import this
module, so it must not import the simulator, or anything that uses files or clocks.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import Field, dataclass
from types import prepare_class
from typing import Any

from consensus_lab.kernel.process import Process, added_rules, arrange_rules
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr

MADE_FROM_FIELDS = ("__dataclass_fields__", "__match_args__", "__init__", "__repr__", "__eq__", "__hash__")
"""The attributes that `@dataclass` derives from the fields of a class."""


def join[T](
    base: type[T], classes: Sequence[type], *, name: str = "", module: str = "", leaving_out: Collection[type] = ()
) -> type[T]:
    """Return a new subclass of `base` and of these classes. If two of them have the same method, the later one counts.

    A process has the rules and the fields of `base`, along with those that the classes add. The new class does not
    inherit from the ancestors in `leaving_out`, so a class that was written for one base can run on another.
    By default, it has the name and the module of the last class. Raises BadInput if Python cannot combine them.
    """
    last = classes[-1] if classes else base
    bases = latest_first([base, *classes])
    if base not in bases:
        bases.append(base)  # This keeps its methods behind those of all the classes.
    try:
        metaclass = _metaclass_leaving_out(leaving_out, bases) if leaving_out else type
        joined: type[T] = metaclass(name or last.__name__, tuple(bases), {"__module__": module or last.__module__})
        if issubclass(joined, Process):
            layers = [layer for layer in reversed(joined.__mro__[1:]) if layer not in base.__mro__]
            # Each class has also inherited rules and fields, which must not bring back any that `base` has changed.
            arrange_rules(joined, [base], *map(added_rules, layers))
            if any(map(_has_generated_constructor, layers)):
                _merge_fields(joined, base, layers)
    except TypeError as error:
        names = tr(", ").join(kind.__name__ for kind in (*classes, base))
        raise BadInput(tr("Python cannot join {classes} into one class: {error}", classes=names, error=error)) from None
    return joined


def latest_first(classes: Sequence[type]) -> list[type]:
    """Return these classes in the order in which their methods count, without those that another one inherits from."""
    distinct = dict.fromkeys(reversed(classes))
    inherited = {ancestor for kind in distinct for ancestor in kind.__mro__[1:]}
    return [kind for kind in distinct if kind not in inherited]


def added_fields(kind: type) -> dict[str, Field[Any]]:
    """Return the dataclass fields that a class declares itself, by name."""
    # A dataclass lists the very `Field` objects of its ancestors beside its own.
    inherited = [field for ancestor in kind.__mro__[1:] for field in _listed_fields(ancestor).values()]
    return {name: field for name, field in _listed_fields(kind).items() if field not in inherited}


def _listed_fields(kind: type) -> dict[str, Field[Any]]:
    listed: dict[str, Field[Any]] = vars(kind).get("__dataclass_fields__", {})
    return listed


def _has_generated_constructor(kind: type) -> bool:
    """Whether `@dataclass` has written the class's `__init__`, which knows only the fields of that class."""
    code = getattr(vars(kind).get("__init__"), "__code__", None)
    return code is not None and code.co_filename.startswith("<")


def _merge_fields(joined: type, base: Any, layers: Iterable[type]) -> None:
    """Make `joined` a dataclass with the fields of `base`, followed by those that the layers add.

    `@dataclass` itself would also collect the fields that the layers have inherited. So we apply it to a model that
    has only the right ones, and take over the result. It evaluates no annotation, which may name anything.
    """
    fields: dict[str, Field[Any]] = {}
    for layer in layers:
        fields |= added_fields(layer)
    members = {
        "__dataclass_fields__": fields,
        "__dataclass_params__": base.__dataclass_params__,
        "__annotations__": {name: field.type for name, field in fields.items()},
    }
    if hasattr(joined, "__post_init__"):  # A constructor calls this method only if its own class has one.
        members["__post_init__"] = joined.__post_init__
    additions = type("Additions", (), members)
    model: type = dataclass(type(joined.__name__, (additions, base), {}))
    for name in MADE_FROM_FIELDS:
        setattr(joined, name, getattr(model, name))


def _metaclass_leaving_out(left_out: Collection[type], bases: Sequence[type]) -> type:
    """Return a metaclass for one new class with these bases, whose method resolution order lacks some ancestors."""
    usual_metaclass: Any = prepare_class("", tuple(bases))[0]

    class LeavingOut(usual_metaclass):  # type: ignore[misc]
        def mro(self) -> list[type]:
            # CPython caches no attribute lookups for a class whose metaclass has this method, which would slow down
            # every rule of a server. The order is computed only once, and subclasses inherit it.
            del LeavingOut.mro
            return [ancestor for ancestor in super().mro() if ancestor not in left_out]

    return LeavingOut
