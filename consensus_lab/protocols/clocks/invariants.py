"""The clock condition, and the invariant and the goal of a replicated state machine."""

from __future__ import annotations

from itertools import combinations

from consensus_lab.kernel import Address, View, invariant
from consensus_lab.protocols.clocks.replica import Replica


def replicas(view: View) -> dict[Address, Replica]:
    """The replicas that are up."""
    return {me: process for me, process in view.processes.items() if isinstance(process, Replica)}


@invariant("CLOCK", "an event has a higher time than all that happened before it")
def clock(view: View) -> str | None:
    """It is enough to compare each event with the one before it on its replica, and with its sending."""
    for me, replica in replicas(view).items():
        last = 0
        for time, stamped in replica.met:
            before = last if stamped.origin == me else max(last, stamped.time)
            if time <= before:
                return f"{me} has an event at time {time} that happened after one at time {before}"
            last = time
    return None


@invariant("ORDER", "all replicas run the same commands in the same order")
def order(view: View) -> str | None:
    for (me, one), (other, two) in combinations(replicas(view).items(), 2):
        if any(mine != theirs for mine, theirs in zip(one.log, two.log, strict=False)):
            return f"{me} and {other} have different commands at the same place in their logs"
    return None


@invariant("RUN", "in the end every replica has run every command")
def run(view: View) -> str | None:
    commands = {stamped for replica in replicas(view).values() for _, stamped in replica.met}
    behind = (me for me, replica in replicas(view).items() if set(replica.log) != commands)
    return next((f"{me} has not run every command" for me in behind), None)


INVARIANTS = (clock, order)
EVENTUALLY = (run,)
