"""The members of an ensemble, and the quorums that they form.

A configuration has one line for each member:

    server.N=HOST:QUORUM_PORT:ELECTION_PORT[|HOST:...][:ROLE][;[HOST:]CLIENT_PORT]

The role is participant or observer. The same text, sorted by N and followed by a
version, is sent with votes and with every new epoch, and is stored in the node
/zookeeper/config. A server's number N is also called its sid.

(Apache: QuorumPeer.QuorumServer, QuorumMaj.java, QuorumHierarchical.java.)
"""

import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import lru_cache
from ipaddress import IPv6Address
from typing import NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.kernel.quorum import Hierarchical, Majority, Quorum
from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.protocols.election.messages import Zxid, address_of
from consensus_lab.zookeeper.quorum.notifications import long_of
from consensus_lab.zookeeper.wire.numbers import MAX_LONG

# These patterns also parse texts that come with votes, from anyone who can connect. So
# a port has few digits, and the possessive ``*+`` reads a run of spaces only once.
_HOST = r"(\[[^\[\]]+\]|[^\[\]:;|]*)"  # in brackets if it is an IPv6 address
_PORT = r"(\d{1,20})"
PLACE = re.compile(rf"{_HOST}:\+?{_PORT}:\+?{_PORT}(?::\s*+(\w*)\s*)?")
"""Matches HOST:QUORUM_PORT:ELECTION_PORT[:ROLE], with a group for each part."""
CLIENT = re.compile(rf"(?:{_HOST}:)?{_PORT}")
"""Matches [HOST:]CLIENT_PORT, with a group for each part."""

SYNTAX_HINT = (
    "write HOST:PORT:PORT[:participant|observer][;[HOST:]PORT], "
    "as in server.1=10.0.0.1:2888:3888;2181"
)
LARGEST_PORT = 65535


class Place(NamedTuple):
    """An address at which a server listens for the other servers."""

    host: str
    quorum_port: int
    election_port: int


@dataclass(frozen=True)
class Member:
    """One server of an ensemble."""

    sid: int
    places: tuple[Place, ...]
    observer: bool = False
    client: tuple[str, int] | None = None  # host and port for clients, if given

    @property
    def hosts(self) -> tuple[str, ...]:
        """The hosts at which the other servers reach this one."""
        return tuple(place.host for place in self.places)

    def __str__(self) -> str:
        places = "|".join(
            f"{bracketed(place.host)}:{place.quorum_port}:{place.election_port}"
            for place in self.places
        )
        role = "observer" if self.observer else "participant"
        line = f"server.{self.sid}={places}:{role}"
        if self.client is not None:
            host, port = self.client
            line += f";{bracketed(host)}:{port}"
        return line


def read_member(sid: int, text: str) -> Member:
    """Parse the value of a line ``server.N``. Raises BadInput."""

    def error(problem: str) -> BadInput:
        return BadInput(f"server.{sid} is {cited(text)}; {problem}")

    server_part, _, client_part = text.partition(";")
    places = []
    roles = set()  # the role may follow any of the addresses, but all must agree
    for address in server_part.rstrip("|").split("|"):
        match = PLACE.fullmatch(address.strip())
        if match is None:
            raise error(SYNTAX_HINT)
        host, quorum_port, election_port, role = match.groups()
        places.append(Place(plain_host(host), int(quorum_port), int(election_port)))
        if role:
            roles.add(role.lower())
    if roles not in (set(), {"participant"}, {"observer"}):
        raise error(SYNTAX_HINT)

    client_part = client_part.strip().rstrip(";")
    client = _read_client_address(client_part)
    if client_part and client is None:
        raise error(SYNTAX_HINT)

    ports = [max(place.quorum_port, place.election_port) for place in places]
    if client is not None:
        ports.append(client[1])
    if max(ports) > LARGEST_PORT:
        raise error(f"a port is at most {LARGEST_PORT}")
    if any(place.quorum_port == place.election_port for place in places):
        raise error("its quorum port and its election port must differ")
    return Member(sid, tuple(sorted(places)), "observer" in roles, client)


def _read_client_address(text: str) -> tuple[str, int] | None:
    """Parse ``[HOST:]PORT``. Return None if the text does not have that form."""
    match = CLIENT.fullmatch(text)
    if match is None:
        return None
    host, port = match.groups()
    if host is None:
        return "0.0.0.0", int(port)  # how Apache writes a port without a host
    return plain_host(host), int(port)


def plain_host(text: str) -> str:
    """Return a host without brackets. An empty one means localhost, as in Java.

    IPv6 addresses are normalized, so that equal ones compare equal.
    """
    host = text.strip("[] ") or "localhost"
    if ":" not in host:
        return host
    try:
        return str(IPv6Address(host))
    except ValueError:
        return host


def bracketed(host: str) -> str:
    """Format a host as Java does before a port: ``::1`` is ``[0:0:0:0:0:0:0:1]``."""
    if ":" not in host:
        return host
    try:
        padded_groups = IPv6Address(host).exploded.split(":")
        groups = [f"{int(group, 16):x}" for group in padded_groups]
    except ValueError:
        return f"[{host}]"
    return f"[{':'.join(groups)}]"


