"""Reads the ensemble in zoo.cfg: its servers, which of them this one is, their protection, and the time limits.

A configuration describes an ensemble if it has at least two voters, or one voter and ``standaloneEnabled=false``. The
lines may be in a separate file, which ``dynamicConfigFile`` names. (Apache: QuorumPeerConfig.java.)
"""

import re
import socket
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, fields, replace
from pathlib import Path
from typing import Any

from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.language.decoding import decode
from consensus_lab.user_code.user_files import read_small_file
from consensus_lab.zookeeper.core.data_node import MAX_EXTENDED_SERVER_ID
from consensus_lab.zookeeper.quorum.membership import Member, Membership, read_member, read_membership
from consensus_lab.zookeeper.serve.configuration.listening import is_wildcard
from consensus_lab.zookeeper.serve.configuration.properties import Property, read_properties
from consensus_lab.zookeeper.serve.configuration.settings import (
    ADDRESS,
    QUORUM_KEYS,
    QuorumSettings,
    Settings,
    folder,
    listening_host,
    parse_value,
)

SERVER = re.compile(r"server\.[0-9]+")
SASL = "quorum.auth.enableSasl"
SERVER_REQUIRES_SASL = "quorum.auth.serverRequireSasl"
LEARNER_REQUIRES_SASL = "quorum.auth.learnerRequireSasl"
SASL_PREREQUISITES = (
    (SERVER_REQUIRES_SASL, SASL),
    (LEARNER_REQUIRES_SASL, SASL),
    (SERVER_REQUIRES_SASL, LEARNER_REQUIRES_SASL),
)
"""In each pair, the first setting may be true only if the second one is."""


@dataclass(frozen=True)
class EnsembleConfig(QuorumSettings):
    """The settings of an ensemble, its members, and which of them this server is."""

    sid: int
    membership: Membership
    remarks: tuple[str, ...] = ()  # messages for the log
    proposed: Membership | None = None  # a later configuration that may already be active

    @property
    def me(self) -> Member:
        """This server's entry in the list of members."""
        return self.membership.members[self.sid]

    @property
    def sasl_round(self) -> str:
        """Describe for the log how far SASL between the servers is turned on.

        To turn it on without downtime, an operator restarts all servers three times, with one more setting in each
        round.
        """
        if self.demand_sasl:
            return "round 3 of 3: this server checks passwords, offers its own, and refuses members without one"
        if self.prove_sasl:
            return "round 2 of 3: this server checks passwords and offers its own, but lets members in without one"
        return "round 1 of 3: this server checks passwords, but offers none, and lets members in without one"


def read_ensemble(given: Mapping[str, Property], data_dir: Path, *, extended: bool = False) -> EnsembleConfig | None:
    """Return the ensemble that a configuration describes, or None for a standalone server. Raises BadInput.

    `given` has the lines of zoo.cfg by their keys. `extended` is the value of extendedTypesEnabled.
    """
    # `given` has the lines as text, with their locations. `values` has their parsed values, such as numbers.
    values = {key: parse_value(item, QUORUM_KEYS[key]) for key, item in given.items() if key in QUORUM_KEYS}
    standalone_enabled = values.get("standaloneEnabled", True)
    member_lines = [item for key, item in given.items() if _is_about_members(key)]
    if "version" in given:
        member_lines.append(given["version"])
    server_lines = [item for item in member_lines if item.key.startswith("server.")]
    if standalone_enabled and len(server_lines) < 2:
        return None

    where = member_lines[0].where if member_lines else str(data_dir)  # the file and line that error messages name
    membership = membership_of(member_lines, where)
    if not membership.voters and not standalone_enabled:
        place = given["standaloneEnabled"].where
        raise BadInput(f"{place}: standaloneEnabled is false, and no server.N names a server that votes")
    if len(membership.voters) < 2 and standalone_enabled:
        if len(membership.members) > 1:
            raise BadInput(f"{where}: there are observers, and fewer than two servers that vote")
        return None

    sid = read_myid(data_dir / "myid", membership, extended)
    _check_required_settings(given, values, where)
    remarks = (*remarks_on_role(given, membership.members[sid]), *remarks_on_numbers(membership, where, extended))
    settings: dict[str, Any] = {}
    for setting in fields(QuorumSettings):
        key = setting.metadata["key"]  # the setting's name in zoo.cfg
        settings[setting.name] = values.get(key, setting.default)
    return EnsembleConfig(sid, membership, remarks, **settings)


def _is_about_members(key: str) -> bool:
    """Return whether this key is one of server.N, group.N and weight.N."""
    prefix = key.partition(".")[0]
    return prefix in ("server", "group", "weight")


def _check_required_settings(given: Mapping[str, Property], values: Mapping[str, object], where: str) -> None:
    """Raise BadInput if a time limit is missing, or if a SASL setting lacks another that it depends on."""
    for key in ("initLimit", "syncLimit"):
        if key not in values:
            raise BadInput(f"{where}: {key} is not set, and an ensemble needs it: {key}=5 is a typical value")
    for key, needed in SASL_PREREQUISITES:
        if values.get(key) and not values.get(needed):
            raise BadInput(f"{given[key].where}: {key} is true, and also needs {needed}=true")


