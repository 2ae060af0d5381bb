"""A cast with a service gets clients and their claims, and nobody crashes a client."""

from dataclasses import replace

import pytest

from consensus_lab.check import Ruling, explore
from consensus_lab.check.claims import Always
from consensus_lab.check.linearizability import with_service
from consensus_lab.kernel import Cast, Waiting, invariant
from consensus_lab.kernel.client import Answered, Call, Reply, Request, answers
from consensus_lab.plugins.catalogue import words_of
from consensus_lab.sim import Crash, Deliver, Duplicate, Pause, Submit, Sync, World
from consensus_lab.sim.faults import every_crash
from consensus_lab.sim.reading import read_choice
from tests.cli.shapes.counter_service import Dispenser, Server, TakeTicket, Wrong, cast

TAKE = Call(TakeTicket())
NEVER_ANSWERED = "LINEARIZABLE may say little: no request was ever answered"


def test_no_fault_of_a_world_hits_a_client() -> None:
    world = World.of(cast())
    assert {choice.node for choice in world.choices() if isinstance(choice, Crash | Pause)} == {"s1"}
    assert {crash.node for crash in every_crash(world)} == {"s1"}


@pytest.mark.parametrize(("clients", "ruling"), [(("c1", "c2"), Ruling.PROVED), ((), Ruling.FALSIFIED)])
def test_a_search_crashes_only_nodes_that_are_no_clients(clients: tuple[str, ...], ruling: Ruling) -> None:
    is_up = invariant("UP", "c1 is up")(lambda view: None if "c1" in view.processes else "it is down")
    assert explore(replace(cast(), clients=clients), crashes=1).judge(Always((is_up,))).ruling is ruling


def test_a_trace_can_have_a_call_that_the_cast_does_not_list() -> None:
    world = World.of(replace(cast(), requests=(("c1", Call(Reply(1))),)))
    choice = read_choice("submit c1 Call(TakeTicket())", world, words_of(cast()), by_name=True)
    assert choice == Submit("c1", TAKE)


def test_a_search_refutes_linearizability() -> None:
    wrong = cast(Wrong)
    assert "LINEARIZABLE" in explore(wrong).judge(Always(wrong.invariants[1:])).finding


class Silent(Server):
    def serve(self, request, ctx) -> None:
        self.restore(request)


@pytest.mark.parametrize(("server", "warnings"), [(Server, []), (Silent, [NEVER_ANSWERED])])
def test_a_proof_is_weak_if_no_request_was_ever_answered(server, warnings) -> None:
    service = cast(server)
    assert explore(service, timeouts=0).judge(Always(service.invariants[1:])).warnings == warnings


def test_a_client_has_one_open_call_and_counts_only_its_first_reply() -> None:
    world, service, reply = World.of(cast()), cast().service, ("s1", "c1", Reply(1, 1))
    assert service is not None
    for choice in (Submit("c1", TAKE), Submit("c1", TAKE), Deliver("c1", "s1", Request("c1", 1, TakeTicket()))):
        world = world.take(choice)
    assert not world.network.flight
    for choice in (Sync("s1"), Duplicate(*reply), Deliver(*reply), Deliver(*reply)):
        world = world.take(choice)
    assert answers(world) == [("c1", Answered(1, TakeTicket(), 1))]
    assert service.waiting(world, [("c1", TAKE)] * 2) == (Waiting("c1", TAKE),)
    assert [envelope.message.number for envelope in world.network.flight] == [2]


@pytest.mark.parametrize(
    ("model", "operations", "sentence"),
    [
        (Dispenser, lambda number: (TakeTicket(),), "must be an instance of a Model class"),
        (Dispenser(0), (TakeTicket(),), "operations must be a function"),
        (Dispenser(0), lambda number: TakeTicket(), "must return a tuple"),
        (Dispenser(0), lambda number: (TakeTicket,), "an operation must be a message"),
        (Dispenser(0), lambda number: (Reply(1),), r"a dispenser has no reply: it has take_ticket\(\)"),
    ],
)
def test_a_mistake_in_a_service_is_a_sentence(model, operations, sentence: str) -> None:
    with pytest.raises(ValueError, match=sentence):
        with_service(Cast("tickets", {"s1": Server()}), model, operations)


@pytest.mark.parametrize(
    ("clients", "sentence"), [(("c9",), "some of s1"), ("s1", "a tuple"), (("s1",), "not a client")]
)
def test_clients_are_some_of_the_nodes(clients, sentence: str) -> None:
    with pytest.raises(ValueError, match=sentence):
        Cast("tickets", {"s1": Server()}, clients=clients)
