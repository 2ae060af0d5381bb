"""Three-phase commit as many courses teach it, with a late lock.

Here canCommit only asks, and the lock and the work come with preCommit. A transaction
that fails at the vote then locks nobody. But a yes is no promise anymore, because
another transaction may take the data before PreCommit comes. So the coordinator must
abort unless all acknowledge PreCommit, while a participant that has PreCommit still
commits when it hears nothing more. One crash is enough to split the decision.
"""

from dataclasses import dataclass
from typing import Any, ClassVar

from consensus_lab.kernel import Context, upon
from consensus_lab.protocols.three_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.three_phase_commit.messages import (
    Abort,
    No,
    PreAcksOverdue,
    PreCommit,
    PreCommitOverdue,
    Prepared,
    Promised,
    State,
    Yes,
)
from consensus_lab.protocols.three_phase_commit.participant import (
    PRECOMMIT_WITHIN,
    SPENT,
    Participant,
)


@dataclass
class LateLockParticipant(Participant):
    """A participant that locks its resource only when PreCommit arrives.

    It differs in that from Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    def agree(self, tx: str, ctx: Context) -> None:
        """Vote yes, because the transaction looks possible right now. Nothing is
        locked.
        """
        ctx.force(Promised(tx))
        ctx.reply(Yes(tx))
        ctx.set_timer(PreCommitOverdue(tx), PRECOMMIT_WITHIN)
        self.restore(Promised(tx))

    def prepare(self, precommit: PreCommit, ctx: Context) -> None:
        """Do the work now, or retract the yes vote if the money is gone."""
        if self.value == SPENT:
            ctx.cancel_timer(PreCommitOverdue(precommit.tx))
            self.refuse(precommit.tx, ctx)
        else:
            super().prepare(precommit, ctx)

    def advance(self, tx: str, ctx: Context) -> None:
        """Go to PRECOMMIT. Only now does this participant lock and do the work."""
        self.execute(tx, ctx)

    def execute(self, tx: str, ctx: Context) -> None:
        """Lock the resource, and write undo and redo to disk."""
        # The transaction writes its own name into the resource, so that is its redo.
        prepared = Prepared(tx, undo=self.value, redo=tx)
        ctx.force(prepared)
        self.restore(prepared)  # updates the fields, as a replay of the record would

    def restore(self, record: Any) -> None:
        """Replay one record of the journal.

        This participant writes Prepared only after PreCommit has come, so that record
        puts it into the state PRECOMMIT.
        """
        super().restore(record)
        if isinstance(record, Prepared):
            self.state = State.PRECOMMIT

    # -- for screens and checks, not for the rules -------------------------------------

    promise: ClassVar[type] = Promised  # the record that stands for its yes vote


@dataclass
class CautiousCoordinator(Coordinator):
    """Aborts in phase 3 unless all participants have done their work.

    The abort must reach all of them before they stop waiting. Skeen (1981) differs: his
    coordinator commits there. Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    @upon(No, when=(State.WAIT, State.PRECOMMIT))
    def accept_refusal(self, no: No, ctx: Context) -> None:
        """Abort at the first no, even if it is a reply to PreCommit."""
        super().accept_refusal(no, ctx)

    def proceed(self, overdue: PreAcksOverdue, ctx: Context) -> None:
        """Roll back everywhere, because a participant may have failed to execute the
        transaction.
        """
        self.conclude(Abort(overdue.tx), ctx)
