"""The state in a project's picture: how the fields of a server change, and what each log holds.

The student has designed the server, so the rows use the student's own names for its fields.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from enum import Enum
from itertools import islice

from consensus_lab.grading.pictures.steps import StepWords, command_text
from consensus_lab.kernel import Address
from consensus_lab.kernel.state.freezing import looks_same
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.clues.terms import TERM_WORDS
from consensus_lab.narrator.lines import fitting
from consensus_lab.narrator.origins import Origins
from consensus_lab.narrator.values import Detail, written
from consensus_lab.presentation.comparison import Change
from consensus_lab.presentation.server_logs import Fields, all_fields, fields_on_disk, logs_of, opened, parts_of
from consensus_lab.scenarios.causes import fields_read, writes
from consensus_lab.sim import Fire, Recover, World

MOST_FIELDS = 6
"""So many fields are shown of a single server."""
MOST_CHANGES = 4
"""So many changed fields are named below a step of the run."""
LAST_CHANGES = 3
LAST_CHANGES_OF_MODE = 5
RECENT_STEPS = 200
"""We look at this many of a server's last steps to find its last changes and its clocks."""
LEAST_TICKS = 3
LONGEST_CHANGE = 60
MOST_TERMS = 2
MOST_ENTRIES = 3
SNAPSHOT_WORDS = ("snap", "checkpoint", "compact", "base", "image", "state")


