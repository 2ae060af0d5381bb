"""An ensemble on one machine, in which each server is a process and the user types commands to inject faults.

`zk ensemble` and the graders use it.

This module starts the processes, executes the typed commands, and prints each change of roles. `WORDS` explains the
commands; those that concern the network, the clients or the clock are executed by `faults/words.py`.
"""

import asyncio
import json
import textwrap
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, ClassVar, Protocol

from consensus_lab.installation import python_command
from consensus_lab.language.bad_input import BadInput
from consensus_lab.net.platforms.disk import open_to_append
from consensus_lab.net.platforms.event_loop import from_any_thread, on_stop_signals
from consensus_lab.net.platforms.processes import follow_input, has_live_input
from consensus_lab.net.ports import HOST, refuse_taken
from consensus_lab.user_code.user_files import read_small_file
from consensus_lab.zookeeper.serve.event_files import line_of
from consensus_lab.zookeeper.serve.faults.child import Child, Down
from consensus_lab.zookeeper.serve.faults.control import Control
from consensus_lab.zookeeper.serve.faults.reports import SERVING, State
from consensus_lab.zookeeper.serve.faults.words import FAULT_WORDS, NO_LEADER, FaultCommands
from consensus_lab.zookeeper.serve.layout import Layout, is_generated
from consensus_lab.zookeeper.serve.own_rules.counts import COUNT_FILES, calls_in
from consensus_lab.zookeeper.wire.numbers import hexadecimal

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.own_rules.sources import ClassSource

# -- one server: a `Child` that runs `zk serve`, with its folder, its recording and its role ---------------------------

ANSWER_WITHIN = 0.5  # seconds
WITHOUT_REASON = (0, -9, -15)  # the exit codes of a clean shutdown, SIGKILL and SIGTERM, which leave no error message


class ServerProcess(Child):
    """The server whose zoo.cfg is in `folder`. `port` is its client port, and `options` are passed to `zk serve`."""

    def __init__(self, sid: int, port: int, folder: Path, options: Sequence[str]) -> None:
        self.sid = sid
        self.port = port
        self.folder = folder
        self.recording = folder / "heard.jsonl"  # records the messages that the server receives, for a trace
        self.role = "down"  # such as "leader" or "paused"; `LocalEnsemble` updates it regularly with `look`
        program = self.program(str(folder / "zoo.cfg"))
        super().__init__([*program, *options], folder / "log.txt")

    def program(self, config: str) -> list[str]:
        """Return the command that runs the server with this zoo.cfg."""
        return python_command("-m", "consensus_lab", "zk", "serve", config, "--controlled", with_working_folder=True)

    def record(self, *facts: object) -> None:
        """Append an event such as "killed" to the server's file of events, from which a trace of the run is drawn.

        This is for events that the server cannot write itself. Nothing happens if it keeps no such file.
        """
        if self.recording.exists():
            with open_to_append(self.recording) as file:
                file.write(line_of(facts))

    def kill(self) -> None:
        was_running = self.runs
        super().kill()
        if was_running:
            self.record("killed")

    def pause(self) -> None:
        """Pause the server, and wait until it has read that order: from then on it handles and records nothing."""
        if self.runs and not self.paused:
            super().pause()
            with suppress(Down):
                self.ask("state")  # orders are read in sequence, so the answer proves that the pause has begun
                self.record("paused")

    def resume(self) -> None:
        if self.paused:
            self.record("resumed")
        super().resume()

    @property
    def has_failed(self) -> bool:
        """Whether the server has ended without being killed from here."""
        return self.process is not None and not self.runs and not self.killed

    async def look(self) -> str:
        """Return the role that the server reports to the four-letter word srvr, or its state if it does not answer."""
        if self.paused:
            return "paused"
        if not self.runs:
            return self._look_at_exit()
        try:
            async with asyncio.timeout(ANSWER_WITHIN):
                reader, writer = await asyncio.open_connection(HOST, self.port)
                with closing(writer):
                    writer.write(b"srvr")
                    reply = (await reader.read()).decode()
        except OSError, TimeoutError:
            # A server that had a role is probably just busy.
            return self.role if self.role in ("leader", "follower", "observer") else "starting"
        for line in reply.splitlines():
            if "Mode: " in line:
                return line.removeprefix("Mode: ")
        return "looking"

    def _look_at_exit(self) -> str:
        """Return "down" for a server that does not run, followed by its error message if it left one."""
        # If we have killed the server ourselves, its exit code is no news, and counts as 0.
        exit_code = self.process.returncode if self.process is not None and self.has_failed else 0
        if exit_code and not self.role.startswith("down"):
            self.record("killed")  # it has died by itself, and this is the first time that we notice
        if exit_code in WITHOUT_REASON:  # a clean exit or a signal, which leave no error message
            return "down"
        reason = self.last_line().removeprefix("consensus-lab: ")
        return f"down: {reason}" if reason else "down"


