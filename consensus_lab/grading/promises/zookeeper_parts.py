"""What promises about a part of ZooKeeper's server or client need: a server with that part, and a story of a case."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Any

from consensus_lab.grading.promises.trial import Trial
from consensus_lab.grading.recipe_checks import clients
from consensus_lab.kernel import Cast
from consensus_lab.kernel.notation import render
from consensus_lab.zookeeper.simulation.live_server import LiveServer
from consensus_lab.zookeeper.simulation.messages import Refused, Reply
from consensus_lab.zookeeper.simulation.replaced_parts import replace_parts, server_parts
from consensus_lab.zookeeper.simulation.wire import answer_word, frame_of_request, frames_in
from consensus_lab.zookeeper.wire.opcodes import OpCode

CLIENTS = ("c1", "c2", "c3")
LONGEST_STORY = 60
"""A case with more lines is not played for the screen."""

ScriptLine = str | tuple[str, Any]
"""A line of a script, or a client with its request."""


def server_part(kind: type) -> Any:
    """The part of a new server that this class replaces."""
    return next(part for part in server_parts(LiveServer((), (), exact=True, part=kind).server) if type(part) is kind)


def show_requests(trial: Trial, lines: Iterable[ScriptLine], nodes: tuple[str, ...] = ()) -> None:
    """Let a failure open a run in which clients send these requests, one after another.

    The lines are read only then, so a promise may append to them as it goes, or give a generator without end.
    """

    def story() -> tuple[Cast, str] | None:
        played = list(islice(lines, LONGEST_STORY + 1))
        if not 0 < len(played) <= LONGEST_STORY:
            return None
        return clients(None, len(CLIENTS), nodes=nodes, part=trial.kind), "\n".join(map(_beats, played))

    trial.show(story)


def _beats(line: ScriptLine) -> str:
    return line if isinstance(line, str) else f"submit {line[0]} {render(line[1])}\nrun for 0.1 s"


class HeldServer:
    """The real server with a student's part, and a disk that writes only when it is told to.

    The part is put in after the clients have connected, so that a wrong one fails at a request of the case. Each
    request has a number of its own. So an answer that comes too early or twice can be told from the right one.
    `earlier`: each client counts as having had so many more writes answered.
    """

    def __init__(self, kind: type, nodes: tuple[str, ...], earlier: int = 0) -> None:
        self._live = live = LiveServer(CLIENTS, nodes, exact=False, part=kind.__mro__[1])
        replace_parts([*server_parts(live.server), *live.connections.values()], kind)
        for connection in live.connections.values():
            connection.written = connection.applied = connection.written + earlier
        self._types: dict[int, OpCode] = {}

    def ask(self, client: str, number: int, request: Any) -> None:
        """A client sends a request."""
        self._types[number], frame = frame_of_request(request)
        numbered = frame[:4] + number.to_bytes(4, "big") + frame[8:]
        self._live.server.receive(self._live.connections[client], numbered, self._live.now)

    def write(self, records: int) -> None:
        """The disk writes so many records."""
        self._live.server.durable(records, self._live.now)

    def answers(self, client: str) -> Iterator[tuple[int, Reply | Refused | None]]:
        """The new answers to a client, each with the number of its request. None: there is no such request."""
        out = self._live.connections[client].out
        sent, out[:] = b"".join(out), []
        for frame in frames_in(sent):
            number = int.from_bytes(frame[:4], "big", signed=True)
            type = self._types.get(number)
            yield number, None if type is None else answer_word(type, frame, 0, lambda owner: 0, exact=False)
