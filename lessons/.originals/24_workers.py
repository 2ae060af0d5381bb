"""Lesson 24_workers: a master and workers on ZooKeeper. README.md describes the
interface, the promises and the stages.

Tasks arrive as children of /tasks. Store each task's result under the same name in
/results, and keep the number of results in /count. All other nodes are up to you. Each
process creates one ``Program(zk)`` and calls one of its two methods.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from consensus_lab.zookeeper.client import (
    BadVersionError,
    ConnectionLoss,
    NodeExistsError,
    NoNodeError,
    SessionExpiredError,
    Watcher,
    ZooKeeper,
    again,
)
from consensus_lab.zookeeper.recipes.exactly_once import commit_once, create_once
from consensus_lab.zookeeper.recipes.locks import Lock


class Program:
    def __init__(self, zk: ZooKeeper) -> None:
        self.zk = zk

    async def master(self, choose) -> None:
        """Assign tasks forever.

        ``choose(task, workers)`` returns the worker that should execute the task.
        """
        raise NotImplementedError(
            "how does the master learn of tasks and of free workers?"
        )

    async def worker(self, do) -> None:
        """Execute tasks forever. ``await do(task, data)`` returns the result."""
        raise NotImplementedError(
            "how does a worker say that it is there, and learn of its task?"
        )
