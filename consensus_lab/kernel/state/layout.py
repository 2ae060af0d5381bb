"""What the state of a node is: everything that can be reached from the attributes of its process.

Every value consists of *items*, such as the elements of a list, and of *attributes*, which it keeps in its `__dict__`
or in slots. `layout_of` says how to read both for any class. Copying (`kernel.state.copying`) and comparing
(`kernel.state.freezing`) are built on it, and every cache asks `is_immutable` before it remembers a value. None of them
relies on the `__eq__`, `__hash__` or `__deepcopy__` of a user's class, or on the fields that the class declares.

The library's own classes get some shortcuts, because our tests hold them to stricter rules: they never change a field
that has no default, never keep one container in two fields, and never depend on the order of a dict's keys.
"""

import builtins
import gc
import sys
from ast import literal_eval
from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, fields, is_dataclass
from enum import Enum
from functools import cache, cached_property
from inspect import iscoroutinefunction
from io import IOBase
from itertools import chain, count
from operator import attrgetter
from types import (
    BuiltinFunctionType,
    CellType,
    CodeType,
    EllipsisType,
    FunctionType,
    MappingProxyType,
    MemberDescriptorType,
    MethodType,
    ModuleType,
    NotImplementedType,
    SimpleNamespace,
)
from typing import Any, Generic, NamedTuple

from consensus_lab.kernel.state.cached_calls import calls_in, empty_like, fill_cache
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr

PACKAGE_PREFIX = f"{__package__.partition('.')[0]}."
"""The prefix of the names of this package's own modules, which tells its classes from those of users."""
CACHED = type(cache(id))
"""The type of a function with `functools.cache`, which has no public name."""


@cache
def _has_users_code(cls: Any) -> bool:
    if not cls.__module__.startswith(PACKAGE_PREFIX):
        return True
    packages = {base.__module__.partition(".")[0] for base in cls.__mro__}
    return len(packages - sys.stdlib_module_names) > 1


is_users_class: Callable[[type], bool] = _has_users_code
"""Whether a class comes from outside the library, or inherits from a user's class."""


def is_users_function(function: object) -> bool:
    return not str(getattr(function, "__module__", "")).startswith(PACKAGE_PREFIX)


# -- what cannot be supported ------------------------------------------------------------------------------------------

FIELD = "<field>"


class Unfreezable(TypeError):
    """A value cannot be compared by its content. The message names the field, and says what to write instead."""


class UnsupportedState(Unfreezable, BadInput):
    """A node keeps something that no engine can copy or compare, so there can be no verdict on its rules.

    `problem` is a sentence with FIELD in place of the field's name, which is not known yet. While the error propagates,
    each object adds its part of that name to `path`.
    """

    def __init__(self, problem: str, remedy: str) -> None:
        super().__init__(problem, remedy)
        self.problem = problem
        self.remedy = remedy
        self.path: list[str] = []

    @property
    def finding(self) -> str:
        return self.problem.replace(FIELD, ".".join(self.path) or "?")

    def __str__(self) -> str:
        return tr("{finding}. Instead, {remedy}.", finding=self.finding, remedy=self.remedy)


def _unsupported(value: Any) -> UnsupportedState:
    kind = type(value).__name__
    if type(value) is CACHED:
        kind = "functools.cache"
        remedy = tr("call the method directly, or keep its results in a dict")
    elif isinstance(value, memoryview):
        remedy = tr("keep the bytearray itself, or a copy of its bytes")
    elif isinstance(value, IOBase):
        remedy = tr("write to the journal with ctx.force(record), or use print for debugging")
    elif isinstance(value, Iterable):
        remedy = tr("keep its items in a list, or its position in a number")
    elif type(value).__module__ == "_thread":
        remedy = tr("leave out the lock, because a rule always runs alone, and use collections.deque as a queue")
    else:
        remedy = tr("keep its data in numbers, text, collections, or objects of your own classes")
    problem = tr("{field} holds a {kind}, which cannot be copied or compared", field=FIELD, kind=kind)
    return UnsupportedState(problem, remedy)


