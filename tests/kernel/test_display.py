"""What a screen shows of processes and messages at a glance, without knowing their protocol."""

import pytest

from consensus_lab.kernel import Context
from consensus_lab.kernel.display import Awaited, brief, everyone, message_text
from consensus_lab.kernel.quorum import Majority
from consensus_lab.presentation.labels import key_values
from consensus_lab.protocols import multi_paxos, paxos, two_phase_commit, zab
from consensus_lab.protocols.election.messages import Notification, Vote, Zxid
from consensus_lab.protocols.election.messages import State as ServerState
from consensus_lab.protocols.multi_paxos.messages import Request
from consensus_lab.protocols.paxos.messages import BOTTOM, Accept, Ballot, Prepare, Promise
from consensus_lab.protocols.zab.messages import COMMIT, PROPOSAL, Total, Txn
from consensus_lab.sim import World
from consensus_lab.sim.pickers import Seeded, play
from consensus_lab.zookeeper.teaching.simulation.messages import Reply, SetData, Stat

VOTE = Accept(Ballot(1, "p1"), "red")


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (Ballot(2, "p1"), "2.p1"),
        (BOTTOM, "∅"),
        (VOTE, "1.p1 red"),
        (ServerState.LOOKING, "looking"),
        ((Zxid(1, 1), Zxid(1, 2)), "1.1 1.2"),
        ({"a2": None, "a1": VOTE}, "a2, a1:1.p1 red"),
        (frozenset({"p2", "p1"}), "p1 p2"),
        ([], "∅"),
        (None, "∅"),
        (0, "0"),
        (True, "yes"),
        (b"red", "red"),
        (b"", "∅"),
        (b"a\nb", "b'a\\nb'"),
        (b"\x1b[2J", "b'\\x1b[2J'"),
    ],
)
def test_a_value_is_as_short_as_a_person_would_write_it(value: object, text: str) -> None:
    assert brief(value) == text


@pytest.mark.parametrize(
    ("message", "text"),
    [
        (Prepare(Ballot(2, "p1")), "Prepare 2.p1"),
        (SetData("/total", b"11", 2), "SetData /total"),
        (Reply((b"11", Stat(version=2, czxid=4))), "Reply 11 v2"),
        (Reply(None), "Reply"),
        (Promise(Ballot(2, "p2"), None), "Promise 2.p2"),
        (Promise(Ballot(2, "p2"), VOTE), "Promise 2.p2 (1.p1 red)"),
        (PROPOSAL(Txn(Zxid(1, 3), 1, 1, Total(3))), "PROPOSAL 1.3"),
        (COMMIT(Zxid(1, 3)), "COMMIT 1.3"),
        ("a text of a student's own", "a text of a student's own"),
        (7, "7"),
        (Notification(ServerState.LOOKING, Vote(1, Zxid(1, 1), 3), 2), "Notification n3 1.1"),
        (Request("c1", 7, multi_paxos.key_value.Put("x", 1)), "Request x 1"),
    ],
)
def test_a_message_carries_its_key_facts(message: object, text: str) -> None:
    assert message_text(message) == text


@pytest.mark.parametrize("cast", [two_phase_commit.cast(), paxos.cast(), multi_paxos.cast(), zab.cast()])
def test_every_key_field_exists_and_stays_short(cast) -> None:
    """In a run of some hundred steps, and not only in the first state."""
    trace = play(World.of(cast), Seeded(1), steps=300)
    for step in trace:
        for process in step.world.processes.values():
            values = key_values(process)
            assert tuple(values) == process.key_fields
            assert all(len(text) < 60 and "(" not in text.partition(" ")[0] for text in values.values()), values


def test_the_missing_answers_for_a_quorum_count_only_running_nodes() -> None:
    promises = Awaited("promises", Majority(frozenset({"a1", "a2", "a3", "a4", "a5"})), frozenset({"a1"}))
    assert promises.missing({"a1", "a2", "a3", "a4"}) == 2
    assert promises.missing({"a1", "a2"}) is None
    assert Awaited("the decision", everyone({"c"})).missing(()) is None


def test_an_acceptor_gives_the_reason_for_a_refusal() -> None:
    acceptor = paxos.cast().fresh("a1")
    acceptor.receive(Prepare(Ballot(2, "p2")), Context("a1", "p2"))
    refusing = Context("a1", "p1")
    acceptor.receive(Accept(Ballot(1, "p1"), "red"), refusing)
    assert refusing.refusal == "promised 2.p2, which is higher"
    assert refusing.effects == ()
