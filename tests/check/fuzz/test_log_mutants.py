"""Wrong answers of replicated logs die in bad weather, too, once clients ask for enough; the reference does not.

Of those that are not here some take hundreds of seeds: in Multi-Paxos TakesTheFirstVoteTold, ClosesTheGap,
LeavesTheHole, IgnoresBallots, ForgetsItsNumbers and ForgetsEarlierLeaders, in ZAB LeadsBeforeAQuorumHasEntered,
LeadsOnAlone and StaysWhereItsMemoryWas. The others need a coincidence that so many seeds do not bring about, or only
make somebody wait: a search or their story tells them from the reference.
"""

from typing import Any

import pytest

from consensus_lab.check.fuzz import Campaign, investigate, menu_of
from consensus_lab.check.incremental import InvariantViolated
from consensus_lab.check.wrong_variants import Mutant, bank
from consensus_lab.kernel import Cast
from consensus_lab.plugins.catalogue import protocol
from tests.check.fuzz.loads import LOADS, SHORT

pytestmark = pytest.mark.long

KILLED: dict[str, dict[str, tuple[int, str]]] = {
    # by protocol and name: in this seed, by this claim
    "multi-paxos": {
        "TakesTheLowestVote": (31, "P2b"),
        "ForgetsWhatItWasTold": (7, "P2b"),
        "TrustsItsOwnLog": (110, "Chosen"),
        "LeadsOnAfterACrash": (6, "OneCommandPerBallot"),
        "CommitsWhatItProposes": (1, "Chosen"),
        "CountsMessages": (2, "Chosen"),
        "NeverRepeats": (13, "Answered"),
        "VotesBeforeTheDisk": (5, "Chosen"),
        "TellsOnlyItsLastVote": (7, "P2b"),
        "WithholdsItsSnapshot": (31, "P2b"),
        "RunsAheadOfItsEntries": (2, "Agreement"),
        "TakesVotesForDecisions": (1, "Chosen"),
        "AppliesWhatItHas": (5, "Agreement"),
        "SkipsTheHole": (5, "NoHoles"),
        "AppliesOneAtATime": (2, "Answered"),
        "PerformsAgain": (39, "ExactlyOnce"),
        "OneNumberForAllClients": (1, "ExactlyOnce"),
        "KeepsNoResult": (1, "ExactlyOnce"),
        "LeavesTheTableOut": (1, "State"),
        "LeavesTheStoreOut": (1, "State"),
        "NamesTheNextSlot": (2, "ExactlyOnce"),
        "ReliesOnAnOldRound": (128, "Answered"),
    },
    "zab": {
        "CountsOnWhoeverSpokeLast": (26, "Leadership2"),
        "LeadsInAnEpochThatWasAccepted": (2, "Serving"),
        "ForgetsWhichEpochItAccepted": (31, "Leadership2"),
        "EntersItsEpochAtOnce": (89, "Epochs"),
        "CutsNobodysLog": (2, "PrimaryIntegrity"),
        "SendsOnlyWhatItRemembers": (23, "PrefixConsistency"),
        "LeavesOutWhatIsOutstanding": (41, "ShouldNotBeTriggered"),
        "TakesItsWholeLogForCommitted": (8, "ShouldNotBeTriggered"),
        "SaysNothingMoreAfterNewleader": (1, "Serving"),
        "ProposesOnlyToThoseWhoHaveEntered": (7, "ShouldNotBeTriggered"),
        "TellsCommitsOnlyToThoseWhoHaveEntered": (41, "ShouldNotBeTriggered"),
        "CommitsOnOneDisk": (2, "Durable"),
        "CommitsOnHalfOfTheDisks": (7, "Durable"),
        "AcknowledgesWithoutItsDisk": (2, "Durable"),
        "CountsOnForEver": (2, "Integrity"),
        "AcceptsWithoutWriting": (1, "Epochs"),
        "AcceptsEveryEpoch": (5, "Epochs"),
        "TakesTheHistoryAlone": (858, "Integrity"),
        "KeepsTheHistoryInMemory": (46, "Durable"),
        "KeepsWhatItWasToldToCut": (2, "PrimaryIntegrity"),
        "CutsOnlyItsMemory": (9, "PrefixConsistency"),
        "CutsOnlyItsLog": (2, "Replicas"),
        "MixesTheSnapshotIn": (128, "Replicas"),
        "LosesWhatCameBeforeUptodate": (41, "PrefixConsistency"),
        "ForgetsProposalsWithoutACommit": (41, "ShouldNotBeTriggered"),
        "AcknowledgesBeforeNewleader": (1, "ShouldNotBeTriggered"),
        "DeliversWhatItLogs": (2, "ShouldNotBeTriggered"),
        "AcknowledgesBeforeItLogs": (5, "Durable"),
        "GoesOnThoughItsDiskFailed": (7, "Durable"),
        "ForgetsWhatItLogged": (2, "ShouldNotBeTriggered"),
        "LogsWithoutForcing": (5, "Durable"),
        "RefusesAnEpochOlderThanItsLog": (339, "ShouldNotBeTriggered"),
    },
}
CASES = [(name, mutant) for name, mutants in KILLED.items() for mutant in mutants]


def wrong_answer(name: str, mutant: str) -> Mutant:
    return next(each for each in bank(name) if each.name == mutant)


def under_load(name: str, wrong: Mutant, **played: Any) -> Cast:
    cast: Cast = protocol(name).cast(**{**wrong.cast, **LOADS[name], **played})
    return cast


@pytest.mark.soak(
    in_ci=["multi-paxos-OneNumberForAllClients", "zab-KeepsTheHistoryInMemory", "zab-DeliversWhatItLogs"],
    covering="both logs, with mistakes in the clients' table, in recovery and in broadcast",
)
@pytest.mark.parametrize(("name", "mutant"), CASES)
def test_it_is_killed_by_this_claim_in_this_seed(name: str, mutant: str) -> None:
    seed, claim = KILLED[name][mutant]
    wrong = wrong_answer(name, mutant)
    cast = under_load(name, wrong, **{wrong.role: wrong.kind})
    failure = Campaign(cast, menu_of(cast), steps=SHORT).run([seed])
    assert failure is not None, f"seed {seed} killed it once"
    assert isinstance(failure.error, InvariantViolated)
    assert failure.error.violation.invariant.name == claim


def casts() -> dict[str, tuple[str, Mutant, set[int]]]:
    """Every cast in which one of them was killed, and in which seeds."""
    found: dict[str, tuple[str, Mutant, set[int]]] = {}
    for name, mutant in CASES:
        wrong = wrong_answer(name, mutant)
        parameters = ", ".join(f"{parameter}={value}" for parameter, value in sorted(wrong.cast.items()))
        _, _, seeds = found.setdefault(f"{name}-{parameters}", (name, wrong, set()))
        seeds.add(KILLED[name][mutant][0])
    return found


@pytest.mark.soak(in_ci=["zab-sync_limit=2"], covering="the only cast of ZAB that keeps its heartbeats")
@pytest.mark.parametrize("key", casts())
def test_the_reference_survives_the_seeds_that_killed(key: str, first_seed: int, amount) -> None:
    name, wrong, seeds = casts()[key]
    cast = under_load(name, wrong)
    others = range(first_seed, first_seed + amount(0, soak=100))
    failure = Campaign(cast, menu_of(cast), steps=SHORT).run([*sorted(seeds), *others])
    assert failure is None, investigate(cast, failure, shrinks=False)
