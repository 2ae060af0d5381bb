"""What stands beside a server during an election: its vote, the votes that have reached
it, and what it concludes from them. The boards of ZAB use these parts, too.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from consensus_lab.kernel import Address
from consensus_lab.kernel.quorum import Hierarchical, Majority, Quorum, Weighted
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, Rank, Tally, Thought
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.protocols.election.messages import NOBODY, Notification, State, Vote


def rank_of(me: Address, peer: Elector) -> Rank:
    """All servers begin with a vote for themselves, so that alone makes no contender.

    A server becomes one when the vote of another server for it has arrived.
    """
    if peer.state is State.LEADING:
        return "leader"
    is_candidate = peer.state is State.LOOKING and peer.candidate == me
    if is_candidate and _supporters(peer) - {me}:
        return "contender"
    return "member"


def vote_facts(me: Address, peer: Elector) -> tuple[Chip, ...]:
    """For whom a looking server votes. Observers and settled servers do not."""
    is_voting = peer.state is State.LOOKING and me in peer.quorum.members
    if not is_voting or peer.proposal == NOBODY:
        return ()
    return (Chip(tr("votes for {node}", node=peer.candidate)),)


# -- tallies ---------------------------------------------------------------------------


def tally_of(
    quorum: Quorum,
    voters: Collection[Address],
    arrived: str,
    about: Collection[type] = (),
) -> Tally:
    """A tally of these voters. `arrived` says what is counted, as in "2 votes".

    `about` has the classes of the question and of its answers.
    """
    is_reached = quorum.reached(voters)
    needed = quorum.needed if isinstance(quorum, Majority) else 0
    if is_reached:
        text = tr("{arrived}: enough", arrived=arrived)
    elif needed:
        text = tr("{arrived}, needs {needed}", arrived=arrived, needed=needed)
    else:
        text = tr("{arrived}: too few", arrived=arrived)
    members = tuple(sorted(quorum.members))
    counted = tuple(member for member in members if member in voters)
    # A frame around only some of the counted servers would seem to exclude the others.
    framed = needed if len(counted) <= needed else 0
    names = frozenset(kind.__name__ for kind in about)
    return Tally(text, members, counted, framed, is_reached, about=names)


def vote_tally(me: Address, peer: Elector) -> Tally | None:
    """The votes for a server's candidate that have reached this server.

    It stops counting at a quorum, so more servers may have that vote than it knows.
    """
    vote = peer.proposal if peer.state is State.LOOKING else peer.current
    if vote == NOBODY:
        return None
    supporters = _supporters(peer) & peer.quorum.members
    arrived = _votes_arrived(peer.quorum, supporters)
    if vote.candidate != me and isinstance(peer.quorum, Majority):
        arrived = tr("{count} for {node}", count=len(supporters), node=vote.candidate)
    elif vote.candidate != me:
        arrived = tr("{arrived} for {node}", arrived=arrived, node=vote.candidate)
    return tally_of(peer.quorum, supporters, arrived, about=[Notification])


def _supporters(peer: Elector) -> set[Address]:
    """The servers whose support for this server's candidate has arrived."""
    # `recvset` has the notifications of this round, and `out_of_election` those of
    # servers that have a leader.
    if peer.state is State.LOOKING:
        return peer.supporters(peer.my_notification(), peer.recvset)
    # Either may hold a voter's older notification, so we read both.
    notifications = [*peer.recvset.items(), *peer.out_of_election.items()]
    return {
        voter
        for voter, notification in notifications
        if notification.vote.sid == peer.current.sid
    }


def _votes_arrived(quorum: Quorum, voters: set[Address]) -> str:
    """A count in the unit that decides: groups, weight or votes."""
    if isinstance(quorum, Hierarchical):
        won = sum(group.reached(voters) for group in quorum.groups)
        return tr("{some}/{total} groups", some=won, total=len(quorum.groups))
    if isinstance(quorum, Weighted):
        weights = dict(quorum.weights)
        weight = sum(weights[voter] for voter in voters)
        total = sum(weights.values())
        return tr("weight {some}/{total}", some=weight, total=total)
    if len(voters) == 1:
        return tr("1 vote")
    return tr("{count} votes", count=len(voters))


# -- what a looking server concludes ---------------------------------------------------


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
        and (explains_result or peer.candidate not in settled_on)
    ]
    if converts:
        # Of several with the best vote we take the last, as votes spread in order.
        me = max(reversed(converts), key=lambda convert: peers[convert].proposal)
        return Thought(me, _why_adopted(peers[me].proposal, peers[me].initial_vote()))
    if all(peer.leader is None and peer.candidate == me for me, peer in peers.items()):
        return _thought_of_a_kept_vote(peers)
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
        return tr("{node}'s epoch is later than mine, so I vote for {node}.", node=node)
    if vote.zxid == own_vote.zxid:
        return tr(
            "Our logs are equal, but {node} has a higher id. I vote for {node}.",
            node=node,
        )
    if vote.zxid.counter == 0:
        # Such a zxid is the start of an epoch, which no box of a log shows.
        return tr("{node}'s history is newer than mine. I vote for {node}.", node=node)
    return tr("{node}'s log is newer than mine, so I vote for {node}.", node=node)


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
            text = tr("{node} has weight 0, so I keep my vote.", node=rival.candidate)
            return Thought(me, text)
        if rival < peer.proposal:
            return Thought(me, _why_kept(peer.proposal, rival))
    return None


def _why_kept(own_vote: Vote, rival: Vote) -> str:
    node = rival.candidate
    if own_vote.peer_epoch != rival.peer_epoch:
        return tr("My epoch is later than {node}'s, so I keep my vote.", node=node)
    if own_vote.zxid != rival.zxid:
        return tr("My history is newer than {node}'s, so I keep my vote.", node=node)
    return tr("{node} has an equal log and a lower id, so I keep my vote.", node=node)
