"""Lesson 02_three_phase_commit: predict how four stories end, then write five rules of
three-phase commit. An optional exercise makes it safe during a partition.

Each class below is missing one rule or one answer. The README explains what it must do
and what you can use.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.kernel import Context, Recovered
from consensus_lab.protocols.three_phase_commit.coordinator import (
    PREACKS_WITHIN,
    Coordinator,
)
from consensus_lab.protocols.three_phase_commit.messages import (
    Abort,
    Commit,
    DecisionRequest,
    PreAbort,
    PreAcksOverdue,
    PreCommit,
    PreCommitOverdue,
    State,
    VotesOverdue,
)
from consensus_lab.protocols.three_phase_commit.participant import Participant
from consensus_lab.protocols.three_phase_commit.quorum import QuorumParticipant
from consensus_lab.protocols.three_phase_commit.termination import (
    TerminatingParticipant,
)


class Forecast(Prediction):
    """Exercise 1: the coordinator crashes and stays down. How does each
    of the four stories end?
    """

    def foretell(self, story: Story) -> str:
        # story.name is the name of one of the four stories. Return one of story.claims.
        raise NotImplementedError(
            "The coordinator does not come back. "
            "Which claim will hold one minute later?"
        )


class KnowingCoordinator(Coordinator):
    """Exercise 2: all have voted yes. Why may the coordinator not commit yet?"""

    def prepare(self, tx: str, ctx: Context) -> None:
        raise NotImplementedError(
            "All have voted yes. "
            "What must they all know, and your disk hold, before a commit?"
        )


class UncertainParticipant(Participant):
    """Exercise 3: a participant voted yes, but does not know whether all did.
    What may it do?
    """

    def abort_alone(self, overdue: PreCommitOverdue, ctx: Context) -> None:
        raise NotImplementedError(
            "You voted yes, and hear nothing. Can any node have committed? "
            "What may you do?"
        )


class RepairedCoordinator(Coordinator):
    """Exercise 4: an acknowledgment of PreCommit is missing. Many courses teach a wrong
    rule here. What must the coordinator decide?
    """

    def proceed(self, overdue: PreAcksOverdue, ctx: Context) -> None:
        raise NotImplementedError(
            "One participant has not acknowledged PreCommit. What will the others do?"
        )


class ReturningParticipant(Participant):
    """Exercise 5: a participant was in doubt when it crashed. Now it is back.
    What may it decide?
    """

    def doubt(self, recovered: Recovered, ctx: Context) -> None:
        raise NotImplementedError(
            "You were down. What may the others have decided since then? "
            "Who can tell you?"
        )


class BackupParticipant(TerminatingParticipant):
    """Exercise 6: the others have elected you, and told you their states.
    How do you finish the transaction?
    """

    def terminate(self, ctx: Context) -> None:
        raise NotImplementedError(
            "You know the state of each one. When may you abort? "
            "What comes before commit?"
        )


class QuorumBackup(QuorumParticipant):
    """Extra exercise 7: a silent participant may be up, on the other side of a
    partition. What may you propose?
    """

    def terminate(self, ctx: Context) -> None:
        raise NotImplementedError(
            "You know some of the states. Which outcome can a quorum still accept?"
        )
