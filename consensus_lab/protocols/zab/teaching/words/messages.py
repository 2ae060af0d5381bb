"""What the messages and timers of ZAB are called in a picture.

`on_arrow` labels an arrow, and `on_clock` names a running timer. A `token` travels
along a message's line, and `speech` says in plain words what the message means.
`in_diagram` says what it does where its name and its zxid would mislead, as in
"TRUNC 1.1", which keeps 1.1.
"""

from typing import Any

from consensus_lab.kernel.display import brief, message_text
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip, tone_number
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.application import (
    CloseSession,
    Delete,
    Get,
    Increment,
    Put,
    Refused,
    Total,
)

LONGEST_RESULT = 12
"""A result with more characters than this does not fit on a token."""

# -- connections and timers ------------------------------------------------------------

shown(
    m.Connect,
    on_arrow=lambda _: "Connect",
    token=lambda _: Chip(tr("join?")),
    speech=lambda _: tr("May I join you?"),
)
shown(
    m.Connected,
    on_arrow=lambda _: "Connected",
    token=lambda _: Chip(tr("welcome"), "green"),
    speech=lambda _: tr("Yes, you are connected."),
)
shown(
    m.Closed,
    token=lambda _: Chip(tr("goodbye")),
    speech=lambda _: tr("I am closing our connection."),
)
shown(
    m.PING, token=lambda _: Chip(tr("alive")), speech=lambda _: tr("I am still here.")
)
shown(m.ConnectTimeout, on_clock=lambda *_: tr("the attempt to connect"))
shown(m.ReadTimeout, on_clock=lambda *_: tr("the wait for the leader"))
shown(m.InitLimit, on_clock=lambda *_: tr("the wait for a quorum"))
shown(m.Tick, on_clock=lambda *_: tr("the next ping"))


# -- phase 1, discovery ----------------------------------------------------------------


def _epoch_token(zxid: m.Zxid, sign: str = "") -> Chip:
    return Chip(tr("epoch {number}", number=zxid.epoch) + sign, tone_number(zxid.epoch))


def _info_speech(info: m.FOLLOWERINFO | m.OBSERVERINFO) -> str:
    return tr("The last epoch that I promised is {epoch}.", epoch=info.zxid.epoch)


def _info_in_diagram(info: m.FOLLOWERINFO | m.OBSERVERINFO) -> str:
    name = type(info).__name__
    return tr("{name}: had epoch {epoch}", name=name, epoch=info.zxid.epoch)


shown(
    m.FOLLOWERINFO,
    m.OBSERVERINFO,
    in_diagram=_info_in_diagram,
    token=lambda info: _epoch_token(info.zxid),
    speech=_info_speech,
)


def _leaderinfo_speech(info: m.LEADERINFO) -> str:
    return tr(
        "I propose epoch {epoch}. Promise to ignore older leaders.",
        epoch=info.zxid.epoch,
    )


shown(
    m.LEADERINFO,
    in_diagram=lambda info: tr("LEADERINFO: new epoch {epoch}", epoch=info.zxid.epoch),
    token=lambda info: _epoch_token(info.zxid, "?"),
    speech=_leaderinfo_speech,
)


def promise_token(ack: m.ACKEPOCH) -> Chip:
    """A server that had accepted the epoch before promises nothing to this leader."""
    if ack.current_epoch == -1:
        return Chip(tr("no promise"), "amber")
    return Chip(tr("promise"), "green")


def _ackepoch_speech(ack: m.ACKEPOCH) -> str:
    if ack.current_epoch == -1:
        return tr("I had already promised your epoch, so do not count me.")
    if ack.zxid == m.ZERO:
        return tr("I promise to ignore older leaders. My log is empty.")
    if ack.zxid.counter == 0:  # it is no write, but the start of an epoch
        return tr(
            "You have my promise. I report the start of epoch {epoch}.",
            epoch=ack.zxid.epoch,
        )
    return tr(
        "I promise to ignore older leaders. My last write is {zxid}.",
        zxid=str(ack.zxid),
    )


