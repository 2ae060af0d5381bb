"""The tree that follows SNAP: how a learner reads it, and how many get it at once.

The tree is read piece by piece, so that a large one does not block the server. The
stream has the format of a snapshot file, from after the header up to the first
checksum, and ends with a signature. (Apache: LearnerHandler.java,
Learner.syncWithLeader, SerializeUtils.java.)
"""

from collections.abc import Callable, Mapping
from copy import copy
from dataclasses import dataclass, field

from consensus_lab.kernel import Address
from consensus_lab.protocols.election.messages import UNTRUSTED
from consensus_lab.protocols.zab.history import History
from consensus_lab.protocols.zab.learner_handler import (
    LearnerHandler,
    Stage,
    sync_follower,
)
from consensus_lab.protocols.zab.messages import DIFF, SNAP, TRUNC, Snapshot, Zxid
from consensus_lab.protocols.zab.server import Settings
from consensus_lab.zookeeper.core.snapshot import Loader, SnapshotError
from consensus_lab.zookeeper.quorum.messages import PeerError

SIGNATURE = b"\0\0\0\x0aBenWasHere"
"""The ustring with which Apache's leader ends the tree."""


class SnapshotStream(Loader):
    """Builds a database from the stream.

    Afterwards `checksum` equals the first checksum of a snapshot file with this tree.
    """

    _after_nodes: bytes | None = None  # None until the last node has been read

    def feed(self, data: bytes) -> bytes | None:
        """Read the next piece. Raises PeerError.

        Return None until the signature has arrived, and then the bytes that follow it.
        """
        if self._after_nodes is None:
            try:
                self._after_nodes = super().feed(data)
            except SnapshotError as error:
                raise PeerError(str(error)) from None
        else:
            self._after_nodes += data
        if self._after_nodes is None or len(self._after_nodes) < len(SIGNATURE):
            return None
        if not self._after_nodes.startswith(SIGNATURE):
            raise PeerError("the snapshot does not end with the expected signature")
        if not self.database.tree.nodes:
            raise PeerError("the snapshot has no nodes")
        return self._after_nodes[len(SIGNATURE) :]


# -- how many observers are sent the tree at once --------------------------------------
# Each tree costs its sender a child process, a temporary file and a share of its
# network. Fifty empty observers that start together would slow down the writes of all
# clients. So an observer beyond the limit is disconnected, and tries again later.
# Followers count toward the limit but are never turned away, because the quorum may
# need them. (Apache: LearnerSyncThrottler.java.)


def needs_tree(history: History, settings: Settings, last: Zxid) -> bool:
    """Return whether a learner whose last zxid is `last` would be sent a snapshot."""
    if last == UNTRUSTED:
        return True
    # Make a dry run of the synchronization. It uses a copy of the history whose method
    # `snapshot` returns an empty one, because a real snapshot is expensive.
    history = copy(history)
    empty_snapshot = Snapshot(history.last_processed, None)
    vars(history)["snapshot"] = lambda: empty_snapshot
    sync = sync_follower(history, last, settings.commit_log_count, settings.from_disk)
    return type(sync.queue[0]) is SNAP


@dataclass
class SnapshotLimit:
    """Limits the number of learners that are being sent the tree.

    A learner counts until it acknowledges NEWLEADER or disconnects.
    """

    most: int = 10  # leader.maxConcurrentSnapSyncs
    # The learners that were sent SNAP. `refusal` removes those that have finished.
    receivers: set[Address] = field(default_factory=set)

    def note(self, learner: Address, packet: object) -> None:
        """Note a packet for a learner, which may begin its synchronization."""
        if type(packet) is SNAP:
            self.receivers.add(learner)
        elif type(packet) in (DIFF, TRUNC):
            self.receivers.discard(learner)

    def refusal(
        self,
        handlers: Mapping[Address, LearnerHandler],
        learner: Address,
        needs_snapshot: Callable[[], bool],
    ) -> str:
        """Return why a learner must wait, or "" if it need not.

        `needs_snapshot` may read the log, so it is only called at the limit.
        """
        self.receivers = {
            receiver
            for receiver in self.receivers
            if receiver in handlers and handlers[receiver].stage is Stage.SYNCING
        }
        if handlers[learner].participant or len(self.receivers) < self.most:
            return ""
        if not needs_snapshot():
            return ""
        sids = sorted(int(receiver[1:]) for receiver in self.receivers)  # "n3" gives 3
        numbers = ", ".join(map(str, sids))
        noun = "servers" if len(sids) > 1 else "server"
        return (
            f"{learner} needs the whole tree, which is being sent to {noun} {numbers}, "
            f"and leader.maxConcurrentSnapSyncs is {self.most}; it will call again"
        )
