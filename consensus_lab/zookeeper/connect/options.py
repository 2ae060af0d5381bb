"""The arguments of `connect` and `KazooClient`: all of kazoo's, in its order, and three more."""

import difflib
import logging
import ssl
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, fields
from secrets import token_hex
from typing import Any

from kazoo.handlers.threading import SequentialThreadingHandler

from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.zookeeper.client.arguments import AnyACL, access_list, seconds, shown
from consensus_lab.zookeeper.client.connect_string import ConnectStringParser
from consensus_lab.zookeeper.connect.errors import ConfigurationError
from consensus_lab.zookeeper.connect.retry import KazooRetry, retry_from
from consensus_lab.zookeeper.recipes.basics import tidy
from consensus_lab.zookeeper.wire.digest_md5 import REALM, DigestMd5Client
from consensus_lab.zookeeper.wire.numbers import MAX_INT, int64

LOCAL = "127.0.0.1:2181"
Hosts = str | Sequence[str]

DEFAULT_CONNECTION_RETRY = KazooRetry(max_tries=None, delay=0.04, max_jitter=0.3, max_delay=0.75)
"""The pauses after the client has tried all servers in vain. None of them is longer than a second."""
DEFAULT_COMMAND_RETRY = KazooRetry(max_tries=None, max_delay=5.0)
"""The pauses between the attempts of `zk.retry`."""
OLD_NAMES = {
    "max_retries": "max_tries",
    "retry_delay": "delay",
    "retry_backoff": "backoff",
    "retry_max_delay": "max_delay",
}
"""Maps the retry arguments of early versions of kazoo, which it still accepts, to the fields of KazooRetry."""


@dataclass
class Options:
    """The checked arguments of a client. The page on the client's API says what each one does.

    Raises ConfigurationError, or another BadInput, for an argument that cannot be used.
    """

    hosts: Hosts = LOCAL
    timeout: float = 10.0
    client_id: tuple[int, bytes] | None = None
    handler: object = None  # kazoo's choice of threads or greenlets; only its default is accepted
    default_acl: Sequence[AnyACL] | None = None
    auth_data: Iterable[tuple[str, str]] | None = None
    sasl_options: Mapping[str, str] | None = None
    read_only: bool | None = False
    randomize_hosts: bool = True
    connection_retry: Any = None
    command_retry: Any = None
    logger: logging.Logger | None = None
    keyfile: str | None = None
    keyfile_password: str | None = None
    certfile: str | None = None
    ca: str | None = None
    use_ssl: bool = False
    verify_certs: bool = True
    check_hostname: bool = False
    # kazoo does not have the last three arguments.
    tls: ssl.SSLContext | None = None
    name: str = ""
    patience: float = 15.0

    def __post_init__(self) -> None:
        self._check_timeouts()
        if self.handler is not None and not isinstance(self.handler, SequentialThreadingHandler):
            raise ConfigurationError("leave out `handler`: this client runs on asyncio, with callbacks in their order")
        self._check_client_id()
        if self.default_acl:
            access_list(self.default_acl)  # Raises TypeError if it is not an ACL.

        # The client uses these attributes, which are derived from the arguments.
        self.credentials, self.sasl = self._read_logins()
        self.context = self.tls  # The TLS context, or None for plain sockets.
        if self.use_ssl and self.tls is None:
            self.context = self._make_tls_context()
        # These two are KazooRetry objects: one for the attempts to connect, and one for `zk.retry`.
        self.reconnecting = retry_from("connection_retry", self.connection_retry or DEFAULT_CONNECTION_RETRY)
        self.repeating = retry_from("command_retry", self.command_retry or DEFAULT_COMMAND_RETRY)
        self.log = self.logger or logging.getLogger("consensus_lab.zookeeper.client")

    def _check_timeouts(self) -> None:
        max_seconds = MAX_INT / 1000  # The session timeout is sent in milliseconds, as a 32-bit number.
        if not isinstance(self.timeout, int | float) or not 0.001 <= self.timeout <= max_seconds:
            raise ConfigurationError(
                f"timeout is a number of seconds, such as 10.0, from 0.001 to {max_seconds}, not {shown(self.timeout)}"
            )
        try:
            seconds("patience", self.patience)
        except (TypeError, ValueError) as error:
            raise ConfigurationError(*error.args) from None

    def _check_client_id(self) -> None:
        """Raise ConfigurationError unless `client_id` is None, or a pair of a session id and a password."""
        match self.client_id:
            case None:
                pass
            case (int(session_id), bytes()) if session_id == int64(session_id):
                pass  # It is an id that fits into 64 bits, and a password.
            case _:
                raise ConfigurationError("client_id is a session's number and password: write client_id=old.client_id")

    def _read_logins(self) -> tuple[list[tuple[str, str]], Callable[[], DigestMd5Client] | None]:
        """Return the pairs of scheme and credential for `add_auth`, and the SASL login if there is one.

        As in kazoo, the SASL login may be given in `sasl_options`, or in `auth_data` with the scheme "sasl".
        """
        credentials = []
        sasl_logins = [] if self.sasl_options is None else [self.sasl_options]
        for pair in self.auth_data or ():
            match pair:
                case ("sasl", str(credential)):
                    user, _, password = credential.partition(":")
                    sasl_logins.append({"username": user, "password": password})
                case (str(scheme), str(credential)):
                    credentials.append((scheme, credential))
                case _:
                    # The message does not quote the value, because it may contain a password.
                    raise ConfigurationError("auth_data is a list of pairs: write [('digest', 'alice:secret')]")
        if len(sasl_logins) > 1:
            raise ConfigurationError("there are several logins for SASL: give one, in sasl_options")
        sasl = sasl_login(sasl_logins[0]) if sasl_logins else None
        return credentials, sasl

    def _make_tls_context(self) -> ssl.SSLContext:
        """Build the TLS context from kazoo's arguments."""
        if self.check_hostname and not self.verify_certs:
            raise ConfigurationError("check_hostname=True needs verify_certs=True")
        if self.keyfile and not self.certfile:
            raise ConfigurationError("keyfile needs certfile, the certificate of that key")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = self.check_hostname
        context.verify_mode = ssl.CERT_REQUIRED if self.verify_certs else ssl.CERT_NONE
        try:
            if self.ca:
                context.load_verify_locations(self.ca)
            else:
                context.load_default_certs()
        except OSError as error:
            raise ConfigurationError(f"ca must be a PEM file with certificates; {self.ca}: {error}") from None
        try:
            if self.certfile:
                # Pass "" instead of None, or OpenSSL would ask for the password at the terminal.
                context.load_cert_chain(self.certfile, self.keyfile, self.keyfile_password or "")
        except OSError as error:
            raise ConfigurationError(
                "certfile and keyfile must be PEM files that belong together, with keyfile_password if the key has "
                f"one; {self.certfile}, {self.keyfile or self.certfile}: {error}"
            ) from None
        return context


