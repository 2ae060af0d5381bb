"""Makes the cast: two copies of one value, which prefer consistency or availability."""

from consensus_lab.kernel import Cast
from consensus_lab.kernel.cast import non_defaults, refuse_unless
from consensus_lab.protocols.copies.copy import AvailableCopy, ConsistentCopy, Copy
from consensus_lab.protocols.copies.invariants import EVENTUALLY, INVARIANTS
from consensus_lab.protocols.copies.messages import Read, Write

KINDS = {"consistency": ConsistentCopy, "availability": AvailableCopy}
COPIES = ("left", "right")


def cast(*, prefer: str = "consistency", copy: type[Copy] | None = None) -> Cast:
    """Two copies, `left` and `right`. `prefer` says what they preserve in a partition:
    consistency or availability.

    Copies that prefer availability have no invariant about individual reads, only the
    goal of eventually converging. `copy` replaces the library's class. Raises
    ValueError for an unknown preference.
    """
    # A trace stores these arguments, so that a replay can make the same cast.
    parameters = non_defaults(cast, locals())
    refuse_unless(
        prefer in KINDS, f"prefer must be one of {', '.join(KINDS)}, not {prefer}"
    )
    copy_class = copy or KINDS[prefer]
    left, right = COPIES
    processes = {left: copy_class(left, right), right: copy_class(right, left)}
    requests = ((left, Write("red")), (right, Read()), (right, Write("blue")))
    invariants = INVARIANTS if prefer == "consistency" else ()
    return Cast(
        "copies",
        processes,
        requests,
        invariants,
        parameters=parameters,
        eventually=EVENTUALLY[prefer],
    )
