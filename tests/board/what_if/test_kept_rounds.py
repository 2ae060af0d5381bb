"""The rounds that a class has seen keep their numbers, whatever makes the board build its deck again."""

import pytest

from consensus_lab.sim import Crash, Deliver, Pause
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.opening import load_again, open_session


def rounds_of(model: BoardModel) -> list[list[int]]:
    return [round_.numbers for round_ in model.deck.rounds]


def with_chosen_deliveries(name: str) -> BoardModel:
    """A run in which the viewer has let two messages of one kind arrive by hand. Each has a round of its own."""
    model = BoardModel(open_session(name))
    model.session.polls.clear()
    while len(model.world.network.flight) < 2:
        model.forward()
    for envelope in model.world.network.flight[:2]:
        model.take(Deliver(envelope.sender, envelope.to, envelope.message))
    model.forward()
    return model


@pytest.mark.parametrize("board", ["two-phase-commit", "three-phase-commit", "paxos"])
def test_escape_returns_to_the_round_before_the_fault(board):
    model = with_chosen_deliveries(board)
    rounds, world = rounds_of(model), model.world
    model.take(Crash(world.cast.addresses[0]))
    model.take_back_fault()
    assert model.session.notice.startswith("Taken back")
    assert (rounds_of(model), model.at) == (rounds, len(rounds) - 1)
    assert model.world is world


@pytest.mark.parametrize("name", ["three-phase-commit", "three-phase-commit/commits"])
def test_a_branch_of_a_branch_begins_with_the_same_rounds(name):
    model = with_chosen_deliveries(name)
    rounds = rounds_of(model)
    model.forward()
    model.back()
    model.take(Pause("p1"))
    assert rounds_of(model)[:-1] == rounds


def test_end_drops_only_the_idle_rounds():
    model = with_chosen_deliveries("zab")
    rounds = rounds_of(model)
    model.end()
    assert model.deck.rounds[-1].opener != "idle"
    assert rounds_of(model)[: len(rounds)] == rounds


def test_a_reloaded_board_has_the_same_rounds():
    model = with_chosen_deliveries("three-phase-commit")
    reloaded = BoardModel(load_again(model.session))
    assert (rounds_of(reloaded), reloaded.at) == (rounds_of(model), model.at)
