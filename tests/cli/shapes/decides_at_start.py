"""Every node decides when it starts, and nothing else ever happens. The wrong one fails before the first step."""

from dataclasses import dataclass

from consensus_lab.kernel import Cast, Context, Process, Start, invariant, upon


@dataclass
class Oracle(Process):
    @upon(Start)
    def announce(self, start: Start, ctx: Context) -> None:
        ctx.decide(42)


class Wrong(Oracle):
    def announce(self, start: Start, ctx: Context) -> None:
        ctx.decide(ctx.me)


@invariant("CLAIM", "all decide the same")
def same(view):
    return "two values were decided" if len({decision.value for decision in view.decisions}) > 1 else None


def cast(node: type[Oracle] | None = None) -> Cast:
    return Cast("oracles", {name: (node or Oracle)() for name in "ab"}, invariants=(same,))