# -- the ensemble ------------------------------------------------------------------------------------------------------

LOOK_EVERY = 0.5  # seconds between two checks of the servers' roles
PATIENCE = 30.0  # seconds that a fault may take: enough to find out that a leader is silent, and to elect another
SLOW = 0.5  # seconds after which the user is told that a fault is still in progress
LIMITS = ("initLimit=10", "syncLimit=5", "maxClientCnxns=0")  # lines for each zoo.cfg

WORDS = {
    "stop": ("stop 2", "shut a server down cleanly"),
    "kill": ("kill leader", "stop a server instantly, like a power failure"),
    "pause": ("pause 2", "freeze a server: its connections stay open, but are silent"),
    "start": ("start 2", "start a server that is down, or resume one that is paused"),
    "restart": ("restart 2", "shut a server down cleanly, and start it again"),
    "resume": ("resume 2", "resume a server that is paused"),
    **FAULT_WORDS,
    "status": ("status", "show the role of every server"),
    "help": ("help", "show this list"),
    "quit": ("quit", "shut down all servers"),
}
"""Each command with an example and its meaning."""
DOING = {
    "stop": "shutting server {} down",
    "kill": "killing server {}",
    "pause": "pausing server {}",
    "start": "starting server {}",
    "restart": "shutting server {} down, and starting it again",
}
"""The confirmation that each command prints at once, because the line with the new roles may take seconds."""
HELP_WIDTH = 71
"""The columns inside the box in which `zk show` shows its help, if the window has 80."""
NOTES = (
    "A server is a number or `leader`. A SESSION is an id or an ephemeral node. You can abbreviate a word to any "
    "unique prefix: `k 1` kills server 1."
)
EARLIER_CLIENT = (
    "a client is turned away, because it has seen writes that these servers do not have (session {session}). If it "
    "was a client of an earlier ensemble, restart it; with --data, clients outlive a restart of the ensemble"
)


NOT_OURS = "{file} was not written by this command, and would be replaced; choose another folder with --data"


class Lines(Protocol):
    """A source of typed lines. An empty result means that the input has ended."""

    async def readline(self) -> bytes: ...


