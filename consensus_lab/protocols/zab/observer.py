"""An observer gets committed transactions, but has no vote. So any number of observers
can be added.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Context, upon
from consensus_lab.protocols.zab.learner import Learner
from consensus_lab.protocols.zab.messages import (
    COMMIT,
    INFORM,
    PROPOSAL,
    Logged,
    State,
    Txn,
    ZabState,
)


@dataclass
class Observer(Learner):
    """A learner without a vote. Apache ZooKeeper 3.9, Observer."""

    @upon(PROPOSAL, when=State.OBSERVING)
    def observe_proposal(self, proposal: PROPOSAL, ctx: Context) -> None:
        """Keep a proposal during synchronization. Only then does an observer get
        proposals, each with its commit.
        """
        self.queue_proposal(proposal.txn, ctx)

    @upon(COMMIT, when=State.OBSERVING)
    def observe_commit(self, commit: COMMIT, ctx: Context) -> None:
        self.queue_commit(commit.zxid, ctx)

    @upon(INFORM, when=State.OBSERVING)
    def observe(self, inform: INFORM, ctx: Context) -> None:
        """Log and deliver a committed transaction.

        A follower that serves observers first commits a transaction, and then informs
        them. An observer that synchronizes between these two steps gets it twice.
        """
        if self.is_duplicate(inform.txn):
            ctx.note(f"{inform.txn.zxid} is here already")
        elif self.zab_state is ZabState.SYNCHRONIZATION:
            self.queue_proposal(inform.txn, ctx)
            self.queue_commit(inform.txn.zxid, ctx)
        else:
            self.take(inform.txn, ctx)

    def take(self, txn: Txn, ctx: Context) -> None:
        """Log and deliver a transaction."""
        self.keep(txn, ctx)
        self.history.append(txn)
        self.process_next(ctx)

    def keep(self, txn: Txn, ctx: Context) -> None:
        """Write a transaction without waiting for the disk. If a crash loses it, the
        leader sends it again.
        """
        ctx.append(Logged(txn))

    def take_over_the_rest(self, ctx: Context) -> None:
        """Log and deliver what has come since NEWLEADER."""
        for txn in self.committed_proposals():
            self.take(txn, ctx)
