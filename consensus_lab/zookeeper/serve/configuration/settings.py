"""Every setting of this server: its key, its kind and its default, as in the ZooKeeper administrator's guide.

Keys are spelled in three ways, depending on where Apache reads them (server/quorum/QuorumPeerConfig.java):

    tickTime                a key of zoo.cfg
    zookeeper.snapCount     a system property, which zoo.cfg can also set, without the prefix: snapCount=1000
    jute.maxbuffer          a system property without that prefix, which Apache accepts only as a -D flag

`config.py` reads the values.
"""

import hashlib
import os
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, fields, replace
from ipaddress import ip_address
from pathlib import Path
from typing import Any, NamedTuple

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.serve.configuration.properties import (
    NOT_UTF8_HINT,
    QUOTATION_MARKS,
    Property,
    as_typed,
    is_utf8,
    trimmed,
    wide_sign_hint,
)

# -- kinds of values: how each is read, and which values are allowed ---------------------------------------------------

# The ranges of Java's int and long.
MIN_INT = -(2**31)
MAX_INT = 2**31 - 1
MAX_LONG = 2**63 - 1

HOUR = 3_600_000  # in ms
MS_PER_UNIT = {"ms": 1, "s": 1_000, "m": 60_000, "h": HOUR, "d": 24 * HOUR}

DEFAULT = object()
"""As the `fallback` of a `ValueKind`, this means that an invalid value is replaced by the setting's default."""


@dataclass(frozen=True, slots=True)
class ValueKind:
    """One kind of value that a setting can have, such as a port or a boolean."""

    read: Callable[[str], Any]
    """Parses a text, and raises ValueError if it is invalid."""
    allowed: str
    """Describes the valid texts, for an error message."""
    fallback: Any = DEFAULT
    """What Apache's server uses if a system property is invalid: a value, or DEFAULT for the setting's default.

    With None, it refuses to start.
    """


def number(minimum: int = MIN_INT, maximum: int = MAX_INT) -> ValueKind:
    """Return the `ValueKind` of a decimal integer in this range, in the syntax of Java's Long.parseLong."""

    def read(text: str) -> int:
        if not re.fullmatch(r"[+-]?[0-9]{1,19}", text) or not minimum <= int(text) <= maximum:
            raise ValueError
        return int(text)

    if maximum < MAX_INT:
        return ValueKind(read, f"a whole number from {minimum} to {maximum}")
    if minimum > MIN_INT:
        return ValueKind(read, f"a whole number of at least {minimum}")
    return ValueKind(read, "a whole number")


def choice(**value_by_word: Any) -> ValueKind:
    """Return the `ValueKind` of a setting that is one of a few words, in upper or lower case.

    Each keyword is an allowed word, and its argument is the resulting value: ``choice(true=True, false=False)``.
    """
    lowercase_kind = exact_choice(**value_by_word)
    return ValueKind(lambda text: lowercase_kind.read(text.lower()), lowercase_kind.allowed)


def exact_choice(**value_by_word: Any) -> ValueKind:
    """Like `choice`, but case matters. For Apache, forceSync=NO is not the same as `no`, so fsync stays on."""

    def read(text: str) -> Any:
        if text not in value_by_word:
            raise ValueError
        return value_by_word[text]

    *other_words, last_word = value_by_word
    allowed = f"{', '.join(other_words)} or {last_word}" if other_words else last_word
    return ValueKind(read, allowed)


def parse_digest_algorithm(text: str) -> str:
    """Convert Java's name of a hash function, such as SHA-256, SHA3-256 or RipeMD160, to its name in hashlib."""
    name = text.lower().replace("/", "_")
    for spelling in (name.replace("-", "_"), name.replace("-", "")):  # hashlib has both sha3_256 and sha256
        try:
            if hashlib.new(spelling).digest_size:  # it is 0 for SHAKE, whose digests have no fixed length
                return spelling
        except ValueError:
            continue
    raise ValueError


def parse_size(text: str) -> int:
    """Parse a positive integer as Java's Integer.decode does, which also accepts ``0xfffff``."""
    is_hexadecimal = text.lower().startswith("0x")
    size = int(text, 16) if is_hexadecimal else number(1).read(text)
    if not 0 < size <= MAX_INT:
        raise ValueError
    return size


def parse_fraction(text: str) -> float:
    """Parse a fraction or a probability."""
    fraction = float(text)
    if not 0 <= fraction <= 1:
        raise ValueError
    return fraction


