"""The coordinator of three-phase commit.

It asks for votes, tells all participants that all have voted yes, and only then
commits.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from consensus_lab.kernel import Address, Context, Process, Recovered, upon
from consensus_lab.kernel.display import Awaited, everyone
from consensus_lab.protocols.three_phase_commit.messages import (
    Abort,
    Ack,
    AcksOverdue,
    Begin,
    CanCommit,
    Commit,
    DecisionOverdue,
    DecisionRequest,
    End,
    No,
    PreAck,
    PreAcksOverdue,
    PreCommit,
    State,
    Verdict,
    VotesOverdue,
    Yes,
)

# Timeouts in seconds. Each must end well before a participant stops waiting.
VOTES_WITHIN = 2.0
PREACKS_WITHIN = 2.0
ACKS_WITHIN = 2.0
ASK_AGAIN_AFTER = 3.0
PATIENCE = {  # the timer that runs in each state
    State.WAIT: VotesOverdue,
    State.PRECOMMIT: PreAcksOverdue,
    State.RECOVERING: DecisionOverdue,
}


@dataclass
class Coordinator(Process):
    """Three-phase commit, the coordinator. Skeen (1981); Bernstein, Hadzilacos, Goodman
    (1987), section 7.5.

    It handles one transaction, and never has to wait for a crashed participant. In WAIT
    it may abort, because no participant knows yet that all voted yes. In PRECOMMIT it
    may commit, because all voted yes, and a participant that does not answer must have
    crashed.
    """

    participants: frozenset[Address]
    state: State = State.INIT
    tx: str = ""  # the transaction, once PreCommit is written
    votes: frozenset[Address] = frozenset()
    prepared: frozenset[Address] = frozenset()  # who has acknowledged PreCommit
    verdict: Verdict | None = None
    # The participants that have voted no, or have acknowledged the decision.
    informed: frozenset[Address] = frozenset()

    # -- phase 1: canCommit ------------------------------------------------------------

    @upon(Begin, when=State.INIT)
    def request_votes(self, begin: Begin, ctx: Context) -> None:
        """Ask all participants whether they can commit."""
        ctx.broadcast(self.participants, CanCommit(begin.tx))
        ctx.set_timer(VotesOverdue(begin.tx), VOTES_WITHIN)
        self.state = State.WAIT

    @upon(Yes, when=State.WAIT)
    def count_vote(self, yes: Yes, ctx: Context) -> None:
        """Prepare when all have voted yes."""
        self.votes |= {ctx.sender}
        if self.votes == self.participants:
            self.prepare(yes.tx, ctx)

    @upon(No, when=State.WAIT)
    def accept_refusal(self, no: No, ctx: Context) -> None:
        """Abort at the first no."""
        self.informed |= {ctx.sender}
        self.conclude(Abort(no.tx), ctx)

    @upon(VotesOverdue, when=State.WAIT)
    def give_up(self, overdue: VotesOverdue, ctx: Context) -> None:
        """Abort if a vote does not arrive in time."""
        self.conclude(Abort(overdue.tx), ctx)

    # -- phase 2: preCommit ------------------------------------------------------------

    def prepare(self, tx: str, ctx: Context) -> None:
        """Tell every participant that all have voted yes, before any of them commits.

        This is the protocol's central idea.
        """
        # after a crash, the coordinator must know that it may have sent PreCommit
        ctx.force(PreCommit(tx))
        ctx.cancel_timer(VotesOverdue(tx))
        ctx.broadcast(self.participants, PreCommit(tx))
        ctx.set_timer(PreAcksOverdue(tx), PREACKS_WITHIN)
        self.restore(PreCommit(tx))

    @upon(PreAck, when=State.PRECOMMIT)
    def count_preack(self, preack: PreAck, ctx: Context) -> None:
        """Commit when all participants know that all voted yes.

        From then on, a participant that is left alone cannot abort.
        """
        self.prepared |= {ctx.sender}
        if self.prepared == self.participants:
            self.conclude(Commit(preack.tx), ctx)

    @upon(PreAcksOverdue, when=State.PRECOMMIT)
    def proceed(self, overdue: PreAcksOverdue, ctx: Context) -> None:
        """Commit even though an acknowledgment is missing.

        That participant must have crashed. Its disk holds its lock and its work, so it
        can commit when it is back.
        """
        self.conclude(Commit(overdue.tx), ctx)

    # -- phase 3: doCommit, or abort ---------------------------------------------------

    def conclude(self, verdict: Verdict, ctx: Context) -> None:
        """Decide. The decision is final as soon as it is on disk."""
        # This is the commit point: no message leaves before this record is durable.
        ctx.force(verdict)
        if self.state in PATIENCE:
            running_timer = PATIENCE[self.state]
            ctx.cancel_timer(running_timer(verdict.tx))
        ctx.decide(verdict)
        self.verdict = verdict
        self.state = State.COMMIT if isinstance(verdict, Commit) else State.ABORT
        self.tell(verdict, ctx)

    def tell(self, verdict: Verdict, ctx: Context) -> None:
        """Send the decision to all that have not acknowledged it, and set a timer to
        send it again.
        """
        ctx.broadcast(self.participants - self.informed, verdict)
        if self.informed != self.participants:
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
        """Answer a node that is in doubt after a crash."""
        ctx.reply(self.verdict)

    @upon(DecisionRequest, when=State.INIT)
    def presume(self, request: DecisionRequest, ctx: Context) -> None:
        """Abort a transaction that is not in the journal.

        The crash came before PreCommit, so nobody can have committed.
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

    @upon(Recovered, when=State.PRECOMMIT)
    def doubt(self, recovered: Recovered, ctx: Context) -> None:
        """After a crash in PRECOMMIT, ask the participants. Only they know whether they
        were told and have decided.
        """
        self.state = State.RECOVERING
        self.inquire(ctx)

    @upon(DecisionOverdue, when=State.RECOVERING)
    def ask_again(self, overdue: DecisionOverdue, ctx: Context) -> None:
        """Ask again, because nobody has answered."""
        self.inquire(ctx)

    def inquire(self, ctx: Context) -> None:
        """Ask all participants for the decision, and set a timer to ask again."""
        ctx.broadcast(self.participants, DecisionRequest(self.tx))
        ctx.set_timer(DecisionOverdue(self.tx), ASK_AGAIN_AFTER)

    @upon(Commit, when=State.RECOVERING)
    @upon(Abort, when=State.RECOVERING)
    def adopt(self, verdict: Verdict, ctx: Context) -> None:
        """Adopt the decision that the participants have reached without the
        coordinator.
        """
        self.conclude(verdict, ctx)

    def restore(self, record: Any) -> None:
        """Replay the journal.

        The decision of a transaction that has ended is sent only to nodes that ask.
        """
        match record:
            case PreCommit(tx):
                self.state = State.PRECOMMIT
                self.tx = tx
            case Commit() | Abort():
                self.state = State.COMMIT if isinstance(record, Commit) else State.ABORT
                self.verdict = record
            case End():
                self.state = State.DONE

    # -- for screens and checks, not for the rules -------------------------------------

    role = "coordinator"
    key_fields = ("state", "votes", "prepared")

    @property
    def leads(self) -> bool:
        """Always true: no other node takes the coordinator's place."""
        return True

    def waits_for(self) -> Iterator[Awaited]:
        """Tell the screens which answers the coordinator is waiting for."""
        if self.state is State.WAIT:
            participants = everyone(self.participants)
            # With `timeout_ends`, a timeout ends this wait, so the node is not blocked.
            yield Awaited("votes", participants, self.votes, timeout_ends=True)
        elif self.state is State.PRECOMMIT:
            participants = everyone(self.participants)
            yield Awaited(
                "acknowledgments of PreCommit",
                participants,
                self.prepared,
                timeout_ends=True,
            )
