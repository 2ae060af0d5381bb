"""TLS: makes ssl contexts from the stores, versions and ciphers in zoo.cfg, and counts the handshakes.

(Apache: X509Util.java, X509AuthenticationProvider.java.)
"""

import asyncio
import errno
import socket
import ssl
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any
from weakref import WeakSet

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.decoding import decode_file
from consensus_lab.user_code.user_files import read_small_file
from consensus_lab.zookeeper.serve.configuration.config import Config
from consensus_lab.zookeeper.serve.configuration.listening import Hosts, described, is_wildcard
from consensus_lab.zookeeper.serve.configuration.settings import Settings, TlsSettings, listening_host
from consensus_lab.zookeeper.serve.errors import ListenError, StoreError
from consensus_lab.zookeeper.serve.log import LOG
from consensus_lab.zookeeper.serve.security.key_stores import Store

VERSIONS = {"TLSv1.2": ssl.TLSVersion.TLSv1_2, "TLSv1.3": ssl.TLSVersion.TLSv1_3}
CLIENT_AUTH = {"need": ssl.CERT_REQUIRED, "want": ssl.CERT_OPTIONAL, "none": ssl.CERT_NONE}
SUBJECT_ABBREVIATIONS = {
    "commonName": "CN",
    "countryName": "C",
    "localityName": "L",
    "stateOrProvinceName": "ST",
    "streetAddress": "STREET",
    "organizationName": "O",
    "organizationalUnitName": "OU",
    "domainComponent": "DC",
    "userId": "UID",
}


def admin_tls_settings(settings: Settings) -> TlsSettings:
    """Return the TLS settings of the admin server. It uses the stores of the ensemble, as in JettyAdminServer.java."""
    return replace(
        settings.quorum_tls,
        switches=("zookeeper.admin.forceHttps", "zookeeper.admin.portUnification"),  # the keys that turn TLS on
        client_auth="need" if settings.admin_client_auth else "none",
        check_crl=False,
    )


def server_context(config: Config) -> ssl.SSLContext:
    """Make the context for the secure port. Raises StoreError.

    With client.certReload=true, each handshake uses the current contents of the stores.
    """
    settings = config.settings
    if settings.tls_provider != "x509":
        raise _unsupported_setting(config, "ssl.authProvider", "only x509 can identify the clients here")
    if settings.verify_clients:  # the setting ssl.clientHostnameVerification
        reason = "clients are not compared with their certificates"
        raise _unsupported_setting(config, "ssl.clientHostnameVerification", reason)
    # The port keeps the `first` context. After a reload, that context hands each new connection to the latest one.
    return ReloadingContext(config, settings.tls, reload=settings.certificate_reload).first


def new_context(config: Config, tls: TlsSettings, *, calling: bool = False) -> ssl.SSLContext:
    """Make a context from the current contents of the stores. Raises StoreError.

    The context is for accepting connections, or with `calling` for opening them.

    Without a trust store no certificate is trusted, so a client that must send one is refused, as by Apache's server.
    Trusting this machine's certificate authorities would accept everyone who has bought a certificate.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT if calling else ssl.PROTOCOL_TLS_SERVER)
    if tls.context_supplier:
        key = f"{tls.prefix}context.supplier.class"
        raise _unsupported_setting(config, key, "this server cannot load a Java class")
    context.check_hostname = False  # `serve.ensemble.links` does that for both ends of a connection

    # The key store has this server's own key and certificate. The trust store has the authorities that it trusts.
    if tls.key_store is None:
        raise StoreError(
            f"{_first_place(config, tls.switches)}TLS is on, but {tls.prefix}keyStore.location is not set; "
            "it names the file with the certificate and key"
        )
    password = _password(config, f"{tls.prefix}keyStore", tls.key_store_password, tls.key_store_password_path)
    key_store = _store(config, f"{tls.prefix}keyStore", tls.key_store, tls.key_store_type, password)
    key_store.add_key_to(context)

    # A server that opens a connection always checks its peer. One that accepts it follows the setting clientAuth.
    context.verify_mode = ssl.CERT_REQUIRED if calling else CLIENT_AUTH[tls.client_auth]
    verifies_peers = context.verify_mode != ssl.CERT_NONE
    if tls.trust_store is not None:
        password = _password(config, f"{tls.prefix}trustStore", tls.trust_store_password, tls.trust_store_password_path)
        trust_store = _store(config, f"{tls.prefix}trustStore", tls.trust_store, tls.trust_store_type, password)
        trust_store.add_trust_to(context)
    elif verifies_peers:
        LOG.warning("TLS: %strustStore.location is not set, so no certificate is trusted", tls.prefix)
    if verifies_peers:
        check_revocation(context, config, tls)

    choose_versions(context, config, tls)
    choose_ciphers(context, config, tls)
    return context


def _password(config: Config, store_key: str, password: str, password_file: Path | None) -> str:
    """Return a store's password: the contents of its password file if it has one, or else the configured password."""
    if password_file is None:
        return password
    place = config.place(f"zookeeper.{store_key}.passwordPath")
    try:
        text = decode_file(read_small_file(password_file), password_file)
    except BadInput as error:
        raise StoreError(f"{place}{error}") from error
    except OSError as error:
        raise StoreError(f"{place}{password_file}: the password cannot be read: {error.strerror}") from error
    return text.removesuffix("\n").removesuffix("\r")  # an editor ends the line, but that is no part of the password


