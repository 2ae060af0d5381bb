"""Wrong answers that the tests of this lesson must refute.
`consensus-lab lesson check` tries them.

Others are made from solution.py by one small change.
"""

from consensus_lab.zookeeper.client import NodeExistsError
from consensus_lab.zookeeper.client.send_thread import Due
from consensus_lab.zookeeper.wire.numbers import int64
from solution import Buckets, ForgettingTree, ListedWorker, SessionList, WatchfulClient


class NoSign(SessionList):
    """does not convert the id to a signed number"""

    def first_id(self, server_id, now):
        return server_id << 56 | (now & 0xFFFFFFFFFF) << 16


class TooLong(SessionList):
    """does not cut the time to 40 bits, so it changes the server's number"""

    def first_id(self, server_id, now):
        return int64(server_id << 56 | now << 16)


class Down(Buckets):
    """rounds down, so sessions expire too early"""

    def round_up(self, time):
        return time // self.tick * self.tick


class FixedTick(Buckets):
    """assumes that a tick is two seconds"""

    def round_up(self, time):
        return (time // 2000 + 1) * 2000


class Wakes(SessionList):
    """continues a session that is being closed"""

    def touch(self, id, timeout, now):
        if id not in self.sessions:
            return False
        self.expiry.update(self.sessions[id], timeout, now)
        return True


class KeepsTimeout(SessionList):
    """gives every session four seconds, whatever its timeout is"""

    def touch(self, id, timeout, now):
        session = self.sessions.get(id)
        if session is None or session.closing:
            return False
        self.expiry.update(session, 4000, now)
        return True


class ForgetsFirst(ForgettingTree):
    """removes the session before its nodes are deleted"""

    def close_session(self, session_id, paths, zxid):
        self.ephemerals.pop(session_id, None)
        for path in list(self.ephemerals.get(session_id, ())):
            self.delete(path, zxid)


class Silently(ForgettingTree):
    """removes the nodes without sending events"""

    def close_session(self, session_id, paths, zxid):
        for path in self.ephemerals.pop(session_id, ()):
            parent = self.nodes[path.rpartition("/")[0]]
            parent.children.pop(path)
            parent.listing = None
            del self.nodes[path]


class WaitsTooLong(WatchfulClient):
    """pings only after the session's whole timeout"""

    def due(self, now):
        session_timeout = self.read_timeout * 3 / 2
        if now - self.last_heard >= session_timeout:
            return Due.ANOTHER_SERVER
        if now - self.last_sent >= session_timeout:
            return Due.PING
        return Due.NOTHING


class FixedSeconds(WatchfulClient):
    """assumes that a session's timeout is twelve seconds"""

    def due(self, now):
        if now - self.last_heard >= 8:
            return Due.ANOTHER_SERVER
        return Due.PING if now - self.last_sent >= 4 else Due.NOTHING


class CountsOn(ForgettingTree):
    """deletes each node with a zxid of its own"""

    def close_session(self, session_id, paths, zxid):
        for place, path in enumerate(list(self.ephemerals.get(session_id, ()))):
            self.delete(path, zxid + place)
        self.ephemerals.pop(session_id, None)


class WholeSeconds(WatchfulClient):
    """rounds the time for a ping down to whole seconds"""

    def due(self, now):
        if now - self.last_heard >= self.read_timeout:
            return Due.ANOTHER_SERVER
        if now - self.last_sent >= self.read_timeout // 2:
            return Due.PING
        return Due.NOTHING


class LeavesAnEmptyEntry(ForgettingTree):
    """keeps the entry of a session whose nodes were all deleted before"""

    def close_session(self, session_id, paths, zxid):
        if self.ephemerals.get(session_id):
            for path in list(self.ephemerals[session_id]):
                self.delete(path, zxid)
            del self.ephemerals[session_id]


class WritesTheOldNode(ListedWorker):
    """believes that a write makes the old session's node its own"""

    async def join(self):
        node = f"{self.path}/{self.identifier}"
        try:
            await self.zk.create(node, ephemeral=True)
        except NodeExistsError:
            await self.zk.set(node, b"mine")


class StaysForever(ListedWorker):
    """creates a persistent node if its name is taken"""

    async def join(self):
        node = f"{self.path}/{self.identifier}"
        try:
            await self.zk.create(node, ephemeral=True)
        except NodeExistsError:
            await self.zk.create(node, sequence=True)


class OneSpareName(ListedWorker):
    """has no name left after a second restart"""

    async def join(self):
        node = f"{self.path}/{self.identifier}"
        try:
            await self.zk.create(node, ephemeral=True)
        except NodeExistsError:
            await self.zk.create(f"{node}-new", ephemeral=True)


class DeletesTooLate(ListedWorker):
    """fails if the old node expires just before it is deleted"""

    async def join(self):
        node = f"{self.path}/{self.identifier}"
        try:
            await self.zk.create(node, ephemeral=True)
        except NodeExistsError:
            await self.zk.delete(node)
            await self.zk.create(node, ephemeral=True)
