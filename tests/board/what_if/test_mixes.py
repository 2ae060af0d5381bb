"""Random mixes of all that the menus offer give true boards. CI plays a fixed seed, and the soak new seeds."""

import pytest

from consensus_lab.board.branches import next_round, why_nothing
from consensus_lab.board.deck import Deck
from consensus_lab.kernel.display import Awaited
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.tui.board import what_if
from tests.board.what_if import every_fault
from tests.board.what_if.every_fault import Proof, branch_at, inject
from tests.board.what_if.mixes import BOARDS, Mixes, is_right

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("has_chinese")]


@pytest.mark.soak(
    in_ci=[
        "two-phase-commit/coordinator-crashes-undecided",
        "paxos/highest-wins",
        "zab/commit-survives",
        "raft/stale-leader",
        "paxos",
    ],
    covering="a commit protocol, one value, two logs and a free board",
)
@pytest.mark.parametrize("board", BOARDS)
def test_a_mix_of_actions_gives_a_true_board(board, first_seed, amount):
    mixes = Mixes(board)
    for seed in range(first_seed, first_seed + amount(1, soak=10)):
        mixes.play(seed)
    assert not mixes.failures, "\n".join(mixes.failures)


@pytest.mark.parametrize(
    ("story", "right"), [("voting/one-report", False), ("paxos/one-proposer", True), ("transactions/deadlock", True)]
)
def test_a_variant_is_wrong_if_another_story_refutes_it(story, right):
    assert is_right(load_scenario(story).perform()) == right


def test_a_mix_demands_no_progress_of_a_story_that_is_stuck_on_purpose():
    mixes = Mixes("ping/stuck")
    mixes.play(10)
    assert mixes.counts["actions"]
    assert not mixes.failures


@pytest.mark.parametrize(
    ("finding", "owner", "name", "lie"),
    [
        ("blocked:", Awaited, "blocks", lambda *_: True),
        ("rest:", every_fault, "next_round", lambda _: []),
        ("heartbeats:", Deck, "sentence", lambda *_: "For 1 s, only heartbeats are sent."),
        ("repeats:", Deck, "sentence", lambda *_: "p1 keeps sending Yes."),
        ("offer:", what_if, "marked", lambda text, _: text),
    ],
)
def test_it_refutes_a_board_that_lies(finding, owner, name, lie, monkeypatch):
    monkeypatch.setattr(owner, name, lie)
    mixes = Mixes("two-phase-commit/commits")
    for seed in range(30):
        mixes.play(seed)
        if any(failure.startswith(finding) for failure in mixes.failures):
            return
    pytest.fail("no mix notices it")


def branch(story, at, *actions, rounds=20):
    deck = branch_at(Proof(story).story, at)
    for action in actions:
        inject(deck, action)
    for _ in range(rounds):
        deck.extend(next_round(deck))
    return deck


def test_an_alarm_names_the_fault_outside_the_model():
    decks = (branch("three-phase-commit/commits", at, "partition p1 | coordinator p2") for at in range(2, 7))
    alarms = [alarm for deck in decks if (alarm := deck.scene(deck.last).alarm)]
    fault = "The protocol does not tolerate a cut link"
    variant = "This run uses a variant (simplified: nobody replaces a crashed coordinator)."
    assert {tuple(alarm.split(". ")[-2:]) for alarm in alarms} == {(fault, variant)}


def test_an_alarm_says_that_a_holders_znode_was_deleted_by_hand():
    mixes = Mixes("zookeeper:master")
    mixes.play(2)
    assert mixes.counts["alarms"]
    assert not mixes.failures


def test_a_request_that_nobody_typed_is_said_to_be_the_storys():
    deck = branch("paxos/one-proposer", 0, "crash a1", rounds=2)
    assert ["part of the story" in deck.sentence(at) for at in (1, 2, 3)] == [False, True, False]


def test_a_lost_disk_is_told_with_its_crash():
    deck = branch("paxos/one-proposer", 4, "crash a1", "wipe a1", rounds=0)
    assert deck.sentence(deck.last).startswith("a1 has crashed, and loses its disk.")


def test_a_pause_does_not_hide_the_messages_at_a_cut_link():
    deck = branch("clocks/on-arrival", 0, "pause r3", "cut r1 -> r2")
    assert "cut link" in why_nothing(deck.world(deck.last))
