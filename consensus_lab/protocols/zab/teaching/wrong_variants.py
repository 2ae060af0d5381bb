"""Wrong answers to ZAB.

Those with a JIRA number were bugs of Apache ZooKeeper, where the code was much longer.
Most of them show in a scenario of the course. Two are wrong only where messages
overtake each other or arrive twice, which never happens on ZAB's connections.
ZOOKEEPER-1046 and 4846 are missing, because they are bugs of the data tree.

An election, the phases after it and a write take about fifty steps, so each search
begins in the phase that goes wrong (`after`). `@wrong` names a story (a scripted run)
that shows the mistake, and the search with which the model checker finds it in `steps`.
"""

from collections.abc import Sequence
from dataclasses import replace

from consensus_lab.check.wrong_variants import RefutingSearch, wrong
from consensus_lab.kernel import Address, Context, Recovered, Start
from consensus_lab.protocols.election.messages import NOBODY, Vote
from consensus_lab.protocols.zab.application import Total
from consensus_lab.protocols.zab.learner_handler import Stage, Sync
from consensus_lab.protocols.zab.messages import (
    ACK,
    ACKEPOCH,
    COMMIT,
    DIFF,
    LEADERINFO,
    NEWLEADER,
    PROPOSAL,
    SNAP,
    TRUNC,
    UPTODATE,
    AcceptedEpoch,
    CurrentEpoch,
    Logged,
    Snapshot,
    State,
    SyncMode,
    Truncated,
    Txn,
    ZabState,
    Zxid,
    address_of,
)
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.server import ClientRequest
from consensus_lab.protocols.zab.teaching.invariants import (
    chosen_is_later,
    counted_has_entered,
    entered_is_accepted,
    epoch_vouches_for_history,
    epochs_are_known,
    logs_have_no_hole,
    processed_is_logged,
    the_best_leads,
    who_serves_is_supported,
)

# Searches of the model checker. Each dict says how many timeouts and crashes a run may
# have, and how many equal messages (`copies`) may be in flight. `after` names the story
# that is played before the search begins.
CALM = RefutingSearch({"timeouts": 0, "copies": 2})
TIMEOUT = RefutingSearch({"timeouts": 1, "copies": 2})
A_CRASH = RefutingSearch({"timeouts": 0, "copies": 2, "crashes": 1})
TIMEOUT_AND_CRASH = RefutingSearch({"timeouts": 1, "copies": 2, "crashes": 1})
ELECTION = RefutingSearch(
    {"timeouts": 2, "copies": 2, "crashes": 1}, invariant=the_best_leads
)
DISCOVERY = replace(TIMEOUT_AND_CRASH, after="discovery begins")
NEXT_EPOCH = replace(DISCOVERY, invariant=chosen_is_later)
WITHOUT_N2 = replace(
    A_CRASH, after="discovery without n2", invariant=epoch_vouches_for_history
)
N1_IS_AHEAD = RefutingSearch({"timeouts": 0, "copies": 9}, after="n1 is ahead of n4")
N3_FOLLOWS = replace(TIMEOUT_AND_CRASH, after="n3 follows n2")
N1_IS_WELCOMED = replace(TIMEOUT, after="a write while n1 is welcomed")
ALL_SERVE = replace(TIMEOUT_AND_CRASH, after="a write while all serve")
A_WRITE = replace(TIMEOUT_AND_CRASH, after="a write arrives at n1")

# -- the leader proposes and commits ---------------------------------------------------


@wrong(
    story="proposed while n1 is synchronised",
    search=TIMEOUT,
    steps=7,  # the length of the shortest counterexample
    after="up to: submit n3 WriteRequest",  # played before the search
    refutes="ShouldNotBeTriggered",  # the invariant that fails
)
class ProposesOnlyToThoseWhoHaveEntered(Peer):
    """a follower that has not acknowledged NEWLEADER yet misses a proposal (issue 1 of
    Zab.tla)
    """

    def proposed_to(self) -> list[Address]:
        return [
            learner
            for learner in super().proposed_to()
            if self.handlers[learner].stage is Stage.SYNCED
        ]