def _store(config: Config, store_key: str, path: Path, store_type: str | None, password: str) -> Store:
    """Return a store whose errors name its line in zoo.cfg. `store_key` begins its keys, as "ssl.keyStore" does."""
    place = config.place(f"zookeeper.{store_key}.location")
    return Store(path, store_type, password, place=f"{place}{store_key}.location: {path}")


def check_revocation(context: ssl.SSLContext, config: Config, tls: TlsSettings) -> None:
    """With ssl.crl=true, refuse certificates that their authority has revoked. Raises StoreError.

    Apache's server downloads the lists from the addresses in the certificates. OpenSSL downloads nothing, so the lists
    must be in the trust store, which must be a PEM file. Java ignores them there.
    """
    if tls.check_ocsp:
        reason = f"this server cannot ask an OCSP server; {tls.prefix}crl=true checks revocation lists"
        raise _unsupported_setting(config, f"{tls.prefix}ocsp", reason)
    if not tls.check_crl:
        return
    if not context.cert_store_stats()["crl"]:
        problem = f"is true, but {tls.prefix}trustStore.location has no revocation list"
        advice = "append the list of each authority to that file, in PEM (BEGIN X509 CRL)"
        raise _invalid_setting(config, f"{tls.prefix}crl", f"{problem}; {advice}")
    context.verify_flags |= ssl.VERIFY_CRL_CHECK_CHAIN


def _first_place(config: Config, keys: Sequence[str]) -> str:
    """Return the file and line of the first of these keys that is set, as in "zoo.cfg, line 3: ", or else ""."""
    for key in keys:
        if place := config.place(key):
            return place
    return ""


def _invalid_setting(config: Config, key: str, problem: str) -> StoreError:
    """Return the error for a setting, which begins with the setting's place in zoo.cfg."""
    place = config.place(f"zookeeper.{key}")
    return StoreError(f"{place}{key} {problem}")


def _unsupported_setting(config: Config, key: str, reason: str) -> StoreError:
    """Return the error for a setting that only Apache's server has. Ignoring it might let more clients in."""
    return _invalid_setting(config, key, f"is not supported: {reason}")


class ReloadingContext:
    """Holds a TLS context (see `new_context`), and with `reload` replaces it whenever the stores change on disk.

    If a changed store cannot be read, the last valid context stays in use. The constructor raises StoreError.
    """

    def __init__(self, config: Config, tls: TlsSettings, *, reload: bool, calling: bool = False) -> None:
        self._make_context = partial(new_context, config, tls, calling=calling)
        self._watched_stores: list[Path] = []
        if reload:
            self._watched_stores = [path for path in (tls.key_store, tls.trust_store) if path is not None]
        self._loaded_versions = self._store_versions()
        self._context = self._make_context()
        # A listening port keeps its first context forever. But ssl lets a callback swap the context of each connection.
        self.first = self._context
        if reload and not calling:
            self.first.sni_callback = self._use_current

    def _use_current(self, connection: ssl.SSLObject, server_name: str | None, context: ssl.SSLContext) -> None:
        """Give a connection the current context. ssl calls this when a client starts a handshake."""
        current = self.current()
        if current is not context:
            connection.context = current

    def current(self) -> ssl.SSLContext:
        """Return the context for a new connection, after reloading the stores if they have changed."""
        versions = self._store_versions()
        if versions != self._loaded_versions:
            self._loaded_versions = versions
            try:
                self._context = self._make_context()
                LOG.info("TLS: the stores have changed; the new ones are in use")
            except StoreError as error:
                LOG.warning("TLS: the stores have changed but cannot be used; the old ones stay in use: %s", error)
        return self._context

    def _store_versions(self) -> dict[Path, tuple[int, int]]:
        """Return each store's modification time and inode. The inode shows that a new file has replaced the store."""
        versions = {}
        for path in self._watched_stores:
            with suppress(OSError):
                status = path.stat()
                versions[path] = (status.st_mtime_ns, status.st_ino)
        return versions


