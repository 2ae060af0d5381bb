"""Lesson 21_log: the ZAB of the handout, with only what it has asked for up to the part `REACHED`."""

from dataclasses import dataclass, field
from enum import Enum

from consensus_lab.kernel import Address, Disconnected, Process, Recovered, Start, message, upon
from consensus_lab.protocols.replicated_log import Compact, Deliver, Install, Submit

REACHED = 8
ELECTS = REACHED >= 2.1
PINGS = REACHED >= 2.2
SYNCHRONIZES = REACHED >= 2.3
HAS_EPOCHS = REACHED >= 2.4
REJOINS = REACHED >= 3.1
HAS_RIVALS = REACHED >= 3.2
HAS_DISK = REACHED >= 4
IS_THRIFTY = REACHED >= 7
COMPACTS = REACHED >= 8

State = Enum("State", "LOOKING FOLLOWING LEADING")
Phase = Enum("Phase", "DISCOVERY SYNC BROADCAST")


@message
class Proposal:
    epoch: int
    index: int
    command: bytes


@message
class Ack:
    epoch: int
    index: int


@message
class Commit:
    epoch: int
    index: int


@message
class Tick:
    pass


@message
class Looking:
    rank: tuple


@message
class FollowMe:
    pass


@message
class Ping:
    epoch: int
    last: tuple


@message
class FollowerInfo:
    accepted_epoch: int


@message
class NewEpoch:
    epoch: int


@message
class AckEpoch:
    epoch: int
    current_epoch: int
    last: tuple


@message
class Snapshot:
    epoch: int
    index: int
    state: bytes


@message
class Diff:
    epoch: int
    last: tuple
    keep: int
    entries: tuple
    snapshot: Snapshot | None


@message
class NewLeader:
    epoch: int
    last: tuple


@message
class Truncate:
    keep: int


def zxid(entry):
    return entry.epoch, entry.index


NO_SNAPSHOT = Snapshot(0, 0, b"")


