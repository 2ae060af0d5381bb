"""What a test can do to its server or its ensemble. The faults themselves are in `serve/faults`."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from datetime import datetime, timedelta
from functools import partial
from io import FileIO
from math import inf
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, Self
from weakref import WeakSet

from consensus_lab.net.ports import HOST
from consensus_lab.zookeeper.serve.faults.child import Child, Down
from consensus_lab.zookeeper.serve.faults.control import (
    ALL_CLIENTS,
    BACKOFF,
    LONGEST_PAUSE,
    UNPATCHED_OS,
    Control,
    poll,
)
from consensus_lab.zookeeper.serve.faults.reports import (
    Advanced,
    FaultError,
    LostAnswer,
    SessionInfo,
    server_of,
    sides_of,
)
from consensus_lab.zookeeper.testing.answers_report import Tried
from consensus_lab.zookeeper.testing.inside import PORT_TAKEN
from consensus_lab.zookeeper.testing.lost_answers import Errors, lose_each_answer
from consensus_lab.zookeeper.testing.processes import Processes, settings_of
from consensus_lab.zookeeper.testing.relay import Relay
from consensus_lab.zookeeper.testing.unpatched import pyfakefs_patcher, real_clock, real_files
from consensus_lab.zookeeper.testing.user_run import Test, current_caller, last_session_of
from consensus_lab.zookeeper.wire.numbers import hexadecimal

__tracebackhide__ = True  # pytest shows the user's frames, not these

START_ATTEMPTS = 3  # a start is repeated if another process has taken one of the ports
NEW_SESSION_WITHIN = 10.0  # seconds for a client whose session has ended to open the next one
HOW_PATHS_MATCH = (
    "A path must be the whole one that the server gets: with the client's chroot, and for a sequential node without "
    "its number, as in '/app/jobs/job-'."
)
NAME_THE_PATH = (
    "A client's watches make such requests by themselves, so it may not be the one that you meant. Give the path."
)
NOT_AN_ADDRESS = "If a client has raised this, give it .hosts, as in KazooClient(zookeeper.hosts)"

NO_TIME = " " * 12
"""Stands in the log in place of a time such as 12:34:56.789."""

STARTED: WeakSet[Servers] = WeakSet()
"""All started servers. After each test, the plugin asks them for faults that have not happened."""


class FaultLine(NamedTuple):
    """A line about a fault, which `Servers.log` merges into the servers' own log."""

    offset: int  # the size of the log file, in bytes, at the time of the fault
    text: str


