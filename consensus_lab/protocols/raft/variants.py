"""Raft with one rule changed. All but the first are wrong, and `check` finds a run that
shows why. "Against" in a docstring names the passage that the variant violates.
"""

from dataclasses import replace
from typing import Any

from consensus_lab.kernel import Context, upon
from consensus_lab.protocols.raft.members import MembershipServer
from consensus_lab.protocols.raft.messages import (
    AppendEntries,
    HeartbeatDue,
    PreVote,
    Read,
    Readable,
    RequestVote,
    State,
)
from consensus_lab.protocols.raft.reads import ReadIndexServer
from consensus_lab.protocols.raft.server import Server


class WithoutNoOp(Server):
    """A new leader sends only heartbeats, as in Figures 2, 7 and 8.
    Ongaro and Ousterhout (2014), section 5.2.

    That is safe, but the entries of earlier terms stay uncommitted until the next
    command comes.
    """

    def begin_term(self, ctx: Context) -> None:
        # Act as if the heartbeat timer had fired. `Server` appends a no-op here.
        self.replicate_to_all(HeartbeatDue(), ctx)


class VotesForAnyLog(Server):
    """It has no election restriction.
    Against Ongaro and Ousterhout (2014), section 5.4.1.
    """

    def is_up_to_date(self, request: RequestVote | PreVote) -> bool:
        return True


class VotesForLongerLog(Server):
    """It compares only the lengths of logs.
    Against Ongaro and Ousterhout (2014), section 5.4.1.
    """

    def is_up_to_date(self, request: RequestVote | PreVote) -> bool:
        return request.last_log_index >= self.last_log_index


class DropsUncommitted(Server):
    """A new leader deletes what it does not know to be committed.
    Against Ongaro and Ousterhout (2014), section 5.3.
    """

    def become_leader(self, ctx: Context) -> None:
        # Replace all entries after the commit index by none.
        self.save_entries(self.commit_index + 1, (), ctx)
        super().become_leader(ctx)


class SkipsConsistencyCheck(Server):
    """It does not compare the term of the previous entry.
    Against Ongaro and Ousterhout (2014), section 5.3.
    """

    def append_entries(self, request: AppendEntries, ctx: Context) -> None:
        # If the follower has an uncommitted entry at that index, pretend that the
        # request names its term. The check of `Server` then always passes.
        if self.commit_index < request.prev_log_index <= self.last_log_index:
            own_term = self.term_at(request.prev_log_index)
            request = replace(request, prev_log_term=own_term)
        super().append_entries(request, ctx)


class CommitsOldTerms(WithoutNoOp):
    """It commits any entry that a majority has: Figure 8.
    Against Ongaro and Ousterhout (2014), section 5.4.2.

    It has no no-op, which would travel with the old entries and hide the mistake.
    """

    def may_commit(self, index: int) -> bool:
        return self.is_majority(self.holders_of(index))


class ForgetsVote(Server):
    """Its vote does not survive a crash. Against Ongaro (2014), section 3.8."""

    def restore(self, record: Any) -> None:
        super().restore(record)
        self.voted_for = None


class ReadsAtFollowers(ReadIndexServer):
    """A follower answers reads, too, though it may lag.
    Against Ongaro (2014), section 6.4.
    """

    @upon(Read, when=State.FOLLOWER)
    def read_as_follower(self, read: Read, ctx: Context) -> None:
        """Answer from this server's own state."""
        ctx.decide(Readable(ctx.sender, read.number))


class ChangesAsPublished(MembershipServer):
    """A new leader may change the members at once.
    Ongaro (2014), section 4.1, before his fix of 2015.
    """

    def has_committed_in_term(self) -> bool:
        return True


VARIANTS: dict[str, type[Server]] = {
    "correct": Server,
    "votes-for-any-log": VotesForAnyLog,
    "votes-for-longer-log": VotesForLongerLog,
    "drops-uncommitted": DropsUncommitted,
    "skips-consistency-check": SkipsConsistencyCheck,
    "commits-old-terms": CommitsOldTerms,
    "forgets-vote": ForgetsVote,
    "reads-at-followers": ReadsAtFollowers,
    "changes-as-published": ChangesAsPublished,
}
"""By the names that a cast takes as its `variant`."""
