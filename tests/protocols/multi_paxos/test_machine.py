"""The replicated machine by itself: operations, the client table, and that a request counts once."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.protocols.multi_paxos.key_value import Store, execute
from consensus_lab.protocols.multi_paxos.log import StateMachine
from consensus_lab.protocols.multi_paxos.messages import Add, Get, Put, Reply, Request
from tests.protocols.multi_paxos.running import OPERATIONS


def test_each_operation_returns_its_result():
    store: Store = {}
    assert execute(store, Get("x")) is None
    assert execute(store, Put("x", "red")) is None
    assert execute(store, Put("x", 5)) == "red"
    assert execute(store, Add("x", 2)) == 7
    assert execute(store, Get("x")) == 7
    assert store == {"x": 7}


def test_a_repeated_request_counts_once_and_gets_the_same_answer():
    machine = StateMachine(applied=4)
    request = Request("c1", 1, Add("x", 1))
    first = machine.perform(request)
    machine.applied = 9
    assert machine.perform(request) == first == Reply("c1", 1, 1, 4)
    assert machine.store == {"x": 1}


def test_an_older_request_of_a_client_is_ignored():
    machine = StateMachine()
    machine.perform(Request("c1", 2, Get("x")))
    assert machine.is_done(Request("c1", 1, Add("x", 1)))
    assert not machine.is_done(Request("c1", 3, Add("x", 1)))
    assert not machine.is_done(Request("c2", 1, Add("x", 1)))


def requests_of(asked: list) -> list[Request]:
    """Each client numbers what it asks for."""
    numbers = [0, 0, 0]
    requests = []
    for client, operation in asked:
        numbers[client] += 1
        requests.append(Request(f"c{client}", numbers[client], operation))
    return requests


ASKED = st.lists(st.tuples(st.integers(0, 2), OPERATIONS), max_size=12)


@pytest.mark.long
@given(ASKED, st.randoms())
def test_repeating_any_requests_changes_nothing(asked: list, chance):
    once, twice = StateMachine(), StateMachine()
    requests = requests_of(asked)
    for slot, request in enumerate(requests, 1):
        once.applied = twice.applied = slot
        once.perform(request)
        twice.perform(request)
        for earlier in requests[: slot - 1]:
            if chance.random() < 0.3:
                twice.perform(earlier)
    assert once == twice


@given(ASKED)
def test_a_machine_with_a_snapshot_behaves_like_the_original(asked: list):
    original, copy = StateMachine(), StateMachine()
    requests = requests_of(asked)
    for slot, request in enumerate(requests, 1):
        original.applied = slot
        original.perform(request)
    copy.adopt(original.make_snapshot())
    assert copy == original
    assert [copy.perform(request) for request in requests] == [original.perform(request) for request in requests]
