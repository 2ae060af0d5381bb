"""Bugs of Apache ZooKeeper, carried over to the reference ZAB.

Each names its number at https://issues.apache.org/jira/browse/. What went wrong is
taken from the commit or pull request that mends it.
"""

from consensus_lab.grading.projects import bug
from consensus_lab.protocols.replicated_log import Deliver
from solution import (
    PATIENCE,
    Ack,
    Diff,
    NewLeader,
    Phase,
    Proposal,
    Server,
    Snapshot,
    Truncate,
    zxid,
)


class Buffering(Server):
    """A right ZAB whose follower keeps the last Diff aside, and writes it when
    NewLeader arrives.
    """

    aside = None

    def catch_up(self, diff, ctx):
        if not diff.complete:
            super().catch_up(diff, ctx)
        elif self.is_meant(diff, ctx):
            self.waited = 0
            self.set_aside(diff)

    def set_aside(self, diff):
        self.aside = diff

    def enter_epoch(self, news, ctx):
        if self.aside and self.expects(Phase.SYNCHRONISATION, ctx):
            diff = self.aside
            self.aside = None
            self.write(diff, ctx)
        super().enter_epoch(news, ctx)

    def write(self, diff, ctx):
        super().catch_up(diff, ctx)

    def become(self, state, leader=None):
        super().become(state, leader)
        self.aside = None


class Editing(Server):
    """A leader that sends what `edited` makes of the right records."""

    def synchronise(self, follower, ctx):
        if self.phase is Phase.SYNCHRONISATION:
            self.waited = 0
        last = self.promised[follower]
        keep = self.snapshot.index + sum(zxid(entry) <= last for entry in self.history)
        first = self.snapshot if last < zxid(self.snapshot) else Truncate(keep)
        records = self.edited(first, self.entries(keep, self.length()), last)
        self.acked[follower] = -1
        ctx.send(follower, Diff(self.epoch, last, tuple(records), True))
        ctx.send(follower, NewLeader(self.epoch, self.last()))

    def edited(self, first, entries, last):
        """Return the records to send to a follower whose history ends with `last`.

        The right ones are `first`, which is a Snapshot or a Truncate, and `entries`.
        """
        return [first, *entries]


# -- election and discovery ------------------------------------------------------------


@bug("Crashes")
class BreaksTiesAcrossEpochs(Server):
    """with equal zxids the higher name wins, too, so each of two servers
    gives way to the other

    ZOOKEEPER-1419
    """

    def beats(self, other, rank):
        _, last_zxid = rank
        loses_the_tie = last_zxid == self.last() and other > self.me
        return rank <= self.rank() and not loses_the_tie


@bug("Crashes")
class WaitsForADeadWinner(Server):
    """keeps the rank of a better server that has stopped during the election

    ZOOKEEPER-569
    """

    def campaign(self, ctx):
        better = {
            other: rank
            for other, rank in self.ranks.items()
            if not self.beats(other, rank)
        }
        super().campaign(ctx)
        self.ranks = better | self.ranks

    def lose(self, lost, ctx):
        ranks = dict(self.ranks)
        super().lose(lost, ctx)
        self.ranks = ranks


@bug("Loss")
class AnswersNoLowerName(Server):
    """a leader's answer never reaches a server with a lower name
    that looks for it later

    ZOOKEEPER-2164
    """

    def hear_of(self, looking, ctx):
        if self.leads and ctx.sender < self.me:
            self.forget(ctx.sender)
        else:
            super().hear_of(looking, ctx)


@bug("Partitions")
class TakesATimeoutForAQuorum(Server):
    """a leader that has waited in vain for a quorum to accept its epoch goes
    on as if it had one

    ZOOKEEPER-1192
    """

    def tick(self, why, ctx):
        if (
            self.leads
            and self.epoch
            and self.phase is Phase.DISCOVERY
            and self.waited >= PATIENCE
        ):
            self.phase = Phase.SYNCHRONISATION
            self.waited = 0
            self.save(NewLeader(self.epoch, self.last()), ctx)
            for follower in sorted(self.promised):
                self.synchronise(follower, ctx)
        super().tick(why, ctx)


# -- synchronisation -------------------------------------------------------------------


@bug("Crashes")
class CutsOnlyWhoIsAhead(Editing):
    """tells a follower to cut its history only if its last zxid is higher
    than the leader's

    ZOOKEEPER-1154
    """

    def edited(self, first, entries, last):
        if isinstance(first, Truncate) and last <= self.last():
            return entries
        return [first, *entries]


@bug("Crashes")
class CutsTooMuchOnDisk(Server):
    """cuts one entry more on its disk than in its memory

    ZOOKEEPER-1156
    """

    def save(self, record, ctx):
        if (
            isinstance(record, Truncate)
            and self.snapshot.index < record.keep < self.length()
        ):
            ctx.force(Truncate(record.keep - 1))
            self.restore(record)
        else:
            super().save(record, ctx)


@bug("Crashes")
class WritesBehindTheCut(Server):
    """after it has cut its history, it writes entries to a place that no restart reads

    ZOOKEEPER-1489
    """

    has_cut = False

    def save(self, record, ctx):
        if isinstance(record, Truncate) and record.keep < self.length():
            self.has_cut = True
        if self.has_cut and isinstance(record, Proposal):
            self.restore(record)
        else:
            super().save(record, ctx)


