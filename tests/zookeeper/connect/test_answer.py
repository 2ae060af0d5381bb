"""An answer serves as a future and as a coroutine, in any order, and an error of the client is one of kazoo's."""

import asyncio
from collections.abc import Awaitable, Callable
from itertools import product
from typing import Any

import kazoo.exceptions
import pytest

from consensus_lab.zookeeper.client import NoNodeError
from consensus_lab.zookeeper.connect.calls import Answer


async def in_a_group(answer: Answer) -> Any:
    async with asyncio.TaskGroup() as group:
        task = group.create_task(answer)
    return task.result()


async def waited(answers: Any) -> Any:
    (done,), _ = await asyncio.wait(answers)
    return done.result()


USES: dict[str, Callable[[Answer], Awaitable[Any]]] = {
    "await": lambda answer: answer,
    "create_task": asyncio.create_task,
    "Task": asyncio.Task,
    "TaskGroup": in_a_group,
    "threadsafe": lambda answer: asyncio.wrap_future(
        asyncio.run_coroutine_threadsafe(answer, asyncio.get_running_loop())
    ),
    "ensure_future": asyncio.ensure_future,
    "gather": lambda answer: first_of(asyncio.gather(answer, answer)),
    "wait for a list": lambda answer: waited([answer]),
    "wait for a set": lambda answer: waited({answer}),
    "wait for tasks": lambda answer: waited(map(asyncio.create_task, [answer])),
    "wait_for": lambda answer: asyncio.wait_for(answer, 600),
    "as_completed": lambda answer: next(iter(asyncio.as_completed([answer]))),
    "shield": asyncio.shield,
    "key": lambda answer: {answer: answer}[answer],
}


async def first_of(results: Awaitable[Any]) -> Any:
    return (await results)[0]


@pytest.mark.parametrize("library", ["asyncio", "uvloop"])
def test_any_two_uses_work_in_either_order(library: str) -> None:
    async def story() -> None:
        for (first, second), answered_between in product(product(USES, repeat=2), (False, True)):
            answer = Answer()
            paths = {answer: "/a"} if answered_between else {}
            asyncio.get_running_loop().call_later(0, answer.set_result, 7)
            begun = USES[first](answer)
            one = await begun if answered_between else None
            assert await USES[second](answer) == (one or await begun) == 7, (first, second)
            assert type(answer) is Answer
            assert (answer in paths) == answered_between

    with asyncio.Runner(loop_factory=pytest.importorskip(library).new_event_loop) as runner:
        runner.run(story())


def test_to_close_an_answer_cancels_it_and_a_field_of_its_result_asks_for_await() -> None:
    async def story() -> None:
        answer = Answer()
        with pytest.raises(AttributeError, match="write `await`"):
            _ = answer.version
        with pytest.raises(AttributeError, match="'Answer' object has no attribute 'other'"):
            _ = answer.other
        answer.close()
        assert answer.cancelled()

    asyncio.run(story())


def test_an_except_that_was_written_for_kazoo_holds() -> None:
    with pytest.raises(kazoo.exceptions.NoNodeError):
        raise NoNodeError("/a")


def test_printing_the_task_of_a_call_gives_no_warning(recwarn: pytest.WarningsRecorder):
    async def main() -> None:
        task = asyncio.create_task(answer := Answer())
        repr(task)
        answer.set_result(1)
        await task

    asyncio.run(main())
    assert not recwarn.list
