"""The requirements that the grader checks for the rules of lesson 06.

A requirement is a randomized test. It plays all other servers, leads the student's
server through an election and the first phases, and then tests the rule.

It draws its case with `pick`, where an option that is listed twice is taken twice as
often. After a failure, the grader looks for a simpler case by trying the first options.
Steps inside `quietly` only prepare the case, so the report leaves them out.
"""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import consensus_lab.protocols.zab.teaching.exercises.reports  # noqa: F401
from consensus_lab.grading.promises import due, samples
from consensus_lab.grading.promises.judge import LONG
from consensus_lab.grading.promises.reaction import Reaction
from consensus_lab.grading.promises.short_forms import Short, short
from consensus_lab.grading.promises.single_node import (
    SingleNode,
    pick,
    shuffled,
    subset,
)
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.kernel import CLIENT, Address, Append, Context, Force
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.election.messages import (
    FinalizeWait,
    Notification,
    State,
    Vote,
)
from consensus_lab.protocols.zab import cast
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.application import Increment, Total
from consensus_lab.protocols.zab.learner_handler import Stage
from consensus_lab.protocols.zab.messages import (
    ACK,
    COMMIT,
    NEWLEADER,
    PROPOSAL,
    Txn,
    Zxid,
)
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.sim import RuleFailed

LOGS = ("", "1.1", "1.3", "1.2/2.1", "1.11", "1.3/9.2/10.1")
"""The logs with which a case may begin. "1.2/2.1" stands for 1.1, 1.2 and 2.1."""
EPOCHS = (0, 1, 2, 3, 9, 10, 255, 256, 2**16, 2**30)
WEIGHTS = (
    *(("1",) * size for size in (3, 2, 4, 5, 6, 1)),
    ("1", "3", "1"),
    ("2", "1", "1", "0"),
)
"""The weights of the servers: six plain ensembles, and two with unequal votes."""
LEADER = "n3"
"""The leader in the cases where the student's server n1 is a follower."""


def _student_server(trial: Trial, size: int, log: str, **parameters: Any) -> SingleNode:
    """The student's server n1, in an ensemble whose servers all have this log."""
    logs = (log,) * size
    # Without `ticking`, the servers send no pings. `trial.kind` is the student's class.
    ensemble = cast(size, logs=logs, ticking=False, peer=trial.kind, **parameters)
    return SingleNode(trial, ensemble, "n1")


def _log_in_words(node: SingleNode) -> Short:
    """The server's present log, for the report of a failing case."""

    def describe(log: tuple[Zxid, ...]) -> str:
        return tr("the log {log}", log=short(log)) if log else tr("an empty log")

    return Short(node.process.log, describe)


def _txn(epoch: int, counter: int) -> Txn:
    """Make up a transaction with this zxid."""
    body = Total(1000 * epoch + counter)  # sets the counter to a value of its own
    return Txn(Zxid(epoch, counter), session=0, cxid=counter, body=body)


# -- making the student's server a leader ----------------------------------------------


def _elect(node: SingleNode) -> None:
    """Let all other voters support the student's server, so that it is elected.

    `node.hears` delivers a message to that server, and `node.fires` fires its timer.
    """
    with node.quietly():
        for other in node.others:
            if other in node.process.quorum.members:
                node.hears(other, node.process.my_notification())
        node.fires(FinalizeWait())


def _register(
    node: SingleNode, learner: Address, accepted_epoch: int = 0, connection: int = 1
) -> None:
    """Let a learner connect, and report the epoch that it has accepted."""
    with node.quietly():
        node.hears(learner, m.Connect(connection))
    is_voter = learner in node.process.quorum.members
    info_class = m.FOLLOWERINFO if is_voter else m.OBSERVERINFO
    node.hears(learner, info_class(Zxid(accepted_epoch, 0), sid=int(learner[1:])))


def _establish(node: SingleNode, learners: Sequence[Address]) -> None:
    """Take the server to the broadcast phase, with learners that have the same log."""
    _elect(node)
    leader = node.process
    with node.quietly():
        epoch_ack = m.ACKEPOCH(leader.history.last_processed, leader.current_epoch)
        for learner in learners:
            _register(node, learner)
        for learner in learners:
            node.hears(learner, epoch_ack)
        node.hears_itself()
        for learner in learners:
            node.hears(learner, ACK(Zxid(leader.epoch, 0)))  # the ACK of NEWLEADER


def _write(node: SingleNode, count: int) -> list[Zxid]:
    """Submit this many writes, and return the zxids of all uncommitted proposals."""
    with node.quietly():
        for _ in range(count):
            cxid = node.process.last_proposed.counter + 1
            node.hears(CLIENT, m.WriteRequest(1, cxid, Increment()))  # of session 1
    return list(node.process.outstanding)


