"""Three real ZooKeeper servers on this machine, which use a student's rules and are killed in turn.

`python -m grading.servers.real_ensemble FILE.py:CLASS ...` starts them, lets kazoo's recipes run on them, kills
one server after another, and prints what went wrong. `carried` does this in a process of its own, so that the limits of
the grader's process do not apply to it. That process ends its servers when the grader's process is gone.
"""

from __future__ import annotations

import asyncio
import inspect
import logging
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.process_limits import no_limits
from consensus_lab.grading.recipe_checks import ASKED, not_written
from consensus_lab.grading.servers.apache import ApacheProcess
from consensus_lab.grading.servers.ensemble_clients import JOBS, PATIENCE, Work
from consensus_lab.kernel.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.serve.local_ensemble import PORTS, LocalEnsemble

SIZE = 3
OURS = 2  # the student's server, if the others are Apache's
BESIDE_APACHE = "--beside-apache"
WHICH = "rules()"  # what the exercise was asked
LOOK_EVERY = 0.1  # seconds
AT_MOST = 500.0
"""Seconds for everything. The grader waits a little longer for news."""


class Ensemble:
    """A student's ensemble."""

    def rules(self) -> Sequence[type]:
        """The classes whose rules replace those of the library, such as those of lessons 05 and 06."""
        return ()


def carried(ensemble: Ensemble, needed: Sequence[type], *, beside_apache: bool = False) -> None:
    """Run the recipes on servers with these rules, among which the `needed` ones must be.

    `beside_apache`: only one server has them, and the other two are Apache's.

    Raises Refuted if anything went wrong, and NotWritten.
    """
    __tracebackhide__ = True
    rule = f"{type(ensemble).__name__}.rules"
    try:
        rules = tuple(ensemble.rules())
    except NotImplementedError as error:
        raise not_written(error, WHICH) from None
    missing = [kind.__name__ for kind in needed if kind not in rules]
    if missing and type(ensemble).rules is not Ensemble.rules:
        left_out = tr("{rule} leaves out {classes}", rule=rule, classes=", ".join(missing))
        raise Refuted(f"{left_out}\n  {tr(ASKED)} {WHICH}")
    references = [f"{inspect.getsourcefile(kind)}:{kind.__name__}" for kind in rules]
    wrong = what_went_wrong([*references, BESIDE_APACHE] if beside_apache else references)
    if wrong:
        raise Refuted(tr("on three real servers: {wrong}", wrong=wrong) + f"\n  {tr(ASKED)} {WHICH}")


def what_went_wrong(arguments: Sequence[str]) -> str:
    """Run this module in another process. Returns the first thing that went wrong, or nothing."""
    with subprocess.Popen(
        [sys.executable, "-m", __name__, *arguments],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,  # whatever ends the grader at once leaves it the time to end its servers
    ) as running:
        try:
            told, errors = running.communicate(timeout=AT_MOST)
        except subprocess.TimeoutExpired:
            return f"the clients were not done after {AT_MOST:g} seconds"
        finally:
            running.terminate()  # it ends its servers first
    if running.returncode:
        return (errors.splitlines() or ["it ended without a word"])[-1]
    return next(iter(told.splitlines()), "")


class Servers:
    """The server processes, by number."""

    def __init__(self, folder: Path, rules: Sequence[str], *, beside_apache: bool) -> None:
        self._configure(folder, rules)
        self.victims = list(self.ensemble.servers)
        if beside_apache:
            self.victims = [OURS]  # to start one of the others again takes much processor time
            for sid, server in self.ensemble.servers.items():
                if sid != OURS:
                    self.ensemble.servers[sid] = ApacheProcess(sid, server.port, server.folder, ())

    def _configure(self, folder: Path, rules: Sequence[str]) -> None:
        options = [part for rule in rules for part in ("--peer", rule)]
        for port in PORTS[os.getpid() * SIZE % len(PORTS) :: SIZE]:
            self.ensemble = LocalEnsemble(folder, SIZE, 0, port, options, lambda line: None)
            with suppress(BadInput):  # another program has one of these ports
                self.ensemble.prepare()
                return
        raise BadInput("no three ports in a row are free")

    def start(self) -> None:
        for server in self.ensemble.servers.values():
            server.start()

    def kill(self) -> None:
        for server in self.ensemble.servers.values():
            server.kill()

    def all_serve(self) -> bool:
        """Whether one server leads and the others follow."""
        roles = [asyncio.run(server.look()) for server in self.ensemble.servers.values()]
        return sorted(roles) == ["follower"] * (SIZE - 1) + ["leader"]

    def failure(self) -> str:
        """Why a server has stopped, if it was not killed from here."""
        for server in self.ensemble.servers.values():
            if server.process is not None and server.process.poll() not in (None, -signal.SIGKILL):
                lines = server.log.read_text(errors="replace").splitlines()
                return f"server {server.sid} has stopped: {lines[-1] if lines else 'it gave no reason'}"
        return ""


# -- one after another -------------------------------------------------------------------------------------------------


class Failed(Exception):
    """The servers or their clients do not get on. The sentence says since when."""


def kill_in_turn(servers: Servers, work: Work) -> None:
    """Kill one server after another, and start it again, while clients make progress. Raises Failed."""
    wait(servers, servers.all_serve, "no leader was elected")
    progress(servers, work, "at the beginning")
    for server in map(servers.ensemble.servers.__getitem__, servers.victims):
        server.kill()
        progress(servers, work, f"after server {server.sid} was killed")
        server.start()
        wait(servers, servers.all_serve, f"server {server.sid} was killed, started again, and serves nobody")
    progress(servers, work, "after all servers were started again")


def progress(servers: Servers, work: Work, since: str) -> None:
    """Wait until every job is done twice more. Raises Failed."""
    before = work.done.copy()
    for job in JOBS:
        wait(servers, partial(work.has_done, job, before[job] + 2), f"no client could {job} {since}")


def wait(servers: Servers, condition: Callable[[], bool], otherwise: str) -> None:
    """Wait for a condition. Raises Failed if a server stops by itself, or if it takes too long."""
    end = time.monotonic() + PATIENCE
    while not condition():
        failure = servers.failure()
        if failure or time.monotonic() > end:
            raise Failed(failure or otherwise)
        time.sleep(LOOK_EVERY)


def main(arguments: Sequence[str]) -> None:
    """Print a line for each thing that went wrong."""
    rules = [argument for argument in arguments if argument != BESIDE_APACHE]
    no_limits()
    logging.getLogger("kazoo").addHandler(logging.NullHandler())
    signal.signal(signal.SIGTERM, lambda number, frame: sys.exit(1))
    with TemporaryDirectory(prefix="ensemble-", ignore_cleanup_errors=True) as folder:
        servers = Servers(Path(folder), rules, beside_apache=BESIDE_APACHE in arguments)
        threading.Thread(target=end_with_parent, args=(servers, os.getppid()), daemon=True).start()
        try:
            servers.start()
            print(*test(servers, Work(servers.ensemble.connect_string)), sep="\n")
        finally:
            servers.kill()


def test(servers: Servers, work: Work) -> list[str]:
    """Let clients work while servers are killed. Returns what went wrong."""
    try:
        with work.going_on():
            kill_in_turn(servers, work)
    except Failed as failed:
        return [str(failed)]
    return list(work.judge())


def end_with_parent(servers: Servers, parent: int) -> None:
    """End the servers when the process that started this one is gone."""
    while os.getppid() == parent:
        time.sleep(0.5)
    servers.kill()
    os._exit(1)


if __name__ == "__main__":
    main(sys.argv[1:])