def found_in(name: str, error: UnsupportedState | RecursionError) -> UnsupportedState:
    """Return the error with the name of the attribute, or of the class, in which it has occurred."""
    if isinstance(error, RecursionError):
        problem = tr("{field} holds a chain of objects that is too long to copy or compare", field=FIELD)
        error = UnsupportedState(problem, tr("keep the objects in a list, and refer to them by their positions"))
    error.path = [name, *error.path[:3]]  # the outermost names are enough to find the field
    return error


# -- the items of Python's built-in types ------------------------------------------------------------------------------


class Storage(NamedTuple):
    """How to read the items of a built-in type, and how to make a similar object from other items.

    A mutable container is made empty and then filled, because its items may refer to it. Any other type has no `fill`,
    and gets its items when it is made. These functions bypass the methods that a subclass overrides.
    """

    items: Callable[[Any], Iterable[Any]]
    make: Callable[[Any, Sequence[Any]], Any]  # takes the original and the new items
    fill: Callable[[Any, Sequence[Any]], object] | None = None


def _container(base: Any, items: Callable[[Any], Iterable[Any]], fill: Callable[[Any, Any], object]) -> Storage:
    return Storage(items, lambda original, _: base.__new__(type(original)), fill)


def _mapping(base: Any) -> Storage:
    """The items of a mapping are its keys and values in turn."""

    def fill(mapping: Any, items: Sequence[Any]) -> None:
        for key, item in zip(items[::2], items[1::2], strict=True):
            base.__setitem__(mapping, key, item)

    return _container(base, lambda mapping: chain.from_iterable(base.items(mapping)), fill)


def _fixed_mapping(base: Any) -> Storage:
    def make(original: Any, items: Sequence[Any]) -> Any:
        return base.__new__(type(original), zip(items[::2], items[1::2], strict=True))

    return Storage(_mapping(base).items, make)


def _fixed_collection(base: Any) -> Storage:
    return Storage(base.__iter__, lambda original, items: base.__new__(type(original), items))


def _scalar(base: Any) -> Storage:
    """The only item of an object whose class extends `int`, for example, is the plain number."""
    return Storage(base.__getnewargs__, lambda original, items: base.__new__(type(original), *items))


def _cell_items(cell: CellType) -> list[Any]:
    try:
        return [cell.cell_contents]
    except ValueError:  # the variable has no value yet
        return []


def _fill_cell(cell: CellType, items: Sequence[Any]) -> None:
    if items:
        (cell.cell_contents,) = items


def _function_items(function: FunctionType) -> tuple[Any, ...]:
    return function.__code__, function.__defaults__, function.__kwdefaults__, function.__closure__


def _make_function(original: FunctionType, items: Sequence[Any]) -> FunctionType:
    code, defaults, keyword_defaults, closure = items
    function = FunctionType(code, original.__globals__, original.__name__, defaults, closure)
    function.__kwdefaults__ = keyword_defaults
    return function


def _count_items(counter: Any) -> Iterable[Any]:
    """Only the text of an `itertools.count`, such as ``count(7, 2)``, reveals its position in every Python version."""
    arguments = count.__repr__(counter).partition("(")[2].removesuffix(")")
    try:
        return list(literal_eval(f"[{arguments}]"))
    except ValueError:
        raise _unsupported(counter) from None


def _viewed_bytes(view: Any) -> Iterable[Any]:
    """A `memoryview` is supported only if it shows bytes, which cannot change. A copy may then keep the same view."""
    with suppress(ValueError):  # the view has been released
        if type(view.obj) is bytes:
            return view.tobytes(), view.format, view.shape
    raise _unsupported(view)


def _cached_calls(function: Any) -> Iterable[Any]:
    calls = calls_in(function)
    if calls is None:
        raise _unsupported(function)
    return calls


def _exception(base: Any) -> Storage:
    """The constructor of a subclass is bypassed, because it may take other arguments than those that it passes on."""

    def make(original: Any, arguments: Sequence[Any]) -> Any:
        try:
            error = base.__new__(type(original), *arguments)
            base.__init__(error, *arguments)
        except TypeError:
            raise _unsupported(original) from None
        return error

    return Storage(lambda error: base.__reduce__(error)[1], make)


