"""An ensemble on one machine, for teaching: each server is a process, which the teacher can stop, kill or pause.

This module only starts the processes, asks them who leads, and prints the changes. `WORDS` explains the commands.
`faults/ensemble.py` adds those that need the help of the servers.
"""

from __future__ import annotations

import asyncio
import json
import os
import selectors
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import ClassVar, Protocol

from consensus_lab.kernel.bad_input import BadInput
from consensus_lab.zookeeper.serve.free_ports import HOST, free_ports

LOOK_EVERY = 0.5  # seconds
END_WITHIN = 10.0  # seconds that a server has for a clean shutdown
SETTINGS = (
    "tickTime=2000\ninitLimit=10\nsyncLimit=5\nmaxClientCnxns=0\nadmin.enableServer=false\n4lw.commands.whitelist=*"
)

WORDS = {
    "stop": "shut a server down cleanly",
    "kill": "end a server at once, like a power failure",
    "pause": "freeze a server: its connections stay open, but are silent",
    "start": "start a server that is down, or continue one that is paused",
    "restart": "shut a server down cleanly, and start it again",
    "status": "show the role of every server",
    "quit": "shut all servers down",
}
DOING = {
    "stop": "shutting server {} down",
    "kill": "killing server {}",
    "pause": "pausing server {}",
    "start": "starting server {}",
    "restart": "shutting server {} down, and starting it again",
}
"""What a person is told at once. The line with the new roles may take seconds."""


class Lines(Protocol):
    """What is typed. An empty result means that nothing more will come."""

    async def readline(self) -> bytes: ...


@dataclass
class ServerProcess:
    """One server: its folder, and its process if it is running."""

    sid: int
    port: int  # for clients
    folder: Path
    options: Sequence[str]  # for `zk serve`
    process: subprocess.Popen[bytes] | None = None
    paused: bool = False
    doing: str = "down"

    @property
    def log(self) -> Path:
        return self.folder / "log.txt"

    @property
    def recording(self) -> Path:
        """What the server hears, for a trace."""
        return self.folder / "heard.jsonl"

    @property
    def runs(self) -> bool:
        return self.process is not None and self.process.poll() is None

    @property
    def command(self) -> list[str]:
        """The command that runs the server."""
        return [sys.executable, "-m", "consensus_lab", "zk", "serve", str(self.folder / "zoo.cfg"), *self.options]

    def record(self, *facts: object) -> None:
        """Add what the server cannot write itself to its recording, if it has one."""
        if self.recording.exists():
            with self.recording.open("a") as recording:
                recording.write(f"{json.dumps([time.time_ns() // 1000, *facts], separators=(',', ':'))}\n")

    def needless(self, word: str) -> str:
        """The state in which this command would do nothing, if the server is in it. Else the empty string."""
        if not self.runs:
            return "down" if word in ("stop", "kill", "pause", "resume") else ""
        if self.paused:
            return "paused already" if word == "pause" else ""
        return {"start": "running already", "resume": "not paused"}.get(word, "")

    def start(self) -> None:
        """Start the server, or continue it if it is paused."""
        if self.paused and self.process is not None:
            self.process.send_signal(signal.SIGCONT)
            self.paused = False
        elif not self.runs:
            with self.log.open("ab") as log:  # its own process group, so that Ctrl-C reaches only the parent
                self.process = subprocess.Popen(
                    self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
                )

    def pause(self) -> None:
        if self.process is not None and self.runs:
            self.process.send_signal(signal.SIGSTOP)
            self.paused = True

    def kill(self) -> None:
        if self.process is not None:
            ran = self.runs
            self.process.kill()
            self.process.wait()
            self.paused = False
            if ran:
                self.record("killed")

    async def stop(self) -> None:
        """Shut the server down cleanly; kill it if that takes too long."""
        if self.process is None:
            return
        if self.paused:
            self.start()
        self.process.terminate()
        with suppress(subprocess.TimeoutExpired):
            await asyncio.get_running_loop().run_in_executor(None, self.process.wait, END_WITHIN)
        self.kill()

    async def look(self) -> str:
        """Return the server's role, as it reports it, or its state if it does not answer."""
        if self.paused:
            return "paused"
        if not self.runs:
            return f"down{self._reason()}"
        try:
            async with asyncio.timeout(LOOK_EVERY):
                reader, writer = await asyncio.open_connection(HOST, self.port)
                writer.write(b"srvr")
                told = (await reader.read()).decode()
                writer.close()
        except (OSError, TimeoutError):
            return self.doing if self.doing in ("leader", "follower", "observer") else "starting"
        return next((line.removeprefix("Mode: ") for line in told.splitlines() if "Mode: " in line), "looking")

    def _reason(self) -> str:
        """Return why the server has stopped, if it was not stopped from here."""
        if self.process is None or self.process.returncode in (0, -signal.SIGKILL, -signal.SIGTERM):
            return ""
        lines = self.log.read_text(errors="replace").splitlines()
        return f": {lines[-1].removeprefix('consensus-lab: ')}" if lines else ""


