"""The coordinator of two-phase commit.

It asks for votes, writes its decision to disk, and sends the decision until all
participants have acknowledged it.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import ClassVar

from consensus_lab.kernel import Address, Context, Process, Recovered, upon
from consensus_lab.kernel.display import Awaited, everyone
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Ack,
    AcksOverdue,
    Begin,
    Commit,
    DecisionRequest,
    End,
    No,
    State,
    Verdict,
    VoteRequest,
    VotesOverdue,
    Yes,
)

VOTES_WITHIN = 2.0  # seconds
ACKS_WITHIN = 2.0


@dataclass
class Coordinator(Process):
    """Two-phase commit, the coordinator. Gray (1978); Bernstein, Hadzilacos, Goodman
    (1987), section 7.4.

    It handles one transaction. It forces both decisions to disk, and waits for the
    acknowledgments of both. The variants save some of that work.
    """

    participants: frozenset[Address]
    state: State = State.INIT
    votes: frozenset[Address] = frozenset()
    verdict: Verdict | None = None
    # The participants that have voted no, or have acknowledged the decision.
    informed: frozenset[Address] = frozenset()

    # -- phase 1 -----------------------------------------------------------------------

    @upon(Begin, when=State.INIT)
    def request_votes(self, begin: Begin, ctx: Context) -> None:
        """Ask all participants whether they can commit."""
        ctx.broadcast(self.participants, VoteRequest(begin.tx))
        ctx.set_timer(VotesOverdue(begin.tx), VOTES_WITHIN)
        self.state = State.WAIT

    @upon(Yes, when=State.WAIT)
    def count_vote(self, yes: Yes, ctx: Context) -> None:
        """Commit when all have voted yes."""
        self.votes |= {ctx.sender}
        if self.votes == self.participants:
            self.conclude(Commit(yes.tx), ctx)

    @upon(No, when=State.WAIT)
    def accept_refusal(self, no: No, ctx: Context) -> None:
        """Abort at the first no."""
        self.informed |= {ctx.sender}
        self.conclude(Abort(no.tx), ctx)

    @upon(VotesOverdue, when=State.WAIT)
    def give_up(self, overdue: VotesOverdue, ctx: Context) -> None:
        """Abort if a vote does not arrive in time."""
        self.conclude(Abort(overdue.tx), ctx)

    # -- phase 2 -----------------------------------------------------------------------

    def conclude(self, verdict: Verdict, ctx: Context) -> None:
        """Decide. The decision is final as soon as it is on disk."""
        if isinstance(verdict, self.forces):
            # the commit point: no message is sent until this record is durable
            ctx.force(verdict)
        ctx.cancel_timer(VotesOverdue(verdict.tx))
        ctx.decide(verdict)
        self.verdict = verdict
        self.state = State.COMMIT if isinstance(verdict, Commit) else State.ABORT
        self.tell(verdict, ctx)

    def tell(self, verdict: Verdict, ctx: Context) -> None:
        """Send the decision to all that have not acknowledged it, and set a timer to
        send it again.
        """
        ctx.broadcast(self.participants - self.informed, verdict)
        if isinstance(verdict, self.awaits_acks) and self.informed != self.participants:
            ctx.set_timer(AcksOverdue(verdict.tx), ACKS_WITHIN)
        else:
            self.state = State.DONE

    @upon(Ack, when=(State.COMMIT, State.ABORT))
    def count_ack(self, ack: Ack, ctx: Context) -> None:
        """End the transaction after the last acknowledgment."""
        self.informed |= {ctx.sender}
        if self.informed == self.participants:
            ctx.cancel_timer(AcksOverdue(ack.tx))
            ctx.append(End(ack.tx))
            self.state = State.DONE

    @upon(AcksOverdue, when=(State.COMMIT, State.ABORT))
    def tell_again(self, overdue: AcksOverdue, ctx: Context) -> None:
        """Send the decision again, because an acknowledgment is missing."""
        assert self.verdict is not None
        self.tell(self.verdict, ctx)

    # -- questions and recovery --------------------------------------------------------

    @upon(DecisionRequest, when=(State.COMMIT, State.ABORT, State.DONE))
    def answer(self, request: DecisionRequest, ctx: Context) -> None:
        """Answer a participant in doubt.

        If the transaction has ended, all know the decision, and the answer does not
        matter.
        """
        # `presumes` is the class of the answer for a forgotten transaction: Abort.
        ctx.reply(self.verdict or self.presumes(request.tx))

    @upon(DecisionRequest, when=State.INIT)
    def presume(self, request: DecisionRequest, ctx: Context) -> None:
        """Abort a transaction that is not in the journal: a crash came before the
        decision.
        """
        self.conclude(Abort(request.tx), ctx)

    @upon(Recovered, when=(State.COMMIT, State.ABORT))
    def resume(self, recovered: Recovered, ctx: Context) -> None:
        """After a crash, send the decision again. The disk has it, but not who has
        acknowledged it.
        """
        assert self.verdict is not None
        ctx.decide(self.verdict)
        self.tell(self.verdict, ctx)

    def restore(self, record: Verdict | End) -> None:
        """Replay the journal. An ended transaction is forgotten, but it is never
        decided again.
        """
        if isinstance(record, End):
            self.state, self.verdict = State.DONE, None
        else:
            self.state = State.COMMIT if isinstance(record, Commit) else State.ABORT
            self.verdict = record

    # -- what the variants change ------------------------------------------------------

    # The decisions that must be on disk before they are sent.
    forces: ClassVar[tuple[type, ...]] = (Commit, Abort)
    # The decisions that it sends again until all participants acknowledge them.
    awaits_acks: ClassVar[tuple[type, ...]] = (Commit, Abort)
    # Its answer to a question about a transaction that it has forgotten.
    presumes: ClassVar[type[Commit] | type[Abort]] = Abort

    # -- for screens and checks, not for the rules -------------------------------------

    role = "coordinator"
    key_fields: ClassVar[tuple[str, ...]] = ("state", "votes")

    @property
    def leads(self) -> bool:
        """Always true: no other node takes the coordinator's place."""
        return True

    def waits_for(self) -> Iterator[Awaited]:
        """Tell the screens which answers the coordinator is waiting for."""
        if self.state is State.WAIT:
            voters = everyone(self.participants)
            # Missing votes do not block it, because a timeout ends the wait.
            yield Awaited("votes", voters, self.votes, timeout_ends=True)
        elif self.state in (State.COMMIT, State.ABORT):
            receivers = everyone(self.participants)
            # Nor do missing acknowledgments: it needs them only to tidy up.
            yield Awaited("acknowledgments", receivers, self.informed, tidies_up=True)