class Servers:
    """The common part of `Server` and `Ensemble`. A call returns when its fault has taken effect.

    Where a call takes a session, give the client itself, kazoo's or ours, its `client_id`, an id, an item of
    `sessions`, or the path of an ephemeral node.
    """

    def __init__(self, processes: Processes) -> None:
        self._processes = processes
        # This object carries out the faults, such as killing a server or expiring a session. Most methods use it
        # through the property `_control`, which first checks that the servers are still open.
        self._faults = SparingControl(processes.children, processes.folder)
        self._fault_lines: list[FaultLine] = []  # the log's lines about the faults since the last reset
        self._log_start = 0  # the size of the log file at the last reset
        self._relay: Relay | None = None  # the proxy in front of the servers, while `lose_each_answer` runs
        self._await_start(may_change_ports=True)
        STARTED.add(self)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, *error: object) -> None:
        if kind is not None:
            # Cancel the faults that have not happened, or `close` would hide the block's error behind a FaultError.
            self._unused_faults()
        self.close()

    def __repr__(self) -> str:
        suffix = ", closed" if self.closed else ""
        return f"<ZooKeeper {type(self).__name__.lower()} at {self.hosts}{suffix}>"

    # -- the state of the servers --------------------------------------------------------------------------------------

    @property
    def hosts(self) -> str:
        """The connect string for any client, such as "127.0.0.1:40123". It names killed servers, too."""
        return self._processes.layout.connect_string

    @property
    def sessions(self) -> list[SessionInfo]:
        """The open sessions: the id, the timeout in seconds, the server with its connection, its ephemeral nodes."""
        return self._control.sessions()

    @property
    def lost_answers(self) -> list[LostAnswer]:
        """The requests whose answers `lose_next_answer` has lost so far: the session, the operation, the path."""
        return self._control.lost_answers()

    @property
    def log(self) -> str:
        """What the servers have logged since the last reset, with a line for each fault, and the lost answers last."""
        if self.closed:
            return ""
        merged = bytearray()
        with FileIO(self._processes.log) as file:
            file.seek(self._log_start)
            # Insert each line about a fault at the place that the servers' log had reached at the time of that fault.
            for fault_line in self._fault_lines:
                bytes_before_fault = max(fault_line.offset - file.tell(), 0)
                merged += file.read(bytes_before_fault)
                merged += f"{fault_line.text}\n".encode()
            merged += file.read()
        text = merged.decode(errors="replace")
        for session, operation, path in self.lost_answers:
            text += f"{NO_TIME} FAULT has lost the answer to {operation} {path}, in session {hexadecimal(session)}\n"
        return text

    def _log_size(self) -> int:
        """Return the size of the log file in bytes, even if the test has mocked the file system."""
        return int(UNPATCHED_OS.stat(self._processes.log).st_size)

    # -- faults --------------------------------------------------------------------------------------------------------

    def expire_session(self, session: object) -> None:
        """End a session as if its client had been silent for too long. Its ephemeral nodes are gone afterwards."""
        session = self._resolve_client(session)
        with self._fault("expire_session", session=session) as control:
            control.expire_session(session)

    def drop_connections(self, session: object = ALL_CLIENTS) -> int:
        """Close the connections of all clients, or of one, and return their number, which is never 0. Sessions stay."""
        session = self._resolve_client(session)
        with self._fault("drop_connections", session=session) as control:
            count = control.drop_connections(session)
            if count:
                return count
            # A fault that has no effect tests nothing, so say why there was no connection.
            control.demand_quorum("no connection was dropped")  # raises FaultError if there is no quorum
            nobody = "no client is" if session is ALL_CLIENTS else "that client is not"
            any_cut_off = control.switches.all_cut_off or control.switches.cut_off
            advice = "after cut_off, heal first" if any_cut_off else "wait until it has connected"
            raise FaultError(f"no connection was dropped, because {nobody} connected; {advice}")

    def cut_off(self, session: object = ALL_CLIENTS) -> None:
        """Close the connections of all clients, or of one, and let them not connect again until `heal`."""
        session = self._resolve_client(session)
        with self._fault("cut_off", session=session) as control:
            if control.switches.keeps_out(session):
                subject = "all clients are" if session is ALL_CLIENTS else "that client is"
                raise FaultError(f"{subject} already cut off")
            control.cut_off(session)

    def heal(self, session: object = ALL_CLIENTS) -> None:
        """Let the clients that were cut off connect again, and end an ensemble's partition. Or let one client in."""
        if _is_client(session):
            session = last_session_of(session)
        with self._fault("heal", session=session) as control:
            if session is not ALL_CLIENTS:
                control.let_in(session)
                return
            # `sides` are the sides of a partition, and `switches` says which clients are cut off.
            has_cuts = control.sides or control.switches.all_cut_off or control.switches.cut_off
            absent_servers = control.absent()  # those that are down or paused
            if absent_servers and not has_cuts:  # the user probably expects these servers to come back
                absent = ", ".join(absent_servers.values())
                raise FaultError(
                    f"there is nothing to heal: it ends only cut_off and partition, and {absent}. Use restart or resume"
                )
            control.heal()

    def lose_next_answer(self, path: str | None = None, operation: str | None = None) -> None:
        """Carry out the next request, and close its connection in place of the answer. Each call loses one answer.

        With a path, or an operation such as "create" or "set", the next such request is meant. If none comes, the test
        fails at its end; without pytest, `reset` or `close` raises FaultError. So it does if no path is given and the
        request sets a watch, because a client makes such requests by itself.
        """
        arguments = [argument for argument in (path, operation) if argument is not None]
        with self._fault("lose_next_answer", *arguments) as control:
            control.lose_next_answer(path, operation)

    def lose_each_answer(
        self,
        test: Test,
        *,
        only: int | Iterable[int] | None = None,
        allow: Errors = (),
        time_limit: float = 20.0,
        max_requests: int = 200,
    ) -> Tried:
        """Run `test(hosts)` without a fault, and then once for each of its requests, whose answer is lost.

        Each run begins with an empty tree. `test` may be an `async def`, and must connect to the `hosts` that it is
        given. `only` has the numbers of the requests to try. A run may end with an error in `allow`, or one raised
        from it. One that takes over `time_limit` seconds hangs. Raises LostAnswerError, which names the request; a
        failure without a fault is raised as it is. If a client reads without `sync` after a write has lost its answer,
        a further run makes that read miss the write, as it can on Apache's ensemble.
        """
        return lose_each_answer(self, test, only, allow, time_limit, max_requests)

    @contextmanager
    def undisturbed(self) -> Iterator[None]:
        """`lose_each_answer` leaves out the requests of all clients during this block: for set-up and checks."""
        # Outside of `lose_each_answer` there is no relay, and this block has no effect.
        callers = [] if self._relay is None else self._relay.undisturbed_callers
        caller = current_caller()
        callers.append(caller)
        try:
            yield
        finally:
            callers.remove(caller)

    def advance_time(self, seconds: float | timedelta) -> Advanced:
        """Let time pass at once, and return the sessions and the nodes that have ended in it.

        A session expires if its client is not connected and its timeout is over: a connected client would have pinged.
        Nodes whose time to live is over are deleted, and so are empty containers.
        """
        with self._fault("advance_time", seconds) as control:
            advanced = control.advance_time(seconds)
        for session_id in control.given_up:  # the sessions whose clients did not reconnect in time
            client = f"the client of session {hexadecimal(session_id)}"
            self._note_fault(f"{NO_TIME} FAULT has waited in vain for {client}: it counts as gone")
        return advanced

    def _change_server(self, fault: str, server: int) -> None:
        """Kill, stop, pause or resume a server. `fault` is one of these four words.

        Raises FaultError if that would change nothing, as when a server that is down is killed. Otherwise a test could
        pass without having tested anything.
        """
        child = self._control.children[server]
        if not child.runs:
            advice = "Use restart" if fault == "resume" else "Restart it first"
            raise FaultError(f"server {server} is down: nothing to {fault}. {advice}")
        if fault == "pause" and child.paused:
            raise FaultError(f"server {server} is already paused: nothing to pause")
        if fault == "resume" and not child.paused:
            raise FaultError(f"server {server} is not paused: nothing to resume")

        is_standalone = self._processes.size is None
        logged_arguments = [] if is_standalone else [server]
        with self._fault(fault, *logged_arguments) as control:
            if is_standalone and fault == "kill":
                self._save_state()
            actions = {"kill": control.kill, "stop": control.stop, "pause": control.pause, "resume": control.resume}
            actions[fault](server)

    def _save_state(self) -> None:
        """Make the single server stop serving, and save its tree and sessions to a file.

        That server keeps its data only in memory, so without the file a restart would lose everything.
        """
        self._control.expect_clients_back()  # notes who is connected, so that later faults can wait for them
        with suppress(Down):
            self._processes.children[SINGLE_ID].ask("save")

    def _fault(self, name: str, *arguments: object, session: object = ALL_CLIENTS, **keywords: object) -> FaultBlock:
        """Add a fault's call to the log, and return the context manager for the block that carries the fault out.

        The `with` statement gives the `Control`, which has a method for each fault.
        """
        control = self._control
        if name == "restart" and pyfakefs_patcher():
            raise FaultError("no server can start while pyfakefs hides its files: put restart under `with Pause(fs):`")
        argument_texts = [repr(argument) for argument in arguments]
        if session is not ALL_CLIENTS:
            argument_texts.append(hexadecimal(session) if isinstance(session, int) else repr(session))
        argument_texts += [f"{keyword}={value!r}" for keyword, value in keywords.items()]
        time = datetime.now().time().isoformat("milliseconds")
        fault_line = self._note_fault(f"{time} FAULT {name}({', '.join(argument_texts)})")
        # If the fault turns out to be impossible, its line is removed from the log again.
        return FaultBlock(control, on_refusal=partial(self._fault_lines.remove, fault_line))

    def _note_fault(self, text: str) -> FaultLine:
        """Remember a line about a fault, together with the place in the servers' log at which it belongs."""
        fault_line = FaultLine(self._log_size(), text)
        self._fault_lines.append(fault_line)
        return fault_line

    def _resolve_client(self, session: object) -> object:
        """Return the session id for a client object, or for kazoo's pair of id and password.

        Any other value, such as an id or a path, is returned unchanged.
        """
        if _is_client(session):
            return self._current_session_of(session)
        if isinstance(session, tuple) and len(session) == 2 and isinstance(session[1], bytes):
            return session[0]
        return session

    def _current_session_of(self, client: object) -> int:
        """Return the id of a client's session.

        If an earlier fault has just ended the session, the client may not have noticed that yet. So this waits until
        the client has a session that the servers list as open.
        """
        control = self._control
        session_id = None
        for _ in poll(NEW_SESSION_WITHIN):  # repeats, with pauses, for up to so many seconds
            session_id = last_session_of(client)
            if control.switches.keeps_out(session_id) or not control.has_quorum():
                break  # the client cannot connect, so there is no point in waiting
            if any(session.id == session_id for session in control.sessions()):
                break
        if session_id is None:
            raise FaultError("this client has no session: it was not started, was stopped, or has lost its session")
        return session_id

    def _unused_faults(self) -> str:
        """Cancel the calls of `lose_next_answer` that no request has matched, and return a text that describes them.

        The text also names each lost answer that was probably not the intended one: the call gave no path, and it hit a
        request that sets a watch. The text is empty if there is nothing to report.
        """
        # A process that the test has forked must leave the faults to the one that started the servers.
        if self.closed or UNPATCHED_OS.getpid() != self._processes.owner:
            return ""
        lines = []
        for _session, operation, path in self._faults.take_unaimed():  # the losses that were probably not intended
            lines.append(f"lose_next_answer has lost the answer to {operation} {path}, which sets a watch.")
            lines.append(NAME_THE_PATH)
        unused_losses = self._faults.withdraw_losses()
        if unused_losses:
            lines += self._describe_unused_losses(unused_losses)
        return "\n".join(lines)

    def _describe_unused_losses(self, losses: list[tuple[str | None, str | None]]) -> list[str]:
        """Name the calls of `lose_next_answer` that matched no request, and show the requests that came instead."""
        calls = []
        for path, operation in losses:
            arguments = [repr(argument) for argument in (path, operation) if argument]
            calls.append(f"lose_next_answer({', '.join(arguments)})")
        lines = [f"{', '.join(calls)} has lost no answer: no such request came, so that fault was not tested."]
        other_requests = self._faults.passed_requests()
        if other_requests:
            lines.append("Among the requests that came:")
            lines += [f"    {request}" for request in other_requests]
        if any(path for path, _operation in losses):
            lines.append(HOW_PATHS_MATCH)
        return lines

    def _resume_all(self) -> None:
        """Resume paused servers after a test, or each client that a fixture stops would wait for its timeout."""
        for child in self._processes.children.values():
            child.resume()

    def _has_sessions(self) -> bool:
        """Return whether any session may be open. Without a quorum, that cannot be ruled out."""
        return not self._control.has_quorum() or bool(self.sessions)

    def _top_nodes(self) -> list[str]:
        """Return the children of the root that clients have created, on any server."""
        paths: set[str] = set()
        for paths_on_server in self._control.ask_all("top_nodes", include_paused=True).values():
            paths.update(paths_on_server)
        return sorted(paths)

    @property
    def _control(self) -> Control:
        """The object that carries out faults. Raises RuntimeError after `close`, and in a forked process."""
        if self.closed:
            raise RuntimeError(f"{self!r} has ended: use it inside its with statement, or inside its test")
        if UNPATCHED_OS.getpid() != self._processes.owner:
            raise RuntimeError("only the process that has started a server can do this; a forked one can use .hosts")
        return self._faults

    # -- beginning and end ---------------------------------------------------------------------------------------------

    def reset(self, *, new_ports: bool = False) -> None:
        """End all sessions and faults, and empty the tree. Servers that were killed or paused serve again.

        A client that still runs finds its session expired, and may open a new one. With `new_ports` it cannot: `hosts`
        changes then. If a `lose_next_answer` has not happened, this raises FaultError after the reset.
        """
        unused = self._unused_faults()
        self._reset(self._processes.settings, new_ports)
        if unused:
            raise FaultError(unused)

    def begin_again(self, settings: Mapping[str, object]) -> None:
        """Reset for another test: on new ports, and with these settings in place of the present ones."""
        self._reset(settings_of(settings, keyword_settings={}), new_ports=True)

    def _reset(self, settings: dict[str, str], new_ports: bool) -> None:
        """End all faults, and give the servers an empty tree and these settings. If that fails, close them."""
        processes = self._processes
        control = self._control
        try:
            control.clear()
            if new_ports:
                processes.change_client_ports(may_have_clients=self._may_have_clients())
            settings_changed = settings != processes.settings
            processes.settings = settings
            with real_files():  # the test may have replaced the file system with pyfakefs
                processes.write_settings()
                for child in processes.children.values():
                    child.start()  # the test may have killed it

            # Emptying the running servers is quick. If that fails, fall back on new processes.
            is_empty = False
            with suppress(Down, TimeoutError):
                is_empty = self._empty_in_place(settings_changed=settings_changed, new_ports=new_ports)
            if not is_empty:
                with real_files():
                    processes.start_afresh()
                    self._await_start(may_change_ports=new_ports)
        except BaseException:
            with real_files():
                processes.close()  # half a reset must not reach the next test
            raise
        self._fault_lines.clear()
        self._log_start = self._log_size()

    def _empty_in_place(self, *, settings_changed: bool, new_ports: bool) -> bool:
        """Empty the servers without ending their processes. Return False if they must be started anew instead."""
        raise NotImplementedError

    def _may_have_clients(self) -> bool:
        """Return whether a client may still be running: there was a fault, or a session was not closed properly."""
        if self._fault_lines:
            return True
        try:
            return any(child.ask("has_clients") for child in self._processes.children.values())
        except Down:
            return True

    def _await_start(self, *, may_change_ports: bool) -> None:
        """Wait until the servers that were just started serve clients. If a port was taken, start them again."""
        processes = self._processes
        for attempt in range(1, START_ATTEMPTS + 1):
            self._faults.settle()  # waits until the running servers have a leader, if they are a majority
            answering_servers = self._faults.states().keys()
            failed_servers = processes.children.keys() - answering_servers
            if not failed_servers:
                self._log_start = self._log_size()
                return
            exit_codes = [processes.exit_code(sid) for sid in failed_servers]
            if PORT_TAKEN not in exit_codes or attempt == START_ATTEMPTS:
                raise processes.startup_error(exit_codes)
            if may_change_ports:
                processes.change_client_ports(may_have_clients=False)
            processes.start_afresh()

    def close(self) -> None:
        """End the servers, and remove their folder. Then raise FaultError if a `lose_next_answer` has not happened."""
        try:
            unused = self._unused_faults()
        finally:
            with real_files():
                self._processes.close()
        if unused:
            raise FaultError(unused)

    @property
    def closed(self) -> bool:
        return self._processes.closed


