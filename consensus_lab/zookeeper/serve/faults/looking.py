"""Asks the servers how they are, from the process that has started them. `control` builds its faults on this."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any

from consensus_lab.zookeeper.serve.faults import arguments
from consensus_lab.zookeeper.serve.faults.arguments import FaultError
from consensus_lab.zookeeper.serve.faults.child import PATIENCE, Child, Down
from consensus_lab.zookeeper.serve.faults.reports import LEADING, SERVING, SessionInfo, State, hexadecimal

FIRST_LOOK, LAST_LOOK = 0.001, 0.02  # seconds between two looks at the servers: at first, and at most


class Looking:
    """What can be learnt of these servers, by their numbers, without changing them."""

    def __init__(self, children: Mapping[int, Child]) -> None:
        self.children = children
        self.patience = PATIENCE  # seconds after which a call that waits raises TimeoutError
        self.sides: list[list[int]] = []  # of the partition, if there is one

    def states(self) -> dict[int, State]:
        """The state of each server that runs and is not paused."""
        return {sid: State(*fields) for sid, fields in self._ask_all("state").items()}

    def leader(self) -> int | None:
        """The server that leads a majority now. One that is cut off from it does not count, whatever it believes."""
        states = self.states()
        return next((sid for sid in self._majority(states) if states[sid].mode in LEADING), None)

    def sessions(self) -> list[SessionInfo]:
        """The sessions that have not ended, in the order of their ids. That takes a quorum: a minority may lag."""
        self.demand_quorum("the sessions cannot be listed")
        return self._known_sessions()

    def has_quorum(self) -> bool:
        """Whether a majority of the servers runs, is not paused, and is on one side."""
        return bool(self._majority(self.states()))

    def demand_quorum(self, otherwise: str) -> None:
        """Raise FaultError, which names the missing servers, unless there is a quorum."""
        if self.has_quorum():
            return
        if len(self.children) == 1:
            state, call = ("paused", "resume") if any(it.runs for it in self.children.values()) else ("down", "restart")
            raise FaultError(f"{otherwise}, because the server is {state}: {call} it first")
        children = self.children.items()
        why = [f"server {sid} is {'paused' if it.runs else 'down'}" for sid, it in children if it.paused or not it.runs]
        if self.sides:
            why.append(f"the partition has the sides {' and '.join(map(str, self.sides))}")
        raise FaultError(f"{otherwise}, because there is no quorum: {', '.join(why)}. First restart, resume or heal")

    def id_of(self, session: object) -> int:
        """The id of a session, or of the owner of an ephemeral node. Without a quorum an id is taken on trust."""
        if isinstance(session, str) and session.startswith("/"):
            for each in self.sessions():
                if session in each.ephemerals:
                    return each.id
            raise FaultError(f"{session} is not an ephemeral node; `sessions` lists them")
        id = arguments.session_of(session)
        return self._find(id).id if self.has_quorum() else id

    def _find(self, id: int) -> SessionInfo:
        sessions = self.sessions()
        for each in sessions:
            if each.id == id:
                return each
        if id in self.children:
            raise FaultError(f"{id} is a server, and not a session; for a server, use kill, pause or partition")
        known = ", ".join(hexadecimal(each.id) for each in sessions)
        others = f"there {'are' if len(sessions) > 1 else 'is only'} {known}" if known else "there is no other"
        raise FaultError(f"there is no session {hexadecimal(id)}: it has ended, or has never begun; {others}")

    def _known_sessions(self) -> list[SessionInfo]:
        states = self.states()
        where = {id: sid for sid, reply in self._ask_all("connections", paused=True).items() for id in reply[0]}
        known = self._ask_all("sessions")
        asked = sorted(self._majority(states) or states, key=lambda sid: states[sid].zxid)
        found = {fields[0]: fields for sid in asked for fields in known.get(sid, ())}
        return [SessionInfo(id, timeout, where.get(id), tuple(paths)) for id, timeout, paths in sorted(found.values())]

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

    def _ask_all(self, order: str, *values: Any, paused: bool = False) -> dict[int, Any]:
        """The answers of the servers that run, by their numbers. Those that are `paused` are asked only if so."""
        answers = {}
        for sid, child in self.children.items():
            if child.runs and (paused or not child.paused):
                with suppress(Down):
                    answers[sid] = child.ask(order, *values)
        return answers

    def _ask_majority(self, order: str, *values: Any) -> Iterator[Any]:
        """The answers of the side that can commit. A leader on another side would only believe that it acts."""
        for sid in self._majority(self.states()):
            with suppress(Down):
                yield self.children[sid].ask(order, *values)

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
