"""Decides whether a learner's classes can run together, and outside of the tests of their own exercises.

A test builds one class alone. A board or a real server combines several classes with the library's, and may give one to
an object that already exists. Ordinary Python can change its meaning there, so the grader, the boards and the servers
all ask this module for the remedy. `course.steps.exercise_code` decides which rules are written.
"""

import dis
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import Field
from functools import cache, cached_property
from inspect import unwrap
from itertools import combinations, pairwise
from types import CodeType, FunctionType
from typing import NamedTuple

from consensus_lab.kernel.cast import PACKAGE_PREFIX
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.descriptor import Descriptor, built_in

CONSTRUCTING = ("__new__", "__init__", "__post_init__", "__slots__")
"""The members that take effect only when Python builds an object of their class."""


class Remedies(NamedTuple):
    """What the learner must change, each in one or two sentences. They are empty if nothing is in the way."""

    alone: str = ""  # in this class, which may fail its tests for that reason
    together: str = ""  # so that it can be combined with another of the learner's


class Additions:
    """What a learner's class, with its mixins, adds to the library's class from which it derives."""

    def __init__(self, kind: type) -> None:
        self.kind = kind
        self.base = next(base for base in kind.__mro__ if base is object or _is_of_the_library(base))
        defined: dict[str, object] = {}
        for layer in reversed(kind.__mro__):
            if layer not in self.base.__mro__:
                defined |= vars(layer)
                own_fields = vars(layer).get("__dataclass_fields__", {}).keys() - fields_of(self.base)
                # A dataclass keeps no class attribute for a field with a default factory.
                defined |= {name: vars(layer)["__dataclass_fields__"][name] for name in own_fields - defined.keys()}
        self.constructors = {name: defined[name] for name in CONSTRUCTING if defined.get(name)}
        self.members = {name: member for name, member in defined.items() if not _is_made_for_any_class(name)}

    def assigned_by(self, members: Iterable[object]) -> set[str]:
        """The attributes that these methods assign, except for the fields that the library has made for that."""
        names = {name for member in members for name in _assigned_by(member)}
        return {name for name in names - fields_of(self.base) if not _can_be_set(self.base, name)}

    @cached_property
    def assigned(self) -> set[str]:
        return self.assigned_by([*self.members.values(), *self.constructors.values()])

    def is_plain(self, rules: Iterable[str]) -> bool:
        """Whether the class has nothing but these rules. Most classes are so, and need no closer look."""
        return not self.constructors and not self.assigned and self.members.keys() <= set(rules)


def _is_of_the_library(kind: type) -> bool:
    return kind.__module__.startswith(PACKAGE_PREFIX)


def _is_made_for_any_class(name: str) -> bool:
    """Python and the library's `__init_subclass__` put these names into a class. No helper has such a name."""
    return name.startswith("__") or name in ("RULES", "in_batches")


def _can_be_set(kind: type, name: str) -> bool:
    """Whether a class has a default, a slot or a setter for this attribute."""
    member = getattr(kind, name, None)
    if isinstance(member, property):
        return member.fset is not None
    return hasattr(kind, name) and not callable(member)


@cache
def fields_of(kind: type) -> frozenset[str]:
    """The attributes that a new object of the library's class has. `hasattr` on the class finds only some of them."""
    names = set(getattr(kind, "__dataclass_fields__", ()))
    for base in kind.__mro__:
        names.update(_assigned_by(vars(base).get("__init__")), _assigned_by(vars(base).get("__post_init__")))
    return frozenset(names)


def functions_in(member: object) -> list[FunctionType]:
    """The functions behind a method or a property, without their decorators. Empty for any other member."""
    if isinstance(member, property):
        return [function for part in (member.fget, member.fset) for function in functions_in(part)]
    if isinstance(member, cached_property):
        return functions_in(member.func)
    if isinstance(member, staticmethod | classmethod):
        return functions_in(member.__func__)
    function = unwrap(member) if callable(member) else None
    return [function] if isinstance(function, FunctionType) else []


def _assigned_by(member: object) -> Iterator[str]:
    """Yield each NAME of a method's ``self.NAME = ...``. We read bytecode, because a class may have no source file."""
    for function in functions_in(member):
        code = function.__code__
        if code.co_argcount and not isinstance(member, staticmethod):
            yield from _attributes_stored(code, owner=code.co_varnames[0])


