"""Begins, resumes and ends sessions, and authenticates their clients.

The first frame of a connection, its greeting, is a ConnectRequest without a request
header. A session is either global, which means that it is in the log, or local, which
means that only this server knows it.

(Apache: ProtocolManager.java; ZooKeeperServer.processConnectRequest, reopenSession;
UpgradeableSessionTracker.java.)
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.acl import Ids, WrongServer
from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.processors import Chain
from consensus_lab.zookeeper.core.requests import HERE, Request, acl_size
from consensus_lab.zookeeper.core.sessions import Session, SessionTracker, password
from consensus_lab.zookeeper.core.settings import Now, Settings
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import LENGTH
from consensus_lab.zookeeper.wire.jute import InputArchive, JuteError, decode, encode
from consensus_lab.zookeeper.wire.opcodes import OpCode

Admit = Callable[[r.ConnectRequest], bool]
"""Returns whether a client may have a session now."""


@dataclass(eq=False, repr=False)
class SessionOpening:
    """Begins and ends sessions."""

    _settings: Settings
    _tree: DataTree
    _sessions: SessionTracker
    _connections: Mapping[int, Connection]  # the current ones, by session id
    _chain: Chain  # for writes: `prep` checks, `sync` logs, and `final` answers
    _admit: Admit

    # -- the first frame ---------------------------------------------------------------

    def greet(self, connection: Connection, data: bytes, now: Now) -> int:
        """Handle the first frame. Return its end, or 0 if it is incomplete."""
        if len(data) < LENGTH.size:
            return 0
        length: int = LENGTH.unpack_from(data)[0]
        if not 0 <= length <= self._settings.longest_frame:
            connection.close()
            return 0
        frame_end = LENGTH.size + length
        if len(data) < frame_end:
            return 0
        try:
            request, is_old_client = decode_greeting(data[LENGTH.size : frame_end])
        except JuteError:
            connection.close()
            return frame_end
        connection.old_client = is_old_client
        self._open(connection, request, now)
        return frame_end

    def _open(
        self, connection: Connection, request: r.ConnectRequest, now: Now
    ) -> None:
        """Begin or resume a session, unless this server cannot serve the client."""
        if not self._admit(request):
            self._turn_away(connection, "busy", by=self._admit)
            return
        # A client must never see an older state than it has seen already.
        if self._tree.is_older_than(request.last_zxid_seen):
            self._turn_away(connection, "ahead", by=self._tree.is_older_than)
            return
        connection.timeout = self._settings.session_timeout(request.timeout)
        if request.session_id == 0:  # the client has no session yet
            self._begin(connection, now)
        else:
            self._reopen(connection, request, now)

    def _turn_away(
        self, connection: Connection, reason: recording.Refusal, by: recording.Function
    ) -> None:
        """Close a connection without an answer, so that the client tries elsewhere."""
        if recording.recorder:
            recording.recorder.greeting_refused(connection, reason, by)
        connection.close()

    def _check_password(
        self, connection: Connection, request: r.ConnectRequest
    ) -> bool:
        """Return whether a client knows its session's password. If not, refuse it."""
        if request.passwd == password(request.session_id):
            return True
        if recording.recorder:
            recording.recorder.greeting_refused(connection, "password", by=password)
        self._chain.final.finish_session(connection, valid=False)
        return False

    def _begin(self, connection: Connection, now: Now) -> None:
        """Begin a new session. A global one is confirmed only after it is logged."""
        is_local = self._settings.local_sessions
        session = self._sessions.create(connection.timeout, now.elapsed, local=is_local)
        connection.session = session
        if is_local:
            self._chain.final.finish_session(connection, valid=True)
            return
        txn = r.CreateSessionTxn(connection.timeout)
        # Prep is the first processor of a write. A greeting has no xid, so that is 0,
        # and no ACL is checked, so the request has no ids.
        self._chain.prep.process(
            Request(connection, session.id, 0, OpCode.create_session, txn, (), now)
        )

    def _reopen(
        self, connection: Connection, request: r.ConnectRequest, now: Now
    ) -> None:
        """Resume a session for a client that reconnects.

        The session's old connection is closed before the password is checked.
        """
        session_id = request.session_id
        final = self._chain.final  # the last processor, which answers clients
        self._disconnect(session_id)
        if not self._check_password(connection, request):
            return
        is_open = self._sessions.touch(session_id, connection.timeout, now.elapsed)
        if recording.recorder:
            recording.recorder.session_touched(bool(is_open), by=self._sessions.touch)
        if not is_open:
            final.finish_session(connection, valid=False)
            return
        connection.session = self._sessions.sessions[session_id]
        connection.session.owner = HERE  # takes it over from any other server
        final.finish_session(connection, valid=True)
        # The client's reads must see the writes that it sent on its old connection.
        self._chain.sync.hold_reads(connection, now, final.release_reads)

    def _disconnect(self, session_id: int) -> None:
        """Close a session's connection to this server, if it has one."""
        connection = self._connections.get(session_id)
        if connection is not None:
            connection.close()

    # -- the end -----------------------------------------------------------------------

    def close(self, connection: Connection, xid: int, now: Now) -> None:
        """End a session because its client asks for it."""
        session = connection.session
        assert session is not None
        if session.local:
            session.closing = True
            # Like a read, this waits for the client's earlier writes.
            connection.answer_in_turn(self._close_local, xid, b"")
            return
        # Ending a global session is a write, without a record and without ids for ACLs.
        self._chain.prep.process(
            Request(connection, session.id, xid, OpCode.close_session, None, (), now)
        )

    def expire(self, session: Session, now: Now) -> None:
        """End a session because its client was silent for too long."""
        if not session.local:
            # No client has sent this request, so it has no connection, and the xid 0.
            self._chain.prep.process(
                Request(None, session.id, 0, OpCode.close_session, None, (), now)
            )
            return
        self._sessions.remove(session.id)
        self._disconnect(session.id)

    def _close_local(
        self, connection: Connection, xid: int, data: bytes, at: int, end: int
    ) -> int:
        """End a local session. It owns no nodes, so no transaction is needed.

        This is called like the handler of a read, but ignores the request's bytes. Such
        a handler returns the rough size of its reply, which is 0 here.
        """
        connection.reply(xid, self._tree.last_processed_zxid)
        connection.close()
        self._sessions.remove(connection.session_id)
        return 0

    # -- local sessions ----------------------------------------------------------------

    def upgrade(self, session: Session, now: Now) -> bool:
        """Make a local session global, so that it can own ephemeral nodes.

        Return False if the settings do not allow that.
        """
        if not self._settings.local_sessions_upgrading:
            return False
        session.local = False
        txn = r.CreateSessionTxn(session.timeout)
        # No client waits for this write, so it has no connection, and the xid 0.
        self._chain.prep.process(
            Request(None, session.id, 0, OpCode.create_session, txn, (), now)
        )
        return True


