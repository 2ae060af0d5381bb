"""What a board of ZAB shows around the logs: each server's epoch and vote, the answers
that its leader has counted, and the strip of phases.
"""

from collections.abc import Collection, Mapping

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import (
    Chip,
    Phases,
    Standing,
    Tally,
    not_on_disk,
    tone_number,
)
from consensus_lab.protocols.election.teaching.board import following, observer_facts
from consensus_lab.protocols.election.teaching.standings import (
    rank_of,
    tally_of,
    vote_facts,
    vote_tally,
)
from consensus_lab.protocols.reading import running
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.learner_handler import Stage
from consensus_lab.protocols.zab.messages import ZabState, Zxid
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.reconfig import ReconfigPeer
from consensus_lab.protocols.zab.teaching.disk_state import is_writing, last_on_disk
from consensus_lab.protocols.zab.teaching.remarks import lost_voters, remarks_on

PHASES = tuple(ZabState)
"""The phases in the order in which a server goes through them."""
LAST_MESSAGES: Mapping[ZabState, tuple[type, ...]] = {
    ZabState.ELECTION: (m.FinalizeWait,),
    ZabState.DISCOVERY: (m.LEADERINFO, m.ACKEPOCH),
}
"""The messages and timers that end a phase. Their picture still belongs to it."""
WRITES = frozenset({"PROPOSAL", "ACK", "COMMIT", "INFORM"})
"""The names of the messages that replicate a write. They also serve to catch up."""
MESSAGES_BY_PHASE = (
    frozenset({"Notification"}),
    frozenset({"FOLLOWERINFO", "OBSERVERINFO", "LEADERINFO", "ACKEPOCH"}),
    WRITES | {"DIFF", "TRUNC", "SNAP", "NEWLEADER", "UPTODATE"},
    WRITES | {"REQUEST", "SYNC", "COMMITANDACTIVATE", "INFORMANDACTIVATE"},
)
RIVALS = "rivals"
"""The topic of a story in which two servers believe that they lead."""

# The messages that each of a leader's tallies is about.
REPORTS = (m.FOLLOWERINFO,)
PROMISES = (m.ACKEPOCH, m.Closed)
CONFIRMATIONS = (m.NEWLEADER, m.ACK)
ACKS = (m.PROPOSAL, m.ACK)


def standing_of(view: View, me: Address, peer: Peer, with_epochs: bool) -> Standing:
    """A server's rank, color, facts and tally."""
    tone = tone_number(peer.current_epoch)
    epochs = _epoch_facts(view, me, peer) if with_epochs else ()
    remarks = tuple(remarks_on(view, me, peer))
    if me not in view.processes:
        return Standing(tone=tone, facts=(*epochs, *remarks))
    rank = rank_of(me, peer)
    servers = running(view, Peer)
    tally = None
    if rank == "leader" and not _has_outdated_win(peer, servers):
        tally = _leader_tally(view, me, peer)
    elif rank == "contender" and not is_overtaken(peer, servers):
        tally = vote_tally(me, peer)
    facts = (*_vote_facts(me, peer), *_rivalry_facts(view, peer), *epochs, *remarks)
    if is_only_elected(peer):
        rank = "contender"
    return Standing(rank, tone, facts, tally)


def is_overtaken(voter: Peer, servers: Mapping[Address, Peer]) -> bool:
    """Whether some leader has picked a later epoch than any that a voter knows."""
    leaders = [peer for peer in servers.values() if peer.leads and peer.epoch_chosen]
    return any(leader.epoch > voter.accepted_epoch for leader in leaders)


def _has_outdated_win(peer: Peer, servers: Mapping[Address, Peer]) -> bool:
    """Whether an elected server has no quorum without the voters that have left it."""
    lost = lost_voters(peer, servers)
    tally = vote_tally(m.address_of(peer.sid), peer) if lost else None
    return tally is not None and not peer.quorum.reached(set(tally.counted) - lost)


def is_only_elected(peer: Peer) -> bool:
    """Whether the winner of an election has yet to get a quorum for its new epoch.

    Until then, its current epoch is an earlier one, which it does not lead.
    """
    return peer.leads and peer.zab_state is ZabState.DISCOVERY


def _vote_facts(me: Address, peer: Peer) -> tuple[Chip, ...]:
    """For a server that has lost its role, the search is the news, not its vote."""
    if me not in peer.quorum.members:
        if peer.state is m.State.FOLLOWING:  # A reconfiguration has removed it.
            return (Chip(tr("not a voter")),)
        return observer_facts(me, peer)
    facts = vote_facts(me, peer)
    is_alone = peer.candidate == me and peer.recvset.keys() <= {me}
    if facts and is_alone and peer.logical_clock > 1:
        return (Chip(tr("seeks a leader"), "amber"),)
    return facts


