"""Decides at which addresses a server listens: on loopback, unless the user has said otherwise.

The admin and metrics ports use loopback unless their address is named. So do the ports for clients, unless their
address is named, or a line server.N has a host other than loopback. The ports between members are at the host in the
member's own line, which is always named.
"""

import re
import socket
from collections.abc import Collection
from ipaddress import ip_address

from consensus_lab.zookeeper.serve.configuration.settings import listening_host

IPV4_LOOPBACK = "127.0.0.1"
IPV6_LOOPBACK = "::1"
WILDCARD = "0.0.0.0"
LOOPBACK_NAME = re.compile(r"(.+\.)?localhost\.?|localhost\.localdomain|ip6-localhost", re.IGNORECASE)

Hosts = tuple[str, ...]
"""The addresses at which one port listens. A wildcard is always the only one."""


def hosts_for(named: str | None, port: int) -> Hosts:
    """Return the addresses for a port. `named` is the address that the user has named for it, if any.

    A client may resolve localhost to either loopback address first, and Windows takes seconds to find out that nobody
    listens there. So the server uses both, except for port 0, for which each address would get another free port.
    """
    if named is not None and named.lower() != "localhost":
        return (named,)
    if port != 0 and _has_ipv6_loopback():
        return (IPV4_LOOPBACK, IPV6_LOOPBACK)
    return (IPV4_LOOPBACK,)


def hosts_for_clients(named: str | None, port: int, own_hosts: Collection[str], all_hosts: Collection[str]) -> Hosts:
    """Return the addresses for a client port, given the hosts in this server's line server.N and in all such lines."""
    if named is not None:
        return hosts_for(named, port)
    if not all(map(is_loopback, all_hosts)):
        return (WILDCARD,)
    loopback = hosts_for(None, port)
    # A client that follows /zookeeper/config, as Curator does, uses the host in the line, which may be 127.0.0.2.
    others = {host for host in own_hosts if host not in loopback and not LOOPBACK_NAME.fullmatch(host)}
    return (*loopback, *sorted(others))


def is_wildcard(host: str) -> bool:
    return listening_host(host) is None


def is_loopback(host: str) -> bool:
    """Return whether a host is loopback by its spelling. A name that merely resolves to it here is meant for others."""
    try:
        return ip_address(host).is_loopback
    except ValueError:
        return LOOPBACK_NAME.fullmatch(host) is not None


def described(hosts: Hosts) -> str:
    return "every address" if is_wildcard(hosts[0]) else " and ".join(hosts)


def reach(hosts: Hosts, key: str) -> str:
    """Say for the log where a port listens. If that is loopback, add how this key opens it to others."""
    if all(map(is_loopback, hosts)):
        remedy = f"another host for clients in {key}" if key.startswith("server.") else f"{key}={WILDCARD} in zoo.cfg"
        return f"{described(hosts)}, for this machine only; {remedy} opens it to others"
    return described(hosts)


def _has_ipv6_loopback() -> bool:
    try:
        with socket.socket(socket.AF_INET6) as probe:
            probe.bind((IPV6_LOOPBACK, 0))
    except OSError:
        return False
    return True
