"""A first draft that claims nothing. The wrong one raises an exception."""

from dataclasses import dataclass

from consensus_lab.kernel import Cast, Context, Process, message, upon


@message
class Shout:
    word: str


@dataclass
class Echo(Process):
    @upon(Shout)
    def repeat(self, shout: Shout, ctx: Context) -> None:
        if ctx.me == "near":
            ctx.send("far", shout)
        ctx.decide(shout.word)


class Wrong(Echo):
    def repeat(self, shout: Shout, ctx: Context) -> None:
        ctx.decide(shout.word[99])


def cast(node: type[Echo] | None = None) -> Cast:
    return Cast("echo", {name: (node or Echo)() for name in ("near", "far")}, requests=(("near", Shout("ho")),))
