"""Tells a claim that something never happens from a claim that holds only vacuously.

Suppose that no rule ever changed the fields that these two claims read:

    if server.health == "split": return "a server has met a rival"
    if len(leaders) > 1: return "two servers lead"

The first claim holds precisely because `health` never changed, which is what it says. The second is about an election
that never took place. To tell them apart, we ask the claim about imagined states: the first state, with other values
in one node. If such a change refutes the claim, whatever else it reads, then the claim *forbids* that change.

The values are guesses. They are built from the field's own value and from the constants in the claim's code.
"""

from __future__ import annotations

import copy
import inspect
from collections.abc import Callable, Iterable, Iterator, Mapping, Set
from contextlib import suppress
from dataclasses import fields, is_dataclass
from enum import Enum, EnumType, auto
from types import CodeType, FunctionType, ModuleType
from typing import Any, NamedTuple

from consensus_lab.check.engine.aspects import is_shipped
from consensus_lab.kernel import Address, Cast, Decision, Invariant, Process
from consensus_lab.kernel.notation import has_fields
from consensus_lab.sim.names_used import names_used

Read = tuple[str, Address]
"""Something that a claim reads, with its node: a part of the view such as "journal", or a field after a dot."""
Changes = Mapping[Read, Any]
"""The values by which an imagined state differs from the first one."""

MOST_QUESTIONS = 5_000
"""How many imagined states one claim is asked about."""
MOST_FIELDS = 3
"""How many fields of one node are changed together."""
MOST_NESTED = 3
MOST_MEMBERS = 100
FAR = 1_000
"""A number beyond the limits that a small model is likely to have."""


class Outcome(Enum):
    """What a claim says about an imagined state."""

    HOLDS = auto()
    REFUTED = auto()
    RAISES = auto()  # the guess has the wrong type, so it shows nothing


class Answer(NamedTuple):
    """The outcome, and what the claim has read to reach it."""

    outcome: Outcome
    reads: set[Read]


class Stranger:
    """A value that no claim knows: it is not equal to, less than or greater than any other.

    Each of its attributes and items is `part`, so it can stand in for a record or a pair of any class.
    """

    def __init__(self, part: object = None) -> None:
        self._part = part

    def __getattr__(self, name: str) -> object:
        if name.startswith("_"):
            raise AttributeError(name)
        return self._part

    def __getitem__(self, key: object) -> object:
        return self._part

    def __iter__(self) -> Iterator[object]:
        return iter((self._part, self._part))

    def __lt__(self, other: object) -> bool:
        return False

    __le__ = __gt__ = __ge__ = __lt__


def stranger() -> Stranger:
    """A stranger whose parts are strangers. They end after a few levels, so that a loop along them ends, too."""
    return Stranger(Stranger(Stranger()))


class Guesses:
    """The values that may matter to one claim."""

    def __init__(self, claim: Invariant, cast: Cast) -> None:
        mentioned = [*_mentioned_by(claim, cast), *cast.addresses]
        numbers = [each for each in mentioned if isinstance(each, int | float) and not isinstance(each, bool | Enum)]
        near = [number + step for number in (0, *numbers) for step in (1, 0, -1)]
        words = [each for each in mentioned if isinstance(each, str | bytes | Enum)]
        self.plain: list[Any] = [*dict.fromkeys([*words, *near, FAR]), True, False, None]
        sizes = {2, 3, len(cast.addresses), *near}
        self.sizes = sorted(size for size in sizes if type(size) is int and 2 <= size <= MOST_MEMBERS)
        self.kinds = [each for each in mentioned if isinstance(each, type) and has_fields(each)]
        parts = [stranger(), *self.plain]
        records = [record for kind in self.kinds for part in parts for record in _filled(kind, part)]
        self.members: list[Any] = [*self.plain, *records, *map(Stranger, self.plain)]

    def groups_for(self, value: Any, depth: int = 0) -> Iterator[list[Any]]:
        """Other values for a field that has this one.

        They come in groups. A group of several has collections of one size that differ only in their members, and
        begins with a collection of strangers.
        """
        if depth > MOST_NESTED:
            return
        if isinstance(value, Enum):
            yield from ([member] for member in type(value))
        elif has_fields(value) and not isinstance(value, type):
            for name in _field_names(value):
                for group in self.groups_for(getattr(value, name), depth + 1):
                    yield [_with_field(value, name, part) for part in group]
        elif isinstance(value, Mapping):
            yield from self._mappings(value, depth)
        elif isinstance(value, Set | tuple | list):
            yield from self._collections(value, depth)
        elif isinstance(value, type):
            yield from ([kind] for kind in self.kinds)
        elif value is None:
            yield from ([other] for other in (stranger(), *self.members))
            yield from self._collections((), depth)
        else:
            is_number = isinstance(value, int | float)
            kind = (int, float) if is_number else type(value)
            others = [value + 1, value - 1] if is_number else []
            others += [each for each in self.plain if isinstance(each, kind)]
            yield from ([other] for other in (*others, None))

    def _collections(self, value: Any, depth: int) -> Iterator[list[Any]]:
        kind = frozenset if isinstance(value, Set) else list if isinstance(value, list) else tuple
        old = list(value)
        for index, member in enumerate(old):
            before, after = old[:index], old[index + 1 :]
            yield [kind([*before, *after])]
            if kind is not frozenset:
                for group in self.groups_for(member, depth + 1):
                    yield [kind([*before, part, *after]) for part in group]
        if old:
            yield [kind()]
        yield [kind([*old, member]) for member in (stranger(), *self.members)]
        for size in self.sizes:
            strangers = [stranger() for _ in range(size)]
            yield [kind([*old, *members]) for members in (strangers, range(size), range(1, size + 1))]

    def _mappings(self, value: Mapping[Any, Any], depth: int) -> Iterator[list[Any]]:
        for key, item in value.items():
            for group in self.groups_for(item, depth + 1):
                yield [{**value, key: part} for part in group]
        if value:
            yield [{}]
        several = [frozenset(range(size)) for size in self.sizes]
        entries = [{stranger(): item} for item in (stranger(), *self.members, *several)]
        entries += [{key: item} for key in self.plain for item in self.plain if key != item]
        yield [{**value, **entry} for entry in entries]
        for size in self.sizes:
            strangers = {stranger(): stranger() for _ in range(size)}
            yield [{**value, **strangers}]


