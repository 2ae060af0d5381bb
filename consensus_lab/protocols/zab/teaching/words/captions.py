"""The sentences under the boards of ZAB, and the phases that group their messages.

A board shows a run in rounds, each a group of steps with one picture. A `fact` is a
sentence about one server, and `told` merges equal facts about several. So a verb is
written in both forms: ``{who} {who:enters|enter} epoch 2``. The sentences about an
election come from that protocol.
"""

import re
from collections.abc import Iterator, Sequence

from consensus_lab.kernel import Address, Disconnected, View
from consensus_lab.kernel.display import Awaited, brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import (
    DETAIL,
    RESULT,
    Delivery,
    Event,
    Fact,
    Names,
    fact,
    told,
)
from consensus_lab.presentation.picture import QUIET, remembered, unwritten
from consensus_lab.protocols.election import messages as election_messages
from consensus_lab.protocols.election.teaching.words import captions as election
from consensus_lab.protocols.reading import running
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.application import Ask, Done
from consensus_lab.protocols.zab.messages import Zxid
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.reconfig import ReconfigPeer
from consensus_lab.protocols.zab.teaching.disk_state import is_writing, last_on_disk

RECENT = 24
"""The board and its sentences look only at this many of the latest transactions."""
LONGEST_ACTION = 90
"""The description of a recorded write is cut off after this many characters."""
NEW_VERSION = re.compile(r"(, now (ACL )?version|，现在是( ACL )?版本) \d+(?=$|[;；])")
"""The clause of such a description that only comes true when the write is committed."""

ELECTION = (m.Notification, m.FinalizeWait, m.NotificationTimeout)
DISCOVERY = (m.FOLLOWERINFO, m.OBSERVERINFO, m.LEADERINFO, m.ACKEPOCH)
SYNC_OPENERS = (m.DIFF, m.TRUNC, m.SNAP)
"""One of these begins the synchronization of each learner."""


def phase(message: object) -> str | None:
    """The name of the phase in which a message or timer is shown, if it has one.

    The messages of one phase share a round, and `QUIET` ones get no round at all.
    """
    if hasattr(message, "round_name"):  # a real server's report, in a recording
        return str(message.round_name())
    if isinstance(message, (*ELECTION, Disconnected, m.Closed)):
        return tr("election")
    if isinstance(message, DISCOVERY):
        return tr("discovery")
    if isinstance(message, (*SYNC_OPENERS, m.NEWLEADER)):
        return tr("synchronization")
    if isinstance(message, m.UPTODATE):
        return "UPTODATE"  # a phase, so that those to all learners share one round
    if isinstance(message, (m.Connect, m.Connected, m.ConnectTimeout, m.Tick, m.PING)):
        return QUIET
    if isinstance(message, m.ACK) and message.zxid.counter == 0:
        return QUIET  # it acknowledges NEWLEADER or UPTODATE, and not a proposal
    return None


def say(event: Event) -> str | None:
    """Describe a round: the messages that arrived, and their results.

    The messages of an election or a discovery are mentioned only if there is nothing
    else to say. In a recording of real servers, the sentence also says which write the
    round is about.
    """
    deliveries = _main_deliveries(event.deliveries)
    facts: list[Fact] = []
    for delivery in deliveries:
        facts += _arrival(delivery, event.after)

    message_classes = {type(delivery.message) for delivery in deliveries}
    if len(message_classes & set(SYNC_OPENERS)) > 1:
        # This round shows learners that are synchronized in different ways, such as
        # DIFF and SNAP. To leave room for that, omit the epochs that they enter.
        facts += election.results(event.before, event.after, event.deliveries)
        facts += _discarded_writes(event.before, event.after)
    else:
        facts += results(event.before, event.after, event.deliveries)
    facts += _answered_reads(event)

    if not facts:
        for delivery in deliveries:
            facts += _minor_arrival(delivery, event)
    sentence = told(facts)  # merges the facts into one text
    return _with_recorded_write(sentence, deliveries, event.after) or None


def _main_deliveries(deliveries: Sequence[Delivery]) -> list[Delivery]:
    """Leave out the other messages to a learner that gets DIFF, TRUNC or SNAP."""
    being_synchronized = {
        delivery.to
        for delivery in deliveries
        if isinstance(delivery.message, SYNC_OPENERS)
    }
    return [
        delivery
        for delivery in deliveries
        if delivery.to not in being_synchronized
        or isinstance(delivery.message, SYNC_OPENERS)
    ]


