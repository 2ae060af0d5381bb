"""Runs the servers of `zk show`, and carries out what the user types: faults go to the ensemble, requests to a shell.

The screen has the main thread. The ensemble and the shell have one thread each, so a request that hangs in a partition
does not keep the user from typing `heal`. A request first passes through the queue of the faults, so that it cannot
overtake a fault that was typed before it.
"""

import asyncio
import io
import re
import textwrap
import time
from collections.abc import Callable
from concurrent.futures import Future
from functools import partial
from pathlib import Path
from queue import SimpleQueue
from threading import Thread

from consensus_lab.language.sentences import tr, translated
from consensus_lab.net.platforms.event_loop import plain_loop, run_on
from consensus_lab.net.ports import HOST
from consensus_lab.zookeeper.client import ConnectionLoss, ZookeeperError
from consensus_lab.zookeeper.connect import NoServer
from consensus_lab.zookeeper.serve.errors import ServeError
from consensus_lab.zookeeper.serve.faults.words import NO_LEADER
from consensus_lab.zookeeper.serve.local_ensemble import HELP_WIDTH, WORDS, LocalEnsemble
from consensus_lab.zookeeper.shell.shell import Shell
from consensus_lab.zookeeper.shell.text import refusal

CLOSE_TIMEOUT = 2.0
"""The seconds that the shell gets to close its session. Without a quorum it cannot do that at all."""
SYNONYMS = {"crash": "kill", "split": "partition"}
"""Other words that a user may type for a fault."""
LEADER = re.compile(r"server (\d+): leader(?!, cut off)")
"""Matches a leader in the ensemble's description of its servers."""
SERVER_LETTER = re.compile(r"(?<!\S)[ns](?=[0-9]+(?!\S))")
"""Matches the letter in a word such as n2 or s2. The board has such names, but the ensemble knows only numbers."""
FAILED = "down: "
"""Begins the role of a server that has stopped by itself. The reason follows."""


