"""All questions of a campaign, and the layout of the key that says what they see of a run. `monitor` explains it."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Sequence
from operator import itemgetter
from typing import Any, NamedTuple

from consensus_lab.check.engine.freeze import freeze
from consensus_lab.check.incremental.observed import Observation, ObservedNode
from consensus_lab.check.incremental.questions import (
    ALL_FIELDS,
    Aspect,
    NodeRead,
    Question,
    SummaryQuestion,
)
from consensus_lab.check.incremental.snapshots import Values
from consensus_lab.kernel import Address, Cast, Invariant, Process
from consensus_lab.kernel.process import constants

ASPECTS: tuple[Aspect, ...] = ("decisions", "at_rest", "faults", "undisturbed", "timeouts")
WIDTH = 24
"""Bits in the key for each thing that is read. A campaign empties its caches before a value needs a longer number."""


class KeyField(NamedTuple):
    """The part of a run's key that holds one thing."""

    unit: int  # 1 in this field
    readers: int  # the questions that read it: a bit for each place


UNREAD = KeyField(0, 0)
_attribute = object.__getattribute__


class Part(NamedTuple):
    """A `NodeRead`, prepared for `ClaimIndex.observe`."""

    pick: Callable[[Any], Hashable] | None  # its fields from all that are read of the node; None if it has none
    sees_process: bool
    sees_journal: bool
    unit: int
    readers: int
    numbers: dict[Hashable, int]  # of what it has seen


