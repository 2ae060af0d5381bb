"""What stands beside a server during an election: its vote, and the votes that have
reached it. The boards of ZAB use these parts, too.
"""

from collections.abc import Collection

from consensus_lab.kernel import Address
from consensus_lab.kernel.quorum import Hierarchical, Majority, Quorum, Weighted
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, Rank, Tally
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.protocols.election.messages import NOBODY, Notification, State

MOST_TERMS = 3
"""A tally has room for a sum of this many weights, as in ``2+1+1``."""


def rank_of(me: Address, peer: Elector) -> Rank:
    """All servers begin with a vote for themselves, so that alone makes no contender.

    A server becomes one when the vote of another server for it has arrived.
    """
    if peer.state is State.LEADING:
        return "leader"
    is_candidate = peer.state is State.LOOKING and peer.candidate == me
    if is_candidate and supporters_of(peer) - {me}:
        return "contender"
    return "member"


def vote_facts(me: Address, peer: Elector) -> tuple[Chip, ...]:
    """For whom a looking server votes. Observers and settled servers do not."""
    is_voting = peer.state is State.LOOKING and me in peer.quorum.members
    if not is_voting or peer.proposal == NOBODY:
        return ()
    return (Chip(tr("votes for {node}", node=peer.candidate), "amber"),)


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
    supporters = (supporters_of(peer) & peer.quorum.members) - peer.weightless
    arrived = votes_arrived(peer.quorum, supporters)
    if vote.candidate != me and isinstance(peer.quorum, Majority):
        arrived = tr("{count} for {node}", count=len(supporters), node=vote.candidate)
    elif vote.candidate != me:
        arrived = tr("{arrived} for {node}", arrived=arrived, node=vote.candidate)
    tally = tally_of(peer.quorum, supporters, arrived, about=[Notification])
    # A server of weight 0 gets no dot, because its vote changes nothing.
    members = tuple(voter for voter in tally.members if voter not in peer.weightless)
    return tally._replace(members=members)


def supporters_of(peer: Elector) -> set[Address]:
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


def votes_arrived(quorum: Quorum, voters: set[Address]) -> str:
    """A count in the unit that decides: groups, weight or votes."""
    if isinstance(quorum, Hierarchical):
        won = sum(group.reached(voters) for group in quorum.groups)
        return tr("{count} of {all} groups", count=won, all=len(quorum.groups))
    if isinstance(quorum, Weighted):
        weights = dict(quorum.weights)
        terms = [weights[voter] for voter in sorted(voters)]
        if not 0 < len(terms) <= MOST_TERMS:
            terms = [sum(terms)]
        return tr("weight {sum}", sum="+".join(map(str, terms)))
    if len(voters) == 1:
        return tr("1 vote")
    return tr("{count} votes", count=len(voters))
