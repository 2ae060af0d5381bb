"""The cast of three-phase commit, its variants, and their costs."""

from collections.abc import Iterable
from functools import cache
from typing import Any

from consensus_lab.kernel import Address, Cast, Cost, Invariant
from consensus_lab.kernel.cast import non_defaults, refuse_unless
from consensus_lab.kernel.process import arrange_rules
from consensus_lab.protocols.three_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.three_phase_commit.invariants import (
    EVENTUALLY,
    INVARIANTS,
    WITH_A_WITHDRAWAL,
    nonblocking,
)
from consensus_lab.protocols.three_phase_commit.messages import Begin, Withdraw
from consensus_lab.protocols.three_phase_commit.participant import Participant
from consensus_lab.protocols.three_phase_commit.quorum import (
    QuorumCoordinator,
    QuorumParticipant,
    abort_quorum_of,
    commit_quorum_of,
)
from consensus_lab.protocols.three_phase_commit.termination import (
    TerminatingParticipant,
)
from consensus_lab.protocols.three_phase_commit.variants import (
    CautiousCoordinator,
    LateLockParticipant,
)
from consensus_lab.protocols.two_phase_commit.cast import (
    COORDINATOR,
    TX,
    Variant,
    voters_named,
)
from consensus_lab.protocols.two_phase_commit.cast import (
    abort_cost as abort_cost_of_two_phases,
)

NAME = "three-phase-commit"
CRASHES = frozenset({"crash", "leader", "rolling", "disk-error", "power", "late"})
"""The faults that it withstands without quorums: nodes that stop and come back.

These are the fuzzer's names for them. For example, "late" is a node that starts late.
Messages must not be lost, and silence must mean a crash.
"""


VARIANTS = {
    # Despite its name, "skeen" is the chapter's first attempt, which one crash can
    # split. Skeen's protocol is "termination". Stored runs and scenarios use the names.
    "skeen": Variant(Coordinator, Participant),
    "course": Variant(CautiousCoordinator, LateLockParticipant),
    "termination": Variant(Coordinator, TerminatingParticipant),
    "quorum": Variant(QuorumCoordinator, QuorumParticipant),
}


def cast(
    participants: int = 2,
    *,
    variant: str = "skeen",
    unwilling: Iterable[Address] = (),
    withdrawal: bool = False,
    late_lock: bool = False,
    coordinator: type[Coordinator] | None = None,
    participant: type[Participant] | None = None,
) -> Cast:
    """A coordinator and participants p1 ... pn, of which `unwilling` vote no.

    With `withdrawal`, a client tries at any moment to empty the account at p1. With
    `late_lock`, the participants of any variant lock only at PreCommit. `coordinator`
    and `participant` replace the classes of the variant. Raises ValueError for an
    unknown variant or address, or if there are no participants.
    """
    unwilling = tuple(sorted(set(unwilling)))
    if _uses_quorums(coordinator) or _uses_quorums(participant):
        variant = "quorum"  # These rules are safe only if both roles follow them.
    # A trace stores these arguments, so that a replay can make the same cast.
    parameters = non_defaults(cast, locals())
    refuse_unless(
        variant in VARIANTS,
        f"variant must be one of {', '.join(VARIANTS)}, not {variant}",
    )
    addresses = voters_named(participants, unwilling)
    coordinator_class = coordinator or VARIANTS[variant].coordinator
    participant_class: Any = participant or VARIANTS[variant].participant
    if late_lock:
        participant_class = _with_late_lock(participant_class)

    processes = {COORDINATOR: coordinator_class(frozenset(addresses))}
    for me in addresses:
        willing = me not in unwilling
        processes[me] = _make_participant(participant_class, me, addresses, willing)

    requests: list[tuple[Address, Begin | Withdraw]] = [(COORDINATOR, Begin(TX))]
    if withdrawal:
        requests.append((addresses[0], Withdraw()))
    return Cast(
        NAME,
        processes,
        tuple(requests),
        invariants=_invariants_of(variant, withdrawal),
        parameters=parameters,
        eventually=EVENTUALLY,
        withstands=None if variant == "quorum" else CRASHES,  # None means all faults
    )


def _make_participant(
    participant_class: Any, me: Address, addresses: list[Address], willing: bool
) -> Any:
    """Make one participant, with the two quorums if its variant needs them."""
    participants = frozenset(addresses)
    quorums = {}
    if _uses_quorums(participant_class):
        quorums["commit_quorum"] = commit_quorum_of(participants)
        quorums["abort_quorum"] = abort_quorum_of(participants)
    return participant_class(COORDINATOR, TX, willing, participants - {me}, **quorums)


def _uses_quorums(role: type | None) -> bool:
    return role is not None and issubclass(role, QuorumCoordinator | QuorumParticipant)


def _invariants_of(variant: str, withdrawal: bool) -> tuple[Invariant, ...]:
    invariants = WITH_A_WITHDRAWAL if withdrawal else INVARIANTS
    if variant == "quorum":
        # A quorum may commit while others are in doubt, since nobody aborts alone.
        return tuple(claim for claim in invariants if claim is not nonblocking)
    return invariants


@cache
def _with_late_lock(original: type[Participant]) -> type[Participant]:
    """Return a class like `original` that locks only when PreCommit arrives.

    It keeps the methods that `original` overrides, and takes all others from
    `LateLockParticipant`.
    """
    if original is Participant:
        return LateLockParticipant
    is_unrelated_class = not issubclass(original, Participant)
    if is_unrelated_class or issubclass(original, LateLockParticipant):
        return original
    bases = (original, LateLockParticipant)
    namespace = {"__module__": original.__module__}
    combined: type[Participant] = type(original.__name__, bases, namespace)
    # The rules of both bases would bring back any that `original` has changed.
    arrange_rules(combined, [original])
    return combined


# -- costs in the textbooks, for n participants and no failure -------------------------
# Skeen (1981), and Bernstein, Hadzilacos and Goodman (1987), section 7.5, count five
# rounds and 5n messages until all have decided. As in two-phase commit, n
# acknowledgments follow, so that the coordinator can forget the transaction. Every
# change of state is forced to disk. The variants differ only after a failure.

UNTIL_COMMITTED = 5
"""The message delays of a commit: CanCommit, Yes, PreCommit, PreAck and Commit."""


def commit_cost(variant: str, participants: int) -> Cost:
    """Return the cost of a transaction in which all participants vote yes."""
    coordinator_writes = 2  # PreCommit and the decision
    writes_per_participant = 3  # its vote, PreCommit and the decision
    return Cost(
        messages=6 * participants,
        forced=coordinator_writes + writes_per_participant * participants,
        delays=UNTIL_COMMITTED,
        round_trips=3,
    )


def abort_cost(variant: str, participants: int) -> Cost:
    """Return the cost of a transaction in which exactly one participant votes no.

    No PreCommit is sent then, so the cost is the same as in two-phase commit.
    """
    return abort_cost_of_two_phases("presumed-nothing", participants)