def _rivalry_facts(view: View, peer: Peer) -> tuple[Chip, ...]:
    """While several servers believe that they lead: who follows whom, and which of the
    leaders does not serve clients yet. A follower of a former leader names it, too, or
    it would seem to follow the present one.
    """
    leaders = [node for node, server in running(view, Peer).items() if server.leads]
    if leaders and peer.state is m.State.FOLLOWING and peer.leader not in leaders:
        return (Chip(tr("thinks {node} leads", node=peer.leader)),)
    if len(leaders) < 2:
        return ()
    if peer.state is m.State.FOLLOWING:
        return (Chip(tr("led by {node}", node=peer.leader), topic=RIVALS),)
    if _has_outdated_win(peer, running(view, Peer)):
        return (Chip(tr("won on outdated votes"), "amber", topic="old-votes"),)
    if peer.leads and peer.zab_state is not ZabState.BROADCAST:
        return (Chip(tr("not in charge"), "amber", topic=RIVALS),)
    return ()


def epoch_chip(view: View, me: Address, number: int, record_class: type) -> Chip:
    """A chip such as "epoch 2", which is marked while its record is being written."""
    chip = Chip(tr("epoch {number}", number=number), tone_number(number))
    return not_on_disk(chip) if is_writing(view, me, record_class) else chip


def _epoch_facts(view: View, me: Address, peer: Peer) -> tuple[Chip, ...]:
    """The current epoch, and then any later one that the server has only accepted."""
    current = epoch_chip(view, me, peer.current_epoch, m.CurrentEpoch)
    current = current._replace(topic="epoch")
    if peer.accepted_epoch <= peer.current_epoch:
        return (current,)
    text = tr("promised epoch {number}", number=peer.accepted_epoch)
    accepted = Chip(text, tone_number(peer.accepted_epoch))
    if is_writing(view, me, m.AcceptedEpoch):
        accepted = not_on_disk(accepted)
    return (current, accepted._replace(topic="accepted"))


# -- what a leader has counted ---------------------------------------------------------


def _leader_tally(view: View, me: Address, leader: Peer) -> Tally | None:
    """The quorum that a leader waits for, or the one that it has just reached.

    A full tally stays until the next one has something to count.
    """
    if leader.zab_state is ZabState.BROADCAST:
        return _broadcast_tally(view, me, leader)
    if leader.entered - {me}:
        return _confirmations(leader)
    if leader.epoch_chosen:
        return _promises(leader)
    if leader.connecting - {me}:
        arrived = tr("{count} reported", count=len(leader.connecting))
        return tally_of(leader.quorum, leader.connecting, arrived, about=REPORTS)
    return vote_tally(me, leader)


def _promises(leader: Peer) -> Tally:
    """The leader stops counting at a quorum, but later promises have arrived, too."""
    voters = set(leader.electing)
    if leader.zab_state is ZabState.SYNCHRONIZATION:
        for name, handler in leader.handlers.items():
            if handler.summary and handler.summary.current_epoch != -1:
                voters |= {name} & leader.quorum.members
    arrived = tr("{count} promised", count=len(voters))
    return tally_of(leader.quorum, voters, arrived, about=PROMISES)


def _confirmations(leader: Peer) -> Tally:
    """The servers that have confirmed that the leader's history is on their disks."""
    arrived = tr("{count} in sync", count=len(leader.entered))
    return tally_of(leader.quorum, leader.entered, arrived, about=CONFIRMATIONS)


def _broadcast_tally(view: View, me: Address, leader: Peer) -> Tally | None:
    """The ACKs of the oldest uncommitted proposal, or else the last quorum reached.

    That quorum is shown only while a follower has yet to hear of it.
    """
    if leader.outstanding:
        oldest = next(iter(leader.outstanding))
        if len(leader.outstanding) > 1 and not leader.outstanding[oldest]:
            return None
        return _acks(leader, oldest, leader.outstanding[oldest])

    servers = running(view, Peer)
    followers = {name: servers[name] for name in following(view, me) - {me}}
    zxid = leader.last_proposed
    if zxid.counter == 0:  # nothing has been proposed in this epoch
        is_news = any(
            name in leader.entered and follower.zab_state is ZabState.SYNCHRONIZATION
            for name, follower in followers.items()
        )
        return _confirmations(leader) if is_news else None
    is_news = any(
        follower.zab_state is ZabState.BROADCAST and follower.last_committed < zxid
        for follower in followers.values()
    )
    tally = _acks(leader, zxid, _confirmed_by(view, me, leader, zxid))
    return tally if is_news and tally.reached else None


