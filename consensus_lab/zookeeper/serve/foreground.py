"""Runs a server as a process in the foreground until SIGTERM or Ctrl-C, on the fastest event loop available."""

import gc
import logging
import os
import sys
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import TYPE_CHECKING

from consensus_lab.net.platforms.event_loop import fastest_loop, on_stop_signals, run_on, tune_interpreter
from consensus_lab.net.platforms.processes import allow_many_files
from consensus_lab.zookeeper.own_parts import NO_PARTS, OwnParts
from consensus_lab.zookeeper.serve.configuration.config import Config
from consensus_lab.zookeeper.serve.standalone import Standalone
from consensus_lab.zookeeper.serve.storage.recovery import without_collector

if TYPE_CHECKING:
    from consensus_lab.zookeeper.quorum.peer import QuorumPeer

STANDARD_ERROR = 2  # the highest of the standard file descriptors

Started = Callable[[Standalone], None]
"""A callback that gets a server as soon as it has started, before the event loop handles anything else."""


async def _serve(make: Callable[[], Standalone], callbacks: Iterable[Started]) -> None:
    """Serve until SIGTERM or Ctrl-C, or until the server has to stop. Raises ServeError."""
    server = make()
    on_stop_signals(server.ended.set)
    try:
        with without_collector():
            await server.start()
            gc.freeze()  # most of the loaded tree stays forever, so the garbage collector need never scan it
        for callback in callbacks:
            callback(server)
        await server.ended.wait()
    finally:
        await server.stop()
    if server.failure is not None:
        raise server.failure


def run(
    config: Config,
    peer: type[QuorumPeer] | None = None,
    recording: Path | None = None,
    started: Started = lambda server: None,
    requests: Path | None = None,
    parts: OwnParts = NO_PARTS,
) -> None:
    """Run a server in the foreground until it ends, on uvloop if the extra `fast` is installed.

    For a member of an ensemble, `peer` is the class with the rules for election and broadcast, and `recording` is the
    file that records the messages it receives. `requests` is the file that records the steps of each client request.
    `started` is called with the server once it has started. `parts` are a user's classes for its other parts.
    """

    def make() -> Standalone:
        if config.ensemble is None:
            return Standalone(config, parts)
        # Imported late, because the modules of an ensemble account for a third of the startup time.
        from consensus_lab.zookeeper.serve.ensemble.member import Member

        if peer is None:
            return Member(config, recording=recording, parts=parts)
        return Member(config, peer, recording, parts)

    run_server(make, started, requests)


def run_server(
    make: Callable[[], Standalone], started: Started = lambda server: None, requests: Path | None = None
) -> None:
    """Run the server that `make` returns in the foreground until it ends. `make` is called in the event loop."""
    fill_standard_files()
    tune_interpreter()
    allow_many_files()
    logging.basicConfig(stream=sys.stderr, level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
    callbacks = [started]
    if requests is not None:
        # Imported here, because a server that records nothing loads no teaching code.
        from consensus_lab.zookeeper.teaching.requests.rule_taps import record_requests

        callbacks.insert(0, record_requests(requests))
    run_on(fastest_loop, _serve(make, callbacks))


def fill_standard_files() -> None:
    """Open the null device in place of any missing stdin, stdout or stderr. A daemon may be started without them.

    Otherwise a socket would get the missing file's descriptor, and uvloop aborts when it closes such a socket.
    """
    # `open` always returns the lowest free descriptor, so this fills the gaps in order.
    descriptor = os.open(os.devnull, os.O_RDWR)
    while descriptor <= STANDARD_ERROR:
        descriptor = os.open(os.devnull, os.O_RDWR)
    os.close(descriptor)
