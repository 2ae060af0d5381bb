"""The key x offers the messages in sight first, really loses each of them, and is named on every free board."""

import pytest

from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.free.boards import free_board, free_boards
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import Choice, Deliver, Drop, Reset
from consensus_lab.sim.faults import why_never_fails
from consensus_lab.tui.board import menus
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.page import page
from consensus_lab.tui.board.what_if import faults
from consensus_lab.tui.opening import free_session, of_performance
from tests.board.named_stories import each_protocol_in_ci


def story_at(name: str, at: int) -> BoardModel:
    session = of_performance(load_scenario(name).perform())
    session.polls.clear()
    model = BoardModel(session)
    model.show(at)
    return model


def choose(model: BoardModel, offer: menus.Offer) -> None:
    if isinstance(offer.choice, Choice):
        model.take(offer.choice, offer.back)
    else:
        offer.choice()


@pytest.mark.parametrize("shows_diagram", [False, True])
def test_the_arrows_in_sight_come_before_the_messages_that_are_not_drawn_yet(shows_diagram):
    model = story_at("two-phase-commit/commits", 2)
    model.shows_diagram = shows_diagram
    entries = menus.losses(model).entries
    assert [entry.text for entry in entries] == [
        "coordinator → p1 VoteRequest T1 (arrived)",
        "coordinator → p2 VoteRequest T1 (arrived)",
        "p1 → coordinator Yes T1",
        "p2 → coordinator Yes T1",
    ]
    choose(model, entries[1])
    assert (model.left_at, str(model.session.step.choice)) == (1, "drop coordinator -> p2 VoteRequest(T1)")


@each_protocol_in_ci
@pytest.mark.parametrize("story", scenario_files())
def test_every_arrow_that_has_arrived_can_be_lost(story):
    """That includes a message which waited for a disk one round ago, or was sent within a folded round."""
    model = story_at(story, 0)
    deck, cast = model.deck, model.world.cast
    if any(why_never_fails(cast, node) for node in cast.addresses):
        return
    for at in range(1, min(deck.last, 20) + 1):
        choices = [deck.steps[number].choice for number in deck.rounds[at].numbers]
        delivered = {(each.sender, each.to, type(each.message)) for each in choices if isinstance(each, Deliver)}
        for arrow in deck.scene(at).arrows:
            if (arrow.sender, arrow.to, arrow.kind) not in delivered or arrow.kind.__name__ == "Disconnected":
                continue
            if not deck.world(at - 1).machines[arrow.sender].up:
                continue  # It has no connection left that could break.
            model.back_to_the_story()
            model.show(at)
            offer = next(each for each in menus.losses(model).entries if f"{arrow.sender} → {arrow.to} " in each.text)
            assert offer.text.endswith("(arrived)"), (at, offer.text)
            choose(model, offer)
            loss = model.deck.steps[-1].choice
            assert isinstance(loss, Drop | Reset), (at, offer.text)
            assert (model.left_at, {loss.sender, loss.to}) == (at - 1, {arrow.sender, arrow.to})


def duplicates(model: BoardModel) -> list[menus.Offer]:
    (twice,) = [entry for entry in faults(model).entries if entry.text == "a message arrives twice"]
    return twice.choice().entries


@pytest.mark.parametrize("story", ["two-phase-commit/commits", "three-phase-commit/two-backups", "paxos/value-adopted"])
def test_every_message_that_can_be_lost_can_be_duplicated(story):
    model = story_at(story, 0)
    for at in range(model.deck.last + 1):
        model.show(at)
        losable = {entry.text for entry in menus.losses(model).entries if "(not possible)" not in entry.text}
        assert losable <= {entry.text for entry in duplicates(model)}, at


@pytest.mark.parametrize("is_clicked", [False, True])
def test_a_message_that_has_arrived_is_duplicated_one_round_earlier_and_arrives_twice(is_clicked):
    model = story_at("two-phase-commit/commits", 2)
    offer = menus.of_arrow(model, model.slide.scene.arrows[0]).entries[1] if is_clicked else duplicates(model)[0]
    choose(model, offer)
    model.end()
    arrivals = [step for step in model.deck.steps if str(step.choice) == "deliver coordinator -> p1 VoteRequest(T1)"]
    assert (model.left_at, len(arrivals)) == (1, 2)


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("board", free_boards())
def test_the_footer_of_a_free_board_names_the_key(board, language):
    with speaking(language):
        model = BoardModel(free_session(free_board(board)))
        for model.shows_diagram in (False, True):
            for size in ((80, 24), (100, 30)):
                footer = page(model, None, *size).plain().splitlines()[-1]
                assert tr("x lose") in footer
                assert tr("w what if") in footer
