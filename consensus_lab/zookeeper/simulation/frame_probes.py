"""Small coroutines that test how much of a waiting frame this interpreter shows.

Python does not promise that its garbage collector sees everything in a frame. Since 3.15, for example, the position of
a loop over a list is a bare number on the stack, and no object. Each probe has two states that differ in one such
place only. If they look equal, a search would skip the second, and could prove a recipe that is wrong.
"""

from __future__ import annotations

from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Generator, Iterable, Iterator
from contextlib import nullcontext, suppress
from functools import partial
from itertools import repeat
from types import coroutine
from typing import Any

Probe = Callable[[], Coroutine[Any, Any, object]]


@coroutine
def _pause() -> Generator[None, Any, Any]:
    return (yield)


async def _loop(items: Iterable[Any]) -> None:
    for _ in items:
        _ = None  # so that only the position differs, also if the items do
        await _pause()


async def _comprehension() -> object:
    return [item for item in (0, 0, 0) if await _pause()]


def _delegating() -> Iterator[int]:
    yield from [0, 0, 0]


async def _asynchronous_items() -> AsyncIterator[int]:
    for item in [0, 0, 0]:
        yield item


async def _asynchronous_loop() -> None:
    async for _ in _asynchronous_items():
        await _pause()


async def _operand() -> object:
    return await _pause() + await _pause()


async def _borrowed_operand() -> object:
    """Since 3.14 the stack may borrow a variable's reference. Here only the stack knows which variable it was."""
    one, other = 1000, 2000
    return (one if await _pause() == 1 else other) + await _pause()


async def _variable(wrap: Callable[[int], object] = int) -> object:
    kept = wrap(await _pause())
    await _pause()
    return kept


async def _closure() -> object:
    kept = await _pause()
    await _pause()
    return lambda: kept


async def _pending_return() -> object:
    try:
        return await _pause()
    finally:
        await _pause()


async def _pending_exception() -> None:
    try:
        raise ValueError(await _pause())
    except ValueError:
        await _pause()


async def _with_block() -> None:
    with nullcontext(await _pause()):
        await _pause()


class _Wrapped:
    def __await__(self) -> Generator[Any, Any, object]:
        return _variable().__await__()


async def _nested(inner: Callable[[], Awaitable[object]]) -> None:
    await inner()


def pairs_of_states() -> Iterator[tuple[object, object]]:
    """Pairs of waiting coroutines that must not look equal: in two turns of a loop, or after two different answers."""
    table = dict.fromkeys("abc")
    iterables: list[Iterable[Any]] = [[0] * 3, (0,) * 3, "aaa", "ααα", b"aaa", bytearray(3), range(3), deque([0] * 3)]
    iterables += [set(table), frozenset(table), table, table.keys(), table.values(), table.items()]
    loops: list[Probe] = [partial(_loop, items) for items in iterables]
    loops += [_comprehension, _asynchronous_loop, lambda: _loop(_delegating()), lambda: _loop(n for n in [0] * 3)]
    values: list[Probe] = [_operand, _borrowed_operand, _variable, _closure, _pending_return, _pending_exception]
    values += [_with_block, partial(_nested, _variable), partial(_nested, _Wrapped)]
    values += [partial(_variable, repeat)]  # an object of a class that is written in C
    for probes, answers in ((loops, ([0], [0, 0])), (values, ([1], [2]))):
        for probe in probes:
            one, other = probe(), probe()
            for run, given in zip((one, other), answers, strict=True):
                for answer in (None, *given):
                    run.send(answer)
            yield one, other
            for run in (one, other):  # to close it would leave an asynchronous generator to the event loop
                with suppress(StopIteration):
                    while True:
                        run.send(0)
