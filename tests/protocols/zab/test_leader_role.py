"""What a leader does upon each packet: sentences of the paper, and of Apache's reports."""

from consensus_lab.kernel import Context, Disconnected
from consensus_lab.protocols.zab.application import Increment
from consensus_lab.protocols.zab.messages import (
    ACK,
    ACKEPOCH,
    COMMIT,
    FOLLOWERINFO,
    LEADERINFO,
    OBSERVERINFO,
    PING,
    REQUEST,
    SYNC,
    SYNC_TYPE,
    TRUNC,
    UPTODATE,
    AcceptedEpoch,
    Closed,
    Connect,
    InitLimit,
    State,
    SyncRequest,
    Tick,
    WriteRequest,
    ZabState,
    Zxid,
)
from consensus_lab.protocols.zab.peer import Peer
from tests.protocols.zab.running import forced, receive, sent_in, server


def leading(**parameters) -> Peer:
    """n3 was elected."""
    peer = server(3, **parameters)
    peer.state, peer.leader = State.LEADING, "n3"
    peer.lead(Context("n3", "n3"))
    return peer


def joined(peer: Peer, learner: str, accepted: int = 0, *, current: int = 0, last: tuple[int, int] = (0, 0)):
    """A learner goes through discovery."""
    receive(peer, Connect(1), learner)
    receive(peer, FOLLOWERINFO(Zxid(accepted, 0), int(learner[1:])), learner)
    return receive(peer, ACKEPOCH(Zxid(*last), current), learner)


def established(**parameters) -> Peer:
    """n3 leads epoch 1, and n1 follows."""
    peer = leading(**parameters)
    joined(peer, "n1")
    receive(peer, ACK(Zxid(peer.epoch, 0)), "n3")
    receive(peer, ACK(Zxid(peer.epoch, 0)), "n1")
    assert peer.zab_state is ZabState.BROADCAST
    return peer


def test_the_new_epoch_is_later_than_all_that_a_quorum_has_accepted_and_on_disk_before_it_is_proposed():
    peer = leading(accepted=("1", "1", "2"))
    assert not peer.epoch_chosen, "one is no quorum"
    receive(peer, Connect(1), "n1")
    effects = receive(peer, FOLLOWERINFO(Zxid(5, 0), 1), "n1")
    assert [type(effect).__name__ for effect in effects][:2] == ["Force", "Send"]
    assert (forced(effects), sent_in(effects)) == ([AcceptedEpoch(6)], [LEADERINFO(Zxid(6, 0))])


def test_an_observer_is_answered_and_does_not_count():
    peer = leading(servers=4, observers=("n4",))
    receive(peer, Connect(1), "n4")
    receive(peer, OBSERVERINFO(Zxid(9, 0), 4), "n4")
    assert not peer.epoch_chosen


def test_a_follower_with_a_better_history_is_refused():
    peer = leading(logs=("1.1", "1.1", "1.1"))
    effects = joined(peer, "n1", 1, current=1, last=(1, 2))
    assert sent_in(effects) == [Closed()]
    assert peer.zab_state is ZabState.DISCOVERY
    assert "n1" not in peer.handlers


def test_an_acceptance_that_was_given_before_does_not_count_for_the_epoch():
    peer = leading()
    joined(peer, "n1", current=-1)
    assert peer.zab_state is ZabState.DISCOVERY


def test_a_quorum_that_has_entered_the_epoch_establishes_its_leader_its_own_disk_included():
    peer = leading()
    joined(peer, "n1")
    receive(peer, ACK(Zxid(1, 0)), "n1")
    assert peer.zab_state is ZabState.SYNCHRONIZATION, "its own currentEpoch is not durable yet"
    assert sent_in(receive(peer, ACK(Zxid(1, 0)), "n3"), "n1") == [UPTODATE()]
    assert peer.zab_state is ZabState.BROADCAST


def test_proposals_leave_while_the_leaders_disk_works_and_its_own_ack_does_not():
    peer = established()
    effects = receive(peer, WriteRequest(3, 1, Increment()), "client")
    sent = {type(effect.message).__name__: effect.eager for effect in effects if hasattr(effect, "eager")}
    assert sent == {"PROPOSAL": True, "ACK": False}


def test_a_proposal_is_committed_when_a_quorum_has_it_and_in_order():
    peer = established()
    receive(peer, WriteRequest(3, 1, Increment()), "client")
    receive(peer, WriteRequest(3, 2, Increment()), "client")
    receive(peer, ACK(Zxid(1, 1)), "n1")
    assert peer.replica == 0
    effects = receive(peer, ACK(Zxid(1, 1)), "n3")
    assert sent_in(effects, "n1") == [COMMIT(Zxid(1, 1))]
    assert [message.cxid for message in sent_in(effects, "client")] == [1]


