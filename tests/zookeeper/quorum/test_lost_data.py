"""A server that has lost its disk counts for nothing until a leader has given it the data again."""

from dataclasses import replace
from typing import Any

import pytest

from consensus_lab.kernel import Context, Start
from consensus_lab.protocols.election.messages import UNTRUSTED
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.invariants import peers
from consensus_lab.protocols.zab.messages import Notification, State, Vote, ZabState, Zxid
from consensus_lab.sim import Crash, Recover, World
from consensus_lab.sim.conditions import CALM
from consensus_lab.sim.pickers import Seeded, steps_of
from consensus_lab.zookeeper.quorum.messages import WriteSoFar
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.teaching.simulation.whole_servers import whole_ensemble
from tests.protocols.zab.running import forced, leader_of, sent_in
from tests.zookeeper.quorum.test_handshake import ONE, leader, news_of, tell, txn

NO_EPOCH = Zxid(-1, 0)


def server(sid: int, servers: int = 3, *, emptied: bool = False) -> QuorumPeer:
    peer = whole_ensemble(servers).fresh(f"n{sid}")
    assert isinstance(peer, QuorumPeer)
    if emptied:
        peer.accepted_epoch = peer.current_epoch = -1
        peer.history.before = peer.history.last_processed = UNTRUSTED
    return peer


def calm(world: World) -> World:
    for step in steps_of(world, Seeded(1, CALM), steps=150):
        world = step.world
    return world


@pytest.mark.parametrize("guarded", [True, False])
def test_an_emptied_and_a_stale_server_do_not_lose_a_write(guarded: bool) -> None:
    """Servers 1 and 3 have committed a write that server 2 lacks. Then 1 goes down, and 3 returns with a new disk.

    Without the guard, which is db.autocreate=false, the same run loses the write.
    """
    servers = {"n1": server(1), "n2": server(2), "n3": server(3, emptied=guarded)}
    for record in m.AcceptedEpoch(1), m.CurrentEpoch(1, "n1"):
        servers["n1"].restore(record)
        servers["n2"].restore(record)
    servers["n1"].restore(m.Logged(txn(1, 1)))
    world = World.of(replace(whole_ensemble(), processes=dict(servers), invariants=()))
    world = calm(world.step(Crash("n1", 0)).world)
    assert (leader_of(world) is None) == guarded
    world = calm(world.step(Recover("n1")).world)
    assert {peer.zab_state for peer in peers(world).values()} == {ZabState.BROADCAST}
    assert (txn(1, 1) in peers(world)[str(leader_of(world))].history.log) == guarded


# -- the server itself -------------------------------------------------------------------------------------------------


def test_it_does_not_elect_itself_as_the_only_voter() -> None:
    peer = server(1, 1, emptied=True)
    tell(peer, "n1", Start(), m.NotificationTimeout())
    assert not peer.finalizing


def test_it_does_not_lead_those_who_still_follow_it() -> None:
    """It was the leader, and is back before the others have missed it."""
    peer = server(3, emptied=True)
    tell(peer, "n3", Start())
    for follower in "n1", "n2":
        tell(peer, follower, Notification(State.FOLLOWING, Vote(1, m.ZERO, 3), peer.logical_clock))
    assert peer.state is State.LOOKING


def test_it_shows_no_empty_tree_to_read_only_clients() -> None:
    peer = server(1, emptied=True)
    peer.read_only_after = 2
    tell(peer, "n1", Start())
    assert not peer.is_searching


@pytest.mark.parametrize("word", [m.DIFF(ONE), m.TRUNC(ONE)])
def test_it_takes_only_a_whole_tree(word: Any) -> None:
    peer = server(1, emptied=True)
    tell(peer, "n1", Start())
    news_of(peer, 1)
    asked = sent_in(tell(peer, "n3", m.Connected(1), m.LEADERINFO(ONE)))
    assert asked == [m.FOLLOWERINFO(NO_EPOCH, 1), m.ACKEPOCH(UNTRUSTED, -1)], "as Apache's server says it"
    assert not forced(tell(peer, "n3", word, m.NEWLEADER(ONE)))
    assert peer.state is State.LOOKING


def test_it_has_no_vote_if_its_leader_is_lost_after_the_tree_and_before_the_rest() -> None:
    peer = server(1, emptied=True)
    tell(peer, "n1", Start())
    news_of(peer, 1)
    tree = m.SNAP(ONE, leader().history.snapshot().state)
    tell(peer, "n3", m.Connected(1), m.LEADERINFO(ONE), tree, m.PROPOSAL(txn(1, 1)), m.COMMIT(Zxid(1, 1)))
    assert forced(tell(peer, "n1", WriteSoFar(in_epoch=False)))
    tell(peer, "n3", m.Closed())
    tell(peer, "n2", Notification(State.LOOKING, Vote(0, m.ZERO, 2), peer.logical_clock))
    assert (peer.proposal.zxid, peer.finalizing) == (UNTRUSTED, False)


# -- its leader --------------------------------------------------------------------------------------------------------


def test_it_does_not_help_a_leader_to_choose_an_epoch() -> None:
    peer = server(3)
    peer.settle(Vote(0, m.ZERO, 3), Context("n3", "n3"))
    tell(peer, "n1", m.Connect(1), m.FOLLOWERINFO(NO_EPOCH, 1))
    assert not peer.epoch_chosen


def test_it_does_not_help_a_leader_to_begin_an_epoch() -> None:
    """Not even if the files with its epochs have outlived its data."""
    peer = server(3)
    peer.settle(Vote(0, m.ZERO, 3), Context("n3", "n3"))
    tell(peer, "n1", m.Connect(1), m.FOLLOWERINFO(m.ZERO, 1), m.ACKEPOCH(UNTRUSTED, 0))
    assert peer.zab_state is ZabState.DISCOVERY
    sent = sent_in(tell(peer, "n2", m.Connect(1), m.FOLLOWERINFO(m.ZERO, 2), m.ACKEPOCH(m.ZERO, 0)), "n1")
    assert [type(word) for word in sent] == [m.SNAP, m.NEWLEADER]


@pytest.mark.parametrize("stored", [False, True])
def test_it_keeps_a_leader_in_office_only_when_it_has_stored_the_tree(stored: bool) -> None:
    peer = leader()
    tell(peer, "n1", m.Connect(9), m.FOLLOWERINFO(NO_EPOCH, 1), m.ACKEPOCH(UNTRUSTED, -1), *[m.ACK(ONE)] * stored)
    tell(peer, "n2", m.Closed())
    assert (peer.state is State.LEADING) == stored
