"""Tests a student's master and workers on three real servers, while some of them are killed.

A project's test calls `works_for_real`, which runs this module as a program:

    python -m consensus_lab.zookeeper.teaching.exercises.servers.workers.trial EXERCISE.py

Each kill waits for the moment at which it hurts most. A worker is killed inside `do`, together with the master. Later,
the leading server is killed while workers are storing their results.
"""

import asyncio
import json
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NoReturn

from consensus_lab.installation import python_command
from consensus_lab.language.sentences import tr
from consensus_lab.net.platforms.processes import start_apart
from consensus_lab.zookeeper.client import ConnectionLoss, NoNodeError, SessionExpiredError, ZooKeeper
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble, ServerProcess
from consensus_lab.zookeeper.teaching.exercises.recipes.workers import COUNT, MASTER, RESULTS, TASKS, WORKER, promises
from consensus_lab.zookeeper.teaching.exercises.servers.trial_process import (
    ENSEMBLE_SIZE,
    TRIAL_TIME_LIMIT,
    Failed,
    TrialOutcome,
    begin_trial,
    judge_and_end,
    last_line_of,
    passes,
)
from consensus_lab.zookeeper.teaching.exercises.servers.workers import process
from consensus_lab.zookeeper.teaching.exercises.servers.workers.process import BEAT, create_nodes, hold_of

ROLES = {"m1": MASTER, "m2": MASTER, "w1": WORKER, "w2": WORKER, "w3": WORKER}
BATCH = 6  # the number of tasks that are submitted together
OWN_SESSION = 40.0  # the session timeout of the grader's own client, in seconds


def works_for_real(file: Path) -> None:
    """Run the class `Program` of this file on three real servers. Raises Refuted and NotJudged."""
    __tracebackhide__ = True
    passes(__name__, [str(file)])  # runs this module as a program, and fails if that reports a problem


class WorkersTrial:
    """Three servers, two masters and three workers. `history` has what was done to them."""

    def __init__(self, file: str, folder: Path) -> None:
        self.file = file
        self.folder = folder
        self.ensemble = LocalEnsemble(folder, ENSEMBLE_SIZE, is_temporary=True)
        self.ensemble.prepare()
        self.members: list[StudentProcess] = []  # the masters and the workers
        self.history: list[str] = []

    async def judged(self) -> TrialOutcome:
        """Run the trial. Raises PortTaken, or ChildProcessError if a process has ended for an outside reason."""
        self.ensemble.start()
        await self._leader()
        addresses = self.ensemble.connect_string
        async with connect(addresses, OWN_SESSION, patience=TRIAL_TIME_LIMIT) as zk:
            await create_nodes(zk)
            for name, role in ROLES.items():
                self.members.append(StudentProcess(name, role, self.file, addresses, self.folder))
            observer = Observer(zk, self.members)
            try:
                await self._submit(observer)
                await observer.until(observer.is_done)
                await self._kill_worker_and_master(observer)
                await self._kill_leader(observer)
            except Failed as failed:
                return TrialOutcome(wrong=self._report(failed), is_unwritten=False, counts={})
        # Nothing went wrong. The grader's summary will say how many tasks the program has carried out.
        return TrialOutcome(wrong="", is_unwritten=False, counts={"real tasks": len(observer.tasks)})

    def _report(self, failed: Failed) -> str:
        """Describe a failure, followed by a numbered list of what came before it."""
        lines = [str(failed), "  " + tr("What happened before:")]
        for number, event in enumerate(self.history, 1):
            lines.append(f"  {number:>4}  {event}")
        return "\n".join(lines)

    async def _submit(self, observer: Observer, *, held: bool = False) -> list[str]:
        """Submit a batch of tasks, and return their names. `held` tasks cannot be finished until `_release`."""
        tasks = [f"t{len(observer.tasks) + number}" for number in range(1, BATCH + 1)]
        self.history.append(tr("the tasks {first} to {last} arrive", first=tasks[0], last=tasks[-1]))
        for task in tasks:
            if held:
                hold_of(self.folder, task).touch()
            await observer.submit(task)
        return tasks

    def _release(self, tasks: list[str]) -> None:
        """Let the workers finish these tasks, by deleting the files that their callback `do` waits on."""
        for task in tasks:
            hold_of(self.folder, task).unlink()

    async def _kill_worker_and_master(self, observer: Observer) -> None:
        """Kill a worker inside `do`, and the master at the same moment.

        The next master finds a task of a dead worker, tasks of living workers, and tasks that nobody has begun.
        """
        tasks = await self._submit(observer, held=True)
        await observer.until(lambda: any(task in observer.begun for task in tasks))
        begun_tasks = [task for task in tasks if task in observer.begun]
        task = begun_tasks[0]
        worker = observer.begun[task]
        master = observer.master
        assert master is not None  # The observer fails if a task is begun before a master has chosen a worker.
        worker.kill()
        master.kill()
        killed = "the worker {worker} is killed while working on {task}, and so is the master {master}"
        self.history.append(tr(killed, worker=worker.name, task=task, master=master.name))
        self._release(tasks)
        await observer.until(observer.is_done)

    async def _kill_leader(self, observer: Observer) -> None:
        """Freeze the leading server before the workers finish, so that their writes are in flight when it is killed."""
        tasks = await self._submit(observer, held=True)  # The workers cannot finish these until `_release`.
        await observer.until(lambda: any(task in observer.begun for task in tasks))
        leader = await self._leader()
        leader.pause()
        self._release(tasks)
        # Give the workers time to send their results. If it is too short, the fault is only milder.
        await asyncio.sleep(3 * BEAT)
        leader.kill()
        self.history.append(tr("the leader, server {sid}, is killed", sid=leader.sid))
        await self._submit(observer)
        await observer.until(observer.is_done)

    async def _leader(self) -> ServerProcess:
        """Wait until one server leads and the other two follow. Returns the leader."""
        servers = list(self.ensemble.servers.values())
        while True:
            roles = [await server.look() for server in servers]  # asks each server for its role
            for server in servers:
                if server.has_failed:
                    raise ChildProcessError(last_line_of(server))
            if sorted(roles) == ["follower", "follower", "leader"]:
                return servers[roles.index("leader")]
            await asyncio.sleep(BEAT)

    def end(self) -> None:
        """Kill all processes and servers."""
        for member in self.members:
            member.kill()
        self.ensemble.kill()


