"""Writes and reads a client's messages: the handshake, requests, replies and pings.

Apache runs this in its own thread. Here the owner of the socket calls it: `greet` when
the socket has opened, `receive` with the data that has arrived, `take_frames` to get
the data to write, and `tick` when a timer fires. Times are in seconds, on a monotonic
clock. (Apache: ClientCnxn.SendThread, ClientCnxnSocket.java.)
"""

import struct
from collections import deque
from enum import Enum

from consensus_lab.zookeeper.client.cnxn import (
    ENDED,
    SERVING,
    AuthInfo,
    ClientCnxn,
    ClientSession,
    WrongReply,
)
from consensus_lab.zookeeper.client.errors import MarshallingError
from consensus_lab.zookeeper.client.states import EVENT_TYPES, KeeperState, WatchedEvent
from consensus_lab.zookeeper.client.watch_manager import WatchKind
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.digest_md5 import DigestMd5Client, SaslError
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import (
    LENGTH,
    REPLY,
    Gathering,
    framed,
    framed_request,
)
from consensus_lab.zookeeper.wire.jute import JuteError, decode, encode
from consensus_lab.zookeeper.wire.numbers import MAX_INT
from consensus_lab.zookeeper.wire.opcodes import (
    AUTH_XID,
    NOTIFICATION_XID,
    PING_XID,
    SET_WATCHES_XID,
    OpCode,
)

LONGEST_ANSWER = 1 << 28
"""The most bytes in a reply. A longer one most likely does not come from ZooKeeper."""

SHORTEST_ANSWER = REPLY.size - LENGTH.size
"""The bytes of a reply that has only a header. Its length field does not count."""

PING = framed_request(PING_XID, OpCode.ping)
LONGEST_SILENCE = 10.0
"""The most seconds between two pings, however long the session timeout is."""


class Due(Enum):
    """What a client must do because time has passed."""

    NOTHING = "nothing"
    PING = "ping"
    ANOTHER_SERVER = "another server"


