"""The coordinator of the story that shows why the middle phase is needed."""

from consensus_lab.kernel import Context
from consensus_lab.protocols.three_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.three_phase_commit.messages import Commit


class CommitsAtTheLastYes(Coordinator):
    """Skips PreCommit, as the coordinator of two-phase commit does."""

    def prepare(self, tx: str, ctx: Context) -> None:
        self.conclude(Commit(tx), ctx)
