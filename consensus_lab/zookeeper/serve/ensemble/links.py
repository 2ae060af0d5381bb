"""Opens and accepts connections between the servers of an ensemble, and authenticates both sides.

A new connection goes through these steps, as far as they are configured, while a `PeerStream` holds it:

1. The TLS handshake, after which each side checks that the other's certificate belongs to its host.
2. On the election port, a greeting in which the caller says which server it is.
3. SASL, by which the caller proves that it knows a password.
"""

import asyncio
import socket
import struct
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from itertools import count
from secrets import token_hex
from typing import Any

from consensus_lab.zookeeper.quorum.messages import PeerError
from consensus_lab.zookeeper.serve.configuration.config import Config
from consensus_lab.zookeeper.serve.configuration.settings import listening_host
from consensus_lab.zookeeper.serve.ensemble.config import SASL, EnsembleConfig
from consensus_lab.zookeeper.serve.ensemble.network import (
    Callers,
    Destination,
    PeerStream,
    Resolver,
    Unreachable,
    first_to_answer,
    host_and_port,
    is_address,
    plain_address,
    reason_for,
)
from consensus_lab.zookeeper.serve.errors import ListenError, StoreError
from consensus_lab.zookeeper.serve.log import LOG, Complaints
from consensus_lab.zookeeper.serve.security.sasl import DigestMd5, read_login, read_users
from consensus_lab.zookeeper.serve.security.tls import HANDSHAKE, Listener, ReloadingContext, peek
from consensus_lab.zookeeper.wire.digest_md5 import DigestMd5Client, SaslError

PROVE_WITHIN = 10.0  # seconds for the certificate and the passwords
OFFER_WITHIN = 1.0  # seconds that a caller on the election port has to begin SASL, if SASL is optional
AGAIN_AFTER = 1.0  # seconds between attempts to open a port
BACKLOG = 100