class FaultBlock:
    """The context manager around the code that carries out a fault.

    If that code raises FaultError, the fault has not happened, so `on_refusal` removes its line from the log. The error
    is then raised anew, so that the user sees only its message and not our traceback.
    """

    def __init__(self, control: Control, on_refusal: Callable[[], None]) -> None:
        self._control = control
        self._on_refusal = on_refusal

    def __enter__(self) -> Control:
        return self._control

    def __exit__(self, error_class: object, error: object, traceback: object) -> None:
        if isinstance(error, FaultError):
            self._on_refusal()
            raise FaultError(str(error)) from None  # a new error, so that the user sees no traceback of ours


def _is_client(candidate: object) -> bool:
    """Return whether this is a kazoo client or one of ours. Both have a `client_id`."""
    return hasattr(candidate, "client_id")


# -- one server: what `server()` and the fixture `zookeeper` give ------------------------------------------------------

SINGLE_ID = 1  # the number of the only server
ENSEMBLE_ONLY = ("servers", "leader", "followers", "host_of", "partition")


class Server(Servers):
    """A standalone server. It keeps its tree in memory, so writes do not wait for a disk."""

    @property
    def port(self) -> int:
        """The port in `hosts`, for a client that takes host and port apart."""
        return self._processes.client_ports[SINGLE_ID]

    if not TYPE_CHECKING:  # a type checker that sees `__getattr__` would accept any misspelled attribute

        def __getattr__(self, name):
            if name not in ENSEMBLE_ONLY:
                return object.__getattribute__(self, name)  # this raises the usual AttributeError
            problem = f"a single server has no {name}: use the fixture zookeeper_ensemble, or ensemble()"
            if name == "partition":  # a client may have taken this object for its hosts, and called str.partition
                problem += f". {NOT_AN_ADDRESS}"
            raise AttributeError(problem)

    def stop(self, server: int = SINGLE_ID) -> None:
        """The same as `kill`: this server has no disk on which the two would differ."""
        self.kill(server)

    def kill(self, server: int = SINGLE_ID) -> None:
        """End the server. Its clients cannot connect until `restart`."""
        self._change_server("kill", server_of(server, [SINGLE_ID]))

    def restart(self, server: int = SINGLE_ID) -> None:
        """Start the server again on the same port, with its tree and its sessions. If it runs, it is ended first."""
        server_of(server, [SINGLE_ID])  # raises FaultError for any other number
        with self._fault("restart") as control:
            self._save_state()
            control.kill(SINGLE_ID)
            control.start(SINGLE_ID)

    def pause(self, server: int = SINGLE_ID) -> None:
        """Freeze the server: its connections stay open, but it does not answer."""
        self._change_server("pause", server_of(server, [SINGLE_ID]))

    def resume(self, server: int = SINGLE_ID) -> None:
        """Let the server go on after `pause`."""
        self._change_server("resume", server_of(server, [SINGLE_ID]))

    def _empty_in_place(self, *, settings_changed: bool, new_ports: bool) -> bool:
        """Have the process replace its server by a new, empty one. Return False if that one cannot start.

        The new server reads zoo.cfg again, so it does not matter whether the settings have changed.
        """
        same_port = not new_ports
        return bool(self._processes.children[SINGLE_ID].ask("renew", same_port))


