"""Lesson 07_znodes: make a prediction, write five server rules, fix a counter that many
clients share, and interpret a Stat. Begin with the last exercise, a simpler counter
that is extra credit.

Most of the classes below are complete components of the ZooKeeper server with one rule
missing. The counters and `StatReader` run in the clients instead. The README explains
what each rule must do and what you can use.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from collections.abc import Sequence
from typing import Any

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.client import (
    BadVersionError,
    ConnectionLoss,
    Watcher,
    ZnodeStat,
    again,
)
from consensus_lab.zookeeper.core.acl import Ids
from consensus_lab.zookeeper.core.acl_cache import AccessList
from consensus_lab.zookeeper.core.authority import Authority
from consensus_lab.zookeeper.core.containers import ContainerManager
from consensus_lab.zookeeper.core.data_node import DataNode
from consensus_lab.zookeeper.core.processors.prep import PrepRequestProcessor
from consensus_lab.zookeeper.core.requests import Request
from consensus_lab.zookeeper.core.txns import Part
from consensus_lab.zookeeper.recipes.exactly_once import delete_once
from consensus_lab.zookeeper.recipes.naming import Counter
from consensus_lab.zookeeper.recipes.reading import Changes, Sighting
from consensus_lab.zookeeper.wire.errors import Code, KeeperError


class Forecast(Prediction):
    """Exercise 1: a client has created a node, and then something happens.
    Does the node still exist?
    """

    def foretell(self, story: Story) -> str:
        # story.name identifies one of five stories. Return one of story.claims.
        raise NotImplementedError(
            "Does the node belong to no client, to a connection, or to a session?"
        )


class NumberingProcessor(PrepRequestProcessor):
    """Exercise 2: a client creates a sequential node. Which number does it get?"""

    def numbered(self, path: str, parent: DataNode) -> str:
        raise NotImplementedError(
            "Children are created and deleted. "
            "Which number of the parent never becomes smaller?"
        )


class VersionProcessor(PrepRequestProcessor):
    """Warm-up 3: a client writes only if the node has a certain version.
    What is the new version?
    """

    def next_version(self, current: int, expected: int) -> int:
        raise NotImplementedError(
            "Which writes must succeed, and which ones must be refused?"
        )


class Increment(Counter):
    """Exercise 4: many clients add to one number, and ZooKeeper cannot add.
    How does each call count exactly once?
    """

    async def add(self, amount: int) -> int:
        raise NotImplementedError(
            "The answer to your write is lost. "
            "How do you find out whether it was carried out?"
        )


class Guard(Authority):
    """Exercise 5: a node has a list of permissions. May this client use the node?"""

    def grants(self, acl: AccessList, perms: int, ids: Ids) -> bool:
        raise NotImplementedError(
            "Must the same entry of the list name both the client and the permission?"
        )


class StatReader(Sighting):
    """Exercise 6: a client has two Stats of one path. What has
    happened between them?
    """

    def changes_until(self, after: ZnodeStat) -> Changes | None:
        raise NotImplementedError(
            "Is it still the same node? Which fields change when a child comes or goes?"
        )


class AtomicProcessor(PrepRequestProcessor):
    """Exercise 7: the third write of a transaction is rejected. What becomes of the
    others?
    """

    def all_or_nothing(self, request: Request, ops: Sequence[Any]) -> Sequence[Part]:
        raise NotImplementedError(
            "One operation fails. What about those before it, and those after it?"
        )


class Sweeper(ContainerManager):
    """Exercise 8: nobody needs a container or a TTL node anymore. How does the server
    know?
    """

    def is_abandoned(self, node: DataNode, ttl: int | None, now: int) -> bool:
        raise NotImplementedError(
            "A container is empty. "
            "Has it lost its last child, or does it wait for its first?"
        )


class CompareAndSet(Counter):
    """Extra exercise 9: another client may write between your read and your write.
    How do you add without losing its update?
    """

    async def add(self, amount: int) -> int:
        raise NotImplementedError(
            "How can the server tell that the number you have read is out of date?"
        )
