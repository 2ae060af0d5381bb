"""A claim as a question: what it reads of a run, and its answers so far. `monitor` asks it."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping
from typing import Any, Literal, NamedTuple

from consensus_lab.check.engine.freeze import freeze
from consensus_lab.kernel import Address, View
from consensus_lab.kernel.invariant import Unseen
from consensus_lab.kernel.process import is_hashed_by_value
from consensus_lab.sim.names_used import REVEALING, names_used

Aspect = Literal["decisions", "at_rest", "faults", "undisturbed", "timeouts"]
"""Something that can be read of the whole run, and of no single node."""
ALL_FIELDS = "__dict__"
"""The attribute that is read by code that looks at all fields of a process at once."""
WHOLE = "*"
"""Read instead of single fields where these are not noted."""


class Answer(NamedTuple):
    """An answer. Equal answers to one question have the same number."""

    number: int
    value: Any
    may_change: bool = False  # whether the value is an object that code could still change: such an answer is not kept


HOLDS = Answer(1, None)


class Raised:
    """The value of a summary that raised: the claims that use it raise the same."""

    def __init__(self, error: Exception | Unseen) -> None:
        self.error = error


class NodeRead(NamedTuple):
    """What a question reads of one node: these fields of its process (None: not even whether it is up), the journal."""

    node: Address
    fields: tuple[str, ...] | None
    journal: bool


class Question:
    """A claim, what was ever read to answer it, and its answers so far."""

    def __init__(
        self, ask: Callable[[View], Any], constants: Mapping[Address, frozenset[str]], code: object = None
    ) -> None:
        """`code`: the user's function behind `ask`."""
        self.ask = ask
        self.checks_class = bool(REVEALING & names_used(code))  # so it must see ordinary processes
        self.constants = constants
        self.fields: dict[Address, set[str]] = {}
        self.journals: set[Address] = set()
        self.aspects: set[Aspect] = set()
        self.summaries: dict[Question, None] = {}
        self.used: dict[Hashable, Question] = {}  # the same, by their function and what they are about
        self.noted = {me: set(names) for me, names in constants.items()}  # attributes that need not be noted again
        self.reset()

    def reset(self) -> None:
        """Delete all cached answers, but keep the list of what the claims read."""
        self.place = -1  # in the order in which questions are asked
        self.mask = 0  # its part of a run's key
        self.reads_more = False  # than was known when it got its mask
        self.answers: dict[int, Answer] = {}

    @property
    def reads(self) -> list[Hashable]:
        """Everything that its answer depends on."""
        nodes = dict.fromkeys((*self.fields, *sorted(self.journals)))
        names = {me: tuple(sorted(self.fields[me])) if me in self.fields else None for me in nodes}
        return [*(NodeRead(me, names[me], me in self.journals) for me in nodes), *sorted(self.aspects), *self.summaries]

    @property
    def reads_decisions(self) -> bool:
        """Whether it has ever read the decisions, itself or in a summary."""
        return "decisions" in self.aspects or any(summary.reads_decisions for summary in self.summaries)

    @property
    def depth(self) -> int:
        """The depth of the summaries below this question."""
        return 1 + max((summary.depth for summary in self.summaries), default=-1)

    def answer(self, view: View) -> Answer:
        """The violation, if the claim does not hold."""
        violation = self.ask(view)
        return HOLDS if violation is None else Answer(2, violation)

    # -- called while it is asked -------------------------------------------------------------------------------------

    def note_process(self, me: Address) -> None:
        """It asks whether this node is up, or for its process."""
        if me not in self.fields:
            self.reads_more = True
            self.fields[me] = set()

    def note_attribute(self, me: Address, name: str, fields_now: Mapping[str, Any]) -> None:
        """It reads an attribute of a process. Methods and constants of the cast do not count: they never change."""
        names = (fields_now.keys() if name == ALL_FIELDS else {name} & fields_now.keys()) - self.constants[me]
        known = self.fields.setdefault(me, set())
        self.reads_more |= not names <= known
        known |= names
        self.noted[me].add(name)

    def note_whole_process(self, me: Address) -> None:
        """It may read anything of a process."""
        self.note_process(me)
        self.reads_more |= WHOLE not in self.fields[me]
        self.fields[me].add(WHOLE)

    def note_journal(self, me: Address) -> None:
        """It reads the journal of a node."""
        self.reads_more |= me not in self.journals
        self.journals.add(me)

    def note_aspect(self, aspect: Aspect) -> None:
        """It reads something about the whole run."""
        self.reads_more |= aspect not in self.aspects
        self.aspects.add(aspect)

    def note_summary(self, summary: Question) -> None:
        """It uses a summary."""
        self.reads_more |= summary not in self.summaries
        self.summaries[summary] = None


class SummaryQuestion(Question):
    """A summary: its answer can be any value."""

    def reset(self) -> None:
        super().reset()
        self._known: dict[Hashable, Answer] = {}
        self._count = 0

    def answer(self, view: View) -> Answer:
        """Its value, or the exception that it raised. A value that cannot be compared always has a new number."""
        try:
            value = self.ask(view)
            comparable = value is None or is_hashed_by_value(value)
        except (Exception, Unseen) as error:
            value, comparable = Raised(error), False
        self._count += 1
        if comparable:
            return self._known.setdefault(freeze(value), Answer(self._count, value))
        return Answer(self._count, value, may_change=True)
