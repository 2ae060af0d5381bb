"""The boards from copies to Multi-Paxos after late messages, lost disks and several faults."""

import pytest

from consensus_lab.board.branches import why_nothing
from consensus_lab.board.changes import with_changes
from consensus_lab.presentation.picture import Board, Chip, Column, Grid
from consensus_lab.sim import Submit
from consensus_lab.tui.board.menus import requests
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.what_if import faults as other_faults
from consensus_lab.tui.opening import open_session
from tests.board.test_after_faults import badges, free, labels, scenes
from tests.board.what_if.test_branches import branch


def said(deck):
    return " ".join(map(deck.sentence, range(deck.last + 1)))


def cells(deck):
    return [chip.text for chip in deck.scene(deck.last, details=True).board.body.cells.values()]


@pytest.mark.parametrize(("ballot", "is_new"), [("1.s1", False), ("2.s3", True)])
def test_a_vote_that_only_gains_its_label_is_not_new(ballot, is_new):
    chips = Chip("x+1", aside="1.s1"), Chip(f"x+1 {ballot}", aside=ballot)
    old, new = (Board({}, Grid(("s1",), {1: Column()}, {("s1", 1): chip})) for chip in chips)
    assert with_changes(old, new).body.cells["s1", 1].new is is_new


@pytest.mark.parametrize(("story", "count"), [("copies/both-agree", 2), ("transactions/commits", 1)])
def test_a_branch_makes_only_the_requests_that_its_story_names(story, count):
    assert sum(isinstance(step.choice, Submit) for step in branch(story, 1, rounds=12).steps) == count


@pytest.mark.parametrize(
    ("faults", "blocked"),
    [(["crash coordinator"], 0), (["crash coordinator", "crash b1"], 2), (["crash b1", "crash b2"], 2)],
)
def test_paxos_commit_blocks_without_a_majority(faults, blocked):
    deck = free("two-phase-commit", 2, *faults, 6, variant="paxos-commit")
    assert cells(deck).count("blocked") == blocked
    assert any("blocked" in str(scene.board.body.cells) for scene in scenes(deck)) == bool(blocked)


def test_the_overlap_names_every_acceptor_that_voted_and_promised():
    notes = [scene.board.note.text for scene in scenes(free("paxos", 18))]
    assert any(note.endswith("overlap in a1, a2 and a3.") for note in notes)


def test_labels_explain_their_fields():
    assert "Stamped +50 @1.r1" in labels(free("clocks", 4))
    assert "Accepted (yes: p1 p2)" in labels(free("two-phase-commit", 5, variant="paxos-commit"))


def test_a_client_that_has_given_up_does_not_wait():
    deck = free("transactions", 5, "pause store", 2)
    assert [fact.text for fact in deck.scene(deck.last).board.standings["t1"].facts] == ["failed"]


def lease_holders(deck):
    cards = deck.scene(deck.last).cards
    return [card.name for card in cards if any(fact.text == "holds a lease" for fact in card.standing.facts)]


def test_a_paused_leader_is_not_shown_with_a_lease():
    deck = free("multi-paxos", 9, "pause s1", 6, reads="lease")
    assert badges(deck)["s1"] == "‖ old leader"
    assert "s1" not in lease_holders(deck)


def test_a_leader_that_wakes_up_is_not_shown_with_its_old_lease():
    assert lease_holders(free("multi-paxos", 9, "pause s1", 6, "resume s1", reads="lease")) == ["s2"]


def test_a_lost_disk_does_not_make_an_earlier_read_dirty():
    deck = free("transactions", "pause t2", 12, "resume t2", 8, "crash store", "wipe store")
    assert [violation.invariant.name for violation in deck.world(deck.last).violations()] == ["WHOLE"]
    alarm = deck.scene(deck.last).alarm
    assert alarm.startswith("✗ Missing writes: the disk has 0 of the 2 writes of t1. This violates WHOLE (")
    assert alarm.endswith("). The protocol does not tolerate a lost disk.")


def test_a_decision_on_disk_shows_a_forgotten_yes():
    assert "no yes" in cells(free("two-phase-commit", 4, "crash coordinator", "crash p1", "wipe p1"))


def test_a_counted_yes_does_not_become_a_no_with_a_lost_disk():
    assert "no yes" in cells(free("two-phase-commit", 3, "crash p1", "wipe p1", "recover p1"))


@pytest.mark.parametrize(
    ("name", "script", "words"),
    [
        ("paxos", [1, "partition a2 | a1 a3 p1 p2 l1", 5], "p1 receives the earlier promises"),
        ("voting", [2, "duplicate p1 -> a2 Accept", 4], "not count a vote twice"),
        ("copies", [3, "pause right", 2, "resume right", 6], "ignores a late answer"),
        ("three-phase-commit", [1, "pause p2", 4, "resume p2", 2], "was sent before the coordinator decided"),
        ("multi-paxos", [9, "partition s3 | s1 s2 c1 c2", 20], "s3 times out waiting for promises"),
        ("transactions", [12], "runs the waiting statement of t1"),
        ("clocks", [1, "crash r2"], "in flight to r2 is lost"),
    ],
)
def test_what_is_late_repeated_or_forgotten_is_told_so(name, script, words):
    assert words in said(free(name, *script))


def test_a_decision_that_is_not_on_disk_overtakes_no_message():
    script = [2, "fire p1 PreCommitOverdue", "deliver p1 -> coordinator Yes"]
    deck = free("three-phase-commit", *script)
    assert not deck.world(deck.last).decisions
    assert "deci" not in deck.sentence(deck.last)


def test_only_the_prepared_requests_need_the_node_that_is_down():
    deck = branch("copies/both-agree", 2, "crash right", rounds=3)
    assert "prepared requests are waiting for the right node to restart" in why_nothing(deck.world(deck.last))


@pytest.mark.parametrize(("servers", "words"), [("1", "ask again"), ("3", "tries the next server")])
def test_a_client_asks_the_next_server_only_if_there_is_one(servers, words):
    assert words in said(free("multi-paxos", "crash s1", 12, servers=servers))


@pytest.mark.parametrize(
    ("fault", "words"), [("twice", "is duplicated"), ("late", "is delayed"), ("first", "sends red")]
)
def test_a_message_that_waits_for_the_disk_can_meet_every_fault(fault, words):
    model = BoardModel(open_session("copies/both-agree"))
    requests(model).entries[0].choice()
    (put,) = next(each for each in other_faults(model).entries if fault in each.text).choice().entries
    assert "once the disk has written" in put.text
    put.choice()
    assert words in model.deck.sentence(model.at)
