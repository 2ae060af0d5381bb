"""At a turn, the learner sees only what the node can know, and the search assumes nothing else."""

from dataclasses import replace
from functools import cache

import pytest

from consensus_lab.board.svg import svg
from consensus_lab.check.fuzz.shortening import Player, steps_of
from consensus_lab.course.turns.causal_past import causal_past
from consensus_lab.course.turns.files import load_turn
from consensus_lab.course.turns.moments import moment_of
from consensus_lab.course.turns.viewpoint import UNKNOWN, slide_of
from consensus_lab.presentation.picture import Chip, Grid, Tree
from consensus_lab.sim import Pick
from tests.course.steps.test_shipped_steps import TURNS


@cache
def moment_named(name):
    return moment_of(load_turn(name))


def test_the_causal_past_of_a_participant_in_doubt_lacks_the_other_vote_and_the_decision():
    moment = moment_of(load_turn("two-phase-commit/in-doubt"))
    assert [str(moment.past[index].choice) for index in causal_past(moment)] == [
        "submit coordinator Begin(T1)",
        "deliver coordinator -> p2 VoteRequest(T1)",
        "sync p2",
    ]


@pytest.mark.parametrize("name", TURNS)
def test_the_picture_of_a_turn_says_nothing_about_other_nodes(name):
    moment = moment_named(name)
    scene = slide_of(moment).scene
    for card in scene.cards:
        if card.name != moment.node:
            assert card.badge.text == moment.turn.heard.get(card.name, "")
            assert (card.status, card.standing.facts, card.standing.tally) == ("up", (), None)
    if isinstance(scene.board.body, Grid):
        assert {chip for (row, _), chip in scene.board.body.cells.items() if row != moment.node} <= {UNKNOWN}
    assert {arrow.to for arrow in scene.arrows} <= {moment.node}
    assert not scene.alarm
    assert not scene.cuts


@pytest.mark.parametrize("name", TURNS)
def test_a_run_that_the_node_cannot_tell_from_the_story_has_the_same_picture(name):
    moment = moment_named(name)
    picks = [Pick(moment.past[index].choice, moment.past[index].now) for index in causal_past(moment)]
    other_run = replace(moment, past=steps_of(Player(moment.start.cast).exactly(picks)))
    assert slide_of(other_run).scene == slide_of(moment).scene


def test_the_site_can_draw_a_turn_on_a_diagram_with_the_arriving_request():
    assert "if it has version 0" in svg(slide_of(moment_named("zookeeper/second-write")))


def test_the_votes_of_an_election_do_not_seem_to_count_the_reports_of_epochs():
    scene = slide_of(moment_of(load_turn("zab/epoch-reported"))).scene
    assert not any(card.standing.tally for card in scene.cards)


def test_a_reported_vote_is_drawn_with_its_ballot_and_in_its_own_color():
    cards = {card.name: card for card in slide_of(moment_of(load_turn("voting/two-values"))).scene.cards}
    assert cards["a1"].badge == Chip("reported red from 1.p1", "red")
    assert cards["p3"].standing.tally is None


@pytest.mark.parametrize("name", [name for name in TURNS if name.startswith("zookeeper/")])
def test_only_the_server_sees_the_znodes(name):
    moment = moment_named(name)
    body = slide_of(moment).scene.board.body
    if isinstance(body, Tree):
        boxes = [item.chip.text for item in body.items.values() if item.chip.look != "plain"]
        assert (boxes == ["?"]) == (moment.node != "zk")
