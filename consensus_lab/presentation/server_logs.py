"""Finds the log of a process that somebody else has written, and compares it with the disk and with other servers.

Nothing is asked of the process. Its log is the field with the most entries, where an entry is a command or a record.
What the disk holds is that same field after a restart, so it is what the student's own `restore` makes of the journal.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import fields, is_dataclass
from typing import Any, NamedTuple

from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.display import NOTHING, brief
from consensus_lab.kernel.invariant import View
from consensus_lab.kernel.message import Address
from consensus_lab.kernel.process import Process
from consensus_lab.presentation.picture import PENCIL, Chip, not_on_disk, restored

Fields = dict[str, Any]
Entries = dict[int, Any]
PLACES = ("index", "slot")
"""An entry with a field of such a name knows its own place in the log."""


class Logs(NamedTuple):
    """One field of each server, by index. A server that is down has nothing in memory."""

    name: str
    disk: dict[Address, Entries]
    memory: dict[Address, Entries]

    def of(self, server: Address) -> Entries:
        return self.disk[server] | self.memory[server]

    @property
    def indexes(self) -> list[int]:
        return sorted({index for server in self.disk for index in self.of(server)})

    @property
    def differing(self) -> list[int]:
        """The indexes for which there are two different entries. A server that only lags does not differ."""
        logs = [*self.disk.values(), *self.memory.values()]
        return [at for at in self.indexes if len({_text(log[at]) for log in logs if at in log}) > 1]

    def chip(self, server: Address, index: int) -> Chip:
        """An entry on disk, and after the pencil one that is only in memory."""
        newest = Chip(_text(self.of(server)[index]), "grey")
        if index not in self.disk[server]:
            return not_on_disk(newest)
        durable = _text(self.disk[server][index])
        return newest if durable == newest.text else Chip(f"{durable} {PENCIL} {newest.text}", "amber")


def all_fields(process: Process | None) -> Fields:
    """The state of a process. That of a process inside of it follows, with names such as ``log.term``."""
    facts = process.facts() if process else {}
    inner = {name: facts.pop(name) for name, value in list(facts.items()) if isinstance(value, Process)}
    return facts | {f"{name}.{part}": value for name in inner for part, value in all_fields(inner[name]).items()}


def fields_on_disk(view: View, server: Address) -> Fields:
    """The state with which a server would restart now. Empty if that would fail."""
    try:
        return all_fields(restored(view, server))
    except (Exception, TimeLimit):  # a student's `restore`
        return {}


def logs_of(view: View, servers: Sequence[Address], left_out: Callable[[Fields, list[Any]], int] | None = None) -> Logs:
    """The logs of these servers. `left_out` says how many entries a snapshot has taken from the front of a list."""
    fresh = {me: all_fields(view.cast.processes[me]) for me in servers}
    disks = {me: fields_on_disk(view, me) for me in servers}
    memories = {me: all_fields(view.processes.get(me)) for me in servers}

    def entries(me: Address, state: Fields, name: str) -> Entries:
        value, first = state.get(name), fresh[me].get(name)
        if isinstance(value, Mapping):
            return {key: item for key, item in value.items() if type(key) is int and _is_entry(item)}
        if not isinstance(value, list | tuple) or hasattr(value, "_fields"):
            return {}
        items = list(value[len(first) :] if isinstance(first, list | tuple) else value)  # Raft's entry 0 is a dummy
        if not all(_is_entry(item) and item not in view.cast.addresses for item in items):
            return {}
        before = left_out(state, items) if left_out and items else 0
        own = {at: item for item in items for place in PLACES if type(at := parts_of(item).get(place)) is int}
        return own if len(own) == len(items) else dict(enumerate(items, before + 1))

    def longest(states: dict[Address, Fields]) -> str:
        sizes = Counter(name for me, state in states.items() for name in state for _ in entries(me, state, name))
        return max(sizes, key=sizes.__getitem__, default="")

    name = longest(disks) or longest(memories)
    return Logs(name, *({me: entries(me, states[me], name) for me in servers} for states in (disks, memories)))


def parts_of(entry: Any) -> dict[Any, Any]:
    """The fields of a record or the items of a tuple. Anything else is its own only part."""
    if is_dataclass(entry):
        return {field.name: getattr(entry, field.name) for field in fields(entry)}
    if isinstance(entry, tuple):
        return dict(zip(getattr(entry, "_fields", range(len(entry))), entry, strict=True))
    return {0: entry}


def _is_entry(value: Any) -> bool:
    return value is None or isinstance(value, str | bytes | tuple) or is_dataclass(value)


def _text(entry: Any) -> str:
    return " ".join(brief(part) for name, part in parts_of(entry).items() if name not in PLACES) or NOTHING
