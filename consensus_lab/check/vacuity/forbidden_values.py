"""Tells a claim that something never happens from a claim that holds only vacuously.

Suppose that no rule ever changed the fields that these two claims read:

    if server.health == "split": return "a server has met a rival"
    if len(leaders) > 1: return "two servers lead"

The first claim holds precisely because `health` never changed, which is what it says. The second is about an election
that never took place. To tell them apart, we ask the claim about imagined states: the first state, with other values
in one node. If such a change refutes the claim, whatever else it reads, then the claim *forbids* that change.

The values are guesses. They are built from the field's own value and from the constants in the claim's code.
"""

import copy
import inspect
from collections import deque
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

MOST_EVALUATIONS = 5_000
"""In how many imagined states one claim is evaluated at most."""
MOST_FIELDS = 3
"""How many fields of one node are changed together."""
MOST_NESTED = 3
"""How deeply a value is changed inside its collections and records."""
MOST_MEMBERS = 100
"""The size of the largest collection that is guessed, or searched for constants."""
FAR = 1_000
"""A number beyond the limits that a small model is likely to have."""


class Read(NamedTuple):
    """Something that a claim reads: ``Read(".term", "s1")``, ``Read("journal", "s1")`` or ``Read("decisions")``."""

    what: str  # a part of the view, or a dot followed by the name of a field
    node: Address = ""  # empty for what belongs to no node

    @classmethod
    def of_field(cls, name: str, node: Address) -> Read:
        return cls(f".{name}", node)

    @property
    def is_field(self) -> bool:
        return self.what.startswith(".")

    @property
    def field_name(self) -> str:
        return self.what.removeprefix(".")

    @property
    def is_event_list(self) -> bool:
        """Whether this is the list of decisions, or a journal."""
        return self.what in ("decisions", "journal")


Changes = Mapping[Read, Any]
"""An imagined state, given by the values in which it differs from the state in which the search began."""


class ClaimResult(Enum):
    """What a claim says about an imagined state."""

    HOLDS = auto()
    REFUTED = auto()
    RAISES = auto()  # the guess has the wrong type, so it shows nothing


class ClaimAnswer(NamedTuple):
    """The result of a claim in an imagined state, and what the claim has read there."""

    result: ClaimResult
    reads: set[Read]


# -- guessing values ---------------------------------------------------------------------------------------------------


class Stranger:
    """A made-up value that no claim expects: it is not equal to, less than or greater than any other.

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
    """Return a made-up value that equals nothing, and whose attributes and items are such values, too.

    The nesting ends after a few levels, so that a claim which follows links such as `node.next` comes to an end.
    """
    return Stranger(part=Stranger(part=Stranger(part=None)))


Group = list[Any]
"""Guesses that are tried together. Most groups have just one.

