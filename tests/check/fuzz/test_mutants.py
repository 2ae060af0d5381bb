"""Wrong answers of the bank die in bad weather, without a script; and what killed them is shrunk to something readable.

Those that are not here break what no invariant says, only make somebody wait, or need a coincidence that some hundred
seeds do not bring about: their stories tell them from the reference, and the explorer finds the coincidence.
"""

import pytest

from consensus_lab.check.claims import Always
from consensus_lab.check.fuzz import Campaign, investigate
from consensus_lab.check.fuzz.report import searched
from consensus_lab.check.fuzz.shortening import Player, failing_prefix, refuting
from consensus_lab.check.incremental import InvariantViolated
from consensus_lab.check.wrong_variants import bank
from consensus_lab.kernel import Cast
from consensus_lab.plugins.catalogue import protocol
from consensus_lab.sim import Pick
from tests.check.fuzz.loads import aimless

pytestmark = pytest.mark.long

KILLED: dict[str, dict[str, tuple[int, int]]] = {
    # by protocol and name: within so many seeds, and with no more steps left than these
    "two-phase-commit": {
        "CommitsAtTheFirstYes": (8, 5),
        "CommitsWithAMajority": (8, 8),
        "CountsMessagesInsteadOfVoters": (24, 11),
        "CountsAndForgetsToCommit": (19, 7),
        "SaysYesBeforeItWrites": (45, 6),
        "WritesLazily": (45, 6),
        "WaitsForEver": (86, 4),
        "AbortsAlone": (167, 10),
        "CommitsAlone": (3, 8),
        "AsksOnce": (19, 8),
        "WaitsAndNeverAsks": (19, 4),
        "AbortsAfterACrash": (126, 11),
        "VotesAnew": (167, 12),
        "PromisesACommit": (61, 7),
    },
    "three-phase-commit": {
        "CommitsInTwoPhases": (3, 8),
        "RemembersNothing": (257, 16),
        "WaitsForEverForAcknowledgements": (257, 11),
        "AsksForVotesAgain": (76, 14),
        "PreparesAgainForEver": (257, 11),
        "CommitsUncertain": (215, 7),
        "DecidesAsIfItHadNeverBeenAway": (76, 12),
        "AbortsWhatItHadPromised": (76, 12),
        "AsksOnce": (5, 8),
        "CommitsWhateverItHears": (25, 6),
    },
    "paxos": {
        "ForgetPromise": (5, 28),
        "PromiseEveryone": (1, 7),
        "KeepTheVoteSecret": (2, 23),
        "PromiseOnlyOnce": (2, 3),
        "NoPromiseCheck": (2, 16),
        "ForgetAccepted": (1, 14),
        "AcceptBeforeTheDisk": (5, 15),
        "AcceptOnlyAbove": (1, 1),
        "VoteOnlyOnce": (3, 18),
        "OwnValue": (2, 23),
        "AlwaysTheFirst": (1, 9),
        "SmallQuorum": (3, 18),
        "LearnAtOnce": (3, 15),
        "CountMessages": (11, 16),
        "MixBallots": (155, 23),
    },
    "election": {
        "LargestNumberFirst": (1, 4),
        "LongestLogFirst": (1, 4),
        "NoTotalOrder": (5, 6),
        "ElectsTheWeightless": (1, 7),
        "TakesEqualForBetter": (1, 1),
        "KeepsToItsRound": (12, 5),
        "KeepsOldVotes": (28, 19),
        "CountsAnyRound": (4, 12),
        "ChangesItsMindSilently": (1, 3),
        "CountsVotersInsteadOfVotes": (1, 2),
        "HalfIsEnough": (1, 1),
        "BelievesFollowers": (7, 38),
        "AsksAnyLeader": (7, 38),
        "JoinsOnlyItsOwnRound": (6, 6),
        "BelievesTheLeaderAlone": (3, 11),
        "AnswersForItself": (3, 2),
        "AnswersAsIfLooking": (2, 10),
        "SaysNothing": (3, 6),
        "AnswersEveryone": (5, 32),
        "VotesWithTheAcceptedEpoch": (1, 4),
        "StandsThoughItObserves": (1, 0),
        "SpeaksOnce": (2, 6),
        "WaitsForEver": (28, 6),
    },
}
CASES = [(name, mutant) for name, mutants in KILLED.items() for mutant in mutants]


def played(name: str, mutant: str) -> Cast:
    wrong = next(each for each in bank(name) if each.name == mutant)
    cast: Cast = protocol(name).cast(**{**wrong.cast, wrong.role: wrong.kind})
    return cast


@pytest.mark.soak(
    in_ci=[
        "two-phase-commit-CommitsAtTheFirstYes",
        "two-phase-commit-AsksOnce",
        "three-phase-commit-CommitsInTwoPhases",
        "paxos-ForgetAccepted",
        "paxos-PromiseOnlyOnce",
        "election-CountsAnyRound",
        "election-StandsThoughItObserves",
    ],
    covering="each protocol, violations and stalls, and a violation before the first step",
)
@pytest.mark.parametrize(("name", "mutant"), CASES)
def test_it_is_killed_within_so_many_seeds_and_shrunk_to_so_many_steps(name: str, mutant: str) -> None:
    cast = played(name, mutant)
    seeds, steps = KILLED[name][mutant]
    failure = Campaign(cast, aimless(cast)).run(range(1, seeds + 1))
    assert failure is not None, f"{seeds} seeds were enough once"
    finding = investigate(cast, failure)
    trace = finding.story.trace  # that of a stall goes on, to show the waiting
    way = [step for step in trace[: finding.stall.since] if step.choice.verb != "drop"] if finding.stall else trace
    assert len(way) <= steps


SHORTEST = {"PromiseEveryone": 6, "NoPromiseCheck": 12, "ForgetAccepted": 12, "SmallQuorum": 17, "LearnAtOnce": 14}
"""Found by a search with as many faults and timeouts (`finding.searched`): here the first of them, which is quick."""


def test_a_shrunk_run_is_at_most_half_as_long_again_as_the_shortest() -> None:
    for mutant, shortest in SHORTEST.items():
        assert KILLED["paxos"][mutant][1] <= 1.5 * shortest
    cast = played("paxos", "PromiseEveryone")
    failure = Campaign(cast, aimless(cast)).run([1])
    assert failure is not None
    assert isinstance(failure.error, InvariantViolated)
    claim = Always((failure.error.violation.invariant,))
    verdict = searched(cast, investigate(cast, failure), seconds=60).judge(claim)
    assert verdict.story is not None
    assert len(verdict.story.trace) == SHORTEST["PromiseEveryone"]


@pytest.mark.parametrize("mutant", ["PromiseEveryone", "ForgetAccepted", "SmallQuorum", "ForgetPromise"])
def test_a_shrunk_run_violates_the_same_claim_and_needs_every_step(mutant: str) -> None:
    cast = played("paxos", mutant)
    failure = Campaign(cast, aimless(cast)).run(range(1, 20))
    assert failure is not None
    story = investigate(cast, failure).story
    claim = next(claim for claim in cast.invariants if str(claim) in story.ending)
    player, picks = Player(cast), [Pick(step.choice, step.now) for step in story.trace]
    fails = refuting(claim, player)
    assert fails(player.exactly(picks))
    for index in range(len(picks)):
        fewer = player.exactly(picks[:index] + picks[index + 1 :])
        assert not fails(failing_prefix(fewer, fails)), f"'{picks[index].choice}' could be missed"
