"""Typed lines that stand for several steps, and how far `end` goes after them."""

import pytest

from consensus_lab.language.bad_input import BadInput
from consensus_lab.scenarios.free.experiments import typed
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.opening import open_session


def enter(model, text, node="n1"):
    model.try_out(typed(text, node, model.session.start, model.history(model.at)))


def said(model):
    return model.deck.sentence(model.at)


@pytest.fixture
def zab():
    model = BoardModel(open_session("zab"))
    model.end()
    return model


def test_a_paused_leader_wakes_up_for_a_read_and_answers_with_old_data(zab):
    for text in ("pause n3", "add 5"):
        enter(zab, text)
        zab.end()
    with pytest.raises(BadInput):
        enter(zab, "nonsense", "n3")
    assert zab.world.machines["n3"].paused
    enter(zab, "read", "n1")
    assert "local data: 5" in said(zab)
    enter(zab, "read", "n3")
    assert "local data: 0" in said(zab)
    assert "n3 wakes up" in zab.session.notice


def test_cut_and_heal_take_lists_and_a_wrong_name_changes_nothing(zab):
    enter(zab, "cut n1 -> n3")
    enter(zab, "cut n1,n2 -> n3")
    for wrong in ("heal n1,n9 -> n3", "cut n1,n2 -> n3", "cut n1 -> ,"):
        with pytest.raises(BadInput):
            enter(zab, wrong)
    assert set(dict(zab.world.network.cuts)) == {("n1", "n3"), ("n2", "n3")}
    enter(zab, "heal n1, n2->n2, n3")
    assert not zab.world.network.cuts


def test_two_writes_are_not_told_as_one(zab):
    enter(zab, "add 5", "n1")
    enter(zab, "add 7", "n2")
    zab.play_on()
    assert "n1 and n2 each pass a write on to n3" in said(zab)


def test_a_branch_is_not_calm_while_the_leader_waits_for_a_learner_to_sync():
    model = BoardModel(open_session("zab/trunc"))
    model.end()
    model.go(2)
    enter(model, "pause n3")
    model.end()
    assert "n2 stops waiting for a reply from n3" in said(model)
