"""A timer is set again for ever, so a run never becomes quiet."""

from dataclasses import dataclass

from consensus_lab.kernel import Cast, Context, Process, Start, invariant, message, upon


@message
class Beat:
    """The timer, and the message."""


@dataclass
class Heart(Process):
    @upon(Start)
    def begin(self, start: Start, ctx: Context) -> None:
        ctx.set_timer(Beat(), 0.1)

    @upon(Beat)
    def beat(self, beat: Beat, ctx: Context) -> None:
        ctx.send("doctor", beat)
        ctx.set_timer(beat, 0.1)


@dataclass
class Doctor(Process):
    has_heard: bool = False

    @upon(Beat)
    def listen(self, beat: Beat, ctx: Context) -> None:
        if not self.has_heard:
            self.has_heard = True
            ctx.decide("alive")


class Wrong(Doctor):
    def listen(self, beat: Beat, ctx: Context) -> None:
        ctx.decide("alive")


@invariant("CLAIM", "without faults the doctor speaks once")
def once(view):
    return "the doctor spoke twice" if view.undisturbed and len(view.decisions) > 1 else None


def cast(doctor: type[Doctor] | None = None) -> Cast:
    return Cast("heartbeats", {"heart": Heart(), "doctor": (doctor or Doctor)()}, invariants=(once,))
