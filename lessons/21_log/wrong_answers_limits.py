"""Known bugs that show only with many entries, after a long time, at a repeated fault, or with unusual commands."""

from dataclasses import dataclass

from solution import Server as Zab
from solution import Truncate
from solution_raft import ElectionTimeout, LogRecord, TermRecord
from solution_raft import Server as Raft

from consensus_lab.grading.projects import bug
from consensus_lab.kernel import Recovered


@bug("NoFaults")
class TakesAnEmptyCommandForItsOwn(Raft):
    """delivers None for a command of no bytes"""

    def append(self, command, ctx):
        super().append(command or None, ctx)


@bug("Leader")
@dataclass
class FallsAsleep(Raft):
    """a follower stops its timer after a hundred heartbeats without an entry"""

    quiet: int = 0

    def follow(self, news, ctx):
        super().follow(news, ctx)
        self.quiet = 0 if news.entries else self.quiet + 1
        if self.quiet > 100:
            ctx.cancel_timer(ElectionTimeout())


@bug("Partitions")
class CommitsAnOldPiece(Raft):
    """counts the copies of an earlier term's entries, which arrive without the new leader's own if they are many"""

    most_entries = 16

    def may_commit(self, index):
        return True


@bug("Partitions")
class CutsAtMostSixteen(Zab):
    """assumes that no more than sixteen entries are ever uncommitted"""

    def restore(self, record):
        super().restore(Truncate(max(record.keep, self.length() - 16)) if type(record) is Truncate else record)


@bug("Partitions")
class FillsItsWindow(Raft):
    """takes no entry while 64 are uncommitted, not even the empty one with which a new leader would commit them"""

    def append(self, command, ctx):
        if self.length() - self.commit < 64:
            super().append(command, ctx)
        else:
            self.beat(None, ctx)


@bug("Partitions")
class CatchesUpWithoutForcing(Raft):
    """does not wait for the disk when it gets many entries at once"""

    def save(self, record, ctx):
        (ctx.append if type(record) is LogRecord and len(record.entries) > 20 else ctx.force)(record)
        self.change(record)


@bug("AimedFaults")
class LosesItsVoteAtTheSecondRestart(Raft):
    """writes its term again after a restart, but without its vote"""

    def wait(self, why, ctx):
        if type(why) is Recovered:
            ctx.force(TermRecord(self.term, None))
        super().wait(why, ctx)


@bug("Snapshots")
@dataclass
class SendsEachSnapshotOnce(Raft):
    """never sends the same snapshot to a follower again, although it may have been lost"""

    shipped: frozenset = frozenset()

    def replicate(self, peer, ctx):
        if self.sent[peer] < self.snapshot.index:
            if (transfer := (peer, self.term, self.snapshot.index)) in self.shipped:
                self.sent[peer] = self.snapshot.index
            self.shipped |= {transfer}
        super().replicate(peer, ctx)
