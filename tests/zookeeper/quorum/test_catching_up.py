"""Who may take how long to catch up with a leader, and how many observers are sent the tree at once."""

from typing import Any

import pytest

from consensus_lab.kernel import Effect
from consensus_lab.protocols.election.messages import UNTRUSTED
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.invariants import peers
from consensus_lab.protocols.zab.messages import Zxid
from consensus_lab.zookeeper.quorum.batches import Acks, Prepared
from consensus_lab.zookeeper.quorum.observer_master import OfObserver
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from tests.protocols.zab.running import sent_in
from tests.zookeeper.quorum.test_handshake import OF_LEARNER, ONE, leader, notes, settled, tell, txn

LOAD = 4  # writes in each half tick
MISSED = 60  # writes that are made while the follower fetches the tree


class Load:
    """A leader whose clients write steadily. Server 2 keeps up, and server 1 has just stored the tree."""

    def __init__(self) -> None:
        self.leader = leader()
        vars(self.leader.client_service)["committed"] = lambda txns: None  # no client waits for these writes
        self.logged = 0  # by server 1
        tell(self.leader, "n1", *OF_LEARNER[:3])
        self.write(MISSED)
        tell(self.leader, "n1", m.ACK(ONE))

    @property
    def written(self) -> int:
        return self.leader.last_proposed.counter

    def write(self, count: int) -> None:
        if not count:
            return
        txns = tuple(txn(1, self.written + step) for step in range(1, count + 1))
        tell(self.leader, "n3", Prepared(txns))
        for server in "n2", "n3":
            tell(self.leader, server, Acks(txns[0].zxid, txns[-1].zxid))

    def run(self, speed: int, half_ticks: int, *more: Any, load: int = LOAD) -> str:
        """Let server 1 log so many writes in each half tick. Return why it is dropped, or nothing."""
        for _ in range(half_ticks):
            self.write(load)
            first, self.logged = self.logged + 1, min(self.logged + speed, self.written)
            acks = [Acks(Zxid(1, first), Zxid(1, self.logged))] if first <= self.logged else []
            tell(self.leader, "n1", *acks, *more, m.PING(ONE))
            effects = tell(self.leader, "n3", m.Tick())
            if m.Closed() in sent_in(effects, "n1"):
                return notes(effects)
        return ""


def test_a_follower_that_gains_on_the_writes_may_need_longer_than_the_sync_limit() -> None:
    load = Load()
    assert 2 * load.leader.settings.sync_limit + 2 <= MISSED // (LOAD + 1), "it cannot be in time"
    assert load.run(LOAD + 1, MISSED) == ""
    assert load.logged == load.written


def test_a_follower_may_finish_a_burst_of_writes_that_came_while_it_was_behind() -> None:
    load = Load()
    load.write(MISSED // 2)
    assert load.run(3, MISSED, load=0) == ""
    assert load.logged == load.written


def test_a_follower_that_loses_ground_is_dropped_and_the_setting_is_named() -> None:
    assert "is more than syncLimit behind the writes, and is not catching up" in Load().run(LOAD - 1, 60)


def test_a_follower_that_stops_or_repeats_itself_while_it_catches_up_has_only_the_sync_limit() -> None:
    load = Load()
    assert load.run(1, 4) == ""
    assert "does not log" in load.run(0, 2 * load.leader.settings.sync_limit + 2, m.ACK(Zxid(1, 4)))


def test_a_follower_that_has_caught_up_gets_no_more_time() -> None:
    load = Load()
    assert load.run(LOAD + 1, MISSED) == ""
    assert "is not catching up" in load.run(1, 4 * load.leader.settings.sync_limit)


# -- many observers ----------------------------------------------------------------------------------------------------


class Master:
    """The leader, or a follower that has observers."""

    def __init__(self, address: str) -> None:
        peer = peers(settled())[address].clone()
        assert isinstance(peer, QuorumPeer)
        self.peer, self._leads = peer, address == "n3"

    def hear(self, sid: int, *words: Any) -> tuple[Effect, ...]:
        return tell(self.peer, f"n{sid}", *(words if self._leads else map(OfObserver, words)))

    def answer(self, sid: int, last: Zxid = UNTRUSTED, info: Any = m.OBSERVERINFO) -> type:
        """Let a learner join, and return how the answer to its last zxid begins."""
        self.hear(sid, m.Connect(100 + sid), info(m.ZERO, sid))
        self.effects = self.hear(sid, m.ACKEPOCH(last, 0))
        return type(sent_in(self.effects, f"n{sid}")[0])


@pytest.mark.parametrize("address", ["n3", "n2"])
def test_ten_observers_are_sent_the_tree_at_once_and_the_next_when_one_is_done_or_gone(address: str) -> None:
    master = Master(address)
    assert [master.answer(sid) for sid in range(10, 21)] == [m.SNAP] * 10 + [m.Closed]
    assert "leader.maxConcurrentSnapSyncs is 10" in notes(master.effects)
    assert master.answer(21, master.peer.history.last_processed) is m.DIFF, "it needs no tree"
    master.hear(10, m.ACK(ONE))
    master.hear(11, m.Closed())
    assert [master.answer(sid) for sid in (20, 22, 23)] == [m.SNAP, m.SNAP, m.Closed]


def test_a_follower_counts_but_never_waits_and_no_tree_is_copied_in_vain(monkeypatch: pytest.MonkeyPatch) -> None:
    master = Master("n3")
    master.peer.snapshot_limit.most = 1
    assert [master.answer(sid, info=m.FOLLOWERINFO) for sid in (1, 2)] == [m.SNAP, m.SNAP]
    monkeypatch.setattr(master.peer.history, "snapshot", pytest.fail)
    assert master.answer(11, Zxid(0, 5)) is m.Closed
    assert "n11 needs the whole tree, which is being sent to servers 1, 2" in notes(master.effects)