class Inquiry:
    """Asks one claim about imagined states.

    `ask` gives the claim's answer. `first` has the first value of every field that a rule may change, and `changed`
    says whether a read ever had another value in the search.
    """

    def __init__(
        self,
        claim: Invariant,
        cast: Cast,
        ask: Callable[[Changes], Answer],
        first: Changes,
        changed: Callable[..., bool],
    ) -> None:
        self._cast = cast
        self._ask = ask
        self._first = first
        self._changed = changed
        self._guesses = Guesses(claim, cast)
        self._questions = 0
        self._usual_reads = ask({}).reads

    def finds_a_forbidden_change(self) -> bool:
        """Whether the claim forbids a value of one node's fields, or a single decision or record."""
        events = sorted(read for read in self._usual_reads if read[0] in ("decisions", "journal"))
        if any(self._forbids_an_event(read) for read in events):
            return True
        # Each entry is a change so far, with the field to change next. Single fields come first.
        waiting: list[tuple[Changes, Read]] = [({}, read) for read in sorted(self._usual_reads & self._first.keys())]
        while waiting and self._questions < MOST_QUESTIONS:
            earlier, read = waiting.pop(0)
            known_reads = self._answer(earlier).reads
            for group in self._guesses.groups_for(self._first[read]):
                states = [{**earlier, read: value} for value in group]
                answers = [self._answer(state) for state in states]
                if _tests_each_member(answers):
                    break  # larger collections would fail for their members, and not for their size
                if any(self._fails_whatever_else(state) for state in _forbidden(states, answers)):
                    return True
                for state, answer in zip(states, answers, strict=True):
                    # In `a and b`, the claim reads b only once a has changed.
                    further = self._unchanged_fields(answer.reads - known_reads, read[1])
                    if answer.outcome is Outcome.HOLDS and len(state) < MOST_FIELDS:
                        waiting += [(state, each) for each in further]
                        known_reads = known_reads | set(further)
        return False

    def _unchanged_fields(self, reads: set[Read], me: Address) -> list[Read]:
        return sorted(read for read in reads if read in self._first and read[1] == me and not self._changed(*read))

    def _answer(self, changes: Changes) -> Answer:
        self._questions += 1
        return self._ask(changes)

    def _events(self, read: Read, node: Address) -> list[tuple[Any]]:
        """Journals with one record, or decisions with one of this node."""
        values = [stranger(), *self._guesses.members]
        return [(Decision(node, value) if read[0] == "decisions" else value,) for value in values]

    def _forbids_an_event(self, read: Read) -> bool:
        """An event after which the claim goes on to read something else is only the condition of the real test."""
        for node in [read[1]] if read[1] else self._cast.addresses:
            states = [{read: events} for events in self._events(read, node)]
            answers = [self._answer(state) for state in states]
            if any(self._answer(state).reads <= self._usual_reads for state in _forbidden(states, answers)):
                return True
            if self._questions >= MOST_QUESTIONS:
                break
        return False

    def _fails_whatever_else(self, changes: Changes) -> bool:
        """Whether no further change makes the claim hold again.

        "All nodes have the same term" holds again when all of them change alike. "A leader has a quorum" holds again
        when the imagined leader gets votes. Neither forbids a value, so neither was tested by a search without it.
        """
        everywhere = {other: value for read, value in changes.items() for other in self._in_all_nodes(read)}
        if self._answer(everywhere).outcome is Outcome.HOLDS:
            return False
        for read in sorted(self._answer(changes).reads - everywhere.keys()):
            for value in self._other_values(read):
                further = dict.fromkeys(self._in_all_nodes(read), value)
                if self._answer({**changes, **further}).outcome is Outcome.HOLDS:
                    return False
        return True

    def _in_all_nodes(self, read: Read) -> list[Read]:
        if read[0] == "journal":
            return [("journal", me) for me in self._cast.addresses]
        return [other for other in self._first if other[0] == read[0]] or [read]

    def _other_values(self, read: Read) -> Iterator[Any]:
        if read in self._first:
            for group in self._guesses.groups_for(self._first[read]):
                yield from group
        elif read[0] in ("decisions", "journal"):
            for node in [read[1]] if read[1] else self._cast.addresses:
                yield from self._events(read, node)


