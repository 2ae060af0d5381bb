"""Participants as a student of 0.4.0 could write them."""

from consensus_lab.kernel import Context
from consensus_lab.protocols.three_phase_commit.messages import Commit, Prepared
from consensus_lab.protocols.three_phase_commit.participant import Participant
from consensus_lab.protocols.three_phase_commit.termination import TerminatingParticipant


class BackupParticipant(TerminatingParticipant):
    """A wrong answer to the last exercise of lesson 02."""

    def terminate(self, ctx: Context) -> None:
        self.conclude(Commit(self.tx), ctx)


class Hasty(Participant):
    """Does not wait for its disk."""

    def execute(self, tx: str, ctx: Context) -> None:
        prepared = Prepared(tx, undo=self.value, redo=tx)
        ctx.append(prepared)
        self.restore(prepared)
