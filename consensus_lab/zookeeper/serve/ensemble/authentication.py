"""Checks the passwords of servers that connect to each other, with SASL DIGEST-MD5.

The exchange has a packet format of its own and comes before all other data. This module uses no sockets: `take` accepts
the bytes that have arrived and returns the bytes to send. Bytes behind the last packet stay in `rest`. (Apache:
quorum/auth/SaslQuorumAuthServer.java, SaslQuorumAuthLearner.java.)
"""

from __future__ import annotations

import struct
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Mapping
from enum import IntEnum
from secrets import token_hex

from consensus_lab.zookeeper.quorum.errors import PeerError
from consensus_lab.zookeeper.serve.security.sasl import DigestMd5
from consensus_lab.zookeeper.wire.digest_md5 import DigestMd5Client, SaslError

MAGIC = -0xA0DBCAFECAFE1234 & 0xFFFFFFFFFFFFFFFF
HEAD = struct.Struct(">Qii")  # magic number, status, length of the token
SERVICE, REALM = "zookeeper-quorum", "zk-quorum-sasl-md5"
LONGEST = 64 * 1024  # the maximum size of a token in bytes, far more than real tokens have


class Status(IntEnum):
    """The status in a packet of the exchange."""

    IN_PROGRESS = 0
    SUCCESS = 1
    ERROR = -1


class Proof(ABC):
    """One side of an exchange. `done` becomes True when other data may follow."""

    is_optional = False
    hung_up = "it hung up while passwords were checked; see its log"

    def __init__(self) -> None:
        self.done = False
        self.rest = b""

    def begin(self) -> bytes:
        """Return the first bytes to send."""
        return b""

    def take(self, data: bytes) -> bytes:
        """Process received bytes, and return the reply. Raises PeerError if the other server fails to authenticate."""
        self.rest += data
        reply = b""
        while not self.done and (token := self._next_token()) is not None:
            reply += self.answer(*token)
        return reply

    @abstractmethod
    def answer(self, status: int, token: bytes) -> bytes:
        """Process one packet, and return the reply."""

    def _next_token(self) -> tuple[int, bytes] | None:
        """Return the status and token of the next packet, or None if it is incomplete."""
        if len(self.rest) < HEAD.size:
            return None
        magic, status, length = HEAD.unpack_from(self.rest)
        if magic != MAGIC or length > LONGEST:
            raise PeerError("it sends something else than a proof of its password")
        end = HEAD.size + max(length, 0)
        if len(self.rest) < end:
            return None
        token, self.rest = self.rest[HEAD.size : end], self.rest[end:]
        return status, token


class Login(Proof):
    """The side of the server that opens the connection."""

    def __init__(self, user: str, password: str) -> None:
        super().__init__()
        self._client = DigestMd5Client(user, password, SERVICE, REALM, token_hex(30))

    def begin(self) -> bytes:
        return packet(Status.IN_PROGRESS, b"")

    def answer(self, status: int, token: bytes) -> bytes:
        if status not in (Status.IN_PROGRESS, Status.SUCCESS):
            raise PeerError("it does not accept this server's user and password")
        try:
            reply = self._client.evaluate(token)
        except SaslError as error:
            raise PeerError(str(error)) from error
        self.done = self._client.complete
        return b"" if self.done else packet(Status.IN_PROGRESS, reply)


class Check(Proof):
    """The side of the server that accepts the connection. Unless `demanded`, a password is optional."""

    hung_up = "it hung up without proving its password; does it have quorum.auth.learnerRequireSasl=true?"

    def __init__(self, users: Mapping[str, str], *, demanded: bool) -> None:
        super().__init__()
        self._server = DigestMd5(users, REALM)
        self.is_optional = not demanded

    def take(self, data: bytes) -> bytes:
        begins = self.rest + data
        if self.is_optional and len(begins) >= 8 and int.from_bytes(begins[:8], "big") != MAGIC:
            self.done, self.rest = True, begins
            return b""
        return super().take(data)

    def answer(self, status: int, token: bytes) -> bytes:
        try:
            reply = self._server.evaluate(token)
        except SaslError as error:
            if not self.is_optional:
                raise Refusal(str(error)) from error
            self.done = True
            return packet(Status.ERROR, b"")
        self.done = self._server.authorization_id is not None
        return packet(Status.SUCCESS if self.done else Status.IN_PROGRESS, reply)


class Refusal(PeerError):
    """Authentication has failed. The other server receives `last_words` before the connection is closed."""

    last_words = HEAD.pack(MAGIC, Status.ERROR, 0)


def packet(status: Status, token: bytes) -> bytes:
    return HEAD.pack(MAGIC, status, len(token)) + token


async def exchange(proof: Proof, read: Callable[[], Awaitable[bytes]], write: Callable[[bytes], None]) -> bytes:
    """Run one side of an exchange. Return the bytes behind it. Raises PeerError.

    If the other server hangs up, the exchange has failed, unless its proof is optional.
    """
    write(proof.begin())
    while not proof.done:
        data = await read()
        if not data:
            if proof.is_optional:
                return b""
            raise PeerError(proof.hung_up)
        try:
            write(proof.take(data))
        except Refusal as refusal:
            write(refusal.last_words)
            raise
    return proof.rest
