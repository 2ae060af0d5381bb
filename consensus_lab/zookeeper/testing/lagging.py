"""Answers a client's reads as a follower would that has not yet applied the write whose answer was lost.

In Apache's ensemble, a server accepts a client that reconnects if it has the newest write that the client has *seen*.
So the client can read from a tree without its own last write, until it syncs or writes. Our servers always catch up
first, which would hide a missing `sync`. The relay therefore reads the nodes just before it forwards the write, and
later gives those answers to the client. The write itself is not delayed, so nobody can wait for it in vain.
"""

from collections.abc import Iterator
from dataclasses import replace
from itertools import count, product
from typing import TYPE_CHECKING

from consensus_lab.zookeeper.core.requests import Op
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.jute import decode, encode
from consensus_lab.zookeeper.wire.opcodes import NOTIFICATION_XID, SEQUENTIAL_MODES, SYNC_CONNECTED, EventType, OpCode
from consensus_lab.zookeeper.wire.records import GetACLRequest, GetDataRequest, ReplyHeader, RequestHeader, WatcherEvent

if TYPE_CHECKING:
    from consensus_lab.zookeeper.testing.relay import Exchange

CREATES = {OpCode.create, OpCode.create2, OpCode.create_container, OpCode.create_ttl}
LISTINGS = {OpCode.get_children, OpCode.get_children2}
READS = {*LISTINGS, OpCode.exists, OpCode.get_data, OpCode.get_acl}

FIRST_OWN_XID = 1 << 30
"""The relay numbers its own requests from here. Clients count from 1, and don't get this far in a test."""

Read = tuple[int, str]
"""The opcode of a read, and its path."""


class LaggingFollower:
    """The nodes that `write` changes, as they were before it. After catching up, it changes no more answers."""

    def __init__(self, write: Exchange) -> None:
        self.write = write
        self.has_caught_up = False
        self._changed_paths = {*write.paths, *map(_parent, write.paths)}
        reads = product(sorted(READS), sorted(self._changed_paths))
        self._read_by_xid: dict[int, Read] = dict(zip(count(FIRST_OWN_XID), reads))
        self._old_answers: dict[Read, bytes] = {}

    def own_requests(self) -> Iterator[bytes]:
        """Yield the reads that must be sent just before the write, on the same connection."""
        for xid, (opcode, path) in self._read_by_xid.items():
            # Except for get_acl, all these requests have the same fields.
            request = GetACLRequest(path) if opcode == OpCode.get_acl else GetDataRequest(path, False)
            yield encode(RequestHeader(xid, opcode)) + encode(request)

    def frames_for_client(self, frame: bytes, request: Exchange | None) -> list[bytes]:
        """Return what the writer's client gets in place of a frame from the server, which may answer a request."""
        xid = decode(ReplyHeader, frame).xid
        if xid in self._read_by_xid:
            self._old_answers[self._read_by_xid[xid]] = frame
            return []
        if xid == NOTIFICATION_XID and self._old_answers:
            self.has_caught_up = True  # a client that is told of a change must be able to read it
        if request is None or not self.write.lost or self.has_caught_up:
            return [frame]

        old_answer = self._old_answer(request, frame)
        if old_answer is None:
            self.has_caught_up = True
            return [frame]
        request.answer = old_answer
        request.stale = _without_zxid(old_answer) != _without_zxid(frame)
        event = self._event_for(request, decode(ReplyHeader, old_answer).err)
        if event is None:
            return [old_answer]
        self.has_caught_up = True  # now, so that the client does not wait for its watch
        header = ReplyHeader(NOTIFICATION_XID, decode(ReplyHeader, frame).zxid, Code.OK)
        return [old_answer, encode(header) + encode(WatcherEvent(event, SYNC_CONNECTED, request.paths[0]))]

    def _old_answer(self, request: Exchange, new_answer: bytes) -> bytes | None:
        """Return the answer from before the write, or None if the follower has to catch up for this request."""
        if request.type not in READS or not request.candidate:
            return None
        header = decode(ReplyHeader, new_answer)
        if header.zxid != decode(ReplyHeader, self.write.answer or b"").zxid:
            return None  # another write has followed, and old and new answers together would show a tree that never was
        path = request.paths[0]
        if path not in self._changed_paths:
            # The name of a new sequential node begins with the path in the request.
            sequential = tuple(op.record.path for op in self._operations() if _is_sequential(op))
            return None if path.startswith(sequential) else new_answer
        # Each old answer is given only once, so that a client that polls for its write finds it.
        old_answer = self._old_answers.pop((request.type, path), None)
        if old_answer is None:
            return None
        old_header = decode(ReplyHeader, old_answer)
        if old_header.zxid != header.zxid - 1:
            return None  # another write came between the relay's read and the lost write
        return encode(replace(old_header, xid=header.xid)) + _body(old_answer)

    def _event_for(self, read: Exchange, error: int) -> EventType | None:
        """Return the event with which the write triggers the watch that this read has set, if any."""
        awaits_creation = read.type == OpCode.exists and error == Code.NONODE
        if not getattr(read.record, "watch", False) or (error and not awaits_creation):
            return None
        for op in self._operations():
            is_watched_node = op.record.path == read.paths[0] and not _is_sequential(op)
            if is_watched_node and op.type == OpCode.delete:
                return EventType.NodeDeleted
            if read.type in LISTINGS:
                if op.type in (*CREATES, OpCode.delete) and _parent(op.record.path) == read.paths[0]:
                    return EventType.NodeChildrenChanged
            elif is_watched_node and op.type in CREATES:
                return EventType.NodeCreated
            elif is_watched_node and op.type == OpCode.set_data:
                return EventType.NodeDataChanged
        return None

    def _operations(self) -> tuple[Op, ...]:
        record = self.write.record
        return record if isinstance(record, tuple) else (Op(self.write.type, record),)


def _is_sequential(op: Op) -> bool:
    return op.type in CREATES and op.record.flags in SEQUENTIAL_MODES


def _parent(path: str) -> str:
    return path.rpartition("/")[0] or "/"


def _body(answer: bytes) -> bytes:
    return answer[len(encode(decode(ReplyHeader, answer))) :]


def _without_zxid(answer: bytes) -> tuple[int, bytes]:
    return decode(ReplyHeader, answer).err, _body(answer)
