"""Keeps a server that has lost its data out of every quorum.

With db.autocreate=false, such a server starts with -1 as its zxid and its epochs.

Every quorum shares a server with the quorum that has committed a write, and ZAB relies
on that server to remember the write. A server with a new disk does not. Together with a
server that is behind, it could elect a leader that lacks the write. So it counts for no
quorum, and only joins a leader that a quorum of the others has elected. That leader
sends it the whole tree. Once the tree is on its disk, it again has everything that it
ever helped to commit, and is a server like the others.

`Elector.weigh` already ignores the votes of such a server, and all votes at such a
server. (Apache: FileTxnSnapLog.restore, FastLeaderElection.lookForLeader,
Leader.waitForEpochAck.)
"""

from collections.abc import Iterable
from dataclasses import dataclass, field

from consensus_lab.kernel import Address
from consensus_lab.protocols.election.messages import UNTRUSTED
from consensus_lab.protocols.zab.history import History
from consensus_lab.protocols.zab.learner_handler import Sync
from consensus_lab.protocols.zab.messages import SNAP

NO_EPOCH = UNTRUSTED.epoch


@dataclass
class LostData:
    """A leader's list of learners without data. Apache ZooKeeper 3.9, Leader."""

    # The learners that have lost their data, and have not stored the tree yet.
    learners: set[Address] = field(default_factory=set)

    def note(self, learner: Address, *, lacks_data: bool) -> None:
        """Note whether a learner lacks its data."""
        if lacks_data:
            self.learners.add(learner)
        else:
            self.learners.discard(learner)

    def clear(self) -> None:
        """Forget all learners, because this server no longer leads."""
        self.learners = set()

    def counts(self, server: Address) -> bool:
        """Return whether a server counts for a quorum."""
        return server not in self.learners

    def counted(self, servers: Iterable[Address]) -> set[Address]:
        """Return those of these servers that count for a quorum."""
        return set(servers) - self.learners


def whole_tree(history: History) -> Sync:
    """Return the synchronization for a learner without data, which is a snapshot."""
    sync = Sync(UNTRUSTED, history.last_processed)
    sync.open(SNAP(history.last_processed, history.snapshot().state))
    return sync
