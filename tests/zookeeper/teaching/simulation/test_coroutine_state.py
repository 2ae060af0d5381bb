"""Two runs of a coroutine count as one state only if nothing can tell them apart."""

import gc
import re
from collections import defaultdict, deque
from collections.abc import Callable, Coroutine, Iterator
from contextlib import nullcontext
from contextvars import ContextVar
from functools import partial
from types import SimpleNamespace
from typing import Any

import pytest

from consensus_lab.check import Falsified, NotProved, explore
from consensus_lab.zookeeper.client import again, enter, leave
from consensus_lab.zookeeper.teaching.simulation import cast, coroutine_state, invariants
from consensus_lab.zookeeper.teaching.simulation.coroutine_state import ValueFreezer, Visibility, visibility
from consensus_lab.zookeeper.teaching.simulation.live_client import PendingAnswer
from consensus_lab.zookeeper.teaching.simulation.object_state import Incomparable

Asking = Callable[[], PendingAnswer]
Recipe = Callable[[Asking], Coroutine[Any, Any, object]]


def state_of(recipe: Recipe, *answers: Any) -> Any:
    """Where a recipe stands after these answers, the last of which it still awaits."""
    coroutine = recipe(PendingAnswer)
    promise = coroutine.send(None)
    for answer in answers:
        if isinstance(answer, Exception):
            promise.set_exception(answer)
        else:
            promise.set_result(answer)
        promise = coroutine.send(None)
    try:
        return ValueFreezer().freeze(coroutine)
    finally:
        coroutine.close()


async def loops(ask: Asking) -> None:
    for _ in "aaa":  # how far it has come stands only in the iterator
        await ask()


async def adds(ask: Asking) -> object:
    return 1000 * await ask() + await ask()  # half of a sum waits on the stack


async def shares(ask: Asking) -> None:
    one: list[int] = []
    other = one if await ask() else []
    await ask()
    other.append(1)
    await ask()
    one.clear()


async def handles(ask: Asking) -> None:
    try:
        await ask()
    except Exception:  # which one is only known to the frame
        await ask()
        raise


async def keeps(ask: Asking) -> None:
    known = {"a": await ask()}
    await ask()
    known.clear()


async def binds(ask: Asking) -> object:
    if await ask():
        one = 0
    else:
        other = 0
    await ask()
    return one, other


class Private:
    __slots__ = ("__value",)

    def __init__(self, value: object) -> None:
        self.__value = value


def marked(kind: type, mark: object) -> object:
    made = kind()
    made.mark = mark
    return made


class Marked(list[int]):
    pass


HIDING: dict[str, Callable[[int], object]] = {
    "a view of a dict": lambda number: {number: 0}.keys(),
    "a match": lambda number: re.match(".", str(number)),
    "a method of a list": lambda number: [number].pop,
    "a method of an iterator": lambda number: iter([number]).__next__,
    "an iterator that cannot be pickled": lambda number: iter(memoryview(bytes([number]))),
    "a private slot": Private,
    "a keyword's default": lambda number: lambda *, given=number: given,
    "an attribute of an error": lambda number: [marked(ValueError, number)],
    "an attribute of a list": lambda number: marked(Marked, number),
    "an attribute of a function": lambda number: marked(lambda: lambda: None, number),
    "an attribute of a partial": lambda number: marked(lambda: partial(print), number),
    "an attribute of the base of errors": lambda number: [marked(BaseException, number)],
    "the limit of a deque": lambda number: deque(maxlen=number),
    "the factory of a dict": lambda number: defaultdict(lambda: number),
}


def differ(recipe: Recipe, one: tuple[Any, ...], other: tuple[Any, ...]) -> bool:
    """Whether a search tells the states after these answers apart: by their values, or else by their past."""
    try:
        return state_of(recipe, *one) != state_of(recipe, *other)
    except Incomparable:
        return True


@pytest.mark.parametrize("hide", HIDING.values(), ids=HIDING)
def test_no_object_hides_a_difference(hide: Callable[[int], object]) -> None:
    assert differ(keeps, (hide(1),), (hide(2),))


def test_a_change_behind_a_built_in_method_is_seen() -> None:
    pop = [1, 2].pop
    before = state_of(keeps, pop)
    pop()
    assert state_of(keeps, pop) != before


@pytest.mark.parametrize(
    ("recipe", "one", "other"),
    [
        (loops, (None,), (None, None)),
        (adds, (1,), (2,)),
        (binds, (True,), (False,)),
        (shares, (True,), (False,)),
        (handles, (ValueError("a"),), (ValueError("b"),)),
        (keeps, ([1],), ([2],)),
        (keeps, (1,), (True,)),
        (keeps, ({"b": 1},), ({"b": 2},)),
    ],
)
def test_different_states_are_different(recipe: Recipe, one: tuple[Any, ...], other: tuple[Any, ...]) -> None:
    assert differ(recipe, one, other)


