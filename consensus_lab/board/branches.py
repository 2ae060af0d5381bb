"""How a run goes on where no story says: after a reader's fault, after a story's end, and on the free board.

A story may leave out heartbeats, hold timers back, and draw faults at random. A branch does none of that: it is the
real protocol, and only the reader makes something fail. The screen, the site and the tests all use these functions.
"""

from __future__ import annotations

from consensus_lab.board.deck import Deck
from consensus_lab.board.waves import TOGETHER, Wave, is_heartbeat
from consensus_lab.kernel.picture import Names
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.progress import blocked
from consensus_lab.scenarios.time_limit import rule_limit
from consensus_lab.sim import Deliver, Fire, RuleFailed, World, WorldStep
from consensus_lab.sim.moves import StartHeartbeats
from consensus_lab.sim.pickers import Picker, Seeded
from consensus_lab.sim.world import Pick


def leave_story(world: World) -> list[Pick]:
    """The steps that bring back what the story's cast has left out. They are recorded, so a saved branch replays."""
    return [Pick(StartHeartbeats(), world.now)] if world.cast.heartbeats else []


def next_pick(world: World, picker: Picker) -> Pick | None:
    """The next single step. None if nothing can happen.

    A timer that a script or a reader fires by hand makes the clock jump, and then other timeouts are overdue only
    because no heartbeat was sent during the jump. So a heartbeat on its way precedes its receiver's timeout.
    """
    if leaving := leave_story(world):
        return leaving[0]
    if not isinstance(picker, Seeded):
        return picker.pick(world)
    pick = picker.calm.pick(world)
    if pick and isinstance(pick.choice, Fire) and not is_heartbeat(pick.choice.timer):
        for due, choice in picker.calm.agenda(world):
            is_beat = isinstance(choice, Deliver) and choice.to == pick.choice.node and is_heartbeat(choice.message)
            if is_beat and due <= world.now + 2 * TOGETHER:
                return Pick(choice, world.now)
    return pick


def next_round(deck: Deck) -> list[WorldStep]:
    """The steps of one more round of a branch, for `deck.extend`. Empty if nothing can happen.

    A rule that fails ends the round before it, and raises RuleFailed if it is the first step.
    """
    world, wave, steps = deck.world(deck.last), deck.next_wave(), list[WorldStep]()
    try:
        with rule_limit():
            while pick := _rest_of(wave, world, deck.picker) if wave.shows else next_pick(world, deck.picker):
                if not wave.admits(world, pick.choice, pick.at or world.now):
                    break
                step = world.step(*pick)
                if wave.add(world, step) is None:
                    break
                steps.append(step)
                world = step.world
            else:
                return [] if len(steps) == 1 and isinstance(steps[0].choice, StartHeartbeats) else steps
    except RuleFailed:
        if not steps:
            raise
    return steps


def _rest_of(wave: Wave, world: World, picker: Seeded) -> Pick | None:
    """The next step of a round that has begun.

    Its messages and writes may overtake others that are due at about the same time, as they can on any network. A
    timer is never early or late for the sake of a round, because leases and sessions depend on that.
    """
    latest = None  # when the first timer is due that is not of this round
    overdue: set[str | None] = set()  # nodes that must hear of such a timer first
    agenda = picker.agenda(world)
    for due, choice in agenda:
        if due > world.now + 2 * TOGETHER:
            break
        at, is_timer = max(world.now, due if latest is None else latest), isinstance(choice, Fire)
        if choice.actor not in overdue and wave.admits(world, choice, at):
            arriving = (each.to for when, each in agenda if isinstance(each, Deliver) and _precedes(each, when, due))
            if not is_timer or (latest is None and choice.actor not in arriving):
                return Pick(choice, at)
        if isinstance(choice, Fire):
            latest = due if latest is None else latest
            if due < world.now:
                overdue.add(choice.node)
    return None


def _precedes(delivery: Deliver, arrives: int, timeout: int) -> bool:
    return arrives < timeout or is_heartbeat(delivery.message)


def why_nothing(world: World) -> str:
    """Why a branch has no next step."""
    waiting = Names(node for node, machine in world.machines.items() if machine.paused)
    if stuck := blocked(world):
        return tr("Nothing can happen any more without a repair: {why}.", why=stuck)
    if waiting:
        return tr("Nothing can happen during the pause of {who}: no other node has a timer or a message.", who=waiting)
    if world.network.flight:
        return tr("Nothing can happen any more: no timer runs, and the messages wait at a cut link.")
    if world.requests:
        down = Names(dict.fromkeys(node for node, _ in world.requests))
        return tr("Nothing can happen any more: no timer runs, and clients wait for a restart of {who}.", who=down)
    return tr("Nothing can happen any more: no message is on its way, and no timer runs.")
