"""Opens and accepts connections between the servers of an ensemble, and authenticates both sides.

After the TLS handshake, the certificate is compared with the host. Then SASL checks passwords. On the quorum port an
`Entrance` does this before the port's own protocol receives the connection. Without TLS and SASL, the protocol receives
it directly.
"""

from __future__ import annotations

import asyncio
import logging
import socket
import ssl
from collections.abc import Callable, Coroutine
from functools import partial
from typing import Any, Protocol, cast

from consensus_lab.zookeeper.quorum.errors import PeerError
from consensus_lab.zookeeper.serve.configuration.config import Config
from consensus_lab.zookeeper.serve.ensemble.authentication import Check, Login, Proof, exchange
from consensus_lab.zookeeper.serve.ensemble.identity import examine
from consensus_lab.zookeeper.serve.ensemble.protection import SASL, Protection
from consensus_lab.zookeeper.serve.errors import StoreError
from consensus_lab.zookeeper.serve.security.handshakes import Handshakes, reason_of
from consensus_lab.zookeeper.serve.security.jaas import read_login, read_users
from consensus_lab.zookeeper.serve.security.port_unification import UnifiedPort, listening_sockets
from consensus_lab.zookeeper.serve.security.tls import NewestContext, accepting_context, new_context, with_servers

LOG = logging.getLogger("consensus_lab.serve")
BACKLOG = 100
PROVE_WITHIN = 10.0  # seconds for the certificate and the passwords
MOST_READ = 1 << 20  # bytes: more than the buffer of asyncio's reader holds
MOST_UNREAD = 1 << 20  # bytes that a caller may send before it is authenticated, and that nothing has read yet


class Listener(Protocol):
    """An open port."""

    def close(self) -> None: ...


