"""A depth-first search finds the same states as a breadth-first one. Random walks find some, and prove nothing."""

from collections.abc import Sequence
from typing import Any

import pytest

from consensus_lab.check import Bound, Exploration, Falsified, NotProved, Ruling, explore
from consensus_lab.check.claims import Always
from consensus_lab.check.engine.bounds import Budget
from consensus_lab.check.engine.evaluator import StateEvaluator
from consensus_lab.check.engine.search import DepthFirst, RandomWalks
from consensus_lab.check.engine.select_engine import StateSearch, run_search, run_to_its_end
from consensus_lab.check.engine.state_space import Space
from consensus_lab.check.wrong_variants import bank
from consensus_lab.kernel import Cast, View
from consensus_lab.protocols import multi_paxos, paxos, three_phase_commit, two_phase_commit, zab
from tests.check.test_engines import SPACES
from tests.check.toys import Endless, Raises, counters, fine, views

pytestmark = pytest.mark.long

ALONE = [mutant for mutant in bank("two-phase-commit") if mutant.cast.get("variant") != "paxos-commit"]
"""With several coordinators ballots count up, and no search comes to an end."""
SMALL = [name for name in SPACES if name != "TwoPhase, N=5"]


def both_ways(name: str) -> tuple[StateSearch, StateSearch]:
    cast, bound, options = SPACES[name]
    spaces = [Space(cast, bound, commute=options.get("commute")) for _ in range(2)]
    level, deep = (StateEvaluator(space, Always((fine,)), prune=options.get("prune")) for space in spaces)
    return (
        run_search("python", spaces[0], level, Budget(100_000)),
        run_to_its_end(DepthFirst().search(spaces[1], deep, Budget(100_000), None, None)),
    )


@pytest.mark.soak(in_ci=["2PC", "Paxos", "ZAB"], covering="a commit protocol, a single value, and a log on FIFO links")
@pytest.mark.parametrize(
    ("cast", "bound"),
    [
        pytest.param(two_phase_commit.cast(2, variant="cooperative"), {"crashes": 1, "timeouts": 1}, id="2PC"),
        pytest.param(three_phase_commit.cast(2, variant="termination"), {"crashes": 1, "timers": "late"}, id="3PC"),
        pytest.param(paxos.cast(1, 2, 1), {"timeouts": 1}, id="Paxos"),
        pytest.param(multi_paxos.cast(1, 2), {"timeouts": 1, "copies": 3}, id="Multi-Paxos"),
        pytest.param(zab.cast(1, writes=2), {"timeouts": 1, "copies": 3}, id="ZAB"),
    ],
)
def test_walks_come_to_nothing_that_a_search_leaves_out(cast: Cast, bound: dict[str, Any]) -> None:
    """As they would if a rule went by the order of a dict: two that hold the same are one to a search."""
    exploration = explore(cast, **bound)
    assert views(exploration.walking(walks=200)) <= views(exploration)


@pytest.mark.soak(
    in_ci=[
        "single-copy-register.rs",
        "two-phase commit, a loss, a duplicate",
        "two-phase commit, a crash, a reset",
        "election of two",
    ],
    covering="a published model, faults of messages and of nodes, and FIFO links",
)
@pytest.mark.parametrize("name", SMALL)
def test_depth_first_finds_the_states_that_are_found_level_by_level(name: str) -> None:
    level, deep = both_ways(name)
    assert deep.stopped is level.stopped is None
    assert deep.progress.distinct == level.progress.distinct
    assert deep.progress.generated == level.progress.generated
    assert deep.progress.depth >= level.progress.depth


def of(mutant: Any) -> Exploration:
    return explore(two_phase_commit.cast(**mutant.cast, **{mutant.role: mutant.kind}), crashes=1)


