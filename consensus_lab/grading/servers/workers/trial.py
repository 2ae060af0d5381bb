"""The live test as a program, and `works_for_real`, which a project's test calls to run it:

    python -m consensus_lab.grading.servers.workers.trial EXERCISE.py

Each kill waits for the moment at which it hurts: a worker dies in `do`, the master with it, and the leading server
while workers store their results.
"""

from __future__ import annotations

import asyncio
import sys
from pathlib import Path
from typing import NoReturn

from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.judged import tally
from consensus_lab.grading.promises.recipes.workers.host import MASTER, WORKER
from consensus_lab.grading.servers.aimed_faults import Failed, last_line_of
from consensus_lab.grading.servers.trial_process import AT_MOST, SIZE, Outcome, begin_trial, judge_and_end, outcome_of
from consensus_lab.grading.servers.workers.process import BEAT, create_nodes, hold_of
from consensus_lab.grading.servers.workers.watch import Member, Watch
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble
from consensus_lab.zookeeper.serve.server_process import ServerProcess

ROLES = {"m1": MASTER, "m2": MASTER, "w1": WORKER, "w2": WORKER, "w3": WORKER}
BATCH = 6  # tasks
OWN_SESSION = 40.0  # seconds


def works_for_real(file: Path) -> None:
    """Run the class `Program` of this file on three real servers. Raises Refuted and NotJudged."""
    __tracebackhide__ = True
    outcome = outcome_of(__name__, [str(file)])
    if outcome.wrong:
        raise Refuted(outcome.wrong)
    tally.update(outcome.counts)


class Trial:
    """Three servers, two masters and three workers. `history` has what was done to them."""

    def __init__(self, file: str, folder: Path) -> None:
        self.file, self.folder = file, folder
        self.ensemble = LocalEnsemble(folder, SIZE, is_temporary=True)
        self.ensemble.prepare()
        self.members: list[Member] = []
        self.history: list[str] = []

    async def judged(self) -> Outcome:
        """Raises PortTaken, and ChildProcessError if the machine has ended a process."""
        self.ensemble.start()
        await self._leader()
        addresses = self.ensemble.connect_string
        async with connect(addresses, OWN_SESSION, patience=AT_MOST) as zk:
            await create_nodes(zk)
            for name, role in ROLES.items():
                self.members.append(Member(name, role, self.file, addresses, self.folder))
            watch = Watch(zk, self.members)
            try:
                await self._submit(watch)
                await watch.until(watch.is_done)
                await self._kill_worker_and_master(watch)
                await self._kill_leader(watch)
            except Failed as failed:
                events = [f"  {number:>4}  {event}" for number, event in enumerate(self.history, 1)]
                return Outcome("\n".join([str(failed), f"  {tr('What happened before:')}", *events]), False, {})
        return Outcome("", False, {"real tasks": len(watch.tasks)})

    async def _submit(self, watch: Watch, *, held: bool = False) -> list[str]:
        """Add tasks. For those that are `held`, `do` does not return until they are released."""
        tasks = [f"t{len(watch.tasks) + number}" for number in range(1, BATCH + 1)]
        self.history.append(tr("the tasks {first} to {last} come", first=tasks[0], last=tasks[-1]))
        for task in tasks:
            if held:
                hold_of(self.folder, task).touch()
            await watch.submit(task)
        return tasks

    def _release(self, tasks: list[str]) -> None:
        for task in tasks:
            hold_of(self.folder, task).unlink()

    async def _kill_worker_and_master(self, watch: Watch) -> None:
        """The next master finds a task of a dead worker, tasks of living ones, and tasks that nobody has."""
        tasks = await self._submit(watch, held=True)
        await watch.until(lambda: any(task in watch.begun for task in tasks))
        task = next(task for task in tasks if task in watch.begun)
        assert watch.master is not None  # or the task would have been begun without a choice
        watch.begun[task].kill()
        watch.master.kill()
        killed = "the worker {worker} is killed while it does {task}, and so is the master {master}"
        self.history.append(tr(killed, worker=watch.begun[task].name, task=task, master=watch.master.name))
        self._release(tasks)
        await watch.until(watch.is_done)

    async def _kill_leader(self, watch: Watch) -> None:
        """The leader is frozen before the workers finish, so their writes are on their way when it is killed."""
        tasks = await self._submit(watch, held=True)
        await watch.until(lambda: any(task in watch.begun for task in tasks))
        leader = await self._leader()
        leader.freeze()
        self._release(tasks)
        await asyncio.sleep(3 * BEAT)  # only the aim depends on this, and no verdict
        leader.kill()
        self.history.append(tr("the leading server {sid} is killed", sid=leader.sid))
        await self._submit(watch)
        await watch.until(watch.is_done)

    async def _leader(self) -> ServerProcess:
        servers = list(self.ensemble.servers.values())
        while True:
            roles = [await server.look() for server in servers]
            for server in (server for server in servers if server.has_failed):
                raise ChildProcessError(last_line_of(server))
            if sorted(roles) == ["follower", "follower", "leader"]:
                return servers[roles.index("leader")]
            await asyncio.sleep(BEAT)

    def end(self) -> None:
        for member in self.members:
            member.kill()
        self.ensemble.kill()


def main(file: str) -> NoReturn:
    trial = Trial(file, begin_trial())
    # It gives up before the grader does, so that it can still end its servers.
    judge_and_end(lambda: asyncio.run(asyncio.wait_for(trial.judged(), AT_MOST - 30)), trial.end, trial.folder)


if __name__ == "__main__":
    main(sys.argv[1])
