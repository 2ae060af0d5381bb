"""A right log: Viewstamped Replication (Liskov and Cowling, 2012), with a disk in place of its recovery protocol."""

from dataclasses import dataclass, field

from consensus_lab.kernel import Address, Process, Recovered, Start, message, upon
from consensus_lab.protocols.replicated_log import Deliver, Submit

PATIENCE = 6  # ticks


@message
class Tick:
    pass


@message
class StartViewChange:  # also a record
    view: int


@message
class DoViewChange:
    view: int
    last_normal: int
    log: tuple


@message
class StartView:  # also a record
    view: int
    log: tuple


@message
class Prepare:  # also a record. Without commands it is a heartbeat
    view: int
    after: int
    commands: tuple
    commit: int


@message
class PrepareOk:
    view: int
    length: int


@message
class GetState:
    view: int
    last_normal: int
    length: int


@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]
    view: int = 0
    last_normal: int = 0
    log: tuple = ()
    commit: int = 0
    silence: int = 0
    offers: dict = field(default_factory=dict)
    copies: dict = field(default_factory=dict)

    @property
    def leads(self):
        return self.primary() == self.me and self.is_normal()

    def primary(self):
        return self.servers[self.view % len(self.servers)]

    def is_normal(self):
        return self.last_normal == self.view

    def others(self):
        return [each for each in self.servers if each != self.me]

    def save(self, record, ctx):
        ctx.force(record)
        self.restore(record)

    def restore(self, record):
        self.view = record.view
        if isinstance(record, StartView):
            self.last_normal, self.log = record.view, record.log
        elif isinstance(record, Prepare):
            self.log = self.log[: record.after] + record.commands

    def deliver(self, index, ctx):
        while self.commit < index:
            self.commit += 1
            ctx.decide(Deliver(self.commit, self.log[self.commit - 1]))

    @upon(Start)
    @upon(Recovered)
    @upon(Tick)
    def tick(self, why, ctx):
        ctx.set_timer(Tick(), 0.1)
        self.silence += 1
        if self.leads:
            self.prepare((), ctx)
        elif self.silence > PATIENCE:
            self.change_view(StartViewChange(self.view + 1), ctx)

    @upon(StartViewChange)
    def change_view(self, change, ctx):
        if change.view > self.view:
            self.save(change, ctx)
            self.silence, self.offers = 0, {}
            ctx.broadcast(self.others(), change)
            ctx.send(self.primary(), DoViewChange(self.view, self.last_normal, self.log))

    @upon(DoViewChange)
    def collect(self, offer, ctx):
        self.change_view(StartViewChange(offer.view), ctx)
        if offer.view == self.view and not self.is_normal():
            self.offers[ctx.sender] = offer
            if 2 * len(self.offers) > len(self.servers):
                best = max(self.offers.values(), key=lambda each: (each.last_normal, len(each.log)))
                self.save(StartView(self.view, best.log), ctx)
                self.copies = {}
                ctx.broadcast(self.others(), StartView(self.view, self.log))

    @upon(StartView)
    def start_view(self, start, ctx):
        if start.view >= self.view and start.view > self.last_normal:
            self.save(start, ctx)
            self.silence = 0
            ctx.reply(PrepareOk(self.view, len(self.log)))

    @upon(Submit)
    def order(self, submit, ctx):
        if self.leads:
            self.prepare((submit.command,), ctx)

    def prepare(self, commands, ctx):
        prepare = Prepare(self.view, len(self.log), commands, self.commit)
        if commands:
            self.save(prepare, ctx)
        ctx.broadcast(self.others(), prepare)

    @upon(Prepare)
    def follow(self, prepare, ctx):
        if prepare.view < self.view:
            ctx.reply(StartViewChange(self.view))
            return
        self.silence = 0
        if prepare.view > self.last_normal or prepare.after > len(self.log):
            ctx.reply(GetState(prepare.view, self.last_normal, len(self.log)))
            return
        if prepare.after + len(prepare.commands) > len(self.log):
            self.save(prepare, ctx)
        self.deliver(prepare.commit, ctx)
        ctx.reply(PrepareOk(self.view, len(self.log)))

    @upon(GetState)
    def send_state(self, asked, ctx):
        if self.leads and asked.view == self.view:
            if asked.last_normal == self.view:
                ctx.reply(Prepare(self.view, asked.length, self.log[asked.length :], self.commit))
            else:
                ctx.reply(StartView(self.view, self.log))

    @upon(PrepareOk)
    def count(self, ok, ctx):
        if self.leads and ok.view == self.view:
            self.copies[ctx.sender] = ok.length
            lengths = sorted([len(self.log), *(self.copies.get(each, 0) for each in self.others())], reverse=True)
            if lengths[len(self.servers) // 2] > self.commit:
                self.deliver(lengths[len(self.servers) // 2], ctx)
                self.prepare((), ctx)
