"""Finds the replicated log inside a process that a student has written, so that we can compare disks and servers.

The process need not tell us where its log is. We take the field with the most entries, where an entry is a command or a
record. That field may belong to a helper object, as in ``self.log.entries``. To see what the disk holds, we let the
student's own `restore` rebuild the process from its journal, and read the same field.
"""

from collections import Counter, deque
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import fields, is_dataclass
from enum import Enum
from typing import Any, NamedTuple

from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.display import NOTHING, brief
from consensus_lab.kernel.invariant import View
from consensus_lab.kernel.message import Address
from consensus_lab.kernel.process import Process
from consensus_lab.presentation.picture import Chip, not_on_disk, restored

Fields = dict[str, Any]
"""The state of a server, by the names of its fields. The values are arbitrary, because a student has chosen them."""
Entries = dict[int, Any]
"""The entries of a log, by their indexes."""
LeftOut = Callable[[Fields, list[Any]], int]
"""Given a server's state and one list in it, says how many entries a snapshot has taken from the front of the list."""
PLACES = ("index", "slot")
"""An entry with a field of such a name knows its own index in the log."""


class Logs(NamedTuple):
    """The log of each server, on disk and in memory. A server that is down has nothing in memory."""

    name: str  # the field that holds the log
    disk: dict[Address, Entries]
    memory: dict[Address, Entries]

    def of(self, server: Address) -> Entries:
        """All entries of a server. Where memory and disk differ, the entry in memory counts."""
        return self.disk[server] | self.memory[server]

    @property
    def indexes(self) -> list[int]:
        """The indexes at which any server has an entry."""
        return sorted({index for server in self.disk for index in self.of(server)})

    @property
    def differing(self) -> list[int]:
        """The indexes at which the logs have two different entries. A missing entry is not a different one."""
        logs = [*self.disk.values(), *self.memory.values()]
        differing = []
        for index in self.indexes:
            versions = {_entry_text(log[index]) for log in logs if index in log}
            if len(versions) > 1:
                differing.append(index)
        return differing

    def chip(self, server: Address, index: int, *, is_writing: bool) -> Chip:
        """The box that shows a server's entry at this index. It says so if the entry is only in memory."""
        newest = Chip(_entry_text(self.of(server)[index]), "grey")
        if index not in self.disk[server]:
            return not_on_disk(newest, is_writing=is_writing)
        durable = _entry_text(self.disk[server][index])
        if durable == newest.text:
            return newest
        return not_on_disk(Chip(f"{durable} → {newest.text}"), is_writing=is_writing)


# -- the state of a server ---------------------------------------------------------------------------------------------


def all_fields(process: Process | None) -> Fields:
    """The state of a process. The fields of a process inside of it come last, with names such as ``log.term``."""
    if not process:
        return {}
    plain_fields = {}
    inner_fields = {}
    for name, value in process.facts().items():
        if isinstance(value, Process):
            inner_fields.update(_prefixed(name, all_fields(value)))
        else:
            plain_fields[name] = value
    return plain_fields | inner_fields


def opened(state: Fields, depth: int = 3) -> Fields:
    """Replace each helper object in a state, such as a student's `Log`, by its own fields, such as ``log.entries``.

    Helpers inside helpers are opened only down to `depth`, because they may refer to each other.
    """
    plain_fields = {}
    inner_fields = {}
    for name, value in state.items():
        if depth and _is_helper(value):
            inner_fields.update(_prefixed(name, opened(dict(vars(value)), depth - 1)))
        else:
            plain_fields[name] = value
    return plain_fields | inner_fields


def _prefixed(owner: str, state: Fields) -> Fields:
    return {f"{owner}.{name}": value for name, value in state.items()}


def _is_helper(value: Any) -> bool:
    """Whether this is a mutable object that holds a part of the state, and not a record, a collection or a function."""
    is_record = is_dataclass(value) and getattr(value, "__dataclass_params__").frozen  # noqa: B009 - it has no type
    is_something_else = isinstance(value, Enum | Collection | Process) or callable(value)
    return hasattr(value, "__dict__") and not is_record and not is_something_else


