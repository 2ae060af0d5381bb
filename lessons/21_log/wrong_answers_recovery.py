"""Known bugs of ZAB in election, discovery and synchronisation.
Most are those of lessons 05 and 06 in this design.
"""

from dataclasses import dataclass

from consensus_lab.grading.projects import bug
from solution import (
    Ack,
    AckEpoch,
    Diff,
    FollowerInfo,
    NewEpoch,
    NewLeader,
    Phase,
    Server,
    State,
    Truncate,
)

# -- election and discovery ------------------------------------------------------------


@bug("Crashes")
class ComparesNoHistories(Server):
    """the highest name leads, whatever its history"""

    def rank(self):
        return ()

    def is_behind(self, ack):
        return False


@bug("Partitions")
class ElectsByName(Server):
    """the election ignores the history, and discovery refuses
    the winner again and again
    """

    def beats(self, other, rank):
        return self.me > other


@bug("AimedFaults")
class TrustsTheElection(Server):
    """discovery does not look for a better history than the leader's"""

    def is_behind(self, ack):
        return False


class Ranked(Server):
    """Election and discovery both compare what `rank` returns."""

    def accept_epoch(self, offer, ctx):
        if self.expects(Phase.DISCOVERY, ctx) and offer.epoch >= self.accepted_epoch:
            claimed_epoch, _ = self.rank()
            self.save(offer, ctx)
            self.phase = Phase.SYNCHRONISATION
            self.waited = 0
            ctx.reply(AckEpoch(offer.epoch, claimed_epoch, self.last()))


@bug("AimedFaults")
class RanksByAcceptedEpoch(Ranked):
    """its rank has an epoch that it has accepted but never entered"""

    def rank(self):
        return self.accepted_epoch, self.last()


@bug("AimedFaults")
class RanksByZxidAlone(Ranked):
    """its rank has no epoch, so entries that a leader has dropped can
    win over its history
    """

    def rank(self):
        return 0, self.last()


@bug("AimedFaults")
class RanksByLength(Server):
    """the longest history wins, whatever its epoch"""

    def rank(self):
        return 0, self.length()

    def is_behind(self, ack):
        _, last_index = ack.last
        return last_index > self.length()


@bug("Partitions")
class CountsOnItsOwnEpoch(Server):
    """chooses the epoch after its own, and ignores those of the others"""

    def offer_epoch(self, info, ctx):
        super().offer_epoch(FollowerInfo(accepted_epoch=0), ctx)


@bug("AimedFaults")
class LeadsInAnAcceptedEpoch(Server):
    """chooses the highest epoch that was accepted, which may have had a leader"""

    def epoch_after(self, highest):
        return max(highest, 1)


@bug("AimedFaults")
class SharesItsEpoch(Server):
    """two leaders can choose the same epoch, and a follower accepts it from both"""

    def epoch_after(self, highest):
        return highest + 1


@bug("AimedFaults")
class ForgetsItsAcceptedEpoch(Server):
    """does not write the epoch that it accepts"""

    def save(self, record, ctx):
        if isinstance(record, NewEpoch):
            self.restore(record)
        else:
            super().save(record, ctx)


@bug("AimedFaults")
class AcceptsEveryEpoch(Server):
    """accepts an epoch below the one that it has accepted"""

    def follow(self, call, ctx):
        self.accepted_epoch = 0
        super().follow(call, ctx)


@bug("AimedFaults")
class EntersItsEpochAtOnce(Server):
    """enters an epoch when it accepts it, before it has the history"""

    def restore(self, record):
        super().restore(record)
        self.current_epoch = self.accepted_epoch


# -- synchronisation -------------------------------------------------------------------


@bug("AimedFaults")
class KeepsWhatItShouldCut(Server):
    """the leader compares only the lengths of the histories, so a follower keeps
    entries that nobody else has
    """

    def synchronise(self, follower, ctx):
        _, last_index = self.promised[follower]
        length = min(last_index, self.length())
        records = (Truncate(length), *self.entries(length, self.length()))
        ctx.send(follower, Diff(self.epoch, self.promised[follower], records, True))
        ctx.send(follower, NewLeader(self.epoch, self.last()))
        self.acked[follower] = -1

    def is_meant(self, news, ctx):
        return (
            self.expects(Phase.SYNCHRONISATION, ctx)
            and news.epoch == self.accepted_epoch
        )


@bug("AimedFaults")
class CutsOnlyItsMemory(Server):
    """cuts its history in memory, but not on disk"""

    def save(self, record, ctx):
        if isinstance(record, Truncate):
            self.restore(record)
        else:
            super().save(record, ctx)


@bug("Crashes")
class KeepsTheDiffInMemory(Server):
    """does not write the entries that it gets in synchronisation"""

    def catch_up(self, diff, ctx):
        if self.is_meant(diff, ctx):
            for record in diff.records:
                self.restore(record)


