"""A board with a row for each group draws the group as one node."""

import pytest

from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.board.scenes import scene_of
from consensus_lab.narrator.stuck import why_stuck
from consensus_lab.protocols.replicated_commit.teaching.board import board
from consensus_lab.protocols.replicated_commit.teaching.cast import cast
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import World
from consensus_lab.sim.reading import read_choice


def world_after(*faults):
    world = World.of(cast(clients=1))
    for fault in faults:
        world = world.take(read_choice(fault, world))
    return world


def scene_after(*faults):
    world = world_after(*faults)
    return scene_of(board(world), world, arrows=())


def test_only_the_messages_between_groups_get_arrows_and_one_live_receiver_is_enough():
    deck = deck_of(load_scenario("replicated-commit/coordinator-crashes").perform())
    scenes = [deck.scene(at) for at in range(deck.last + 1)]
    assert {card.name for scene in scenes for card in scene.cards} == {"c1", "coordinator", "p1", "p2"}
    arrows = [(arrow.sender, arrow.to, arrow.name, arrow.fate) for arrow in scenes[4].arrows]
    assert arrows == [("p1", "coordinator", "Locked", "arrived"), ("p2", "coordinator", "Locked", "arrived")]


@pytest.mark.parametrize(
    ("faults", "facts", "status"),
    [
        (["crash a1", "crash b1", "crash s1"], [], "up"),
        (["crash a1", "pause a2"], ["no majority"], "up"),
        (["partition a1 | a2 a3 s1 s2 s3 b1 b2 b3 c1"], ["a1 cut off", "majority: a2 a3"], "up"),
        (["crash a3", "partition a1 | a2 a3 s1 s2 s3 b1 b2 b3 c1"], ["no majority"], "up"),
        (["crash a1", "crash a2", "crash a3"], [], "down"),
    ],
)
def test_the_node_of_a_group_says_what_its_faults_amount_to(faults, facts, status):
    (card,) = (card for card in scene_after(*faults).cards if card.name == "p1")
    assert ([fact.text for fact in card.standing.facts], card.status) == (facts, status)
    lacks_majority = facts == ["no majority"] or status == "down"
    assert ("There is no majority in p1." in " ".join(why_stuck(world_after(*faults)))) == lacks_majority


def test_a_partition_between_whole_groups_separates_their_rows():
    scene = scene_after("partition a1 a2 a3 | s1 s2 s3 b1 b2 b3 c1")
    assert scene.sides == (("c1", "coordinator", "p2"), ("p1",))
    assert not scene.verdicts


def test_a_partition_through_a_group_keeps_the_names_of_the_servers():
    assert ("a1",) in scene_after("partition a1 | a2 a3 s1 s2 s3 b1 b2 b3 c1").sides


@pytest.mark.parametrize(
    ("faults", "sentence"),
    [
        ([], "s3 works on the log of the coordinator"),
        (["crash s1"], "s3 works on the log of the coordinator"),
        (["crash s1", "crash s2"], "s3 cannot reach a majority of the coordinator"),
        (["partition s1 s2 | s3 a1 a2 a3 b1 b2 b3 c1"], "s3 cannot reach a majority of the coordinator"),
    ],
)
def test_only_a_server_that_acts_and_has_a_majority_is_said_to_work_on_its_log(faults, sentence):
    world = world_after(*faults)
    timeout = world.step(read_choice("fire s3 LeaderSilent", world))
    assert Deck(world, [timeout]).sentence(1).startswith(sentence)


@pytest.mark.parametrize(
    ("story", "expected"),
    [("majority-lost", ["s1 s2 crashed", "s2 restarted"]), ("timeout-beside-log", ["s3 timed out"])],
)
def test_a_group_says_what_has_just_happened_to_its_servers(story, expected):
    deck = deck_of(load_scenario(f"replicated-commit/{story}").perform())
    events = [card.event for at in range(deck.last + 1) for card in deck.scene(at).cards if card.event]
    assert events == expected
