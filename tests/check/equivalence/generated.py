"""Small protocols and claims about them, drawn from a seed.

The protocols have no purpose. Their rules are random lists of the things that rules can do, so they combine these in
ways that nobody would think of testing. Every run ends, because each message can only cause messages of a later kind.
"""

from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from functools import partial
from random import Random
from typing import Any, NamedTuple

from consensus_lab.kernel import (
    CLIENT,
    Address,
    Cast,
    Context,
    Decision,
    Disconnected,
    Links,
    Process,
    Recovered,
    Rule,
    Start,
    View,
    message,
    upon,
)
from tests.check.equivalence.story_steps import Limits
from tests.check.equivalence.walk import decisions_of

# -- protocols ---------------------------------------------------------------------------------------------------------


@message
class Request:
    value: str


@message
class Ask:
    value: str


@message
class Tell:
    value: str


@message
class Alarm:
    pass


@message
class Kept:
    value: str
    position: int  # within its rule, so that two records of one rule differ


class Action(Enum):
    ADOPT = auto()  # take over the value of the message
    REMEMBER = auto()  # put the sender into a dict
    ADOPT_FIRST = auto()  # read the order of that dict
    ADVANCE = auto()  # go to the other phase, which has other rules
    FORCE = auto()
    APPEND = auto()
    DECIDE = auto()
    SET_TIMER = auto()
    CANCEL_TIMER = auto()
    REPLY = auto()
    BROADCAST = auto()
    BROADCAST_EAGERLY = auto()
    SEND_TO_LOWEST = auto()  # this breaks the symmetry between the peers
    SEND_TO_ITSELF = auto()


SENDING_ACTIONS = (
    Action.REPLY,
    Action.BROADCAST,
    Action.BROADCAST_EAGERLY,
    Action.SEND_TO_LOWEST,
    Action.SEND_TO_ITSELF,
)


class Clause(NamedTuple):
    """What a node does about one kind of event in one phase."""

    kind: type
    phase: int
    actions: tuple[Action, ...]


SENDS = {Request: Ask, Start: Ask, Ask: Tell, Alarm: Tell, Recovered: Tell, Disconnected: Tell}
"""The kind of message that a rule for each event sends. A rule for Tell sends nothing."""


@dataclass
class Interpreter(Process):
    """A node that follows a list of clauses, and ignores the events for which it has none."""

    peers: frozenset[Address]
    clauses: tuple[Clause, ...]
    phase: int = 0
    value: str = "none"
    heard: dict[Address, str] = field(default_factory=dict)

    def actions_for(self, event: Any) -> tuple[Action, ...] | None:
        for clause in self.clauses:
            if clause.kind is type(event) and clause.phase == self.phase:
                return clause.actions
        return None

    def rule_for(self, message: Any) -> Rule | None:
        return None if self.actions_for(message) is None else super().rule_for(message)

    @upon((Start, Request, Ask, Tell, Alarm, Recovered, Disconnected))
    def follow(self, event: Any, ctx: Context) -> None:
        received = getattr(event, "value", self.value)
        for position, action in enumerate(self.actions_for(event) or ()):
            if action not in SENDING_ACTIONS:
                self.act(action, Kept(received, position), ctx)
            elif type(event) in SENDS:
                sent = SENDS[type(event)](received)
                ctx.broadcast(self.receivers(action, ctx), sent, eager=action is Action.BROADCAST_EAGERLY)

    def act(self, action: Action, received: Kept, ctx: Context) -> None:
        match action:
            case Action.ADOPT:
                self.value = received.value
            case Action.REMEMBER:
                self.heard[ctx.sender] = received.value
            case Action.ADOPT_FIRST:
                self.value = next(iter(self.heard.values()), self.value)
            case Action.ADVANCE:
                self.phase = 1 - self.phase
            case Action.FORCE:
                ctx.force(received)
            case Action.APPEND:
                ctx.append(received)
            case Action.DECIDE:
                ctx.decide(self.value)
            case Action.SET_TIMER:
                ctx.set_timer(Alarm(), 1)
            case Action.CANCEL_TIMER:
                ctx.cancel_timer(Alarm())

    def receivers(self, action: Action, ctx: Context) -> Sequence[Address]:
        if action is Action.SEND_TO_ITSELF:
            return [ctx.me]
        if action is Action.SEND_TO_LOWEST:
            return [min(self.peers)]
        if action is Action.REPLY and ctx.sender not in (CLIENT, ctx.me):
            return [ctx.sender]
        return sorted(self.peers)

    def restore(self, record: Kept) -> None:
        self.value = record.value


