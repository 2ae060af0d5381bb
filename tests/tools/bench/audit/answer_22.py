"""Lesson 22_store: a store that has only what the handout asks for up to the stage `REACHED`."""

from dataclasses import dataclass, field

from consensus_lab.kernel import message, upon
from consensus_lab.kernel.client import Reply, Request
from consensus_lab.protocols.replicated_log import Deliver
from consensus_lab.protocols.replicated_log.store import Add, Get, OnLog, Put, command_for, request_in

REACHED = 5
HAS_TABLE = REACHED >= 2  # Stage 3 needs no further code.
HAS_FAST_READS = REACHED >= 4
HAS_CONFIRMATIONS = REACHED >= 5


@message
class Confirm:
    promise: int
    read: Request


@message
class Confirmed:
    promise: int
    read: Request


@dataclass
class Store(OnLog):
    key_fields = ("values",)

    values: dict[str, int] = field(default_factory=dict)
    replies: dict[str, Reply] = field(default_factory=dict)
    ready_in: int | None = None
    reads: dict[str, Request] = field(default_factory=dict)
    confirmed: dict[str, set[str]] = field(default_factory=dict)

    @upon(Request)
    def serve(self, request, ctx):
        if not self.leads:
            return
        if HAS_FAST_READS and isinstance(request.operation, Get):
            self.read(request, ctx)
        elif HAS_TABLE and not self.is_new(request):
            ctx.reply(self.replies[request.client])
        else:
            self.submit(command_for(request), ctx)

    @upon(Deliver)
    def apply(self, entry, ctx):
        request = request_in(entry.command)
        if request is not None:
            reply = self.execute_once(request) if HAS_TABLE else self.reply_to(request)
            if self.leads:
                ctx.send(request.client, reply)
        elif HAS_FAST_READS and entry.command == self.marker():
            self.ready_in = self.promise()
            for read in list(self.reads.values()):
                self.read_when_ready(read, ctx)

    def reply_to(self, request):
        return Reply(request.number, self.execute(request.operation))

    def execute(self, operation):
        match operation:
            case Put(key, value):
                self.values[key] = value
                return None
            case Add(key, amount):
                self.values[key] = self.values.get(key, 0) + amount
                return self.values[key]
            case Get(key):
                return self.values.get(key)

    # Stage 2

    def is_new(self, request):
        return request.number > self.replies.get(request.client, Reply(0)).number

    def execute_once(self, request):
        if self.is_new(request):
            self.replies[request.client] = self.reply_to(request)
        return self.replies[request.client]

    # Stage 4

    def promise(self):
        return self.log.accepted_epoch

    def marker(self):
        return f"{self.me} leads in {self.promise()}".encode()

    def is_ready(self):
        return self.leads and self.ready_in == self.promise()

    def read(self, request, ctx):
        self.reads[request.client] = request
        if self.is_ready():
            self.read_when_ready(request, ctx)
        else:
            self.submit(self.marker(), ctx)

    def read_when_ready(self, read, ctx):
        if HAS_CONFIRMATIONS:
            self.ask(read, ctx)
        else:
            self.finish(read, ctx)

    def finish(self, read, ctx):
        del self.reads[read.client]
        ctx.send(read.client, self.reply_to(read))

    # Stage 5

    def ask(self, read, ctx):
        self.confirmed[read.client] = {self.me}
        others = [server for server in self.servers if server != self.me]
        ctx.broadcast(others, Confirm(self.promise(), read))

    @upon(Confirm)
    def confirm(self, question, ctx):
        if self.promise() <= question.promise:
            ctx.reply(Confirmed(question.promise, question.read))

    @upon(Confirmed)
    def count(self, answer, ctx):
        if not self.is_ready() or answer.promise != self.promise():
            return
        read = self.reads.get(answer.read.client)
        if read != answer.read:
            return
        self.confirmed[read.client].add(ctx.sender)
        if len(self.confirmed[read.client]) > len(self.servers) // 2:
            self.finish(read, ctx)
