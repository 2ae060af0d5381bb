"""One element, two consumers and a crash: how often is the work done?"""

from __future__ import annotations

from functools import cache
from typing import Any

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip
from consensus_lab.sim import Crash, World
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets._runs import stage_of
from consensus_lab.zookeeper.client import ZooKeeper
from consensus_lab.zookeeper.recipes.queues import NODES, LockingQueue, Queue
from consensus_lab.zookeeper.simulation import cast
from consensus_lab.zookeeper.simulation.board.reading import server_of
from consensus_lab.zookeeper.simulation.board.tree import tree_board

CRASHES = {"before": 0.7, "after": 1.7, "never": None}
"""When c1 crashes, in seconds. Its work takes two seconds, and has its effect after the first."""
TIMES = (0.6, 5, 15)


@cache
def worlds(marks: bool, crash: str) -> dict[float, World]:
    """The run at each of the `TIMES`."""

    async def consume(zk: ZooKeeper) -> None:
        async def do(element: bytes) -> None:
            await zk.sleep(1)
            await zk.create(f"/sent/by-{zk.me}", element)
            await zk.sleep(1)

        queue = LockingQueue(zk, "/queue") if marks else Queue(zk, "/queue")
        await (queue.put(b"bill") if zk.me == "c1" else zk.sleep(0.3))
        await (queue.work(do) if isinstance(queue, LockingQueue) else do(await queue.get()))

    stage = stage_of(cast(2, recipe=consume, nodes=(*(NODES if marks else NODES[:1]), "/sent")))
    found, now = {}, 0.0
    for time in sorted(filter(None, (*TIMES, CRASHES[crash]))):
        stage.run(seconds=time - now)
        if time == CRASHES[crash]:
            stage.take(Crash("c1"))
        found[time], now = stage.world, time
    return found


def sent_in(world: Any) -> int:
    """How often the work has had its effect."""
    return sum(node.path.startswith("/sent/") for node in server_of(world).nodes)


def show(marks: bool, crash: str, time: float) -> Shown:
    world: Any = worlds(marks, crash)[time]
    board, sent = tree_board(world), sent_in(world)
    paths = [node.path for node in server_of(world).nodes]
    down = "c1" not in world.processes
    if any(path.startswith("/queue/taken/") for path in paths):
        state = tr("The element is still in the queue, but the mark of c1 keeps c2 away.")
    elif sent > 1:
        state = tr("The mark went with the session of c1, and c2 did the same work again.")
    elif sent:
        state = tr("The work is done, and the element is gone.")
    elif down:
        state = tr("The element went down with c1. Nobody will ever do this work.")
    else:
        state = tr("c1 has deleted the element. Now it exists only in the memory of c1.")
    if down:
        board = board._replace(badges={**board.badges, "c1": Chip(tr("has crashed"), "red")})
    return Shown(board, f"{tr('Bills sent: {count}.', count=sent)} {state}")


def widget() -> Widget:
    crashes = {"never": tr("never"), "before": tr("before it sends"), "after": tr("after it sends")}
    times = dict(zip(TIMES, (tr("c1 begins"), tr("after 5 s"), tr("after 15 s")), strict=True))
    controls = (
        Control("marks", tr("To take an element"), {False: tr("delete it"), True: tr("mark it")}),
        Control("crash", tr("c1 crashes"), crashes),
        Control("time", tr("Moment"), times, slider=True),
    )
    return Widget(tr("One bill, two consumers and a crash"), controls, show, telling=(0, 1, 2))
