"""A wait that has ended leaves no watch, no node and no memory. `--soak -s` prints the figures of 10,000 calls."""

import asyncio
import gc
import inspect
import sys
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from types import BuiltinFunctionType, CodeType, FunctionType, ModuleType
from typing import Any

import pytest

from consensus_lab.zookeeper.client import AddWatchMode, NoNodeError, Watcher
from consensus_lab.zookeeper.connect import Client
from consensus_lab.zookeeper.recipes.naming import Numbers
from consensus_lab.zookeeper.wire.opcodes import OpCode
from tests.zookeeper.connect.cancelling import cancel_during
from tests.zookeeper.connect.every_recipe import PATH, USES, WAITS, settled, waiting
from tests.zookeeper.connect.stories import Stage, without_server


@pytest.fixture
def calls(amount: Callable[..., int], monkeypatch: pytest.MonkeyPatch) -> int:
    """So many calls may take longer than a story should, so only pytest's limit for a test holds."""
    monkeypatch.setattr("tests.zookeeper.connect.stories.PATIENCE", None)
    return amount(5, soak=10_000)


def held_by(zk: Client, *others: object) -> int:
    """The bytes of all that these objects refer to. Unlike a count of the process, no other test changes it."""
    shared = (type, ModuleType, CodeType, BuiltinFunctionType, asyncio.AbstractEventLoop, type(zk.logger))
    seen, found, total = {id(asyncio.current_task())}, deque([zk, *others]), 0
    while found:
        if id(each := found.pop()) not in seen and not isinstance(each, shared):
            seen.add(id(each))
            total += sys.getsizeof(each)
            found += (each.__closure__ or ()) if isinstance(each, FunctionType) else gc.get_referents(each)
    return total


async def watches(stage: Stage, zk: Client) -> tuple[int, int]:
    """How many the client has, and how many the server has."""
    await settled(zk)
    tree = stage.server.server.service.core.database.tree
    paths = [*tree.data_watches.by_path, *tree.child_watches.by_path]
    return len(zk.cnxn.watch_manager.everybody()), sum(f"{path}/".startswith(f"{zk.chroot}/") for path in paths)


async def leaves_nothing(stage: Stage, zk: Client, call: Callable[[], Any], calls: int, title: str) -> None:
    async def after(times: int) -> tuple[int, tuple[int, ...]]:
        for _ in range(times):
            await call()
        assert await watches(stage, zk) == (0, 0)
        nodes, listeners = await zk.get_all_children_number("/"), zk.cnxn.event_thread.default_watchers
        return held_by(zk, call), (nodes, len(listeners), len(asyncio.all_tasks()))

    (size, counts), (later_size, later_counts) = await after(3), await after(calls)
    print(f"\n{title}: {later_size - size} bytes more after {calls} calls, and no watch")
    assert later_counts == counts
    assert later_size - size < 4000


@pytest.mark.long
@pytest.mark.parametrize("name", USES)
def test_calls_that_return_at_once(stage: Stage, calls: int, name: str) -> None:
    stage.play(lambda zk: leaves_nothing(stage, zk, USES[name](zk), calls, f"{name} returns"))


async def cancelled(zk: Client, wait: Any) -> None:
    task = await waiting(zk, wait())
    task.cancel()
    await asyncio.wait([task])


async def timed_out(zk: Client, wait: Any) -> None:
    """The limit is so short that it often strikes while a request is under way."""
    with suppress(TimeoutError):
        has_limit = "timeout" in inspect.signature(wait).parameters
        assert not await (wait(timeout=0.0002) if has_limit else asyncio.wait_for(wait(), 0.0002))


@pytest.mark.long
@pytest.mark.parametrize("end", [cancelled, timed_out])
@pytest.mark.parametrize("name", WAITS)
def test_waits_that_are_ended(stage: Stage, calls: int, name: str, end: Any) -> None:
    async def story(zk: Client) -> None:
        wait = await WAITS[name](zk, stage.other, PATH)
        await cancelled(zk, wait)  # this creates the recipe's path
        await leaves_nothing(stage, zk, partial(end, zk, wait), calls, f"{name} {end.__name__}")

    stage.play(story)


def test_a_cancelled_call_for_a_number_leaves_no_node(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        await zk.ensure_path(PATH)
        await cancel_during(zk, Numbers(zk, PATH).next(), OpCode.create)
        await settled(zk)
        assert await zk.get_children(PATH) == []

    stage.play(story)


@pytest.mark.parametrize("moment", ["answered", "under way", "later", "persistent"])
def test_another_watch_of_the_same_node_stays(stage: Stage, moment: str) -> None:
    async def story(zk: Client) -> None:
        events: list[object] = []
        with Watcher() as ended:
            await zk.exists("/a", ended)
            if moment == "persistent":
                await zk.add_watch("/a", events.append, AddWatchMode.PERSISTENT)
            elif moment == "answered":
                await zk.exists("/a", events.append)
            elif moment == "under way":
                zk.exists("/a", events.append)
        await zk.sleep(0)
        if moment == "later":
            await zk.exists("/a", events.append)
        await zk.create("/a")
        assert len(events) == 1
        with pytest.raises(RuntimeError, match="waits for nothing"):
            await ended

    stage.play(story)


def test_a_wait_that_ends_without_a_server_sets_no_watch_later(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        wait = await WAITS["Barrier"](zk, stage.other, PATH)
        async with without_server(zk):
            await timed_out(zk, wait)
            assert not zk.cnxn.outgoing_queue
        assert await watches(stage, zk) == (0, 0)

    stage.play(story)


def test_first_leaves_nothing_in_a_watcher_that_lives_on(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        await leaves_nothing(stage, zk, partial(cancelled, zk, partial(zk.first, zk.state_change())), 40, "first")

    stage.play(story)


def test_many_clean_ups_at_once_leave_nothing(stage: Stage) -> None:
    """They pile up while the server is slow to answer."""

    async def story(zk: Client) -> None:
        await settled(zk)
        before = held_by(zk)
        for _ in range(500):
            zk.in_background(asyncio.sleep(0))
        await settled(zk)
        assert held_by(zk) - before < 500

    stage.play(story)


def test_a_watch_is_removed_if_the_read_that_would_have_taken_it_over_fails(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        with Watcher() as created:
            await zk.exists("/missing", watch=created)
        with Watcher() as changed, pytest.raises(NoNodeError):
            await zk.get("/missing", watch=changed)
        assert await watches(stage, zk) == (0, 0)

    stage.play(story)
