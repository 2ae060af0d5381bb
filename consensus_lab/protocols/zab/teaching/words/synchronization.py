"""Why a leader has chosen DIFF, TRUNC or SNAP for a learner."""

from collections.abc import Sequence

from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival
from consensus_lab.protocols.zab.learner_handler import sync_follower
from consensus_lab.protocols.zab.messages import DIFF, SNAP, TRUNC, ZERO, Zxid
from consensus_lab.protocols.zab.peer import Peer


def reason_of_sender(steps: Sequence[Arrival]) -> str | None:
    """A round has only one thought, so we explain its most drastic choice."""
    for kind in (SNAP, TRUNC, DIFF):
        for step in steps:
            reason = _reason_for(step) if isinstance(step.message, kind) else None
            if reason:
                return reason
    return None


def _reason_for(step: Arrival) -> str | None:
    leader = step.before.processes.get(step.sender)
    if not isinstance(leader, Peer) or step.to not in leader.handlers:
        return None
    promise = leader.handlers[step.to].summary
    if promise is None:
        return None

    # The leader may run a learner's rule, or a wrong one. We know only the reasons of
    # the course's rule, so that must come to the same choice.
    settings = leader.settings
    expected = sync_follower(
        leader.history, promise.zxid, settings.commit_log_count, settings.from_disk
    )
    if type(expected.queue[0]) is not type(step.message):
        return None

    if isinstance(step.message, SNAP):
        return _why_snap(leader, step.to, promise.zxid)
    if isinstance(step.message, TRUNC):
        return _why_trunc(leader, step.to, promise.zxid)
    if len(expected.queue) == 1:
        return None  # An empty DIFF says by itself that nothing is missing.
    return _why_diff(step.to, promise.zxid)


def _why_diff(learner: Address, last: Zxid) -> str:
    if last.counter == 0:  # It is the beginning of an epoch, and no write.
        return tr("{node} has no write that I lack, so a DIFF is enough.", node=learner)
    text = "{node}'s last write, {zxid}, is in my log, so a DIFF is enough."
    return tr(text, node=learner, zxid=str(last))


def _why_trunc(leader: Peer, learner: Address, last: Zxid) -> str:
    if last in leader.outstanding:
        text = "{node}'s last write, {zxid}, is not committed yet, so I send TRUNC."
    else:
        text = "{node}'s last write, {zxid}, is not in my log, so I send TRUNC."
    return tr(text, node=learner, zxid=str(last))


def _why_snap(leader: Peer, learner: Address, last: Zxid) -> str:
    history = leader.history
    committed = [txn.zxid for txn in history.log[: history.processed]]
    older = history.processed - leader.settings.commit_log_count
    missing_older = [zxid for zxid in committed[: max(0, older)] if zxid > last]

    if last.epoch > leader.epoch:  # No log has such a zxid.
        text = "{node} has asked for a snapshot, so I send SNAP."
    elif last == ZERO:
        text = "{node} has no write from which a DIFF could start, so I send SNAP."
    elif last <= history.base.zxid:
        text = "My log begins after {node}'s last zxid, {zxid}, so I send SNAP."
    elif last in committed or len(missing_older) > leader.settings.from_disk:
        text = "{node} is at {zxid}, too far behind for a DIFF, so I send SNAP."
    elif last.counter == 0:
        text = "{node}'s zxid {zxid} is no write in my log, so I send SNAP."
    elif not committed or last < committed[0]:
        text = (
            "I lack {node}'s write {zxid} and have no older one to truncate to, "
            "so I send SNAP."
        )
    else:
        text = (
            "I lack {node}'s write {zxid}, and TRUNC can't cross epochs, "
            "so I send SNAP."
        )
    return tr(text, node=learner, zxid=str(last))