def choose_versions(context: ssl.SSLContext, config: Config, tls: TlsSettings) -> None:
    """Set the TLS versions, which by default are 1.2 and 1.3. Older ones are refused."""
    if tls.protocols:
        requested = tls.protocols
    elif tls.protocol:
        requested = (tls.protocol,)
    else:
        requested = tuple(VERSIONS)
    supported = [VERSIONS[name] for name in requested if name in VERSIONS]
    if not supported:
        key = f"{tls.prefix}enabledProtocols"
        place = _first_place(config, [f"zookeeper.{key}", f"zookeeper.{tls.prefix}protocol"])
        raise StoreError(f"{place}{key} is {','.join(requested)!r}; allowed: {' and '.join(VERSIONS)}")
    context.minimum_version = min(supported)
    context.maximum_version = max(supported)


def choose_ciphers(context: ssl.SSLContext, config: Config, tls: TlsSettings) -> None:
    """Set the cipher suites of TLS 1.2, by Java's or OpenSSL's names. OpenSSL chooses those of TLS 1.3.

    If suites are listed, but none for one version of TLS, that version is switched off, as in Java.
    """
    suites = [openssl_name(suite) for suite in tls.cipher_suites]
    # In OpenSSL's names, only the suites of TLS 1.3 begin with "TLS_".
    tls13_suites = [suite for suite in suites if suite.startswith("TLS_")]
    tls12_suites = [suite for suite in suites if not suite.startswith("TLS_")]
    if tls13_suites and not tls12_suites:
        context.minimum_version = ssl.TLSVersion.TLSv1_3
    if tls12_suites and not tls13_suites:
        context.maximum_version = ssl.TLSVersion.TLSv1_2

    key = f"{tls.prefix}ciphersuites"
    if context.minimum_version > context.maximum_version:
        raise _invalid_setting(config, key, "has no suite for the enabled versions of TLS")
    if tls12_suites:
        try:
            context.set_ciphers(":".join(tls12_suites))
        except ssl.SSLError as error:
            raise _invalid_setting(config, key, f"has no known cipher suite: {', '.join(tls.cipher_suites)}") from error


def openssl_name(suite: str) -> str:
    """Convert Java's name of a cipher suite to OpenSSL's.

    TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 becomes ECDHE-RSA-AES128-GCM-SHA256. A suite of TLS 1.3 keeps its name.
    """
    if "_WITH_" not in suite:
        return suite
    name = suite.removeprefix("TLS_").replace("_WITH_", "_")
    name = name.replace("AES_128", "AES128").replace("AES_256", "AES256")
    name = name.replace("CHACHA20_POLY1305_SHA256", "CHACHA20_POLY1305")
    return name.replace("_", "-")


def subject_of(certificate: dict[str, Any]) -> str:
    """Return a certificate's subject, such as "CN=alice,O=Example". It is the client's id in the scheme x509.

    Java's format (RFC 2253) lists the parts in reverse order. A part may have several attributes, as in
    "CN=alice+UID=7", and those keep their order.
    """
    parts = []
    for attributes in certificate.get("subject", ()):
        texts = [_attribute_text(name, value) for name, value in attributes]
        parts.append("+".join(texts))
    return ",".join(reversed(parts))


