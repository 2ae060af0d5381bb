"""A request that a viewer writes out as a message is converted or refused, so no correct protocol looks wrong."""

from contextlib import suppress
from dataclasses import MISSING, fields, is_dataclass

import pytest

from consensus_lab.kernel import message
from consensus_lab.kernel.notation import render
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.catalogue import words_of
from consensus_lab.scenarios.free.boards import free_board, free_boards
from consensus_lab.scenarios.free.experiments import carry_out, typed
from consensus_lab.scenarios.free.typed import sole_receiver, submits
from consensus_lab.scenarios.free.written_requests import with_declared_types
from consensus_lab.sim import World
from consensus_lab.sim.pickers import Seeded, steps_of


@message
class Order:
    item: str
    count: int
    note: bytes = b""


def after_typing(board: str, node: str, *lines: str) -> list[str]:
    """The requests that these lines submit on a free board."""
    start = World.of(free_board(board).cast)
    steps = []
    for line in lines:
        start, kept_steps, new_steps = carry_out(typed(line, node, start, steps), start, steps)
        steps = kept_steps + new_steps
    return [render(choice.request) for choice in submits(steps)]


@pytest.mark.parametrize(
    ("board", "node", "line", "request_text"),
    [
        ("raft", "s1", "Submit(x)", "Submit(b'x')"),
        ("raft", "s1", "Submit(5)", "Submit(b'5')"),
        ("raft", "s2", "submit s1 Submit(x)", "Submit(b'x')"),
        ("paxos", "p1", "Propose(b'red')", "Propose(red)"),
        ("clocks", "", "Deposit('7')", "Deposit(7)"),
        ("multi-paxos", "c1", "Call(Add(x, '5'))", "Call(Add(key=x, amount=5))"),
        ("zookeeper", "c1", "Exists('/a')", "Exists("),
    ],
)
def test_a_value_is_converted_to_what_the_protocol_expects(board, node, line, request_text):
    node = node or free_board(board).cast.addresses[0]
    assert after_typing(board, node, line)[0].startswith(request_text)


def test_a_sequence_number_is_never_used_twice():
    line = "WriteRequest(session=1, cxid=1, operation=Increment(5))"
    first, second = after_typing("zab", "n1", line, line)
    assert first != second


@pytest.mark.parametrize(
    ("board", "node", "line"),
    [
        ("paxos", "p1", "Propose(None)"),
        ("paxos", "a1", "Accept(Ballot(9, p1), green)"),
        ("multi-paxos", "c1", "Call(Add(x, y))"),
        ("two-phase-commit", "p1", "Commit(T1)"),
        ("two-phase-commit", "p1", "submit p1 Commit(T1)"),
        ("two-phase-commit", "p1", "submit p1 (Commit(T1))"),
        ("two-phase-commit", "p1", "deliver coordinator -> p1 recorded Commit(T1)"),
        ("zookeeper", "c1", "Pong()"),
        ("zab", "n1", "LoggedRun(x)"),
    ],
)
def test_what_no_client_could_send_is_refused(board, node, line):
    with pytest.raises(BadInput):
        after_typing(board, node, line)


def test_a_users_message_gets_the_types_that_it_declares():
    assert with_declared_types(Order(7, "2", "soon")) == Order("7", 2, b"soon")
    with pytest.raises(BadInput, match="count must be int, not many"):
        with_declared_types(Order("tea", "many"))


def every_message(world: World) -> list[str]:
    """A line for each message of the protocol, with values of several types in its required fields."""
    lines = []
    for name, message_class in words_of(world.cast).items():
        if is_dataclass(message_class):
            required_count = sum(field.default is MISSING for field in fields(message_class))
            lines += [f"{name}({', '.join([value] * required_count)})" for value in ("x", "1", "None")]
    return list(dict.fromkeys(lines))


@pytest.mark.long
@pytest.mark.parametrize("board", [name for name in free_boards() if ":" not in name])
def test_no_message_that_is_typed_twice_makes_a_correct_protocol_violate_an_invariant(board):
    first_world = World.of(free_board(board).cast)
    first_steps = list(steps_of(first_world, Seeded(1), steps=70))
    world = first_steps[-1].world if first_steps else first_world
    node = sole_receiver(world) or world.cast.addresses[-1]
    for line in every_message(world):
        start, steps = first_world, first_steps
        with suppress(BadInput):
            for _ in range(2):
                start, kept_steps, new_steps = carry_out(typed(line, node, start, steps), start, steps)
                steps = [*kept_steps, *new_steps, *steps_of(new_steps[-1].world, Seeded(1), steps=40)]
                assert not steps[-1].world.violations(), line
