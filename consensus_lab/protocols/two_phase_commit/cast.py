"""The cast of two-phase commit, its variants, and their costs."""

from collections.abc import Iterable
from typing import Any, NamedTuple

from consensus_lab.kernel import Address, Cast, Cost, Process
from consensus_lab.kernel.cast import non_defaults, numbered, refuse_unless
from consensus_lab.kernel.quorum import Majority
from consensus_lab.protocols.two_phase_commit import variants
from consensus_lab.protocols.two_phase_commit.cooperative import CooperativeParticipant
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.invariants import EVENTUALLY, INVARIANTS
from consensus_lab.protocols.two_phase_commit.messages import Begin
from consensus_lab.protocols.two_phase_commit.participant import Participant

NAME = "two-phase-commit"
COORDINATOR: Address = "coordinator"
BACKUPS: tuple[Address, ...] = ("b1", "b2")
"""The other two coordinators of Paxos Commit. Any one of the three may crash."""
TX = "T1"


class Variant(NamedTuple):
    """The two classes that play a variant of two-phase or three-phase commit.

    Bernstein, Hadzilacos and Goodman (1987), section 7.
    """

    # Their constructors differ from protocol to protocol, so they have no common type.
    coordinator: Any
    participant: Any


# The first three are from Mohan et al. (1986), sections 2 to 4. Cooperative termination
# is from Bernstein, Hadzilacos and Goodman (1987), section 7.4.
VARIANTS = {
    "presumed-nothing": Variant(Coordinator, Participant),
    "presumed-abort": Variant(
        variants.PresumedAbortCoordinator, variants.PresumedAbortParticipant
    ),
    "presumed-commit": Variant(
        variants.PresumedCommitCoordinator, variants.PresumedCommitParticipant
    ),
    "cooperative": Variant(Coordinator, CooperativeParticipant),
    "paxos-commit": Variant(
        variants.PaxosCommitCoordinator, variants.PaxosCommitParticipant
    ),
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

    `coordinator` and `participant` replace the classes of the variant. Raises
    ValueError for an unknown variant or address, or if there are no participants.
    """
    unwilling = tuple(sorted(set(unwilling)))
    # A trace stores these arguments, so that a replay can make the same cast.
    parameters = non_defaults(cast, locals())
    refuse_unless(
        variant in VARIANTS,
        f"variant must be one of {', '.join(VARIANTS)}, not {variant}",
    )
    addresses = voters_named(participants, unwilling)
    coordinator_class = coordinator or VARIANTS[variant].coordinator
    participant_class = participant or VARIANTS[variant].participant
    processes = _make_coordinators(coordinator_class, frozenset(addresses))
    for me in addresses:
        peers = frozenset(addresses) - {me}
        willing = me not in unwilling
        processes[me] = _make_participant(participant_class, peers, willing)
    return Cast(
        NAME,
        processes,
        requests=((COORDINATOR, Begin(TX)),),
        invariants=INVARIANTS,
        parameters=parameters,
        eventually=EVENTUALLY,
    )


def voters_named(count: int, unwilling: Iterable[Address]) -> list[Address]:
    """Return the addresses p1 ... pn of `count` participants.

    `unwilling` are those that are to vote no. Raises ValueError if one of them is not a
    participant, or if `count` is out of range.
    """
    addresses = list(numbered("participants", "p", count))
    unknown = sorted(set(unwilling) - set(addresses))
    refuse_unless(
        not unknown,
        f"unwilling names {', '.join(unknown)}; "
        f"participants are {', '.join(addresses)}",
    )
    return addresses


def _make_coordinators(
    coordinator_class: type[Coordinator], participants: frozenset[Address]
) -> dict[Address, Process]:
    """Make the one coordinator, or the three coordinators of Paxos Commit."""
    if not issubclass(coordinator_class, variants.PaxosCommitCoordinator):
        return {COORDINATOR: coordinator_class(participants)}
    addresses = (COORDINATOR, *BACKUPS)
    quorum = Majority(frozenset(addresses))
    coordinators: dict[Address, Process] = {}
    for me in addresses:
        coordinators[me] = coordinator_class(
            participants=participants,
            tx=TX,
            quorum=quorum,
            learners=quorum.members,
            nacks=False,
        )
    return coordinators


def _make_participant(
    participant_class: type[Participant], peers: frozenset[Address], willing: bool
) -> Participant:
    """Make one participant, with the further addresses that its variant needs."""
    if issubclass(participant_class, CooperativeParticipant):
        return participant_class(COORDINATOR, TX, willing, peers=peers)
    if issubclass(participant_class, variants.PaxosCommitParticipant):
        return participant_class(COORDINATOR, TX, willing, backups=frozenset(BACKUPS))
    return participant_class(COORDINATOR, TX, willing)


# -- costs in the textbooks, for n participants and no failure -------------------------
# The sources are Mohan, Lindsay and Obermarck (1986), table 1, and Lampson and Lomet
# (1993), table 1. Cooperative termination adds no cost if nothing fails.
#
# Paxos Commit follows Gray and Lamport (2006), section 4.3. Its three coordinators are
# the acceptors, and each reports all votes in one message. Here that message goes to
# both other coordinators, and not only to the leader.


class _CommitCosts(NamedTuple):
    """What a variant spends on a commit. Only forced writes count as writes."""

    messages_per_participant: int
    messages_among_coordinators: int
    coordinator_writes: int  # of all coordinators together
    writes_per_participant: int
    message_delays: int
    round_trips: int


_BASIC_COMMIT = _CommitCosts(
    messages_per_participant=4,  # request, vote, decision, acknowledgment
    messages_among_coordinators=0,
    coordinator_writes=1,
    writes_per_participant=2,
    message_delays=3,
    round_trips=2,
)
COMMIT_COSTS = {
    "presumed-nothing": _BASIC_COMMIT,
    "presumed-abort": _BASIC_COMMIT,
    "presumed-commit": _CommitCosts(
        messages_per_participant=3,  # a commit is not acknowledged
        messages_among_coordinators=0,
        coordinator_writes=2,
        writes_per_participant=1,
        message_delays=3,
        round_trips=1,
    ),
    "cooperative": _BASIC_COMMIT,
    "paxos-commit": _CommitCosts(
        messages_per_participant=5,  # request, 3 votes (one per coordinator), decision
        messages_among_coordinators=6,  # each of the three tells the other two
        coordinator_writes=3,
        writes_per_participant=1,
        message_delays=4,
        round_trips=2,
    ),
}


def commit_cost(variant: str, participants: int) -> Cost:
    """Return the cost of a transaction in which all participants vote yes."""
    costs = COMMIT_COSTS[variant]
    participant_messages = costs.messages_per_participant * participants
    participant_writes = costs.writes_per_participant * participants
    return Cost(
        messages=participant_messages + costs.messages_among_coordinators,
        forced=costs.coordinator_writes + participant_writes,
        delays=costs.message_delays,
        round_trips=costs.round_trips,
    )


class _AbortCosts(NamedTuple):
    """What a variant spends on an abort. Only forced writes count as writes."""

    messages_per_yes_voter: int
    messages_of_no_voter: int
    coordinator_writes: int
    writes_per_yes_voter: int
    writes_of_no_voter: int
    round_trips: int


_BASIC_ABORT = _AbortCosts(
    messages_per_yes_voter=4,  # request, vote, decision, acknowledgment
    messages_of_no_voter=2,  # request, vote
    coordinator_writes=1,
    writes_per_yes_voter=2,
    writes_of_no_voter=1,
    round_trips=2,
)
ABORT_COSTS = {
    "presumed-nothing": _BASIC_ABORT,
    "presumed-abort": _AbortCosts(
        messages_per_yes_voter=3,  # an abort is not acknowledged
        messages_of_no_voter=2,
        coordinator_writes=0,
        writes_per_yes_voter=1,
        writes_of_no_voter=0,
        round_trips=1,
    ),
    "presumed-commit": _BASIC_ABORT,
    "cooperative": _BASIC_ABORT,
    "paxos-commit": _AbortCosts(
        messages_per_yes_voter=5,  # request, 3 votes (one per coordinator), decision
        messages_of_no_voter=4,  # request, 3 votes
        coordinator_writes=0,
        writes_per_yes_voter=1,
        writes_of_no_voter=0,
        round_trips=1,
    ),
}
UNTIL_VOTED = 2  # message delays: request, vote
UNTIL_ABORTED = 3  # message delays: request, vote, verdict


def abort_cost(variant: str, participants: int) -> Cost:
    """Return the cost of a transaction in which exactly one participant votes no.

    The no is assumed to arrive after all other votes. The participant that sends it has
    aborted already, so it is not sent the decision.
    """
    costs = ABORT_COSTS[variant]
    yes_voters = participants - 1
    messages = costs.messages_per_yes_voter * yes_voters + costs.messages_of_no_voter
    voter_writes = costs.writes_per_yes_voter * yes_voters + costs.writes_of_no_voter
    forced = costs.coordinator_writes + voter_writes
    if not yes_voters:
        # No participant needs the decision, so the transaction ends with the vote.
        return Cost(messages, forced, delays=UNTIL_VOTED, round_trips=1)
    return Cost(messages, forced, delays=UNTIL_ABORTED, round_trips=costs.round_trips)
