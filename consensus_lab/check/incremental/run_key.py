"""The layout of a run's *key*, the integer under which the results of invariants are cached.

The key has one field of bits for each thing that is read, such as the term of s1. The field holds a number that stands
for the present value. The package's docstring has a picture.

A *question* is an invariant, a goal, or a summary (a helper function that invariants share). A set of questions is an
integer, too, in which bit n stands for the question at position n.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from itertools import repeat
from operator import itemgetter
from typing import Any, NamedTuple

from consensus_lab.check.engine.freeze import freeze
from consensus_lab.check.incremental.observations import UNSET, FrozenField, Observation, ObservedNode, Values
from consensus_lab.check.incremental.reads import ALL_FIELDS, ASPECTS, NodeRead, Question, SummaryQuestion
from consensus_lab.kernel import Address, Cast, Invariant, Process
from consensus_lab.kernel.process import fields_designed_by_user
from consensus_lab.kernel.state.freezing import StateFreezer, freeze_state
from consensus_lab.kernel.state.layout import (
    ATOMS,
    UnsupportedState,
    found_in,
    is_users_function,
)

FIELD_BITS = 24
"""The width of each field of the key. The fuzzer empties its caches before any number outgrows it."""
FIELD_MASK = (1 << FIELD_BITS) - 1

_plain_attribute = object.__getattribute__
"""Reads an attribute of a process without recording the read."""


class KeyField(NamedTuple):
    """The bits of a run's key that stand for one input of the invariants, such as the term of s1."""

    unit: int  # adding this to the key increases the field by 1
    readers: int  # the questions that read this input, as a bit set


UNREAD = KeyField(unit=0, readers=0)
"""The field of something that no question reads. A change of it affects neither the key nor any question."""


class CompiledRead(NamedTuple):
    """What one invariant reads of one node (a `NodeRead`), prepared so that its present value is quick to number."""

    # Selects the fields of this read from the tuple of all fields that anybody reads. None if it reads no field.
    pick_fields: Callable[[Any], Hashable] | None
    reads_process: bool
    reads_journal: bool
    unit: int  # adding this to the key increases this read's field by 1
    readers: int  # the questions that make this read, as a bit set
    numbers: dict[Hashable, int]  # a number for each combination of values that this read has seen


