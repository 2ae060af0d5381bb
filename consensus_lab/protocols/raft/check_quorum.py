"""Check-quorum: a leader that no majority answers steps down.

A link can fail in one direction, or only between two of the servers. A leader may then
be unable to commit, while its heartbeats still keep some followers from electing
another. Only the leader can notice that, so it has to give up by itself.

This changes nothing that Raft's safety rests on, because a leader may stop leading at
any time, as it does when it crashes.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.protocols.raft.messages import AppendEntriesReply, QuorumDue, State
from consensus_lab.protocols.raft.server import ELECTION_TIMEOUT, Server


@dataclass
class CheckQuorumServer(Server):
    """It leads only while a majority answers. Ongaro (2014), section 6.2."""

    # On a leader: the followers that have answered since it last counted them.
    answered: frozenset[Address] = frozenset()

    def become_leader(self, ctx: Context) -> None:
        self.await_answers(ctx)
        super().become_leader(ctx)

    def await_answers(self, ctx: Context) -> None:
        """Give the followers the longest election timeout to answer a heartbeat."""
        self.answered = frozenset()
        ctx.set_timer(QuorumDue(), max(ELECTION_TIMEOUT))

    def count_copy(self, reply: AppendEntriesReply, ctx: Context) -> None:
        """Note who has answered. A refusal also shows that the link works both ways."""
        if self.state is State.LEADER and reply.term == self.current_term:
            self.answered |= {ctx.sender}
        super().count_copy(reply, ctx)

    @upon(QuorumDue, when=State.LEADER)
    def check_quorum(self, due: QuorumDue, ctx: Context) -> None:
        """Step down unless a majority has answered. The heartbeats then stop, so the
        followers are free to elect another leader.
        """
        if self.is_majority({self.me, *self.answered}):
            self.await_answers(ctx)
        else:
            self.step_down(ctx)

    def step_down(self, ctx: Context) -> None:
        if self.state is State.LEADER:
            ctx.cancel_timer(QuorumDue())
        self.answered = frozenset()
        super().step_down(ctx)