class Links:
    """Opens and accepts connections. Raises StoreError if a key store or a user cannot be read."""

    def __init__(self, config: Config, ensemble: EnsembleConfig) -> None:
        self._settings = config.settings
        self._ensemble = ensemble
        self.keep_alive = config.settings.quorum_keep_alive
        self.complaints = Complaints()
        self._resolver = Resolver()
        self._listeners: list[Listener] = []

        # With port unification, this server accepts both TLS and plain connections.
        accepts_tls = ensemble.tls or ensemble.port_unification
        load_tls = partial(ReloadingContext, config, config.settings.quorum_tls, reload=ensemble.certificate_reload)
        # A listening port keeps its `first` context. That one switches each connection to the newest certificate.
        self._incoming_tls = load_tls().first if accepts_tls else None
        self._outgoing_tls = load_tls(calling=True) if ensemble.tls else None

        if ensemble.sasl:
            jaas = config.settings.jaas_file
            if jaas is None:
                place = config.place(f"zookeeper.{SASL}")  # such as "zoo.cfg, line 3: "
                raise StoreError(f"{place}{SASL} is true, but java.security.auth.login.config names no jaas file")
            self._users = read_users(jaas, ensemble.server_section)
            self._login = read_login(jaas, ensemble.learner_section)

    # -- callers -------------------------------------------------------------------------------------------------------

    def callers(self, name: str, within: float, admit: Callable[[PeerStream], Awaitable[None]]) -> Callers:
        """Return the handler for the incoming connections of the port that the log calls `name`.

        It passes each connection to `admit` once its certificate is verified, and `admit` must then call `check`. A
        connection is closed if all that takes more than `within` seconds.
        """
        return Callers(name, within, partial(self._welcome, admit), self.complaints)

    async def listen(self, name: str, places: Sequence[Destination], callers: Callers) -> None:
        """Listen at these places, or at all addresses of the machine if the configuration says so. Raises ListenError.

        `name` is what an error message calls the port.
        """
        has_wildcard = any(listening_host(host) is None for host, _ in places)
        everywhere = self._ensemble.listen_everywhere or has_wildcard
        # When listening everywhere, two places with the same port share one socket.
        opened: set[tuple[str | None, int]] = set()
        for host, port in places:
            bind_host = None if everywhere else host
            if (bind_host, port) not in opened:
                opened.add((bind_host, port))
                await self._listen_with_retries(name, bind_host, port, callers)

    async def _listen_with_retries(self, name: str, host: str | None, port: int, callers: Callers) -> None:
        """Listen on a port of this host, or of every address if `host` is None. Raises ListenError.

        After a restart the old process may hold a port for a moment, or the network may not have the address yet.
        electionPortBindRetry sets the number of attempts; 0 means no limit. (Apache: QuorumCnxManager.Listener.)
        """
        for attempt in count(1):
            try:
                addresses = [None] if host is None else await self._resolver.addresses(host)
                self._listeners.append(Listener(addresses, port, BACKLOG, callers.take))
                return
            except OSError as error:
                listen_error = ListenError(name, host, port, error)
                if attempt == self._settings.election_bind_retry:
                    raise listen_error from error
                LOG.warning("%s; trying again", listen_error)
            await asyncio.sleep(AGAIN_AFTER)

    def stop_listening(self) -> None:
        while self._listeners:
            self._listeners.pop().close()

    async def _welcome(
        self, admit: Callable[[PeerStream], Awaitable[None]], accepted: socket.socket, address: str
    ) -> None:
        """Do the TLS handshake on an incoming connection, verify the caller's certificate, and then call `admit`."""
        tls = self._incoming_tls
        if self._ensemble.port_unification and await peek(accepted) != HANDSHAKE:
            tls = None  # the first byte shows that this caller doesn't use TLS
        stream = PeerStream(address)  # created here, because with TLS uvloop would return a protocol of its own
        loop = asyncio.get_running_loop()
        await loop.connect_accepted_socket(lambda: stream, detached_socket(accepted), ssl=tls)
        try:
            if self._settings.quorum_verify_callers:
                await self._verify_certificate(stream, address, "ssl.quorum.clientHostnameVerification")
            await admit(stream)
        except PeerError:
            stream.close()  # unlike `abort`, this still sends the reply that the password is wrong
            raise
        except BaseException:
            stream.abort()
            raise

    async def check(self, stream: PeerStream, *, may_be_silent: bool = False) -> None:
        """Check the user and password of a server that has connected to this one. Raises PeerError.

        While SASL is being turned on, the password is optional, and only the caller's next bytes show whether it offers
        one. On the election port a caller may have nothing more to send (`may_be_silent`), so it is let in after a
        short wait.

        That wait must be shorter than the interval at which this server calls the other one (`role_log.CALL_EVERY`).
        Each such call makes the other server hang up and connect again, so a longer wait would never end.
        """
        if not self._ensemble.sasl:
            return
        if may_be_silent and not self._ensemble.demand_sasl:
            try:
                async with asyncio.timeout(OFFER_WITHIN):
                    await stream.wait()
            except TimeoutError:
                return
        await check_password(stream, self._users, demanded=self._ensemble.demand_sasl)

    # -- calls ---------------------------------------------------------------------------------------------------------

    async def call(self, places: Iterable[Destination], greeting: bytes = b"") -> tuple[PeerStream, Destination]:
        """Connect to a server at one of these addresses, send `greeting`, and authenticate. Raises Unreachable.

        Returns the connection, and the address that has answered.
        """
        connected, place = await first_to_answer(places, self._resolver, self._settings.connect_timeout / 1000)
        host, _ = place
        try:
            with connected:
                async with asyncio.timeout(PROVE_WITHIN):
                    stream = await self._handshake_as_caller(connected, host, greeting)
                    return stream, place
        except TimeoutError:
            reason = f"it accepts the connection, but does not finish TLS or SASL within {PROVE_WITHIN:g} s"
        except (PeerError, OSError, ValueError) as error:  # ValueError: TLS cannot use the name in a greeting
            reason = reason_for(error)
            if isinstance(error, ConnectionError) and self._ensemble.tls:
                reason = "it hangs up during the TLS handshake; does it have sslQuorum or portUnification?"
        raise Unreachable(f"{host_and_port(place)}: {reason}")

    async def _handshake_as_caller(self, connected: socket.socket, host: str, greeting: bytes) -> PeerStream:
        """Do the TLS handshake on an outgoing connection, verify the certificate, send the greeting, and log in."""
        tls = self._outgoing_tls.current() if self._outgoing_tls else None
        peer_address = plain_address(connected.getpeername()[0])
        _, stream = await asyncio.get_running_loop().create_connection(
            partial(PeerStream, peer_address),
            sock=detached_socket(connected),
            ssl=tls,
            server_hostname=host if tls is not None else None,
        )
        try:
            await self._verify_certificate(stream, host, "ssl.quorum.hostnameVerification")
            stream.write(greeting)
            if self._ensemble.prove_sasl:
                await log_in(stream, *self._login)
        except BaseException:
            stream.abort()
            raise
        return stream

    async def _verify_certificate(self, stream: PeerStream, host: str, setting: str) -> None:
        """Check that the other server's certificate belongs to its host, if it has presented one. Raises PeerError.

        A missing certificate that was required has already failed the TLS handshake. `setting` is the key in zoo.cfg
        that turns this check off, for the error message.
        """
        if stream.certificate and self._settings.quorum_verify_hosts:
            resolver = self._resolver if self._settings.quorum_reverse_lookup else None
            await examine(stream.certificate, stream.address, host, resolver, setting)


