"""What Apache's leader and learner get from reading a socket in order and with time limits, one server at a time."""

from functools import cache
from typing import Any

import pytest

from consensus_lab.kernel import Context, Effect, Note, SetTimer
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.invariants import peers
from consensus_lab.protocols.zab.messages import Notification, State, Txn, Vote, Zxid
from consensus_lab.sim import World
from consensus_lab.zookeeper.core.txns import HEADER
from consensus_lab.zookeeper.quorum.batches import Acks, Prepared, Proposals
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.teaching.simulation.whole_servers import whole_ensemble
from consensus_lab.zookeeper.wire.opcodes import OpCode
from tests.protocols.zab.running import forced, sent_in, settle

ONE = Zxid(1, 0)
WRITE = m.REQUEST(7, 1, OpCode.close_session, b"")


def tell(peer: QuorumPeer, sender: str, *words: Any) -> tuple[Effect, ...]:
    """Give messages to a server, whether it has rules for them or not, and return all that it does."""
    effects: tuple[Effect, ...] = ()
    for word in words:
        ctx = Context(f"n{peer.sid}", sender)
        peer.receive(word, ctx)
        effects += tuple(ctx.effects)
    return effects


def notes(effects: tuple[Effect, ...]) -> str:
    return "\n".join(effect.text for effect in effects if isinstance(effect, Note))


def txn(epoch: int, counter: int) -> Txn:
    return Txn(Zxid(epoch, counter), 1, 1, HEADER.pack(1, 1, epoch << 32 | counter, 0, OpCode.close_session))


@cache
def settled() -> World:
    return settle(World.of(whole_ensemble()))


def leader() -> QuorumPeer:
    """Server 3, which leads the other two in epoch 1."""
    peer = peers(settled())["n3"].clone()
    assert isinstance(peer, QuorumPeer)
    assert peer.state is State.LEADING
    return peer


def news_of(peer: QuorumPeer, epoch: int) -> tuple[Effect, ...]:
    """Tell server 1 that server 3 leads in this epoch, and that server 2 follows it."""
    vote = Vote(epoch, m.ZERO, 3)
    return tell(peer, "n2", Notification(State.FOLLOWING, vote, 9)) + tell(
        peer, "n3", Notification(State.LEADING, vote, 9)
    )


def learner(accepted: int = 0, current: int = 0) -> QuorumPeer:
    """Server 1, which has just told server 3 who it is."""
    peer = whole_ensemble().fresh("n1")
    assert isinstance(peer, QuorumPeer)
    peer.accepted_epoch, peer.current_epoch = accepted, current
    peer.look_for_leader(Context("n1", "n1"))
    news_of(peer, 1)
    tell(peer, "n3", m.Connected(1))
    return peer


# -- the order of packets ----------------------------------------------------------------------------------------------

OF_LEARNER = (m.Connect(9), m.FOLLOWERINFO(ONE, 1), m.ACKEPOCH(ONE, 1), m.ACK(ONE))
OF_LEADER = (m.LEADERINFO(ONE), m.DIFF(m.ZERO), m.NEWLEADER(ONE), m.UPTODATE())


@pytest.mark.parametrize(
    ("done", "word"),
    [
        (2, m.ACK(Zxid(1, 1))),
        (2, Acks(Zxid(1, 1), Zxid(1, 1))),
        (2, m.PING(ONE)),
        (3, WRITE),
        (3, Requests((WRITE, WRITE))),
        (3, m.REVALIDATE(7, 4000)),
        (4, m.ACKEPOCH(ONE, 1)),
    ],
)
def test_a_leader_drops_a_learner_that_speaks_out_of_turn(done: int, word: Any) -> None:
    """Above all, it commits nothing on the word of a learner that was never sent the history."""
    peer = leader()
    tell(peer, "n3", Prepared((txn(1, 1),)), m.ACK(Zxid(1, 1)))
    tell(peer, "n1", *OF_LEARNER[:done])
    assert sent_in(tell(peer, "n1", word)) == [m.Closed()]
    assert (peer.state, peer.history.last_processed) == (State.LEADING, ONE)


@pytest.mark.parametrize("early", [m.ACK(Zxid(1, 2)), Acks(Zxid(1, 1), Zxid(1, 2))])
def test_a_follower_may_acknowledge_the_history_before_newleader(early: Any) -> None:
    """Apache's followers of version 3.8 sometimes do. That does not count as the ACK of NEWLEADER."""
    peer = leader()
    vars(peer.client_service)["committed"] = lambda txns: None
    tell(peer, "n3", Prepared((txn(1, 1), txn(1, 2))), m.ACK(Zxid(1, 2)))
    tell(peer, "n2", m.ACK(Zxid(1, 2)))
    tell(peer, "n1", *OF_LEARNER[:3])
    assert sent_in(tell(peer, "n1", early)) == []
    assert sent_in(tell(peer, "n1", m.ACK(ONE))) == [m.UPTODATE()]