@wrong(
    story="committed while n1 is synchronised",
    search=CALM,
    steps=9,
    after="up to: expect n3.last_committed = Zxid(1, 1)",
    at_rest="n1.last_committed = Zxid(1, 1)",  # must hold once the run is quiet
)
class TellsCommitsOnlyToThoseWhoHaveEntered(Peer):
    """a follower that has not acknowledged NEWLEADER yet misses a commit (issue 3 of
    Zab.tla)

    UPTODATE does not contain the last committed zxid, so all commits must be in the
    learner's queue.
    """

    def commit(self, zxid: Zxid, ctx: Context) -> None:
        handlers = self.handlers.values()
        syncing = [handler for handler in handlers if handler.stage is Stage.SYNCING]
        # The correct rule sends no COMMIT to a learner in the earlier stage ACKED. So
        # put these learners back into that stage while it runs.
        for handler in syncing:
            handler.stage = Stage.ACKED
        super().commit(zxid, ctx)
        for handler in syncing:
            handler.stage = Stage.SYNCING


@wrong(story="zab/proposal-discarded", search=A_WRITE, steps=3, refutes="Durable")
class CommitsOnOneDisk(Peer):
    """the leader commits after one ACK"""

    def may_commit(self, zxid: Zxid) -> bool:
        oldest = next(iter(self.outstanding))
        return zxid == oldest and len(self.outstanding[zxid]) >= 1


@wrong(
    story="two disks of four",
    search=TIMEOUT_AND_CRASH,
    steps=5,  # the length of the shortest counterexample
    after="up to: submit n4 WriteRequest",  # played before the search
    refutes="Durable",  # the invariant that fails
)
class CommitsOnHalfOfTheDisks(Peer):
    """the leader commits after ACKs of half of the servers, and the other half may
    elect a leader
    """

    def may_commit(self, zxid: Zxid) -> bool:
        return 2 * len(self.outstanding[zxid]) >= len(self.quorum.members)


class CommitsWhicheverIsReady(Peer):
    """The leader commits any proposal with a quorum, even before an earlier one.

    That does no harm on a connection, where ACKs arrive in the order of the proposals.
    """

    def may_commit(self, zxid: Zxid) -> bool:
        return self.quorum.reached(self.outstanding[zxid])


@wrong(
    story="the disk of n1 stands still and n2 has it",
    search=CALM,
    steps=7,
    after="a write while n1 is down",
    at_rest="n3.last_committed = Zxid(1, 1)",  # must hold once the run is quiet
)
class WaitsForEveryDisk(Peer):
    """the leader waits for ACKs of all servers, so one slow server stops everything"""

    def may_commit(self, zxid: Zxid) -> bool:
        return self.outstanding[zxid] == self.quorum.members


@wrong(
    "zab/isolated-leader", A_WRITE, steps=3, cast={"ticking": False}, refutes="Durable"
)
class AcknowledgesWithoutItsDisk(Peer):
    """the leader counts its own ACK before the proposal is on its disk"""

    def propose(self, session: int, cxid: int, operation: object, ctx: Context) -> None:
        super().propose(session, cxid, operation, ctx)
        self.hear_proposal_ack(self.last_proposed, ctx)


@wrong(
    story="zab/rollover",
    search=TIMEOUT_AND_CRASH,
    steps=5,  # the length of the shortest counterexample
    after="up to: submit n3 WriteRequest(session=3, cxid=3, operation=Increment(1))",
)
class CountsOnForEver(Peer):
    """the counter of a zxid overflows into the epoch (ZOOKEEPER-1277)"""

    def propose(self, session: int, cxid: int, operation: object, ctx: Context) -> None:
        if self.last_proposed.counter + 1 >= self.settings.counter_limit:
            self.last_proposed = Zxid(self.last_proposed.epoch + 1, 0)
        super().propose(session, cxid, operation, ctx)


