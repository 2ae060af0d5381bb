"""A server's end of the pipes to its parent: it carries out orders, and answers each with a line of JSON.

    orders = Orders()          # before anything is printed
    await server.start()
    orders.act_on(server)

A pause needs no signal: the event loop's thread blocks until the next order arrives, and does nothing else. So a paused
server still notices that its parent is gone, which a process that was stopped by SIGSTOP cannot.

The orders that concern clients, sessions and the clock are carried out here, and those for a partition in partition.py.
child.py describes the format of the lines.
"""

import asyncio
import json
import os
import shutil
import socket
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from queue import SimpleQueue
from typing import TYPE_CHECKING, Any, NamedTuple

from consensus_lab.net.platforms.processes import follow_input
from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.requests import REQUEST_RECORDS, decode_request
from consensus_lab.zookeeper.core.session_opening import decode_greeting
from consensus_lab.zookeeper.core.sessions import Session
from consensus_lab.zookeeper.serve.faults.reports import (
    LEADING,
    OPERATIONS,
    RETURN_WITHIN,
    Connections,
    LostAnswer,
    State,
    Switches,
)
from consensus_lab.zookeeper.serve.service import Client, ClientPort, WallClock, now
from consensus_lab.zookeeper.serve.standalone import Standalone
from consensus_lab.zookeeper.wire.framing import HEAD, LENGTH, Frames, framed
from consensus_lab.zookeeper.wire.jute import JuteError
from consensus_lab.zookeeper.wire.opcodes import WRITES, OpCode

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.faults.partition import PartitionedBus

STDOUT = 1
STDERR = 2
END_OF_INPUT = b""  # in the queue of orders, after the parent has closed the pipe


