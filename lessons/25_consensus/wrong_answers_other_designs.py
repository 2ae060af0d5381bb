"""Known bugs of the rotating coordinator and of Raft."""

from consensus_lab.grading.projects import bug
from solution_raft import Entry, Term
from solution_raft import Server as Raft
from solution_rotating import Report, Suggestion
from solution_rotating import Server as Rotating


@bug("Rivals")
class ReturnsToAnEarlierRound(Rotating):
    """votes for the suggestion of a round that it has left"""

    def adopt(self, suggestion, ctx):
        self.round = min(self.round, suggestion.round)
        super().adopt(suggestion, ctx)


@bug("Rivals")
class IgnoresTheReports(Rotating):
    """suggests its own latest vote, whatever the others report"""

    def collect(self, report, ctx):
        super().collect(Report(report.round, None), ctx)


@bug("Crashes")
class ForgetsItsRound(Rotating):
    """does not write that it has entered a round"""

    def write(self, record, ctx):
        if isinstance(record, Report):
            self.restore(record)
        else:
            super().write(record, ctx)


@bug("Crashes")
class SuggestsBeforeItWrites(Rotating):
    """does not force its own suggestion, but counts it as a vote"""

    def write(self, record, ctx):
        if isinstance(record, Suggestion) and self.coordinator == self.me:
            ctx.append(record)
            self.restore(record)
        else:
            super().write(record, ctx)

    def count(self, ack, ctx):
        if self.has_voted_in_round:
            super().count(ack, ctx)


@bug("Rivals")
class ElectsAnybody(Raft):
    """votes for a candidate whose entry is older than its own"""

    def vote(self, request, ctx):
        super().vote(type(request)(request.term, self.entry_term), ctx)


@bug("Rivals")
class AnyEntryWillDo(Raft):
    """asks only whether a candidate has an entry, and not how recent it is"""

    @property
    def entry_term(self):
        return 1 if self.entry else 0


@bug("Crashes")
class VotesTwiceInATerm(Raft):
    """writes its term, but not whom it has voted for"""

    def write(self, record, ctx):
        ctx.force(Term(record.number, None) if isinstance(record, Term) else record)
        self.restore(record)


@bug("Rivals")
class FollowsAnOldLeader(Raft):
    """stores the entry of a leader whose term is over"""

    def store(self, entry, ctx):
        term = self.term
        self.term = min(term, entry.term)
        super().store(Entry(entry.term, entry.value), ctx)
        self.term = max(term, self.term)
