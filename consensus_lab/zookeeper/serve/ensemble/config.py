"""Reads the ensemble in zoo.cfg: its servers, which one of them this server is, and the time limits.

A configuration describes an ensemble if it has at least two voters, or one voter and ``standaloneEnabled=false``. The
lines may be in a separate file, which ``dynamicConfigFile`` names. (Apache: QuorumPeerConfig.java.)
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from consensus_lab.kernel.bad_input import BadInput, cited
from consensus_lab.zookeeper.core.ephemeral_type import MAX_EXTENDED_SERVER_ID
from consensus_lab.zookeeper.quorum.membership import Member, Membership, read_member, read_membership
from consensus_lab.zookeeper.serve.configuration.properties import Property, text_of
from consensus_lab.zookeeper.serve.configuration.value_kinds import FLAG, PORT_OR_NONE, Kind, number
from consensus_lab.zookeeper.serve.ensemble.protection import UNPROTECTED, Protection, read_protection

LIMIT = number(1)
SERVER = re.compile(r"server\.[0-9]+")


@dataclass(frozen=True)
class EnsembleConfig:
    """The settings of an ensemble and of this server in it. Limits are in ticks."""

    sid: int
    membership: Membership
    init_limit: int
    sync_limit: int
    listen_everywhere: bool = False
    local_sessions: bool = False
    local_sessions_upgrading: bool = False
    protection: Protection = UNPROTECTED
    observer_port: int = 0  # where followers accept observers; 0: observers follow the leader
    connect_limit: int = 0  # ticks in which a learner must reach its leader; 0: initLimit
    may_be_one: bool = False  # whether a single server may form an ensemble
    proposed: Membership | None = None  # a later configuration that may already be active
    remarks: tuple[str, ...] = ()  # messages for the log

    @property
    def me(self) -> Member:
        """The line of this server."""
        return self.membership.members[self.sid]


def read_ensemble(given: Mapping[str, Property], data_dir: Path, *, extended: bool = False) -> EnsembleConfig | None:
    """Return the ensemble that these keys describe, or None for a standalone server. Raises BadInput.

    `extended` is the value of extendedTypesEnabled.
    """
    lines = [(key, item) for key, item in given.items() if key.partition(".")[0] in ("server", "group", "weight")]
    lines += [(key, item) for key, item in given.items() if key == "version"]
    alone = given.get("standaloneEnabled")
    may_be_alone = alone is None or read(alone, FLAG)
    if may_be_alone and sum(key.startswith("server.") for key, _ in lines) < 2:
        return None
    membership = membership_of(lines, lines[0][1].where if lines else str(data_dir))
    if not membership.voters and alone is not None and not may_be_alone:
        raise BadInput(f"{alone.where}: standaloneEnabled is false, and no server.N names a server that votes")
    if len(membership.voters) < 2 and may_be_alone:
        if len(membership.members) > 1:
            raise BadInput(f"{lines[0][1].where}: there are observers, and fewer than two servers that vote")
        return None
    sid = read_myid(data_dir / "myid", membership)
    if extended and sid > MAX_EXTENDED_SERVER_ID:
        raise BadInput(
            f"{data_dir / 'myid'}: this server is {sid}, and with extendedTypesEnabled=true the highest number is "
            f"{MAX_EXTENDED_SERVER_ID}: a session id begins with that number, and 255 there marks a time to live"
        )
    where = lines[0][1].where
    init, sync = required(given, "initLimit", where), required(given, "syncLimit", where)
    connect = read(given["connectToLearnerMasterLimit"], number()) if "connectToLearnerMasterLimit" in given else 0
    return EnsembleConfig(
        sid,
        membership,
        init,
        sync,
        listen_everywhere=is_on(given, "quorumListenOnAllIPs"),
        local_sessions=is_on(given, "localSessionsEnabled"),
        local_sessions_upgrading=is_on(given, "localSessionsUpgradingEnabled"),
        connect_limit=max(connect, 0),
        observer_port=max(read(given["observerMasterPort"], PORT_OR_NONE), 0) if "observerMasterPort" in given else 0,
        protection=read_protection(given, partial(is_on, given)),
        may_be_one=not may_be_alone,
        remarks=(*remarks_on_role(given, membership.members[sid]), *remarks_on_numbers(membership, where, extended)),
    )


def membership_of(lines: list[tuple[str, Property]], where: str) -> Membership:
    """Parse the members of an ensemble. Raises BadInput with the place of the wrong line, or of the first one."""
    try:
        for key, item in lines:
            where = item.where
            if SERVER.fullmatch(key):
                read_member(int(key.removeprefix("server.")), item.value)
        where = lines[0][1].where if lines else where
        return read_membership((key, item.value) for key, item in lines)
    except BadInput as error:
        raise BadInput(f"{where}: {error}") from None


def read(item: Property, kind: Kind) -> int:
    """Parse a value of this kind. Raises BadInput."""
    try:
        return int(kind.read(item.value))
    except ValueError:
        raise BadInput(f"{item.where}: {item.key} is {cited(item.value)}; allowed: {kind.allowed}") from None


def is_on(given: Mapping[str, Property], key: str) -> bool:
    """Return whether a flag is set to true. Raises BadInput."""
    return key in given and bool(read(given[key], FLAG))


def required(given: Mapping[str, Property], key: str, where: str) -> int:
    """Return a limit that has no default. Raises BadInput if it is not set."""
    if key not in given:
        raise BadInput(f"{where}: {key} is not set, and an ensemble needs it: {key}=5 is a usual value")
    return read(given[key], LIMIT)


def read_myid(path: Path, membership: Membership) -> int:
    """Read the number of this server from the file myid. Raises BadInput."""
    known = ", ".join(map(str, sorted(membership.members)))
    try:
        text = text_of(path.read_bytes()).strip()
    except OSError as error:
        raise BadInput(f"{path}: which server this is cannot be read: {error.strerror}; one of {known}") from None
    first = text.partition("\n")[0].strip().removeprefix("+")  # only the first line counts
    if not first.isdecimal() or len(first) > 100 or int(first) not in membership.members:
        raise BadInput(
            f"{path}: this server is {cited(first)}, and the configuration knows the servers {known}; if it was "
            "removed from the ensemble and shall join again, add its line server.N"
        )
    return int(first)


def remarks_on_numbers(membership: Membership, where: str, extended: bool) -> Iterator[str]:
    """Yield messages for the log about numbers that do not fit into the first byte of a session id."""
    by_byte: dict[int, int] = {}
    for sid in sorted(membership.members):
        first = by_byte.setdefault(sid & 0xFF, sid)
        if extended and sid > MAX_EXTENDED_SERVER_ID:
            yield f"{where}: with extendedTypesEnabled=true, server {sid} cannot start; use the numbers 1 to 254"
        elif first != sid:
            yield f"{where}: the servers {first} and {sid} may give out the same session ids; use the numbers 1 to 255"


def remarks_on_role(given: Mapping[str, Property], me: Member) -> Iterator[str]:
    """Yield a message for the log if peerType contradicts this server's line. The line counts, as with Apache."""
    item = given.get("peerType")
    if item is not None and (item.value.strip().lower() == "observer") != me.observer:
        role = "an observer" if me.observer else "a participant"
        yield f"{item.where}: peerType is {cited(item.value)}, but server.{me.sid} is {role}, and that line counts"
