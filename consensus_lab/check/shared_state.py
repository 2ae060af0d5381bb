"""Finds the variables of a student's file that all servers share, and notices when they change.

These are the variables of the module and of its classes, the default values of parameters, and whatever they contain.
In the simulator all servers run in one Python process, so such a variable acts as a network without loss, and as a disk
that survives every crash.

To change one is not always wrong: it may be the cache of a pure function, or count calls for `print`. What matters is
whether a rule *does* something else because of it. So a project's guard keeps what each variable held when the file was
loaded. Once a variable has changed, the guard runs each rule twice, with the old contents and with the new, and
compares. Contents are put back into the same objects, so that `is` and all aliases keep their meaning.

A search is stricter, because it is to prove something: after any change it judges nothing (`SharedChanges`).

The objects are the student's, so they can be of any type.
"""

import gc
import sys
from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sized
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import Field, is_dataclass
from enum import Enum, EnumType
from functools import cached_property, partial
from io import IOBase
from itertools import chain, filterfalse
from operator import call, is_, length_hint
from types import (
    CellType,
    FrameType,
    FunctionType,
    GeneratorType,
    GetSetDescriptorType,
    MappingProxyType,
    MemberDescriptorType,
    MethodType,
    ModuleType,
    SimpleNamespace,
    UnionType,
)
from typing import Any

from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.failure import is_users_file
from consensus_lab.kernel.introspection import names_in
from consensus_lab.kernel.state.freezing import is_same_state
from consensus_lab.kernel.state.layout import (
    ATOMS,
    CACHED,
    PLAIN,
    UnsupportedState,
    attributes_of,
    is_code,
    is_immutable,
    is_users_class,
    layout_of,
    objects_in,
)

MOST_VARIABLES = 2_000
"""How many variables of one file a guard watches."""
MOST_CHANGED = 2_000
"""The most items that the changed variables may gain before they are reset to their first contents for good.

Copying more than that in every step would be too slow. A variable that serves as a cache is then simply filled anew.
"""
MISSING = object()
MUTABLE_CONTAINERS = (list, dict, set, deque, bytearray)

NamedObject = tuple[str, Any]
"""The name by which a message to the student refers to an object, and that object."""


class Variable:
    """One mutable object, with a shallow copy of what it held at first.

    The `holder` is a container, a cell of a closure, or an object with attributes, such as a module or a class.
    """

    def __init__(self, name: str, holder: Any) -> None:
        self.name = name
        self.holder = holder
        self.is_container = isinstance(holder, MUTABLE_CONTAINERS)
        self.is_cell = isinstance(holder, CellType)
        self.first = self.content()

    def content(self) -> Any:
        """Return a shallow copy of the container, or a dict of the holder's attributes."""
        if self.is_container:
            return self.holder.copy()
        if self.is_cell:
            return {"cell_contents": self.holder.cell_contents}
        return dict(_attributes(self.holder))

    def has_changed(self) -> bool:
        """Return whether the object differs from its first contents.

        This is called after every step, so the usual answer, no, takes just one comparison.
        """
        if self.is_container:
            return bool(self.holder != self.first)
        current = self.content() if self.is_cell else _attributes(self.holder)
        if current == self.first:
            return False
        if self.changed_names():
            return True
        # Only Python's own attributes differ, such as __slotnames__. Accept them, so that the next call is fast again.
        self.first = self.content()
        return bool(self.changed_names())

    def changed_names(self) -> list[str]:
        """Return this variable's name if it has changed, or for an object the names of its changed attributes."""
        current = self.content()
        if self.is_container or self.is_cell:
            return [self.name] if current != self.first else []
        changed = []
        for name in current | self.first:  # the attributes that it has now, or had at first
            if not name.startswith("__") and current.get(name, MISSING) is not self.first.get(name, MISSING):
                changed.append(name)
        if isinstance(self.holder, ModuleType):
            return changed
        return [f"{self.name}.{name}" for name in changed]

    def put(self, content: Any) -> None:
        """Make the holder contain what an earlier call of `content` returned."""
        holder = self.holder
        if self.is_container:
            holder.clear()
            if isinstance(holder, dict | set):
                holder.update(content)
            else:
                holder.extend(content)
            return
        current = self.content()
        for name in current | content:
            if name.startswith("__"):
                continue
            if name not in content:
                delattr(holder, name)
            elif current.get(name, MISSING) is not content[name]:
                setattr(holder, name, content[name])


