"""Injects faults into one server or an ensemble, from the process that has started the servers.

Each call returns when its fault has taken effect, so that a test needs no sleep. A server never waits for anything on
behalf of its parent. All the waiting happens here: `Control` polls the servers until they are in the expected state.
"""

import os
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from importlib import import_module
from io import FileIO
from itertools import count
from pathlib import Path
from time import monotonic
from typing import Any

from consensus_lab.zookeeper.serve.faults import reports
from consensus_lab.zookeeper.serve.faults.child import PATIENCE, Child, Down
from consensus_lab.zookeeper.serve.faults.reports import (
    LEADING,
    RETURN_WITHIN,
    SERVING,
    Advanced,
    Connections,
    FaultError,
    LostAnswer,
    PendingLoss,
    SessionInfo,
    State,
    Switches,
)
from consensus_lab.zookeeper.wire.numbers import hexadecimal

__all__ = ["Advanced", "Control", "FaultError"]

FIRST_POLL_INTERVAL = 0.001  # seconds
MAX_POLL_INTERVAL = 0.02  # seconds
RETRY_ELECTION_AFTER = (1, 2, 4, 8)  # seconds that `settle` waits before each attempt to restart a stuck election

# kazoo roughly doubles its pause after each failed attempt to connect. So its pause can last BACKOFF times as long as
# the client has been kept away, but at most LONGEST_PAUSE seconds.
BACKOFF = 3
LONGEST_PAUSE = 60.0

UNPATCHED_OS = import_module(os.name)
"""The built-in module that `os` wraps: `posix` or `nt`.

This code runs inside users' tests. Like `FileIO`, that module reaches the real files even if a test mocks `os`.
"""

ALL_CLIENTS = object()
"""Stands in place of a session. None would not do: it is the `client_id` of a kazoo client that is not connected."""


def poll(seconds: float) -> Iterator[None]:
    """Drive a polling loop: yield at once, and then after ever longer pauses, until they add up to `seconds`.

    This runs inside a user's test, which may have frozen the clock or mocked `time.sleep`. So it uses neither, and
    sleeps by waiting for an event that is never set.
    """
    never_set = threading.Event()
    interval = FIRST_POLL_INTERVAL
    remaining = seconds
    yield
    while remaining > 0:
        never_set.wait(interval)
        remaining -= interval
        interval = min(2 * interval, MAX_POLL_INTERVAL)
        yield


def _becomes_true(condition: Callable[[], bool], seconds: float) -> bool:
    """Poll a condition, and return whether it holds within this time."""
    return any(condition() for _ in poll(seconds))