@dataclass(frozen=True)
class Membership:
    """One configuration of an ensemble: its servers, and how they form quorums."""

    members: Mapping[int, Member]  # by sid
    # The sids in each group, by its number. Without groups, a plain majority decides.
    groups: Mapping[int, frozenset[int]] | None = None
    weights: Mapping[int, int] | None = None  # by sid; the default is 1
    version: int = 0  # the zxid at which this configuration was made

    @property
    def voters(self) -> tuple[int, ...]:
        """The sids of all voters, in ascending order."""
        return tuple(
            sid for sid, member in sorted(self.members.items()) if not member.observer
        )

    @property
    def weightless(self) -> frozenset[Address]:
        """The voters of weight 0, which can never lead."""
        if not self.groups:
            return frozenset()  # weights count only within groups
        sids = [sid for sid in self.voters if self.weight(sid) == 0]
        return frozenset(map(address_of, sids))

    @property
    def observers(self) -> frozenset[Address]:
        """The servers without a vote."""
        return frozenset(
            address_of(sid) for sid, member in self.members.items() if member.observer
        )

    def place(self, server: Address) -> tuple[Place, ...] | None:
        """Return where a server listens for the others, or None if it is no member."""
        sid = int(server[1:])  # the address of server 3 is "n3"
        member = self.members.get(sid)
        return member.places if member is not None else None

    def as_of(self, zxid: Zxid) -> Membership:
        """Return the same configuration with this version."""
        return replace(self, version=long_of(zxid))

    def __hash__(self) -> int:
        return hash((self.version, *self.members))

    def weight(self, sid: int) -> int:
        """Return the weight of a server's vote."""
        return (self.weights or {}).get(sid, 1)

    @property
    def quorum(self) -> Quorum:
        """The rule that decides which sets of votes are a quorum."""
        if self.groups is None:
            return Majority(frozenset(map(address_of, self.voters)))
        weights_by_group = {}
        for number, group in self.groups.items():
            voters = [sid for sid in sorted(group) if sid in self.voters]
            weights = {address_of(sid): self.weight(sid) for sid in voters}
            weights_by_group[str(number)] = weights
        return Hierarchical.of(weights_by_group)

    def __str__(self) -> str:
        """Return the text that servers send each other.

        It lists the servers, then any groups and weights, and last the version in
        hexadecimal.
        """
        lines = [str(self.members[sid]) for sid in sorted(self.members)]
        if self.groups is not None:
            weighted_sids = set(self.voters) | set(self.weights or ())
            for number, group in sorted(self.groups.items()):
                sids = ":".join(map(str, sorted(group)))
                lines.append(f"group.{number}={sids}")
                weighted_sids.update(group)
            for sid in sorted(weighted_sids):
                lines.append(f"weight.{sid}={self.weight(sid)}")
        lines.append(f"version={self.version:x}")
        return "\n".join(lines)


def read_membership(settings: Iterable[tuple[str, str]]) -> Membership:
    """Build a membership from pairs of a key and a value. Raises BadInput.

    The keys are ``server.N``, ``group.N``, ``weight.N`` and ``version``. All others are
    ignored.
    """
    members: dict[int, Member] = {}
    groups: dict[int, frozenset[int]] = {}
    weights: dict[int, int] = {}
    version = 0
    for key, value in settings:
        prefix, _, suffix = key.partition(".")
        if key == "version":
            version = _read_number(key, value, base=16)
        elif prefix in ("server", "group", "weight"):
            number = _read_number(f"the number in {key}", suffix)
            if prefix == "server":
                members[number] = read_member(number, value)
            elif prefix == "group":
                sids = [_read_number(key, sid) for sid in value.split(":")]
                groups[number] = frozenset(sids)
            else:
                weights[number] = _read_number(key, value)
    _check_groups(members, groups, weights)
    return Membership(members, groups or None, weights or None, version)


@lru_cache(maxsize=64)
def read_text(text: str) -> Membership:
    """Parse the text that servers send each other. Raises BadInput."""
    settings = []
    for line in text.splitlines():
        key, _, value = line.partition("=")
        settings.append((key, value))
    return read_membership(settings)


def _read_number(description: str, text: str, base: int = 10) -> int:
    """Parse a non-negative Java long. `description` names it in the BadInput."""
    with suppress(ValueError):
        number = int(text.strip(), base)
        if 0 <= number <= MAX_LONG:
            return number
    raise BadInput(f"{description} is {cited(text)}, which is not a valid number")


def _check_groups(
    members: Mapping[int, Member],
    groups: Mapping[int, frozenset[int]],
    weights: dict[int, int],
) -> None:
    """Raise BadInput unless the groups and weights fit the members."""
    if not groups:
        if weights:
            raise BadInput(
                "there are weights and no groups: add a line such as group.1=1:2:3"
            )
        return
    grouped_sids = [sid for group in groups.values() for sid in sorted(group)]
    for sid in grouped_sids:
        if grouped_sids.count(sid) > 1:
            raise BadInput(f"server {sid} is in two groups")
        if sid not in members:
            raise BadInput(
                f"a group contains server {sid}, but there is no server.{sid}"
            )
    voters = [sid for sid, member in members.items() if not member.observer]
    ungrouped_voters = [sid for sid in voters if sid not in grouped_sids]
    if ungrouped_voters:
        raise BadInput(f"server {ungrouped_voters[0]} votes, and is in no group")
    if all(weights.get(sid, 1) == 0 for sid in voters):
        raise BadInput("all voters have weight 0, so no server can lead")
