"""Tells what can never succeed from what may succeed the next time, so that a client does not try for ever.

ZooKeeper's protocol gives no reasons. A server that is behind the client, one that has no quorum and one that gets too
long a request all just close the connection.
"""

from __future__ import annotations

import re
import ssl
from collections import deque
from collections.abc import Iterable
from contextlib import suppress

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

STATUS = re.compile(r"^Zxid: 0x([0-9a-f]+)\s+Mode: (?:leader|follower|observer|standalone)$", re.MULTILINE)
PATIENCE = 1.0
"""Seconds to wait for the status of a server."""


class LongRequests:
    """Ends the repetition of a request that is longer than the servers' jute.maxbuffer.

    The client does not know that limit, which can be set to anything. But it knows the longest request that was ever
    answered. If the connection is lost again and again under a longer one, that one gets an error that no loop repeats.
    """

    def __init__(self) -> None:
        self._losses = 0
        self._answered = 0

    def blame(self, pending: deque[Packet], longest_answered: int) -> None:
        """A connection was lost with these requests. Take out the one that may be the cause, and fail it."""
        if longest_answered != self._answered:
            self._losses, self._answered = 0, longest_answered
        packet = max(pending, key=lambda each: len(each.body), default=None)
        if packet is None or len(packet.body) <= max(longest_answered, SHORT):
            return
        self._losses += 1
        size = HEADER + len(packet.body)
        told = f"{packet.path or packet.type.name}: this request has {size} bytes"
        advice = f"a server takes at most jute.maxbuffer, by default {MAX_BUFFER}: write less at once, or raise that"
        error: Exception
        if self._losses >= (TRIES_ABOVE_DEFAULT if size > MAX_BUFFER else TRIES_BELOW_DEFAULT):
            error = MarshallingError(f"{told}, and the connection was lost {self._losses} times over it; {advice}")
            self._losses = 0
        elif size > MAX_BUFFER:
            error = ConnectionLoss(f"{told}; {advice}")
        else:
            return
        pending.remove(packet)
        packet.fail(error)


class Refusals:
    """How the last attempt at each server has failed, since the client was last served. None: it hung up."""

    def __init__(self, since: float) -> None:
        self.since = since
        self.logged = False
        self.errors: dict[ServerAddress, Exception | None] = {}

    def all_refuse_tls(self, servers: Iterable[ServerAddress]) -> bool:
        return all(_is_refused_tls(self.errors.get(server)) for server in servers)

    def told(self) -> str:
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
    if error is None or isinstance(error, ConnectionResetError | BrokenPipeError | ssl.SSLError):
        return "hangs up: it has no quorum or too many clients, or the two sides differ about TLS or its certificates"
    if isinstance(error, ConnectionRefusedError | TimeoutError) or "Connect call failed" in str(error):
        return ""
    return f"cannot be reached ({error})"


async def served_zxid(server: ServerAddress, tls: ssl.SSLContext | None) -> int | None:
    """The last zxid of a server that serves clients and can write. Every server answers `srvr`."""
    with suppress(OSError):
        if found := STATUS.search(await ask(server, b"srvr", tls, PATIENCE)):
            return int(found[1], 16)
    return None
