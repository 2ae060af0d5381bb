"""The sentence about the timer that runs out next on a branch."""

from consensus_lab.kernel.display import message_text
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.rounds import duration
from consensus_lab.presentation.facts import Names, called
from consensus_lab.sim import Fire, World
from consensus_lab.sim.pickers import Seeded

MOST_NAMED = 3
"""If a timer runs out at more nodes than this, the sentence names the first ones and counts the others."""


def next_timer(world: World, picker: Seeded) -> str:
    """Describe the timer that runs out first, if the nodes wait for nothing else. Empty if no timer is running.

    While a message or a write is on its way, the timer rarely concerns the next round, and would only distract.
    """
    agenda = picker.agenda(world)
    fires = [(due, choice) for due, choice in agenda if isinstance(choice, Fire)]
    if len(fires) < len(agenda):
        return ""
    timers = [(due, fire) for due, fire in fires if _timer_text(fire, world)]  # one without a text will do nothing
    if not timers:
        return ""
    first_due, first = timers[0]
    time_left = duration(first_due - world.now)
    # The same timer may run out at several nodes at what reads as the same time.
    nodes = [fire.node for due, fire in timers if fire.timer == first.timer and duration(due - world.now) == time_left]
    who = Names(map(called, sorted(nodes)))  # `called` adds an article where needed, as in "the coordinator"
    if len(who) > MOST_NAMED:
        named = who[: MOST_NAMED - 1]
        who = Names([*named, tr("{count} others", count=len(who) - len(named))])
    what = _timer_text(first, world)
    if first_due <= world.now:
        return tr("{what} at {who}, due now", what=what, who=who)
    return tr("{what} at {who}, in {time}", what=what, who=who, time=time_left)


def _timer_text(fire: Fire, world: World) -> str:
    """The words for a running timer. They are its name, unless its class has the optional method `on_clock`.

    That method gets the timer's process. It returns an empty text for a timer that still runs but will do nothing.
    """
    on_clock = getattr(fire.timer, "on_clock", None)
    if on_clock:
        return str(on_clock(world.processes[fire.node]))
    return message_text(fire.timer)
