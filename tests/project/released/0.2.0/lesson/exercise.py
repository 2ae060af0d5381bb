"""Lesson 15_server: how each exercise can be solved, and why.

`consensus-lab learn solution` shows these answers. They earn all points.
"""

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.change_record import ChangeRecord
from consensus_lab.zookeeper.changes import OutstandingChanges
from consensus_lab.zookeeper.connection import Connection, Follower, Read
from consensus_lab.zookeeper.data_node import DataNode
from consensus_lab.zookeeper.jute import OutputArchive
from consensus_lab.zookeeper.processors.sync import SyncRequestProcessor


class Forecast(Prediction):
    """The server reads its log before it answers any client. So it knows what is on the disk, and nothing else.

    It does not matter whether the client had an answer. The server sends an answer only when the record is on the disk,
    so a client with an answer can rely on it. A client without an answer must expect both results.

    The sessions are in the log, too. A server that opens its port too early knows no session. It tells every client
    that its session has expired, and the clients lose their locks. So a server first reads its disk, and opens its port
    last.
    """

    def foretell(self, story: Story) -> str:
        if story.name == "the server opens its port before it has read its log":
            return "c2.state = EXPIRED_SESSION"
        lost = "has not written it" in story.name or "only the other one" in story.name
        return "c2.answer = NONODE" if lost else "not c2.answer = NONODE"


class Writer(OutputArchive):
    """Write the length, and then the bytes. If there is no value, write -1.

    The length has four bytes, with the highest byte first. The length of an empty value is 0. An empty value and no
    value are different: a node can have empty data or no data.
    """

    def write_buffer(self, value: bytes | None) -> None:
        if value is None:
            self.write_int(-1)
        else:
            self.write_int(len(value))
            self.parts.append(value)


class Foresight(OutstandingChanges):
    """First look at the changes of the earlier writes, and then at the tree.

    The server checks a write long before it carries it out. If it looked only at the tree, two clients could create the
    same node at the same time, and both would hear that they have created it. If an earlier write will delete the node,
    it does not exist for this request.
    """

    def find(self, path: str) -> DataNode | None:
        node = self.newest.get(path)
        if node is None:
            return self.tree.nodes.get(path)
        return None if isinstance(node, ChangeRecord) and node.gone else node


class PatientProcessor(SyncRequestProcessor):
    """Answer as many writes as the disk has written, and begin with the oldest.

    One fsync may write a thousand records. This makes a disk fast enough. But it does not include the writes that have
    arrived after it began. If you answered these clients, a power failure could delete a write that they believe to be
    safe.
    """

    def durable(self, count: int) -> None:
        while count:
            apply, row = self.next_row(count)
            count -= len(row.writes)
            apply(row)


class OrderlyConnection(Connection):
    """If this client has a write that is not carried out yet, let the read wait. Otherwise answer it at once.

    A client always sees its own earlier writes. It does not need to wait for the writes of other clients. So the server
    answers most reads from memory, without the disk and without the other servers.
    """

    def answer_in_turn(self, read: Read, xid: int, data: bytes) -> None:
        if self.written > self.applied:
            self.followers.append(Follower(self.written, read, xid, data))
        else:
            read(self, xid, data, 0, len(data))