def decode_greeting(data: bytes) -> tuple[r.ConnectRequest, bool]:
    """Decode a ConnectRequest. Return it, and whether the client is older than 3.5.

    Such a client does not know the field readOnly, so the answer must not contain it.
    Raises JuteError.
    """
    archive = InputArchive(data)
    protocol_version = archive.read_int()
    last_zxid_seen = archive.read_long()
    timeout = archive.read_int()
    session_id = archive.read_long()
    passwd = archive.read_buffer()
    is_old_client = archive.rest == 0
    read_only = False if is_old_client else archive.read_boolean()
    request = r.ConnectRequest(
        protocol_version, last_zxid_seen, timeout, session_id, passwd, read_only
    )
    return request, is_old_client


# -- authentication --------------------------------------------------------------------
# Auth packets and SASL requests take effect when they arrive. They are answered at
# once, before earlier writes that still wait. (Apache: ZooKeeperServer.processPacket,
# processSasl; AuthenticationHelper.java.)

# A learner sends a client's ids with each forwarded write, so they must be limited.
# Real clients stay far below these limits.
MOST_IDS = 1000
MOST_ID_BYTES = 2 * 1024 * 1024


class Identification:
    """Authenticates clients, with auth packets or with a SASL exchange.

    Each method that answers a request returns True if it has closed the connection.
    """

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._enforced_schemes = settings.enforced_schemes

    def admits(self, connection: Connection) -> bool:
        """Return whether a client may send requests.

        If schemes are enforced, it must first prove an id in one of them.
        """
        if not self._enforced_schemes:
            return True
        return any(id.scheme in self._enforced_schemes for id in connection.ids)

    def authenticate(self, connection: Connection, xid: int, data: bytes) -> bool:
        """Handle an auth packet: add the ids that it proves to those of the client."""
        proven_ids: Ids = ()
        try:
            packet = decode(r.AuthPacket, data)
            provider = self._settings.providers.get(packet.scheme or "")
            if provider is not None:
                proven_ids = tuple(provider.authenticate(connection.ids, packet.auth))
        except JuteError, WrongServer:  # it is malformed, or for another ensemble
            connection.close()
            return True
        ids = _without_duplicates(connection.ids + proven_ids)
        if not proven_ids or len(ids) >= MOST_IDS or acl_size(ids) > MOST_ID_BYTES:
            return self.refuse(connection, xid, Code.AUTHFAILED)
        connection.ids = ids
        connection.reply(xid, zxid=0)
        return False

    def exchange(self, connection: Connection, xid: int, data: bytes) -> bool:
        """Handle one step of a SASL exchange. Return True if the connection ends."""
        try:
            token = decode(r.GetSASLRequest, data).token
        except JuteError:
            connection.close()
            return True
        sasl = connection.sasl
        answer: bytes | None = None
        if sasl is not None:
            try:
                answer = sasl.evaluate(token or b"")
            except ValueError:  # for example, the password is wrong
                error = self._error_after_failed_sasl()
                if error is not None:
                    no_token = encode(r.SetSASLResponse(None))
                    return self.refuse(connection, xid, error, no_token)
            if sasl.authorization_id is not None:  # the exchange has succeeded
                proven_ids = self._settings.sasl.identify(sasl.authorization_id)
                connection.ids = _without_duplicates(connection.ids + proven_ids)
        body = encode(r.SetSASLResponse(answer))
        connection.reply(xid, zxid=0, error=Code.OK, body=body)
        return False  # the connection stays open

    def _error_after_failed_sasl(self) -> Code | None:
        """Return the error for a client that fails SASL, or None if it may stay."""
        if "sasl" in self._enforced_schemes:
            return Code.SESSIONCLOSEDREQUIRESASLAUTH
        if not self._settings.allow_sasl_failed:
            return Code.AUTHFAILED
        return None

    @staticmethod
    def refuse(connection: Connection, xid: int, code: Code, body: bytes = b"") -> bool:
        """Answer a request with an error, and close the connection."""
        connection.reply(xid, zxid=0, error=code, body=body)
        connection.close()
        return True  # tells the caller that the connection is closed


def _without_duplicates(ids: Ids) -> Ids:
    """Keep only the first occurrence of each id."""
    return tuple(dict.fromkeys(ids))
