"""Known bugs of Raft, each as a change of the reference solution."""

from dataclasses import dataclass

from solution_raft import PATIENCE, Appended, ElectionTimeout, LogRecord, Server, Snapshot, State, TermRecord

from consensus_lab.grading.projects import bug


class OneAtATime(Server):
    """A right Raft that sends one entry in each message. Some bugs show only if a follower gets a part of the log."""

    most_entries = 1


class Thrifty(Server):
    """A right Raft whose leader adds an empty entry only if older ones wait. Its first message may then have none."""

    def append(self, command, ctx):
        if command is None and self.commit == self.length():
            self.beat(None, ctx)
        else:
            super().append(command, ctx)


class WithoutEmptyEntry(Server):
    def append(self, command, ctx):
        if command is None:
            self.beat(None, ctx)
        else:
            super().append(command, ctx)


# -- elections ---------------------------------------------------------------------------------------------------------


@bug("Crashes")
class VotesForAnyLog(Server):
    """votes without comparing logs"""

    def is_up_to_date(self, asked):
        return True


@bug("AimedFaults")
class VoteNotSaved(Server):
    """the term survives a crash, the vote does not"""

    def restore(self, record):
        self.change(record)
        self.voted_for = None


@bug("Partitions")
class CountsOldVotes(Server):
    """counts a vote of an earlier term"""

    def is_current(self, answer):
        return not isinstance(answer, Appended) or super().is_current(answer)


@bug("AimedFaults")
class ForgetsVoteOnStepDown(Thrifty):
    """a server that hears the leader of its term forgets its vote"""

    def step_down(self, ctx):
        if self.voted_for:
            self.save(TermRecord(self.term, None), ctx)
        super().step_down(ctx)


@bug("AimedFaults")
class ResetsTimerEagerly(Server):
    """a candidate that is refused postpones this server's own election"""

    def vote(self, asked, ctx):
        super().vote(asked, ctx)
        if not self.leads:
            self.wait(asked, ctx)


# -- replication -------------------------------------------------------------------------------------------------------


@bug("AimedFaults")
class CommitsOldTerm(WithoutEmptyEntry):
    """commits an entry of an earlier term by counting its copies: figure 8 of the paper"""

    def may_commit(self, index):
        return True


@bug("Crashes")
class WaitsForTheNextCommand(WithoutEmptyEntry):
    """a new leader adds no entry of its own, so those of earlier terms stay undelivered"""


