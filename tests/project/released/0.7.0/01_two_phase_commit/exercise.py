"""Lesson 01_two_phase_commit: write five rules of two-phase commit, predict six runs,
and find two schedules.

Each class below, except the last two, is a complete process from the library with one
rule missing. The README explains what that rule must do and what you can use.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.grading.schedules import Adversary, Game
from consensus_lab.kernel import Context, Recovered
from consensus_lab.protocols.two_phase_commit.cooperative import CooperativeParticipant
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Commit,
    DecisionOverdue,
    DecisionRequest,
    Prepared,
    Yes,
)
from consensus_lab.protocols.two_phase_commit.participant import (
    DECISION_WITHIN,
    Participant,
)


class CountingCoordinator(Coordinator):
    """Exercise 1: when may the coordinator commit?"""

    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.votes |= {ctx.sender}
        if self.votes == self.participants:
            self.conclude(Commit(yes.tx), ctx)


class PromisingParticipant(Participant):
    """Exercise 2: what must be true before a participant votes yes?"""

    def prepare(self, tx: str, ctx: Context) -> None:
        raise NotImplementedError(
            "Before you send yes: what must be on your disk, and what must be locked?"
        )


class DoubtfulParticipant(Participant):
    """Exercise 3: a participant voted yes, and hears nothing. What may it do?"""

    def inquire(self, reason, ctx):
        pass  # from another editor


class RecoveringCoordinator(Coordinator):
    """Exercise 4: the coordinator is back from a crash, and its disk holds a verdict.
    What must it do?
    """

    def resume(self, recovered: Recovered, ctx: Context) -> None:
        assert self.verdict is not None  # this rule runs only with a verdict on disk
        # This code was tested with only one case: a commit that no participant
        # had received. Repair it:
        #
        #     if isinstance(self.verdict, Commit):
        #         ctx.broadcast(self.participants, self.verdict)
        #
        raise NotImplementedError(
            "Your disk holds the verdict, "
            "but it does not say who knows it. What do you do?"
        )


class HelpfulParticipant(CooperativeParticipant):
    """Exercise 5: a participant in doubt asks you, and you have not voted yet.
    How can you help it?
    """

    def abort_for_peer(self, request: DecisionRequest, ctx: Context) -> None:
        raise NotImplementedError(
            "You have not promised anything. What may you decide? "
            "What must you remember then?"
        )


class Forecast(Prediction):
    """Exercise 6: p1 has voted yes, and something fails. What will p1 know
    one minute later?
    """

    def foretell(self, story: Story) -> str:
        # story.name is the name of one of the six stories. Return one of story.claims.
        raise NotImplementedError(
            "Which running node knows the verdict, or may still decide? Does p1 ask it?"
        )


class BlockingAdversary(Adversary):
    """Exercise 7: you choose each next step. How can you make two-phase commit fail?"""

    def schedule(self, game: Game) -> str:
        raise NotImplementedError(
            f"'{game.name}': which steps, one on each line, lead to the failure?"
        )