@contextmanager
def as_at_first(changed: list[Variable]) -> Iterator[None]:
    """Let these variables hold their first contents during a ``with`` block, and restore their present ones after it.

    If they have grown by more than MOST_CHANGED items, they are reset to their first contents instead.
    """
    saved_contents = [variable.content() for variable in changed]
    put_back(changed)
    try:
        yield
    finally:
        gained_items = 0
        for variable, content in zip(changed, saved_contents, strict=True):
            gained_items += len(content) - len(variable.first)
        if gained_items > MOST_CHANGED:
            put_back(changed)  # copying this much for every step would take too long
        else:
            for variable, content in zip(changed, saved_contents, strict=True):
                variable.put(content)


def put_back(variables: Iterable[Variable]) -> None:
    """Give these variables their first contents again."""
    for variable in variables:
        variable.put(variable.first)


# -- finding what all nodes share --------------------------------------------------------------------------------------
# `kernel.state.layout` says what any value consists of, but it stops at code: modules, classes, functions, and the
# members of an Enum. The user's code can hold data, too. So this walk enters that code, and leaves all else to the
# kernel.

RAN: set[Any] = set()
"""The parts of a user's code that have run. `unused_rules` adds methods, and the site's editor adds changed lines.

The probes that do so can be reached from that code. But no rule reads this set, so it is not watched.
"""
UNWATCHED_TYPES = (IOBase, FrameType, GetSetDescriptorType, MemberDescriptorType, UnionType)
"""Files, and objects of Python's own that hold no data of the user's."""
UNWATCHED_PACKAGES = ("_abc", "weakref")
"""Python keeps its own caches in the objects of these packages, such as that of `functools.singledispatch`."""


def reachable(roots: Iterable[NamedObject], enters: Callable[[str, Any], bool]) -> Iterator[NamedObject]:
    """Yield the roots and all that can be reached from them, breadth first, but only through what `enters` accepts."""
    seen: dict[int, Any] = {}  # this keeps each object alive, so that no other one gets its id
    queue = deque(roots)
    while queue:
        name, value = queue.popleft()
        if type(value) in PLAIN or id(value) in seen or not enters(name, value):
            continue
        seen[id(value)] = value
        yield name, value
        queue.extend(_named_parts(name, value))


def _may_hold_users_data(name: str, value: Any) -> bool:
    """This leaves out the library's code and objects, the code of other libraries, loggers, and files."""
    cls = type(value)
    layout = layout_of(cls)  # this may add the class to ATOMS
    if issubclass(cls, ModuleType | type | Enum) or cls in (FunctionType, CACHED):
        return _is_users_code(value)
    if cls in ATOMS or issubclass(cls, UNWATCHED_TYPES) or cls.__module__ in UNWATCHED_PACKAGES:
        return False
    if value is RAN:
        return False
    if layout.has_dict and not hasattr(value, "__dict__"):
        return False  # It hides its attributes, as a JavaScript object in a browser does.
    return not layout.is_ours and not is_code(value)


def _is_users_code(value: Any) -> bool:
    """Whether a module is in one of the user's files, or whether a class, a function or a member of an Enum is."""
    if _is_users_function(value):  # the site puts a reader's rule into a class of the library
        return True
    module = _module_of(value)
    return module is not None and is_users_file(vars(module).get("__file__") or "<built-in>")


def _is_users_function(value: Any) -> bool:
    return type(value) is FunctionType and is_users_file(value.__code__.co_filename)


def _module_of(code: Any) -> ModuleType | None:
    return code if isinstance(code, ModuleType) else sys.modules.get(getattr(code, "__module__", ""))


def _named_parts(name: str, value: Any) -> Iterator[NamedObject]:
    """Yield what a value refers to. An item is named like its container."""
    cls = type(value)
    for item in _items(value):
        yield name, item
    for attribute, part in _attributes(value).items():
        if _is_variable(attribute, value) or _is_written_by_user(attribute, part):
            yield _name_of_attribute(name, value, attribute), part

    if cls is FunctionType:
        yield from _defaults_and_closure(value)
    elif cls is CACHED:
        # The dict inside a `functools.cache` is allowed to grow, so only the results in it are yielded, not the dict.
        for referent in gc.get_referents(value):
            results = referent.values() if type(referent) is dict else [referent]
            yield from ((name, result) for result in results)
    elif issubclass(cls, type):
        yield from ((base.__name__, base) for base in value.__bases__)
        for field in vars(value).get("__dataclass_fields__", {}).values():
            yield f"{name}.{field.name}", field
    yield cls.__name__, cls
    if cls in (FunctionType, CACHED) or issubclass(cls, type):
        yield "", _module_of(value)  # its global variables