def _pickled_items(value: Any) -> tuple[Any, ...]:
    """Ask a built-in object, such as an iterator or an array, for the function, arguments and state that rebuild it."""
    try:
        make, arguments, *rest = value.__reduce_ex__(4)
    except Exception:
        raise _unsupported(value) from None
    if not callable(make) or any(part is not None for part in rest[1:]):
        raise _unsupported(value)
    state = rest[0] if rest and hasattr(value, "__setstate__") else None
    return make, arguments, state


def _unpickle(original: Any, items: Sequence[Any]) -> Any:
    make, arguments, state = items
    try:
        value = make(*arguments)
    except TypeError:  # the constructor of a subclass takes other arguments
        raise _unsupported(original) from None
    if state is not None:
        value.__setstate__(state)
    return value


FROZEN_DICTS: tuple[type, ...] = (vars(builtins)["frozendict"],) if hasattr(builtins, "frozendict") else ()
"""Python has this type since 3.15."""
PICKLED = Storage(_pickled_items, _unpickle)
STORAGES: dict[type, Storage] = {
    **{base: _container(base, lambda _: (), lambda *_: None) for base in (object, SimpleNamespace)},
    **{base: _mapping(base) for base in (dict, defaultdict, OrderedDict)},
    **{base: _fixed_mapping(base) for base in FROZEN_DICTS},
    **{base: _fixed_collection(base) for base in (tuple, frozenset)},
    **{base: _scalar(base) for base in (int, float, str, bytes)},
    list: _container(list, list.__iter__, list.extend),
    set: _container(set, set.__iter__, set.update),
    bytearray: _container(bytearray, lambda data: [bytes(data)], lambda data, items: bytearray.extend(data, *items)),
    deque: _container(
        deque,
        lambda queue: [queue.maxlen, *deque.__iter__(queue)],
        lambda queue, items: deque.__init__(queue, items[1:], items[0]),
    ),
    count: Storage(_count_items, lambda original, items: count.__new__(type(original), *items)),
    # Only the garbage collector reveals the mapping behind a proxy.
    MappingProxyType: Storage(gc.get_referents, lambda _, items: MappingProxyType(*items)),
    memoryview: Storage(_viewed_bytes, lambda original, _: original),
    CellType: _container(CellType, _cell_items, _fill_cell),
    FunctionType: Storage(_function_items, _make_function),
    MethodType: Storage(attrgetter("__func__", "__self__"), lambda _, items: MethodType(*items)),
    BuiltinFunctionType: PICKLED,
    CACHED: Storage(_cached_calls, empty_like, fill_cache),
}

# -- the layout of a class ---------------------------------------------------------------------------------------------

PLAIN = frozenset[type]({str, int, float, bool, bytes, type(None)})
"""The built-in immutable types without parts."""
ATOMS = {*PLAIN, complex, range, CodeType, EllipsisType, NotImplementedType}
"""The types whose values never change and are compared as they are. `layout_of` adds others, such as each Enum.

It never adds a type of the module `builtins` for being hashable. A `frozendict` is, but its values may change.
"""
VALUE_MODULES = frozenset({"datetime", "decimal", "fractions", "ipaddress", "pathlib", "re", "uuid"})
"""The standard modules in which a class that is hashed by its value is immutable."""
CODE_TYPES = (type, ModuleType, type(str.lower), type(int.__add__), type(list[int]))
"""Classes, modules and the like belong to the program. `check.shared_state` watches their data."""
HEAP_TYPE = 1 << 9
IMMUTABLE_TYPE = 1 << 8
"""Two bits of a class's `__flags__`. A class that is written in Python has the first, and lacks the second."""


@dataclass(frozen=True, slots=True)
class Layout:
    """Where the objects of one class keep their data."""

    base: type  # the nearest class that is not written in Python, such as `dict` for a Counter
    storage: Storage
    slots: dict[str, Any]  # the descriptor of each slot, by its name
    has_dict: bool
    is_ours: bool  # whether it is one of the library's classes
    # If the class forbids assignments, as a message or a tuple does, this returns all parts of an object.
    fixed_parts: Callable[[Any], Collection[Any]] | None

    def attributes(self, value: Any) -> dict[str, Any]:
        """Return all attributes of an object by name. The caller must not change the result."""
        in_dict: dict[str, Any] = value.__dict__ if self.has_dict else {}
        if not self.slots:
            return in_dict
        attributes = dict(in_dict)
        for name, slot in self.slots.items():
            try:  # noqa: SIM105 - `suppress` is several times slower
                attributes[name] = slot.__get__(value)
            except AttributeError:  # nothing has been assigned to it yet
                pass
        return attributes

    def assign(self, value: Any, name: str, part: Any) -> None:
        """Set an attribute, even if the class is frozen or has a `__setattr__` of its own."""
        if name in self.slots:
            self.slots[name].__set__(value, part)
        else:
            value.__dict__[name] = part