def _tests_each_member(answers: list[Answer]) -> bool:
    """Whether the claim rejects the stranger of a group, but accepts some other value.

    A claim such as "every vote comes from a member" does that. It forbids nothing in particular, and says nothing as
    long as there is no vote.
    """
    outcomes = [answer.outcome for answer in answers]
    return outcomes[0] is Outcome.REFUTED and Outcome.HOLDS in outcomes


def _forbidden(states: list[dict[Read, Any]], answers: list[Answer]) -> list[dict[Read, Any]]:
    """One of a group of states that the claim forbids, if there is one."""
    outcomes = [answer.outcome for answer in answers]
    if Outcome.REFUTED not in outcomes or _tests_each_member(answers):
        return []
    return [states[outcomes.index(Outcome.REFUTED)]]


# -- records -----------------------------------------------------------------------------------------------------------


def _field_names(record: Any) -> list[str]:
    return [field.name for field in fields(record)] if is_dataclass(record) else list(record._fields)


def _with_field(record: Any, name: str, part: object) -> Any:
    """A copy of a dataclass or a NamedTuple with another value in one field. No check of its class runs."""
    if not is_dataclass(type(record)):
        return record._replace(**{name: part})
    made = copy.copy(record)
    object.__setattr__(made, name, part)
    return made


def _filled(kind: Any, part: object) -> list[Any]:
    """A record of this class with `part` in all fields. There is none if the class refuses that, or is mutable."""
    with suppress(Exception):
        record = kind(**dict.fromkeys(_field_names(kind), part))
        hash(record)
        return [record]
    return []


# -- what a claim mentions ---------------------------------------------------------------------------------------------


def _mentioned_by(claim: Invariant, cast: Cast) -> Iterator[object]:
    """The constants and classes in the code of a claim, of its helpers, and of the processes' methods that it calls."""
    names = names_used(claim.check)
    kinds = dict.fromkeys(type(process) for process in cast.processes.values())
    waiting: list[object] = [claim.check, *kinds]
    seen: dict[int, object] = {}  # it keeps each object alive, so that no other gets its id
    while waiting:
        found = waiting.pop(0)
        if id(found) in seen:
            continue
        seen[id(found)] = found
        if isinstance(found, FunctionType):
            names |= names_used(found)
        waiting += _parts_of(found, names)
        if not (isinstance(found, type) and issubclass(found, Process)):
            yield found


def _parts_of(found: object, names: set[str]) -> Iterable[object]:
    """What this object leads to, for code that uses these names."""
    if isinstance(found, property):
        return [found.fget]
    if isinstance(found, FunctionType) and not is_shipped(found):
        named = [found.__globals__[name] for name in sorted(names_used(found)) if name in found.__globals__]
        with suppress(ValueError):  # a variable of the function around it has no value yet
            named += inspect.getclosurevars(found).nonlocals.values()
        return [inspect.unwrap(found), found.__code__, *named, *(found.__defaults__ or ())]
    if isinstance(found, CodeType):
        return found.co_consts
    if isinstance(found, EnumType):
        return list(found)
    if isinstance(found, type | ModuleType):
        return [inspect.getattr_static(found, name, None) for name in sorted(names)]
    if isinstance(found, tuple | list | Set | Mapping):
        return sorted(found, key=repr)[:MOST_MEMBERS]
    return []