class Orders:
    """Carries out the commands, or *orders*, that the parent process sends to this server's process.

    It takes over the standard input and output for that. `handlers` maps the name of each order to the function that
    carries it out. A test's server adds further ones, which may be coroutine functions.
    """

    def __init__(self) -> None:
        self.handlers = self._standard_handlers()
        # Keep the real standard output for answers, and send whatever a user's rule prints to the log instead.
        self._answer_pipe = os.fdopen(os.dup(STDOUT), "wb", buffering=0)
        os.dup2(STDERR, STDOUT)
        self._client_faults = ClientFaults()
        self._zab_links: PartitionedBus | None = None  # only a member that runs ZAB has them
        self._on_switch: Callable[[Switches], None] | None = None
        self._inbox: SimpleQueue[bytes] = SimpleQueue()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._running_tasks: set[asyncio.Task[Any]] = set()
        self._chosen_clients: list[FaultyClient] = []  # the connections that the order "drop" will close
        # From now on, each client of this process gets a connection that can inject faults.
        ClientPort.make_client = partial(FaultyClient, self._client_faults)
        follow_input(on_line=self._enqueue, on_end=partial(self._enqueue, END_OF_INPUT))

        # The first order is always "switch". Wait for it, so that lasting faults are in force before the server starts.
        first_line = self._inbox.get()
        self.parent_is_gone = first_line == END_OF_INPUT
        if not self.parent_is_gone:
            _number, _order, arguments = json.loads(first_line)
            self._switch(*arguments)

    def _standard_handlers(self) -> dict[str, Callable[..., Any]]:
        return {
            # An order is a command from the parent process. Each method's result is sent back as the answer.
            "switch": self._switch,
            "pause": self._pause,
            "resume": self._resume,
            "stop": self._stop,
            "state": self._state,
            "last_zxid": self._last_zxid,
            "connections": self._connections,
            "choose_clients": self._choose_clients,
            "drop": self._drop,
            "take_lost": self._take_lost,
            "passed": self._unmatched_requests,
            "take_ahead": self._take_ahead,
            "give_up_on": self._give_up_on,
            "lose_patience": self._lose_patience,
            "sessions": self._sessions,
            "expire": self._expire,
            "age": self._age,
            "sweep": self._sweep,
        }

    @property
    def switches(self) -> Switches:
        return self._client_faults.switches

    def act_on(self, server: Standalone, on_switch: Callable[[Switches], None] | None = None) -> None:
        """Carry out the parent's orders on this server from now on. It has just started, and has not sent a vote yet.

        `on_switch` is called whenever the lasting faults change, such as a partition. A ZAB member needs none, because
        this method gives it a `PartitionedBus`. A member with another protocol must pass one that cuts its links.
        """
        if on_switch is None and server.config.ensemble is not None:
            from consensus_lab.zookeeper.serve.ensemble.member import Member
            from consensus_lab.zookeeper.serve.faults.partition import PartitionedBus

            assert isinstance(server, Member)
            self._zab_links = PartitionedBus(server)
            on_switch = self._zab_links.switch
        self.server = server
        self._on_switch = on_switch
        self._loop = asyncio.get_running_loop()
        self._switch(*self.switches)  # apply the faults that were ordered before the server started
        if self.parent_is_gone:
            server.ended.set()
        self._loop.call_soon(self._carry_out_orders)  # some may have arrived while the server was starting

    def remove_leftovers(self) -> None:
        """If the parent is gone, remove its temporary folder.

        A separate cleanup process does that too, but a server that was still starting may have created the folder
        again.
        """
        if self.parent_is_gone and self.switches.leftovers:
            shutil.rmtree(self.switches.leftovers, ignore_errors=True)

    # -- the pipes -----------------------------------------------------------------------------------------------------

    def _enqueue(self, line: bytes) -> None:
        """Pass a line of the input to the event loop. This runs in the thread that reads the pipe."""
        if line != END_OF_INPUT and not line.endswith(b"\n"):
            return  # a killed parent may leave half a line
        self._inbox.put(line)
        if self._loop is not None:
            with suppress(RuntimeError):  # the loop is closed
                self._loop.call_soon_threadsafe(self._carry_out_orders)

    def _carry_out_orders(self) -> None:
        """Carry out all orders that have arrived. While the server is paused, block the event loop to wait for more."""
        while self._client_faults.is_paused or not self._inbox.empty():
            line = self._inbox.get()
            if line == END_OF_INPUT:
                self.parent_is_gone = True
                self._stop()
                return
            number, order, arguments = json.loads(line)
            result = self.handlers[order](*arguments)
            if asyncio.iscoroutine(result):
                task = asyncio.create_task(result)
                self._running_tasks.add(task)
                task.add_done_callback(partial(self._answer_when_done, number))
            else:
                self._answer(number, result)

    def _answer_when_done(self, number: int, task: asyncio.Task[Any]) -> None:
        self._running_tasks.discard(task)
        if not task.cancelled():
            self._answer(number, task.result())

    def _answer(self, number: int, result: Any) -> None:
        """Send the parent process the result of its order with this number."""
        if number == 0:
            return  # the parent does not wait for this order's result
        line = json.dumps([number, result]) + "\n"
        with suppress(OSError):  # the parent is gone
            self._answer_pipe.write(line.encode())

    # -- the orders ----------------------------------------------------------------------------------------------------

    def _switch(self, *fields: Any) -> None:
        """Apply the lasting faults: the clock's offset, the partition, cut-off clients, and answers to lose."""
        switches = Switches(*fields)
        WallClock.ahead = switches.ahead  # by how many ms the clock is set forward
        self._client_faults.switch(switches)
        if switches.stale:
            self._client_faults.needs_others = NEEDS_QUORUM if self.server.mode in LEADING else NEEDS_LEADER
        else:
            self._client_faults.needs_others = frozenset()
        if self._on_switch is not None:
            self._on_switch(switches)

    def _pause(self) -> None:
        self._client_faults.is_paused = True

    def _resume(self) -> None:
        self._client_faults.is_paused = False

    def _stop(self) -> None:
        self._client_faults.is_paused = False
        self.server.ended.set()

    def _state(self) -> State:
        server = self.server
        ensemble = server.config.ensemble
        return State(
            mode=server.mode,
            port=server.client_port,
            zxid=server.zxid,
            leader=self._zab_links.leader if self._zab_links else None,
            voters=sorted(ensemble.membership.voters) if ensemble else [],
            # The seconds for which this server waits for a silent one.
            patience=ensemble.sync_limit * server.settings.tick_time / 1000 if ensemble else 0.0,
        )

    def _last_zxid(self) -> int:
        """Return the zxid of the last write that this server has begun."""
        return self.server.service.core.last_zxid

    def _connections(self) -> Connections:
        """Return the ids of the sessions that are connected, that are also pinging, and that were just disconnected."""
        clients = [client for client in self._client_faults.clients if client.is_connected]
        return Connections(
            connected=[client.session for client in clients],
            alive=[client.session for client in clients if client.is_alive],
            dropped=self._client_faults.recently_dropped(),
        )

    def _choose_clients(self, session: int | None) -> None:
        """Choose the connections that the next "drop" closes: that of a session, or for None all connections."""
        clients = self._client_faults.clients
        self._chosen_clients = [client for client in clients if session is None or client.session == session]

    def _drop(self) -> int:
        """Close the chosen connections that are still there. Return how many of them had a session."""
        clients = [client for client in self._chosen_clients if client in self._client_faults.clients]
        self._chosen_clients = []
        connected_count = sum(client.is_connected for client in clients)
        for client in clients:
            client.drop()
        return connected_count

    def _take_lost(self) -> list[Loss]:
        """Return the answers that this server has lost since the last such order."""
        losses = self._client_faults.losses
        self._client_faults.losses = []
        return losses

    def _unmatched_requests(self) -> list[str]:
        """Describe the first few requests that came while an answer was waiting to be lost, but did not match."""
        return list(self._client_faults.unmatched_requests)

    def _take_ahead(self) -> list[tuple[int, int]]:
        """Return and forget the clients that were rejected because they have seen a newer zxid than this server has.

        Each is given as its session id and that zxid.
        """
        zxid_by_session = self._client_faults.clients_ahead
        self._client_faults.clients_ahead = {}
        return list(zxid_by_session.items())

    def _give_up_on(self, silent_servers: Sequence[int]) -> None:
        """Close the connections to these servers at once, instead of waiting for their timeouts."""
        if self._zab_links is not None:
            self._zab_links.give_up_on(silent_servers)

    def _lose_patience(self) -> None:
        """If this server is waiting in an election or for a leader, let that wait time out now."""
        if self._zab_links is not None:
            self._zab_links.lose_patience()

    # -- ending sessions early, and advancing time ---------------------------------------------------------------------
    # Only the wall clock is really advanced. Advancing the monotonic clock would fire the timeouts between servers, and
    # expire the sessions of clients that would have pinged. So each session of an absent client is aged instead.

    def _expirable_sessions(self) -> list[Session]:
        """Return the sessions that this server may expire: all of them on a leader, and the local ones on a learner."""
        server = self.server
        if not server.running:
            return []
        is_leading = server.mode in LEADING
        sessions = server.service.core.sessions.sessions.values()
        return [session for session in sessions if not session.closing and (is_leading or session.local)]

    def _sessions(self) -> list[tuple[int, float, list[str]]]:
        """Return the id, the timeout in seconds and the ephemeral nodes of each session that this server knows."""
        core = self.server.service.core
        timeouts = dict(core.database.sessions)  # the database has only the global sessions
        for session in core.sessions.sessions.values():
            if session.local:
                timeouts[session.id] = session.timeout
        descriptions = []
        for session_id, timeout_ms in timeouts.items():
            ephemerals = core.database.tree.ephemerals.get(session_id, ())
            descriptions.append((session_id, timeout_ms / 1000, sorted(ephemerals)))
        return descriptions

    def _expire(self, session_id: int) -> None:
        """End a session in the same way as a timeout would, if this server is the one that may expire it."""
        if any(session.id == session_id for session in self._expirable_sessions()):
            self.server.service.core.expire(session_id, now())
            self.server.service.end_turn_soon()

    def _age(self, ms: int, alive_sessions: Sequence[int]) -> list[int]:
        """Let this time pass for all sessions except the `alive_sessions`. Return the ids of those that expire.

        The tracker rounds a session's expiry up to the end of a tick, and forgets the exact moment. This assumes the
        beginning of that tick, so that advancing time by a session's timeout always ends the session.
        """
        core = self.server.service.core
        present = now()
        spared = set(alive_sessions)
        expired = []
        for session in self._expirable_sessions():
            if session.id in spared:
                continue
            earliest_expiry = session.expiry - core.settings.tick_time
            remaining_ms = earliest_expiry - (present.elapsed + ms)
            if remaining_ms > 0:
                core.sessions.expiry.update(session, remaining_ms, present.elapsed)
            else:
                core.expire(session.id, present)
                expired.append(session.id)
        self.server.service.end_turn_soon()
        return expired

    def _sweep(self) -> list[str]:
        """Delete the containers and TTL nodes that are due, without waiting for the next check. Return their paths."""
        if not self.server.running or self.server.mode not in LEADING:  # only a leader or a lone server deletes nodes
            return []
        core = self.server.service.core
        present = now()
        paths = core.containers.hurry(core.database.tree, present)  # checks now, and lets the next tick delete all
        core.tick(present)
        self.server.service.end_turn_soon()
        return paths


