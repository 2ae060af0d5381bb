"""Records what each invariant reads, and caches its results.

Whatever is evaluated and cached is a *question*. It is one of three things: an invariant, which must hold in every
state; a goal, which must hold at the end of a run; or a summary, which is a helper function that invariants share.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from typing import Any, Literal, NamedTuple

from consensus_lab.check.engine.freeze import freeze
from consensus_lab.kernel import Address, View
from consensus_lab.kernel.invariant import Unseen
from consensus_lab.kernel.state.layout import is_immutable
from consensus_lab.sim.names_used import REVEALING, names_used

Aspect = Literal["decisions", "at_rest", "faults", "undisturbed", "timeouts"]
"""A fact about the whole run, which belongs to no single node."""
ASPECTS: tuple[Aspect, ...] = ("decisions", "at_rest", "faults", "undisturbed", "timeouts")
ALL_FIELDS = "__dict__"
"""The attribute that code reads when it looks at all fields of a process at once, as `vars` does."""
WHOLE_PROCESS = "*"
"""Recorded in place of the names of fields by the model checker, which does not track single fields."""


class Answer(NamedTuple):
    """The result of evaluating an invariant or a summary, with a number that makes it cheap to compare.

    Equal results of the same function have the same number.
    """

    number: int
    value: Any  # the value of a summary, or the violation of an invariant; None if the invariant holds
    may_change: bool = False  # whether the value is mutable. Such an answer is not cached


HOLDS = Answer(1, None)
"""The answer of every invariant that holds."""
VIOLATED_NUMBER = 2
"""The number of every violation. They need not be told apart, because no question reads the answer of an invariant."""


class Raised:
    """The value of a summary that raised an exception. Each invariant that uses the summary raises it again."""

    def __init__(self, error: Exception | Unseen) -> None:
        self.error = error


class NodeRead(NamedTuple):
    """What one invariant or summary reads of one node: ``NodeRead("s1", ("role", "term"), journal=False)``."""

    node: Address
    fields: tuple[str, ...] | None  # () if it asks only whether the node is up, and None if it does not even ask that
    journal: bool  # whether it reads the node's journal


class Question:
    """An invariant, together with everything that it has ever read and its cached results.

    The results are cached by the run's *key*. That integer has a field of bits for each input of any invariant, such as
    the term of s1.
    """

    def __init__(self, evaluate: Callable[[View], Any], nodes: Iterable[Address], code: object = None) -> None:
        """`code` is the user's function behind `evaluate`."""
        self.evaluate = evaluate
        # Code that uses `type` or `vars` could notice the subclass that records which fields it reads.
        self.needs_real_class = bool(REVEALING & names_used(code))
        # What it has read so far:
        self.fields: dict[Address, set[str]] = {}
        self.journals: set[Address] = set()
        self.lost_disks: set[Address] = set()  # of those nodes, the ones whose lost journals it has read
        self.aspects: set[Aspect] = set()  # facts about the whole run, such as "faults"
        self.summaries: dict[Hashable, Question] = {}  # the shared helpers that it calls, by function and arguments
        # For each node, the attributes for which `note_attribute` need not be called any more.
        self.noted: dict[Address, set[str]] = {node: set() for node in nodes}
        self.reset()

    def reset(self) -> None:
        """Delete the cached results and the position in the cache key, but keep the record of what was read."""
        self.position = -1  # in `InvariantIndex.questions`; -1 until the index is rebuilt
        self.mask = 0  # selects the bits of a run's cache key that stand for the inputs of this invariant
        self.has_new_reads = False  # whether it has read something that `mask` does not cover
        self.answers: dict[int, Answer] = {}  # by `key & mask`

    @property
    def reads(self) -> list[Hashable]:
        """All inputs: a `NodeRead` for each node, then the facts about the whole run, then the shared helpers."""
        node_reads = []
        for node, names in self.fields.items():
            node_reads.append(NodeRead(node, tuple(sorted(names)), journal=node in self.journals))
        for node in sorted(self.journals):
            if node not in self.fields:
                node_reads.append(NodeRead(node, fields=None, journal=True))
        return [*node_reads, *sorted(self.aspects), *self.summaries.values()]

    @property
    def reads_decisions(self) -> bool:
        """Whether this has ever read the decisions, either itself or through a shared helper (a summary)."""
        return "decisions" in self.aspects or any(summary.reads_decisions for summary in self.summaries.values())

    @property
    def overlooked_disks(self) -> set[Address]:
        """The nodes of which this reads the present disk but never a lost one, itself or through a shared helper."""
        questions = list(self._with_summaries())
        present = {node for question in questions for node in question.journals}
        lost = {node for question in questions for node in question.lost_disks}
        return present - lost

    def _with_summaries(self) -> Iterator[Question]:
        yield self
        for summary in self.summaries.values():
            yield from summary._with_summaries()

    @property
    def depth(self) -> int:
        """The length of the longest chain of summaries below this: 0 if it calls none, 1 if those call none."""
        if not self.summaries:
            return 0
        return 1 + max(summary.depth for summary in self.summaries.values())

    def answer(self, view: View) -> Answer:
        """Evaluate the invariant in this view."""
        violation = self.evaluate(view)
        return HOLDS if violation is None else Answer(VIOLATED_NUMBER, violation)

    # -- called while the question is being evaluated ------------------------------------------------------------------

    def note_process(self, node: Address) -> None:
        """Record that the invariant looks up this node's process, and so learns whether the node is up."""
        if node not in self.fields:
            self.has_new_reads = True
            self.fields[node] = set()

    def note_attribute(self, node: Address, name: str, attributes: Mapping[str, Any], process_class: type) -> None:
        """Record that the invariant reads the attribute `name` of a process that has these `attributes` now.

        Methods never change, so they are not recorded. An attribute that the process lacks, or takes from
        its class, is recorded, because a rule may set it later.
        """
        is_method = name.startswith("__") or hasattr(getattr(process_class, name, None), "__get__")
        if name == ALL_FIELDS:  # `vars(process)` reads every field
            names_read = {ALL_FIELDS, *attributes}
        elif is_method and name not in attributes:
            names_read = set()
        else:
            names_read = {name}

        known_names = self.fields.setdefault(node, set())
        if not names_read <= known_names:
            self.has_new_reads = True
            known_names |= names_read
        # Later reads of this name need no recording. `vars(process)` always does, since the process may gain a field.
        if name != ALL_FIELDS:
            self.noted[node].add(name)

    def note_whole_process(self, node: Address) -> None:
        """Record that the invariant may read any field of this node's process."""
        self.note_process(node)
        if WHOLE_PROCESS not in self.fields[node]:
            self.has_new_reads = True
            self.fields[node].add(WHOLE_PROCESS)


class SummaryQuestion(Question):
    """A summary: a helper function that invariants share, such as "the votes of a1". It can return any value."""

    def reset(self) -> None:
        super().reset()
        self._answers_by_value: dict[Hashable, Answer] = {}
        self._last_number = 0

    def answer(self, view: View) -> Answer:
        """Evaluate the helper, and number its result so that equal results get the same number.

        A mutable value or an exception cannot be compared safely, so it always gets a new number.
        """
        try:
            value = self.evaluate(view)
            is_comparable = is_immutable(value)
        except (Exception, Unseen) as error:
            value = Raised(error)
            is_comparable = False
        self._last_number += 1
        if is_comparable:
            return self._answers_by_value.setdefault(freeze(value), Answer(self._last_number, value))
        return Answer(self._last_number, value, may_change=True)
