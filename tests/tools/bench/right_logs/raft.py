"""Raft with pre-vote, pipelined batches, fast back-up by term, and snapshots."""

from dataclasses import dataclass, field
from enum import Enum

from consensus_lab.kernel import Address, Process, Recovered, Start, message, upon
from consensus_lab.protocols.replicated_log import Compact, Deliver, Install, Submit

State = Enum("State", "FOLLOWING PROBING STANDING LEADING")
PIECE = 500_000


@message
class Timeout:
    pass


@message
class Beat:
    pass


@message
class Entry:
    term: int
    command: bytes | None


@message
class PreVote:
    term: int  # the term in which the sender would stand
    last: tuple


@message
class PreVoted:
    term: int
    asked: int
    granted: bool


@message
class RequestVote:
    term: int
    last: tuple


@message
class Vote:
    term: int
    granted: bool


@message
class AppendEntries:
    term: int
    after: int
    after_term: int
    entries: tuple
    commit: int


@message
class Appended:
    term: int
    ok: bool
    index: int


@message
class Snapshot:
    index: int
    term: int
    state: bytes


@message
class InstallSnapshot:
    term: int
    snapshot: Snapshot


@message
class TermRecord:
    term: int
    voted_for: Address | None


@message
class LogRecord:
    keep: int
    entries: tuple


