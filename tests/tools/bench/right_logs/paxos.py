"""A right log: Multi-Paxos with snapshots, as the handout of 21_log describes it."""

from dataclasses import dataclass, field
from enum import Enum

from consensus_lab.kernel import Address, Process, Recovered, Start, message, upon
from consensus_lab.protocols.replicated_log import Compact, Deliver, Install, Submit

State = Enum("State", "FOLLOWING PREPARING LEADING")


@message
class Silence:
    pass


@message
class Beat:
    pass


@message
class Snapshot:  # a record
    slot: int
    state: bytes


@message
class Chosen:  # a record
    slot: int
    command: bytes | None


@message
class Prepare:  # also a record
    ballot: tuple
    after: int


@message
class Promise:
    ballot: tuple
    snapshot: Snapshot
    votes: tuple


@message
class Accept:  # also a record
    ballot: tuple
    slot: int
    command: bytes | None


@message
class Accepted:
    ballot: tuple
    slot: int


@message
class Refusal:
    ballot: tuple


@message
class Commit:
    ballot: tuple
    up_to: int


@message
class CatchUp:
    after: int


@message
class Decisions:
    snapshot: Snapshot
    chosen: tuple


NO_SNAPSHOT = Snapshot(0, b"")


@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]
    promised: tuple = (0, 0)
    votes: dict = field(default_factory=dict)
    chosen: dict = field(default_factory=dict)
    snapshot: Snapshot = NO_SNAPSHOT
    state: State = State.FOLLOWING
    ballot: tuple = (0, 0)  # the highest that it has seen
    delivered: int = 0
    last_slot: int = 0
    promises: dict = field(default_factory=dict)
    open: dict = field(default_factory=dict)  # by slot: the proposal and its voters

    def is_majority(self, voters):
        return 2 * len(voters) > len(self.servers)

    def save(self, record, ctx):
        ctx.force(record)
        self.restore(record)

    def restore(self, record):
        if isinstance(record, Snapshot):
            self.snapshot = record
            self.votes = {slot: vote for slot, vote in self.votes.items() if slot > record.slot}
        elif isinstance(record, Chosen):
            self.chosen[record.slot] = record
        else:
            self.promised = record.ballot
            if isinstance(record, Accept):
                self.votes[record.slot] = record

    def learn(self, slot, command, ctx):
        if slot not in self.chosen:
            self.chosen[slot] = Chosen(slot, command)
            ctx.append(self.chosen[slot])
        self.deliver(ctx)

    def deliver(self, ctx):
        if self.delivered < self.snapshot.slot:
            self.delivered = self.snapshot.slot
            ctx.decide(Install(self.snapshot.slot, self.snapshot.state))
        while self.delivered + 1 in self.chosen:
            self.delivered += 1
            ctx.decide(Deliver(self.delivered, self.chosen[self.delivered].command))

    def take(self, snapshot, ctx):
        if snapshot.slot > self.snapshot.slot:
            self.save(snapshot, ctx)
            self.deliver(ctx)

    @upon(Compact)
    def compact(self, compact, ctx):
        self.take(Snapshot(compact.index, compact.state), ctx)

    @upon(Start)
    @upon(Recovered)
    def begin(self, why, ctx):
        self.ballot = self.promised
        self.deliver(ctx)
        ctx.set_timer(Silence(), 0.4, 0.8)

    @upon(Silence)
    def stand(self, silence, ctx):
        ctx.set_timer(Silence(), 0.4, 0.8)
        if self.state is not State.LEADING:
            self.ballot = (self.ballot[0] + 1, self.servers.index(self.me))
            self.state, self.promises = State.PREPARING, {}
            self.save(Prepare(self.ballot, self.delivered), ctx)
            ctx.broadcast(self.servers, Prepare(self.ballot, self.delivered))

    @upon(Refusal)
    def see(self, news, ctx):
        if news.ballot > self.ballot:
            self.ballot, self.state = news.ballot, State.FOLLOWING

    def obeys(self, news, ctx):
        self.see(news, ctx)
        if news.ballot < self.promised:
            ctx.reply(Refusal(self.promised))
            return False
        ctx.set_timer(Silence(), 0.4, 0.8)
        return True

    @upon(Prepare)
    def promise(self, prepare, ctx):
        if self.obeys(prepare, ctx):
            self.save(prepare, ctx)
            votes = tuple(vote for slot, vote in self.votes.items() if slot > prepare.after)
            ctx.reply(Promise(prepare.ballot, self.snapshot, votes))

    @upon(Promise, when=State.PREPARING)
    def count_promise(self, promise, ctx):
        if promise.ballot == self.ballot:
            self.take(promise.snapshot, ctx)
            self.promises[ctx.sender] = promise.votes
            if self.is_majority(self.promises):
                self.lead(ctx)

    def lead(self, ctx):
        self.state, self.open, self.last_slot = State.LEADING, {}, self.delivered
        best = {}
        for vote in (vote for votes in self.promises.values() for vote in votes):
            if vote.slot not in best or vote.ballot > best[vote.slot].ballot:
                best[vote.slot] = vote
        for slot in range(self.delivered + 1, max(best, default=0) + 1):
            self.propose(best[slot].command if slot in best else None, ctx)
        ctx.set_timer(Beat(), 0.1)

    @upon(Submit, when=State.LEADING)
    def order(self, submit, ctx):
        self.propose(submit.command, ctx)

    def propose(self, command, ctx):
        self.last_slot += 1
        self.open[self.last_slot] = (Accept(self.ballot, self.last_slot, command), set())
        ctx.broadcast(self.servers, self.open[self.last_slot][0])

    @upon(Beat, when=State.LEADING)
    def beat(self, beat, ctx):
        for accept, voters in list(self.open.values())[:30]:
            ctx.broadcast(set(self.servers) - voters, accept)
        self.tell(ctx)
        ctx.set_timer(Beat(), 0.1)

    def tell(self, ctx):
        ctx.broadcast(set(self.servers) - {self.me}, Commit(self.ballot, self.delivered))

    @upon(Accept)
    def vote(self, accept, ctx):
        if self.obeys(accept, ctx):
            self.save(accept, ctx)
            ctx.reply(Accepted(accept.ballot, accept.slot))

    @upon(Accepted, when=State.LEADING)
    def count_vote(self, accepted, ctx):
        if accepted.ballot == self.ballot and accepted.slot in self.open:
            accept, voters = self.open[accepted.slot]
            voters.add(ctx.sender)
            if self.is_majority(voters):
                del self.open[accepted.slot]
                self.learn(accept.slot, accept.command, ctx)
                self.tell(ctx)

    @upon(Commit)
    def follow(self, commit, ctx):
        if self.obeys(commit, ctx):
            for slot in range(self.delivered + 1, commit.up_to + 1):
                if slot in self.votes and self.votes[slot].ballot == commit.ballot:
                    self.learn(slot, self.votes[slot].command, ctx)
            if self.delivered < commit.up_to:
                ctx.reply(CatchUp(self.delivered))

    @upon(CatchUp)
    def send_decisions(self, asked, ctx):
        slots = range(max(asked.after, self.snapshot.slot) + 1, self.delivered + 1)
        ctx.reply(Decisions(self.snapshot, tuple(self.chosen[slot] for slot in slots)))

    @upon(Decisions, when=State.FOLLOWING)
    def catch_up(self, decisions, ctx):
        self.take(decisions.snapshot, ctx)
        for each in decisions.chosen:
            self.learn(each.slot, each.command, ctx)
