"""A client numbers its requests, and sends each one again until it is answered."""

from dataclasses import dataclass
from typing import Any

from consensus_lab.kernel import CLIENT, Address, Context, Process, upon
from consensus_lab.protocols.multi_paxos.key_value import Operation
from consensus_lab.protocols.multi_paxos.messages import (
    Call,
    Invoked,
    Redirect,
    Reply,
    Request,
    Returned,
    Unanswered,
)

PATIENCE = (0.5, 1.0)  # seconds until it asks again


@dataclass(kw_only=True)
class Client(Process):
    """Multi-Paxos, a client. Van Renesse and Altinbuken (2015), section 2: client and
    number identify a command.

    It announces its calls and their results as decisions. Together they are the history
    that must be linearizable.
    """

    servers: tuple[Address, ...]
    number: int = 0  # the number of its last request
    request: Request | None = None  # the request that it waits for
    calls: tuple[Operation, ...] = ()  # its next operations
    server: int = 0  # index of the server that it asks
    # Whether it has followed a Redirect since its last timeout or answer. It follows
    # only one, so that two servers that name each other cannot keep it busy.
    redirected: bool = False

    @upon(Call)
    def call(self, call: Call, ctx: Context) -> None:
        """Take an operation from the user, and begin it if no other is in progress."""
        self.calls += (call.operation,)
        if self.request is None:
            self.invoke(ctx)

    def invoke(self, ctx: Context) -> None:
        """Begin the next operation, under a number that this client has never used."""
        operation, *later = self.calls
        self.calls = tuple(later)
        self.request = Request(ctx.me, self.number + 1, operation)
        # If a crash made it use a number twice, the servers would take the new request
        # for the old one.
        ctx.force(self.request)
        self.restore(self.request)  # sets `self.number`, as after a crash
        ctx.decide(Invoked(self.request))  # for the linearizability check
        self.ask(ctx)

    def ask(self, ctx: Context) -> None:
        """Send the current request to a server, and wait for the answer."""
        assert self.request is not None
        ctx.send(self.servers[self.server], self.request)
        ctx.set_timer(Unanswered(), *PATIENCE)  # a random time in this range

    @upon(Unanswered)
    def ask_another(self, silence: Unanswered, ctx: Context) -> None:
        """Ask the next server. The request or its answer was lost, or that server is
        down or is not the leader.
        """
        self.server = (self.server + 1) % len(self.servers)
        self.redirected = False
        self.ask(ctx)

    @upon(Redirect)
    def follow(self, redirect: Redirect, ctx: Context) -> None:
        """Ask the server that the answer names."""
        if (
            self.request is not None
            and redirect.number == self.request.number
            and not self.redirected
        ):
            self.server = self.servers.index(redirect.leader)
            self.redirected = True
            self.ask(ctx)

    @upon(Reply)
    def hear(self, reply: Reply, ctx: Context) -> None:
        """Handle the answer, and begin the next operation. The same answer may arrive
        twice.
        """
        if self.request is None or reply.number != self.request.number:
            return
        ctx.decide(Returned(self.request, reply))  # for the linearizability check
        ctx.send(CLIENT, reply)  # CLIENT is the user who has made the call
        ctx.cancel_timer(Unanswered())
        self.request, self.redirected = None, False
        if self.calls:
            self.invoke(ctx)

    def restore(self, record: Any) -> None:
        """Replay the journal, which contains only the numbers used. The result of the
        last request is lost.
        """
        if isinstance(record, Request):
            self.number = record.number
        else:
            super().restore(record)

    # -- for screens and checks, not for the rules -------------------------------------

    role = "client"
    key_fields = ("request",)