A group of several holds collections of the same size that differ only in their members, such as {stranger}, {"s1"} and
{0}. The first always has strangers, which equal nothing. If the claim rejects them all, it objects to the size. If it
rejects the first and accepts another, it objects to the members.
"""


class Guesses:
    """Makes up values for a field that might refute one claim, from the constants and classes that its code mentions.

    For a claim that mentions "leader" and 3, the guesses include "leader", 2, 3, 4, and collections of these sizes.
    """

    def __init__(self, claim: Invariant, cast: Cast) -> None:
        mentioned = [*_mentioned_by(claim, cast), *cast.addresses]
        words = [value for value in mentioned if isinstance(value, str | bytes | Enum)]
        numbers = _numbers_around(mentioned)
        without_duplicates = dict.fromkeys([*words, *numbers, FAR])  # FAR is a large number
        self.scalars: list[Any] = [*without_duplicates, True, False, None]

        sizes = {2, 3, len(cast.addresses), *numbers}
        self.sizes = sorted(size for size in sizes if type(size) is int and 2 <= size <= MOST_MEMBERS)

        self.record_classes = [value for value in mentioned if isinstance(value, type) and has_fields(value)]
        field_values = [stranger(), *self.scalars]  # a stranger is a value that equals nothing
        records = []
        for record_class in self.record_classes:
            for value in field_values:
                record = _record_filled_with(record_class, value)
                if record is not None:
                    records.append(record)

        # What a collection or a journal may hold. A `Stranger(x)` is a record of an unknown class that contains x.
        unknown_records = [Stranger(value) for value in self.scalars]
        self.members: list[Any] = [*self.scalars, *records, *unknown_records]

    def groups_for(self, value: Any, depth: int = 0) -> Iterator[Group]:
        """Yield guesses at other values for a field that has this value, in lists (groups) that are tried together.

        `depth` counts how deeply `value` lies inside the field's collections and records.
        """
        if depth > MOST_NESTED:
            return
        if isinstance(value, Enum):
            yield from _one_by_one(type(value))
        elif has_fields(value) and not isinstance(value, type):
            yield from self._groups_for_record(value, depth)
        elif isinstance(value, Mapping):
            yield from self._groups_for_mapping(value, depth)
        elif isinstance(value, Set | tuple | list):
            yield from self._groups_for_collection(value, depth)
        elif isinstance(value, type):
            yield from _one_by_one(self.record_classes)
        elif value is None:  # the field's type is unknown, so try everything
            yield from _one_by_one([stranger(), *self.members])
            yield from self._groups_for_collection((), depth)
        elif isinstance(value, int | float):
            numbers = [scalar for scalar in self.scalars if isinstance(scalar, int | float)]
            yield from _one_by_one([value + 1, value - 1, *numbers, None])
        else:
            of_same_type = [scalar for scalar in self.scalars if isinstance(scalar, type(value))]
            yield from _one_by_one([*of_same_type, None])

    def _groups_for_record(self, record: Any, depth: int) -> Iterator[Group]:
        """Yield copies of a dataclass or a NamedTuple in which one field at a time has a guessed value."""
        for name in _field_names(record):
            for group in self.groups_for(getattr(record, name), depth + 1):
                yield [_with_field(record, name, guess) for guess in group]

    def _groups_for_collection(self, collection: Any, depth: int) -> Iterator[Group]:
        """Yield variants of a set, tuple or list: with one member removed or changed, with none, and with more.

        Each yielded list is a group of variants that are tried together. Where members are added, the group's first
        variant gets strangers, made-up values that equal nothing, and the others get plausible values.
        """
        collection_of = _collection_type_for(collection)
        members = list(collection)
        for index, member in enumerate(members):
            before = members[:index]
            after = members[index + 1 :]
            yield [collection_of([*before, *after])]  # without this member
            if not isinstance(collection, Set):  # with this member changed
                for group in self.groups_for(member, depth + 1):
                    yield [collection_of([*before, guess, *after]) for guess in group]
        if members:
            yield [collection_of([])]  # empty
        # With one more member:
        yield [collection_of([*members, new_member]) for new_member in (stranger(), *self.members)]
        # With several more members, which are strangers, the numbers from 0, or the numbers from 1:
        for size in self.sizes:
            strangers = [stranger() for _ in range(size)]
            additions = (strangers, range(size), range(1, size + 1))
            yield [collection_of([*members, *new_members]) for new_members in additions]

    def _groups_for_mapping(self, mapping: Mapping[Any, Any], depth: int) -> Iterator[Group]:
        """Yield variants of a dict: with one value changed, with no entries, with one more, and with several more.

        Each yielded list is a group of variants that are tried together. `stranger()` makes a value that equals
        nothing.
        """
        for key, value in mapping.items():
            for group in self.groups_for(value, depth + 1):
                yield [{**mapping, key: guess} for guess in group]
        if mapping:
            yield [{}]

        # One more entry: a made-up key with any value, or a constant of the claim as the key and another as the value.
        sets = [frozenset(range(size)) for size in self.sizes]
        with_one_more: Group = [{**mapping, stranger(): value} for value in (stranger(), *self.members, *sets)]
        for key in self.scalars:
            with_one_more += [{**mapping, key: value} for value in self.scalars if key != value]
        yield with_one_more

        for size in self.sizes:
            strangers = {stranger(): stranger() for _ in range(size)}
            yield [{**mapping, **strangers}]


def _numbers_around(mentioned: list[object]) -> list[int | float]:
    """Return 0 and each mentioned number, with their neighbors. If a claim tests ``n > 3``, then 4 is among them."""
    numbers: list[int | float] = []
    for value in (0, *mentioned):
        if isinstance(value, int | float) and not isinstance(value, bool | Enum):
            numbers += [value + step for step in (1, 0, -1)]
    return numbers


def _one_by_one(guesses: Iterable[Any]) -> Iterator[Group]:
    """Put each guess into a group of its own."""
    for guess in guesses:
        yield [guess]


def _collection_type_for(collection: object) -> Callable[[list[Any]], Any]:
    """Return the built-in type in which the guesses for this collection are made."""
    if isinstance(collection, Set):
        return frozenset
    if isinstance(collection, list):
        return list
    return tuple


def _field_names(record: Any) -> list[str]:
    """Return the field names of a dataclass or a NamedTuple."""
    if is_dataclass(record):
        return [field.name for field in fields(record)]
    return list(record._fields)


def _with_field(record: Any, name: str, value: object) -> Any:
    """Return a copy of a dataclass or a NamedTuple with another value in one field. No check of its class runs."""
    if not is_dataclass(type(record)):
        return record._replace(**{name: value})
    changed = copy.copy(record)
    object.__setattr__(changed, name, value)  # this works even if the dataclass is frozen
    return changed


def _record_filled_with(record_class: Any, value: object) -> Any:
    """Return a record with this value in all of its fields, or None if the class rejects that or is mutable."""
    try:
        record = record_class(**dict.fromkeys(_field_names(record_class), value))
        hash(record)  # raises for a mutable record, which a set could not hold
    except Exception:
        return None
    return record


# -- asking the claim --------------------------------------------------------------------------------------------------


class Inquiry:
    """Finds out whether a claim says "this never happens", by evaluating it in imagined states.

    An imagined state is the search's first state with some `Changes`, such as ``{Read(".health", "s1"): "split"}``.
    `ask` evaluates the claim there. `first_values` has the first value of every field that a rule may change.
    `has_changed` says whether a read ever had another value during the search.
    """

    def __init__(
        self,
        claim: Invariant,
        cast: Cast,
        ask: Callable[[Changes], ClaimAnswer],
        first_values: Changes,
        has_changed: Callable[[Read], bool],
    ) -> None:
        self._cast = cast
        self._ask = ask
        self._first_values = first_values
        self._has_changed = has_changed
        self._guesses = Guesses(claim, cast)
        self._evaluations = 0
        self._reads_in_first_state = ask({}).reads

    def finds_a_forbidden_change(self) -> bool:
        """Return whether the claim forbids a single decision or record, or certain values in one node's fields."""
        event_lists = sorted(read for read in self._reads_in_first_state if read.is_event_list)
        if any(self._forbids_an_event(read) for read in event_lists):
            return True
        return self._forbids_field_values()

    def _evaluate_with(self, changes: Changes) -> ClaimAnswer:
        """Evaluate the claim in the first state with these changes. Return its result, and what it has read."""
        self._evaluations += 1
        return self._ask(changes)

    def _forbids_field_values(self) -> bool:
        """Return whether guessed values in some fields of one node refute the claim, whatever else is changed.

        A `Read` names one field of one node, such as the term of s1. An imagined state maps such fields to guessed
        values. The search is breadth first: it changes one field, then two fields of the same node, and so on.
        """
        # Each entry has the changes so far, and the field to change next.
        queue: deque[tuple[Changes, Read]] = deque()
        # The fields that the claim reads, and that rules may change.
        for read in sorted(self._reads_in_first_state & self._first_values.keys()):
            queue.append(({}, read))

        while queue and self._evaluations < MOST_EVALUATIONS:
            earlier_changes, read = queue.popleft()
            known_reads = set(self._evaluate_with(earlier_changes).reads)
            for group in self._guesses.groups_for(self._first_values[read]):  # a group is a list of similar guesses
                states = [{**earlier_changes, read: guess} for guess in group]
                answers = [self._evaluate_with(state) for state in states]
                if _tests_each_member(answers):
                    # The claim checks a collection's members. Larger guesses would fail only for their made-up members.
                    break
                refuted_state = _first_refuted(states, answers)
                if refuted_state is not None and self._fails_whatever_else_changes(refuted_state):
                    return True
                # In `a and b`, the claim reads b only after a has changed. Then b is worth changing, too.
                for state, answer in zip(states, answers, strict=True):
                    if answer.result is ClaimResult.HOLDS and len(state) < MOST_FIELDS:
                        new_fields = self._unchanged_fields_of(read.node, answer.reads - known_reads)
                        queue.extend((state, field) for field in new_fields)
                        known_reads.update(new_fields)
        return False

    def _unchanged_fields_of(self, node: Address, reads: set[Read]) -> list[Read]:
        """Return those of the reads that are fields of this node, and that never changed during the search."""
        own_fields = [read for read in reads if read in self._first_values and read.node == node]
        return sorted(read for read in own_fields if not self._has_changed(read))

    def _forbids_an_event(self, event_list: Read) -> bool:
        """Return whether a single guessed decision, or a single guessed record in a journal, refutes the claim.

        `event_list` says which of the two to try: ``Read("decisions")`` or ``Read("journal", "s1")``.
        """
        for node in self._possible_authors(event_list):
            states = [{event_list: events} for events in self._single_events(event_list, node)]
            answers = [self._evaluate_with(state) for state in states]
            refuted_state = _first_refuted(states, answers)
            # The event must refute the claim all by itself. If the claim goes on to read something new, as in "every
            # decision has a quorum of votes", the event is only the precondition of its real test.
            if refuted_state is not None and self._evaluate_with(refuted_state).reads <= self._reads_in_first_state:
                return True
            if self._evaluations >= MOST_EVALUATIONS:
                break
        return False

    def _possible_authors(self, event_list: Read) -> Iterable[Address]:
        """Return the nodes that can add to this list: a journal belongs to one node, but any node may decide."""
        return [event_list.node] if event_list.node else self._cast.addresses

    def _single_events(self, event_list: Read, node: Address) -> list[tuple[Any]]:
        """Return a group of guesses: journals with one record each, or lists with one decision of this node each."""
        values = [stranger(), *self._guesses.members]
        if event_list.what == "decisions":
            return [(Decision(node, value),) for value in values]
        return [(value,) for value in values]

    def _fails_whatever_else_changes(self, changes: Changes) -> bool:
        """The claim fails with these changed fields. Return whether no further change makes it hold again.

        "All nodes have the same term" holds again when all of them change alike. "A leader has a quorum" holds again
        when the imagined leader gets votes. Neither claim simply forbids a value, so this returns False for both.
        """
        # First make the same changes in every node.
        in_all_nodes = {}
        for read, value in changes.items():
            for counterpart in self._same_read_in_all_nodes(read):
                in_all_nodes[counterpart] = value
        if self._evaluate_with(in_all_nodes).result is ClaimResult.HOLDS:
            return False

        # Then try guesses for each other thing that the claim reads.
        other_reads = self._evaluate_with(changes).reads - in_all_nodes.keys()
        for read in sorted(other_reads):
            for guess in self._all_guesses_for(read):
                further_changes = dict.fromkeys(self._same_read_in_all_nodes(read), guess)
                if self._evaluate_with({**changes, **further_changes}).result is ClaimResult.HOLDS:
                    return False
        return True

    def _same_read_in_all_nodes(self, read: Read) -> list[Read]:
        """Return this field or journal of every node that has it. For the term of s1, these are the terms of s1, s2 and
        s3.
        """
        if read.what == "journal":
            return [Read("journal", address) for address in self._cast.addresses]
        same_fields = [other for other in self._first_values if other.what == read.what]
        return same_fields or [read]

    def _all_guesses_for(self, read: Read) -> Iterator[Any]:
        """Yield every guessed value for a field, a journal or the list of decisions."""
        if read in self._first_values:
            for group in self._guesses.groups_for(self._first_values[read]):
                yield from group
        elif read.is_event_list:
            for node in self._possible_authors(read):
                yield from self._single_events(read, node)


