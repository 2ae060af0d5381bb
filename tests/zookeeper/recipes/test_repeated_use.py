"""Every recipe keeps its promise in all schedules of repeated use, and the same search refutes a wrong variant of it.

`pytest tests/zookeeper/recipes/test_repeated_use.py --soak -s` searches the larger bounds, and prints their sizes.
"""

from typing import Any

import pytest

from consensus_lab.check import Falsified
from tests.zookeeper.recipes import trials_of_data as data
from tests.zookeeper.recipes import trials_of_waiting as waiting
from tests.zookeeper.recipes.searching import Bound, Trial, search

pytestmark = pytest.mark.long

C1, BOTH = ("c1",), ("c1", "c2")
ONE_ANSWER = Bound((2, 1), C1, requests=False)
SMALL: dict[type[Trial], Bound] = {
    **dict.fromkeys((waiting.Lock, waiting.HerdLock, waiting.SharedLock, waiting.LockBesideCurator), ONE_ANSWER),
    **dict.fromkeys((waiting.Election, waiting.Barrier, data.Counter, data.Numbers, data.LoadBalancer), ONE_ANSWER),
    **dict.fromkeys((data.Party, data.Follower, data.Configuration, data.Worker), ONE_ANSWER),
    **dict.fromkeys((data.LockingQueueWithOneElement, data.ReplacedWorker, data.Reader), ONE_ANSWER),
    data.ShallowParty: ONE_ANSWER,
    data.Member: Bound((1, 1), C1, expiries=1),
    waiting.Master: Bound((1, 1), resets=1),
    waiting.Semaphore: ONE_ANSWER._replace(rounds=(1, 1)),
    data.Instance: ONE_ANSWER._replace(rounds=(2, 2)),
    data.Queue: ONE_ANSWER._replace(rounds=(1, 1)),  # c1 calls `put` twice in a round
    waiting.DoubleBarrierAfterACrash: Bound((2, 2)),
    waiting.DoubleBarrierBesideKazoo: Bound((2, 2)),
    waiting.DoubleBarrierOfTheLesson: Bound((2, 2)),
}
WITH_AN_EXPIRY = [(trial, Bound((2, 1), expiries=1)) for trial in (waiting.Barrier, data.Numbers, data.Follower)]
TWO_ROUNDS = (
    *(waiting.Lock, waiting.HerdLock, waiting.SharedLock, waiting.LockBesideCurator, waiting.Election),
    *(waiting.DoubleBarrier, data.Counter, data.Party, data.Instance, data.Worker, data.ReplacedWorker),
    data.ShallowParty,
)
THREE_ROUNDS = (data.Numbers, data.Follower, data.Configuration)
NEED_THEIR_NODES = (waiting.Barrier, data.LoadBalancer, data.Reader)
LARGE: list[tuple[type[Trial], Bound]] = [
    *((trial, Bound((2, 2), BOTH, path_exists=False)) for trial in TWO_ROUNDS),
    *((trial, Bound((3, 2), BOTH, path_exists=False)) for trial in THREE_ROUNDS),
    *((trial, Bound((2, 2), BOTH)) for trial in NEED_THEIR_NODES),
    *((trial, Bound((2, 2), expiries=1)) for trial in (*TWO_ROUNDS, *NEED_THEIR_NODES)),
    *((trial, Bound((3, 2), expiries=1)) for trial in THREE_ROUNDS),
    (waiting.DoubleBarrier, Bound((1, 1), resets=1)),
    (waiting.DoubleBarrierOfThree, Bound((2, 2, 2))),
    (waiting.DoubleBarrierBesideKazoo, Bound((3, 3), path_exists=False)),
    (waiting.DoubleBarrierOfTheLesson, Bound((2, 2), C1)),
    (waiting.LockBesideCurator, Bound((1, 1, 1))),
    (waiting.SharedLock, Bound((2, 1, 1))),
    (waiting.Semaphore, Bound((2, 1), C1, path_exists=False)),
    (waiting.Semaphore, Bound((2, 1), expiries=1)),
    (waiting.SemaphoreOfTwo, Bound((1, 1, 1))),
    (waiting.SemaphoreBesideKazoo, Bound((2, 1), C1)),
    (waiting.Lock, Bound((2, 1), C1, expiries=1)),
    (data.Counter, Bound((2, 1), C1, expiries=1)),
    (data.Configuration, Bound((2, 1, 1))),
    (data.Queue, Bound((2, 1), C1, path_exists=False)),
    (data.Queue, Bound((2, 1), expiries=1)),
    (data.Queue, Bound((1, 1), BOTH)),
    (data.LockingQueueWithOneElement, Bound((2, 2), C1)),
    (data.LockingQueueWithOneElement, Bound((2, 2), expiries=1)),
    (data.LockingQueue, Bound((1, 1), C1)),
    (data.LockingQueue, Bound((1, 1), expiries=1)),
]


