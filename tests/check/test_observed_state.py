"""A search keeps the answers of claims, and asks again only if something that they read has changed.

It also learns what claims read, and takes states for one that differ only in other things. Each answer must be the one
that the claim gives when it is asked about that state alone.
"""

from collections.abc import Mapping, Sequence
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from consensus_lab.check.claims import Always, Quiescent
from consensus_lab.check.engine.aspects import AspectNotTracked
from consensus_lab.check.engine.bounds import Bound, Budget
from consensus_lab.check.engine.evaluator import StateEvaluator, StateViewer
from consensus_lab.check.engine.search import BreadthFirstSearch
from consensus_lab.check.engine.select_engine import run_to_its_end
from consensus_lab.check.engine.state_space import Space
from consensus_lab.check.wrong_variants import bank
from consensus_lab.kernel import Cast, Invariant, View, invariant
from consensus_lab.protocols import multi_paxos, paxos, three_phase_commit, two_phase_commit

pytestmark = pytest.mark.long

STATES = 2_000
CASTS: Mapping[str, tuple[Any, Mapping[str, Any]]] = {
    "two-phase-commit": (two_phase_commit, {"participants": 2}),
    "three-phase-commit": (three_phase_commit, {"participants": 2}),
    "paxos": (paxos, {"proposers": 2}),
    "multi-paxos": (multi_paxos, {"clients": 1}),
}


class Recording(StateEvaluator):
    """Writes down its answers, and goes on after a violation."""

    def __init__(self, *given: Any, **named: Any) -> None:
        super().__init__(*given, **named)
        self.answers: list[tuple[Sequence[int], int | None]] = []

    def first_decisive(self, states: Sequence[int]) -> None:
        self.answers.append((list(states), super().first_decisive(states)))


def check_answers(cast: Cast, claim: Always, bound: Bound) -> int:
    """Compare all answers of a search with those to a claim that is asked alone. Returns how many violations it saw."""
    aspects: frozenset[Any] = frozenset()
    while True:
        try:
            space = Space(cast, bound, aspects=aspects)
            evaluator = Recording(space, claim, aspects, learns=True)
            run_to_its_end(BreadthFirstSearch(space, evaluator, Budget(STATES)))
            break
        except AspectNotTracked as asked:
            aspects |= {asked.aspect}
    viewer = StateViewer(space, aspects)

    def violates(state: int) -> bool:
        is_asked = not claim.when_quiescent or space.quiescent(state)
        return is_asked and claim.settled_by(viewer.view_of(viewer.visible(state))) is not None

    for states, answer in evaluator.answers:
        assert answer == next(filter(violates, states), None)
    assert evaluator.answers
    return sum(answer is not None for _, answer in evaluator.answers)


@pytest.mark.soak(in_ci=["two-phase-commit"], covering="a commit protocol; the next test covers Paxos")
@pytest.mark.parametrize("name", CASTS)
@settings(max_examples=5)
@given(crashes=st.integers(0, 1), timeouts=st.none() | st.integers(0, 2))
def test_incremental_checks_of_the_reference_have_the_same_results(
    name: str, crashes: int, timeouts: int | None
) -> None:
    module, parameters = CASTS[name]
    cast = module.cast(**parameters)
    check_answers(cast, Always(cast.invariants), Bound(crashes=crashes, timeouts=timeouts))


@pytest.mark.parametrize("mutant", ["ForgetPromise", "SmallPromiseQuorum", "OwnValue", "NoPromiseCheck"])
def test_incremental_checks_of_a_wrong_answer_have_the_same_results(mutant: str) -> None:
    wrong = next(each for each in bank("paxos") if each.name == mutant)
    cast = paxos.cast(**{**wrong.cast, wrong.role: wrong.kind})
    check_answers(cast, Always(cast.invariants), Bound(crashes=1, timeouts=1))


@invariant("Rest", "it reads everything that belongs to no node")
def rest(view: View) -> str | None:
    return "at rest after a fault" if view.at_rest and view.faults and not view.undisturbed else None


@invariant("Late", "it reads more only later")
def late(view: View) -> str | None:
    return "a timeout and a decision" if view.decisions and view.timeouts else None


@invariant("Broken", "it raises in some states")
def broken(view: View) -> str | None:
    return None if len(view.processes) == len(view.cast.processes) else str(view.processes["nobody"])


@invariant("Surprise", "it reads a node only if another one has decided to abort")
def surprise(view: View) -> str | None:
    aborted = any(str(decision.value).startswith("Abort") for decision in view.decisions)
    return "p2 is down" if aborted and "p2" not in view.processes else None


@pytest.mark.parametrize("claim", [rest, late, broken, surprise])
@pytest.mark.parametrize("kind", [Always, Quiescent])
def test_every_value_that_a_claim_reads_is_observed(claim: Invariant, kind: type[Always]) -> None:
    cast = two_phase_commit.cast(2)
    violations = check_answers(cast, kind((claim,)), Bound(crashes=1, timeouts=2))
    assert violations or kind is Quiescent, "the claim fails in some states"