@bug("Partitions")
class TakesHalfForAMajority(Server):
    """two of four servers elect a leader, and commit"""

    def count_vote(self, vote, ctx):
        super().count_vote(vote, ctx)
        if self.state is State.CANDIDATE and 2 * len(self.votes) == len(self.servers):
            self.lead(ctx)

    def advance(self, ctx):
        on_half = sorted([self.length(), *self.match.values()], reverse=True)[(len(self.servers) - 1) // 2]
        if on_half > self.commit and self.may_commit(on_half):
            self.deliver_up_to(on_half, ctx)
            self.beat(None, ctx)


@bug("Partitions")
class CommitsWithoutAQuorum(Server):
    """commits whatever is in the leader's log"""

    def advance(self, ctx):
        self.deliver_up_to(self.length(), ctx)

    def order(self, submit, ctx):
        super().order(submit, ctx)
        self.advance(ctx)


@bug("Crashes")
class LogNotForced(Server):
    """acknowledges entries before they are on disk"""

    def save(self, record, ctx):
        (ctx.append if isinstance(record, LogRecord) else ctx.force)(record)
        self.change(record)


@bug("AimedFaults")
class TruncatesAlways(OneAtATime):
    """cuts the log behind every AppendEntries, also one that repeats old entries"""

    def merge(self, news, ctx):
        if self.log[news.after :] != list(news.entries):
            self.save(LogRecord(news.after, news.entries), ctx)


@bug("AimedFaults")
class CountsOldAcks(Server):
    """a leader counts an acknowledgement of an earlier term"""

    def is_current(self, answer):
        return isinstance(answer, Appended) or super().is_current(answer)

    def count_copy(self, answer, ctx):
        super().count_copy(Appended(answer.term, answer.ok, min(answer.index, self.length())), ctx)


@bug("AimedFaults")
class CommitsPastNewEntries(OneAtATime):
    """a follower commits entries that it has not compared with the leader's"""

    def known_committed(self, news):
        return news.commit


# -- snapshots ---------------------------------------------------------------------------------------------------------


@bug("Snapshots")
class KeepsTheLeadersSnapshotInMemory(Server):
    """does not write a snapshot that it gets from the leader"""

    def save(self, record, ctx):
        if isinstance(record, Snapshot) and self.state is State.FOLLOWER and record.index > self.commit:
            self.change(record)
        else:
            super().save(record, ctx)


@bug("Snapshots")
class DropsTheLogBehindASnapshot(Server):
    """forgets the entries after a snapshot, too, though it has acknowledged them"""

    def restore(self, record):
        self.change(record)
        if isinstance(record, Snapshot):
            self.log = []


@bug("Snapshots")
class WipesItsLogForTheLeadersSnapshot(Server):
    """drops the entries behind a snapshot from the leader, also those that it has acknowledged"""

    def install(self, news, ctx):
        if news.term >= self.term and max(self.commit, self.snapshot.index) < news.snapshot.index < self.length():
            self.save(LogRecord(news.snapshot.index, ()), ctx)
        super().install(news, ctx)


@bug("Snapshots")
class InstallsALateSnapshot(Server):
    """installs a snapshot that is newer than its own, although it has delivered more"""

    def install(self, news, ctx):
        if news.term >= self.term and news.snapshot.index > self.snapshot.index:
            self.commit = 0
        super().install(news, ctx)


@bug("AimedFaults")
class VoteNotForced(Server):
    """its vote leaves before it is on disk"""

    def save(self, record, ctx):
        (ctx.append if isinstance(record, TermRecord) else ctx.force)(record)
        self.change(record)


@bug("AimedFaults")
class KeepsItsVotes(Server):
    """a candidate that stands again keeps the votes of its last attempt"""

    def stand(self, timeout, ctx):
        kept = self.votes if self.state is State.CANDIDATE else set()
        super().stand(timeout, ctx)
        self.votes |= kept


@bug("Partitions")
@dataclass
class BacksOffWithoutACap(Server):
    """doubles its timeout after each failed election, without a limit"""

    factor: int = 1

    def wait(self, why, ctx):
        self.factor = 2 * self.factor if isinstance(why, ElectionTimeout) else 1
        ctx.set_timer(ElectionTimeout(), *(self.factor * seconds for seconds in PATIENCE))


@bug("Partitions")
class CandidateObeysAnOldTerm(Server):
    """a candidate follows any leader that it hears from, even one of an earlier term"""

    def obeys(self, news, ctx):
        if self.state is State.CANDIDATE and news.term < self.term:
            self.step_down(ctx)
            return True
        return super().obeys(news, ctx)


@bug("Partitions")
class GoesBackOncePerHeartbeat(Server):
    """after a refusal the leader goes back one entry, and waits for its next heartbeat"""

    def go_back(self, refused):
        return refused - 1

    def count_copy(self, answer, ctx):
        if self.leads and self.is_current(answer) and not answer.ok:
            self.sent[ctx.sender] = min(self.sent[ctx.sender], answer.index)
        else:
            super().count_copy(answer, ctx)


@bug("AimedFaults")
class WritesItsTermOnlyWithAVote(Server):
    """a term that it learns from a leader is only in its memory, so after a restart it obeys an earlier leader"""

    def see_term(self, term, ctx):
        if term > self.term:
            self.change(TermRecord(term, None))
            self.step_down(ctx)


@bug("Crashes")
class RewritesItsLogInTwoSteps(Server):
    """at a conflict one record clears its log and the next one refills it, so a crash between them loses entries"""

    def save(self, record, ctx):
        if isinstance(record, LogRecord) and record.keep < self.length():
            start = self.snapshot.index
            record = LogRecord(start, (*self.log[: record.keep - start], *record.entries))
            super().save(LogRecord(start, ()), ctx)
        super().save(record, ctx)
