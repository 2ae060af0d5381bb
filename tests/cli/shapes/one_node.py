"""One node answers requests, and keeps the first value in its journal. Only a crash shows the wrong one's mistake."""

from dataclasses import dataclass

from consensus_lab.kernel import Cast, Context, Process, invariant, message, upon


@message
class Put:
    value: str


@dataclass
class Register(Process):
    value: str | None = None

    @upon(Put)
    def put(self, put: Put, ctx: Context) -> None:
        if self.value is None:
            self.value = put.value
            ctx.force(put)
        ctx.decide(self.value)
        ctx.reply(Put(self.value))

    def restore(self, record: Put) -> None:
        self.value = record.value


class Wrong(Register):
    def restore(self, record: Put) -> None:
        """It forgets."""


@invariant("CLAIM", "the value never changes")
def same(view):
    return "two values were decided" if len({decision.value for decision in view.decisions}) > 1 else None


def cast(node: type[Register] | None = None) -> Cast:
    requests = (("only", Put("x")), ("only", Put("y")))
    return Cast("register", {"only": (node or Register)()}, requests=requests, invariants=(same,))
