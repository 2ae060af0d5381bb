"""Runs a finished program on a free board: c1 is a master, c2 and c3 are workers, and c4 submits a few tasks."""

from contextlib import suppress
from typing import Any

from consensus_lab.zookeeper.client import NodeExistsError, again
from consensus_lab.zookeeper.teaching.exercises.recipes.workers import COUNT, MASTER, RESULTS, TASKS, WORKER
from consensus_lab.zookeeper.teaching.exercises.recipes.workers.promises import Host, process_of
from consensus_lab.zookeeper.teaching.simulation.messages import Call

ROLES = (MASTER, WORKER, WORKER, "submit")
"""The method that each of the first four clients calls. Further clients take the same roles again."""
TASK_NAMES = ("t1", "t2", "t3")


class Crew(Host):
    """Lets each client begin its role by itself. Stored traces name this class."""

    def first_call(self) -> Call:
        client_number = int(process_of(self.zk.me)[1:])  # 2 for the client c2
        return Call(ROLES[(client_number - 1) % len(ROLES)], (), ())

    async def make(self, call: Call) -> object:
        """The handout promises that its three nodes exist, so the first client to come creates them."""
        await self._ensure(TASKS, b"")
        await self._ensure(RESULTS, b"")
        await self._ensure(COUNT, b"0")
        return await super().make(call)

    async def submit(self, program: Any) -> None:
        for name in TASK_NAMES:
            await self._ensure(f"{TASKS}/{name}", b"work")

    async def _ensure(self, path: str, data: bytes) -> None:
        with suppress(NodeExistsError):
            await again(self.zk.create, path, data)
