"""Finds committed writes that a later leader lacks. This rests only on what the real servers say of themselves.

So it also works for servers that run a user's rules, which the simulator cannot repeat. Within its own epoch, a leader
applies only what it has committed. Its zxid jumps to the counter 0 when a quorum has taken over its log, and that log
ends at the zxid before the jump.
"""

from collections.abc import Iterator
from typing import NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.zab.messages import State, Zxid
from consensus_lab.zookeeper.teaching.recordings.stand_in import Account


class _Progress(NamedTuple):
    """A leader, and how far its log reaches."""

    leader: Address
    zxid: Zxid


class Loss(NamedTuple):
    """The committed writes after the zxid `kept`, up to `last`, are lost."""

    kept: Zxid
    last: Zxid

    def includes(self, zxid: Zxid) -> bool:
        return self.kept < zxid <= self.last


class LostWrites:
    """Compares what each leader has committed with the log with which the next one has begun."""

    def __init__(self) -> None:
        self._committed: dict[int, _Progress] = {}  # the last commit of each epoch
        self._inherited: dict[int, _Progress] = {}  # the end of the log with which each epoch began

    def after(self, node: Address, before: Account, now: Account) -> Iterator[tuple[Loss, str]]:
        """Note a change in a server's account, and yield each loss that is known then, with its sentence."""
        keeps_leading = before.state == now.state == State.LEADING.value
        if not keeps_leading or before.zxid is None or now.zxid is None:
            return
        epoch = now.zxid.epoch
        if now.zxid <= before.zxid or epoch != now.epoch:
            return
        if now.zxid.counter == 0:
            self._inherited[epoch] = _Progress(node, before.zxid)
        else:
            self._committed[epoch] = _Progress(node, now.zxid)
        yield from self._losses()

    def _losses(self) -> Iterator[tuple[Loss, str]]:
        for old_epoch, committed in self._committed.items():
            later_epochs = [epoch for epoch in self._inherited if epoch > old_epoch]
            if not later_epochs:
                continue
            next_epoch = min(later_epochs)
            inherited = self._inherited[next_epoch]
            if inherited.zxid < committed.zxid:
                sentence = tr(
                    "✗ A committed write is lost: {old} had committed {last}, but {new} is the leader of epoch "
                    "{epoch}, and its log ends at {end}.",
                    old=committed.leader,
                    last=brief(committed.zxid),
                    new=inherited.leader,
                    epoch=next_epoch,
                    end=brief(inherited.zxid),
                )
                yield Loss(inherited.zxid, committed.zxid), sentence