def _attribute_text(name: str, value: str | bytes) -> str:
    """Return one attribute of a subject. If it has no abbreviation it keeps its name, where Java writes a number."""
    abbreviation = SUBJECT_ABBREVIATIONS.get(name, name)
    if isinstance(value, bytes):  # ssl does not decode a bit string
        return f"{abbreviation}=#{value.hex()}"
    return f"{abbreviation}={_escape_attribute(value)}"


def _escape_attribute(value: str) -> str:
    """Put a backslash before each character that has a meaning in a subject (RFC 2253)."""
    escaped = ""
    for character in value:
        if character in ',+"\\<>;=':
            escaped += "\\"
        escaped += character
    if escaped.startswith((" ", "#")):
        escaped = "\\" + escaped
    return escaped


# -- counting handshakes -----------------------------------------------------------------------------------------------
# asyncio does not report a connection that fails during its handshake, so the server has to watch the handshakes
# itself. (Apache: NettyServerCnxnFactory.CertificateVerifier.)


class Handshakes:
    """Counts the failed TLS handshakes of one server, logs why they failed, and keeps the set of those in progress.

    A handshake whose client just disappears is not counted as failed, and drops out of that set.
    """

    def __init__(self) -> None:
        self.failed = 0
        self.under_way: WeakSet[ssl.SSLObject] = WeakSet()

    def watch(self, context: ssl.SSLContext) -> None:
        """Count every handshake of this context from now on."""
        handshakes = self

        class WatchedConnection(ssl.SSLObject):
            def do_handshake(self) -> None:
                handshakes.under_way.add(self)
                try:
                    super().do_handshake()
                except ssl.SSLWantReadError, ssl.SSLWantWriteError:
                    raise  # the handshake is not over: asyncio calls again when the socket is ready
                except OSError as error:
                    handshakes.failed += 1
                    LOG.warning("TLS: a client is refused: %s", reason_of(error))
                    handshakes.under_way.discard(self)
                    raise
                handshakes.under_way.discard(self)

        context.sslobject_class = WatchedConnection


def reason_of(error: OSError) -> str:
    """Return OpenSSL's message without its source lines, such as "self-signed certificate"."""
    # An SSLError has these attributes only if OpenSSL itself has raised it.
    reason = getattr(error, "verify_message", "") or getattr(error, "reason", None) or error
    return str(reason).lower().replace("_", " ")


# -- open ports --------------------------------------------------------------------------------------------------------
# A port may serve clients with and without TLS: the first byte of a connection shows which it is.
#
# The byte is read with MSG_PEEK, which leaves it in the socket, so that TLS or the client's protocol reads it again.
# (Apache: NettyServerCnxnFactory.java, with client.portUnification=true.)

HANDSHAKE = b"\x16"
"""The first byte of TLS. Other clients begin with a zero, from a frame's length, or with a four-letter word."""
FIRST_BYTE_TIMEOUT = 10.0  # seconds
OUT_OF_FILES = 0.1  # seconds to wait if a connection cannot be accepted, usually for lack of file descriptors

OnConnection = Callable[[socket.socket, str], None]
"""Receives each accepted socket, and the IP address of its peer."""


class Listener:
    """Listens on a port at these IP addresses, where None means all addresses. Raises OSError.

    asyncio's own servers report a connection only after its TLS handshake, which is too late to count it.
    """

    def __init__(self, addresses: Sequence[str | None], port: int, backlog: int, on_connection: OnConnection) -> None:
        self._on_connection = on_connection
        self._loop = asyncio.get_running_loop()
        self.sockets: list[socket.socket] = []
        for address in addresses:
            try:
                self.sockets.append(listening_socket(address, port, backlog))
            except OSError as error:
                # Skip an address that this machine lacks, such as ::1 without IPv6, unless it lacks all of them.
                is_unavailable = error.errno in (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT)
                all_have_failed = address == addresses[-1] and not self.sockets
                if not is_unavailable or all_have_failed:
                    self.close()
                    raise
        for listener in self.sockets:
            self._start_accepting(listener)

    def _start_accepting(self, listener: socket.socket) -> None:
        if listener in self.sockets:  # the port may have been closed during a pause
            self._loop.add_reader(listener.fileno(), self._accept, listener)

    def _accept(self, listener: socket.socket) -> None:
        """Accept one waiting connection, and pass it to `on_connection`."""
        try:
            connection, peer_address = listener.accept()
        except BlockingIOError, ConnectionError:
            return
        except OSError:
            # The connection stays in the backlog, so without a pause the loop would call this again at once.
            self._loop.remove_reader(listener.fileno())
            self._loop.call_later(OUT_OF_FILES, self._start_accepting, listener)  # a short delay, in seconds
            return
        if not peer_address:  # macOS has no address for a peer that has already hung up
            connection.close()
            return
        connection.setblocking(False)
        self._on_connection(connection, peer_address[0])

    def close(self) -> None:
        """Accept no more connections. The port is free at once."""
        listeners = self.sockets
        self.sockets = []
        for listener in listeners:
            self._loop.remove_reader(listener.fileno())
            listener.close()


