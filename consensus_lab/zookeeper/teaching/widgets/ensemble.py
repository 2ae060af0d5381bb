"""The widgets that show an ensemble of ZooKeeper: its faults, the way of a write, a start, and old reads."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import NamedTuple

from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Diagram, Grid, Occupant, Station
from consensus_lab.protocols.zab.invariants import peers
from consensus_lab.protocols.zab.messages import State, Txn, ZabState
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.sim import Choice, Deliver, Reset, Submit, World
from consensus_lab.site.widgets import Panel, Shown, widget
from consensus_lab.site.widgets.runs import played
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.teaching.requests.chains import three_chains
from consensus_lab.zookeeper.teaching.requests.journeys import example
from consensus_lab.zookeeper.teaching.simulation.whole_servers import Hears, Says, WholeServer, whole_ensemble
from consensus_lab.zookeeper.teaching.simulation.wire import frames_in
from consensus_lab.zookeeper.teaching.widgets.chains import Progress, since, two_chains
from consensus_lab.zookeeper.teaching.widgets.startup_path import client_station, startup_path
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.framing import framed
from consensus_lab.zookeeper.wire.jute import Record, decode, encode
from consensus_lab.zookeeper.wire.opcodes import OpCode

# -- servers that are down ---------------------------------------------------------------------------------------------

OBSERVERS = 2
"""The ensemble always has observers, to show that they do not count toward a majority."""


@cache
def after_a_write(voters: int, down: int) -> World:
    """Simulate a write at the last observer, and return the final state. The first `down` voters have crashed."""
    server_count = voters + OBSERVERS
    observers = [f"n{number}" for number in range(voters + 1, server_count + 1)]
    script_lines = [f"crash n{number}" for number in range(1, down + 1)]
    script_lines += [
        "run for 1 s",
        f"submit {observers[-1]} WriteRequest(session=1, cxid=1, operation=Increment(1))",
        "run for 0.5 s",
    ]
    return played("zab", f"servers={server_count}, observers={'+'.join(observers)}, ticking=no", script_lines).end


def servers_with_the_write(world: World) -> set[str]:
    """The servers that have delivered a transaction."""
    return {decision.node for decision in world.decisions if isinstance(decision.value, Txn)}


def _role_chip(server: Peer | None) -> Chip:
    """The role of a server. None stands for a server that is down."""
    if server is None:
        return Chip(tr("✗ down"), "red", "dashed")
    chips = {
        State.LEADING: Chip(tr("leader"), "green", "solid"),
        State.FOLLOWING: Chip(tr("follower"), "green", "hollow"),
        State.OBSERVING: Chip(tr("observer"), "teal", "hollow"),
        State.LOOKING: Chip(tr("has no leader"), "amber", "dashed"),
    }
    return chips[server.state]


# `telling` has each control's index for the most instructive picture: here 3 voters, of which 2 are down.
@widget("A client of an observer writes", telling=(0, 2))
def servers_down(panel: Panel) -> Shown:
    """Show with how many servers down a write still succeeds. Each server has a row."""
    voters = panel.buttons("voters", tr("Voting servers"), (3, 4, 5))
    down_count = panel.slider("down", tr("Voters that are down"), range(4))
    world = after_a_write(voters, down_count)
    running_servers = peers(world)
    servers_with_write = servers_with_the_write(world)

    names = tuple(world.cast.addresses)
    voter_names = names[:voters]
    headings = (tr("voter"), tr("role"), tr("has the write"))
    columns = {key: Column(Chip(heading, "grey")) for key, heading in enumerate(headings)}
    cells = {}
    for name in names:
        # The columns 0, 1 and 2 say whether it votes, which role it has, and whether it has the write.
        cells[name, 0] = Chip(tr("yes")) if name in voter_names else Chip(tr("no"), "grey")
        cells[name, 1] = _role_chip(running_servers.get(name))
        if name in servers_with_write:
            cells[name, 2] = Chip("✓", "green")

    up_count = voters - down_count
    if servers_with_write:
        template = "{up} of {voters} voters are up. That is a majority, and the write succeeds."
        sentence = tr(template, up=up_count, voters=voters)
    else:
        sentence = tr(
            "Voters that are up: {up} of {voters}. That is not a majority, and the observers cannot help.",
            up=up_count,
            voters=voters,
        )
    return Shown(Board(badges={}, body=Grid(names, columns, cells)), sentence)


# -- the way of a write ------------------------------------------------------------------------------------------------

FOLLOWER = "n1"
LEADER = "n3"
WRITE_STEPS = (
    ("submit n1 WriteRequest(session=1, cxid=1, operation=Increment(1))",),
    ("deliver n1 -> n3 REQUEST",),
    ("deliver n3 -> n1 PROPOSAL",),
    ("sync n3", "deliver n3 -> n3 ACK"),
    ("sync n1", "deliver n1 -> n3 ACK"),
    ("deliver n3 -> n1 COMMIT",),
)
"""The lines of a scenario for each step of the figure."""


def _write_after(step_count: int) -> World:
    """Simulate an election and the first `step_count` of the `WRITE_STEPS`, and return the final state."""
    lines = ["run"]  # run until the servers have elected a leader and are idle
    for step_lines in WRITE_STEPS[:step_count]:
        lines += step_lines
    # Without ticking, the servers send no pings, so the run can come to rest.
    return played("zab", "ticking=no", lines).end


def _progress(node: str, before_write: World, world: World) -> Progress:
    """Find out how far the write has come in one server.

    The simulated servers run only ZAB, and have no processors. We infer their states by comparing the server's log,
    disk and delivered transactions in `world` with those in `before_write`.
    """
    is_logged = bool(peers(world)[node].log)  # the leader logs a write as soon as it has proposed it
    has_forwarded = node == FOLLOWER and world is not before_write
    is_on_disk = world.journal(node) != before_write.journal(node)
    new_decisions = world.decisions[len(before_write.decisions) :]
    is_applied = any(decision.node == node for decision in new_decisions)
    return Progress(is_logged or has_forwarded, is_logged, is_on_disk, is_applied)


def _chains_after(step_count: int) -> Diagram:
    before_write = _write_after(0)
    world = _write_after(step_count) if step_count else before_write
    follower = _progress(FOLLOWER, before_write, world)
    leader = _progress(LEADER, before_write, world)
    acks = sum(server.is_on_disk for server in (follower, leader))  # a step that syncs also delivers that ACK
    return two_chains(follower, leader, acks, needed=len(peers(world)) // 2 + 1)


@widget("One write through two chains")
def ensemble_chain(panel: Panel) -> Shown:
    """Show a write at a follower in a run of ZAB, with each server's state under the names of Apache's processors."""
    step = panel.slider("step", tr("After step"), range(1, len(WRITE_STEPS) + 1), start=4)
    sentences = (
        tr("The follower forwards the write without checking it. Its own copy waits in Commit."),
        tr(
            "The leader's Prep creates the transaction. Proposal sends it to the "
            "followers and to the leader's own Sync."
        ),
        tr("The proposal reaches the follower's Sync. Both disks write at the same time."),
        tr("The leader has it on disk. One server out of three is not a majority, so Commit still holds it."),
        tr(
            "The follower has it on disk and says so. Two out of three are a majority, "
            "so the leader commits and applies it."
        ),
        tr("The commit reaches the follower. Its Final applies the write, and answers the client."),
    )
    diagram = since(_chains_after(step - 1), _chains_after(step))
    return Shown(Board(badges={}, body=diagram), sentences[step - 1])


@widget("One create through three real servers")
def request_steps(panel: Panel) -> Shown:
    """Show each step of a request that real servers have recorded. The figure opens at the step that commits it."""
    request = example()  # a recording of one create, which is shipped with the package
    labels = {}
    commit_index = None
    for index, step in enumerate(request.steps):
        labels[index] = str(index + 1)
        if step is request.life.commit:  # the step in which the leader commits the request
            commit_index = index
    assert commit_index is not None
    chosen_index = panel.slider("step", tr("After step"), labels, start=commit_index)

    time, sentence, code = request.told(chosen_index)  # the step's description
    board = Board(badges={}, body=three_chains(request.life, chosen_index), note=Chip(code, "grey"))
    return Shown(board, f"{time}: {sentence}")


# -- the start of a member ---------------------------------------------------------------------------------------------
# n1 restarts in an ensemble of three. All servers were in epoch 1, and n1 lacks two of that epoch's three writes.

STAGE_TESTS: tuple[Callable[[Peer], bool], ...] = (
    lambda n1: True,  # it has recovered its data
    lambda n1: n1.state is State.FOLLOWING,  # it has found a leader
    lambda n1: n1.accepted_epoch > 1,  # it has accepted the leader's epoch
    lambda n1: n1.current_epoch > 1,  # it has caught up
    lambda n1: n1.zab_state is ZabState.BROADCAST,  # it serves clients
)
"""For each stage of the start, a function that says whether n1 has completed it."""


@cache
def member_stages(others_up: int) -> list[World]:
    """Simulate the restart of n1 while `others_up` of the other two servers are up.

    Return the first state of the run after each stage of its start. Stages that n1 never completes are missing.
    """
    down = ("n1", "n2", "n3")[: 3 - others_up]
    lines = [f"crash {name}" for name in down]
    lines += ["run for 1 s", "recover n1", "run for 10 s"]
    # The log of n1 ends at zxid 1.1, and those of n2 and n3 at 1.3.
    trace = played("zab", "ticking=no, logs=1.1+1.3+1.3", lines).trace
    worlds_with_n1 = [step.world for step in trace if "n1" in step.world.processes]

    stages = []
    for is_completed in STAGE_TESTS:
        for world in worlds_with_n1:
            if is_completed(peers(world)["n1"]):
                stages.append(world)
                break
    return stages


def _member_result(stage: int, n1: Peer) -> Chip:
    """What n1 has achieved in the stage with this index, which it has just completed."""
    log = tr("log up to {zxid}", zxid=brief(n1.log[-1]))
    results = (log, n1.state.name, tr("epoch {number}", number=n1.accepted_epoch), log, n1.zab_state.name)
    return Chip(results[stage], "green")


def _member_diagram(titles: Sequence[str], stages: list[World], *, is_stuck: bool) -> Diagram:
    """Draw the stages that n1 has completed, the other servers, and a client."""
    results = [_member_result(stage, peers(world)["n1"]) for stage, world in enumerate(stages)]
    if is_stuck:
        results.append(Chip(tr("no majority"), "red"))
    path = startup_path(titles, results, first_row=1)

    servers = peers(stages[-1])
    stations = dict(path.stations)
    for column, name in enumerate(("n2", "n3"), 1):
        server = servers.get(name)
        log = tr("log up to {zxid}", zxid=brief(server.log[-1])) if server else ""
        stations[name] = Station(name, column, 0, (Occupant(_role_chip(server)),), log, is_absent=server is None)
    stations["client"] = client_station(0, 0, listens=True, serves=servers["n1"].zab_state is ZabState.BROADCAST)
    stations["client"] = stations["client"]._replace(title=tr("client of {server}", server="n1"))
    return path._replace(stations=stations, bands={1: tr("inside {node}", node="n1")})


def _member_sentence(step: int, others_up: int) -> str:
    """Say what has happened in this step of the start of n1."""
    if others_up == 2:
        about_leader = tr(
            "n2 and n3 tell n1 that there is already a leader. n1 follows n3, and no other server changes its role."
        )
    else:
        about_leader = tr("n1 and n3 are a majority. n3 has the longer log, so n1 votes for n3 and follows it.")
    sentences = (
        tr("n1 has read its log and its two epochs. It votes for itself, and turns clients away."),
        about_leader,
        tr("n1 promises not to follow any leader of an epoch before 2. It still lacks two writes."),
        tr("n1 has received the missing writes from the leader. Only now does it enter epoch 2."),
        tr("The leader has a majority, and tells n1 that it is up to date. Now n1 serves clients."),
    )
    return sentences[step]


# `telling` has each control's index for the most instructive picture: the last step, with both others up.
@widget("n1 starts, as one of three", telling=(4, 2))
def member_start(panel: Panel) -> Shown:
    """Show how n1 starts alone, beside one server that waits, or beside two that serve. Changes are highlighted."""
    labels = (tr("recover the data"), tr("find a leader"), tr("accept its epoch"), tr("catch up"), tr("start serving"))
    step = panel.slider("step", tr("After step"), dict(enumerate(labels)))
    others_up = panel.buttons("others", tr("Other servers that are up"), range(3), start=1)

    # `stages` has the world after each step that n1 completes. Without a majority, n1 never gets beyond the first, and
    # the later steps all show that one.
    stages = member_stages(others_up)
    last_stage = len(stages) - 1
    board = Board(badges={}, body=_member_diagram(labels, stages[: step + 1], is_stuck=step > last_stage))
    if step <= last_stage:
        return Shown(board, _member_sentence(step, others_up))
    sentence = tr(
        "Nobody answers n1's vote, and one out of three is not a majority. n1 keeps looking, and serves no clients."
    )
    return Shown(board, sentence)


# -- a read at a late server -------------------------------------------------------------------------------------------
# Client A has written 1, 2 and 3 into /x. What does client B read at a server that has not heard of all those writes?
# Three whole servers run in the simulator, and the clients speak ZooKeeper's protocol with them.
#
# `behind` says where B is. The values 0, 1 and 2 put it at the follower n1, which lacks so many writes. The value
# `OLD_LEADER` puts it at n3, which was cut off after the first write, and still takes itself for the leader.

LAST = 3  # the last value that A writes
OLD_LEADER = 3  # the slider's position after "two writes behind"

# Each connection of a client has a number of its own.
A_FIRST = 1  # A at n2
A_AFTER_ELECTION = 2  # A at n2 again, after n2 has replaced the old leader
B_FIRST = 3  # B at its late server
B_AT_N2 = 4  # another session of B, which begins at n2
B_MOVED = 5  # that session at the late server
B_BACK_AT_N2 = 6  # that session at n2 again, after the late server has refused it

READ_XID = 9  # no other request has this xid, so it identifies the reply to a read
REPLY_HEADER_SIZE = 16
SESSION_TIMEOUT = 30_000  # ms


@dataclass
class LaggingEnsemble:
    """An ensemble whose clients we play. The messages from other servers to the server `lagging` are held back."""

    world: World
    lagging: str = ""

    def settle(self) -> None:
        """Run the simulation until nothing more can happen. We always take the earliest step, so timers fire last."""
        while True:
            choices = [choice for choice in self.world.moves() if not self._is_held_back(choice)]
            if not choices:
                return
            earliest = min(choices, key=lambda choice: choice.earliest(self.world))
            self.world = self.world.take(earliest)

    def _is_held_back(self, choice: Choice) -> bool:
        return isinstance(choice, Deliver) and choice.to == self.lagging and choice.sender != self.lagging

    def send(self, server: str, connection: int, *records: Record) -> None:
        """Send these records to a server as one frame, and let the ensemble settle."""
        frame = framed(b"".join(encode(record) for record in records))
        self.world = self.world.take(Submit(server, Says(connection, frame)))
        self.settle()

    def received_frames(self, connection: int) -> list[bytes]:
        """All frames that a client has received on this connection. The first is the ConnectResponse."""
        data = b""
        for envelope in self.world.answers:
            message = envelope.message
            if isinstance(message, Hears) and message.connection == connection:
                data += message.data
        return list(frames_in(data))

    def connect(self, server: str, connection: int, previous: int | None = None) -> None:
        """Open a new session, or continue that of the `previous` connection with the last zxid that was seen there."""
        session_id = 0
        password = bytes(16)
        last_zxid_seen = 0
        if previous is not None:
            frames = self.received_frames(previous)
            response = decode(r.ConnectResponse, frames[0])
            session_id = response.session_id
            password = response.passwd or b""
            last_zxid_seen = decode(r.ReplyHeader, frames[-1]).zxid
        request = r.ConnectRequest(
            protocol_version=0,
            last_zxid_seen=last_zxid_seen,
            timeout=SESSION_TIMEOUT,
            session_id=session_id,
            passwd=password,
            read_only=False,
        )
        self.send(server, connection, request)

    def write(self, server: str, connection: int, path: str, value: int) -> None:
        """Send a setData that matches any version."""
        header = r.RequestHeader(xid=value + 1, type=OpCode.set_data)  # the create of /x has used xid 1
        self.send(server, connection, header, r.SetDataRequest(path, str(value).encode(), version=-1))

    def read(self, server: str, connection: int) -> None:
        """Send a getData for /x. `value_read` finds the answer."""
        header = r.RequestHeader(READ_XID, OpCode.get_data)
        self.send(server, connection, header, r.GetDataRequest("/x", watch=False))

    def value_read(self, connection: int) -> int | None:
        """The value that the read on this connection has returned, or None if it has no answer yet."""
        replies = self.received_frames(connection)[1:]  # the first frame is the ConnectResponse
        for reply in replies:
            if decode(r.ReplyHeader, reply).xid == READ_XID:
                response = decode(r.GetDataResponse, reply, REPLY_HEADER_SIZE)
                return int(response.data or b"")
        return None

    def values(self) -> dict[str, int]:
        """The value of /x in the tree of each server."""
        values = {}
        for name, server in peers(self.world).items():
            assert isinstance(server, WholeServer)
            tree = server.history.application.database.tree
            values[name] = int(tree.nodes["/x"].data or b"")
        return values


@cache
def _before_the_writes() -> LaggingEnsemble:
    """An ensemble in which n3 leads, A has a session at n2, and /x is 0. It is cached, so callers must copy it."""
    ensemble = LaggingEnsemble(World.of(whole_ensemble()))
    ensemble.settle()
    ensemble.connect("n2", A_FIRST)
    create_x = r.CreateRequest("/x", b"0", OPEN_ACL_UNSAFE, flags=0)
    ensemble.send("n2", A_FIRST, r.RequestHeader(xid=1, type=OpCode.create), create_x)
    return ensemble


def _late_server(behind: int) -> str:
    """The server of client B: the old leader n3, or otherwise the follower n1."""
    return "n3" if behind == OLD_LEADER else "n1"


@cache
def _after_the_writes(behind: int) -> LaggingEnsemble:
    """An ensemble in which client A has written 1, 2 and 3 into /x, while client B's server has missed some writes.

    `behind` is the number of writes that the follower n1 misses, or OLD_LEADER. The result is cached, so copy it.
    """
    ensemble = replace(_before_the_writes())  # a copy
    ensemble.connect(_late_server(behind), B_FIRST)  # B connects first, because a lagging server opens no session
    # The old leader is cut off after the first write. The follower misses the last `behind` writes.
    first_missed_value = 2 if behind == OLD_LEADER else LAST + 1 - behind

    connection_of_a = A_FIRST
    for value in range(1, LAST + 1):
        if value == first_missed_value:
            ensemble.lagging = _late_server(behind)
            if behind == OLD_LEADER:
                # n1 and n2 lose their connections to n3, and elect n2. n3 does not notice any of that.
                ensemble.world = ensemble.world.take(Reset("n3", "n1")).take(Reset("n3", "n2"))
                ensemble.settle()
                ensemble.connect("n2", A_AFTER_ELECTION, previous=A_FIRST)
                connection_of_a = A_AFTER_ELECTION
        ensemble.write("n2", connection_of_a, "/x", value)
    return ensemble


class ReadResult(NamedTuple):
    """What has become of the read of B."""

    value: int | None  # None if B gets no answer
    server: str  # the server at which B has read
    waited: bool  # whether the answer came only after that server had caught up
    server_values: dict[str, int]  # the value of /x at each server in the end


def _move_to_late_server(ensemble: LaggingEnsemble, late: str) -> tuple[str, int]:
    """Let B read at n2, and then move its session to the `late` server. Returns its final server and connection."""
    ensemble.connect("n2", B_AT_N2)
    ensemble.read("n2", B_AT_N2)
    ensemble.connect(late, B_MOVED, previous=B_AT_N2)
    if ensemble.received_frames(B_MOVED):
        return late, B_MOVED
    # A server hangs up without an answer if the client has seen a later zxid than the server has.
    ensemble.connect("n2", B_BACK_AT_N2, previous=B_AT_N2)
    return "n2", B_BACK_AT_N2


@cache
def read_of_b(behind: int, way: str) -> ReadResult:
    """Let client B read /x at a lagging server. `behind` is the number of writes that it lacks, or OLD_LEADER.

    `way` says what B does first: nothing ("read"), read at n2 and move to that server ("moves"), send a "sync", or send
    a "write".
    """
    ensemble = replace(_after_the_writes(behind))  # a copy
    server = _late_server(behind)
    connection = B_FIRST
    if way == "moves":
        server, connection = _move_to_late_server(ensemble, server)
    elif way == "sync":
        ensemble.send(server, connection, r.RequestHeader(xid=1, type=OpCode.sync), r.SyncRequest("/x"))
    elif way == "write":
        ensemble.write(server, connection, "/", value=0)  # any write will do, as long as it leaves /x alone
    ensemble.read(server, connection)

    # If B has no answer yet, we let a lagging follower catch up. An old leader is cut off, and never catches up.
    waits = ensemble.value_read(connection) is None and behind != OLD_LEADER
    if waits:
        ensemble.lagging = ""
        ensemble.settle()
    return ReadResult(ensemble.value_read(connection), server, waits, ensemble.values())


def _what_b_reads(result: ReadResult, behind: int, way: str) -> str:
    """The sentence below the figure, which says what client B reads at its lagging server, and why."""
    lagging_server = _late_server(behind)
    if result.value is None:
        return tr("B gets no answer: n3 cannot complete a write alone, and the read waits behind the write.")
    if result.server != lagging_server:
        return tr(
            "{server} rejects B, which has seen more. B tries n2 and reads {x}.", server=lagging_server, x=result.value
        )
    if result.waited:
        return tr(
            "The read waits until {server} has caught up. Then B reads {x}.", server=lagging_server, x=result.value
        )
    if result.value == LAST:  # the last value that A has written
        return tr("{server} has all writes, so B reads {x}.", server=lagging_server, x=result.value)
    if way == "sync":
        return tr("n3 believes that it is the leader, so it answers the sync on its own. B reads {x}.", x=result.value)
    return tr(
        "{server} answers immediately from its own copy. B reads {x}, which is stale.",
        server=lagging_server,
        x=result.value,
    )


def _read_grid(result: ReadResult, behind: int) -> Grid:
    """Draw a row for each server and client, and a column for each value that /x has had."""
    role_column = -1  # columns are sorted by their keys, so this one comes first
    columns = {role_column: Column()}
    for value in range(LAST + 1):
        columns[value] = Column(Chip(f"x={value}"))

    cells = {}
    for server, latest_value in result.server_values.items():
        for value in range(latest_value + 1):
            cells[server, value] = Chip(str(value), "teal", "solid")
    cells["A", LAST] = Chip(tr("wrote"), "ink", "hollow")
    if result.value is not None:
        cells["B", result.value] = Chip(tr("reads"), "green" if result.value == LAST else "red", "hollow")

    if behind == OLD_LEADER:
        cells["n2", role_column] = Chip(tr("★ leader"), "green")
        cells["n3", role_column] = Chip(tr("old leader"), "red")
    else:
        cells["n3", role_column] = Chip(tr("★ leader"), "green")
    cells["A", role_column] = Chip(tr("client of {server}", server="n2"))
    cells["B", role_column] = Chip(tr("client of {server}", server=result.server))
    return Grid((*result.server_values, "A", "B"), columns, cells)


# `telling` has each control's index for the most instructive picture: two writes behind, and no precaution.
@widget("What B reads after A has written 1, 2 and 3", telling=(2, 0))
def late_server(panel: Panel) -> Shown:
    """Show when a read returns an old value, and which precautions prevent that."""
    servers = (tr("up to date"), tr("one write behind"), tr("two writes behind"), tr("an old leader, cut off"))
    # What B does before it reads /x. With "moves", it reads at n2 and then moves its session to its own server.
    ways = {"read": tr("nothing special"), "moves": tr("a read at n2"), "sync": "sync", "write": tr("a write")}
    behind = panel.slider("behind", tr("B's server is"), dict(enumerate(servers)))
    way = panel.buttons("way", tr("What B does first"), ways)
    result = read_of_b(behind, way)
    return Shown(Board(badges={}, body=_read_grid(result, behind)), _what_b_reads(result, behind, way))
