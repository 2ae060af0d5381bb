"""The messages and timers of fast leader election.

The names are those of Apache ZooKeeper. There, ZAB runs after an election. Here, three
simple messages take its place: Follow, Welcome and Closed. Nothing is written to disk.
"""

from enum import Enum
from typing import NamedTuple

from consensus_lab.kernel import Address, message
from consensus_lab.presentation.labels import shown, worded_in


class State(Enum):
    """The state of a server. After LOOKING, a voter leads or follows, and an observer
    observes.

    Apache ZooKeeper 3.9, QuorumPeer.ServerState.
    """

    LOOKING = "looking"
    FOLLOWING = "following"
    LEADING = "leading"
    OBSERVING = "observing"


# -- what votes are made of: numbers that are compared ---------------------------------


class Zxid(NamedTuple):
    """The number of a transaction: the epoch of its leader, and a counter.

    Junqueira, Reed and Serafini (2011), section 4; Apache ZooKeeper 3.9, ZxidUtils.
    """

    epoch: int
    counter: int

    def __str__(self) -> str:
        return f"{self.epoch}.{self.counter}"


UNTRUSTED = Zxid(-1, 0xFFFFFFFF)
"""The last zxid of a server whose disk is empty, and may have lost its data. It is -1
as a single 64-bit number. Such a server takes no part in elections (ZOOKEEPER-261).
"""


class Vote(NamedTuple):
    """A candidate, and what its disk contained when the election began. A vote that is
    greater is better.

    Apache ZooKeeper 3.9, FastLeaderElection.totalOrderPredicate.
    """

    peer_epoch: int  # currentEpoch: the epoch of the last leader that it has followed
    zxid: Zxid  # the last transaction in its log
    sid: int  # the number of the server

    @property
    def candidate(self) -> Address:
        """The address of the server."""
        return address_of(self.sid)


NOBODY = Vote(-1, Zxid(-1, 0), -1)
"""An observer's vote, which is lower than all others.

In ZooKeeper's messages it is written with the lowest possible number.
"""


def address_of(sid: int) -> Address:
    """The address of a server: number 3 is n3."""
    return f"n{sid}"


# -- the one message of the election ---------------------------------------------------


@message
class Notification:
    """Server to server: my state, my vote and my round.

    For a server that is LOOKING, it is a vote. From one that has a leader, it says who
    leads.

    Apache ZooKeeper 3.9, FastLeaderElection.Notification.
    """

    state: State
    vote: Vote
    election_epoch: int  # the round: the sender's logical clock


@message
class Elected:
    """Announced as a decision: the leader that this server leads as, follows or
    observes.

    Apache ZooKeeper 3.9, FastLeaderElection.leaveInstance.
    """

    leader: Address
    election_epoch: int


# -- what follows it, in place of ZAB --------------------------------------------------


@message
class Follow:
    """Learner to leader: I follow (or observe) you, on a new connection. It may be sent
    again.

    Apache ZooKeeper 3.9, Learner.connectToLeader.
    """

    connection: int  # the learner numbers its connections, to recognize a late answer


@message
class Welcome:
    """Leader to learner: I lead, and have accepted you.

    Apache ZooKeeper 3.9, Leader.LearnerCnxAcceptor.
    """

    connection: int  # the number in the Follow that this answers


@message
class Closed:
    """Leader to learner, or learner to leader: this connection is closed, and I look
    for a leader again.

    Apache ZooKeeper 3.9, LearnerHandler.shutdown.
    """


@message
class LeaderLost:
    """From the server's host: its leader, or a leader's quorum, has been silent for too
    long (ZAB's syncLimit).

    Apache ZooKeeper 3.9, QuorumPeer.syncLimit.
    """


# -- timers ----------------------------------------------------------------------------


@message
class FinalizeWait:
    """Timer: a quorum supports my vote, and no better vote has come.

    Apache ZooKeeper 3.9, FastLeaderElection.finalizeWait.
    """


@message
class NotificationTimeout:
    """Timer of a server that is LOOKING: no notification has come for a while.

    Apache ZooKeeper 3.9, FastLeaderElection.minNotificationInterval.
    """


@message
class ConnectTimeout:
    """Timer of a learner: the leader has not answered.

    Apache ZooKeeper 3.9, Learner.connectToLeader.
    """


@message
class InitLimit:
    """Timer of a leader: it has waited too long for a quorum of followers.

    Apache ZooKeeper 3.9, QuorumPeer.initLimit.
    """


# -- for screens and checks, not for the rules -----------------------------------------

# `key_fields` are the fields that the short text of a message shows.
shown(Vote, key_fields=("candidate", "zxid"))
shown(Notification, key_fields=("vote",))
shown(Elected, key_fields=("leader",))
worded_in(".teaching.words.messages", __name__)
