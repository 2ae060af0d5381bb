"""Does faults to one server or to an ensemble, from the process that has started them.

Each call returns when its fault has taken effect, so that a test needs no sleep. A server never waits for anything on
behalf of its parent. The waiting is all here: `Control` asks for the servers' states until they are as they should be.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from itertools import count
from pathlib import Path
from typing import Any, NamedTuple

from consensus_lab.zookeeper.serve.faults import arguments
from consensus_lab.zookeeper.serve.faults.arguments import FaultError, hexadecimal
from consensus_lab.zookeeper.serve.faults.child import PATIENCE, Child, Down
from consensus_lab.zookeeper.serve.faults.reports import (
    LEADING,
    RETURN_WITHIN,
    SERVING,
    LostAnswer,
    SessionInfo,
    State,
    Switches,
)

__all__ = ["Advanced", "Control", "FaultError"]

FIRST_LOOK, LAST_LOOK = 0.001, 0.02  # seconds between two looks at the servers: at first, and at most
IMPATIENCE = (1, 2, 4, 8)  # seconds after which servers that do not serve begin anew
EVERY = object()
"""All clients. None cannot mean that: it is the `client_id` of a kazoo client that is not connected."""


class Advanced(NamedTuple):
    """What has ended while time was moved on."""

    sessions: list[int]
    nodes: list[str]  # containers and TTL nodes


class Control:
    """The faults of these servers, by their numbers. Wrong arguments raise FaultError. `folder` is for small files.

    In a real partition or pause, the other servers wait for syncLimit ticks before they act. If `hurried`, they act at
    once, and each call waits until the ensemble has come to rest. Otherwise only the fault itself is waited for.
    """

    def __init__(self, children: Mapping[int, Child], folder: Path, *, hurried: bool = True) -> None:
        self.children = children
        self.patience = PATIENCE  # seconds after which a call that waits raises TimeoutError
        self.switches = Switches()  # those that are the same for all servers
        self.sides: list[list[int]] = []  # of the partition, if there is one
        self._hurried = hurried
        self._tokens = (folder / f"answer-to-lose-{number}" for number in count(1))
        self._lost: list[LostAnswer] = []
        self._lock = threading.RLock()

    # -- looking -------------------------------------------------------------------------------------------------------

    def states(self) -> dict[int, State]:
        """The state of each server that runs and is not paused."""
        return {sid: State(*told) for sid, told in self._ask_all("state").items()}

    def leader(self) -> int | None:
        """The server that leads a majority now. One that is cut off from it does not count, whatever it believes."""
        states = self.states()
        return next((sid for sid in self._majority(states) if states[sid].mode in LEADING), None)

    def settle(self) -> None:
        """Wait until the side with a majority has a leader and serves clients, and no other side does.

        A fault may leave a server with a leader that leads no more, or with a vote that was lost. It would wait for
        initLimit, or for up to a minute. That is cut short, but ever more rarely: a slow machine needs its time.
        """
        for seconds in IMPATIENCE:
            if any(self._is_at_rest() for _ in looks(seconds)):
                return
            self._ask_all("lose_patience")
        self._wait(self._is_at_rest, "the servers have not agreed on a leader")

    def sessions(self) -> list[SessionInfo]:
        """The sessions that have not ended, in the order of their ids."""
        states = self.states()
        where = {id: sid for sid, told in self._ask_all("connections", paused=True).items() for id in told[0]}
        known = self._ask_all("sessions")
        asked = sorted(self._majority(states) or states, key=lambda sid: states[sid].zxid)
        found = {told[0]: told for sid in asked for told in known.get(sid, ())}
        return [SessionInfo(id, timeout, where.get(id), tuple(paths)) for id, timeout, paths in sorted(found.values())]

    def lost_answers(self) -> list[LostAnswer]:
        """The requests whose answers `lose_next_answer` has lost so far."""
        with self._lock:
            self._lost += [LostAnswer(*told) for lost in self._ask_all("take_lost").values() for told in lost]
            return list(self._lost)

    # -- clients -------------------------------------------------------------------------------------------------------

    def expire_session(self, session: object) -> SessionInfo:
        """End a session as if its client had been silent for too long, and return it as it was.

        Afterwards its ephemeral nodes are gone on every server that follows the leader, and their watchers are told.
        """
        found = self._find(session)
        self._demand_leader("a session expires")

        def is_over() -> bool:
            self._ask_all("expire", found.id)  # again and again, because the leader may change
            return all(each.id != found.id for each in self.sessions())

        self._wait(is_over, f"session {hexadecimal(found.id)} has not expired")
        return found

    def drop_connections(self, session: object = EVERY) -> int:
        """Close the connections of all clients, or of one. Sessions stay. Returns the number of connections."""
        id = None if session is EVERY else self._find(session).id
        return sum(self._ask_all("drop", id, paused=True).values())

    def cut_off(self, session: object = EVERY) -> None:
        """Close the connections of all clients, or of one, and let them not connect again until `heal`."""
        with self._lock:
            if session is EVERY:
                self.switch(all_cut_off=True)
            else:
                self.switch(cut_off=[*self.switches.cut_off, self._find(session).id])

    def lose_next_answer(self, path: object = None, operation: object = None) -> None:
        """Carry out the next request, and close its connection in place of the answer. Each call loses one answer.

        With a path or an operation, only such a request counts, or a multi with such a part. The path is the one that
        the server gets: with the client's chroot, and for a sequential node without its number.
        """
        chosen = arguments.path_of(path), arguments.operation_of(operation)
        with self._lock:
            token = next(self._tokens)
            token.touch()
            waiting = [loss for loss in self.switches.losses if Path(loss[0]).exists()]
            self.switch(losses=[*waiting, (str(token.absolute()), *chosen)])

    # -- time ----------------------------------------------------------------------------------------------------------

    def advance_time(self, seconds: object) -> Advanced:
        """Let time pass at once. Clients that are connected keep their sessions, because they would have pinged.

        The sessions of all others grow older, and expire if their timeout is over. Then the TTL nodes and containers
        that are due are deleted, also those that become empty by that. Without a leader only the clock moves: a new
        leader gives each session its whole timeout again.
        """
        ms = arguments.milliseconds_of(seconds)
        with self._lock:
            if any(ms >= state.patience * 1000 for state in self.states().values()):
                self._give_up_on_the_silent()
                self.settle()
            alive = self._alive()
            self.switch(ahead=self.switches.ahead + ms)
            expired = [id for ids in self._ask_majority("age", ms, alive) for id in ids]
            deleted: dict[str, None] = {}
            while self._commit() and (due := self._sweep() - deleted.keys()):
                deleted |= dict.fromkeys(sorted(due))
            return Advanced(expired, list(deleted))

    def _alive(self) -> list[int]:
        """The sessions whose clients are there. One that a fault has just dropped gets a moment to come back."""
        alive: set[int] = set()
        for _ in looks(RETURN_WITHIN):
            ids = {each.id for each in self.sessions()} - set(self.switches.cut_off)
            told = self._ask_all("connections", paused=True).values()
            alive = {id for _, living, _ in told for id in living}
            returning = {id for _, _, dropped in told for id in dropped}
            if self.switches.all_cut_off or not (returning & ids) - alive:
                break
        return sorted(alive)

    def _sweep(self) -> set[str]:
        return {path for paths in self._ask_majority("sweep") for path in paths}

    def _commit(self) -> bool:
        """Wait until all that follow the leader have applied what it has begun. Returns whether there is a leader."""
        leader = self.leader()
        if leader is None:
            return False
        with suppress(Down):
            last = self.children[leader].ask("last_zxid")

            def is_applied() -> bool:
                states = self.states()
                following = [states[sid] for sid in self._majority(states) if states[sid].mode in SERVING]
                return all(state.zxid >= last or not last & 0xFFFFFFFF for state in following)

            self._wait(is_applied, "the servers have not applied the leader's writes")
        return True

    # -- servers -------------------------------------------------------------------------------------------------------

    def partition(self, *groups: object) -> list[list[int]]:
        """Let servers reach only those of their own group, in place of any earlier partition. Returns the sides.

        The servers that no group names form one more. Clients still reach every server.
        """
        sides = arguments.sides_of(groups, self.children)
        with self._changing():
            self.sides = sides
            self.switch()
        return sides

    def join(self) -> list[list[int]]:
        """End the partition, and nothing else. Returns the sides, of which there are none now."""
        with self._changing():
            self.sides = []
            self.switch()
        return self.sides

    def heal(self) -> None:
        """End the partition, and let the clients that were cut off connect again."""
        with self._lock:
            self.join()
            self.switch(cut_off=(), all_cut_off=False)

    def start(self, server: object) -> None:
        """Start a server that is down, or continue one that is paused."""
        child = self._child(server)
        with self._changing():
            child.resume()
            child.start()
            child.ask("state")

    def resume(self, server: object) -> None:
        """Continue a server that is paused."""
        if not self._child(server).runs:
            raise FaultError(f"server {server} is down, and not paused: restart it")
        self.start(server)

    def pause(self, server: object) -> None:
        """Freeze a server: its connections stay open, but it does not answer."""
        child = self._child(server)
        if not child.runs:
            raise FaultError(f"server {server} is down, so it cannot be paused: restart it first")
        with self._changing():
            child.pause()
            child.ask("state")

    def kill(self, server: object) -> None:
        """End a server at once, like a power failure."""
        child = self._child(server)
        with self._changing():
            child.kill()

    def stop(self, server: object) -> None:
        """Shut a server down cleanly."""
        child = self._child(server)
        with self._changing():
            child.stop()

    def restart(self, server: object) -> None:
        """Shut a server down cleanly if it runs, and start it again with its data."""
        child = self._child(server)
        with self._changing():
            child.stop()
            child.start()
            child.ask("state")

    def clear(self) -> None:
        """End all faults, and set the clock back. Servers that are down stay down, and nothing is waited for."""
        with self._lock:
            for token, _, _ in self.switches.losses:
                Path(token).unlink(missing_ok=True)
            self.switches, self.sides = Switches(leftovers=self.switches.leftovers), []
            self.switch()
            for child in self.children.values():
                child.resume()
            self.lost_answers()
            self._lost.clear()

    def switch(self, **changes: Any) -> None:
        """Change some switches, and tell each server how all of them stand."""
        with self._lock:
            self.switches = self.switches._replace(**changes)
            for sid, child in self.children.items():
                unreachable = [other for other in self.children if other not in self._side_of(sid)]
                child.switches = self.switches._replace(unreachable=unreachable)
                child.tell("switch", *child.switches)
            self._ask_all("state", paused=True)

    @contextmanager
    def _changing(self) -> Iterator[None]:
        """Around a change to the servers or their links: wait for its end, and expect the clients back."""
        with self._lock:
            connected = [id for told in self._ask_all("connections", paused=True).values() for id in told[0]]
            self.lost_answers()
            yield
            if self._hurried:
                self._give_up_on_the_silent()
                self.settle()
            still = {id for told in self._ask_all("connections", paused=True).values() for id in told[0]}
            self._ask_all("expect", [id for id in connected if id not in still])

    def _give_up_on_the_silent(self) -> None:
        """Let each server act as if it had waited in vain for those that are paused or on another side."""
        for sid, child in self.children.items():
            if not child.paused:
                side = self._side_of(sid)
                child.tell(
                    "give_up_on", [other for other, it in self.children.items() if it.paused or other not in side]
                )

    # -- helpers -------------------------------------------------------------------------------------------------------

    def _child(self, server: object) -> Child:
        return self.children[arguments.server_of(server, self.children)]

    def _find(self, session: object) -> SessionInfo:
        id, sessions = arguments.session_of(session), self.sessions()
        for each in sessions:
            if each.id == id:
                return each
        known = ", ".join(hexadecimal(each.id) for each in sessions)
        others = f"there {'are' if len(sessions) > 1 else 'is only'} {known}" if known else "there is no other"
        raise FaultError(f"there is no session {hexadecimal(id)}: it has ended, or has never begun; {others}")

    def _demand_leader(self, what: str) -> None:
        if not self._majority(self.states()):
            raise FaultError(f"{what} only through a leader, and no majority of the servers can elect one now")

    def _side_of(self, sid: int) -> Sequence[int]:
        return next((side for side in self.sides if sid in side), list(self.children))

    def _majority(self, states: Mapping[int, State]) -> list[int]:
        """The running servers of the side that has a majority of the votes. Empty if no side has one."""
        for sid, state in states.items():
            side = [other for other in self._side_of(sid) if other in states]
            if not state.voters or 2 * len(set(side) & set(state.voters)) > len(state.voters):
                return side
        return []

    def _is_at_rest(self) -> bool:
        states = self.states()
        majority = self._majority(states)
        if any((state.mode in SERVING) != (sid in majority) for sid, state in states.items()):
            return False
        leaders = [sid for sid in majority if states[sid].mode in LEADING]
        return not majority or (len(leaders) == 1 and all(states[sid].leader in (None, *leaders) for sid in majority))

    def _ask_all(self, order: str, *told: Any, paused: bool = False) -> dict[int, Any]:
        """The answers of the servers that run, by their numbers. Those that are `paused` are asked only if so."""
        answers = {}
        for sid, child in self.children.items():
            if child.runs and (paused or not child.paused):
                with suppress(Down):
                    answers[sid] = child.ask(order, *told)
        return answers

    def _ask_majority(self, order: str, *told: Any) -> Iterator[Any]:
        """The answers of the side that can commit. A leader on another side would only believe that it acts."""
        for sid in self._majority(self.states()):
            with suppress(Down):
                yield self.children[sid].ask(order, *told)

    def _wait(self, is_done: Callable[[], bool], otherwise: str) -> None:
        if not any(is_done() for _ in looks(self.patience)):
            modes = "; ".join(f"server {sid}: {state.mode}" for sid, state in self.states().items())
            raise TimeoutError(f"{otherwise} within {self.patience:g} s ({modes})")


def looks(seconds: float) -> Iterator[None]:
    """Yield at once, and then after ever longer pauses, until these add up to this time.

    This runs inside a user's test, which may have frozen the clock or mocked `time.sleep`. So it uses neither.
    """
    pause, never = FIRST_LOOK, threading.Event()
    yield
    while seconds > 0:
        never.wait(pause)
        seconds, pause = seconds - pause, min(2 * pause, LAST_LOOK)
        yield
