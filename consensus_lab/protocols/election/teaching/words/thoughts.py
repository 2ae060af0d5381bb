"""What a server concludes in an election: why it changes or keeps its vote, gives up,
or ignores a message. The boards of ZAB use some of these thoughts, too.
"""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from consensus_lab.kernel import Address, View
from consensus_lab.kernel.quorum import Hierarchical
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival
from consensus_lab.presentation.picture import Thought
from consensus_lab.protocols.election.elector import SHORTEST_TIMEOUT, Elector
from consensus_lab.protocols.election.messages import (
    NOBODY,
    Closed,
    Notification,
    State,
    Vote,
    Welcome,
)
from consensus_lab.protocols.election.peer import Peer
from consensus_lab.protocols.election.teaching.standings import supporters_of
from consensus_lab.protocols.reading import running

if TYPE_CHECKING:
    from consensus_lab.sim.network import Envelope

HEARSAY = "hearsay"
"""The topic of the thought that explains a vote for a server that is down."""


def in_flight(view: View, kind: type) -> Sequence[Envelope]:
    """The messages of this class that are under way, oldest first."""
    network = getattr(view, "network", None)  # only a simulated world has one
    envelopes = network.flight if network else ()
    return [sent for sent in envelopes if isinstance(sent.message, kind)]


# -- giving up -------------------------------------------------------------------------


def thought_of_giving_up(view: View) -> Thought | None:
    """What a server thinks that has just begun a new round, and has heard nothing."""
    votes = in_flight(view, Notification)
    if not votes:
        return None
    me = votes[-1].sender
    peer = running(view, Elector).get(me)
    if peer is None or peer.state is not State.LOOKING or peer.logical_clock < 2:
        return None
    has_heard = bool(peer.recvset.keys() - {me} or peer.out_of_election)
    if has_heard or peer.timeout > SHORTEST_TIMEOUT or peer.current == NOBODY:
        return None
    leader = peer.current.candidate
    if leader == me:
        return Thought(me, tr("I was elected, but I give up and start a new election."))
    if isinstance(peer, Peer):  # A server of ZAB has further reasons to leave.
        text = "I have no connection to {node}, so I look for a leader again."
        return Thought(me, tr(text, node=leader))
    return Thought(
        me, tr("I give up on {node}, and look for a leader again.", node=leader)
    )


# -- ignoring a message ----------------------------------------------------------------


def reaction(step: Arrival) -> str | None:
    """What a server thinks of an untimely message, or of losing its quorum."""
    heard, old, new = step.message, step.old, step.new
    if isinstance(heard, Closed) and isinstance(old, Peer):
        has_given_up = old.state is State.LEADING and new.state is State.LOOKING
        text = "{node} has left. Too few follow me now, so I give up as leader."
        return tr(text, node=step.sender) if has_given_up else None
    if isinstance(heard, Welcome) and isinstance(old, Peer):
        is_ignored = heard != Welcome(old.connection) and not new.established
        text = "I ignore a welcome that is meant for my old connection."
        return tr(text) if is_ignored else None
    if not isinstance(heard, Notification) or not isinstance(old, Elector):
        return None
    if heard.state is not State.LOOKING or step.sender not in old.quorum.members:
        return None
    if old.state is State.LEADING:
        return tr("I am already the leader, so this vote comes too late.")
    if old.state is not State.LOOKING:
        return tr("I already have a leader, so this vote comes too late.")
    number = new.logical_clock
    if old.logical_clock < number != heard.election_epoch:  # a learner's rule may do so
        return tr(
            "This vote is from round {number}, and I move from round {own} to {new}.",
            number=heard.election_epoch,
            own=old.logical_clock,
            new=number,
        )
    if number > old.logical_clock:
        return tr(
            "I was in round {own}, but this vote is from round {number}. I join it.",
            own=old.logical_clock,
            number=number,
        )
    if heard.election_epoch < number and new.recvset == old.recvset:
        return tr(
            "I am in round {number}, so I ignore this vote from round {earlier}.",
            earlier=heard.election_epoch,
            number=number,
        )
    return None


# -- voting ----------------------------------------------------------------------------


def unconfirmed_report(me: Address, peer: Elector) -> Notification | None:
    """A report of a leader that a looking server has only from other servers."""
    if peer.state is not State.LOOKING:
        return None
    reports = peer.out_of_election
    for sender, report in reports.items():
        # A report is outdated if its sender has sent something else in this round.
        is_outdated = sender in peer.recvset and peer.recvset[sender] != report
        leader = report.vote.candidate
        if not is_outdated and leader != me and leader not in reports:
            return report
    return None


