"""Which tasks of a user's test count as waiting for ZooKeeper."""

import asyncio

import pytest

from consensus_lab.zookeeper.connect.answer import Answer, FutureAnswer
from consensus_lab.zookeeper.testing.user_run import _may_ask


@pytest.mark.parametrize(("kind", "counts"), [(Answer, True), (FutureAnswer, True), (asyncio.Future, False)])
def test_a_task_counts_if_it_waits_for_any_kind_of_answer(kind: type, counts: bool) -> None:
    async def story() -> bool:
        awaited, waits = kind(), asyncio.Event()

        async def wait() -> None:
            waits.set()
            await awaited

        task = asyncio.create_task(wait())
        await waits.wait()
        found = _may_ask(task)
        awaited.set_result(None)
        await task
        return found

    assert asyncio.run(story()) == counts