def detached_socket(connected: socket.socket) -> socket.socket:
    """Return a connection as a new socket that the event loop may own. Closing the old one then has no effect."""
    with suppress(OSError):  # macOS refuses this if the other end has hung up already
        connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    new_socket = socket.socket(connected.family, connected.type, fileno=connected.detach())
    new_socket.setblocking(False)
    return new_socket


# -- passwords, by SASL DIGEST-MD5 -------------------------------------------------------------------------------------
# The exchange has a packet format of its own and comes before all other data. (Apache:
# quorum/auth/SaslQuorumAuthServer.java, SaslQuorumAuthLearner.java.)

MAGIC = -0xA0DBCAFECAFE1234 & 0xFFFFFFFFFFFFFFFF  # Apache's negative constant, as an unsigned 64-bit number
MAGIC_SIZE = 8  # bytes
HEAD = struct.Struct(">Qii")  # magic number, status, length of the token
SERVICE = "zookeeper-quorum"
REALM = "zk-quorum-sasl-md5"
LONGEST = 64 * 1024  # the maximum size of a token in bytes, far more than real tokens have

# The values of a packet's status.
IN_PROGRESS = 0
SUCCESS = 1
ERROR = -1


def packet(status: int, token: bytes) -> bytes:
    """Encode one packet of the SASL exchange between two servers."""
    return HEAD.pack(MAGIC, status, len(token)) + token


async def next_packet(stream: PeerStream) -> tuple[int, bytes]:
    """Wait for a packet, and return its status and its token. Raises PeerError or EOFError."""
    magic, status, length = HEAD.unpack(await stream.read_exactly(HEAD.size))
    if magic != MAGIC or length > LONGEST:
        raise PeerError("it sends something other than a proof of its password")
    return status, await stream.read_exactly(max(length, 0))


async def log_in(stream: PeerStream, user: str, password: str) -> None:
    """Prove this server's password on a connection that it has opened. Raises PeerError."""
    nonce = token_hex(30)
    client = DigestMd5Client(user, password, SERVICE, REALM, nonce)
    reply = b""  # the first packet is empty, and only asks for the challenge
    try:
        while not client.complete:
            stream.write(packet(IN_PROGRESS, reply))
            status, token = await next_packet(stream)
            if status not in (IN_PROGRESS, SUCCESS):
                raise PeerError("it does not accept this server's user and password")
            reply = client.evaluate(token)
    except SaslError as error:
        raise PeerError(str(error)) from error
    except EOFError:
        raise PeerError("it hung up while passwords were checked; see its log") from None