def membership_of(lines: list[Property], first: str) -> Membership:
    """Parse the lines server.N, group.N and weight.N into the members of an ensemble.

    Raises BadInput, whose message begins with the file and line of the mistake. If no single line is to blame, it
    begins with `first`, which is the location of the first line.
    """
    # Parse each server's line on its own first, only so that an error can name that line.
    for item in lines:
        if SERVER.fullmatch(item.key):
            try:
                read_member(int(item.key.removeprefix("server.")), item.value)
            except BadInput as error:
                raise BadInput(f"{item.where}: {error}") from None
    try:
        return read_membership((item.key, item.value) for item in lines)
    except BadInput as error:
        raise BadInput(f"{first}: {error}") from None


def read_myid(path: Path, membership: Membership, extended: bool) -> int:
    """Read the number of this server from the file myid. Raises BadInput.

    `extended` is the value of extendedTypesEnabled, which lowers the highest possible number.
    """
    known_servers = ", ".join(map(str, sorted(membership.members)))
    try:
        text = decode(read_small_file(path), "replace").strip()
    except OSError as error:
        raise BadInput(
            f"{path}: this server's number cannot be read: {error.strerror}; write this server's number into that "
            f"file, one of {known_servers}"
        ) from None
    first_line = text.partition("\n")[0]
    digits = first_line.strip().removeprefix("+")
    is_number = digits.isdecimal() and len(digits) <= 100  # `int` refuses extremely long numbers
    if not is_number or int(digits) not in membership.members:
        raise BadInput(
            f"{path}: this server is {cited(digits)}, but the configuration lists the servers {known_servers}; if it "
            "was removed from the ensemble and should join again, add its line server.N"
        )
    sid = int(digits)
    if extended and sid > MAX_EXTENDED_SERVER_ID:
        raise BadInput(
            f"{path}: this server is {sid}, and with extendedTypesEnabled=true the highest number is "
            f"{MAX_EXTENDED_SERVER_ID}: a session id begins with that number, and 255 there marks a time to live"
        )
    return sid


def remarks_on_numbers(membership: Membership, where: str, extended: bool) -> Iterator[str]:
    """Yield warnings for the log about server numbers that are too large.

    A session id begins with the low byte of its server's number. So the servers 1 and 257 could give out the same ids.
    """
    first_by_low_byte: dict[int, int] = {}
    for sid in sorted(membership.members):
        first = first_by_low_byte.setdefault(sid & 0xFF, sid)  # the first server whose number has the same low byte
        if extended and sid > MAX_EXTENDED_SERVER_ID:
            yield f"{where}: with extendedTypesEnabled=true, server {sid} cannot start; use the numbers 1 to 254"
        elif first != sid:
            yield f"{where}: the servers {first} and {sid} may give out the same session ids; use the numbers 1 to 255"


def remarks_on_role(given: Mapping[str, Property], me: Member) -> Iterator[str]:
    """Yield a message for the log if peerType contradicts this server's line. The line counts, as with Apache."""
    item = given.get("peerType")
    if item is None:
        return
    says_observer = item.value.strip().lower() == "observer"
    if says_observer != me.observer:
        role = "an observer" if me.observer else "a participant"
        yield f"{item.where}: peerType is {cited(item.value)}, but server.{me.sid} is {role}, and that line counts"


# -- the lines ``server.N`` --------------------------------------------------------------------------------------------
# These lines are in zoo.cfg, or in the file that ``dynamicConfigFile`` names. The line of this server may contain its
# address for clients, after a semicolon. (Apache: QuorumPeerConfig.java, setupClientPort.)

ABOUT_SERVERS = re.compile(r"(server|group|weight)\.|version$")
"""The keys that a dynamic configuration file may have."""
WITHOUT_DOT = re.compile(r"(group|weight)(?!\.)")
"""A mistyped key, such as "group1" for "group.1"."""
NUMBERED = re.compile(r"server\.\+?[0-9]+")
"""A correct key of a server, such as "server.1"."""
VERSION = re.compile(r"\.([0-9a-fA-F]{1,16})$")
"""The hexadecimal version at the end of the name of a dynamic file."""
WRITTEN_BY_SERVER = re.compile(r"\.dynamic\.[0-9a-f]+$")
"""The end of the name of a dynamic file that a server has written."""


def with_dynamic(given: Iterable[Property]) -> dict[str, Property]:
    """Return a configuration's properties by key, including those in the dynamic file that lists the servers.

    The version of that list is at the end of the file's name, as in zoo.cfg.dynamic.100000000. Raises BadInput.
    """
    values = {item.key: item for item in given}
    for item in values.values():
        if WITHOUT_DOT.match(item.key):
            raise BadInput(f"{item.where}: {item.key} has no dot and number, as in group.1=1:2:3 and weight.1=2")
    dynamic_file_line = values.get("dynamicConfigFile")
    if dynamic_file_line is None:
        return values
    for item in values.values():
        if _is_about_members(item.key):
            raise BadInput(f"{item.where}: {item.key} belongs in the file that dynamicConfigFile names")
    version = VERSION.search(dynamic_file_line.value)
    if version is not None:
        values["version"] = replace(dynamic_file_line, key="version", value=version[1])
    return values | {item.key: item for item in read_dynamic(dynamic_file_line)}


