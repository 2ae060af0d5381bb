"""The moves that the turns offer, besides the variants of Raft.

Each class replaces the rule that runs at one turn.
"""

from consensus_lab.kernel import Context
from consensus_lab.protocols.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    RequestVote,
    RequestVoteReply,
)
from consensus_lab.protocols.raft.server import Server


class NeverDeletes(Server):
    """Rejects a request whose entries conflict with its own."""

    def append_entries(self, request: AppendEntries, ctx: Context) -> None:
        new_entries = enumerate(request.entries, request.prev_log_index + 1)
        has_conflict = any(
            index <= self.last_log_index and self.term_at(index) != entry.term
            for index, entry in new_entries
        )
        if has_conflict:
            self.recognize_leader(request.term, ctx)
            ctx.refuse("keeps its own entries")
            index = request.prev_log_index
            ctx.reply(AppendEntriesReply(self.current_term, False, index))
        else:
            super().append_entries(request, ctx)


class KeepsLaterEntries(Server):
    """Overwrites the entries that conflict, and keeps those after them."""

    def merge_entries(self, request: AppendEntries, ctx: Context) -> None:
        if request.entries:
            first = request.prev_log_index + 1
            later = self.entries_from(first + len(request.entries))
            self.save_entries(first, request.entries + later, ctx)


class RefusesShorterLogs(Server):
    """Votes only for a log that is both as up to date and as long as its own."""

    def vote(self, request: RequestVote, ctx: Context) -> None:
        if request.last_log_index < self.last_log_index:
            self.update_term(request.term, ctx)
            ctx.refuse("has a longer log")
            ctx.reply(RequestVoteReply(self.current_term, False))
        else:
            super().vote(request, ctx)


class CommitsWithASpareCopy(Server):
    """Commits an entry from an earlier term once a majority and one more have it."""

    def may_commit(self, index: int) -> bool:
        has_spare_copy = self.is_majority(self.holders_of(index) - {self.me})
        return has_spare_copy or super().may_commit(index)
