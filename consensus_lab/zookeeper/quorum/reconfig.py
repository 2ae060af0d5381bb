"""Reconfiguration of a ZooKeeper ensemble: validates requests, and commits each new configuration by itself.

The text of the new configuration is in a transaction that writes it to the node /zookeeper/config. (Apache:
PrepRequestProcessor.java, OpCode.reconfig.)
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import groupby

from consensus_lab.kernel import Address, Context
from consensus_lab.language.bad_input import BadInput
from consensus_lab.protocols.zab.messages import INFORMANDACTIVATE, ZERO, Notification, State, Txn, Zxid
from consensus_lab.protocols.zab.variants import ReconfigPeer
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.quorum.batches import BatchPeer, Informs, Missed, Prepared, Proposals
from consensus_lab.zookeeper.quorum.membership import Member, Membership, read_member, read_membership, read_text
from consensus_lab.zookeeper.quorum.notifications import zxid_of
from consensus_lab.zookeeper.quorum.txn_check import TYPE
from consensus_lab.zookeeper.wire.errors import Code, KeeperError
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import ReconfigRequest

RECONFIG = int(OpCode.reconfig).to_bytes(4, "big")
NO_MACHINE = re.compile(r"0\.0\.0\.0|127\..*|::1?|localhost")
"""Addresses that exist on every machine, so two servers may both use them."""


# -- validating requests -----------------------------------------------------------------------------------------------


@dataclass
class Reconfigurator:
    """Validates requests to change the ensemble."""

    active: Callable[[], Membership]
    synced: Callable[[], Iterable[Address]]  # the leader and the followers that are up to date
    latest: Membership  # the latest configuration, whether it is active yet or not
    may_be_one: bool  # standaloneEnabled=false: a single server may form an ensemble
    on_no_quorum: Callable[[Membership, set[Address]], None] | None = None  # gets the refused one, and `synced`

    def next(self, asked: ReconfigRequest, zxid: int) -> Membership:
        """Return the requested configuration, with `zxid` as its version. Raises KeeperError."""
        if self.latest.version != self.active().version:
            raise KeeperError(Code.RECONFIGINPROGRESS)
        if asked.cur_config_id not in (-1, self.latest.version):
            raise KeeperError(Code.BADVERSION)
        try:
            wished = whole(asked.new_members) if asked.new_members is not None else changed(self.latest, asked)
            read_text(str(wished))  # every member must be able to read it from its log
        except ValueError as error:  # BadInput, or a number with more digits than int accepts
            raise KeeperError(Code.BADARGUMENTS) from error
        if len(wished.voters) < (1 if self.may_be_one else 2):
            raise KeeperError(Code.BADARGUMENTS)
        if not wished.quorum.reached(self.synced()):
            if self.on_no_quorum is not None:
                self.on_no_quorum(wished, set(self.synced()))
            raise KeeperError(Code.NEWCONFIGNOQUORUM)
        return replace(wished, version=zxid)


def whole(text: str) -> Membership:
    """Parse a complete new configuration. Its lines are separated by commas or line ends. Raises BadInput."""
    lines = [line.strip() for line in text.replace(",", "\n").splitlines() if line.strip()]
    pairs = [(key.strip(), value.strip()) for key, _, value in (line.partition("=") for line in lines)]
    for key, _ in pairs:
        if key != "version" and key.partition(".")[0] not in ("server", "group", "weight"):
            raise BadInput(f"{key} is not a key of an ensemble's configuration")
    return read_membership(pairs)


def changed(present: Membership, asked: ReconfigRequest) -> Membership:
    """Return the present configuration without the leaving servers and with the joining ones. Raises BadInput."""
    if present.groups is not None:
        raise BadInput("an ensemble with groups can only be changed by sending the whole new configuration")
    members = dict(present.members)
    for leaving in filter(None, (asked.leaving_servers or "").split(",")):
        if not leaving.strip().isdecimal():
            raise BadInput(f"{leaving} is not the number of a server")
        members.pop(int(leaving), None)
    for joining in filter(None, (asked.joining_servers or "").split(",")):
        member = joiner(joining)
        taken = {port for sid, other in members.items() if sid != member.sid for port in ports(other)}
        if taken & set(ports(member)):
            raise BadInput(f"{joining} uses an address of another server")
        members[member.sid] = member
    return Membership(members)


def joiner(line: str) -> Member:
    """Parse the line of a server that joins or changes. It must include an address for clients. Raises BadInput."""
    key, _, value = line.partition("=")
    number = key.strip().rpartition(".")[2]
    if not number.isdecimal():
        raise BadInput(f"{key} does not end in the number of a server")
    member = read_member(int(number), value)
    if member.client is None:
        raise BadInput(f"{line} does not say where clients connect, as in ;2181")
    return member


def ports(member: Member) -> Iterator[tuple[str, int]]:
    """Return all addresses of a server that no other server may use."""
    listens = [(host, port) for host, *both in member.places for port in both]
    listens += [member.client] if member.client else []
    return (each for each in listens if not NO_MACHINE.fullmatch(each[0]))


def configuration_of(record: bytes) -> Membership:
    """Parse the configuration in a logged reconfig transaction. Raises BadInput or JuteError."""
    return read_text((decode_txn(record)[1].data or b"").decode("utf-8", "replace"))


# -- configurations among batches --------------------------------------------------------------------------------------


@dataclass
class ReconfigBatchPeer(ReconfigPeer, BatchPeer):
    """A server that handles batches, and commits each configuration separately."""

    ON_CONNECTION = ReconfigPeer.ON_CONNECTION | BatchPeer.ON_CONNECTION

    def configuration_in(self, txn: Txn) -> Membership | None:
        if self.configuration is None or txn.body[TYPE] != RECONFIG:
            return None
        return configuration_of(txn.body)

    def see_any(self, txns: Sequence[Txn], ctx: Context) -> None:
        """Remember the configuration among these transactions, if there is one."""
        if self.configuration is not None:
            for txn in txns:
                if txn.body[TYPE] == RECONFIG:
                    self.see(self.configuration_in(txn), ctx)

    def is_established(self, heard: Notification, votes: Mapping[Address, Notification], ctx: Context) -> bool:
        """Also join a leader of a later epoch than the proposed configuration, with a quorum of the active one alone.

        The others may never have heard of that proposal, and then the servers that it adds never vote. This server
        would look for ever, as Apache's does. To follow is always safe: the leader has counted its own quorum, and its
        NEWLEADER says what has become of the proposal.
        """
        if super().is_established(heard, votes, ctx):
            return True
        if self.configuration is None or self.proposed is None or heard.vote.sid == self.sid:
            return False
        is_later = heard.vote.peer_epoch > zxid_of(self.proposed.version).epoch
        has_quorum = self.configuration.quorum.reached(self.supporters(heard, votes))
        return is_later and has_quorum and self.check_leader(heard, votes, ctx)

    def propose_batch(self, prepared: Prepared, ctx: Context) -> None:
        self.see_any(prepared.txns, ctx)
        super().propose_batch(prepared, ctx)

    def follow_proposals(self, proposals: Proposals, ctx: Context) -> None:
        self.see_any(proposals.txns, ctx)
        super().follow_proposals(proposals, ctx)

    def catch_up_with(self, missed: Missed, ctx: Context) -> None:
        if self.state is State.FOLLOWING:
            self.see_any(missed.txns, ctx)
        super().catch_up_with(missed, ctx)

    def informs(self, txns: Sequence[Txn]) -> Iterator[Informs | INFORMANDACTIVATE]:
        """Yield the messages for this follower's observers: each configuration separately, the rest in batches."""
        for changes, alike in groupby(txns, key=lambda txn: self.configuration_in(txn) is not None):
            if changes:
                yield from (INFORMANDACTIVATE(txn, int(str(self.leader)[1:])) for txn in alike)
            else:
                yield Informs(tuple(alike))

    def commit_to(self, last: Zxid, ctx: Context) -> None:
        """Commit a batch up to `last`. If it contains a new configuration, stop there and commit that separately."""
        following, change = self.history.next_pending, zxid_of(self.proposed.version) if self.proposed else None
        if change is None or following is None or not following.zxid <= change <= last:
            super().commit_to(last, ctx)
            return
        if following.zxid < change:
            super().commit_to(Zxid(change.epoch, change.counter - 1), ctx)
        self.commit(change, ctx)

    def commit_acked(self, ctx: Context) -> None:
        if self.successor is None:
            super().commit_acked(ctx)

    def commit_more(self, ctx: Context) -> None:
        if self.takes_batches():
            self.commit_acked(ctx)
        else:
            super().commit_more(ctx)

    def last_ack(self, follower: Address) -> Zxid:
        return max(super().last_ack(follower), self.acked.get(follower, ZERO))