@wrong(
    story="zab/isolated-leader",
    search=CALM,
    steps=2,
    cast={"ticking": False},
    after="both followers crash",
    at_rest="n3.state = LOOKING",  # must hold once the run is quiet
)
class LeadsOnAlone(Peer):
    """the leader continues although it has lost its quorum"""

    def has_quorum(self, ctx: Context) -> bool:
        return True


# -- the follower logs and delivers ----------------------------------------------------


@wrong(story="zab/normal", search=A_WRITE, steps=3, refutes="Durable")
class DeliversWhatItLogs(Peer):
    """the follower delivers a proposal when it is logged, not when it is committed"""

    def log_proposal(self, txn: Txn, ctx: Context) -> None:
        self.keep(txn, ctx)  # This forces the transaction to disk.
        self.history.append(txn)
        ctx.send(str(self.leader), ACK(txn.zxid))
        self.process_next(ctx)  # This applies and delivers it, without a COMMIT.


@wrong(
    "the disk of n1 stands still at a proposal", ALL_SERVE, steps=4, refutes="Durable"
)
class AcknowledgesBeforeItLogs(Peer):
    """the ACK is sent before the proposal is on disk"""

    def log_proposal(self, txn: Txn, ctx: Context) -> None:
        ctx.send(str(self.leader), ACK(txn.zxid))
        self.keep(txn, ctx)  # This forces the transaction to disk.
        self.history.append(txn)


@wrong(story="zab/normal", search=A_WRITE, steps=7, refutes="ShouldNotBeTriggered")
class ForgetsWhatItLogged(Peer):
    """a proposal is logged on disk but not kept in memory, so its commit finds
    nothing
    """

    def log_proposal(self, txn: Txn, ctx: Context) -> None:
        self.keep(txn, ctx)
        ctx.send(str(self.leader), ACK(txn.zxid))


@wrong(
    story="the first of two writes fails on n1",
    search=CALM,
    steps=2,  # the length of the shortest counterexample
    after="up to: submit n3 WriteRequest(session=3, cxid=2, operation=Increment(1))",
    invariant=logs_have_no_hole,
)
class GoesOnThoughItsDiskFailed(Peer):
    """a write to disk fails, and the follower continues (ZOOKEEPER-4882)

    The first write of an epoch fails, and the transaction is in memory only.
    """

    def log_proposal(self, txn: Txn, ctx: Context) -> None:
        if txn.zxid.counter == 1:
            self.history.append(txn)
        else:
            super().log_proposal(txn, ctx)


@wrong(
    "the disk of n1 stands still at a proposal", ALL_SERVE, steps=4, refutes="Durable"
)
class LogsWithoutForcing(Peer):
    """the proposal is written without a force, so the ACK does not wait for it"""

    def keep(self, txn: Txn, ctx: Context) -> None:
        ctx.append(Logged(txn))


# -- the leader chooses an epoch -------------------------------------------------------


@wrong("zab/accepted-is-not-entered", ELECTION, steps=4, after="up to: crash n1")
class VotesByAcceptedEpoch(Peer):
    """the vote contains an epoch that the server has accepted but never entered"""

    def initial_vote(self) -> Vote:
        if address_of(self.sid) not in self.quorum.members:
            return NOBODY
        return Vote(self.accepted_epoch, self.history.last_processed, self.sid)


@wrong(story="the later epoch wins", search=ELECTION, steps=4, after="n1 is down")
class VotesByItsZxidAlone(Peer):
    """the vote contains no epoch, so a longer log of an older epoch wins"""

    def initial_vote(self) -> Vote:
        return super().initial_vote()._replace(peer_epoch=0)


@wrong("zab/accepted-is-not-entered", NEXT_EPOCH, steps=3, after="n2 leads without n1")
class CountsOnItsOwnEpoch(Peer):
    """the leader chooses the epoch after its own acceptedEpoch, and ignores those of
    the others
    """

    def next_epoch(self, accepted: int) -> int:
        return self.accepted_epoch + 1


