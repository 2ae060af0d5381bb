"""The moves that the turns offer, besides those in wrong_variants.py.

Each class replaces the rule that runs at one turn.
"""

from consensus_lab.kernel import Context
from consensus_lab.protocols.multi_paxos.messages import LeaderSilent, Prepare, State
from consensus_lab.protocols.multi_paxos.server import Server


class AppliesTheHighestVote(Server):
    """A new leader that takes the highest reported vote in each slot for a decision."""

    def lead(self, ctx: Context) -> None:
        for slot, told in self.votes_told().items():
            self.decisions[slot] = self.choose_command(told)
        self.apply_decisions(ctx)
        super().lead(ctx)


class WaitsForAllAtAHole(Server):
    """A candidate that finds a hole does nothing until all servers have promised."""

    @property
    def is_waiting(self) -> bool:
        return self.state is State.PREPARING and self.quorum.reached(self.promises)

    def take_over(self, silence: LeaderSilent, ctx: Context) -> None:
        if not self.is_waiting:
            super().take_over(silence, ctx)

    def promise(self, prepare: Prepare, ctx: Context) -> None:
        if not self.is_waiting:
            super().promise(prepare, ctx)

    def lead(self, ctx: Context) -> None:
        told = self.votes_told()
        open_slots = range(self.applied + 1, max(told, default=0))
        has_hole = any(slot not in told for slot in open_slots)
        if not has_hole or self.promises.keys() == self.quorum.members:
            super().lead(ctx)