class SendThread:
    """Encodes the requests of one `ClientCnxn`, and decodes what the server sends."""

    def __init__(self, cnxn: ClientCnxn) -> None:
        self.cnxn = cnxn
        self.xid = 0  # The number of the last request.
        self.events = 0  # The number of watch events so far.
        self.last_heard = 0.0
        self.last_sent = 0.0
        # The size of the longest request that the server has answered. The server's
        # limit for requests is at least this size.
        self.longest_answered = 0

        # The remaining fields describe the current connection.
        # The number of SetWatches requests that have no reply yet.
        self.unanswered_watches = 0
        # Logins and SetWatches requests, which are sent before the outgoing queue.
        self._priority_frames: list[bytes] = []
        # The beginning of a frame whose end has not arrived yet.
        self._partial_frame = Gathering()
        self._has_connect_response = False
        # The credentials that have no reply yet, in the order in which they are sent.
        self._pending_auths: deque[AuthInfo] = deque()
        # The SASL exchange, while one is in progress.
        self._sasl: DigestMd5Client | None = None
        self._is_server_read_only = False

    @property
    def read_timeout(self) -> float:
        """The seconds of silence after which the client tries another server.

        This is less than the session timeout, so that the session is still alive then.
        """
        share = 2 / 3
        if self.cnxn.state not in SERVING:
            # While it connects, the client must have the time to try every server.
            share = min(share, 1 / len(self.cnxn.hosts))
        return self.cnxn.session.timeout * share / 1000

    # -- a connection begins -----------------------------------------------------------

    def greet(self, now: float) -> bytes:
        """Begin a new connection, and return the ConnectRequest to write to it.

        The request asks to continue the client's session, or for a new session.
        """
        cnxn = self.cnxn
        if cnxn.has_found_writer:
            session = cnxn.session
        else:
            # The client has no session yet, or one that began on a read-only server.
            # No other server knows such a session.
            session = ClientSession(cnxn.wished_timeout)

        self._partial_frame = Gathering()
        self._priority_frames = []
        self._has_connect_response = False
        self._sasl = None
        self.last_heard = now
        self.last_sent = now
        self.unanswered_watches = 0
        self._pending_auths.clear()

        request = r.ConnectRequest(
            protocol_version=0,
            last_zxid_seen=cnxn.last_zxid,
            timeout=cnxn.wished_timeout,  # The server may grant another one.
            session_id=session.id,
            passwd=session.password,
            read_only=cnxn.read_only,
        )
        return framed(encode(request))

    def _on_connect_response(self, response: r.ConnectResponse) -> None:
        self._has_connect_response = True
        if response.timeout <= 0:
            # This is how a server says that the session does not exist anymore.
            self.cnxn.end(KeeperState.EXPIRED_SESSION)
            return
        password = response.passwd or b""
        self.cnxn.session = ClientSession(
            response.timeout, response.session_id, password
        )
        self._is_server_read_only = response.read_only
        if self.cnxn.sasl is None:
            self._finish_connecting()
        else:
            # Log in first. A new SASL exchange begins with an empty token.
            self._sasl = self.cnxn.sasl()
            self._send_sasl_token(b"")

    def _finish_connecting(self) -> None:
        """Begin to send requests, because the server has accepted the client.

        Credentials and watches belong to a connection, so they are sent again first.
        """
        cnxn = self.cnxn
        self._pending_auths = deque(cnxn.auth_infos)
        auth_frames = [self._auth_frame(info) for info in self._pending_auths]
        self._priority_frames = auth_frames + self._set_watches_frames()
        if not self._is_server_read_only:
            cnxn.has_found_writer = True  # So other servers know this session, too.
        cnxn.connected(cnxn.session, read_only=self._is_server_read_only)
        if self._priority_frames or cnxn.outgoing_queue:
            cnxn.host.wake()

    def _set_watches_frames(self) -> list[bytes]:
        """Return the requests that set the client's watches at a new server.

        They include the last zxid that the client has seen, so that the server can send
        events for the changes that the client has missed.
        """
        last_zxid = self.cnxn.last_zxid
        frames = []
        # `reset` yields the watched paths in batches that each fit into one request.
        for paths in self.cnxn.watch_manager.reset():
            data = paths[WatchKind.DATA]
            exist = paths[WatchKind.EXIST]
            child = paths[WatchKind.CHILD]
            persistent = paths[WatchKind.PERSISTENT]
            recursive = paths[WatchKind.PERSISTENT_RECURSIVE]
            # Servers before 3.6 do not know SetWatches2, so use it only if necessary.
            if persistent or recursive:
                opcode = OpCode.set_watches2
                body = encode(
                    r.SetWatches2(last_zxid, data, exist, child, persistent, recursive)
                )
            else:
                opcode = OpCode.set_watches
                body = encode(r.SetWatches(last_zxid, data, exist, child))
            frames.append(framed_request(SET_WATCHES_XID, opcode, body))
        self.unanswered_watches = len(frames)
        return frames

    # -- authentication ----------------------------------------------------------------

    def add_auth(self, info: AuthInfo) -> None:
        """Authenticate the client, now and on every later connection."""
        if self.cnxn.state in ENDED:
            error = self.cnxn.ended(self.cnxn.state, subject=info.scheme)
            info.reply.set_exception(error)
            return
        self.cnxn.auth_infos.append(info)
        if self.cnxn.state in SERVING:
            self._pending_auths.append(info)
            self._priority_frames.append(self._auth_frame(info))
            self.cnxn.host.wake()

    @property
    def longest_unproved(self) -> int:
        """The size of the longest credential that has no reply on this connection.

        A server drops a connection on which a request is too long. So this helps to
        explain why a connection was lost.
        """
        return max((len(info.credential) for info in self._pending_auths), default=0)

    @staticmethod
    def _auth_frame(info: AuthInfo) -> bytes:
        record = r.AuthPacket(type=0, scheme=info.scheme, auth=info.credential)
        return framed_request(AUTH_XID, OpCode.auth, encode(record))

    def _on_auth_reply(self, error: int) -> None:
        """Handle the reply to the oldest credential that has none yet."""
        if error:
            self.cnxn.end(KeeperState.AUTH_FAILED)
        elif self._pending_auths:
            reply = self._pending_auths.popleft().reply
            # The future is done already if an earlier server has accepted the login.
            if not reply.done():
                reply.set_result(True)

    def _send_sasl_token(self, token: bytes) -> None:
        """Send the next step of the SASL exchange. All requests wait until its end."""
        self.xid = self.xid % MAX_INT + 1  # After the highest xid comes 1 again.
        body = encode(r.GetSASLRequest(token))
        self._priority_frames = [framed_request(self.xid, OpCode.sasl, body)]
        self.cnxn.host.wake()

    def _on_sasl_reply(
        self, exchange: DigestMd5Client, error: int, data: bytes, at: int
    ) -> None:
        """Answer the server's challenge, or finish the SASL exchange."""
        try:
            if error:
                raise SaslError("the server refuses the user or the password")
            challenge = decode(r.SetSASLResponse, data, at).token
            if challenge is None:
                raise SaslError(
                    "the server has no users for SASL, or refuses the password"
                )
            response = exchange.evaluate(challenge)
        except SaslError as failure:
            self.cnxn.refusal = str(failure)
            self.cnxn.end(KeeperState.AUTH_FAILED)
            return
        if exchange.complete:
            self._sasl = None
            self._finish_connecting()
        else:
            self._send_sasl_token(response)

    # -- requests and replies ----------------------------------------------------------
    # Every call passes through these methods, so they are written for speed.

    def take_frames(self, now: float) -> bytes:
        """Everything that may be sent now. Its packets move to the pending queue."""
        is_logging_in = self._sasl is not None
        if self.cnxn.state not in SERVING and not is_logging_in:
            return b""
        frames = self._priority_frames
        self._priority_frames = []
        outgoing = self.cnxn.outgoing_queue
        pending = self.cnxn.pending_queue
        while outgoing and not is_logging_in:
            packet = outgoing.popleft()
            self.xid = self.xid % MAX_INT + 1
            frames.append(packet.frame(self.xid))
            pending.append(packet)
        if frames:
            self.last_sent = now
        return b"".join(frames)

    def receive(self, data: bytes, now: float) -> None:
        """Handle received data, which may end in the middle of a frame.

        A frame is a 4-byte length, followed by so many bytes. Raises WrongReply, or
        JuteError for invalid data.
        """
        self.last_heard = now
        data = self._partial_frame.add(data)
        at = 0
        end = len(data)
        while end - at >= 4:
            (length,) = LENGTH.unpack_from(data, at)
            if not SHORTEST_ANSWER <= length <= LONGEST_ANSWER:
                self._fail_if_too_long(length, encoded_xid=data[at + 4 : at + 8])
                raise WrongReply(f"no answer has {length} bytes")
            frame_end = at + 4 + length
            if frame_end > end:
                break
            if self._has_connect_response:
                self._on_frame(data, at, frame_end)
            else:
                self._on_connect_response(decode(r.ConnectResponse, data, at + 4))
            at = frame_end
        if at < end:
            self._partial_frame.keep_frames(data[at:], LONGEST_ANSWER)

    def _fail_if_too_long(self, length: int, encoded_xid: bytes) -> None:
        """Fail the oldest pending call if its reply is too long for this client.

        With ConnectionLoss the caller would retry forever, because the reply would be
        just as long on the next connection. So the call gets another error.
        """
        pending = self.cnxn.pending_queue
        if length <= LONGEST_ANSWER or not pending:
            return
        # An xid is encoded like a length, in 4 bytes.
        if encoded_xid != LENGTH.pack(pending[0].xid):
            return  # This is not the reply to the oldest call.
        packet = pending.popleft()
        error = MarshallingError(
            f"{packet.path}: the answer has {length} bytes, "
            f"and the client takes at most {LONGEST_ANSWER}: "
            "spread the children or the data over more nodes"
        )
        packet.fail(error)

    def _on_frame(self, data: bytes, at: int, end: int) -> None:
        """Handle the frame `data[at:end]`, depending on the xid in its header.

        Replies to calls have positive xids, and all other frames have fixed negative
        ones. The reply to a ping needs no action.
        """
        _, xid, zxid, error = REPLY.unpack_from(data, at)
        at += REPLY.size
        if xid > 0 and self._sasl is not None:
            self._on_sasl_reply(self._sasl, error, data, at)
        elif xid > 0:
            self._on_reply(xid, zxid, error, data, at, end)
        elif xid == NOTIFICATION_XID:
            self._on_notification(decode(r.WatcherEvent, data, at))
        elif xid == AUTH_XID:
            self._on_auth_reply(error)
        elif xid == SET_WATCHES_XID:
            self.unanswered_watches -= 1

    def _on_reply(
        self, xid: int, zxid: int, error: int, data: bytes, at: int, end: int
    ) -> None:
        """Finish the oldest pending call. The record of its reply is `data[at:end]`."""
        packet = self.cnxn.answered(xid)
        if len(packet.body) > self.longest_answered:
            self.longest_answered = len(packet.body)
        if zxid > 0:
            self.cnxn.last_zxid = zxid
        try:
            packet.finish(error, data, at, end, self.cnxn.watch_manager)
        except (struct.error, ValueError, JuteError) as unreadable:
            # Put the packet back, so that it fails when the connection is dropped.
            self.cnxn.pending_queue.appendleft(packet)
            raise WrongReply(f"the answer to {packet} cannot be read") from unreadable
        if packet.type == OpCode.close_session or error == Code.SESSIONEXPIRED:
            # The session is over: the client has closed it, or it has expired.
            self.cnxn.end(KeeperState.EXPIRED_SESSION if error else KeeperState.CLOSED)

    def _on_notification(self, notification: r.WatcherEvent) -> None:
        """Deliver a watch event from the server to the watchers of its path."""
        self.events += 1
        event_type = EVENT_TYPES.get(notification.type)
        if event_type is None:
            raise WrongReply(f"there is no event {notification.type}")
        watchers = self.cnxn.watch_manager.materialize(event_type, notification.path)
        client_path = self.cnxn.unchroot(notification.path)
        event = WatchedEvent(event_type, self.cnxn.state, client_path)
        self.cnxn.event_thread.queue_event(event, watchers)
        self.cnxn.event_thread.run()

    # -- pings and timeouts ------------------------------------------------------------

    def tick(self, now: float) -> tuple[bytes, float]:
        """Return the data to write now, and the number of seconds until the next call.

        A request counts as a ping. If the server has been silent for too long, the
        client abandons the connection. It waits for only two thirds of the session
        timeout, so that it has time to continue the session on another server.
        """
        due = self.due(now)
        if due is Due.ANOTHER_SERVER:
            self.cnxn.host.hang_up()
            return b"", self.read_timeout
        data = b""
        if due is Due.PING:
            data = PING
            self.last_sent = now
        ping_at = self.last_sent + min(self.read_timeout / 2, LONGEST_SILENCE)
        give_up_at = self.last_heard + self.read_timeout
        return data, min(ping_at, give_up_at) - now

    def due(self, now: float) -> Due:
        """What the client must do now."""
        if now - self.last_heard >= self.read_timeout:
            return Due.ANOTHER_SERVER
        ping_interval = min(self.read_timeout / 2, LONGEST_SILENCE)
        if now - self.last_sent >= ping_interval:
            return Due.PING
        return Due.NOTHING
