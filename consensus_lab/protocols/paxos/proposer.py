"""A proposer asks for promises, proposes a value that they allow, and tries again after
a random time.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, ClassVar

from consensus_lab.kernel import Address, Context, Process, upon
from consensus_lab.kernel.display import Awaited, brief
from consensus_lab.kernel.quorum import Quorum
from consensus_lab.protocols.paxos.messages import (
    BOTTOM,
    Accept,
    Ballot,
    Decided,
    Inquire,
    Nack,
    Overdue,
    Prepare,
    Promise,
    Propose,
    Round,
    State,
)

# A ballot times out after a random number of seconds, and never before PATIENCE. The
# upper limit is twice PATIENCE at first, and doubles with each retry until it reaches
# MOST_PATIENCE.
PATIENCE = 0.5
MOST_PATIENCE = 8.0


@dataclass(kw_only=True)
class Proposer(Process):
    """Paxos, a proposer. Lamport, Paxos Made Simple (2001), section 2.2, phases 1(a)
    and 2(a); section 2.4 on progress.

    It tries again after a time drawn from a range that doubles. So one of two proposers
    that refuse each other's ballots soon succeeds.
    """

    promise_quorum: Quorum  # its promises allow a proposal
    state: State = State.IDLE
    value: Any = None  # the value that its client wants
    ballot: Ballot = BOTTOM  # its own highest ballot
    seen: Ballot = BOTTOM  # the highest ballot that acceptors have reported in a Nack
    # The acceptors that have promised this ballot, each with the vote that it reported.
    promises: dict[Address, Accept | None] = field(default_factory=dict)
    proposal: Accept | None = None  # the value that it proposes in this ballot
    tries: int = 0  # how many of its ballots have timed out
    waiting: frozenset[Address] = frozenset()  # clients that wait for an answer
    chosen: Any = None

    # -- phase 1 -----------------------------------------------------------------------

    @upon(Propose, when=State.IDLE)
    def propose(self, propose: Propose, ctx: Context) -> None:
        """Begin a ballot for a client's value."""
        self.take_note(propose, ctx)
        self.prepare(ctx)

    @upon(Propose, when=(State.PREPARING, State.PROPOSING))
    def take_note(self, propose: Propose, ctx: Context) -> None:
        """Keep the first value that a client wants, and remember who is waiting for an
        answer.

        Only one value can be chosen.
        """
        self.value = propose.value if self.value is None else self.value
        self.waiting |= {ctx.sender}

    def prepare(self, ctx: Context) -> None:
        """Phase 1a: take a new ballot, and ask all acceptors for a promise."""
        self.ballot = self.next_ballot(ctx)
        self.state, self.promises, self.proposal = State.PREPARING, {}, None
        ctx.broadcast(self.promise_quorum.members, Prepare(self.ballot))
        ctx.set_timer(Overdue(), *self.patience())  # the shortest and the longest wait

    def next_ballot(self, ctx: Context) -> Ballot:
        """A ballot higher than any this proposer has used, even before a crash."""
        ballot = max(self.ballot, self.seen).next(ctx.me)
        ctx.force(Round(ballot))  # reusing a ballot could get two values chosen
        return ballot

    @upon(Promise, when=State.PREPARING)
    def count_promise(self, promise: Promise, ctx: Context) -> None:
        """Count promises for the current ballot. A quorum ends phase 1."""
        if promise.ballot == self.ballot:
            self.promises[ctx.sender] = promise.accepted
            if self.promise_quorum.reached(self.promises):
                self.ask_acceptance(ctx)

    # -- phase 2 -----------------------------------------------------------------------

    def ask_acceptance(self, ctx: Context) -> None:
        """Phase 2a: propose the value that phase 1 allows, if there is any."""
        reported = [vote for vote in self.promises.values() if vote is not None]
        value = self.choose_value(reported)
        if value is None:  # no vote was reported, and no client has asked for a value
            self.rest(State.IDLE, ctx)
        else:
            self.state, self.proposal = State.PROPOSING, Accept(self.ballot, value)
            ctx.broadcast(self.promise_quorum.members, self.proposal)

    def choose_value(self, told: list[Accept]) -> Any:
        """P2c: the value of the highest vote reported, or the client's value if no vote
        was reported.
        """
        return max(told, key=lambda vote: vote.ballot).value if told else self.value

    # -- when a ballot fails -----------------------------------------------------------

    @upon(Nack, when=(State.PREPARING, State.PROPOSING))
    def heed(self, nack: Nack, ctx: Context) -> None:
        """Remember the ballot of a Nack: the next ballot must be higher. The proposer
        does not try again earlier.
        """
        self.seen = max(self.seen, nack.promised)

    @upon(Overdue, when=(State.PREPARING, State.PROPOSING))
    def try_again(self, overdue: Overdue, ctx: Context) -> None:
        """Start a new ballot. Messages were lost, acceptors are down, or another
        proposer was faster.
        """
        self.tries += 1
        self.prepare(ctx)

    def patience(self) -> tuple[float, float]:
        """How long a ballot may take, in seconds. It is a range so that two proposers
        do not stay in lockstep.
        """
        longest = min(PATIENCE * 2 ** min(self.tries + 1, 30), MOST_PATIENCE)
        return PATIENCE, longest

    # -- when a value is chosen --------------------------------------------------------

    @upon(Decided)
    def be_told(self, decided: Decided, ctx: Context) -> None:
        """Send the chosen value to the waiting clients."""
        self.chosen = decided.value
        self.rest(State.DONE, ctx)
        ctx.broadcast(self.waiting, decided)
        self.waiting = frozenset()

    def rest(self, state: State, ctx: Context) -> None:
        """Give up the ballot: enter this `state`, and stop the ballot's timer."""
        self.state = state
        ctx.cancel_timer(Overdue())

    @upon(Propose, when=State.DONE)
    @upon(Inquire, when=State.DONE)
    def answer(self, request: Propose | Inquire, ctx: Context) -> None:
        """Reply with the chosen value. It never changes."""
        ctx.reply(Decided(self.chosen))

    @upon(Inquire, when=State.IDLE)
    def find_out(self, inquire: Inquire, ctx: Context) -> None:
        """Begin a ballot without a value of its own, to finish what others have begun
        (section 2.3, last paragraph).
        """
        self.prepare(ctx)

    def restore(self, record: Any) -> None:
        """Replay the journal, which contains only the ballots used. A client that got
        no answer must ask again.
        """
        if isinstance(record, Round):
            self.ballot = record.ballot
        else:
            super().restore(record)

    # -- for screens and checks, not for the rules -------------------------------------

    role = "proposer"
    key_fields: ClassVar[tuple[str, ...]] = ("state", "ballot", "promises")

    @property
    def leads(self) -> bool:
        """Whether it has a ballot under way. Several proposers may lead at the same
        time.
        """
        return self.state in (State.PREPARING, State.PROPOSING)

    def waits_for(self) -> Iterator[Awaited]:
        if self.state in (State.PREPARING, State.PROPOSING):
            # The promises stay listed in phase 2, so that a screen can show where two
            # quorums meet.
            yield Awaited(
                f"promises for {brief(self.ballot)}",
                self.promise_quorum,
                frozenset(self.promises),
            )
