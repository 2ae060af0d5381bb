"""Client A has written three times. What does client B read at a server that has not heard of all of that?

Three whole servers run in the simulator, and the clients speak ZooKeeper's protocol with them.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cache
from typing import Any, NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid
from consensus_lab.protocols.zab.invariants import peers
from consensus_lab.sim import Deliver, Reset, Submit, World
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.simulation.whole_servers import Hears, Says, whole_ensemble
from consensus_lab.zookeeper.simulation.wire import frames_in
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.framing import framed
from consensus_lab.zookeeper.wire.jute import decode, encode
from consensus_lab.zookeeper.wire.opcodes import OpCode

A, A_AGAIN, B, B_BEFORE, B_MOVED = range(1, 6)  # connections
LAST = 3  # A writes 1, 2 and 3
READ = 9  # the xid of a read
OLD_LEADER = 3  # the position of the slider after the followers that are 0, 1 and 2 writes behind
ROLE = -1  # the key of the column before those of the writes
HEADER = 16  # the bytes of a ReplyHeader


@dataclass
class LaggingWorld:
    """A world in which the server `deaf` gets no message from the others for now."""

    world: World
    deaf: str = ""

    def settle(self) -> None:
        """Let all happen that can, timers last."""
        while choices := [each for each in self.world.moves() if not self._is_held(each)]:
            self.world = self.world.step(min(choices, key=lambda each: each.earliest(self.world))).world

    def _is_held(self, choice: Any) -> bool:
        return isinstance(choice, Deliver) and choice.to == self.deaf != choice.sender

    def say(self, server: str, connection: int, *records: Any) -> None:
        self.world = self.world.step(Submit(server, Says(connection, framed(b"".join(map(encode, records)))))).world
        self.settle()

    def heard(self, connection: int) -> list[bytes]:
        words = (envelope.message for envelope in self.world.answers)
        mine = (word.data for word in words if isinstance(word, Hears) and word.connection == connection)
        return list(frames_in(b"".join(mine)))

    def connect(self, server: str, connection: int, before: int | None = None) -> None:
        """Open a session, or go on with that of the connection `before`, and with the last zxid seen there."""
        request = r.ConnectRequest(0, 0, 30_000, 0, bytes(16), False)
        if before is not None:
            first, *_, last = self.heard(before)
            session, seen = decode(r.ConnectResponse, first), decode(r.ReplyHeader, last).zxid
            request = r.ConnectRequest(0, seen, 30_000, session.session_id, session.passwd, False)
        self.say(server, connection, request)

    def write(self, server: str, connection: int, path: str, value: int) -> None:
        change = r.SetDataRequest(path, str(value).encode(), -1)
        self.say(server, connection, r.RequestHeader(value + 1, OpCode.set_data), change)

    def read(self, server: str, connection: int) -> None:
        self.say(server, connection, r.RequestHeader(READ, OpCode.get_data), r.GetDataRequest("/x", False))

    def has_read(self, connection: int) -> int | None:
        for frame in self.heard(connection)[1:]:
            if decode(r.ReplyHeader, frame).xid == READ:
                return int(decode(r.GetDataResponse, frame, HEADER).data or b"")
        return None

    def values(self) -> dict[str, int]:
        """The data of /x in the tree of each server."""
        servers: dict[str, Any] = dict(peers(self.world))
        return {name: int(each.history.application.database.tree.nodes["/x"].data) for name, each in servers.items()}


@cache
def started() -> LaggingWorld:
    """n3 leads, A has a session at n2, and /x is 0."""
    ensemble = LaggingWorld(World.of(whole_ensemble()))
    ensemble.settle()
    ensemble.connect("n2", A)
    ensemble.say("n2", A, r.RequestHeader(1, OpCode.create), r.CreateRequest("/x", b"0", OPEN_ACL_UNSAFE, 0))
    return ensemble


def server_of_b(behind: int) -> str:
    return "n3" if behind == OLD_LEADER else "n1"


@cache
def written(behind: int) -> LaggingWorld:
    """A has the answers to all its writes. B has had a session at its server from the beginning."""
    ensemble, connection = replace(started()), A
    ensemble.connect(server_of_b(behind), B)
    for value in range(1, LAST + 1):
        if behind == OLD_LEADER and value == 2:
            _depose(ensemble)
            ensemble.connect("n2", connection := A_AGAIN, before=A)
        elif behind != OLD_LEADER and value == LAST + 1 - behind:
            ensemble.deaf = "n1"
        ensemble.write("n2", connection, "/x", value)
    return ensemble


def _depose(ensemble: LaggingWorld) -> None:
    """n1 and n2 lose their connections to n3, which does not notice it, and elect n2."""
    ensemble.deaf = "n3"
    for follower in ("n1", "n2"):
        ensemble.world = ensemble.world.step(Reset("n3", follower)).world
    ensemble.settle()


class Outcome(NamedTuple):
    """What B has read, where, and whether it had to wait for a late server. `values` are those of the servers then."""

    read: int | None
    server: str
    waited: bool
    values: dict[str, int]


@cache
def outcome(behind: int, way: str) -> Outcome:
    """Messages to a follower are only late, so they arrive if B waits. Those to an old leader never do."""
    ensemble, server, connection = replace(written(behind)), server_of_b(behind), B
    if way == "moves":
        ensemble.connect("n2", B_BEFORE)
        ensemble.read("n2", B_BEFORE)
        ensemble.connect(server, connection := B_MOVED, before=B_BEFORE)
        if not ensemble.heard(connection):
            ensemble.connect(server := "n2", connection := B_MOVED + 1, before=B_BEFORE)
    elif way == "sync":
        ensemble.say(server, B, r.RequestHeader(1, OpCode.sync), r.SyncRequest("/x"))
    elif way == "write":
        ensemble.write(server, B, "/", 0)
    ensemble.read(server, connection)
    if waited := ensemble.has_read(connection) is None and behind != OLD_LEADER:
        ensemble.deaf = ""
        ensemble.settle()
    return Outcome(ensemble.has_read(connection), server, waited, ensemble.values())


def sentence_of(found: Outcome, behind: int, way: str) -> str:
    late = server_of_b(behind)
    if found.read is None:
        return tr("B gets no answer: n3 cannot complete a write alone, and the read waits behind the write.")
    if found.server != late:
        return tr("{server} refuses B, which has seen more. B tries n2, and reads {x}.", server=late, x=found.read)
    if found.waited:
        return tr("The read waits until {server} has caught up. Then B reads {x}.", server=late, x=found.read)
    if found.read == LAST:
        return tr("{server} has all writes, so B reads {x}.", server=late, x=found.read)
    if way == "sync":
        return tr("n3 takes itself for the leader, so it answers the sync alone. B reads {x}.", x=found.read)
    return tr("{server} answers at once from its own copy. B reads {x}, which is old.", server=late, x=found.read)


def show(behind: int, way: str) -> Shown:
    found = outcome(behind, way)
    columns = {value: Column(Chip(f"x={value}")) for value in range(LAST + 1)}
    cells = {(name, x): Chip(str(x), "teal", "solid") for name, last in found.values.items() for x in range(last + 1)}
    cells["A", LAST] = Chip(tr("wrote"), "ink", "hollow")
    if found.read is not None:
        cells["B", found.read] = Chip(tr("reads"), "green" if found.read == LAST else "red", "hollow")
    cells["n2" if behind == OLD_LEADER else "n3", ROLE] = Chip(tr("★ leader"), "green")
    if behind == OLD_LEADER:
        cells["n3", ROLE] = Chip(tr("old leader"), "red")
    for client, server in (("A", "n2"), ("B", found.server)):
        cells[client, ROLE] = Chip(tr("client of {server}", server=server))
    grid = Grid((*found.values, "A", "B"), {ROLE: Column(), **columns}, cells)
    return Shown(Board({}, grid), sentence_of(found, behind, way))


def widget() -> Widget:
    servers = (tr("up to date"), tr("one write behind"), tr("two writes behind"), tr("an old leader, cut off"))
    ways = {"read": tr("nothing special"), "moves": tr("a read at n2"), "sync": "sync", "write": tr("a write")}
    controls = (
        Control("behind", tr("The server of B is"), dict(enumerate(servers)), slider=True),
        Control("way", tr("What B does first"), ways),
    )
    return Widget(tr("What B reads after A has written 1, 2 and 3"), controls, show, telling=(2, 0))
