"""Runs servers in this process, each on its own event loop and thread. Recipes, tests and the site use it.

Use it when you need to inspect the server's objects. To kill or pause a server, use `faults/child.py` instead.
"""

import asyncio
import threading
import time
from collections.abc import Coroutine, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import Any

from consensus_lab.net.platforms.event_loop import fastest_loop, run_on
from consensus_lab.zookeeper.serve.configuration.config import Config, read_config
from consensus_lab.zookeeper.serve.ensemble.member import Member
from consensus_lab.zookeeper.serve.errors import ServeError
from consensus_lab.zookeeper.serve.foreground import Started
from consensus_lab.zookeeper.serve.layout import Layout, write_zoo_cfg
from consensus_lab.zookeeper.serve.standalone import Standalone

PATIENCE = 120.0
"""Seconds to wait for a server to start, answer or end, before that counts as a failure."""
POLL_INTERVAL = 0.05
"""Seconds between two checks of whether an ensemble has a leader."""


class BackgroundServer:
    """A server in its own thread, which starts serving as soon as it is created.

    `prepare` is called in that thread once the server has started. `failure` says why the server could not start, or
    why it had to stop.
    """

    def __init__(self, config: Config, prepare: Started | None = None) -> None:
        self.failure: ServeError | None = None
        self._started = threading.Event()
        self._thread = threading.Thread(target=lambda: run_on(fastest_loop, self._serve(config, prepare)))
        self._thread.start()
        if not self._started.wait(PATIENCE):
            raise TimeoutError("the server did not start")

    async def _serve(self, config: Config, prepare: Started | None) -> None:
        """Start the server, and serve until it ends. This runs in the server's thread."""
        self._loop = asyncio.get_running_loop()
        self.server = Standalone(config) if config.ensemble is None else Member(config)
        try:
            await self.server.start()
            if prepare is not None:
                prepare(self.server)  # the caller's hook, which runs before the constructor returns
            self._started.set()
            await self.server.ended.wait()
            self.failure = self.server.failure
        except ServeError as error:
            self.failure = error
        finally:
            await self.server.stop()
            self._started.set()  # the constructor must return even if the start has failed

    @property
    def port(self) -> int:
        """The port for clients."""
        return self.server.client_port

    def ask[T](self, coroutine: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine on the server's loop, and return its result."""
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop).result(PATIENCE)

    def wait(self) -> None:
        """Wait until the server has ended by itself."""
        self._thread.join(PATIENCE)
        if self._thread.is_alive():
            raise TimeoutError("the server did not end")

    def stop(self) -> None:
        with suppress(RuntimeError):  # the loop is closed: the server has ended by itself
            self._loop.call_soon_threadsafe(self.server.ended.set)
        self.wait()


def config_in(folder: Path, *lines: str) -> Config:
    """Write a zoo.cfg with these extra lines into `folder`, and return its configuration.

    The server keeps its data in `folder`/data, listens on a free loopback port, allows all four-letter words, and has
    no admin server.
    """
    folder.mkdir(parents=True, exist_ok=True)
    return read_config(write_zoo_cfg(folder, port=0, lines=lines))


@contextmanager
def serving(folder: Path, *lines: str, prepare: Started | None = None) -> Iterator[BackgroundServer]:
    """Run a server on `folder`/data, with these extra lines in zoo.cfg. Raises ServeError if it cannot start."""
    background = BackgroundServer(config_in(folder, *lines), prepare)
    try:
        if background.failure is not None:
            raise background.failure
        yield background
    finally:
        background.stop()


@contextmanager
def serving_together(folder: Path, size: int, *lines: str) -> Iterator[list[BackgroundServer]]:
    """Run an ensemble, in which each server has its own folder. The block begins when all of them serve clients.

    Raises ServeError if a server cannot start, and TimeoutError if no leader is elected.
    """
    with closing(Layout(folder, size)) as layout, ExitStack() as stack:
        layout.choose_members()
        layout.create(lines=())  # makes the folders; `serving` then writes each zoo.cfg anew
        config_lines = ("initLimit=10", "syncLimit=5", *layout.members, *lines)
        servers = [stack.enter_context(serving(layout.home_of(sid), *config_lines)) for sid in layout.sids]

        deadline = time.monotonic() + PATIENCE
        while any(_is_looking(background.server) for background in servers):
            if time.monotonic() > deadline:
                raise TimeoutError("the servers did not elect a leader")
            time.sleep(POLL_INTERVAL)
        yield servers


def _is_looking(server: Standalone) -> bool:
    """Return whether this server is a member of an ensemble that has not joined a leader yet."""
    return isinstance(server, Member) and server.mode == "looking"
