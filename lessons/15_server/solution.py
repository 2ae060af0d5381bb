"""Lesson 15_server: how each exercise can be solved, and why.

`consensus-lab learn solution` shows these answers, which earn full points.
"""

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
    """The server reads its log before it answers any client, so it knows exactly what
    is on disk and nothing more.

    It doesn't matter whether the client had received a reply. The server replies only
    when the record is on disk, so a client that has a reply can rely on it, while a
    client without a reply must be prepared for either outcome.

    The log also contains the sessions. A server that answers clients too early doesn't
    know about any session, so it tells every client that its session has expired, and
    the clients lose their locks. An open port is harmless in itself. Apache's server
    opens its port before it reads its disk, but it closes every client connection until
    it is ready.
    """

    def foretell(self, story: Story) -> str:
        if story.name == "the server opens its port before it has read its log":
            return "c2.state = EXPIRED_SESSION"
        lost = "has not written it" in story.name or "only the other one" in story.name
        return "c2.answer = NONODE" if lost else "not c2.answer = NONODE"


class Writer(OutputArchive):
    """Write the length followed by the bytes, or write -1 if there is no value.

    The length takes four bytes, with the most significant byte first. An empty value
    has a length of 0 and is not the same as no value, since a node can have either
    empty data or no data at all.
    """

    def write_buffer(self, value: bytes | None) -> None:
        if value is None:
            self.write_int(-1)
        else:
            self.write_int(len(value))
            self.parts.append(value)


class Foresight(OutstandingChanges):
    """Look first at the changes made by earlier writes, and then at the tree.

    The server checks a write long before it applies it. If it looked only at the tree,
    two clients could replace the same version of a node, and both would be told that
    they had succeeded. Likewise, if an earlier write is going to delete the node, the
    node doesn't exist as far as this request is concerned.
    """

    def find(self, path: str) -> DataNode | None:
        node = self.newest.get(path)
        if node is None:
            return self.tree.nodes.get(path)
        return None if isinstance(node, ChangeRecord) and node.gone else node


class PatientProcessor(SyncRequestProcessor):
    """Answer exactly as many writes as the disk has written, starting with the oldest.

    A single fsync can write a thousand records, which is what makes a disk fast enough.
    However, it doesn't cover the writes that arrived after it began. If you answered
    those clients, a power failure could lose a write that they believe to be safe.
    """

    def durable(self, count: int) -> None:
        while count:
            apply, batch = self.next_batch(count)
            count -= len(batch.writes)
            apply(batch)


class OrderlyConnection(Connection):
    """If this client has a write that has not been applied yet, make the read wait.
    Otherwise, answer it immediately.

    A client must always see its own earlier writes, but it doesn't need to wait for
    other clients' writes. The server can therefore answer most reads from memory,
    without involving the disk or the other servers.
    """

    def answer_in_turn(self, read: Read, xid: int, data: bytes) -> None:
        if self.written > self.applied:
            self.followers.append(Follower(self.written, read, xid, data))
        else:
            read(self, xid, data, 0, len(data))


class RecoveryLogs(LogNames):
    """Sort the logs by the number in their names, and start with the last log that
    begins at or before the snapshot.

    A log's name tells you only where the log begins. The log that was open when the
    snapshot began has an older name than the snapshot, but it can still contain later
    transactions. Anyone who deletes all files that look older than the snapshot
    therefore risks losing acknowledged writes.
    """

    def after(self, zxid: int) -> Sequence[str]:
        needed: list[str] = []
        # A name such as log.1f ends with the log's first zxid, in hexadecimal.
        for start, name in sorted(
            (int(name.removeprefix("log."), 16), name) for name in self.names
        ):
            if start <= zxid:
                needed.clear()
            needed.append(name)
        return needed
