"""A participant of three-phase commit.

It votes as in two-phase commit, learns that all have voted yes, and only then commits.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, ClassVar

from consensus_lab.kernel import Address, Context, Process, Recovered, Start, upon
from consensus_lab.kernel.display import Awaited, everyone
from consensus_lab.protocols.three_phase_commit.messages import (
    Abort,
    Ack,
    CanCommit,
    Commit,
    CommitOverdue,
    DecisionOverdue,
    DecisionRequest,
    No,
    PreAck,
    PreCommit,
    PreCommitOverdue,
    Prepared,
    Promised,
    RequestOverdue,
    State,
    Verdict,
    Withdraw,
    Yes,
)

REQUEST_WITHIN = 5.0  # seconds
PRECOMMIT_WITHIN = 3.0  # longer than the coordinator waits for votes
COMMIT_WITHIN = 3.0  # longer than the coordinator waits for PreAcks
ASK_AGAIN_AFTER = 3.0
SPENT = "spent"  # the value of the resource after a withdrawal
PATIENCE = {  # the timer that runs in each state
    State.INIT: RequestOverdue,
    State.READY: PreCommitOverdue,
    State.PRECOMMIT: CommitOverdue,
    State.PREABORT: CommitOverdue,  # only with quorums
    State.RECOVERING: DecisionOverdue,
}


@dataclass
class Participant(Process):
    """Three-phase commit, a participant. Skeen (1981); Bernstein, Hadzilacos, Goodman
    (1987), section 7.5.

    It has one resource, whose value the transaction replaces with its own name. The
    resource is locked from the yes until the decision. If no message comes, it decides
    alone: it aborts in READY, and commits in PRECOMMIT. That is right only if silence
    means a crash, and no node crashes in the middle of a broadcast; see `termination`.
    """

    coordinator: Address
    tx: str
    willing: bool
    peers: frozenset[Address]
    state: State = State.INIT
    value: str = "old"
    undo: str | None = None  # the value that an abort restores
    lock: str | None = None  # the transaction that holds the resource

    # -- phase 1: canCommit ------------------------------------------------------------

    @upon(Start)
    def expect_request(self, start: Start, ctx: Context) -> None:
        """Set a timer for the coordinator's question."""
        ctx.set_timer(RequestOverdue(self.tx), REQUEST_WITHIN)

    @upon(RequestOverdue, when=State.INIT)
    @upon(Recovered, when=State.INIT)
    def give_up(self, reason: RequestOverdue | Recovered, ctx: Context) -> None:
        """Abort alone: this participant has not voted.

        After a crash it must abort, because it may have given up before the crash, in a
        record that the crash lost.
        """
        self.conclude(Abort(self.tx), ctx)

    @upon(CanCommit, when=State.INIT)
    def vote(self, question: CanCommit, ctx: Context) -> None:
        """Vote yes or no."""
        ctx.cancel_timer(RequestOverdue(question.tx))
        if self.willing and self.value != SPENT:
            self.agree(question.tx, ctx)
        else:
            self.refuse(question.tx, ctx)

    def agree(self, tx: str, ctx: Context) -> None:
        """Lock the resource, write undo and redo to disk, and vote yes.

        The others may commit without asking again, so neither a crash nor another
        transaction may undo this yes.
        """
        prepared = Prepared(tx, undo=self.value, redo=tx)
        ctx.force(prepared)
        ctx.reply(Yes(tx))
        ctx.set_timer(PreCommitOverdue(tx), PRECOMMIT_WITHIN)
        self.restore(prepared)

    def refuse(self, tx: str, ctx: Context) -> None:
        """Vote no. That is an abort, so this participant need not hear the decision."""
        ctx.force(Abort(tx))
        ctx.reply(No(tx))
        ctx.decide(Abort(tx))
        self.restore(Abort(tx))

    @upon(CanCommit, when=State.READY)
    def repeat_yes(self, question: CanCommit, ctx: Context) -> None:
        """Vote yes again if the request arrives twice."""
        ctx.reply(Yes(question.tx))

    @upon(CanCommit, when=State.ABORT)
    def refuse_late(self, question: CanCommit, ctx: Context) -> None:
        """Vote no if the request arrives after this participant has aborted."""
        ctx.reply(No(question.tx))

    @upon(PreCommitOverdue, when=State.READY)
    def abort_alone(self, overdue: PreCommitOverdue, ctx: Context) -> None:
        """Abort without the coordinator.

        This participant does not know that all voted yes, so nobody can have committed.
        Two-phase commit would be blocked here.
        """
        self.conclude(Abort(overdue.tx), ctx)

    # -- phase 2: preCommit ------------------------------------------------------------

    @upon(PreCommit, when=State.READY)
    def prepare(self, precommit: PreCommit, ctx: Context) -> None:
        """Record that everyone has voted yes, and acknowledge the message."""
        ctx.cancel_timer(PreCommitOverdue(precommit.tx))
        self.advance(precommit.tx, ctx)
        ctx.reply(PreAck(precommit.tx))
        ctx.set_timer(CommitOverdue(precommit.tx), COMMIT_WITHIN)

    def advance(self, tx: str, ctx: Context) -> None:
        """Go from READY to PRECOMMIT, which Skeen calls the buffer state.

        The data stays as it is.
        """
        ctx.force(PreCommit(tx))
        self.restore(PreCommit(tx))

    @upon(PreCommit, when=(State.PRECOMMIT, State.COMMIT))
    def repeat_preack(self, precommit: PreCommit, ctx: Context) -> None:
        """Acknowledge again if PreCommit arrives twice."""
        ctx.reply(PreAck(precommit.tx))

    @upon(CommitOverdue, when=State.PRECOMMIT)
    def commit_alone(self, overdue: CommitOverdue, ctx: Context) -> None:
        """Commit without the coordinator: all have voted yes, and this participant
        knows it.
        """
        self.conclude(Commit(overdue.tx), ctx)

    # -- phase 3: doCommit, or abort ---------------------------------------------------

    @upon(Commit, when=(State.READY, State.PRECOMMIT, State.RECOVERING))
    @upon(Abort, when=(State.INIT, State.READY, State.PRECOMMIT, State.RECOVERING))
    def obey(self, verdict: Verdict, ctx: Context) -> None:
        """Carry out the decision and acknowledge it."""
        self.conclude(verdict, ctx)
        self.acknowledge(verdict, ctx)

    @upon(Commit, when=State.COMMIT)
    @upon(Abort, when=State.ABORT)
    def acknowledge(self, verdict: Verdict, ctx: Context) -> None:
        """Acknowledge the coordinator's decision, even if it is a repeat. The message
        waits for the disk.
        """
        if ctx.sender == self.coordinator:
            ctx.reply(Ack(verdict.tx))

    @upon(Commit, when=State.ABORT)
    @upon(Abort, when=State.COMMIT)
    def protest(self, verdict: Verdict, ctx: Context) -> None:
        """Note that this participant has decided otherwise. Nothing can repair that."""
        ctx.note(f"{ctx.me} has decided otherwise, and cannot take it back")

    def conclude(self, verdict: Verdict, ctx: Context) -> None:
        """Commit or roll back, and unlock the resource."""
        ctx.force(verdict)
        running_timer = PATIENCE[self.state]  # Each undecided state has its own timer.
        ctx.cancel_timer(running_timer(verdict.tx))
        ctx.decide(verdict)
        self.restore(verdict)

    @upon(DecisionRequest, when=(State.COMMIT, State.ABORT))
    def answer(self, request: DecisionRequest, ctx: Context) -> None:
        """Answer a node that was in doubt when it crashed."""
        ctx.reply(self.verdict)

    @property
    def verdict(self) -> Verdict:
        """The decision of this participant. Only valid after it has decided."""
        return Commit(self.tx) if self.state is State.COMMIT else Abort(self.tx)

    # -- another transaction -----------------------------------------------------------

    # The resource is an account, which a client may try to empty at any moment.
    @upon(Withdraw)
    def withdraw(self, withdrawal: Withdraw, ctx: Context) -> None:
        """Pay out the money, unless it is locked or gone."""
        if self.lock is None and self.value == "old":
            ctx.force(withdrawal)
            self.restore(withdrawal)

    # -- recovery ----------------------------------------------------------------------

    @upon(Recovered, when=(State.READY, State.PRECOMMIT))
    def doubt(self, recovered: Recovered, ctx: Context) -> None:
        """After a crash, ask the others. They went on without this participant, so it
        must not decide alone.
        """
        self.state = State.RECOVERING
        self.inquire(ctx)

    @upon(DecisionOverdue, when=State.RECOVERING)
    def ask_again(self, overdue: DecisionOverdue, ctx: Context) -> None:
        """Ask again, because nobody has answered."""
        self.inquire(ctx)

    def inquire(self, ctx: Context) -> None:
        """Ask all others for the decision, and set a timer to ask again."""
        ctx.broadcast(self.peers | {self.coordinator}, DecisionRequest(self.tx))
        ctx.set_timer(DecisionOverdue(self.tx), ASK_AGAIN_AFTER)

    @upon(Recovered, when=(State.COMMIT, State.ABORT))
    def announce_again(self, recovered: Recovered, ctx: Context) -> None:
        """After a crash, announce the decision on disk again: the crash may have come
        before it was announced.
        """
        ctx.decide(self.verdict)

    def restore(self, record: Any) -> None:
        """Replay the journal: restore the new value if prepared, and the old one if
        aborted.
        """
        match record:
            case Prepared(tx, undo, redo):
                self.state = State.READY
                self.undo = undo
                self.value = redo
                self.lock = tx
            case PreCommit():
                self.state = State.PRECOMMIT
            case Commit(tx):
                self.state = State.COMMIT
                self.undo = None
                self.value = tx
                self.lock = None
            case Abort():
                self.value = self.value if self.undo is None else self.undo
                self.state, self.undo, self.lock = State.ABORT, None, None
            case Withdraw():
                self.value = SPENT
            case Promised():
                # This is a yes without a lock, as in `variants.LateLockParticipant`.
                self.state = State.READY

    # -- for screens and checks, not for the rules -------------------------------------

    role = "participant"
    key_fields = ("state", "lock")
    promise: ClassVar[type] = Prepared  # the record that stands for its yes vote

    @property
    def committed(self) -> str:
        """The value without a change that may still be undone."""
        return self.value if self.undo is None else self.undo

    def waits_for(self) -> Iterator[Awaited]:
        """Tell the screens that it waits for the decision, and what can end that."""
        if self.state in (State.READY, State.PRECOMMIT):
            coordinator = everyone({self.coordinator})
            yield Awaited("the decision", coordinator, timeout_ends=True)
        elif self.state is State.RECOVERING:
            coordinator = everyone({self.coordinator})
            yield Awaited("the decision", coordinator, also_asks=self.peers)