class Links:
    """Opens and accepts connections. Raises StoreError if a key store or a user cannot be read."""

    def __init__(self, config: Config, protection: Protection) -> None:
        self._settings = config.settings
        self.keep_alive = config.settings.quorum_keep_alive
        self._protection = protection
        self._entering: set[asyncio.Task[None]] = set()
        self._accepting: ssl.SSLContext | None = None
        self._calling: Callable[[], ssl.SSLContext | None] = lambda: None
        told = with_servers(config.settings)
        if protection.accepts_tls:
            self._accepting = accepting_context(config, told, reload=protection.reload)
            Handshakes(tell_refusal).watch(self._accepting)
        if protection.tls:
            make = partial(new_context, config, told, calling=True)
            context = make()
            self._calling = NewestContext(context, told, make).current if protection.reload else lambda: context
        if protection.sasl:
            jaas = config.settings.jaas_file
            if jaas is None:
                place = config.place(f"zookeeper.{SASL}")
                raise StoreError(f"{place}{SASL} is true, but java.security.auth.login.config names no jaas file")
            self._users = read_users(jaas, protection.server_section)
            self._login = read_login(jaas, protection.learner_section)

    @property
    def _are_plain(self) -> bool:
        return not (self._protection.accepts_tls or self._protection.sasl)

    def close(self) -> None:
        """Cancel the connections that are not authenticated yet."""
        for task in tuple(self._entering):
            task.cancel()

    async def listen(self, protocol: Callable[[], asyncio.Protocol], host: str | None, port: int) -> Listener:
        """Listen for connections with TLS, without TLS, or both. Raises OSError."""
        if self._accepting is not None and self._protection.both:
            return UnifiedPort(listening_sockets(host, port, BACKLOG), protocol, self._accepting)
        loop = asyncio.get_running_loop()
        return await loop.create_server(protocol, host, port, reuse_address=True, ssl=self._accepting)

    # -- the quorum port -----------------------------------------------------------------------------------------------

    def behind_entrance(self, protocol: Callable[[], asyncio.Protocol]) -> Callable[[], asyncio.Protocol]:
        """Return a protocol factory for a port. The protocol receives only authenticated connections."""
        return protocol if self._are_plain else lambda: Entrance(partial(self._admit, protocol))

    def _admit(self, protocol: Callable[[], asyncio.Protocol], entrance: Entrance) -> None:
        task = asyncio.create_task(self._enter(protocol, entrance))
        self._entering.add(task)
        task.add_done_callback(self._entering.discard)

    async def _enter(self, protocol: Callable[[], asyncio.Protocol], entrance: Entrance) -> None:
        try:
            async with asyncio.timeout(PROVE_WITHIN):
                await self.examine_caller(entrance.transport)
                rest = await self._prove(self._check(), entrance.read, entrance.transport.write)
            entrance.hand_over(protocol(), rest)
        except (PeerError, OSError, TimeoutError) as error:
            peer = entrance.transport.get_extra_info("peername") or ("a server", "")
            reason = str(error) or "it did not authenticate in time"
            LOG.warning("quorum: closing the connection from %s:%s: %s", *peer[:2], reason)
            entrance.transport.close()

    async def call(self, protocol: Callable[[], asyncio.Protocol], called: socket.socket, host: str) -> None:
        """Authenticate a new connection to this host, and pass it to the protocol. Raises OSError or PeerError."""
        context, loop = self._calling(), asyncio.get_running_loop()
        name = host if context is not None else None
        if self._are_plain:
            await loop.create_connection(protocol, sock=called)
            return
        _, entrance = await loop.create_connection(Entrance, sock=called, ssl=context, server_hostname=name)
        try:
            async with asyncio.timeout(PROVE_WITHIN):
                await self._examine_called(entrance.transport, host)
                rest = await self._prove(self._log_in(), entrance.read, entrance.transport.write)
            entrance.hand_over(protocol(), rest)
        except BaseException:
            entrance.transport.close()
            raise

    # -- the election port ---------------------------------------------------------------------------------------------

    async def open(self, host: str, port: int) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        """Connect to a server. Raises OSError or PeerError."""
        context = self._calling()
        name = host if context is not None else None
        try:
            reader, writer = await asyncio.open_connection(host, port, ssl=context, server_hostname=name)
        except ssl.SSLError as error:
            raise PeerError(f"TLS: {reason_of(error)}") from error
        try:
            await self._examine_called(writer.transport, host)
        except PeerError:
            writer.close()
            raise
        return reader, writer

    async def log_in(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Authenticate this server on a connection that it has opened. Raises OSError or PeerError."""
        await self._prove_by(self._log_in(), reader, writer)

    async def check(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Check the user and password of a caller. Raises OSError or PeerError."""
        await self._prove_by(self._check(), reader, writer)

    async def _prove_by(self, proof: Proof | None, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        rest = await self._prove(proof, lambda: reader.read(MOST_READ), writer.write)
        if rest:
            reader.feed_data(rest)  # the reader's buffer is empty, so the order is kept

    # -- authentication ------------------------------------------------------------------------------------------------

    async def examine_caller(self, transport: asyncio.BaseTransport) -> None:
        """Check a caller's certificate against its address. Raises PeerError."""
        settings = self._settings
        if settings.quorum_verify_hosts and settings.quorum_verify_callers:
            setting = "ssl.quorum.clientHostnameVerification"
            await examine(transport, (), reverse_lookup=settings.quorum_reverse_lookup, setting=setting)

    async def _examine_called(self, transport: asyncio.BaseTransport, host: str) -> None:
        settings = self._settings
        if settings.quorum_verify_hosts:
            setting = "ssl.quorum.hostnameVerification"
            await examine(transport, (host,), reverse_lookup=settings.quorum_reverse_lookup, setting=setting)

    def _check(self) -> Proof | None:
        return Check(self._users, demanded=self._protection.demand_sasl) if self._protection.sasl else None

    def _log_in(self) -> Proof | None:
        return Login(*self._login) if self._protection.prove_sasl else None

    @staticmethod
    async def _prove(
        proof: Proof | None, read: Callable[[], Coroutine[Any, Any, bytes]], write: Callable[[bytes], None]
    ) -> bytes:
        return await exchange(proof, read, write) if proof is not None else b""


class Entrance(asyncio.Protocol):
    """Holds a connection until it is authenticated. `arrived` is called when another server has connected.

    It reads no more than `MOST_UNREAD` bytes ahead, so a stranger cannot fill the memory.
    """

    transport: asyncio.Transport

    def __init__(self, arrived: Callable[[Entrance], None] = lambda entrance: None) -> None:
        self._arrived = arrived
        self._received = b""
        self._is_lost = False
        self._news = asyncio.Event()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        self._arrived(self)

    def data_received(self, data: bytes) -> None:
        self._received += data
        if len(self._received) > MOST_UNREAD:
            self.transport.pause_reading()
        self._news.set()

    def connection_lost(self, error: Exception | None) -> None:
        self._is_lost = True
        self._news.set()

    async def read(self) -> bytes:
        """Wait for data and return it. Return nothing if the connection is lost."""
        while not self._received and not self._is_lost:
            self._news.clear()
            await self._news.wait()
        received, self._received = self._received, b""
        self.transport.resume_reading()
        return received

    def hand_over(self, protocol: asyncio.Protocol, rest: bytes) -> None:
        """Pass the connection to its real protocol, with the data that has arrived. Raises PeerError if it is lost."""
        if self._is_lost:
            raise PeerError("it closed the connection")
        self.transport.set_protocol(protocol)
        self.transport.resume_reading()
        protocol.connection_made(self.transport)
        if rest or self._received:
            protocol.data_received(rest + self._received)


def tell_refusal(error: OSError) -> None:
    """Log a failed TLS handshake, because asyncio does not report it."""
    LOG.warning("TLS between servers: a connection is refused: %s", reason_of(error))
