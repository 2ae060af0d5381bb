"""Tells what can never succeed from what may succeed the next time, so that a client does not try for ever.

ZooKeeper's protocol gives no reasons. A server that is behind the client, one that has no quorum and one that gets too
long a request all just close the connection.
"""

from __future__ import annotations

import math
import re
import ssl
from collections import deque
from collections.abc import Iterable

from consensus_lab.kernel.bad_input import MOST_CITED, cited
from consensus_lab.zookeeper.client.connect_string import ServerAddress
from consensus_lab.zookeeper.client.errors import ConnectionLoss, MarshallingError
from consensus_lab.zookeeper.client.packet import Packet
from consensus_lab.zookeeper.connect.words import ask
from consensus_lab.zookeeper.wire.jute import MAX_BUFFER

HEADER = 8
"""Bytes before a request's record, which count for the limit."""
SHORT = 1024
"""Bytes of a request that every server takes."""
TRIES_ABOVE_DEFAULT, TRIES_BELOW_DEFAULT = 3, 10
"""How many connections a long request may cost: if it is longer than the default of jute.maxbuffer, and if not."""
TRIES_IF_IT_HAS_WORKED = 20
LIMIT = f"a server takes at most jute.maxbuffer, by default {MAX_BUFFER}"

MUTE_TIMEOUTS = 30
"""For how many session timeouts all servers may hang up on TLS without a word. It is long, because a proxy does the
same while the servers behind it are down."""
HANGING_UP = ConnectionResetError | BrokenPipeError | ssl.SSLError | None

STATUS = re.compile(r"^Zxid: 0x([0-9a-f]+)\s+Mode: (?:leader|follower|observer|standalone)$", re.MULTILINE)
PATIENCE = 1.0
"""Seconds to wait for the status of a server."""


class LongRequests:
    """Ends the repetition of a request that is longer than the servers' jute.maxbuffer.

    The client does not know that limit, which can be set to anything. But it knows the longest request that was ever
    answered. If the connection is lost again and again under a longer one, that one gets an error that no loop repeats.
    So does a shorter one in the end, because the limit may have been lowered.
    """

    def __init__(self) -> None:
        self._losses = 0
        self._answered = 0
        self._suspect = 0  # bytes of the request under which the last connection was lost
        self._lost_logins = 0

    def blame_login(self, size: int) -> str:
        """A connection was lost while a credential of this size had no answer. Returns why to give up, if it is time.

        A credential is sent first on each connection, so no other request would ever get through.
        """
        self._lost_logins = self._lost_logins + 1 if size > SHORT else 0
        if self._lost_logins < _tries(size):
            return ""
        losses, self._lost_logins = self._lost_logins, 0
        return f"a credential has {size} bytes, and the connection was lost {losses} times over it; {LIMIT}"

    def blame(self, pending: deque[Packet], longest_answered: int) -> None:
        """A connection was lost with these requests. Take out the one that may be the cause, and fail it."""
        if longest_answered > self._answered or longest_answered >= self._suspect:
            self._losses, self._answered = 0, max(self._answered, longest_answered)
        packet = max(pending, key=lambda each: len(each.body), default=None)
        if packet is None or len(packet.body) <= max(longest_answered, SHORT):
            return
        self._losses, self._suspect = self._losses + 1, len(packet.body)
        has_worked = len(packet.body) <= self._answered
        size = HEADER + len(packet.body)
        path = packet.path if len(packet.path) <= MOST_CITED else cited(packet.path)
        request = f"{path or packet.type.name}: this request has {size} bytes"
        advice = f"{LIMIT}: write less at once, or raise that"
        error: Exception
        if self._losses >= (TRIES_IF_IT_HAS_WORKED if has_worked else _tries(size)):
            error = MarshallingError(f"{request}, and the connection was lost {self._losses} times over it; {advice}")
            self._losses = 0
        elif size > MAX_BUFFER and not has_worked:
            error = ConnectionLoss(f"{request}; {advice}")
        else:
            return
        pending.remove(packet)
        packet.fail(error)


def _tries(size: int) -> int:
    return TRIES_ABOVE_DEFAULT if size > MAX_BUFFER else TRIES_BELOW_DEFAULT


class Refusals:
    """How the last attempt at each server has failed, since the client was last served. None: it hung up."""

    def __init__(self, since: float) -> None:
        self.since = since
        self.logged = False
        self.errors: dict[ServerAddress, Exception | None] = {}
        self._mute_since: dict[ServerAddress, float] = {}

    def note_status(self, server: ServerAddress, status: str | None, now: float) -> None:
        """A server without a quorum says so when it is asked. One that refuses the certificate hangs up again."""
        if status == "":
            self._mute_since.setdefault(server, now)
        else:
            self._mute_since.pop(server, None)

    def all_mute(self, servers: Iterable[ServerAddress], since: float) -> bool:
        return all(self._mute_since.get(server, math.inf) <= since for server in servers)

    def all_refuse_tls(self, servers: Iterable[ServerAddress]) -> bool:
        return all(_is_refused_tls(self.errors.get(server)) for server in servers)

    def reasons(self) -> str:
        """What is known beyond that nobody listens, as the end of a sentence."""
        return "".join(f"; {server} {why}" for server, error in self.errors.items() if (why := _why(error)))


def _is_refused_tls(error: Exception | None) -> bool:
    """Whether one side has said no. A connection that merely breaks during the handshake may work the next time."""
    reason = getattr(error, "reason", None) or ""
    return isinstance(error, ssl.SSLError) and any(word in reason for word in ("CERTIFICATE", "ALERT", "VERSION"))


def _why(error: Exception | None) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"has a certificate that the client does not trust ({error.verify_message}): give its authority as `ca`"
    if _is_refused_tls(error):
        reason = getattr(error, "reason", "")
        return f"refuses TLS ({reason}): it must be a secure port, and trust the client's `certfile`"
    if isinstance(error, HANGING_UP):
        return "hangs up: it has no quorum or too many clients, or the two sides differ about TLS or its certificates"
    if isinstance(error, ConnectionRefusedError | TimeoutError) or "Connect call failed" in str(error):
        return ""
    return f"cannot be reached ({error})"


async def status_of(server: ServerAddress, tls: ssl.SSLContext | None) -> str | None:
    """The answer to `srvr`, which every server gives. Empty if it hangs up, and None if it cannot be reached."""
    try:
        return await ask(server, b"srvr", tls, PATIENCE)
    except OSError as error:
        return "" if isinstance(error, HANGING_UP) else None


def served_zxid(status: str | None) -> int | None:
    """The last zxid of a server that serves clients and can write."""
    return int(found[1], 16) if (found := STATUS.search(status or "")) else None