def _zxid_list(zxids: Sequence[Zxid]) -> Names:
    """List zxids in a sentence. Of more than three, name only the first and last."""
    texts = [brief(zxid) for zxid in zxids]
    if len(texts) > 3:
        return Names([texts[0], "…", texts[-1]])
    return Names(texts)


def record_name(record: object) -> str | None:
    """What a sentence calls a record that a server writes to its disk."""
    match record:
        case m.Logged(txn):
            return brief(txn.zxid)
        case m.LoggedRun(txns):
            return str(_zxid_list([txn.zxid for txn in txns]))
        case m.AcceptedEpoch(epoch):
            return tr("the accepted epoch {epoch}", epoch=epoch)
        case m.CurrentEpoch(epoch):
            return tr("epoch {number}", number=epoch)
        case m.Activated() | m.Proposed():
            return tr("the new configuration")
        case m.Truncated():
            return tr("the truncation of the log")
        case m.Snapshot():
            return tr("the snapshot")
    return None


# -- the results of a round ------------------------------------------------------------


def results(
    before: View, after: View, deliveries: Sequence[Delivery] = ()
) -> Iterator[Fact]:
    """Say what a round has changed: first in the election, then at the leaders, and
    then at the learners.
    """

    def has_saved(server: Address, record_class: type, has_changed: bool) -> bool:
        """Whether a record of a new epoch has reached the disk in this round.

        Either the epoch `has_changed` in this round, or an earlier write was pending.
        """
        was_pending = has_changed or is_writing(before, server, record_class)
        return was_pending and not is_writing(after, server, record_class)

    yield from election.results(before, after, deliveries)
    changes = election.compared(before, after, Peer)
    for me, old, new in changes:
        if new.leads:
            yield from _leader_results(me, old, new, deliveries)
    yield from _discarded_writes(before, after)
    for me, old, new in changes:
        if new.leads:
            continue
        if has_saved(me, m.CurrentEpoch, new.current_epoch > old.current_epoch):
            yield fact(
                "{who} {who:enters|enter} epoch {epoch}.",
                who=me,
                epoch=new.current_epoch,
            )
        elif has_saved(me, m.AcceptedEpoch, new.accepted_epoch > old.accepted_epoch):
            yield fact(
                "{who} {who:accepts|accept} epoch {epoch}.",
                who=me,
                epoch=new.accepted_epoch,
            )


def _discarded_writes(before: View, after: View) -> Iterator[Fact]:
    """Say which writes a learner has given up for a TRUNC or a SNAP.

    A write that the leader has is not mentioned, because the learner gets it back.
    """
    leaders = running(before, Peer) | running(after, Peer)
    for me, old, new in election.compared(before, after, Peer):
        leader_name = new.leader or old.leader
        if leader_name is None or leader_name == me or leader_name not in leaders:
            continue
        leader = leaders[leader_name]
        recent = [txn.zxid for txn in old.history.log[-RECENT:]]
        removed = [zxid for zxid in recent if not _is_in_log(new, zxid)]
        discarded = [zxid for zxid in removed if not _may_have(leader, zxid)]
        if not discarded:
            continue
        names = {"who": me, "zxids": _zxid_list(discarded), "leader": leader_name}
        if not _are_lost(discarded, leader, after):
            yield fact(
                "{who} {who:discards|discard} {zxids}, which {leader} lacks.",
                RESULT,
                **names,
            )
        elif len(discarded) == 1:
            yield fact(
                "{who} {who:discards|discard} {zxids}, which {leader} lacks: "
                "that write is lost.",
                RESULT,
                **names,
            )
        else:
            yield fact(
                "{who} {who:discards|discard} {zxids}, which {leader} lacks: "
                "those writes are lost.",
                RESULT,
                **names,
            )


def _is_in_log(server: Peer, zxid: Zxid) -> bool:
    """Whether a server's log has this transaction, without reading the whole log."""
    later_txns = server.history.after(Zxid(zxid.epoch, zxid.counter - 1))
    return bool(later_txns) and later_txns[0].zxid == zxid


def _may_have(server: Peer, zxid: Zxid) -> bool:
    """Whether a transaction is in a server's log, or could be in its snapshot."""
    return zxid <= server.history.base.zxid or _is_in_log(server, zxid)


