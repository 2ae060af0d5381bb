"""The process around a student's program: it gives a master its `choose`, and a worker its `do`."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, NamedTuple

from consensus_lab.zookeeper.simulation.called import Caller

TASKS, RESULTS, COUNT = "/tasks", "/results", "/count"
MASTER, WORKER = "master", "worker"
ECHO = b"echo "  # if the data of a task begins with this, its result is the rest


@dataclass(frozen=True)
class Chose:
    """`worker` is empty if none was offered."""

    task: str
    offered: tuple[str, ...]
    worker: str


class Began(NamedTuple):
    """The arguments of `do`. It is the only note that is a tuple: by that a report knows that `do` is running."""

    task: str
    data: bytes


@dataclass(frozen=True)
class Finished:
    task: str
    result: bytes


def chosen(offered: Iterable[str], turn: int) -> str:
    """The workers take turns, so a master that asks again for the same task gets another one."""
    names = sorted(offered)
    return names[turn % len(names)] if names else ""


def process_of(worker: object) -> str:
    """The process that has or had this `zk.me`."""
    return worker.partition("-")[0] if isinstance(worker, str) else ""


class Host(Caller):
    """Notes each call of `choose` and `do`."""

    async def master(self, program: Any) -> None:
        def choose(task: str, workers: Iterable[str]) -> str:
            offered = tuple(workers)
            worker = chosen(offered, len(self.notes) + int(process_of(self.zk.me)[1:]) - 1)  # masters disagree
            self.notes.append(Chose(task, offered, worker))
            return worker

        await program.master(choose)

    async def worker(self, program: Any) -> None:
        async def do(task: str, data: bytes) -> bytes:
            self.notes.append(Began(task, data))
            result = f"{self.zk.me}#{len(self.notes) // 2 + 1}".encode()
            await self.zk.sleep(0.1)
            result = data.removeprefix(ECHO) if data.startswith(ECHO) else result
            self.notes.append(Finished(task, result))
            return result

        await program.worker(do)
