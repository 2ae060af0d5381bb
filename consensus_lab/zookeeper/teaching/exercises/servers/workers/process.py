"""Runs a student's master or worker on a real server:

    python -m consensus_lab.zookeeper.teaching.exercises.servers.workers.process exercise.py master 127.0.0.1:2181

When started by hand, it prints each call of `choose` and `do`. The grader adds two arguments, a name and a folder.
The process then appends these calls to its "diary", a log file in that folder, and ends when its input is closed.
"""

import asyncio
import json
import os
import sys
import traceback
from collections.abc import Iterable, Sequence
from itertools import count
from pathlib import Path

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import choose as choose_language
from consensus_lab.language.sentences import tr, translated
from consensus_lab.net.platforms.processes import follow_input
from consensus_lab.user_code.user_modules import load_class
from consensus_lab.zookeeper.client import ZooKeeper
from consensus_lab.zookeeper.connect import NoServer, connect
from consensus_lab.zookeeper.connect.recipe_run import OURS
from consensus_lab.zookeeper.recipes.exactly_once import create_once
from consensus_lab.zookeeper.teaching.exercises.recipes.workers import COUNT, MASTER, RESULTS, TASKS, WORKER, chosen

SESSION = 8.0
"""The session timeout in seconds, for which the others wait for a killed process. On a busy machine, a shorter session
would often expire by accident."""
BEAT = 0.1  # seconds between two heartbeats, and between two polls
BY_HAND = 2.0  # seconds that `do` takes in a process that was started by hand, so that there is time to kill it

# Each entry of a diary is a JSON list that begins with one of these words.
CHOSE = "chose"  # followed by the task and the worker
BEGAN = "began"  # followed by the task
FINISHED = "finished"  # followed by the task and its result
ENDED = "ended"  # followed by the reason why the program has ended
CONNECTED = "connected"  # a heartbeat


def hold_of(folder: Path, task: str) -> Path:
    """The path of a file by which the grader keeps a task in progress: `do` does not return while it exists."""
    return folder / f"{task}.hold"


async def create_nodes(zk: ZooKeeper) -> None:
    """Create the three nodes of the handout, unless they exist."""
    for path, data in ((TASKS, b""), (RESULTS, b""), (COUNT, b"0")):
        await create_once(zk, path, data)


class Host:
    """Provides the callbacks `choose` and `do` for the student's program, and logs their calls for the grader.

    Each call is logged before the program can act on its result.
    """

    def __init__(self, name: str, folder: Path | None) -> None:
        self.name = name
        self.folder = folder  # the grader's folder; None if the process was started by hand
        self._calls = count(1)

    def note(self, *words: str) -> None:
        """Append an entry to this process's log file for the grader, its "diary". Without a grader, print the entry."""
        if self.folder is None:
            print(*words, flush=True)
            return
        with (self.folder / f"{self.name}.diary").open("a", encoding="utf-8") as diary:
            diary.write(json.dumps(words) + "\n")

    def choose(self, task: str, workers: Iterable[str]) -> str:
        """The master's callback: choose one of these workers for the task, taking them in turn."""
        worker = chosen(workers, next(self._calls))
        self.note(CHOSE, task, worker)
        return worker

    async def do(self, task: str, data: bytes) -> bytes:
        """The worker's callback: pretend to work on a task for a while, and return a result that is unique."""
        self.note(BEGAN, task)
        is_by_hand = self.folder is None  # Only the grader passes a folder. A person needs time to watch and kill.
        await asyncio.sleep(BY_HAND if is_by_hand else BEAT)
        # The grader can keep the task in progress by creating a file, which we have to poll.
        while self.folder is not None and hold_of(self.folder, task).exists():  # noqa: ASYNC110 - a file has no event
            await asyncio.sleep(BEAT)
        result = f"{self.name}#{next(self._calls)}"
        self.note(FINISHED, task, result)
        return result.encode()

    async def beat(self, zk: ZooKeeper) -> None:
        """Write heartbeats, which show the grader that this process gets CPU time and is connected to a server."""
        while self.folder is not None:  # Without the grader's folder, nobody reads heartbeats.
            if zk.connected:
                self.note(CONNECTED)
            await asyncio.sleep(BEAT)

    async def run(self, program: type, role: str, servers: str) -> str:
        """Run the student's class in this role. Returns why it has ended, which it never should.

        Raises NoServer or BadInput.
        """
        is_by_hand = self.folder is None
        # How many seconds to wait for a server. The grader has its own time limit, so ours must not end first.
        patience = SESSION if is_by_hand else 3600
        async with connect(servers, SESSION, patience=patience, name=self.name) as zk:
            heartbeats = asyncio.create_task(self.beat(zk))
            try:
                if is_by_hand:
                    await create_nodes(zk)
                if role == MASTER:
                    await program(zk).master(self.choose)
                else:
                    await program(zk).worker(self.do)
            except Exception as error:
                return _describe_error(role, error)
            finally:
                heartbeats.cancel()
        over = "{method} has returned in {client}. It must run forever, because more tasks may arrive."
        return tr(over, method=role, client=self.name)


def _describe_error(role: str, error: Exception) -> str:
    """Say what the student's program has raised, and in which line of the student's code."""
    description = f"{type(error).__name__}: {translated(str(error))}"
    frames = traceback.extract_tb(error.__traceback__)
    student_frames = [frame for frame in frames if not frame.filename.startswith(OURS)]  # OURS is our folder
    if student_frames:
        innermost = student_frames[-1]
        description += tr(" ({file}, line {line})", file=Path(innermost.filename).name, line=innermost.lineno)
    return tr("{rule} raised {error}", rule=f"Program.{role}", error=description)


def main(arguments: Sequence[str]) -> int:
    """Run one master or worker. Returns the exit code, which is never 0, because the program should not end."""
    choose_language()
    if len(arguments) not in (3, 5) or arguments[1] not in (MASTER, WORKER):
        print(tr("Give three arguments: your file, master or worker, and the servers' addresses."), file=sys.stderr)
        return 2
    file, role, servers, *grader_arguments = arguments
    if grader_arguments:
        name, folder = grader_arguments
        host = Host(name, Path(folder))
        follow_input(on_end=lambda: os._exit(1))  # End when the grader closes our input, or dies.
    else:
        host = Host(f"{role}{os.getpid()}", folder=None)
    try:
        program = load_class(f"{file}:Program")
        reason = asyncio.run(host.run(program, role, servers))
        host.note(ENDED, reason)
    except (BadInput, NoServer) as error:
        print(translated(str(error)), file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130  # the usual exit code after Ctrl+C
    return 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
