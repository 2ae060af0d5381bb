"""Lesson 15_server: make a prediction, and write five server rules that cover the path
from a request to the files on disk.

Each class below, except the first, is a complete component of the ZooKeeper server with
one rule missing. The README explains what each rule must do and what you can use.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from collections.abc import Sequence

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.core.change_record import ChangeRecord
from consensus_lab.zookeeper.core.changes import OutstandingChanges
from consensus_lab.zookeeper.core.connection import Connection, Follower, Read
from consensus_lab.zookeeper.core.data_node import DataNode
from consensus_lab.zookeeper.core.log_names import LogNames
from consensus_lab.zookeeper.core.processors.sync import SyncRequestProcessor
from consensus_lab.zookeeper.wire.jute import OutputArchive


class Forecast(Prediction):
    """Exercise 1: a client creates a node, and the server loses power.
    Does the node exist afterwards?
    """

    def foretell(self, story: Story) -> str:
        # story.name identifies one of five stories. Return one of story.claims.
        raise NotImplementedError("What does the server know when it starts again?")


class Writer(OutputArchive):
    """Warm-up 2: a request is sent as bytes. How does the receiver know where a string
    ends?
    """

    def write_buffer(self, value: bytes | None) -> None:
        raise NotImplementedError(
            "What must you write before the bytes? "
            "What do you write if there is no value?"
        )


class Foresight(OutstandingChanges):
    """Exercise 3: ten writes are on their way to the disk. Which state do you check
    the next one against?
    """

    def find(self, path: str) -> DataNode | None:
        raise NotImplementedError(
            "The tree has not changed yet. "
            "Which node will exist after the earlier writes?"
        )


class PatientProcessor(SyncRequestProcessor):
    """Exercise 4: the disk has written some records. Which clients
    get an answer now?
    """

    def durable(self, count: int) -> None:
        raise NotImplementedError("How many writes may you answer? In which order?")


class OrderlyConnection(Connection):
    """Exercise 5: a client writes, and then immediately reads. May the server answer
    the read first?
    """

    def answer_in_turn(self, read: Read, xid: int, data: bytes) -> None:
        raise NotImplementedError(
            "Is a write of this client not carried out yet? "
            "What would the client read before that?"
        )


class RecoveryLogs(LogNames):
    """Exercise 6: the server has loaded a snapshot. Which log files must it read, and
    which may be deleted?
    """

    def after(self, zxid: int) -> Sequence[str]:
        raise NotImplementedError(
            "In which file is the first transaction after the snapshot?"
        )