@dataclass
class LocalEnsemble:
    """The servers of one ensemble, in one folder: `size` voters, followed by the `observers`. `say` prints a line."""

    folder: Path
    size: int
    observers: int = 0
    port: int | None = None  # the client port of server 1, or None to use any free ports
    options: Sequence[str] = ()
    say: Callable[[str], None] = lambda line: None
    servers: dict[int, ServerProcess] = field(default_factory=dict)
    records: bool = True  # whether the servers record the messages that they receive
    at_terminal: bool = False  # whether the commands come from a person rather than a script
    is_temporary: bool = False  # whether the servers remove the folder when this process is killed
    follows_requests: bool = False  # whether the servers record the requests, for `zk follow`

    # `LogEnsemble`, which runs servers on a replicated log, overrides the following.
    settings: ClassVar[Sequence[str]] = ("tickTime=2000", *LIMITS)
    process_class: ClassVar[type[ServerProcess]] = ServerProcess
    own_files: ClassVar[str] = "data/version-2/*"  # in a server's folder, these show that it has data
    # The two kinds of ensemble cannot read each other's data. These two say which files only the other kind writes, and
    # how that kind is started, for an error.
    foreign_files: ClassVar[str] = "server*/data/journal"
    foreign_option: ClassVar[str] = "with --log"
    unsupported: ClassVar[dict[str, str]] = {}  # the commands that don't work here, each with its error message
    notices: ClassVar[str] = "The servers notice it after syncLimit, 10 s"  # printed when the network is cut

    def prepare(self) -> None:
        """Write the configuration of every server. Raises BadInput for a port or a folder that can't be used."""
        count = self.size + self.observers
        if self.port is not None:
            for port in range(self.port, self.port + count):
                refuse_taken(port)
        self._refuse_foreign_files()
        self._check_old_data(count)

        self.layout = Layout(self.folder, count, self.port)
        self.layout.choose_members(self.observers)
        self.layout.create([*self.settings, "clientPortAddress=localhost"])  # which includes IPv6
        for sid, port in self.layout.client_ports.items():
            server = self.process_class(sid, port, self.layout.home_of(sid), self.options)
            self.servers[sid] = server
            self._prepare_recordings(server)

        # This object injects the faults. It does not hurry the servers, so they notice a fault by their own timeouts.
        self.control = Control(self.servers, self.folder, hurried=False)
        self.control.patience = PATIENCE
        self.control.on_new_sides = self._record_sides
        # If this process is killed, the servers remove the folder that `leftovers` names.
        self.control.switch(leftovers=str(self.folder) if self.is_temporary else "")
        self._faults = FaultCommands(self.control, self.notices)
        self._fallen_leader: ServerProcess | None = None  # the last leader that was killed, stopped or paused
        self._last_status = ""
        self._reported_losses = 0  # the number of lost answers that were printed
        self._reported_sessions: set[int] = set()  # the sessions of the rejected clients that the user was told about

    def _prepare_recordings(self, server: ServerProcess) -> None:
        """Delete a server's recordings from an earlier run, and add the options for the new ones to its command."""
        server.recording.unlink(missing_ok=True)
        if self.records:
            server.command = [*server.command, "--trace", str(server.recording)]
        old_requests = [server.folder / name for name in ("requests.jsonl", "requests.older.jsonl")]
        for old_file in (*old_requests, *server.folder.glob(COUNT_FILES)):
            old_file.unlink(missing_ok=True)
        if self.follows_requests:
            server.command = [*server.command, "--requests", str(server.folder / "requests.jsonl")]

    def use_rules(self, sources: Sequence[ClassSource]) -> None:
        """Have each server run these classes of the user's, from its next start on."""
        file = self.folder.absolute() / "rules.json"
        if file.exists() and not _lists_rules(file):
            raise BadInput(NOT_OURS.format(file=file))
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(json.dumps([asdict(source) for source in sources]), encoding="utf-8")
        if "--rules" not in self.options:
            self.options = [*self.options, "--rules", str(file)]
            for server in self.servers.values():
                server.command = [*server.command, "--rules", str(file)]

    def rule_calls(self) -> Counter[str]:
        """How often the servers together have called each of the user's rules, including servers that were killed."""
        calls: Counter[str] = Counter()
        for server in self.servers.values():
            calls.update(calls_in(server.folder))
        return calls

    def _refuse_foreign_files(self) -> None:
        """Raise BadInput if the folder has a zoo.cfg that the user has written."""
        for config in sorted(self.folder.glob("server*/zoo.cfg")):
            if not is_generated(config):
                raise BadInput(NOT_OURS.format(file=config))

    def _check_old_data(self, count: int) -> None:
        """Raise BadInput for the data of an ensemble of another size or kind. Warn if a server's data is gone."""
        if any(self.folder.glob(self.foreign_files)):
            raise BadInput(
                f"{self.folder} holds data of an ensemble {self.foreign_option}, which this one cannot read; choose "
                "another folder with --data"
            )
        old_count = self._old_count()
        if old_count not in (0, count):
            noun = "servers" if old_count > 1 else "server"
            raise BadInput(
                f"{self.folder} holds the data of {old_count} {noun}, and this ensemble has {count}, so committed "
                "writes could be lost; start as many servers as before, or choose another folder with --data"
            )
        self._warn_of_lost_disks(count)

    def _old_count(self) -> int:
        """Return the number of servers that have used the folder before, or 0 if it is new."""
        configs = list(self.folder.glob("server*/zoo.cfg"))
        counts = [len(configs)]
        for config in configs:  # each lists all servers, even one whose folder has been deleted
            lines = read_small_file(config).splitlines()
            counts.append(sum(line.startswith(b"server.") for line in lines))
        return max(counts)

    def _warn_of_lost_disks(self, count: int) -> None:
        """Warn of each server that has lost its data, unless no server has any: that is a new ensemble."""
        homes = {sid: self.folder / f"server{sid}" for sid in range(1, count + 1)}
        if not any(self._has_data(home) for home in homes.values()):
            return
        for sid in homes:
            self._warn_of_lost_disk(sid)

    def _warn_of_lost_disk(self, sid: int) -> None:
        """Warn if this server, which is about to start, has lost its data."""
        home = self.folder / f"server{sid}"
        if not self._has_lost_disk(home):
            return
        if not home.exists():
            finding = f"{home} is missing"
        elif not (home / "data").exists():
            finding = f"{home / 'data'} is missing"
        else:
            finding = f"{home / 'data'} holds no data"
        if self._must_stay_down(home):
            self.say(f"{finding}, so server {sid} stays down. It has forgotten its promises, and could lose writes")
            return
        self.say(f"warning: {finding}, so server {sid} starts with an empty disk. {self._effect_of_lost_disk()}")

    def _has_data(self, home: Path) -> bool:
        return any(home.glob(self.own_files))

    def _has_lost_disk(self, home: Path) -> bool:
        """Return whether the server with this folder has lost its data, given that another server has some."""
        return not self._has_data(home)

    def _must_stay_down(self, home: Path) -> bool:
        """Return whether the server with this folder has lost its data, and is known to have no safe way back."""
        return False

    def _effect_of_lost_disk(self) -> str:
        """Say what becomes of a server that starts with an empty disk."""
        return "It gets the tree from the leader, and until then votes only after it has heard from all other servers"

    @property
    def connect_string(self) -> str:
        """The connect string for clients, with the addresses of all servers."""
        return self.layout.connect_string

    @property
    def client_command(self) -> str:
        return f"consensus-lab zk shell {self.connect_string}"

    def start(self) -> None:
        """Start all servers, and do not wait for them."""
        for server in self.servers.values():
            if not self._must_stay_down(server.folder):
                server.start()

    def kill(self) -> None:
        """End all servers at once."""
        for server in self.servers.values():
            server.kill()

    async def run(self, lines: Lines | None) -> None:
        """Start all servers and execute the typed commands, until quit or Ctrl-C."""
        self.start()
        watching = asyncio.create_task(self._watch())
        try:
            if lines is not None:
                while line := await lines.readline():
                    words = line.decode(errors="replace").split()
                    if not await self.obey(words):
                        return
            await watching  # there is no more input, so serve until a signal arrives
        finally:
            watching.cancel()
            if self.at_terminal:
                with suppress(OSError):  # the terminal was closed
                    self.say("shutting down all servers")
            # Tell all servers to stop before waiting for any, because there may be fewer threads than servers.
            for server in self.servers.values():
                server.begin_stop()
            await asyncio.gather(*(asyncio.to_thread(server.stop) for server in self.servers.values()))
            self.control.clear()  # deletes the files of pending `lose` commands, because the folder may be kept

    # -- commands ------------------------------------------------------------------------------------------------------

    async def obey(self, words: Sequence[str]) -> bool:
        """Execute a command line, whose command may be abbreviated. Return False if the user wants to quit."""
        if not words:
            return True
        candidates = _commands_matching(words[0].lower())
        if len(candidates) != 1:
            self.say(f"{words[0]!r} is not a command; use one of {', '.join(candidates or WORDS)}")
            if not candidates and any(word.startswith("/") for word in words):
                self.say(f"to send requests, open a client in another terminal: {self.client_command}")
            return True

        command = candidates[0]
        arguments = words[1:]
        if command == "quit":
            return False
        if command == "status":
            self._last_status = ""  # this makes `_watch` print the status again
        elif command == "help":
            self.say(self.help())
        elif command in self.unsupported:
            self.say(self.unsupported[command])
        elif command in FAULT_WORDS:
            await self._inject_fault(command, arguments)
        else:
            await self._execute(command, arguments)
        return True

    def help(self) -> str:
        """Return a table with an example and the meaning of each command."""
        rows = [row for command, row in WORDS.items() if command not in self.unsupported]
        width = max(len(example) for example, _ in rows) + 2
        lines = []
        for example, meaning in rows:
            lines += textwrap.wrap(f"{example:{width}}{meaning}", HELP_WIDTH, subsequent_indent=" " * width)
        return "\n".join([*lines, "", *textwrap.wrap(NOTES, HELP_WIDTH)])

    @property
    def leader(self) -> int | None:
        """The number of the leader, if any. If two servers believe that they lead, it is the one that isn't cut off."""
        leaders = [sid for sid, server in self.servers.items() if server.role == "leader"]
        # False sorts before True, so `min` prefers a leader that is not cut off.
        return min(leaders, key=self._faults.is_cut_off, default=None)

    async def _inject_fault(self, command: str, arguments: Sequence[str]) -> None:
        """Execute a command that concerns the network, the clients or the clock."""
        leader = str(self.leader or "leader")
        arguments = [leader if argument == "leader" else argument for argument in arguments]
        injection = asyncio.ensure_future(asyncio.to_thread(self._faults.do, command, arguments))
        if self.at_terminal:
            done, _ = await asyncio.wait([injection], timeout=SLOW)
            if not done:
                self.say(f"{command}: waiting for the servers and their clients")
        self.say(await injection)

    def _record_sides(self) -> None:
        """Record the sides of the partition in one running server's file of events, so that a trace can show them."""
        for server in self.servers.values():
            with suppress(FileNotFoundError):
                if server.runs and server.recording.stat().st_size:  # its file of events is not empty
                    server.record("sides", self.control.sides)
                    return

    async def _execute(self, command: str, arguments: Sequence[str]) -> None:
        """Execute a command for individual servers, which are given by number or as `leader`."""
        if "leader" in arguments:
            refusal = self._why_leader_is_unclear(command)
            if refusal:
                self.say(refusal)
                return

        numbers = [str(self.leader) if argument == "leader" else argument for argument in arguments]
        all_are_servers = all(number.isdecimal() and int(number) in self.servers for number in numbers)
        if not numbers or not all_are_servers:
            valid = ", ".join(map(str, self.servers))
            self.say(f"{command} needs the number of a server ({valid}) or the word leader, as in: {command} 1")
            return

        for number in numbers:
            server = self.servers[int(number)]
            pointless_state = needless(command, server)  # such as "down" for `kill`; "" if the command has an effect
            if pointless_state:
                self.say(f"server {server.sid} is {pointless_state}: nothing to {command}")
            else:
                await self._perform(command, server)

    def _why_leader_is_unclear(self, command: str) -> str:
        """Return an error message if the argument `leader` is unclear in this command, and otherwise "".

        A user who types `kill leader` and then `start leader` means the old leader, but the word names the new one.
        """
        old_leader = self._fallen_leader  # the last leader that the user has killed, stopped or paused
        if old_leader is not None and command in ("start", "restart", "resume"):
            is_away = old_leader.paused or not old_leader.runs
            if is_away and old_leader.sid != self.leader:
                situation = f"`leader` is server {self.leader} now" if self.leader else "there is no leader right now"
                return f"{situation}. To bring the old leader back, type: start {old_leader.sid}"
        return "" if self.leader else NO_LEADER

    async def _perform(self, command: str, server: ServerProcess) -> None:
        """Start, stop, kill, pause, resume or restart one server."""
        if command in ("kill", "stop", "pause") and server.sid == self.leader:
            self._fallen_leader = server
        if self.at_terminal and command in DOING:
            self.say(DOING[command].format(server.sid))
        match command:
            case "start":
                self._start_again(server)
            case "pause":
                await asyncio.to_thread(server.pause)
            case "resume":
                server.resume()
                self.say(f"server {server.sid} resumes where it was paused")
            case "kill":
                server.kill()
            case "stop":
                await asyncio.to_thread(server.stop)
            case "restart":
                await asyncio.to_thread(server.stop)
                self._start_again(server)
                server.role = "starting"  # `look` keeps the last role of a server that does not answer

    def _start_again(self, server: ServerProcess) -> None:
        """Start or resume a server. Warn if its data has been deleted while it was down."""
        others_have_data = any(self._has_data(other.folder) for other in self.servers.values())
        if others_have_data and not server.runs:
            self._warn_of_lost_disk(server.sid)
        if server.runs or not self._must_stay_down(server.folder):
            server.start()

    # -- what is printed meanwhile -------------------------------------------------------------------------------------

    async def _watch(self) -> None:
        """Poll the servers. Print the news, and print their roles whenever those have changed."""
        while True:
            for server in self.servers.values():
                server.role = await server.look()
            for line in await self.news():
                self.say(line)
            status = self.describe()
            if status != self._last_status:
                self._last_status = status
                self.say(status)
            await asyncio.sleep(LOOK_EVERY)

    async def news(self) -> list[str]:
        """Return the lines to print about what has happened since the last call, apart from changes of roles."""
        lines = await asyncio.to_thread(self._earlier_clients)
        if not self.control.switches.losses:  # the user has not asked to lose an answer
            return lines
        all_losses = await asyncio.to_thread(self.control.lost_answers)
        new_losses = all_losses[self._reported_losses :]
        self._reported_losses += len(new_losses)
        return lines + [self._faults.tell_of(loss) for loss in new_losses]

    def _earlier_clients(self) -> list[str]:
        """Return a warning for each client that was newly rejected because it has seen a higher zxid than the leader.

        Such a client probably belongs to an earlier ensemble on the same ports. A follower that lags behind also
        rejects clients. That is normal, so only the leader's zxid counts.
        """
        serving = [server for server in self.servers.values() if server.role in SERVING]
        new_sessions: set[int] = set()
        with suppress(Down):
            rejected: list[tuple[int, int]] = []  # each client's session, and the highest zxid that it has seen
            for server in serving:
                if server.runs:
                    rejected.extend(server.ask("take_ahead"))  # those that it has rejected since we last asked
            leader = self.control.leader() if rejected else None
            if leader is not None:
                leader_state = State(*self.servers[leader].ask("state"))
                ahead_of_leader = {session for session, seen_zxid in rejected if seen_zxid > leader_state.zxid}
                new_sessions = ahead_of_leader - self._reported_sessions
        self._reported_sessions |= new_sessions
        return [EARLIER_CLIENT.format(session=hexadecimal(session)) for session in sorted(new_sessions)]

    def describe(self) -> str:
        """Return one line with the role of every server, and the faults that are still in effect."""
        roles = []
        for sid, server in self.servers.items():
            cut_off = ", cut off" if self._faults.is_cut_off(sid) else ""
            roles.append(f"server {sid}: {server.role}{cut_off}")
        faults_in_effect = self._faults.lasting()
        return "; ".join([*roles, *faults_in_effect])