# -- an ensemble: what `ensemble()` and the fixture `zookeeper_ensemble` give ------------------------------------------


class Ensemble(Servers):
    """Servers with the numbers 1, 2, 3 and so on. After a fault, those that have a majority already have a leader."""

    @property
    def servers(self) -> list[int]:
        """The numbers of all servers, also of those that are down."""
        return list(self._processes.children)

    @property
    def leader(self) -> int:
        """The number of the leader. Waits for an election to end. Raises FaultError if no majority can hold one."""
        self._control.settle()  # waits until any election is over
        while (leader := self._control.leader()) is None:
            self._control.demand_quorum("there is no leader")  # raises FaultError if there is no quorum
            self._control.settle()
        return leader

    @property
    def followers(self) -> list[int]:
        """The numbers of the servers that follow the leader now. Without a quorum there are none."""
        self._control.settle()
        states = self._control.states()
        return [sid for sid, state in states.items() if state.mode == "follower" and sid not in self._control.stale]

    def host_of(self, server: int | str) -> str:
        """The address of one server, for a client that shall use no other."""
        return f"{HOST}:{self._processes.client_ports[self._number(server)]}"

    def kill(self, server: int | str) -> None:
        """End a server at once, as kill -9 does. Its data stays for `restart`."""
        self._change_server("kill", self._number(server))

    def stop(self, server: int | str) -> None:
        """Shut a server down cleanly. Its data stays for `restart`."""
        self._change_server("stop", self._number(server))

    def restart(self, server: int | str) -> None:
        """Start a server again on the same ports, with its data. If it runs, it is shut down first."""
        server = self._to_bring_back("restart", server)  # its number; "leader" is refused if that is ambiguous
        with self._fault("restart", server) as control:
            control.restart(server)

    def pause(self, server: int | str) -> None:
        """Freeze a server, as a long garbage collection would: its connections stay open, but it does not answer."""
        self._change_server("pause", self._number(server))

    def resume(self, server: int | str) -> None:
        """Let a server go on after `pause`."""
        self._change_server("resume", self._to_bring_back("resume", server))

    def partition(self, *sides: int | str | Iterable[int], stale_reads: bool = False) -> None:
        """Let servers reach only those on their own side, until `heal`. Clients still reach every server.

        `partition([1], [2, 3])` names both sides. The servers that are not named form one more side, so
        `partition(zookeeper.leader)` cuts off the leader.

        A server that is cut off from the majority stops serving clients at once. With `stale_reads`, it instead keeps
        its clients and answers their reads from its old tree, until `heal` or `advance_time`. A client that asks it for
        something that needs the other servers, such as a write, loses its connection.
        """
        if sides == ("/",):  # a client has taken this object for its hosts, and calls str.partition to find the chroot
            raise FaultError(f"'/' is not the number of a server. {NOT_AN_ADDRESS}")
        sides = tuple(self._number(side) if isinstance(side, str) else side for side in sides)
        keywords = {"stale_reads": True} if stale_reads else {}
        with self._fault("partition", *sides, **keywords) as control:
            all_sides = sides_of(sides, self.servers)
            ends_stale_reads = bool(control.stale) and not stale_reads
            if sorted(all_sides) == sorted(control.sides) and not ends_stale_reads:
                raise FaultError("the partition already has these sides")
            control.partition(*all_sides, stale_reads=stale_reads)

    def _to_bring_back(self, call: str, server: object) -> int:
        """Return the number of the server to restart or resume. `call` is "restart" or "resume".

        The word "leader" is refused while any server is down or paused. After `kill("leader")` another server leads, so
        `restart("leader")` would restart that one, and leave the killed server down.
        """
        absent_servers = self._faults.absent()
        if server == "leader" and absent_servers:
            absent = ", ".join(absent_servers.values())
            example = f"{call}({min(absent_servers)})"
            raise FaultError(f'"leader" is the server that leads now, and {absent}. Give a number, as in {example}')
        return self._number(server)

    def _number(self, server: object) -> int:
        """Return the number of a server, which may be given as "leader"."""
        return self.leader if server == "leader" else server_of(server, self.servers)

    def _empty_in_place(self, *, settings_changed: bool, new_ports: bool) -> bool:
        """Give each server an empty tree at the same zxid. The leader stays, so there is no election to wait for.

        That is safe only while no transaction is in flight. So first all servers turn their clients away, and each
        applies everything up to the leader's last transaction. No server accepts clients before all have the new tree.
        """
        processes = self._processes
        control = self._control
        members_may_have_changed = processes.settings.get("reconfigEnabled", "false").lower() != "false"
        if settings_changed or members_may_have_changed:
            return False
        control.settle()

        children = processes.children
        # The leader answers with its last zxid, and each follower with 0.
        leaders_last_zxid = max(child.ask("close_client_ports") for child in children.values())
        if not leaders_last_zxid:  # there is no leader
            return False
        # Each server catches up to that zxid, and then empties its tree.
        if not all(child.ask("empty_at", leaders_last_zxid) for child in children.values()):
            return False
        return all(child.ask("open_client_ports", processes.client_ports[sid]) for sid, child in children.items())


