"""The settings of a server: its limits, its authentication and its features.

`zookeeper.serve` reads them from a configuration. The comment of each field names its
key in zoo.cfg, or its system property.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from consensus_lab.zookeeper.core.acl import (
    DigestProvider,
    IpProvider,
    Provider,
    SaslProvider,
)
from consensus_lab.zookeeper.wire.jute import MAX_BUFFER


class Now(NamedTuple):
    """The time of a request, on two clocks, in ms."""

    wall: int
    """The time since 1970, which is stored in nodes and transactions."""
    elapsed: int
    """The time on a monotonic clock, which decides when sessions expire."""


LEAST_PACKET_LIMIT = 64 * 1024 * 1024
"""The lowest value of `Settings.longest_packet`, in bytes.

Earlier versions, and their logs, may have transactions of this size.
"""

ALWAYS_AVAILABLE: dict[str, Provider] = {"ip": IpProvider(), "digest": DigestProvider()}
"""The default schemes. Their providers have no state, so all servers can share them."""


@dataclass(frozen=True, kw_only=True)
class Settings:
    """The settings, with Apache's defaults. Times are in ms."""

    server_id: int = 1  # myid; standalone servers are 1
    tick_time: int = 3000  # tickTime
    min_session_timeout: int = -1  # minSessionTimeout; -1 means 2 ticks
    max_session_timeout: int = -1  # maxSessionTimeout; -1 means 20 ticks

    longest_frame: int = MAX_BUFFER  # jute.maxbuffer, in bytes
    # largeRequestThreshold, in bytes. With -1, no request counts as large.
    large_request_threshold: int = -1
    # largeRequestMaxBytes: the total size of the large writes that are not applied yet.
    large_requests_most: int = 100 * 1024 * 1024

    # authProvider.N: the providers by the name of their scheme.
    providers: Mapping[str, Provider] = field(default_factory=ALWAYS_AVAILABLE.copy)
    # superUser: this provider gives a client its ids after a SASL exchange.
    sasl: SaslProvider = field(default_factory=SaslProvider)
    skip_acl: bool = False  # skipACL
    # enforce.auth.schemes, if enforce.auth.enabled is set.
    enforced_schemes: frozenset[str] = frozenset()
    allow_sasl_failed: bool = False  # allowSaslFailedClients

    enforce_quota: bool = False  # enforceQuota
    extended_types: bool = False  # extendedTypesEnabled: nodes with a time to live
    digest_enabled: bool = True  # digest.enabled
    reconfig_enabled: bool = False  # reconfigEnabled
    # closeSessionTxn.enabled: whether the log names a closed session's ephemeral nodes.
    close_session_txn: bool = True
    local_sessions: bool = False  # localSessionsEnabled; a standalone server has none
    local_sessions_upgrading: bool = False  # localSessionsUpgradingEnabled

    container_check_interval: int = 60_000  # znode.container.checkIntervalMs
    containers_per_minute: int = 10_000  # znode.container.maxPerMinute
    # znode.container.maxNeverUsedIntervalMs. With 0, a container may stay unused.
    container_never_used: int = 0

    @property
    def longest_packet(self) -> int:
        """The size limit for transactions and forwarded writes between servers.

        A transaction may be longer than its request, so Apache's servers allow twice
        `jute.maxbuffer`, too. See `requests.py` for why that is enough.
        """
        return max(LEAST_PACKET_LIMIT, 2 * self.longest_frame)

    def session_timeout(self, asked: int) -> int:
        """The timeout that a client gets if it asks for this one."""
        shortest = self.min_session_timeout
        if shortest == -1:
            shortest = 2 * self.tick_time
        longest = self.max_session_timeout
        if longest == -1:
            longest = 20 * self.tick_time
        return min(max(asked, shortest), longest)