def test_acks_from_before_a_reconnect_do_not_count():
    peer = established(ticking=True)
    receive(peer, WriteRequest(3, 1, Increment()), "client")
    receive(peer, ACK(Zxid(1, 1)), "n1")
    receive(peer, Disconnected("n1"), "n1")
    receive(peer, Connect(2), "n1")
    receive(peer, FOLLOWERINFO(Zxid(1, 0), 1), "n1")
    assert TRUNC(Zxid(1, 0)) in sent_in(receive(peer, ACKEPOCH(Zxid(1, 1), -1), "n1"), "n1")
    receive(peer, ACK(Zxid(1, 1)), "n3")
    assert peer.replica == 0


def test_a_late_follower_gets_outstanding_proposals_before_newleader():
    peer = established()
    receive(peer, WriteRequest(3, 1, Increment()), "client")
    sent = sent_in(joined(peer, "n2", 1, current=-1), "n2")
    assert [type(packet).__name__ for packet in sent] == ["SNAP", "PROPOSAL", "NEWLEADER"]


def test_sync_is_answered_behind_the_commits_of_all_that_is_outstanding():
    peer = established()
    sync = REQUEST(1, 1, SYNC_TYPE, None)
    assert sent_in(receive(peer, sync, "n1"), "n1") == [SYNC()]
    receive(peer, WriteRequest(3, 1, Increment()), "client")
    assert sent_in(receive(peer, sync, "n1"), "n1") == []
    receive(peer, ACK(Zxid(1, 1)), "n1")
    assert sent_in(receive(peer, ACK(Zxid(1, 1)), "n3"), "n1") == [COMMIT(Zxid(1, 1)), SYNC()]
    assert [message.cxid for message in sent_in(receive(peer, SyncRequest(3, 2), "client"), "client")] == [2]


def test_sync_is_not_answered_on_a_later_connection():
    """There the answer would be taken for that to a later sync, before all that was committed by then has come."""
    peer = established()
    receive(peer, WriteRequest(3, 1, Increment()), "client")
    receive(peer, REQUEST(1, 1, SYNC_TYPE, None), "n1")
    receive(peer, Connect(2), "n1")
    receive(peer, FOLLOWERINFO(Zxid(1, 0), 1), "n1")
    receive(peer, ACKEPOCH(Zxid(0, 0), -1), "n1")
    receive(peer, ACK(Zxid(1, 0)), "n1")
    receive(peer, ACK(Zxid(1, 1)), "n1")
    assert sent_in(receive(peer, ACK(Zxid(1, 1)), "n3"), "n1") == [COMMIT(Zxid(1, 1))]


def test_the_counter_is_used_up_before_it_runs_over():
    """ZOOKEEPER-1277."""
    peer = established(counter_limit=2)
    receive(peer, WriteRequest(3, 1, Increment()), "client")
    effects = receive(peer, WriteRequest(3, 2, Increment()), "client")
    assert peer.state is State.LOOKING
    assert sent_in(effects, "n1")[0] == Closed()
    assert [type(message).__name__ for message in sent_in(effects, "client")] == ["ConnectionLoss", "ConnectionLoss"]


def test_a_leader_without_a_quorum_for_sync_limit_steps_down():
    peer = established(sync_limit=2)
    for _ in range(2 * 2 + 1):
        receive(peer, Tick(), "n3")
    assert peer.state is State.LEADING
    receive(peer, PING(Zxid(1, 0)), "n1")
    for _ in range(2 * 2):
        receive(peer, Tick(), "n3")
    assert peer.state is State.LEADING
    receive(peer, Tick(), "n3")
    assert peer.state is State.LOOKING


def test_a_leader_without_a_quorum_within_init_limit_looks_again():
    """ZOOKEEPER-3109: its voters may have changed their mind."""
    peer = leading()
    receive(peer, InitLimit(), "n3")
    assert peer.state is State.LOOKING


def test_a_leader_hangs_up_on_a_learner_that_falls_silent_before_it_is_synchronised():
    peer = established(init_limit=3, sync_limit=1)
    peer.settings = peer.settings._replace(drops_silent=True)
    receive(peer, Connect(2), "n2")
    receive(peer, FOLLOWERINFO(Zxid(0, 0), 2), "n2")
    receive(peer, ACKEPOCH(Zxid(0, 0), 0), "n2")
    closed = []
    for _ in range(2 * 6):
        receive(peer, PING(Zxid(1, 0)), "n1")
        if Closed() in sent_in(receive(peer, Tick(), "n3"), "n2"):
            closed.append(peer.tick)
    assert closed == [5]
    assert peer.state is State.LEADING