def parse_interval(text: str) -> int:
    """Parse a duration such as ``10m``, and return it in ms.

    A number without a unit means hours, and a negative duration becomes 0 (common/Time.java).
    """
    match = re.fullmatch(r"(?P<amount>-?[0-9]{1,12})(?P<unit>ms|[smhd])?", text.lower())
    if not match:
        raise ValueError
    amount = max(int(match["amount"]), 0)
    unit = match["unit"] or "h"
    return amount * MS_PER_UNIT[unit]


def parse_address(text: str) -> str:
    """Parse a host name or an IP address, which must not contain blanks. An empty one means loopback, as in Java."""
    if re.search(r"\s", text):
        raise ValueError
    host = text.removeprefix("[").removesuffix("]")  # an IPv6 address may be written in brackets
    return host or "127.0.0.1"


def listening_host(address: str | None) -> str | None:
    """Return the host to bind a listening socket to, or None for every address. As in Java, 0.0.0.0 and :: mean all."""
    if address is None:
        return None
    try:
        is_wildcard = ip_address(address).is_unspecified
    except ValueError:  # it is a host name
        return address
    return None if is_wildcard else address


def folder(text: str) -> Path:
    """Parse the path of a folder or a file. Raises ValueError if it is empty or has a zero byte.

    Java always reads zoo.cfg as ISO 8859-1. So for dataDir=/var/josé in UTF-8, Apache's server uses the folder
    /var/josÃ©. Here the path means what the user typed, unless only the other folder exists.
    """
    if not text or "\0" in text:
        raise ValueError
    java_path = Path(os.fsdecode(text.encode("utf-8", "surrogatepass")))  # the same file name in every locale
    if not is_utf8(text):  # Java's reading is the only one
        return java_path
    typed_path = Path(os.fsdecode(text.encode("latin-1")))
    if java_path.exists() and not typed_path.exists():
        return java_path
    return typed_path


def login_file(text: str) -> Path:
    """Parse java.security.auth.login.config, which is a path or a URL. Java accepts one more ``=`` in front of it."""
    return folder(text.removeprefix("=").removeprefix("file://").removeprefix("file:"))


def parse_list(text: str) -> tuple[str, ...]:
    """Parse a comma-separated list. Empty items are dropped."""
    items = [trimmed(item) for item in text.split(",")]
    return tuple(item for item in items if item)


# The kinds of values. Each has a function that parses a text, and a description of the valid texts.
FLAG = replace(choice(true=True, false=False), fallback=False)  # Java reads anything but "true" as false
YES_NO = exact_choice(yes=True, no=False)
PORT = number(0, 65535)
PORT_OR_NONE = ValueKind(number(MIN_INT, 65535).read, "a port up to 65535, or 0 for none")
COUNT = number(0)
MILLISECONDS = number(0)
LIMIT = ValueKind(number().read, "a whole number, 0 or less for no limit")
SIZE = ValueKind(parse_size, "a whole number of at least 1, in decimal or as in 0xfffff")
FRACTION = ValueKind(parse_fraction, "a number from 0 to 1")
# With `fallback=None`, an invalid name keeps the server from starting.
DIGEST = ValueKind(parse_digest_algorithm, "a hash function such as SHA1, SHA-256 or SHA3-256", fallback=None)
INTERVAL = ValueKind(parse_interval, "a number of hours, or a time such as 90m or 12h")
FOLDER = ValueKind(folder, "the path of a folder")
FILE = ValueKind(folder, "the path of a file")  # `folder` parses any path
LOGIN_FILE = ValueKind(login_file, "the path of a file")
TEXT = ValueKind(str, "any text")
ADDRESS = ValueKind(parse_address, "a host name or an IP address")
WORD_LIST = ValueKind(parse_list, "a comma-separated list of words")

COMPRESSION_METHODS = {"gz": "gz", "snappy": "snappy", "": ""}
COMPRESSION = ValueKind(choice(**COMPRESSION_METHODS).read, "gz, snappy, or nothing for no compression")

DEFAULT_METRICS = "org.apache.zookeeper.metrics.impl.DefaultMetricsProvider"
NO_METRICS = "org.apache.zookeeper.metrics.impl.NullMetricsProvider"
PROMETHEUS = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"
METRICS = exact_choice(**{class_name: class_name for class_name in (DEFAULT_METRICS, NO_METRICS, PROMETHEUS)})


