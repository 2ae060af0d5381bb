"""Lesson 01_mine: when a server may vote, and when it leads.

Each class below is a complete server without one rule. Write that rule; the README says what it must do. The first line
of this file tells the grader which lesson it belongs to.
"""

from mine import Leader, RequestVote, Server, Vote  # noqa: F401 - some are for your answers

from consensus_lab.kernel import Context


class VotingServer(Server):
    """Exercise 1: When do you give your vote?"""

    def answer(self, request: RequestVote, ctx: Context) -> None:
        raise NotImplementedError("Have you voted already? What must be on disk before the other server counts on you?")


class CountingServer(Server):
    """Exercise 2: When do you lead?"""

    def count(self, vote: Vote, ctx: Context) -> None:
        raise NotImplementedError("How many votes are enough? Does your own vote count? Who must hear of it?")