def _are_lost(zxids: Sequence[Zxid], leader: Peer, view: View) -> bool:
    """Whether no later leader can bring back these transactions, which `leader` lacks.

    Until a quorum has the leader's history, any server that has them could be elected.
    """
    if leader.leads and leader.zab_state is m.ZabState.BROADCAST:
        return True
    for name, server in remembered(view).items():
        if is_writing(view, name, m.Truncated) or is_writing(view, name, m.Snapshot):
            return False  # a crash would bring back its old log
        # The leader's own snapshot lacks them, but any other may contain them.
        has_leaders_history = server.current_epoch == leader.current_epoch
        has = _is_in_log if has_leaders_history else _may_have
        if any(has(server, zxid) for zxid in zxids):
            return False
    return True


def _leader_results(
    me: Address, old: Peer, new: Peer, deliveries: Sequence[Delivery]
) -> Iterator[Fact]:
    """Say whether a leader has chosen its epoch, and what it proposed and committed.

    `old` and `new` are the leader before and after a round of steps.
    """
    if new.epoch_chosen and not old.epoch_chosen:
        yield fact(
            "{who} knows the accepted epochs of a quorum, and proposes epoch {epoch}.",
            who=me,
            epoch=new.epoch,
        )

    new_zxids = [zxid for zxid in new.outstanding if zxid > old.last_proposed]
    proposed = _zxid_list(new_zxids)
    if len(proposed) == 1:
        yield fact("{who} numbers the write {zxids}.", who=me, zxids=proposed)
    elif proposed:
        yield fact("{who} numbers the writes {zxids}.", who=me, zxids=proposed)

    if not new.epoch_chosen:
        return
    # Transactions of earlier epochs are left out. They are committed as a whole history
    # and not by a quorum of ACKs for each.
    start = max(old.last_committed, Zxid(new.epoch, 0))
    later_txns = new.history.after(start)
    committed = [txn.zxid for txn in later_txns if txn.zxid <= new.last_committed]
    if not committed:
        return
    names = {"who": me, "zxids": _zxid_list(committed)}
    if _lacks_quorum(me, old, committed[-1], deliveries):
        yield fact("{who} commits {zxids}.", RESULT, **names)
    else:
        yield fact("{who} has a quorum of ACKs, and commits {zxids}.", RESULT, **names)


def _lacks_quorum(
    me: Address, old: Peer, zxid: Zxid, deliveries: Sequence[Delivery]
) -> bool:
    """Whether a leader has received ACKs for `zxid` in this round, but too few for a
    quorum even with the earlier ones. A faulty rule may commit all the same.
    """
    senders = {
        delivery.sender
        for delivery in deliveries
        if delivery.to == me and delivery.message == m.ACK(zxid)
    }
    earlier_senders = old.outstanding.get(zxid, set())
    return bool(senders) and not old.quorum.reached(senders | earlier_senders)


def _answered_reads(event: Event) -> Iterator[Fact]:
    """Say what each read returns, whether it is answered at once or after a wait."""
    servers_before = running(event.before, Peer)
    for step in event.steps:
        if unwritten(event.after, step.to):
            continue  # its answers may still be waiting for the disk
        waiting_reads = _waiting_reads(servers_before.get(step.to))
        for send in step.sends(m.Response):
            response = send.message
            value = brief(response.result)
            if (response.session, response.cxid) in waiting_reads:
                yield step.fact(
                    "Now {who} can answer the waiting read: {value}.", value=value
                )
            elif isinstance(step.message, m.ReadRequest):
                yield step.fact(
                    "{who} {who:answers|answer} from local data: {value}.", value=value
                )


def _waiting_reads(server: Peer | None) -> set[tuple[int, int]]:
    """The session and request number (cxid) of each read that waits at a server.

    `server` is None if it is down.
    """
    if server is None:
        return set()
    reads = set()
    for requests in server.unanswered.values():
        for request in requests:
            if isinstance(request, m.ReadRequest):
                reads.add((request.session, request.cxid))
    return reads


def waiting_clients(view: View) -> list[Address]:
    """The servers that have a request which they have not answered yet."""
    peers = running(view, Peer)
    return [name for name, peer in peers.items() if peer.waiting or peer.unanswered]


def lost_connection(server: Address, answer: object) -> Iterator[Fact]:
    """Say so if this answer leaves a client without a result."""
    if isinstance(answer, m.ConnectionLoss):
        yield fact(
            "The {who:client|clients} of {who} "
            "{who:loses its connection|lose their connections}: outcome unknown.",
            RESULT,
            who=server,
        )


