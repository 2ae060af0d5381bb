"""Workers and their console: every worker carries out every command.

All clients can read each worker's progress. The recipe does not guarantee that a
command is carried out exactly once: a worker that crashes before it writes its progress
repeats the command. Each command has a number, by which a program can notice this.
"""

from collections.abc import Awaitable, Callable
from contextlib import suppress

from consensus_lab.zookeeper.client import (
    BadVersionError,
    NodeExistsError,
    NoNodeError,
    Watcher,
    ZooKeeper,
    again,
    enter,
    leave,
)
from consensus_lab.zookeeper.recipes.basics import (
    children_of,
    is_real,
    next_number,
    tidy,
)
from consensus_lab.zookeeper.recipes.exactly_once import append_once, number

NODES = ("/commands", "/progress")
"""The nodes that the recipes of this file need."""

Do = Callable[[int, bytes], Awaitable[object]]
"""A function that carries out a command. It gets the command's number and text."""


async def give_command(zk: ZooKeeper, path: str, text: bytes) -> None:
    """The console, which sends commands."""
    parent = tidy(path)
    # This creates one sequential node, even if the answer is lost. To find that out, it
    # also creates a receipt, which lies `beside` the parent and not among the commands.
    await append_once(zk, f"{parent}/command-", [text], beside=parent)


class Worker:
    """Executes each command in turn, and records its progress in a persistent node that
    outlives its session.
    """

    def __init__(self, zk: ZooKeeper, commands: str, progress: str, name: str) -> None:
        self.zk = zk
        self.commands = tidy(commands)
        self.mine = tidy(f"{progress}/{name}")  # The node with this worker's progress.

    async def last_done(self) -> int:
        """The number of the last command that this worker has recorded, or -1 if there
        is none yet.
        """
        try:
            data, _ = await again(self.zk.get, self.mine)
        except NoNodeError:
            return -1
        return int(data)

    async def next_command(self) -> str:
        """Wait until there is a command that is not done yet, and return its name."""
        last = await self.last_done()
        while True:
            with Watcher() as changed:
                names = await children_of(self.zk, self.commands, watch=changed)
                # This check costs requests, and is needed only on real servers.
                if names and last >= 0 and is_real(self.zk):
                    await self._refuse_old_progress(last)
                later = [name for name in names if number(name) > last]
                if later:
                    return min(later, key=number)
                await changed

    async def _refuse_old_progress(self, last: int) -> None:
        """Raise NoNodeError if the progress does not belong to the present commands.

        If somebody deletes the commands' parent and creates it again, the numbers begin
        at 0 again. This worker would then skip the new commands as if they were done.
        """
        parent = await again(self.zk.exists, self.commands)
        progress = await again(self.zk.exists, self.mine)
        if not parent:
            return
        is_parent_newer = not progress or parent.czxid > progress.mzxid
        # The number `last` must have been given out by this parent.
        if is_parent_newer or next_number(parent) <= last:
            raise NoNodeError(
                f"{self.commands}: somebody has deleted this node or the worker's "
                f"progress since command {last}. To do all commands that are there "
                f"now, delete {self.mine} if it exists, and call again"
            )

    async def do_next(self, do: Do) -> None:
        """Execute the next command, and then record that it is done."""
        name = await self.next_command()
        text, _ = await again(self.zk.get, f"{self.commands}/{name}")
        await do(number(name), text)
        await self.note(number(name))

    async def note(self, done: int) -> None:
        """Record that this worker has carried out all commands up to number `done`.

        The recorded number never decreases. A worker that was paused and replaced may
        still be running, and it must not undo the progress of its successor.
        """
        data = str(done).encode()
        while True:
            try:
                await again(self.zk.create, self.mine, data, makepath=True)
                return
            except NodeExistsError:
                recorded, stat = await again(self.zk.get, self.mine)
            if int(recorded) >= done:
                return
            # If somebody has written since the read, the loop begins again.
            with suppress(BadVersionError):
                await again(self.zk.set, self.mine, data, stat.version)
                return

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """c1 sends three commands, and all other clients carry them out.

        A restarted worker continues after its last command.
        """
        if zk.me.startswith("c1"):
            for text in (b"copy", b"check", b"delete"):
                await give_command(zk, "/commands", text)
            return
        # After a restart c2 is called c2-2, but it is the same worker.
        worker = cls(zk, "/commands", "/progress", zk.me.partition("-")[0])
        done: list[int] = []

        async def do(number: int, text: bytes) -> None:
            assert number not in done, f"{zk.me} does command {number} twice"
            # These two stand for the work, during which other clients may act.
            await enter(f"{zk.me} does command {number}")
            await leave(f"{zk.me} does command {number}")
            done.append(number)

        while await worker.last_done() < 2:  # The commands have the numbers 0, 1 and 2.
            await worker.do_next(do)


class ReplacedWorker(Worker):
    """A worker that keeps running although another client has taken its place.

    Both write their progress to the same node.
    """

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """Note two commands. All clients are the same worker."""
        worker = cls(zk, "/commands", "/progress", "worker")
        for done in range(2):
            await worker.note(done)
            noted = await worker.last_done()
            assert noted >= done, f"command {done} is done, and the node says {noted}"


# -- to be run, stepped through and checked --------------------------------------------


async def console_and_workers(zk: ZooKeeper) -> None:
    """c1 gives a command, and all others do it."""
    if zk.me.startswith("c1"):
        await give_command(zk, "/commands", b"restart")
        return

    async def do(number: int, text: bytes) -> None:
        # These two stand for the work. The simulator shows it, and other clients may
        # act in between.
        await enter(f"{zk.me} does command {number}")
        await leave(f"{zk.me} does command {number}")

    await Worker(zk, "/commands", "/progress", zk.me).do_next(do)
