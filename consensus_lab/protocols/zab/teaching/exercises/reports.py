"""How the report of a failing exercise shows ZAB. Importing this module sets it up."""

from consensus_lab.grading.pictures.values import (
    chips_of,
    facts_of_case,
    hidden_fields,
    usual_fields,
)
from consensus_lab.grading.promises.short_forms import short
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, tone_number
from consensus_lab.protocols.election.messages import State
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.messages import NEWLEADER, PROPOSAL, Txn, Zxid
from consensus_lab.protocols.zab.peer import Peer


@short.register
def _only_its_zxid(txn: Txn) -> str:
    """A report shows only the zxid of a transaction."""
    return f"Txn({short(txn.zxid)}, …)"


@short.register
def _only_its_epoch(info: m.FOLLOWERINFO) -> str:
    """A report shows only the accepted epoch, which the packet carries as a zxid."""
    return f"FOLLOWERINFO({short(info.zxid)}, …)"


# The handout does not name the records of the journal.


@short.register
def _logged(record: m.Logged) -> str:
    return tr("the transaction {zxid}", zxid=short(record.txn.zxid))


@short.register
def _current_epoch(record: m.CurrentEpoch) -> str:
    return tr("the current epoch {epoch}", epoch=short(record.epoch))


@short.register
def _accepted_epoch(record: m.AcceptedEpoch) -> str:
    return tr("the accepted epoch {epoch}", epoch=short(record.epoch))


@chips_of.register
def _chip_of_zxid(zxid: Zxid, index: int) -> Chip:
    """In a failure's picture, an entry of a log has the color of its epoch."""
    return Chip(short(zxid), tone_number(zxid.epoch), "hollow" if index else "plain")


@usual_fields.register
def _fields_of_peer(peer: Peer) -> tuple[str, ...]:
    return ("state", "current_epoch", "log")


@hidden_fields.register
def _hidden_of_peer(peer: Peer) -> tuple[str, ...]:
    """Only a leader uses its field `epoch`. A follower's rule reads `zxid.epoch`."""
    return ("sid",) if peer.state is State.LEADING else ("sid", "epoch")


@facts_of_case.register
def _facts_of_packet(peer: Peer, packet: object, sender: Address) -> list[str]:
    """Compare the epoch or the zxid of a packet with those that the server has."""
    match packet:
        case m.ACKEPOCH() if peer.outstanding:
            zxids = short(list(peer.outstanding))
            return [tr("proposed, but not committed yet: {zxids}", zxids=zxids)]
        case m.TRUNC():
            return _facts_of_cut(peer, packet.zxid)
        case NEWLEADER() if peer.sync_mode is m.SyncMode.TRUNC:
            return [tr("this leader has told the server to truncate its log")]
        case NEWLEADER() if packet.zxid.epoch > peer.current_epoch:
            epochs = tr(
                "the leader's epoch is {epoch}, and this server is still in {own}",
                epoch=packet.zxid.epoch,
                own=peer.current_epoch,
            )
            return [epochs]
        case PROPOSAL() if packet.txn.zxid not in peer.log:
            zxid = short(packet.txn.zxid)
            return [tr("{zxid} is new to this server and is not committed", zxid=zxid)]
    return []


def _facts_of_cut(peer: Peer, cut: Zxid) -> list[str]:
    """Say where the snapshot ends, if there is one, and what the cut would remove."""
    snapshot = peer.history.base.zxid
    zxids = {"snapshot": short(snapshot), "cut": short(cut)}
    if cut < snapshot:
        return [
            tr(
                "the snapshot ends at {snapshot}, after the truncation point {cut}",
                **zxids,
            )
        ]
    facts = []
    if snapshot.counter and cut == snapshot:
        facts.append(
            tr("the snapshot ends exactly at the truncation point {cut}", **zxids)
        )
    elif snapshot.counter:
        before = tr(
            "the snapshot ends at {snapshot}, before the truncation point {cut}",
            **zxids,
        )
        facts.append(before)
    beyond = ", ".join(short(zxid) for zxid in peer.log if zxid > cut)
    if beyond:
        facts.append(tr("after {cut}, the log has {zxids}", zxids=beyond, **zxids))
    return facts