# -- faults between a server and its clients ---------------------------------------------------------------------------
# A connection is dropped, a client is kept out, or an answer is lost.
#
# An answer must be lost exactly once, though nobody knows which server will get the next request. So each loss has a
# token: an empty file, whose path all servers know. The server that manages to delete it loses the answer.

LIBRARY_REQUESTS = {
    OpCode.ping,
    OpCode.auth,
    OpCode.sasl,
    OpCode.set_watches,
    OpCode.set_watches2,
    OpCode.close_session,
}
"""The requests that maintain or end a connection. The client's library sends them, so a loss never hits them."""


def _operation_names() -> dict[OpCode, str]:
    """Map each opcode whose answer can be lost to the name that users give it, such as "set" for set_data."""
    names = {opcode: opcode.name for opcode in OpCode if opcode not in LIBRARY_REQUESTS}
    for operation, opcode_names in OPERATIONS.items():
        for opcode_name in opcode_names:
            names[OpCode[opcode_name]] = operation
    return names


OPERATION_NAMES = _operation_names()

MAY_WATCH = {OpCode.get_data, OpCode.exists, OpCode.get_children, OpCode.get_children2}
"""The requests whose last byte says whether they set a watch."""

NEEDS_QUORUM = WRITES | {OpCode.close_session}
"""The requests that a leader cannot answer by itself. It answers a sync without asking anybody, as Apache's does."""