class Control:
    """Injects faults into these servers, which are keyed by their numbers. A wrong argument raises FaultError.

    In a real partition or pause, the other servers wait for syncLimit ticks before they act. If `hurried`, they act at
    once, and each call waits until the ensemble has settled. Otherwise a call waits only for the fault itself.

    `folder` receives the token files of `lose_next_answer`.
    """

    def __init__(self, children: Mapping[int, Child], folder: Path, *, hurried: bool = True) -> None:
        self.children = children
        self.patience = PATIENCE  # seconds after which a call that waits raises TimeoutError
        self.sides: list[list[int]] = []  # the sides of the partition, if there is one
        self.stale: set[int] = set()  # the servers that are kept from noticing it, and so go on answering reads
        self.switches = Switches()  # the lasting faults of all servers, such as the clients that are cut off
        self.given_up: list[int] = []  # the sessions whose clients did not return during the last wait for them
        self.on_new_sides: Callable[[], None] = lambda: None  # is told when `partition` or `join` changes `sides`
        self._hurried = hurried
        # The sessions whose clients a fault may have disconnected, each with the time of that fault.
        self._away_since: dict[int, float] = {}
        # After a long fault: the time by which the client of each session should have tried to connect again.
        self._return_deadlines: dict[int, float] = {}
        self._token_paths = (folder / f"answer-to-lose-{number}" for number in count(1))
        self._lost_answers: list[LostAnswer] = []
        self._unaimed_losses: list[LostAnswer] = []  # those that may have hit the wrong request; see `take_unaimed`
        self._lock = threading.RLock()

    # -- the state of the servers --------------------------------------------------------------------------------------

    def states(self) -> dict[int, State]:
        """Return the state of each server that runs and is not paused."""
        return {sid: State(*fields) for sid, fields in self.ask_all("state").items()}

    def leader(self) -> int | None:
        """Return the server that leads a majority now. A leader that is cut off from the majority does not count."""
        states = self.states()
        for sid in self._majority_side(states):
            if states[sid].mode in LEADING:
                return sid
        return None

    def has_quorum(self) -> bool:
        """Return whether a majority of the servers runs, is not paused, and is on one side."""
        return bool(self._majority_side(self.states()))

    def absent(self) -> dict[int, str]:
        """Return the servers that are down or paused, each with a sentence that says so."""
        sentences = {}
        for sid, child in self.children.items():
            if not child.runs:
                sentences[sid] = f"server {sid} is down"
            elif child.paused:
                sentences[sid] = f"server {sid} is paused"
        return sentences

    def demand_quorum(self, consequence: str) -> None:
        """Unless there is a quorum, raise a FaultError that begins with `consequence` and names the missing servers."""
        if self.has_quorum():
            return
        if len(self.children) == 1:
            (only_child,) = self.children.values()
            if only_child.runs:
                raise FaultError(f"{consequence}, because the server is paused: resume it first")
            raise FaultError(f"{consequence}, because the server is down: restart it first")
        reasons = list(self.absent().values())
        if self.sides:
            reasons.append(f"the partition has the sides {' and '.join(map(str, self.sides))}")
        raise FaultError(
            f"{consequence}, because there is no quorum: {', '.join(reasons)}. First restart, resume or heal"
        )

    def _side_of(self, sid: int) -> Sequence[int]:
        """Return the servers that this one can reach, including itself."""
        for side in self.sides:
            if sid in side:
                return side
        return list(self.children)

    def _majority_side(self, states: Mapping[int, State]) -> list[int]:
        """Return the running servers of the side that has a majority of the votes, or [] if no side has one."""
        for sid, state in states.items():
            running_side = [other for other in self._side_of(sid) if other in states]
            votes = len(set(running_side) & set(state.voters))
            is_standalone = not state.voters
            if is_standalone or 2 * votes > len(state.voters):
                return running_side
        return []

    def _is_settled(self) -> bool:
        """Return whether the majority side serves clients under one leader, and only stale servers besides."""
        states = self.states()
        majority = self._majority_side(states)
        serving = {sid for sid, state in states.items() if state.mode in SERVING}
        if serving - self.stale != set(majority):
            return False
        if not majority:
            return True
        leaders = [sid for sid in majority if states[sid].mode in LEADING]
        if len(leaders) != 1:
            return False
        # A server that does not run ZAB reports no leader.
        return all(states[sid].leader in (None, leaders[0]) for sid in majority)

    def settle(self) -> None:
        """Wait until the side of the partition with a majority has a leader and serves clients, and no other side does.

        An election can get stuck after a fault: a vote may be lost, or an old vote may elect a server that is paused or
        cut off. The servers would then wait for their timeouts, for up to a minute. So this tells them to time out at
        once. It does so at growing intervals, because on a slow machine even a good election takes time.
        """
        for seconds in RETRY_ELECTION_AFTER:
            if _becomes_true(self._is_settled, seconds):
                return
            self.ask_all("lose_patience")
        self._wait_until(self._is_settled, "the servers have not agreed on a leader")

    def _wait_until(self, condition: Callable[[], bool], failure: str) -> None:
        """Wait for a condition. If it does not come true, raise a TimeoutError that begins with `failure`."""
        if not _becomes_true(condition, self.patience):
            modes = "; ".join(f"server {sid}: {state.mode}" for sid, state in self.states().items())
            raise TimeoutError(f"{failure} within {self.patience:g} s ({modes})")

    # -- sending orders ------------------------------------------------------------------------------------------------

    def ask_all(self, order: str, *arguments: Any, include_paused: bool = False) -> dict[int, Any]:
        """Send a command such as "state" to each running server, and return the answers by the servers' numbers.

        A paused server ignores the network, but can still answer these commands. It is asked only with
        `include_paused`.
        """
        answers = {}
        for sid, child in self.children.items():
            if child.runs and (include_paused or not child.paused):
                with suppress(Down):
                    answers[sid] = child.ask(order, *arguments)
        return answers

    def _ask_majority(self, order: str, *arguments: Any) -> Iterator[Any]:
        """Send a command to the servers on the majority side of a partition, and yield their answers.

        The other sides are left out, because a leader there could begin a write, but never commit it.
        """
        for sid in self._majority_side(self.states()):
            with suppress(Down):
                yield self.children[sid].ask(order, *arguments)

    def _connections(self) -> dict[int, Connections]:
        """Return the client connections of each server that runs, even if it is paused."""
        answers = self.ask_all("connections", include_paused=True)
        return {sid: Connections(*fields) for sid, fields in answers.items()}

    def switch(self, **changes: Any) -> None:
        """Change some of the lasting faults in `switches`, send them to all servers, and wait until they are applied.

        Each server is also told which servers it cannot reach, according to the partition in `sides`.
        """
        with self._lock:
            self.switches = self.switches._replace(**changes)
            for sid, child in self.children.items():
                reachable = self._side_of(sid)
                unreachable = [other for other in self.children if other not in reachable]
                child.switches = self.switches._replace(unreachable=unreachable, stale=sid in self.stale)
                child.tell("switch", *child.switches)
            # A server handles its orders in sequence, so any answer shows that it has applied the switches.
            self.ask_all("state", include_paused=True)

    # -- finding sessions ----------------------------------------------------------------------------------------------

    def sessions(self) -> list[SessionInfo]:
        """Return the open sessions, ordered by id. This needs a quorum, because a minority may be out of date."""
        self.demand_quorum("the sessions cannot be listed")
        return self._known_sessions()

    def _known_sessions(self) -> list[SessionInfo]:
        """Return the sessions that the majority side knows, or without a majority, those that any server knows."""
        states = self.states()
        server_by_session = {}
        for sid, connections in self._connections().items():
            for session_id in connections.connected:
                server_by_session[session_id] = sid
        sessions_by_server = self.ask_all("sessions")

        # If several servers know a session, the one with the highest zxid comes last, so its description wins.
        trusted_servers = self._majority_side(states) or list(states)
        sessions = {}
        for sid in sorted(trusted_servers, key=lambda sid: states[sid].zxid):
            for session_id, timeout, ephemerals in sessions_by_server.get(sid, ()):
                server = server_by_session.get(session_id)
                sessions[session_id] = SessionInfo(session_id, timeout, server, tuple(ephemerals))
        return sorted(sessions.values(), key=lambda session: session.id)

    def id_of(self, session: object) -> int:
        """Return the id of a session, which may be given as in `reports.session_of` or by an ephemeral node's path.

        If there is a quorum, this also checks that the session exists.
        """
        if isinstance(session, str) and session.startswith("/"):
            for candidate in self.sessions():
                if session in candidate.ephemerals:
                    return candidate.id
            raise FaultError(f"{session} is not an ephemeral node; `sessions` lists them")
        session_id = reports.session_of(session)
        if self.has_quorum():
            self._find_session(session_id)
        return session_id

    def _find_session(self, session_id: int) -> SessionInfo:
        """Return the open session with this id, or raise a FaultError that lists the open ones."""
        sessions = self.sessions()
        for session in sessions:
            if session.id == session_id:
                return session
        if session_id in self.children:  # the user has given the number of a server
            raise FaultError(f"{session_id} is a server, and not a session; for a server, use kill, pause or partition")

        open_ids = ", ".join(hexadecimal(session.id) for session in sessions)
        if not sessions:
            others = "there is no other"
        elif len(sessions) == 1:
            others = f"there is only {open_ids}"
        else:
            others = f"there are {open_ids}"
        raise FaultError(f"there is no session {hexadecimal(session_id)}: it has ended, or never existed; {others}")

    # -- faults of clients ---------------------------------------------------------------------------------------------

    def expire_session(self, session: object) -> SessionInfo:
        """End a session as if its client had been silent for too long, and return it as it was.

        Afterwards its ephemeral nodes are gone on each server that follows the leader, and their watches have fired.
        """
        self.demand_quorum("no session can expire")
        target = self._find_session(self.id_of(session))

        def try_to_expire() -> bool:
            self.ask_all("expire", target.id)  # each poll repeats the order, because the leader may change
            return all(other.id != target.id for other in self.sessions())

        self._wait_until(try_to_expire, f"session {hexadecimal(target.id)} has not expired")
        return target

    def drop_connections(self, session: object = ALL_CLIENTS) -> int:
        """Close the connections of all clients, or of one, and return how many there were. The sessions stay open."""
        session_id = None if session is ALL_CLIENTS else self.id_of(session)
        # An earlier fault may have just dropped a client. Without this wait, chance would decide if this fault hits it.
        self._wait_for_returning_clients(only=session_id)
        self.expect_clients_back()
        # All servers choose before any of them closes. Otherwise a client could move to a server that is asked later,
        # and be dropped again.
        self.ask_all("choose_clients", session_id, include_paused=True)
        counts = self.ask_all("drop", include_paused=True)  # how many connections each server has closed
        return sum(counts.values())

    def cut_off(self, session: object = ALL_CLIENTS) -> None:
        """Close the connections of all clients, or of one, and keep them from connecting again until `heal`."""
        with self._lock:
            self.expect_clients_back()
            if session is ALL_CLIENTS:
                self.switch(all_cut_off=True)
            else:
                self.switch(cut_off=[*self.switches.cut_off, self.id_of(session)])

    def let_in(self, session: object) -> None:
        """Undo `cut_off` for one session, which may have ended meanwhile."""
        is_path = isinstance(session, str) and session.startswith("/")
        session_id = self.id_of(session) if is_path else reports.session_of(session)
        with self._lock:
            is_cut_off = session_id in self.switches.cut_off
            if session_id in self.children and not is_cut_off:  # the user has given the number of a server
                raise FaultError(
                    f"{session_id} is a server, and not a session; heal without an argument ends a partition"
                )
            if self.switches.all_cut_off or not is_cut_off:
                raise FaultError(
                    f"session {hexadecimal(session_id)} was not cut off alone; heal without a session ends all"
                )
            self.switch(cut_off=[other for other in self.switches.cut_off if other != session_id])
            self._set_return_deadlines()

    # -- waiting for clients to return ---------------------------------------------------------------------------------
    # A client that a fault has disconnected needs a moment to connect again. The next fault waits for that moment, so
    # that a test's result does not depend on timing.

    def expect_clients_back(self) -> None:
        """Record which sessions are connected now, so that a later fault can wait until their clients have reconnected.

        Call this before a fault, because a killed server can no longer say who was connected to it.
        """
        for connections in self._connections().values():
            now = monotonic()
            for session_id in connections.connected:
                self._away_since[session_id] = now

    def _set_return_deadlines(self) -> None:
        """Estimate by when each disconnected client will have tried to reconnect. Call this when it can connect again.

        Clients back off exponentially, so the longer one was kept away, the later it retries.
        """
        now = monotonic()
        deadlines = {}
        for session_id, away_since in self._away_since.items():
            deadlines[session_id] = now + BACKOFF * (now - away_since)
        self._return_deadlines = deadlines

    def _wait_for_returning_clients(self, only: int | None = None) -> list[int]:
        """Wait until the clients that an earlier fault has disconnected have reconnected, or their time is up.

        With `only`, wait just for the client of that session. Return the ids of all sessions whose clients are
        connected and pinging afterward. `given_up` is set to the sessions whose clients did not return.
        """
        now = monotonic()
        longest_backoff = 0.0
        for session_id in self._away_since:
            longest_backoff = max(longest_backoff, self._return_deadlines.get(session_id, now) - now)

        can_return: set[int] = set()
        alive: set[int] = set()
        for _ in poll(RETURN_WITHIN + min(longest_backoff, LONGEST_PAUSE)):
            # We wait for each client that a fault has disconnected (`expected`), that no fault still keeps out
            # (`can_return`), and that is not back yet (`alive`).
            can_return = self._sessions_that_can_connect(only)
            alive = set()
            expected = set(self._away_since)
            for connections in self._connections().values():
                alive.update(connections.alive)
                expected.update(connections.dropped)
            self.given_up = sorted((expected & can_return) - alive)
            if not self.given_up:
                break

        # Each of these clients has had its chance, so the next fault need not wait for it again.
        self._away_since = {
            session_id: since for session_id, since in self._away_since.items() if session_id not in can_return
        }
        return sorted(alive)

    def _sessions_that_can_connect(self, only: int | None) -> set[int]:
        """Return the ids of the open sessions that are not cut off. If `only` is an id, ignore all others."""
        session_ids = {session.id for session in self._known_sessions() if not self.switches.keeps_out(session.id)}
        return session_ids if only is None else session_ids & {only}

    # -- lost answers --------------------------------------------------------------------------------------------------
    # Each loss has a token, which is an empty file. The server that manages to delete it loses the answer.

    def lose_next_answer(self, path: object = None, operation: object = None) -> None:
        """Carry out the next request, and close its connection in place of the answer. Each call loses one answer.

        With a path or an operation, only such a request counts, or a multi with such a part. The path is the one that
        the server gets: with the client's chroot, and for a sequential node without its number.
        """
        checked_path = reports.path_of(path)
        checked_operation = reports.operation_of(operation)
        with self._lock:
            # All servers learn of this empty file. The one that manages to delete it loses the answer, so exactly one
            # answer is lost.
            token = next(self._token_paths)
            FileIO(token, "w").close()
            loss = (str(token.absolute()), checked_path, checked_operation)
            self.switch(losses=[*self.waiting_losses(), loss])

    def lost_answers(self) -> list[LostAnswer]:
        """Collect the answers that the servers have lost since the last call, and return all that were lost so far."""
        with self._lock:
            for losses in self.ask_all("take_lost", include_paused=True).values():
                for fields, is_unaimed in losses:
                    lost_answer = LostAnswer(*fields)
                    self._lost_answers.append(lost_answer)
                    if is_unaimed:
                        self._unaimed_losses.append(lost_answer)
            return list(self._lost_answers)

    def take_unaimed(self) -> list[LostAnswer]:
        """Return the lost answers that may have hit the wrong request. Each is returned only once.

        That is the case if `lose_next_answer` was given no path, and the lost answer was to a request that sets a
        watch. A client library sends such requests by itself, so the user probably meant another one.
        """
        with self._lock:
            if self.switches.losses:
                self.lost_answers()  # fetches the latest losses from the servers
            unaimed = self._unaimed_losses
            self._unaimed_losses = []
            return unaimed

    def waiting_losses(self) -> list[PendingLoss]:
        """Return the calls of `lose_next_answer` that no request has matched yet.

        Each call has a token file, which a server deletes when it loses the answer.
        """
        waiting = []
        for token, path, operation in self.switches.losses:
            if UNPATCHED_OS.access(token, os.F_OK):
                waiting.append((token, path, operation))
        return waiting

    def passed_requests(self) -> list[str]:
        """Describe the first few requests since the last `lose_next_answer` that did not match it, each only once."""
        requests: list[str] = []
        for requests_of_server in self.ask_all("passed", include_paused=True).values():
            for request in requests_of_server:
                if request not in requests:
                    requests.append(request)
        return requests

    def withdraw_losses(self) -> list[tuple[str | None, str | None]]:
        """Cancel the calls of `lose_next_answer` that no request has matched, and return their paths and operations."""
        withdrawn = []
        for token, path, operation in self.switches.losses:
            with suppress(FileNotFoundError):  # a server has deleted the token file, so it has lost this answer
                UNPATCHED_OS.unlink(token)
                withdrawn.append((path, operation))
        return withdrawn

    # -- time ----------------------------------------------------------------------------------------------------------

    def advance_time(self, seconds: object) -> Advanced:
        """Let time pass at once. Clients that are connected keep their sessions, because they would have pinged.

        The sessions of all others grow older, and expire if their timeout is over. Then the TTL nodes and containers
        that are due are deleted. Only a leader can do all that, so this needs a quorum.
        """
        ms = reports.milliseconds_of(seconds)
        with self._lock:
            self.demand_quorum("time cannot end a session or a node")
            self._end_stale_reads()
            # A server waits `patience` seconds for a silent one. If that much time passes, the servers would also have
            # noticed a pause or a partition.
            if any(ms >= state.patience * 1000 for state in self.states().values()):
                self._give_up_on_silent_servers()
                self.settle()
            alive_sessions = self._wait_for_returning_clients()
            self.switch(ahead=self.switches.ahead + ms)  # moves the servers' wall clocks forward
            expired_sessions: list[int] = []
            # The order "age" lets the time pass for all other sessions, and returns the ids of those that expire.
            for session_ids in self._ask_majority("age", ms, alive_sessions):
                expired_sessions.extend(session_ids)
            return Advanced(expired_sessions, self._delete_due_nodes())

    def _delete_due_nodes(self) -> list[str]:
        """Delete the TTL nodes and containers that are due, and return their paths.

        Deleting a node can leave its parent container empty, so this repeats until a round finds nothing new.
        """
        deleted: list[str] = []
        while self._wait_until_applied():  # false only if there is no leader
            due: set[str] = set()
            # The order "sweep" makes the leader delete the nodes that are due, and returns their paths.
            for paths in self._ask_majority("sweep"):
                due.update(paths)
            due.difference_update(deleted)
            if not due:
                break
            deleted.extend(sorted(due))
        return deleted

    def _wait_until_applied(self) -> bool:
        """Wait until the majority side has applied every write that its leader has begun. Without one, return False."""
        leader = self.leader()
        if leader is None:
            return False
        with suppress(Down):
            last_zxid = self.children[leader].ask("last_zxid")
            # A zxid whose counter is 0 marks the beginning of an epoch. No transaction has it, so nobody applies it.
            epoch_is_empty = last_zxid & 0xFFFFFFFF == 0

            def is_applied() -> bool:
                states = self.states()
                serving = [states[sid] for sid in self._majority_side(states) if states[sid].mode in SERVING]
                return epoch_is_empty or all(state.zxid >= last_zxid for state in serving)

            self._wait_until(is_applied, "the servers have not applied the leader's writes")
        return True

    # -- faults of servers ---------------------------------------------------------------------------------------------

    def partition(self, *groups: object, stale_reads: bool = False) -> list[list[int]]:
        """Let servers reach only those of their own group, in place of any earlier partition. Return the sides.

        The servers that no group names form one more side. Clients still reach every server. With `stale_reads`, the
        servers that are cut off from the majority do not notice it, and go on answering reads.
        """
        sides = reports.sides_of(groups, self.children)
        with self._changing_servers():
            stale = self._serving_minorities(sides) if stale_reads else set()
            self._end_stale_reads(self.stale - stale)
            if stale:
                self._wait_until_applied()  # so that chance does not decide which earlier writes these servers have
            self.stale = stale
            self._switch_sides(sides)
        return sides

    def _switch_sides(self, sides: list[list[int]]) -> None:
        """Tell each server which others it cannot reach, and call `on_new_sides` if that has changed.

        The servers use a link as soon as it opens, and until it is cut. So the call comes first if a link opens, and
        otherwise last. In the other order, a recording would have messages that cross the partition.
        """
        is_new = sides != self.sides
        reachable_before = {sid: set(self._side_of(sid)) for sid in self.children}
        self.sides = sides
        opens_a_link = any(set(self._side_of(sid)) - reachable_before[sid] for sid in self.children)
        if opens_a_link:
            self.on_new_sides()
        self.switch()
        if is_new and not opens_a_link:
            self.on_new_sides()

    def _serving_minorities(self, sides: Sequence[Sequence[int]]) -> set[int]:
        """Return the servers that serve clients now, and whose side is too small for a quorum. Raises FaultError."""
        states = self.states()
        servers = set()
        for side in sides:
            for sid in states.keys() & set(side):
                state = states[sid]
                votes = len(set(side) & set(state.voters))
                if state.mode in SERVING and 2 * votes <= len(state.voters):
                    servers.add(sid)
        if not servers:
            raise FaultError(
                "no read can be stale, because none of the servers that would be cut off serves clients now. "
                "First restart, resume or heal"
            )
        return servers

    def _end_stale_reads(self, servers: Iterable[int] | None = None) -> None:
        """Let these stale servers, or else all, notice the partition. Wait until they have stopped serving clients."""
        noticing = self.stale if servers is None else self.stale.intersection(servers)
        if noticing:
            self.stale = self.stale - noticing
            self.switch()
            self._give_up_on_silent_servers()
            self.settle()

    def join(self) -> list[list[int]]:
        """End the partition, but no other fault. Return the sides, of which there are none now."""
        with self._changing_servers():
            self._end_stale_reads()
            self._switch_sides([])
        return self.sides

    def heal(self) -> None:
        """End the partition, and let the clients that were cut off connect again."""
        with self._lock:
            self.join()
            self.switch(cut_off=(), all_cut_off=False)
            self._set_return_deadlines()

    def start(self, server: object) -> None:
        """Start a server that is down, or resume one that is paused."""
        child = self._child(server)
        with self._changing_servers():
            child.start()
            child.ask("state")  # the server answers only when it has started
        self._set_return_deadlines()

    def resume(self, server: object) -> None:
        """Resume a server that is paused."""
        if not self._child(server).runs:
            raise FaultError(f"server {server} is down, and not paused: restart it")
        self.start(server)

    def pause(self, server: object) -> None:
        """Freeze a server: its connections stay open, but it does not answer on them."""
        child = self._child(server)
        if not child.runs:
            raise FaultError(f"server {server} is down, so it cannot be paused: restart it first")
        with self._changing_servers():
            child.pause()
            child.ask("state")  # the answer shows that the server has read the previous order

    def kill(self, server: object) -> None:
        """End a server at once, like a power failure."""
        child = self._child(server)
        with self._changing_servers():
            child.kill()
            self._end_stale_reads([self._number(server)])

    def stop(self, server: object) -> None:
        """Shut a server down cleanly."""
        child = self._child(server)
        with self._changing_servers():
            self._end_stale_reads([self._number(server)])
            child.stop()

    def restart(self, server: object) -> None:
        """Shut a server down cleanly if it runs, and start it again with its data."""
        child = self._child(server)
        with self._changing_servers():
            self._end_stale_reads([self._number(server)])
            child.stop()
            child.start()
            child.ask("state")  # the server answers only when it has started
        self._set_return_deadlines()

    def clear(self) -> None:
        """End all faults, and set the clock back. Servers that are down stay down, and no election is waited for."""
        with self._lock:
            self.withdraw_losses()
            # `leftovers` is no fault, so it stays: it names a folder that the servers remove if this process dies.
            self.switches = Switches(leftovers=self.switches.leftovers)
            self.sides = []
            self.stale = set()
            self.switch()  # sends these settings to the servers
            for child in self.children.values():
                child.resume()
            self.lost_answers()  # this empties the servers' own lists
            self._lost_answers.clear()
            self._unaimed_losses.clear()
            self._away_since.clear()
            self._return_deadlines.clear()

    @contextmanager
    def _changing_servers(self) -> Iterator[None]:
        """Surround a fault of the servers or their links, such as a kill or a partition.

        If the control is `hurried`, the other servers then act at once as if they had timed out, instead of waiting
        for syncLimit. It also waits for a stable leader.
        """
        with self._lock:
            # A killed server forgets who was connected to it and which answers it has lost, so ask for both first.
            self.expect_clients_back()
            self.lost_answers()
            yield
            if self._hurried:
                self._give_up_on_silent_servers()
                self.settle()

    def _give_up_on_silent_servers(self) -> None:
        """Make each server act as if it had timed out on the servers that are paused or on another side."""
        for sid, child in self.children.items():
            if child.paused:
                continue
            reachable = self._side_of(sid)
            silent = [other for other in self.children if self.children[other].paused or other not in reachable]
            child.tell("give_up_on", silent)

    def _child(self, server: object) -> Child:
        return self.children[self._number(server)]

    def _number(self, server: object) -> int:
        return reports.server_of(server, self.children)
