"""What a server of ZAB concludes, if no message says why it acts or waits."""

from collections.abc import Mapping

from consensus_lab.kernel import Address, Disconnected, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival
from consensus_lab.presentation.picture import Thought, remembered
from consensus_lab.protocols.election.messages import FinalizeWait
from consensus_lab.protocols.election.teaching.standings import vote_tally
from consensus_lab.protocols.election.teaching.words.thoughts import (
    thought_of,
    thought_of_giving_up,
    unconfirmed_report,
)
from consensus_lab.protocols.reading import initial_processes, records, running
from consensus_lab.protocols.zab.messages import (
    ACK,
    ACKEPOCH,
    COMMIT,
    FOLLOWERINFO,
    TRUNC,
    AcceptedEpoch,
    Closed,
    InitLimit,
    ReadRequest,
    SyncRequest,
    Tick,
    ZabState,
    Zxid,
)
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.teaching.logs import lacking_writes
from consensus_lab.protocols.zab.teaching.standings import (
    has_only_elected,
    is_overtaken,
)

Peers = Mapping[Address, Peer]


def reaction(step: Arrival) -> str | None:
    """What a server thinks of its election, or of a step in its role."""
    peer = step.new
    if not isinstance(peer, Peer):
        return None
    match step.message:
        case FinalizeWait() if peer.leads and step.after.processes.get(step.to) == peer:
            tally = vote_tally(step.to, peer)
            if tally and tally.reached and not step.old.leads:
                return tr("I have enough votes, so I am elected.")
        case ACK(zxid) if step.sender == step.to and zxid in step.old.outstanding:
            return tr(
                "Write {zxid} is on my own disk, so I count myself.", zxid=str(zxid)
            )
        case FOLLOWERINFO(zxid) if not step.old.epoch_chosen:
            if peer.epoch_chosen and peer.epoch == zxid.epoch:
                return tr(
                    "{node} has already promised epoch {epoch}, but I pick it anyway.",
                    node=step.sender,
                    epoch=peer.epoch,
                )
        case ACKEPOCH() if _rejects_newer_log(step):
            return _why_it_rejects(step)
        case _ if step.old.leads and not peer.leads and _lacks_followers(step):
            return tr("Too few servers follow me, so I give up as leader.")
    return _objection_of_follower(step, peer)


