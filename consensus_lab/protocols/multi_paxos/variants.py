"""Reads by lease: the leader answers reads by itself as long as no other server can
lead.

When a quorum has confirmed the leader, its members let no other server lead for a
while. So a read needs no message and no disk. Gray and Cheriton, Leases (1989);
Chandra, Griesemer and Redstone, Paxos Made Live (2007), section 5.2. No clocks are
compared.

The leader's lease lasts for LEASE seconds from the moment at which it asks. A server's
grant begins later, when the question arrives, and lasts longer, for GRANT seconds. So
the lease ends first, unless that server's clock is GRANT / LEASE times as fast or more.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Context, Recovered, upon
from consensus_lab.protocols.multi_paxos.messages import (
    Confirm,
    GrantEnds,
    HeartbeatDue,
    LeaderSilent,
    LeaseEnds,
    Prepare,
    Request,
    State,
)
from consensus_lab.protocols.multi_paxos.read_index import ReadIndexServer

LEASE = 0.25  # seconds from the leader's question
GRANT = 0.3  # seconds from a server's confirmation


@dataclass(kw_only=True)
class LeaseServer(ReadIndexServer):
    """A server that answers reads without a message while it holds a lease, and
    otherwise with a round of messages.

    Gray and Cheriton (1989); Chandra, Griesemer and Redstone, Paxos Made Live (2007),
    section 5.2.
    """

    ended: int = 0  # the latest round whose lease has ended
    granted: bool = False  # whether it has granted a lease that has not ended

    # -- the leader --------------------------------------------------------------------

    def read(self, request: Request, ctx: Context) -> None:
        """Answer at once, if this server holds a lease and has applied all that earlier
        leaders may have chosen.
        """
        # `recovered` is the last slot that an earlier leader may have begun.
        if self.holds_lease() and self.applied >= self.recovered:
            self.answer_read(request, ctx.sender, ctx)
        else:
            super().read(request, ctx)

    def holds_lease(self) -> bool:
        """Whether a quorum has confirmed a round whose lease has not ended."""
        # The leader numbers its rounds of questions, and each round starts a lease.
        # This asks about the round after the last one that has ended, or any later one.
        return self.is_confirmed(self.ended + 1)

    @upon(HeartbeatDue, when=State.LEADING)
    def beat(self, due: HeartbeatDue, ctx: Context) -> None:
        """Renew the lease with every heartbeat."""
        super().beat(due, ctx)
        self.begin_round(ctx)

    def begin_round(self, ctx: Context) -> None:
        """Start the lease now, and grant it to itself as the others do."""
        super().begin_round(ctx)
        ctx.set_timer(LeaseEnds(self.round), LEASE)
        self.grant(ctx)

    @upon(LeaseEnds)
    def end_lease(self, ends: LeaseEnds, ctx: Context) -> None:
        """Leases of later rounds may still hold."""
        self.ended = max(self.ended, ends.round)

    # -- who grants it -----------------------------------------------------------------

    @upon(Confirm)
    def confirm(self, confirm: Confirm, ctx: Context) -> None:
        """Grant a lease with the confirmation: promise nothing to other servers until
        it ends.
        """
        if confirm.ballot >= self.promised:
            self.grant(ctx)
        super().confirm(confirm, ctx)

    def grant(self, ctx: Context) -> None:
        """Let no other server lead for the next GRANT seconds."""
        self.granted = True
        ctx.set_timer(GrantEnds(), GRANT)

    @upon(GrantEnds)
    def end_grant(self, ends: GrantEnds, ctx: Context) -> None:
        self.granted = False

    @upon(Prepare)
    def promise(self, prepare: Prepare, ctx: Context) -> None:
        """Promise nothing while a lease is granted. The candidate will ask again."""
        if not self.granted:
            super().promise(prepare, ctx)

    @upon(LeaderSilent, when=(State.FOLLOWING, State.PREPARING))
    def take_over(self, silence: LeaderSilent, ctx: Context) -> None:
        """Do not try to lead while a lease is granted."""
        if self.granted:
            self.await_leader(ctx)
        else:
            super().take_over(silence, ctx)

    @upon(Recovered)
    def begin_again(self, recovered: Recovered, ctx: Context) -> None:
        """Wait as if a lease were granted.

        The server may have granted one just before the crash, which is not on its disk.
        """
        super().begin_again(recovered, ctx)
        self.grant(ctx)

    # -- for screens and checks, not for the rules -------------------------------------

    key_fields = (*ReadIndexServer.key_fields, "leased")

    @property
    def leased(self) -> bool:
        """Whether it leads with a lease."""
        return self.leads and self.holds_lease()
