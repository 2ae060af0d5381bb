"""`asyncio.run_coroutine_threadsafe(call, loop)` works for every call."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from typing import Any

import pytest

from consensus_lab.zookeeper.client import OPEN_ACL_UNSAFE, AddWatchMode, CreateMode, Watcher, ZookeeperError
from consensus_lab.zookeeper.connect import CancelledError, Client, KazooException, PatientChildrenWatch, connect
from consensus_lab.zookeeper.teaching.client_reference import GROUPS, entries
from tests.patience import PATIENCE
from tests.zookeeper.connect.stories import Stage

ON_A_PATH = "create ensure_path exists get get_children sync get_acls get_ephemerals get_all_children_number delete"
ARGUMENTS: dict[str, tuple[Any, ...]] = {
    **dict.fromkeys(ON_A_PATH.split(), ("/a",)),
    "create_node": ("/b", b"", None, CreateMode.PERSISTENT),
    "set": ("/", b""),
    "set_acls": ("/", OPEN_ACL_UNSAFE),
    "add_watch": ("/", id, AddWatchMode.PERSISTENT),
    "remove_all_watches": ("/",),
    "add_auth": ("digest", "alice:secret"),
    "reconfig": (None, "4", None),
    "retry": (int,),
    "sleep": (0,),
    **dict.fromkeys(("who_am_i", "command", "server_version", "restart", "close", "stop", "start"), ()),
}
OF_RECIPES = {
    "Lock": "acquire contenders release",
    "Semaphore": "acquire lease_holders release",
    "Election": "contenders",
    "Queue": "get size",
    "LockingQueue": "size holds_lock consume release",
    "Barrier": "create remove wait",
    "Party": "join members size leave",
    "Counter": "value",
}


async def from_a_thread(call: Callable[..., Any], *given: Any, has_loop: bool = False) -> Any:
    loop = asyncio.get_running_loop()
    loop.set_debug(True)  # then asyncio refuses what is not safe in another thread

    def hand_over() -> Any:
        return asyncio.run_coroutine_threadsafe(call(*given), loop).result(PATIENCE)

    async def in_its_loop() -> Any:
        return hand_over()

    return await asyncio.to_thread(lambda: asyncio.run(in_its_loop()) if has_loop else hand_over())


def test_no_call_of_the_reference_is_left_out() -> None:
    names = {name for group in GROUPS for name, _ in entries(group) if name.startswith("await zk.")}
    assert names == {f"await zk.{name}" for name in (*ARGUMENTS, "first")}


@pytest.mark.long
@pytest.mark.parametrize("has_loop", [False, True])
@pytest.mark.parametrize("ending", ["", "_async"])
def test_every_call_of_the_client(stage: Stage, ending: str, has_loop: bool) -> None:
    async def story(zk: Client) -> None:
        loop, wake = asyncio.get_running_loop(), zk.connection.wake
        zk.connection.wake = lambda: wake() if asyncio.get_running_loop() is loop else pytest.fail("wrong thread")
        for name, given in ARGUMENTS.items():
            with suppress(*(ZookeeperError, KazooException) if name == "reconfig" else ()):
                await from_a_thread(getattr(zk, name + ending, getattr(zk, name)), *given, has_loop=has_loop)
        commit = getattr(zk.transaction().create("/c"), "commit" + ending)
        assert await from_a_thread(commit, has_loop=has_loop) == ["/c"]

    stage.play(story)


@pytest.mark.long
def test_the_recipes_and_all_else_that_is_awaited(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        for kind, calls in OF_RECIPES.items():
            recipe = getattr(zk, kind)(f"/{kind}")
            for name in calls.split():
                await from_a_thread(getattr(recipe, name))
        assert await from_a_thread(lambda: zk.Counter("/n", 7).value) == 7
        seen, changed = [], Watcher()
        for kind in (zk.DataWatch, zk.ChildrenWatch):
            watch = await from_a_thread(kind, "/Lock", lambda found, *_: seen.append(found))
            await asyncio.to_thread(watch.stop)
        assert seen == [b"", []]
        assert (await from_a_thread(PatientChildrenWatch(zk, "/Lock", 0).start))[0] == []
        await from_a_thread(zk.exists, "/new", changed)
        await asyncio.to_thread(zk.in_background, zk.ensure_path("/new"))
        assert (await from_a_thread(zk.first, changed)).path == "/new"
        lost = await asyncio.to_thread(zk.state_change)
        zk.connection.hang_up()
        await from_a_thread(lambda: lost)
        second = await from_a_thread(connect, stage.hosts)
        assert second.connected
        await from_a_thread(second.stop)

    stage.play(story)


def test_another_thread_cancels_the_wait_for_a_lock(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        await stage.other.Lock("/lock").acquire()
        waiting = asyncio.create_task((lock := zk.Lock("/lock")).acquire())
        while not lock.node:
            await zk.sync("/")
        await asyncio.to_thread(lock.cancel)
        with pytest.raises(CancelledError):
            await waiting

    stage.play(story)


def test_a_loop_that_runs_one_call_at_a_time(stage: Stage) -> None:
    with asyncio.Runner() as runner:
        zk, run = connect(stage.address), runner.get_loop().run_until_complete
        run(zk.start())
        assert run(zk.exists("/"))
        run(zk.stop())
        assert not zk.connected
