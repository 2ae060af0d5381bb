"""The faulty rules of the steps and turns, besides those in wrong_variants.py.

Each class replaces one rule.
"""

from consensus_lab.kernel import Context, Recovered
from consensus_lab.protocols.three_phase_commit.messages import (
    Abort,
    Commit,
    DecisionRequest,
    PreCommitOverdue,
)
from consensus_lab.protocols.three_phase_commit.participant import (
    PRECOMMIT_WITHIN,
    Participant,
)
from consensus_lab.protocols.three_phase_commit.termination import (
    TerminatingParticipant,
)


class WaitsForADecision(TerminatingParticipant):
    """Keeps asking the coordinator, as a participant of two-phase commit does."""

    def abort_alone(self, overdue: PreCommitOverdue, ctx: Context) -> None:
        ctx.send(self.coordinator, DecisionRequest(overdue.tx))
        ctx.set_timer(overdue, PRECOMMIT_WITHIN)


class CommitsInDoubt(TerminatingParticipant):
    def abort_alone(self, overdue: PreCommitOverdue, ctx: Context) -> None:
        self.conclude(Commit(overdue.tx), ctx)


class AbortsAfterARestart(Participant):
    def doubt(self, recovered: Recovered, ctx: Context) -> None:
        self.conclude(Abort(self.tx), ctx)
