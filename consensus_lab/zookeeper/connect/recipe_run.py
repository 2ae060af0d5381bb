"""Runs one recipe in many clients at once on a real server, and checks that critical sections do not overlap."""

import asyncio
import re
import time
import traceback
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import consensus_lab
from consensus_lab.language.sentences import counted, tr
from consensus_lab.zookeeper.client import ZooKeeper
from consensus_lab.zookeeper.client.critical_section import OBSERVER
from consensus_lab.zookeeper.client.recipe_files import declared
from consensus_lab.zookeeper.connect.client import connect

# Two of the ways in which a client's recipe can end, in the words of the summary.
DONE = "done"
LATE = "not done in time"
CANCEL_TIMEOUT = 1.0
"""The seconds that a cancelled recipe gets for its last requests, before it is cancelled again."""
MOST_NAMED = 10
"""Up to this number of clients, the summary lists their names."""

NOT_AWAITED = re.compile(r"'(_asyncio\.Future|Answer|coroutine)'")
"""Finds the types that Python's error messages name when a program has forgotten an `await`."""
OURS = str(Path(consensus_lab.__file__).parent)
"""The folder of this package. It tells our frames in a traceback from those of the user's code."""

Recipe = Callable[[ZooKeeper], Awaitable[object]]


@dataclass
class RecipeRun:
    """The result of a run. `show` is called with a line whenever a client enters or leaves a critical section."""

    show: Callable[[str], None]
    start_time: float = field(default_factory=time.monotonic)
    inside: dict[str, list[str]] = field(default_factory=dict)  # The clients that are in each critical section.
    turns: Counter[str] = field(default_factory=Counter)  # How often each critical section was entered.
    overlaps: dict[str, str] = field(default_factory=dict)  # For each critical section, a report of its first overlap.
    endings: dict[str, str] = field(default_factory=dict)  # For each client, how its recipe has ended.
    failed: bool = False  # Whether any recipe has raised an error.
    took: float = 0.0  # The seconds that the whole run took.
    highest_token: int = -1  # The highest fencing token that any client has passed to `Observer.write`.
    events: int = 0  # The watch events of all clients together.
    requests: int = 0  # The requests of all clients together.

    @property
    def seconds(self) -> float:
        """The time since the run has begun."""
        return time.monotonic() - self.start_time

    @property
    def succeeded(self) -> bool:
        """Whether every recipe finished, and no critical section had two clients at once."""
        return not (self.overlaps or self.failed or self.late)

    @property
    def late(self) -> list[str]:
        """The clients that did not finish in time."""
        return [client for client, ending in self.endings.items() if ending == LATE]

    def log(self, sentence: str) -> None:
        """Show a line with the seconds since the start of the run."""
        self.show(f"{self.seconds:8.3f} s  {sentence}")

    def summary(self) -> Iterator[str]:
        """Yield the result in a few lines: how the clients have ended, the totals, and the critical sections."""
        yield from self._ending_lines()
        yield tr(
            "{clients}, {events}, {requests} in {seconds:.3f} s",
            clients=counted(len(self.endings), "client"),
            events=counted(self.events, "event"),
            requests=counted(self.requests, "request"),
            seconds=self.took,
        )
        for name, times_entered in self.turns.items():  # for each critical section
            if times_entered == 1:
                yield tr("only one client had {name}", name=name)
                continue
            line = tr("{name} was held {times}", name=name, times=counted(times_entered, "time"))
            if name not in self.overlaps:
                line += tr(", never by two at once")
            yield line
        yield from self.overlaps.values()

    def _ending_lines(self) -> Iterator[str]:
        """Yield one line for each way in which clients have ended, such as ``c1, c3: done``."""
        clients_by_ending: dict[str, list[str]] = {}
        for client, ending in self.endings.items():
            clients_by_ending.setdefault(ending, []).append(client)
        # All other endings were translated when they were recorded.
        translations = {DONE: tr(DONE), LATE: tr(LATE)}
        for ending, clients in clients_by_ending.items():
            names = ", ".join(clients) if len(clients) <= MOST_NAMED else counted(len(clients), "client")
            yield f"{names}: {translations.get(ending, ending)}"


