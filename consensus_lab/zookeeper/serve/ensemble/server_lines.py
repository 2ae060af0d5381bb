"""Finds the lines ``server.N`` in zoo.cfg, or in the file that ``dynamicConfigFile`` names.

The line of this server may contain its address for clients, after a semicolon. (Apache: QuorumPeerConfig.java,
setupClientPort.)
"""

from __future__ import annotations

import re
import socket
from collections.abc import Iterable, Mapping
from dataclasses import replace

from consensus_lab.kernel.bad_input import BadInput
from consensus_lab.zookeeper.quorum.membership import Member, read_member
from consensus_lab.zookeeper.serve.configuration.properties import Property, read_properties
from consensus_lab.zookeeper.serve.configuration.settings import Settings
from consensus_lab.zookeeper.serve.configuration.value_kinds import folder, listening_host
from consensus_lab.zookeeper.serve.ensemble.config import EnsembleConfig

ABOUT_SERVERS = re.compile(r"(server|group|weight)\.|version$")
WITHOUT_DOT = re.compile(r"(group|weight)(?!\.)")
NUMBERED = re.compile(r"server\.\+?[0-9]+")
VERSION = re.compile(r"\.([0-9a-fA-F]{1,16})$")


def with_dynamic(given: Iterable[Property]) -> dict[str, Property]:
    """The keys of a configuration, with those of its dynamic configuration file, which lists the servers.

    The version of that list stands at the end of the file's name, as in zoo.cfg.dynamic.100000000. Raises BadInput.
    """
    values = {item.key: item for item in given}
    for item in values.values():
        if WITHOUT_DOT.match(item.key):
            raise BadInput(f"{item.where}: {item.key} has no dot and number, as in group.1=1:2:3 and weight.1=2")
    dynamic = values.get("dynamicConfigFile")
    if dynamic is None:
        return values
    for item in values.values():
        if item.key.partition(".")[0] in ("server", "group", "weight"):
            raise BadInput(f"{item.where}: {item.key} belongs into the file that dynamicConfigFile names")
    version = VERSION.search(dynamic.value)
    if version is not None:
        values["version"] = replace(dynamic, key="version", value=version[1])
    return values | {item.key: item for item in read_dynamic(dynamic)}


def read_dynamic(dynamic: Property) -> list[Property]:
    """Read the dynamic configuration file. Raises BadInput, also if it has other keys than those about servers."""
    try:
        found = read_properties(folder(dynamic.value))
    except BadInput as error:
        raise BadInput(f"{dynamic.where}: {dynamic.key} names {error}") from error
    except ValueError:
        raise BadInput(f"{dynamic.where}: {dynamic.key} is empty; it names a file") from None
    for item in found:
        if not ABOUT_SERVERS.match(item.key):
            raise BadInput(f"{item.where}: {item.key} belongs into zoo.cfg; this file may only list the servers")
    return found


def with_own_client_address(settings: Settings, given: Iterable[Property], ensemble: EnsembleConfig | None) -> Settings:
    """The settings with the address for clients from this server's line, unless clientPort says it already.

    In an ensemble the line counts, because it is what the other servers know. The two must then agree. Raises BadInput.
    """
    values = with_dynamic(given)
    found = own_line(values, ensemble)
    if found is None or found[1].client is None:
        return settings
    item, (host, port) = found[0], found[1].client
    address = listening_host(host)
    if settings.client_port is not None or settings.client_port_address is not None:
        if ensemble is None:
            return settings
        configured = listening_host(settings.client_port_address)
        if port != settings.client_port or not (configured is None or same_host(configured, address)):
            where = f"{values['clientPort'].where}: " if "clientPort" in values else ""
            raise BadInput(f"{where}clients are sent elsewhere by {item.key}={item.value}")
    return replace(settings, client_port=port, client_port_address=address)


def own_line(values: Mapping[str, Property], ensemble: EnsembleConfig | None) -> tuple[Property, Member] | None:
    """This server's line. A standalone server may have the only one, or none. Raises BadInput."""
    lines = [item for item in values.values() if item.key.startswith("server.")]
    for item in lines:
        if not NUMBERED.fullmatch(item.key):
            raise BadInput(f"{item.where}: {item.key} has no number; write it after the dot, as in server.1")
    by_number = {int(item.key.partition(".")[2]): item for item in lines}
    if ensemble is not None:
        return by_number[ensemble.sid], ensemble.me
    for sid, item in by_number.items():
        try:
            member = read_member(sid, ";".join(item.value.split(";")[:2]))  # a third part would be the secure port
        except BadInput as error:
            raise BadInput(f"{item.where}: {error}") from None
        if member.observer:
            raise BadInput(f"{item.where}: server.{sid} is an observer, and there is no other server to follow")
        return item, member
    return None


def same_host(one: str, other: str | None) -> bool:
    """Return whether two host names or addresses are equal, or mean the same address."""
    return other is not None and (one == other or bool(addresses(one) & addresses(other)))


def addresses(host: str) -> set[str]:
    """The addresses of a host. Returns none if the name is unknown."""
    try:
        return {str(found[4][0]) for found in socket.getaddrinfo(host, None)}
    except OSError:
        return set()
