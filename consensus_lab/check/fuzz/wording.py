"""Writes messages and records for a line of limited width: in full if they fit, else shorter and shorter."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import fields, is_dataclass
from enum import Enum, IntEnum
from typing import Any

from consensus_lab.kernel import Process, Service
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.display import brief, message_text
from consensus_lab.kernel.notation import render
from consensus_lab.language.line_breaks import beginning, columns

WIDTH = 100
"""The columns of a report."""
MOST_ITEMS = 3
"""Of a longer collection only the last ones are written."""


class Detail(IntEnum):
    """How much is written of a message."""

    NAMED = 0  # Vote(term=2, granted=True)
    VALUES = 1  # Vote(2, True)
    FLAT = 2  # the same, but […] for a collection inside
    KIND = 3  # Vote


def written(value: Any, service: Service | None, detail: Detail = Detail.NAMED, *, inside: bool = False) -> str:
    """A value as text. Requests and answers are in the words of the service, also inside of a message."""
    if service is not None and (own := service.say(value)) != message_text(value):
        return own
    if is_dataclass(value) or hasattr(value, "_fields"):
        return _record(value, service, detail, inside)
    if isinstance(value, tuple | list):
        if isinstance(value, tuple) and 1 < len(value) <= MOST_ITEMS and all(isinstance(n, int) for n in value):
            return render(value)  # a number with parts, such as a zxid
        if value and inside and detail >= Detail.FLAT:
            return "[…]"
        items = [written(item, service, detail, inside=True) for item in value[-MOST_ITEMS:]]
        return f"[{', '.join(['…'] * (len(value) > MOST_ITEMS) + items)}]"
    if isinstance(value, dict):
        pairs = (f"{brief(key)}: {written(item, service, detail, inside=True)}" for key, item in value.items())
        return f"{{{', '.join(pairs)}}}"
    if isinstance(value, Enum):
        return value.name
    return brief(value) if isinstance(value, bytes) and value else render(value)


def _record(value: Any, service: Service | None, detail: Detail, inside: bool) -> str:
    kind = type(value).__name__
    names = [field.name for field in fields(value)] if is_dataclass(value) else value._fields
    if not names or detail is Detail.KIND:
        return kind
    parts = [written(getattr(value, name), service, detail, inside=True) for name in names]
    if detail is Detail.NAMED and len(names) > 1 and not inside:
        parts = [f"{name}={part}" for name, part in zip(names, parts, strict=True)]
    return f"{'' if inside and len(names) > 1 else kind}({', '.join(parts)})"


def facts_of(process: Process, *, every: bool = False) -> dict[str, Any]:
    """The key fields of a process. If its class names none, or if `every` is set, all of its state."""
    names = [name for name in process.key_fields if hasattr(type(process), name) or name in vars(process)]
    found = {}
    for name in names + [name for name in process.facts() if (every or not names) and name not in names]:
        try:
            found[name] = getattr(process, name)
        except (Exception, TimeLimit) as error:  # a student's property
            found[name] = type(error).__name__
        if isinstance(found[name], Process) and found[name] is not process:  # such as the log inside a store
            found |= {f"{name}.{key}": value for key, value in facts_of(found.pop(name), every=every).items()}
    return found


def fitting(texts: Iterable[str], width: int = WIDTH) -> str:
    """The first of these texts that fits, or else the beginning of the last."""
    text = ""
    for text in texts:
        if columns(text) <= width:
            return text
    return beginning(text, width - 1).rstrip() + "…"
