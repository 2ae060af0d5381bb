"""The rows of a project's picture: the fields of one server, or the role and the log of each.

The student has designed the server, so the rows use the student's own names for its fields.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence, Set
from enum import Enum

from consensus_lab.grading.pictures.rows import Chips
from consensus_lab.grading.pictures.steps import LONGEST_FIELD, StepWords, command_text
from consensus_lab.grading.pictures.values import is_collection
from consensus_lab.kernel import Address
from consensus_lab.kernel.freezing import looks_same
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.clues.terms import TERM_WORDS
from consensus_lab.narrator.lines import fitting
from consensus_lab.narrator.origins import Origins
from consensus_lab.presentation.picture import Chip
from consensus_lab.presentation.server_logs import all_fields, logs_of, opened, parts_of
from consensus_lab.scenarios.causes import fields_read
from consensus_lab.sim import Recover

MOST_FIELDS = 6
"""So many fields are shown of a single server."""
MOST_FIELDS_OF_EACH = 3
MOST_TERMS = 2
MOST_ENTRIES = 3
SNAPSHOT_WORDS = ("snap", "checkpoint", "compact", "base", "image", "state")

Rows = dict[str, Chips]


class ServerRows:
    """Reads the state of the servers after any step of a run. Steps are numbered from 1."""

    def __init__(self, run: Origins, words: StepWords) -> None:
        self._run = run
        self._words = words

    # -- one server ----------------------------------------------------------------------------------------------------

    def around(self, number: int, before: int, reason: str) -> tuple[Rows, Rows]:
        """The fields that matter in the step `number`: as they are after the step `before`, and after that step.

        First come those that the `reason` for suspecting the step names. Then come those that it changes or reads.
        """
        run = self._run
        me = run.actor(number)
        new = run.fields_after(number, me)
        named = fields_named_in(reason, new)
        in_use = self._fields_in_use([me], (before, number))
        terms = [name for name in in_use if _is_term(name, new[name])]
        if named and isinstance(run.step(number).choice, Recover):  # A restart rightly resets many other fields.
            by_importance = named
        else:
            old = run.fields_after(before, me)
            changed = [name for name in new if not looks_same(old.get(name), new[name])]
            log_field = logs_of(run.world_after(number), run.servers).name
            log = [log_field] if run.conflict and log_field in new else []
            read = [name for name in fields_read(run.step(number), run.world_after(number - 1)) if name in new]
            own = [name for name in in_use if "." not in name]  # and not those of a part, such as a store's log
            read_and_used = [name for name in read if name in in_use or name in self._key_fields(me)]
            by_importance = [*named, *terms[:MOST_TERMS], *changed, *log, *read_and_used, *own]
        chosen = list(dict.fromkeys(by_importance))[:MOST_FIELDS]
        names = [name for name in new if name in chosen]
        return self._of_one(me, before, names), self._of_one(me, number, names)

    def _of_one(self, server: Address, after: int, names: Sequence[str]) -> Rows:
        fields = self._run.fields_after(after, server)
        rows: Rows = {}
        if "state" not in names and self._run.elections:
            is_leader = self._run.leads(server, after=after)
            rows[tr("role")] = (Chip(tr("leader") if is_leader else tr("not a leader")),)
        return rows | {name: self.chips(fields[name]) for name in names if name in fields}

    def chips(self, value: object) -> Chips:
        """A plain chip for a single value, and a box for each item of a collection."""
        if isinstance(value, Mapping):
            texts = [f"{key}: {self._words.value(item)}" for key, item in value.items()]
        elif isinstance(value, Set):
            texts = sorted(map(self._words.value, value))
        elif is_collection(value) and not _is_number(value):
            assert isinstance(value, Collection)
            texts = [self._words.value(item) for item in value]
        else:
            return (Chip(self._words.value(value)),)
        return tuple(Chip(text, look="hollow") for text in texts) or (Chip(tr("empty"), "grey"),)

    def _key_fields(self, server: Address) -> Sequence[str]:
        return self._run.start.cast.processes[server].key_fields

    def _fields_in_use(self, servers: Sequence[Address], moments: Sequence[int]) -> dict[str, object]:
        """The fields that have left their first value at one of these servers, after one of these steps."""
        in_use = {}
        for server in servers:
            initial = opened(all_fields(self._run.start.cast.processes[server]))
            states = [self._run.fields_after(after, server) for after in moments]
            for name, first_value in initial.items():
                if not all(looks_same(state.get(name, first_value), first_value) for state in states):
                    in_use[name] = first_value
        return in_use

    # -- all servers ---------------------------------------------------------------------------------------------------

    def of_all(self, servers: Sequence[Address], moments: Sequence[int], last_index: int | None) -> list[Rows]:
        """After each of these steps, rows for each server: its role with a few fields, and its log to `last_index`."""
        names = self._main_fields(servers, moments)
        states = []
        for after in moments:
            rows: Rows = {}
            for server in servers:
                rows[server] = tuple(self._standing(server, after, names))
                rows[tr("log of {node}", node=server)] = tuple(self._log(server, after, last_index))
            states.append(rows)
        return states

    def _main_fields(self, servers: Sequence[Address], moments: Sequence[int]) -> list[str]:
        """The few fields that are shown of every server: a term, the key fields, and others that are in use."""
        in_use = self._fields_in_use(servers, moments)
        terms = [name for name, value in in_use.items() if _is_term(name, value)]
        key_fields = [name for server in servers for name in self._key_fields(server) if name in in_use]
        # A name with a dot belongs to a part of the server, such as a store's log. The role stands for its phases.
        others = [name for name, value in in_use.items() if type(value) is not int]  # A number is often a counter.
        own = [name for name in (*key_fields, *others) if "." not in name and not isinstance(in_use[name], Enum)]
        log_field = logs_of(self._run.world_after(moments[-1]), self._run.servers).name
        names = [name for name in dict.fromkeys([*terms[:1], *own]) if name not in ("state", log_field)]
        return names[:MOST_FIELDS_OF_EACH]

    def _standing(self, server: Address, after: int, names: Sequence[str]) -> list[Chip]:
        if server not in self._run.world_after(after).processes:
            return [Chip(tr("down"))]
        fields = self._run.fields_after(after, server)
        chips = []
        if "state" in fields:
            chips.append(Chip(self._words.value(fields["state"])))
        elif self._run.leads(server, after=after):
            chips.append(Chip(tr("leader")))
        facts = [f"{name}={self._words.value(fields[name])}" for name in names if name in fields]
        chips += [Chip(fitting([fact], LONGEST_FIELD), "grey") for fact in facts]
        return chips or [Chip(tr("running"), "grey")]

    def _log(self, server: Address, after: int, last_index: int | None) -> list[Chip]:
        """The last entries that a server has in memory, or on disk if it is down."""
        world = self._run.world_after(after)
        logs = logs_of(world, self._run.servers)
        is_up = server in world.processes
        entries = logs.memory[server] if is_up else logs.disk[server]
        fields = self._run.fields_after(after, server) if is_up else self._run.disk_after(after, server)
        has_snapshot = any(_is_snapshot(name, value) for name, value in fields.items() if name != logs.name)
        if logs.name and not entries and not has_snapshot:
            return [Chip(tr("empty"), "grey")]
        # Behind a snapshot, an entry's place in its list is not its index.
        knows_indexes = not any(_may_be_snapshot(value) for name, value in fields.items() if name != logs.name)
        indexes = sorted(entries)
        if knows_indexes and last_index is not None:
            indexes = [index for index in indexes if index <= last_index] or indexes
        chips = []
        if has_snapshot and len(indexes) <= MOST_ENTRIES:  # Otherwise the row does not reach back to the snapshot.
            chips.append(Chip(tr("snapshot"), "grey", "hollow"))
        for index in indexes[-MOST_ENTRIES:]:
            is_on_disk = entries[index] in logs.disk[server].values()
            text = self._entry_text(entries[index], is_on_disk)
            chips.append(
                Chip(text, look="hollow" if is_on_disk else "dashed", label=str(index) if knows_indexes else "")
            )
        return chips

    def _entry_text(self, entry: object, is_on_disk: bool) -> str:
        """An entry of a log, such as "a1 (epoch 8)"."""
        parts = parts_of(entry)
        commands = [part for name, part in parts.items() if name == "command" or isinstance(part, bytes)]
        if not commands:
            return self._words.value(entry)
        remarks = [f"{name} {self._words.value(part)}" for name, part in parts.items() if _is_term(str(name), part)]
        if not is_on_disk:
            remarks.append(tr("not on disk"))
        command = command_text(commands[0])
        return f"{command} ({tr(', ').join(remarks)})" if remarks else command


def fields_named_in(reason: str, fields: Collection[str]) -> list[str]:
    words = re.findall(r"\w+(?:\.\w+)*", reason, re.ASCII)
    return [name for name in fields if name in words]


def _may_be_snapshot(field: object) -> bool:
    """Outside of its entries, the only bytes that a server is given are states of the application."""
    return any(isinstance(part, bytes) and part for part in parts_of(field).values())


def _is_snapshot(name: str, field: object) -> bool:
    """Whether a field holds a snapshot. Its name must say so, too, because other bytes may be a waiting command."""
    return _may_be_snapshot(field) and any(word in name.lower() for word in SNAPSHOT_WORDS)


def _is_term(name: str, value: object) -> bool:
    """Whether this field seems to hold a term, an epoch or a ballot."""
    return any(word in name for word in TERM_WORDS) and _is_number(value)


def _is_number(value: object) -> bool:
    """Whether this is an integer, or a pair that begins with one, as a ballot does."""
    is_pair = isinstance(value, tuple) and len(value) == 2 and type(value[0]) is int
    return is_pair or type(value) is int
