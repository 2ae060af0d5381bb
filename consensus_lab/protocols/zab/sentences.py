"""What a person would say of a round of ZAB; see `board`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from consensus_lab.kernel import Address, Disconnected, View
from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import DETAIL, RESULT, Fact, Wording, fact, told
from consensus_lab.presentation.picture import QUIET, Delivery, Event, Names, unwritten
from consensus_lab.protocols.election import sentences as election
from consensus_lab.protocols.election.messages import Closed, ConnectTimeout, Follow
from consensus_lab.protocols.zab import messages as m

WAYS = (m.DIFF, m.TRUNC, m.SNAP)


def phase(message: Any) -> str | None:
    """An ACK with the counter 0 answers NEWLEADER or UPTODATE, and not a proposal."""
    if isinstance(message, m.Notification | m.FinalizeWait | m.NotificationTimeout | Disconnected | m.Closed):
        return tr("election")
    if isinstance(message, m.FOLLOWERINFO | m.OBSERVERINFO | m.LEADERINFO | m.ACKEPOCH):
        return tr("discovery")
    if isinstance(message, (*WAYS, m.NEWLEADER)):
        return tr("synchronization")
    if isinstance(message, m.UPTODATE):
        return "UPTODATE"  # as a phase, so that those of all learners are one round
    if isinstance(message, m.Connect | m.Connected | m.ConnectTimeout | m.Tick | m.PING):
        return QUIET
    return QUIET if isinstance(message, m.ACK) and not message.zxid.counter else None


def say(event: Event) -> str | None:
    """What has arrived, and its results. The messages of an election or a discovery are told only without these."""
    synchronized = {each.to for each in event.deliveries if isinstance(each.message, WAYS)}
    main = [each for each in event.deliveries if each.to not in synchronized or isinstance(each.message, WAYS)]
    facts = [each for delivery in main for each in _arrival(delivery, event)]
    is_choice = len({type(each.message) for each in main} & {*WAYS}) > 1  # then the ways are the point, not the epochs
    facts += (election.results if is_choice else results)(event.before, event.after, event.deliveries)
    facts += _answers(event)
    return told(facts or (each for delivery in main for each in _preparation(delivery, event))) or None


def _answers(event: Event) -> Iterator[Fact]:
    """What a read returns, at once or after its wait. An answer that still waits for the disk is not told."""
    for step in event.steps:
        lines = getattr(event.before.processes.get(step.to), "unanswered", {}).values()
        reads = {(each.session, each.cxid) for line in lines for each in line if isinstance(each, m.ReadRequest)}
        for sent in () if unwritten(event.after, step.to) else step.sends(m.Response):
            if (sent.message.session, sent.message.cxid) in reads:
                yield step.fact("Now {who} can answer the waiting read: {value}.", value=brief(sent.message.result))
            elif isinstance(step.message, m.ReadRequest):
                yield step.fact(
                    "{who} {who:answers|answer} from local data: {value}.", value=brief(sent.message.result)
                )


def is_writing(view: View, me: Address, kind: type) -> bool:
    """Whether a record of this kind is on its way to a server's disk."""
    return any(isinstance(record, kind) for record in unwritten(view, me))


def results(before: View, after: View, deliveries: Sequence[Delivery] = ()) -> Iterator[Fact]:
    """A server has accepted or entered an epoch only when that is on its disk."""

    def has_saved(me: Address, kind: type, has_grown: bool) -> bool:
        return (has_grown or is_writing(before, me, kind)) and not is_writing(after, me, kind)

    yield from election.results(before, after, deliveries)
    servers = [*election.compared(before, after)]
    for me, old, new in servers:
        yield from _of_leader(me, old, new) if new.leads else ()
    for me, old, new in (server for server in servers if not server[2].leads):
        if has_saved(me, m.CurrentEpoch, new.current_epoch > old.current_epoch):
            yield fact("{who} {who:enters|enter} epoch {epoch}.", who=me, epoch=new.current_epoch)
        elif has_saved(me, m.AcceptedEpoch, new.accepted_epoch > old.accepted_epoch):
            yield fact("{who} {who:accepts|accept} epoch {epoch}.", who=me, epoch=new.accepted_epoch)


def _of_leader(me: Address, old: Any, new: Any) -> Iterator[Fact]:
    if new.epoch_chosen and not old.epoch_chosen:
        yield fact("{who} knows the accepted epochs of a quorum, and proposes epoch {epoch}.", who=me, epoch=new.epoch)
    if zxids := _listed([zxid for zxid in new.outstanding if zxid > old.last_proposed]):
        yield fact(
            "{who} numbers the write {zxids}." if len(zxids) == 1 else "{who} numbers the writes {zxids}.",
            who=me,
            zxids=zxids,
        )
    newly = new.history.after(max(old.last_committed, m.Zxid(new.epoch, 0))) if new.epoch_chosen else ()
    if zxids := _listed([txn.zxid for txn in newly if txn.zxid <= new.last_committed]):
        yield fact("{who} has a quorum of ACKs, and commits {zxids}.", RESULT, who=me, zxids=zxids)


def _listed(zxids: Sequence[m.Zxid]) -> Names:
    """Of many, the first and the last."""
    texts = [*map(brief, zxids)]
    return Names(texts if len(texts) <= 3 else [texts[0], "…", texts[-1]])


