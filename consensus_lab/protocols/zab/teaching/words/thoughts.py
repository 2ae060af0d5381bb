"""What a server of ZAB concludes, if no message says why it acts or waits."""

from __future__ import annotations

from collections.abc import Mapping

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival
from consensus_lab.presentation.picture import Thought
from consensus_lab.protocols.election.teaching.standings import vote_tally
from consensus_lab.protocols.election.teaching.words.thoughts import (
    thought_of,
    thought_of_giving_up,
    unconfirmed_report,
)
from consensus_lab.protocols.reading import running
from consensus_lab.protocols.zab.messages import (
    ACK,
    COMMIT,
    TRUNC,
    ReadRequest,
    ZabState,
    Zxid,
)
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.teaching.logs import lacking_writes
from consensus_lab.protocols.zab.teaching.standings import has_only_elected

Peers = Mapping[Address, Peer]


def reaction(step: Arrival) -> str | None:
    """What a server thinks of its own ACK, or of an order that it does not obey."""
    peer = step.new
    if not isinstance(peer, Peer):
        return None
    match step.message:
        case ACK(zxid) if step.sender == step.to and zxid in step.old.outstanding:
            return tr(
                "Write {zxid} is on my own disk, so I count myself.", zxid=str(zxid)
            )
        case COMMIT(zxid) if peer.alarm and _lacks(step.old, zxid):
            return tr(
                "I can't commit {zxid}, which I never got. I disconnect.",
                zxid=str(zxid),
            )
        case TRUNC(zxid) if (
            peer.leader == step.sender and zxid < peer.history.last_logged
        ):
            return tr(
                "I am told to delete the writes after {zxid}, but I keep them.",
                zxid=str(zxid),
            )
    return None


def _lacks(peer: Peer, zxid: Zxid) -> bool:
    is_queued = any(txn.zxid == zxid for txn in peer.not_logged)
    return peer.history.last_logged < zxid and not is_queued


def thought_in(view: View) -> Thought | None:
    """The one thought of a board."""
    peers = running(view, Peer)
    return (
        _why_it_rejects(view, peers)
        or _why_it_gives_up(view, peers)
        or _why_it_joins_a_rival(peers)
        or _thought_of_a_winner(peers)
        or _thought_of_a_voter(peers)
        or _why_it_waits(peers)
    )


def _why_it_rejects(view: View, peers: Peers) -> Thought | None:
    """Why a new leader has lost a server that had accepted its epoch."""
    for me, leader in peers.items():
        is_counting = leader.epoch_chosen and leader.zab_state is ZabState.DISCOVERY
        if not is_counting or type(leader) is not Peer:  # A subclass may reject nobody.
            continue
        lacking = lacking_writes(view, leader)
        for peer in peers.values():
            has_left = peer.accepted_epoch == leader.epoch and peer.leader is None
            if has_left and peer.history.last_logged in lacking:
                return Thought(
                    me, tr("I reject any server whose log is ahead of mine.")
                )
    return None


def _why_it_gives_up(view: View, peers: Peers) -> Thought | None:
    thought = thought_of_giving_up(view)
    if thought is None:
        return None
    me = thought.node
    peer = peers[me]
    if peer.alarm:  # The message that has caused it says more.
        return None
    if peer.needs_snapshot:
        return Thought(
            me, tr("I can't delete writes from a snapshot, so I disconnect.")
        )
    last = peer.history.last_logged
    is_used_up = (
        last.epoch == peer.current_epoch
        and last.counter + 1 >= peer.settings.counter_limit
    )
    if is_used_up and peer.current.candidate == me:
        return Thought(
            me, tr("My epoch has no write numbers left. I give up as leader.")
        )
    # A subclass may have further reasons to step down.
    if type(peer) is Peer and peer.current.candidate == me:
        return Thought(me, tr("Too few servers follow me, so I give up as leader."))
    return thought


def _why_it_joins_a_rival(peers: Peers) -> Thought | None:
    """Why a server picks one of two leaders, which was elected without its vote."""
    leaders = {name: peer for name, peer in peers.items() if peer.leads}
    if len(leaders) < 2:
        return None
    for name, leader in leaders.items():
        for me, peer in peers.items():
            is_latecomer = me not in leaders and me not in leader.recvset
            if is_latecomer and peer.leader == name and not leader.epoch_chosen:
                text = tr(
                    "The votes that reached me elect {node}, so I follow it.", node=name
                )
                return Thought(me, text)
    return None


def _thought_of_a_winner(peers: Peers) -> Thought | None:
    """What a server concludes when it is elected, unless the logs have more to tell."""
    histories = {
        (peer.current_epoch, peer.history.last_logged) for peer in peers.values()
    }
    if len(histories) > 1:
        return None
    for me, peer in peers.items():
        if peer.leads and not peer.epoch_chosen and not peer.connecting - {me}:
            tally = vote_tally(me, peer)
            if tally and tally.reached:
                return Thought(me, tr("I have enough votes, so I am elected."))
    return None


def _thought_of_a_voter(peers: Peers) -> Thought | None:
    """What a voter concludes, unless its election has been overtaken."""
    thought = thought_of(peers, explains_result=has_only_elected(peers))
    if thought is None:
        return None
    voter = peers[thought.node]
    if unconfirmed_report(thought.node, voter) is not None:
        return thought
    # The reason for this vote would take the bubble from the leader of a later epoch.
    leaders = [peer for peer in peers.values() if peer.leads and peer.epoch_chosen]
    is_overtaken = any(leader.epoch > voter.accepted_epoch for leader in leaders)
    return None if is_overtaken else thought


def _why_it_waits(peers: Peers) -> Thought | None:
    """Why a commit or a read that has arrived has no effect yet."""
    for me, peer in peers.items():
        if peer.to_commit and peer.current_epoch == peer.accepted_epoch:
            text = tr(
                "I am still catching up, so I will apply {zxid} later.",
                zxid=str(peer.to_commit[-1]),
            )
            return Thought(me, text)
        for requests in peer.unanswered.values():
            if len(requests) > 1 and isinstance(requests[-1], ReadRequest):
                return Thought(
                    me, tr("This read must wait for its client's earlier request.")
                )
    return None
