"""One node sets timers when it starts. There are no messages at all."""

from dataclasses import dataclass

from consensus_lab.kernel import Cast, Context, Process, Start, invariant, message, upon


@message
class Ring:
    tone: str


@dataclass
class Clock(Process):
    @upon(Start)
    def wind(self, start: Start, ctx: Context) -> None:
        ctx.set_timer(Ring("low"), 0.01, 0.05)
        ctx.set_timer(Ring("high"), 0.01, 0.05)

    @upon(Ring)
    def ring(self, ring: Ring, ctx: Context) -> None:
        ctx.cancel_timer(Ring("low"))
        ctx.cancel_timer(Ring("high"))
        ctx.decide(ring.tone)


class Wrong(Clock):
    def ring(self, ring: Ring, ctx: Context) -> None:
        ctx.decide(ring.tone)


@invariant("CLAIM", "without faults the clock rings once")
def once(view):
    return "it rang twice" if view.undisturbed and len(view.decisions) > 1 else None


def cast(node: type[Clock] | None = None) -> Cast:
    return Cast("alarm-clock", {"clock": (node or Clock)()}, invariants=(once,))
