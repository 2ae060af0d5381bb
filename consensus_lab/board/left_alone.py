"""What the real protocol does next if it is left alone, with no story to follow and no further fault."""

from contextlib import suppress
from dataclasses import replace

from consensus_lab.board.branch_rounds import IDLE_TIME, LONGEST, TOGETHER
from consensus_lab.board.style import elected_leaders
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.narrator.events import is_heartbeat
from consensus_lab.sim import Deliver, Fire, Pick, RuleFailed, World
from consensus_lab.sim.moves import StartHeartbeats
from consensus_lab.sim.pickers import Picker, Seeded
from consensus_lab.user_code.time_limit import rule_limit

SOON = 2 * TOGETHER
"""A tenth of a second. To complete a round, we may deliver a message this much before it is due.

A message that is due even later is slow on purpose.
"""


def leave_story(world: World) -> list[Pick]:
    """The step that switches on the heartbeats, if the story's cast has left them out. Otherwise there is none.

    It is recorded like any other step, so a saved run replays in the same way.
    """
    # `cast.heartbeats` is the function that starts them. Only a cast that leaves them out has one.
    if not world.cast.heartbeats:
        return []
    return [Pick(StartHeartbeats(), world.now)]


def next_pick(world: World, picker: Picker) -> Pick | None:
    """Choose the next step after the viewer has left the story's script. Returns None if nothing can happen.

    Usually it is the event that is due first. But when a script or a viewer fires a timer by hand, the clock jumps
    ahead. Other timeouts are then overdue only because no heartbeat was sent during the jump. So we let a heartbeat in
    flight arrive before its receiver times out.
    """
    leaving_steps = leave_story(world)  # switches on the heartbeats, if the story has left them out
    if leaving_steps:
        return leaving_steps[0]
    if not isinstance(picker, Seeded):
        return picker.pick(world)
    pick = picker.calm.pick(world)  # the calm picker draws no faults
    if pick and isinstance(pick.choice, Fire) and not is_heartbeat(pick.choice.timer):
        timing_out = pick.choice.node
        for due, choice in picker.calm.agenda(world):
            brings_heartbeat = isinstance(choice, Deliver) and choice.to == timing_out and is_heartbeat(choice.message)
            if brings_heartbeat and due <= world.now + SOON:
                return Pick(choice, world.now)
    return pick


def election_is_coming(world: World) -> bool:
    """Whether the leaders will change soon if nobody interferes, although there are only heartbeats so far.

    A leader that is cut off goes on sending them until its timeout. A request would only be lost with that leader.
    """
    picker = Seeded(1)  # Another seed would change when a timeout comes, but hardly whether it does.
    leaders = elected_leaders(world)
    end = world.now + 2 * IDLE_TIME
    future = replace(world, requests=())
    with suppress(RuleFailed, TimeLimit), rule_limit():  # The branch reports the error when it gets there.
        for _ in range(LONGEST):
            pick = next_pick(future, picker)
            if pick is None or future.now > end:
                break
            future = future.take(*pick)
            if elected_leaders(future) != leaders:
                return True
    return False
