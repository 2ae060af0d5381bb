"""Checks that the certificate of another server belongs to the host at the other end of the connection.

Both ends check this. The certificate must name the address or the host name in ``server.N``. A caller's host name is
not known, so the name that reverse DNS has for its address counts instead. Whoever owns an address can give it any
name, so that name must also lead back to the address. (Apache: ZKTrustManager.java, ZKHostnameVerifier.java.)
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from consensus_lab.zookeeper.quorum.errors import PeerError
from consensus_lab.zookeeper.serve.ensemble.calling import reason_for
from consensus_lab.zookeeper.serve.ensemble.network.resolver import Resolver, is_address, plain_address


def names_in(certificate: Mapping[str, Any]) -> list[tuple[str, str]]:
    """Return the kind and text of each name in a certificate. The last common name counts only without other names."""
    named = [(kind, name) for kind, name in certificate.get("subjectAltName", ()) if kind in ("DNS", "IP Address")]
    common = [name for part in certificate.get("subject", ()) for kind, name in part if kind == "commonName"]
    return named or [("IP Address" if is_address(name) else "DNS", name) for name in common[-1:]]


def belongs_to(certificate: Mapping[str, Any], host: str) -> bool:
    """Return whether a certificate names this address or host."""
    named = names_in(certificate)
    if is_address(host):
        addresses = [plain_address(name) for kind, name in named if kind == "IP Address" and is_address(name)]
        return plain_address(host) in addresses
    return any(matches(name, host) for kind, name in named if kind == "DNS")


def matches(name: str, host: str) -> bool:
    """Return whether a name in a certificate matches a host. Its first part may be ``*``."""
    name, host = name.lower().rstrip("."), host.lower().rstrip(".")
    first, _, domain = name.partition(".")
    return name == host or (first == "*" and "." in domain and host.partition(".")[2] == domain)


async def examine(
    certificate: Mapping[str, Any], address: str, host: str, resolver: Resolver | None, setting: str
) -> None:
    """Check a certificate against the address that shows it, and the host that was called there. Raises PeerError.

    For a caller, `host` is its address. Reverse DNS is asked only if no name is known, and only with a `resolver`.
    """
    if belongs_to(certificate, address) or belongs_to(certificate, host):
        return
    remark = ""
    if resolver is not None and is_address(host):
        try:
            name = await resolver.name(address)
            if not belongs_to(certificate, name):
                remark = f", whose name is {name}"
            elif address in map(plain_address, await resolver.addresses(name)):
                return
            else:
                remark = f", whose name {name} does not lead back to it"
        except OSError as error:
            remark = f", whose name cannot be confirmed ({reason_for(error)})"
    names = ", ".join(repr(name) for _, name in names_in(certificate)[:5]) or "no host"
    raise PeerError(f"its certificate is for {names}, and not for {host}{remark}; {setting}=false accepts it")
