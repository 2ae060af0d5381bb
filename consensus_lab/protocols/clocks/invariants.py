"""The clock condition, and the invariant and the goal of a replicated state machine."""

from itertools import combinations

from consensus_lab.kernel import Address, View, invariant
from consensus_lab.protocols.clocks.messages import Stamped, in_short, with_stamp
from consensus_lab.protocols.clocks.replica import Replica
from consensus_lab.protocols.reading import each_running, running


@invariant(
    "CLOCK",
    "an event has a higher timestamp than every event that happened before it",
    failure="Clock behind",
)
@each_running(Replica)
def clock(view: View, me: Address, replica: Replica) -> str | None:
    """Compare each event of a replica with the events directly before it.

    `replica.met` lists the events: each command that the replica has sent or received,
    with its logical time there. Directly before an event come the replica's previous
    event and, if the command came from another replica, its sending. Checking these is
    enough, because "happened before" is transitive.
    """
    previous_time = 0
    for time, stamped in replica.met:
        if stamped.origin == me:
            before = previous_time
        else:
            before = max(previous_time, stamped.time)
        if time <= before:
            return (
                f"{me} gave time {time} to an event that followed one at time {before}"
            )
        previous_time = time
    return None


@invariant(
    "ORDER",
    "all replicas run the same commands in the same order",
    failure="Different orders",
)
def order(view: View) -> str | None:
    """Compare the logs of every two replicas, as far as the shorter log goes."""
    replicas = running(view, Replica)
    for me, other in combinations(replicas, 2):
        entries = zip(replicas[me].log, replicas[other].log, strict=False)
        for place, (my_entry, their_entry) in enumerate(entries, 1):
            if my_entry != their_entry:
                mine = with_stamp(my_entry)
                theirs = with_stamp(their_entry)
                return f"{me} ran {mine} as command {place}, but {other} ran {theirs}"
    return None


@invariant("RUN", "eventually every replica has run every command")
def run(view: View) -> str | None:
    """Every command that has reached any replica must be in the log of each."""
    replicas = running(view, Replica)
    commands: set[Stamped] = set()
    for replica in replicas.values():
        commands.update(stamped for _, stamped in replica.met)
    in_order = sorted(commands, key=lambda stamped: stamped.stamp)

    for me, replica in replicas.items():
        # A set is faster, and a wrong rule can produce thousands of commands.
        done = set(replica.log)
        for stamped in in_order:
            if stamped not in done:
                return f"{me} has not run the command {in_short(stamped.command)}"
    return None


INVARIANTS = (clock, order)
EVENTUALLY = (run,)
