"""Lesson 12_locks: write four rules of a distributed lock, protect a store, and make a
prediction.

The first three classes are complete locks from the library with one or two rules
missing. A lock is a recipe, which means that it runs in the clients. The README
explains what each rule must do and what you can use.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.client import ConnectionLoss, Watcher, again
from consensus_lab.zookeeper.recipes.exactly_once import number
from consensus_lab.zookeeper.recipes.locks import Lock, ReadLock, WriteLock
from consensus_lab.zookeeper.simulation.messages import Write
from consensus_lab.zookeeper.simulation.store_process import Store


class ExclusiveLock(WriteLock):
    """Exercise 1: you have a node in the queue. Which node must
    you wait for, and how?
    """

    async def before(self) -> str | None:
        raise NotImplementedError(
            "Which nodes are before yours? Which one of them must you watch?"
        )

    async def wait_until_gone(self, name: str) -> None:
        raise NotImplementedError(
            "What if the node was deleted after you read the list and "
            "before your request?"
        )


class SharedLock(ReadLock):
    """Exercise 2: you only want to read. Which nodes must you wait for?"""

    def must_wait_for(self, name: str) -> bool:
        raise NotImplementedError(
            "Two readers do not disturb each other. "
            "Which nodes have __lock__ in their names?"
        )


class SturdyLock(Lock):
    """Exercise 3: you have created a node, and the answer was lost.
    Does the node exist?
    """

    async def stand_in_line(self) -> str:
        raise NotImplementedError(
            "What happens to the other clients if you create a second "
            "node and forget the first one?"
        )


class FencedStore(Store):
    """Exercise 4: a client sends a write with the number of its lock.
    Does the store accept it?
    """

    def takes(self, write: Write) -> bool:
        raise NotImplementedError(
            "Which numbers can only come from a client that has lost the lock?"
        )


class Forecast(Prediction):
    """Exercise 5: one client holds the lock, and another one waits.
    Does the second one get the lock?
    """

    def foretell(self, story: Story) -> str:
        # story.name identifies one of five stories. Return one of story.claims.
        raise NotImplementedError(
            "Which node is before that of c2? When is this node deleted?"
        )