@wrong("zab/accepted-is-not-entered", NEXT_EPOCH, steps=3, after="n2 leads without n1")
class CountsOnItsLastZxid(Peer):
    """the leader chooses the epoch after that of its last zxid, which another leader
    may have taken
    """

    def next_epoch(self, accepted: int) -> int:
        return self.history.last_logged.epoch + 1


@wrong("n3 has accepted a later epoch than its followers", NEXT_EPOCH, steps=3)
class CountsOnWhoeverSpokeLast(Peer):
    """the leader chooses the epoch after the last acceptedEpoch that it hears, not
    after the highest
    """

    def next_epoch(self, accepted: int) -> int:
        return accepted + 1


@wrong("zab/accepted-is-not-entered", NEXT_EPOCH, steps=3, after="n2 leads without n1")
class LeadsInAnEpochThatWasAccepted(Peer):
    """the leader chooses the highest epoch that was accepted, which may have a leader
    already
    """

    def next_epoch(self, accepted: int) -> int:
        return max(self.epoch, self.accepted_epoch, accepted)


@wrong("a follower is restarted", DISCOVERY, steps=5, invariant=epochs_are_known)
class ForgetsWhichEpochItAccepted(Peer):
    """after a crash the server does not know which epoch it has accepted"""

    def restore(self, record: object) -> None:
        if not isinstance(record, AcceptedEpoch):
            super().restore(record)


@wrong(
    story="no epoch before a quorum accepts it",
    search=DISCOVERY,
    steps=4,  # the length of the shortest counterexample
    invariant=entered_is_accepted,
)
class EntersItsEpochAtOnce(Peer):
    """the leader enters its epoch before a quorum has accepted it"""

    def choose_epoch(self, ctx: Context) -> None:
        self.current_epoch = self.epoch
        ctx.force(CurrentEpoch(self.epoch, ctx.me))
        super().choose_epoch(ctx)


@wrong("zab/compares-the-logs", N1_IS_AHEAD, steps=6, refutes="Durable")
class TrustsTheElection(Peer):
    """the leader counts the promise of a follower whose log is ahead of its own"""

    def is_ahead(self, ack: ACKEPOCH) -> bool:
        return False


# -- the follower accepts an epoch -----------------------------------------------------


@wrong(story="zab/normal", search=DISCOVERY, steps=9, refutes="Epochs")
class AcceptsWithoutWriting(Peer):
    """the accepted epoch is not written to disk"""

    def accept_epoch(self, info: LEADERINFO, ctx: Context) -> None:
        is_new_epoch = info.zxid.epoch > self.accepted_epoch
        self.accepted_epoch = info.zxid.epoch
        self.zab_state = ZabState.SYNCHRONIZATION
        # With -1, the leader does not count this ACKEPOCH toward its quorum.
        reported_epoch = self.current_epoch if is_new_epoch else -1
        ctx.reply(ACKEPOCH(self.history.last_processed, reported_epoch))


@wrong(
    story="an epoch that is over",
    search=A_CRASH,
    steps=10,  # the length of the shortest counterexample
    after="up to: recover n1",  # played before the search
    refutes="Epochs",  # the invariant that fails
)
class AcceptsEveryEpoch(Peer):
    """a follower accepts an epoch earlier than the one that it has accepted"""

    def accept_epoch(self, info: LEADERINFO, ctx: Context) -> None:
        # Lower the accepted epoch, so that the correct rule takes the leader's as new.
        self.accepted_epoch = min(self.accepted_epoch, info.zxid.epoch - 1)
        super().accept_epoch(info, ctx)


@wrong(
    story="zab/snapshot-that-cannot-be-cut",
    search=RefutingSearch({"timeouts": 3, "copies": 2}),
    steps=17,
    after="up to: run until n1.needs_snapshot = True",
    reaches="n1.replica = 2001",  # only the correct class can reach such a state
)
class AsksForASnapshotAndDoesNotCount(Peer):
    """a follower that needs a snapshot counts for no epoch, so two of three servers
    never begin

    It behaves like a follower that has accepted the epoch before.
    """

    def accept_epoch(self, info: LEADERINFO, ctx: Context) -> None:
        if self.needs_snapshot:
            self.accepted_epoch = max(self.accepted_epoch, info.zxid.epoch)
            ctx.force(AcceptedEpoch(self.accepted_epoch))
        super().accept_epoch(info, ctx)


