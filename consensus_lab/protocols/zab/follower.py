"""A follower logs the leader's proposals, acknowledges them when they are on disk, and
delivers what is committed.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Context, upon
from consensus_lab.protocols.zab.learner import Learner
from consensus_lab.protocols.zab.messages import (
    ACK,
    COMMIT,
    PROPOSAL,
    Logged,
    State,
    Txn,
    ZabState,
    Zxid,
)


@dataclass
class Follower(Learner):
    """A learner that votes, and whose acknowledgments count toward a quorum.

    Junqueira, Reed and Serafini (2011), section 4, phase 3.
    Apache ZooKeeper 3.9, Follower.
    """

    @upon(PROPOSAL, when=State.FOLLOWING)
    def follow_proposal(self, proposal: PROPOSAL, ctx: Context) -> None:
        """Log a proposal immediately, or keep it for later during synchronization."""
        if self.is_duplicate(proposal.txn):
            ctx.note(f"{proposal.txn.zxid} is here already")
        elif self.zab_state is ZabState.SYNCHRONIZATION:
            self.queue_proposal(proposal.txn, ctx)
        else:
            self.log_proposal(proposal.txn, ctx)

    def log_proposal(self, txn: Txn, ctx: Context) -> None:
        """Write the proposal to disk, and then acknowledge it."""
        self.keep(txn, ctx)
        self.history.append(txn)
        ctx.send(str(self.leader), ACK(txn.zxid))

    def keep(self, txn: Txn, ctx: Context) -> None:
        # The ACK that follows is sent only when this record is on disk.
        ctx.force(Logged(txn))

    @upon(COMMIT, when=State.FOLLOWING)
    def follow_commit(self, commit: COMMIT, ctx: Context) -> None:
        """Deliver a transaction, because a quorum has it on disk."""
        if self.zab_state is ZabState.SYNCHRONIZATION:
            self.queue_commit(commit.zxid, ctx)
        else:
            self.deliver(commit.zxid, ctx)

    def deliver(self, zxid: Zxid, ctx: Context) -> None:
        """Deliver a transaction. It must be the next one in the log."""
        following = self.history.next_pending
        if following is None or following.zxid != zxid:
            # Commits come in the order of the log, so this must be a bug.
            self.sound_alarm(
                f"{zxid} is committed, and {following and following.zxid} is next", ctx
            )
        else:
            self.process_next(ctx)

    def take_over_the_rest(self, ctx: Context) -> None:
        """Log and acknowledge what has come since NEWLEADER and what was outstanding
        then, and deliver the commits.
        """
        # Both lists were filled during synchronization, when they had to wait.
        proposals, commits = self.not_logged, self.to_commit
        self.not_logged, self.to_commit = [], []
        for txn in proposals:
            self.log_proposal(txn, ctx)
        for zxid in commits:
            self.deliver(zxid, ctx)
