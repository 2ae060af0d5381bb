"""The invariants of an election, and what an election cannot guarantee.

A server that stops looking has heard a quorum that supports its leader, and the
leader's log is as good as those of the quorum. It is possible that two servers believe
that they lead, because a voter may change its vote after it was counted. But no two
leaders find enough followers. This is why ZAB asks a quorum again before the leader
proposes anything.
"""

from consensus_lab.kernel import Address, View, invariant, summary
from consensus_lab.protocols.election.elector import SETTLED
from consensus_lab.protocols.election.messages import NOBODY, State, Vote, address_of
from consensus_lab.protocols.election.peer import Peer
from consensus_lab.protocols.reading import (
    addresses,
    defined_in,
    each_running,
    field_of,
    initial_processes,
    running,
)


@invariant(
    "QUORUM",
    "a server that has a leader has seen a quorum of voters support it",
    failure="No quorum",
)
@each_running(Peer)
def settled_by_quorum(view: View, address: Address, peer: Peer) -> str | None:
    """Count the stored notifications that support the leader of a server.

    `recvset` has the votes of the server's own round. `out_of_election` has those of
    servers that already had a leader. A quorum may come from either table, but not from
    a mixture of both.
    """
    if peer.state not in SETTLED:
        return None  # It is still looking for a leader.
    votes = 0
    for notifications in (peer.recvset, peer.out_of_election):
        supporters = {
            voter
            for voter, notification in notifications.items()
            if notification.vote.sid == peer.current.sid
            and notification.vote.peer_epoch == peer.current.peer_epoch
        }
        if peer.quorum.reached(supporters):
            return None
        votes = max(votes, len(supporters & peer.quorum.members))
    voters = len(peer.quorum.members)
    return (
        f"{address} accepts {peer.leader} as leader with only {votes} of {voters} votes"
    )


@invariant(
    "HIGHEST",
    "a leader's log is at least as good as the logs of a quorum",
    failure="Wrong winner",
)
@each_running(Peer)
def leader_knows_enough(view: View, address: Address, peer: Peer) -> str | None:
    """Compare the epochs, zxids and ids on the disks, whatever votes were sent.

    The servers that are no better than the leader, including itself, must be a quorum.
    """
    if peer.state is not State.LEADING:
        return None
    # The vote that each server would cast for itself, with the epoch and the zxid on
    # its disk. An election changes neither, so the initial processes have them.
    votes = {
        server: worth_of(other)
        for server, other in initial_processes(view, Peer).items()
    }
    leader_vote = votes[address]
    no_better = [server for server, vote in votes.items() if vote <= leader_vote]
    if peer.quorum.reached(no_better):
        return None

    better_voters = [
        server
        for server, vote in votes.items()
        if server in peer.quorum.members and vote > leader_vote
    ]
    better = better_voters[0]
    better_vote = votes[better]
    # Name the first part in which the two votes differ: epoch, zxid or id.
    if leader_vote.peer_epoch != better_vote.peer_epoch:
        mine = f"epoch {leader_vote.peer_epoch}"
        best = f"epoch {better_vote.peer_epoch}"
    elif leader_vote.zxid != better_vote.zxid:
        mine = f"zxid {leader_vote.zxid}"
        best = f"zxid {better_vote.zxid}"
    else:
        return (
            f"{address} leads, but {better} has an equally recent log and a higher id"
        )
    return f"{address} leads with {mine}, but {better} has {best}"


@invariant(
    "LEADING",
    "a server joins an existing leader only after that leader has confirmed its role",
    failure="Unconfirmed leader",
)
@each_running(Peer)
def leader_spoke(view: View, address: Address, peer: Peer) -> str | None:
    """Look for a LEADING notification from the leader that a server has joined.

    The server needs none if it has itself counted a quorum of votes for that leader in
    its own round, which `recvset` holds.
    """
    if peer.state not in SETTLED or peer.leader == address:
        return None
    voters_in_own_round = [
        voter
        for voter, notification in peer.recvset.items()
        if notification.vote == peer.current
        and notification.election_epoch == peer.logical_clock
    ]
    if peer.quorum.reached(voters_in_own_round):
        return None
    for notifications in (peer.recvset, peer.out_of_election):
        from_leader = notifications.get(peer.leader or "")
        if from_leader is not None and from_leader.state is State.LEADING:
            return None
    return (
        f"{address} joined {peer.leader} without receiving its confirmation "
        "that it is the leader"
    )