# -- the settings, each with its kind ----------------------------------------------------------------------------------

CLIENT_AUTH = choice(need="need", want="want", none="none")


def setting(key: str, kind: ValueKind, default: Any = None) -> Any:
    """Declare a dataclass field whose value comes from this key of zoo.cfg, and is parsed by `kind`."""
    return field(default=default, metadata={"key": key, "kind": kind})


@dataclass(frozen=True, slots=True)
class TlsSettings:
    """The TLS settings for one kind of connection: those of clients, or those between the servers of an ensemble."""

    prefix: str  # comes before each key below, as in ssl.quorum.keyStore.location
    switches: tuple[str, ...]  # the keys that turn TLS on for these connections
    key_store: Path | None = setting("keyStore.location", FILE)
    key_store_password: str = setting("keyStore.password", TEXT, "")
    key_store_password_path: Path | None = setting("keyStore.passwordPath", FILE)
    key_store_type: str | None = setting("keyStore.type", TEXT)
    trust_store: Path | None = setting("trustStore.location", FILE)
    trust_store_password: str = setting("trustStore.password", TEXT, "")
    trust_store_password_path: Path | None = setting("trustStore.passwordPath", FILE)
    trust_store_type: str | None = setting("trustStore.type", TEXT)
    client_auth: str = setting("clientAuth", CLIENT_AUTH, "need")
    protocols: tuple[str, ...] = setting("enabledProtocols", WORD_LIST, ())
    protocol: str | None = setting("protocol", TEXT)
    cipher_suites: tuple[str, ...] = setting("ciphersuites", WORD_LIST, ())
    check_crl: bool = setting("crl", FLAG, False)
    check_ocsp: bool = setting("ocsp", FLAG, False)
    context_supplier: str | None = setting("context.supplier.class", TEXT)


CLIENT_TLS = TlsSettings(prefix="ssl.", switches=("secureClientPort", "zookeeper.client.portUnification"))
QUORUM_TLS = TlsSettings(prefix="ssl.quorum.", switches=("zookeeper.sslQuorum", "zookeeper.portUnification"))


