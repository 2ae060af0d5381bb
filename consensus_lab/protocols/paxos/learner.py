"""A learner finds out which value is chosen, from the acceptors or from another
learner.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, ClassVar

from consensus_lab.kernel import Address, Context, Process, Recovered, Start, upon
from consensus_lab.kernel.display import Awaited, brief
from consensus_lab.kernel.quorum import Quorum
from consensus_lab.protocols.paxos.messages import (
    Accepted,
    Ballot,
    Decided,
    Inquire,
    NothingLearned,
)

# A learner that has learned nothing asks a proposer after so many seconds, and then
# again at the same intervals.
LEARN_WITHIN = (4.0, 8.0)


@dataclass(kw_only=True)
class Learner(Process):
    """Paxos, a learner. Lamport, Paxos Made Simple (2001), section 2.3.

    The three ways to learn differ only in which learners the acceptors tell, and in the
    `audience` of a distinguished learner.
    """

    accept_quorum: Quorum  # the votes of such a quorum for one ballot choose its value
    audience: frozenset[Address]  # learners that this one tells
    proposers: tuple[Address, ...]  # the proposers that it may ask
    # For each proposal, the acceptors that have voted for it.
    votes: dict[Accepted, frozenset[Address]] = field(default_factory=dict)
    chosen: Any = None
    next: int = 0  # index of the proposer that it asks next

    @upon(Accepted)
    def count_vote(self, accepted: Accepted, ctx: Context) -> None:
        """Learn a value when a quorum has accepted it in the same ballot."""
        before = self.votes.get(accepted, frozenset())
        self.votes[accepted] = before | {ctx.sender}
        quorum = self.accept_quorum
        if quorum.reached(self.votes[accepted]) and not quorum.reached(before):
            self.learn(accepted.value, ctx)
            self.tell(accepted.ballot, Decided(accepted.value), ctx)

    def learn(self, value: Any, ctx: Context) -> None:
        """Announce the chosen value, and stop asking."""
        if self.chosen is None:
            self.chosen = value
            ctx.cancel_timer(NothingLearned())
            ctx.decide(value)

    def tell(self, ballot: Ballot, decided: Decided, ctx: Context) -> None:
        """Tell the learners that depend on this one, and the proposer of this ballot,
        which answers its client.
        """
        ctx.broadcast(self.audience | {ballot.proposer}, decided)

    @upon(Decided)
    def be_told(self, decided: Decided, ctx: Context) -> None:
        """Adopt the value from a distinguished learner or a proposer."""
        self.learn(decided.value, ctx)

    # -- while it has not learned a value ----------------------------------------------

    @upon(Start)
    @upon(Recovered)
    def wait(self, began: Start | Recovered, ctx: Context) -> None:
        """Set a timer to ask. The value that was learned before a crash is not on disk,
        but can be learned again.
        """
        ctx.set_timer(NothingLearned(), *LEARN_WITHIN)

    @upon(NothingLearned)
    def inquire(self, overdue: NothingLearned, ctx: Context) -> None:
        """Ask a proposer to find out.

        A value may be chosen although no process knows it. Only a new ballot can find
        it, so the learner asks the proposers in turn.
        """
        ctx.send(self.proposers[self.next], Inquire())
        self.next = (self.next + 1) % len(self.proposers)
        ctx.set_timer(NothingLearned(), *LEARN_WITHIN)

    # -- for screens and checks, not for the rules -------------------------------------

    role = "learner"
    key_fields: ClassVar[tuple[str, ...]] = ("chosen", "votes")

    def waits_for(self) -> Iterator[Awaited]:
        if self.chosen is None:
            for proposal, voters in self.votes.items():
                yield Awaited(
                    f"votes for {brief(proposal)}", self.accept_quorum, voters
                )