def _acks(leader: Peer, zxid: Zxid, voters: Collection[Address]) -> Tally:
    """The tally names its write only if that is not the last in the leader's log."""
    if zxid == leader.last_proposed:
        arrived = tr("{count} confirmed", count=len(voters))
    else:
        arrived = tr("{count} for {zxid}", count=len(voters), zxid=str(zxid))
    tally = tally_of(leader.quorum, voters, arrived, about=ACKS)
    if isinstance(leader, ReconfigPeer) and leader.configuration and leader.proposed:
        new = leader.proposed.quorum
        if leader.configuration.quorum.reached(voters) and not new.reached(voters):
            tally = tally_of(new, voters, arrived, about=ACKS)
            tally = tally._replace(text=tr("too few future voters"))
    return tally._replace(slot=zxid.counter)


def _confirmed_by(view: View, me: Address, leader: Peer, zxid: Zxid) -> set[Address]:
    """The voters that have told the leader that its last proposal is on their disks.

    The leader forgets the ACKs of a proposal when it commits. But they are those of the
    connected servers that have it on disk, and whose ACK is no longer under way.
    """
    connected = {me}
    for name, handler in leader.handlers.items():
        owed = [ack[0] for ack in (handler.unacked, handler.unacked_next) if ack]
        if handler.stage is Stage.SYNCED and zxid not in owed:
            connected.add(name)
    network = getattr(view, "network", None)  # only a simulated world has one
    in_flight = network.flight if network else ()
    under_way = {sent.sender for sent in in_flight if sent.message == m.ACK(zxid)}
    voters = (connected - under_way) & leader.quorum.members
    return {voter for voter in voters if last_on_disk(view, voter) >= zxid}


# -- the strip of phases ---------------------------------------------------------------


def phases_of(view: View) -> Phases | None:
    """The strip of phases. Each server has its own, so those that differ are named."""
    servers = running(view, Peer)
    if not servers:
        return None
    is_anyone_looking = any(
        server.zab_state is ZabState.ELECTION for server in servers.values()
    )
    if is_anyone_looking and has_only_elected(servers):
        return _strip(ZabState.ELECTION, elsewhere={})
    current = _main_phase(view, servers)
    elsewhere = {
        name: PHASES.index(server.zab_state)
        for name, server in servers.items()
        if server.zab_state is not current and not _awaits_discovery(server, servers)
    }
    return _strip(current, elsewhere)


def _awaits_discovery(server: Peer, servers: Mapping[Address, Peer]) -> bool:
    """Whether a learner has promised, and its leader is still collecting promises.

    Naming it under synchronization would suggest that its log is already changing.
    """
    leader = servers.get(str(server.leader))
    has_promised = server.zab_state is ZabState.SYNCHRONIZATION
    return has_promised and leader is not None and is_only_elected(leader)


def has_only_elected(servers: Mapping[Address, Peer]) -> bool:
    """Whether nothing has happened since the votes: no leader has heard a report.

    Such a picture shows the votes and their tally, so it belongs to the election.
    """
    for name, server in servers.items():
        if server.zab_state not in (ZabState.ELECTION, ZabState.DISCOVERY):
            return False
        if server.leads and (server.epoch_chosen or server.connecting - {name}):
            return False
    return True


def _strip(current: ZabState, elsewhere: Mapping[Address, int]) -> Phases:
    names = (tr("election"), tr("discovery"), tr("synchronization"), tr("broadcast"))
    meanings = (
        tr("choose a leader"),
        tr("agree on a new epoch"),
        tr("make the logs match"),
        tr("serve writes"),
    )
    index = PHASES.index(current)
    answers = frozenset(kind.__name__ for kind in LAST_MESSAGES.get(current, ()))
    return Phases(
        names,
        index,
        meanings[index],
        elsewhere,
        topic="phases",
        answers=answers,
        messages=MESSAGES_BY_PHASE,
    )


def _main_phase(view: View, servers: Mapping[Address, Peer]) -> ZabState:
    """The phase of the newest leader, or of a latecomer that it brings up to date."""
    leaders = [name for name, server in servers.items() if server.leads]
    if not leaders:
        return min((peer.zab_state for peer in servers.values()), key=PHASES.index)
    name = max(leaders, key=lambda name: servers[name].epoch)
    leader = servers[name]
    if leader.zab_state is not ZabState.BROADCAST:
        return leader.zab_state
    looking = [me for me, peer in servers.items() if peer.state is m.State.LOOKING]
    if leader.quorum.reached(looking):  # they are replacing this leader
        return ZabState.ELECTION
    if leader.outstanding:
        return ZabState.BROADCAST
    phases = [servers[learner].zab_state for learner in following(view, name)]
    return min(phases, key=PHASES.index, default=ZabState.BROADCAST)
