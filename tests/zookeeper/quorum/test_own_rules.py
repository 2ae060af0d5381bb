"""A batch never passes over a rule that a user has written."""

from __future__ import annotations

import sys
from collections import Counter
from types import FrameType
from typing import Any

import pytest

from consensus_lab.kernel import Context, Send, upon
from consensus_lab.protocols.zab.invariants import peers
from consensus_lab.protocols.zab.messages import PROPOSAL, REQUEST, State, Zxid
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.sim import World
from consensus_lab.zookeeper.quorum import own_rules
from consensus_lab.zookeeper.quorum.batches import Acks, BatchPeer, Commits, Informs, Missed, Prepared, Proposals
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.quorum.own_rules import ONE_BY_ONE
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.serve.ensemble.user_rules import server_of
from consensus_lab.zookeeper.simulation.whole_servers import WholeServer, whole_ensemble
from tests.protocols.zab.running import leader_of, settle
from tests.zookeeper.quorum.test_batches import Made, OneByOne, settled, txns_after

OBSERVERS = ("n1",)


def calls_for_three_writes(kind: type[BatchPeer]) -> Counter[str]:
    """Count the calls of the servers' methods while a batch goes from the leader to a follower and an observer."""
    world = settled(OBSERVERS)
    leader, servers = str(leader_of(world)), {address: peer.clone() for address, peer in peers(world).items()}
    for server in servers.values():
        server.__class__, server.history.application = kind, Made(server.history.application.value)
    txns = txns_after(servers[leader].last_proposed, 3)
    span, calls = (txns[0].zxid, txns[-1].zxid), Counter[str]()
    told = [(leader, leader, Prepared(txns)), ("n2", leader, Proposals(txns))]
    told += [(leader, voter, Acks(*span)) for voter in (leader, "n2")]
    told += [("n2", leader, Commits(*span)), ("n1", leader, Informs(txns))]

    def count(frame: FrameType, event: str, argument: object) -> None:
        if event == "call" and isinstance(frame.f_locals.get("self"), Peer):
            calls[frame.f_code.co_name] += 1

    before = sys.getprofile()
    sys.setprofile(count)
    try:
        for to, sender, message in told:
            servers[to].receive(message, Context(to, sender))
    finally:
        sys.setprofile(before)
    assert {servers[address].last_committed for address in (leader, "n1", "n2")} == {span[1]}
    return calls


def test_all_that_a_batch_calls_less_often_is_known() -> None:
    fewer = calls_for_three_writes(OneByOne) - calls_for_three_writes(BatchPeer)
    of_the_protocol = {name for name in fewer if callable(getattr(Peer, name, None))}
    assert {"propose", "may_commit", "commit", "log_proposal", "deliver", "observe"} <= of_the_protocol
    assert of_the_protocol - ONE_BY_ONE == {"rule_for", "is_connected_with"}, "only these two find the rules"


@pytest.mark.parametrize("name", ["may_commit", "take_request", "take_sync", "leaves_gap", "commit_more"])
def test_a_class_that_replaces_such_a_method_gets_no_batches(name: str) -> None:
    mine = type("Mine", (Peer,), {name: lambda self, *arguments: None})
    assert QuorumPeer.in_batches
    assert not server_of([mine]).in_batches
    assert not type("Mixed", (mine, QuorumPeer), {}).in_batches


@pytest.mark.parametrize("batch", [Proposals, Missed])
def test_a_rule_with_a_new_name_gets_each_packet_of_a_batch(batch: Any) -> None:
    seen: list[Zxid] = []

    class Listening(BatchPeer):
        @upon(PROPOSAL, when=State.FOLLOWING)
        def listen(self, proposal: PROPOSAL, ctx: Context) -> None:
            seen.append(proposal.txn.zxid)
            self.follow_proposal(proposal, ctx)

    world = settled(OBSERVERS)
    follower = peers(world)["n2"].clone()
    follower.__class__ = Listening
    txns = txns_after(Zxid(follower.current_epoch, 0), 3)
    follower.receive(batch(txns), Context("n2", str(leader_of(world))))
    assert seen == [txn.zxid for txn in txns]


def test_a_follower_that_leaves_its_leader_within_a_batch_ignores_the_rest() -> None:
    class Leaving(BatchPeer):
        def log_proposal(self, txn: Any, ctx: Context) -> None:
            self.give_up("once is enough", ctx)
            ctx.send("witness", txn)

    world = settled(OBSERVERS)
    follower, ctx = peers(world)["n2"].clone(), Context("n2", str(leader_of(world)))
    follower.__class__ = Leaving
    follower.receive(Proposals(txns_after(Zxid(follower.current_epoch, 0), 3)), ctx)
    assert sum(isinstance(effect, Send) and effect.to == "witness" for effect in ctx.effects) == 1


def test_a_leaders_own_rule_gets_each_forwarded_write_of_a_batch() -> None:
    seen: list[REQUEST] = []

    class Listening(WholeServer):
        def take_request(self, request: REQUEST, ctx: Context) -> None:
            seen.append(request)

    world = settle(World.of(whole_ensemble(3, rules=Listening)))
    address = str(leader_of(world))
    writes = tuple(REQUEST(7, cxid, 5, b"") for cxid in (1, 2))
    peers(world)[address].clone().receive(Requests(writes), Context(address, "n1"))
    assert tuple(seen) == writes


def test_every_method_counts_if_the_interpreter_does_not_list_names(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(own_rules, "names_are_listed", lambda: False)
    monkeypatch.setattr(own_rules, "names_in", lambda code: set())
    assert own_rules.called_for_each_txn(own_rules.ReconfigPeer) > ONE_BY_ONE