@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]
    history: list = field(default_factory=list)
    acked: dict = field(default_factory=dict)
    delivered: int = 0
    state: State = State.LOOKING
    leader: Address | None = None
    waited: int = 0
    ranks: dict = field(default_factory=dict)
    alive: set = field(default_factory=set)
    phase: Phase = Phase.DISCOVERY
    promised: dict = field(default_factory=dict)
    followers: set = field(default_factory=set)
    epoch: int = 0 if HAS_EPOCHS else 1
    accepted_epoch: int = 0
    current_epoch: int = 0
    infos: dict = field(default_factory=dict)
    snapshot: Snapshot = NO_SNAPSHOT

    if not ELECTS:
        leads = property(lambda self: self.me == self.servers[0])

    def others(self):
        return [server for server in self.servers if server != self.me]

    def audience(self):
        return sorted(self.followers) if SYNCHRONIZES else self.others()

    def is_quorum(self, others):
        return 2 * (1 + len(others)) > len(self.servers)

    def length(self):
        return self.snapshot.index + len(self.history)

    def last(self):
        return zxid(self.history[-1] if self.history else self.snapshot)

    def rank(self):
        return self.current_epoch, self.last()

    def save(self, record, ctx):
        if HAS_DISK:
            ctx.force(record)
        self.restore(record)

    def restore(self, record):
        match record:
            case Proposal():
                self.history.append(record)
            case NewEpoch():
                self.accepted_epoch = record.epoch
            case NewLeader() if HAS_RIVALS:
                self.current_epoch = record.epoch
            case Truncate():
                del self.history[record.keep - self.snapshot.index :]
            case Snapshot():
                self.history = [entry for entry in self.history if zxid(entry) > zxid(record)]
                self.snapshot = record

    def expects(self, phase, ctx, epoch=None):
        """The checks of a follower."""
        if not REJOINS:
            return True
        is_from_leader = ctx.sender == self.leader
        is_in_phase = self.phase is phase
        is_in_epoch = epoch in (None, self.accepted_epoch)
        return is_from_leader and is_in_phase and is_in_epoch

    # -- broadcast

    @upon(Submit)
    def propose(self, submit, ctx):
        if not self.leads:
            return
        if SYNCHRONIZES and self.phase is not Phase.BROADCAST:
            return
        new_entry = Proposal(self.epoch, self.length() + 1, submit.command)
        self.save(new_entry, ctx)
        ctx.broadcast(self.audience(), new_entry)

    @upon(Proposal)
    def accept(self, proposal, ctx):
        if not self.expects(Phase.BROADCAST, ctx, proposal.epoch):
            return
        if REJOINS and proposal.index != self.length() + 1:
            self.become(State.LOOKING)
            return
        self.save(proposal, ctx)
        ctx.reply(Ack(proposal.epoch, proposal.index))

    @upon(Ack)
    def count_ack(self, ack, ctx):
        if not self.leads:
            return
        if REJOINS and (ack.epoch != self.epoch or ctx.sender not in self.followers):
            return
        if SYNCHRONIZES and self.phase is Phase.BROADCAST and ctx.sender not in self.acked:
            ctx.reply(Commit(self.epoch, self.delivered))
        self.acked[ctx.sender] = ack.index
        self.alive.add(ctx.sender)
        if self.is_quorum(self.alive) or not HAS_RIVALS:
            self.waited = 0
            self.alive = set()
        holders = [other for other, index in self.acked.items() if index >= ack.index]
        is_news = ack.index > self.delivered or self.phase is not Phase.BROADCAST
        if self.is_quorum(holders) and (is_news or not IS_THRIFTY):
            self.phase = Phase.BROADCAST
            self.deliver_up_to(ack.index, ctx)
            ctx.broadcast(self.audience(), Commit(self.epoch, ack.index))

    @upon(Commit)
    def learn(self, commit, ctx):
        if self.expects(Phase.BROADCAST, ctx, commit.epoch):
            self.deliver_up_to(commit.index, ctx)

    def deliver_up_to(self, index, ctx):
        if self.delivered < self.snapshot.index:
            self.delivered = self.snapshot.index
            ctx.decide(Install(self.snapshot.index, self.snapshot.state))
        while self.delivered < index:
            entry = self.history[self.delivered - self.snapshot.index]
            self.delivered += 1
            ctx.decide(Deliver(self.delivered, entry.command))

    # -- election and pings

    def become(self, state, leader=None):
        self.state = state
        self.leader = leader
        self.waited = 0
        self.ranks = {}
        self.phase = Phase.DISCOVERY
        if REJOINS:
            self.acked = {}
            self.alive = set()
            self.promised = {}
            self.followers = set()
            self.infos = {}
            self.epoch = 0

    @upon(Start)
    @upon(Recovered)
    @upon(Tick)
    def tick(self, why, ctx):
        if not ELECTS or (isinstance(why, Recovered) and not HAS_DISK):
            return
        ctx.set_timer(Tick(), 0.1)
        self.waited += 1
        if self.state is State.LOOKING:
            self.campaign(ctx)
        elif PINGS and self.waited > 8:
            self.become(State.LOOKING)
        elif PINGS and self.leads:
            ctx.broadcast(self.audience(), Ping(self.epoch, self.last()))

    def campaign(self, ctx):
        if self.waited >= 2:
            is_best = all((self.rank(), self.me) > (rank, other) for other, rank in self.ranks.items())
            if self.is_quorum(self.ranks) and is_best:
                self.become(State.LEADING)
                ctx.broadcast(self.others(), FollowMe())
                return
            self.become(State.LOOKING)  # the next round
        ctx.broadcast(self.others(), Looking(self.rank()))

    @upon(Looking)
    def hear_of(self, looking, ctx):
        self.lose(ctx.sender)
        if self.state is State.LOOKING:
            self.ranks[ctx.sender] = looking.rank
        elif self.leads:
            ctx.reply(FollowMe())

    @upon(FollowMe, when=State.LOOKING)
    def follow(self, call, ctx):
        self.become(State.FOLLOWING, ctx.sender)
        if HAS_EPOCHS:
            ctx.reply(FollowerInfo(self.accepted_epoch))
        elif SYNCHRONIZES:
            self.report_history(1, ctx)

    @upon(Ping, when=State.FOLLOWING)
    def answer_ping(self, ping, ctx):
        if not self.expects(Phase.BROADCAST, ctx, ping.epoch):
            return
        if REJOINS and ping.last != self.last():
            self.become(State.LOOKING)
            return
        self.waited = 0  # the leader is alive
        ctx.reply(Ack(self.accepted_epoch, self.length()))

    @upon(Disconnected)
    def disconnect(self, lost, ctx):
        self.lose(lost.peer)

    def lose(self, server):
        if not REJOINS:
            return
        if server == self.leader:
            self.become(State.LOOKING)
        self.followers.discard(server)
        for known in (self.infos, self.promised, self.acked):
            known.pop(server, None)

    # -- discovery

    @upon(FollowerInfo, when=State.LEADING)
    def offer_epoch(self, info, ctx):
        self.infos[ctx.sender] = info.accepted_epoch
        if HAS_RIVALS and 0 < self.epoch < info.accepted_epoch:
            self.become(State.LOOKING)
        elif self.epoch:
            ctx.reply(NewEpoch(self.epoch))
        elif self.is_quorum(self.infos):
            highest = max(self.accepted_epoch, *self.infos.values())
            count = len(self.servers)
            own_epoch = (highest // count + 1) * count + self.servers.index(self.me)
            self.epoch = own_epoch if HAS_RIVALS else highest + 1
            self.save(NewEpoch(self.epoch), ctx)
            ctx.broadcast(self.infos, NewEpoch(self.epoch))

    @upon(NewEpoch, when=State.FOLLOWING)
    def accept_epoch(self, offer, ctx):
        if HAS_RIVALS and offer.epoch < self.accepted_epoch:
            return
        if self.expects(Phase.DISCOVERY, ctx):
            self.save(offer, ctx)
            self.report_history(offer.epoch, ctx)

    # -- synchronization

    def report_history(self, epoch, ctx):
        self.phase = Phase.SYNC
        self.waited = 0
        ctx.reply(AckEpoch(epoch, self.current_epoch, self.last()))

    @upon(AckEpoch, when=State.LEADING)
    def count_promise(self, promise, ctx):
        if REJOINS and promise.epoch != self.epoch:
            return
        self.promised[ctx.sender] = promise.last
        if self.phase is not Phase.DISCOVERY:
            self.synchronize(ctx.sender, ctx)
        elif HAS_RIVALS and (promise.current_epoch, promise.last) > self.rank():
            self.become(State.LOOKING)
        elif self.is_quorum(self.promised):
            self.phase = Phase.SYNC
            self.waited = 0
            self.save(NewLeader(self.epoch, self.last()), ctx)
            for follower in self.promised:
                self.synchronize(follower, ctx)

    def synchronize(self, follower, ctx):
        last = self.promised[follower]
        shared = len([entry for entry in self.history if zxid(entry) <= last])
        snapshot = self.snapshot if last < zxid(self.snapshot) else None
        entries = tuple(self.history[shared:])
        ctx.send(follower, Diff(self.epoch, last, self.snapshot.index + shared, entries, snapshot))
        ctx.send(follower, NewLeader(self.epoch, self.last()))
        self.followers.add(follower)

    def is_meant(self, news, ctx):
        fits = news.last == self.last() or not HAS_RIVALS
        return fits and self.expects(Phase.SYNC, ctx, news.epoch)

    @upon(Diff, when=State.FOLLOWING)
    def catch_up(self, diff, ctx):
        if not self.is_meant(diff, ctx):
            return
        self.waited = 0
        if diff.snapshot:
            self.save(diff.snapshot, ctx)
        elif HAS_EPOCHS:
            self.save(Truncate(diff.keep), ctx)
        for entry in diff.entries:
            self.save(entry, ctx)

    @upon(NewLeader, when=State.FOLLOWING)
    def enter_epoch(self, news, ctx):
        if self.is_meant(news, ctx):
            self.phase = Phase.BROADCAST
            self.waited = 0
            self.save(news, ctx)
            ctx.reply(Ack(news.epoch, self.length()))

    if COMPACTS:

        @upon(Compact)
        def compact(self, compact, ctx):
            if compact.index > self.snapshot.index:
                entry = self.history[compact.index - self.snapshot.index - 1]
                self.save(Snapshot(entry.epoch, entry.index, compact.state), ctx)
