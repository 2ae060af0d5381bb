"""The server's side of SASL DIGEST-MD5.

The server answers the first token with a challenge, and then checks the client's response. One object serves one
attempt. It does not depend on the connection or on the rights of the user. (Apache: ZooKeeperSaslServer.java,
SaslServerCallbackHandler.java.)
"""

from __future__ import annotations

from collections.abc import Mapping
from hmac import compare_digest
from secrets import token_hex

from consensus_lab.zookeeper.wire.digest_md5 import REALM, SaslError, directives, response

__all__ = ["REALM", "DigestMd5", "SaslError", "directives", "response"]

NEEDED = ("username", "nonce", "cnonce", "nc", "digest-uri", "response")


class DigestMd5:
    """One authentication attempt of one client."""

    def __init__(self, users: Mapping[str, str], realm: str = REALM) -> None:
        self._users = users
        self._realm = realm
        self._nonce = token_hex(30)
        self._challenged = False
        self.authorization_id: str | None = None

    def evaluate(self, token: bytes) -> bytes:
        """Return the server's next token. Raises SaslError. After success `authorization_id` is set to the user."""
        if not self._challenged:
            self._challenged = True
            return f'realm="{self._realm}",nonce="{self._nonce}",charset=utf-8,algorithm=md5-sess'.encode()
        if self.authorization_id is not None:
            raise SaslError("the client is already authenticated")
        fields = directives(token)
        self._check(fields)
        password = self._users.get(fields["username"])
        if password is None:
            raise SaslError(f"there is no user {fields['username']!r}")
        if not compare_digest(fields["response"].encode(), response(fields, password, "AUTHENTICATE").encode()):
            raise SaslError(f"wrong password for {fields['username']!r}")
        self.authorization_id = fields.get("authzid") or fields["username"]
        return f"rspauth={response(fields, password, '')}".encode()

    def _check(self, fields: Mapping[str, str]) -> None:
        missing = [name for name in NEEDED if name not in fields]
        if missing:
            raise SaslError(f"the response has no {', '.join(missing)}")
        if fields["nonce"] != self._nonce or fields["nc"] != "00000001":
            raise SaslError("the response belongs to another challenge")
        if fields.get("realm", "") not in ("", self._realm):
            raise SaslError(f"the response is for the realm {fields['realm']!r}, not {self._realm!r}")
        if fields.get("qop", "auth") != "auth":
            raise SaslError("the client asks for message protection, which is not supported; use TLS")
        if fields.get("authzid", fields["username"]) != fields["username"]:
            raise SaslError("a user may not act as another user")
