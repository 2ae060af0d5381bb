"""The moves that the turns offer, besides those in wrong_variants.py."""

from consensus_lab.kernel import Context
from consensus_lab.protocols.zab.messages import ACK, NEWLEADER, Truncated
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.teaching.wrong_variants import (
    CutsNobodysLog,
    TrustsTheElection,
)


class DropsWhatIsNotCommitted(Peer):
    """A new leader keeps only the writes that it knows to be committed."""

    def lead(self, ctx: Context) -> None:
        ctx.force(Truncated(self.last_committed))
        self.history.truncate(self.last_committed)
        super().lead(ctx)


class WaitsForEveryReport(Peer):
    """A new leader chooses its epoch only when all servers have reported theirs."""

    def choose_epoch(self, ctx: Context) -> None:
        if self.connecting == self.quorum.members:
            super().choose_epoch(ctx)


class LeavesTheLongerLogAlone(TrustsTheElection, CutsNobodysLog):
    """The leader counts a follower that is ahead, but lets it keep its whole log."""


class AcknowledgesNewleaderFirst(Peer):
    """A follower writes the log and the epoch in the right order, but after its ACK."""

    def enter_epoch(self, newleader: NEWLEADER, ctx: Context) -> None:
        ctx.reply(ACK(newleader.zxid))
        self.persist_history(ctx)
        self.persist_epoch(newleader.zxid.epoch, ctx)
        self.await_leader(self.settings.sync_limit, ctx)
