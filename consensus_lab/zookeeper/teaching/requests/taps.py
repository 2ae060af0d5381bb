"""Records what the parts of a server do with each request. The server calls it at its recording points.

`core/recording.py` lists those points. A recorded server takes the same paths as any other, the fast ones too.

An event must name its request, but most parts don't know for which request they work. So this module does two things.
It cuts each client's stream into frames a second time, and gives each request a number. And it keeps the checks of a
request until the read or the write is finished, which names it. Pings are left out, because they would soon displace
all other requests.
"""

import os
import threading
from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import count
from pathlib import Path
from typing import NamedTuple

from consensus_lab.zookeeper.core import txn_log_format
from consensus_lab.zookeeper.core.acl import acl_text
from consensus_lab.zookeeper.core.acl_cache import AccessList
from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.data_node import DataNode
from consensus_lab.zookeeper.core.processors import prep, reads
from consensus_lab.zookeeper.core.recording import Function, Refusal
from consensus_lab.zookeeper.core.requests import Request
from consensus_lab.zookeeper.core.session_opening import decode_greeting
from consensus_lab.zookeeper.core.txns import HEADER
from consensus_lab.zookeeper.core.watches import WatchManager
from consensus_lab.zookeeper.teaching.explained import public
from consensus_lab.zookeeper.teaching.requests.events import Facts, Writer, code_of, now
from consensus_lab.zookeeper.teaching.requests.fields import name_in, of_frame, of_transaction, shortened
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import HEAD, LENGTH, FrameError, Frames, framed
from consensus_lab.zookeeper.wire.jute import JuteError
from consensus_lab.zookeeper.wire.opcodes import EventType, OpCode

ANY_VERSION = -1
GREETING_XID = 0  # a greeting has no xid, but its reply has a 0 in that place


class Asked(NamedTuple):
    """A request that waits for its reply."""

    number: int  # the recorder's own number for it
    type: int


class Check(NamedTuple):
    """An event whose request is not known yet."""

    kind: str
    by: Function
    facts: Facts


@dataclass
class Stream:
    """What the recorder knows of a connection."""

    frames: Frames
    greeting: int = 0  # the number of its first request
    resumes: int = 0  # the session that its greeting names, or 0 if it asks for a new one
    waiting: dict[int, deque[Asked]] = field(default_factory=dict)  # by xid, the oldest first

    def take_waiting(self, xid: int) -> Asked | None:
        """Remove and return the oldest request with this xid. A watch event or a ping has none."""
        requests = self.waiting.get(xid)
        if requests is None:
            return None
        oldest = requests.popleft()
        if not requests:
            del self.waiting[xid]
        return oldest


def whole_frames(frames: Frames, data: bytes) -> Iterator[bytes]:
    """Yield the frames that these bytes complete, each with its length. Stop at one that no server would accept."""
    with suppress(FrameError):
        for payload in frames.feed(data):
            frame = framed(payload)
            if len(frame) < HEAD.size:
                return
            yield frame


def resumed_session(greeting: bytes) -> int:
    """Return the session that a greeting names, or 0."""
    try:
        request, _ = decode_greeting(greeting[LENGTH.size :])
    except JuteError:
        return 0
    return request.session_id


def is_servers_thread() -> bool:
    """Whether the caller works on the tree that clients see. Another thread only builds a tree from files."""
    return threading.current_thread() is threading.main_thread()


