"""Connects to another server of the ensemble, which may have several addresses, or says why that fails."""

from __future__ import annotations

import asyncio
import socket
import ssl
from collections.abc import Iterable

from consensus_lab.net.platforms.event_loop import error_text
from consensus_lab.zookeeper.serve.ensemble.network.resolver import Resolver
from consensus_lab.zookeeper.serve.security.handshakes import reason_of

Destination = tuple[str, int]
"""A host and a port."""


class Unreachable(Exception):
    """A server cannot be reached. The text has each address with its reason: ``zk2:3888: Connection refused``."""


async def first_to_answer(
    destinations: Iterable[Destination], resolver: Resolver, within: float
) -> tuple[socket.socket, Destination]:
    """Return a connection to the first destination that accepts, and that destination. Raises Unreachable.

    All are tried at once. One behind a broken network does not refuse, and would delay the others. Each address
    has `within` seconds.
    """
    calls = {asyncio.create_task(connect(each, resolver, within)): each for each in dict.fromkeys(destinations)}
    reasons = dict.fromkeys(calls, "")
    try:
        while calls:
            done, _ = await asyncio.wait(calls, return_when=asyncio.FIRST_COMPLETED)
            for call in done:
                destination, made = calls.pop(call), call.result()
                if isinstance(made, socket.socket):
                    return made, destination
                reasons[call] = made
        raise Unreachable("; at ".join(reasons.values()) or "any address: the configuration has none for it")
    finally:
        for call in calls:
            if not call.cancel() and not call.cancelled() and isinstance(spare := call.result(), socket.socket):
                spare.close()


async def connect(destination: Destination, resolver: Resolver, within: float) -> socket.socket | str:
    """Connect to one of the addresses that a host name resolves to. Return the socket, or why there is none."""
    host, port = destination
    try:
        addresses = await resolver.addresses(host)
    except OSError as error:
        return f"{written(destination)}: the name cannot be resolved: {reason_for(error)}"
    reasons = []
    for address in addresses:
        try:
            async with asyncio.timeout(within):
                return await connect_to(address, port)
        except (OSError, ValueError) as error:
            reason = f"no answer within {within:g} s" if isinstance(error, TimeoutError) else reason_for(error)
            reasons.append(f"{written(destination)}{f' ({address})' * (address != host)}: {reason}")
    return "; at ".join(sorted(reasons))


async def connect_to(address: str, port: int) -> socket.socket:
    """Connect to an IP address. Raises OSError."""
    called = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET)
    try:
        called.setblocking(False)
        await asyncio.get_running_loop().sock_connect(called, (address, port))
    except BaseException:
        called.close()
        raise
    return called


def written(destination: Destination) -> str:
    """Return a host and a port as they stand in zoo.cfg."""
    host, port = destination
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def reason_for(error: Exception) -> str:
    """Return why a connection has failed, without the numbers and the wording that asyncio adds."""
    if isinstance(error, ssl.SSLError):
        return f"TLS: {reason_of(error)}"
    if isinstance(error, socket.gaierror):
        return error.strerror or str(error)
    if isinstance(error, OSError) and error.errno:
        return error_text(error.errno)
    return str(error) or "it has closed the connection; see its log"