# -- a role ends or begins -------------------------------------------------------------


@wrong(
    story="the leader crashes while n1 is synchronised",
    search=CALM,
    steps=6,  # the length of the shortest counterexample
    after="up to: submit n2 WriteRequest",  # played before the search
    refutes="ShouldNotBeTriggered",  # the invariant that fails
)
class LogsForTheLeaderBefore(Peer):
    """proposals of one leader that wait to be logged are logged under the next
    (ZOOKEEPER-4712)
    """

    def hang_up(self, ctx: Context) -> None:
        unlogged_proposals = self.not_logged
        super().hang_up(ctx)  # This discards them.
        self.not_logged = unlogged_proposals


@wrong(
    story="the power fails between history and epoch",
    search=A_CRASH,
    steps=2,
    after="up to: deliver n3 -> n1 NEWLEADER",
    refutes="ShouldNotBeTriggered",
)
class RefusesAnEpochOlderThanItsLog(Peer):
    """after a crash between history and epoch the server refuses to start
    (ZOOKEEPER-1653)

    The crash came between two writes, and the server takes that for a broken disk.
    """

    def begin(self, switched_on: Start | Recovered, ctx: Context) -> None:
        last_logged = self.history.last_logged
        if last_logged.epoch > self.current_epoch:
            self.alarm = f"epoch {self.current_epoch} is older than {last_logged}"
        super().begin(switched_on, ctx)


@wrong(
    story="zab/commit-survives",
    search=TIMEOUT,
    steps=15,  # the length of the shortest counterexample
    after="up to: run until n2.state = LEADING",  # played before the search
    refutes="LocalPrimaryOrder",  # the invariant that fails
)
class StaysWhereItsMemoryWas(Peer):
    """when its role ends, the server does not apply the rest of its log
    (ZOOKEEPER-2845)
    """

    def give_up(self, reason: str, ctx: Context) -> None:
        ctx.note(reason)
        if self.state is State.LEADING:
            self.resign(ctx)
        else:
            self.hang_up(ctx)
        self.lose_clients(ctx)
        self.zab_state = ZabState.ELECTION
        # It claims to have processed its whole log, but applies nothing.
        self.history.last_processed = self.history.last_logged
        self.look_for_leader(ctx)


# -- the leader sends its history ------------------------------------------------------


@wrong(
    "zab/trunc", TIMEOUT, steps=14, after="n3 follows n2", refutes="PrimaryIntegrity"
)
class CutsNobodysLog(Peer):
    """a follower whose log is too long is sent DIFF, and keeps transactions that no
    other server has (ZOOKEEPER-1154)
    """

    def choose_sync(self, peer: Zxid) -> Sync:
        # `peer` is the follower's last zxid, and `sync.queue` what it will be sent.
        sync = super().choose_sync(peer)
        if isinstance(sync.queue[0], TRUNC):
            sync.queue[0] = DIFF(sync.last_committed)
        return sync


@wrong(
    story="zab/late-joiner",
    search=TIMEOUT,
    steps=18,  # the length of the shortest counterexample
    after="n1 comes back late",  # played before the search
    refutes="PrefixConsistency",  # the invariant that fails
)
class SendsOnlyWhatItRemembers(Peer):
    """the leader sends only transactions of its own epoch, not those before it
    (ZOOKEEPER-4925)

    In Apache's server, the recent transactions of a former follower had a gap.
    """

    def choose_sync(self, peer: Zxid) -> Sync:  # `peer`: the follower's last zxid
        sync = super().choose_sync(peer)
        kept = [packet for packet in sync.queue if zxid_of(packet).epoch == self.epoch]
        if kept:
            sync.queue = [sync.queue[0], *kept]  # the first is DIFF, TRUNC or SNAP
        return sync


