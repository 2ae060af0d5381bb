"""A branch names what is repeated, late, presumed or overdue, and only then."""

import re
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from pkgutil import walk_packages

import pytest

from consensus_lab import protocols
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.saving import trace_text
from tests.board.test_after_faults import all_said, badges, free, scenes
from tests.board.test_classic_what_ifs import lease_holders
from tests.board.what_if.every_fault import inject
from tests.board.what_if.test_branches import branch, gone_on


def until_sent(deck, kind):
    """Go on until a message of this kind is on its way, and name it as a fault does."""
    for _ in range(20):
        for sent in deck.world(deck.last).network.flight:
            if type(sent.message).__name__ == kind and sent.sender != sent.to:
                return f"{sent.sender} -> {sent.to} {kind}"
        gone_on(deck, 1)
    raise AssertionError(f"no {kind} is sent")


@pytest.mark.parametrize(
    ("story", "at", "fault", "kind", "words"),
    [
        ("paxos/one-proposer", 1, "duplicate", "Accept", "repeats its vote for red"),
        ("multi-paxos/normal", 4, "duplicate", "Accept", "repeats its vote for"),
        ("multi-paxos/normal", 3, "duplicate", "Request", "is already working on"),
        ("multi-paxos/normal", 4, "drop", "Reply", "recognizes the request from c1, and does not apply it again"),
    ],
)
def test_a_repetition_is_told_as_one(story, at, fault, kind, words):
    deck = branch(story, at, rounds=0)
    inject(deck, f"{fault} {until_sent(deck, kind)}")
    assert words not in all_said(deck)
    assert words in all_said(gone_on(deck, 12))


def test_a_yes_is_late_even_if_the_abort_is_not_on_disk_yet():
    assert "reach the coordinator too late" in all_said(free("two-phase-commit", 2, "fire coordinator VotesOverdue", 1))
    assert "too late" not in all_said(free("two-phase-commit", 5))


def test_the_no_of_a_willing_participant_is_explained():
    assert "p1 came first, and counts as no" in all_said(free("two-phase-commit", 1, "fire p1 RequestOverdue", 2))


def test_a_coordinator_presumes_only_without_a_record():
    early, late = (
        all_said(branch("two-phase-commit/commits", at, "crash coordinator", "recover coordinator", rounds=5))
        for at in (2, 4)
    )
    for words in ('presumes "abort"', "in its initial state"):
        assert words in early
        assert words not in late


def test_a_server_that_keeps_its_sessions_is_not_said_to_start_from_nothing():
    said = all_said(branch("zookeeper/lost-update", 0, "crash zk", "recover zk", rounds=2))
    assert "with the state on its disk" in said


def test_every_timer_of_our_protocols_has_words():
    timers = set()
    for module in walk_packages(protocols.__path__, f"{protocols.__name__}."):
        for name in re.findall(r"set_timer\(\s*([A-Z]\w+)", Path(find_spec(module.name).origin).read_text("utf-8")):
            timer = getattr(import_module(module.name), name)
            timers.add(timer)
            assert hasattr(timer, "on_clock"), f"{timer.__module__} needs a line shown({name}, on_clock=...)"
    assert len(timers) > 10
    waiting = free("two-phase-commit", "pause p1", "pause p2", 1)
    assert scenes(waiting)[-1].timer == "the wait for votes at the coordinator, in 2 s"


def test_a_lease_that_ended_during_a_pause_is_not_drawn():
    deck = branch("multi-paxos/lease", 2, "pause s1", "resume s1", rounds=0)
    assert lease_holders(deck) == ["s1"]
    for choice in ("pause s1", "fire s2 GrantEnds", "resume s1"):
        inject(deck, choice)
    assert (badges(deck)["s1"], lease_holders(deck)) == ("leader", [])


def test_sessions_that_outlive_a_pause_of_the_server_get_a_reason():
    words = "before noticing the timeout"
    assert words in all_said(free("zookeeper", 1, "pause zk", 3, "resume zk", 2))
    assert words not in all_said(free("zookeeper", 1, "pause zk", 1, "resume zk", 2))


@pytest.mark.parametrize("ticking", ["yes", "no"])
def test_a_zab_leader_hangs_up_on_a_silent_follower_that_owes_no_ack(ticking):
    deck = free("zab", 8, "partition n1 | n2 n3", 7, ticking=ticking)
    assert set(deck.world(deck.last).processes["n3"].handlers) == {"n2"}
    assert "n3 stops waiting for a reply from n1" in all_said(deck)


def test_a_reopened_trace_leaves_out_the_requests_that_its_story_does(tmp_path):
    story, path = open_session("transactions/commits"), tmp_path / "saved.trace"
    path.write_text(trace_text(story, story.branch), encoding="utf-8")
    assert [to for to, _ in open_session(str(path)).picker.unasked] == ["t2"]


def test_a_write_to_a_store_that_is_down_is_told():
    words = "The store is down, so the write of c1 gets no answer"
    assert words in all_said(free("zookeeper:fencing", 1, "crash store", 3))
    assert words not in all_said(free("zookeeper:fencing", 3, "crash store", 3))


@pytest.mark.parametrize(("count", "who"), [(3, "p1, p2 and p3"), (4, "p1, p2 and 2 others")])
def test_the_next_timer_counts_the_nodes_that_it_does_not_name(count, who):
    assert f"at {who}, in" in scenes(free("two-phase-commit", "crash coordinator", participants=str(count)))[-1].timer


def test_links_that_are_cut_in_a_row_are_named_together():
    deck = free("multi-paxos", "cut s1 -> s3", "cut s2 -> s3", "heal s1 -> s3")
    assert deck.sentence(deck.last - 1) == "Messages from s1 and s2 no longer reach s3."
    assert deck.sentence(deck.last) == "The link from s1 to s3 works again."


def test_followers_apply_a_slot_because_the_leader_has_told_them():
    said = all_said(branch("multi-paxos/normal", 4, rounds=5, follows_story=False))
    assert "s2 and s3 receive Commit from s1. s1, s2 and s3 apply slot 1." in said


def test_an_alarm_names_transactions_and_commands_as_the_board_does():
    faults = (f"{verb} n{number}" for number in (1, 2, 3) for verb in ("crash", "wipe"))
    assert ": Txn 1.1 was delivered" in scenes(branch("zab/normal", 99, *faults, rounds=0))[-1].alarm
    assert "s3 applied x=red" in scenes(branch("multi-paxos/own-log-trusted", 99, rounds=0))[-1].alarm