async def check_password(stream: PeerStream, users: Mapping[str, str], *, demanded: bool) -> None:
    """Check the password of a caller on a connection that this server has accepted. Raises PeerError.

    Unless a password is `demanded`, a caller may offer none or a wrong one. It is always told if its password is wrong.
    """
    server = DigestMd5(users, REALM)
    try:
        while server.authorization_id is None:
            # Peek at the next bytes. Without the magic number, the caller isn't using SASL, which is fine unless a
            # password is `demanded`.
            beginning = await stream.read_exactly(MAGIC_SIZE)
            stream.put_back(beginning)
            if not demanded and int.from_bytes(beginning, "big") != MAGIC:
                return
            _, token = await next_packet(stream)
            reply = server.evaluate(token)
            status = IN_PROGRESS if server.authorization_id is None else SUCCESS
            stream.write(packet(status, reply))
    except SaslError as error:
        stream.write(packet(ERROR, b""))
        if demanded:
            raise PeerError(str(error)) from error
    except EOFError:
        if demanded:
            raise PeerError(
                "it hung up without proving its password; does it have quorum.auth.learnerRequireSasl=true?"
            ) from None


# -- certificates ------------------------------------------------------------------------------------------------------
# Checks that the certificate of another server belongs to the host at the other end of the connection.
#
# Both ends check this. The certificate must name the address or the host name in ``server.N``. A caller's host name is
# not known, so the name that reverse DNS has for its address counts instead. Whoever owns an address can give it any
# name, so that name must also lead back to the address. (Apache: ZKTrustManager.java, ZKHostnameVerifier.java.)


def names_in(certificate: Mapping[str, Any]) -> list[tuple[str, str]]:
    """Return the type and the text of each name in a certificate, such as ("DNS", "zk1.example.org").

    These are its subject alternative names. Only if it has none does its last common name count.
    """
    alternative_names = []
    for name_type, name in certificate.get("subjectAltName", ()):
        if name_type in ("DNS", "IP Address"):
            alternative_names.append((name_type, name))
    if alternative_names:
        return alternative_names

    common_names = []
    for attributes in certificate.get("subject", ()):
        for attribute, value in attributes:
            if attribute == "commonName":
                common_names.append(value)
    if not common_names:
        return []
    common_name = common_names[-1]
    name_type = "IP Address" if is_address(common_name) else "DNS"
    return [(name_type, common_name)]


def belongs_to(certificate: Mapping[str, Any], host: str) -> bool:
    """Return whether a certificate names this IP address or host name."""
    names = names_in(certificate)
    if is_address(host):
        addresses = [plain_address(name) for name_type, name in names if name_type == "IP Address" and is_address(name)]
        return plain_address(host) in addresses

    host = host.lower().rstrip(".")
    accepted_names = [host]
    domain = host.partition(".")[2]
    if "." in domain:
        accepted_names.append(f"*.{domain}")  # so *.example.org matches zk1.example.org, but *.org matches nothing
    dns_names = [name.lower().rstrip(".") for name_type, name in names if name_type == "DNS"]
    return any(name in accepted_names for name in dns_names)


async def examine(
    certificate: Mapping[str, Any], address: str, host: str, resolver: Resolver | None, setting: str
) -> None:
    """Raise PeerError unless a certificate names the other server's IP `address`, or the `host` that was called there.

    For an incoming connection, `host` is just the address. If no host name is known and there is a `resolver`, the name
    from reverse DNS counts, too. The error message says that `setting` turns this check off.
    """
    if belongs_to(certificate, address) or belongs_to(certificate, host):
        return
    remark = ""  # for the error message: why the name from reverse DNS did not help
    if resolver is not None and is_address(host):
        try:
            name = await resolver.name(address)
            if not belongs_to(certificate, name):
                remark = f", whose name is {name}"
            else:
                addresses_of_name = await resolver.addresses(name)
                if address in map(plain_address, addresses_of_name):
                    return
                remark = f", whose name {name} does not lead back to it"
        except OSError as error:
            remark = f", whose name cannot be confirmed ({reason_for(error)})"
    first_names = names_in(certificate)[:5]  # a certificate may have very many
    names = ", ".join(repr(name) for _, name in first_names) or "no host"
    raise PeerError(f"its certificate is for {names}, and not for {host}{remark}; {setting}=false accepts it")
