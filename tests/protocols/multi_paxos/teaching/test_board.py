"""What the board of Multi-Paxos shows."""

import re

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.language.catalogue import speaking
from consensus_lab.protocols.multi_paxos.messages import Accepted
from consensus_lab.protocols.multi_paxos.teaching.board import board, plain_witness
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import Deliver
from tests.board.what_if.test_branches import branch


def story(name):
    return deck_of(load_scenario(f"multi-paxos/{name}").perform())


def tally(deck, at, node):
    return next(card.standing.tally for card in deck.scene(at).cards if card.name == node)


def texts_of_tallies(deck):
    return [deck.scene(at, details=True).board.standings["s1"].tally.text for at in (1, 2, 5, 6)]


def test_an_unwritten_vote_does_not_hide_the_majority_that_has_chosen_a_slot():
    grid = story("primary-order").scene(7, details=True).board.body
    assert grid.columns[2].foot.text == "chosen"
    assert [grid.cells[server, 2].look for server in ("s1", "s2")] == ["hollow", "hollow"]


def test_the_tallies_stay_when_the_promises_elect_and_when_the_votes_choose():
    deck = story("normal")
    assert [at for at in (1, 2, 5, 6) if tally(deck, at, "s1")] == [2, 6]  # These rounds draw a reply.
    assert texts_of_tallies(deck) == [
        "1 promise",
        "2 promises",
        "slot 1: 1 vote",
        "slot 1: 2 votes",
    ]


def test_a_chinese_tally_has_no_english_words():
    with speaking("zh"):
        deck = story("normal")
        texts = texts_of_tallies(deck)
    assert [text for text in texts if re.search("[a-z]", text)] == []


def test_the_viewer_sees_that_a_slot_is_chosen_before_any_server_knows_it():
    grid = story("normal").scene(5).board.body
    assert grid.columns[1].foot.text == "chosen"
    assert {chip.look for chip in grid.cells.values()} == {"hollow"}


@pytest.mark.parametrize("fate", [(), ("drop s3 -> s1 newest Accepted",)])
def test_a_vote_that_has_not_arrived_is_never_counted(fate):
    deck = branch("multi-paxos/normal", 12, *fate, "deliver s2 -> s1 newest Accepted", rounds=0)
    assert deck.world(deck.last).processes["s1"].applied == 2
    shown = tally(deck, deck.last, "s1")
    assert shown is None if fate else shown.counted == ("s1", "s2")


def test_a_hole_is_drawn_and_the_new_leader_says_why_it_gets_a_no_op():
    deck = story("hole")
    assert deck.scene(7).board.body.cells["s2", 2].text == "hole"
    assert deck.scene(8).bubble.text == "No promise reports a vote in slot 2, so I fill it with a no-op."


def test_a_retry_is_marked_when_it_leaves_and_when_it_is_recognized():
    deck = story("retransmitted-request")
    assert [deck.scene(at).bubble.text for at in (5, 8)] == [
        "I got no reply, so I send the same request again.",
        "c1 asks for x+1 again. It is done, so I only repeat the reply.",
    ]


def test_a_repeated_request_is_marked_only_if_it_was_skipped():
    assert story("request-in-two-slots").scene(8).board.body.cells["s3", 2].label == "not rerun"
    assert story("counted-twice").scene(8).board.body.cells["s3", 2].label == ""


def test_a_wrong_decision_is_not_drawn_as_chosen():
    chip = story("own-log-trusted").scene(8).board.body.cells["s3", 1]
    assert (chip.text, chip.label, chip.look) == ("x=red", "applied", "dashed")


def test_a_follower_says_that_it_applies_an_old_vote():
    assert story("old-vote-applied").scene(8).bubble.text == "Slot 1 is chosen, so I apply my old vote, x=red."


def test_a_crashed_server_s_vote_says_that_its_command_had_run():
    assert story("retransmitted-request").scene(5).board.body.cells["s1", 1].label == "had run"


def test_an_overtaken_request_is_not_called_missing_after_it_has_run():
    world = story("primary-order").world(9)
    assert plain_witness(world, "LocalPrimaryOrder") == "s2 ran total=6 ahead of total=5"


def test_a_snapshot_shows_a_small_store():
    cells = story("promise-without-snapshot").scene(9).board.body.cells
    assert [cells[server, 1].label for server in ("s2", "s3")] == ["x=red", "x=blue"]


def test_an_old_answer_fades_while_another_client_asks():
    deck = story("lease")
    assert [deck.scene(at).board.badges["c1"].tone for at in (1, 2)] == ["ink", "grey"]


def test_votes_show_their_ballots_only_where_these_differ():
    assert {chip.label for chip in story("normal").scene(13).board.body.cells.values()} == {""}
    cells = story("old-entry-new-ballot").scene(9).board.body.cells
    assert [cells[server, 1].label for server in ("s2", "s3")] == ["ballot 2.s2", "ballot 3.s1"]


@pytest.mark.parametrize("name", ["own-log-trusted", "counted-twice", "stale-read", "lease-and-clocks"])
def test_a_broken_story_says_so_from_its_first_picture(name):
    assert story(name).scene(0).variant.startswith("Broken")


@pytest.mark.long
def test_in_a_storm_a_tally_names_only_votes_that_were_delivered_to_its_leader():
    delivered = set()
    checked = 0
    for step in load_scenario("multi-paxos/storm").perform().trace:
        choice = step.choice
        if isinstance(choice, Deliver) and isinstance(choice.message, Accepted):
            delivered.add((choice.sender, choice.message))
        for node, standing in board(step.world).standings.items():
            slot = standing.tally and re.match(r"slot (\d+)", standing.tally.text)
            if slot:
                vote = Accepted(step.world.processes[node].ballot, int(slot[1]))
                assert all((voter, vote) in delivered for voter in standing.tally.counted)
                checked += 1
    assert checked > 20