class InvariantIndex:
    """Lists the questions about a cast (its invariants, goals and their shared helpers), and what each one reads.

    From the reads it derives the layout of the key, the integer under which results are cached. All runs of a fuzzing
    campaign share one index, so each run profits from the results of the earlier ones.
    """

    def __init__(self, cast: Cast, always: Sequence[Invariant], at_the_end: Sequence[Invariant]) -> None:
        """`always` are the invariants, which must hold in every state. `at_the_end` are the goals."""
        self.cast = cast
        # A lasting invariant stays violated once it is violated, so one check at the end of a run is enough.
        lasting_names = cast.service.lasting if cast.service else ()
        self._is_lasting = [invariant.name in lasting_names for invariant in always]
        self._has_users_claims = any(is_users_function(claim.check) for claim in (*always, *at_the_end))
        # The question that is being evaluated, for which reads are recorded. Between evaluations it is this dummy.
        self.current_question = Question(lambda _: None, self.cast.addresses)
        self._invariants = [Question(invariant.refute, self.cast.addresses, invariant.check) for invariant in always]
        self._goals = [Question(goal.refute, self.cast.addresses, goal.check) for goal in at_the_end]
        self._names = [claim.name for claim in (*always, *at_the_end)]
        self._summaries: dict[Hashable, SummaryQuestion] = {}
        self._recording_classes: dict[Address, type] = {}
        self._observations: dict[Hashable, Observation] = {}
        self._known_values = Values(self._number_of)
        self.rebuild()

    def summary(self, summary: Callable[..., Any], about: tuple[Hashable, ...]) -> Question:
        """Return the record of reads and results for the helper call ``summary(view, *about)``.

        All invariants that make the same call share one record, so the helper runs once for all of them.
        """
        question = self._summaries.get((summary, about))
        if question is None:
            question = SummaryQuestion(lambda view: summary(view, *about), self.cast.addresses, summary)
            self._summaries[summary, about] = question
        return question

    def overlooking(self, nodes: set[Address]) -> tuple[str, ...]:
        """Return the names of the claims that read the disk of one of these nodes, but never its lost disks."""
        named_questions = zip(self._names, (*self._invariants, *self._goals), strict=True)
        return tuple(dict.fromkeys(name for name, question in named_questions if question.overlooked_disks & nodes))

    # -- the layout ----------------------------------------------------------------------------------------------------

    def rebuild(self) -> None:
        """Forget all cached results, and give each thing that is known to be read a field of bits in the cache key."""
        # A summary is a helper function of invariants. It must be evaluated before those that call it.
        summaries = sorted(self._summaries.values(), key=lambda summary: summary.depth)
        self.questions: list[Question] = [*summaries, *self._invariants, *self._goals]
        self.first_invariant = len(summaries)  # a position in `questions`, like `first_goal`
        self.first_goal = self.first_invariant + len(self._invariants)
        self.answers = 0  # how many results of questions were computed with this layout

        self._assign_key_fields()
        # The fields for facts about the whole run, such as "faults", and those for the results of summaries.
        self.aspect_fields = {aspect: self.key_fields.get(aspect, UNREAD) for aspect in ASPECTS}
        self.summary_fields = [self.key_fields.get(summary, UNREAD) for summary in summaries]

        # Three bit sets of questions, for whoever checks a run. Urgent invariants are checked after every step. The
        # others are lasting: they stay violated once they are, so they can wait for the end of a run.
        urgent = [question for question, lasts in zip(self._invariants, self._is_lasting, strict=True) if not lasts]
        self.urgent_questions = _bit_set_with_summaries(urgent)
        self.invariant_questions = _bit_set_with_summaries(self._invariants)
        self.goal_questions = _bit_set_with_summaries(self._goals)

        self._compile_node_reads()
        self._forget_values()

    def _assign_key_fields(self) -> None:
        """Give each thing that is read, such as the term of s1, a field of bits in the cache key.

        Each question (an invariant, goal or helper) also gets its position, and a mask of the fields that it reads.
        """
        readers_of: dict[Hashable, int] = {}  # for each read: a bit set of the positions of the questions that make it
        for position, question in enumerate(self.questions):
            question.reset()
            question.position = position
            for read in question.reads:
                readers_of[read] = readers_of.get(read, 0) | (1 << position)

        self.key_fields: dict[Hashable, KeyField] = {}
        for number, (read, readers) in enumerate(readers_of.items()):
            offset = number * FIELD_BITS
            self.key_fields[read] = KeyField(unit=1 << offset, readers=readers)

        for question in self.questions:
            question.mask = sum(FIELD_MASK * self.key_fields[read].unit for read in question.reads)

    def _compile_node_reads(self) -> None:
        """Group what the invariants read by node, and prepare each read so that `observe` can number it quickly."""
        all_reads = [read for read in self.key_fields if isinstance(read, NodeRead)]
        self._nodes_whose_journal_is_read = {read.node for read in all_reads if read.journal}
        self._node_reads: dict[Address, list[NodeRead]] = {}
        self._field_names: dict[Address, list[str]] = {}  # all fields that any question reads of the node
        self._users_fields: dict[Address, Sequence[str]] = {}  # those of them that a user has designed
        self._compiled_reads: dict[Address, list[CompiledRead]] = {}
        for node in self.cast.addresses:
            reads = [read for read in all_reads if read.node == node]
            self._node_reads[node] = reads
            self._field_names[node] = _field_names_in(reads)
            self._users_fields[node] = self._designed_by_user(self.cast.processes[node], self._field_names[node])
            self._compiled_reads[node] = [self._compile(read) for read in reads]

    def _compile(self, read: NodeRead) -> CompiledRead:
        """Prepare one read for `_new_observation`.

        For example, all invariants together read ("role", "term") of a node. A read of "term" then picks position 1.
        """
        all_names = self._field_names[read.node]
        positions = [all_names.index(name) for name in read.fields or ()]
        key_field = self.key_fields[read]
        return CompiledRead(
            pick_fields=itemgetter(*positions) if positions else None,
            reads_process=read.fields is not None,
            reads_journal=read.journal,
            unit=key_field.unit,
            readers=key_field.readers,
            numbers={},
        )

    def _forget_values(self) -> None:
        """Drop the numbers of all values, and the observations that consist of them."""
        self._value_numbers: dict[Hashable, int] = {}
        self._known_values.free()
        self._known_values = Values(self._number_of)
        for observation in self._observations.values():
            # Observations refer to each other in cycles, which only the garbage collector would find.
            observation.changes.clear()
        self._observations.clear()

    # -- observing nodes -----------------------------------------------------------------------------------------------
    # The fuzzer calls these methods for most of its steps, so they are written for speed.

    def observe(self, state: ObservedNode, journal_number: int) -> Observation:
        """Return what the invariants see of a node, with each value replaced by a number.

        `journal_number` stands for the node's journal: equal journals have equal numbers.
        """
        node = state.address
        process = state.process
        snapshot = state.snapshot
        names = self._field_names[node]

        if snapshot is None or process is None:
            # The node is down, or steps work on copies of its process. So `state` never changes, and caches the result.
            field_numbers = None if process is None else self.values(process, names)
            observation = self._shared_observation(node, field_numbers, journal_number)
            state.observations[journal_number] = observation
            return observation

        # Steps change this process in place, so compare it with the snapshot, which has copies of the fields read.
        if snapshot.names is not names:  # the snapshot is new, or the index was rebuilt
            snapshot.begin(node, names, self._known_values)
        has_changed = False
        if snapshot.may_differ:
            attributes = _attributes(process, names, self._users_fields[node])
            has_changed = snapshot.has_changed(attributes, self._known_values)
        if has_changed or snapshot.observation is None or journal_number != snapshot.journal:
            snapshot.observation = self._shared_observation(node, tuple(snapshot.numbers), journal_number)
            snapshot.journal = journal_number
        return snapshot.observation

    def values(self, process: Process, names: Sequence[str]) -> tuple[Hashable, ...]:
        """Return the present values of these fields, each as the number that stands for it."""
        attributes = _attributes(process, names, self._designed_by_user(process, names))
        field_values = map(attributes.get, names, repeat(UNSET))  # `attributes.get(name, UNSET)` for each name
        return tuple(map(self._number_of, field_values))

    def _designed_by_user(self, process: Process, names: Sequence[str]) -> list[str]:
        return fields_designed_by_user(process, names, has_users_claims=self._has_users_claims)

    def _number_of(self, value: Any) -> int:
        """Return a number that is the same for equal values. A frozen value is slow to hash, and a number is not."""
        return self._value_numbers.setdefault(freeze(value), len(self._value_numbers))

    def _shared_observation(
        self, node: Address, field_numbers: tuple[Hashable, ...] | None, journal_number: int
    ) -> Observation:
        """Return the one observation of a node whose fields and journal have these numbers, and make it if it is new.

        `field_numbers` is None if the node is down.
        """
        relevant_journal = journal_number if node in self._nodes_whose_journal_is_read else 0
        cache_key = (node, field_numbers, relevant_journal)
        observation = self._observations.get(cache_key)
        if observation is None:
            observation = self._new_observation(node, field_numbers, journal_number)
            self._observations[cache_key] = observation
        return observation

    def _new_observation(
        self, node: Address, field_numbers: tuple[Hashable, ...] | None, journal_number: int
    ) -> Observation:
        """Build a node's observation: one number for each read that invariants make of the node.

        A read such as "role and term" gets the number 1 for the first values that it sees, 2 for the next different
        ones, and so on. The numbers are also packed into one integer, the node's share of the run's cache key.
        """
        numbers = []
        key = 0
        # Each item is a `CompiledRead`, which is unpacked here for speed.
        for pick_fields, reads_process, reads_journal, unit, _, known_numbers in self._compiled_reads[node]:
            values_read: Hashable
            if field_numbers is None or not reads_process:
                values_read = None  # the node is down, or this read does not look at its process
            elif pick_fields:
                values_read = pick_fields(field_numbers)
            else:
                values_read = ()  # this read sees only that the node is up
            if reads_journal:
                values_read = (values_read, journal_number)
            number = known_numbers.setdefault(values_read, len(known_numbers) + 1)
            numbers.append(number)
            key += unit * number  # shifts the number into this read's field of the key
        return Observation(tuple(numbers), key)

    def change(self, node: Address, before: Observation, after: Observation) -> tuple[int, int]:
        """Compare two observations of a node. Return which invariants must be evaluated again, and the key's change.

        The first result is a bit set of all invariants and helpers that read something that differs. The second must be
        added to the run's cache key. The pair is cached in `before.changes`, where the monitor looks first.
        """
        stale_questions = 0
        for read, old_number, new_number in zip(self._compiled_reads[node], before.numbers, after.numbers, strict=True):
            if old_number != new_number:
                stale_questions |= read.readers
        change = (stale_questions, after.key - before.key)
        before.changes[after] = change
        return change

    # -- recording which fields a question reads -----------------------------------------------------------------------

    def shown(self, state: ObservedNode, question: Question) -> Process:
        """Return the object that the invariant `question` gets as the process of a running node.

        It has the fields of the real process, but its class records which of them the invariant reads.
        """
        assert state.process is not None
        if question.needs_real_class:
            # This invariant may call `type(process)`, so it gets the real process. That records nothing, so assume that
            # the invariant reads all fields.
            question.note_attribute(state.address, ALL_FIELDS, vars(state.process), type(state.process))
            return state.process
        # `state.recorded` caches the recording twin of the process.
        if state.recorded is None:
            recording_class = self._recording_class(state.address, type(state.process))
            state.recorded = object.__new__(recording_class)
            # Both objects share one dict, so the recording one always has the present values.
            object.__setattr__(state.recorded, "__dict__", vars(state.process))
        return state.recorded

    def _recording_class(self, node: Address, process_class: type) -> type:
        """Return a subclass of the node's process class that records each read for the invariant that is running."""
        if node not in self._recording_classes:

            def __getattribute__(process: Any, name: str) -> Any:  # noqa: N807 - this is a special method
                if name not in self.current_question.noted[node]:  # this read is not recorded yet
                    attributes = _plain_attribute(process, "__dict__")
                    self.current_question.note_attribute(node, name, attributes, process_class)
                return _plain_attribute(process, name)

            namespace = {
                "__getattribute__": __getattribute__,
                "__class__": property(lambda _: process_class),  # the `==` of a dataclass compares `__class__`
            }
            self._recording_classes[node] = type(process_class.__name__, (process_class,), namespace)
        return self._recording_classes[node]