@dataclass(frozen=True, slots=True, kw_only=True)
class Settings:
    """The settings of one server. Times are in milliseconds unless the name says otherwise.

    `setting` takes the key in zoo.cfg, the kind of its value, and its default. `number(1)` is an integer of at least 1.
    """

    # -- addresses and folders -----------------------------------------------------------------------------------------
    # An address is None unless the user has named it. `listening.py` decides what the server does then.
    data_dir: Path = setting("dataDir", FOLDER)
    data_log_dir: Path | None = setting("dataLogDir", FOLDER)
    client_port: int | None = setting("clientPort", PORT)
    client_port_address: str | None = setting("clientPortAddress", ADDRESS)
    secure_client_port: int | None = setting("secureClientPort", PORT)
    secure_client_port_address: str | None = setting("secureClientPortAddress", ADDRESS)
    listen_backlog: int = setting("clientPortListenBacklog", number(), -1)  # -1: our own default

    # -- sessions and limits -------------------------------------------------------------------------------------------
    tick_time: int = setting("tickTime", number(1), 3000)
    min_session_timeout: int = setting("minSessionTimeout", number(-1), -1)  # -1: 2 ticks
    max_session_timeout: int = setting("maxSessionTimeout", number(-1), -1)  # -1: 20 ticks
    max_client_cnxns: int = setting("maxClientCnxns", LIMIT, 60)
    max_cnxns: int = setting("zookeeper.maxCnxns", LIMIT, 0)
    keep_alive: bool = setting("zookeeper.clientTcpKeepAlive", FLAG, False)
    quorum_keep_alive: bool = setting("zookeeper.tcpKeepAlive", FLAG, False)  # on connections for elections
    connect_timeout: int = setting("zookeeper.cnxTimeout", number(1), 5000)  # in ms, to another member
    sessionless_timeout: int = setting("zookeeper.nio.sessionlessCnxnTimeout", MILLISECONDS, 10_000)
    max_buffer: int = setting("jute.maxbuffer", SIZE, 0xFFFFF)
    outstanding_limit: int = setting("zookeeper.globalOutstandingLimit", number(1), 1000)
    max_buffer_extra: int | None = setting("zookeeper.jute.maxbuffer.extrasize", SIZE)  # accepted, but unused
    large_request_threshold: int = setting("zookeeper.largeRequestThreshold", number(-1), -1)  # -1: none is large
    large_requests_most: int = setting("zookeeper.largeRequestMaxBytes", COUNT, 100 * 1024 * 1024)

    # -- throttles -----------------------------------------------------------------------------------------------------
    # New connections take tokens from a bucket that is refilled over time. With 0 tokens, this throttle is off.
    throttle_tokens: int = setting("zookeeper.connection_throttle_tokens", COUNT, 0)
    throttle_fill_time: int = setting("zookeeper.connection_throttle_fill_time", number(1), 1)
    throttle_fill_count: int = setting("zookeeper.connection_throttle_fill_count", number(1), 1)
    throttle_freeze_time: int = setting("zookeeper.connection_throttle_freeze_time", number(-1), -1)
    throttle_drop_increase: float = setting("zookeeper.connection_throttle_drop_increase", FRACTION, 0.02)
    throttle_drop_decrease: float = setting("zookeeper.connection_throttle_drop_decrease", FRACTION, 0.002)
    throttle_decrease_ratio: float = setting("zookeeper.connection_throttle_decrease_ratio", FRACTION, 0.0)
    # If this is on, each kind of session takes as many of the throttle's tokens as its weight below says.
    throttle_weighed: bool = setting("zookeeper.connection_throttle_weight_enabled", FLAG, False)
    throttle_global_weight: int = setting("zookeeper.connection_throttle_global_session_weight", number(1), 3)
    throttle_renew_weight: int = setting("zookeeper.connection_throttle_renew_session_weight", number(1), 2)
    throttle_local_weight: int = setting("zookeeper.connection_throttle_local_session_weight", number(1), 1)
    # The second throttle limits the requests in progress. 0 turns it off.
    request_throttle_most: int = setting("zookeeper.request_throttle_max_requests", COUNT, 0)
    request_throttle_stall: int = setting("zookeeper.request_throttle_stall_time", MILLISECONDS, 100)  # unused
    request_throttle_drop_stale: bool = setting("zookeeper.request_throttle_drop_stale", FLAG, True)
    stale_connection_check: bool = setting("zookeeper.request_stale_connection_check", FLAG, True)
    stale_latency_check: bool = setting("zookeeper.request_stale_latency_check", FLAG, False)
    throttled_op_wait: int = setting("zookeeper.throttled_op_wait_time", MILLISECONDS, 0)

    # -- files ---------------------------------------------------------------------------------------------------------
    # `setting` takes the key in zoo.cfg, the kind of its value, and its default. `number(-1)` allows -1 or more.
    snap_count: int = setting("zookeeper.snapCount", number(), 100_000)
    snap_size_limit_kb: int = setting("zookeeper.snapSizeLimitInKb", number(-1, MAX_LONG), 4_194_304)
    log_size_limit_kb: int = setting("zookeeper.txnLogSizeLimitInKb", number(-1, MAX_LONG), -1)
    prealloc_kb: int = setting("zookeeper.preAllocSize", COUNT, 65_536)
    force_sync: bool = setting("zookeeper.forceSync", YES_NO, True)
    fsync_warning: int = setting("zookeeper.fsync.warningthresholdms", MILLISECONDS, 1000)
    max_batch_size: int = setting("zookeeper.maxBatchSize", COUNT, 1000)
    snapshot_compression: str = setting("zookeeper.snapshot.compression.method", COMPRESSION, "")
    trust_empty_snapshot: bool = setting("zookeeper.snapshot.trust.empty", FLAG, False)
    autocreate_data_dir: bool = setting("zookeeper.datadir.autocreate", FLAG, True)
    # Whether a server without data counts as new. If this is not set, it does, but a member votes with care.
    autocreate_database: bool | None = setting("zookeeper.db.autocreate", FLAG)
    purge_retain: int = setting("autopurge.snapRetainCount", number(), 3)  # how many snapshots a purge keeps
    purge_interval: int = setting("autopurge.purgeInterval", INTERVAL, 0)  # 0: old files are never purged
    serialize_last_zxid: bool = setting("zookeeper.serializeLastProcessedZxid.enabled", FLAG, True)

    # -- handling of requests ------------------------------------------------------------------------------------------
    digest_enabled: bool = setting("zookeeper.digest.enabled", FLAG, True)
    extended_types: bool = setting("zookeeper.extendedTypesEnabled", FLAG, False)
    skip_acl: bool = setting("zookeeper.skipACL", YES_NO, False)
    enforce_quota: bool = setting("zookeeper.enforceQuota", FLAG, False)
    close_session_txn: bool = setting("zookeeper.closeSessionTxn.enabled", FLAG, True)
    super_digest: str | None = setting("zookeeper.DigestAuthenticationProvider.superDigest", TEXT)
    digest_algorithm: str = setting("zookeeper.DigestAuthenticationProvider.digestAlg", DIGEST, "sha1")
    digest_auth: bool = setting("zookeeper.DigestAuthenticationProvider.enabled", FLAG, True)
    x509_super_user: str | None = setting("zookeeper.X509AuthenticationProvider.superUser", TEXT)
    enforce_auth: bool = setting("zookeeper.enforce.auth.enabled", FLAG, False)
    enforce_auth_schemes: tuple[str, ...] = setting("zookeeper.enforce.auth.schemes", WORD_LIST, ())
    require_sasl: bool = setting("zookeeper.sessionRequireClientSASLAuth", FLAG, False)
    allow_sasl_failed: bool = setting("zookeeper.allowSaslFailedClients", FLAG, False)
    leader_serves: bool = setting("zookeeper.leaderServes", YES_NO, True)
    concurrent_snapshots: int = setting("zookeeper.leader.maxConcurrentSnapSyncs", number(1), 10)
    election_bind_retry: int = setting("zookeeper.electionPortBindRetry", COUNT, 3)
    read_only_mode: bool = setting("readonlymode.enabled", FLAG, False)
    reconfig_enabled: bool = setting("reconfigEnabled", FLAG, False)
    container_interval: int = setting("znode.container.checkIntervalMs", number(1), 60_000)
    container_per_minute: int = setting("znode.container.maxPerMinute", number(1), 10_000)
    # After this time, a container that has never had a child is deleted. 0 means never.
    container_never_used: int = setting("znode.container.maxNeverUsedIntervalMs", number(0, MAX_LONG), 0)

    # -- interfaces for operators --------------------------------------------------------------------------------------
    # `setting` takes the key in zoo.cfg, the kind of its value, and its default. `number(1)` allows 1 or more.
    four_letter_words: tuple[str, ...] | None = setting("zookeeper.4lw.commands.whitelist", WORD_LIST)
    admin: bool = setting("zookeeper.admin.enableServer", FLAG, True)
    admin_address: str | None = setting("zookeeper.admin.serverAddress", ADDRESS)
    admin_port: int = setting("zookeeper.admin.serverPort", PORT, 8080)
    admin_https: bool = setting("zookeeper.admin.forceHttps", FLAG, False)
    admin_port_unification: bool = setting("zookeeper.admin.portUnification", FLAG, False)  # HTTP and HTTPS
    admin_client_auth: bool = setting("zookeeper.admin.needClientAuth", FLAG, False)
    admin_url: str = setting("zookeeper.admin.commandURL", TEXT, "/commands")
    admin_snapshot: bool = setting("zookeeper.admin.snapshot.enabled", FLAG, True)
    admin_restore: bool = setting("zookeeper.admin.restore.enabled", FLAG, True)
    admin_rate_interval: int = setting("zookeeper.admin.rateLimiterIntervalInMS", MILLISECONDS, 300_000)
    audit: bool = setting("zookeeper.audit.enable", FLAG, False)
    # This monitor notices when the server stalls. It logs a pause above `pause_logged`, and warns above `pause_warned`.
    pause_monitor: bool = setting("jvm.pause.monitor", FLAG, False)
    pause_interval: int = setting("jvm.pause.sleep.time.ms", number(1), 500)
    pause_logged: int = setting("jvm.pause.info-threshold.ms", number(0, MAX_LONG), 1000)
    pause_warned: int = setting("jvm.pause.warn-threshold.ms", number(0, MAX_LONG), 10_000)
    metrics_class: str = setting("metricsProvider.className", METRICS, DEFAULT_METRICS)
    metrics_address: str | None = setting("metricsProvider.httpHost", ADDRESS)
    metrics_port: int = setting("metricsProvider.httpPort", PORT, 7000)
    metrics_of_process: bool = setting("metricsProvider.exportJvmInfo", FLAG, True)

    # -- TLS -----------------------------------------------------------------------------------------------------------
    tls: TlsSettings = CLIENT_TLS
    certificate_reload: bool = setting("zookeeper.client.certReload", FLAG, False)
    port_unification: bool = setting("zookeeper.client.portUnification", FLAG, False)  # TLS on clientPort, too
    verify_clients: bool = setting("zookeeper.ssl.clientHostnameVerification", FLAG, False)
    tls_provider: str = setting("zookeeper.ssl.authProvider", TEXT, "x509")

    # -- TLS between the servers of an ensemble ------------------------------------------------------------------------
    quorum_tls: TlsSettings = QUORUM_TLS
    quorum_verify_hosts: bool = setting("zookeeper.ssl.quorum.hostnameVerification", FLAG, True)
    quorum_verify_callers: bool = setting("zookeeper.ssl.quorum.clientHostnameVerification", FLAG, True)
    quorum_reverse_lookup: bool = setting("zookeeper.ssl.quorum.allowReverseDnsLookup", FLAG, True)

    # -- SASL ----------------------------------------------------------------------------------------------------------
    jaas_file: Path | None = setting("java.security.auth.login.config", LOGIN_FILE)
    jaas_section: str = setting("zookeeper.sasl.serverconfig", TEXT, "Server")
    sasl_super_password: str | None = setting("zookeeper.SASLAuthenticationProvider.superPassword", TEXT)
    sasl_public_user: str | None = setting("zookeeper.letAnySaslUserDoX", TEXT)

    @property
    def timeouts(self) -> tuple[int, int]:
        """The minimum and the maximum session timeout that clients can get, in ms. A setting of -1 follows tickTime."""
        minimum = 2 * self.tick_time if self.min_session_timeout == -1 else self.min_session_timeout
        maximum = 20 * self.tick_time if self.max_session_timeout == -1 else self.max_session_timeout
        return minimum, maximum

    @property
    def client_ports(self) -> Iterator[tuple[str, str | None, int | None]]:
        """The key, the address and the number of each port for clients."""
        yield "clientPort", self.client_port_address, self.client_port
        yield "secureClientPort", self.secure_client_port_address, self.secure_client_port

    @property
    def may_start_empty(self) -> bool:
        return self.autocreate_database is not False

    @property
    def snapshot_dir(self) -> Path:
        return self.data_dir / "version-2"

    @property
    def log_dir(self) -> Path:
        return (self.data_log_dir or self.data_dir) / "version-2"