def thought_of(
    peers: Mapping[Address, Elector], explains_result: bool = False
) -> Thought | None:
    """Why one of these running servers joins no leader, or changes or keeps its vote.

    Once a server has settled on a candidate, the reason to vote for that candidate is
    old news, unless the thought `explains_result` of the election.
    """
    for me, peer in peers.items():
        report = unconfirmed_report(me, peer)
        if report is not None:
            text = tr(
                "They say {leader} is the leader, but {leader} hasn't said so.",
                leader=report.vote.candidate,
            )
            return Thought(me, text)

    settled_on = {peer.leader for peer in peers.values()}
    converts = [
        me
        for me, peer in peers.items()
        if _has_adopted_a_vote(peer)
        and peer.candidate in peers
        and (explains_result or peer.candidate not in settled_on)
    ]
    if converts:
        # Of several with the best vote we take the last, as votes spread in order.
        me = max(reversed(converts), key=lambda convert: peers[convert].proposal)
        candidate = peers[peers[me].candidate]
        if candidate.finalizing and candidate.proposal == peers[me].proposal:
            text = tr(
                "Enough votes have reached me, but I wait a moment for late ones."
            )
            return Thought(candidate.candidate, text)
        return Thought(me, _why_adopted(peers[me].proposal, peers[me].initial_vote()))
    if all(peer.leader is None and peer.candidate == me for me, peer in peers.items()):
        return _thought_of_a_kept_vote(peers)
    return None


def thought_of_too_few_groups(peers: Mapping[Address, Elector]) -> Thought | None:
    """Why a candidate is not elected, although most servers have voted for it."""
    for me, peer in peers.items():
        quorum = peer.quorum
        is_candidate = peer.state is State.LOOKING and peer.candidate == me
        if not is_candidate or not isinstance(quorum, Hierarchical):
            continue
        voters = supporters_of(peer) & quorum.members
        if 2 * len(voters) > len(quorum.members) and not quorum.reached(voters):
            won = sum(group.reached(voters) for group in quorum.groups)
            text = "I have {count} votes, but a majority in only {won} of the groups."
            return Thought(me, tr(text, count=len(voters), won=won))
    return None


def thought_of_hearsay(peers: Mapping[Address, Elector]) -> Thought | None:
    """Why one of these running servers votes for a server that is down."""
    for me, peer in reversed(list(peers.items())):
        is_convert = peer.state is State.LOOKING and _has_adopted_a_vote(peer)
        if is_convert and peer.candidate not in peers:
            text = "I adopt the vote for {node}, without knowing whether {node} is up."
            return Thought(me, tr(text, node=peer.candidate), HEARSAY)
    return None


def _has_adopted_a_vote(peer: Elector) -> bool:
    """Whether a voter has given up its own vote for a better one, and stands by it."""
    own_vote = peer.initial_vote()
    if peer.leader not in (None, peer.candidate) or own_vote == NOBODY:
        return False
    return peer.proposal.sid != own_vote.sid and peer.proposal > own_vote


def _why_adopted(vote: Vote, own_vote: Vote) -> str:
    """Name the first field in which a vote beats a server's own."""
    node = vote.candidate
    if vote.peer_epoch != own_vote.peer_epoch:
        return tr(
            "{node} is in epoch {epoch} and I am only in {own}, so I vote for {node}.",
            node=node,
            epoch=vote.peer_epoch,
            own=own_vote.peer_epoch,
        )
    if vote.zxid == own_vote.zxid:
        return tr(
            "Our logs are equal, but {node} has a higher id. I vote for {node}.",
            node=node,
        )
    if vote.zxid.counter == 0 or own_vote.zxid.counter == 0:
        # Such a zxid is the start of an epoch, which no box of a log shows.
        text = "{node}'s zxid is {zxid} and mine only {own}, so I vote for {node}."
    else:
        text = "{node}'s log ends at {zxid} and mine at {own}, so I vote for {node}."
    return tr(text, node=node, zxid=str(vote.zxid), own=str(own_vote.zxid))


def _thought_of_a_kept_vote(peers: Mapping[Address, Elector]) -> Thought | None:
    """Why one of these servers, which all vote for themselves, keeps its vote."""
    for me, peer in peers.items():
        rivals = [
            heard.vote for heard in peer.recvset.values() if heard.vote.candidate != me
        ]
        if not rivals or me in peer.weightless:
            continue
        rival = max(rivals)
        if rival.candidate in peer.weightless:
            text = tr(
                "{node} has weight 0 and can't win, so I keep my vote.",
                node=rival.candidate,
            )
            return Thought(me, text)
        if rival < peer.proposal:
            return Thought(me, _why_kept(peer.proposal, rival))
    return None


def _why_kept(own_vote: Vote, rival: Vote) -> str:
    node = rival.candidate
    if own_vote.peer_epoch != rival.peer_epoch:
        return tr(
            "I am in epoch {own} and {node} is only in {epoch}, so I keep my vote.",
            node=node,
            epoch=rival.peer_epoch,
            own=own_vote.peer_epoch,
        )
    if own_vote.zxid != rival.zxid:
        text = "My zxid is {own} and {node}'s only {zxid}, so I keep my vote."
        return tr(text, node=node, zxid=str(rival.zxid), own=str(own_vote.zxid))
    return tr("{node} has an equal log and a lower id, so I keep my vote.", node=node)
