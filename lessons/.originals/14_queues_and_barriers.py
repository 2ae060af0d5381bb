"""Lesson 14_queues_and_barriers: make a prediction, and write four recipes that let
clients divide up work and start it together.

Each class below, except the first, is a complete recipe from the library with one or
two rules missing. A recipe is an `async def` function that runs in the clients. The
README explains what each rule must do and what you can use.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.client import ConnectionLoss, NoNodeError, Watcher, again
from consensus_lab.zookeeper.recipes.barriers import Barrier, DoubleBarrier
from consensus_lab.zookeeper.recipes.exactly_once import (
    commit_once,
    create_once,
    delete_once,
)
from consensus_lab.zookeeper.recipes.queues import Do, LockingQueue, Queue, entries


class Forecast(Prediction):
    """Exercise 1: a barrier waits for two clients. The first one has arrived.
    Does the second one get through?
    """

    def foretell(self, story: Story) -> str:
        # story.name identifies one of four stories. Return one of story.claims.
        raise NotImplementedError("How many nodes exist when c2 counts them?")


class FairQueue(Queue):
    """Exercise 2: many machines take work from one queue. What keeps two of them from
    getting the same element?
    """

    async def get(self) -> bytes:
        raise NotImplementedError(
            "Two clients have read the same element. Which of them gets it?"
        )


class SafeQueue(LockingQueue):
    """Exercise 3: a machine may crash while it works. What keeps its element from being
    lost?
    """

    async def work(self, do: Do) -> None:
        raise NotImplementedError("When may you delete the element?")


class StartLine(Barrier):
    """Exercise 4: clients wait as long as a node exists. When may they continue?"""

    async def wait(self) -> None:  # type: ignore[override]
        # Unlike the library's `wait`, this one has no timeout.
        raise NotImplementedError(
            "What if the node is deleted while you are asking for it?"
        )


class MeetingPoint(DoubleBarrier):
    """Exercise 5: all clients begin together, and end together. How does each one learn
    about the last one?
    """

    async def enter(self) -> None:
        raise NotImplementedError(
            "How do you know that you are the last one? "
            "If you are not, how do you hear of the last one?"
        )

    async def leave(self) -> None:
        raise NotImplementedError(
            "Who is still working? "
            "Who deletes `ready`, and when does nobody need it any more?"
        )