class ClaimIndex:
    """All questions of a campaign in the order in which they are asked, and the layout of the key."""

    def __init__(self, cast: Cast, always: Sequence[Invariant], at_the_end: Sequence[Invariant]) -> None:
        self.cast = cast
        lasting = cast.service.lasting if cast.service else ()
        self._is_lasting = [claim.name in lasting for claim in always]
        self.constants = {me: constants(type(process)) for me, process in cast.processes.items()}
        self.asked = Question(lambda _: None, self.constants)  # the question that is being answered
        self._always = [Question(claim.refute, self.constants, claim.check) for claim in always]
        self._at_the_end = [Question(claim.refute, self.constants, claim.check) for claim in at_the_end]
        self._summaries: dict[Hashable, SummaryQuestion] = {}
        self._recorders: dict[Address, type] = {}
        self._observations: dict[Hashable, Observation] = {}
        self._known = Values(self._number_of)
        self.rebuild()

    def rebuild(self) -> None:
        """Forget all answers, and give each thing that is known to be read its field in the key."""
        summaries = sorted(self._summaries.values(), key=lambda question: question.depth)
        self.questions: list[Question] = [*summaries, *self._always, *self._at_the_end]
        self.claims = len(summaries)  # where the claims begin
        self.at_the_end = self.claims + len(self._always)  # where the claims about the end begin
        self.answers = 0  # that were worked out since
        readers: dict[Hashable, int] = {}
        for place, question in enumerate(self.questions):
            question.reset()
            for read in question.reads:
                readers[read] = readers.get(read, 0) | 1 << place
        self.fields = {read: KeyField(1 << n * WIDTH, places) for n, (read, places) in enumerate(readers.items())}
        for place, question in enumerate(self.questions):
            question.place = place
            question.mask = sum(self.fields[read].unit for read in question.reads) * ((1 << WIDTH) - 1)
        urgent = [question for question, lasts in zip(self._always, self._is_lasting, strict=True) if not lasts]
        self.urgent = _with_summaries(urgent)  # as bits: the questions that cannot wait for the end of a run
        self.always = _with_summaries(self._always)
        self.final = _with_summaries(self._at_the_end)
        self.aspects = {aspect: self.fields.get(aspect, UNREAD) for aspect in ASPECTS}
        self.summary_fields = [self.fields.get(summary, UNREAD) for summary in summaries]
        self._node_reads = {me: self._reads_of(me) for me in self.cast.addresses}
        self._names = {me: _names(self._node_reads[me]) for me in self.cast.addresses}
        self._journals_read = {me for me, reads in self._node_reads.items() if any(read.journal for read in reads)}
        self._values: dict[Hashable, int] = {}
        self._known.free()
        self._known = Values(self._number_of)
        self._parts = {me: [self._part(read) for read in reads] for me, reads in self._node_reads.items()}
        for observation in self._observations.values():
            observation.changes.clear()  # they refer to each other in circles, see `CachedNodes.free`
        self._observations.clear()

    def _reads_of(self, me: Address) -> list[NodeRead]:
        return [read for read in self.fields if isinstance(read, NodeRead) and read.node == me]

    def _part(self, read: NodeRead) -> Part:
        places = [self._names[read.node].index(name) for name in read.fields or ()]
        return Part(
            itemgetter(*places) if places else None, read.fields is not None, read.journal, *self.fields[read], {}
        )

    def summary(self, summary: Callable[..., Any], about: tuple[Hashable, ...]) -> Question:
        """The question that has the value of `summary(view, *about)`. All claims that need it share one."""
        question = self._summaries.get((summary, about))
        if question is None:
            question = SummaryQuestion(lambda view: summary(view, *about), self.constants, summary)
            self._summaries[summary, about] = question
        return question

    # -- observing nodes ----------------------------------------------------------------------------------------------

    def observe(self, state: ObservedNode, journal: int) -> Observation:
        """What all questions see of a node in this state, with the journal of this number."""
        me, process, snapshot = state.address, state.process, state.snapshot
        names = self._names[me]
        if snapshot is None or process is None:
            values = None if process is None else self.values(process, names)
            found = state.observations[journal] = self._observation(me, values, journal)
            return found
        if snapshot.names is not names:
            snapshot.begin(me, names, self._known)
        has_changed = snapshot.may_differ and snapshot.has_changed(process.__dict__, self._known)
        if has_changed or snapshot.observation is None or journal != snapshot.journal:
            snapshot.journal, snapshot.observation = journal, self._observation(me, tuple(snapshot.numbers), journal)
        return snapshot.observation

    def values(self, process: Process, names: Sequence[str]) -> tuple[Hashable, ...]:
        """The present values of these fields, as they can be compared."""
        return tuple(map(self._number_of, map(vars(process).get, names)))

    def _number_of(self, value: Any) -> int:
        """A number that is the same for equal values. A frozen value is slow to hash, and so it is hashed only here."""
        return self._values.setdefault(freeze(value), len(self._values))

    def _observation(self, me: Address, values: tuple[Hashable, ...] | None, journal: int) -> Observation:
        key = (me, values, journal if me in self._journals_read else 0)
        found = self._observations.get(key)
        if found is None:
            found = self._observations[key] = self._observed(me, values, journal)
        return found

    def _observed(self, me: Address, values: tuple[Hashable, ...] | None, journal: int) -> Observation:
        found, key = [], 0
        for pick, sees_process, sees_journal, unit, _, numbers in self._parts[me]:
            seen = None if values is None or not sees_process else pick(values) if pick else ()
            number = numbers.setdefault((seen, journal) if sees_journal else seen, len(numbers) + 1)
            found.append(number)
            key += unit * number
        return Observation(tuple(found), key)

    def change(self, me: Address, before: Observation, after: Observation) -> tuple[int, int]:
        """The questions that see something new, as bits, and what to add to the key."""
        stale = 0
        for part, old, new in zip(self._parts[me], before.numbers, after.numbers, strict=True):
            if old != new:
                stale |= part.readers
        before.changes[after] = change = (stale, after.key - before.key)
        return change

    def shown(self, state: ObservedNode, question: Question) -> Process:
        """The process of a node that is up, for a question.

        It behaves the same, but notes which attributes are read.
        """
        assert state.process is not None
        if question.checks_class:
            question.note_attribute(state.address, ALL_FIELDS, vars(state.process))
            return state.process
        if state.recorded is None:
            state.recorded = object.__new__(self._recorder(state.address, type(state.process)))
            object.__setattr__(state.recorded, ALL_FIELDS, vars(state.process))
        return state.recorded

    def _recorder(self, me: Address, kind: type) -> type:
        if me not in self._recorders:

            def __getattribute__(process: Any, name: str) -> Any:  # noqa: N807 - this is a special method
                if name not in self.asked.noted[me]:
                    self.asked.note_attribute(me, name, _attribute(process, ALL_FIELDS))
                return _attribute(process, name)

            special = {"__getattribute__": __getattribute__, "__class__": property(lambda _: kind)}  # compared by `==`
            self._recorders[me] = type(kind.__name__, (kind,), special)
        return self._recorders[me]


def _with_summaries(questions: Iterable[Question]) -> int:
    """These questions and all summaries that they use, as bits."""
    bits = 0
    for question in questions:
        bits |= 1 << question.place | _with_summaries(question.summaries)
    return bits


def _names(reads: Iterable[NodeRead]) -> list[str]:
    return sorted({name for read in reads for name in read.fields or ()})