def zxid_of(packet: PROPOSAL | COMMIT | DIFF | TRUNC | SNAP) -> Zxid:
    return packet.txn.zxid if isinstance(packet, PROPOSAL) else packet.zxid


@wrong(
    story="a client comes before the election",
    search=TIMEOUT,
    steps=6,
    after="a write before the election",
    refutes="Integrity",
)
class RemembersReadersWithoutALeader(Peer):
    """sessions that a server served without a leader count as committed transactions
    (ZOOKEEPER-3526)

    In Apache's server, the sessions of a read-only server had old zxids and counted as
    committed.
    """

    def accept(self, request: ClientRequest, ctx: Context) -> None:
        if self.zab_state is ZabState.ELECTION:
            unproposed = Txn(Zxid(0, 1), request.session, request.cxid, Total(0))
            self.history.log.append(unproposed)
            self.history.processed += 1  # as if it had been committed and applied
        super().accept(request, ctx)


@wrong(
    story="proposed while n1 is welcomed",
    search=N1_IS_WELCOMED,
    steps=10,  # the length of the shortest counterexample
    refutes="ShouldNotBeTriggered",  # the invariant that fails
)
class LeavesOutWhatIsOutstanding(Peer):
    """NEWLEADER is sent before proposals that belong to the history (ZOOKEEPER-3104)"""

    def synchronise(self, learner: Address, ctx: Context) -> None:
        handler = self.handlers[learner]
        assert handler.summary is not None  # the learner's ACKEPOCH, with its last zxid
        self.forget_acks(learner)
        sync = self.choose_sync(handler.summary.zxid)
        self.queue(learner, [*sync.queue, NEWLEADER(Zxid(self.epoch, 0))], ctx)
        handler.stage = Stage.SYNCING


@wrong(
    story="proposed to nobody but the late one",
    search=RefutingSearch({"timeouts": 0, "copies": 2, "cuts": 1}),
    steps=10,
    after="up to: submit n5 WriteRequest",
    refutes="Durable",
)
class TakesItsWholeLogForCommitted(Peer):
    """the leader sends a late follower its whole log as committed (ZOOKEEPER-2846)

    In Apache's server, the log was read from disk, with entries that were not
    committed.
    """

    def choose_sync(self, peer: Zxid) -> Sync:  # `peer`: the follower's last zxid
        sync = super().choose_sync(peer)
        for txn in self.history.pending:  # logged, but not committed yet
            sync.queue += (PROPOSAL(txn), COMMIT(txn.zxid))
        return sync


@wrong(
    story="zab/acknowledged-anew",
    search=RefutingSearch({"timeouts": 1, "copies": 2, "cuts": 1}),
    steps=15,  # the length of the shortest counterexample
    after="up to: reset n1 -> n3",  # played before the search
    refutes="Durable",  # the invariant that fails
)
class CountsAcksOfAnEarlierConnection(Peer):
    """the leader counts an ACK for a proposal that it has since told the follower to
    cut off

    Judging by its source code, Apache's leader does that, too.
    """

    def forget_acks(self, learner: Address) -> None:
        pass


@wrong(
    story="zab/uncommitted-commits",
    search=TIMEOUT_AND_CRASH,
    steps=9,
    after="up to: run until n3.state = LEADING",
    refutes="Durable",
)
class LeadsBeforeAQuorumHasEntered(Peer):
    """the leader begins to broadcast before a quorum has entered its epoch"""

    def may_establish(self) -> bool:
        return True


@wrong(
    story="all serve within three seconds",
    search=CALM,
    steps=11,  # the length of the shortest counterexample
    after="zab/normal up to: run until n3.zab_state = SYNCHRONIZATION",
    at_rest="n1.zab_state = BROADCAST",  # must hold once the run is quiet
)
class SaysNothingMoreAfterNewleader(Peer):
    """the leader sends a learner nothing after NEWLEADER"""

    def synchronise(self, learner: Address, ctx: Context) -> None:
        super().synchronise(learner, ctx)
        # In this earlier stage, a learner is sent neither proposals nor commits.
        self.handlers[learner].stage = Stage.ACKED


