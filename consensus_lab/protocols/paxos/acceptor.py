"""An acceptor keeps one promise and one vote. It sends neither before it is on disk."""

from dataclasses import dataclass
from typing import Any, ClassVar

from consensus_lab.kernel import Address, Context, Process, upon
from consensus_lab.kernel.display import brief
from consensus_lab.protocols.paxos.messages import (
    BOTTOM,
    Accept,
    Accepted,
    Ballot,
    Nack,
    Prepare,
    Promise,
)


@dataclass(kw_only=True)
class Acceptor(Process):
    """Paxos, an acceptor. Lamport, Paxos Made Simple (2001), section 2.2, phases 1(b)
    and 2(b).
    """

    learners: frozenset[Address]  # the learners that it tells of its votes
    nacks: bool  # whether it answers a request that it refuses
    promised: Ballot = BOTTOM  # it takes part in no ballot below this one
    accepted: Accept | None = None  # its latest vote

    @upon(Prepare)
    def promise(self, prepare: Prepare, ctx: Context) -> None:
        """Phase 1b: promise to reject all lower ballots, and report the latest vote.
        Each ballot is promised only once.
        """
        if prepare.ballot > self.promised:
            ctx.force(prepare)  # a crash must not make the acceptor forget its promise
            ctx.reply(Promise(prepare.ballot, self.accepted))
            self.restore(prepare)
        else:
            self.refuse(prepare.ballot, ctx)

    @upon(Accept)
    def accept(self, accept: Accept, ctx: Context) -> None:
        """Phase 2b: accept the proposal, unless a higher ballot was promised (P1a)."""
        if accept.ballot >= self.promised:
            # a crash must not make the acceptor forget its vote: later ballots depend
            # on it
            ctx.force(accept)
            ctx.broadcast(self.learners, Accepted(accept.ballot, accept.value))
            self.restore(accept)
        else:
            self.refuse(accept.ballot, ctx)

    def refuse(self, ballot: Ballot, ctx: Context) -> None:
        """Ignore the request or answer with a Nack.

        A Nack only saves the proposer time (Lamport 2001, end of section 2.2).
        """
        ctx.refuse(
            f"promised {brief(self.promised)}, "
            f"which is {'higher' if ballot < self.promised else 'the same'}"
        )
        if self.nacks and ballot < self.promised:
            ctx.reply(Nack(ballot, self.promised))

    # `promise` and `accept` also call this after writing a record. So the fields change
    # in the same way then as in a replay after a crash.
    def restore(self, record: Any) -> None:
        """Replay the journal. Each promise is higher than those before it, and a vote
        is also a promise.
        """
        if not isinstance(record, Prepare | Accept):
            super().restore(record)
            return
        self.promised = record.ballot
        if isinstance(record, Accept):
            self.accepted = record

    # -- for screens and checks, not for the rules -------------------------------------

    role = "acceptor"
    key_fields: ClassVar[tuple[str, ...]] = ("promised", "accepted")
