"""What a real server adds to a rule of the election or of ZAB still happens when a learner's rule replaces that one."""

from typing import Any

import pytest

from consensus_lab.kernel import Start
from consensus_lab.protocols.election.messages import UNTRUSTED
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.invariants import peers
from consensus_lab.protocols.zab.messages import Notification, State, Vote, Zxid
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.reconfig import ChangingPeer, CounterAndMembers
from consensus_lab.sim import World
from consensus_lab.zookeeper.own_parts import OwnParts
from consensus_lab.zookeeper.quorum.batches import Prepared
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.quorum.observer_master import OfObserver
from consensus_lab.zookeeper.quorum.packets import encode_packet
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.serve.ensemble.user_rules import server_of, with_rules
from consensus_lab.zookeeper.teaching.own_server.parts import RULES
from consensus_lab.zookeeper.teaching.simulation.whole_servers import whole_ensemble
from tests.protocols.zab.running import forced, sent_in, settle
from tests.zookeeper import literal_answers as literal
from tests.zookeeper.literal_answers import solution
from tests.zookeeper.quorum.test_catching_up import Master
from tests.zookeeper.quorum.test_handshake import ONE, WRITE, leader, learner, news_of, settled, tell, txn
from tests.zookeeper.quorum.test_lost_data import server


def running(answer: type, peer: Any) -> Any:
    """Give this server the answer's rule, as `--peer` does."""
    peer.__class__ = server_of([answer])
    return peer


@pytest.mark.parametrize("rule", [rule.name for rule in RULES if rule.lesson in ("05_election", "06_zab")])
def test_a_real_server_does_not_extend_a_rule_because_a_learners_version_would_replace_that(rule: str) -> None:
    assert getattr(QuorumPeer, rule) is getattr(Peer, rule)


# -- the election ------------------------------------------------------------------------------------------------------


def test_a_server_without_its_data_supports_nobody() -> None:
    peer = running(solution("compare"), server(1, emptied=True))
    tell(peer, "n1", Start())
    assert sent_in(tell(peer, "n2", Notification(State.LOOKING, Vote(0, m.ZERO, 2), 1))) == []


def test_the_vote_of_a_server_without_its_data_is_ignored() -> None:
    peer = running(solution("compare"), server(1))
    tell(peer, "n1", Start())
    tell(peer, "n2", Notification(State.LOOKING, Vote(5, UNTRUSTED, 2), 1))
    assert peer.candidate == "n1"


def test_a_server_without_its_data_does_not_lead_those_who_still_follow_it() -> None:
    peer = running(solution("check_leader"), server(3, emptied=True))
    tell(peer, "n3", Start())
    for follower in "n1", "n2":
        tell(peer, follower, Notification(State.FOLLOWING, Vote(1, m.ZERO, 3), peer.logical_clock))
    assert peer.state is State.LOOKING


def test_a_server_that_does_not_know_yet_that_it_votes_goes_back_to_a_candidates_round() -> None:
    peer = running(solution("compare"), whole_ensemble(changing=True, observers=("n2", "n3")).fresh("n3"))
    tell(peer, "n3", Start())
    peer.logical_clock = 5
    candidate = Notification(State.LOOKING, Vote(3, Zxid(3, 21), 1), 4)
    assert candidate in sent_in(tell(peer, "n1", candidate), "n1")


@pytest.mark.parametrize(("address", "answers"), [("n2", [m.Activated, Notification]), ("n4", [m.Activated])])
def test_a_looking_server_learns_the_members_and_gets_no_vote_from_an_observer(address: str, answers: list) -> None:
    world = settle(World.of(whole_ensemble(4, changing=True, observers=("n4",))))
    peer = running(solution("answer"), peers(world)[address].clone())
    sent = sent_in(tell(peer, "n1", Notification(State.LOOKING, Vote(0, m.ZERO, 1), 1)))
    assert list(map(type, sent)) == answers


# -- ZAB ---------------------------------------------------------------------------------------------------------------


def test_a_leader_that_has_named_its_successor_commits_nothing_more() -> None:
    peer = running(solution("may_commit"), leader())
    vars(peer.client_service)["committed"] = lambda txns: None  # No client waits for this write.
    tell(peer, "n3", Prepared((txn(1, 1),)))
    peer.successor = 2
    for voter in "n2", "n3":
        tell(peer, voter, m.ACK(Zxid(1, 1)))
    assert peer.last_committed == ONE