@bug("Crashes")
class KeepsAnUnwrittenRepair(Server):
    """after it has cut its history, it writes the new entries only at NewLeader, and
    keeps them in memory if the connection breaks before that

    ZOOKEEPER-5094
    """

    has_cut = False
    unwritten = ()

    def save(self, record, ctx):
        if isinstance(record, Truncate) and record.keep < self.length():
            self.has_cut = True
        if self.has_cut and isinstance(record, Proposal):
            self.restore(record)
            self.unwritten += (record,)
            return
        if isinstance(record, NewLeader):
            for entry in self.unwritten:
                ctx.force(entry)
            self.has_cut = False
            self.unwritten = ()
        super().save(record, ctx)

    def become(self, state, leader=None):
        super().become(state, leader)
        self.has_cut = False
        self.unwritten = ()


@bug("Crashes")
class PassesOnAHole(Editing):
    """as a leader it leaves out the entries that it once got in synchronisation itself

    ZOOKEEPER-4925
    """

    uncached = frozenset()  # the zxids of the entries that came in a Diff

    def catch_up(self, diff, ctx):
        if self.is_meant(diff, ctx):
            self.uncached |= {
                zxid(record) for record in diff.records if isinstance(record, Proposal)
            }
        super().catch_up(diff, ctx)

    def edited(self, first, entries, last):
        cached = [entry for entry in entries if zxid(entry) not in self.uncached]
        return [first, *cached]


@bug("AimedFaults")
class ClaimsTheDiffEarly(Buffering):
    """takes over the leader's last zxid before it has the entries,
    and keeps it if the connection breaks

    ZOOKEEPER-2355
    """

    claimed = None

    def last(self):
        return self.claimed or super().last()

    def set_aside(self, diff):
        super().set_aside(diff)
        if isinstance(diff.records[-1], Proposal):
            self.claimed = zxid(diff.records[-1])

    def write(self, diff, ctx):
        for record in diff.records:
            self.save(record, ctx)

    def restore(self, record):
        super().restore(record)
        if isinstance(record, Proposal):
            self.claimed = None


@bug("Leader")
class SkipsWhatItHadLogged(Server):
    """a follower that joins a new leader takes the entries in its log for delivered,
    also those that still waited

    ZOOKEEPER-2845
    """

    def catch_up(self, diff, ctx):
        if (
            self.is_meant(diff, ctx)
            and self.delivered
            and isinstance(diff.records[0], Truncate)
        ):
            self.delivered = diff.records[0].keep
        super().catch_up(diff, ctx)


# -- snapshots -------------------------------------------------------------------------


@bug("Snapshots")
class ReplaysTheSnapshotsLastEntry(Server):
    """after a restart it delivers the last entry of its snapshot again

    ZOOKEEPER-882
    """

    again = ()  # the last entry of the snapshot, if the history had it

    def restore(self, record):
        if isinstance(record, Snapshot):
            self.again = tuple(
                entry for entry in self.history if zxid(entry) == zxid(record)
            )
        super().restore(record)

    def deliver_up_to(self, index, ctx):
        if self.delivered < self.snapshot.index:
            super().deliver_up_to(self.snapshot.index, ctx)
            for entry in self.again:
                ctx.decide(Deliver(entry.index, entry.command))
        super().deliver_up_to(index, ctx)


@bug("Snapshots")
class SendsADiffAcrossAGap(Editing):
    """sends entries in place of its snapshot, though they begin after the end of the
    follower's history

    ZOOKEEPER-2418
    """

    def edited(self, first, entries, last):
        _, last_index = last
        if isinstance(first, Snapshot) and entries and last_index > 0:
            return entries
        return [first, *entries]


@bug("Snapshots")
class WritesTheLeadersSnapshotLate(Server):
    """the leader's snapshot reaches the disk a tick later than the epoch
    and the entries behind it

    ZOOKEEPER-2872
    """

    is_unwritten = False

    def save(self, record, ctx):
        if isinstance(record, Snapshot) and record.index > self.delivered:
            self.restore(record)
            self.is_unwritten = True
        else:
            super().save(record, ctx)

    def tick(self, why, ctx):
        if self.is_unwritten:
            ctx.force(self.snapshot)
            self.is_unwritten = False
        super().tick(why, ctx)


@bug("Snapshots")
class KeepsAnUnwrittenSnapshot(Buffering):
    """if the connection breaks before it has written the leader's snapshot, it goes on
    from the copy in its memory

    ZOOKEEPER-3642
    """

    def become(self, state, leader=None):
        if self.aside and isinstance(self.aside.records[0], Snapshot):
            self.restore(self.aside.records[0])
        super().become(state, leader)


@bug("Snapshots")
class SendsNewLeaderBeforeTheRest(Server):
    """NewLeader follows the snapshot at once, and the entries behind
    the snapshot come after it

    ZOOKEEPER-3104
    """

    def synchronise(self, follower, ctx):
        last = self.promised[follower]
        if last >= zxid(self.snapshot):
            super().synchronise(follower, ctx)
            return
        self.acked[follower] = -1
        ctx.send(follower, Diff(self.epoch, last, (self.snapshot,), True))
        ctx.send(follower, NewLeader(self.epoch, zxid(self.snapshot)))
        for proposal in self.history:
            ctx.send(follower, proposal)

    def accept(self, proposal, ctx):
        # The entries behind the snapshot may be of earlier epochs.
        last_epoch, _ = self.last()
        is_next = proposal.index == self.length() + 1
        fits = is_next and last_epoch <= proposal.epoch <= self.current_epoch
        if self.is_in_step(fits, ctx):
            self.save(proposal, ctx)
            ctx.reply(Ack(self.current_epoch, proposal.index))

    def compact(self, compact, ctx):
        # Skip a missing entry, so that the damage shows in a delivery, not in an error.
        if self.entries(compact.index - 1, compact.index):
            super().compact(compact, ctx)
