"""Lesson 11_services: make a prediction, and write five recipes for naming,
configuration, load balancing and up-to-date reads.

Each class below, except the first, is a complete recipe from the library with one or
two rules missing. A recipe is an `async def` function that runs in the clients. The
README explains what each rule must do and what you can use.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from collections.abc import Mapping

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.client import (
    BadVersionError,
    ConnectionLoss,
    SessionExpiredError,
    Watcher,
    again,
)
from consensus_lab.zookeeper.recipes.configuration import Configuration
from consensus_lab.zookeeper.recipes.exactly_once import commit_once, number
from consensus_lab.zookeeper.recipes.naming import Numbers
from consensus_lab.zookeeper.recipes.reading import Reader
from consensus_lab.zookeeper.recipes.services import Instance, LoadBalancer


class Forecast(Prediction):
    """Exercise 1: one client has taken some numbers. Which number
    does the next client get?
    """

    def foretell(self, story: Story) -> str:
        # story.name identifies one of five stories. Return one of story.claims.
        raise NotImplementedError(
            "What does the parent node count? When does it begin with 0 again?"
        )


class OrderNumbers(Numbers):
    """Exercise 2: a hundred machines need numbers for orders.
    How does each order get a unique number?
    """

    async def next(self) -> int:
        raise NotImplementedError(
            "Who can count for all machines, "
            "so that they do not need to read and write a counter?"
        )


class LastingInstance(Instance):
    """Exercise 3: a server is registered as long as its session is alive. What if the
    session expires?
    """

    async def stay_registered(self) -> None:
        raise NotImplementedError(
            "How does the server notice that its session has expired? "
            "What must it do then?"
        )


class WholeConfiguration(Configuration):
    """Exercise 4: a configuration has several parts. How do you make sure that nobody
    reads half of it?
    """

    async def publish(self, parts: Mapping[str, bytes]) -> None:
        raise NotImplementedError("Which single write makes the new version visible?")


class FairBalancer(LoadBalancer):
    """Exercise 5: many clients look for the server with the lowest load. What keeps
    them from all choosing the same one?
    """

    async def take(self) -> str:
        raise NotImplementedError(
            "Two clients read the same loads at the same time. "
            "How does the second one notice this?"
        )


class CarefulReader(Reader):
    """Exercise 6: a write is done, but your server does not have it yet. How can you
    read it?
    """

    async def recent(self) -> bytes:
        raise NotImplementedError(
            "Your server answers reads from its own copy. What makes it catch up?"
        )

    async def certain(self) -> bytes:
        raise NotImplementedError(
            "Which requests can a leader without a majority answer, "
            "and which can it not?"
        )
