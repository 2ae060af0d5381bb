"""Reads by read index: the leader asks a quorum whether it still leads, and then
answers from its own store.

Ongaro, Consensus: Bridging Theory and Practice (2014), section 6.4. A read needs no
slot and no disk. A leader that has been deposed may not know it and have an old store.
But then a quorum has promised a higher ballot to another leader, and does not confirm
this one.
"""

from dataclasses import dataclass, field
from typing import NamedTuple

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.protocols.multi_paxos.key_value import Get, execute
from consensus_lab.protocols.multi_paxos.messages import (
    Confirm,
    Confirmed,
    Reply,
    Request,
    State,
)
from consensus_lab.protocols.multi_paxos.server import Server


class Reading(NamedTuple):
    """A read that waits until a round is confirmed and a slot is applied.

    Ongaro (2014), section 6.4.
    """

    client: Address
    round: int
    slot: int


@dataclass(kw_only=True)
class ReadIndexServer(Server):
    """A server whose reads need a round of messages to a quorum, and no disk. Ongaro
    (2014), section 6.4.
    """

    round: int = 0  # the number of rounds begun
    # The latest round that each server has confirmed.
    heard: dict[Address, int] = field(default_factory=dict)
    # The reads that are not answered yet, and what each of them waits for.
    reads: dict[Request, Reading] = field(default_factory=dict)

    @upon(Request, when=State.LEADING)
    def serve(self, request: Request, ctx: Context) -> None:
        """Answer reads without a slot. Only operations that change the store need
        one.
        """
        if isinstance(request.operation, Get):
            self.read(request, ctx)
        else:
            super().serve(request, ctx)

    def read(self, request: Request, ctx: Context) -> None:
        """Wait until a quorum has confirmed the leader and every command that a client
        may know about has been applied.

        These are the commands applied so far, plus any that earlier leaders may have
        chosen.
        """
        self.begin_round(ctx)
        read_index = max(self.applied, self.recovered)
        self.reads[request] = Reading(ctx.sender, self.round, read_index)
        self.answer_reads(ctx)

    def begin_round(self, ctx: Context) -> None:
        """Ask all servers whether this one still leads."""
        self.round += 1
        self.heard[ctx.me] = self.round
        ctx.broadcast(self.others(ctx), Confirm(self.ballot, self.round))

    @upon(Confirm)
    def confirm(self, confirm: Confirm, ctx: Context) -> None:
        """Confirm, if this server has promised no higher ballot."""
        if confirm.ballot >= self.promised:
            ctx.reply(Confirmed(confirm.ballot, confirm.round))
        else:
            self.refuse(confirm.ballot, ctx)

    @upon(Confirmed, when=State.LEADING)
    def count_confirmation(self, confirmed: Confirmed, ctx: Context) -> None:
        """Count confirmations. A confirmation of a round also holds for all earlier
        rounds.
        """
        if confirmed.ballot == self.ballot:
            self.heard[ctx.sender] = max(self.heard.get(ctx.sender, 0), confirmed.round)
            self.answer_reads(ctx)

    def is_confirmed(self, round: int) -> bool:
        """Whether a quorum has confirmed this round or a later one."""
        return self.quorum.reached(
            server for server, latest in self.heard.items() if latest >= round
        )

    def apply_decisions(self, ctx: Context) -> None:
        """Apply decisions, and answer the reads that waited for them."""
        super().apply_decisions(ctx)
        self.answer_reads(ctx)

    def answer_reads(self, ctx: Context) -> None:
        """Answer all reads whose round is confirmed and whose slot is applied."""
        for request, reading in list(self.reads.items()):
            if reading.slot <= self.applied and self.is_confirmed(reading.round):
                del self.reads[request]
                self.answer_read(request, reading.client, ctx)

    def answer_read(self, request: Request, client: Address, ctx: Context) -> None:
        """Send the client the value that this server's store has now."""
        result = execute(self.store, request.operation)
        ctx.send(client, Reply(request.client, request.number, result, self.applied))

    def step_down(self, ctx: Context) -> None:
        """Forget the reads. Their clients will ask again."""
        super().step_down(ctx)
        self.reads, self.heard = {}, {}
