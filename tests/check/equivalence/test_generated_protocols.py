"""On generated protocols, the checker finds exactly what a plain walk over every story step finds."""

import gc
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import cache, cached_property
from random import Random
from typing import Any, NamedTuple

import pytest

from consensus_lab.check import Ruling, Verdict
from consensus_lab.check.claims import Always, Quiescent, Sometimes, as_invariant
from consensus_lab.check.engine.state_space import Space
from consensus_lab.check.liveness import Eventually
from consensus_lab.kernel import Cast, Links
from consensus_lab.sim import Partition
from consensus_lab.sim.faults import InterruptedSending
from tests.check.equivalence import searches
from tests.check.equivalence.generated import (
    OF_THE_RUN,
    Reading,
    Situation,
    faults,
    random_protocol,
    random_situation,
    readings_of_nodes,
)
from tests.check.equivalence.searches import WAYS, assert_is_a_story, exploration_of, finished, is_offered
from tests.check.equivalence.story_steps import Limits
from tests.check.equivalence.walk import TooLarge, Visit, reachable, walk

pytestmark = pytest.mark.long

FEWEST_WORLDS = 30
MOST_WORLDS = 800


class Question(NamedTuple):
    """A situation, and all visits of the walk that are in it."""

    situation: Situation
    examples: list[Visit]


@dataclass(frozen=True, repr=False)
class Case:
    """A generated protocol with all of its worlds."""

    seed: int
    cast: Cast
    limits: Limits
    visits: list[Visit]

    def __repr__(self) -> str:
        return f"case_of({self.seed}), on {self.cast.links.value} links, within {self.limits}"

    @cached_property
    def questions(self) -> list[Question]:
        """Situations that may read all of a view. Most random ones can be reached, so two are picked for being rare."""
        random = Random(self.seed)
        drawn = [self._question(random, random.sample(OF_THE_RUN, random.choice((0, 1, 1, 2)))) for _ in range(12)]
        rarest_first = sorted(drawn[2:], key=lambda question: len(question.examples))
        return [drawn[0], rarest_first[0], drawn[1], rarest_first[1]]

    @cached_property
    def questions_about_nodes(self) -> list[Question]:
        random = Random(-self.seed)
        return [self._question(random, []) for _ in range(2)]

    def _question(self, random: Random, readings_of_the_run: list[Reading]) -> Question:
        readings = random.sample(readings_of_nodes(self.cast), random.choice((2, 3, 4))) + readings_of_the_run
        random.shuffle(readings)
        situation = random_situation(random, readings, [visit.world for visit in self.visits])
        return Question(situation, [visit for visit in self.visits if situation(visit.world)])


def case_of(seed: int) -> Case:
    """Draw protocols until one is neither trivial nor too large."""
    random = Random(seed)
    while True:
        cast, limits = random_protocol(random)
        try:
            visits = walk(cast, limits, MOST_WORLDS)
        except TooLarge:
            continue
        if len(visits) >= FEWEST_WORLDS:
            return Case(seed, cast, limits, visits)


@pytest.fixture(scope="module")
def walked(few_objects: None) -> Iterator[Callable[[int], Case]]:
    """The tests of this module share their walks, which are freed afterward."""
    with pytest.MonkeyPatch.context() as patch:
        # The checker would set this flag by itself, and keep it after the objects are unfrozen.
        patch.setattr("consensus_lab.check.engine.search._has_frozen_objects", True)
        yield cache(case_of)


@pytest.fixture
def cases(walked: Callable[[int], Case], first_seed: int, amount: Callable[..., int]) -> list[Case]:
    seeds = range(first_seed, first_seed + amount(40, soak=200))
    cases = [walked(seed) for seed in seeds]
    # The searches in numpy need many full collections, which should skip the walks. `few_objects` unfreezes them.
    gc.collect()
    gc.freeze()
    return cases


@pytest.mark.parametrize(
    "states_of", [searches.breadth_first_states, searches.depth_first_states, searches.numpy_states]
)
def test_an_engine_reaches_the_same_states_as_the_walk(cases: list[Case], states_of: Callable[[Space], set[int]]):
    for case in cases:
        space = Space(case.cast, exploration_of(case.cast, case.limits).bound)
        states = states_of(space)
        searched = searches.node_states_in(space, states)
        for visit in case.visits:
            assert visit.node_states in searched, f"{case}: the search lacks the nodes after{visit.story}"
        only_searched = searched - {visit.node_states for visit in case.visits}
        assert not only_searched, f"{case}: no story gets to these states"
        # Packing a whole world, with its messages in flight, is slow, so only some are tried.
        for visit in case.visits[::10]:
            assert space.encode(visit.world, visit.used) in states, f"{case}: the search lacks the end of{visit.story}"