# -- the messages of a round -----------------------------------------------------------


def _arrival(delivery: Delivery, after: View) -> Iterator[Fact]:
    """Describe a message of synchronization or broadcast, or a client's request.

    `after` is the state at the end of the round. In the sentences, {senders} is the
    sender and {who} the receiver. Equal sentences about several servers are merged, so
    a verb has two forms, as in {who:ignores|ignore}.
    """
    message = delivery.message
    receiver = running(after, Peer).get(delivery.to)
    names = {"senders": delivery.sender, "who": delivery.to}
    kind = type(message).__name__
    match message:
        # The receiver has rejected a packet of the protocol, such as a late ACK.
        case _ if delivery.refusal and type(message) in m.PACKETS:
            yield fact(
                "{who} {who:ignores|ignore} an old {kind} from {senders}.",
                DETAIL,
                kind=kind,
                **names,
            )
        case m.DIFF() | m.TRUNC() | m.SNAP() | m.NEWLEADER():
            yield fact(
                "{senders} {senders:sends|send} {kind} to {who}.", kind=kind, **names
            )
        # An ACK with the counter 0 would be for NEWLEADER, and not for a proposal.
        case m.ACK(zxid) if zxid.counter != 0 and delivery.sender == delivery.to:
            yield from _own_ack(delivery.to, zxid, after)
        case m.UPTODATE():
            yield fact(
                "A quorum has the leader's log, so {who} may serve clients.",
                **names,
            )
        case _:
            yield from _broadcast_arrival(delivery, receiver)
            yield from _request_arrival(delivery)
            yield from _session_arrival(delivery)
    if receiver is not None:
        yield from _why_request_waits(delivery, receiver)


def _why_request_waits(delivery: Delivery, server: Peer) -> Iterator[Fact]:
    """If the message is a request that the server has put aside, say why."""
    request = delivery.message
    if request in server.waiting:
        yield fact(
            "{who} {who:is|are} not serving clients now, so the client must wait.",
            who=delivery.to,
        )
    is_read = isinstance(request, m.ReadRequest)
    if is_read and request in server.unanswered.get(request.session, ()):
        yield fact("The read waits for an earlier request from the same client.")


def _own_ack(me: Address, zxid: Zxid, after: View) -> Iterator[Fact]:
    """Describe the ACK that a leader sends to itself.

    The sentences avoid "acknowledges". That would sound as if the leader answered its
    client, which is just what it may not do yet.
    """
    if zxid <= last_on_disk(after, me):
        yield fact("{who} has {what} on its own disk.", who=me, what=brief(zxid))
    else:  # an edited rule may send the ACK too early
        yield fact("{who} counts its own ACK for {what}.", who=me, what=brief(zxid))

    leader = running(after, Peer).get(me)
    # Next comes how many ACKs are missing. We skip that if the members can change,
    # which may need two quorums, and if an older proposal must be committed first.
    if leader is None or isinstance(leader, ReconfigPeer):
        return
    oldest_outstanding = next(iter(leader.outstanding), None)
    if zxid != oldest_outstanding:
        return
    acks = frozenset(leader.outstanding[zxid])
    # Count how many more ACKs the leader needs for a quorum. `Awaited` can do that. Its
    # description, `what`, is not needed here.
    awaited = Awaited(what="", quorum=leader.quorum, heard=acks)
    missing_count = awaited.missing(leader.quorum.members)
    if missing_count == 1:
        # A DETAIL is left out if the text gets too long.
        yield fact("{who} needs one more server.", DETAIL, who=me)
    elif missing_count:
        yield fact(
            "{who} needs {count} more servers.", DETAIL, who=me, count=missing_count
        )


def _zxid_in(message: object) -> Zxid | None:
    """The zxid of the transaction that a message of the broadcast phase is about."""
    match message:
        case m.PROPOSAL(txn) | m.INFORM(txn):
            return txn.zxid
        case m.ACK(zxid) | m.COMMIT(zxid):
            return zxid
    return None


