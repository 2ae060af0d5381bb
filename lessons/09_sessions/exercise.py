"""Lesson 09_sessions: make a prediction, and write four server rules and one client
rule. Begin with the last exercise, a small client program that is extra credit.

Exercises 2 to 5 are complete components of the ZooKeeper server or client with one or
two rules missing. The README explains what each rule must do and what you can use.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from collections.abc import Iterable

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.client import NodeExistsError, NoNodeError, Watcher
from consensus_lab.zookeeper.client.send_thread import Due, SendThread
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.sessions import ExpiryQueue, SessionTracker
from consensus_lab.zookeeper.recipes.membership import Member
from consensus_lab.zookeeper.wire.numbers import int64


class Forecast(Prediction):
    """Exercise 1: something happens to the server or the connection.
    What does a client know about its session?
    """

    def foretell(self, story: Story) -> str:
        # story.name identifies one of five stories. Return one of story.claims.
        raise NotImplementedError(
            "Who decides that a session has expired? When can c1 hear of it?"
        )


class SessionList(SessionTracker):
    """Warm-up 2: a server knows all sessions. Which id does a new one get,
    and does an old one continue?
    """

    def first_id(self, server_id: int, now: int) -> int:
        raise NotImplementedError(
            "Which two numbers together are different at each start of each server?"
        )

    def touch(self, id: int, timeout: int, now: int) -> bool:
        raise NotImplementedError(
            "What if the session does not exist, or is being closed?"
        )


class Buckets(ExpiryQueue):
    """Warm-up 3: all sessions of one tick expire together. At the end of which tick
    does this session expire?
    """

    def round_up(self, time: int) -> int:
        raise NotImplementedError(
            "A session must not expire before 4500 ms. "
            "May it expire at 4000, or at 5000?"
        )


class ForgettingTree(DataTree):
    """Exercise 4: a session has ended. What must the server delete?"""

    def close_session(self, session_id: int, paths: Iterable[str], zxid: int) -> None:
        raise NotImplementedError(
            "Which nodes belong to the session? "
            "Which clients must hear that they are deleted?"
        )


class WatchfulClient(SendThread):
    """Exercise 5: the program sends no requests for a while. When must the client ping,
    or switch servers?
    """

    def due(self, now: float) -> Due:
        raise NotImplementedError(
            "How long may the client be silent? How long may the server be silent?"
        )


class ListedWorker(Member):
    """Extra exercise 6: a worker restarts before its old session has expired.
    How does it stay on the list of workers?
    """

    async def join(self) -> None:
        raise NotImplementedError(
            "A node with your name may exist already. Which session does it belong to?"
        )
