"""The tokens and speech that depend on more than the message itself.

A DIFF does not list the writes that follow it, and a response does not repeat its
request. Where the state leaves no doubt about these, the picture names them.
"""

from collections.abc import Iterator
from itertools import islice

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Names
from consensus_lab.presentation.picture import Chip, tone_number
from consensus_lab.protocols.reading import running
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.application import Actions, Counter
from consensus_lab.protocols.zab.learner_handler import Stage
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.teaching.logs import lacking_writes, last_received
from consensus_lab.protocols.zab.teaching.words.captions import RECENT
from consensus_lab.protocols.zab.teaching.words.messages import (
    diff_speech,
    promise_token,
)

Words = tuple[Chip, str]


def words_of(view: View, me: Address, peer: Peer) -> dict[tuple[Address, str], Words]:
    """A server's part of `Board.reworded`. A leader's includes its promises."""
    own: dict[type, Words | None] = {m.Response: _response(view, me, peer)}
    # A round of a recording may span a whole synchronization, so its end says little.
    if peer.leads and not isinstance(peer.history.application, Actions):
        own[m.DIFF] = _agreed_diff(view, me, peer)
    if _has_lost_newer_server(view, peer):  # Then its Closed can only be a rejection.
        speech = tr("I am closing our connection.")
        own[m.Closed] = (Chip(tr("rejected"), "red"), speech)
    reworded = {(me, kind.__name__): words for kind, words in own.items() if words}
    for learner, promise in _promises(view, me, peer):
        reworded[learner, m.ACKEPOCH.__name__] = promise
    return reworded


def _has_lost_newer_server(view: View, leader: Peer) -> bool:
    """Whether a server that is ahead has accepted a new leader's epoch, and is gone."""
    if not leader.epoch_chosen or leader.zab_state is not m.ZabState.DISCOVERY:
        return False
    lacking = lacking_writes(view, leader)
    for name, peer in running(view, Peer).items():
        has_left = peer.accepted_epoch == leader.epoch and peer.leader is None
        is_dropped = has_left and name not in leader.handlers
        if is_dropped and peer.history.last_logged in lacking:
            return True
    return False


def _promises(view: View, me: Address, leader: Peer) -> Iterator[tuple[Address, Words]]:
    """Spell out a repeated promise, and a request for a snapshot.

    If a server has promised with a write that its leader lacks, silence the other
    promises, so that this server gets the bubble.
    """
    peers = running(view, Peer)
    lacking = lacking_writes(view, leader)
    is_reported = any(
        peer.accepted_epoch == leader.epoch and peer.history.last_logged in lacking
        for peer in peers.values()
    )
    for learner, handler in leader.handlers.items():
        promise = handler.summary
        if promise is None or learner not in peers or peers[learner].leader != me:
            continue
        token = promise_token(promise)
        if promise.zxid.epoch > leader.epoch:  # No log has such a zxid.
            speech = tr("My snapshot has writes that I must delete. Send me yours.")
            yield learner, (Chip(tr("snapshot?"), "amber"), speech)
        elif promise.current_epoch == -1:
            yield learner, _repeated_promise(leader, promise)
        elif is_reported and promise.zxid not in lacking:
            yield learner, (token, "")


def _repeated_promise(leader: Peer, promise: m.ACKEPOCH) -> Words:
    if leader.zab_state is m.ZabState.DISCOVERY or promise.zxid.counter == 0:
        speech = tr(
            "I had already promised epoch {epoch}, so do not count me.",
            epoch=leader.epoch,
        )
        return promise_token(promise), speech
    zxid = str(promise.zxid)
    speech = tr("I know your epoch already. My last write is {zxid}.", zxid=zxid)
    return Chip(tr("up to {zxid}", zxid=zxid), "green"), speech


def _agreed_diff(view: View, me: Address, leader: Peer) -> Words | None:
    """The words for a leader's DIFF, if they suit all who have just got it."""
    peers = running(view, Peer)
    wordings: set[Words | None] = set()
    for name, handler in leader.handlers.items():
        learner = peers.get(name)
        if not learner or learner.leader != me or learner.sync_mode is m.SyncMode.NONE:
            if handler.stage is Stage.SYNCING:
                return None  # Its message is in flight or lost, and may differ.
        elif learner.sync_mode is m.SyncMode.DIFF and handler.summary:
            wordings.add(_diff(leader, learner, handler.summary.zxid))
    return wordings.pop() if len(wordings) == 1 else None


def _diff(leader: Peer, learner: Peer, reported: m.Zxid) -> Words | None:
    later = [txn.zxid for txn in leader.history.after(reported)]
    missing = [zxid for zxid in later if zxid not in leader.outstanding]
    if not missing:
        speech = tr("Your log already matches mine, so I have no writes to send.")
        if later:
            speech = tr("You already have every write that I have committed.")
        elif learner.history.last_logged != leader.history.last_logged:
            return None  # A broken leader may send a DIFF where it should truncate.
        elif leader.history.last_logged == m.ZERO:
            speech = tr("Both our logs are empty, so I have no writes to send.")
        return Chip(tr("0 writes")), speech
    first, last = missing[0], missing[-1]
    if last_received(learner) < last:
        return None
    writes = str(last) if first == last else f"{first}…{last}"
    return Chip(writes, tone_number(last.epoch), "hollow"), diff_speech(m.DIFF(last))


def _response(view: View, me: Address, peer: Peer) -> Words | None:
    """Say what a server's last response answers. A round draws only that one."""
    done = Chip(tr("done"), "green")
    # A recorded write is answered with its own description, which is no result.
    if isinstance(peer.history.application, Actions):
        return done, tr("Done.")
    answers = getattr(view, "answers", ())  # Only a simulated world has them.
    responses = [
        answer.message
        for answer in islice(reversed(answers), RECENT)
        if answer.sender == me and isinstance(answer.message, m.Response)
    ]
    is_serving = peer.zab_state is m.ZabState.BROADCAST  # or its log may have changed
    if not (responses and is_serving and isinstance(peer.history.application, Counter)):
        return None
    last = responses[0]
    writes = {(txn.session, txn.cxid): txn for txn in peer.history.log}
    write = writes.get((last.session, last.cxid))
    if write and isinstance(write.body, m.Members):
        return done, tr("The voters are {who}.", who=Names(write.body.voters))
    if type(last.result) is not int:
        return None
    syncs = {(sent.session, sent.cxid) for sent in responses if sent.result is None}
    previous_request = (last.session, last.cxid - 1)
    total = last.result
    if write:
        speech = tr("Your write is done. The total is now {total}.", total=total)
    elif previous_request in writes:
        speech = tr("After your write, you read a total of {total}.", total=total)
    elif previous_request in syncs:
        speech = tr("After your sync, you read a total of {total}.", total=total)
    else:
        speech = tr("You read my total, which is {total}.", total=total)
    return Chip(tr("total {total}", total=total), "green"), speech
