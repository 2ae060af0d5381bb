"""Authentication of clients: auth packets, SASL exchanges, and the refusal of clients that must authenticate first.

Auth packets and SASL requests take effect when they arrive. They are answered at once, before earlier writes that still
wait. (Apache: ZooKeeperServer.processPacket, processSasl; AuthenticationHelper.java.)
"""

from __future__ import annotations

from consensus_lab.zookeeper.core.acl import WrongServer
from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.large_requests import size_of
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.jute import JuteError, decode, encode
from consensus_lab.zookeeper.wire.records import AuthPacket, GetSASLRequest, SetSASLResponse

MOST_IDS, MOST_ID_BYTES = 1000, 2 * 1024 * 1024
"""The limits for the ids of a client, far above what real ones have. A learner sends them with each forwarded write."""


class Identification:
    """Handles authentication.

    Each method that answers a request returns True if the client must then be disconnected.
    """

    def __init__(self, settings: Settings) -> None:
        self._providers = settings.providers
        self._sasl = settings.sasl
        self._enforced = settings.enforced_schemes
        self._allow_failed = settings.allow_sasl_failed and "sasl" not in settings.enforced_schemes

    def admits(self, connection: Connection) -> bool:
        """Return whether a client may send requests. It must be authenticated only if a scheme is enforced."""
        return not self._enforced or any(id.scheme in self._enforced for id in connection.ids)

    def turn_away(self, connection: Connection, xid: int) -> bool:
        """Refuse a request from a client that must authenticate first."""
        return self._refuse(connection, xid, Code.SESSIONCLOSEDREQUIRESASLAUTH)

    def authenticate(self, connection: Connection, xid: int, data: bytes) -> bool:
        """Handle an auth packet: add the ids that it proves to those of the client."""
        try:
            packet = decode(AuthPacket, data)
            provider = self._providers.get(packet.scheme or "")
            proven = tuple(provider.authenticate(connection.ids, packet.auth)) if provider else ()
        except (JuteError, WrongServer):
            connection.close()
            return True
        ids = tuple(dict.fromkeys(connection.ids + proven))
        if not proven or len(ids) >= MOST_IDS or size_of(ids) > MOST_ID_BYTES:
            return self._refuse(connection, xid, Code.AUTHFAILED)
        connection.ids = ids
        connection.reply(xid, 0)
        return False

    def exchange(self, connection: Connection, xid: int, data: bytes) -> bool:
        """Handle one step of a SASL exchange."""
        try:
            token = decode(GetSASLRequest, data).token
        except JuteError:
            connection.close()
            return True
        answer: bytes | None = None
        if connection.sasl is not None:
            try:
                answer = connection.sasl.evaluate(token or b"")
            except ValueError:
                if not self._allow_failed:
                    required = "sasl" in self._enforced
                    code = Code.SESSIONCLOSEDREQUIRESASLAUTH if required else Code.AUTHFAILED
                    return self._refuse(connection, xid, code, encode(SetSASLResponse(None)))
            if connection.sasl.authorization_id is not None:
                proven = self._sasl.identify(connection.sasl.authorization_id)
                connection.ids = tuple(dict.fromkeys(connection.ids + proven))
        connection.reply(xid, 0, Code.OK, encode(SetSASLResponse(answer)))
        return False

    @staticmethod
    def _refuse(connection: Connection, xid: int, code: Code, body: bytes = b"") -> bool:
        connection.reply(xid, 0, code, body)
        connection.close()
        return True