def _arrival(delivery: Delivery, event: Event) -> Iterator[Fact]:
    sender, to, message, refusal = delivery
    values = {"senders": sender, "who": to, "kind": type(message).__name__}
    values["what"] = brief(zxid := getattr(getattr(message, "txn", message), "zxid", None))
    is_queued = any(txn.zxid == zxid for txn in getattr(event.after.processes.get(to), "not_logged", ()))
    match message:
        case _ if refusal and type(message) in m.PACKETS:
            yield fact("{who} {who:ignores|ignore} an old {kind} from {senders}.", DETAIL, **values)
        case m.DIFF() | m.TRUNC() | m.SNAP() | m.NEWLEADER():
            yield fact("{senders} {senders:sends|send} {kind} to {who}.", **values)
        case m.UPTODATE():
            yield fact("A quorum has the history, so {who} may commit it and serve clients.", **values)
        case _:
            yield from _of_broadcast(message, is_queued, values)
            yield from _of_clients(message, values)
    if message in getattr(event.after.processes.get(to), "waiting", ()):
        yield fact("{who} {who:serves|serve} no clients now, so the client must wait.", **values)
    lines = getattr(event.after.processes.get(to), "unanswered", {})
    if isinstance(message, m.ReadRequest) and message in lines.get(message.session, ()):
        yield fact("The read waits for an earlier request of the same client.")


def _of_broadcast(message: Any, is_queued: bool, values: dict[str, str]) -> Iterator[Fact]:
    match message:
        case m.COMMIT() if is_queued:
            yield fact("The commit of {what} reaches {who}, and has to wait in memory, too.", **values)
        case m.PROPOSAL() | m.INFORM() if is_queued:
            yield fact("{who} {who:is|are} not up to date yet, and {who:keeps|keep} {what} in memory.", **values)
        case m.PROPOSAL():
            yield fact("{senders} proposes {what} to {who}.", **values)
        case m.ACK(acknowledged) if acknowledged.counter:
            yield fact("{senders} {senders:acknowledges|acknowledge} {what}.", **values)
        case m.COMMIT():
            yield fact("{senders} tells {who} that {what} {what:is|are} committed.", **values)
        case m.INFORM():
            yield fact("{senders} informs {who} of the committed {what}.", **values)
        case m.COMMITANDACTIVATE() | m.INFORMANDACTIVATE():
            yield fact("{senders} tells {who} that the new configuration is active.", **values)


def _of_clients(message: Any, ends: dict[str, str]) -> Iterator[Fact]:
    match message:
        case m.WriteRequest():
            yield fact("A client asks {who} to write.", **ends)
        case m.REQUEST(type=m.SYNC_TYPE):
            yield fact("{senders} {senders:passes the sync|each pass a sync} on to {who}.", **ends)
        case m.REQUEST():
            yield fact("{senders} {senders:passes the write|each pass a write} on to {who}.", **ends)
        case m.ReadRequest():
            yield fact("A client asks {who} to read.", **ends)
        case m.SyncRequest():
            yield fact("A client asks {who} to sync: to catch up with the leader.", **ends)
        case m.SYNC():
            yield fact("{senders} answers the sync of {who}, after all earlier commits.", **ends)
        case m.ConnectRequest(session):
            yield fact("The client of session {session} connects to {who}.", session=session, **ends)
        case m.REVALIDATE(session, _, None):
            yield fact("{senders} asks {who} whether session {session} is open.", session=session, **ends)
        case m.REVALIDATE(_, _, valid):
            answer = tr("session open") if valid else tr("session closed")
            yield fact("{senders} answers {who}: {answer}.", answer=answer, **ends)


def _preparation(delivery: Delivery, event: Event) -> Iterator[Fact]:
    ends = {"senders": delivery.sender, "who": delivery.to}
    match delivery.message:
        case m.FOLLOWERINFO() | m.OBSERVERINFO():
            yield fact("{senders} {senders:registers|register} with {who}.", **ends)
        case m.LEADERINFO(zxid):
            yield fact("{senders} tells {who} that its epoch is {epoch}.", epoch=zxid.epoch, **ends)
        case m.ACKEPOCH():
            yield fact("{senders} {senders:reports its last zxid|report their last zxids} to {who}.", **ends)
        case m.Connected():
            yield fact("{senders} {senders:welcomes|welcome} {who}.", **ends)
        case m.ACK(zxid):
            yield fact("{senders} {senders:confirms|confirm} epoch {epoch} to {who}.", epoch=zxid.epoch, **ends)
        case m.Tick():
            yield fact("{who} {who:checks|check} which followers still answer pings.", **ends)
        case other:
            alike = {m.Closed: Closed(), m.ConnectTimeout: ConnectTimeout(), m.Connect: Follow(0)}.get(
                type(other), other
            )
            yield from election.arrival(delivery._replace(message=alike), event)


def _record(record: Any) -> str | None:
    match record:
        case m.Logged(txn):
            return brief(txn.zxid)
        case m.LoggedRun(txns):
            return str(_listed([txn.zxid for txn in txns]))
        case m.AcceptedEpoch(epoch):
            return tr("the accepted epoch {epoch}", epoch=epoch)
        case m.CurrentEpoch(epoch):
            return tr("epoch {number}", number=epoch)
        case m.Activated() | m.Proposed():
            return tr("the new configuration")
        case m.Truncated():
            return tr("the truncation of the log")
    return tr("the snapshot") if isinstance(record, m.Snapshot) else None


WORDING = Wording(of_results=results, of_record=_record)
