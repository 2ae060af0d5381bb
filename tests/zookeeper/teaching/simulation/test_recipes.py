"""Every recipe is searched in all schedules: nobody goes in where another is, nobody fails, and all come to an end."""

from typing import Any

import pytest

from consensus_lab.check import explore
from consensus_lab.zookeeper.client import Watcher, ZooKeeper
from consensus_lab.zookeeper.recipes import (
    barriers,
    configuration,
    coordination,
    election,
    locks,
    membership,
    naming,
    queues,
    services,
)
from consensus_lab.zookeeper.teaching.simulation import cast

pytestmark = pytest.mark.long

ALONE = (
    locks.exclusive,
    locks.ReadLock,
    election.lead_once,
    naming.each_has_its_own,
    services.LoadBalancer,
    membership.Party,
)
TOGETHER = (
    barriers.Barrier,
    barriers.DoubleBarrier,
    configuration.Configuration,
    configuration.Follower,
    coordination.console_and_workers,
    coordination.Worker,
    membership.until_two_are_there,
    queues.Queue,
    queues.LockingQueue,
)
"""Those in which one client may wait for another: if the session of that one ends, it waits for ever."""


@pytest.mark.soak(
    in_ci=[
        "exclusive",
        "lead_once",
        "each_has_its_own",
        "LoadBalancer",
        "Barrier",
        "Configuration",
        "console_and_workers",
        "until_two_are_there",
        "LockingQueue",
    ],
    covering="one recipe of each module",
)
@pytest.mark.parametrize("recipe", ALONE + TOGETHER)
def test_all_schedules(recipe: Any) -> None:
    played = cast(recipe=recipe, expiries=int(recipe in ALONE), bare=True)
    assert str(explore(played).always()).startswith("proved")


async def ask_until_there(zk: ZooKeeper) -> None:
    """c2 creates a node, and c1 asks for it again and again, with one watcher."""
    if zk.me == "c2":
        await zk.create("/a")
    changed = Watcher()
    while not await zk.exists("/a", watch=changed):
        pass


def test_a_watcher_that_is_used_again_leads_to_no_new_state() -> None:
    found = explore(cast(recipe=ask_until_there, expiries=0, bare=True), states=1_000).always()
    assert str(found).startswith("proved")
