"""Lesson 09_sessions: make a prediction, and write four server rules and one client
rule. Begin with the last exercise, a small client program that is extra credit.

Exercises 2 to 5 are complete components of the ZooKeeper server or client with one or
two rules missing. The README explains what each rule must do and what you can use.
"""

from collections.abc import Iterable

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.client.send_thread import Due, SendThread
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.sessions import ExpiryQueue, SessionTracker
from consensus_lab.zookeeper.wire.numbers import int64

try:
    from consensus_lab.zookeeper.recipes.membership import Member
except ImportError:  # An older autograder lacks exercise 6, but can grade the others.
    Member = object  # type: ignore[assignment, misc]


class Forecast(Prediction):
    """Only the servers can end a silent session, and our client doesn't find out until
    it has reconnected.

    While a client is disconnected, it doesn't know whether its session still exists, so
    it stays in the CONNECTING state however long that lasts. Its own clock can't give
    it the answer, because a server that was down couldn't hear from any client and
    therefore gives every session a full timeout when it restarts.

    Since version 3.9.3, Apache's Java client doesn't wait this long. It gives up its
    session after 4/3 of the timeout without a reply, even though the session may still
    exist on the servers.
    """

    def foretell(self, story: Story) -> str:
        return {
            "cut off for a minute": "c1.state = CONNECTING",
            "cut off for a minute, and back": "c1.state = EXPIRED_SESSION",
            "cut off for five seconds, and back": "c1.state = CONNECTED",
            "the server is down for a minute, and back": "c1.state = CONNECTED",
            "c1 closes its session": "c1.state = CLOSED",
        }[story.name]


class SessionList(SessionTracker):
    """Put the server's number in the highest 8 bits of an ID, and its start time in the
    next 40 bits.

    No two servers have the same number, and a single server never starts twice in the
    same millisecond. The lowest 16 bits are used as a counter. Since the highest bit is
    the sign bit, servers with numbers above 127 have negative IDs, and `int64` performs
    that conversion.

    Give a session a full timeout again unless it doesn't exist or is being closed.
    Ending a session is a transaction, which takes some time to log. A client that
    reconnects during that time must be told that its session has expired, because
    otherwise it would keep working while its nodes are being deleted.
    """

    def first_id(self, server_id: int, now: int) -> int:
        return int64(server_id << 56 | (now & 0xFFFFFFFFFF) << 16)

    def touch(self, id: int, timeout: int, now: int) -> bool:
        session = self.sessions.get(id)
        if session is None or session.closing:
            return False
        self.expiry.update(session, timeout, now)
        return True


class Buckets(ExpiryQueue):
    """Return the end of the tick. A session may outlive its timeout, but it must never
    expire early.

    All sessions in the same tick expire together. The server therefore doesn't need to
    sort them, and it doesn't have to move a session when several messages arrive within
    one tick.
    """

    def round_up(self, time: int) -> int:
        return (time // self.tick + 1) * self.tick


class ForgettingTree(DataTree):
    """Delete each of the session's ephemeral nodes with `delete`, which also sends the
    events.

    Iterate over a copy, because `delete` removes each path from the dict. Remove the
    session itself last. If you removed it first, you would no longer know which nodes
    it owned, and they would never be deleted.
    """

    def close_session(self, session_id: int, paths: Iterable[str], zxid: int) -> None:
        for path in list(self.ephemerals.get(session_id, ())):
            self.delete(path, zxid)
        self.ephemerals.pop(session_id, None)


class WatchfulClient(SendThread):
    """Send a ping after a third of the session timeout, and look for another server
    after two thirds.

    This leaves the client a third of the timeout to find another server before the
    session expires. If it waited for the full timeout, its session would already have
    expired by the time it found one.
    """

    def due(self, now: float) -> Due:
        if now - self.last_heard >= self.read_timeout:
            return Due.ANOTHER_SERVER
        if now - self.last_sent >= self.read_timeout / 2:
            return Due.PING
        return Due.NOTHING


class ListedWorker(Member):
    """Create a node that is both ephemeral and sequential.

    The number makes the name new, so the node of an earlier session is never in the
    way. That node disappears by itself when its session expires.

    You could also delete the old node and create it again. It may expire just before
    your delete arrives, so you would have to catch `NoNodeError`.
    """

    async def join(self) -> None:
        node = f"{self.path}/{self.identifier}-"
        await self.zk.create(node, ephemeral=True, sequence=True)