@invariant(
    "ONE", "no two leaders each have a quorum of followers", failure="Two leaders"
)
def one_leader(view: View) -> str | None:
    """Two servers may believe that they lead, but only one may have a quorum of
    followers.
    """
    with_quorum = []
    for leader in leaders(view):
        followers = [
            server
            for server in view.cast.addresses
            if leader_of(view, server) == leader
        ]
        # The rule for quorums never changes, so we read it from the initial process.
        if initial_processes(view, Peer)[leader].quorum.reached(followers):
            with_quorum.append(leader)
    if len(with_quorum) < 2:
        return None
    first, second = with_quorum[:2]
    return f"{first} and {second} are both leaders, and both have a quorum"


@invariant(
    "OBSERVERS",
    "an observer neither leads nor follows, and gets no votes",
    failure="Observer counted",
)
@each_running(Peer)
def observers_do_not_count(view: View, address: Address, peer: Peer) -> str | None:
    voters = peer.quorum.members
    if address not in voters and peer.state in (State.FOLLOWING, State.LEADING):
        return f"{address} is an observer, but is {peer.state.value}"
    if peer.proposal != NOBODY and address_of(peer.proposal.sid) not in voters:
        return f"{address} votes for {address_of(peer.proposal.sid)}, an observer"
    return None


@invariant(
    "WEIGHT", "a server with weight 0 never becomes the leader", failure="Wrong winner"
)
def the_weightless_do_not_lead(view: View) -> str | None:
    for leader in leaders(view):
        if leader in initial_processes(view, Peer)[leader].weightless:
            return f"{leader} is the leader, but has weight 0"
    return None


@invariant(
    "ROUND", "a server counts only votes from its own round", failure="Wrong round"
)
@each_running(Peer)
def counted_in_one_round(view: View, address: Address, peer: Peer) -> str | None:
    """Check that all votes which a looking server has stored are of its own round.

    `logical_clock` is the server's round, and `election_epoch` the round of a vote.
    """
    if peer.state is not State.LOOKING:
        return None
    for voter, vote in peer.recvset.items():
        if vote.election_epoch != peer.logical_clock:
            other = vote.election_epoch
            return (
                f"{address} is in round {peer.logical_clock}, but counts "
                f"{voter}'s vote from round {other}"
            )
    return None


INVARIANTS = defined_in(globals())
"""All the invariants above. The one below is a goal, which may be false for a while."""


@invariant(
    "SETTLED",
    "once all failures are repaired, all servers agree on a "
    "leader that is in fact leading",
)
def everyone_agrees(view: View) -> str | None:
    """This must hold at the end of a run."""
    leader_by_server = {address: peer.leader for address, peer in peers(view).items()}
    for address in view.cast.addresses:
        leader = leader_by_server.get(address)
        if leader is None:
            return f"{address} has no leader"
        if leader not in leaders(view):
            return f"{address}'s leader is {leader}, which is not leading"
        for other, other_leader in leader_by_server.items():
            if other_leader not in (None, leader):
                return (
                    f"{address}'s leader is {leader}, but {other}'s is {other_leader}"
                )
    return None


# -- what the invariants read ----------------------------------------------------------


def peers(view: View) -> dict[Address, Peer]:
    """The servers that are up."""
    return running(view, Peer)


def worth_of(peer: Peer) -> Vote:
    """The vote that a server should cast for itself, according to its disk."""
    return Vote(peer.current_epoch, peer.last_zxid, peer.sid)


@summary
def leader_of(view: View, address: Address) -> Address | None:
    """The leader of a server, or None if the server is down or still looking."""
    peer = view.processes.get(address)
    if isinstance(peer, Peer) and peer.state in SETTLED:
        return peer.leader
    return None


def leaders(view: View) -> list[Address]:
    """The servers that are up and believe that they lead."""
    return [
        server
        for server in addresses(view, Peer)
        if field_of(view, server, "state") is State.LEADING
    ]
