"""Messages of a ZooKeeper ensemble that the protocol ZAB does not have.

A real server has two layers. Its process runs the rules of ZAB, and the code around the
process handles sockets and disks. With most of these messages, that code tells the
process what only it can see: the state of a connection, or that too much waits in
memory for the disk. `Requests` is different: it is several requests in one message.
"""

from consensus_lab.kernel import message
from consensus_lab.protocols.zab.messages import REQUEST


@message
class Requests:
    """Learner to leader: a batch of forwarded writes, as one message in place of many
    REQUESTs.

    Syncs travel among them, so that they keep their place. A learner's own server also
    sends this message to the learner's process, which forwards it to the leader.
    """

    requests: tuple[REQUEST, ...]

    # Hashing all the bytes would take long, and no set ever holds these messages.
    def __hash__(self) -> int:
        return len(self.requests)


@message
class NoQuorum:
    """Timer: this server has looked for a leader for so long that it may be cut off
    from the others.
    """


@message
class LeaderRefuses:
    """A learner's own server reports that the leader refuses connections. `connection`
    is the attempt's number.
    """

    connection: int


@message
class StillComing:
    """Server to its own process, on a learner: the leader's history is still arriving.

    A large snapshot may take minutes, and the process must not time out meanwhile.
    """


@message
class WriteSoFar:
    """Server to its own process, on a learner: write the history that has come so far.

    While it synchronizes, a learner keeps the leader's transactions in memory. If there
    are many megabytes of them, they must go to disk before the end.
    """

    in_epoch: bool  # whether NEWLEADER has arrived already


@message
class DiskStalled:
    """A leader has proposed nothing for syncLimit, because its own disk is far
    behind.
    """


class PeerError(Exception):
    """Another server broke the protocol, so its connection is closed."""
