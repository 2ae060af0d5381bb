"""Reconfiguration: validates requests to change an ensemble, and finds their results.

The rules are those of `ReconfigPeer` in `protocols.zab.reconfig`. A new configuration
travels as a transaction that writes its text to the node /zookeeper/config. (Apache:
PrepRequestProcessor.java, OpCode.reconfig.)
"""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import groupby

from consensus_lab.kernel import Address
from consensus_lab.language.bad_input import BadInput
from consensus_lab.protocols.zab.application import Configuration
from consensus_lab.protocols.zab.messages import INFORMANDACTIVATE, Txn, Vote
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.quorum.batches import Informs
from consensus_lab.zookeeper.quorum.membership import (
    Member,
    Membership,
    read_member,
    read_membership,
    read_text,
)
from consensus_lab.zookeeper.quorum.notifications import zxid_of
from consensus_lab.zookeeper.wire.errors import Code, KeeperError
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import ReconfigRequest

RECONFIG = int(OpCode.reconfig).to_bytes(4, "big")
"""The type of a reconfiguration, as the bytes in a transaction's header."""
LOCAL_HOST = re.compile(r"0\.0\.0\.0|127\..*|::1?|localhost")
"""Matches the hosts that exist on every machine, so two servers may both use them."""


# -- validating requests ---------------------------------------------------------------


@dataclass
class Reconfigurator:
    """Validates requests to change the ensemble."""

    active: Callable[[], Membership]  # returns the configuration that is in force
    # Returns the leader and the followers that are up to date.
    synced: Callable[[], Iterable[Address]]
    latest: Membership  # the latest configuration, whether it is active yet or not
    may_be_one: bool  # standaloneEnabled=false: a single server may form an ensemble
    # Is told of a configuration in which the synced servers would have no quorum.
    on_no_quorum: Callable[[Membership, set[Address]], None] | None = None

    def next(self, asked: ReconfigRequest, zxid: int) -> Membership:
        """Return the requested configuration, of version `zxid`. Raises KeeperError."""
        if self.latest.version != self.active().version:
            raise KeeperError(Code.RECONFIGINPROGRESS)
        if asked.cur_config_id not in (-1, self.latest.version):
            raise KeeperError(Code.BADVERSION)
        try:
            if asked.new_members is not None:
                requested = read_new_members(asked.new_members)
            else:
                requested = with_changes(self.latest, asked)
            # Every member must later be able to parse this text from its log.
            read_text(str(requested))
        except ValueError as error:
            # This is a BadInput, or a number with more digits than `int` accepts.
            raise KeeperError(Code.BADARGUMENTS) from error
        min_voters = 1 if self.may_be_one else 2
        if len(requested.voters) < min_voters:
            raise KeeperError(Code.BADARGUMENTS)
        if not requested.quorum.reached(self.synced()):
            if self.on_no_quorum is not None:
                self.on_no_quorum(requested, set(self.synced()))
            raise KeeperError(Code.NEWCONFIGNOQUORUM)
        return replace(requested, version=zxid)


def read_new_members(text: str) -> Membership:
    """Parse a complete configuration, in which commas may also separate the lines.

    Raises BadInput.
    """
    settings = []
    for line in text.replace(",", "\n").splitlines():
        if not line.strip():
            continue
        key, _, value = line.partition("=")
        key = key.strip()
        prefix, _, _ = key.partition(".")
        if key != "version" and prefix not in ("server", "group", "weight"):
            raise BadInput(f"{key} is not a key of an ensemble's configuration")
        settings.append((key, value.strip()))
    return read_membership(settings)


def with_changes(current: Membership, request: ReconfigRequest) -> Membership:
    """Remove a request's leaving servers, and add its joining ones. Raises BadInput."""
    if current.groups is not None:
        raise BadInput(
            "an ensemble with groups can only be changed by sending the whole new "
            "configuration"
        )
    members = dict(current.members)
    for leaving in _split_list(request.leaving_servers):
        if not leaving.strip().isdecimal():
            raise BadInput(f"{leaving} is not the number of a server")
        members.pop(int(leaving), None)
    for joining in _split_list(request.joining_servers):
        member = read_joining_server(joining)
        addresses = exclusive_addresses(member)
        for sid, other in members.items():
            if sid != member.sid and addresses & exclusive_addresses(other):
                raise BadInput(f"{joining} uses an address of another server")
        members[member.sid] = member
    return Membership(members)


def _split_list(text: str | None) -> list[str]:
    """Return the items of a list with commas, without the empty ones."""
    return [item for item in (text or "").split(",") if item]


def read_joining_server(line: str) -> Member:
    """Parse the line of a server that joins or changes. Raises BadInput."""
    key, _, value = line.partition("=")
    _, _, number = key.strip().rpartition(".")
    if not number.isdecimal():
        raise BadInput(f"{key} does not end in the number of a server")
    member = read_member(int(number), value)
    if member.client is None:
        raise BadInput(f"{line} does not say where clients connect, as in ;2181")
    return member


def exclusive_addresses(member: Member) -> set[tuple[str, int]]:
    """Return the pairs of host and port that no other server may use."""
    addresses = []
    for place in member.places:
        addresses.append((place.host, place.quorum_port))
        addresses.append((place.host, place.election_port))
    if member.client is not None:
        addresses.append(member.client)
    return {(host, port) for host, port in addresses if not LOCAL_HOST.fullmatch(host)}


def configuration_of(record: bytes) -> Membership:
    """Parse the configuration in a logged reconfig. Raises BadInput or JuteError."""
    data = decode_txn(record).txn.data or b""
    return read_text(data.decode("utf-8", "replace"))


# -- configurations among other transactions -------------------------------------------


def informs(
    txns: Sequence[Txn], configuration_in: Callable[[Txn], object], leader: Address
) -> Iterator[Informs | INFORMANDACTIVATE]:
    """Yield the messages with which a follower passes commits on to its observers.

    Each new configuration gets a message of its own, and the rest go in batches.
    """

    def is_configuration(txn: Txn) -> bool:
        return configuration_in(txn) is not None

    for are_configurations, group in groupby(txns, key=is_configuration):
        if are_configurations:
            leader_sid = int(leader[1:])  # server 3 has the address "n3"
            for txn in group:
                yield INFORMANDACTIVATE(txn, leader_sid)
        else:
            yield Informs(tuple(group))


def leads_without_proposal(
    vote: Vote,
    supporters: Iterable[Address],
    active: Configuration | None,
    proposed: Configuration | None,
) -> bool:
    """Return whether to follow a leader that lacks a quorum of the proposed members.

    The leader must be of a later epoch than the proposed configuration, and have a
    quorum of the active one. The others may never have heard of the proposal, and then
    the servers that it adds never vote. This server would look for a leader forever, as
    Apache's does. Following is always safe: the leader has counted its own quorum, and
    its NEWLEADER says what has become of the proposal.
    """
    if active is None or proposed is None:
        return False
    proposal_epoch = zxid_of(proposed.version).epoch
    is_later = vote.peer_epoch > proposal_epoch
    return is_later and active.quorum.reached(supporters)
