"""If a round holds several events, its picture shows more than the last one."""

from consensus_lab.board.deck import deck_of
from consensus_lab.scenarios.scenario import from_text
from tests.board.test_contradictions import deck

TWO_REQUESTS = """\
title: Two requests in one fold
protocol: zookeeper
cast: clients=2, recipe=consensus_lab.zookeeper.recipes.configuration:Configuration

fold c1 creates a folder, and c2 reads /config.
run 5
"""


def fold_of_two_requests():
    return deck_of(from_text(TWO_REQUESTS, "two-requests").perform())


def links(scene):
    return {(arrow.sender, arrow.to): arrow.technical_name for arrow in scene.arrows if arrow.fate == "arrived"}


def events(scene):
    return {card.name: card.event for card in scene.cards if card.event}


def test_the_one_answer_of_a_fold_is_drawn_with_its_question_among_the_details():
    scene = deck("two-phase-commit/presumed-abort").scene(8, details=True)
    assert links(scene) == {("p2", "coordinator"): "DecisionRequest", ("coordinator", "p2"): "Abort"}
    assert scene.bubble.speaker == "coordinator"


def test_a_fold_draws_the_request_of_each_client():
    scene = fold_of_two_requests().scene(1)
    assert (links(scene)["c1", "zk"], links(scene)["c2", "zk"]) == ("Create", "GetData")


def test_a_fold_draws_a_message_that_has_outlived_its_sender():
    bubble = deck("raft/figure-8").scene(2).bubble
    assert (bubble.speaker, bubble.to, bubble.name) == ("s1", "s2", "AppendEntries")


def test_a_token_counts_the_requests_for_which_it_stands():
    arrows = deck("zookeeper/a-small-tree").scene(1).arrows
    assert [(arrow.token.label, arrow.token.text) for arrow in arrows if arrow.sender == "c1"] == [
        ("3 times:", "create")
    ]


def test_a_crash_and_a_restart_within_one_round_are_told():
    scene = deck("multi-paxos/table-in-the-snapshot").scene(2)
    assert events(scene) == dict.fromkeys(("s1", "s2", "s3"), "crashed, restarted")


def test_the_write_for_which_a_message_has_waited_is_told():
    assert events(deck("zab/too-much-and-too-little").scene(5)) == {"n3": "saved to disk"}


def test_the_thought_of_an_idle_node_does_not_take_the_bubble_from_a_request():
    assert deck("paxos/distinguished-crashes").scene(8).bubble.speaker == "client"


def test_a_broken_connection_is_told_in_a_fold_and_before_its_node_notices():
    assert events(deck("election/connection-lost").scene(5)) == {"n2": "link to n3 broke"}
    assert events(deck("zookeeper/come-and-gone").scene(3)) == {"c1": "link to zk broke"}


def test_a_fold_draws_the_lost_reactions_to_its_request():
    arrows = deck("multi-paxos/hole").scene(3).arrows
    assert {(arrow.sender, arrow.to) for arrow in arrows if arrow.fate == "lost"} == {("s1", "s2"), ("s1", "s3")}


def test_a_backup_that_has_finished_is_not_said_to_step_down():
    assert events(deck("three-phase-commit/quorum-partition").scene(8)) == {}


def test_a_message_that_only_some_servers_miss_is_not_lost_for_their_group():
    assert "lost" not in {arrow.fate for arrow in deck("replicated-commit/votes-too-soon").scene(1).arrows}


def test_one_of_several_promises_is_not_drawn_as_the_cause_of_a_proposal():
    assert "Promise" not in links(deck("paxos/four-ballots").scene(3)).values()