class UnifiedPort(Listener):
    """A port for clients with and without TLS. It creates a protocol for each connection, behind TLS if necessary."""

    def __init__(
        self, hosts: Hosts, port: int, backlog: int, protocol: Callable[[], asyncio.Protocol], tls: ssl.SSLContext
    ) -> None:
        self._make_protocol = protocol
        self._tls = tls
        self._opening_tasks: set[asyncio.Task[None]] = set()
        super().__init__([listening_host(host) for host in hosts], port, backlog, self._start_opening)

    def close(self) -> None:
        """Close the port, and the connections that have no protocol yet."""
        super().close()
        # Each task closes its own socket, because the event loop must stop watching the socket first.
        for task in self._opening_tasks:
            task.cancel()

    def _start_opening(self, connection: socket.socket, address: str) -> None:
        task = asyncio.create_task(self._open(connection))
        self._opening_tasks.add(task)
        task.add_done_callback(self._opening_tasks.discard)

    async def _open(self, connection: socket.socket) -> None:
        """Look at a new connection's first byte, and hand the connection to a protocol, with or without TLS."""
        try:
            async with asyncio.timeout(FIRST_BYTE_TIMEOUT):
                first_byte = await peek(connection)
            tls = self._tls if first_byte == HANDSHAKE else None  # TLS always begins with this byte
            await self._loop.connect_accepted_socket(self._make_protocol, connection, ssl=tls)
        except OSError, asyncio.CancelledError:
            connection.close()


async def peek(connection: socket.socket) -> bytes:
    """Wait for the first byte and return it, but leave it in the socket. Returns nothing if the client disconnects."""
    loop = asyncio.get_running_loop()
    readable = asyncio.Event()
    loop.add_reader(connection, readable.set)
    try:
        await readable.wait()
        return connection.recv(1, socket.MSG_PEEK)
    finally:
        loop.remove_reader(connection)


def listening_socket(host: str | None, port: int, backlog: int) -> socket.socket:
    """Open a socket that listens on this address, or for None on every address of this machine. Raises OSError."""
    if host is None and socket.has_dualstack_ipv6():
        listener = socket.create_server(("", port), family=socket.AF_INET6, backlog=backlog, dualstack_ipv6=True)
    else:
        host = host or ""
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        address: tuple[Any, ...] = (host, port)
        if "%" in host:  # only getaddrinfo understands the zone of an address such as fe80::1%eth0
            first_result = socket.getaddrinfo(host, port, family)[0]
            address = first_result[4]  # the socket address
        listener = socket.create_server(address, family=family, backlog=backlog)
    listener.setblocking(False)
    return listener


async def open_port(
    key: str,
    protocol: Callable[[], asyncio.Protocol],
    address: tuple[Hosts, int],
    backlog: int,
    tls: ssl.SSLContext | None,
    *,
    plain: bool,
) -> asyncio.Server | UnifiedPort:
    """Start accepting connections. If there is a `tls` context they must use TLS, unless `plain` allows both kinds.

    Raises ListenError, whose message names `key`, the port's setting in zoo.cfg.
    """
    hosts, port = address
    try:
        if tls is not None and plain:
            return UnifiedPort(hosts, port, backlog, protocol, tls)
        bound_hosts = None if is_wildcard(hosts[0]) else hosts
        return await asyncio.get_running_loop().create_server(protocol, bound_hosts, port, backlog=backlog, ssl=tls)
    except OSError as error:
        raise ListenError(key, described(hosts), port, error) from error
