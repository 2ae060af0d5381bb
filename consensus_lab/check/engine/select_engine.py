"""Chooses the engine of a search: plain Python, or numpy for a large space. Both find the same.

For millions of states, numpy is several times as fast (`make bench ARGS=checker`). For a small space it is slower, so a
search begins in plain Python. The browser has no numpy, and stays with plain Python.
"""

import importlib.util
import math
import os
from collections.abc import Sequence
from dataclasses import replace
from typing import Literal, Protocol, get_args

from consensus_lab.check.engine.bounds import Budget
from consensus_lab.check.engine.evaluator import StateEvaluator
from consensus_lab.check.engine.memory import cpu_quotas
from consensus_lab.check.engine.search import (
    INTERRUPT,
    BreadthFirstSearch,
    FoundRun,
    LimitedSearch,
    Progress,
    ProgressCallback,
    uncollected,
)
from consensus_lab.check.engine.state_space import Space
from consensus_lab.installation import command_to_install

Engine = Literal["auto", "python", "numpy"]
ENGINES: tuple[str, ...] = get_args(Engine)
LARGE = 25_000
"""When a search has found this many states, it starts again in numpy. Plain Python finds them in a moment."""


class StateSearch(Protocol):
    """A search, by any engine, for a state that violates an invariant or reaches a goal."""

    found: FoundRun | None  # the run to such a state
    stopped: str | None  # the limit that ended the search, in words

    @property
    def progress(self) -> Progress: ...

    def run(self) -> None: ...


def require_engine(engine: str) -> None:
    """Raise ValueError for an engine that is unknown or not installed."""
    if engine not in ENGINES:
        raise ValueError(f"engine must be one of {', '.join(ENGINES)}, not {engine!r}")
    if engine == "numpy" and not has_numpy():
        raise ValueError(f"engine numpy needs numpy, which is not installed: {command_to_install('numpy>=2')}")


def available_cores() -> int:
    """Return the number of cores on which this process may run, or a container's quota, rounded up, if that is less."""
    # Only Linux says which of the machine's cores a process may use.
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return math.ceil(min([cores, *cpu_quotas()]))


def usable_cores(wanted: int | None) -> int:
    """Return how many of the wanted cores there are. None asks for all. Raises ValueError for less than one."""
    if wanted is None:
        return available_cores()
    if isinstance(wanted, bool) or not isinstance(wanted, int) or wanted < 1:
        raise ValueError(f"workers must be a whole number of at least 1, not {wanted!r}")
    return min(wanted, available_cores())


def has_numpy() -> bool:
    return importlib.util.find_spec("numpy") is not None


def run_search(
    engine: str,
    space: Space,
    judge: StateEvaluator,
    budget: Budget,
    tell: ProgressCallback = None,
    roots: Sequence[int] | None = None,
    workers: int = 1,
) -> StateSearch:
    """Search breadth first from the `roots`, or from the initial state. Return the search when it has ended.

    `judge` checks the claim in each new state, and `tell` is called with the progress now and then. `workers` is the
    number of cores that the numpy engine may use. The plain engine always uses one.
    """

    def search_in_python(python_budget: Budget) -> StateSearch:
        return run_to_its_end(BreadthFirstSearch(space, judge, python_budget, tell, roots))

    def search_in_numpy() -> StateSearch:
        with uncollected():  # pauses the garbage collector, which would slow the import down
            from consensus_lab.check.engine.numpy_search import LevelSearch  # the plain engine does without numpy
        return run_to_its_end(LevelSearch(space, judge, budget, tell, roots, workers))

    if engine == "numpy":
        return search_in_numpy()
    may_get_large = budget.states is None or budget.states > LARGE
    if engine != "auto" or not has_numpy() or not may_get_large:
        return search_in_python(budget)

    # The engine is "auto". Search in Python first, and begin again in numpy if the space turns out to be large.
    small_budget = replace(budget, states=LARGE)
    first_search = search_in_python(small_budget)
    if first_search.found is not None:
        return first_search
    too_many_states = small_budget.spent(states=LARGE, seconds=0)  # what `stopped` says at that limit
    if first_search.stopped != too_many_states:
        return first_search  # it is complete, or something else has stopped it

    second_search = search_in_numpy()
    was_cut_short = second_search.stopped and not second_search.found
    if was_cut_short and second_search.progress.distinct < first_search.progress.distinct:
        # The second search was stopped before it caught up, so report the larger figures of the first.
        first_search.stopped = second_search.stopped
        return first_search
    return second_search


def run_to_its_end[AnySearch: LimitedSearch](search: AnySearch) -> AnySearch:
    """Run a search until it ends or the user interrupts it, and return it."""
    try:
        search.run()
    except KeyboardInterrupt:
        search.stopped = INTERRUPT
    return search