NEEDS_LEADER = NEEDS_QUORUM | {OpCode.sync}
"""The requests that a follower or an observer cannot answer by itself."""

MAX_RECORDED = 8  # how many unmatched requests, and how many clients that are ahead, a server remembers

READ_TIMEOUT_FRACTION = 2 / 3
"""After this fraction of its session timeout, a client gives up on a silent server. It pings twice as often."""


class Loss(NamedTuple):
    """What a server reports about an answer that it has deliberately not sent."""

    answer: LostAnswer
    is_unaimed: bool  # probably not the intended request: the user gave no path, and this request sets a watch


class ClientFaults:
    """The state of the faults that all client connections of a server share."""

    def __init__(self) -> None:
        self.switches = Switches()
        self.is_paused = False
        self.needs_others: frozenset[OpCode] = frozenset()  # the requests that this server cannot answer while stale
        self.clients: set[FaultyClient] = set()  # the open connections that have sent their first frame
        self.losses: list[Loss] = []  # the lost answers that the parent has not collected yet
        self.unmatched_requests: dict[str, None] = {}  # an ordered set of the first requests that no loss has hit
        self.clients_ahead: dict[int, int] = {}  # by session: the zxid of a client that has seen more than this server
        self._dropped_at: dict[int, float] = {}  # by session: when this server closed its connection, the oldest first

    def switch(self, switches: Switches) -> None:
        """Store the new set of lasting faults, and disconnect the clients that are now cut off."""
        if switches.losses != self.switches.losses:
            self.unmatched_requests.clear()
        self.switches = switches
        for client in list(self.clients):
            if switches.keeps_out(client.session):
                client.drop()

    def note_dropped(self, session: int) -> None:
        """Record that this server has closed a session's connection, and forget the drops that are no longer recent."""
        present = time.monotonic()
        self._dropped_at.pop(session, None)  # so that the session moves to the end
        self._dropped_at[session] = present
        while True:
            oldest_session = next(iter(self._dropped_at))
            if self._dropped_at[oldest_session] >= present - RETURN_WITHIN:
                break
            del self._dropped_at[oldest_session]

    def recently_dropped(self) -> list[int]:
        """Return the sessions whose clients were dropped a moment ago, and may be about to connect again."""
        cutoff = time.monotonic() - RETURN_WITHIN
        return [session for session, dropped_at in self._dropped_at.items() if dropped_at > cutoff]

    def claim_loss(self, session: int, opcode: int, body: bytes) -> Loss | None:
        """Return a report if the answer to this request will be lost, and otherwise None.

        Each call of `lose_next_answer` has a token file that all servers know. If the request matches such a call, this
        server tries to delete the file. Only one server can succeed, so only one answer is lost.
        """
        if opcode not in OPERATION_NAMES:
            return None
        targets = _targets_of(opcode, body)
        main_target = targets[0]  # a multi has several, and the report names the first
        for token, wanted_path, wanted_operation in self.switches.losses:
            if not any(target.matches(wanted_operation, wanted_path) for target in targets):
                continue
            try:
                os.unlink(token)
            except OSError:
                continue  # the token is gone, so this loss has already happened, perhaps on another server
            sets_watch = opcode in MAY_WATCH and body.endswith(b"\1")  # the last byte is the flag `watch`
            lost_answer = LostAnswer(session, main_target.operation, main_target.path)
            # If the user gave no path, a read that sets a watch is probably not the request that the user meant.
            return Loss(lost_answer, is_unaimed=wanted_path is None and sets_watch)
        # Remember a few requests that did not match, to show the user why no answer was lost.
        if len(self.unmatched_requests) < MAX_RECORDED:
            description = f"{main_target.operation} {main_target.path}".strip()
            self.unmatched_requests[description] = None  # this dict is an ordered set
        return None