def named(value: Any) -> str:
    if isinstance(value, Bound):
        faults = [*(f"{client} unlucky" for client in value.unlucky), *["expiry"] * value.expiries]
        faults += ["reset"] * value.resets
        return ", ".join(["+".join(map(str, value.rounds)), *faults, *["no path"] * (not value.path_exists)])
    return str(getattr(value, "__name__", value))


@pytest.fixture(autouse=True)
def _keep_counterexamples_out_of_the_tree(tmp_path: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.soak(
    in_ci=[
        "Lock-2+1, c1 unlucky",
        "Election-2+1, c1 unlucky",
        "Counter-2+1, c1 unlucky",
        "LoadBalancer-2+1, c1 unlucky",
        "ShallowParty-2+1, c1 unlucky",
        "Follower-2+1, c1 unlucky",
        "Worker-2+1, c1 unlucky",
        "Queue-1+1, c1 unlucky",
        "DoubleBarrierAfterACrash-2+2",
        "Numbers-2+1, expiry",
    ],
    covering="a recipe of each family, with lost answers, a crash and an expiry",
)
@pytest.mark.parametrize(("trial", "bound"), [*SMALL.items(), *WITH_AN_EXPIRY], ids=named)
def test_it_keeps_its_promise(trial: type[Trial], bound: Bound) -> None:
    assert search(trial(), bound).proved


WRONG = [(trial, kind, claim) for trial in SMALL for kind, claim in trial.wrong]


@pytest.mark.soak(
    in_ci=[
        "Lock-RepeatsItsCreate-DONE",
        "LockBesideCurator-Lock-ALONE",
        "Barrier-PassesAtAnyEvent-PROMISE",
        "LoadBalancer-WritesWithoutAVersion-RESULT",
        "Configuration-WritesInPlace-NO-ERROR",
    ],
    covering="each claim that the search can refute",
)
@pytest.mark.parametrize(("trial", "kind", "claim"), WRONG, ids=named)
def test_the_same_search_refutes_a_wrong_variant(trial: type[Trial], kind: type, claim: str) -> None:
    with pytest.raises(Falsified, match=f"This violates ({claim}) "):
        search(trial(kind), SMALL[trial])


@pytest.mark.soak(
    in_ci=["Follower-3+2, c1 unlucky, c2 unlucky, no path"], covering="losses at both clients, and a missing path"
)
@pytest.mark.parametrize(("trial", "bound"), LARGE, ids=named)
def test_it_keeps_its_promise_within_larger_bounds(trial: type[Trial], bound: Bound) -> None:
    verdict = search(trial(), bound)
    print(trial.__name__, named(bound), next(line for line in str(verdict).splitlines() if "searched:" in line))
    assert verdict.proved


@pytest.mark.soak(in_ci=["WaitsForAllNodes-0"], covering="the rule that is needed even without a fault")
@pytest.mark.parametrize(
    ("kind", "expiries"),
    [(waiting.WaitsForAllNodes, 0), (waiting.NeverComesLate, 1), (waiting.SOLUTION.MeetingPoint, 1)],
)
def test_a_double_barrier_needs_all_three_rules(kind: type, expiries: int) -> None:
    """The solution of lesson 14 lacks the third, and says so."""
    with pytest.raises(Falsified, match=r"This violates (DONE|PROMISE) "):
        search(waiting.DoubleBarrier(kind), Bound((2, 2), expiries=expiries))
