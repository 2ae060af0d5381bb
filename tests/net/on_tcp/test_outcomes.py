"""Who knows of a decision: whoever has come to it, or was given a snapshot in its place."""

from collections import Counter
from itertools import permutations

import pytest

from consensus_lab.net.events import Decided, Event, Ran
from consensus_lab.net.on_tcp.cluster import KnownDecisions
from consensus_lab.protocols import multi_paxos, two_phase_commit, zab
from consensus_lab.protocols.multi_paxos.messages import NOOP, Chosen, Installed
from consensus_lab.protocols.two_phase_commit.messages import Abort, Commit
from consensus_lab.protocols.zab.messages import SNAP, Elected, Total, Txn, Zxid

FIRST, SECOND = (Txn(Zxid(1, counter), 1, counter, Total(counter)) for counter in (1, 2))


def heard(cast, *events: Event) -> KnownDecisions:
    outcomes = KnownDecisions(cast)
    for event in events:
        outcomes.observe(event)
    return outcomes


@pytest.mark.parametrize("order", list(permutations(range(3))))
def test_a_snapshot_contains_only_earlier_decisions(order):
    events = [
        Decided("n1", FIRST),
        Decided("n1", SECOND),
        Ran("n3", "n1", SNAP(FIRST.zxid, 1), "take_snapshot"),
    ]
    outcomes = heard(zab.cast(), *(events[index] for index in order))
    assert outcomes.given["n3"] == [FIRST]
    both = {"n1": Counter({Txn: 2}), "n3": Counter({Txn: 2})}
    assert not outcomes.are_enough(both)
    outcomes.observe(Decided("n3", SECOND))
    assert outcomes.are_enough(both)


def test_a_decision_counts_once_even_if_a_snapshot_contains_it():
    snapshot = Ran("n3", "n1", SNAP(FIRST.zxid, 1), "take_snapshot")
    assert heard(zab.cast(), Decided("n1", FIRST), Decided("n3", FIRST), snapshot).known("n3") == [FIRST]


def test_an_unused_snapshot_does_not_count():
    ignored = Ran("n3", "n1", SNAP(FIRST.zxid, 1), "")
    assert heard(zab.cast(), Decided("n1", FIRST), ignored).known("n3") == []


def test_a_replica_that_has_installed_a_snapshot_knows_its_slots():
    outcomes = heard(multi_paxos.cast(), *(Decided("s1", Chosen(slot, NOOP)) for slot in (1, 2, 3)))
    outcomes.observe(Decided("s3", Installed(2)))
    assert outcomes.given["s3"] == [Chosen(1, NOOP), Chosen(2, NOOP)]


def test_where_there_are_no_snapshots_everybody_decides():
    outcomes = heard(two_phase_commit.cast(), Decided("p1", Commit("T1")))
    assert outcomes.are_enough({"p1": Counter({Commit: 1})})
    assert not outcomes.are_enough({"p1": Counter({Commit: 1}), "p2": Counter({Commit: 1})})


def test_an_abort_is_an_outcome_where_a_commit_was_expected():
    aborted = heard(two_phase_commit.cast(), Decided("p1", Abort("T1")))
    assert aborted.are_enough({"p1": Counter({Commit: 1})})


def test_a_repeated_election_counts_for_no_write():
    expected = {"n1": Counter({Elected: 1, Txn: 1})}
    elected = heard(zab.cast(), *(Decided("n1", Elected("n3", round)) for round in (1, 2)))
    assert not elected.are_enough(expected)
    elected.observe(Decided("n1", FIRST))
    assert elected.are_enough(expected)