def test_an_epoch_is_not_acknowledged_before_it_is_chosen() -> None:
    peer = whole_ensemble(5).fresh("n5")
    assert isinstance(peer, QuorumPeer)
    peer.settle(Vote(0, m.ZERO, 5), Context("n5", "n5"))
    tell(peer, "n1", m.Connect(1), m.FOLLOWERINFO(m.ZERO, 1), m.ACKEPOCH(m.ZERO, 0))
    assert not peer.electing


@pytest.mark.parametrize(
    ("done", "word"),
    [
        (1, m.NEWLEADER(ONE)),
        (1, m.PROPOSAL(txn(1, 1))),
        (2, m.UPTODATE()),
        (2, m.NEWLEADER(Zxid(2, 0))),
        (3, m.TRUNC(m.ZERO)),
        (4, m.TRUNC(m.ZERO)),
        (4, m.LEADERINFO(Zxid(2, 0))),
        (4, m.PROPOSAL(txn(2, 1))),
        (4, Proposals((txn(2, 1), txn(2, 2)))),
    ],
)
def test_a_learner_leaves_a_leader_that_speaks_out_of_turn(done: int, word: Any) -> None:
    """It writes nothing: a cut would lose commits, and after a record of an unknown epoch it would not start again."""
    peer = learner()
    tell(peer, "n3", *OF_LEADER[:done])
    assert not forced(tell(peer, "n3", word))
    assert peer.state is State.LOOKING


# -- time limits -------------------------------------------------------------------------------------------------------


def half_ticks_until_dropped(peer: QuorumPeer, *answers: Any) -> int:
    """Let time pass, in which server 2 does all that it should, and server 1 says only this."""
    for passed in range(1, 100):
        tell(peer, "n2", m.PING(ONE), m.ACK(peer.last_proposed))
        tell(peer, "n1", *answers)
        if m.Closed() in sent_in(tell(peer, "n3", m.Tick()), "n1"):
            assert peer.state is State.LEADING
            return passed
    raise AssertionError("server 1 is never dropped")


@pytest.mark.parametrize("before", [0, 1])
def test_a_follower_that_only_answers_pings_has_the_whole_sync_limit_and_little_more(before: int) -> None:
    """The proposal may leave just before the next half tick, so that one does not count."""
    peer = leader()
    tell(peer, "n3", *[m.Tick()] * before, Prepared((txn(1, 1),)))
    limit = 2 * peer.settings.sync_limit
    assert limit + 1 <= half_ticks_until_dropped(peer, m.PING(ONE)) <= limit + 2


def test_a_learner_that_never_accepts_the_epoch_is_dropped() -> None:
    peer = leader()
    tell(peer, "n1", *OF_LEARNER[:2])
    assert half_ticks_until_dropped(peer) > 2 * peer.settings.init_limit


def test_a_learner_has_the_init_limit_to_store_the_history() -> None:
    """A new leader sends no pings before a quorum has done that."""
    peer = learner()

    def patience(*words: Any) -> float:
        timers = [each for each in tell(peer, "n3", *words) if isinstance(each, SetTimer)]
        return [each.low for each in timers if each.timer == m.ReadTimeout()][-1] / peer.settings.tick_time

    assert patience(*OF_LEADER[:3]) == peer.settings.init_limit
    assert patience(m.UPTODATE(), m.PING(ONE)) == peer.settings.sync_limit


# -- a learner whose epoch is later than its leader's ------------------------------------------------------------------


@pytest.mark.parametrize(("current", "way_out"), [(1, "restart the leader"), (7, "do not restart the leader")])
def test_it_names_both_epochs_and_the_way_out(current: int, way_out: str) -> None:
    told = notes(tell(learner(7, current), "n3", m.LEADERINFO(ONE)))
    assert "it leads epoch 1, and this server has accepted epoch 7" in told
    assert way_out in told
    assert ("do not" in told) == (current == 7)


def test_it_does_not_call_that_leader_again_before_a_new_epoch() -> None:
    peer = learner(7, 1)
    tell(peer, "n3", m.LEADERINFO(ONE))
    assert m.Connect(2) not in sent_in(news_of(peer, 1))
    assert peer.state is State.LOOKING, "so it takes part in the next election"
    assert m.Connect(2) in sent_in(news_of(peer, 8))
