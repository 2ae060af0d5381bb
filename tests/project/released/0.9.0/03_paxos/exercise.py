"""Lesson 03_paxos: predict an acceptor's replies, write four rules of Paxos, repair a
fifth, and find two schedules.

Each class below, except the last, is a complete process from the library with one rule
missing. The README explains what that rule must do and what you can use.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from typing import Any

from consensus_lab.grading.schedules import Adversary, Game
from consensus_lab.kernel import Context
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.foresight import Answer, ForesightedAcceptor
from consensus_lab.protocols.paxos.learner import Learner
from consensus_lab.protocols.paxos.messages import (
    Accept,
    Accepted,
    Ballot,
    Decided,
    Prepare,
    Promise,
    Round,
)
from consensus_lab.protocols.paxos.proposer import Proposer


class ForeseeingAcceptor(ForesightedAcceptor):
    """Exercise 1: what will an acceptor answer?"""

    def foresee(self, request: Prepare | Accept) -> Answer:
        raise NotImplementedError(
            "You know what a2 has promised and accepted. "
            "What will it answer to this request?"
        )


class PromisingAcceptor(Acceptor):
    """Exercise 2: when may an acceptor promise, and what must be true
    before it answers?
    """

    def promise(self, prepare: Prepare, ctx: Context) -> None:
        if prepare.ballot > self.promised:
            ctx.force(prepare)
            ctx.reply(Promise(prepare.ballot, self.accepted))
            self.restore(prepare)


class VotingAcceptor(Acceptor):
    """Exercise 3: when may an acceptor accept?"""

    def accept(self, accept: Accept, ctx: Context) -> None:
        if accept.ballot >= self.promised:
            ctx.force(accept)
            ctx.broadcast(self.learners, Accepted(accept.ballot, accept.value))
            self.restore(accept)


class ListeningProposer(Proposer):
    """Exercise 4: which value may a proposer propose?"""

    def choose_value(self, told: list[Accept]) -> Any:
        return max(told, key=lambda vote: vote.ballot).value if told else self.value


class CountingLearner(Learner):
    """Exercise 5: when is a value chosen?"""

    def count_vote(self, accepted: Accepted, ctx: Context) -> None:
        self.votes[accepted] = self.votes.get(accepted, frozenset()) | {ctx.sender}
        if self.accept_quorum.reached(self.votes[accepted]):
            self.learn(accepted.value, ctx)
            self.tell(accepted.ballot, Decided(accepted.value), ctx)


class RestartedProposer(Proposer):
    """Exercise 6: this proposer works until its first crash. What is missing?"""

    def next_ballot(self, ctx: Context) -> Ballot:
        ballot = max(self.ballot, self.seen).next(ctx.me)
        ctx.force(Round(ballot))
        return ballot


class ChoosingAdversary(Adversary):
    """Exercise 7: you choose each next step. How can you get two values chosen?"""

    def schedule(self, game: Game) -> str:
        raise NotImplementedError(
            f"'{game.name}': "
            "in which order must the messages of the two proposers arrive?"
        )
