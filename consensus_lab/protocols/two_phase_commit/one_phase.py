"""Commit in one phase, which is the obvious attempt.

It is wrong, because nobody asks whether all participants can commit.
"""

from consensus_lab.kernel import Context, upon
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Begin,
    Commit,
    State,
)
from consensus_lab.protocols.two_phase_commit.participant import Participant


class OnePhaseCoordinator(Coordinator):
    """A coordinator without the first phase of Gray (1978), section 5.8.3.3."""

    def request_votes(self, begin: Begin, ctx: Context) -> None:
        """Skip the vote, and tell everybody to commit."""
        self.conclude(Commit(begin.tx), ctx)

    # -- for screens and checks, not for the rules -------------------------------------

    takes_votes = False  # so the board has no column for them


class OnePhaseParticipant(Participant):
    """A participant without the first phase of Gray (1978), section 5.8.3.3."""

    @upon(Commit, when=State.INIT)
    def try_to_commit(self, commit: Commit, ctx: Context) -> None:
        """Commit if that is possible here, and abort if it is not."""
        self.obey(commit if self.willing else Abort(commit.tx), ctx)

    def restore(self, record: object) -> None:
        """Without a redo record, the commit itself brings the new value."""
        super().restore(record)
        if isinstance(record, Commit):
            self.value = record.tx
