"""Lesson 16_ensemble: make a prediction, write five server rules, and then run them on
three real servers.

In exercises 2 to 4, each class is a complete component of a server with one or two
rules missing. The README explains what each rule must do and what you can use.

`consensus-lab learn fill .` fills in exercises 2 and 5 from your earlier lessons.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from collections.abc import Sequence

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.kernel import Context
from consensus_lab.protocols.election.messages import Vote, address_of
from consensus_lab.protocols.zab.messages import REVALIDATE, Zxid
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.teaching.exercises.servers.real_ensemble import Ensemble


class Forecast(Prediction):
    """Exercise 1: some servers crash. Does n1 still serve its clients?"""

    def foretell(self, story: Story) -> str:
        # story.name identifies one of five stories. Return one of story.claims.
        raise NotImplementedError(
            "How many servers can vote? Are more than half of them left?"
        )


class MyPeer(Peer):
    """Warm-up 2: one server runs your rules from lessons 05 and 06. Who may lead, and
    when is a write safe?
    """

    def succeeds(self, new: Vote, old: Vote) -> bool:
        raise NotImplementedError(
            "Which server may have committed writes that others lack?"
        )

    def may_commit(self, zxid: Zxid) -> bool:
        raise NotImplementedError(
            "Which servers have the write on disk? Are all earlier writes committed?"
        )


class AnyServer(QuorumPeer):
    """Exercise 3: a client may use any server. How does it write at a follower, and how
    does it keep its session?
    """

    def forward(self, requests: Requests, ctx: Context) -> None:
        assert self.leader is not None  # a follower has one
        raise NotImplementedError(
            "Who gives each write its number? When does the client get its answer?"
        )

    def revalidate(self, asked: REVALIDATE, ctx: Context) -> None:
        raise NotImplementedError(
            "You lead, and know all sessions. What do you answer to the follower?"
        )


class HonestTree(DataTree):
    """Exercise 4: a client moves from one server to another. Does the new server have
    everything that it has seen?
    """

    def is_older_than(self, seen: int) -> bool:
        raise NotImplementedError(
            "What would the client read if this server had missed the latest writes?"
        )


class MyEnsemble(Ensemble):
    """Exercise 5: three real servers are killed in turn while clients work.
    Do your rules keep every promise?
    """

    def rules(self) -> Sequence[type]:
        raise NotImplementedError("Which of your classes do the servers use?")