def _objection_of_follower(step: Arrival, peer: Peer) -> str | None:
    match step.message:
        case COMMIT(zxid) if peer.alarm and _lacks(step.old, zxid):
            return tr(
                "I can't commit {zxid}, which I never got. I disconnect.",
                zxid=str(zxid),
            )
        case TRUNC(zxid) if peer.needs_snapshot and not step.old.needs_snapshot:
            return tr(
                "I can't delete the writes after {zxid}: they are in my snapshot.",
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


def _lacks_followers(step: Arrival) -> bool:
    """Whether this step shows a leader that no quorum has joined it, or is left."""
    leader = step.old
    match step.message:
        case InitLimit():  # If it lacks only promises, the board says that instead.
            return bool(leader.accepted_epoch <= leader.current_epoch)
        case Closed() | Disconnected():
            followers = leader.handlers.keys() - {step.sender}
        case Tick():
            handlers = leader.handlers.items()
            followers = {node for node, each in handlers if each.deadline > leader.tick}
        case _:
            return False
    return not leader.quorum.reached({step.to, *followers})


def _rejects_newer_log(step: Arrival) -> bool:
    leader, ack = step.old, step.message
    is_dropped = step.sender in leader.handlers and step.sender not in step.new.handlers
    own_history = (leader.current_epoch, leader.history.last_processed)
    return is_dropped and (ack.current_epoch, ack.zxid) > own_history


def _why_it_rejects(step: Arrival) -> str:
    """Name the first of the two numbers in which a follower is ahead of its leader."""
    leader, ack = step.old, step.message
    if ack.current_epoch != leader.current_epoch:
        text = "{node} is in epoch {epoch} and I am only in {own}, so I reject {node}."
        return tr(
            text, node=step.sender, epoch=ack.current_epoch, own=leader.current_epoch
        )
    text = "{node}'s zxid is {zxid} and mine only {own}, so I reject {node}."
    return tr(
        text,
        node=step.sender,
        zxid=str(ack.zxid),
        own=str(leader.history.last_processed),
    )


def _lacks(peer: Peer, zxid: Zxid) -> bool:
    is_queued = any(txn.zxid == zxid for txn in peer.not_logged)
    return peer.history.last_logged < zxid and not is_queued


def thought_in(view: View) -> Thought | None:
    """The one thought of a board."""
    peers = running(view, Peer)
    return (
        _why_it_gives_up(view, peers)
        or _why_it_joins_late(view, peers)
        or _why_it_picks_its_epoch(view, peers)
        or _thought_of_a_winner(peers)
        or _thought_of_a_voter(peers)
        or _why_it_waits(peers)
    )


def _why_it_picks_its_epoch(view: View, peers: Peers) -> Thought | None:
    """How a leader has found the epoch that it has yet to propose to anyone."""
    for me, leader in peers.items():
        is_counting = leader.epoch_chosen and leader.zab_state is ZabState.DISCOVERY
        if not is_counting or leader.epoch != _highest_reported(view, me, leader) + 1:
            continue
        if sum(peer.accepted_epoch >= leader.epoch for peer in peers.values()) == 1:
            text = tr(
                "The highest epoch that I heard of is {highest}, so I pick {epoch}.",
                highest=leader.epoch - 1,
                epoch=leader.epoch,
            )
            return Thought(me, text)
    return None


def _highest_reported(view: View, me: Address, leader: Peer) -> int:
    """The highest epoch that a leader's quorum had accepted before it chose its own."""
    own_records = [record.epoch for record in records(view, me, AcceptedEpoch)]
    epochs = [epoch for epoch in own_records if epoch != leader.epoch]
    epochs.append(initial_processes(view, Peer)[me].accepted_epoch)
    for node, peer in remembered(view).items():
        if node != me and node in leader.connecting and isinstance(peer, Peer):
            epochs.append(peer.accepted_epoch)
    return int(max(epochs))


def _why_it_joins_late(view: View, peers: Peers) -> Thought | None:
    """Why a server follows a leader that lacks one of its committed writes."""
    for me, peer in peers.items():
        leader = peers.get(str(peer.leader))
        if not leader or leader.epoch_chosen or peer.leader not in peer.out_of_election:
            continue
        if peer.history.last_logged in lacking_writes(view, leader):
            text = tr(
                "I hear that {node} is elected, so I follow it.", node=peer.leader
            )
            return Thought(me, text)
    return None


def _why_it_gives_up(view: View, peers: Peers) -> Thought | None:
    thought = thought_of_giving_up(view)
    if thought is None:
        return None
    peer = peers[thought.node]
    if peer.alarm or peer.needs_snapshot:  # The message that has caused it says more.
        return None
    # If its leader has stepped down as well, that is the greater news.
    return _why_it_steps_down(str(peer.current.candidate), peers) or thought


def _why_it_steps_down(me: Address, peers: Peers) -> Thought | None:
    """The reason of a former leader that has heard no vote since it gave up."""
    peer = peers.get(me)
    if peer is None or peer.leader is not None or peer.current.candidate != me:
        return None
    if peer.alarm or peer.recvset.keys() - {me} or peer.out_of_election:
        return None
    last = peer.history.last_logged
    is_used_up = (
        last.epoch == peer.current_epoch
        and last.counter + 1 >= peer.settings.counter_limit
    )
    if is_used_up:
        return Thought(
            me, tr("My epoch has no write numbers left. I give up as leader.")
        )
    if peer.accepted_epoch > peer.current_epoch:
        return Thought(me, tr("I did not get enough promises. I give up as leader."))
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
    if is_overtaken(voter, peers):
        return None
    snapshot = voter.history.base.zxid
    if snapshot.epoch > voter.current_epoch and snapshot > voter.proposal.zxid:
        text = tr(
            "I got a snapshot but never finished joining, so I vote for {node}.",
            node=voter.candidate,
        )
        return Thought(thought.node, text)
    return thought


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
                text = tr("This read must wait for its client's pending write.")
                if isinstance(requests[0], SyncRequest):
                    text = tr("This read must wait: its client asked me to sync first.")
                return Thought(me, text)
    return None
