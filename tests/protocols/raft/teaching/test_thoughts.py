"""A server says why it acts, and the lines below the picture agree with it."""

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.protocols.raft.messages import RequestVote
from consensus_lab.protocols.raft.teaching.words.votes import thought_of_outdated_log
from consensus_lab.scenarios.scenario import load_scenario


@pytest.mark.parametrize(
    ("story", "at", "thinker", "words"),
    [
        ("election-restriction", 6, "s2", "s5's log ends in the same term but is shorter"),
        ("disruptive-server", 6, "s5", "s1 sent that in term 1. I am in term 4"),
        ("snapshot", 4, "s1", "a snapshot replaces my log up to index 3"),
        ("check-quorum", 4, "s1", "No majority has answered"),
        ("leader-stays", 5, "s1", "my term 1, but I still lead"),
    ],
)
def test_a_server_gives_its_reason(story, at, thinker, words):
    bubble = deck_of(load_scenario(f"raft/{story}").perform()).scene(at).bubble
    assert (bubble.speaker, bubble.is_thought) == (thinker, True)
    assert words in bubble.text


def test_a_side_with_a_majority_of_its_new_members_is_not_called_stuck():
    deck = deck_of(load_scenario("raft/membership-fix").perform())
    scene = deck.slide(deck.last).scene
    assert scene.sides
    assert not scene.verdicts  # The two sides count different members.
    assert not scene.stuck


def test_a_log_that_a_wrong_rule_rejects_is_not_called_outdated():
    voter = deck_of(load_scenario("raft/longest-log-wins").perform()).world(5).processes["s1"]
    shorter = RequestVote(term=3, last_log_index=1, last_log_term=2)
    assert thought_of_outdated_log("s3", shorter, voter) == "s3's log is shorter than mine, so I say no."
    assert thought_of_outdated_log("s3", RequestVote(term=3, last_log_index=2, last_log_term=2), voter) is None