def _ackepoch_in_diagram(ack: m.ACKEPOCH) -> str:
    if ack.current_epoch == -1:
        return tr("ACKEPOCH: no promise")
    if ack.zxid == m.ZERO:
        return tr("ACKEPOCH: empty log")
    return tr("ACKEPOCH: last zxid {zxid}", zxid=str(ack.zxid))


shown(
    m.ACKEPOCH,
    in_diagram=_ackepoch_in_diagram,
    token=promise_token,
    speech=_ackepoch_speech,
)


# -- phase 2, synchronization ----------------------------------------------------------


def diff_speech(diff: m.DIFF) -> str:
    if diff.zxid.counter == 0:  # it is no write, but the start of an epoch
        return tr("Your log needs no change.")
    return tr(
        "Catch up to {zxid}: I will send any writes that you lack.", zxid=str(diff.zxid)
    )


def _diff_in_diagram(diff: m.DIFF) -> str:
    if diff.zxid.counter == 0:  # it is no write, but the start of an epoch
        return tr("DIFF: nothing to add")
    return tr("DIFF: catch up to {zxid}", zxid=str(diff.zxid))


def _snap_in_diagram(snap: m.SNAP) -> str:
    if snap.zxid.counter == 0:
        return tr("SNAP: replace all data")
    return tr("SNAP: all data up to {zxid}", zxid=str(snap.zxid))


shown(
    m.DIFF,
    in_diagram=_diff_in_diagram,
    token=lambda _: Chip(tr("catch up")),
    speech=diff_speech,
)
shown(
    m.SNAP,
    in_diagram=_snap_in_diagram,
    token=lambda snap: Chip(tr("snapshot"), tone_number(snap.zxid.epoch)),
    speech=lambda _: tr("This snapshot of my data will replace all that you have."),
)


def _trunc_speech(trunc: m.TRUNC) -> str:
    if trunc.zxid == m.ZERO:
        return tr("Truncate your log: delete every write.")
    if trunc.zxid.counter == 0:  # it is no write, but the start of an epoch
        return tr(
            "Truncate your log: delete every write from epoch {epoch} on.",
            epoch=trunc.zxid.epoch,
        )
    return tr(
        "Truncate your log: delete every write after {zxid}.", zxid=str(trunc.zxid)
    )


def _trunc_in_diagram(trunc: m.TRUNC) -> str:
    if trunc.zxid == m.ZERO:
        return tr("TRUNC: delete every write")
    return tr("TRUNC: delete after {zxid}", zxid=str(trunc.zxid))


shown(
    m.TRUNC,
    in_diagram=_trunc_in_diagram,
    token=lambda _: Chip(tr("truncate"), "amber"),
    speech=_trunc_speech,
)


shown(m.CurrentEpoch, on_lane=lambda record: f"CurrentEpoch {record.epoch}")


def _newleader_speech(newleader: m.NEWLEADER) -> str:
    epoch = newleader.zxid.epoch
    return tr("I am your new leader. Enter epoch {epoch} with me.", epoch=epoch)


shown(
    m.NEWLEADER,
    in_diagram=lambda new: tr("NEWLEADER: enter epoch {epoch}", epoch=new.zxid.epoch),
    token=lambda new: _epoch_token(new.zxid),
    speech=_newleader_speech,
)
shown(
    m.UPTODATE,
    in_diagram=lambda _: tr("UPTODATE: serve clients"),
    token=lambda _: Chip(tr("up to date"), "green"),
    speech=lambda _: tr("You are up to date, so you may serve clients."),
)


# -- phase 3, broadcast ----------------------------------------------------------------


def _write_token(zxid: m.Zxid) -> Chip:
    """A committed write, drawn like its box in a log."""
    return Chip(str(zxid), tone_number(zxid.epoch), "solid")


def _proposal_token(proposal: m.PROPOSAL) -> Chip:
    zxid = proposal.txn.zxid
    return Chip(tr("store {zxid}", zxid=str(zxid)), tone_number(zxid.epoch), "hollow")


