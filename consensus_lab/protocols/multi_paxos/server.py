"""A server leads if no other does, sends heartbeats, gives way to a higher ballot, and
serves clients.
"""

from dataclasses import dataclass, field
from typing import ClassVar

from consensus_lab.kernel import Address, Context, Recovered, Start, upon
from consensus_lab.protocols.multi_paxos.leader import Leader
from consensus_lab.protocols.multi_paxos.messages import (
    Accept,
    Ballot,
    Commit,
    HeartbeatDue,
    LeaderSilent,
    Nack,
    Prepare,
    Redirect,
    Reply,
    Request,
    State,
)

HEARTBEAT = 0.1  # seconds between two heartbeats
# After so many seconds without a leader, a server tries to lead. The time is drawn from
# a range, so that two servers seldom try at once.
PATIENCE = (0.4, 0.8)


@dataclass(kw_only=True)
class Server(Leader):
    """Multi-Paxos, all roles of a server. Chandra, Griesemer and Redstone, Paxos Made
    Live (2007), section 4.

    Two leaders at the same time do no harm, and no leader costs time. So a server tries
    to lead as soon as it hears none.
    """

    first: Address  # who leads at first
    # The requests that are not answered yet, each with the address for its answer.
    waiting: dict[Request, Address] = field(default_factory=dict)
    overdue: int = 0  # proposals below this slot have waited since the last heartbeat

    # -- who leads ---------------------------------------------------------------------

    @upon(Start)
    def begin(self, start: Start, ctx: Context) -> None:
        """Lead if this is the first server. The others wait for a leader."""
        if ctx.me == self.first:
            self.prepare(ctx)
        else:
            self.await_leader(ctx)

    @upon(Recovered)
    def begin_again(self, recovered: Recovered, ctx: Context) -> None:
        """After a crash, wait for a leader. A former leader does not resume, because
        its disk lacks some of its proposals.
        """
        self.await_leader(ctx)

    @upon(LeaderSilent, when=(State.FOLLOWING, State.PREPARING))
    def take_over(self, silence: LeaderSilent, ctx: Context) -> None:
        """Try to lead. The leader is down or slow, or this server's own attempt has
        failed.
        """
        self.prepare(ctx)

    def await_leader(self, ctx: Context) -> None:
        ctx.set_timer(LeaderSilent(), *PATIENCE)

    def promise(self, prepare: Prepare, ctx: Context) -> None:
        """Promise, and give the candidate time to lead."""
        super().promise(prepare, ctx)
        self.heed(prepare.ballot, ctx)
        if prepare.ballot == self.promised:  # it has not refused this ballot
            self.await_leader(ctx)

    def accept(self, accept: Accept, ctx: Context) -> None:
        """Accept the proposal, and adopt its commit information."""
        super().accept(accept, ctx)
        if accept.ballot.proposer != ctx.me:
            self.heed(accept.ballot, ctx)
            # The proposal also says how far the leader has committed. Up to there, this
            # server's own votes in the leader's ballot are decisions.
            self.learn_own_votes(accept, ctx)

    def learn(self, commit: Commit, ctx: Context) -> None:
        """Adopt the leader's commits, and wait for the next heartbeat."""
        super().learn(commit, ctx)
        self.heed(commit.ballot, ctx)
        if commit.ballot == self.seen:  # it comes from the latest known leader
            self.await_leader(ctx)

    @upon(Nack)
    def be_refused(self, nack: Nack, ctx: Context) -> None:
        """Follow, because a server has promised a higher ballot."""
        self.heed(nack.promised, ctx)

    def heed(self, ballot: Ballot, ctx: Context) -> None:
        """Remember the highest ballot, and follow if it is not this server's."""
        self.seen = max(self.seen, ballot)
        if ballot > self.ballot and self.state is not State.FOLLOWING:
            self.step_down(ctx)

    def step_down(self, ctx: Context) -> None:
        """Stop leading. Clients will ask again, and learn who leads."""
        ctx.cancel_timer(HeartbeatDue())
        super().step_down(ctx)
        self.waiting = {}
        self.await_leader(ctx)

    # -- leading -----------------------------------------------------------------------

    def lead(self, ctx: Context) -> None:
        """Propose what earlier leaders have begun, and then the requests that came in
        the meantime.
        """
        super().lead(ctx)
        under_way = {accept.command for accept in self.proposals.values()}
        in_order = sorted(self.waiting, key=lambda asked: (asked.client, asked.number))
        for request in in_order:
            if request not in under_way:
                self.propose(request, ctx)
        ctx.cancel_timer(LeaderSilent())
        self.overdue = 0  # no proposal has waited for a whole heartbeat yet
        self.beat(HeartbeatDue(), ctx)

    @upon(HeartbeatDue, when=State.LEADING)
    def beat(self, due: HeartbeatDue, ctx: Context) -> None:
        """Send a heartbeat, and repeat proposals that were not chosen since the last
        one.
        """
        self.tell_committed(self.others(ctx), ctx)
        for slot, accept in self.proposals.items():
            if slot < self.overdue:  # it was proposed before the last heartbeat
                not_voted = self.quorum.members - self.voters[slot]
                ctx.broadcast(not_voted, accept, eager=True)
        self.overdue = self.next_slot
        ctx.set_timer(HeartbeatDue(), HEARTBEAT)

    # -- clients -----------------------------------------------------------------------

    @upon(Request, when=State.LEADING)
    def serve(self, request: Request, ctx: Context) -> None:
        """Propose the request, unless it is done or in progress. Clients retry."""
        if self.is_done(request):
            self.repeat_reply(request, ctx)
        elif request in self.waiting:  # it is under way, so only note whom to answer
            self.waiting[request] = ctx.sender
        else:
            self.waiting[request] = ctx.sender
            self.propose(request, ctx)

    def repeat_reply(self, request: Request, ctx: Context) -> None:
        """Answer as the first time, if the client still waits for this request."""
        last = self.client_table[request.client]
        if last.number == request.number:
            ctx.reply(last)

    @upon(Request, when=State.PREPARING)
    def put_off(self, request: Request, ctx: Context) -> None:
        """Keep the request, because this server may soon lead."""
        self.waiting[request] = ctx.sender

    @upon(Request, when=State.FOLLOWING)
    def redirect(self, request: Request, ctx: Context) -> None:
        """Name the leader, if this server knows it. Otherwise say nothing, and the
        client will ask again.
        """
        # The leader is the owner of the highest ballot seen. Before any ballot, that
        # name is empty.
        if self.seen.proposer not in ("", ctx.me):
            ctx.reply(Redirect(request.number, self.seen.proposer))

    def answer(self, request: Request, reply: Reply, ctx: Context) -> None:
        """Answer the client that waits here. The request was carried out, now or
        earlier.
        """
        client = self.waiting.pop(request, None)
        # If the numbers differ, `reply` is for a later request of the same client.
        if client is not None and reply.number == request.number:
            ctx.send(client, reply)

    # -- for screens and checks, not for the rules -------------------------------------

    role = "server"
    key_fields: ClassVar[tuple[str, ...]] = ("state", "promised", "decisions")
