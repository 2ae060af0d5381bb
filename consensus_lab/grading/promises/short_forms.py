"""Writes messages, records and other values as the sentences and the picture of a failure show them."""

from collections.abc import Callable, Sequence
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import singledispatch
from typing import Any, NamedTuple

from consensus_lab.grading.promises import due
from consensus_lab.kernel import Address
from consensus_lab.kernel.notation import render
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.rounds import text_of

# A list in a sentence is abbreviated if it has both more items and more characters than these limits.
MOST_ITEMS = 4
LONGEST_LIST = 100


@singledispatch
def short(value: Any) -> str:
    """Write a value as the handouts do: ``Accept(9.p1, red)``. A protocol can register forms for its own classes."""
    if isinstance(value, Enum):
        return value.name
    if is_dataclass(value) and not isinstance(value, type):
        return _with_fields(value, [value_field.name for value_field in fields(value)])
    if isinstance(value, dict):
        entries = [f"{short(key)}: {short(item)}" for key, item in value.items()]
        return "{" + _abbreviated(entries) + "}"
    if not isinstance(value, tuple | list):
        return render(value)

    field_names = getattr(value, "_fields", ())  # only a NamedTuple has them
    if not field_names:
        items = [short(item) for item in value]
        return f"({_abbreviated(items)})"
    # A pair, such as a ballot, is written with a dot: 9.p1. With an empty part, that would give "0.", so it is not.
    if len(field_names) == 2 and "" not in value:
        return f"{value[0]!s}.{value[1]!s}"
    return _with_fields(value, field_names)


def pattern_in_words(pattern: object) -> str:
    """Write a description, some classes, or a message with some of its fields. Empty for a whole value."""
    if isinstance(pattern, due.Words):
        return pattern.text
    if isinstance(pattern, due.Like):
        fixed = [f"{name}={short(value)}" for name, value in pattern.values.items()]
        return f"{pattern.kind.__name__}({', '.join([*fixed, '…'])})"
    return " / ".join(kind.__name__ for kind in due.classes_in(pattern))


def speech_of(message: object) -> str:
    """What a message means in plain words, if its class says so."""
    return text_of(getattr(type(message), "speech", None), message) or ""


def _with_fields(value: Any, field_names: Sequence[str]) -> str:
    """Write a value like a call of its class, such as ``Promise(9.p1, red)``.

    The fields are labeled if a reader could mix them up: when there are three or more, or two that are both numbers.
    """
    texts = {name: short(getattr(value, name)) for name in field_names}
    numbers = [text for text in texts.values() if text[:1].isdigit()]
    needs_labels = len(texts) > 2 or len(numbers) > 1

    arguments = []
    for name, text in texts.items():
        explains_itself = text.lower().startswith(f"{name}(")  # a label would only repeat it: ``vote=Vote(...)``
        if needs_labels and not explains_itself:
            arguments.append(f"{name}={text}")
        else:
            arguments.append(text)
    return f"{type(value).__name__}({', '.join(arguments)})"


def _abbreviated(items: list[str]) -> str:
    """Join the items with commas. Of a long list, keep only the first two items and their total number."""
    text = ", ".join(items)
    if len(items) <= MOST_ITEMS or len(text) <= LONGEST_LIST:
        return text
    return tr("{first}, … {count} in all", first=", ".join(items[:2]), count=len(items))


def sending(message: Any, sender: Address) -> str:
    """Describe the arrival of a message. This is the default for `SingleNode.wording`."""
    return tr("{sender} sends {message}", sender=sender, message=short(message))


class Short(NamedTuple):
    """A value that is turned into text only if its case fails, by `wording` or else by `short`."""

    value: Any
    wording: Callable[[Any], str] | None = None

    def __str__(self) -> str:
        describe = self.wording or short
        return describe(self.value)
