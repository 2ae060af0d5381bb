"""Writes a message, a record or a field for a reader: in full if there is room, and else shorter and shorter.

A trace writes ``PROPOSAL(Txn(zxid=Zxid(1, 1), session=1, cxid=1, body=Total(1)))``, because it must be read back. A
reader gets ``PROPOSAL(1.1)``: the parts of our own messages are written as on the board.
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import is_dataclass
from enum import Enum, IntEnum
from typing import Any

from consensus_lab.kernel import Service
from consensus_lab.kernel.cast import PACKAGE_PREFIX
from consensus_lab.kernel.display import brief, message_text
from consensus_lab.kernel.notation import field_names, has_fields, render
from consensus_lab.kernel.state.layout import contains_itself

Write = Callable[[Any], str]
"""A function that writes a value: `written`, or `kernel.display.message_text` to match the labels of a picture."""
NESTED = re.compile(r"[(= ]\w+\(\w+=")
"""Finds a record that is nested in another, such as ``=Txn(zxid=`` in ``PROPOSAL(txn=Txn(zxid=...))``."""
MOST_ITEMS = 3
"""If a list has more items than this, only this many are written, taken from its end."""


class Detail(IntEnum):
    """How much is written of a message. A higher number means a shorter text."""

    NAMED = 0  # Vote(term=2, granted=True)
    VALUES = 1  # Vote(2, True)
    FLAT = 2  # the same, but […] for a collection inside
    KIND = 3  # Vote


def written(value: Any, service: Service | None = None, detail: Detail = Detail.NAMED, *, inside: bool = False) -> str:
    """Write any value for a reader, such as ``Accept(ballot=1.p1, value=red)``.

    `inside` says that the value is nested in another one, so it is written more briefly. If a `service` has words of
    its own for a request or an answer, we use those, also inside of a message.
    """
    if contains_itself(value):
        return render(value)
    if service is not None:
        words_of_service = service.say(value)
        if words_of_service != message_text(value):  # otherwise the service has only used its default
            return words_of_service
    names = getattr(value, "_fields", field_names(value.__class__))  # of a NamedTuple, or else of a dataclass
    if names is not None:
        return _write_record(value, names, service, detail, inside)
    if isinstance(value, tuple | list):
        return _write_sequence(value, service, detail, inside)
    if isinstance(value, dict):
        pairs = (f"{brief(key)}: {written(item, service, detail, inside=True)}" for key, item in value.items())
        return "{" + ", ".join(pairs) + "}"
    if isinstance(value, set | frozenset):
        items = sorted(written(item, service, detail, inside=True) for item in value)
        return "{" + ", ".join(items) + "}"
    return _write_single_value(value)


def _write_single_value(value: object) -> str:
    """Write a value that is neither a record nor a collection."""
    if isinstance(value, Enum):
        return value.name
    if _is_our_class(value):  # a large mutable object, such as a whole ZooKeeper server
        return "…"
    if isinstance(value, bytes) and value:
        return brief(value)  # the short form that the board uses
    return render(value)  # the exact notation of traces


def _is_our_class(value: object) -> bool:
    """Whether the value's class belongs to this package, and not to Python or to the user."""
    return type(value).__module__.startswith(PACKAGE_PREFIX)


def _write_sequence(items: Sequence[Any], service: Service | None, detail: Detail, inside: bool) -> str:
    """Write a tuple or a list as ``[a, b]``. Of a long one, only the last items are written: ``[…, x, y, z]``."""
    is_short_tuple = isinstance(items, tuple) and 1 < len(items) <= MOST_ITEMS
    if is_short_tuple and all(isinstance(item, int) for item in items):
        return render(items)  # probably a number with several parts, such as a student's (epoch, counter)
    if items and inside and detail >= Detail.FLAT:
        return "[…]"
    texts = [written(item, service, detail, inside=True) for item in items[-MOST_ITEMS:]]
    if len(items) > MOST_ITEMS:
        texts.insert(0, "…")
    return f"[{', '.join(texts)}]"


def _write_record(value: Any, names: Sequence[str], service: Service | None, detail: Detail, inside: bool) -> str:
    """Write a dataclass or a NamedTuple whose fields have these names.

    It is usually ``Vote(term=2, granted=True)``. With less `detail`, or `inside` another value, it gets shorter.
    """
    class_name = type(value).__name__
    is_ours = _is_our_class(value)
    if is_ours and _is_ballot_or_zxid(value):
        major, minor = value
        is_lowest_ballot = "" in value  # it belongs to no node, so the name of its node is empty
        return brief(value) if is_lowest_ballot else f"{major}.{minor}"
    if not names or detail is Detail.KIND:
        return class_name
    if is_ours and hasattr(value, "for_reader"):  # Its fields are only the makings of a sentence.
        return f"{class_name}({value.for_reader()})"
    # ZooKeeper's requests have a method `written`, with which `render` leaves out the fields that have their defaults.
    if is_ours and hasattr(value, "written"):
        text = render(value)
        # If that text has a nested record, it is too long, and we use the short form of the board.
        return f"{class_name}({brief(value)})" if NESTED.search(text) else text

    key_fields = _sufficient_key_fields(value, names, inside) if is_ours else ()
    parts = [written(getattr(value, name), service, detail, inside=True) for name in key_fields or names]
    if inside and len(key_fields) == 1:
        return parts[0]  # a nested record is identified by its only key field, such as a zxid
    if inside and len(parts) > 1 and not is_ours:
        return f"({', '.join(parts)})"  # such as each entry in a student's list of entries
    if detail is Detail.NAMED and len(parts) > 1 and not inside:
        parts = [f"{name}={part}" for name, part in zip(names, parts, strict=True)]
    return f"{class_name}({', '.join(parts)})"


def _is_ballot_or_zxid(value: object) -> bool:
    """Whether one of our records is a pair that is written with a dot, such as 1.p2."""
    return isinstance(value, tuple) and len(value) == 2 and all(isinstance(part, int | str) for part in value)


def _sufficient_key_fields(value: Any, names: Sequence[str], inside: bool) -> Sequence[str]:
    """Decide whether to abbreviate a record to its `key_fields`, which its class may name as the most important ones.

    Returns the names of those fields, or an empty sequence if all fields should be written.
    """
    key_fields: Sequence[str] = getattr(value, "key_fields", ())
    fields = {name: getattr(value, name) for name in names}
    if inside:
        # This record is nested in another. If it also contains one, three levels would be too hard to read.
        contains_a_record = any(has_fields(part) for part in fields.values())
        return key_fields if contains_a_record else ()
    if len(key_fields) != 1:
        return ()
    # If the other fields hold a whole record, the key is enough to identify it, as a zxid identifies a transaction.
    has_record_beside_key = any(is_dataclass(fields[name]) for name in names if name not in key_fields)
    return key_fields if has_record_beside_key else ()