def _is_written_by_user(name: str, member: Any) -> bool:
    """Whether a member such as `__init__` is the user's function, and not one that Python or a decorator has made."""
    return type(member) is CACHED or (_is_users_function(member) and not name.startswith("__annotate"))


def _name_of_attribute(owner_name: str, owner: Any, attribute: str) -> str:
    """Name an attribute for a message. What is inside another library's object, such as a queue, is named like it."""
    if isinstance(owner, ModuleType):
        return attribute
    is_users = isinstance(owner, type | FunctionType | SimpleNamespace) or _is_users_code(type(owner))
    return f"{owner_name}.{attribute}" if is_users and attribute != "_member_map_" else owner_name


def _items(value: Any) -> Iterable[Any]:
    """Return the items of a value as the kernel reads them. If it cannot, return as much as Python reveals."""
    cls = type(value)
    layout = layout_of(cls)  # this may add the class to ATOMS
    if cls in ATOMS or cls in (FunctionType, CACHED):
        return ()
    try:
        return layout.storage.items(value)
    except UnsupportedState:
        frame = value.gi_frame if cls is GeneratorType else None  # a generator that has ended has none
        position = frame.f_lasti if frame else None
        remaining = length_hint(value) if issubclass(cls, Iterator) else None
        return [position, remaining, *gc.get_referents(value)]


def _attributes(value: Any) -> Mapping[str, Any]:
    return vars(value) if issubclass(type(value), type) else attributes_of(value)


def _is_special(name: str) -> bool:
    return name.startswith("__") and name.endswith("__")


def _is_variable(name: object, owner: Any) -> bool:
    """Whether an attribute is the user's, and not Python's own or one that the library adds to rules."""
    if not isinstance(name, str):
        return True
    if isinstance(owner, Enum | EnumType) and name.startswith("_") and name.endswith("_"):
        return name in ("_value_", "_member_map_")  # the others are caches, or never change
    return not _is_special(name) and name not in ("upon", "RULES")


def _defaults_and_closure(function: FunctionType) -> Iterator[NamedObject]:
    """Yield the default values of a function's parameters, and the cells of the variables that it captures."""
    code = function.__code__
    is_wrapper = "__wrapped__" in vars(function) and not _is_users_function(function)
    if is_wrapper or code.co_filename.startswith("<"):
        return  # `dataclass` has generated it, or it is another library's wrapper around the user's function
    parameters = code.co_varnames[: code.co_argcount]
    defaults = function.__defaults__ or ()
    yield from zip(reversed(parameters), reversed(defaults), strict=False)  # only the last parameters have defaults
    yield from (function.__kwdefaults__ or {}).items()
    for name, cell in zip(code.co_freevars, function.__closure__ or (), strict=True):
        if not _is_special(name):  # Python adds some, such as `__class__` for `super()`
            yield name, cell


# -- the variables that a project's guard can reset --------------------------------------------------------------------


def variables_of(module: ModuleType) -> list[Variable]:
    """Return the objects in a student's module whose first contents a guard can safely put back.

    A guard fails a stage, so it keeps to the module's own objects and to plain containers. A search sees the rest.
    """

    def enters(name: str, value: Any) -> bool:
        if name.rpartition(".")[2].startswith("__") or isinstance(value, EnumType):
            return False
        is_plain = isinstance(value, (*MUTABLE_CONTAINERS, tuple, CellType, staticmethod, classmethod))
        return is_plain or value is module or _belongs_to(value, module)

    variables: list[Variable] = []
    for name, value in reachable([("", module)], enters):
        with suppress(TypeError, ValueError):  # an unusual subclass of a container, or a cell that is still empty
            if len(variables) < MOST_VARIABLES and _is_worth_guarding(value):
                variables.append(Variable(name, value))
    return variables


def _belongs_to(value: Any, module: ModuleType) -> bool:
    """Whether this is a class or a function of the module, an object of such a class, or a plain namespace."""
    function = value.func if isinstance(value, partial) else value
    definition = function if isinstance(function, type | FunctionType | MethodType | CACHED) else type(value)
    return definition is SimpleNamespace or definition.__module__ == module.__name__