# -- finding the field of a key ----------------------------------------------------------------------------------------


class KeyTarget(NamedTuple):
    """The field in which a key's value is stored, and the kind that parses the value.

    The name of a field of `TlsSettings` includes the prefix of its instance, as in "ssl.quorum.key_store".
    """

    field_name: str
    kind: ValueKind


def _declared_settings() -> Iterator[tuple[str, KeyTarget, Any]]:
    """Yield three things for each field that was declared with `setting`: its key, its `KeyTarget` and its default.

    The TLS fields are yielded twice, with the prefix for clients and with the prefix for connections between servers.
    """
    for declared in fields(Settings):
        if declared.metadata:  # `setting` has put the key and the kind there
            target = KeyTarget(declared.name, declared.metadata["kind"])
            yield declared.metadata["key"], target, declared.default
    for tls in (CLIENT_TLS, QUORUM_TLS):
        for declared in fields(tls):
            if declared.metadata:
                target = KeyTarget(tls.prefix + declared.name, declared.metadata["kind"])
                yield f"zookeeper.{tls.prefix}{declared.metadata['key']}", target, declared.default


KINDS: dict[str, KeyTarget] = {key: target for key, target, _ in _declared_settings()}
"""Maps each key of `Settings` to its field and its kind."""

DEFAULTS: dict[str, Any] = {target.field_name: default for _, target, default in _declared_settings()}
"""Maps the name of each field to its default value."""

