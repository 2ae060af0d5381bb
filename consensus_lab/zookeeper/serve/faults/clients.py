"""Faults between a server and its clients: a connection is dropped, a client is kept out, or an answer is lost.

An answer must be lost exactly once, though nobody knows which server will get the next request. So each loss has a
token: an empty file, which all servers know. The server that manages to delete it loses the answer.
"""

from __future__ import annotations

import os
import socket
import struct
import time
from collections.abc import Iterator
from contextlib import suppress

from consensus_lab.zookeeper.core.requests import REQUEST_RECORDS, decode_request
from consensus_lab.zookeeper.core.session_opening import decode_greeting
from consensus_lab.zookeeper.serve.client_port import Client, ClientPort
from consensus_lab.zookeeper.serve.faults.reports import OPERATIONS, RETURN_WITHIN, LostAnswer, Switches
from consensus_lab.zookeeper.wire.framing import LENGTH
from consensus_lab.zookeeper.wire.jute import JuteError
from consensus_lab.zookeeper.wire.opcodes import OpCode

HEADER = struct.Struct(">iii")  # length, xid, type
NAMES = {OpCode[kind]: name for name, kinds in OPERATIONS.items() for kind in kinds}
UNCOUNTED = {OpCode.ping, OpCode.auth, OpCode.sasl, OpCode.set_watches, OpCode.set_watches2, OpCode.close_session}
"""Requests that keep up a connection or end it. The client's library sends them, and not the user's program."""
COUNTED = {kind: NAMES.get(kind, kind.name) for kind in OpCode if kind not in UNCOUNTED}
MAY_WATCH = {OpCode.get_data, OpCode.exists, OpCode.get_children, OpCode.get_children2}
"""Requests whose last byte says whether they set a watch."""
MOST_NOTED = 8  # requests that have passed, and clients that are ahead
GIVES_UP = 2 / 3
"""The part of its timeout after which a client takes a silent server for dead. It pings twice as often."""


class ClientFaults:
    """What all connections of a server share."""

    def __init__(self) -> None:
        self.switches = Switches()
        self.lost: list[LostAnswer] = []
        self.unaimed: list[LostAnswer] = []  # requests that set a watch, and were hit by a loss without a path
        self.passed: dict[str, None] = {}  # the first requests that no waiting loss was meant for
        self.ahead: dict[int, int] = {}  # by session: the zxid of a client that has seen more than this server
        self.is_paused = False
        self.open: set[FaultyClient] = set()
        self._dropped: dict[int, float] = {}  # by session: when this server has closed its connection

    def switch(self, switches: Switches) -> None:
        """Take new switches, and drop the clients that are cut off now."""
        if switches.losses != self.switches.losses:
            self.passed.clear()
        self.switches = switches
        for client in list(self.open):
            if self.keeps_out(client.session):
                client.drop()

    def keeps_out(self, session: int) -> bool:
        return self.switches.all_cut_off or session in self.switches.cut_off

    def drop(self, session: int | None) -> int:
        """Close the connection of a session, or all connections. Returns how many of them had a session."""
        chosen = [client for client in self.open if session in (None, client.session)]
        count = sum(client.is_connected for client in chosen)
        for client in chosen:
            client.drop()
        return count

    def note_dropped(self, session: int) -> None:
        """Note that a fault has closed the connection of this session, and forget the oldest such notes."""
        self._dropped.pop(session, None)
        self._dropped[session] = now = time.monotonic()
        while self._dropped[oldest := next(iter(self._dropped))] < now - RETURN_WITHIN:
            del self._dropped[oldest]

    def returning(self) -> list[int]:
        """The sessions whose clients were dropped a moment ago, and may be about to connect again."""
        since = time.monotonic() - RETURN_WITHIN
        return [session for session, when in self._dropped.items() if when > since]

    def takes_token(self, session: int, type: int, body: bytes) -> LostAnswer | None:
        """Return what to report if the answer to this request is to be lost."""
        if type not in COUNTED:
            return None
        parts = list(parts_of(type, body))
        for token, path, operation in self.switches.losses:
            if any(operation in (None, name) and path in (None, named) for name, named in parts):
                with suppress(OSError):  # another server was first
                    os.unlink(token)
                    lost = LostAnswer(session, *parts[0])
                    if path is None and type in MAY_WATCH and body.endswith(b"\1"):
                        self.unaimed.append(lost)
                    return lost
        if len(self.passed) < MOST_NOTED:
            self.passed[" ".join(parts[0]).strip()] = None
        return None


def parts_of(type: int, body: bytes) -> Iterator[tuple[str, str]]:
    """Yield the operation and the path of a request. A multi counts as a multi on each path, and as its parts."""
    name, record = COUNTED[OpCode(type)], None
    if name == "multi" or type in REQUEST_RECORDS:
        with suppress(JuteError):  # the server will refuse it
            record = decode_request(type, body)
    if name == "multi" and record:
        for part in record:
            yield name, part.record.path
            yield COUNTED[part.type], part.record.path
    else:
        yield name, getattr(record, "path", None) or ""


