"""Small protocols that are each aimed at one shortcut of the checker. Random protocols seldom hit these.

In each of them a story reaches some situation, so every way of searching must find a run to it.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import pytest

from consensus_lab.check.claims import Always, Quiescent, as_invariant
from consensus_lab.check.incremental import InvariantMonitor
from consensus_lab.check.incremental.reads import Answer, Question, SummaryQuestion
from consensus_lab.check.incremental.run_key import FIELD_MASK
from consensus_lab.kernel import Cast, Context, Links, Process, Recovered, View, message, upon
from tests.check.equivalence.searches import WAYS, assert_is_a_story, exploration_of, finished, is_offered
from tests.check.equivalence.story_steps import Limits
from tests.check.equivalence.walk import walk


@message
class Go:
    number: int = 0


@message
class Note:
    number: int = 0


@message
class Noise:
    """No node has a rule for this."""


@message
class Alarm:
    pass


@dataclass
class Sender(Process):
    """Sends these messages to the node `to` when it is asked."""

    to: str
    messages: tuple[Any, ...]
    has_sent: bool = False

    @upon(Go)
    def send(self, go: Go, ctx: Context) -> None:
        self.has_sent = True
        for each in self.messages:
            ctx.send(self.to, each)


@dataclass
class Receiver(Process):
    """Keeps the numbers of its notes in the order of their arrival."""

    numbers: dict[int, None] = field(default_factory=dict)

    @upon(Note)
    def keep(self, note: Note, ctx: Context) -> None:
        self.numbers[note.number] = None


@dataclass
class Nagger(Process):
    """Repeats a message for ever."""

    has_begun: bool = False

    @upon((Go, Alarm))
    def nag(self, event: Any, ctx: Context) -> None:
        self.has_begun = True
        ctx.send("b", Noise())
        ctx.set_timer(Alarm(), 1)


@dataclass
class LateListener(Process):
    """Ignores a note that arrives before its own request."""

    state: str = "asleep"

    @upon(Go)
    def wake(self, go: Go, ctx: Context) -> None:
        self.state = "listening"

    @upon(Note, when="listening")
    def hear(self, note: Note, ctx: Context) -> None:
        self.state = "done"


@dataclass
class Account(Process):
    """Changes a field that has no default, although such a field is meant to be a constant."""

    balance: int

    @upon(Go)
    def pay(self, go: Go, ctx: Context) -> None:
        self.balance -= 1


@dataclass
class Forwarder(Process):
    """Equal peers are not treated alike: only the lowest gets the note, and only on the second request."""

    peers: frozenset[str]
    requests: int = 0

    @upon(Go)
    def forward(self, go: Go, ctx: Context) -> None:
        self.requests += 1
        if self.requests == 2:
            ctx.send(min(self.peers), Note())


@dataclass
class Voter(Process):
    @upon(Go)
    def vote(self, go: Go, ctx: Context) -> None:
        ctx.send("a", Note())


@dataclass
class Teller(Process):
    """Remembers who has voted first."""

    first: str = ""

    @upon(Note)
    def count(self, note: Note, ctx: Context) -> None:
        self.first = self.first or ctx.sender


@dataclass
class Restarter(Receiver):
    @upon(Recovered)
    def remind_itself(self, recovered: Recovered, ctx: Context) -> None:
        ctx.send(ctx.me, Note())


@dataclass
class WritesTwice(Process):
    @upon(Go)
    def write(self, go: Go, ctx: Context) -> None:
        ctx.append(Note(1))
        ctx.append(Note(2))


def cast_of(links: Links = Links.BAG, asked: str = "a", **processes: Process) -> Cast:
    """Each letter of `asked` names a node that gets a request."""
    return Cast("trap", processes, tuple((node, Go()) for node in asked), links=links)


def field_of(view: View, node: str, name: str) -> Any:
    return getattr(view.processes.get(node), name, None)


class Trap(NamedTuple):
    cast: Cast
    situation: Callable[[View], object]
    limits: Limits = Limits()
    is_blocked: bool = False  # whether the run must also be stuck in that situation


TRAPS = {
    "a message behind an ignored one": Trap(
        cast_of(Links.FIFO, a=Sender("b", (Noise(), Note())), b=Receiver()),
        lambda view: field_of(view, "b", "numbers"),
    ),
    "a message that comes too early and is gone": Trap(
        cast_of(asked="ab", a=Sender("b", (Note(),)), b=LateListener()),
        lambda view: field_of(view, "b", "state") == "listening",
        is_blocked=True,
    ),
    "blocked while repeating an ignored message": Trap(
        cast_of(a=Nagger(), b=Receiver()),
        lambda view: field_of(view, "a", "has_begun"),
        Limits(timeouts=1),
        is_blocked=True,
    ),
    "a crash loses an ignored message": Trap(
        cast_of(a=Sender("b", (Noise(),)), b=Receiver()),
        lambda view: view.faults == 2,
        Limits(crashes=1),
    ),
    "the order of a dict": Trap(
        cast_of(a=Sender("b", (Note(1), Note(2))), b=Receiver()),
        lambda view: list(field_of(view, "b", "numbers")) == [2, 1],
    ),
    "equal nodes whose constants change": Trap(
        cast_of(asked="aabb", a=Account(2), b=Account(2)),
        lambda view: (field_of(view, "a", "balance"), field_of(view, "b", "balance")) == (1, 0),
    ),
    "equal nodes that a rule tells apart": Trap(
        cast_of(asked="aa", a=Forwarder(frozenset("bc")), b=Receiver(), c=Receiver()),
        lambda view: field_of(view, "b", "numbers"),
    ),
    "a message to itself on a restart": Trap(
        cast_of(Links.FIFO, a=Restarter()),
        lambda view: field_of(view, "a", "numbers"),
        Limits(crashes=1),
    ),
    "half of an unforced write": Trap(cast_of(a=WritesTwice()), lambda view: len(view.journal("a")) == 1),
}
OFFERED = [(name, way) for name, trap in TRAPS.items() for way in WAYS if is_offered(way, trap.cast, trap.limits)]


@pytest.mark.long
@pytest.mark.parametrize(("name", "way"), OFFERED)
def test_the_search_finds_what_a_story_reaches(name: str, way: str):
    cast, situation, limits, is_blocked = TRAPS[name]
    assert any(situation(visit.world) and (visit.is_blocked or not is_blocked) for visit in walk(cast, limits))
    invariant = as_invariant(lambda view: not situation(view))
    claim = Quiescent((invariant,)) if is_blocked else Always((invariant,))
    verdict = finished(WAYS[way](exploration_of(cast, limits)), claim)
    assert verdict.story, verdict
    assert_is_a_story(verdict, cast, limits)


@pytest.mark.parametrize("voter", ["b", "c"])
def test_symmetry_finds_a_run_although_sees_names_one_of_the_equal_nodes(voter: str):
    def is_first(process: Process) -> bool:
        return getattr(process, "first", "") == voter

    cast = cast_of(asked="bc", a=Teller(), b=Voter(), c=Voter())
    exploration = exploration_of(cast, Limits(), sees=is_first).symmetric()
    assert finished(exploration, Always((as_invariant(lambda view: not is_first(view.processes["a"])),))).story


def test_the_numbers_of_a_mutable_summary_never_outgrow_their_field(monkeypatch: pytest.MonkeyPatch):
    """A long search evaluates such a summary millions of times. Here its numbers begin near their limit instead."""
    numbers = []
    reset = SummaryQuestion.reset
    evaluate = InvariantMonitor._evaluate_and_cache

    def reset_near_the_limit(question: SummaryQuestion) -> None:
        reset(question)
        question._last_number = FIELD_MASK - 4

    def noting_the_number(monitor: InvariantMonitor, question: Question, masked_key: int) -> Answer:
        answer = evaluate(monitor, question, masked_key)
        numbers.append(answer.number)
        return answer

    def as_list(view: View) -> list[Any]:
        return [field_of(view, node, "balance") for node in "ab"]

    monkeypatch.setattr(SummaryQuestion, "reset", reset_near_the_limit)
    monkeypatch.setattr(InvariantMonitor, "_evaluate_and_cache", noting_the_number)
    cast = cast_of(asked="aaabbb", a=Account(3), b=Account(3))
    assert finished(exploration_of(cast, Limits()), Always((as_invariant(lambda view: view.derive(as_list)),))).proved
    assert max(numbers) == FIELD_MASK