def read_dynamic(dynamic: Property) -> list[Property]:
    """Read the dynamic configuration file. Raises BadInput, also if it has other keys than those about servers."""
    try:
        properties = read_properties(folder(dynamic.value))  # `folder` parses any path, also that of a file
    except BadInput as error:
        raise BadInput(f"{dynamic.where}: {dynamic.key} names {error}") from error
    except ValueError:  # `folder` has rejected the path
        raise BadInput(f"{dynamic.where}: {dynamic.key} is empty; it names a file") from None
    for item in properties:
        if not ABOUT_SERVERS.match(item.key):
            raise BadInput(f"{item.where}: {item.key} belongs in zoo.cfg; this file may only list the servers")
    return properties


def with_own_client_address(
    settings: Settings, values: Mapping[str, Property], ensemble: EnsembleConfig | None
) -> Settings:
    """Return the settings with the client address from this server's line server.N, if that line has one.

    clientPort and clientPortAddress may name an address, too. A standalone server prefers that one. In an ensemble the
    two must agree, because the other servers know only the line. Raises BadInput.
    """
    line_and_member = own_line(values, ensemble)
    if line_and_member is None:
        return settings
    line, member = line_and_member
    if member.client is None:
        return settings
    host, port = member.client
    address = listening_host(host)  # None if the line has a wildcard, or only a port

    if ensemble is None and settings.client_port is not None:
        return settings  # a standalone server prefers clientPort to its line
    configured_address = listening_host(settings.client_port_address)
    ports_agree = settings.client_port in (None, port)
    hosts_agree = configured_address is None or same_host(configured_address, address)
    if ensemble is not None and not (ports_agree and hosts_agree):
        where = f"{values['clientPort'].where}: " if "clientPort" in values else ""
        raise BadInput(f"{where}clients are sent elsewhere by {line.key}={line.value}")
    named_address = address or settings.client_port_address or users_wildcard(values, member.sid)
    return replace(settings, client_port=port, client_port_address=named_address)


def users_wildcard(values: Mapping[str, Property], sid: int) -> str | None:
    """Return the wildcard that the user has written as this server's address for clients, if any. Raises BadInput.

    A server writes `;2181` as `;0.0.0.0:2181`, as clients and Apache's servers expect it. So a wildcard in a file that
    a server has written doesn't count.
    """
    if "clientPortAddress" in values:
        address: str = parse_value(values["clientPortAddress"], ADDRESS)
        return address if is_wildcard(address) else None
    dynamic_file = values.get("dynamicConfigFile")
    if dynamic_file is not None and WRITTEN_BY_SERVER.search(dynamic_file.value):
        return None
    for key, line in values.items():
        if NUMBERED.fullmatch(key) and int(key.removeprefix("server.")) == sid and ";" in line.value:
            client_address = line.value.split(";")[1]
            host = client_address.rpartition(":")[0].strip("[] ")
            return host if is_wildcard(host) else None
    return None


def own_line(values: Mapping[str, Property], ensemble: EnsembleConfig | None) -> tuple[Property, Member] | None:
    """Return this server's line server.N and what it says, or None if there is no such line. Raises BadInput."""
    lines = [item for item in values.values() if item.key.startswith("server.")]
    for item in lines:
        if not NUMBERED.fullmatch(item.key):
            raise BadInput(f"{item.where}: {item.key} has no number; write it after the dot, as in server.1")
    lines_by_sid = {int(item.key.removeprefix("server.")): item for item in lines}
    if ensemble is not None:
        return lines_by_sid[ensemble.sid], ensemble.me
    if not lines_by_sid:
        return None

    # A standalone server has only one such line, which must be its own.
    sid = next(iter(lines_by_sid))
    line = lines_by_sid[sid]
    parts = line.value.split(";")
    try:
        member = read_member(sid, ";".join(parts[:2]))  # a third part would be the secure port
    except BadInput as error:
        raise BadInput(f"{line.where}: {error}") from None
    if member.observer:
        raise BadInput(f"{line.where}: server.{sid} is an observer, and there is no other server to follow")
    return line, member


def same_host(one: str, other: str | None) -> bool:
    """Return whether two host names or addresses are equal, or resolve to a common address."""
    if one == other:
        return True
    if other is None:
        return False
    try:
        common_addresses = _addresses_of(one) & _addresses_of(other)
    except OSError:
        return False
    return bool(common_addresses)


def _addresses_of(host: str) -> set[object]:
    """Return the IP addresses that a host resolves to. Raises OSError."""
    return {socket_address[0] for *_, socket_address in socket.getaddrinfo(host, None)}