@bug("Leader")
class KeepsItsTailAfterAnEmptyDiff(Server):
    """truncates its history only if the Diff has entries, and lacks the checks of
    stage 3, which would notice the stale tail
    """

    def catch_up(self, diff, ctx):
        truncation, *entries = diff.records
        if entries or not isinstance(truncation, Truncate):
            super().catch_up(diff, ctx)

    def is_meant(self, news, ctx):
        return self.expects(Phase.SYNCHRONISATION, ctx)

    def is_in_step(self, fits, ctx):
        return self.expects(Phase.BROADCAST, ctx)


@bug("Crashes")
class WritesTheEpochFirst(Server):
    """the epoch is on disk before the history that belongs to it"""

    def catch_up(self, diff, ctx):
        if self.is_meant(diff, ctx):
            self.save(NewLeader(diff.epoch, diff.last), ctx)
        super().catch_up(diff, ctx)


@bug("Crashes")
class AcknowledgesTheDiffBeforeTheDisk(Server):
    """acknowledges NewLeader before the history is on disk"""

    def save(self, record, ctx):
        if self.state is State.FOLLOWING and self.phase is Phase.SYNCHRONISATION:
            ctx.append(record)
        else:
            ctx.force(record)
        self.restore(record)


@bug("AimedFaults")
class NeverWritesItsCurrentEpoch(Server):
    """writes the leader's history, but not its epoch"""

    def save(self, record, ctx):
        if isinstance(record, NewLeader):
            self.restore(record)
        else:
            super().save(record, ctx)


@bug("AimedFaults")
class BroadcastsBeforeAQuorumHasEntered(Server):
    """takes its history for committed as soon as a quorum has accepted its epoch"""

    def count_promise(self, ack, ctx):
        super().count_promise(ack, ctx)
        if self.leads and self.phase is Phase.SYNCHRONISATION:
            self.commit(self.length(), ctx)


@bug("AimedFaults")
class FollowerDeliversAtNewLeader(Server):
    """a follower takes the history that it was sent for committed"""

    def enter_epoch(self, news, ctx):
        super().enter_epoch(news, ctx)
        if self.expects(Phase.BROADCAST, ctx):
            self.deliver_up_to(self.length(), ctx)


@bug("Loss")
class TellsLatecomersNoCommit(Server):
    """a follower that joins late hears of no commit until the next command"""

    def count_ack(self, ack, ctx):
        if self.acked.get(ctx.sender) == -1:
            self.acked[ctx.sender] = 0
        super().count_ack(ack, ctx)


class Trusting(Server):
    """A follower that does not check whether a proposal is missing."""

    def is_in_step(self, fits, ctx):
        return self.expects(Phase.BROADCAST, ctx)


@bug("Loss")
class ProposesOnlyToThoseWhoHaveEntered(Trusting):
    """a follower that has not acknowledged NewLeader yet misses a proposal,
    and does not notice
    """

    def propose(self, submit, ctx):
        # The index of a follower is -1 until it has acknowledged NewLeader.
        everybody = self.acked
        self.acked = {other: index for other, index in everybody.items() if index >= 0}
        super().propose(submit, ctx)
        self.acked = everybody


@bug("Loss")
class IgnoresLostConnections(Trusting):
    """goes on after a connection was lost, with a gap in its history"""

    def lose(self, lost, ctx):
        pass


@bug("AimedFaults")
class AcknowledgesNewLeaderFirst(Server):
    """has its reply to NewLeader above the line that forces it"""

    def enter_epoch(self, news, ctx):
        if self.is_meant(news, ctx):
            self.phase = Phase.BROADCAST
            self.waited = 0
            ctx.reply(Ack(news.epoch, self.length()))
            self.save(news, ctx)


@bug("Partitions")
@dataclass
class DeliversWhenLeftAlone(Server):
    """takes its history for committed when it has found no leader for twenty seconds"""

    alone: int = 0  # ticks without a leader

    def tick(self, why, ctx):
        self.alone = self.alone + 1 if self.state is State.LOOKING else 0
        super().tick(why, ctx)
        if self.alone > 200:
            self.deliver_up_to(self.length(), ctx)


@bug("AimedFaults")
class ForgetsTheEpochItChose(Server):
    """a leader does not write the epoch that it chooses, so after a restart it follows
    an earlier leader
    """

    def save(self, record, ctx):
        if isinstance(record, NewEpoch) and self.leads:
            self.restore(record)
        else:
            super().save(record, ctx)


@bug("AimedFaults")
class ShutsALatecomerOut(Server):
    """a leader turns away a server that has accepted a higher epoch,
    and stays in office
    """

    def offer_epoch(self, info, ctx):
        if self.epoch and info.accepted_epoch > self.epoch:
            self.forget(ctx.sender)
        else:
            super().offer_epoch(info, ctx)
