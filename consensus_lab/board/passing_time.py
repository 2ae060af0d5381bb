"""What a branch says about time: the sentence of an idle round, and the timer that runs out next."""

from __future__ import annotations

import math
from collections.abc import Sequence

from consensus_lab.board.waves import is_heartbeat, sends
from consensus_lab.kernel.display import message_text
from consensus_lab.kernel.facts import called, fact, told
from consensus_lab.kernel.picture import Names
from consensus_lab.kernel.trace import MICROSECOND
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.timer_words import timer_words
from consensus_lab.sim import Fire, World, WorldStep
from consensus_lab.sim.pickers import Seeded

MOST_NAMED = 3


def idle_sentence(before: World, steps: Sequence[WorldStep]) -> str:
    """How long the round lasts, whose heartbeats do not arrive, and who repeats other messages."""
    after = steps[-1].world
    timed = [(step.choice.node, sent) for step in steps if isinstance(step.choice, Fire) for sent in sends(step)]
    links = [(node, sent.to) for node, sent in timed if is_heartbeat(sent.message) and sent.to in after.machines]
    dead = [link for link in links if after.network.is_cut(link) or not after.machines[link[1]].running]
    time = duration(after.now - before.now)
    if links and all(is_heartbeat(sent.message) for step in steps for sent in sends(step)):
        facts = [fact("For {time}, only heartbeats are sent.", time=time)]
    else:
        facts = [fact("For {time}, nothing new happens.", time=time)]
    repeats = [(node, type(sent.message).__name__, sent.to) for node, sent in timed if not is_heartbeat(sent.message)]
    often = {each[:2] for each in repeats if repeats.count(each) > 1}
    for node, what, _ in repeats:
        if (node, what) in often:
            facts.append(fact("{who} {who:keeps|keep} sending {what}.", who=node, what=what))
        else:
            facts.append(fact("{who} {who:sends|send} {what} again.", who=node, what=what))
    facts += [fact("{who} {who:gets|get} no heartbeat from {senders}.", senders=node, who=to) for node, to in dead]
    return told(facts)


def next_timer(world: World, picker: Seeded) -> str:
    """The timer that runs out first, unless a message stops it before. Empty if none is running.

    A timer may have a method `on_clock`, which gets its process and words it. Otherwise a user's own keeps its name.
    Without words it is left out: it still runs, but will do nothing.
    """
    timers = [(due, each) for due, each in picker.agenda(world) if isinstance(each, Fire) and _named(each, world)]
    if not timers:
        return ""
    (due, first), *_ = timers
    time = duration(due - world.now)
    nodes = (each.node for at, each in timers if each.timer == first.timer and duration(at - world.now) == time)
    who = Names(map(called, sorted(nodes)))
    if len(who) > MOST_NAMED:
        who = Names([*who[: MOST_NAMED - 1], tr("{count} others", count=len(who) - MOST_NAMED + 1)])
    what = _named(first, world)
    if due <= world.now:
        return tr("{what} at {who}, due now", what=what, who=who)
    return tr("{what} at {who}, in {time}", what=what, who=who, time=time)


def _named(fire: Fire, world: World) -> str:
    kind, name = type(fire.timer), message_text(fire.timer)
    if hasattr(kind, "on_clock"):
        return str(fire.timer.on_clock(world.processes[fire.node]))
    return timer_words().get(kind.__name__, name) if kind.__module__.startswith("consensus_lab.protocols.") else name


def duration(microseconds: int) -> str:
    """``200 ms``, ``9.5 s``."""
    seconds = max(microseconds, 0) / MICROSECOND
    return f"{round(seconds, 1):g} s" if seconds >= 0.95 else f"{math.ceil(seconds * 1000)} ms"