def test_an_observer_waits_while_too_many_others_are_sent_the_tree() -> None:
    master = Master("n3")
    running(solution("synchronise"), master.peer).snapshot_limit.most = 1
    assert [master.answer(sid) for sid in (10, 11)] == [m.SNAP, m.Closed]


def test_a_real_history_also_refuses_to_truncate_its_snapshot() -> None:
    peer = running(literal.TriesToTruncate, learner())
    peer.history.base = m.Snapshot(Zxid(0, 5), peer.history.base.state)
    effects = tell(peer, "n3", m.LEADERINFO(ONE), m.TRUNC(Zxid(0, 3)))
    assert peer.needs_snapshot
    assert forced(effects) == [m.AcceptedEpoch(1)]


def changing_server(sid: int, kind: type[ChangingPeer]) -> ChangingPeer:
    members = m.Members(("n1", "n2", "n3"), ()).as_of(ONE)
    peer = kind(sid, members.quorum, frozenset(), settings=leader().settings, configuration=members)
    peer.history.application = CounterAndMembers()
    tell(peer, f"n{sid}", Start())
    return peer


def test_a_configuration_that_is_proposed_after_newleader_waits_for_its_commit() -> None:
    primary: Any = changing_server(3, with_rules(ChangingPeer, [literal.SendsNewleaderFirst]))
    tell(primary, "n2", primary.my_notification())
    tell(primary, "n3", m.FinalizeWait())
    tell(primary, "n2", m.Connect(1), m.FOLLOWERINFO(m.ZERO, 2), m.ACKEPOCH(m.ZERO, 0), m.ACK(ONE))
    tell(primary, "n3", m.ACK(ONE), m.WriteRequest(1, 1, m.Reconfig(("n1", "n2", "n3", "n4"), ())))
    greeting = (m.Connect(1), m.FOLLOWERINFO(m.ZERO, 1), m.ACKEPOCH(m.ZERO, 0), m.ACK(ONE))
    packets = sent_in(tell(primary, "n1", *greeting), "n1")

    follower: Any = changing_server(1, ChangingPeer)
    news_of(follower, 1)
    tell(follower, "n3", *packets)
    assert follower.zab_state is m.ZabState.BROADCAST
    assert (follower.configuration, follower.proposed) == (primary.configuration, primary.proposed)
    tell(follower, "n3", m.COMMITANDACTIVATE(Zxid(1, 1), 3))
    assert follower.configuration == primary.proposed


# -- clients -----------------------------------------------------------------------------------------------------------

SYNC = m.REQUEST(7, 2, m.SYNC_TYPE, b"")


def test_a_session_check_among_the_writes_reaches_the_leader() -> None:
    peer = running(literal.ForwardsTheWholeBatch, peers(settled())["n1"].clone())
    check = m.REVALIDATE(7, 4000)
    batch: Any = (check, WRITE)
    sent = sent_in(tell(peer, "n1", Requests(batch)), "n3")
    assert b"".join(map(encode_packet, sent)) == encode_packet(check) + encode_packet(WRITE)


@pytest.mark.parametrize("answer", [solution("forward"), literal.ForwardsTheWholeBatch])
def test_a_follower_and_its_observer_each_get_the_answer_to_their_own_sync(answer: type) -> None:
    master = Master("n2")
    peer = running(answer, master.peer)
    peer.takes_observers = True
    master.answer(10)
    effects = tell(peer, "n2", Requests((SYNC,))) + tell(peer, "n10", OfObserver(SYNC))
    assert len({send.eager for send in effects}) == 1, "neither may overtake the other"
    assert [sent_in(tell(peer, "n3", m.SYNC()), "n10") for _ in range(2)] == [[], [m.SYNC()]]


def test_the_leader_confirms_a_session_with_a_plain_true() -> None:
    """The task of `touch` accepts any true value, but this one is sent to another server."""
    peer = leader()
    tracker = peer.client_service.server.sessions
    OwnParts([literal.TracksInItsOwnWay]).put_into([tracker])
    tracker.track(7, 4000, now=0)
    assert sent_in(tell(peer, "n1", m.REVALIDATE(7, 4000))) == [m.REVALIDATE(7, 4000, True)]