@dataclass
class Observer:
    """Gets one client's calls of `enter`, `leave` and `write`, and records them in the run."""

    run: RecipeRun
    client: str

    async def enter(self, name: str) -> None:
        """Record that the client enters the critical section with this name, and report if another client is inside."""
        inside = self.run.inside.setdefault(name, [])
        inside.append(self.client)
        self.run.turns[name] += 1
        self.run.log(tr("{client} enters {name}", client=self.client, name=name))
        if len(inside) > 1:
            clients = tr(" and ").join(inside)
            overlap = tr("{clients} hold {name} at the same time", clients=clients, name=name)
            self.run.overlaps.setdefault(name, overlap)
            self.run.log(overlap)

    async def leave(self, name: str) -> None:
        """Record that the client leaves the critical section with this name."""
        inside = self.run.inside.get(name, [])
        if self.client in inside:
            inside.remove(self.client)
        self.run.log(tr("{client} leaves {name}", client=self.client, name=name))

    async def write(self, text: str, token: int) -> bool:
        """Simulate a write to a store that checks fencing tokens, and return whether the store accepts it.

        The store rejects a token that is lower than one that it has already seen.
        """
        is_accepted = token >= self.run.highest_token
        self.run.highest_token = max(self.run.highest_token, token)
        line = tr("{client} writes {text!r} with number {token}", client=self.client, text=text, token=token)
        if not is_accepted:
            line += tr(": refused, it is too old")
        self.run.log(line)
        return is_accepted


async def run_recipe(
    recipe: Recipe, servers: str, clients: int, seconds: float, show: Callable[[str], None] = lambda line: None
) -> RecipeRun:
    """Connect the clients, run the recipe in each, and stop those that have not finished after `seconds`.

    The nodes that the recipe's file lists in `NODES` are created first. Raises NoServer, and BadInput for an invalid
    server address.
    """
    async with connect(servers) as zk:
        for path in declared(recipe, "NODES", ()):
            await zk.ensure_path(path)

    async with AsyncExitStack() as stack:
        connected: dict[str, ZooKeeper] = {}
        for number in range(1, clients + 1):
            name = f"c{number}"
            connected[name] = await stack.enter_async_context(connect(servers, name=name))

        # Every client counts as late until its recipe has ended.
        run = RecipeRun(show, endings=dict.fromkeys(connected, LATE))
        loop = asyncio.get_running_loop()
        loop.set_exception_handler(lambda _, context: run.log(_describe_unawaited_error(context)))
        tasks = [asyncio.create_task(_run_in_client(recipe, zk, name, run)) for name, zk in connected.items()]
        _, unfinished = await asyncio.wait(tasks, timeout=seconds)
        # One `cancel` may not be enough: a cancelled recipe may release a lock, and wait for a server that is gone.
        while unfinished:
            for task in unfinished:
                task.cancel()
            _, unfinished = await asyncio.wait(unfinished, timeout=CANCEL_TIMEOUT)

        run.took = run.seconds  # the time since the start, which goes on growing in `seconds`
        run.events = sum(zk.events_heard for zk in connected.values())
        run.requests = sum(zk.requests_sent for zk in connected.values())
        return run


async def _run_in_client(recipe: Recipe, zk: ZooKeeper, name: str, run: RecipeRun) -> None:
    """Run the recipe in the client with this name, and record how it ends."""
    # The recipe's calls of `enter`, `leave` and `write` find the observer in this context variable of the task.
    OBSERVER.set(Observer(run, name))
    try:
        # The user's recipe is a coroutine function, or a class with the coroutine `play`.
        play = getattr(recipe, "play", recipe)
        result = await play(zk)
    except Exception as error:
        run.failed = True
        run.endings[name] = tr("raised {error}", error=_describe_error(error))
        run.log(f"{name} {run.endings[name]}")
    else:
        run.endings[name] = DONE if result is None else tr("returned {result!r}", result=result)


def _describe_unawaited_error(context: dict[str, Any]) -> str:
    """Describe an error that asyncio reports because no recipe has awaited the call."""
    error = context.get("exception")
    if error is None:
        return str(context["message"])
    return tr("no recipe has waited for this error: {error}", error=f"{type(error).__name__}: {error}")


def _describe_error(error: Exception) -> str:
    """Describe a recipe's error, with its last line outside this package, and a hint if an `await` is missing."""
    text = f"{type(error).__name__}: {error}"
    frames = traceback.extract_tb(error.__traceback__)
    user_frames = [frame for frame in frames if not frame.filename.startswith(OURS)]
    if user_frames:
        last_frame = user_frames[-1]
        text += tr(" ({file}, line {line})", file=last_frame.filename, line=last_frame.lineno)
    if isinstance(error, TypeError | AttributeError) and NOT_AWAITED.search(str(error)):
        text += tr(": a call to ZooKeeper was used without its answer: write `await` before it")
    return text