@wrong(
    story="nobody serves before its leader",
    search=DISCOVERY,
    steps=10,
    invariant=who_serves_is_supported,
)
class LetsFollowersServeAtOnce(Peer):
    """UPTODATE is sent right after NEWLEADER, before a quorum has entered the epoch"""

    def synchronise(self, learner: Address, ctx: Context) -> None:
        super().synchronise(learner, ctx)
        self.queue(learner, [UPTODATE()], ctx)


# -- the follower enters the epoch -----------------------------------------------------


@wrong(story="zab/write-order", search=WITHOUT_N2, steps=14)
class EntersTheEpochBeforeItsHistory(Peer):
    """the epoch is on disk before the history that belongs to it (ZOOKEEPER-4643)"""

    def enter_epoch(self, newleader: NEWLEADER, ctx: Context) -> None:
        self.persist_epoch(newleader.zxid.epoch, ctx)
        self.persist_history(ctx)
        ctx.reply(ACK(newleader.zxid))
        self.await_leader(self.settings.sync_limit, ctx)


@wrong(story="zab/write-order", search=WITHOUT_N2, steps=14)
class AcknowledgesBeforeTheDisk(Peer):
    """NEWLEADER is acknowledged before the history is on disk (ZOOKEEPER-4646, 4785)"""

    def enter_epoch(self, newleader: NEWLEADER, ctx: Context) -> None:
        self.persist_epoch(newleader.zxid.epoch, ctx)
        ctx.reply(ACK(newleader.zxid))
        self.persist_history(ctx)
        self.await_leader(self.settings.sync_limit, ctx)


@wrong(
    story="n1 is restarted before UPTODATE",
    search=WITHOUT_N2,
    steps=15,  # the length of the shortest counterexample
    invariant=counted_has_entered,
)
class TakesTheHistoryAlone(Peer):
    """the follower writes the leader's history, but not its epoch"""

    def enter_epoch(self, newleader: NEWLEADER, ctx: Context) -> None:
        self.persist_history(ctx)
        ctx.reply(ACK(newleader.zxid))
        self.await_leader(self.settings.sync_limit, ctx)


@wrong(
    story="the disk of n1 stands still at NEWLEADER",
    search=DISCOVERY,
    steps=10,
    invariant=counted_has_entered,
)
class EntersTheEpochWhenUpToDate(Peer):
    """NEWLEADER is acknowledged before the epoch is on disk (ZOOKEEPER-1264, 1282)"""

    def persist_epoch(self, epoch: int, ctx: Context) -> None:
        self.current_epoch = epoch
        ctx.append(CurrentEpoch(epoch, str(self.leader)))


@wrong(story="n1 is restarted before UPTODATE", search=WITHOUT_N2, steps=14)
class KeepsTheHistoryInMemory(Peer):
    """the transactions of DIFF are written to disk only after UPTODATE
    (ZOOKEEPER-3911)
    """

    def persist_history(self, ctx: Context) -> None:
        # It writes the snapshot of SNAP, if there is one, but no transactions.
        if self.received is not None:
            ctx.force(self.received)
            self.history.install(self.received)
            self.received = None


# -- the follower cuts or replaces its history -----------------------------------------


@wrong("zab/trunc", N3_FOLLOWS, steps=10, invariant=epoch_vouches_for_history)
class KeepsWhatItWasToldToCut(Peer):
    """the follower ignores TRUNC and keeps its whole log"""

    def truncate(self, trunc: TRUNC, ctx: Context) -> None:
        self.sync_mode = SyncMode.TRUNC


@wrong(
    story="n3 cuts its log and restarts",
    search=N3_FOLLOWS,
    steps=10,  # the length of the shortest counterexample
    invariant=epoch_vouches_for_history,
)
class CutsOnlyItsMemory(Peer):
    """the log is cut in memory, but not on disk (ZOOKEEPER-3701)

    The cut fails on disk, and the server does not notice.
    """

    def truncate(self, trunc: TRUNC, ctx: Context) -> None:
        self.sync_mode = SyncMode.TRUNC
        self.history.truncate(trunc.zxid)


