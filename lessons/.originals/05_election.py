"""Lesson 05_election: write five rules of fast leader election, and play the adversary.

Each class below, except the last, is a complete server from the library with one rule
missing. The README explains what that rule must do and what you can use.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from collections.abc import Mapping

from consensus_lab.grading.schedules import Adversary, Game
from consensus_lab.kernel import Address, Context
from consensus_lab.protocols.election.messages import (
    Notification,
    State,
    Vote,
    address_of,
)
from consensus_lab.protocols.election.peer import Peer


class AnsweringPeer(Peer):
    """Exercise 1: you have a leader, and a server that is looking for one sends you
    its vote. What do you answer?
    """

    def answer(self, heard: Notification, ctx: Context) -> None:
        raise NotImplementedError(
            "Predict the exact answer: "
            "which state, which vote and which round do you send?"
        )


class JudgingPeer(Peer):
    """Exercise 2: when is one vote better than another?"""

    def succeeds(self, new: Vote, old: Vote) -> bool:
        raise NotImplementedError(
            "What do you compare first, second and last? Which server may never win?"
        )


class ComparingPeer(Peer):
    """Exercise 3: a vote arrives from another server that is looking.
    What does it change?
    """

    def compare(self, heard: Notification, ctx: Context) -> None:
        raise NotImplementedError(
            "Which round is this vote from? "
            "If it is later, does your own vote still count?"
        )


class CheckingPeer(Peer):
    """Exercise 4: a quorum says that there is a leader. When do you believe it?"""

    def check_leader(
        self, heard: Notification, votes: Mapping[Address, Notification], ctx: Context
    ) -> bool:
        raise NotImplementedError(
            "Followers may not have noticed a crash yet. "
            "Which server knows if the leader leads?"
        )


class JoiningPeer(Peer):
    """Exercise 5: you start late, and the others have a leader. How do you find it?"""

    def join(self, heard: Notification, ctx: Context) -> None:
        raise NotImplementedError(
            "Is this answer from your own round? "
            "If not, how many servers must confirm it, and which round counts?"
        )


class CampaigningAdversary(Adversary):
    """Exercise 6: You pick what happens next. How do you make servers with
    one wrong rule fail?
    """

    def schedule(self, game: Game) -> str:
        raise NotImplementedError(
            f"'{game.name}': "
            "whose vote must arrive first, and when does a timer end the wait?"
        )
