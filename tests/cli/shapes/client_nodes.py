"""The clients are nodes. They ask a server for a lock until it answers, and at last all have an answer."""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Cast, Context, Process, Recovered, Start, invariant, message, upon


@message
class Acquire:
    """A client asks the server. It is also the timer for asking again."""


@message
class Holder:
    name: Address


@dataclass
class Client(Process):
    @upon(Start)
    def begin(self, start: Start, ctx: Context) -> None:
        self.ask(Acquire(), ctx)

    @upon(Recovered)
    def begin_again(self, recovered: Recovered, ctx: Context) -> None:
        self.ask(Acquire(), ctx)

    @upon(Acquire)
    def ask(self, acquire: Acquire, ctx: Context) -> None:
        ctx.send("server", acquire)
        ctx.set_timer(acquire, 0.5, 1.0)

    @upon(Holder)
    def hear(self, holder: Holder, ctx: Context) -> None:
        ctx.cancel_timer(Acquire())
        ctx.decide(holder)


@dataclass
class Server(Process):
    holder: Address | None = None

    @upon(Acquire)
    def grant(self, acquire: Acquire, ctx: Context) -> None:
        if self.holder is None:
            self.holder = ctx.sender
            ctx.force(Holder(ctx.sender))
        ctx.reply(Holder(self.holder))

    def restore(self, record: Holder) -> None:
        self.holder = record.name


class Wrong(Server):
    def grant(self, acquire: Acquire, ctx: Context) -> None:
        ctx.reply(Holder(ctx.sender))


@invariant("CLAIM", "one client holds the lock")
def one_holder(view):
    return "both hold it" if len({decision.value for decision in view.decisions}) > 1 else None


@invariant("ANSWERED", "both clients have an answer")
def answered(view):
    return None if len({decision.node for decision in view.decisions}) == 2 else "a client still waits"


def cast(server: type[Server] | None = None) -> Cast:
    nodes = {"c1": Client(), "server": (server or Server)(), "c2": Client()}
    return Cast("lock", nodes, invariants=(one_holder,), eventually=(answered,))
