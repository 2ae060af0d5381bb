"""The leader does phase 1 once for all slots, and then only phase 2 for each slot.

The same server is also an acceptor and a replica. It promises to itself first, votes
for its own proposals, and begins where its own log ends.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.kernel.display import Awaited, brief
from consensus_lab.kernel.quorum import Quorum
from consensus_lab.protocols.multi_paxos.acceptor import Acceptor
from consensus_lab.protocols.multi_paxos.messages import (
    BOTTOM,
    NOOP,
    Accept,
    Accepted,
    Ballot,
    Command,
    Commit,
    Decisions,
    Prepare,
    Promise,
    Snapshot,
    State,
)
from consensus_lab.protocols.multi_paxos.replica import Replica


@dataclass(kw_only=True)
class Leader(Acceptor, Replica):
    """Multi-Paxos, a leader. Lamport, Paxos Made Simple (2001), section 3.

    Van Renesse and Altinbuken (2015), section 2, call phase 1 the work of a scout, and
    phase 2 of a slot that of a commander.
    """

    quorum: Quorum
    state: State = State.FOLLOWING
    ballot: Ballot = BOTTOM  # its own highest ballot
    seen: Ballot = BOTTOM  # the highest ballot that it has heard of
    promises: dict[Address, Promise] = field(default_factory=dict)
    next_slot: int = 1  # the first slot without a proposal of its own
    recovered: int = 0  # earlier leaders may have begun slots up to this one
    # Its proposals that are not chosen yet, by slot.
    proposals: dict[int, Accept] = field(default_factory=dict)
    # For each of these slots, the servers that have accepted the proposal.
    voters: dict[int, frozenset[Address]] = field(default_factory=dict)

    def others(self, ctx: Context) -> frozenset[Address]:
        """All servers except this one."""
        return self.quorum.members - {ctx.me}

    # -- phase 1 -----------------------------------------------------------------------

    def prepare(self, ctx: Context) -> None:
        """Start phase 1a in a new ballot, for all slots not yet applied here."""
        self.ballot = max(self.promised, self.seen).next(ctx.me)
        self.state, self.promises = State.PREPARING, {}
        prepare = Prepare(self.ballot, self.applied + 1)
        # record its own promise first, so it cannot reuse this ballot after a crash
        self.promise(prepare, ctx)
        ctx.broadcast(self.others(ctx), prepare)

    @upon(Promise, when=State.PREPARING)
    def count_promise(self, promise: Promise, ctx: Context) -> None:
        """Count promises. A quorum ends phase 1 for all slots."""
        if promise.ballot == self.ballot:
            self.promises[ctx.sender] = promise
            if self.quorum.reached(self.promises):
                self.lead(ctx)

    def lead(self, ctx: Context) -> None:
        """Phase 2a: propose again what earlier leaders have begun.

        Such a command may be chosen already. The new leader cannot know whether it is,
        so it proposes the command in its own ballot.
        """
        for promise in self.promises.values():
            if promise.snapshot is not None:
                self.install(promise.snapshot, ctx)
        self.state = State.LEADING
        self.next_slot = self.applied + 1
        for command in self.commands_begun(self.votes_told()):
            self.propose(command, ctx)
        # Remember the last slot that an earlier leader may have begun.
        self.recovered = self.next_slot - 1

    def commands_begun(self, told: Mapping[int, list[Accept]]) -> list[Command]:
        """The commands to propose, from the first slot that is not applied to the last
        slot with a vote.
        """
        # `told` has the votes that the promises report, by slot.
        last = max(told, default=self.applied)
        return [
            self.choose_command(told.get(slot, []))
            for slot in range(self.applied + 1, last + 1)
        ]

    def votes_told(self) -> dict[int, list[Accept]]:
        """The votes that the promises report, for each slot that is not applied."""
        reported: dict[int, list[Accept]] = defaultdict(list)
        for promise in self.promises.values():
            for vote in promise.votes:
                if vote.slot > self.applied:
                    reported[vote.slot].append(vote)
        return reported

    def choose_command(self, told: list[Accept]) -> Command:
        """Apply P2c to one slot: choose the command of the highest vote, or a no-op if
        there is no vote, so that no slot stays empty.
        """
        return max(told, key=lambda vote: vote.ballot).command if told else NOOP

    # -- phase 2 -----------------------------------------------------------------------

    def propose(self, command: Command, ctx: Context) -> None:
        """Phase 2a for the next slot.

        The proposal is eager: it need not wait for this server's disk, because nothing
        in it depends on that disk.
        """
        accept = Accept(self.ballot, self.next_slot, command, self.applied)
        self.next_slot += 1
        self.proposals[accept.slot], self.voters[accept.slot] = accept, frozenset()
        ctx.broadcast(self.others(ctx), accept, eager=True)
        self.accept(accept, ctx)

    @upon(Accepted, when=State.LEADING)
    def count_vote(self, accepted: Accepted, ctx: Context) -> None:
        """Count votes. With a quorum the command is chosen. The leader's own vote
        counts when it is on its disk.
        """
        if accepted.ballot == self.ballot and accepted.slot in self.proposals:
            self.voters[accepted.slot] |= {ctx.sender}
            if self.quorum.reached(self.voters[accepted.slot]):
                self.decide(accepted.slot, ctx)

    def decide(self, slot: int, ctx: Context) -> None:
        """Apply a chosen command. Tell the others, unless a later proposal will tell
        them.
        """
        self.decisions[slot] = self.proposals.pop(slot).command
        del self.voters[slot]
        self.apply_decisions(ctx)
        if not self.proposals:
            self.tell_committed(self.others(ctx), ctx)

    def tell_committed(self, replicas: Iterable[Address], ctx: Context) -> None:
        """Tell servers up to which slot all commands are chosen."""
        ctx.broadcast(replicas, Commit(self.ballot, self.applied), eager=True)

    @upon(Decisions)
    def learn_missed(self, decisions: Decisions, ctx: Context) -> None:
        """Adopt decisions, but not as a leader: a leader commits only what it has
        proposed.
        """
        if self.state is not State.LEADING:
            super().learn_missed(decisions, ctx)

    @upon(Snapshot)
    def install(self, snapshot: Snapshot, ctx: Context) -> None:
        """Install a snapshot, but not as a leader."""
        if self.state is not State.LEADING:
            super().install(snapshot, ctx)

    def step_down(self, ctx: Context) -> None:
        """Stop leading, because another server has a higher ballot. It will find the
        proposals that are not chosen.
        """
        self.state = State.FOLLOWING
        self.promises, self.proposals, self.voters = {}, {}, {}

    # -- for screens and checks, not for the rules -------------------------------------

    def waits_for(self) -> Iterator[Awaited]:
        if self.state is State.PREPARING:
            yield Awaited(
                f"promises for {brief(self.ballot)}",
                self.quorum,
                frozenset(self.promises),
            )
        for slot in sorted(self.proposals):
            voters = self.voters.get(slot, frozenset())
            yield Awaited(f"votes in slot {slot}", self.quorum, voters)
