"""A right log: Raft with pre-votes, a leader that resigns without a quorum, and one small piece in flight at a time."""

from dataclasses import dataclass, field
from enum import Enum

from consensus_lab.kernel import Address, Process, Recovered, Start, message, upon
from consensus_lab.protocols.replicated_log import Deliver, Submit

State = Enum("State", "FOLLOWER SOUNDING CANDIDATE LEADING")
PIECE = 8  # entries


@message
class Timeout:
    pass


@message
class Beat:
    pass


@message
class Term:  # a record
    term: int
    vote: Address | None


@message
class Entry:  # also a record
    term: int
    command: bytes | None


@message
class Cut:  # a record
    keep: int


@message
class Ask:
    term: int
    last: tuple
    is_trial: bool


@message
class Grant:
    term: int
    is_trial: bool


@message
class Piece:
    term: int
    after: int
    after_term: int
    entries: tuple
    commit: int


@message
class Receipt:
    term: int
    fits: bool
    index: int


@message
class Committed:
    term: int
    index: int


@dataclass
class Progress:
    next: int
    match: int = 0
    is_busy: bool = False


@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]
    term: int = 0
    vote: Address | None = None
    log: list = field(default_factory=lambda: [Entry(0, None)])
    state: State = State.FOLLOWER
    leader: Address | None = None
    commit: int = 0
    friends: set = field(default_factory=set)  # who has voted, or has answered since the last timeout
    progress: dict = field(default_factory=dict)

    def others(self):
        return [each for each in self.servers if each != self.me]

    def last(self):
        return self.log[-1].term, len(self.log) - 1

    def is_majority(self, others):
        return len(others) + 1 > len(self.servers) // 2

    def save(self, record, ctx):
        ctx.force(record)
        self.restore(record)

    def restore(self, record):
        if isinstance(record, Term):
            self.term, self.vote = record.term, record.vote
        elif isinstance(record, Cut):
            del self.log[record.keep + 1 :]
        else:
            self.log.append(record)

    def deliver(self, index, ctx):
        while self.commit < index:
            self.commit += 1
            ctx.decide(Deliver(self.commit, self.log[self.commit].command))

    def become(self, state, ctx, leader=None):
        self.state, self.leader, self.friends = state, leader, set()
        ctx.set_timer(Timeout(), 0.4, 0.8)

    def see(self, term, ctx):
        if term > self.term:
            self.save(Term(term, None), ctx)
            self.become(State.FOLLOWER, ctx)

    @upon(Start)
    @upon(Recovered)
    def begin(self, why, ctx):
        self.become(State.FOLLOWER, ctx)

    @upon(Timeout)
    def sound(self, timeout, ctx):
        if self.leads and self.is_majority(self.friends):
            self.become(State.LEADING, ctx, self.me)
        else:
            self.become(State.SOUNDING, ctx)
            ctx.broadcast(self.others(), Ask(self.term + 1, self.last(), True))

    @upon(Ask)
    def answer(self, ask, ctx):
        if not ask.is_trial:
            self.see(ask.term, ctx)
        if ask.term < self.term + ask.is_trial:
            ctx.reply(Receipt(self.term, False, len(self.log)))
        elif ask.last < self.last():
            return
        elif ask.is_trial:
            if self.leader is None:
                ctx.reply(Grant(ask.term, True))
        elif self.vote in (None, ctx.sender):
            self.save(Term(self.term, ctx.sender), ctx)
            self.become(State.FOLLOWER, ctx)
            ctx.reply(Grant(ask.term, False))

    @upon(Grant)
    def count(self, grant, ctx):
        if self.state is State.SOUNDING and grant.is_trial and grant.term == self.term + 1:
            self.friends.add(ctx.sender)
            if self.is_majority(self.friends):
                self.save(Term(self.term + 1, self.me), ctx)
                self.become(State.CANDIDATE, ctx)
                ctx.broadcast(self.others(), Ask(self.term, self.last(), False))
        elif self.state is State.CANDIDATE and not grant.is_trial and grant.term == self.term:
            self.friends.add(ctx.sender)
            if self.is_majority(self.friends):
                self.become(State.LEADING, ctx, self.me)
                self.progress = {each: Progress(len(self.log)) for each in self.others()}
                self.save(Entry(self.term, None), ctx)
                self.beat(None, ctx)

    @upon(Submit, when=State.LEADING)
    def order(self, submit, ctx):
        self.save(Entry(self.term, submit.command), ctx)
        for peer in self.others():
            if not self.progress[peer].is_busy:
                self.feed(peer, ctx)

    @upon(Beat, when=State.LEADING)
    def beat(self, beat, ctx):
        for peer in self.others():
            self.feed(peer, ctx)
        ctx.set_timer(Beat(), 0.1)

    def feed(self, peer, ctx):
        first = self.progress[peer].next
        entries = tuple(self.log[first : first + PIECE])
        self.progress[peer].is_busy = bool(entries)
        ctx.send(peer, Piece(self.term, first - 1, self.log[first - 1].term, entries, self.commit))

    @upon(Piece)
    def follow(self, piece, ctx):
        self.see(piece.term, ctx)
        if piece.term < self.term:
            ctx.reply(Receipt(self.term, False, len(self.log)))
            return
        self.become(State.FOLLOWER, ctx, ctx.sender)
        if piece.after >= len(self.log) or self.log[piece.after].term != piece.after_term:
            ctx.reply(Receipt(self.term, False, min(len(self.log), piece.after)))
            return
        for index, entry in enumerate(piece.entries, piece.after + 1):
            if index < len(self.log) and self.log[index].term != entry.term:
                self.save(Cut(index - 1), ctx)
            if index == len(self.log):
                self.save(entry, ctx)
        self.deliver(min(piece.commit, piece.after + len(piece.entries)), ctx)
        ctx.reply(Receipt(self.term, True, piece.after + len(piece.entries)))

    @upon(Receipt)
    def advance(self, receipt, ctx):
        self.see(receipt.term, ctx)
        if not self.leads or receipt.term != self.term:
            return
        self.friends.add(ctx.sender)
        progress = self.progress[ctx.sender]
        if not receipt.fits and progress.match < receipt.index < progress.next:
            progress.next = receipt.index
            self.feed(ctx.sender, ctx)
        elif receipt.fits and receipt.index > progress.match:
            progress.match, progress.next, progress.is_busy = receipt.index, receipt.index + 1, False
            holders = [peer for peer in self.others() if self.progress[peer].match >= receipt.index]
            if self.is_majority(holders) and self.log[receipt.index].term == self.term:
                news = holders if receipt.index > self.commit else [ctx.sender]
                self.deliver(receipt.index, ctx)
                ctx.broadcast(news, Committed(self.term, receipt.index))
            if progress.next < len(self.log):
                self.feed(ctx.sender, ctx)

    @upon(Committed)
    def learn(self, committed, ctx):
        if committed.term == self.term:
            self.deliver(committed.index, ctx)
