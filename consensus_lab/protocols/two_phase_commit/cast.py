"""The cast of two-phase commit, and its variants."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from consensus_lab.kernel import Address, Cast, Process
from consensus_lab.kernel.cast import non_defaults, refuse_unless
from consensus_lab.kernel.quorum import Majority
from consensus_lab.protocols.commitment import EVENTUALLY, voters_named
from consensus_lab.protocols.two_phase_commit.cooperative import CooperativeParticipant
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.invariants import INVARIANTS
from consensus_lab.protocols.two_phase_commit.messages import Begin
from consensus_lab.protocols.two_phase_commit.participant import Participant
from consensus_lab.protocols.two_phase_commit.paxos_commit import PaxosCommitCoordinator, PaxosCommitParticipant
from consensus_lab.protocols.two_phase_commit.presumed_abort import PresumedAbortCoordinator, PresumedAbortParticipant
from consensus_lab.protocols.two_phase_commit.presumed_commit import (
    PresumedCommitCoordinator,
    PresumedCommitParticipant,
)

NAME = "two-phase-commit"
COORDINATOR: Address = "coordinator"
BACKUPS: tuple[Address, ...] = ("b1", "b2")  # for Paxos Commit: with them, any one coordinator may crash
TX = "T1"


@dataclass(frozen=True)
class Variant:
    """The classes that play a variant.

    Mohan et al. (1986), section 2 to 4; Bernstein, Hadzilacos and Goodman (1987), section 7.4.
    """

    coordinator: type[Coordinator]
    participant: type[Participant]


VARIANTS = {
    "presumed-nothing": Variant(Coordinator, Participant),
    "presumed-abort": Variant(PresumedAbortCoordinator, PresumedAbortParticipant),
    "presumed-commit": Variant(PresumedCommitCoordinator, PresumedCommitParticipant),
    "cooperative": Variant(Coordinator, CooperativeParticipant),
    "paxos-commit": Variant(PaxosCommitCoordinator, PaxosCommitParticipant),
}


def cast(
    participants: int = 2,
    *,
    variant: str = "presumed-nothing",
    unwilling: Iterable[Address] = (),
    coordinator: type[Coordinator] | None = None,
    participant: type[Participant] | None = None,
) -> Cast:
    """A coordinator and participants p1 ... pn, of which `unwilling` vote no.

    `coordinator` and `participant` replace the classes of the variant. Raises ValueError for an unknown variant or
    address, or if there are no participants.
    """
    unwilling = tuple(sorted(set(unwilling)))
    parameters = non_defaults(cast, locals())
    refuse_unless(variant in VARIANTS, f"variant must be one of {', '.join(VARIANTS)}, not {variant}")
    addresses = voters_named(participants, unwilling)
    played = Variant(coordinator or VARIANTS[variant].coordinator, participant or VARIANTS[variant].participant)
    processes: dict[Address, Process] = dict(_coordinators(played.coordinator, frozenset(addresses)))
    for address in addresses:
        processes[address] = _participant(played.participant, address, addresses, address not in unwilling)
    requests = ((COORDINATOR, Begin(TX)),)
    return Cast(
        NAME,
        processes,
        requests,
        INVARIANTS,
        parameters=parameters,
        eventually=EVENTUALLY,
    )


def _coordinators(kind: type[Coordinator], addresses: frozenset[Address]) -> Iterator[tuple[Address, Coordinator]]:
    if issubclass(kind, PaxosCommitCoordinator):
        all_ = frozenset({COORDINATOR, *BACKUPS})
        for address in (COORDINATOR, *BACKUPS):
            yield address, kind(participants=addresses, tx=TX, quorum=Majority(all_), learners=all_, nacks=False)
    else:
        yield COORDINATOR, kind(addresses)


def _participant(kind: type[Participant], me: Address, addresses: list[Address], willing: bool) -> Participant:
    if issubclass(kind, CooperativeParticipant):
        return kind(COORDINATOR, TX, willing, peers=frozenset(addresses) - {me})
    if issubclass(kind, PaxosCommitParticipant):
        return kind(COORDINATOR, TX, willing, backups=frozenset(BACKUPS))
    return kind(COORDINATOR, TX, willing)