def assert_agrees(verdict: Verdict, examples: list[Visit], case: Case, situation: Situation) -> None:
    """The search finds a run if and only if the walk has found one, and that run stays within the limits."""
    if verdict.story:
        assert examples, f"{case}: no story reaches {situation}, but the search finds\n{verdict.story}"
        assert_is_a_story(verdict, case.cast, case.limits)
        return
    if examples and faults in dict(situation.values):
        examples = without_disclosed_counts(verdict, examples, case)
    assert not examples, f"{case}: {verdict}\nbut {situation} is so after{examples[0].story}"


def without_disclosed_counts(verdict: Verdict, examples: list[Visit], case: Case) -> list[Visit]:
    """Two steps are one fault in a story but several in a search. A verdict that says so may miss their runs."""
    if "each lost message and each cut link counts as a fault of its own" not in str(verdict):
        return examples
    covered = set(reachable(case.visits[0], lambda choice, _: not isinstance(choice, InterruptedSending | Partition)))
    return [example for example in examples if example in covered]


CLAUSE_OF_REDUCTION = {
    "symmetry": "up to exchanges",
    "partial order": "are delivered immediately",
    "skip ignored": "stay in flight",
}
"""The checker leaves a reduction out where it would be wrong. These words show that a search has really used it."""


@pytest.mark.soak(
    in_ci=["symmetry", "partial order", "skip ignored"],
    covering="each reduction; the test above compares the engines, and test_traps.py covers the workers",
)
@pytest.mark.parametrize("way", WAYS)
def test_an_invariant_is_refuted_if_and_only_if_a_story_violates_it(cases: list[Case], way: str):
    outcomes = set()
    for case in cases:
        if not is_offered(way, case.cast, case.limits):
            continue
        exploration = WAYS[way](exploration_of(case.cast, case.limits))
        for number, (situation, examples) in enumerate(case.questions):
            # Invariants and goals go through different caches.
            claim = Always((as_invariant(situation.is_absent),)) if number < 3 else Sometimes(situation)
            verdict = finished(exploration, claim)
            assert_agrees(verdict, examples, case, situation)
            # The partial order hands a run that it has found over to a full search, whose verdict has no clause.
            if examples or CLAUSE_OF_REDUCTION.get(way, "") in verdict.bounded_by:
                outcomes.add(bool(examples))
    assert outcomes == {True, False}


@pytest.mark.soak(
    in_ci=["partial order"],
    covering="a reduction that changes which messages are in flight; test_traps.py has blocked runs for every way",
)
@pytest.mark.parametrize("way", WAYS)
def test_a_run_is_reported_as_blocked_if_and_only_if_a_story_gets_stuck_there(cases: list[Case], way: str):
    outcomes = set()
    for case in cases:
        if not is_offered(way, case.cast, case.limits):
            continue
        exploration = WAYS[way](exploration_of(case.cast, case.limits))
        for situation, visits in case.questions[::2]:
            examples = [visit for visit in visits if visit.is_blocked]
            verdict = finished(exploration, Quiescent((as_invariant(situation.is_absent),)))
            assert_agrees(verdict, examples, case, situation)
            outcomes.add(bool(examples))
    assert outcomes == {True, False}


@pytest.mark.parametrize("way", ["plain", "skip ignored"])
def test_a_goal_is_refuted_if_and_only_if_a_story_gets_stuck_before_it(cases: list[Case], way: str):
    """These protocols cannot repeat a cycle, because their timeouts are limited."""
    outcomes = set()
    for case in cases:
        exploration = WAYS[way](exploration_of(case.cast, case.limits))
        for situation, _ in case.questions_about_nodes:
            # The goal is to leave a situation, which about half of the protocols achieve.
            first = case.visits[0]
            start = Situation(tuple((reading, reading(first.world)) for reading, _ in situation.values))
            before_the_goal = reachable(first, lambda _, end, start=start: start(end.world))
            examples = [visit for visit in before_the_goal if visit.is_blocked]
            assert_agrees(finished(exploration, Eventually(as_invariant(start.is_absent))), examples, case, start)
            outcomes.add(bool(examples))
    assert outcomes == {True, False}


@pytest.mark.parametrize("settings", [{"copies": 1}, {"states": 100}, {"timeouts": None, "copies": 2}], ids=str)
def test_a_search_with_other_limits_misses_a_run_only_if_it_says_why(cases: list[Case], settings: dict[str, Any]):
    for case in cases:
        exploration = exploration_of(case.cast, case.limits, **{"states": 5_000, **settings})
        for situation, examples in case.questions_about_nodes:
            if examples:
                verdict = exploration.judge(Always((as_invariant(situation.is_absent),)))
                is_undecided = verdict.ruling is Ruling.UNDECIDED
                assert verdict.story or is_undecided or verdict.progress.met_copies, f"{case}: {verdict}"


def test_a_set_network_has_every_run_of_a_bag_network(cases: list[Case]):
    for case in cases:
        if case.cast.links is Links.BAG:
            limits = replace(case.limits, losses=0, duplicates=0)  # a set network has any number of these
            exploration = exploration_of(case.cast, limits, network="set", states=2_000)
            for situation, examples in case.questions_about_nodes:
                if examples:
                    assert not exploration.judge(Always((as_invariant(situation.is_absent),))).proved, str(case)
