"""A server that is behind does not depose the leader.

A server may hear no heartbeat just because it is busy catching up. If it then raised
its ballot, it would stop a leader that works, and the promises would have to bring it
all that it has missed. So it first asks the others how far they have come, and raises
its ballot only if a quorum is no further than itself.

Somebody can always lead: in any quorum, one server has applied the most. If that server
does not try, because it still hears a leader, the others catch up from it.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Context, message, upon
from consensus_lab.protocols.multi_paxos.as_replicated_log import MultiPaxos
from consensus_lab.protocols.multi_paxos.messages import LeaderSilent, State


@message
class HowFar:
    """Server to server: I would like to lead. How many slots have you applied?
    Compare Ongaro (2014), section 9.6.
    """


@message
class ThisFar:
    """Server to server: I have applied all slots up to this one.
    Compare Ongaro (2014), section 9.6.
    """

    applied: int


@dataclass(init=False)
class PreVoteMultiPaxos(MultiPaxos):
    """It begins a new ballot only if it is as far as a quorum.
    Compare Ongaro (2014), section 9.6.
    """

    # While it asks: itself, and the servers that are known to be no further.
    not_ahead: frozenset[Address] = frozenset()

    def take_over(self, silence: LeaderSilent, ctx: Context) -> None:
        """Ask the others how far they are, and keep the ballot for now."""
        self.await_leader(ctx)
        ctx.broadcast(self.others(ctx), HowFar())
        self.count_not_ahead(ctx.me, ctx)

    def await_leader(self, ctx: Context) -> None:
        """Stop asking, so that no late answer deposes a leader that was heard again."""
        self.not_ahead = frozenset()
        super().await_leader(ctx)

    @upon(HowFar)
    def tell_progress(self, question: HowFar, ctx: Context) -> None:
        """Answer. That promises nothing."""
        ctx.reply(ThisFar(self.applied))

    @upon(ThisFar, when=(State.FOLLOWING, State.PREPARING))
    def compare_progress(self, answer: ThisFar, ctx: Context) -> None:
        """Catch up from a server that is ahead, and count one that is not."""
        if not self.not_ahead:  # it has stopped asking
            return
        if answer.applied > self.applied:
            self.ask_for_missed(ctx)
        else:
            self.count_not_ahead(ctx.sender, ctx)

    def count_not_ahead(self, server: Address, ctx: Context) -> None:
        self.not_ahead |= {server}
        if self.quorum.reached(self.not_ahead):
            self.prepare(ctx)