def _lists_rules(file: Path) -> bool:
    """Return whether `LocalEnsemble.use_rules` has written this file."""
    from consensus_lab.zookeeper.serve.own_rules.sources import read_sources

    try:
        read_sources(file)
    except BadInput, ValueError, TypeError:
        return False
    return True


def _commands_matching(typed: str) -> list[str]:
    """Return the commands that a typed word may stand for: the word itself, or else all that it abbreviates."""
    if typed in WORDS:
        return [typed]
    return [command for command in WORDS if command.startswith(typed)]


def needless(command: str, server: ServerProcess) -> str:
    """Say why the command would do nothing to this server, such as "down" for `kill`. Return "" if it has an effect."""
    if not server.runs:
        return "down" if command in ("stop", "kill", "pause", "resume") else ""
    if server.paused:
        return "already paused" if command == "pause" else ""
    if command == "start":
        return "already running"
    return "not paused" if command == "resume" else ""


async def typed_lines() -> asyncio.StreamReader | None:
    """Return the lines that the user types, or None if there is no input, as for a command in the background."""
    if not has_live_input():
        return None
    reader = asyncio.StreamReader()
    follow_input(on_line=from_any_thread(reader.feed_data), on_end=from_any_thread(reader.feed_eof))
    return reader


async def play(ensemble: LocalEnsemble, lines: Lines | None = None) -> None:
    """Run the ensemble until the user quits. Ctrl-C, SIGTERM and a closed terminal shut it down cleanly.

    Without `lines`, the standard input is read.
    """
    this_task = asyncio.current_task()
    assert this_task is not None

    def shut_down() -> None:
        if not this_task.cancelling():  # a second signal must not interrupt the shutdown, and leave servers behind
            this_task.cancel()

    on_stop_signals(shut_down, or_hangup=True)
    with suppress(asyncio.CancelledError):
        await ensemble.run(lines or await typed_lines())