def fields_on_disk(view: View, server: Address) -> Fields:
    """The state with which a server would restart now. Empty if that would fail."""
    try:
        return all_fields(restored(view, server))
    except Exception, TimeLimit:  # a student's `restore` may raise
        return {}


# -- the log in that state ---------------------------------------------------------------------------------------------


def logs_of(view: View, servers: Sequence[Address], left_out: LeftOut | None = None) -> Logs:
    """Find the field that holds the log, and read it at these servers. `Logs.name` is empty if no field has entries.

    `left_out` tells how many entries a snapshot has removed from the front of a list.
    """
    on_disk = {server: logs_in(view, server, fields_on_disk(view, server), left_out) for server in servers}
    in_memory = {server: logs_in(view, server, all_fields(view.processes.get(server)), left_out) for server in servers}
    name = _field_with_most_entries(on_disk) or _field_with_most_entries(in_memory)
    return Logs(
        name,
        disk={server: on_disk[server].get(name, {}) for server in servers},
        memory={server: in_memory[server].get(name, {}) for server in servers},
    )


def _field_with_most_entries(logs_by_server: dict[Address, dict[str, Entries]]) -> str:
    """The name of the field that has the most entries at all servers together. Empty if no field has any."""
    totals: Counter[str] = Counter()
    for logs in logs_by_server.values():
        for name, entries in logs.items():
            if entries:
                totals[name] += len(entries)
    return max(totals, key=lambda name: totals[name], default="")


def logs_in(view: View, me: Address, state: Fields, left_out: LeftOut | None = None) -> dict[str, Entries]:
    """Try to read each field of a server's state as a log. Returns each field's entries by their indexes.

    A field that does not look like a log gets no entries. `left_out` tells how many entries a snapshot has removed from
    the front of a list, so that we can number the others.
    """
    initial_state = opened(all_fields(view.cast.processes[me]))
    state = opened(state)  # this includes the fields of helper objects, such as ``log.entries``

    def entries_in(value: Any, initial_value: Any) -> Entries:
        if isinstance(value, Mapping):
            return {key: item for key, item in value.items() if type(key) is int and _is_entry(item)}
        is_named_tuple = hasattr(value, "_fields")
        if not isinstance(value, list | tuple | deque) or is_named_tuple:
            return {}
        # We skip the items that the list has from the start, such as the dummy that Raft keeps at index 0.
        initial_length = len(initial_value) if isinstance(initial_value, Sequence) else 0
        items = list(value)[initial_length:]
        if not all(_is_entry(item) and item not in view.cast.addresses for item in items):
            return {}  # such as a list of numbers or of voters
        in_snapshot = left_out(state, items) if left_out and items else 0  # the entries before this list
        # If every entry has its index in a field, we use that. Otherwise we number the entries by their position.
        by_stated_index = _by_stated_index(items)
        if len(by_stated_index) == len(items):
            return by_stated_index
        return dict(enumerate(items, start=in_snapshot + 1))

    return {name: entries_in(value, initial_state.get(name)) for name, value in state.items()}


def _by_stated_index(items: list[Any]) -> Entries:
    """The items that have their own index in a field, by that index."""
    entries = {}
    for item in items:
        parts = parts_of(item)
        for name in PLACES:  # "index" and "slot"
            index = parts.get(name)
            if type(index) is int:
                entries[index] = item
    return entries


def parts_of(entry: Any) -> dict[Any, Any]:
    """Take a value apart: the fields of a record by name, or the items of a plain tuple by position.

    Any other value gives ``{0: value}``.
    """
    if is_dataclass(entry):
        return {field.name: getattr(entry, field.name) for field in fields(entry)}
    if isinstance(entry, tuple):
        keys = getattr(entry, "_fields", range(len(entry)))  # only a NamedTuple has names
        return dict(zip(keys, entry, strict=True))
    return {0: entry}


def _is_entry(value: object) -> bool:
    """Whether a value can be an entry of a log: a command, a record, or None for a gap or an empty entry."""
    return value is None or isinstance(value, str | bytes | tuple) or is_dataclass(value)


def _entry_text(entry: object) -> str:
    """An entry in short, without its index."""
    parts = (part for name, part in parts_of(entry).items() if name not in PLACES and part != ())
    return " ".join(map(brief, parts)) or NOTHING
