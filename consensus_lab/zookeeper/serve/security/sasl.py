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
        said = directives(token)
        self._check(said)
        password = self._users.get(said["username"])
        if password is None:
            raise SaslError(f"there is no user {said['username']!r}")
        if not compare_digest(said["response"].encode(), response(said, password, "AUTHENTICATE").encode()):
            raise SaslError(f"wrong password for {said['username']!r}")
        self.authorization_id = said.get("authzid") or said["username"]
        return f"rspauth={response(said, password, '')}".encode()

    def _check(self, said: Mapping[str, str]) -> None:
        missing = [name for name in NEEDED if name not in said]
        if missing:
            raise SaslError(f"the response has no {', '.join(missing)}")
        if said["nonce"] != self._nonce or said["nc"] != "00000001":
            raise SaslError("the response belongs to another challenge")
        if said.get("realm", "") not in ("", self._realm):
            raise SaslError(f"the response is for the realm {said['realm']!r}, not {self._realm!r}")
        if said.get("qop", "auth") != "auth":
            raise SaslError("the client asks for message protection, which is not supported; use TLS")
        if said.get("authzid", said["username"]) != said["username"]:
            raise SaslError("a user may not act as another user")