def _attributes_stored(code: CodeType, owner: str) -> Iterator[str]:
    instructions = (each for each in dis.get_instructions(code) if each.opname != "EXTENDED_ARG")
    for load, store in pairwise(instructions):
        if store.opname == "STORE_ATTR" and ("LOAD_FAST" in load.opname or load.opname == "LOAD_DEREF"):
            # One instruction may load two variables.
            variable = load.argval[-1] if isinstance(load.argval, tuple) else load.argval
            if variable == owner:
                yield store.argval
    for constant in code.co_consts:
        if isinstance(constant, CodeType) and owner in constant.co_freevars:
            yield from _attributes_stored(constant, owner)


def extends(member: object, name: str) -> bool:
    """Whether a method calls the one that it overrides, which has this name."""
    return any({"super", name} <= set(function.__code__.co_names) for function in functions_in(member))


# -- one class ---------------------------------------------------------------------------------------------------------


def remedies_for(kind: type, rules: Collection[str], neighbors: Iterable[type] = ()) -> Remedies:
    """What keeps a class from running in the real system that takes it. `rules` are the methods of its task.

    The `neighbors` are the learner's other classes, of which only some may be combined with this one.
    """
    additions = Additions(kind)
    system = _system_of(additions.base)
    if system is None or system.own_system is None or additions.is_plain(rules):
        return Remedies()
    remedies: Remedies = system.function(system.own_system.remedies)(kind, rules, neighbors)
    return remedies


def _system_of(base: type) -> Descriptor | None:
    """The subject whose real system can run a subclass of this class."""
    for subject in built_in().values():
        if subject.own_system and subject.own_system.remedies:
            names = (subject.name, *subject.own_system.built_on)
            packages = tuple(f"{built_in()[name].package}." for name in names)
            if base.__module__.startswith(packages):
                return subject
    return None


# -- several classes ---------------------------------------------------------------------------------------------------


def remedy_for_pair(first: type, second: type) -> str:
    """What the learner must change so that these classes can be joined into one. Empty if nothing."""
    ours = Additions(first)
    theirs = Additions(second)
    shared = set()
    for name in ours.members.keys() & theirs.members.keys():
        both = (ours.members[name], theirs.members[name])
        are_chained = hasattr(ours.base, name) and all(extends(member, name) for member in both)
        if are_chained or _meaning(both[0]) == _meaning(both[1]):
            shared.add(name)
    clashing = (_names_besides(shared, ours) & _names_besides(shared, theirs)) - shared
    if not clashing:
        return ""
    return both_define(min(clashing), first.__name__, second.__name__)


def both_define(name: str, *class_names: str) -> str:
    first, second = sorted(class_names)
    sentence = "{first} and {second} both define {name}. Rename one, so that they can run together."
    return tr(sentence, first=first, second=second, name=name)


def _names_besides(shared: set[str], additions: Additions) -> set[str]:
    """The names that a class defines or assigns, apart from what the `shared` members do."""
    others = {name: member for name, member in additions.members.items() if name not in shared}
    return others.keys() | additions.assigned_by(others.values())


def _meaning(member: object) -> object:
    """A value that is equal for two copies of a helper, wherever they stand in their files."""
    if isinstance(member, CodeType):
        return member.co_code, member.co_names, [_meaning(constant) for constant in member.co_consts]
    if isinstance(member, Field):
        return member.default_factory
    functions = functions_in(member)
    if not functions:
        return member
    return type(member), [(_meaning(function.__code__), function.__defaults__) for function in functions]


def admit(classes: Sequence[type], rules: Collection[str]) -> None:
    """Raise BadInput with the remedy, unless these classes can be joined into one. Their tasks ask for `rules`."""
    remedies = [remedies_for(kind, rules).alone for kind in classes]
    remedies += [remedy_for_pair(first, second) for first, second in combinations(classes, 2)]
    refuse(remedies)


def refuse(remedies: Iterable[str]) -> None:
    """Raise BadInput with the first of these remedies that is not empty."""
    for remedy in filter(None, remedies):
        raise BadInput(remedy)