@wrong(story="zab/trunc", search=N3_FOLLOWS, steps=8, refutes="Replicas")
class CutsOnlyItsLog(Peer):
    """the log is cut, but the state that it led to is not (ZOOKEEPER-1549)"""

    def truncate(self, trunc: TRUNC, ctx: Context) -> None:
        self.sync_mode = SyncMode.TRUNC
        ctx.force(Truncated(trunc.zxid))
        state = self.history.application.snapshot()
        self.history.truncate(trunc.zxid)
        self.history.application.restore(state)


@wrong(
    story="zab/proposal-discarded",
    search=A_CRASH,
    steps=12,
    after="up to: recover n3",
    refutes="Replicas",
)
class MixesTheSnapshotIn(Peer):
    """a snapshot is added to the old state instead of replacing it"""

    def take_snapshot(self, snap: SNAP, ctx: Context) -> None:
        self.sync_mode = SyncMode.SNAP
        old_state = self.history.application.snapshot()
        self.received = Snapshot(snap.zxid, old_state + snap.state)


@wrong(
    story="the connection breaks after DIFF",
    search=TIMEOUT_AND_CRASH,
    steps=8,  # the length of the shortest counterexample
    after="discovery without n2",  # played before the search
    invariant=processed_is_logged,
)
class IsWhereItsLeaderIs(Peer):
    """at DIFF the follower believes that it already has the transactions that follow
    (ZOOKEEPER-2355)
    """

    def take_diff(self, diff: DIFF, ctx: Context) -> None:
        self.sync_mode = SyncMode.DIFF
        self.history.last_processed = diff.zxid


class RecognisesNothing(Peer):
    """The learner does not recognize a repeated proposal (issue 2 of Zab.tla).

    That does no harm on a connection: the leader queues the history and the later
    proposals in one step, so none arrives twice.
    """

    def is_duplicate(self, txn: Txn) -> bool:
        return False


# -- the follower receives proposals before UPTODATE -----------------------------------


@wrong(story="restarted after UPTODATE", search=N1_IS_WELCOMED, steps=12)
class LosesWhatCameBeforeUptodate(Peer):
    """commits between NEWLEADER and UPTODATE are applied, but not logged
    (ZOOKEEPER-1319, 962)
    """

    def take_over_the_rest(self, ctx: Context) -> None:
        proposals, commits = self.not_logged, self.to_commit
        self.not_logged, self.to_commit = [], []
        for txn in proposals:
            self.history.append(txn)
            ctx.send(str(self.leader), ACK(txn.zxid))
        for zxid in commits:
            self.deliver(zxid, ctx)


@wrong("zab/nothing-twice", N1_IS_WELCOMED, steps=11, refutes="ShouldNotBeTriggered")
class ForgetsProposalsWithoutACommit(Peer):
    """a proposal not committed at NEWLEADER is dropped, and its commit comes later
    (ZOOKEEPER-4394)
    """

    def committed_proposals(self) -> Sequence[Txn]:
        # The first proposals have had their COMMIT. The mistake is to drop the rest.
        committed = self.not_logged[: len(self.to_commit)]
        self.not_logged, self.to_commit = [], []
        return committed


@wrong(
    story="zab/late-joiner",
    search=A_CRASH,
    steps=13,  # the length of the shortest counterexample
    after="n1 comes back late",  # played before the search
    refutes="ShouldNotBeTriggered",  # the invariant that fails
)
class AcknowledgesBeforeNewleader(Peer):
    """a proposal is acknowledged before NEWLEADER is (ZOOKEEPER-4685)"""

    def queue_proposal(self, txn: Txn, ctx: Context) -> None:
        self.not_logged.append(txn)
        ctx.send(str(self.leader), ACK(txn.zxid))
