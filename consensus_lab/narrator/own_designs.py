"""Words for a protocol that a learner has designed. Nobody has worded its messages, so their fields speak for them."""

from collections.abc import Iterator, Sequence
from dataclasses import fields, is_dataclass
from enum import Enum
from typing import Any

from consensus_lab.kernel import Process
from consensus_lab.kernel.display import message_text
from consensus_lab.kernel.state.freezing import looks_same
from consensus_lab.kernel.state.layout import is_users_class
from consensus_lab.narrator.clues.terms import TERM_WORDS
from consensus_lab.narrator.values import Detail, written
from consensus_lab.presentation.facts import DETAIL, RESULT, Arrival, Fact, fact
from consensus_lab.presentation.server_logs import all_fields, opened

LONGEST_VALUE = 24
MOST_FIELDS = 3
"""A caption names at most this many main fields of a node, and as many others."""


def with_field_names(message: Any) -> str:
    """Write a user's message as ``Ack(epoch=5, index=0)``. Any other, or one with `key_fields`, keeps its label."""
    if not is_dataclass(message) or not is_users_class(type(message)) or hasattr(message, "key_fields"):
        return message_text(message)
    parts = [_named(field.name, getattr(message, field.name)) for field in fields(message)]
    name = type(message).__name__
    return f"{name}({', '.join(parts)})" if parts else name


def changed_field_facts(arrivals: Sequence[Arrival]) -> Iterator[Fact]:
    """Say which fields of a learner's nodes these arrivals have changed. Roles, phases and epochs matter most."""
    for node in dict.fromkeys(arrival.to for arrival in arrivals):
        own_arrivals = [arrival for arrival in arrivals if arrival.to == node]
        changes = _changes(own_arrivals[0].old, own_arrivals[-1].new)
        main = [name for name, value in changes.items() if _is_main(name, value)]
        others = [name for name in changes if name not in main]
        for names, weight in ((main, RESULT), (others, DETAIL)):
            for name in names[:MOST_FIELDS]:
                yield fact("{who} {who:sets|set} {what}.", weight, who=node, what=_named(name, changes[name]))


def _changes(old: Process | None, new: Process | None) -> dict[str, Any]:
    if old is None or new is None or not is_users_class(type(new)):
        return {}
    before = opened(all_fields(old))
    after = opened(all_fields(new))
    return {name: value for name, value in after.items() if not looks_same(before.get(name), value)}


def _is_main(name: str, value: object) -> bool:
    is_epoch = isinstance(value, int | tuple) and any(word in name for word in TERM_WORDS)
    return is_epoch or isinstance(value, Enum)


def _named(name: str, value: Any) -> str:
    text = written(value, inside=True)
    if len(text) > LONGEST_VALUE:
        text = written(value, detail=Detail.FLAT, inside=True)
    if len(text) > LONGEST_VALUE:
        text = text[: LONGEST_VALUE - 1] + "…"
    return f"{name}={text}"