READ_FROM_ZOO_CFG = frozenset(
    key
    for key in KINDS
    if re.match(r"(data|client|secureClient|tick|min|max|reconfig|autopurge|jvm\.pause|metricsProvider)", key)
)
"""The keys that Apache's server reads from zoo.cfg itself. It treats all others as system properties."""


def settings_of(values: dict[str, Any]) -> Settings:
    """Make the settings from the values of their fields, which are named as in `KeyTarget`."""
    tls = replace(CLIENT_TLS, **_values_under(CLIENT_TLS.prefix, values))
    quorum_tls = replace(QUORUM_TLS, **_values_under(QUORUM_TLS.prefix, values))
    return Settings(tls=tls, quorum_tls=quorum_tls, **_values_under("", values))


def _values_under(prefix: str, values: dict[str, Any]) -> dict[str, Any]:
    """Select the values whose names are directly under a prefix, and strip that prefix from the names.

    The prefix "ssl." selects "ssl.protocol" as "protocol", but does not select "ssl.quorum.protocol".
    """
    selected = {}
    for full_name, value in values.items():
        field_name = full_name.removeprefix(prefix)
        if full_name.startswith(prefix) and "." not in field_name:
            selected[field_name] = value
    return selected


@dataclass(frozen=True, kw_only=True)
class QuorumSettings:
    """The keys for an ensemble, which count only in zoo.cfg. A standalone server checks their values, and ignores them.

    Limits are in ticks. Servers authenticate each other by certificates (TLS), passwords (SASL), both, or neither.
    """

    init_limit: int = setting("initLimit", number(1))
    sync_limit: int = setting("syncLimit", number(1))
    # The time in which a learner must reach its leader. With 0 or less, initLimit applies.
    connect_limit: int = setting("connectToLearnerMasterLimit", number(), 0)
    # Whether a single configured server runs standalone. If not, it forms an ensemble of one, which can grow later.
    may_stand_alone: bool = setting("standaloneEnabled", FLAG, True)
    listen_everywhere: bool = setting("quorumListenOnAllIPs", FLAG, False)
    # The port on which followers accept observers. With 0, observers connect to the leader.
    observer_port: int = setting("observerMasterPort", PORT_OR_NONE, 0)
    local_sessions: bool = setting("localSessionsEnabled", FLAG, False)
    local_sessions_upgrading: bool = setting("localSessionsUpgradingEnabled", FLAG, False)

    tls: bool = setting("sslQuorum", FLAG, False)  # connect with TLS, and refuse connections without it
    port_unification: bool = setting("portUnification", FLAG, False)  # accept connections with and without TLS
    certificate_reload: bool = setting("sslQuorumReloadCertFiles", FLAG, False)
    sasl: bool = setting("quorum.auth.enableSasl", FLAG, False)
    demand_sasl: bool = setting("quorum.auth.serverRequireSasl", FLAG, False)  # refuse callers without a password
    prove_sasl: bool = setting("quorum.auth.learnerRequireSasl", FLAG, False)  # offer a password to other servers
    # Two sections of the jaas file: the one with the users who may connect, and the one with this server's own user.
    server_section: str = setting("quorum.auth.server.saslLoginContext", TEXT, "QuorumServer")
    learner_section: str = setting("quorum.auth.learner.saslLoginContext", TEXT, "QuorumLearner")  # its own user


