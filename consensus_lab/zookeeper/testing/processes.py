"""The processes, the ports, the settings and the folder behind a test's server or ensemble, from start to end.

Nothing may stay behind, however the test's process ends. So each server ends when its pipe from this process closes,
and one more process, the `janitor`, then removes the folder.
"""

import atexit
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from math import ceil
from os import getpid  # bound now: a user's test may mock it
from pathlib import Path

from consensus_lab.installation import python_command
from consensus_lab.net.platforms.processes import hire_janitor, wait_for
from consensus_lab.net.ports import HOST
from consensus_lab.zookeeper.serve.faults.child import END_WITHIN, Child
from consensus_lab.zookeeper.serve.layout import Layout, create_home, line_of
from consensus_lab.zookeeper.testing.inside import BAD_SETTINGS

__tracebackhide__ = True  # pytest shows the user's frames, not these

SERVER_PROGRAM = (
    "import gc, sys; gc.disable(); from consensus_lab.zookeeper.testing.inside.main import main; main(*sys.argv[1:])"
)
"""Runs a server. The collector is off to speed up the imports."""

MAX_ENSEMBLE_SIZE = 9

_open_processes: set[Processes] = set()
"""The `Processes` objects that have not been closed yet."""


class Processes:
    """The processes of servers that are numbered from 1. `size` is None for a standalone server."""

    def __init__(self, size: int | None, settings: dict[str, str]) -> None:
        self.size = size
        self.settings = settings
        self.owner = getpid()  # a process that the test forks inherits this object, but must not end the servers
        self.folder = Path(tempfile.mkdtemp(prefix="consensus-lab-zookeeper-")).absolute()
        self.log = self.folder / "log.txt"
        try:
            self.layout = Layout(self.folder, size or 1)
        except BaseException:  # reserving ports fails if the test has forbidden sockets
            self.folder.rmdir()
            raise
        self.client_ports = self.layout.client_ports
        self.children = {sid: Child(self._command(sid), self.log) for sid in self.layout.sids}
        self.janitor: subprocess.Popen[bytes] | None = None  # a process that removes the folder if we are killed
        _open_processes.add(self)

    @property
    def closed(self) -> bool:
        return self not in _open_processes

    def _command(self, sid: int) -> list[str]:
        """Return the command line of a server."""
        server_kind = "single" if self.size is None else "member"
        home = self.layout.home_of(sid)
        return python_command("-c", SERVER_PROGRAM, server_kind, str(home))

    def start_afresh(self) -> None:
        """End the servers if they run, and start them without data. Does not wait for them."""
        for child in self.children.values():
            child.kill()
        if self.size is not None:
            self.layout.choose_members()  # reserves the ports on which the members talk to each other
        for sid in self.children:
            home = self.layout.home_of(sid)
            shutil.rmtree(home, ignore_errors=True)
            create_home(home, sid)
            (home / "data" / "version-2").mkdir(exist_ok=True)
        self.write_settings()
        for child in self.children.values():
            child.start()

    def change_client_ports(self, *, may_have_clients: bool) -> None:
        """Choose new ports for clients.

        A client that a test has not stopped keeps reconnecting to its old port forever. Another worker of pytest could
        get that port for its own server, so the port stays reserved if there may be such clients.
        """
        ports = self.layout.ports
        for sid, old_port in self.client_ports.items():
            if may_have_clients:
                ports.retire(old_port)
            else:
                ports.release(old_port)
            self.client_ports[sid] = ports.reserve()

    def write_settings(self) -> None:
        """Write the zoo.cfg of each server."""
        # If the test's process dies, a helper process (the janitor) removes the folder. A server must not create it
        # again.
        settings = self.settings | {"datadir.autocreate": "false"}
        self.layout.write(line_of(key, value) for key, value in settings.items())

    def exit_code(self, sid: int) -> int | None:
        """Return the exit code of a server that has stopped answering, or None if it hangs."""
        process = self.children[sid].process
        if process is None or not wait_for(process, END_WITHIN):
            return None
        return process.returncode

    def startup_error(self, exit_codes: Collection[int | None]) -> Exception:
        """Return the error for servers that have ended while they were starting, with the reason from their log."""
        lines = self.log.read_text("utf-8", "replace").splitlines()
        if BAD_SETTINGS in exit_codes:
            for line in reversed(lines):
                refusal = re.search(" REFUSED (.*)", line)  # `inside.main.refuse` writes this line
                if refusal:
                    return ValueError(f"the ZooKeeper server cannot use these settings: {refusal[1]}")
        return RuntimeError("\n".join(["the ZooKeeper server could not start. Its log ends with:", *lines[-20:]]))

    def close(self) -> None:
        """End all processes, and remove the folder. A forked copy of the test's process leaves them alone."""
        if self.closed or getpid() != self.owner:
            return
        for child in self.children.values():
            child.kill()
        self.layout.close()
        shutil.rmtree(self.folder, ignore_errors=True)
        if self.janitor is not None:  # the process that removes the folder if this one is killed
            with self.janitor as janitor:  # leaving this block closes the janitor's pipe, and waits for it to end
                if not self.folder.exists():
                    janitor.kill()  # it has nothing left to do
        _open_processes.discard(self)

    def release_pipes(self) -> None:
        """Close a forked process's copies of the pipes to the servers and to the janitor.

        Each of them ends only when all copies of its input pipe are closed. So without this, they would keep running
        for as long as the forked process does.
        """
        processes = [self.janitor] + [child.process for child in self.children.values()]
        with open(os.devnull, "wb") as devnull:
            for process in processes:
                if process is not None and process.stdin is not None and not process.stdin.closed:
                    # Redirect the descriptor instead of closing it, because the file object `stdin` still uses it.
                    os.dup2(devnull.fileno(), process.stdin.fileno(), inheritable=False)


