"""Wrong answers that the tests of this lesson must refute.
`consensus-lab lesson check` tries them.

Others are made from solution.py by one small change.
"""

from consensus_lab.kernel import Context
from consensus_lab.protocols.zab.messages import ACK, ACKEPOCH, NEWLEADER
from solution import ComparingLeader, EnteringFollower


class EntersAfterItsAnswer(EnteringFollower):
    """it acknowledges NEWLEADER when the history is on disk, and the epoch is not"""

    def enter_epoch(self, newleader: NEWLEADER, ctx: Context) -> None:
        self.persist_history(ctx)
        ctx.reply(ACK(newleader.zxid))
        self.persist_epoch(newleader.zxid.epoch, ctx)
        self.await_leader(self.settings.sync_limit, ctx)


class ComparesOnlyZxids(ComparingLeader):
    """it takes a longer log from an earlier epoch to be ahead"""

    def is_ahead(self, ack: ACKEPOCH) -> bool:
        return ack.zxid > self.history.last_processed


class ComparesOnlyEpochs(ComparingLeader):
    """it overlooks a longer log from its own epoch"""

    def is_ahead(self, ack: ACKEPOCH) -> bool:
        return ack.current_epoch > self.current_epoch


class NeedsAHigherZxid(ComparingLeader):
    """it overlooks a shorter log from a later epoch"""

    def is_ahead(self, ack: ACKEPOCH) -> bool:
        has_higher_zxid = ack.zxid > self.history.last_processed
        return ack.current_epoch >= self.current_epoch and has_higher_zxid


class ComparesOnlyCounters(ComparingLeader):
    """it ignores the epochs within the zxids"""

    def is_ahead(self, ack: ACKEPOCH) -> bool:
        leader_history = (self.current_epoch, self.history.last_processed.counter)
        return (ack.current_epoch, ack.zxid.counter) > leader_history


class ComparesWithTheNewEpoch(ComparingLeader):
    """it uses the epoch that it proposes, which no follower has entered yet"""

    def is_ahead(self, ack: ACKEPOCH) -> bool:
        leader_history = (self.epoch, self.history.last_processed)
        return (ack.current_epoch, ack.zxid) > leader_history
