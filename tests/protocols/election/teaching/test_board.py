"""What the board of the election must show."""

from functools import cache

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.protocols.election.teaching.board import ACCEPTED, EPOCH, ID, ZXID, board
from consensus_lab.scenarios.scenario import load_scenario


@cache
def deck(story):
    return deck_of(load_scenario(f"election/{story}").perform())


def decisive(story):
    return board(deck(story).world(deck(story).decisive))


def deciding(story, server):
    cells = decisive(story).body.cells
    return [(key, chip.text) for (me, key), chip in cells.items() if me == server and chip.tone == "amber"]


def test_only_the_first_field_that_differs_stands_out():
    assert deck("three-servers-start").scene(1).board.body.cells["n1", ID].text == "1 (lower)"
    assert deciding("longer-log-wins", "n3") == [(ZXID, "1.4 (older)")]
    assert deciding("later-epoch-wins", "n3") == [(EPOCH, "1 (older)")]


def test_a_server_that_joins_a_leader_has_compared_nothing():
    assert deciding("staggered-start", "n5") == []


def test_the_votes_are_seen_to_change():
    told = deck("three-servers-start")
    votes = [board(told.world(at)).standings["n1"].facts[0].text for at in range(3)]
    assert votes == ["votes for n1", "votes for n2", "votes for n3"]


def test_a_server_becomes_a_contender_when_another_vote_for_it_has_arrived():
    told = deck("three-servers-start")
    ranks = [board(told.world(at)).standings["n3"].rank for at in (3, 4, 5)]
    assert ranks == ["member", "contender", "leader"]


def test_the_tally_is_in_servers_weights_or_groups():
    minority = decisive("minority-never-elects").standings["n2"].tally
    assert (minority.text, minority.counted, minority.needed) == ("2 votes, needs 3", ("n1", "n2"), 3)
    weighted = decisive("weights").standings["n4"].tally
    assert (weighted.text, weighted.needed) == ("weight 0: too few", 0)
    told = deck("groups")
    standings = [standing for at in range(told.last + 1) for standing in board(told.world(at)).standings.values()]
    texts = [standing.tally.text for standing in standings if standing.tally]
    assert any(text.startswith("1 of 3 groups") and text.endswith("too few") for text in texts)


def test_a_server_says_which_field_has_changed_its_vote():
    assert decisive("longer-log-wins").thought.text == "n2's log ends at 1.9 and mine at 1.4, so I vote for n2."
    assert decisive("epoch-before-length").thought.text.startswith("n2 is in epoch 3 and I am only in 2")


def test_a_server_says_why_it_keeps_its_vote():
    assert deck("epoch-before-length").scene(1).bubble.text == "I am in epoch 3 and n3 is only in 2, so I keep my vote."
    assert deck("weights").scene(1).bubble.text == "n4 has weight 0 and can't win, so I keep my vote."
    assert deck("vote-of-an-earlier-round").sentence(5) == "n1 ignores what n3 sent in an earlier round."


def test_the_winner_says_that_it_is_elected():
    assert deck("three-servers-start").scene(5).bubble[:2] == ("n3", "I have enough votes, so I am elected.")


def test_a_tally_of_nothing_but_a_servers_own_vote_is_a_detail():
    told = deck("three-servers-start")
    assert not any(card.standing.tally for card in told.scene(0).cards)
    assert all(card.standing.tally for card in told.slide(0, details=True).scene.cards)


def test_hearsay_of_a_dead_leader_is_noted():
    assert decisive("leader-must-speak").note.text.endswith("that n5 is the leader, but n5 has not said so.")
    assert decisive("leader-must-speak").thought[:2] == ("n4", "They say n5 is the leader, but n5 hasn't said so.")


def test_no_frame_leaves_out_a_follower_that_has_joined():
    told = deck("longer-log-wins")
    tally = board(told.world(told.last)).standings["n2"].tally
    assert (tally.counted, tally.needed) == (("n1", "n2", "n3"), 0)


@pytest.mark.parametrize(
    ("story", "at", "node", "words"),
    [
        ("vote-of-an-earlier-round", 5, "n1", "ignore this vote from round 1"),
        ("welcome-of-an-earlier-connection", 8, "n1", "my old connection"),
        ("joins-only-its-own-round", 5, "n1", "ignore these answers from round 2"),
        ("nobody-answers", 3, "n2", "don't reply"),
        ("largest-id-wins", 1, "n1", "I go by the id"),
        ("vote-of-an-earlier-round", 6, "n3", "from round 2. I join it"),
        ("leader-lost", 4, "n2", "comes too late"),
        ("leader-lost", 6, "n2", "no connection to n3"),
        ("two-leaders", 6, "n3", "Enough votes have reached me"),
        ("welcome-of-an-earlier-connection", 9, "n1", "our old connection"),
        ("welcome-of-an-earlier-connection", 10, "n3", "n2 has left"),
        ("groups", 2, "n9", "5 votes, but a majority in only 1"),
        ("groups", 5, "n5", "whether n9 is up"),
    ],
)
def test_a_server_says_that_it_ignores_gives_up_or_waits(story, at, node, words):
    bubble = deck(story).scene(at).bubble
    assert bubble.speaker == node
    assert words in bubble.text


def test_the_weights_of_a_tally_match_its_dots():
    tally = deck("weights").scene(3).board.standings["n2"].tally
    assert (tally.text, tally.members) == ("weight 2+1+1: enough", ("n1", "n2", "n3"))


def test_no_comparison_stands_out_once_the_candidate_has_a_quorum():
    assert deciding("three-servers-start", "n1") == []
    assert not any(chip.new for chip in deck("weights").scene(3).board.body.cells.values())


def test_an_observer_is_labeled_from_the_start_and_has_nothing_to_compare():
    start = board(deck("observer").world(0))
    assert start.badges["n4"].text == "looking"
    assert [fact.text for fact in start.standings["n4"].facts] == ["observer", "seeks a leader"]
    assert "n4" not in {server for server, _ in start.body.cells}


def test_an_observer_is_not_seen_to_vote():
    assert {arrow.token.text for arrow in deck("observer").scene(2).arrows if arrow.sender == "n4"} == {"who leads?"}


def test_a_promised_epoch_is_called_ignored_only_after_the_question():
    told = deck("accepted-is-not-followed")
    assert [told.scene(at).board.body.cells["n3", ACCEPTED].text for at in (0, 1)] == ["5", "5 (not in vote)"]


def test_only_the_arrival_of_an_old_welcome_makes_a_server_ignore_it():
    # The state would be the same if that Welcome had been lost.
    assert board(deck("welcome-of-an-earlier-connection").world(8)).thought is None


def test_a_leader_is_not_said_to_have_closed_a_connection_earlier():
    reworded = board(deck("welcome-of-an-earlier-connection").world(9)).reworded
    assert ("n1", "Closed") in reworded
    assert ("n3", "Closed") not in reworded