def _tests_each_member(answers: list[ClaimAnswer]) -> bool:
    """Return whether the claim rejects a collection for what it holds, and not for its size.

    `answers` are the claim's results for collections of one size, of which the first holds a made-up value. A claim
    such as "every vote comes from a member" rejects that one, but accepts another. It forbids no particular value, and
    says nothing as long as there is no vote.
    """
    results = [answer.result for answer in answers]
    return results[0] is ClaimResult.REFUTED and ClaimResult.HOLDS in results


def _first_refuted(states: list[dict[Read, Any]], answers: list[ClaimAnswer]) -> Changes | None:
    """Return the first of these imagined states that refutes the claim, or None. `answers` has the result for each.

    The states may differ only in the members of a collection, and the first then has a made-up member. If the claim
    rejects that one but accepts a plausible one, it forbids nothing in particular, and we return None, too.
    """
    if _tests_each_member(answers):
        return None
    for state, answer in zip(states, answers, strict=True):
        if answer.result is ClaimResult.REFUTED:
            return state
    return None


# -- what a claim mentions ---------------------------------------------------------------------------------------------


def _mentioned_by(claim: Invariant, cast: Cast) -> Iterator[object]:
    """Yield the constants and classes in the code of a claim, of its helpers, and of the methods that it calls."""
    names = names_used(claim.check)
    queue: deque[object] = deque([claim.check])
    queue.extend(type(process) for process in cast.processes.values())
    visited: dict[int, object] = {}  # by id. It keeps each object alive, so that no other one gets the same id
    while queue:
        current = queue.popleft()
        if id(current) in visited:
            continue
        visited[id(current)] = current
        if isinstance(current, FunctionType):
            names |= names_used(current)
        queue.extend(_referred_to_by(current, names))
        is_process_class = isinstance(current, type) and issubclass(current, Process)
        if not is_process_class:  # a node's class is searched for constants, but is no value to guess
            yield current


def _referred_to_by(source: object, names: set[str]) -> Iterable[object]:
    """Return the objects that code can get from `source`. Of a class or a module, it gets only these `names`."""
    if isinstance(source, property):
        return [source.fget]
    if isinstance(source, FunctionType) and not is_shipped(source):  # the library's own functions are not searched
        return _referred_to_by_function(source)
    if isinstance(source, CodeType):
        return source.co_consts
    if isinstance(source, EnumType):
        return list(source)
    if isinstance(source, type | ModuleType):
        return [inspect.getattr_static(source, name, None) for name in sorted(names)]
    if isinstance(source, tuple | list | Set | Mapping):
        return sorted(source, key=repr)[:MOST_MEMBERS]
    return []


def _referred_to_by_function(function: FunctionType) -> list[object]:
    """Return the function behind a decorator, its code, its global and enclosing variables, and its default values."""
    variables = []
    for name in sorted(names_used(function)):
        if name in function.__globals__:
            variables.append(function.__globals__[name])
    with suppress(ValueError):  # a variable of the enclosing function has no value yet
        variables += inspect.getclosurevars(function).nonlocals.values()
    defaults = function.__defaults__ or ()
    return [inspect.unwrap(function), function.__code__, *variables, *defaults]