def _proposal_speech(proposal: m.PROPOSAL) -> str:
    if isinstance(proposal.txn.body, m.Members):
        return tr(
            "Store write {zxid}, which makes {who} the voters.",
            zxid=str(proposal.txn.zxid),
            who=tr(", ").join(proposal.txn.body.voters),
        )
    return tr("Store write {zxid}.", zxid=str(proposal.txn.zxid))


shown(
    m.PROPOSAL,
    token=_proposal_token,
    speech=_proposal_speech,
    also_called=("proposes", "the proposal", "neither proposal"),
)


def _ack_token(ack: m.ACK) -> Chip:
    if ack.zxid.counter == 0:
        return Chip(tr("in sync"), "green")
    return Chip(str(ack.zxid), "green", label=tr("stored"))


def _ack_speech(ack: m.ACK) -> str:
    if ack.zxid.counter == 0:
        return tr(
            "My log is in sync with yours, and I am in epoch {epoch}.",
            epoch=ack.zxid.epoch,
        )
    return tr("I have stored write {zxid}.", zxid=str(ack.zxid))


def _ack_in_diagram(ack: m.ACK) -> str:
    if ack.zxid.counter == 0:  # it answers NEWLEADER or UPTODATE, and no proposal
        return tr("ACK: in epoch {epoch}", epoch=ack.zxid.epoch)
    return message_text(ack)


shown(m.ACK, in_diagram=_ack_in_diagram, token=_ack_token, speech=_ack_speech)


def _commit_token(zxid: m.Zxid) -> Chip:
    """A bare zxid would look like a write for a server that has stored it already."""
    return _write_token(zxid)._replace(label=tr("commit"))


def _commit_speech(commit: m.COMMIT) -> str:
    return tr("Write {zxid} is committed. Apply it.", zxid=str(commit.zxid))


shown(m.COMMIT, token=lambda sent: _commit_token(sent.zxid), speech=_commit_speech)


shown(m.Txn, on_lane=lambda txn: tr("applies {zxid}", zxid=str(txn.zxid)))


def _inform_speech(inform: m.INFORM) -> str:
    return tr("Here is write {zxid}. It is committed.", zxid=str(inform.txn.zxid))


shown(
    m.INFORM,
    token=lambda sent: _commit_token(sent.txn.zxid),
    speech=_inform_speech,
)


# -- clients' requests -----------------------------------------------------------------


def _operation_token(operation: Any) -> Chip:
    match operation:
        case Increment(int(amount)):
            return Chip(tr("add {amount}", amount=amount), look="hollow")
        case Put(key, value):
            return Chip(f"{key}={brief(value)}", look="hollow")
    return Chip(tr("write"), look="hollow")


def _write_speech(request: m.WriteRequest) -> str:
    match request.operation:
        case Increment(amount):
            return tr("Please add {amount} to the total.", amount=amount)
        case Put(key, value):
            return tr("Please set {key} to {value}.", key=key, value=brief(value))
        case Delete(key):
            return tr("Please delete {key}.", key=key)
        case CloseSession():
            return tr("Please end session {session}.", session=request.session)
        case m.Reconfig(voters):
            return tr("Please make {who} the voters.", who=tr(", ").join(voters))
    return tr("Please carry out this write.")


shown(
    m.WriteRequest,
    on_arrow=lambda request: message_text(request.operation),
    token=lambda request: _operation_token(request.operation),
    speech=_write_speech,
)


def _read_speech(request: m.ReadRequest) -> str:
    if isinstance(request.query, Get):
        return tr("What is the value of {key}?", key=request.query.key)
    if isinstance(request.query, Total) or request.query == "Total":  # as stories say
        return tr("What is the total?")
    return tr("What does your data say?")


shown(m.ReadRequest, token=lambda _: Chip(tr("read?")), speech=_read_speech)
shown(
    m.SyncRequest,
    token=lambda _: Chip(tr("catch up!")),
    speech=lambda _: tr("Please catch up with your leader."),
)
shown(
    m.SYNC,
    token=lambda _: Chip(tr("caught up")),
    speech=lambda _: tr("You have caught up with all commits up to your request."),
)


