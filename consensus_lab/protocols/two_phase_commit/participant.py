"""A participant of two-phase commit.

It locks its resource, writes undo and redo to disk, votes yes, and waits for the
decision.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, ClassVar

from consensus_lab.kernel import Address, Context, Process, Recovered, Start, upon
from consensus_lab.kernel.display import Awaited, everyone
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Ack,
    Commit,
    DecisionOverdue,
    DecisionRequest,
    No,
    Prepared,
    RequestOverdue,
    State,
    Verdict,
    VoteRequest,
    Yes,
)

REQUEST_WITHIN = 5.0  # seconds
DECISION_WITHIN = 3.0


@dataclass
class Participant(Process):
    """Two-phase commit, a participant. Gray (1978); Bernstein, Hadzilacos, Goodman
    (1987), section 7.4.

    It has one resource. The transaction replaces its value with the name of the
    transaction. The resource is locked from then until commit or rollback, so other
    transactions wait as long as this participant is in doubt.
    """

    coordinator: Address
    tx: str
    willing: bool  # whether it will vote yes
    state: State = State.INIT
    value: str = "old"
    lock: str | None = None  # the transaction that holds the resource
    undo: str | None = None  # the value that an abort restores

    # -- phase 1 -----------------------------------------------------------------------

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

    @upon(VoteRequest, when=State.INIT)
    def vote(self, request: VoteRequest, ctx: Context) -> None:
        """Vote yes or no."""
        ctx.cancel_timer(RequestOverdue(request.tx))
        if self.willing:
            self.prepare(request.tx, ctx)
        else:
            self.refuse(request.tx, ctx)

    def prepare(self, tx: str, ctx: Context) -> None:
        """Lock the resource, write undo and redo to disk, and vote yes."""
        prepared = Prepared(tx, undo=self.value, redo=tx)
        # the coordinator will rely on this yes vote, so it must survive a crash
        ctx.force(prepared)
        ctx.reply(Yes(tx))
        ctx.set_timer(DecisionOverdue(tx), DECISION_WITHIN)
        self.restore(prepared)

    def refuse(self, tx: str, ctx: Context) -> None:
        """Vote no. That is an abort, so this participant need not hear the decision."""
        ctx.refuse("cannot commit")  # only a remark for the screen
        self.write(Abort(tx), ctx)
        ctx.reply(No(tx))
        ctx.decide(Abort(tx))
        self.restore(Abort(tx))  # updates the fields, as a replay of the record would

    @upon(VoteRequest, when=State.READY)
    def repeat_yes(self, request: VoteRequest, ctx: Context) -> None:
        """Vote yes again if the request arrives twice."""
        ctx.reply(Yes(request.tx))

    @upon(VoteRequest, when=State.ABORT)
    def refuse_late(self, request: VoteRequest, ctx: Context) -> None:
        """Vote no if the request arrives after this participant has aborted."""
        ctx.reply(No(request.tx))

    # -- phase 2 -----------------------------------------------------------------------

    @upon(Commit, when=State.READY)
    @upon(Abort, when=(State.INIT, State.READY))
    def obey(self, verdict: Verdict, ctx: Context) -> None:
        """Carry out the decision and acknowledge it."""
        self.conclude(verdict, ctx)
        self.acknowledge(verdict, ctx)

    @upon(Commit, when=State.COMMIT)
    @upon(Abort, when=State.ABORT)
    def acknowledge(self, verdict: Verdict, ctx: Context) -> None:
        """Acknowledge the decision, even if it is a repeat. The message waits for the
        disk.
        """
        # A variant such as presumed abort acknowledges only one of the two decisions.
        if isinstance(verdict, self.acknowledges):
            ctx.send(self.coordinator, Ack(verdict.tx))

    def conclude(self, verdict: Verdict, ctx: Context) -> None:
        """Commit or roll back, and unlock the resource."""
        self.write(verdict, ctx)
        ctx.cancel_timer(RequestOverdue(verdict.tx))
        ctx.cancel_timer(DecisionOverdue(verdict.tx))
        ctx.decide(verdict)
        self.restore(verdict)  # updates the fields, as a replay of the record would

    def write(self, verdict: Verdict, ctx: Context) -> None:
        """Write the decision. Force it unless the coordinator would presume it."""
        # `forces` lists the decisions that must survive a crash: by default, both.
        if isinstance(verdict, self.forces):
            ctx.force(verdict)
        else:
            ctx.append(verdict)

    @upon(Recovered, when=(State.COMMIT, State.ABORT))
    def announce_again(self, recovered: Recovered, ctx: Context) -> None:
        """After a crash, announce the decision on disk again: the crash may have come
        before it was announced.
        """
        ctx.decide(Commit(self.tx) if self.state is State.COMMIT else Abort(self.tx))

    # -- in doubt ----------------------------------------------------------------------

    @upon(DecisionOverdue, when=State.READY)
    @upon(Recovered, when=State.READY)
    def inquire(self, reason: DecisionOverdue | Recovered, ctx: Context) -> None:
        """Ask for the decision, and set a timer to ask again.

        A participant that has voted yes must not decide alone.
        """
        self.ask(DecisionRequest(self.tx), ctx)
        ctx.set_timer(DecisionOverdue(self.tx), DECISION_WITHIN)

    def ask(self, request: DecisionRequest, ctx: Context) -> None:
        """Ask the coordinator. Cooperative termination asks the peers, too."""
        ctx.send(self.coordinator, request)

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
            case Commit():
                self.state, self.undo, self.lock = State.COMMIT, None, None
            case Abort():
                self.value = self.value if self.undo is None else self.undo
                self.state, self.undo, self.lock = State.ABORT, None, None

    # -- what the variants change ------------------------------------------------------

    # The decisions that must survive a crash of this node.
    forces: ClassVar[tuple[type, ...]] = (Commit, Abort)
    # The decisions that it acknowledges to the coordinator.
    acknowledges: ClassVar[tuple[type, ...]] = (Commit, Abort)

    # -- for screens and checks, not for the rules -------------------------------------

    role = "participant"
    key_fields = ("state", "lock")
    promise: ClassVar[type] = Prepared  # the record that stands for its yes vote

    @property
    def committed(self) -> str:
        """The value without a change that may still be undone."""
        return self.value if self.undo is None else self.undo

    def waits_for(self) -> Iterator[Awaited]:
        """Tell the screens that a participant in doubt waits for the decision."""
        if self.state is State.READY:
            # A subclass with its own `inquire` may decide alone after a timeout, so
            # the screens must not call it blocked.
            may_give_up = type(self).inquire is not Participant.inquire
            coordinator = everyone({self.coordinator})
            yield Awaited("the decision", coordinator, timeout_ends=may_give_up)
