"""The records of a ZAB server: transactions, cuts, snapshots, and two epochs.

Apache ZooKeeper 3.9 has four kinds of files for them: log, snapshot, acceptedEpoch and currentEpoch. Here one journal
contains all of them, in the order in which they were written.
"""

from __future__ import annotations

from typing import Any

from consensus_lab.kernel import Address, message
from consensus_lab.protocols.election.messages import Zxid
from consensus_lab.protocols.labels import shown

ZERO = Zxid(0, 0)
"""The zxid before all transactions.

A zxid with counter 0 stands for the beginning of its epoch, and no transaction has it.
"""


@message
class Txn:
    """One transaction of the log, for a request of `session`. It is announced as a decision when it is delivered.

    Apache ZooKeeper 3.9, TxnHeader.
    """

    zxid: Zxid
    session: int
    cxid: int
    body: Any


@message
class AcceptedEpoch:
    """Record: the latest epoch that a leader has proposed (in the paper: f.p).

    Apache ZooKeeper 3.9, QuorumPeer.setAcceptedEpoch.
    """

    epoch: int


@message
class CurrentEpoch:
    """Record: the epoch that the server has entered, and its leader (in the paper: f.a).

    ZooKeeper's files do not contain the leader. It is here for readers of the journal. Apache ZooKeeper 3.9,
    QuorumPeer.setCurrentEpoch.
    """

    epoch: int
    leader: Address


@message
class Logged:
    """Record: the next transaction of the log. Apache ZooKeeper 3.9, FileTxnLog.append."""

    txn: Txn


@message
class LoggedRun:
    """Record: the next transactions of the log, written at once. It stands for as many `Logged`.

    Apache ZooKeeper 3.9, FileTxnLog.append.
    """

    txns: tuple[Txn, ...]

    def __hash__(self) -> int:  # the last zxid is enough, and it takes long to hash every byte
        return hash(self.txns[-1].zxid)


@message
class Truncated:
    """Record: the transactions after this zxid are cut off. Apache ZooKeeper 3.9, FileTxnLog.truncate."""

    zxid: Zxid


@message
class Snapshot:
    """Record: the state at this zxid, which replaces everything before it. Apache ZooKeeper 3.9, FileSnap."""

    zxid: Zxid
    state: Any


# -- for screens and checks, not for the rules -------------------------------------------------------------------------

shown(Txn, Snapshot, key_fields=("zxid",))
