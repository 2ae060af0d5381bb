"""Makes the cast: three replicas of one account."""

from consensus_lab.kernel import Cast, Links
from consensus_lab.kernel.cast import non_defaults, refuse_unless
from consensus_lab.protocols.clocks.invariants import EVENTUALLY, INVARIANTS
from consensus_lab.protocols.clocks.messages import Deposit, Double
from consensus_lab.protocols.clocks.replica import OrderedReplica, Replica

VARIANTS = {"by-stamp": OrderedReplica, "on-arrival": Replica}
REPLICAS = ("r1", "r2", "r3")
DELAYS = frozenset({"delay", "slow-links", "pause", "slow-node"})
"""The faults that the replicas withstand: those that only delay, and lose nothing."""


def cast(*, variant: str = "by-stamp", replica: type[Replica] | None = None) -> Cast:
    """Three replicas, r1, r2 and r3, which run commands in the order that `variant`
    gives: by-stamp or on-arrival.

    `replica` replaces the library's class. Raises ValueError for an unknown variant.
    """
    # A trace stores these arguments, so that a replay can make the same cast.
    parameters = non_defaults(cast, locals())
    refuse_unless(
        variant in VARIANTS,
        f"variant must be one of {', '.join(VARIANTS)}, not {variant}",
    )
    replica_class = replica or VARIANTS[variant]
    processes = {me: replica_class(frozenset(REPLICAS) - {me}) for me in REPLICAS}
    requests = (("r1", Deposit(50)), ("r3", Double()))
    return Cast(
        "clocks",
        processes,
        requests,
        INVARIANTS,
        links=Links.FIFO,
        parameters=parameters,
        eventually=EVENTUALLY,
        withstands=DELAYS,
    )
