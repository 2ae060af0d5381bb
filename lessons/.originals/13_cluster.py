"""Lesson 13_cluster: make a prediction, and write four recipes for group membership,
commands and a master.

Each class below, except the first, is a complete recipe from the library with one or
two rules missing. A recipe is an `async def` function that runs in the clients. The
README explains what each rule must do and what you can use.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.client import (
    BadVersionError,
    ConnectionLoss,
    NodeExistsError,
    NoNodeError,
    Watcher,
    again,
    enter,
    leave,
)
from consensus_lab.zookeeper.recipes.coordination import Do, ReplacedWorker, Worker
from consensus_lab.zookeeper.recipes.election import Master
from consensus_lab.zookeeper.recipes.exactly_once import number
from consensus_lab.zookeeper.recipes.membership import Roster


class Forecast(Prediction):
    """Exercise 1: something happens to the master, and another client waits.
    Is this client the new master?
    """

    def foretell(self, story: Story) -> str:
        # story.name identifies one of five stories. Return one of story.claims.
        raise NotImplementedError(
            "Does c1 know that it must stop? Has its node been deleted?"
        )


class AttentiveParty(Roster):
    """Exercise 2: machines start and stop. Who has joined, and who has left?"""

    async def changes(
        self, known: frozenset[str]
    ) -> tuple[frozenset[str], frozenset[str]]:
        raise NotImplementedError(
            "An event says that the list has changed. Does it say how, and how often?"
        )


class DiligentWorker(Worker):
    """Exercise 3: a worker gets a list of commands, and may crash at any moment.
    What does it do next?
    """

    async def next_command(self) -> str:
        raise NotImplementedError(
            "Which commands have you done? How do you hear of a new one?"
        )

    async def do_next(self, do: Do) -> None:
        raise NotImplementedError(
            "Which is worse: to do a command twice, or to leave it out?"
        )


class RelievedWorker(ReplacedWorker):
    """Exercise 4: another client has taken your place, and you do not know it.
    What do you write down?
    """

    async def note(self, done: int) -> None:
        raise NotImplementedError(
            "The node has a higher number than yours. Who has written it?"
        )


class CautiousMaster(Master):
    """Exercise 5: you are the master. When must you stop?"""

    async def lead(self, lost: Watcher) -> None:
        raise NotImplementedError(
            "Your connection is lost. Can another client be the master already?"
        )