@pytest.mark.soak(
    in_ci=["CommitsAtTheFirstYes", "WritesLazily", "WaitsAndNeverAsks"],
    covering="violations without and with a crash, and a mistake that violates no invariant",
)
@pytest.mark.parametrize("mutant", ALONE, ids=lambda mutant: mutant.name)
def test_depth_first_the_same_wrong_answers_fall_by_a_way_that_may_be_longer(mutant: Any) -> None:
    claim = Always(two_phase_commit.INVARIANTS)
    level, deep = of(mutant).judge(claim), of(mutant).depth_first().judge(claim)
    assert deep.ruling is level.ruling
    assert "depth first, so the run may be longer than necessary" in deep.bounded_by
    if level.story:
        assert deep.story is not None
        assert len(deep.story.trace) >= len(level.story.trace)
        assert "A run" in deep.story.told()


def far(view: View) -> bool:
    return any(process.count >= 400 for process in view.processes.values())  # type: ignore[attr-defined]


def test_a_distant_state_is_reached_with_few_states() -> None:
    endless = explore(counters(Endless, requests=3), states=4_000)
    assert endless.depth_first().sometimes(far).proved
    with pytest.raises(NotProved, match="the limit of 4,000 states"):
        endless.sometimes(far)


def falls_in_walks(seed: int, walks: int = 200) -> str:
    hasty = next(mutant for mutant in bank("two-phase-commit") if mutant.name == "CommitsAtTheFirstYes")
    with pytest.raises(Falsified) as refused:
        of(hasty).walking(seed, walks).always()
    story = refused.value.verdict.story
    assert story is not None
    return "\n".join(str(step.choice) for step in story.trace)


def test_the_same_seed_walks_the_same_ways() -> None:
    assert falls_in_walks(1) == falls_in_walks(1)
    assert len({falls_in_walks(seed) for seed in range(1, 6)}) > 1


def test_random_walks_prove_nothing() -> None:
    with pytest.raises(NotProved, match="ended by: the end of 50 walks") as refused:
        explore(two_phase_commit.cast(1)).walking(walks=50).always()
    assert refused.value.verdict.ruling is Ruling.UNDECIDED
    assert "50 random walks of seed 1" in refused.value.verdict.bounded_by


class Witness(StateEvaluator):
    """Notes every state that is looked at."""

    def __init__(self, space: Space) -> None:
        super().__init__(space, Always((fine,)))
        self.seen: set[int] = set()

    def first_decisive(self, states: Sequence[int]) -> int | None:
        self.seen.update(states)
        return super().first_decisive(states)


def test_walks_meet_no_state_that_a_search_does_not_find() -> None:
    space = Space(two_phase_commit.cast(1), Bound(crashes=1))
    level, walked = Witness(space), Witness(space)
    run_search("python", space, level, Budget())
    run_to_its_end(RandomWalks(count=300).search(space, walked, Budget(), None, None))
    assert walked.seen <= level.seen
    assert len(walked.seen) > len(level.seen) / 4


def test_a_walk_is_no_longer_than_the_bound() -> None:
    with pytest.raises(NotProved) as refused:
        explore(two_phase_commit.cast(2), steps=3).walking(walks=20).always()
    assert refused.value.verdict.progress.depth <= 4


@pytest.mark.parametrize("ordered", [Exploration.depth_first, Exploration.walking])
def test_an_error_in_a_rule_is_reported(ordered: Any) -> None:
    with pytest.raises(Falsified, match="twice is too often"):
        ordered(explore(counters(Raises, requests=2))).always(fine)


@pytest.mark.parametrize("ordered", [Exploration.depth_first, Exploration.walking])
def test_a_limit_that_was_hit_does_not_pass(ordered: Any) -> None:
    with pytest.raises(NotProved, match="the limit of 500 states"):
        ordered(explore(counters(Endless, requests=3), states=500)).always(fine)


def test_incompatible_settings_are_refused() -> None:
    with pytest.raises(ValueError, match="depth first cannot be combined with steps"):
        explore(two_phase_commit.cast(1), steps=5).depth_first().always()
    with pytest.raises(ValueError, match="numpy searches whole levels"):
        explore(two_phase_commit.cast(1), engine="numpy").walking()
    with pytest.raises(ValueError, match="eventually cannot be combined with depth first"):
        explore(two_phase_commit.cast(1)).depth_first().eventually(lambda view: bool(view.decisions))
