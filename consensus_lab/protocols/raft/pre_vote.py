"""Two defences against a disruptive server, which deposes a working leader just by
having a higher term.

A server that was removed from the cluster gets no heartbeats, and stands again and
again. So the others ignore candidates as long as they hear a leader. That is not enough
for a member that was cut off: it comes back with a high term, and the leader reads that
in its next reply. With PreVote its term does not grow in the first place.

Both need `check_quorum`. Without it, a leader that hears no majority goes on leading.
The followers that it still reaches stay loyal, and can keep the others from electing a
new one.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Context, upon
from consensus_lab.protocols.raft.messages import (
    ElectionTimeout,
    LeaderSilent,
    PreVote,
    PreVoteReply,
    RequestVote,
    State,
)
from consensus_lab.protocols.raft.server import ELECTION_TIMEOUT, Server


@dataclass
class LoyalServer(Server):
    """It ignores candidates while its leader is alive. Ongaro (2014), section 4.2.3."""

    hears_leader: bool = False  # within the shortest election timeout

    def recognize_leader(self, term: int, ctx: Context) -> bool:
        if not super().recognize_leader(term, ctx):
            return False
        # Stay loyal to this leader until the shortest election timeout has passed.
        self.hears_leader = True
        ctx.set_timer(LeaderSilent(), min(ELECTION_TIMEOUT))
        return True

    @upon(LeaderSilent)
    def give_up_leader(
        self, silence: LeaderSilent | ElectionTimeout, ctx: Context
    ) -> None:
        """Listen to candidates again. None of them stands earlier than this if the
        leader has really failed.
        """
        # The timer lasts as long as the shortest election timeout. So this loyalty
        # hardly ever delays the election that replaces a failed leader.
        self.hears_leader = False
        ctx.cancel_timer(LeaderSilent())

    def start_election(self, timeout: ElectionTimeout, ctx: Context) -> None:
        """Give up the old leader, and stand for election."""
        self.give_up_leader(timeout, ctx)
        super().start_election(timeout, ctx)

    def vote(self, request: RequestVote, ctx: Context) -> None:
        """While there is a leader, neither grant a vote nor adopt the
        candidate's term.
        """
        if not self.refuses_candidates(ctx):
            super().vote(request, ctx)

    def refuses_candidates(self, ctx: Context) -> bool:
        """Whether this server leads, or has just heard from one that does."""
        # `ctx.refuse` only notes a reason for the screen. It does not end the rule.
        if self.state is State.LEADER:
            ctx.refuse("is the leader")
        elif self.hears_leader:
            ctx.refuse("has just heard from a leader")
        return self.state is State.LEADER or self.hears_leader


class PreVoteServer(LoyalServer):
    """It begins a new term only if a majority would vote for it.
    Ongaro (2014), section 9.6.
    """

    def start_election(self, timeout: ElectionTimeout, ctx: Context) -> None:
        """Ask who would vote for this server in the next term, but stay
        in the current one.
        """
        self.give_up_leader(timeout, ctx)
        self.state = State.PRE_CANDIDATE
        self.votes_granted = frozenset({self.me})
        self.reset_election_timer(ctx)
        ctx.broadcast(
            self.peers,
            PreVote(self.current_term + 1, self.last_log_index, self.last_log_term),
        )
        if self.is_majority(self.votes_granted):  # a cluster of one
            super().start_election(timeout, ctx)

    @upon(PreVote)
    def pre_vote(self, request: PreVote, ctx: Context) -> None:
        """Say whether this server would grant its vote. Its term, its vote and its
        timer stay as they are.
        """
        vote_granted = False
        if request.next_term <= self.current_term:
            ctx.refuse(f"is already in term {self.current_term}")
        elif not self.is_up_to_date(request):
            ctx.refuse("has a log that is more up to date")
        else:
            vote_granted = not self.refuses_candidates(ctx)
        ctx.reply(PreVoteReply(self.current_term, vote_granted, request.next_term))

    @upon(PreVoteReply)
    def count_pre_vote(self, reply: PreVoteReply, ctx: Context) -> None:
        """Start the real election when a majority would vote for this server."""
        self.update_term(reply.term, ctx)
        if (
            self.state is State.PRE_CANDIDATE
            and reply.next_term == self.current_term + 1  # it is about the coming term
            and reply.vote_granted
        ):
            self.votes_granted |= {ctx.sender}
            if self.is_majority(self.votes_granted):
                # This class's own `start_election` would only ask for pre-votes again.
                super().start_election(ElectionTimeout(), ctx)