# -- sparing the sessions during a slow fault --------------------------------------------------------------------------
# The time that a fault takes does not count against the sessions, so that a test has the same result on a busy machine.
#
# A restart that usually takes a second can take half a minute there. Meanwhile a client on the test's event loop sends
# no pings, and kazoo doubles its pause after each failed attempt to connect, so it keeps sleeping long after the
# servers are back. The call cannot wait for the clients, because some of them can return only after the call has ended.
# So the servers postpone the expiry instead (`Grace` in inside/own_orders.py). Time that the test itself lets pass
# between two faults earns no grace.

LONGEST_GRACE = 1.5 * LONGEST_PAUSE  # seconds; kazoo lengthens a pause at random, by up to 40%


class SparingControl(Control):
    """Keeps the sessions of connected clients from expiring during each fault of a server, and for a while after it."""

    def __init__(self, children: Mapping[int, Child], folder: Path) -> None:
        super().__init__(children, folder)
        # By session: the seconds that faults have taken since its client was last seen alive.
        self._downtime: dict[int, float] = {}

    def clear(self) -> None:
        super().clear()
        self._downtime.clear()

    @contextmanager
    def _changing_servers(self) -> Iterator[None]:
        """Surround a kill, a restart or the like. No session of a connected client expires during the block.

        Afterward each of these sessions gets a *grace period*: some more seconds in which its client can reconnect.
        """
        with self._lock:
            began = real_clock()
            earlier_downtime = self._downtime_before_fault()
            self._grant_grace(dict.fromkeys(earlier_downtime, inf))  # no expiry at all while the fault lasts
            try:
                with super()._changing_servers():
                    yield
            finally:
                duration = real_clock() - began
                self._downtime = {session_id: seconds + duration for session_id, seconds in earlier_downtime.items()}
                # The longer a client has been kept away, the longer its next pause can be.
                grace_periods = {}
                for session_id, seconds in self._downtime.items():
                    grace_periods[session_id] = min(BACKOFF * seconds, LONGEST_GRACE)
                self._grant_grace(grace_periods)

    def _downtime_before_fault(self) -> dict[int, float]:
        """Return the sessions to spare during the next fault, each with the downtime that it has had so far.

        A session's downtime is the seconds that faults have taken since its client was last heard from.
        """
        # A client that has stayed away for the longest grace is gone for good.
        downtime = {session_id: seconds for session_id, seconds in self._downtime.items() if seconds < LONGEST_GRACE}
        for connections in self._connections().values():
            for session_id in connections.connected + connections.dropped:  # `dropped` have just been disconnected
                downtime.setdefault(session_id, 0.0)
            for session_id in connections.alive:  # their clients are connected, and have missed no ping
                downtime[session_id] = 0.0
        return downtime

    def _grant_grace(self, seconds_by_session: Mapping[int, float]) -> None:
        """Tell every server not to expire these sessions for the given numbers of seconds."""
        for child in self.children.values():
            child.tell("spare", list(seconds_by_session.items()))
