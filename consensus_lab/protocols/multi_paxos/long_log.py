"""What Multi-Paxos needs when its log is long and its commands are large. None of it
changes what may be chosen.

The plain server repeats itself freely. A replica that is behind asks again with every
commit, and a leader sends its open proposals again with every heartbeat. With real
data, these copies slow down the very server that was already too slow. This server
sends a command again only if it is lost, which FIFO links let it find out.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Context, Disconnected, message, upon
from consensus_lab.protocols.multi_paxos.as_replicated_log import MultiPaxos
from consensus_lab.protocols.multi_paxos.messages import (
    Accept,
    Accepted,
    Ballot,
    CatchUp,
    Command,
    Commit,
    Decisions,
    HeartbeatDue,
    State,
)
from consensus_lab.protocols.multi_paxos.replica import MOST_AT_ONCE
from consensus_lab.protocols.replicated_log.messages import Submit


@message
class VoteOverdue:
    """Leader to acceptor: I still lack your vote for my proposal in this slot.
    Compare Chandra, Griesemer and Redstone (2007), section 4.2.
    """

    ballot: Ballot
    slot: int


@message
class ProposalMissing:
    """Acceptor to leader: I have not voted for that proposal, so send it again.
    Compare Chandra, Griesemer and Redstone (2007), section 4.2.
    """

    slot: int


@dataclass(init=False)
class FrugalMultiPaxos(MultiPaxos):
    """It sends each command once, in messages of a limited size.
    Chandra, Griesemer and Redstone (2007), section 4.2.
    """

    # The servers that have not answered this server's last `CatchUp` yet.
    asked: frozenset[Address] = frozenset()

    most_bytes = 500_000  # `Decisions` ends with the command that reaches this size

    # -- proposing ---------------------------------------------------------------------

    def order(self, submit: Submit, ctx: Context) -> None:
        """Propose a command, unless a proposal with it is still waiting for votes."""
        under_way: list[object] = [each.command for each in self.proposals.values()]
        if submit.command not in under_way:
            super().order(submit, ctx)

    def beat(self, due: HeartbeatDue, ctx: Context) -> None:
        """Send a heartbeat, and ask for overdue votes without repeating the command."""
        for slot in self.proposals:
            if slot < self.overdue:  # it was proposed before the last heartbeat
                not_voted = self.others(ctx) - self.voters[slot]
                ctx.broadcast(not_voted, VoteOverdue(self.ballot, slot), eager=True)
        self.overdue = 0  # so the usual rule finds no proposal to repeat
        super().beat(due, ctx)

    @upon(VoteOverdue)
    def repeat_vote(self, overdue: VoteOverdue, ctx: Context) -> None:
        """Repeat the vote, or ask for the proposal, which would have arrived by now."""
        vote = self.votes.get(overdue.slot)
        if vote is not None and vote.ballot == overdue.ballot:
            ctx.reply(Accepted(vote.ballot, vote.slot))
        else:
            ctx.reply(ProposalMissing(overdue.slot))

    @upon(ProposalMissing, when=State.LEADING)
    def repeat_proposal(self, missing: ProposalMissing, ctx: Context) -> None:
        """Send a proposal again, unless it has been chosen meanwhile."""
        if missing.slot in self.proposals:
            ctx.send(ctx.sender, self.proposals[missing.slot], eager=True)

    # -- catching up -------------------------------------------------------------------

    def learn_own_votes(self, news: Commit | Accept, ctx: Context) -> None:
        """Stop at the first gap. Otherwise a replica that is far behind would look at
        all the slots that it has missed, again for every message.
        """
        for slot in range(self.applied + 1, news.committed + 1):
            vote = self.votes.get(slot)
            if vote is not None and vote.ballot == news.ballot:
                self.decisions[slot] = vote.command
            elif slot not in self.decisions:
                break
        self.apply_decisions(ctx)

    def ask_for_missed(self, ctx: Context) -> None:
        """Ask only once, because the answer may be a large snapshot."""
        if ctx.sender not in self.asked:
            self.asked |= {ctx.sender}
            super().ask_for_missed(ctx)

    def help_out(self, catch_up: CatchUp, ctx: Context) -> None:
        """Always end the answer with `Decisions`, even if there are none, because the
        replica waits for that before it asks again.
        """
        if catch_up.from_slot <= self.snapshot.slot:
            ctx.reply(self.snapshot)
        first = max(catch_up.from_slot, self.snapshot.slot + 1)
        ctx.reply(Decisions(first, self.batch_from(first), self.applied))

    def batch_from(self, first: int) -> tuple[Command, ...]:
        """The decisions from this slot on that fit into one message."""
        last = min(self.applied, first + MOST_AT_ONCE - 1)
        commands = []
        size = 0
        for slot in range(first, last + 1):
            command: object = self.decisions[slot]
            commands.append(self.decisions[slot])
            if isinstance(command, bytes):  # and not a no-op
                size += len(command)
            if size >= self.most_bytes:
                break
        return tuple(commands)

    def learn_missed(self, decisions: Decisions, ctx: Context) -> None:
        self.asked -= {ctx.sender}
        super().learn_missed(decisions, ctx)

    @upon(Disconnected)
    def forget_request(self, lost: Disconnected, ctx: Context) -> None:
        """The request or its answer may be lost, so the replica may ask again."""
        self.asked -= {lost.peer}