def read_options(*args: Any, **kwargs: Any) -> Options:
    """Like `Options(...)`, but accept kazoo's old names, and suggest the right name for a misspelled one."""
    retry_settings = {}
    for old_name, field_name in OLD_NAMES.items():
        if old_name in kwargs:
            retry_settings[field_name] = kwargs.pop(old_name)
    if retry_settings:
        # The old arguments apply to each retry that is not given explicitly.
        for name in ("connection_retry", "command_retry"):
            kwargs[name] = kwargs.get(name) or {"max_tries": None, **retry_settings}

    known_names = [field.name for field in fields(Options)]
    for name in kwargs:
        if name not in known_names:
            similar = difflib.get_close_matches(name, known_names, 1)
            advice = f"did you mean {similar[0]}?" if similar else f"there are {', '.join(known_names)}"
            raise TypeError(f"a client has no argument {cited(name)}; {advice}")
    return Options(*args, **kwargs)


def connect_string(hosts: Hosts) -> str:
    """Return the servers as one connect string.

    As in kazoo, the last element of a list may be the chroot: ``["a", "b", "/app"]`` becomes ``a,b/app``.
    """
    if isinstance(hosts, str):
        return hosts
    if not isinstance(hosts, list | tuple) or not all(isinstance(host, str) for host in hosts):
        raise ConfigurationError(f"write servers as 'a:2181,b:2181' or ['a:2181', 'b:2181'], not {shown(hosts)}")
    return ",".join(hosts).replace(",/", "/")


def parse_hosts(hosts: Hosts) -> ConnectStringParser:
    """Parse the servers and the chroot. As in kazoo, extra slashes in the chroot do not matter."""
    text = connect_string(hosts)
    servers, slash, chroot = text.partition("/")
    if servers and slash:
        text = servers + tidy(chroot)
    return ConnectStringParser(text)


# -- kazoo's `sasl_options` --------------------------------------------------------------------------------------------
# The client supports only the SASL mechanism DIGEST-MD5, which needs nothing but a user and a password.

MECHANISM = "DIGEST-MD5"
REQUIRED_SASL_OPTIONS = ("username", "password")


def sasl_login(options: Mapping[str, str]) -> Callable[[], DigestMd5Client]:
    """Return a function that begins a SASL exchange with a server. Raises BadInput for wrong options."""
    mechanism = options.get("mechanism", MECHANISM)
    if mechanism != MECHANISM:
        raise BadInput(f"sasl_options: the mechanism {cited(mechanism)} is not supported, only {MECHANISM}")
    missing = [name for name in REQUIRED_SASL_OPTIONS if name not in options]
    unknown = options.keys() - {"mechanism", "service", *REQUIRED_SASL_OPTIONS}
    if missing or unknown:
        problem = f"{missing[0]} is missing" if missing else f"there is no option {cited(min(unknown))}"
        raise BadInput(f"sasl_options: {problem}; write {{'username': 'alice', 'password': 'secret'}}")
    user = options["username"]
    password = options["password"]
    service = options.get("service", "zookeeper")

    def begin_exchange() -> DigestMd5Client:
        nonce = token_hex(30)  # Each exchange needs a fresh one.
        return DigestMd5Client(user, password, service, REALM, nonce)

    return begin_exchange