@pytest.mark.parametrize("recipe", [adds, shares, handles, binds])
def test_the_same_again_is_the_same(recipe: Recipe) -> None:
    given = ValueError("a") if recipe is handles else 7
    assert state_of(recipe, given) == state_of(recipe, given)


async def forgets(ask: Asking) -> None:
    await ask()
    await ask()


def test_earlier_answers_that_are_not_kept_make_no_difference() -> None:
    assert state_of(forgets, 1) == state_of(forgets, 2)


async def holds_a_file(ask: Asking) -> None:
    with open(__file__) as file:  # noqa: ASYNC230
        await ask()
        file.close()


def test_incomparable_values_are_refused() -> None:
    with pytest.raises(Incomparable):
        state_of(holds_a_file)


def without_positions(part: object) -> object:
    """As in Python 3.15: the stack has the list, and no iterator."""
    return next(iter(gc.get_referents(part)), part) if isinstance(part, type(iter([]))) else part


def unless(*hidden: type) -> Callable[[object], list[object]]:
    return lambda value: [part for part in gc.get_referents(value) if not isinstance(part, hidden)]


COLLECTORS = {
    "no positions": (lambda value: list(map(without_positions, gc.get_referents(value))), Visibility.NO_POSITIONS),
    "no trace of a loop": (unless(type(iter(range(3))), range), Visibility.UNKNOWN),
    "no numbers": (unless(int), Visibility.UNKNOWN),
    "no exceptions": (unless(Exception), Visibility.UNKNOWN),
    "nothing": (unless(object), Visibility.UNKNOWN),
    "an error": (lambda value: value.referents, Visibility.UNKNOWN),
}


@pytest.fixture(params=COLLECTORS)
def poor_collector(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[Visibility]:
    """An interpreter whose garbage collector shows less; what the probes must conclude."""
    referents, conclusion = COLLECTORS[request.param]
    monkeypatch.setattr(coroutine_state, "gc", SimpleNamespace(get_referents=referents))
    visibility.cache_clear()
    yield conclusion
    visibility.cache_clear()


async def takes_no_lock(zk: Any) -> None:
    for path in ["/"] * 3:
        await again(zk.exists, path)
    await enter("room")
    await again(zk.exists, "/")
    await leave("room")


async def polls(zk: Any) -> None:
    while True:
        for path in ["/"] * 2:
            await zk.exists(path)
        await zk.sync("/")


def test_a_search_stays_right_where_the_collector_shows_less(poor_collector: Visibility) -> None:
    assert visibility() is poor_collector
    with pytest.raises(Falsified):
        explore(cast(recipe=takes_no_lock, bare=True, expiries=0)).always(invariants.alone)
    merges = poor_collector is Visibility.NO_POSITIONS  # each time that the inner loop has ended
    with nullcontext() if merges else pytest.raises(NotProved):
        explore(cast(1, recipe=polls, bare=True, expiries=0), states=50).always(invariants.alone)


TRIES = ContextVar("tries")


async def counts_on_the_client(zk: Any) -> None:
    zk.tries = 0
    while zk.tries < 3:
        zk.tries += 1
        await again(zk.exists, "/")
    await takes_no_lock(zk)


async def counts_in_the_context(zk: Any) -> None:
    TRIES.set(0)
    while TRIES.get() < 3:
        TRIES.set(TRIES.get() + 1)
        await again(zk.exists, "/")
    await takes_no_lock(zk)


async def counts_in_a_class(zk: Any) -> None:
    class Tries:
        number = 0

    while Tries.number < 3:
        Tries.number += 1
        await again(zk.exists, "/")
    await takes_no_lock(zk)


@pytest.mark.parametrize("recipe", [counts_on_the_client, counts_in_the_context, counts_in_a_class])
def test_a_search_sees_a_counter_outside_the_frames(recipe: Callable[..., Any]) -> None:
    with pytest.raises(Falsified):
        explore(cast(recipe=recipe, bare=True, expiries=0)).always(invariants.alone)


def test_the_probes_notice_if_built_in_classes_are_not_recognised(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(coroutine_state, "_is_built_in", lambda kind: False)
    assert visibility.__wrapped__() is Visibility.UNKNOWN


def test_this_python_shows_its_frames() -> None:
    assert visibility() is not Visibility.UNKNOWN


def test_a_recipe_that_calls_while_it_is_closed_is_closed_all_the_same() -> None:
    """Python may close an abandoned one at any time, and would complain that it goes on."""

    class Held:
        async def __aenter__(self) -> None: ...

        async def __aexit__(self, *error: object) -> None:
            await PendingAnswer()

    async def recipe() -> None:
        async with Held():
            await PendingAnswer()

    running = recipe()
    running.send(None)
    running.close()
    assert running.cr_frame is None
