"""One node sends to itself."""

from dataclasses import dataclass

from consensus_lab.kernel import Cast, Context, Process, Start, invariant, message, upon


@message
class Count:
    left: int


@dataclass
class Counter(Process):
    @upon(Start)
    def begin(self, start: Start, ctx: Context) -> None:
        ctx.send(ctx.me, Count(2))

    @upon(Count)
    def count(self, count: Count, ctx: Context) -> None:
        if count.left > 0:
            ctx.reply(Count(count.left - 1))
        else:
            ctx.decide(count.left)


class Wrong(Counter):
    def begin(self, start: Start, ctx: Context) -> None:
        ctx.send(ctx.me, Count(-1))


@invariant("CLAIM", "the count ends at zero")
def zero(view):
    return next((f"it ended at {value}" for _, value in view.decisions if value != 0), None)


def cast(node: type[Counter] | None = None) -> Cast:
    return Cast("countdown", {"me": (node or Counter)()}, invariants=(zero,))