class _Target(NamedTuple):
    """The operation and the path of a request, which are compared with the arguments of `lose_next_answer`."""

    operation: str
    path: str

    def matches(self, operation: str | None, path: str | None) -> bool:
        """Return whether this is the given operation on the given path, where None matches anything."""
        return operation in (None, self.operation) and path in (None, self.path)


def _targets_of(opcode: int, body: bytes) -> list[_Target]:
    """Return the operation and the path of a request.

    Each part of a multi counts twice: a multi that creates /a matches both ("multi", "/a") and ("create", "/a").
    """
    operation = OPERATION_NAMES[OpCode(opcode)]
    record = None
    if operation == "multi" or opcode in REQUEST_RECORDS:
        with suppress(JuteError):  # the server will refuse the request
            record = decode_request(opcode, body)
    if operation == "multi" and record:
        targets = []
        for part in record:
            targets.append(_Target("multi", part.record.path))
            targets.append(_Target(OPERATION_NAMES[part.type], part.record.path))
        return targets
    path = getattr(record, "path", None)  # not every kind of record has one
    return [_Target(operation, path or "")]


class FaultyClient(Client):
    """A client connection that inspects each frame before the server sees it, so that it can inject faults.

    A request whose answer must be lost is called *doomed*. The server carries it out, but `deliver` closes the
    connection instead of sending the answer.

    A client is *stuck* if it asks a stale server for something that needs the other servers, such as a write or a
    session. It would wait until its own timeout, and then try another server. We save that time by closing at once.
    """

    def __init__(self, faults: ClientFaults, port: ClientPort) -> None:
        super().__init__(port)
        self._faults = faults
        self._uninspected = bytearray()  # received bytes that do not form a whole frame yet
        self._requested_session: int | None = None  # from the first frame, where 0 asks for a new session
        self._doomed: tuple[int, Loss] | None = None  # the xid of the doomed request, and what to report about it
        self._is_stuck = False
        self._has_sent_greeting = False  # the first answer is the greeting, which is the only one without an xid
        self._last_heard_at = time.monotonic()

    @property
    def session(self) -> int:
        """The id of the session that this connection has or asks for, or 0 if there is none yet."""
        if self.connection and self.connection.session_id:
            return self.connection.session_id
        return self._requested_session or 0

    @property
    def is_connected(self) -> bool:
        """Whether the client has a session, and neither side has begun to close the connection."""
        is_open = self._transport is not None and not self._transport.is_closing()
        return is_open and self.connection is not None and self.connection.session is not None

    @property
    def is_alive(self) -> bool:
        """Whether the client is connected, and has not missed its pings."""
        if not self.is_connected or self.connection is None:
            return False
        silent_ms = (time.monotonic() - self._last_heard_at) * 1000
        return silent_ms < self.connection.timeout * READ_TIMEOUT_FRACTION

    def drop(self) -> None:
        """Close the connection. Nothing more is read from it or sent on it."""
        if self._faults.is_paused and self._transport is not None:
            # The event loop would close the socket only after the pause, so shut it down here, through a duplicate.
            with suppress(OSError, AttributeError), self._transport.get_extra_info("socket").dup() as duplicate:
                duplicate.shutdown(socket.SHUT_RDWR)
        if self.connection is not None:
            self.connection.out.clear()
            self.connection.close()
        self.close()

    def close(self) -> None:
        if self.is_connected:
            self._faults.note_dropped(self.session)
        super().close()

    def connection_lost(self, exc: Exception | None) -> None:
        self._faults.clients.discard(self)
        super().connection_lost(exc)

    # -- requests ------------------------------------------------------------------------------------------------------

    def data_received(self, data: bytes) -> None:
        """Inspect the whole frames that have arrived, and pass them on to the server.

        Nothing is passed on after a *doomed* request, whose answer will be lost. The server itself calls this method
        without data, to resume reading.
        """
        if self.connection is None or self.connection.closing:
            return
        if data:
            self._last_heard_at = time.monotonic()
        if self._doomed is None:
            self._uninspected += data
        size = self._inspect_frames()
        whole_frames = bytes(self._uninspected[:size])
        del self._uninspected[:size]
        if self._doomed is not None:
            self._uninspected.clear()  # as if the connection had broken right after the doomed request
        has_named_its_session = self._requested_session is not None
        if has_named_its_session and self._faults.switches.keeps_out(self.session):
            self.drop()  # the user has cut this client off
        elif self._is_stuck:
            self.drop()
        elif whole_frames or not data:  # a call without data is passed on, too, so that the server resumes reading
            super().data_received(whole_frames)

    def _inspect_frames(self) -> int:
        """Inspect the whole frames that have arrived, and return their total size.

        Stop after a request whose answer must be lost, and remember that request in `_doomed`. Also stop if the client
        is stuck.
        """
        data = self._uninspected
        min_length = HEAD.size - LENGTH.size  # every request has at least an xid and an opcode
        max_length = self._service.core.settings.longest_frame
        start = 0
        while len(data) - start >= LENGTH.size and self._doomed is None and not self._is_stuck:
            length: int = LENGTH.unpack_from(data, start)[0]
            if not min_length <= length <= max_length:
                return len(data)  # this is a four-letter word, or garbage: the server knows what to do with either
            end = start + LENGTH.size + length
            if end > len(data):
                break
            if self._requested_session is None:  # this is the first frame, the ConnectRequest
                self._inspect_greeting(bytes(data[start + LENGTH.size : end]))
                self._is_stuck = self._faults.switches.stale  # opening or resuming a session needs the other servers
            elif self._faults.switches.losses or self._faults.switches.stale:
                self._inspect_request(bytes(data[start:end]))
            start = end
        return start

    def _inspect_request(self, frame: bytes) -> None:
        """Note whether this request makes the client stuck, or whether its answer must be lost."""
        _, xid, opcode = HEAD.unpack_from(frame)
        if opcode in self._faults.needs_others:
            self._is_stuck = True
        elif self._faults.switches.losses:  # the user has asked for some answer to be lost
            loss = self._faults.claim_loss(self.session, opcode, frame[HEAD.size :])
            if loss is not None:
                self._doomed = (xid, loss)  # the server carries this request out, but its answer is lost

    def _inspect_greeting(self, greeting: bytes) -> None:
        """Learn from the first frame which session the client asks for, and whether it is ahead of this server."""
        self._requested_session = 0  # 0 asks for a new session, and stays if the frame cannot be decoded
        self._faults.clients.add(self)
        with suppress(JuteError):  # the server will refuse the greeting
            request, _is_old_client = decode_greeting(greeting)
            self._requested_session = request.session_id
            clients_ahead = self._faults.clients_ahead
            tree = self._service.core.database.tree
            if len(clients_ahead) < MAX_RECORDED and request.last_zxid_seen > tree.last_processed_zxid:
                clients_ahead[request.session_id] = request.last_zxid_seen

    # -- answers -------------------------------------------------------------------------------------------------------

    def deliver(self) -> None:
        """Send the waiting answers, but only those before an answer that must be lost."""
        connection = self.connection
        if connection is not None and connection.out:
            if self._doomed is not None:
                doomed_xid, loss = self._doomed
                self._cut_at_answer(connection, doomed_xid, loss)
            self._has_sent_greeting = True
        super().deliver()

    def _cut_at_answer(self, connection: Connection, doomed_xid: int, loss: Loss) -> None:
        """If the answer with this xid is about to be sent, discard it and all later ones, and close the connection."""
        output = b"".join(connection.out)
        answers = list(Frames(len(output)).feed(output))
        first_with_xid = 0 if self._has_sent_greeting else 1  # the answer to the ConnectRequest has no xid
        for index in range(first_with_xid, len(answers)):
            (xid,) = LENGTH.unpack_from(answers[index])  # an xid is a 32-bit integer, just like a length
            if xid == doomed_xid:
                connection.out[:] = [framed(answer) for answer in answers[:index]]
                connection.close()
                # A request may come right after the greeting, before the new session has an id.
                lost_answer = loss.answer._replace(session=self.session)
                self._faults.losses.append(Loss(lost_answer, loss.is_unaimed))
                return
