"""The partial-order reduction searches fewer states, and claims still see all that they see in the full search."""

from typing import Any

import pytest

from consensus_lab.check import Ruling, explore
from consensus_lab.check.claims import Always
from consensus_lab.check.engine.partial_order import Futures
from consensus_lab.check.wrong_variants import bank
from consensus_lab.kernel import Cast
from consensus_lab.protocols import multi_paxos, paxos, three_phase_commit, two_phase_commit
from tests.check.toys import fine, views

pytestmark = pytest.mark.long


@pytest.mark.soak(in_ci=["2PC", "Paxos, tried again"], covering="unlimited and limited timeouts")
@pytest.mark.parametrize(
    ("cast", "bound"),
    [
        pytest.param(two_phase_commit.cast(2), {}, id="2PC"),
        pytest.param(two_phase_commit.cast(2), {"crashes": 1, "wipes": 1, "timeouts": 1}, id="2PC, a disk lost"),
        pytest.param(three_phase_commit.cast(2), {"crashes": 1, "timers": "late"}, id="3PC, late timers"),
        pytest.param(paxos.cast(1, 1, 1), {"timeouts": 2}, id="Paxos, tried again"),
        pytest.param(multi_paxos.cast(1, 2), {"timeouts": 1, "copies": 3}, id="Multi-Paxos"),
    ],
)
def test_claims_see_all_that_they_see_in_the_full_search(cast: Cast, bound: dict[str, Any], monkeypatch) -> None:
    """Only the last attempt counts. One with a wrong prediction drops a message, so a late timer may fire too soon."""
    seen = set()
    learn = Futures.learn

    def begin_again(futures: Futures) -> None:
        seen.clear()
        learn(futures)

    monkeypatch.setattr(Futures, "learn", begin_again)
    exploration = explore(cast, **bound)
    assert views(exploration.partially_ordered(), seen) == views(exploration)


def test_it_spares_half_the_states_of_a_paxos_without_rivals() -> None:
    exploration = explore(paxos.cast(1), timeouts=0)
    verdict = exploration.partially_ordered().always(fine)
    assert (exploration.always(fine).progress.distinct, verdict.progress.distinct) == (4_391, 2_150)
    assert "; messages that no rule will ever handle are delivered immediately" in verdict.bounded_by


@pytest.mark.soak(
    in_ci=["CommitsAtTheFirstYes", "AbortsAfterACrash", "AsksOnce"],
    covering="violations without and with a crash, and a mistake that violates no invariant",
)
@pytest.mark.parametrize("mutant", [pytest.param(m, id=m.name) for m in bank("two-phase-commit")])
def test_verdicts_and_the_shortest_ways_are_those_of_the_full_search(mutant: Any) -> None:
    played = two_phase_commit.cast(**{**mutant.cast, mutant.role: mutant.kind})
    crashes = 0 if mutant.cast.get("variant") == "paxos-commit" else 1  # for that no search comes to an end with one
    exploration = explore(played, crashes=crashes, timeouts=0)
    full, reduced = (each.judge(Always(played.invariants)) for each in (exploration, exploration.partially_ordered()))
    assert reduced.ruling is full.ruling is not Ruling.UNDECIDED
    if full.ruling is Ruling.FALSIFIED:
        assert full.story
        assert reduced.story
        assert len(reduced.story.trace) == len(full.story.trace)
