"""Checks that the certificate of another server belongs to the host at the other end of the connection.

Both ends check this. The certificate must name the address or the host name in ``server.N``. A caller's host name is
not known, so the name that DNS has for its address counts instead. (Apache: ZKTrustManager.java,
ZKHostnameVerifier.java.)
"""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Iterable, Mapping
from ipaddress import ip_address
from typing import Any

from consensus_lab.zookeeper.quorum.errors import PeerError


def belongs_to(certificate: Mapping[str, Any], host: str) -> bool:
    """Return whether a certificate names this address or host. The common name counts only without other names."""
    named = certificate.get("subjectAltName", ())
    try:
        address = ip_address(host.partition("%")[0])
    except ValueError:
        names = [name for kind, name in named if kind == "DNS"]
        if not named:
            names = [name for part in certificate.get("subject", ()) for kind, name in part if kind == "commonName"]
        return any(matches(name, host) for name in names)
    return any(ip_address(name) == address for kind, name in named if kind == "IP Address")


def matches(name: str, host: str) -> bool:
    """Return whether a name in a certificate matches a host. Its first part may be ``*``."""
    name, host = name.lower().rstrip("."), host.lower().rstrip(".")
    first, _, domain = name.partition(".")
    return name == host or (first == "*" and "." in domain and host.partition(".")[2] == domain)


async def examine(
    transport: asyncio.BaseTransport, hosts: Iterable[str], *, reverse_lookup: bool, setting: str
) -> None:
    """Check the certificate of a connection against its address and these host names. Raises PeerError."""
    secured = transport.get_extra_info("ssl_object")
    certificate = secured.getpeercert() if secured is not None else None
    if not certificate:
        return  # TLS decides whether a certificate is required
    peer = transport.get_extra_info("peername")
    if any(belongs_to(certificate, host) for host in (peer[0], *hosts)):
        return
    if reverse_lookup:
        name, _ = await asyncio.get_running_loop().getnameinfo(peer[:2], socket.NI_NUMERICSERV)
        if belongs_to(certificate, name):
            return
    raise PeerError(f"its certificate is for another host than {peer[0]}; {setting}=false accepts it")