@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]
    state: State = State.FOLLOWING
    term: int = 0
    voted_for: Address | None = None
    snapshot: Snapshot = Snapshot(0, 0, b"")  # noqa: RUF009 - a message cannot change
    log: list = field(default_factory=list)
    commit: int = 0
    votes: set = field(default_factory=set)
    sent: dict = field(default_factory=dict)
    match: dict = field(default_factory=dict)

    @property
    def others(self):
        return [s for s in self.servers if s != self.me]

    @property
    def base(self):
        return self.snapshot.index

    @property
    def length(self):
        return self.base + len(self.log)

    @property
    def last(self):
        return (self.term_at(self.length), self.length)

    def term_at(self, index):
        return self.snapshot.term if index == self.base else self.log[index - self.base - 1].term

    def is_majority(self, count):
        return 2 * count > len(self.servers)

    # -- the disk

    def save(self, record, ctx):
        ctx.force(record)
        self.restore(record)

    def restore(self, record):
        if isinstance(record, TermRecord):
            self.term, self.voted_for = record.term, record.voted_for
        elif isinstance(record, LogRecord):
            del self.log[record.keep - self.base :]
            self.log.extend(record.entries)
        else:
            fits = record.index <= self.length and self.term_at(record.index) == record.term
            self.log = self.log[record.index - self.base :] if fits else []
            self.snapshot = record

    @upon(Start)
    @upon(Recovered)
    def boot(self, why, ctx):
        if self.base:
            self.install(ctx)
        self.wait(ctx)

    def install(self, ctx):
        self.commit = self.base
        ctx.decide(Install(self.base, self.snapshot.state))

    def deliver_up_to(self, index, ctx):
        while self.commit < index:
            self.commit += 1
            ctx.decide(Deliver(self.commit, self.log[self.commit - self.base - 1].command))

    @upon(Compact)
    def compact(self, m, ctx):
        if self.base < m.index <= self.commit:
            self.save(Snapshot(m.index, self.term_at(m.index), m.state), ctx)

    # -- elections

    def wait(self, ctx):
        ctx.set_timer(Timeout(), 0.4, 0.8)

    def see(self, term, ctx):
        if term > self.term:
            if self.state is State.LEADING:
                self.wait(ctx)
            self.state = State.FOLLOWING
            self.save(TermRecord(term, None), ctx)

    @upon(Timeout)
    def probe(self, timer, ctx):
        if self.state is not State.LEADING:
            self.state, self.votes = State.PROBING, {self.me}
            ctx.broadcast(self.others, PreVote(self.term + 1, self.last))
            self.wait(ctx)

    @upon(PreVote)
    def pre_vote(self, m, ctx):
        granted = m.term > self.term and m.last >= self.last
        ctx.reply(PreVoted(self.term, m.term, granted))

    @upon(PreVoted)
    def pre_voted(self, m, ctx):
        self.see(m.term, ctx)
        if self.state is State.PROBING and m.granted and m.asked == self.term + 1:
            self.votes.add(ctx.sender)
            if self.is_majority(len(self.votes)):
                self.state, self.votes = State.STANDING, {self.me}
                self.save(TermRecord(self.term + 1, self.me), ctx)
                ctx.broadcast(self.others, RequestVote(self.term, self.last))
                self.wait(ctx)

    @upon(RequestVote)
    def vote(self, m, ctx):
        self.see(m.term, ctx)
        granted = m.term == self.term and self.voted_for in (None, ctx.sender) and m.last >= self.last
        if granted:
            self.save(TermRecord(self.term, ctx.sender), ctx)
            self.wait(ctx)
        ctx.reply(Vote(self.term, granted))

    @upon(Vote)
    def voted(self, m, ctx):
        self.see(m.term, ctx)
        if self.state is State.STANDING and m.term == self.term and m.granted:
            self.votes.add(ctx.sender)
            if self.is_majority(len(self.votes)):
                self.lead(ctx)

    # -- the leader

    def lead(self, ctx):
        self.state = State.LEADING
        for peer in self.others:
            self.sent[peer] = self.length
            self.match[peer] = 0
        self.save(LogRecord(self.length, (Entry(self.term, None),)), ctx)
        self.beat(None, ctx)

    @upon(Beat, when=State.LEADING)
    def beat(self, timer, ctx):
        self.feed_all(ctx)
        ctx.set_timer(Beat(), 0.1)

    @upon(Submit, when=State.LEADING)
    def propose(self, m, ctx):
        self.save(LogRecord(self.length, (Entry(self.term, m.command),)), ctx)
        self.feed_all(ctx)

    def feed_all(self, ctx):
        for peer in self.others:
            self.feed(peer, ctx)

    def feed(self, peer, ctx):
        after = self.sent[peer]
        if after < self.base:
            ctx.send(peer, InstallSnapshot(self.term, self.snapshot))
            self.sent[peer] = self.base
            return
        entries, size = [], 0
        for entry in self.log[after - self.base :]:
            entries.append(entry)
            size += len(entry.command or b"")
            if size >= PIECE:
                break
        ctx.send(peer, AppendEntries(self.term, after, self.term_at(after), tuple(entries), self.commit))
        self.sent[peer] = after + len(entries)

    @upon(Appended)
    def appended(self, m, ctx):
        self.see(m.term, ctx)
        if self.state is not State.LEADING or m.term != self.term:
            return
        peer = ctx.sender
        if not m.ok:
            back = max(m.index, self.match[peer])
            if back < self.sent[peer]:
                self.sent[peer] = back
                self.feed(peer, ctx)
            return
        self.match[peer] = max(self.match[peer], m.index)
        self.sent[peer] = max(self.sent[peer], m.index)
        have = sorted([self.length, *self.match.values()], reverse=True)
        index = have[len(self.servers) // 2]
        if index > self.commit and self.term_at(index) == self.term:
            self.deliver_up_to(index, ctx)
            self.feed_all(ctx)
        elif self.sent[peer] < self.length:
            self.feed(peer, ctx)

    # -- the follower

    def obey(self, term, ctx):
        self.see(term, ctx)
        if term < self.term:
            ctx.reply(Appended(self.term, False, self.length))
            return False
        self.state = State.FOLLOWING
        self.wait(ctx)
        return True

    def retry_after(self, after):
        if after > self.length:
            return self.length
        conflict = self.term_at(after)
        while after > self.commit and self.term_at(after) == conflict:
            after -= 1
        return after

    @upon(AppendEntries)
    def append_entries(self, m, ctx):
        if not self.obey(m.term, ctx):
            return
        if m.after > self.length or (m.after >= self.base and self.term_at(m.after) != m.after_term):
            ctx.reply(Appended(self.term, False, self.retry_after(m.after)))
            return
        for offset, entry in enumerate(m.entries):
            index = m.after + offset + 1
            if index > self.base and (index > self.length or self.term_at(index) != entry.term):
                self.save(LogRecord(index - 1, m.entries[offset:]), ctx)
                break
        end = m.after + len(m.entries)
        self.deliver_up_to(min(m.commit, end), ctx)
        ctx.reply(Appended(self.term, True, end))

    @upon(InstallSnapshot)
    def install_snapshot(self, m, ctx):
        if not self.obey(m.term, ctx):
            return
        if m.snapshot.index > self.commit:
            self.save(m.snapshot, ctx)
            self.install(ctx)
        ctx.reply(Appended(self.term, True, m.snapshot.index))