LOCAL_PHRASES = (
    (Action.ADOPT,),
    (Action.ADOPT, Action.DECIDE),
    (Action.REMEMBER,),
    (Action.REMEMBER, Action.ADOPT_FIRST, Action.DECIDE),
    (Action.ADVANCE,),
    (Action.ADVANCE,),
    (Action.FORCE,),
    (Action.APPEND,),
    (Action.SET_TIMER,),
    (Action.SET_TIMER,),
    (Action.CANCEL_TIMER,),
)
SENDING_PHRASES = (
    (Action.REPLY,),
    (Action.REPLY,),
    (Action.BROADCAST,),
    (Action.BROADCAST, Action.SET_TIMER),
    (Action.FORCE, Action.REPLY, Action.FORCE),
    (Action.FORCE, Action.BROADCAST_EAGERLY),
    (Action.SEND_TO_LOWEST,),
    (Action.SEND_TO_ITSELF,),
)
CHANCE_OF_A_RULE = {Start: 0.1, Request: 1, Ask: 0.9, Tell: 0.8, Alarm: 0.9, Recovered: 0.5, Disconnected: 0.6}
CHANCE_OF_SENDING = {Start: 0.3, Request: 1, Ask: 0.8, Tell: 0, Alarm: 0.5, Recovered: 0.4, Disconnected: 0.3}


def _random_clauses(random: Random) -> tuple[Clause, ...]:
    clauses = []
    for kind, chance_of_a_rule in CHANCE_OF_A_RULE.items():
        for phase, factor in enumerate((1, 0.6)):  # the second phase ignores more
            if random.random() < chance_of_a_rule * factor:
                phrases = random.sample(LOCAL_PHRASES, random.choice((0, 1, 1, 2)))
                if random.random() < CHANCE_OF_SENDING[kind]:
                    phrases.append(random.choice(SENDING_PHRASES))
                random.shuffle(phrases)
                clauses.append(Clause(kind, phase, sum(phrases, ())))
    return tuple(clauses)


SHAPES = (
    # The peers of each node, and the requests.
    ({"a": "b", "b": "a"}, [("a", "red")]),
    ({"a": "b", "b": "a"}, [("a", "red"), ("b", "blue")]),
    ({"a": "b", "b": "a"}, [("a", "red"), ("a", "blue")]),
    ({"a": "bc", "b": "a", "c": "a"}, [("a", "red")]),
    ({"a": "bc", "b": "a", "c": "a"}, [("b", "red"), ("c", "blue")]),
    ({"a": "bc", "b": "ac", "c": "ab"}, [("a", "red")]),
)
FAULTS_OF_ALL_LINKS = (
    Limits(),
    Limits(crashes=1),
    Limits(crashes=1),
    Limits(crashes=1, recover=False),
    Limits(crashes=2, recover=False),
    Limits(crashes=1, wipes=1),
    Limits(cuts=1),
    Limits(cuts=2),
    Limits(crashes=1, cuts=1),
)
FAULTS = {
    Links.BAG: (*FAULTS_OF_ALL_LINKS, Limits(losses=1), Limits(duplicates=1), Limits(crashes=1, losses=1)),
    Links.FIFO: (*FAULTS_OF_ALL_LINKS, Limits(resets=1), Limits(crashes=1, resets=1), Limits(crashes=2)),
}


