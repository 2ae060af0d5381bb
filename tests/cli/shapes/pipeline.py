"""FIFO links, with messages at the start. The first node sends to the second, and the second to itself."""

from dataclasses import dataclass

from consensus_lab.kernel import Cast, Context, Links, Process, Start, invariant, message, upon


@message
class Item:
    number: int


@dataclass
class Source(Process):
    @upon(Start)
    def begin(self, start: Start, ctx: Context) -> None:
        ctx.send("sink", Item(1))
        ctx.send("sink", Item(2))


class Wrong(Source):
    def begin(self, start: Start, ctx: Context) -> None:
        ctx.send("sink", Item(2))
        ctx.send("sink", Item(1))


@dataclass
class Sink(Process):
    @upon(Item)
    def take(self, item: Item, ctx: Context) -> None:
        if ctx.sender == ctx.me:
            ctx.decide(item.number)
        else:
            ctx.send(ctx.me, item)


@invariant("CLAIM", "without faults the items arrive in order")
def in_order(view):
    numbers = [decision.value for decision in view.decisions]
    return f"they came as {numbers}" if view.undisturbed and numbers != sorted(numbers) else None


def cast(source: type[Source] | None = None) -> Cast:
    nodes = {"source": (source or Source)(), "sink": Sink()}
    return Cast("pipeline", nodes, invariants=(in_order,), links=Links.FIFO)
