"""A replica learns the chosen commands, applies them in the order of slots, and asks
for those that it missed.
"""

from dataclasses import dataclass
from typing import Any

from consensus_lab.kernel import Context, upon
from consensus_lab.protocols.multi_paxos.log import Log, StateMachine
from consensus_lab.protocols.multi_paxos.messages import (
    Accept,
    CatchUp,
    Chosen,
    Command,
    Commit,
    Decisions,
    Installed,
    Reply,
    Request,
    Snapshot,
)

MOST_AT_ONCE = 256  # decisions in one message


@dataclass(kw_only=True)
class Replica(Log, StateMachine):
    """Multi-Paxos, a replica of the key-value store.

    Van Renesse and Altinbuken (2015), section 2; snapshots: section 4. The disk
    contains votes and not decisions. A decision can be found again from the votes of a
    quorum.
    """

    snapshot_every: int  # number of slots; 0: never

    # -- learning ----------------------------------------------------------------------

    @upon(Commit)
    def learn(self, commit: Commit, ctx: Context) -> None:
        """Apply the commands that are chosen and known here, and ask for the others."""
        self.learn_own_votes(commit, ctx)
        if self.applied < commit.committed:
            self.ask_for_missed(ctx)

    def ask_for_missed(self, ctx: Context) -> None:
        ctx.reply(CatchUp(self.applied + 1))

    def learn_own_votes(self, news: Commit | Accept, ctx: Context) -> None:
        """Treat the votes cast in this leader's ballot as decisions. An older vote may
        be for a different command.
        """
        for slot in range(self.applied + 1, news.committed + 1):
            vote = self.votes.get(slot)
            if vote is not None and vote.ballot == news.ballot:
                self.decisions[slot] = vote.command
        self.apply_decisions(ctx)

    @upon(Decisions)
    def learn_missed(self, decisions: Decisions, ctx: Context) -> None:
        """Take over decisions from the leader, whatever this server has voted for. Ask
        again if there are more.
        """
        for slot, command in enumerate(decisions.commands, decisions.from_slot):
            if slot > self.applied:
                self.decisions[slot] = command
        before = self.applied
        self.apply_decisions(ctx)
        # Ask only if this answer has helped, or duplicates would cause more requests.
        if before < self.applied < decisions.committed:
            self.ask_for_missed(ctx)

    @upon(CatchUp)
    def help_out(self, catch_up: CatchUp, ctx: Context) -> None:
        """Send decisions to a replica that missed them, and the snapshot if it replaces
        some of them.
        """
        if catch_up.from_slot <= self.snapshot.slot:
            ctx.reply(self.snapshot)
        first = max(catch_up.from_slot, self.snapshot.slot + 1)
        last = min(self.applied, first + MOST_AT_ONCE - 1)
        if first <= last:
            commands = tuple(self.decisions[slot] for slot in range(first, last + 1))
            ctx.reply(Decisions(first, commands, self.applied))

    # -- applying ----------------------------------------------------------------------

    def apply_decisions(self, ctx: Context) -> None:
        """Apply commands in slot order, stopping at the first slot whose decision is
        unknown.
        """
        while self.applied + 1 in self.decisions:
            self.apply(self.decisions[self.applied + 1], ctx)

    def apply(self, command: Command, ctx: Context) -> None:
        """Apply one command in the next slot."""
        self.applied += 1
        ctx.decide(Chosen(self.applied, command))
        if isinstance(command, Request):
            self.answer(command, self.perform(command), ctx)
        if self.snapshot_every and self.applied % self.snapshot_every == 0:
            self.take_snapshot(ctx)

    def answer(self, request: Request, reply: Reply, ctx: Context) -> None:
        """Do nothing. `Server` overrides this to answer a client that waits there."""

    # -- snapshots ---------------------------------------------------------------------

    def take_snapshot(self, ctx: Context) -> None:
        """Write a snapshot of the state, and remove the part of the log that it
        replaces.

        Nothing waits for this record. Until it is on disk, the journal still contains
        the votes that it replaces.
        """
        self.snapshot = self.make_snapshot()
        ctx.append(self.snapshot)
        self.forget_up_to(self.applied)

    @upon(Snapshot)
    def install(self, snapshot: Snapshot, ctx: Context) -> None:
        """Replace the state with that of a snapshot, if it is newer."""
        if snapshot.slot > self.applied:
            ctx.append(snapshot)
            self.restore(snapshot)
            ctx.decide(Installed(self.applied))
            self.apply_decisions(ctx)

    def restore(self, record: Any) -> None:
        """Replay the journal. It contains the state only as snapshots."""
        if not isinstance(record, Snapshot):
            super().restore(record)
            return
        self.snapshot = record
        self.adopt(record)  # replaces the store and the table of clients' replies
        self.forget_up_to(record.slot)
