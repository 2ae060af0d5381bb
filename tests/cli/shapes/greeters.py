"""Every node sends when it starts. There are no requests, timers or records."""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Cast, Context, Process, Start, invariant, message, upon


@message
class Offer:
    number: int


@dataclass
class Greeter(Process):
    other: Address
    number: int

    @upon(Start)
    def greet(self, start: Start, ctx: Context) -> None:
        ctx.send(self.other, Offer(self.number))

    @upon(Offer)
    def hear(self, offer: Offer, ctx: Context) -> None:
        ctx.decide(max(self.number, offer.number))


class Wrong(Greeter):
    def hear(self, offer: Offer, ctx: Context) -> None:
        ctx.decide(offer.number)


@invariant("CLAIM", "all decide the same")
def same(view):
    return "two values were decided" if len({decision.value for decision in view.decisions}) > 1 else None


def cast(node: type[Greeter] | None = None) -> Cast:
    kind = node or Greeter
    return Cast("greeters", {"a": kind("b", 1), "b": kind("a", 2)}, invariants=(same,))