def main(file: str) -> NoReturn:
    """Run the trial as a program, and print its outcome."""
    trial = WorkersTrial(file, begin_trial())

    def judge() -> TrialOutcome:
        # The trial gives up before the grader does, so that it can still stop its servers.
        return asyncio.run(asyncio.wait_for(trial.judged(), TRIAL_TIME_LIMIT - 30))

    judge_and_end(judge, trial.end, trial.folder)


# -- watching the processes --------------------------------------------------------------------------------------------
# Each of the student's processes logs its calls of `choose` and `do`, and its heartbeats, in a file: its "diary".
# `Observer` polls the tree and these diaries, checks them, and waits for conditions.
#
# A correct program must pass even on a very busy machine, where a session may expire at any time. So only requirements
# that do not depend on sessions are checked. The time limit counts polls instead of seconds, and a poll counts only if
# the servers have answered it and every process has written to its diary since the last poll that counted. The count
# restarts whenever a task makes progress. It also restarts when the grader's own connection is lost, because a new
# leader gives every session its full timeout again.

PATIENCE = 300
"""The polls without progress after which a wait fails. They take 30 seconds or more: over three session timeouts."""


class StudentProcess:
    """One master or worker, which runs the student's program in a process of its own."""

    def __init__(self, name: str, role: str, file: str, servers: str, folder: Path) -> None:
        self.name = name
        self.role = role
        self.is_killed = False
        self._diary = folder / f"{name}.diary"
        self._diary.touch()
        self._bytes_read = 0
        # `process` is the module that runs the student's program as a master or a worker.
        command = python_command(
            "-m", process.__name__, file, role, servers, name, str(folder), with_working_folder=True
        )
        self.process = start_apart(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def kill(self) -> None:
        self.is_killed = True
        self.process.kill()
        self.process.wait()

    def news(self) -> Iterator[list[str]]:
        """Yield the entries that the process has added to its diary since the last call, such as ["began", "t1"]."""
        with self._diary.open("rb") as diary:
            diary.seek(self._bytes_read)
            for line in diary:
                if line.endswith(b"\n"):  # Otherwise, the process is still writing this line.
                    self._bytes_read += len(line)
                    yield json.loads(line)


class Observer:
    """What the grader knows about the tasks. Every method that waits may raise Failed."""

    def __init__(self, zk: ZooKeeper, members: list[StudentProcess]) -> None:
        self.zk = zk
        self.members = members
        self.tasks: list[str] = []
        self.results: dict[str, bytes] = {}  # the children of /results at the last poll
        self.count = 0  # the number in /count at the last poll
        self.master: StudentProcess | None = None  # the process that has called `choose` last
        self.begun: dict[str, StudentProcess] = {}  # the last worker that has begun each task
        self._chosen: set[tuple[str, str]] = set()  # (worker, task) for each call of `choose`
        self._finished: set[tuple[str, bytes]] = set()  # (task, result) for each call of `do` that has returned
        self._alive: set[str] = set()  # the processes that have written an entry since the last poll that counted

    async def submit(self, task: str) -> None:
        """Create a task, and try again if the connection is lost.

        The first try may have succeeded, and the task may even be done and deleted by now. So the same transaction also
        creates the node /submitted-TASK, which stays, and makes any later try fail.
        """
        self.tasks.append(task)
        while True:
            try:
                transaction = self.zk.transaction()
                transaction.create(f"/submitted-{task}")
                transaction.create(f"{TASKS}/{task}", b"job")
                await transaction.commit()
                return
            except ConnectionLoss:
                continue
            except SessionExpiredError:
                await self.zk.restart()

    async def until(self, condition: Callable[[], bool]) -> None:
        """Poll until the condition holds. Raises Failed if the tasks make no progress for too long."""
        idle_polls = 0
        while True:
            progress_before = self._progress()
            is_answered = await self._poll()
            if is_answered and condition():
                return
            if not is_answered or self._progress() != progress_before:
                idle_polls = 0
            elif all(member.is_killed or member.name in self._alive for member in self.members):
                # Every process has logged a heartbeat, so it has had the CPU time and the connection to make progress.
                idle_polls += 1
                self._alive.clear()
            if idle_polls > PATIENCE:
                raise Failed(self._describe_stall())
            await asyncio.sleep(BEAT)

    def _progress(self) -> tuple[int, int, int]:
        """Return how many tasks are begun, how many have a result, and how many are counted."""
        return len(self.begun), len(self.results), self.count

    def is_done(self) -> bool:
        """Whether every task has a result and is counted."""
        return self.count == len(self.results) == len(self.tasks)

    def _describe_stall(self) -> str:
        """Say that the tasks make no progress. The first word is the name of the requirement that this breaks."""
        open_tasks = [task for task in self.tasks if task not in self.results]
        return tr(
            "DONE: all processes have a server, but nothing is happening anymore. Tasks without a result: {tasks}. "
            "/count is {count} but should reach {all}.",
            tasks=", ".join(open_tasks) or "-",
            count=self.count,
            all=len(self.tasks),
        )

    async def _poll(self) -> bool:
        """Read and check the tree and the processes' diaries (logs). Returns False if no server has answered.

        The processes keep running while we read. A call of `do` causes a result, and a result causes the count to rise.
        We read these in the opposite order, so that we never see an effect without its cause and take that for a bug.
        """
        try:
            await self.zk.sync("/")
            count_data, _ = await self.zk.get(COUNT)
            names = await self.zk.get_children(RESULTS)
            nodes = await asyncio.gather(*(self.zk.get(f"{RESULTS}/{name}") for name in names))
        except ConnectionLoss:
            return False
        except SessionExpiredError:
            await self.zk.restart()
            return False
        except NoNodeError as error:
            # FINAL is the name of the requirement that this breaks.
            raise Failed(tr("FINAL: the node {path} was deleted.", path=error)) from None
        self._read_diaries()

        results = {name: data for name, (data, _stat) in zip(names, nodes, strict=True)}
        self._check_results(results)
        # The module `promises` words the violation of each requirement.
        complaint = promises.wrong_count(count_data, before=self.count, results=len(results))
        if complaint:
            raise Failed(complaint)
        self.results = results
        self.count = int(count_data)
        return True

    def _check_results(self, results: dict[str, bytes]) -> None:
        """Require that no earlier result has changed, and that each result was returned by a call of `do`."""
        for task, earlier_result in self.results.items():
            if results.get(task) != earlier_result:
                raise Failed(promises.not_final(task))
        for task, result in results.items():
            if (task, result) not in self._finished:
                raise Failed(promises.invented_result(task, result))

    def _read_diaries(self) -> None:
        """Read the new entries in all diaries (logs), and require that only chosen workers have begun tasks."""
        # A master chooses a worker before that worker begins. If we read the workers' logs first, every "began" that
        # we see already has its "chose" in a master's log.
        workers = [member for member in self.members if member.role == WORKER]
        masters = [member for member in self.members if member.role == MASTER]
        newly_begun = []
        for member in workers + masters:
            newly_begun += self._read_diary(member)
        for worker, task in newly_begun:
            if (worker, task) not in self._chosen:
                raise Failed(promises.not_chosen(worker, task))

    def _read_diary(self, member: StudentProcess) -> list[tuple[str, str]]:
        """Record the new entries in one process's diary. Returns (worker, task) for each task that it has begun."""
        # We check this before reading. If the process has ended, we then also see its last entry, which may say why.
        has_ended = not member.is_killed and member.process.poll() is not None
        newly_begun = []
        for entry in member.news():
            self._alive.add(member.name)
            match entry:  # The module `process` defines the words with which an entry begins.
                case [process.ENDED, reason]:
                    raise Failed(f"{member.name}: {reason}")
                case [process.CHOSE, task, worker]:
                    self.master = member
                    self._chosen.add((promises.process_of(worker), task))
                case [process.BEGAN, task]:
                    self.begun[task] = member
                    newly_begun.append((member.name, task))
                case [process.FINISHED, task, result]:
                    self._finished.add((task, result.encode()))
        if has_ended:
            raise ChildProcessError(f"{member.name} has ended with the code {member.process.returncode}")
        return newly_begun


if __name__ == "__main__":
    main(sys.argv[1])
