"""Lesson 05_election: five rules of fast leader election, and you write them.

Each class below is a complete server of the library from which one rule was taken out. Write that rule; the README
says what it must do and what is at hand. The first line of this file tells the grader which lesson it belongs to.
"""

from collections.abc import Mapping

from consensus_lab.kernel import Address, Context
from consensus_lab.protocols.election.messages import (  # noqa: F401 - some are for your answers
    Notification,
    State,
    Vote,
    address_of,
)
from consensus_lab.protocols.election.peer import Peer


class AnsweringPeer(Peer):
    """Exercise 1: n2 has a leader, and hears from n1, which is looking for one. What will n2 answer?"""

    def answer(self, heard: Notification, ctx: Context) -> None:
        if heard.state is State.LOOKING:
            ctx.reply(Notification(self.state, self.current, self.logical_clock))


class JudgingPeer(Peer):
    """Exercise 2: when is one vote better than another?"""

    def succeeds(self, new: Vote, old: Vote) -> bool:
        return address_of(new.sid) not in self.weightless and new > old


class ComparingPeer(Peer):
    """Exercise 3: a vote arrives from somebody who is looking too. What does it change?"""

    def compare(self, heard: Notification, ctx: Context) -> None:
        if heard.election_epoch < self.logical_clock:
            return
        if heard.election_epoch > self.logical_clock:
            mine = self.initial_vote()
            self.logical_clock = heard.election_epoch
            self.recvset = {}
            self.proposal = heard.vote if self.succeeds(heard.vote, mine) else mine
            self.send_notifications(ctx)
        elif self.succeeds(heard.vote, self.proposal):
            self.proposal = heard.vote
            self.send_notifications(ctx)
        self.recvset[ctx.sender] = heard
        self.count_votes(ctx)


class CheckingPeer(Peer):
    """Exercise 4: a quorum says that there is a leader. When do you believe it?"""

    def check_leader(self, heard: Notification, votes: Mapping[Address, Notification], ctx: Context) -> bool:
        leader = address_of(heard.vote.sid)
        if leader == ctx.me:
            return heard.election_epoch == self.logical_clock
        return leader in votes and votes[leader].state is State.LEADING


class JoiningPeer(Peer):
    """Exercise 5: you come late, and everyone else has a leader. How do you find it?"""

    def join(self, heard: Notification, ctx: Context) -> None:
        if heard.election_epoch == self.logical_clock:
            self.recvset[ctx.sender] = heard
            if self.is_established(heard, self.recvset, ctx):
                self.settle(heard.vote, ctx)
                return
        self.out_of_election[ctx.sender] = heard
        if self.is_established(heard, self.out_of_election, ctx):
            self.logical_clock = heard.election_epoch
            self.settle(heard.vote, ctx)
