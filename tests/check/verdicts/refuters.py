"""For each claim of each protocol, a small cast that breaks it."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any, NamedTuple

from consensus_lab.check.wrong_variants import bank
from consensus_lab.kernel import Cast
from consensus_lab.plugins.catalogue import protocol
from consensus_lab.plugins.descriptor import built_in
from tests.check.verdicts import broken, broken_examples
from tests.protocols.guide import taught
from tests.protocols.replicated_log import small_logs


class Refuter(NamedTuple):
    """A cast that claims one thing only. `bound`: within which a search from the first step refutes it at once."""

    protocol: str
    claim: str
    parameters: Mapping[str, Any]
    bound: Mapping[str, Any] | None

    def __str__(self) -> str:
        return f"{self.protocol}-{self.claim}"

    @property
    def cast(self) -> Cast:
        whole: Cast = protocol(self.protocol).cast(**self.parameters)
        always, at_last = (
            tuple(claim for claim in claims if claim.name == self.claim)
            for claims in (whole.invariants, whole.eventually)
        )
        return replace(whole, invariants=always, eventually=at_last)


def refuting(
    name: str, claims: str, wrong: str = "", bound: Mapping[str, Any] | None = None, **parameters: Any
) -> list[Refuter]:
    """`wrong` names a wrong answer of the bank, which brings its cast."""
    if wrong:
        mutant = next(each for each in bank(name) if each.name == wrong)
        parameters = {**mutant.cast, mutant.role: mutant.kind, **parameters}
    return [Refuter(name, claim, parameters, bound) for claim in claims.split()]


def in_folders() -> Iterator[Refuter]:
    """Those that protocols have as `REFUTERS` in their module `teaching.wrong_variants`."""
    for name in built_in():
        yield from (Refuter(name, claim, given, None) for claim, given in taught(name, "REFUTERS", {}).items())


CALM = {"timeouts": 0}
TWO, THREE = "two-phase-commit", "three-phase-commit"
CALLS = {"calls": 2, "wishes": ("red", "get", "add", "blue")}
LOG, SMALL = "replicated-log", {"servers": 2, "clients": 1}
COMMIT = "atomic-commit"
REFUTERS = [
    *in_folders(),
    *refuting("ping", "SUCCESS", bound=CALM, server=broken.BooksNothing),
    *refuting("ping", "FAILURE", "FailsOnSilence", {}),
    *refuting("ping", "ONCE", "BooksTwice", {"duplicates": 1}),
    *refuting("ping", "ANSWERED", caller=broken.NeverReports),
    *refuting("copies", "LATEST", "ReadsTheOldValue", CALM),
    *refuting("copies", "ANSWERED", copy=broken.NeverAnswers),
    *refuting("copies", "SAME", prefer="availability", copy=broken.KeepsToItself),
    *refuting("clocks", "CLOCK", replica=broken_examples.CountsAlone),
    *refuting("clocks", "ORDER", variant="on-arrival"),
    *refuting("clocks", "RUN", replica=broken_examples.RunsNothing),
    *refuting("transactions", "WHOLE", store=broken_examples.CommitsNothing),
    *refuting("transactions", "NO-DIRTY-READ", level="read-uncommitted"),
    *refuting("transactions", "REPEATABLE", level="read-committed", work="read-twice"),
    *refuting("transactions", "NO-PHANTOM", level="repeatable-read", work="list-twice"),
    *refuting("transactions", "NO-LOST-UPDATE", level="read-committed", work="deposits"),
    *refuting("transactions", "ENDED", client=broken_examples.NeverEnds),
    *refuting("voting", "Agreement", bound=CALM, variant="every", acceptors=1),
    *refuting("voting", "P1", acceptor=broken_examples.AcceptsNothing),
    *refuting(TWO, "AC1 AC3", "CommitsAlone", {"timeouts": 1}),
    *refuting(TWO, "AC2", "TakesItsAbortBack", {"timeouts": 1, "crashes": 1}, participants=1),
    *refuting(TWO, "AC4", "CountsAndForgetsToCommit", CALM),
    *refuting(TWO, "LOCKS", bound=CALM, participant=broken.KeepsItsLock),
    *refuting(TWO, "AC5", "WaitsAndNeverAsks"),
    *refuting(THREE, "AC1 AC2 AC3 LOCKS", "", CALM, participant=broken.DecidesBothAndKeepsItsLock, unwilling=("p1",)),
    *refuting(THREE, "AC4", bound=CALM, participant=broken.RefusesThoughWilling),
    *refuting(THREE, "NONBLOCKING", "CommitsInTwoPhases", CALM),
    *refuting(THREE, "FUNDED", bound=CALM, participant=broken.PaysOutLockedMoney, withdrawal=True),
    *refuting(THREE, "AC5", "AsksOnce"),
    *refuting("paxos", "Agreement P2 P2a P2b P2c VotesSafe ShowsSafeAt", "NoPrepare", CALM, acceptors=1, learners=1),
    *refuting("paxos", "P1a Memory", "NoPromiseCheck", CALM, acceptors=1, learners=1),
    *refuting("paxos", "Validity OneValuePerBallot", "", CALM, acceptor=broken.VotesForGreen, acceptors=1, proposers=1),
    *refuting("paxos", "Learned", "LearnAtOnce", CALM, acceptors=2),
    *refuting("paxos", "P1 Progress", "AcceptOnlyAbove", CALM, acceptors=1),
    *refuting("multi-paxos", "Linearizable", bound=CALM, server=broken.StaleReads, servers=1),
    *refuting(
        "multi-paxos",
        "Agreement P2b OneCommandPerBallot Promise Memory",
        "",
        CALM,
        server=broken.WritesStrayVotes,
        servers=1,
    ),
    *refuting(
        "multi-paxos",
        "Chosen NoHoles LocalPrimaryOrder",
        bound=CALM,
        server=broken.AnnouncesTooEarly,
        servers=1,
        primary_order=True,
    ),
    *refuting("multi-paxos", "ExactlyOnce State Result", "OneNumberForAllClients", CALM, servers=1, wishes=("add",)),
    *refuting("multi-paxos", "Answered", server=broken.ServesNobody, servers=1, clients=1),
    *refuting("multi-paxos", "Prefix", "RunsAheadOfItsEntries", **CALLS),
    *refuting("election", "QUORUM HIGHEST SETTLED", "HalfIsEnough", {"timeouts": 1}, servers=2),
    *refuting("election", "LEADING", "HalfIsEnough"),
    *refuting("election", "ONE", bound={"timeouts": 2}, peer=broken.ElectsItself, servers=2),
    *refuting("election", "OBSERVERS", "StandsThoughItObserves", CALM),
    *refuting("election", "WEIGHT", "ElectsTheWeightless"),
    *refuting("election", "ROUND", "CountsAnyRound"),
    *refuting("zab", "ShouldNotBeTriggered", "AcknowledgesBeforeNewleader", writes=1),
    *refuting("zab", "Leadership1 Leadership2", peer=broken.LeadsAlone, servers=2, ticking=False),
    *refuting("zab", "PrefixConsistency Agreement TotalOrder PrimaryIntegrity Durable", "CutsNobodysLog", writes=3),
    *refuting("zab", "Integrity GlobalPrimaryOrder Replicas", "RemembersReadersWithoutALeader", writes=3),
    *refuting("zab", "LocalPrimaryOrder", peer=broken.LosesTheFirstOfItsLog, servers=1, writes=3, ticking=False),
    *refuting("zab", "NothingUndone", peer=broken.DropsWhatItDelivers, servers=1, writes=3, ticking=False),
    *refuting("zab", "Epochs", "AcceptsWithoutWriting"),
    *refuting("zab", "Serving", "SaysNothingMoreAfterNewleader", servers=2),
    *refuting(LOG, "InOrder", bound=CALM, server=small_logs.Skips, **SMALL),
    *refuting(LOG, "SameLog", bound=CALM, server=small_logs.Disagrees, **SMALL),
    *refuting(LOG, "OnlySubmitted", bound=CALM, server=small_logs.Invents, **SMALL),
    *refuting(LOG, "CaughtUp", server=small_logs.Solitary, **SMALL),
    *refuting(LOG, "OneLeads", server=small_logs.Modest, **SMALL),
    *refuting(
        COMMIT, "ATOMIC UNANIMOUS PREPARED", bound=CALM, server=broken.DecidesAlone, servers=2, unwilling=("s2",)
    ),
    *refuting(COMMIT, "ANSWERED", server=broken.AbortsAtOnce, servers=2),
    *refuting(COMMIT, "USEFUL", bound=CALM, server=broken.AbortsAtOnce, servers=2, punctual=True),
    *refuting("single-decree", "AGREEMENT", bound=CALM, server=broken.DecidesEveryProposal),
    *refuting("single-decree", "VALIDITY", bound=CALM, server=broken.DecidesItsName),
    *refuting("zookeeper", "ALONE", bound=CALM, recipe=broken.enters_without_a_lock),
    *refuting("zookeeper", "NO-ERROR", bound=CALM, recipe=broken.reads_what_is_not_there, clients=1),
    *refuting("zookeeper", "FENCED", bound=CALM, recipe=broken.writes_with_an_older_number, clients=1, store="plain"),
    *refuting("zookeeper", "DONE", bound={}, recipe=broken.waits_for_nobody, clients=1, bare=True, expiries=0),
    *refuting("zookeeper", "SERVED", recipe=broken.waits_for_nobody, clients=1),
]