@cache
def _find_layout(cls: Any) -> Layout:
    base = next(ancestor for ancestor in cls.__mro__ if _is_built_in(ancestor))
    is_ours = not is_users_class(cls)
    if _is_atom(cls, base, is_ours):
        ATOMS.add(cls)
    slots = slots_of(cls)
    has_dict = bool(cls.__dictoffset__)
    fixed_parts: Callable[[Any], Collection[Any]] | None = None
    if base in (tuple, frozenset) and (is_ours or not has_dict):
        fixed_parts = base if cls.__iter__ is base.__iter__ else lambda value: tuple(base.__iter__(value))
    elif base in FROZEN_DICTS and not has_dict and not slots:
        fixed_parts = _keys_and_values
    elif base is object and _is_frozen(cls, is_ours):
        fixed_parts = _fields_getter(cls) if is_ours or not has_dict else _names_and_values
    storage = _exception(base) if issubclass(base, BaseException) else STORAGES.get(base, PICKLED)
    return Layout(base, storage, slots, has_dict, is_ours, fixed_parts)


layout_of: Callable[[type], Layout] = _find_layout


def slots_of(cls: type) -> dict[str, Any]:
    """Return the descriptors of a class's slots by name. A `defaultdict` keeps its factory in such a slot."""
    slots = {}
    for ancestor in reversed(cls.__mro__):
        if ancestor is defaultdict or not _is_built_in(ancestor):
            for name, member in vars(ancestor).items():
                if isinstance(member, MemberDescriptorType):
                    slots[name] = member
                else:
                    slots.pop(name, None)  # this hides the slot of a base class
    return slots


def _is_built_in(cls: Any) -> bool:
    """Whether a class is written in C, and so may keep data outside of its attributes."""
    if cls is Generic:
        return False
    has_flags_of_python = cls.__flags__ & (HEAP_TYPE | IMMUTABLE_TYPE) == HEAP_TYPE
    return not has_flags_of_python or isinstance(vars(cls).get("__new__"), BuiltinFunctionType)


def _is_atom(cls: Any, base: type, is_ours: bool) -> bool:
    package = cls.__module__.partition(".")[0]
    if issubclass(cls, (Enum, *CODE_TYPES)) or package in ("logging", "typing"):
        return True
    if cls in STORAGES or base in (tuple, frozenset) or is_dataclass(cls):
        return False
    is_hashed_by_value = cls.__hash__ not in (None, object.__hash__)
    is_bound_to_object = hasattr(cls, "__self__")
    return is_hashed_by_value and not is_bound_to_object and (is_ours or package in VALUE_MODULES)


def _is_frozen(cls: Any, is_ours: bool) -> bool:
    """Whether this is a dataclass whose objects can neither gain nor change an attribute."""
    settings = getattr(cls, "__dataclass_params__", None)
    if settings is None or not settings.frozen:
        return False
    if is_ours:
        return True
    is_decorated_itself = "__dataclass_params__" in vars(cls)  # a plain subclass accepts new attributes
    members = chain.from_iterable(vars(ancestor).values() for ancestor in cls.__mro__)
    has_cache = any(isinstance(member, cached_property) for member in members)
    # Without `eq`, two objects with equal fields differ, so their identity is part of the state.
    return is_decorated_itself and settings.eq and not has_cache


def _fields_getter(cls: Any) -> Callable[[Any], Collection[Any]]:
    names = [field.name for field in fields(cls)]
    if len(names) > 1:
        return attrgetter(*names)  # it is fast, but returns a tuple only for two or more names
    if not names:
        return lambda _: ()
    (name,) = names
    return lambda value: (getattr(value, name),)