# -- the leader chooses an epoch -------------------------------------------------------


def chooses_the_next_epoch(trial: Trial) -> None:
    """The new epoch is one more than the highest that a quorum has accepted.

    The order in which the epochs are reported must not matter.
    """
    size = pick(trial, (3, 1, 2, 4, 5, 7, 9))
    reported_epochs = [pick(trial, EPOCHS)]
    for _ in range(size // 2):  # with the leader, these followers are a majority
        highest = max(reported_epochs)
        # In the simplest case, a report differs from the epoch proposed so far.
        options = (highest + 4, *EPOCHS, reported_epochs[-1], highest + 1)
        reported_epochs.append(pick(trial, options))
    chooses_the_epoch_after(trial, reported_epochs, size)


REPORTS = samples.mixtures((0, 1, 3))
"""Every sequence of up to three of these epochs, for `chooses_the_epoch_after`."""


def chooses_the_epoch_after(
    trial: Trial, reported: Sequence[int], size: int = 0
) -> None:
    """The new epoch is one more than the highest of the `reported` accepted epochs.

    The first of them is the leader's own. Without a `size`, the ensemble is just so
    large that the servers which report are a majority.
    """
    size = size or 2 * len(reported) - 1
    leader_epoch = reported[0]
    trial.given(
        "with {count} servers and its own accepted epoch {epoch}",
        count=size,
        epoch=leader_epoch,
    )
    node = _student_server(trial, size, log="", accepted=(str(leader_epoch),) * size)
    _elect(node)
    # The leader keeps no list of the reports, and any of them may decide the epoch.
    trial.facts = [tr("the leader has accepted epoch {epoch}", epoch=leader_epoch)]
    for follower, epoch in zip(node.others, reported[1:], strict=False):
        report = tr("{node} has accepted epoch {epoch}", node=follower, epoch=epoch)
        trial.facts = [*trial.facts, report]
        _register(node, follower, epoch)
    why = tr(
        "It must be the first epoch after all accepted epochs. A server's promise "
        "doesn't count for an epoch that it has already accepted."
    )
    epoch = max(reported) + 1
    if isinstance(node.process.epoch, int) and node.process.epoch > epoch:
        why = tr("It must be the first epoch after all accepted epochs.")
    mistake = tr(
        "Your leader chose epoch {found} instead of {expected}.",
        found=node.process.epoch,
        expected=epoch,
    )
    node.has("epoch", epoch, why, plainly=mistake)


# -- the leader compares the logs ------------------------------------------------------


def compares_the_logs(trial: Trial) -> None:
    """A follower is ahead exactly when its (currentEpoch, last zxid) is the greater."""
    log = pick(trial, LOGS[1:])
    last = _student_server(trial, 3, log).process.history.last_processed
    # In the epochs after that of the last zxid, nothing was written.
    epoch = last.epoch + pick(trial, (0, 1, 2))
    follower_epoch = pick(trial, (epoch, epoch + 1, epoch - 1))
    zxids = (
        last,
        Zxid(last.epoch, last.counter + 1),
        Zxid(last.epoch, last.counter + 9),
        Zxid(last.epoch, max(1, last.counter - 1)),
        Zxid(last.epoch + 1, 1),
        m.ZERO,
    )
    # No log has a transaction from an epoch after its server's currentEpoch.
    zxid = pick(trial, [zxid for zxid in zxids if zxid.epoch <= follower_epoch])
    accepted = max(epoch, follower_epoch)
    trial.given(
        "with the current epoch {epoch} and the last zxid {zxid}",
        epoch=epoch,
        zxid=Short(last),
    )
    node = _student_server(
        trial, 3, log, epochs=(str(epoch),) * 3, accepted=(str(accepted),) * 3
    )
    _elect(node)
    with node.quietly():
        _register(node, "n2", accepted)

    ack = m.ACKEPOCH(zxid, follower_epoch)
    answer = bool(node.process.clone().is_ahead(ack))
    node.hears("n2", ack)
    if answer != ((follower_epoch, zxid) > (epoch, last)):
        trial.fail(
            "it returned {answer}. {why}",
            due.returns(not answer),
            answer=answer,
            plainly=tr(
                "Your leader rejected a follower whose log is not ahead."
                if answer
                else "Your leader did not notice that a follower's log is ahead."
            ),
            why=_why_ahead_or_not(ack, epoch, last),
        )


UNUSUAL_REPORTS = (
    m.ACKEPOCH(m.ZERO, 0),
    m.ACKEPOCH(Zxid(1, 1), 1),
    m.ACKEPOCH(Zxid(2, 1), 0),  # It crashed after the history, and before the epoch.
    m.ACKEPOCH(Zxid(1, 2), -1),  # It had accepted the new epoch before.
)


def compares_unusual_logs(trial: Trial, log: str, ack: m.ACKEPOCH) -> None:
    """The same holds for a leader's empty `log`, and for the UNUSUAL_REPORTS."""
    leader = _student_server(trial, 3, log).process
    own_history = (leader.current_epoch, leader.history.last_processed)
    answer = bool(leader.is_ahead(ack))
    trial.require(
        answer == ((ack.current_epoch, ack.zxid) > own_history),
        "it returned {answer}. {why}",
        due.returns(not answer),
        answer=answer,
        why=_why_ahead_or_not(ack, *own_history),
    )


def _why_ahead_or_not(ack: m.ACKEPOCH, epoch: int, last: Zxid) -> str:
    if ack.current_epoch > epoch:
        return tr(
            "The follower has entered a later epoch, so its log is ahead, whatever its "
            "last zxid is."
        )
    if ack.current_epoch < epoch:
        return tr(
            "The follower's log is from an earlier epoch, so it is not ahead, whatever "
            "its last zxid is."
        )
    if ack.zxid > last:
        return tr(
            "Both are in the same epoch, and the follower has transactions that the "
            "leader lacks. They may be committed."
        )
    return tr(
        "Both are in the same epoch, and the leader has every transaction that the "
        "follower has."
    )


# -- the leader commits ----------------------------------------------------------------


def commits_in_order(trial: Trial) -> None:
    """A proposal is committed exactly when it is the oldest and a quorum has it.

    The student's server leads, and gets the ACKs for a few proposals in a random order.
    `trial.given` and `trial.step` describe the case for the report of a failure.
    """
    weights = pick(trial, WEIGHTS)
    trial.given("with {count} servers", count=len(weights))
    if set(weights) != {"1"}:
        trial.given(
            "with servers whose weights are {weights}", weights=", ".join(weights)
        )
    log = pick(trial, LOGS[:3])  # one of the short logs
    node = _student_server(trial, len(weights), log, weights=weights)
    servers = (node.me, *node.others)
    _establish(node, node.others)

    # Sometimes commit eight writes first, so that the counter goes from 9 to 10.
    for _ in range(pick(trial, (0, 0, 8))):
        for zxid in _write(node, count=1):
            with node.quietly():
                for server in servers:
                    _acknowledge(trial, node, server, zxid)

    zxids = _write(node, pick(trial, (1, 2, 3)))
    trial.step("it proposes {zxids}", zxids=Short(zxids))
    acks = shuffled(trial, [(server, zxid) for zxid in zxids for server in servers])
    not_on_own_disk = list(zxids)
    for server, zxid in acks:
        if server == node.me:
            # The leader's own ACKs keep their order, because its disk writes in order.
            zxid = not_on_own_disk.pop(0)
        _acknowledge(trial, node, server, zxid)


def _acknowledge(trial: Trial, node: SingleNode, server: Address, zxid: Zxid) -> None:
    """Check what the student's rule says about an ACK, and then deliver that ACK.

    The check comes first, because a leader cannot go on after a commit out of order.
    """
    if zxid in node.process.outstanding:
        _check_may_commit(trial, node, server, zxid)
    node.hears(server, ACK(zxid))


def _check_may_commit(
    trial: Trial, node: SingleNode, server: Address, zxid: Zxid
) -> None:
    """Check the student's `may_commit`, as if `server` had just acknowledged `zxid`.

    The rule runs on a copy of the leader. It must give the right answer, and change
    nothing. `outstanding` has the ACKs so far for each uncommitted proposal.
    """
    leader = node.process
    acks = {proposal: set(voters) for proposal, voters in leader.outstanding.items()}
    acks[zxid].add(server)
    copy = leader.clone()
    copy.outstanding[zxid].add(server)

    answer = bool(copy.may_commit(zxid))
    has_quorum = leader.quorum.reached(acks[zxid])
    oldest = min(acks)
    if answer != (has_quorum and zxid == oldest):
        why = _why_commit_or_not(zxid, oldest, has_quorum)
        # Deliver the ACK anyway, so that the student's replay ends with it. A commit
        # out of order fails an assertion in the leader, but we have a better message.
        with node.quietly(), suppress(AssertionError):
            node.hears(server, ACK(zxid))
        trial.step(
            "{zxid} has ACKs from {servers}",
            servers=Short(acks[zxid]),
            zxid=Short(zxid),
        )
        trial.fail(
            "it returned {answer}. {why}",
            due.returns(not answer),
            plainly=_wrong_moment(zxid, acks[zxid], answer),
            answer=answer,
            why=why,
        )

    is_unchanged = (
        list(copy.outstanding.items()) == list(acks.items())
        and copy.last_committed == leader.last_committed
        and copy.log == leader.log
        and len(copy.history.pending) == len(leader.history.pending)
    )
    trial.require(
        is_unchanged,
        "it changed the leader's proposals. This rule may only answer, because "
        "another rule does the committing.",
        must="leaves the leader's proposals unchanged",
    )


def _wrong_moment(zxid: Zxid, acks: set[Address], commits: bool) -> str:
    values = {"zxid": Short(zxid), "nodes": ", ".join(sorted(acks))}
    if commits:
        return tr(
            "Your leader commits {zxid} too early, with ACKs from {nodes}.", **values
        )
    return tr(
        "Your leader does not commit {zxid}, despite ACKs from {nodes}.", **values
    )


def _why_commit_or_not(zxid: Zxid, oldest: Zxid, has_quorum: bool) -> str:
    if not has_quorum:
        return tr(
            "These servers are not a quorum. The other servers could elect a leader "
            "that lacks the transaction."
        )
    if zxid != oldest:
        return tr(
            "{zxid} is not committed yet, and transactions are committed in order.",
            zxid=Short(oldest),
        )
    return tr(
        "These servers are a quorum, and no earlier proposal is waiting. The other "
        "servers may never reply."
    )


# -- the leader synchronizes a learner -------------------------------------------------

OBSERVER = "n6"


def synchronises(trial: Trial, backlog: bool = False) -> None:
    """A learner gets what it lacks, the open proposals if it votes, and NEWLEADER.

    A learner is a follower or an observer. When it reconnects, the student's leader
    must also forget its old ACKs. With `backlog`, hundreds of proposals are open.
    """
    node = _leader_of_six(trial)
    leader = node.process
    pending = _write(node, LONG if backlog else pick(trial, (0, 1, 2, 3)))
    # n5 and n6 connect for the first time, and n2 and n4 connect again.
    learner = pick(trial, ("n5", "n4", OBSERVER, "n2"))
    if learner == OBSERVER:
        role = tr("the observer {node}", node=learner)
    else:
        role = tr("the follower {node}", node=learner)
    log = _log_in_words(node)
    trial.given("for {learner}, at a leader with {log}", learner=role, log=log)
    if pending:
        trial.step("it proposes {zxids}", zxids=Short(pending))
    for follower in subset(trial, ("n2", "n4")):
        acknowledged_count = pick(trial, (1, 3))
        for zxid in pending[:acknowledged_count]:
            node.hears(follower, ACK(zxid))
    acks_of_others = {
        zxid: voters - {learner} for zxid, voters in leader.outstanding.items()
    }

    last_zxid = pick(trial, (Zxid(0, 0), *leader.log[-6:], Zxid(1, 12)))
    # The learner connects, and reports that its log ends at `last_zxid`.
    _check_packets_of_sync(node, learner, last_zxid)
    why = tr(
        "In any other stage, it misses proposals or counts as up to date too early."
    )
    node.must(
        leader.handlers[learner].stage is Stage.SYNCING,
        why,
        due.has(f"handlers[{learner}].stage", Stage.SYNCING),
        plainly=tr("Your leader did not set the learner's stage to Stage.SYNCING."),
    )
    why = tr(
        "The learner may truncate entries that it has acknowledged, so its old ACKs "
        "must not count."
    )
    mistake = ""
    if any(learner in voters for voters in leader.outstanding.values()):
        mistake = tr("Your leader still counts an old ACK from {node}.", node=learner)
    else:
        why = tr("Only the old ACKs of this learner may be discarded.")
    node.has("outstanding", acks_of_others, why, plainly=mistake)


def _leader_of_six(trial: Trial) -> SingleNode:
    """An established leader with the followers n2 to n4, and up to two commits."""
    log = pick(trial, LOGS)
    # The window is how many committed transactions the leader keeps in memory for a
    # DIFF. 500 is ZooKeeper's default.
    window = pick(trial, (500, 2))
    node = _student_server(trial, 6, log, observers=(OBSERVER,), window=window)
    _establish(node, ["n2", "n3", "n4"])
    for zxid in _write(node, pick(trial, (0, 1, 2))):
        with node.quietly():
            for server in ("n1", "n2", "n3"):
                node.hears(server, ACK(zxid))
    return node


def _check_packets_of_sync(node: SingleNode, learner: Address, last_zxid: Zxid) -> None:
    """Let a learner connect and report its last zxid, and check what it is sent."""
    leader = node.process
    with node.quietly():
        _register(node, learner, connection=2)
    # `Peer` has the correct rule, whatever the student's class overrides.
    expected_catch_up = Peer.choose_sync(leader, last_zxid).queue
    open_txns = [] if learner == OBSERVER else leader.history.pending
    proposals = [PROPOSAL(txn) for txn in open_txns]

    turn = node.hears(learner, m.ACKEPOCH(last_zxid, last_zxid.epoch))
    newleader = NEWLEADER(Zxid(leader.epoch, 0))
    sent = turn.sent(to=learner)
    beginning = sent[: len(expected_catch_up)]
    rest = sent[len(expected_catch_up) :]
    sent_to_nobody_else = sent == turn.sent()
    why = tr("The learner must first receive the history that it lacks.")
    mistake = ""
    if not sent_to_nobody_else:
        mistake = tr("Your leader sent packets to a server other than the learner.")
    elif all(packet in sent for packet in expected_catch_up):
        mistake = tr("Your leader sent its packets in the wrong order.")
    node.must(
        beginning == expected_catch_up and sent_to_nobody_else,
        why,
        *(due.sends(packet, [learner]) for packet in expected_catch_up),
        plainly=mistake,
    )
    why = tr("The learner needs NEWLEADER in order to enter the epoch.")
    node.must(
        rest.count(newleader) == 1,
        why,
        due.sends(newleader, [learner]),
        due.nothing_else("sends", type(newleader)),
    )
    others = [packet for packet in rest if packet != newleader]
    _check_open_proposals(node, learner, others, proposals)
    # `self.queue` sends eagerly, which means without waiting for the disk.
    node.must(
        all(outgoing.eager for outgoing in turn.left),
        tr("Later packets may overtake them."),
        due.does(tr("sends all packets with self.queue")),
        plainly=tr("Your leader sent packets without self.queue."),
    )


def _check_open_proposals(
    node: SingleNode, learner: Address, packets: list[Any], proposals: list[PROPOSAL]
) -> None:
    """Apart from the history and NEWLEADER, the `packets` are just these proposals."""
    sent_proposals = [packet for packet in packets if isinstance(packet, PROPOSAL)]
    mistake = ""
    if learner == OBSERVER:
        why = tr("An observer gets no proposals that are still open.")
        mistake = tr("Your leader sent an open proposal to an observer.")
    else:
        why = tr(
            "A follower needs each open proposal once, in order, before its COMMIT "
            "arrives."
        )
        if all(proposal in sent_proposals for proposal in proposals):
            mistake = tr("Your leader did not send just the open proposals, in order.")
    demands = [due.sends(proposal, [learner]) for proposal in proposals]
    if not proposals:
        demands = [due.does(tr("sends no open proposal"))]
        demands += [due.blames("sends", packet) for packet in sent_proposals]
    node.must(sent_proposals == proposals, why, *demands, plainly=mistake)

    for packet in packets:
        if not isinstance(packet, PROPOSAL):
            node.must(
                False,
                tr("The learner gets only its history, open proposals and NEWLEADER."),
                due.does(tr("sends nothing else")),
                due.blames("sends", packet),
                plainly=tr(
                    "Your leader sent an extra {kind}.", kind=type(packet).__name__
                ),
            )


# -- making the student's server a follower --------------------------------------------


def _follow(node: SingleNode, epoch: int) -> None:
    """Let the student's server find the leader, and accept the leader's epoch."""
    # The leader's log ends late in the previous epoch. The counter 99 is arbitrary.
    leader_vote = Vote(epoch - 1, Zxid(epoch - 1, 99), sid=int(LEADER[1:]))
    with node.quietly():
        for other in node.others:
            state = State.LEADING if other == LEADER else State.FOLLOWING
            clock = node.process.logical_clock
            node.hears(other, Notification(state, leader_vote, clock))
        node.hears(LEADER, m.Connected(node.process.connection))
        node.hears(LEADER, m.LEADERINFO(Zxid(epoch, 0)))


def _follower(
    trial: Trial, logs: Sequence[str] = LOGS, **parameters: Any
) -> tuple[SingleNode, int]:
    """Return a follower that is about to be synchronized, and its leader's epoch.

    The follower is the student's server. `parameters` are passed on to `cast`.
    """
    node = _student_server(trial, 3, pick(trial, logs), **parameters)
    epoch: int = node.process.current_epoch + pick(trial, (1, 2, 9))
    log = _log_in_words(node)
    trial.given("with {log}, in the new epoch {epoch}", log=log, epoch=epoch)
    _follow(node, epoch)
    return node, epoch


# -- the follower logs a proposal ------------------------------------------------------


def logs_then_acknowledges(trial: Trial) -> None:
    """Each proposal is logged once, acknowledged when it is on disk, and applied only
    at its COMMIT.
    """
    node, epoch = _follower(trial)
    expected_log = list(node.process.log)
    proposed_count = pick(trial, (0, 0, 1, 2))
    uncommitted = [_txn(epoch, counter) for counter in range(1, proposed_count + 1)]
    with node.quietly():
        node.hears(LEADER, m.DIFF(node.process.history.last_processed))
        for txn in uncommitted:
            node.hears(LEADER, PROPOSAL(txn))
        node.hears(LEADER, NEWLEADER(Zxid(epoch, 0)))

    # The follower must log the proposals so far when it gets UPTODATE. After that, the
    # leader sends a random mixture of proposals and commits. `newly_logged` has the
    # transactions that the next packet must make the follower log and acknowledge.
    packet: m.UPTODATE | PROPOSAL | COMMIT = m.UPTODATE()
    newly_logged = list(uncommitted)
    for _ in range(14):
        turn = node.hears(LEADER, packet)
        _check_acks(
            node, turn, newly_logged, is_uptodate=isinstance(packet, m.UPTODATE)
        )
        expected_log += [txn.zxid for txn in newly_logged]
        _check_logged(node, newly_logged, tuple(expected_log))
        _check_not_applied(node, turn, uncommitted)

        commits_next = bool(uncommitted) and pick(trial, (False, False, True))
        if commits_next:
            packet = COMMIT(uncommitted.pop(0).zxid)
            newly_logged = []
        else:
            proposed_count += 1
            packet = PROPOSAL(_txn(epoch, proposed_count))
            newly_logged = [packet.txn]
            uncommitted.append(packet.txn)


def _check_logged(
    node: SingleNode, txns: Sequence[Txn], expected_log: tuple[Zxid, ...]
) -> None:
    """Check that the last step has logged these transactions, and nothing else."""
    why = tr("The log must contain each transaction once, both on disk and in memory.")
    records = [m.Logged(txn) for txn in txns]
    writes = [due.writes(record) for record in records] or [due.writes_no()]
    node.must(node.turn.written == records, why, *writes, due.nothing_else("writes"))
    mistake = ""
    if txns and txns[-1].zxid not in node.process.log:
        mistake = tr(
            "Your follower did not add {zxid} to the log in its memory.",
            zxid=Short(txns[-1].zxid),
        )
    node.has("log", expected_log, why, plainly=mistake)


def _check_acks(
    node: SingleNode, turn: Reaction, txns: Sequence[Txn], is_uptodate: bool
) -> None:
    """Check that these transactions were acknowledged, once they were on disk."""
    acks = turn.sent(ACK)
    if is_uptodate:
        # UPTODATE itself is acknowledged, too, with the counter 0.
        acks = [ack for ack in acks if ack.zxid.counter != 0]
    expected = [ACK(txn.zxid) for txn in txns]
    why = tr(
        "The leader must receive one ACK for each proposal, with that proposal's "
        "zxid, or it cannot commit."
    )
    demands = [due.sends(ack, [LEADER]) for ack in expected]
    if not is_uptodate:
        demands.append(due.nothing_else("sends", ACK))
    node.must(acks == expected and turn.sent() == turn.sent(to=LEADER), why, *demands)
    why = tr(
        "The leader relies on this disk, so the ACK must wait until the transaction "
        "is on it."
    )
    for txn in txns:
        node.must_save(m.Logged(txn), why, before=ACK(txn.zxid))


def _check_not_applied(
    node: SingleNode, turn: Reaction, uncommitted: list[Txn]
) -> None:
    """Check that the follower has neither applied nor delivered these transactions."""
    why = tr(
        "A proposal may still be discarded, "
        "so it must not be applied before its COMMIT."
    )
    unapplied = [due.decides_no(txn) for txn in uncommitted]
    is_pending = list(node.process.history.pending) == uncommitted
    mistake = tr("Your follower treated a proposal as committed too soon.")
    node.must(is_pending, why, *unapplied, plainly=mistake)
    node.must(
        set(turn.decided).isdisjoint(uncommitted), why, *unapplied, plainly=mistake
    )


# -- the follower truncates its log ----------------------------------------------------


def cuts_its_log(trial: Trial) -> None:
    """TRUNC removes the end of the log, both from memory and from the disk.

    A snapshot cannot be truncated. If it goes beyond the zxid of TRUNC, the follower
    must leave it alone and ask for another.
    """
    # In the simplest case, a part of the log stays, so that cutting is not clearing.
    node, epoch = _follower(trial, logs=(*LOGS[2:], *LOGS[:2]))
    has_snapshot = pick(trial, (False, True, True))
    if has_snapshot:
        _give_snapshot(trial, node, epoch)
        epoch += 1
    snapshot_zxid = node.process.history.base.zxid
    log_before = node.process.log
    trunc_zxid = _pick_truncation_point(trial, snapshot_zxid, log_before)
    # This is a copy of the follower's history, on which the correct cut is made below.
    expected_history = node.restored(node.journal).history

    turn = _deliver_trunc(trial, node, trunc_zxid, snapshot_zxid)
    if trunc_zxid < snapshot_zxid:
        _check_gives_up(node, log_before)
        return

    mistake = tr("Your follower asked for a new snapshot that it does not need.")
    why = tr("Its own snapshot does not extend beyond the truncation point.")
    node.has("needs_snapshot", False, why, plainly=mistake)
    expected_history.truncate(trunc_zxid)
    expected_log = tuple(txn.zxid for txn in expected_history.log)
    why = tr("It must keep its log up to that zxid and nothing after it.")
    mistake = tr("Your follower did not cut its log at {zxid}.", zxid=Short(trunc_zxid))
    node.has("log", expected_log, why, plainly=mistake)
    # `replica` is the state of the application, after the transactions in the log.
    mistake = tr("Your follower's state does not match its truncated log.")
    why = tr("The transactions that were cut off must be undone, too.")
    node.has("replica", expected_history.application.snapshot(), why, plainly=mistake)
    why = tr("Synchronization continues in this mode.")
    node.has("sync_mode", m.SyncMode.TRUNC, why)
    why = tr("The leader expects the first ACK only after NEWLEADER.")
    node.must(not turn.sent(ACK), why, due.sends_no(ACK))

    _check_cut_on_disk(node, trunc_zxid, epoch, expected_log)


def _check_gives_up(node: SingleNode, log_before: tuple[Zxid, ...]) -> None:
    """A follower whose snapshot goes too far asks for another, and changes nothing."""
    mistake = tr("Your follower did not set self.needs_snapshot to True.")
    why = tr(
        "Its snapshot extends beyond the truncation point, so it needs a new snapshot."
    )
    node.has("needs_snapshot", True, why, plainly=mistake)
    why = tr(
        "A snapshot cannot be truncated, so the server must give up and leave its "
        "disk unchanged."
    )
    has_given_up = node.process.state is State.LOOKING
    node.must(
        has_given_up and not node.turn.written,
        why,
        due.has("state", State.LOOKING),
        due.writes_no(),
        plainly="" if has_given_up else tr("Your follower did not leave its leader."),
    )
    node.has("log", log_before, why)


def _check_cut_on_disk(
    node: SingleNode, zxid: Zxid, epoch: int, expected_log: tuple[Zxid, ...]
) -> None:
    """Once the follower has entered the epoch, a crash must not undo the truncation.

    Only a copy of the follower gets NEWLEADER, so a report shows the step of TRUNC.
    """
    ctx = Context(node.me, LEADER)
    node.process.clone().receive(NEWLEADER(Zxid(epoch, 0)), ctx)
    writes = [effect for effect in ctx.effects if isinstance(effect, Force | Append)]
    records = [*node.journal, *(write.record for write in writes)]
    log_after_crash = node.restored(records).log

    has_cut = any(isinstance(record, m.Truncated) for record in node.turn.written)
    mistake = tr("Your follower cut its log in memory, but not on its disk.")
    node.must(
        log_after_crash == expected_log,
        tr("After a crash, the log would be {log}.", log=Short(log_after_crash)),
        due.writes(m.Truncated(zxid)),
        plainly="" if has_cut else mistake,
    )


def _give_snapshot(trial: Trial, node: SingleNode, epoch: int) -> None:
    """Send the follower a snapshot and some proposals, and begin the next epoch."""
    snapshot_zxid = Zxid(epoch, pick(trial, (1, 3, 9)))
    proposal_count = pick(trial, (0, 1, 3))
    with node.quietly():
        # The application's state is a counter, and any value will do.
        node.hears(LEADER, m.SNAP(snapshot_zxid, state=7))
        node.hears(LEADER, NEWLEADER(Zxid(epoch, 0)))
        node.hears(LEADER, m.UPTODATE())
        for offset in range(1, proposal_count + 1):
            node.hears(LEADER, PROPOSAL(_txn(epoch, snapshot_zxid.counter + offset)))
        node.hears(LEADER, m.Closed())
    _follow(node, epoch + 1)
    trial.given(
        "with a snapshot of {zxid} and {log}",
        zxid=Short(snapshot_zxid),
        log=_log_in_words(node),
    )


def _pick_truncation_point(trial: Trial, snapshot: Zxid, log: Sequence[Zxid]) -> Zxid:
    """Pick the zxid for TRUNC: the snapshot's, an earlier one, or one in the log."""
    before_snapshot = []
    if snapshot.epoch > 0:
        before_snapshot.append(Zxid(snapshot.epoch, snapshot.counter - 1))
        # These are earlier, too, although their counters are higher.
        for counter in (snapshot.counter + 1, samples.HUGE[0], samples.HUGE[-1]):
            before_snapshot.append(Zxid(snapshot.epoch - 1, counter))
    start = log[:2]
    middle = log[2:-2:3]  # every third zxid
    end = log[-2:]
    return pick(trial, (*start, snapshot, *end, *before_snapshot, *middle))


def _deliver_trunc(
    trial: Trial, node: SingleNode, zxid: Zxid, snapshot: Zxid
) -> Reaction:
    """Deliver TRUNC. If the rule tries to truncate the snapshot, explain the error."""
    try:
        return node.hears(LEADER, m.TRUNC(zxid))
    except (ValueError, RuleFailed) as error:
        # `History.truncate` raises ValueError for a zxid before its snapshot.
        if zxid < snapshot and isinstance(error.__cause__ or error, ValueError):
            trial.fail(
                "it truncates its log after {zxid}, but its snapshot goes up to "
                "{base}. That is later, because epochs are compared first. A snapshot "
                "cannot be truncated, so the server must give up and ask for another.",
                must="leaves its log intact and gives up on this leader",
                zxid=Short(zxid),
                base=Short(snapshot),
            )
        raise


# -- the follower enters the epoch -----------------------------------------------------


def enters_with_its_history(trial: Trial) -> None:
    """At NEWLEADER, a follower writes the history, then the epoch, and then sends ACK.

    `node.restored(records)` is the student's server as a restart would find it.
    """
    sync_limit = pick(trial, (5, 2, 20))
    node, epoch = _follower(trial, sync_limit=sync_limit)
    last_zxid = _send_history(trial, node, epoch)
    records_before = len(node.journal)
    turn = node.hears(LEADER, NEWLEADER(Zxid(epoch, 0)))

    ack = ACK(Zxid(epoch, 0))
    why = tr("The leader needs this ACK to begin its epoch.")
    node.must(
        turn.sent() == turn.sent(to=LEADER) == [ack],
        why,
        due.sends(ack, [LEADER]),
        due.nothing_else("sends"),
    )

    _check_history_before_epoch(node, records_before, epoch, last_zxid)

    why = tr(
        "The leader relies on this disk, so the ACK must wait until the history and "
        "the epoch are on it."
    )
    fields = {"current_epoch": epoch, "history.last_logged": last_zxid}
    node.must_restore(fields, tr("the history and the epoch"), why, before=ack)

    node.has("current_epoch", epoch, tr("It has entered the leader's epoch."))
    why = tr(
        "It must wait for UPTODATE for self.settings.sync_limit ticks, "
        "because the leader may be down."
    )
    # `runs` requires that this timer is set, with this duration.
    node.runs(m.ReadTimeout(), sync_limit * node.process.settings.tick_time, why)
    why = tr("It may serve clients only after UPTODATE.")
    node.has("zab_state", m.ZabState.SYNCHRONIZATION, why)


def _check_history_before_epoch(
    node: SingleNode, records_before: int, epoch: int, last_zxid: Zxid
) -> None:
    """No crash may leave the new epoch on a disk that lacks the history."""
    why = tr(
        "The history must be on disk before the epoch. Otherwise, after a crash, the "
        "server could be elected without that history."
    )
    # Try a crash at every point between the records that the rule has written.
    for record_count in range(records_before, len(node.journal) + 1):
        restarted = node.restored(node.journal[:record_count])
        has_history = restarted.history.last_logged == last_zxid
        node.must(
            restarted.current_epoch < epoch or has_history,
            why,
            due.does(tr("writes the history first and then the epoch")),
            due.blames("writes"),
            plainly=tr(
                "Your follower saved the new epoch before it had saved the history."
            ),
        )


def _send_history(trial: Trial, node: SingleNode, epoch: int) -> Zxid:
    """Send DIFF, SNAP or TRUNC and some proposals, of which the first are committed.

    Returns the zxid with which the follower's history must end at NEWLEADER.
    """
    last_zxid: Zxid = node.process.history.last_processed
    # The counter 50 is beyond every log with which a case begins. The state is
    # arbitrary.
    snapshot = m.SNAP(Zxid(epoch - 1, 50), state=7)
    first_packets: list[m.DIFF | m.SNAP | m.TRUNC]
    first_packets = [m.DIFF(last_zxid), snapshot, m.TRUNC(last_zxid)]
    first_packet = pick(trial, first_packets)
    proposal_count = pick(trial, (0, 1, 2, 3))
    txns = [_txn(epoch - 1, 51 + offset) for offset in range(proposal_count)]
    committed = txns[: pick(trial, (3, 1, 0))]

    node.hears(LEADER, first_packet)
    for txn in txns:
        node.hears(LEADER, PROPOSAL(txn))
        if txn in committed:
            node.hears(LEADER, COMMIT(txn.zxid))
    return committed[-1].zxid if committed else first_packet.zxid
