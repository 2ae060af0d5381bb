"""Lesson 08_watches: make a prediction, write three server rules and one client rule,
and write a recipe.

Most of the classes below are complete components of the ZooKeeper server or client with
one rule missing. `NewestFollower` is a recipe, which means that it runs in the clients.
The README explains what each rule must do and what you can use.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from collections.abc import Collection
from typing import Any

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.client import Watcher, again
from consensus_lab.zookeeper.client.watch_manager import ClientWatchManager, WatchKind
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.watches import Mode, WatchManager
from consensus_lab.zookeeper.recipes.configuration import Follower
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.opcodes import EventType, OpCode


class Forecast(Prediction):
    """Exercise 1: one client watches a node, and another one writes to it.
    How many events are sent?
    """

    def foretell(self, story: Story) -> str:
        # story.name identifies one of five stories. Return one of story.claims.
        raise NotImplementedError(
            "How many events does one watch send? For which changes?"
        )


class WatchTable(WatchManager):
    """Exercise 2: a node has changed. Which clients does the server tell?"""

    def concerned(self, path: str) -> Collection[Any]:
        raise NotImplementedError(
            "Which clients watch this path? "
            "Which of these watches must stay in the table?"
        )


class NewestFollower(Follower):
    """Exercise 3: a client needs the newest configuration. How does it make sure that
    it misses no change?
    """

    async def newer(self, known: bytes) -> bytes:
        raise NotImplementedError(
            "What if the node changes between two of your requests?"
        )


class Promises(ClientWatchManager):
    """Exercise 4: the server has answered a request that asked for a watch.
    Which watch has it set?
    """

    def promised(self, asked: WatchKind, type: OpCode, error: int) -> WatchKind | None:
        raise NotImplementedError(
            "Can the server set a watch if the request fails? "
            "Is NONODE a failure for every request?"
        )


class RememberingTree(DataTree):
    """Exercise 5: a client reconnects and sends its watches again.
    Which event has it missed?
    """

    def missed(self, path: str, seen: int) -> EventType | None:
        raise NotImplementedError(
            "Does the node still exist? "
            "Was it written after the last transaction that the client has seen?"
        )


class SubtreeTable(WatchManager):
    """Exercise 6: a client watches a whole subtree. How does the server find it when a
    node deep down changes?
    """

    def concerned_from_above(self, path: str) -> Collection[Any]:
        raise NotImplementedError(
            "Which paths are above this one? Which of their watches reach down?"
        )
