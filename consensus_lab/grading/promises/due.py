"""What a check demands of a student's rule, for the third panel of a failure's picture.

A requirement passes these demands to `SingleNode.must`, `Trial.require` or `Trial.fail`::

    node.must(turn.receivers(Yes(tx)) == {coordinator}, why, due.sends(Yes(tx), [coordinator]))

They judge nothing: the condition alone decides. A demand must hold for EVERY answer that passes the requirement,
because the student reads it as "this must happen". So name only what the check looks at, and use `like` for a message
of which only some fields are fixed. A demand in plain words is quickest to write as `must`, which
`Trial.require` and `Trial.fail` take. Without a demand, the panel shows the title of the test.

Wherever a message, a record or a decision is expected, a class or a tuple of classes stands for any of its instances.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Literal, NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr

DemandKind = Literal["has", "sends", "decides", "writes", "sets", "on disk", "returns", "does"]
Mode = Literal["must", "may", "never", "only", "blames"]
"""A demand that only "blames" adds nothing to the third panel. It says what to mark in the second."""


class Demand(NamedTuple):
    """One thing that must be so after the judged step or call. Make it with the functions of this module."""

    kind: DemandKind
    what: Any
    detail: Any = None  # the name of a field, the receivers, the seconds of a timer, or the message that must wait
    mode: Mode = "must"


class Like(NamedTuple):
    """Any message of this class with these fields."""

    kind: type
    values: Mapping[str, object]


class Words(NamedTuple):
    """A description in the student's language, in the place of a value."""

    text: str


def like(kind: type, **values: object) -> Like:
    return Like(kind, values)


def matches(pattern: Any, value: object) -> bool:
    """Whether a message, a record or a decision is one of those that a demand speaks of."""
    if isinstance(pattern, Like):
        has_fields = all(getattr(value, name, None) == wanted for name, wanted in pattern.values.items())
        return isinstance(value, pattern.kind) and has_fields
    if classes_in(pattern):
        return isinstance(value, pattern)
    return bool(pattern == value)


def classes_in(pattern: object) -> tuple[type, ...]:
    """The classes of a pattern that is a class or a tuple of classes. Any other pattern has none."""
    parts = pattern if type(pattern) is tuple else (pattern,)
    return tuple(part for part in parts if isinstance(part, type))


def has(name: str, value: object) -> Demand:
    """The field of this name, such as ``log`` or ``handlers[n2].stage``, has this value afterwards."""
    return Demand("has", value, name)


def sends(message: object, to: Iterable[Address]) -> Demand:
    """Each of these nodes is sent this message. Without any node, nothing is demanded."""
    return Demand("sends", message, tuple(to))


def may_send(message: object, to: Iterable[Address]) -> Demand:
    """The node sends either this message or nothing."""
    return Demand("sends", message, tuple(to), "may")


def sends_no(*kinds: type) -> Demand:
    """The node sends no message of these classes. Without a class, it sends nothing at all."""
    return Demand("sends", kinds or object, (), "never")


def decides(value: object) -> Demand:
    return Demand("decides", value)


def decides_no(pattern: object = object) -> Demand:
    return Demand("decides", pattern, mode="never")


def writes(record: object) -> Demand:
    return Demand("writes", record)


def writes_no(pattern: object = object) -> Demand:
    return Demand("writes", pattern, mode="never")


def nothing_else(kind: DemandKind, *classes: type) -> Demand:
    """The node sends, writes or decides only what the check's other demands name. `classes` limit this to some values.

    Add this if the check fails for an additional deed, so that the report can say which deed is extra.
    """
    return Demand(kind, classes or object, mode="only")


def runs(timer: object, seconds: float | None = None) -> Demand:
    """This timer is running afterwards."""
    return Demand("sets", timer, seconds)


def sets_no(timer: object) -> Demand:
    """This step does not set the timer, or start it again."""
    return Demand("sets", timer, mode="never")


def on_disk(what: object, before: object = None) -> Demand:
    """A record, or what some `Words` name, is on disk when the message `before` leaves, or else after the step."""
    return Demand("on disk", what, before)


def returns(value: object) -> Demand:
    return Demand("returns", value)


def returns_with(item: object) -> Demand:
    """The rule returns a collection that has this item."""
    return returns(Words(tr("a result with {item}", item=item)))


def returns_without(item: object) -> Demand:
    return returns(Words(tr("a result without {item}", item=item)))


def returns_between(least: object, most: object) -> Demand:
    return returns(Words(tr("a value from {least} to {most}", least=least, most=most)))


def raises(error: str) -> Demand:
    return does(tr("raises {kind}", kind=error))


def does(clause: str) -> Demand:
    """Anything else, as a translated clause such as "cancels its timer"."""
    return Demand("does", Words(clause))


def blames(kind: DemandKind, pattern: object = object) -> Demand:
    """These messages, records or decisions are what a demand in plain words objects to."""
    return Demand(kind, pattern, mode="blames")


def blames_field(name: str) -> Demand:
    """This field is what a demand in plain words objects to."""
    return Demand("has", None, name, "blames")
