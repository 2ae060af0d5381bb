"""Up to release 0.13.0, invariants read nothing of a lost disk, and the stories of that time rely on it.

A saved run has a line ``expect violated`` for each alarm that it raised then. Some of those alarms were false, so the
story would now stop at that line. Other violations went unnoticed, so the story would now count as broken. With the
functions here it plays to its end as before. The screen and `run` show today's verdicts all the same.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from consensus_lab.kernel import Violation
from consensus_lab.scenarios.claims import Claim
from consensus_lab.sim import World, WorldStep

LAST_WITH_TODAYS_DISKS = "0.13.0"


def _without_lost_disks(world: World) -> World:
    machines = {node: replace(machine, disk=replace(machine.disk, lost=())) for node, machine in world.machines.items()}
    return replace(world, machines=machines)


def expects_false_alarm(claim: Claim, world: World) -> bool:
    """Whether a claim that does not hold in this world expects one of those false alarms."""
    return claim.text.startswith("violated ") and claim.holds(_without_lost_disks(world))


def unnoticed(violations: Iterable[tuple[int, Violation]], steps: Sequence[WorldStep]) -> set[str]:
    """The names of those invariants whose violations, each with the index of its step, went unnoticed then."""
    return {
        violation.invariant.name
        for index, violation in violations
        if index >= 0 and violation.invariant.refute(_without_lost_disks(steps[index].world)) is None
    }