def _is_worth_guarding(value: Any) -> bool:
    """Each variable costs time after every step, so messages, constants and ordinary functions are left out."""
    if isinstance(value, CellType):
        return not isinstance(value.cell_contents, type | FunctionType)
    if isinstance(value, FunctionType):
        return any(_is_variable(name, value) for name in vars(value))
    if isinstance(value, Enum | tuple | MethodType | partial | CACHED | staticmethod | classmethod):
        return False
    cls = value if isinstance(value, type) else type(value)
    dataclass_settings = getattr(cls, "__dataclass_params__", None)
    return not getattr(dataclass_settings, "frozen", False)


# -- changes during a search -------------------------------------------------------------------------------------------
# A search proves nothing if a rule changes a variable that all nodes share, because that variable is not part of any
# state. A rule that counts its attempts there seems to come back to the same state, so the search never gets to the
# last attempt. Lint finds the plain cases in the source, but not a change behind a helper function.


CHANGES = (
    "{node} changes {name}, which is shared by all nodes and invisible to a search. Keep it in a field, or in a "
    "recipe's own variable. To cache values that never change, use functools.cache"
)
CHANGES_FROZEN = (
    "{node} changes {name} although its class is frozen, and a search cannot follow that. Make a new object with "
    "dataclasses.replace, or leave out frozen=True"
)
FIXED_REFERENCES = (Field, MappingProxyType, MethodType, classmethod, property, staticmethod)
"""An object of these types always refers to the same objects, so only those need to be watched."""
WAYS_AROUND_FROZEN = frozenset({"__setattr__", "__dict__", "vars"})
"""Only code that uses one of these names can change an object of a frozen dataclass."""


class Watched:
    """One object, with the items and the attributes that it had at first."""

    def __init__(self, name: str, value: Any) -> None:
        self.name = name
        self.value = value
        self._first_items = tuple(_items(value))
        self._first_attributes = dict(_attributes(value))

    def change(self) -> str:
        """Return the name of what has changed, or "" if nothing has."""
        if not _is_unchanged(self._first_items, tuple(_items(self.value))):
            return self.name
        attributes = dict(_attributes(self.value))
        for name in attributes | self._first_attributes:
            first = self._first_attributes.get(name, MISSING)
            is_filled_cache = first is MISSING and _is_cached_property(name, self.value)
            if is_filled_cache or not _is_variable(name, self.value):
                continue
            if not _is_unchanged(first, attributes.get(name, MISSING)):
                return _name_of_attribute(self.name, self.value, name)
        return ""


def _is_cached_property(name: str, owner: Any) -> bool:
    return isinstance(getattr(type(owner), str(name), None), cached_property)


def _is_unchanged(first: Any, present: Any) -> bool:
    """Compare two parts of an object. A part that is the same object has its own `Watched`, so it is not entered."""
    if first is present:
        return True
    if type(first) is not type(present):
        return False
    if type(first) is tuple:
        return len(first) == len(present) and all(map(_is_unchanged, first, present, strict=False))
    return is_same_state(first, present)


class Snapshot:
    """The present contents of some objects, with a quick test for whether all of them are still as they are now.

    That test runs twice for each step. So it reads most objects through a few flat lists, without a loop in Python.
    """

    def __init__(self, objects: Iterable[NamedObject]) -> None:
        self._watched: list[Watched] = []
        self._read_slowly: list[Watched] = []  # such as an iterator, which is not among the following
        self._containers: list[Collection[Any]] = []  # lists, sets, and views of the keys and values of dicts
        self._sized: list[Sized] = []  # the same, and each object's dict of attributes
        self._getters: list[Callable[[Any], Any]] = []  # each returns one attribute when it is given its argument
        self._arguments: list[Any] = []
        for name, value in objects:
            if type(value) not in FIXED_REFERENCES:
                self._add(Watched(name, value))
        self._sized += self._containers
        self._sizes = list(map(len, self._sized))
        self._first_contents = list(self._contents())

    def _add(self, watched: Watched) -> None:
        self._watched.append(watched)
        value = watched.value
        cls = type(value)
        layout = layout_of(cls)
        is_program = cls in ATOMS or cls in (FunctionType, CACHED)
        has_fixed_items = is_program or layout.base in (object, SimpleNamespace, tuple, frozenset)
        if cls is dict:
            self._containers += [value.keys(), value.values()]
        elif cls in (list, set, deque):
            self._containers.append(value)
        elif not has_fixed_items or not layout.slots.keys() <= _attributes(value).keys():
            self._read_slowly.append(watched)
        else:
            self._getters += [slot.__get__ for slot in layout.slots.values()]
            self._arguments += [value] * len(layout.slots)
            attributes = vars(value) if layout.has_dict else {}
            names = [name for name in attributes if _is_variable(name, value)]
            self._getters += [attributes.__getitem__] * len(names)
            self._arguments += names
            self._sized.append(attributes)

    def _contents(self) -> Iterator[Any]:
        return chain(map(call, self._getters, self._arguments, strict=False), chain.from_iterable(self._containers))

    def is_current(self) -> bool:
        """Whether every object is exactly as it was."""
        if list(map(len, self._sized)) != self._sizes:
            return False
        try:
            is_identical = all(map(is_, self._contents(), self._first_contents, strict=False))
        except KeyError, AttributeError:  # an attribute has been deleted
            return False
        return is_identical and not any(map(Watched.change, self._read_slowly))

    def change(self) -> str:
        """Return the name of the first thing that has changed, or "". Python's own bookkeeping does not count."""
        return next(filter(None, map(Watched.change, self._watched)), "")


