"""Runs the checker in each of its ways, and reads off what the walk can be compared with."""

import gc
from collections import Counter
from collections.abc import Callable, Hashable, Iterable
from dataclasses import asdict, replace
from itertools import count
from typing import Any

import numpy as np

from consensus_lab.check import Budget, Exploration, Verdict, explore
from consensus_lab.check.claims import Claim, Sometimes
from consensus_lab.check.engine.evaluator import StateEvaluator
from consensus_lab.check.engine.numpy_search import Level, LevelSearch
from consensus_lab.check.engine.search import BreadthFirstSearch, DepthFirstSearch
from consensus_lab.check.engine.state_space import Space
from consensus_lab.check.liveness import Eventually
from consensus_lab.kernel import Cast, Links
from consensus_lab.sim import World
from tests.check.equivalence.story_steps import Limits, steps_within
from tests.check.equivalence.walk import describe_machine

AMPLE_COPIES = 12
"""No run of these tests has so many equal messages in flight."""
MOST_STATES = 50_000
"""A search that finds more has gone astray."""
_numpy_searches = count(1)


def exploration_of(cast: Cast, limits: Limits, **settings: Any) -> Exploration:
    usual_settings = {"copies": AMPLE_COPIES, "engine": "python", "states": MOST_STATES}
    return explore(cast, **(asdict(limits) | usual_settings | settings))


# -- the states of each engine -----------------------------------------------------------------------------------------


def never_settled(space: Space) -> StateEvaluator:
    return StateEvaluator(space, Sometimes(lambda _: False))


def _states_in_python(search_class: type[BreadthFirstSearch], space: Space) -> set[int]:
    states: set[int] = set()

    class Collecting(search_class):
        def _settles_claim(self, new_states: list[int]) -> bool:
            states.update(new_states)
            return False

    search = Collecting(space, never_settled(space), Budget(MOST_STATES), None, None)
    search.run()
    assert not search.stopped
    assert search.found is None, "a rule has raised"
    return states


def breadth_first_states(space: Space) -> set[int]:
    return _states_in_python(BreadthFirstSearch, space)


def depth_first_states(space: Space) -> set[int]:
    return _states_in_python(DepthFirstSearch, space)


def numpy_states(space: Space) -> set[int]:
    states: set[int] = set()

    class Collecting(LevelSearch):
        def _settles_claim(self, new_states: Level) -> bool:
            states.update(self.columns.states(new_states.table, np.arange(len(new_states))))
            return False

    search = Collecting(space, never_settled(space), Budget(MOST_STATES), None, None, workers=1)
    search.run()
    assert not search.stopped
    _free_tables_now_and_then()
    return states


def _free_tables_now_and_then() -> None:
    """A search in numpy leaves megabytes in reference cycles, and hundreds of them outrun the garbage collector."""
    if next(_numpy_searches) % 20 == 0:
        gc.collect()


def node_states_in(space: Space, states: Iterable[int]) -> set[Hashable]:
    """Describe these states of a search in the way in which `Visit.node_states` describes a world."""
    descriptions = {local: (describe_machine(local.machine), local.decided) for local in space.locals.of_all_nodes()}
    nodes = space.cast.addresses
    return {tuple(descriptions[space.local(node, state)] for node in nodes) for state in states}


# -- verdicts ----------------------------------------------------------------------------------------------------------

WAYS: dict[str, Callable[[Exploration], Exploration]] = {
    "plain": lambda plain: plain,
    "numpy": lambda plain: replace(plain, engine="numpy"),
    "workers": lambda plain: replace(plain, engine="numpy", workers=3),
    "depth first": Exploration.depth_first,
    "symmetry": Exploration.symmetric,
    "partial order": Exploration.partially_ordered,
    "skip ignored": lambda plain: replace(plain, bound=replace(plain.bound, skip_ignored=True)),
}
"""Each way to search, as a change to a plain search."""


def is_offered(way: str, cast: Cast, limits: Limits) -> bool:
    """Only the partial-order reduction refuses some bounds."""
    has_faulty_links = limits.losses or limits.duplicates or limits.cuts
    return way != "partial order" or (cast.links is Links.BAG and not has_faulty_links)


def finished(exploration: Exploration, claim: Claim | Eventually) -> Verdict:
    """Return the verdict of a search that has covered all of its bound, or has found a run."""
    verdict = exploration.judge(claim)
    if exploration.engine == "numpy":
        _free_tables_now_and_then()
    assert not verdict.stopped, verdict
    assert verdict.story or verdict.progress.generated, verdict
    assert verdict.story or not verdict.progress.met_copies, verdict
    return verdict


def assert_is_a_story(verdict: Verdict, cast: Cast, limits: Limits) -> None:
    """Each step of the run in this verdict is one that a story may take within the limits."""
    assert verdict.story is not None
    world = World.of(cast)
    used: Counter[str] = Counter()
    for step in verdict.story.trace:
        allowed = dict(steps_within(limits, used, world))
        assert step.choice in allowed, f"'{step.choice}' is not within {limits} in\n{verdict.story}"
        used = allowed[step.choice]
        world = step.world