class Taps:
    """The `Recorder` of a server. That interface says when each method is called."""

    def __init__(self, writer: Writer) -> None:
        self.writer = writer
        self._streams: dict[Connection, Stream] = {}
        self._numbers = count(now())  # so that they differ from those before a restart
        self._arrivals: list[Facts] = []  # the requests in the bytes that the server is handling
        self._checks: list[Check] = []  # those of the request that the server is handling
        # Each fsync names the current log file, and resolving its path takes a system call for each folder.
        self._name_of_log = lru_cache(maxsize=1)(self.relative_name)

    def number_of(self, connection: Connection, xid: int) -> int:
        """Return the number of the oldest request with this xid that waits for its reply, or 0."""
        stream = self._streams.get(connection)
        if stream is None or xid not in stream.waiting:
            return 0
        return stream.waiting[xid][0].number

    def relative_name(self, file: str) -> str:
        """Return the path from the recording's folder to a file, so that both can be moved together."""
        folder = self.writer.path.resolve().parent
        try:
            return Path(os.path.relpath(Path(file).resolve(), folder)).as_posix()
        except ValueError:  # on Windows, the file is on another drive
            return str(Path(file).absolute())

    def _write(self, kind: str, by: Function, /, **facts: object) -> None:
        self.writer.write(kind, code_of(by), **facts)

    # -- the port ------------------------------------------------------------------------------------------------------

    def bytes_arrive(self, connection: Connection, data: bytes, longest: int) -> None:
        if connection.closing:
            return
        if connection not in self._streams:
            self._streams[connection] = Stream(Frames(longest))
        stream = self._streams[connection]
        at = now()
        for frame in whole_frames(stream.frames, data):
            number = next(self._numbers)
            _, xid, type = HEAD.unpack_from(frame)
            if not stream.greeting:  # the first frame has no header
                stream.greeting = number
                stream.resumes = resumed_session(frame)
                xid = GREETING_XID
                type = OpCode.create_session
            if type == OpCode.ping:
                continue
            stream.waiting.setdefault(xid, deque()).append(Asked(number, type))
            arrival: Facts = {"at": at, "request": number, "xid": xid, "type": type, "fields": of_frame(frame, type)}
            self._arrivals.append(arrival)

    def bytes_handled(self, connection: Connection, by: Function) -> None:
        """Record the arrivals only now, because a new client had no session before."""
        for arrival in self._arrivals:
            stream = self._streams[connection]
            session = connection.session_id or stream.resumes
            self._write("arrive", by, number=stream.greeting, session=session, text=connection.address, **arrival)
        self._arrivals = []

    def bytes_leave(self, connection: Connection, data: bytes, by: Function) -> None:
        stream = self._streams.get(connection)
        if stream is None:
            return
        for frame in whole_frames(Frames(len(data)), data):
            _, xid, _ = HEAD.unpack_from(frame)
            asked = stream.take_waiting(xid)
            if asked is not None:
                fields = of_frame(frame, asked.type, is_reply=True)
                self._write("reply", by, request=asked.number, session=connection.session_id, fields=fields)

    def connection_lost(self, connection: Connection, by: Function) -> None:
        stream = self._streams.pop(connection, None)
        if stream is None:
            return
        for requests in stream.waiting.values():
            for asked in requests:
                self._write("lost", by, request=asked.number)

    # -- sessions ------------------------------------------------------------------------------------------------------

    def session_touched(self, is_open: bool, by: Function) -> None:
        for arrival in self._arrivals:
            self._write("session", by, request=arrival["request"], ok=is_open)

    def greeting_refused(self, connection: Connection, reason: Refusal, by: Function) -> None:
        self._write("turn_away", by, request=self.number_of(connection, GREETING_XID), name=reason)

    # -- checks --------------------------------------------------------------------------------------------------------

    def owner_checked(self, result: Code, by: Function) -> None:
        is_ok = result == Code.OK
        self._keep("owner", by, ok=is_ok, name="" if is_ok else result.name)

    def acl_checked(self, acl: AccessList, perms: int, is_allowed: bool, by: Function) -> None:
        text = shortened(acl_text(public(acl)))
        self._keep("acl", by, ok=is_allowed, text=text, number=perms)

    def version_checked(self, current: int, expected: int, by: Function) -> None:
        if expected != ANY_VERSION:
            self._keep("version", by, ok=current == expected, number=current, text=str(expected))

    def watch_added(self, path: str, by: Function) -> None:
        self._keep("watch", by, text=shortened(path))

    def _keep(self, kind: str, by: Function, **facts: object) -> None:
        self._checks.append(Check(kind, by, {"at": now(), **facts}))

    def _write_checks(self, **request: object) -> None:
        """Record the checks so far. The arguments name the request to which they belong."""
        for kind, by, facts in self._checks:
            self._write(kind, by, **facts, **request)
        self._checks = []

    # -- reads and writes ----------------------------------------------------------------------------------------------

    def read_answered(self, connection: Connection, xid: int, type: int) -> None:
        self._write_read(connection, xid, by=reads.WAYS[type], is_fast=False)

    def fast_read_answered(self, connection: Connection, xid: int, by: Function) -> None:
        self._write_read(connection, xid, by, is_fast=True)

    def _write_read(self, connection: Connection, xid: int, by: Function, *, is_fast: bool) -> None:
        number = self.number_of(connection, xid)
        self._write_checks(request=number)
        self._write("read", by, request=number, ok=is_fast)

    def sync_confirmed(self, connection: Connection, xid: int, by: Function) -> None:
        self._write("synced", by, request=self.number_of(connection, xid))

    def transaction_made(self, request: Request, record: bytes) -> None:
        if request.txn_type == OpCode.multi:
            self._keep_failed_operation(request)
        self._write_checks(session=request.session_id, xid=request.xid)
        self._write_transaction(record, by=prep.WAYS[request.type])

    def _keep_failed_operation(self, multi: Request) -> None:
        """If an operation of a multi has failed, note which. The ones after it were not tried."""
        for position, (operation, part) in enumerate(zip(multi.record, multi.txn, strict=False), 1):
            if part.type == OpCode.error:
                path = shortened(operation.record.path or "")
                error = name_in(Code, part.txn.err)
                by = prep.PrepRequestProcessor.all_or_nothing
                self._keep("operation", by, number=position, type=operation.type, text=path, name=error)
                return

    def fast_transactions_made(self, records: Sequence[bytes], by: Function) -> None:
        for record in records:
            session, xid, _, _, type = HEADER.unpack_from(record)
            self._write("fast", by, session=session, xid=xid, type=type)
            self._write_transaction(record, by)

    def _write_transaction(self, record: bytes, by: Function) -> None:
        session, xid, zxid, _, type = HEADER.unpack_from(record)
        fields = of_transaction(record, type)
        self._write("txn", by, session=session, xid=xid, type=type, zxids=[zxid], fields=fields)

    def log_written(
        self, file: str, offset: int, records: Sequence[bytes], sync_ms: float | None, by: Function
    ) -> None:
        of_all: Facts = {
            "at": now(),
            "text": self._name_of_log(file),
            "records": len(records),
            "took": round((sync_ms or 0) * 1000),
            "ok": sync_ms is not None,
        }
        for record in records:
            self._write("fsync", by, zxids=[txn_log_format.zxid_of(record)], number=offset, **of_all)
            offset += len(txn_log_format.entry(record))

    def log_cut(self, last_zxid: int, *, is_replaced: bool, by: Function) -> None:
        self._write("cut", by, number=last_zxid, ok=is_replaced)

    # -- the tree ------------------------------------------------------------------------------------------------------

    def node_changed(self, change: str, path: str, zxid: int, by: Function) -> None:
        if is_servers_thread():
            self._write("change", by, name=change, text=shortened(path), zxids=[zxid])

    def nodes_added(self, nodes: Mapping[str, DataNode], by: Function) -> None:
        for path, node in nodes.items():
            self.node_changed("add", path, node.mzxid, by)

    def transaction_applied(self, zxid: int, type: int, error: int, by: Function) -> None:
        """Record only what `node_changed` does not show: a refusal, or the beginning or the end of a session."""
        is_of_session = type in (OpCode.create_session, OpCode.close_session)
        if (error or is_of_session) and is_servers_thread():
            self._write("apply", by, zxids=[zxid], type=type, ok=not error)

    def watch_fired(self, connection: Connection, event: EventType, path: str, zxid: int, frame: bytes) -> None:
        if connection.closing:
            return  # the event is not sent
        facts: Facts = {
            "name": event.name,
            "text": shortened(path),
            "number": connection.session_id,
            "fields": of_frame(frame, OpCode.notification, is_reply=True),
        }
        if zxid > 0:
            self._write("fire", WatchManager.trigger, zxids=[zxid], **facts)
        else:  # a client that sets its watches again has missed this event
            self._keep("fire", reads.Reads.set_watches, **facts)
