"""A search ignores the order of a dict's keys in the library's own classes. That is sound only if no rule reads it.

So these tests tell states apart by that order, as a search does for a user's class. Two states of a node that differ
in nothing else are *twins*, and every event must do the same to both.
"""

import random
from collections import defaultdict
from dataclasses import dataclass, field

import pytest

from consensus_lab.check import Bound
from consensus_lab.check.engine import freeze
from consensus_lab.check.engine.local_states import freeze_machine
from consensus_lab.check.engine.state_space import Space, enabled_moves
from consensus_lab.kernel import Cast, Context, Links, Process, message, upon
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.scenarios.targets import cast_of

ALWAYS_HAVE_TWINS = ("paxos", "multi-paxos", "election", "zab")
"""Their dicts are filled in the order in which messages arrive, so even a few walks meet twins."""
CASTS = [
    ("two-phase-commit", "variant=paxos-commit"),
    ("three-phase-commit", "variant=termination,participants=3"),
    ("three-phase-commit", "variant=quorum,participants=3"),
    ("paxos", "learners=1"),
    ("multi-paxos", "clients=1,wishes=add"),
    ("election", ""),
    ("zab", "writes=2,ticking=no"),
    ("raft", "clients=0,commands=2"),
]


def walked_space(cast, seed, walks):
    """Take random walks, so that the space knows many states of each node."""
    space = Space(cast, Bound(crashes=1, timeouts=3, copies=2, network=cast.links.value))
    chance = random.Random(seed)
    for _ in range(walks):
        state = space.initial
        rare = chance.choice([0.02, 0.3])  # the weight of a fault or a timeout in this walk
        for _ in range(120):
            moves = enabled_moves(space.choices(state), space.bound)
            if not moves:
                break
            weights = [rare if move.choice.verb in ("crash", "drop", "fire") else 1 for move in moves]
            (move,) = chance.choices(moves, weights)
            state = space.after(state, move)
            if (state + space.network.bias) & space.network.guard:  # too many equal messages are in flight
                break
    return space


def outcomes_of_twins(cast, monkeypatch, seed, walks):
    """Yield an event and its outcomes, for each set of twins and each event that one of them has met."""
    monkeypatch.setattr(freeze, "is_users_class", lambda _: True)
    space = walked_space(cast, seed, walks)
    monkeypatch.setattr(freeze, "is_users_class", lambda _: False)
    groups = defaultdict(list)
    for local in space.locals.of_all_nodes():
        groups[local.me, freeze_machine(local.machine), repr(local.decided)].append(local)

    monkeypatch.setattr(freeze, "is_users_class", lambda _: True)
    outcomes = defaultdict(list)
    for number, twins in enumerate(groups.values()):
        if len(twins) == 1:
            continue
        packets = {packet: None for twin in twins for packet in twin.received}
        for twin in twins:
            for packet in packets:
                outcomes[number, str(packet.arrival)].append(twin.receive(packet))
            for choice, outcome in twin.firings:
                outcomes[number, str(choice)].append(outcome)
    monkeypatch.setattr(freeze, "is_users_class", lambda _: False)
    for (_, event), found in outcomes.items():
        yield event, {visible_effects(outcome, cast.links) for outcome in found}


def visible_effects(outcome, links):
    """The order of messages matters only on one FIFO link."""
    sent = [(packet.to, repr(packet.message)) for packet in outcome.sent]
    sent.sort(key=lambda send: send[0] if links is Links.FIFO else send)
    return freeze_machine(outcome.local.machine), tuple(sent), repr(outcome.decided)


@pytest.mark.long
@pytest.mark.parametrize(("protocol", "parameters"), CASTS)
def test_no_rule_of_the_library_reads_the_order_of_a_dict(protocol, parameters, monkeypatch, first_seed, amount):
    cast = cast_of(protocol, read_parameters(parameters))
    compared = list(outcomes_of_twins(cast, monkeypatch, first_seed, walks=amount(40, soak=400)))
    assert compared or protocol not in ALWAYS_HAVE_TWINS
    assert [event for event, outcomes in compared if len(outcomes) > 1] == []


@message
class Offer:
    value: str


@message
class Choose:
    pass


@dataclass
class TakesTheFirst(Process):
    offers: dict = field(default_factory=dict)

    @upon(Offer)
    def note(self, offer: Offer, ctx: Context) -> None:
        self.offers[offer.value] = True

    @upon(Choose)
    def choose(self, choose: Choose, ctx: Context) -> None:
        ctx.decide(next(iter(self.offers), None))


def test_a_rule_that_reads_the_order_is_noticed(monkeypatch):
    requests = (("a", Offer("red")), ("a", Offer("blue")), ("a", Choose()))
    cast = Cast("toy", {"a": TakesTheFirst()}, requests)
    compared = outcomes_of_twins(cast, monkeypatch, seed=1, walks=40)
    assert {event for event, outcomes in compared if len(outcomes) > 1} == {"submit a Choose()"}
