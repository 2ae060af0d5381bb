"""Many nodes: a number travels along a chain of forty, and only the last one decides."""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Cast, Context, Process, invariant, message, upon


@message
class Hops:
    count: int


@dataclass
class Link(Process):
    next: Address | None

    @upon(Hops)
    def forward(self, hops: Hops, ctx: Context) -> None:
        if self.next is None:
            ctx.decide(hops.count + 1)
        else:
            ctx.send(self.next, Hops(hops.count + 1))


class Wrong(Link):
    def forward(self, hops: Hops, ctx: Context) -> None:
        super().forward(Hops(0) if ctx.me == "n30" else hops, ctx)


@invariant("CLAIM", "every node is counted")
def counted(view):
    return next((f"{count} were counted" for _, count in view.decisions if count != len(view.cast.addresses)), None)


def cast(nodes: int = 40, node: type[Link] | None = None) -> Cast:
    names = [f"n{number}" for number in range(1, nodes + 1)]
    chain = {me: (node or Link)(after) for me, after in zip(names, [*names[1:], None], strict=True)}
    return Cast("chain", chain, requests=(("n1", Hops(0)),), invariants=(counted,))
