"""A proposer without a phase 1: it sends its client's value, and counts the votes."""

from collections.abc import Iterator
from dataclasses import dataclass

from consensus_lab.kernel import Address, Context, Process, upon
from consensus_lab.kernel.display import Awaited
from consensus_lab.kernel.quorum import Majority
from consensus_lab.protocols.voting.messages import (
    Accept,
    Accepted,
    Ask,
    Overdue,
    Propose,
    Refused,
)

ANSWER_WITHIN = 1.0
"""Seconds until a proposer sends its proposal again."""


@dataclass
class Proposer(Process):
    """A proposer with one `ballot` of its own.

    `silent` are the acceptors that have not answered yet, and `voters` are those that
    have accepted its proposal.
    """

    ballot: int
    acceptors: frozenset[Address]
    proposal: Accept | None = None
    silent: frozenset[Address] = frozenset()
    voters: frozenset[Address] = frozenset()

    @property
    def has_won(self) -> bool:
        """Whether a majority has accepted its proposal."""
        return 2 * len(self.voters) > len(self.acceptors)

    @upon(Propose)
    def propose(self, propose: Propose, ctx: Context) -> None:
        """Send the value of the first client to all acceptors."""
        if self.proposal is None:
            self.proposal = Accept(self.ballot, propose.value)
            self.silent = self.acceptors
            self.ask(ctx)

    @upon(Overdue)
    def ask_again(self, overdue: Overdue, ctx: Context) -> None:
        """Send the proposal again to the acceptors that have not answered."""
        self.ask(ctx)

    def ask(self, ctx: Context) -> None:
        """Send the proposal to the silent acceptors, and wait for their answers.

        `variants.AsksFirst` has no proposal at first, and sends `Ask` instead.
        """
        ctx.broadcast(self.silent, self.proposal or Ask(self.ballot))
        ctx.set_timer(Overdue(), ANSWER_WITHIN)

    @upon(Accepted)
    @upon(Refused)
    def count(self, answer: Accepted | Refused, ctx: Context) -> None:
        """Announce the value when a majority has accepted it."""
        if answer.proposal != self.proposal:
            return
        self.silent -= {ctx.sender}
        if not self.silent:
            ctx.cancel_timer(Overdue())
        had_won = self.has_won
        if isinstance(answer, Accepted):
            self.voters |= {ctx.sender}
        if self.has_won and not had_won:
            ctx.decide(answer.proposal.value)

    # -- for screens and checks, not for the rules -------------------------------------

    role = "proposer"

    def waits_for(self) -> Iterator[Awaited]:
        if self.proposal is not None and not self.has_won:
            majority = Majority(self.acceptors)
            yield Awaited(f"votes for {self.proposal.value}", majority, self.voters)
