"""Turns the fields of a judged object, and the arguments of its rule, into rows of chips.

A collection gets a box for each item, so that a log looks like a log. A subject can refine this for its own classes
by registering with `usual_fields`, `own_rows`, `shown_part`, `text_of_value`, `chips_of` and `facts_of_case`, as it
does with `short`.
"""

import inspect
import re
from collections import deque
from collections.abc import Collection, Iterable, Iterator, Mapping, Set
from contextlib import suppress
from dataclasses import is_dataclass
from enum import Enum
from functools import singledispatch
from types import CodeType
from typing import Any

from consensus_lab.grading.promises.due import Words
from consensus_lab.grading.promises.short_forms import pattern_in_words, short
from consensus_lab.grading.reports import brief
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip

LONGEST_TEXT = 130
DECIMALS = 6
MOST_ATTRIBUTES = 3
"""An object that is no plain value is written with at most this many of its attributes."""
CLASS_NAME = re.compile(r"\b[A-Z]\w+(?=\()|<\w")
"""The name of a class before its fields, or the beginning of Python's own text for an object."""
PART_OF_NAME = re.compile(r"\[(\w+)\]|(\w+)")
"""A key or an attribute in a name such as ``handlers[n2].stage``."""
SCALARS = (str, bytes, int, float, Enum, type(None))

Chips = tuple[Chip, ...]
State = dict[str, Chips]
"""The chips of some fields, by the names of those fields."""


@singledispatch
def usual_fields(judged: object) -> tuple[str, ...]:
    """The main fields of this object, in their order. A picture shows a collection among them even if it is unused."""
    return tuple(getattr(judged, "key_fields", ()))


@singledispatch
def own_rows(judged: object) -> dict[str, object]:
    """Values that every picture of this object shows, by their labels, in place of private or hidden fields."""
    return {}


@singledispatch
def has_grid(judged: object) -> bool:
    """Whether the `own_rows` form a grid, in which the label of a chip is the head of its column."""
    return False


@singledispatch
def hidden_fields(judged: object) -> tuple[str, ...]:
    """The fields that a picture leaves out unless they are demanded, because `own_rows` say the same better."""
    return ()


@singledispatch
def chips_of(item: object, index: int) -> Chip | None:
    """A subject's own chip for the item of a list at this index, or for a single value with the index 0.

    None asks for the general chip. A chip in one of the `own_rows` stands for itself.
    """
    return item if isinstance(item, Chip) else None


@singledispatch
def shown_part(judged: object, name: str, value: object) -> object:
    """What a picture shows of a field or an argument of `judged`, the student's object under test.

    By default, that is the whole value. A protocol can register its own version for its classes, which leaves out what
    no exercise is about, or describes the value in `Words`.
    """
    return value


@singledispatch
def text_of_value(value: object) -> str | None:
    """A subject's own text for a value whose usual text is too long for a panel. It must tell unequal values apart."""
    return None


@singledispatch
def facts_of_case(judged: object, message: object, sender: Address) -> list[str]:
    """Sentences that compare a message or a timer with the node's state, such as that it is from an earlier term.

    They say what is special about this case, and never what the node must do.
    """
    return []


def _field(judged: object, name: str) -> object:
    value: Any = judged
    for key, attribute in PART_OF_NAME.findall(name):
        value = value[key] if key else getattr(value, attribute)
    return value


def names_in_code(function: object) -> list[str]:
    """The attributes and global names that a function uses, including those in its comprehensions and lambdas."""
    code = getattr(inspect.unwrap(function), "__code__", None) if callable(function) else None
    return list(_names_in(code)) if code else []


