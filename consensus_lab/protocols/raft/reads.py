"""Safe reads: the leader adds no entry to the log for a read. But before it answers, it
asks its followers whether it still leads.

Its state can be old for two reasons. It may have been deposed without knowing it, so a
majority must confirm it after the read has arrived. Or it may be new: it has every
committed entry, but learns which those are only when it commits one of its own term.
The dissertation also lets the state machine catch up with the `readIndex`, the commit
index of that moment. Here a server applies each entry as it commits it, so there is
nothing more to wait for.
"""

from dataclasses import dataclass, field

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.protocols.raft.messages import (
    ConfirmLeader,
    ConfirmLeaderReply,
    Read,
    Readable,
    State,
)
from consensus_lab.protocols.raft.server import Server


@dataclass
class ReadIndexServer(Server):
    """A leader that confirms its leadership before each read.
    Ongaro (2014), section 6.4.
    """

    round: int = 0  # counts this term's rounds of heartbeats; each read begins one
    # The reads that wait, by their round.
    reads: dict[int, Readable] = field(default_factory=dict)
    # For each follower, the latest round that it has confirmed.
    confirmed: dict[Address, int] = field(default_factory=dict)

    @upon(Read, when=State.LEADER)
    def read(self, read: Read, ctx: Context) -> None:
        """Hold the read back, and ask the followers whether this server still leads.

        If these heartbeats are lost, the client's next attempt begins another round.
        """
        self.round += 1
        self.reads[self.round] = Readable(ctx.sender, read.number)
        ctx.broadcast(self.peers, ConfirmLeader(self.current_term, self.round))
        self.answer_reads(ctx)

    @upon(ConfirmLeader)
    def confirm_leader(self, request: ConfirmLeader, ctx: Context) -> None:
        """Confirm the leader, unless this server knows a higher term."""
        success = self.recognize_leader(request.term, ctx)
        ctx.reply(ConfirmLeaderReply(self.current_term, success, request.round))

    @upon(ConfirmLeaderReply)
    def count_confirmation(self, reply: ConfirmLeaderReply, ctx: Context) -> None:
        """Answer the reads that a majority has confirmed."""
        self.update_term(reply.term, ctx)
        if (
            self.state is State.LEADER
            and reply.term == self.current_term
            and reply.success
        ):
            latest = self.confirmed.get(ctx.sender, 0)
            self.confirmed[ctx.sender] = max(latest, reply.round)
            self.answer_reads(ctx)

    def answer_reads(self, ctx: Context) -> None:
        """Hand the state machine every read that is safe by now."""
        for round in list(self.reads):
            if self.knows_commit_index() and self.is_confirmed(round):
                # The state machine answers the read when it gets this decision.
                ctx.decide(self.reads.pop(round))

    def knows_commit_index(self) -> bool:
        """Whether it has committed an entry of its own term, and so all that earlier
        leaders have committed.
        """
        return self.term_at(self.commit_index) == self.current_term

    def is_confirmed(self, round: int) -> bool:
        """Whether a majority was still in this term after the round began. Then no
        later leader existed before it.
        """
        followers = (
            server for server, latest in self.confirmed.items() if latest >= round
        )
        return self.is_majority([self.me, *followers])

    def commit(self, index: int, ctx: Context) -> None:
        """Reads may have waited for the first commit of the term."""
        super().commit(index, ctx)
        self.answer_reads(ctx)

    def step_down(self, ctx: Context) -> None:
        """Drop the reads that wait. Their clients will ask again."""
        super().step_down(ctx)
        self.round, self.reads, self.confirmed = 0, {}, {}
