"""The wrong rules of the lesson's failing stories, and for each invariant and each goal
of Raft, a wrong variant that violates it.
"""

from consensus_lab.kernel import Address, Context
from consensus_lab.protocols.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    ElectionTimeout,
    RequestVoteReply,
    State,
)
from consensus_lab.protocols.raft.server import Server


class LeadsOnInAnyTerm(Server):
    """It adopts a higher term, but keeps its role."""

    def update_term(self, term: int, ctx: Context) -> None:
        if term > self.current_term:
            self.save_term(term, None, ctx)


class CountsVotesOfAnyTerm(Server):
    """As a candidate it also counts the votes from its earlier elections."""

    def count_vote(self, reply: RequestVoteReply, ctx: Context) -> None:
        self.update_term(reply.term, ctx)
        if self.state is State.CANDIDATE and reply.vote_granted:
            self.votes_granted |= {ctx.sender}
            if self.is_majority(self.votes_granted):
                self.become_leader(ctx)


class ReplacesTheRestOfItsLog(Server):
    """It deletes all entries after the preceding one, even without a conflict."""

    def merge_entries(self, request: AppendEntries, ctx: Context) -> None:
        if request.entries:
            self.save_entries(request.prev_log_index + 1, request.entries, ctx)


class TakesAReplyForItsWholeLog(Server):
    """As a leader it takes any successful reply to confirm its whole log."""

    def update_indexes(self, follower: Address, reply: AppendEntriesReply) -> None:
        if reply.success:
            self.match_index[follower] = self.last_log_index
            self.next_index[follower] = self.last_log_index + 1
        else:
            super().update_indexes(follower, reply)


class _SkipsEntries(Server):
    """When it commits several entries at once, it applies only the last one."""

    def commit(self, index: int, ctx: Context) -> None:
        self.last_applied = max(self.last_applied, index - 1)
        super().commit(index, ctx)


class _NeverStands(Server):
    """It ignores its election timeout, so no leader is ever elected."""

    def start_election(self, timeout: ElectionTimeout, ctx: Context) -> None:
        pass


class _AppliesOnlyAsLeader(Server):
    """As a follower it never raises its commit index, so it applies nothing."""

    def commit(self, index: int, ctx: Context) -> None:
        super().commit(index if self.leads else 0, ctx)  # Index 0 commits nothing.


# For each invariant and goal, the parameters of a cast that violates it. "logs" has the
# terms of the entries with which each server starts.
REFUTERS = {
    "ElectionSafety": {"variant": "forgets-vote"},
    "LeaderAppendOnly": {"variant": "drops-uncommitted", "logs": ("1", "1", "1")},
    "LogMatching": {"variant": "skips-consistency-check", "logs": ("1", "2", "3")},
    "LeaderCompleteness": {"variant": "votes-for-any-log"},
    "StateMachineSafety": {
        "variant": "skips-consistency-check",
        "logs": ("1", "2", "3"),
    },
    "FreshReads": {"variant": "reads-at-followers"},
    "InOrder": {"server": _SkipsEntries, "logs": ("1", "1", "1")},
    "ANSWERED": {"server": _NeverStands},
    "OneLeads": {"server": _NeverStands, "clients": 0},
    "CaughtUp": {"server": _AppliesOnlyAsLeader},
}
"""The tests refute each of these casts, because a check that cannot fail proves
nothing.
"""