@dataclass
class LocalEnsemble:
    """The servers of one ensemble, in one folder. The last ones may be observers. `say` prints a line."""

    folder: Path
    size: int
    observers: int
    port: int
    options: Sequence[str]
    say: Callable[[str], None]
    servers: dict[int, ServerProcess] = field(default_factory=dict)
    told: str = ""
    records: bool = True  # whether the servers write down what they hear
    at_terminal: bool = False  # whether a person types, and not a script
    words: ClassVar[dict[str, str]] = WORDS
    preferred: ClassVar[Sequence[str]] = ()
    """The words that get an abbreviation which fits other words, too. In 0.2.0 it fitted only them."""
    settings: ClassVar[str] = SETTINGS
    kind: ClassVar[type[ServerProcess]] = ServerProcess
    foreign: ClassVar[tuple[str, str]] = "server*/data/journal", "with --log"
    """The files of the other kind of ensemble, and how that is started."""

    def prepare(self) -> None:
        """Write the configuration of every server. Raises BadInput for a port that is in use."""
        import fcntl  # noqa: F401 - every server needs it: on Windows fail as `zk serve` does, before one is started

        sids = range(1, self.size + self.observers + 1)
        clients = [self.port + number for number in range(len(sids))]
        for port in clients:
            refuse_taken(port)
        before = len(list(self.folder.glob("server*/zoo.cfg")))
        if before not in (0, len(sids)):
            alone = ", which runs standalone" if len(sids) == 1 else ""
            self.say(
                f"warning: {self.folder} holds the data of {before} server{'s' * (before > 1)}, and this ensemble has "
                f"{len(sids)}{alone}. Committed writes may be lost; for another size, use another folder"
            )
        if any(self.folder.glob(self.foreign[0])):
            self.say(f"warning: {self.folder} holds data of an ensemble {self.foreign[1]}, which this one cannot read")
        ports = iter(free_ports(2 * len(sids), set(clients)))
        members = []
        for sid in sids:
            role = "observer" if sid > self.size else "participant"
            members.append(f"server.{sid}={HOST}:{next(ports)}:{next(ports)}:{role}")
        for sid, port in zip(sids, clients, strict=True):
            home = self.folder / f"server{sid}"
            (home / "data").mkdir(parents=True, exist_ok=True)
            (home / "data" / "myid").write_text(f"{sid}\n")
            own = f"dataDir={home / 'data'}\nclientPort={port}\nclientPortAddress={HOST}"
            (home / "zoo.cfg").write_text("\n".join((self.settings, own, *members)) + "\n")
            self.servers[sid] = server = self.kind(sid, port, home, self.options)
            server.recording.unlink(missing_ok=True)
            if self.records:
                server.options = [*self.options, "--trace", str(server.recording)]

    @property
    def connect_string(self) -> str:
        """The connect string for clients, with the addresses of all servers."""
        return ",".join(f"{HOST}:{server.port}" for server in self.servers.values())

    async def run(self, lines: Lines | None) -> None:
        """Start all servers and execute the typed commands, until quit or Ctrl-C."""
        for server in self.servers.values():
            server.start()
        watching = asyncio.create_task(self._watch())
        try:
            while lines is not None and (line := (await lines.readline()).decode(errors="replace")):
                if not await self.obey(line.split()):
                    return
            await watching  # there is no input: serve until a signal arrives
        finally:
            watching.cancel()
            if self.at_terminal:
                with suppress(OSError):  # the terminal was closed
                    self.say("shutting all servers down")
            await asyncio.gather(*(server.stop() for server in self.servers.values()))

    async def obey(self, words: Sequence[str]) -> bool:
        """Execute a command line. Commands may be abbreviated. Returns whether to go on."""
        if not words:
            return True
        asked = words[0].lower()
        found = [word for word in self.words if word.startswith(asked)]
        preferred = [word for word in found if word in self.preferred]
        if len(preferred) == 1 and asked not in found:
            found = preferred
        if asked not in found and len(found) != 1:
            self.say(f"{words[0]!r} is not a command; use one of {', '.join(found or self.words)}")
        elif (word := asked if asked in found else found[0]) == "quit":
            return False
        elif word == "status":
            self.told = ""  # so that the status is printed again
        else:
            await self.execute(word, words[1:])
        return True

    @property
    def leader(self) -> int | None:
        """The server that has last said that it leads."""
        return next((sid for sid, server in self.servers.items() if server.doing == "leader"), None)

    async def execute(self, word: str, rest: Sequence[str]) -> None:
        """Execute a command for single servers, which are given by number or as `leader`."""
        chosen = [str(self.leader) if number == "leader" else number for number in rest]
        if not chosen or any(not number.isdecimal() or int(number) not in self.servers for number in chosen):
            known = ", ".join(map(str, self.servers))
            self.say(f"{word} needs the number of a server ({known}) or the word leader, as in: {word} 1")
            return
        for server in (self.servers[int(number)] for number in chosen):
            if state := server.needless(word):
                self.say(f"server {server.sid} is {state}: nothing to {word}")
            else:
                await self.perform(word, server)

    async def perform(self, word: str, server: ServerProcess) -> None:
        """Execute a command for one server."""
        if self.at_terminal:
            self.say(DOING[word].format(server.sid))
        match word:
            case "start":
                server.start()
            case "pause":
                server.pause()
            case "kill":
                server.kill()
            case "stop":
                await server.stop()
            case "restart":
                await server.stop()
                server.start()
                server.doing = "starting"  # `look` keeps the last role of a server that does not answer

    async def news(self) -> list[str]:
        """The lines to print about what has happened since the last call, besides changes of roles."""
        return []

    async def _watch(self) -> None:
        """Print who leads whenever that has changed."""
        while True:
            for server in self.servers.values():
                server.doing = await server.look()
            for line in await self.news():
                self.say(line)
            told = self.describe()
            if told != self.told:
                self.told = told
                self.say(told)
            await asyncio.sleep(LOOK_EVERY)

    def describe(self) -> str:
        """Describe the role of every server in one line."""
        return "; ".join(f"server {sid}: {server.doing}" for sid, server in self.servers.items())