class FaultyClient(Client):
    """A connection that looks into its frames. It passes on only whole ones."""

    def __init__(self, faults: ClientFaults, port: ClientPort) -> None:
        super().__init__(port)
        self._faults = faults
        self._begun = bytearray()  # the beginning of the next frame
        self._asks_for: int | None = None  # the session in its first frame: 0 for a new one
        self._doomed: tuple[int, LostAnswer] | None = None  # the xid whose answer is to be lost
        self._is_greeted = False  # whether the first answer has left, which alone has no xid
        self._heard = time.monotonic()

    @property
    def session(self) -> int:
        """The session that it has or asks for. 0 if there is none yet."""
        return (self.connection.session_id if self.connection else 0) or self._asks_for or 0

    @property
    def is_connected(self) -> bool:
        """Whether it has a session, and neither side has begun to close the connection."""
        is_open = self._transport is not None and not self._transport.is_closing()
        return is_open and self.connection is not None and self.connection.session is not None

    @property
    def is_alive(self) -> bool:
        """Whether it is connected, and has not missed its pings."""
        silent = (time.monotonic() - self._heard) * 1000
        return self.is_connected and self.connection is not None and silent < self.connection.timeout * GIVES_UP

    def drop(self) -> None:
        """Close the connection. Nothing more is read from it or sent on it."""
        if self._faults.is_paused and self._transport is not None:  # the event loop would close it only afterwards
            with suppress(OSError, AttributeError), self._transport.get_extra_info("socket").dup() as same:
                same.shutdown(socket.SHUT_RDWR)
        if self.connection is not None:
            self.connection.out.clear()
            self.connection.close()
        self.close()

    def close(self) -> None:
        if self.is_connected:
            self._faults.note_dropped(self.session)
        super().close()

    def connection_lost(self, exc: Exception | None) -> None:
        self._faults.open.discard(self)
        super().connection_lost(exc)

    # -- requests ------------------------------------------------------------------------------------------------------

    def data_received(self, data: bytes) -> None:
        if self.connection is None or self.connection.closing:
            return
        if data:
            self._heard = time.monotonic()
        if self._doomed is None:
            self._begun += data
        size = self._look_at_frames()
        whole, self._begun[:size] = bytes(self._begun[:size]), b""
        if self._doomed is not None:
            self._begun.clear()  # as if the connection had broken right behind that request
        if self._asks_for is not None and self._faults.keeps_out(self.session):
            self.drop()
        elif whole or not data:
            super().data_received(whole)

    def _look_at_frames(self) -> int:
        """Return the size of the whole frames that have arrived, up to one whose answer is to be lost."""
        data, at, longest = self._begun, 0, self._service.core.settings.longest_frame
        while len(data) - at >= LENGTH.size and self._doomed is None:
            length: int = LENGTH.unpack_from(data, at)[0]
            end = at + LENGTH.size + length
            if not HEADER.size - LENGTH.size <= length <= longest:
                return len(data)  # a four-letter word, or nonsense: the server knows what to do
            if end > len(data):
                break
            if self._asks_for is None:
                self._note_greeting(bytes(data[at + LENGTH.size : end]))
            elif self._faults.switches.losses:
                _, xid, type = HEADER.unpack_from(data, at)
                lost = self._faults.takes_token(self.session, type, bytes(data[at + HEADER.size : end]))
                self._doomed = (xid, lost) if lost else None
            at = end
        return at

    def _note_greeting(self, greeting: bytes) -> None:
        self._asks_for, ahead = 0, self._faults.ahead
        self._faults.open.add(self)
        with suppress(JuteError):  # the server will refuse it
            request = decode_greeting(greeting)[0]
            self._asks_for = request.session_id
            if len(ahead) < MOST_NOTED and self._service.core.database.tree.is_older_than(request.last_zxid_seen):
                ahead[request.session_id] = request.last_zxid_seen

    # -- answers -------------------------------------------------------------------------------------------------------

    def deliver(self) -> None:
        """Send what comes before the answer that is to be lost, and close the connection in its place."""
        connection = self.connection
        if connection is not None and connection.out:
            if self._doomed is not None:
                data, (xid, lost) = b"".join(connection.out), self._doomed
                at = answer_at(data, xid, skip_first=not self._is_greeted)
                if at is not None:
                    connection.out[:] = [data[:at]]
                    connection.close()
                    self._faults.lost.append(lost._replace(session=self.session))
            self._is_greeted = True
        super().deliver()


def answer_at(data: bytes, xid: int, *, skip_first: bool) -> int | None:
    """The offset of the answer with this xid among whole frames, if it is there."""
    at = 0
    while at < len(data):
        length, answered, _ = HEADER.unpack_from(data, at)
        if answered == xid and not (skip_first and at == 0):
            return at
        at += LENGTH.size + length
    return None
