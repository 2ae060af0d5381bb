"""The simulator, which holds the nodes, network, disks and clocks of a run in one immutable value, for any protocol.

Begin with `world.py`. A `World` lists what can happen next, including faults, and taking one of those choices gives a
new world. A picker (`pickers`) makes the choices of a whole run. Here, the server crashes before the caller's request
can arrive:

    >>> from consensus_lab.protocols import ping
    >>> from consensus_lab.sim import Crash, World
    >>> from consensus_lab.sim.pickers import Seeded, steps_of
    >>> world = World.of(ping.cast()).take(Crash("server"))
    >>> for step in steps_of(world, Seeded(1)):
    ...     print(step.choice)
    submit caller Book(A1)
    drop caller -> server Request(A1)
    fire caller AnswerOverdue(A1)
    >>> list(step.world.decisions)
    [Decision(node='caller', value=Unknown(seat='A1'))]
"""

from consensus_lab.sim.choice import Choice, Impossible, RuleFailed
from consensus_lab.sim.faults import (
    Crash,
    Cut,
    Delay,
    Drop,
    Duplicate,
    Heal,
    HealAll,
    Partition,
    Pause,
    Recover,
    Reset,
    Resume,
    Wipe,
)
from consensus_lab.sim.moves import Deliver, Fire, Submit, Sync
from consensus_lab.sim.world import Pick, World, WorldStep, WorldTrace

__all__ = [
    "Choice",
    "Crash",
    "Cut",
    "Delay",
    "Deliver",
    "Drop",
    "Duplicate",
    "Fire",
    "Heal",
    "HealAll",
    "Impossible",
    "Partition",
    "Pause",
    "Pick",
    "Recover",
    "Reset",
    "Resume",
    "RuleFailed",
    "Submit",
    "Sync",
    "Wipe",
    "World",
    "WorldStep",
    "WorldTrace",
]