def _attributes(process: Process, names_read: Sequence[str], users_fields: Sequence[str]) -> Mapping[str, Any]:
    """Return the attributes of a process, by name. `names_read` are those that invariants read.

    An invariant that calls `vars(process)` also notices when a rule adds a field. If there is such an invariant, the
    tuple of all field names is returned as one more attribute. The `users_fields` are returned in frozen form.
    """
    attributes = process.__dict__
    if ALL_FIELDS in names_read:
        attributes = attributes | {ALL_FIELDS: tuple(attributes)}
    for name in users_fields:
        if type(attributes.get(name)) not in ATOMS:
            return attributes | _frozen_fields(process, users_fields)
    return attributes


def _frozen_fields(process: Process, names: Sequence[str]) -> dict[str, FrozenField]:
    """Freeze those of these fields that are not atoms, such as numbers."""
    attributes = vars(process)
    frozen = {}
    object_ids: list[int] = []
    for name in names:
        value = attributes.get(name)
        if type(value) in ATOMS:
            continue
        freezer = StateFreezer()
        try:
            frozen[name] = FrozenField(freezer.finish(freezer.form(value)))
        except (UnsupportedState, RecursionError) as error:
            raise found_in(f"{type(process).__name__}.{name}", error) from None
        object_ids += freezer.seen
    if len(set(object_ids)) == len(object_ids):
        return frozen
    # Some fields have an object in common, which an invariant can notice with `is`. Only a joint form shows that.
    joint_form = freeze_state({name: attributes[name] for name in frozen})
    return dict.fromkeys(frozen, FrozenField(joint_form))


def _bit_set_with_summaries(questions: Iterable[Question]) -> int:
    """Return a bit set with the positions of these invariants, and of all helpers (summaries) that they depend on."""
    bit_set = 0
    for question in questions:
        bit_set |= 1 << question.position
        bit_set |= _bit_set_with_summaries(question.summaries.values())
    return bit_set


def _field_names_in(reads: Iterable[NodeRead]) -> list[str]:
    names: set[str] = set()
    for read in reads:
        names.update(read.fields or ())
    return sorted(names)