@contextmanager
def launched(
    size: int | None, settings: Mapping[str, object] | None, keyword_settings: Mapping[str, object]
) -> Iterator[Processes]:
    """Start the processes without waiting for them. They outlive the `with` block, unless that block fails.

    `size` is the number of servers in an ensemble, or None for a standalone server.
    """
    processes = Processes(size, settings_of(settings, keyword_settings))
    try:
        processes.janitor = hire_janitor(processes.folder)  # it removes the folder if this process is killed
        processes.start_afresh()
        yield processes
    except BaseException:
        processes.close()
        raise


def check_size(size: object) -> int:
    """Return the size if an ensemble can have that many servers, and otherwise raise ValueError."""
    if not isinstance(size, int) or not 2 <= size <= MAX_ENSEMBLE_SIZE:
        raise ValueError(
            f"an ensemble has from 2 to {MAX_ENSEMBLE_SIZE} servers, and not {size!r}; "
            "for a single server, use server() or the fixture zookeeper"
        )
    return size


@atexit.register
def _close_all() -> None:
    for processes in list(_open_processes):
        processes.close()


def _release_all_pipes() -> None:
    for processes in _open_processes:
        processes.release_pipes()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_release_all_pipes)


# -- the lines of zoo.cfg: what tests usually need, and what the user has asked for ------------------------------------

DEFAULTS = {
    "tickTime": "200",
    "minSessionTimeout": "100",  # a client gets the timeout that it asks for, whatever the tick is
    "maxSessionTimeout": "86400000",
    "maxClientCnxns": "0",
    "extendedTypesEnabled": "true",  # nodes with a time to live
    "znode.container.checkIntervalMs": "200",
    "znode.container.maxPerMinute": "6000000",
    "preAllocSize": "64",
    "admin.serverAddress": HOST,
    "metricsProvider.httpHost": HOST,
}
LIMITS_IN_MS = {"initLimit": 20_000, "syncLimit": 20_000}
"""How long servers wait for each other, whatever the tick is, so that none is taken for dead on a busy machine.

A test does not have to wait that long: after a pause or a partition, the servers are told to give up at once.
"""
YES_NO_KEYS = ("forceSync", "skipACL", "leaderServes")
"""For these keys, zoo.cfg spells a boolean as yes or no."""
RESERVED_KEYS = ("dataDir", "dataLogDir", "clientPort", "clientPortAddress", "dynamicConfigFile")


def settings_of(user_settings: object, keyword_settings: Mapping[str, object]) -> dict[str, str]:
    """Merge the user's settings with the defaults, as keys and values for zoo.cfg.

    The folders and the ports are not among them, because `Layout` adds those. The server checks the values when it
    starts.
    """
    if user_settings is not None and not isinstance(user_settings, Mapping):
        message = (
            f"{user_settings!r} is not a set of settings; write them as in zoo.cfg, by name or in a dict: "
            'tickTime=500, or {"jute.maxbuffer": 4_000_000}'
        )
        if isinstance(user_settings, int):
            message += f". For several servers, write {_suggest_ensemble(user_settings)}"
        raise TypeError(message)

    settings = dict(DEFAULTS)
    requested = {**(user_settings or {}), **keyword_settings}
    for requested_key, value in requested.items():
        key = str(requested_key).removeprefix("zookeeper.")
        if key == "size":
            raise ValueError(f"server() starts one server; for several, write {_suggest_ensemble(value)}")
        if key in RESERVED_KEYS or key.startswith("server."):
            raise ValueError(
                f"{key} cannot be set: a server for tests chooses its ports and its folder itself. "
                "Leave it out, and give your client the address in .hosts"
            )
        settings[key] = _format_value(key, value)
    if "secureClientPort" in settings:
        settings.setdefault("secureClientPortAddress", HOST)
    return _limits_in_ticks(settings["tickTime"]) | settings


def _limits_in_ticks(tick_time: str) -> dict[str, str]:
    """Convert LIMITS_IN_MS to ticks. An invalid tick time counts as 1 ms here, and the server will refuse it."""
    is_valid = tick_time.isdecimal() and int(tick_time) > 0
    tick_ms = int(tick_time) if is_valid else 1
    limits = {}
    for key, limit_ms in LIMITS_IN_MS.items():
        ticks = max(ceil(limit_ms / tick_ms), 2)  # at least two, however long a tick is
        limits[key] = str(ticks)
    return limits


def _suggest_ensemble(size: object) -> str:
    """Return the text of a valid call of `ensemble`, with this size if an ensemble can have it."""
    valid_size = size if size in range(2, MAX_ENSEMBLE_SIZE + 1) else 3
    return f"ensemble(size={valid_size})"


def _format_value(key: str, value: object) -> str:
    """Spell a Python value as zoo.cfg does."""
    if isinstance(value, bool) and key in YES_NO_KEYS:
        return "yes" if value else "no"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, list | tuple):
        return ",".join(map(str, value))
    return str(value)