def random_protocol(random: Random) -> tuple[Cast, Limits]:
    """Draw a cast, and the limits of its runs."""
    peers, requested = random.choice(SHAPES)
    clauses = _random_clauses(random)
    processes = {node: Interpreter(frozenset(its_peers), clauses) for node, its_peers in peers.items()}
    requests = tuple((node, Request(value)) for node, value in requested)
    links = random.choice((Links.BAG, Links.BAG, Links.FIFO))
    faults = random.choice(FAULTS[links])
    limits = replace(faults, timeouts=random.choice((0, 1, 1, 2)), timers=random.choice(("any", "late")))
    return Cast("generated", processes, requests, links=links), limits


# -- claims ------------------------------------------------------------------------------------------------------------

Reading = Callable[[View], Hashable]
"""One thing that an invariant can read of a run."""


def is_up(view: View, node: Address) -> bool:
    return node in view.processes


def phase_and_value(view: View, node: Address) -> Hashable:
    process: Any = view.processes.get(node)
    return process and (process.phase, process.value)


def heard_in_order(view: View, node: Address) -> Hashable:
    process: Any = view.processes.get(node)
    return process and tuple(process.heard.items())


def journal(view: View, node: Address) -> Hashable:
    return tuple(view.journal(node))


def journal_as_list(view: View, node: Address) -> list[Any]:
    return list(view.journal(node))


def shared_phase_and_value(view: View, node: Address) -> Hashable:
    return view.derive(phase_and_value, node)


def shared_journal(view: View, node: Address) -> Hashable:
    """The caches treat a summary with a mutable result differently."""
    return tuple(view.derive(journal_as_list, node))


def shared_decisions(view: View, node: Address) -> Hashable:
    return view.derive(decisions_of, node)


def all_values(view: View) -> Hashable:
    return tuple(view.derive(shared_phase_and_value, node) for node in view.cast.addresses)


def shared_values(view: View) -> Hashable:
    """A summary of summaries."""
    return view.derive(all_values)


def first_decision(view: View) -> Hashable:
    """This relies on the order of `decisions` without saying so, which the search must notice."""
    return next(iter(view.decisions), None)


def chronicle(view: View) -> Hashable:
    return tuple(view.chronicle)


def have_one_value(one: Decision, other: Decision) -> bool:
    return bool(one.value == other.value)


def decided_values(view: View) -> Hashable:
    return tuple(decision.value for decision in view.chronicle_up_to(have_one_value))


def at_rest(view: View) -> bool:
    return view.at_rest


def faults(view: View) -> int:
    return view.faults


def undisturbed(view: View) -> bool:
    return view.undisturbed


def timeouts(view: View) -> int:
    return view.timeouts


OF_A_NODE = (
    is_up,
    phase_and_value,
    heard_in_order,
    journal,
    decisions_of,
    shared_phase_and_value,
    shared_journal,
    shared_decisions,
)
OF_THE_RUN = (shared_values, first_decision, chronicle, decided_values, at_rest, faults, undisturbed, timeouts)


def readings_of_nodes(cast: Cast) -> list[Reading]:
    return [partial(reading, node=node) for reading in OF_A_NODE for node in cast.addresses]


@dataclass(frozen=True, eq=False)
class Situation:
    """Says that each of some readings has a certain value. It reads one only if all before it had theirs."""

    values: tuple[tuple[Reading, Hashable], ...]

    def __call__(self, view: View) -> bool:
        return all(reading(view) == value for reading, value in self.values)

    def is_absent(self, view: View) -> bool:
        return not self(view)


def random_situation(random: Random, readings: Sequence[Reading], worlds: Sequence[View]) -> Situation:
    """Take the values of these readings from one or two worlds. A mixture of two is often out of reach, but close."""
    sources = random.choices(worlds, k=random.choice((1, 2, 2)))
    return Situation(tuple((reading, reading(random.choice(sources))) for reading in readings))
