"""Any class that the lessons or `check` take can carry a real server."""

import inspect
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from consensus_lab.kernel import Context
from consensus_lab.kernel.quorum import Majority
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.descriptor import descriptor
from consensus_lab.protocols.election import peer as election
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.protocols.election.messages import Vote, Zxid
from consensus_lab.protocols.election.teaching.wrong_variants import (
    StandsThoughItObserves,
    TakesAnyWelcome,
    VotesWithTheAcceptedEpoch,
)
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.zab import peer as zab
from consensus_lab.protocols.zab.messages import Connected
from consensus_lab.protocols.zab.server import Settings
from consensus_lab.user_code.user_modules import load_class
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.serve.ensemble.user_rules import server_of


class Judging(election.Peer):
    """As in lesson 05."""

    def succeeds(self, new: Vote, old: Vote) -> bool:
        return super().succeeds(new, old) and self.is_willing()

    def is_willing(self) -> bool:
        """A helper of its own."""
        return True


class Committing(zab.Peer):
    """As in lesson 06."""

    def may_commit(self, zxid: Zxid) -> bool:
        return super().may_commit(zxid)


class Numbering(zab.Peer):
    def next_epoch(self, accepted: int) -> int:
        return super().next_epoch(accepted) + 1


class Founding(election.Peer):
    def begin(self, switched_on: object, ctx: Context) -> None:
        """What follows an election, and is ZAB's."""


def test_rules_of_several_classes_make_one_server():
    server = server_of([Judging, Committing, Numbering])
    assert issubclass(server, QuorumPeer)
    assert not issubclass(server, election.Peer)
    assert not server.in_batches
    peer = object.__new__(server)
    peer.epoch, peer.weightless = 4, frozenset()
    assert peer.next_epoch(7) == 9
    assert peer.succeeds(Vote(2, Zxid(0, 0), 1), Vote(1, Zxid(0, 0), 1))


def test_a_rule_in_a_file_may_call_the_one_that_it_replaces(tmp_path: Path):
    """Its result is checked, too: see `check_returned_values`."""
    file = tmp_path / "mine.py"
    rule = "def next_epoch(self, accepted):\n        return super().next_epoch(accepted) + 1"
    file.write_text(f"from consensus_lab.protocols.zab.peer import Peer\n\nclass Mine(Peer):\n    {rule}\n")
    peer = object.__new__(server_of([load_class(f"{file}:Mine")]))
    peer.epoch = 4
    assert peer.next_epoch(7) == 9


def test_rules_of_lesson_05_find_what_they_use_in_a_server_with_zab():
    history: Any = SimpleNamespace(last_processed=Zxid(2, 7))
    server = server_of([VotesWithTheAcceptedEpoch, TakesAnyWelcome])
    quorum, weightless = Majority(frozenset({"n1", "n2"})), frozenset[str]()
    peer = server(1, quorum, weightless, settings=Settings(), history=history, accepted_epoch=5, current_epoch=2)
    assert peer.initial_vote() == Vote(5, Zxid(2, 7), 1)
    peer.leader, peer.connection = "n2", 4
    peer.register(Connected(3), Context("n1", "n2"))
    assert peer.connected, "it takes the welcome to an earlier call"


def test_an_observer_may_stand_for_election_by_a_wrong_rule():
    history: Any = SimpleNamespace(last_processed=Zxid(2, 7))
    voters = Majority(frozenset({"n1", "n2"}))
    peer = server_of([StandsThoughItObserves])(4, voters, frozenset(), settings=Settings(), history=history)
    assert peer.initial_vote() == Vote(0, Zxid(2, 7), 4)


@pytest.mark.parametrize(
    ("classes", "sentence"),
    [
        ([Acceptor], "Acceptor is not a server of the protocols election or zab"),
        ([Founding], "Founding defines begin, which belongs to a server without ZAB"),
    ],
)
def test_what_makes_no_server_is_refused(classes, sentence):
    with pytest.raises(BadInput, match=sentence):
        server_of(classes)


def test_of_two_classes_with_the_same_rule_the_later_counts():
    other = type("Other", (zab.Peer,), {"may_commit": lambda self, zxid: "later"})
    assert server_of([Committing, other]).may_commit(None, None) == "later"


def wrong_answers() -> list[type]:
    modules = [descriptor(name).code("teaching.wrong_variants") for name in ("zab", "election")]
    found = {
        key: kind
        for module in modules
        for key, kind in vars(module).items()
        if inspect.isclass(kind) and kind.__module__ == module.__name__
    }
    return [kind for kind in found.values() if issubclass(kind, Elector)]


def test_every_wrong_answer_of_the_election_and_of_zab_can_be_served():
    kinds = wrong_answers()
    assert len(kinds) > 50
    for kind in kinds:
        assert issubclass(server_of([kind]), QuorumPeer)
