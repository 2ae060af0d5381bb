"""A node forces a record when it starts, so its first message and its decision wait for the disk."""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Cast, Context, Process, Start, invariant, message, upon


@message
class Born:
    """In the journal, and to the other node."""


@dataclass
class Writer(Process):
    other: Address

    @upon(Start)
    def begin(self, start: Start, ctx: Context) -> None:
        ctx.force(Born())
        ctx.send(self.other, Born())
        ctx.decide(ctx.me)

    @upon(Born)
    def hear(self, born: Born, ctx: Context) -> None:
        ctx.decide(ctx.sender)

    def restore(self, record: Born) -> None:
        """Nothing depends on the record."""


class Wrong(Writer):
    def begin(self, start: Start, ctx: Context) -> None:
        ctx.send(self.other, Born())
        ctx.force(Born())


@invariant("CLAIM", "a node that was announced has a record on its disk")
def durable(view):
    return next((f"{name} has no record" for _, name in view.decisions if not view.journal(name)), None)


def cast(node: type[Writer] | None = None) -> Cast:
    kind = node or Writer
    return Cast("writers", {"a": kind("b"), "b": kind("a")}, invariants=(durable,))