class Show:
    """Runs an ensemble inside a `with` block, and carries out the lines that the user types.

    A line is either a *fault* for the ensemble, such as `kill 2`, or a *request* for the shell, such as `ls /`.
    """

    def __init__(self, ensemble: LocalEnsemble) -> None:
        self.ensemble = ensemble
        self.said: SimpleQueue[str] = SimpleQueue()  # What the ensemble and the shell print, for the screen.
        self.waiting = ""  # The typed line of the request that has no answer yet, if there is one.
        # This may add to the sentence about a request that has failed although its servers should have a quorum.
        self.add_advice: Callable[[str, Exception], str] = lambda sentence, error: sentence
        # The typed lines for the ensemble, such as `kill 2`. The queue also holds one function for each typed request,
        # which passes the request on to `_requests`. So no request overtakes an earlier fault.
        self._ensemble_input: SimpleQueue[str | Callable[[], None]] = SimpleQueue()
        # The typed lines for the shell, such as `ls /`.
        self._requests: SimpleQueue[str] = SimpleQueue()
        # The addresses of the `connect` commands that have not run yet. While there is one, an earlier request stops
        # waiting for its server.
        self._pending_connects: SimpleQueue[str] = SimpleQueue()
        self._output = _Output(self.said.put)
        self._ensemble_thread = Thread(target=lambda: run_on(plain_loop, ensemble.run(self)), daemon=True)
        self._shell_thread = Thread(target=self._run_requests, daemon=True)
        ensemble.say = self._print_for_ensemble
        ensemble.at_terminal = True
        for server in ensemble.servers.values():
            server.has_low_priority = True

    def __enter__(self) -> Show:
        """Start the servers, and wait until each has begun to write its file of events, which the screen reads.

        Raises ServeError if a server fails before that.
        """
        self._ensemble_thread.start()
        self._shell_thread.start()
        try:
            for server in self.ensemble.servers.values():
                while not _has_content(server.recording):
                    if server.has_failed:
                        raise ServeError(f"server {server.sid} does not start: {server.last_line()}")
                    time.sleep(0.05)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *error: object) -> None:
        # Stop the shell first, because it needs the servers to close its session.
        self._requests.put("quit")
        try:
            self._shell_thread.join(CLOSE_TIMEOUT)
        finally:
            self._ensemble_input.put("quit")
            self._ensemble_thread.join()

    def enter(self, line: str) -> None:
        """Begin to carry out a typed line, without waiting for the result. A server may be called 2, n2 or s2."""
        command, _, argument = line.strip().partition(" ")
        command = SYNONYMS.get(command, command)
        server_numbers = SERVER_LETTER.sub("", argument.strip())
        if command == "help":
            self.said.put(self._help(argument.strip()))
        elif command == "connect" and server_numbers == "leader":
            self._connect_to_leader()
        elif command == "connect":
            address = self._address_of(server_numbers) or argument or self.ensemble.connect_string
            self._pending_connects.put(address)
            self._queue_request(f"connect {address}")
        elif command == "status":
            self.said.put(self.ensemble.describe())
        elif command in WORDS:  # These are the ensemble's commands, such as kill and partition.
            self._ensemble_input.put(f"{command} {server_numbers}")
        else:
            self._queue_request(line)

    def _connect_to_leader(self) -> None:
        leader = self.ensemble.leader
        if leader is None or not self.ensemble.servers[leader].runs:
            self.said.put(NO_LEADER)
        else:
            self.enter(f"connect {leader}")

    def inject(self, fault: str) -> Future[None]:
        """Like `enter` for a fault such as `cut 2`. The future is done when the ensemble has carried it out."""
        done: Future[None] = Future()
        done.set_running_or_notify_cancel()  # A fault cannot be taken back.
        self.enter(fault)
        self._ensemble_input.put(partial(done.set_result, None))
        return done

    @property
    def failure(self) -> str:
        """A sentence on why a server has stopped by itself, as when a user's rule raises. Empty if none has."""
        reasons = self._reasons_of_failures()
        if not reasons:
            return ""
        first, *others = reasons
        sentence = tr("Server {number} has stopped: {reason}", number=first, reason=translated(reasons[first]))
        if not others:
            return sentence
        names = tr(", ").join(tr("server {number}", number=number) for number in others)
        return tr("{sentence} (also stopped: {servers})", sentence=sentence, servers=names)

    @property
    def failed_rule(self) -> str:
        """The name of the user's rule that `failure` blames. Empty if it blames none."""
        reason = next(iter(self._reasons_of_failures().values()), "")
        blamed = re.match(r"rule (\w+)", reason)
        return blamed[1] if blamed else ""

    def _reasons_of_failures(self) -> dict[int, str]:
        roles = {sid: server.role for sid, server in self.ensemble.servers.items() if server.has_failed}
        return {sid: role.removeprefix(FAILED) for sid, role in roles.items() if role.startswith(FAILED)}

    def _address_of(self, number: str) -> str | None:
        """Return the address of the server with this number, or None if the text is not such a number."""
        for sid, server in self.ensemble.servers.items():
            if str(sid) == number:
                return f"{HOST}:{server.port}"
        return None

    def _queue_request(self, line: str) -> None:
        """Give a line to the shell, but only after the faults that were typed before it."""
        self._ensemble_input.put(partial(self._requests.put, line))

    def roles(self, letter: str) -> str:
        """Return the role that each server reports, translated and with the name that the screen gives the server.

        With the `letter` "n", the ensemble's "server 1: leader" becomes "n1 leader".
        """
        translations = {
            "leader": tr("leader"),
            "follower": tr("follower"),
            "observer": tr("observer"),
            "down": tr("down"),
            "looking": tr("looking"),
            "paused": tr("paused"),
            "starting": tr("starting"),
        }

        def as_on_board(match: re.Match[str]) -> str:
            number, role = match.groups()
            return f"{letter}{number} {translations.get(role, role)}"

        # "server 1: leader" becomes "n1 leader".
        description = self.ensemble.describe().replace(", cut off", tr(", cut off"))
        for server in self.ensemble.servers.values():
            if server.role.startswith(FAILED):
                description = description.replace(server.role, "down")  # `failure` gives the reason, and only once.
        return re.sub(r"server (\d+): (\w+)", as_on_board, description)

    def states(self) -> list[tuple[bool, bool]]:
        """Return for each server whether it is running, and whether it is paused."""
        return [(server.runs, server.paused) for server in self.ensemble.servers.values()]

    def is_split(self) -> bool:
        """Return whether the network is partitioned."""
        return bool(self.ensemble.control.sides)

    def _help(self, command: str) -> str:
        """Return the help for one command of the ensemble or of the shell. For any other word, return all help."""
        if command in WORDS:  # For each command of the ensemble, this has an example and its meaning.
            return ": ".join(WORDS[command])
        request_help = Shell.help(command, HELP_WIDTH)
        if command and request_help:
            return request_help
        connect_help = tr("`connect 2` begins a new session at server 2, and `connect leader` at the leader.")
        connect_help = textwrap.fill(connect_help, HELP_WIDTH)
        return f"{self.ensemble.help()}\n{connect_help}\n\n{Shell.help(width=HELP_WIDTH)}"

    async def readline(self) -> bytes:
        """Return the next typed line for the ensemble, such as `kill 2`. The ensemble calls this when it is ready."""
        while True:
            # An item is a line for the ensemble, or a function that stands for a request which was typed at that point.
            item = await asyncio.to_thread(self._ensemble_input.get)
            if isinstance(item, str):
                return f"{item}\n".encode(errors="replace")
            item()  # It passes a request on to the shell.

    def _print_for_ensemble(self, line: str) -> None:
        """Pass a line that the ensemble prints on to the screen."""
        if line != self.ensemble.describe():  # The screen shows the roles all the time, so don't repeat them.
            self.said.put(line)

    def _run_requests(self) -> None:
        """Run the typed shell commands in order, until `quit`. This is the shell's thread.

        The session is opened only for the first command, so that students can watch on the screen how it opens.
        """
        shell: Shell | None = None
        while (line := self._requests.get()) != "quit":
            self.waiting = line
            self._output.is_held = True  # Collect the output, so that it reaches the screen in one piece.
            command, _, address = line.strip().partition(" ")
            if command == "connect":
                self._pending_connects.get()  # This `connect` is no longer pending.
            servers = address if command == "connect" else self.ensemble.connect_string  # for the first session
            try:
                if shell is not None:
                    shell.run(line)
                else:
                    shell = self._open_shell(servers)
                    if command != "connect":
                        shell.run(line)
            except (NoServer, ZookeeperError, ValueError) as error:
                self._output.write(f"{self._explain(error, servers)}\n")
            self.waiting = ""
            self._output.is_held = False
            self._output.flush()
        if shell is not None:
            shell.__exit__()

    def _open_shell(self, servers: str) -> Shell:
        """Start a shell that prints to the screen, and wait until it has a session."""
        shell = Shell(servers, self._output)
        shell.is_interactive = True
        shell.report_wait = self.said.put
        shell.way_out = self._way_out
        shell.should_give_up = lambda: not self._pending_connects.empty()
        shell.explain = lambda error: self._explain(error, shell.servers)
        return shell.__enter__()

    def _explain(self, error: Exception, addresses: str) -> str:
        """Word the error of a request to these addresses. Unlike a client, we know which of our servers are running."""
        sentence = refusal(error)
        servers = {f"{HOST}:{server.port}": server for server in self.ensemble.servers.values()}
        asked = set(addresses.split(","))
        if not isinstance(error, NoServer | ConnectionLoss) or not asked <= servers.keys():
            return sentence
        if isinstance(error, NoServer):
            sentence = tr("The client gets no session from the servers.")
        else:
            sentence = tr("The client's request failed: {error}.", error=sentence)
        awake = {address for address, server in servers.items() if server.runs and not server.paused}
        control = self.ensemble.control
        if asked & awake and 2 * len(awake) > len(servers) and not (control.sides or control.switches.all_cut_off):
            return self.add_advice(sentence, error)
        return tr("{sentence} Some servers are down, paused or cut off: `status` lists them.", sentence=sentence)

    def _way_out(self) -> str:
        """Return advice for a session whose servers do not serve. It continues the sentence that says so."""
        leaders = LEADER.findall(self.ensemble.describe())
        if not leaders:
            return ""
        return tr(". Server {number} leads, and `connect {number}` begins a new session there", number=leaders[0])


class _Output(io.StringIO):
    """A file that passes its text to a function at each flush.

    While a request runs, the text is held back, so that the answer reaches the screen in one piece.
    """

    def __init__(self, deliver: Callable[[str], object]) -> None:
        super().__init__()
        self._deliver = deliver
        self.is_held = False

    def flush(self) -> None:
        if self.is_held:
            return
        text = self.getvalue()
        if text:
            self.seek(0)
            self.truncate()
            self._deliver(text.rstrip("\n"))


def _has_content(file: Path) -> bool:
    """Ask only once, because a starting server creates and deletes this file to see whether it may write there."""
    try:
        return file.stat().st_size > 0
    except FileNotFoundError:
        return False