def _broadcast_arrival(delivery: Delivery, receiver: Peer | None) -> Iterator[Fact]:
    """Describe a message of the broadcast phase, and yield nothing for any other.

    `receiver` is the receiver's state after the round, or None if it is down.
    """
    zxid = _zxid_in(delivery.message)
    names = {"senders": delivery.sender, "who": delivery.to, "what": brief(zxid)}
    # A learner keeps proposals in memory while it is being synchronized.
    in_memory = receiver.not_logged if receiver else []
    is_queued = any(txn.zxid == zxid for txn in in_memory)
    match delivery.message:
        case m.COMMIT() if is_queued:
            yield fact(
                "{who} must also keep the commit of {what} in memory for now.",
                **names,
            )
        case m.PROPOSAL() | m.INFORM() if is_queued:
            yield fact(
                "{who} {who:is|are} not up to date yet, "
                "and {who:keeps|keep} {what} in memory.",
                **names,
            )
        case m.PROPOSAL():
            yield fact("{senders} proposes {what} to {who}.", **names)
        case m.ACK(acknowledged) if acknowledged.counter != 0:
            yield fact("{senders} {senders:acknowledges|acknowledge} {what}.", **names)
        case m.COMMIT():
            yield fact(
                "{senders} tells {who} that {what} {what:is|are} committed.", **names
            )
        case m.INFORM():
            yield fact("{senders} informs {who} of the committed {what}.", **names)
        case m.COMMITANDACTIVATE() | m.INFORMANDACTIVATE():
            yield fact(
                "{senders} tells {who} that the new configuration is active.", **names
            )


def _request_arrival(delivery: Delivery) -> Iterator[Fact]:
    """Describe a message about a client's request, and yield nothing for any other.

    {senders} is the sender and {who} the receiver. Equal sentences about several
    servers are merged, so a verb may have a singular and a plural form.
    """
    names = {"senders": delivery.sender, "who": delivery.to}
    match delivery.message:
        case m.WriteRequest(operation=Ask()):  # in a recording of real servers
            yield fact("The write starts at {who}.", **names)
        case m.WriteRequest():
            yield fact("A client asks {who} to write.", **names)
        case m.REQUEST(type=m.SYNC_TYPE):
            yield fact(
                "{senders} {senders:passes the sync|each pass a sync} on to {who}.",
                **names,
            )
        case m.REQUEST():
            yield fact(
                "{senders} {senders:passes the write|each pass a write} on to {who}.",
                **names,
            )
        case m.ReadRequest():
            yield fact("A client asks {who} to read.", **names)
        case m.SyncRequest():
            yield fact(
                "A client asks {who} to sync: to catch up with the leader.", **names
            )
        case m.SYNC():
            yield fact(
                "{senders} answers {who}'s sync, after all earlier commits.",
                **names,
            )


def _session_arrival(delivery: Delivery) -> Iterator[Fact]:
    """Describe a message about a client that moves its session to another server.

    In the sentences, {senders} is the sender of the message and {who} its receiver.
    """
    names = {"senders": delivery.sender, "who": delivery.to}
    match delivery.message:
        case m.ConnectRequest(session):
            yield fact(
                "The client of session {session} connects to {who}.",
                session=session,
                **names,
            )
        case m.REVALIDATE(session, valid=None):
            yield fact(
                "{senders} asks {who} whether session {session} is open.",
                session=session,
                **names,
            )
        case m.REVALIDATE(valid=valid):
            answer = tr("session open") if valid else tr("session closed")
            yield fact("{senders} answers {who}: {answer}.", answer=answer, **names)


ELECTION_EQUIVALENTS: dict[type, object] = {
    m.Closed: election_messages.Closed(),
    m.ConnectTimeout: election_messages.ConnectTimeout(),
    m.Connect: election_messages.Follow(connection=0),
}
"""Messages of ZAB that are described like these messages of the election."""


def _minor_arrival(delivery: Delivery, event: Event) -> Iterator[Fact]:
    """Describe a message or timer in a round that has nothing more important to say.

    {senders} is the sender and {who} the receiver. Equal sentences about several
    servers are merged, so a verb has two forms, as in {senders:registers|register}.
    """
    names = {"senders": delivery.sender, "who": delivery.to}
    match delivery.message:
        case m.FOLLOWERINFO() | m.OBSERVERINFO():
            yield fact("{senders} {senders:registers|register} with {who}.", **names)
        case m.LEADERINFO(zxid):
            yield fact(
                "{senders} proposes epoch {epoch} to {who}.",
                epoch=zxid.epoch,
                **names,
            )
        case m.ACKEPOCH():
            yield fact(
                "{senders} {senders:reports its last zxid|report their last zxids} "
                "to {who}.",
                **names,
            )
        case m.Connected():
            yield fact("{senders} {senders:welcomes|welcome} {who}.", **names)
        case m.ACK(zxid):
            yield fact(
                "{senders} {senders:confirms|confirm} epoch {epoch} to {who}.",
                epoch=zxid.epoch,
                **names,
            )
        case m.Tick():
            yield fact(
                "{who} {who:checks|check} which followers still answer pings.", **names
            )
        case message:
            equivalent = ELECTION_EQUIVALENTS.get(type(message), message)
            yield from election.arrival(delivery._replace(message=equivalent), event)


