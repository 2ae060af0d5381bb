"""Lesson 10_client: make a prediction, and write five client rules.

Each class below, except the first, is a complete component of the ZooKeeper client with
one or two rules missing. The README explains what each rule must do and what you can
use.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.client.cnxn import ClientCnxn, ClientSession, WrongReply
from consensus_lab.zookeeper.client.connect_string import ServerAddress
from consensus_lab.zookeeper.client.errors import ConnectionLoss
from consensus_lab.zookeeper.client.host_provider import HostProvider
from consensus_lab.zookeeper.client.packet import Packet
from consensus_lab.zookeeper.client.states import KeeperState


class Forecast(Prediction):
    """Exercise 1: a client orders something, and the connection breaks.
    How many orders are there?
    """

    def foretell(self, story: Story) -> str:
        # story.name identifies one of four stories. Return one of story.claims.
        raise NotImplementedError(
            "Where was the request when the connection broke? "
            "Does the client send it again?"
        )


class Ring(HostProvider):
    """Exercise 2: the connection is lost. Which server does the client try next?"""

    def next(self) -> tuple[ServerAddress, bool]:
        raise NotImplementedError(
            "Why not the first server of the list again? "
            "When must the client wait a little?"
        )


class GreetedClient(ClientCnxn):
    """Exercise 3: a server has accepted the session. In which order does the client
    change its own data?
    """

    def connected(self, session: ClientSession, *, read_only: bool) -> None:
        raise NotImplementedError(
            "Which function calls the watchers? What must be up to date before that?"
        )


class PendingRequests(ClientCnxn):
    """Exercise 4: some requests were sent, and their callers are waiting. What ends the
    wait?
    """

    def answered(self, xid: int) -> Packet:
        raise NotImplementedError(
            "In which order does the server answer the requests of one connection?"
        )

    def disconnected(self) -> None:
        raise NotImplementedError(
            "A request was sent and not answered. "
            "Do you know whether the server carried it out?"
        )


class RootedClient(ClientCnxn):
    """Warm-up 5: a program sees only a part of the tree, as if it were the whole.
    What does it call a node?
    """

    def unchroot(self, path: str) -> str:
        raise NotImplementedError(
            "What does every path begin with? What is the root of this part called?"
        )
