"""With the variants of the library, these break each rule of Raft once."""

from dataclasses import replace

from consensus_lab.kernel import Address, Context
from consensus_lab.protocols.raft.members import MembershipServer
from consensus_lab.protocols.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    LogRecord,
    Read,
    Readable,
    RequestVote,
    RequestVoteReply,
    Snapshot,
    State,
)
from consensus_lab.protocols.raft.reads import ReadIndexServer
from consensus_lab.protocols.raft.server import Server
from consensus_lab.protocols.raft.snapshots import SnapshotServer


class VotesTwice(Server):
    """It votes for every candidate that asks. Against Ongaro and Ousterhout (2014), section 5.2."""

    def vote(self, request: RequestVote, ctx: Context) -> None:
        self.voted_for = None
        super().vote(request, ctx)


class CountsOldVotes(Server):
    """It counts a vote of an earlier term. Against Ongaro and Ousterhout (2014), section 5.2."""

    def count_vote(self, reply: RequestVoteReply, ctx: Context) -> None:
        super().count_vote(replace(reply, term=max(reply.term, self.current_term)), ctx)


class KeepsLeading(Server):
    """A leader adopts a higher term without stepping down. Against Ongaro and Ousterhout (2014), section 5.1."""

    def step_down(self, ctx: Context) -> None:
        if self.state is not State.LEADER:
            super().step_down(ctx)


class ObeysOldLeader(Server):
    """It takes entries from the leader of an earlier term. Against Ongaro and Ousterhout (2014), section 5.1."""

    def recognize_leader(self, term: int, ctx: Context) -> bool:
        return super().recognize_leader(max(term, self.current_term), ctx)


class KeepsConflicts(Server):
    """It never deletes an entry, and only appends. Against Ongaro and Ousterhout (2014), section 5.3."""

    def merge_entries(self, request: AppendEntries, ctx: Context) -> None:
        if new := request.entries[self.last_log_index - request.prev_log_index :]:
            self.save_entries(self.last_log_index + 1, new, ctx)


class AlwaysTruncates(Server):
    """It cuts its log behind every request, also a late one. Against Ongaro and Ousterhout (2014), section 5.3."""

    def merge_entries(self, request: AppendEntries, ctx: Context) -> None:
        if request.prev_log_index >= self.commit_index:
            self.save_entries(request.prev_log_index + 1, request.entries, ctx)
        else:
            super().merge_entries(request, ctx)


class MatchesWholeLog(Server):
    """It takes a success for a copy of its whole log. Against Ongaro and Ousterhout (2014), section 5.3."""

    def update_indexes(self, follower: Address, reply: AppendEntriesReply) -> None:
        super().update_indexes(follower, replace(reply, index=self.last_log_index) if reply.success else reply)


class CommitsAlone(Server):
    """It commits without a majority. Against Ongaro and Ousterhout (2014), section 5.3."""

    def may_commit(self, index: int) -> bool:
        return self.term_at(index) == self.current_term


class ForgetsEntries(Server):
    """It acknowledges entries before they are on disk. Against Ongaro (2014), section 3.8."""

    def save_entries(self, index: int, entries: tuple[Entry, ...], ctx: Context) -> None:
        self.log[self.position(index) :] = entries
        ctx.append(LogRecord(index, entries))


class DiscardsWholeLog(SnapshotServer):
    """It also discards the entries after a snapshot. Against Ongaro and Ousterhout (2014), section 7."""

    def discard_entries(self, snapshot: Snapshot) -> None:
        if self.state is State.LEADER or self.last_applied > snapshot.last_included_index:
            super().discard_entries(snapshot)
        else:
            self.log, self.snapshot = [], snapshot


class ReadsLocally(ReadIndexServer):
    """A leader answers reads without asking, though it may be deposed. Against Ongaro (2014), section 6.4."""

    def read(self, read: Read, ctx: Context) -> None:
        ctx.decide(Readable(ctx.sender, read.number))


class ReadsTooEarly(ReadIndexServer):
    """A new leader answers reads before its first commit. Against Ongaro (2014), section 6.4."""

    def knows_commit_index(self) -> bool:
        return True


class OverlapsChanges(MembershipServer):
    """It begins a change before the previous one is committed. Against Ongaro (2014), section 4.1."""

    def is_changing(self) -> bool:
        return self.me not in self.members and super().is_changing()


WRONG_RULES: dict[str, type[Server]] = {
    "votes-twice": VotesTwice,
    "counts-old-votes": CountsOldVotes,
    "keeps-leading": KeepsLeading,
    "obeys-old-leader": ObeysOldLeader,
    "keeps-conflicts": KeepsConflicts,
    "always-truncates": AlwaysTruncates,
    "matches-whole-log": MatchesWholeLog,
    "commits-alone": CommitsAlone,
    "forgets-entries": ForgetsEntries,
    "discards-whole-log": DiscardsWholeLog,
    "reads-locally": ReadsLocally,
    "reads-too-early": ReadsTooEarly,
    "overlaps-changes": OverlapsChanges,
}