# -- the writes in a recording of real servers -----------------------------------------
# A recording stores each write as an action in words, such as "creates /pizza". The
# request carries it as `Ask`, and the transaction as `Done`. A sentence makes the
# session its subject: "Session 0x100000a20000 creates /pizza."


def _with_recorded_write(
    sentence: str, deliveries: Sequence[Delivery], after: View
) -> str:
    """Add to the sentence of a round which recorded write it is about, if any."""
    messages = [delivery.message for delivery in deliveries]
    requests = [
        message
        for message in messages
        if isinstance(message, m.WriteRequest) and isinstance(message.operation, Ask)
    ]
    if requests:
        return _with_new_writes(sentence, requests, after)
    for message in reversed(messages):
        txn = recorded_txn(message, after)
        if txn is None:
            continue
        as_number = txn.zxid.epoch << 32 | txn.zxid.counter  # as ZooKeeper has it
        names = {
            "said": sentence,
            "zxid": f"{brief(txn.zxid)} = {as_number:#x}",
            "who": _subject(txn.session),
        }
        if isinstance(message, m.COMMIT | m.INFORM):
            action = _shortened(txn.body.what)
            return tr("{said} Write {zxid}: {who} {action}.", action=action, **names)
        action = _as_requested(txn.body.what)
        return tr("{said} Proposal {zxid}: {who} {action}.", action=action, **names)
    return sentence


def _with_new_writes(
    sentence: str, requests: Sequence[m.WriteRequest], after: View
) -> str:
    """Add to the sentence of a round the last of the writes that begin in it."""
    request = requests[-1]
    write = tr(
        "{who} {action}.",
        who=_subject(request.session),
        action=_as_requested(request.operation.what),
    )
    if not _is_committed(request, after):
        write = tr("Not committed yet: {write}", write=write)
    if len(requests) > 1:
        return tr(
            "{said} This is the last of {count} writes: {last}",
            said=sentence,
            count=len(requests),
            last=write,
        )
    opens_or_ends_session = request.session != 0 and request.cxid == 0
    if opens_or_ends_session:
        return tr(
            "{last} {said} Opening or ending a session is also a write.",
            last=write,
            said=sentence,
        )
    return tr("{last} {said}", last=write, said=sentence)


def _is_committed(request: m.WriteRequest, view: View) -> bool:
    """Whether some server has just committed this recorded request."""
    wanted = (request.session, request.cxid, Done(request.operation.what))
    for peer in running(view, Peer).values():
        for txn in peer.history.log[-1:]:
            is_wanted = (txn.session, txn.cxid, txn.body) == wanted
            if is_wanted and txn.zxid <= peer.last_committed:
                return True
    return False


def _as_requested(action: str) -> str:
    """Describe a recorded write without the version that it has not made yet."""
    return _shortened(NEW_VERSION.sub("", action))


def _subject(session: int) -> str:
    """Who has made a write. One without a session is the leader's own."""
    if not session:
        return tr("The leader")
    return tr("Session {session}", session=f"{_unsigned(session):#x}")


def _unsigned(session: int) -> int:
    """A session's id is stored as a signed 64-bit number, but shown without a sign."""
    return session % 2**64


def _shortened(action: str) -> str:
    if len(action) > LONGEST_ACTION:
        return f"{action[:LONGEST_ACTION]}…"
    return action


def recorded_txn(message: object, view: View) -> m.Txn | None:
    """Find the write that a message is about, in any running server's log.

    This is for a recording of real servers, whose transactions have a description,
    `Done`. Writes from before the recording began have no session, and are ignored.
    """
    for peer in running(view, Peer).values():
        for txn in reversed(peer.history.log[-RECENT:]):
            is_recorded = isinstance(txn.body, Done) and txn.session
            if is_recorded and _is_about(message, txn):
                return txn
    return None


def _is_about(message: object, txn: m.Txn) -> bool:
    if isinstance(message, m.REQUEST):  # a request has no zxid yet
        return (message.session, message.cxid) == (txn.session, txn.cxid)
    return _zxid_in(message) == txn.zxid