class ServerRows:
    """Reads the state of the servers after any step of a run. Steps are numbered from 1."""

    def __init__(self, run: Origins, words: StepWords) -> None:
        self._run = run
        self._words = words
        # Fields that seem to count a timer's ticks change all the time, and would hide the other changes.
        ticks = Counter(name for server in run.servers for name in self._ticks_of(server))
        self._clocks = {name for name, count in ticks.items() if count >= LEAST_TICKS}

    # -- one server ----------------------------------------------------------------------------------------------------

    def around(self, number: int, before: int, reason: str) -> tuple[Change, ...]:
        """The fields that matter in the step `number`: as they are after the step `before`, and after that step.

        First come those that the `reason` for suspecting the step names. Then come those that it changes or reads.
        """
        run = self._run
        me = run.actor(number)
        old = run.fields_after(before, me)
        new = run.fields_after(number, me)
        named = fields_named_in(reason, new)
        in_use = self._fields_in_use([me], (before, number))
        terms = [name for name in in_use if _is_term(name, new[name])]
        if named and isinstance(run.step(number).choice, Recover):  # A restart rightly resets many other fields.
            by_importance = named
        else:
            changed = sorted(differing(old, new), key=lambda name: name in self._clocks)
            log_field = logs_of(run.world_after(number), run.servers).name
            log = [log_field] if run.conflict and log_field in new else []
            read = [name for name in fields_read(run.step(number), run.world_after(number - 1)) if name in new]
            own = [name for name in in_use if "." not in name]  # and not those of a part, such as a store's log
            read_and_used = [name for name in read if name in in_use or name in self._key_fields(me)]
            by_importance = [*named, *terms[:MOST_TERMS], *changed, *log, *read_and_used, *own]
        return self.compared(old, new, by_importance)

    def compared(self, old: Fields, new: Fields, by_importance: Sequence[str]) -> tuple[Change, ...]:
        """A row for each of the most important fields, in the order in which their class has them."""
        chosen = list(dict.fromkeys(by_importance))[:MOST_FIELDS]
        rows = []
        for name in new:
            if name in chosen and name in old:
                after = "" if looks_same(old[name], new[name]) else self._words.value(new[name])
                rows.append(Change(name, self._words.value(old[name]), after))
        return tuple(rows)

    def changes_in(self, number: int, before: int) -> str:
        """How a server differs after the step `number` from after the step `before`, as in "term: 1 → 2"."""
        me = self._run.actor(number)
        old = self._run.fields_after(before, me)
        new = self._run.fields_after(number, me)
        names = [name for name in differing(old, new) if name not in self._clocks]
        if writes(self._run.step(number)):  # The step's sentence has the records, which say what a log has gained.
            names = [name for name in names if not _has_grown(old[name], new[name])]
        names.sort(key=lambda name: not _is_mode(name, new[name]))
        texts = [f"{name}: {self._briefly(old[name])} → {self._briefly(new[name])}" for name in names[:MOST_CHANGES]]
        if len(names) > MOST_CHANGES:
            texts.append("…")
        return tr("; ").join(texts)

    def _briefly(self, value: object) -> str:
        shorter_texts = [written(value, self._run.service, detail) for detail in (Detail.VALUES, Detail.FLAT)]
        return fitting([self._words.value(value), *shorter_texts], LONGEST_CHANGE)

    def last_changes(self, server: Address, fields: Collection[str]) -> set[int]:
        """The last steps that have changed a server's state, and the last that has changed each of these fields.

        Changes of its mode, such as its phase or its epoch, are counted separately. They are rare and explain much, so
        a stream of new entries must not crowd them out.
        """
        changing = []
        changing_mode = []
        last_by_field: dict[str, int] = {}
        for number in self._recent_steps(server):
            new = self._run.fields_after(number, server)
            is_restart = isinstance(self._run.step(number).choice, Recover)
            names = set(new if is_restart else self._run.changed_fields(number)) - self._clocks
            if names:
                changing.append(number)
            if any(_is_mode(name, new[name]) for name in names):
                changing_mode.append(number)
            for name in names.intersection(fields):
                last_by_field.setdefault(name, number)
        return {*changing[:LAST_CHANGES], *changing_mode[:LAST_CHANGES_OF_MODE], *last_by_field.values()}

    def _recent_steps(self, server: Address) -> Iterator[int]:
        """The latest comes first."""
        return islice(self._run.earlier_steps_of(server, len(self._run.steps) + 1), RECENT_STEPS)

    def _ticks_of(self, server: Address) -> Iterator[str]:
        """Yield the name of a numeric field, other than a term, each time that a timer's rule changes it."""
        for number in self._recent_steps(server):
            if isinstance(self._run.step(number).choice, Fire):
                old = self._run.fields_after(number - 1, server)
                for name, value in self._run.fields_after(number, server).items():
                    if type(value) in (int, float) and value != old.get(name) and not _is_term(name, value):
                        yield name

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

    # -- the logs ------------------------------------------------------------------------------------------------------

    def log(self, server: Address, world: World, last_index: int | None) -> list[str]:
        """The last entries that a server has in memory, or on disk if it is down."""
        logs = logs_of(world, self._run.servers)
        is_up = server in world.processes
        entries = logs.memory[server] if is_up else logs.disk[server]
        fields = opened(all_fields(world.processes[server]) if is_up else fields_on_disk(world, server))
        has_snapshot = any(_is_snapshot(name, value) for name, value in fields.items() if name != logs.name)
        # Behind a snapshot, an entry's place in its list is not its index.
        knows_indexes = not any(_may_be_snapshot(value) for name, value in fields.items() if name != logs.name)
        indexes = sorted(entries)
        if knows_indexes and last_index is not None:
            indexes = [index for index in indexes if index <= last_index] or indexes
        texts = []
        if len(indexes) > MOST_ENTRIES:
            texts.append("…")
        elif has_snapshot:
            texts.append(tr("snapshot"))
        for index in indexes[-MOST_ENTRIES:]:
            text = self._entry_text(entries[index], is_on_disk=entries[index] in logs.disk[server].values())
            texts.append(f"{index}: {text}" if knows_indexes else text)
        if len(indexes) < len(entries):
            texts.append("…")
        return texts

    def _entry_text(self, entry: object, is_on_disk: bool) -> str:
        """An entry of a log, such as "a1 (epoch 8)"."""
        parts = parts_of(entry)
        commands = [part for name, part in parts.items() if name == "command" or isinstance(part, bytes)]
        if not commands:
            return self._words.value(entry)
        remarks = [f"{name} {self._words.value(part)}" for name, part in parts.items() if _is_term(str(name), part)]
        if not is_on_disk and self._run.involves_disks:
            remarks.append(tr("not on disk"))
        command = command_text(commands[0])
        return f"{command} ({tr(', ').join(remarks)})" if remarks else command


def differing(old: Fields, new: Fields) -> list[str]:
    return [name for name in new if name in old and not looks_same(old[name], new[name])]


def _has_grown(old: object, new: object) -> bool:
    """Whether a list has only gained items at its end."""
    return isinstance(old, list | tuple) and isinstance(new, list | tuple) and looks_same(old, new[: len(old)])


def _is_mode(name: str, value: object) -> bool:
    """Whether this field seems to hold a role, a phase, a leader or a term."""
    return value is None or isinstance(value, Enum | bool | str) or _is_term(name, value)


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
