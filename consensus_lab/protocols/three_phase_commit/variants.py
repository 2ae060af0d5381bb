"""Three-phase commit as many courses teach it: the coordinator aborts if an acknowledgement of PreCommit is missing.

Skeen's coordinator commits there. This module shows why: a participant that has received PreCommit commits when it
hears nothing more. So an abort that does not reach it splits the decision, without any partition.
"""

from __future__ import annotations

from dataclasses import dataclass

from consensus_lab.kernel import Context
from consensus_lab.protocols.three_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.three_phase_commit.messages import Abort, PreAcksOverdue


@dataclass
class CautiousCoordinator(Coordinator):
    """Aborts in phase 3 unless all participants have executed the transaction.

    The abort must reach all of them before they stop waiting. Skeen (1981) differs: his coordinator commits there.
    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    def proceed(self, overdue: PreAcksOverdue, ctx: Context) -> None:
        """Roll back everywhere, because a participant may have failed to execute the transaction."""
        self.conclude(Abort(overdue.tx), ctx)
