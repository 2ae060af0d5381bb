"""The members of an ensemble as a value, and the messages and records that carry it. `reconfig` has the rules."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from typing import Any, ClassVar, Protocol

from consensus_lab.kernel import Address, message
from consensus_lab.kernel.quorum import Majority, Quorum
from consensus_lab.protocols.election.messages import Zxid
from consensus_lab.protocols.zab.records import Txn


class Configuration(Protocol):
    """The members of an ensemble. It never changes: a change makes another one, with a later version.

    Apache ZooKeeper 3.9, QuorumVerifier.
    """

    @property
    def version(self) -> int:
        """The zxid with which it was proposed, as one number; 0 if it was read from a file."""
        ...

    @property
    def quorum(self) -> Quorum: ...

    @property
    def weightless(self) -> frozenset[Address]: ...

    @property
    def observers(self) -> Collection[Address]: ...

    def place(self, server: Address) -> Any:
        """Where a server listens for learners; None if it does not belong to the ensemble."""
        ...

    def as_of(self, zxid: Zxid) -> Configuration:
        """The same servers, with this version."""
        ...


@message
class COMMITANDACTIVATE:
    """Leader to follower: deliver this transaction. Its configuration is active now, and this server leads.

    Apache ZooKeeper 3.9, Leader.COMMITANDACTIVATE.
    """

    zxid: Zxid
    leader: int


@message
class INFORMANDACTIVATE:
    """Leader to observer: the same, with the transaction. Apache ZooKeeper 3.9, Leader.INFORMANDACTIVATE."""

    txn: Txn
    leader: int


@message
class Proposed:
    """Record: this configuration was proposed, and may become active.

    Also a message of a new leader to a learner: my epoch begins with it. ZooKeeper's NEWLEADER contains it. Apache
    ZooKeeper 3.9, QuorumPeer.setLastSeenQuorumVerifier.
    """

    configuration: Configuration


@message
class Activated:
    """Record: this configuration is active.

    Also a message to servers that may be looking for a leader with an older one. ZooKeeper's notifications contain it.
    Apache ZooKeeper 3.9, QuorumPeer.setQuorumVerifier.
    """

    configuration: Configuration


RECONFIG_PACKETS = frozenset({COMMITANDACTIVATE, INFORMANDACTIVATE, Proposed})
"""The messages that count only on the connection on which they were sent."""


# -- the members of a simulated ensemble -------------------------------------------------------------------------------

EPOCHS = 1_000_000
"""The distance between the versions of two epochs, so that a person can read them: 2000001 is (2,1)."""


@message
class Reconfig:
    """Request: these servers vote from now on, and these observe. Apache ZooKeeper 3.9, ReconfigRequest."""

    type: ClassVar[int] = 16

    voters: tuple[Address, ...]
    observers: tuple[Address, ...] = ()


@message
class Members:
    """A configuration, and the transaction that proposes it. Apache ZooKeeper 3.9, QuorumMaj."""

    voters: tuple[Address, ...]
    observers: tuple[Address, ...] = ()
    version: int = 0

    @property
    def quorum(self) -> Quorum:
        """A majority of the voters."""
        return Majority(frozenset(self.voters))

    @property
    def weightless(self) -> frozenset[Address]:
        """Nobody: all votes have the same weight."""
        return frozenset()

    def place(self, server: Address) -> Address | None:
        """A server is where its name says."""
        return server if server in (*self.voters, *self.observers) else None

    def as_of(self, zxid: Zxid) -> Members:
        """The same servers, with this version."""
        return replace(self, version=zxid.epoch * EPOCHS + zxid.counter)