QUORUM_KEYS: dict[str, ValueKind] = {
    **{declared.metadata["key"]: declared.metadata["kind"] for declared in fields(QuorumSettings)},
    "electionAlg": ValueKind(number(3, 3).read, "3, the only election algorithm"),
    "peerType": choice(participant="participant", observer="observer"),
    "syncEnabled": FLAG,
    "dynamicConfigFile": TEXT,
    "quorum.auth.kerberos.servicePrincipal": TEXT,
    "quorum.cnxn.threads.size": number(),
    "multiAddress.enabled": FLAG,
    "multiAddress.reachabilityCheckTimeoutMs": number(),
    "multiAddress.reachabilityCheckEnabled": FLAG,
    "oraclePath": TEXT,
}
"""The kind of each key for an ensemble: first the keys of `QuorumSettings`, and then those that have no field."""


def parse_value(item: Property, kind: ValueKind) -> Any:
    """Parse the value of a property. Raises BadInput, with the property's place, if the value is not of this kind."""
    try:
        value = kind.read(item.value)
    except ValueError:
        typed = as_typed(item.value)
        if item.is_garbled:
            hint = NOT_UTF8_HINT
        elif typed.startswith(tuple(QUOTATION_MARKS)):
            hint = "; write it without quotation marks"
        elif "#" in typed:
            hint = "; write comments on their own lines"
        else:
            hint = wide_sign_hint(typed)
        raise BadInput(f"{item.where}: {item.key} is {typed!r}; allowed: {kind.allowed}{hint}") from None
    # The server would create this folder and start empty, while the user's data is in the folder that was meant.
    if kind is FOLDER and item.is_garbled and not os.path.exists(value):
        raise BadInput(f"{item.where}: {item.key} names no existing folder{NOT_UTF8_HINT}")
    return value