def refuse_taken(port: int) -> None:
    """Raise BadInput if the port is in use."""
    with socket.socket() as asked:
        if sys.platform != "win32":  # there this option lets a socket take a port that is in use
            asked.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            asked.bind((HOST, port))
        except (OSError, OverflowError) as error:
            why = getattr(error, "strerror", None) or error
            raise BadInput(f"port {port} cannot be used: {why}; choose another one with --port") from None


async def typed_lines() -> asyncio.StreamReader | None:
    """Return the lines that the user types, or None if there is no input.

    A file or /dev/null, which a command in the background has as its input, cannot be waited for.
    """
    reader = asyncio.StreamReader()
    try:
        with selectors.DefaultSelector() as selector:
            selector.register(0, selectors.EVENT_READ)
        protocol = asyncio.StreamReaderProtocol(reader)
        await asyncio.get_running_loop().connect_read_pipe(lambda: protocol, os.fdopen(os.dup(0), "rb"))
    except (OSError, ValueError):
        return None
    return reader


async def play(ensemble: LocalEnsemble, lines: Lines | None = None) -> None:
    """Run the ensemble until the user quits. Ctrl-C, SIGTERM and a closed terminal shut it down cleanly.

    Without `lines`, the standard input is read.
    """
    running = asyncio.current_task()
    assert running is not None

    def end() -> None:
        if not running.cancelling():  # a second signal must not interrupt the shutdown, and leave servers behind
            running.cancel()

    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # `nohup` ignores it
            asyncio.get_running_loop().add_signal_handler(number, end)
    with suppress(asyncio.CancelledError):
        await ensemble.run(lines or await typed_lines())
