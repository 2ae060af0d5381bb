"""Captions that a teacher need not correct aloud."""

import pytest

from consensus_lab.scenarios.free.typed import request_of
from tests.board.test_after_faults import all_said, free
from tests.board.what_if.test_branches import branch


@pytest.mark.parametrize(
    ("board", "nodes", "sides", "apart", "rest"),
    [
        ("three-phase-commit", {"participants": "3"}, "p2 p3 | coordinator p1", "p2 and p3", "the coordinator and p1"),
        ("election", {"servers": "4"}, "n1 n2 | n3 n4", "n1 and n2", "n3 and n4"),
        ("election", {"servers": "4"}, "n3 n4 | n1 n2", "n3 and n4", "n1 and n2"),
        ("election", {"servers": "4"}, "n1 n2 n3 | n4", "n4", "n1, n2 and n3"),
    ],
)
def test_a_partition_names_the_side_that_has_the_scissors(board, nodes, sides, apart, rest):
    deck = free(board, f"partition {sides}", **nodes)
    scene = deck.scene(deck.last)
    assert deck.sentence(deck.last).startswith(f"The network splits, and cuts {apart} off from {rest}.")
    assert " and ".join(card.name for card in scene.cards if scene.is_cut_off(card.name)) == apart


def test_a_leader_that_is_cut_off_does_not_seem_to_answer_its_client():
    write = request_of("WriteRequest(session=3, cxid=2, operation=Increment(1))", "n3", free("zab").world(0), ())
    deck = branch("zab/normal", 99, "partition n3 | n1 n2", write, rounds=2)
    said = all_said(deck).partition("The network splits")[2]
    assert "on its own disk, and needs one more server." in said
    assert "n3 acknowledges" not in said


def test_a_message_that_has_waited_for_a_paused_node_does_not_sound_new():
    deck = free("two-phase-commit", 1, "pause p1", 1, "resume p1", 2)
    paused, _, woken = all_said(deck).partition("p1 wakes up.")
    assert "p1 only now receives what was waiting during the pause." in woken
    assert "only now" not in paused


def test_the_count_does_not_contradict_five_equal_votes():
    deck = free("election", 12, servers="5")
    scene = deck.scene(deck.last)
    assert [card.standing.facts[0].text for card in scene.cards[:4]] == ["led by n5"] * 4
    detailed = deck.scene(deck.last, details=True)
    assert [card.standing.tally.reached for card in detailed.cards if card.standing.tally] == [True]