class SharedChanges:
    """Notices when a rule changes something that is part of no node's state, such as a variable of the user's files.

    `found` is empty until then, and afterwards a sentence about the first such change.
    """

    def __init__(self, cast: Cast) -> None:
        self.found = ""
        self._roots = _users_code(cast)
        self._take_snapshot()

    def _take_snapshot(self) -> None:
        """Remember the present contents of all shared objects, and the misses of caches."""
        objects = list(reachable(self._roots, _may_hold_users_data))
        self._snapshot = Snapshot(objects)
        self._caches = [(value, value.cache_info().misses) for _, value in objects if type(value) is CACHED]
        self._may_change_frozen = any(_may_change_frozen(value) for _, value in objects)

    def _a_cache_has_grown(self) -> bool:
        """Return whether a `functools.cache` has a new result. That may be a mutable object, which must be watched."""
        return any(function.cache_info().misses != misses for function, misses in self._caches)

    def during[T](self, node: Address, step: Callable[[], T], *inputs: Any) -> T:
        """Call `step`, which runs a rule of this node, and return its result. Set `found` if it changes a variable.

        `inputs` are the node's process before the step, and the message or timer that it handles.
        """
        if self.found or not self._roots:
            return step()
        # Something else, such as an invariant, may have made a change since the last step. That is not this node's.
        if not self._snapshot.is_current() or self._a_cache_has_grown():
            self._take_snapshot()
        frozen_objects = _frozen_objects_in(inputs) if self._may_change_frozen else []
        result = step()
        if not self._snapshot.is_current():
            name = self._snapshot.change()
            self.found = CHANGES.format(node=node, name=name) if name else ""
        for watched in frozen_objects:
            if name := watched.change():
                self.found = CHANGES_FROZEN.format(node=node, name=name)
        return result


watching: ContextVar[SharedChanges | None] = ContextVar("watching", default=None)
"""The `SharedChanges` of the search that is running."""


def _may_change_frozen(value: Any) -> bool:
    """Whether this is a function of the user's that could change a frozen object after it has been made."""
    if not _is_users_function(value) or value.__name__ in ("__init__", "__post_init__"):
        return False
    return bool(WAYS_AROUND_FROZEN & names_in(value.__code__))


def _frozen_objects_in(inputs: Iterable[Any]) -> list[Watched]:
    """Return the user's frozen objects among these values. All states share them, because they should never change."""
    objects = objects_in(tuple(inputs), skip=lambda part: not is_users_class(type(part)))
    return [Watched(type(part).__name__, part) for part in objects if is_dataclass(part) and is_immutable(part)]


def _users_code(cast: Cast) -> list[NamedObject]:
    """Return the user's classes and functions that the processes refer to, and the modules that define them."""
    values: list[Any] = []
    for process in cast.processes.values():
        values += [process, *vars(process).values()]
        for cls in filterfalse(_is_users_code, type(process).__mro__):
            values += filter(_is_users_function, vars(cls).values())  # the rules that a reader of the site has edited

    definitions: list[Any] = []
    for value in values:
        if isinstance(value, ModuleType | FunctionType):
            definitions.append(value)
        else:
            definitions += value.__mro__ if isinstance(value, type) else type(value).__mro__
    own_definitions = list(filter(_is_users_code, dict.fromkeys(definitions)))
    modules = [("", _module_of(definition)) for definition in own_definitions]
    return [*modules, *((definition.__name__, definition) for definition in own_definitions)]
