"""Counts TLS handshakes. asyncio does not report connections that fail during one.

(Apache: NettyServerCnxnFactory.CertificateVerifier.)
"""

from __future__ import annotations

import logging
import ssl
from collections.abc import Callable
from weakref import WeakSet

LOG = logging.getLogger("consensus_lab.serve")


class Handshakes:
    """The failed and the running handshakes of one server.

    If the client disappears, its handshake counts as neither. `refused` is told why one has failed.
    """

    def __init__(self, refused: Callable[[OSError], None] = lambda error: None) -> None:
        self._refused = refused
        self.failed = 0
        self.under_way: WeakSet[ssl.SSLObject] = WeakSet()

    def watch(self, context: ssl.SSLContext) -> None:
        """Count every handshake of this context from now on."""
        handshakes = self

        class Watched(ssl.SSLObject):
            def do_handshake(self) -> None:
                handshakes.under_way.add(self)
                try:
                    super().do_handshake()
                except (ssl.SSLWantReadError, ssl.SSLWantWriteError):
                    raise
                except OSError as error:
                    handshakes.failed += 1
                    handshakes._refused(error)
                    handshakes.under_way.discard(self)
                    raise
                handshakes.under_way.discard(self)

        context.sslobject_class = Watched


def reason_of(error: OSError) -> str:
    """Return OpenSSL's message without its source lines, such as "self-signed certificate"."""
    reason = getattr(error, "verify_message", "") or getattr(error, "reason", None) or error
    return str(reason).lower().replace("_", " ")


def tell_refusal(error: OSError) -> None:
    """Log why a client's handshake failed."""
    LOG.warning("TLS: a client is refused: %s", reason_of(error))