def _names_in(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names_in(constant)


def is_plain(value: object) -> bool:
    """Whether this is a value that can be written out, such as a number or a message, and not a part of a server."""
    if isinstance(value, SCALARS) or hasattr(value, "_fields"):
        return True
    return is_dataclass(value) and type(value).__hash__ not in (None, object.__hash__)


def is_collection(value: object) -> bool:
    return isinstance(value, list | tuple | deque | Set | Mapping) and not hasattr(value, "_fields")


def pattern_text(pattern: object) -> str:
    """Write what a demand speaks of: a value, a description, some classes, or a message with some of its fields."""
    return pattern_in_words(pattern) or cut(text_of_value(pattern) or short(pattern))


def cut(text: str) -> str:
    return text if len(text) <= LONGEST_TEXT else text[: LONGEST_TEXT - 1] + "…"


class Reader:
    """Reads objects for a picture. It shows only the attributes that the lesson teaches.

    `used` are the names that occur in the rule's code. Of an object inside a field, only those attributes are shown.
    """

    def __init__(self, taught: Collection[str], used: Iterable[str]) -> None:
        self.taught = taught
        self.used = [name for name in dict.fromkeys(used) if name in taught]

    def state(self, judged: object, demanded: Collection[str]) -> State:
        """All fields of the judged object that a picture may show. The `demanded` ones are shown in any case."""
        own_names = [*usual_fields(judged), *self.used, *getattr(judged, "__dict__", ())]
        names = [name for name in own_names if name in self.taught and name not in hidden_fields(judged)]
        state: State = {label: self.chips(value) for label, value in own_rows(judged).items()}
        for name in dict.fromkeys([*names, *demanded]):
            with suppress(Exception):  # The object may lack this name, and a property may raise.
                value = _field(judged, name)
                # A demanded value stands beside this one, so both must be written alike.
                state |= self.rows(name, value if name in demanded else shown_part(judged, name, value))
        return {name: chips for name, chips in state.items() if name in demanded or self.is_readable(chips)}

    def is_readable(self, chips: Chips) -> bool:
        """Whether these chips name only classes that the lesson teaches."""
        return all(self.knows_names_in(chip.text) for chip in chips)

    def knows_names_in(self, text: str) -> bool:
        return all(name in self.taught for name in CLASS_NAME.findall(text))

    def known_text(self, value: object) -> str:
        """The text of a value. It is empty if it names a class that the lesson does not teach."""
        text = self.text(value)
        return text if self.knows_names_in(text) else ""

    def rows(self, name: str, value: object) -> State:
        """One row for a value or a collection. Any other object gets a row for each attribute that the rule uses."""
        if is_plain(value) or is_collection(value):
            return {name: self.chips(value)}
        if callable(value):
            return {}
        return {f"{name}.{inner}": self.chips(part) for inner, part in self._attributes(value, self.used)}

    def chips(self, value: object) -> Chips:
        """A plain chip for a single value, and a box for each item of a collection."""
        if isinstance(value, Mapping):
            texts = [self._pair_text(key, value[key]) for key in _in_order(value)]
            boxes = [Chip(text, look="hollow") for text in texts]
        elif is_collection(value):
            assert isinstance(value, Collection)
            items = _in_order(value) if isinstance(value, Set) else value
            boxes = [self._box(item, index) for index, item in enumerate(items, 1)]
        else:
            return (chips_of(value, 0) or Chip(self.text(value)),)
        return tuple(boxes) or (Chip(tr("empty"), "grey"),)

    def text(self, value: object) -> str:
        """Write any value in one short line."""
        if isinstance(value, Words):
            return value.text
        if isinstance(value, bytes):
            return brief(value)
        if isinstance(value, float):
            return str(round(value, DECIMALS))
        if is_plain(value):
            return cut(text_of_value(value) or short(value))
        if is_collection(value):
            items = ", ".join(chip.text for chip in self.chips(value)) if value else ""
            if isinstance(value, Set) and not value:
                return "set()"
            if isinstance(value, Mapping | Set):
                return cut("{" + items + "}")
            return cut(f"({items})" if isinstance(value, tuple) and len(value) > 1 else f"[{items}]")
        # Any other object is told apart by the attributes that the rule uses, or else by its first one.
        own_names = [*getattr(value, "__dict__", ()), *getattr(value, "__slots__", ())]
        attributes = self._simple_attributes(value, self.used) or self._simple_attributes(value, own_names[:1])
        class_name = type(value).__name__
        return cut(f"{class_name}({attributes})" if class_name in self.taught else attributes or "…")

    def _simple_attributes(self, owner: object, names: Iterable[str]) -> str:
        simple = [(name, part) for name, part in self._attributes(owner, names) if isinstance(part, SCALARS)]
        return ", ".join(f"{name}={self.text(part)}" for name, part in simple[:MOST_ATTRIBUTES])

    def _box(self, item: object, index: int) -> Chip:
        # A value such as "red" does not get its color here, because red marks the mistake.
        return chips_of(item, index) or Chip(self.text(item), look="hollow")

    def _pair_text(self, key: object, value: object) -> str:
        if value is None:  # The dict only serves as an ordered set.
            return self.text(key)
        is_object = not is_plain(value) and not is_collection(value)
        text = self._simple_attributes(value, self.used) if is_object else self.text(value)
        return f"{self.text(key)}: {text}" if text else self.text(key)

    def _attributes(self, owner: object, names: Iterable[str]) -> Iterator[tuple[str, object]]:
        """Yield those of these attributes that the object has, that the lesson teaches, and that can be written."""
        for name in dict.fromkeys(names):
            if name not in self.taught:
                continue
            try:
                part = getattr(owner, name)
            except Exception:  # The name belongs to another object, or to a property that raises.
                continue
            if is_plain(part) or is_collection(part):
                yield name, part


def _in_order(items: Collection[object]) -> list[object]:
    """Sort the members of a set or the keys of a dict, so that equal collections look alike."""
    try:
        return sorted(items)  # type: ignore[type-var]
    except TypeError:
        return sorted(items, key=str)
