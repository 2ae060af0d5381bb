"""Facts beside a server that only a few rounds need. A story asks for them by topic."""

from collections.abc import Iterator, Mapping
from itertools import islice

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip
from consensus_lab.protocols.election.teaching.standings import vote_tally
from consensus_lab.protocols.reading import running
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.application import Increment
from consensus_lab.protocols.zab.invariants import initial_peers
from consensus_lab.protocols.zab.messages import ZabState
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.reconfig import ReconfigPeer
from consensus_lab.protocols.zab.teaching.logs import last_received
from consensus_lab.protocols.zab.teaching.words.captions import RECENT


def remarks_on(view: View, me: Address, peer: Peer) -> Iterator[Chip]:
    """All that applies to a server, which may be down. A leader gets no remarks."""
    if peer.leads:
        return
    for topic, remark in REMARKS.items():
        text = remark(view, me, peer)
        if text and topic == "lacking":
            yield Chip(text, "red", "dashed", topic=topic)
        elif text:
            yield Chip(text, topic=topic)


def _lacking(view: View, me: Address, peer: Peer) -> str:
    """The newest write, if a server that does not serve clients lacks it."""
    if peer.zab_state is ZabState.BROADCAST:
        return ""
    decisions = islice(reversed(view.decisions), RECENT)
    writes = [txn.zxid for _, txn in decisions if isinstance(txn, m.Txn)]
    leader = running(view, Peer).get(str(peer.leader))
    if leader:
        writes += leader.outstanding
    newest = max(writes, default=m.ZERO)
    return tr("lacks {zxid}", zxid=str(newest)) if newest > last_received(peer) else ""


def _former_role(view: View, me: Address, peer: Peer) -> str:
    """Whether a server that has no role now was the leader of its current epoch."""
    if peer.zab_state is not ZabState.ELECTION:
        return ""
    recent_records = islice(reversed(view.journal(me)), RECENT)
    has_led = m.CurrentEpoch(peer.current_epoch, me) in recent_records
    return tr("was leader") if has_led else ""


def _unentered_epoch(view: View, me: Address, peer: Peer) -> str:
    is_entering = peer.zab_state is ZabState.SYNCHRONIZATION
    if is_entering or peer.accepted_epoch <= peer.current_epoch:
        return ""
    return tr("not yet in epoch {number}", number=peer.accepted_epoch)


def _old_vote(view: View, me: Address, peer: Peer) -> str:
    """Whether a newly elected server has counted a voter that now follows another."""
    servers = running(view, Peer)
    for name, rival in servers.items():
        if me in lost_voters(rival, servers):
            return tr("outdated vote: {node}", node=name)
    return ""


def lost_voters(winner: Peer, servers: Mapping[Address, Peer]) -> set[Address]:
    """The voters that a newly elected server has counted, but that follow another."""
    if not winner.leads or winner.epoch_chosen:
        return set()
    me = m.address_of(winner.sid)
    tally = vote_tally(me, winner)
    gone = {name for name, peer in servers.items() if peer.leader not in (None, me)}
    return gone.intersection(tally.counted) if tally else set()


def _old_promise(view: View, me: Address, peer: Peer) -> str:
    """Whether a server had promised an epoch before its last leader picked the same."""
    name = str(peer.current.candidate)
    leader = running(view, Peer).get(name)
    epoch = peer.accepted_epoch
    if (
        leader is None
        or leader.accepted_epoch != epoch
        or leader.current_epoch == epoch
    ):
        return ""
    at_first = initial_peers(view)
    if at_first[name].accepted_epoch < epoch == at_first[me].accepted_epoch:
        return tr("promised {epoch}, not to {node}", epoch=epoch, node=name)
    return ""


def _joining(view: View, me: Address, peer: Peer) -> str:
    if peer.zab_state in (ZabState.ELECTION, ZabState.BROADCAST):
        return ""
    if peer.leader not in view.processes:
        return tr("unaware {node} is down", node=peer.leader)
    return tr("still joining")


def _waiting_requests(view: View, me: Address, peer: Peer) -> str:
    is_stuck = peer.waiting and peer.zab_state is ZabState.ELECTION
    return tr("no leader yet") if is_stuck else ""


def _pending_write(view: View, me: Address, peer: Peer) -> str:
    """The write that holds up a read of the same client."""
    for requests in peer.unanswered.values():
        match requests:
            case [m.WriteRequest(operation=Increment(amount)), m.ReadRequest()]:
                return tr("pending: add {amount}", amount=amount)
    return ""


def _change_of_vote(view: View, me: Address, peer: Peer) -> str:
    """What a reconfiguration is about to do to a server, or has done."""
    if not isinstance(peer, ReconfigPeer):
        return ""
    leader = running(view, ReconfigPeer).get(str(peer.leader))
    if leader is None or leader.configuration is None:
        return ""
    was_voter = me in initial_peers(view)[me].quorum.members
    is_voter = me in leader.configuration.quorum.members
    if leader.proposed and is_voter != (me in leader.proposed.quorum.members):
        return tr("to lose its vote") if is_voter else tr("to become a voter")
    has_heard = is_voter == (me in peer.quorum.members)
    if is_voter and not was_voter:
        return tr("now a voter") if has_heard else tr("a voter, not told yet")
    if was_voter and not is_voter and not has_heard:
        return tr("has lost its vote")
    return ""


REMARKS = {
    "lacking": _lacking,
    "former-leader": _former_role,
    "unentered": _unentered_epoch,
    "old-votes": _old_vote,
    "old-promise": _old_promise,
    "joining": _joining,
    "waiting": _waiting_requests,
    "pending": _pending_write,
    "voters": _change_of_vote,
}
"""The function that words each topic's remark. It returns "" if that does not apply."""
