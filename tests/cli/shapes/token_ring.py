"""A token goes round for ever, so messages never stop, and nobody decides."""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Cast, Context, Links, Process, Start, invariant, message, upon


@message
class Token:
    """To the next node, and to oneself while one holds it."""


@dataclass
class Member(Process):
    next: Address
    holds: bool = False

    @upon(Start)
    def begin(self, start: Start, ctx: Context) -> None:
        if ctx.me == "a":
            ctx.send(self.next, Token())

    @upon(Token)
    def pass_on(self, token: Token, ctx: Context) -> None:
        self.holds = ctx.sender != ctx.me
        ctx.send(ctx.me if self.holds else self.next, token)


class Wrong(Member):
    def begin(self, start: Start, ctx: Context) -> None:
        ctx.send(self.next, Token())


@invariant("CLAIM", "at most one node holds the token")
def one_token(view):
    return "two hold it" if sum(member.holds for member in view.processes.values()) > 1 else None


def cast(node: type[Member] | None = None) -> Cast:
    nodes = {me: (node or Member)(after) for me, after in ("ab", "bc", "ca")}
    return Cast("token-ring", nodes, invariants=(one_token,), links=Links.FIFO)