def _keys_and_values(mapping: Any) -> Collection[Any]:
    return tuple(layout_of(type(mapping)).storage.items(mapping))


def _names_and_values(value: Any) -> Collection[Any]:
    attributes = attributes_of(value)
    return (*attributes, *attributes.values())


def attributes_of(value: Any) -> dict[str, Any]:
    """Return all attributes of an object by name, whether or not its class declares them."""
    return layout_of(type(value)).attributes(value)


def is_helper(value: Any) -> bool:
    """Whether this is a mutable object of a user's class that keeps all of its data in attributes."""
    layout = layout_of(type(value))
    is_mutable = type(value) not in ATOMS and layout.fixed_parts is None
    return is_mutable and layout.base in (object, SimpleNamespace) and not layout.is_ours


def objects_in(root: Any, skip: Callable[[Any], bool] = lambda _: False) -> Iterator[Any]:
    """Yield a value and everything that it refers to, once each. Atoms, code and what `skip` accepts are left out."""
    seen: set[int] = set()
    queue = [root]
    for value in queue:  # the list grows during the loop
        if type(value) in ATOMS or id(value) in seen or skip(value):
            continue
        layout = layout_of(type(value))  # this may add the class to ATOMS
        if type(value) in ATOMS or is_code(value):
            continue
        seen.add(id(value))
        yield value
        with suppress(UnsupportedState):  # whoever copies the value will report that
            queue += layout.storage.items(value)
        queue += layout.attributes(value).values()


def contains_itself(value: Any) -> bool:
    """Whether a user's object, a list or a dict can be reached from its own parts, which would trap a recursion."""
    if isinstance(value, list | dict):
        parts = list(layout_of(type(value)).storage.items(value))
    elif is_helper(value):
        parts = list(attributes_of(value).values())
    else:
        return False
    return any(part is value for part in objects_in(parts, skip=is_immutable))


# -- immutable values --------------------------------------------------------------------------------------------------

known_immutable: dict[int, Any] = {}
"""The values that have passed `is_immutable`, by their id. Most states hold the same messages and records."""
MOST_KNOWN_IMMUTABLE = 1 << 16


def forget_known_values() -> None:
    """Empty the cache of immutable values, which keeps them alive. This is for a run that leaves its past behind."""
    known_immutable.clear()


def is_code(value: Any) -> bool:
    """Whether this is a function that belongs to the program, as opposed to a closure or a method with data of its own.

    A coroutine function is a recipe, whose state its client keeps track of.
    """
    if type(value) is BuiltinFunctionType:
        return isinstance(value.__self__, ModuleType | type | None)
    if type(value) is CACHED:
        # The cache of a method belongs to its object, and is copied with it.
        parts = objects_in(value.__wrapped__, skip=lambda part: type(part) is CACHED or is_immutable(part))
        return all(type(part) in (FunctionType, MethodType, CellType, tuple) for part in parts)
    if type(value) is not FunctionType:
        return False
    is_local = "<locals>" in value.__qualname__
    return not is_local or not is_users_function(value) or iscoroutinefunction(value)


def _may_have_data(function: Any) -> bool:
    if vars(function):  # a cached function always has attributes
        return True
    return bool(function.__closure__ or function.__kwdefaults__) or not is_immutable(function.__defaults__)


def is_immutable(value: Any) -> bool:
    """Whether no part of a value can change. Only such a value may be shared by two states, or cached by its id."""
    value_type = type(value)
    if value_type in ATOMS or id(value) in known_immutable:
        return True
    layout = layout_of(value_type)
    if layout.fixed_parts is not None:
        for part in layout.fixed_parts(value):
            if type(part) in ATOMS or id(part) in known_immutable or is_immutable(part):
                continue
            if not (layout.is_ours and type(part) is FunctionType):  # our classes keep functions only as settings
                return False
    elif value_type is FunctionType or value_type is CACHED:
        if _may_have_data(value) and not is_code(value):
            return False
    else:
        return value_type in ATOMS or (value_type is BuiltinFunctionType and is_code(value))
    if len(known_immutable) >= MOST_KNOWN_IMMUTABLE:
        known_immutable.clear()
    known_immutable[id(value)] = value  # this keeps the value alive, so that no other object gets its id
    return True
