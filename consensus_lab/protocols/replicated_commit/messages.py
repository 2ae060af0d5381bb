"""The operations of the bank, and the messages between its groups."""

from typing import Any

from consensus_lab.kernel import Address, client, message

# Stories and traces can name the clients' messages, because this module imports them.
from consensus_lab.kernel.client import Answered, AskAgain, Call, Called
from consensus_lab.presentation.labels import shown, worded_in
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Ack,
    AcksOverdue,
    Commit,
    DecisionOverdue,
    DecisionRequest,
    No,
    VotesOverdue,
)

COORDINATOR = "coordinator"
"""The name of the group that coordinates all transactions."""
SHARDS = {"Ann": "p1", "Bob": "p2"}
"""The name of the group that keeps each account."""
OPENING_BALANCE = 100


# -- what a client can ask for ---------------------------------------------------------


@message
class Transfer:
    """Move money, even if that overdraws the source. The result is both new balances,
    Ann's first.
    """

    source: str
    target: str
    amount: int


@message
class Audit:
    """Read both accounts at one moment. The result is both balances, Ann's first."""


@message
class Balance:
    """Read one account. Its shard answers alone, without a transaction."""

    account: str


@message
class Request(client.Request):
    """Client to every server of a group. A repeated request keeps its number."""


@message
class Reply(client.Reply):
    """Group to client: the request with this number has this result."""


def changes_of(operation: Transfer | Audit) -> dict[str, int]:
    """The amount that a transaction adds to the account of each shard."""
    changes = dict.fromkeys(SHARDS.values(), 0)
    if isinstance(operation, Transfer):
        changes[SHARDS[operation.source]] -= operation.amount
        changes[SHARDS[operation.target]] += operation.amount
    return changes


# -- between groups --------------------------------------------------------------------
# The VoteRequest and the Yes of two-phase commit carry only the name of a transaction.
# A bank needs numbers, too, so these two messages travel in their place.


@message
class Lock:
    """Coordinator to shard: a VoteRequest for adding `change` to your account."""

    tx: str
    change: int
    oldest: int  # All transactions with a lower number have ended.


@message
class Locked:
    """Shard to coordinator: a Yes. A commit will leave this balance in my account."""

    tx: str
    balance: int


def number_of(tx: str) -> int:
    """The coordinator names its transactions T1, T2 and so on."""
    return int(tx.removeprefix("T"))


BETWEEN_GROUPS = (Request, Lock, Locked, No, Commit, Abort, Ack, DecisionRequest)
"""All that a group can receive from a client or from another group."""
TIMEOUTS = (VotesOverdue, AcksOverdue, DecisionOverdue)
"""The timers of the coordinator and of a participant."""


# -- within a group --------------------------------------------------------------------


@message
class Input:
    """An entry of a group's log: a message to the group, or one of its timeouts."""

    sender: Address  # a client or a group; for a timeout, the group itself
    content: Any


@message
class Due:
    """Timer of a server: a timer of its state machine has run out."""

    timer: Any


@message
class Applied:
    """A server's announcement that it has applied the entry at this index.

    The checksum covers all that the state machine did, so that an invariant can
    compare the servers of a group.
    """

    index: int
    checksum: int


# -- for screens and checks, not for the rules -----------------------------------------

shown(Lock, key_fields=("tx", "change"))
worded_in(".teaching.words.messages", __name__)
