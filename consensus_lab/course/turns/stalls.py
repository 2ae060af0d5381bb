"""Decides whether a run has stalled: whether it misses a goal although nothing more goes wrong."""

from collections.abc import Iterator
from dataclasses import replace

from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.bad_input import BadInput
from consensus_lab.scenarios.claims import BadClaim, Claim, read_claim
from consensus_lab.sim import World, WorldStep
from consensus_lab.sim.conditions import CALM, Conditions
from consensus_lab.sim.moves import StartHeartbeats
from consensus_lab.sim.pickers import Seeded, steps_of

PATIENCE = 30
"""A run has stalled if it still misses its goal after this many seconds of virtual time."""
MOST_STEPS = 5_000
"""If a run takes this many steps before that time is up, it is not judged, and so does not count as stalled."""


def calm_steps(world: World, conditions: Conditions = CALM) -> Iterator[WorldStep]:
    """Continue a run without new faults, repairs or requests. The heartbeats that a story leaves out are sent, too."""
    world = replace(world, requests=())
    if world.cast.heartbeats and world.refusal(StartHeartbeats()) is None:
        step = world.step(StartHeartbeats())
        yield step
        world = step.world
    yield from steps_of(world, Seeded(1, conditions), steps=MOST_STEPS)


def reaches(goal: Claim, world: World, conditions: Conditions = CALM) -> bool | None:
    """Whether the goal holds now or within PATIENCE seconds of a calm run. None if that takes too many steps."""
    if goal.holds(world):
        return True
    deadline = world.now + PATIENCE * SECOND
    for count, step in enumerate(calm_steps(world, conditions), 1):
        if step.now > deadline:
            return False
        if goal.holds(step.world):
            return True
        if count >= MOST_STEPS:
            return None
    return False


def misses_goal(world: World, goal: str, conditions: Conditions = CALM) -> bool:
    """Whether a run that ends in this world has stalled. An empty goal is never missed. Raises BadInput."""
    try:
        return bool(goal) and reaches(read_claim(goal), world, conditions) is False
    except BadClaim as error:
        raise BadInput(f"the goal {goal!r} cannot be checked: {error}") from None
