"""Recipes: how many states the checker searches, how many events a lock costs, and our client beside kazoo and aiozk.

The clients take turns on one server of ours, in rounds. The best round of each counts, since other programs can only
make it slower, and the ratio to kazoo should be at least 3. Run: ``make bench ARGS=recipes``; $ROUNDS says how often
each client is measured.
"""

import asyncio
import os
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import aiozk
import uvloop
from kazoo.client import KazooClient

from consensus_lab.check import Falsified, explore
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.connect.recipe_run import run_recipe
from consensus_lab.zookeeper.recipes import locks
from consensus_lab.zookeeper.teaching.simulation import cast
from tests.zookeeper.interop.server import server_process
from tests.zookeeper.teaching.simulation.test_locks import NearReadLock, blind, hasty

ROUNDS = int(os.environ.get("ROUNDS", "5"))
ALONE, PIPELINED, AT_ONCE = 1_000, 5_000, 100


class Search(NamedTuple):
    """A search of the checker, and the most states and seconds that it may take: those of its first version."""

    recipe: Any
    clients: int
    expiries: int
    states: int
    seconds: float
    store: str = ""


SEARCHES = {
    "exclusive lock": Search(locks.exclusive, 3, 0, 5_438, 2),
    "exclusive lock, a session may expire": Search(locks.exclusive, 3, 1, 163_571, 18),
    "with herd, a session may expire": Search(locks.with_herd, 3, 1, 114_851, 11),
    "two readers and a writer, a session may expire": Search(locks.ReadLock, 3, 1, 208_953, 16),
    "fenced store, a session may expire": Search(locks.write_alone, 3, 1, 150_053, 14, "fenced"),
    "wrong: an expired holder writes": Search(locks.write_alone, 2, 1, 957, 0.3, "plain"),
    "wrong: the answer of exists is ignored": Search(blind, 2, 0, 153, 0.1),
    "wrong: a lock that waits only once": Search(hasty, 3, 1, 16_941, 4),
    "wrong: a reader looks one node back": Search(NearReadLock, 3, 0, 1_067, 0.5),
}

Figures = tuple[float, float]
"""Requests a second: one call at a time, and so many under way at once."""


def main() -> None:
    """Print the three tables."""
    print(f"{'searched':48}clients     states  (at most)   seconds  (at most)")
    for name, search in SEARCHES.items():
        states, seconds, verdict = searched(search)
        figures = f"{states:>11,}  {f'({search.states:,})':>9}{seconds:>10.1f}  {f'({search.seconds:g})':>9}"
        print(f"{name:48}{search.clients:>7}{figures}  {verdict}")
    with tempfile.TemporaryDirectory() as folder, server_process(Path(folder), "maxClientCnxns=0") as server:
        for name, recipe in {"one lock, 50 clients": locks.exclusive, "the same with herd": locks.with_herd}.items():
            done = asyncio.run(run_recipe(recipe, f"127.0.0.1:{server.port}", 50, 60.0))
            print(f"{name}: {done.events} events, {done.requests} requests")
        print("getData of 100 bytes         one at a time       100 at once")
        clients: dict[str, Callable[[int], Figures]] = {"kazoo": by_kazoo, "aiozk": by_aiozk, "ours": by_ours}
        measured: dict[str, list[Figures]] = {name: [] for name in clients}
        for _ in range(ROUNDS):
            for name, measure in clients.items():
                measured[name].append(measure(server.port))
        best = {name: tuple(map(max, zip(*rows, strict=True))) for name, rows in measured.items()}
        for name, figures in best.items():
            ratios = [f"{one:>8,.0f}/s ({one / other:4.1f})" for one, other in zip(figures, best["kazoo"], strict=True)]
            print(f"{name:24}{'  '.join(ratios)}")


def searched(search: Search) -> tuple[int, float, str]:
    """The number of states, the processor time, and whether the recipe is right."""
    began = time.process_time()
    played = cast(search.clients, recipe=search.recipe, expiries=search.expiries, store=search.store, bare=True)
    try:
        verdict, result = explore(played).always(), "proved"
    except Falsified as refuted:
        verdict, result = refuted.verdict, "refuted"
    return verdict.progress.distinct, time.process_time() - began, result


def per_second(count: int, began: float) -> float:
    return count / (time.perf_counter() - began)


def by_kazoo(port: int) -> Figures:
    client = KazooClient(f"127.0.0.1:{port}")
    client.start()
    try:
        client.ensure_path("/bench")
        client.set("/bench", bytes(100))
        began = time.perf_counter()
        for _ in range(ALONE):
            client.get("/bench")
        alone = per_second(ALONE, began)
        began = time.perf_counter()
        for _ in range(PIPELINED // AT_ONCE):
            for answer in [client.get_async("/bench") for _ in range(AT_ONCE)]:
                answer.get()
        return alone, per_second(PIPELINED, began)
    finally:
        client.stop()
        client.close()


async def measured(get: Callable[[], Any]) -> Figures:
    """The same with a client of asyncio."""
    began = time.perf_counter()
    for _ in range(ALONE):
        await get()
    alone = per_second(ALONE, began)
    began = time.perf_counter()
    for _ in range(PIPELINED // AT_ONCE):
        await asyncio.gather(*[get() for _ in range(AT_ONCE)])
    return alone, per_second(PIPELINED, began)


def by_aiozk(port: int) -> Figures:
    async def run() -> Figures:
        client = aiozk.ZKClient(f"127.0.0.1:{port}")
        await client.start()
        try:
            return await measured(lambda: client.get("/bench"))
        finally:
            await client.close()

    return uvloop.run(run())


def by_ours(port: int) -> Figures:
    async def run() -> Figures:
        async with connect(f"127.0.0.1:{port}") as zk:
            return await measured(lambda: zk.get("/bench"))

    return uvloop.run(run())


if __name__ == "__main__":
    main()
