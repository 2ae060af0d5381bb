"""Opens and accepts connections between the servers of an ensemble, and authenticates both sides.

After the TLS handshake, the certificate is compared with the host. Then SASL checks passwords. Until then an `Entrance`
holds the connection. On the election port a greeting comes between the two.
"""

from __future__ import annotations

import asyncio
import socket
import ssl
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from functools import partial

from consensus_lab.zookeeper.quorum.errors import PeerError
from consensus_lab.zookeeper.serve.complaints import Complaints
from consensus_lab.zookeeper.serve.configuration.config import Config
from consensus_lab.zookeeper.serve.ensemble.authentication import Check, Login, exchange
from consensus_lab.zookeeper.serve.ensemble.calling import (
    Destination,
    Unreachable,
    first_to_answer,
    reason_for,
    written,
)
from consensus_lab.zookeeper.serve.ensemble.identity import examine
from consensus_lab.zookeeper.serve.ensemble.network.callers import Callers, Listener
from consensus_lab.zookeeper.serve.ensemble.network.entrance import Entrance
from consensus_lab.zookeeper.serve.ensemble.network.resolver import Resolver, plain_address
from consensus_lab.zookeeper.serve.ensemble.protection import SASL, Protection
from consensus_lab.zookeeper.serve.errors import StoreError
from consensus_lab.zookeeper.serve.security.jaas import read_login, read_users
from consensus_lab.zookeeper.serve.security.port_unification import HANDSHAKE, peek
from consensus_lab.zookeeper.serve.security.tls import NewestContext, accepting_context, new_context, with_servers

PROVE_WITHIN = 10.0  # seconds for the certificate and the passwords
OFFER_WITHIN = 1.0  # seconds in which a caller on the election port begins a proof that is not demanded


class Links:
    """Opens and accepts connections. Raises StoreError if a key store or a user cannot be read."""

    def __init__(self, config: Config, protection: Protection) -> None:
        self._settings = config.settings
        self.keep_alive = config.settings.quorum_keep_alive
        self.complaints = Complaints()
        self._protection = protection
        self._resolver = Resolver()
        self._accepting: ssl.SSLContext | None = None
        self._calling: Callable[[], ssl.SSLContext | None] = lambda: None
        tls_settings = with_servers(config.settings)
        if protection.accepts_tls:
            self._accepting = accepting_context(config, tls_settings, reload=protection.reload)
        if protection.tls:
            make = partial(new_context, config, tls_settings, calling=True)
            context = make()
            self._calling = NewestContext(context, tls_settings, make).current if protection.reload else lambda: context
        if protection.sasl:
            jaas = config.settings.jaas_file
            if jaas is None:
                place = config.place(f"zookeeper.{SASL}")
                raise StoreError(f"{place}{SASL} is true, but java.security.auth.login.config names no jaas file")
            self._users = read_users(jaas, protection.server_section)
            self._login = read_login(jaas, protection.learner_section)

    # -- callers -------------------------------------------------------------------------------------------------------

    def callers(self, name: str, within: float, admit: Callable[[Entrance], Awaitable[None]]) -> Callers:
        """Return the callers of a port. `admit` gets each one whose certificate is right, and must call `check`."""
        return Callers(name, within, partial(self._welcome, admit), self.complaints)

    async def listen(self, callers: Callers, host: str | None, port: int) -> Listener:
        """Listen on a port of one host, or of all addresses for None. Raises OSError."""
        return Listener([None] if host is None else await self._resolver.addresses(host), port, callers)

    async def _welcome(self, admit: Callable[[Entrance], Awaitable[None]], called: socket.socket, address: str) -> None:
        is_plain = self._protection.both and await peek(called) != HANDSHAKE
        entrance = Entrance(address)  # with TLS, uvloop would return a protocol of its own
        await asyncio.get_running_loop().connect_accepted_socket(
            lambda: entrance, for_the_loop(called), ssl=None if is_plain else self._accepting
        )
        try:
            if self._settings.quorum_verify_callers:
                await self._examine(entrance, address, "ssl.quorum.clientHostnameVerification")
            await admit(entrance)
        except PeerError:
            entrance.close()  # it may still have to hear that its password is wrong
            raise
        except BaseException:
            entrance.abort()
            raise

    async def check(self, entrance: Entrance, *, may_be_silent: bool = False) -> None:
        """Check the user and password of a caller. Raises PeerError.

        If no password is demanded, only the next bytes show whether the caller offers one. On the election port there
        may be none: a server with a lower number hangs up after its greeting, and one that calls back may have no vote
        to send. Both are let in, or the first round of a change to SASL would leave members out.

        The wait must end well before this server calls again (`search.CALL_EVERY`). That call makes the other server
        hang up and call back, so the wait would begin anew each time, and no vote would get through.
        """
        protection = self._protection
        if not protection.sasl:
            return
        if may_be_silent and not protection.demand_sasl:
            try:
                async with asyncio.timeout(OFFER_WITHIN):
                    await entrance.wait()
            except TimeoutError:
                return
        proof = Check(self._users, demanded=protection.demand_sasl)
        entrance.put_back(await exchange(proof, entrance.read, entrance.write))

    # -- calls ---------------------------------------------------------------------------------------------------------

    async def call(self, places: Iterable[Destination], greeting: bytes = b"") -> tuple[Entrance, Destination]:
        """Connect to a server at one of its places, greet it, and authenticate. Raises Unreachable."""
        called, place = await first_to_answer(places, self._resolver, self._settings.connect_timeout / 1000)
        try:
            with called:
                async with asyncio.timeout(PROVE_WITHIN):
                    return await self._introduce_itself(called, place[0], greeting), place
        except TimeoutError:
            reason = f"it accepts the connection, but does not finish TLS or SASL within {PROVE_WITHIN:g} s"
        except (PeerError, OSError, ValueError) as error:  # ValueError: TLS cannot use the name in a greeting
            reason = reason_for(error)
            if isinstance(error, ConnectionError) and self._protection.tls:
                reason = "it hangs up during the TLS handshake; does it have sslQuorum or portUnification?"
        raise Unreachable(f"{written(place)}: {reason}")

    async def _introduce_itself(self, called: socket.socket, host: str, greeting: bytes) -> Entrance:
        context = self._calling()
        _, entrance = await asyncio.get_running_loop().create_connection(
            partial(Entrance, plain_address(called.getpeername()[0])),
            sock=for_the_loop(called),
            ssl=context,
            server_hostname=host if context is not None else None,
        )
        try:
            await self._examine(entrance, host, "ssl.quorum.hostnameVerification")
            entrance.write(greeting)
            if self._protection.prove_sasl:
                entrance.put_back(await exchange(Login(*self._login), entrance.read, entrance.write))
        except BaseException:
            entrance.abort()
            raise
        return entrance

    async def _examine(self, entrance: Entrance, host: str, setting: str) -> None:
        """Compare the other server's certificate with its host. TLS has decided whether it needs one."""
        if entrance.certificate and self._settings.quorum_verify_hosts:
            resolver = self._resolver if self._settings.quorum_reverse_lookup else None
            await examine(entrance.certificate, entrance.address, host, resolver, setting)


def for_the_loop(connected: socket.socket) -> socket.socket:
    """Return a connection as a new socket that the event loop may own. Closing the old one then has no effect."""
    with suppress(OSError):  # macOS refuses this if the other end has hung up already
        connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    taken = socket.socket(connected.family, connected.type, fileno=connected.detach())
    taken.setblocking(False)
    return taken
