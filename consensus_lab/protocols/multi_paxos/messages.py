"""The messages, records and timers of Multi-Paxos: Paxos for every slot of a log, with
one phase 1 for all slots.

Lamport, Paxos Made Simple (2001), section 3; van Renesse and Altinbuken, Paxos Made
Moderately Complex (2015), for the terms slot, command and decision. Ballot and Nack are
those of single-decree Paxos.
"""

from enum import Enum
from typing import Any

from consensus_lab.kernel import Address, message
from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown, worded_in
from consensus_lab.protocols.multi_paxos.key_value import Add, Get, Operation, Put
from consensus_lab.protocols.paxos.messages import BOTTOM, Ballot, Nack


class State(Enum):
    """The state of a server. Lamport (2001), section 3."""

    FOLLOWING = "following"  # another server leads, or none
    PREPARING = "preparing"  # phase 1: it asks for promises
    LEADING = "leading"  # phase 2, slot after slot


# -- clients ---------------------------------------------------------------------------


@message
class Call:
    """User to client: carry out this operation.

    Van Renesse and Altinbuken (2015), section 2.
    """

    operation: Operation


@message
class Request:
    """Client to server: carry out this operation. A request that is sent again keeps
    its number.

    In a slot of the log it is a command. As a record of the client: this number is
    used. Van Renesse and Altinbuken (2015), section 2.
    """

    client: Address
    number: int
    operation: Operation


@message
class Reply:
    """Server to client: the result, and the slot after which it holds. The client table
    keeps the last one.

    Van Renesse and Altinbuken (2015), section 2.
    """

    client: Address
    number: int
    result: Any
    slot: int


@message
class Redirect:
    """Server to client: I do not lead; ask this server. Ongaro (2014), section 6.2."""

    number: int
    leader: Address


@message
class Noop:
    """A command that does nothing. It fills a slot, so that nothing else can be chosen
    there.

    Lamport (2001), section 3.
    """


NOOP = Noop()

Command = Request | Noop


# -- phase 1, for every slot from one on -----------------------------------------------


@message
class Prepare:
    """Phase 1a, candidate to acceptor: promise to refuse all lower ballots in every
    slot. As a record: it has promised.

    The answer also reports the acceptor's votes from this slot on. Lamport (2001),
    section 2.2, phase 1(a), and section 3.
    """

    ballot: Ballot
    from_slot: int


@message
class Accept:
    """Phase 2a, leader to acceptor: accept this command in this slot. All slots up to
    `committed` are chosen.

    As a record: the acceptor has accepted it. Lamport (2001), section 2.2, phase 2(a),
    and section 3.
    """

    ballot: Ballot
    slot: int
    command: Command
    committed: int


@message
class Snapshot:
    """The state after a slot: the store, and the last reply to each client. From
    replica to replica, and a record.

    Chandra, Griesemer and Redstone (2007), section 5.5.
    """

    slot: int
    store: tuple[tuple[str, Any], ...]
    replies: tuple[Reply, ...]


@message
class Promise:
    """Phase 1b, acceptor to candidate: I refuse all lower ballots. These are my votes.

    It contains a snapshot if that replaces some of the votes. Lamport (2001), section
    2.2, phase 1(b), and section 3.
    """

    ballot: Ballot
    votes: tuple[Accept, ...]
    snapshot: Snapshot | None


# -- phase 2 and learning --------------------------------------------------------------


@message
class Accepted:
    """Phase 2b, acceptor to leader: I have accepted your proposal for this slot.

    Lamport (2001), section 2.2, phase 2(b), and section 3.
    """

    ballot: Ballot
    slot: int


@message
class Commit:
    """Leader to replica: I lead, and all slots up to this one are chosen.

    Van Renesse and Altinbuken (2015), section 2.
    """

    ballot: Ballot
    committed: int


@message
class CatchUp:
    """Replica to leader: send me the decisions from this slot on.

    Chandra, Griesemer and Redstone (2007), section 4.2.
    """

    from_slot: int


@message
class Decisions:
    """Leader to replica: the decisions from this slot on. There may be more, up to
    `committed`.

    Chandra, Griesemer and Redstone (2007), section 4.2.
    """

    from_slot: int
    commands: tuple[Command, ...]
    committed: int


# -- reads that do not go through the log ----------------------------------------------


@message
class Confirm:
    """Leader to server: do I still lead? Rounds are numbered.

    Ongaro (2014), section 6.4.
    """

    ballot: Ballot
    round: int  # numbers these questions, so that old answers are recognized


@message
class Confirmed:
    """Server to leader: I have promised no higher ballot.

    Ongaro (2014), section 6.4.
    """

    ballot: Ballot
    round: int  # that of the `Confirm` which is answered


# -- announced as decisions ------------------------------------------------------------
# These are not sent to any node. A rule passes them to `ctx.decide`, and the invariants
# read them.


@message
class Chosen:
    """Announcement of a replica: this command is chosen in this slot, and I have
    applied it.

    Van Renesse and Altinbuken (2015), section 2.
    """

    slot: int
    command: Command


@message
class Installed:
    """Announcement of a replica: I have installed a snapshot of the state after this
    slot.

    Chandra, Griesemer and Redstone (2007), section 5.5.
    """

    slot: int


@message
class Invoked:
    """Announcement of a client: I have sent this request.

    Herlihy and Wing (1990), section 2.
    """

    request: Request


@message
class Returned:
    """Announcement of a client: this is the reply.

    Herlihy and Wing (1990), section 2.
    """

    request: Request
    reply: Reply


# -- timers ----------------------------------------------------------------------------


@message
class HeartbeatDue:
    """Timer of a leader: send a heartbeat, and repeat proposals without an answer.

    Ongaro (2014), section 3.4.
    """


@message
class LeaderSilent:
    """Timer of a follower or candidate: no leader has been heard for a while.

    Ongaro (2014), section 3.4.
    """


@message
class Unanswered:
    """Timer of a client: ask again. Ongaro (2014), section 6.2."""


@message
class LeaseEnds:
    """Timer of a leader: the lease of this round has ended.

    Chandra, Griesemer and Redstone (2007), section 5.2.
    """

    round: int


@message
class GrantEnds:
    """Timer of a server: the lease that it has granted has ended.

    Chandra, Griesemer and Redstone (2007), section 5.2.
    """


# -- for screens and checks, not for the rules -----------------------------------------


def in_short(command: object) -> str:
    """A command, a call or an operation as text: ``x=red``, ``x+1``, ``read x``."""
    operation = getattr(command, "operation", command)  # A request or call contains it.
    match operation:
        case Put(key, value):
            return f"{key}={brief(value)}"
        case Add(key, amount):
            return f"{key}{amount:+}"
        case Get(key):
            return tr("read {key}", key=key)
        case Noop():
            return tr("no-op")
    return brief(command)


# The fields that the short form of each message has.
shown(Request, key_fields=("operation",))
shown(Reply, key_fields=("result",))
shown(Redirect, key_fields=("leader",))
shown(Prepare, Promise, key_fields=("ballot",))
shown(Accept, key_fields=("ballot", "slot", "command"))
shown(Snapshot, key_fields=("slot",))
shown(Decisions, key_fields=("from_slot",))
# The arrow of such a message does not hide the arrows for other slots.
shown(Accept, Accepted, for_one_slot=True)
# These are routine, so many rounds of them can be shown as one.
shown(Commit, Confirm, Confirmed, HeartbeatDue, LeaseEnds, heartbeat=True)
# The words and colors with which a picture shows these messages.
worded_in(".teaching.words.messages", __name__)
