"""What a person would say of a round of ZAB; see `board`."""

from __future__ import annotations

from typing import Any

from consensus_lab.kernel import Disconnected
from consensus_lab.kernel.display import brief
from consensus_lab.kernel.picture import QUIET, Event, Names
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.election import sentences as election
from consensus_lab.protocols.election.sentences import those, values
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
    """One sentence for a round: its most important result, or else what has arrived."""
    for part in (election.stepping_down, _elected, _discovery, _synchronization, _broadcast, _requests, _others):
        if sentence := part(event):
            return sentence
    return election.say(event)


def _arrived(event: Event, *kinds: type) -> Names:
    return Names(sorted({each.to for each in event.deliveries if isinstance(each.message, kinds) and not each.refusal}))


def _zxids(event: Event) -> Names:
    """Those of the messages of the round's first kind."""
    return _listed({getattr(each, "txn", each).zxid for each in event.messages})


def _listed(some: set[m.Zxid]) -> Names:
    """Of many, the first and the last."""
    zxids = [brief(zxid) for zxid in sorted(some)]
    return Names(zxids if len(zxids) <= 3 else [f"{zxids[0]} … {zxids[-1]}"])


def _elected(event: Event) -> str | None:
    who = those(event, lambda old, new: new.leads and not old.leads)
    return tr("{who} {who:is|are} elected.", who=who) if who else None


def _discovery(event: Event) -> str | None:
    if accepting := those(event, lambda old, new: new.accepted_epoch > old.accepted_epoch and not new.leads):
        epoch = values(event, accepting, "accepted_epoch")
        return tr(
            "{who} {who:accepts|accept} epoch {epoch}, and {who:reports its|report their} last {who:zxid|zxids}.",
            who=accepting,
            epoch=epoch,
        )
    if choosing := those(event, lambda old, new: new.epoch_chosen and not old.epoch_chosen):
        epoch = values(event, choosing, "epoch")
        return tr("{who} knows the accepted epochs of a quorum, and proposes epoch {epoch}.", who=choosing, epoch=epoch)
    match event.message:
        case m.FOLLOWERINFO() | m.OBSERVERINFO():
            return event.tr("{senders} {senders:registers|register} with {who}.")
        case m.LEADERINFO(zxid):
            return event.tr("{senders} tells {who} its epoch, {epoch}.", epoch=zxid.epoch)
        case m.ACKEPOCH():
            return event.tr("{senders} {senders:tells|tell} {who} where {senders:its log ends|their logs end}.")
    return None


def _synchronization(event: Event) -> str | None:
    ways = [tr("{way} to {who}", way=way.__name__, who=who) for way in WAYS if (who := _arrived(event, way))]
    entering = those(event, lambda old, new: new.current_epoch > old.current_epoch and not new.leads)
    epoch = values(event, entering, "current_epoch")
    if ways:
        sent = tr("{leader} sends {ways}", leader=event.senders, ways=tr(", ").join(ways))
        if len(ways) == 1 and entering == _arrived(event, *WAYS):
            return tr("{sent}. {who} {who:enters|enter} epoch {epoch}.", sent=sent, who=entering, epoch=epoch)
        return tr("{happened}.", happened=sent)
    if entering:
        return tr(
            "{who} {who:takes|take} over the leader's history, and {who:enters|enter} epoch {epoch}.",
            who=entering,
            epoch=epoch,
        )
    if who := _arrived(event, m.UPTODATE):
        return tr("A quorum has the history, so {who} may commit it and serve clients.", who=who)
    if who := _arrived(event, m.NEWLEADER):
        return tr("{who} {who:has|have} the leader's history, and {who:says|say} so.", who=who)
    return None


def _broadcast(event: Event) -> str | None:
    who = event.receivers
    if all(each.refusal for each in event.deliveries):
        return None
    is_queued = len(those(event, lambda _, new: m.address_of(new.sid) in who and new.not_logged)) == len(who)
    match event.message:
        case m.COMMIT() if is_queued:
            return event.tr("The commit of {zxids} reaches {who}, and has to wait in memory, too.", zxids=_zxids(event))
        case m.PROPOSAL() | m.INFORM() if is_queued:
            return event.tr(
                "{who} {who:is|are} not up to date yet, and {who:keeps|keep} {zxids} in memory.", zxids=_zxids(event)
            )
        case m.PROPOSAL():
            return event.tr("{senders} proposes {zxids} to {who}.", zxids=_zxids(event))
        case m.ACK():
            return _acknowledged(event)
        case m.COMMIT():
            return event.tr("{senders} tells {who} that {zxids} {zxids:is|are} committed.", zxids=_zxids(event))
        case m.INFORM():
            return event.tr("{senders} informs {who} of the committed {zxids}.", zxids=_zxids(event))
        case m.COMMITANDACTIVATE() | m.INFORMANDACTIVATE():
            return event.tr("{senders} tells {who} that the new configuration is active.")
    return None


def _acknowledged(event: Event) -> str:
    senders = event.senders
    leader = those(event, lambda old, new: new.leads and new.last_committed > old.last_committed)
    if not leader:
        return event.tr("{senders} {senders:acknowledges|acknowledge} {zxids}.", zxids=_zxids(event))
    zxid = brief(max(each.last_committed for each in _peers(event, leader)))
    if senders == leader:
        return tr("With its own ACK, {who} has a quorum, and commits {zxid}.", who=leader, zxid=zxid)
    return event.tr(
        "{senders} {senders:acknowledges|acknowledge}, so {who} has a quorum, and commits {zxid}.",
        who=leader,
        zxid=zxid,
    )


def _peers(event: Event, who: Names) -> list[Any]:
    return [event.after.processes[me] for me in who]


def _requests(event: Event) -> str | None:
    match event.message:
        case m.WriteRequest():
            asked = event.tr("A client asks {who} to write")
        case m.REQUEST(type=m.SYNC_TYPE):
            return event.tr("{senders} {senders:passes|pass} the sync on to {who}.")
        case m.REQUEST():
            asked = event.tr("{senders} {senders:passes|pass} the write on to {who}")
        case m.ReadRequest():
            return event.tr("A client asks {who} to read.")
        case m.SyncRequest():
            return event.tr("A client asks {who} to sync: to catch up with the leader.")
        case _:
            return None
    if leader := those(event, lambda old, new: new.last_proposed > old.last_proposed and new.last_proposed.counter):
        before: Any = event.before.processes[leader[0]]
        zxids = _listed({zxid for zxid in _peers(event, leader)[0].outstanding if zxid > before.last_proposed})
        if zxids:
            return tr(
                "{asked}. {who} {zxids:gives it the zxid|uses the zxids} {zxids}.", asked=asked, who=leader, zxids=zxids
            )
    return tr("{happened}.", happened=asked)


def _others(event: Event) -> str | None:
    match event.message:
        case m.SYNC():
            return event.tr("{senders} answers the sync of {who}, after all earlier commits.")
        case m.ConnectRequest(session):
            return event.tr("The client of session {session} connects to {who}.", session=session)
        case m.REVALIDATE(session, _, None):
            return event.tr("{senders} asks {who} whether session {session} is open.", session=session)
        case m.REVALIDATE(session, _, valid):
            answer = tr("session open") if valid else tr("session closed")
            return event.tr("{senders} answers {who}: {answer}.", answer=answer)
        case m.Closed():
            return event.tr("{who} {who:notices|notice} that a connection is gone.")
    return None
