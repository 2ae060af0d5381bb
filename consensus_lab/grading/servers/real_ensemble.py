"""Three real ZooKeeper servers on this machine, which use a student's rules and are killed in turn.

`python -m grading.servers.real_ensemble FILE.py:CLASS ...` starts them, lets kazoo's recipes run on them, strikes
them (`aimed_faults`), and prints what went wrong. `carried` does this in a process of its own, so that the limits of
the grader's process do not apply to it. That process ends its servers when the grader's process is gone.
"""

from __future__ import annotations

import inspect
import logging
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, TypeVar

from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.judged import tally
from consensus_lab.grading.process_limits import no_limits
from consensus_lab.grading.recipe_checks import ASKED, not_written
from consensus_lab.grading.servers.aimed_faults import Failed, Faults
from consensus_lab.grading.servers.apache import ApacheProcess
from consensus_lab.grading.servers.ensemble_clients import Work
from consensus_lab.kernel.bad_input import BadInput
from consensus_lab.language.catalogue import choose
from consensus_lab.language.sentences import tr, translated
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.scenarios.user_modules import load_class
from consensus_lab.zookeeper.serve.free_ports import PORTS, claim
from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble

E = TypeVar("E", bound=LocalEnsemble)

SIZE = 3
OURS = 2  # the student's server, if the others are Apache's
BESIDE_APACHE = "--beside-apache"
WHICH = "rules()"  # what the exercise was asked
AT_MOST = 500.0
"""Seconds for everything. The grader waits a little longer for news."""


class Ensemble:
    """A student's ensemble."""

    def rules(self) -> Sequence[type]:
        """The classes whose rules replace those of the library, such as those of lessons 05 and 06."""
        return ()

    def from_lesson(self, folder: str, *names: str) -> tuple[type, ...]:
        """These classes of your exercise.py in another lesson. `folder` is its path, from the folder of this lesson.

        Every lesson's file is called exercise.py, so `import` cannot tell them apart. Raises BadInput.
        """
        file = Path(inspect.getfile(type(self))).parent / folder / "exercise.py"
        return tuple(load_class(f"{os.path.normpath(file)}:{name}") for name in names)


def carried(ensemble: Ensemble, needed: Sequence[type], *, beside_apache: bool = False) -> None:
    """Run the recipes on servers with these rules, among which the `needed` ones must be.

    `beside_apache`: only one server has them, and the other two are Apache's.

    Raises Refuted if anything went wrong, and NotWritten.
    """
    __tracebackhide__ = True
    rule = f"{type(ensemble).__name__}.rules"
    try:
        rules: Any = ensemble.rules()
    except NotImplementedError as error:
        raise not_written(error, WHICH) from None
    except BadInput as error:
        raise _refuted(tr("{rule} cannot load a class: {error}", rule=rule, error=translated(str(error)))) from None
    except Exception as error:
        raise _refuted(tr("{rule} raised {error}", rule=rule, error=f"{type(error).__name__}: {error}")) from None
    rules = list(rules) if isinstance(rules, Iterable) else [None]
    if not all(isinstance(kind, type) and issubclass(kind, Elector) for kind in rules):
        told = tr("{rule} must return a tuple of classes of servers. A tree or an object is none.", rule=rule)
        raise _refuted(told)
    missing = [kind.__name__ for kind in needed if kind not in rules]
    if missing and type(ensemble).rules is not Ensemble.rules:
        raise _refuted(tr("{rule} leaves out {classes}", rule=rule, classes=", ".join(missing)))
    references = [f"{inspect.getsourcefile(kind)}:{kind.__name__}" for kind in rules]
    wrong = what_went_wrong([*references, BESIDE_APACHE] if beside_apache else references)
    if wrong:
        raise _refuted(tr("{rule} fails on three real servers: {wrong}", rule=rule, wrong=wrong))
    tally.update(ensembles=int(bool(rules)))


def _refuted(sentence: str) -> Refuted:
    return Refuted(f"{sentence}\n  {tr(ASKED)} {WHICH}")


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


def on_free_ports(make: Callable[[int], E]) -> E:
    """Prepare the ensemble that `make` returns for a first client port. Raises BadInput."""
    for port in PORTS[os.getpid() * SIZE % len(PORTS) :: SIZE]:
        if not all(map(claim, range(port, port + SIZE))):
            continue
        ensemble = make(port)
        with suppress(BadInput):  # another program has one of these ports
            ensemble.prepare()
            return ensemble
    raise BadInput("no three ports in a row are free")


class Servers:
    """The server processes, by number."""

    def __init__(self, folder: Path, rules: Sequence[str], *, beside_apache: bool) -> None:
        options = [part for rule in rules for part in ("--peer", rule)]
        self.ensemble = on_free_ports(lambda port: LocalEnsemble(folder, SIZE, 0, port, options, lambda line: None))
        self.beside_apache = beside_apache
        if beside_apache:
            for sid, server in self.ensemble.servers.items():
                if sid != OURS:
                    self.ensemble.servers[sid] = ApacheProcess(sid, server.port, server.folder, ())

    def start(self) -> None:
        for server in self.ensemble.servers.values():
            server.start()

    def kill(self) -> None:
        for server in self.ensemble.servers.values():
            server.kill()


def main(arguments: Sequence[str]) -> None:
    """Print a line for each thing that went wrong."""
    rules = [argument for argument in arguments if argument != BESIDE_APACHE]
    no_limits()
    choose()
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
    faults = Faults(list(servers.ensemble.servers.values()), work)
    try:
        faults.await_leader(tr("at the beginning"))
        if not servers.beside_apache:
            faults.kill_the_last()
        with work.going_on():
            faults.progress(tr("at the beginning"))
            if servers.beside_apache:  # to start one of Apache's servers again takes much processor time
                faults.restart(servers.ensemble.servers[OURS])
            else:
                faults.lagging_followers()
            faults.progress(tr("after the last restart"))
        wrong = list(work.judge())
        if not wrong and not servers.beside_apache:
            faults.lonely_leader()
    except Failed as failed:
        return [str(failed)]
    return wrong


def end_with_parent(servers: Servers, parent: int) -> None:
    """End the servers when the process that started this one is gone."""
    while os.getppid() == parent:
        time.sleep(0.5)
    servers.kill()
    os._exit(1)


if __name__ == "__main__":
    main(sys.argv[1:])
