"""The logs that `zk ensemble --log` runs survive faults with snapshots, and their compacted journals lose nothing."""

from dataclasses import replace
from typing import Any

import pytest

from consensus_lab.check.fuzz import Campaign, investigate, menu_of
from consensus_lab.kernel import Cast, Context, Disconnected, Force, Send, Start
from consensus_lab.protocols import replicated_log
from consensus_lab.protocols.multi_paxos.compacting_log import CompactingMultiPaxos
from consensus_lab.protocols.multi_paxos.long_log import ProposalMissing, VoteOverdue
from consensus_lab.protocols.multi_paxos.messages import (
    BOTTOM,
    Accepted,
    CatchUp,
    Commit,
    Decisions,
    HeartbeatDue,
    LeaderSilent,
    Prepare,
    Promise,
    Snapshot,
)
from consensus_lab.protocols.multi_paxos.pre_vote import HowFar, ThisFar
from consensus_lab.protocols.raft.complete import CompleteServer
from consensus_lab.protocols.replicated_log import Submit
from consensus_lab.sim import World
from consensus_lab.sim.conditions import STORMY
from consensus_lab.sim.pickers import Seeded
from tests.protocols.raft.test_rules import hear


class InTinyChunks(CompleteServer):
    chunk_size = 3
    most_entries = 2

    def __init__(self, me: str, servers: tuple[str, ...]) -> None:
        # As after its first start. A crash before that is on disk looks like a lost disk, and then the server waits for
        # all others, whereas the fuzzer demands progress of any majority.
        super().__init__(me, servers, voted_for=me)


PERSISTENT = {
    InTinyChunks: ("current_term", "voted_for", "log", "snapshot", "required_log"),
    CompactingMultiPaxos: ("promised", "snapshot", "decisions"),
}


def cast_of(log: type, servers: int = 3) -> Cast:
    return replicated_log.cast(servers, commands=4, compact_every=2, padded=True, server=log)


@pytest.mark.soak(in_ci=["3-InTinyChunks", "3-CompactingMultiPaxos"], covering="both logs")
@pytest.mark.parametrize("log", PERSISTENT)
@pytest.mark.parametrize("servers", [3, 5])
def test_it_survives_all_faults(log: type, servers: int, first_seed: int, amount):
    played = cast_of(log, servers)
    failure = Campaign(played, menu_of(played)).run(range(first_seed, first_seed + amount(20, soak=1000)))
    assert failure is None, investigate(played, failure)


def restored(cast: Cast, server: str, records: Any) -> dict[str, Any]:
    """The persistent state that a server has after a restart with these records."""
    process: Any = cast.fresh(server)
    for record in records:
        process.restore(record)
    (names,) = (names for log, names in PERSISTENT.items() if isinstance(process, log))
    state = {name: getattr(process, name) for name in names}
    if isinstance(process, CompactingMultiPaxos):
        state["votes"] = process.votes_from(process.snapshot.slot + 1)
    return state


@pytest.mark.long
@pytest.mark.parametrize("log", PERSISTENT)
def test_a_compacted_journal_restores_the_same_state_as_the_whole_one(log: type, first_seed: int, amount):
    played = cast_of(log)
    records_saved = 0
    for seed in range(first_seed, first_seed + amount(3, soak=100)):
        world, picker = World.of(played), Seeded(seed, replace(STORMY, most_faults=4))
        for _ in range(500):
            pick = picker.pick(world)
            world = world.take(pick.choice, pick.at)
            for name in set(played.servers) & set(world.processes):
                if world.machines[name].node.unwritten:
                    continue
                whole, compacted = world.journal(name), world.processes[name].compacted_journal()
                assert restored(played, name, compacted) == restored(played, name, whole), f"seed {seed}"
                records_saved = max(records_saved, len(whole) - len(compacted))
    assert records_saved > 10


SERVERS = ("s1", "s2", "s3")
FIRST_BALLOT = BOTTOM.next("s1")


def sent(process: Any, message: Any, sender: str = "s2") -> list[Any]:
    return [send.message for send in hear(process, message, Send, sender)]


def multi_paxos_leader() -> Any:
    leader = CompactingMultiPaxos("s1", SERVERS)
    sent(leader, Start())
    for voter in ("s1", "s2"):
        sent(leader, Promise(FIRST_BALLOT, (), None), voter)
    return leader


def raft_leader() -> Any:
    leader = CompleteServer("s1", SERVERS, current_term=1)
    leader.become_leader(Context("s1", "s1"))
    return leader


@pytest.mark.parametrize("make_leader", [multi_paxos_leader, raft_leader])
def test_a_waiting_command_enters_the_log_once(make_leader):
    leader = make_leader()
    records = [len(hear(leader, Submit(command), Force)) for command in (b"a", b"b", b"a", b"b")]
    assert records == [1, 1, 0, 0]


def test_multi_paxos_repeats_a_proposal_only_to_an_acceptor_that_lacks_it():
    leader = multi_paxos_leader()
    proposal = sent(leader, Submit(b"a"))[0]
    sent(leader, HeartbeatDue())
    overdue = VoteOverdue(FIRST_BALLOT, 1)
    assert set(sent(leader, HeartbeatDue())) == {overdue, Commit(FIRST_BALLOT, 0)}

    acceptor = CompactingMultiPaxos("s2", SERVERS)
    assert sent(acceptor, overdue) == [ProposalMissing(1)]
    assert sent(leader, ProposalMissing(1)) == [proposal]
    sent(acceptor, proposal)
    assert sent(acceptor, overdue) == [Accepted(FIRST_BALLOT, 1)]
    assert sent(acceptor, VoteOverdue(FIRST_BALLOT.next("s3"), 1)) == [ProposalMissing(1)]


@pytest.mark.parametrize("end", [Decisions(1, (), 0), Disconnected("s2")], ids=["answered", "disconnected"])
def test_a_multi_paxos_replica_asks_once_for_what_it_has_missed(end: Any):
    replica = CompactingMultiPaxos("s1", SERVERS)
    commit = Commit(BOTTOM.next("s2"), 5)
    assert [sent(replica, commit) for _ in range(2)] == [[CatchUp(1)], []]
    sent(replica, end)
    assert sent(replica, commit) == [CatchUp(1)]


def test_multi_paxos_limits_its_decisions_by_bytes():
    helper = CompactingMultiPaxos("s1", SERVERS)
    helper.restore(Snapshot(5, (("state", b"x"),), ()))
    assert sent(helper, CatchUp(1)) == [helper.snapshot, Decisions(6, (), 5)]
    sent(helper, Decisions(6, (bytes(200_000),) * 10, 15))
    (decisions,) = sent(helper, CatchUp(6))
    assert (len(decisions.commands), decisions.committed) == (3, 15)


def test_a_multi_paxos_server_that_is_behind_catches_up_instead_of_raising_its_ballot():
    server = CompactingMultiPaxos("s1", SERVERS)
    assert sent(server, LeaderSilent()) == [HowFar()] * 2
    assert sent(server, ThisFar(5)) == [CatchUp(1)]
    assert server.promised == BOTTOM
    assert Prepare(FIRST_BALLOT, 1) in sent(server, ThisFar(0), "s3")


def test_a_late_answer_does_not_depose_a_multi_paxos_leader_that_was_heard_again():
    server = CompactingMultiPaxos("s1", SERVERS)
    sent(server, LeaderSilent())
    sent(server, Commit(BOTTOM.next("s2"), 0))
    assert [sent(server, ThisFar(0), other) for other in ("s2", "s3")] == [[], []]
