"""A branch is the real protocol, whatever its story has left out."""

from functools import cache

import pytest

from consensus_lab.board.branches import next_round, why_nothing
from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.kernel.trace import header_for
from consensus_lab.scenarios.replay import load_trace
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import Impossible, World, WorldTrace
from consensus_lab.sim.pickers import Replay, play
from consensus_lab.zookeeper.teaching.simulation.invariants import sessions_that_live
from tests.board.what_if.every_fault import branch_at, inject

END = 1000


@cache
def story_of(name):
    return deck_of(load_scenario(name).perform())


def branch(name, at, *choices, rounds, follows_story=True):
    deck = branch_at(story_of(name), min(at, story_of(name).last))
    if not follows_story:
        deck = Deck(deck.start, deck.steps, deck.telling.not_followed())
    for choice in choices:
        inject(deck, choice)
    return gone_on(deck, rounds)


def gone_on(deck, rounds):
    for _ in range(rounds):
        deck.extend(next_round(deck))
    return deck


def leaders(deck):
    return [node for node, process in deck.world(deck.last).processes.items() if process.leads]


@pytest.mark.parametrize("story", ["zab/normal", "election/three-servers-start"])
def test_a_leader_that_is_cut_off_steps_down_and_follows_the_new_one_later(story):
    deck = branch(story, END, "partition n3 | n1 n2", rounds=15)
    assert leaders(deck) == ["n2"]
    inject(deck, "heal all")
    assert gone_on(deck, 15).world(deck.last).processes["n3"].leader == "n2"


def test_heartbeats_are_one_round_that_ends_before_the_timeout():
    deck = branch("zab/normal", END, "partition n3 | n1 n2", rounds=1)
    assert deck.sentence(deck.last) == "For 9 s, only heartbeats are sent. n1 and n2 receive no heartbeat from n3."
    assert deck.scene(deck.last).timer == "the wait for the leader at n1 and n2, in 1 s"
    assert not deck.scene(deck.last - 2).timer


def test_the_next_timer_is_named_only_when_nothing_is_in_flight():
    deck = branch("two-phase-commit/commits", 2, "drop p1 -> coordinator Yes(T1)", rounds=0)
    assert deck.world(deck.last).network.flight
    assert not deck.scene(deck.last, details=True).timer
    assert "the wait for votes" in gone_on(deck, 1).scene(deck.last).timer


def test_a_message_that_cannot_arrive_does_not_hide_the_next_timer():
    deck = branch("two-phase-commit/commits", 1, "pause p1", rounds=2)
    assert deck.world(deck.last).network.flight
    assert "the wait for votes" in deck.scene(deck.last).timer


def test_an_election_takes_its_rounds():
    deck = branch("zab/normal", END, "crash n3", rounds=3)
    assert not leaders(deck)
    assert leaders(gone_on(deck, 2)) == ["n2"]


def test_a_server_that_restarts_on_a_branch_pings_too():
    deck = branch("zab/normal", END, "crash n1", "recover n1", rounds=0)
    assert deck.world(deck.last).processes["n1"].settings.ticking
    assert not deck.start.cast.processes["n1"].settings.ticking


@pytest.mark.parametrize(("choices", "lost"), [((), set()), (("crash c1",), {1}), (("fire zk Expire(1)",), {1})])
def test_clients_that_have_finished_keep_their_sessions(choices, lost):
    deck = branch("zookeeper/exclusive-lock", END, *choices, rounds=7)
    end = deck.world(deck.last)
    assert end.now > 20_000_000
    assert sessions_that_live(deck.start) - sessions_that_live(end) == lost


def test_a_retry_is_shown_once_and_then_folded():
    deck = branch("two-phase-commit/commits", 3, "crash coordinator", rounds=2)
    assert deck.rounds[-2].opener == "timer"
    assert deck.sentence(deck.last) == "For 12 s, nothing new happens. p1 and p2 keep sending DecisionRequest."


@pytest.mark.parametrize(
    ("story", "at", "choices", "reason"),
    [
        ("paxos/one-proposer", END, (), "no messages are in flight, and no timers are running"),
        ("clocks/on-arrival", 1, ("pause r2",), "while r2 is paused"),
        ("clocks/on-arrival", 0, ("partition r2 | r1 r3",), "stuck at a cut link"),
        ("ping/refused", 0, ("crash caller",), "the caller to restart"),
    ],
)
def test_it_says_why_nothing_can_happen(story, at, choices, reason):
    deck = branch(story, at, *choices, rounds=12)
    assert not next_round(deck)
    assert reason in why_nothing(deck.world(deck.last))


def test_broken_variants_stay_broken():
    duel = branch("paxos/duel-without-end", 9, rounds=30)
    assert not duel.world(duel.last).decisions
    wrong = branch("paxos/promise-forgotten", END, "crash a2", "recover a2", rounds=1)
    assert type(wrong.world(wrong.last).processes["a2"]).__name__ == "ForgetPromise"


def test_once_the_story_no_longer_fits_only_the_reader_makes_something_fail():
    deck = branch("two-phase-commit/storm", 0, rounds=12, follows_story=False)
    assert deck.world(deck.last).decisions
    assert deck.world(deck.last).undisturbed


def test_a_transaction_survives_the_crash_of_another_client():
    deck = branch("transactions/commits", 0, "submit t2 Transact", "crash t1", rounds=12)
    assert deck.world(deck.last).processes["t2"].outcome == "committed"


@pytest.mark.parametrize(
    ("story", "fault"),
    [
        ("zab/normal", "pause n3"),
        ("election/three-servers-start", "pause n3"),
        ("zookeeper/exclusive-lock", "pause c1"),
    ],
)
def test_the_trace_of_a_branch_replays_with_the_same_rounds(story, fault, tmp_path):
    deck = branch(story, END, fault, rounds=8)
    (tmp_path / "b.trace").write_text(WorldTrace(deck.steps).text(header_for(deck.start.cast)), "utf-8")
    record, cast = load_trace(tmp_path / "b.trace")
    again = play(World.of(cast), Replay(record.lines, load_scenario(story).words))
    assert list(map(str, again)) == list(map(str, deck.steps))
    rounds = [[one.numbers for one in each.rounds if one.on_branch] for each in (deck, Deck(World.of(cast), again))]
    assert rounds[0] == rounds[1]


def test_heartbeats_start_only_once():
    with pytest.raises(Impossible, match="leaves no heartbeats out"):
        branch("zab/normal", END, "pause n1", "start heartbeats", rounds=0)