def _request_label(request: m.REQUEST) -> str:
    if request.type == m.SYNC_TYPE:
        return "REQUEST (sync)"
    return f"REQUEST ({message_text(request.request)})"


def _request_token(request: m.REQUEST) -> Chip:
    is_sync = request.type == m.SYNC_TYPE
    return Chip(tr("any news?")) if is_sync else _operation_token(request.request)


def _request_speech(request: m.REQUEST) -> str:
    if request.type == m.SYNC_TYPE:
        return tr("Any news? Tell me when I have every committed write.")
    return tr("My client asks for this write.")


shown(m.REQUEST, on_arrow=_request_label, token=_request_token, speech=_request_speech)


# -- sessions --------------------------------------------------------------------------


def _session_token(is_open: bool | None) -> Chip:
    if is_open is None:
        return Chip(tr("open?"))
    return Chip(tr("open"), "green") if is_open else Chip(tr("closed"), "red")


def _session_speech(session: int, is_open: bool | None) -> str:
    """A question about a session if `is_open` is None, and otherwise its answer."""
    if is_open is None:
        return tr("Is session {session} still open?", session=session)
    if is_open:
        return tr("Session {session} is still open.", session=session)
    return tr("Session {session} is closed.", session=session)


def _revalidate_speech(sent: m.REVALIDATE) -> str:
    if sent.valid is None:
        return tr(
            "My client asks if session {session} is open. Only you decide that.",
            session=sent.session,
        )
    return _session_speech(sent.session, sent.valid)


shown(
    m.ConnectRequest,
    on_arrow=lambda request: tr("session {session}", session=request.session),
    token=lambda _: _session_token(None),
    speech=lambda request: _session_speech(request.session, None),
)
shown(
    m.REVALIDATE,
    on_arrow=lambda sent: f"REVALIDATE ({_session_token(sent.valid).text})",
    token=lambda sent: _session_token(sent.valid),
    speech=_revalidate_speech,
)


# -- the answers to clients ------------------------------------------------------------


def _response_label(response: m.Response) -> str:
    if response.cxid == 0:  # the answer to a ConnectRequest
        return tr("session open") if response.result else tr("session closed")
    if isinstance(response.result, int | str):
        return message_text(response)
    return "Response"


def _has_short_result(response: m.Response) -> bool:
    result = response.result
    return isinstance(result, int | str) and len(str(result)) <= LONGEST_RESULT


def _response_token(response: m.Response) -> Chip:
    if response.cxid == 0 and isinstance(response.result, bool):
        return _session_token(response.result)
    if isinstance(response.result, Refused):
        return Chip(tr("rejected"), "red")
    if _has_short_result(response):
        return Chip(tr("result {value}", value=brief(response.result)), "green")
    return Chip(tr("done"), "green")


def _response_speech(response: m.Response) -> str:
    if response.cxid == 0 and isinstance(response.result, bool):
        return _session_speech(response.session, response.result)
    if isinstance(response.result, Refused):
        return tr("Your request is rejected.")
    if _has_short_result(response):
        return tr("Done. The result is {value}.", value=brief(response.result))
    return tr("Done.")


shown(
    m.Response, on_arrow=_response_label, token=_response_token, speech=_response_speech
)
shown(
    m.ConnectionLoss,
    token=lambda _: Chip(tr("no result"), "amber"),
    speech=lambda _: tr("I cannot tell whether your request was done."),
)


# -- reconfiguration -------------------------------------------------------------------

shown(
    m.Proposed,
    token=lambda _: Chip(tr("members")),
    speech=lambda _: tr("This is my latest list of members."),
)
shown(
    m.Activated,
    token=lambda _: Chip(tr("members")),
    speech=lambda _: tr("This list of members is in force."),
)


def _activation_speech(_: object) -> str:
    return tr("The new list of voters is committed. Use it.")


shown(
    m.COMMITANDACTIVATE,
    token=lambda sent: _commit_token(sent.zxid),
    speech=_activation_speech,
)
shown(
    m.INFORMANDACTIVATE,
    token=lambda sent: _write_token(sent.txn.zxid),
    speech=_activation_speech,
)
