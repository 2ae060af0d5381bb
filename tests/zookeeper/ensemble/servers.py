"""Ensembles of real processes on loopback: ours and Apache's servers in any mix, which a test may kill and pause."""

import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from consensus_lab.zookeeper.serve.layout import create_home, member_line, write_zoo_cfg
from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble
from tests.patience import PATIENCE
from tests.ports import free_ports
from tests.project.released.history import COMMITS, LAST_RELEASE, source_of
from tests.zookeeper.serve.apache import JARS, QUICK
from tests.zookeeper.serve.wire import four_letters
from tests.zookeeper.teaching.own_server.learner import ON_ALL_SOLUTIONS, SOLUTION_FILES

OURS, APACHE, RELEASED = "o", "a", "r"
SOLVED = "s"  # one of ours that runs the solutions of the lessons
RELEASED_AND_SOLVED = "t"  # a released one that runs the solutions of its own release
RELEASE = COMMITS[LAST_RELEASE]
LINES = LocalEnsemble.settings
LOOK_EVERY = 0.2  # seconds
LINES_TOLD = 40  # of a server's log, with a failure
TICK = 2.0  # seconds, as in LINES


def released_python(commit: str = RELEASE) -> list[str]:
    """The Python that has the package of that release. With -P, it ignores the package in this folder."""
    return ["env", f"PYTHONPATH={source_of(commit).name}", sys.executable, "-P"]


def released_command(commit: str = RELEASE) -> list[str]:
    """The command that starts a server of that release."""
    return [*released_python(commit), "-m", "consensus_lab", "zk", "serve"]


def on_released_solutions(commit: str) -> list[str]:
    """The options with which a server runs the solutions of that release."""
    lessons = Path(source_of(commit).name, "lessons")
    return [f"--peer={lessons / file.parent.name / file.name}" for file in SOLUTION_FILES]


@dataclass
class Ensemble:
    """Servers 1, 2 ... of the kinds that `kinds` names, one letter each. A capital letter is an observer.

    With `{sid}` in `host` each server has an address of its own.
    """

    folder: Path
    kinds: str
    more: str = ""  # lines for the zoo.cfg of every server
    java: tuple[str, ...] = ()  # flags for Apache's servers
    host: str = "127.0.0.1"
    client_host: str = "127.0.0.1"
    inside: Callable[[int], list[str]] = lambda sid: []  # the beginning of a server's command
    # Given two servers and the quorum port of the second, the port at which the first calls it.
    route: Callable[[int, int, int], int] = lambda caller, callee, port: port
    release: str = RELEASE  # the commit of the released servers
    running: dict[int, subprocess.Popen[bytes]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.clients = dict(enumerate(free_ports(len(self.kinds)), 1))
        peer_ports = {sid: free_ports(2) for sid in self.clients}
        for sid, port in self.clients.items():
            members = [self._member_line(sid, other, *ports) for other, ports in peer_ports.items()]
            create_home(self.folder / str(sid), sid)
            write_zoo_cfg(self.folder / str(sid), port, [*LINES, *members, self.more], self.client_host.format(sid=sid))
            self.start(sid)

    def _member_line(self, reader: int, sid: int, quorum: int, election: int) -> str:
        """The line for the server `sid` in the zoo.cfg of the server `reader`."""
        if reader != sid:
            quorum = self.route(reader, sid, quorum)
        observes = self.kinds[sid - 1].isupper()
        return member_line(sid, quorum, election, observes=observes, host=self.host.format(sid=sid))

    @property
    def hosts(self) -> str:
        return ",".join(f"{self.client_host.format(sid=sid)}:{port}" for sid, port in self.clients.items())

    def start(self, sid: int) -> None:
        home = self.folder / str(sid)
        command = [sys.executable, "-m", "consensus_lab", "zk", "serve"]
        if self.kinds[sid - 1].lower() == RELEASED:
            command = released_command(self.release)
        elif self.kinds[sid - 1].lower() == RELEASED_AND_SOLVED:
            command = [*released_command(self.release), *on_released_solutions(self.release)]
        elif self.kinds[sid - 1].lower() == SOLVED:
            command += ON_ALL_SOLUTIONS
        elif self.kinds[sid - 1].lower() == APACHE:
            classes = f"{os.environ['ZK_JARS']}/*" if "ZK_JARS" in os.environ else JARS
            quick = ("-Xmx400m", *QUICK, *self.java)
            command = ["java", *quick, "-cp", classes, "org.apache.zookeeper.server.quorum.QuorumPeerMain"]
        with (home / "log").open("ab") as log:
            command = [*self.inside(sid), *command, str(home / "zoo.cfg")]
            self.running[sid] = subprocess.Popen(command, stdout=log, stderr=log)

    def mode(self, sid: int) -> str:
        """What a server says it does; empty while it serves nobody."""
        try:
            host = self.client_host.format(sid=sid)
            told = four_letters(self.clients[sid], "srvr", patience=2.0, host=host)
        except OSError:
            return ""
        return next((line.removeprefix("Mode: ") for line in told.splitlines() if "Mode: " in line), "")

    def end_of_log(self, sid: int) -> str:
        lines = (self.folder / str(sid) / "log").read_text("utf-8", "replace").splitlines()
        return "\n".join(lines[-LINES_TOLD:])

    def settle(self) -> dict[int, str]:
        """Wait until one server leads and all others follow. Fails if that never comes."""
        observers = sum(map(str.isupper, self.kinds))
        expected = ["follower"] * (len(self.kinds) - observers - 1) + ["leader"] + ["observer"] * observers
        end = time.monotonic() + PATIENCE
        while time.monotonic() < end:
            modes = {sid: self.mode(sid) for sid in self.clients}
            if sorted(modes.values()) == expected:
                return modes
            time.sleep(LOOK_EVERY)
        raise AssertionError(f"no leader that all follow: {modes}")

    def kill(self, sid: int) -> None:
        """Kill -9, and start again."""
        self.running[sid].kill()
        self.running[sid].wait()
        self.start(sid)

    def end(self, sid: int) -> None:
        """In order."""
        self.running[sid].terminate()
        self.running[sid].wait(PATIENCE)

    def restart(self, sid: int) -> None:
        self.end(sid)
        self.start(sid)

    def pause(self, sid: int) -> None:
        """Let it stand still until the others have given it up."""
        self.running[sid].send_signal(signal.SIGSTOP)
        limit = re.findall(r"syncLimit=(\d+)", "\n".join([*LINES, self.more]))[-1]
        time.sleep((int(limit) + 1) * TICK)
        self.running[sid].send_signal(signal.SIGCONT)

    def stop(self) -> None:
        for process in self.running.values():
            process.terminate()
        for process in self.running.values():
            try:
                process.wait(PATIENCE)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


@contextmanager
def ensemble(
    folder: Path, kinds: str, more: str = "", *java: str, settled: bool = True, **options: Any
) -> Iterator[Ensemble]:
    """An ensemble that serves, and is ended afterwards. `options` are further fields of `Ensemble`."""
    made = Ensemble(folder, kinds, more, java, **options)
    try:
        if settled:
            made.settle()
        yield made
    except Exception as error:
        for sid in made.clients:
            error.add_note(f"the log of server {sid} ends with:\n{made.end_of_log(sid)}")
        raise
    finally:
        made.stop()
