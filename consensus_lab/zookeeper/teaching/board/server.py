"""The board of the server from inside: the latest requests on their way through the processors Prep, Sync and Final."""

from __future__ import annotations

from collections.abc import Sequence

from consensus_lab.kernel import View
from consensus_lab.language.sentences import counted, tr
from consensus_lab.presentation.picture import Board, Chip, Diagram, Occupant, Pipe, Station
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.teaching.observed.reading import RECENT, ZooKeeperWorld, operation_name, saved_by_server
from consensus_lab.zookeeper.teaching.observed.received_calls import ReceivedCall, calls_in
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.wire import request_record
from consensus_lab.zookeeper.wire.opcodes import OpCode

PREP = "Prep"
SYNC = "Sync"
FINAL = "Final"
READS = "reads"
TREE = "tree"
LONGEST_PATH = 4
"""The label of a request leaves out a longer path."""
LATEST_CALLS = 5
"""The number of requests that are shown."""


def processors_board(view: View) -> Board:
    """Draw the chain of Prep, Sync and Final, with each recent request in the processor that has it now."""
    world = ZooKeeperWorld(view)
    occupants = _occupants(world)
    stations = {
        PREP: Station(PREP, 0, 0, tuple(occupants[PREP]), tr("checks writes")),
        SYNC: Station(SYNC, 1, 0, tuple(occupants[SYNC]), tr("saves them to disk")),
        FINAL: Station(FINAL, 2, 0, tuple(occupants[FINAL]), tr("applies and answers"), rows=2),
        READS: Station(tr("Reads"), 0, 1, tuple(occupants[READS]), tr("wait for their own client's writes"), columns=2),
        TREE: Station(tr("Tree"), 2, 2, tuple(occupants[TREE])),
    }
    pipes = (Pipe(PREP, SYNC), Pipe(SYNC, FINAL), Pipe(READS, FINAL), Pipe(FINAL, TREE))
    if world.server_process is None:
        stations = {key: station._replace(is_absent=True) for key, station in stations.items()}
    badges = {client.name: Chip() for client in world.clients}
    return Board({**badges, SERVER: Chip()}, Diagram(stations, pipes, bands={0: tr("inside {node}", node=SERVER)}))


def _occupants(world: ZooKeeperWorld) -> dict[str, list[Occupant]]:
    """What is in each station. Prep shows its verdicts on the writes that have not been applied yet."""
    occupants: dict[str, list[Occupant]] = {key: [] for key in (PREP, SYNC, FINAL, READS, TREE)}
    if world.server_process is None:
        return occupants
    # With a slow disk, an answer can belong to a request from long ago. Pairing them needs the whole history.
    has_slow_disk = world.server_process.detail.slow_sync
    entries = world.server_history(None if has_slow_disk else RECENT)  # one for each message that it has handled
    skipped_entries = world.server_messages_handled - len(entries)
    calls = calls_in(entries)[-LATEST_CALLS:]
    for call in sorted(calls, key=lambda call: call.answered_at):
        station, chip = _place_of(call, world.unwritten_records(), world.held_messages())
        # The request's position in the whole history stays the same in the next picture.
        key = f"request {skipped_entries + call.received_at}"
        route = (PREP, SYNC, FINAL) if call.record else (READS, FINAL)
        occupants[station].append(Occupant(chip._replace(fleeting=True), key, via=route[: route.index(station)]))
        if call.record and station == SYNC:
            occupants[PREP].append(Occupant(_verdict(call.client, call.record)))

    # Without a slow disk, the simulated server applies a write at once, and only holds back what would reveal it.
    visible = world.server if has_slow_disk else saved_by_server(world.simulated)
    paths = [node.path for node in visible.nodes if node.path != "/"]
    is_short = len(paths) <= 3 and all(len(path) <= LONGEST_PATH for path in paths)
    content = tr(", ").join(paths) if is_short else counted(len(paths), "node")
    occupants[TREE].append(Occupant(Chip(content) if paths else Chip(tr("empty"), "grey"), via=(FINAL,)))
    return occupants


def _operation_of(call: ReceivedCall) -> str:
    if isinstance(call.request, m.Connect):
        return "connect"
    opcode, _record = request_record(call.request)
    path = getattr(call.request, "path", "")
    if 0 < len(path) <= LONGEST_PATH:
        return f"{operation_name(opcode)} {path}"
    return operation_name(opcode)


def _place_of(
    call: ReceivedCall, unwritten_records: Sequence[object], held_messages: Sequence[object]
) -> tuple[str, Chip]:
    """The station that has a request now, and the request's label there.

    `unwritten_records` are not on the server's disk yet, and `held_messages` are the answers that wait for them.
    `call.record` is the request's transaction, or None for a read.
    """
    # We compare with `is`, because two calls can have equal answers of which only one is held back.
    is_written = not any(call.record is record for record in unwritten_records)
    is_answered = call.answer is not None and not any(call.answer is message for message in held_messages)
    # Either its connection has ended, or it is a greeting on which the server has hung up.
    gets_no_answer = call.is_cut_off or (call.is_turned_away and call.answer is None)

    request = f"{call.client} {_operation_of(call)}"
    if gets_no_answer and is_written:
        station, state = FINAL, Chip(tr("no answer"), "grey")
    elif is_answered:
        station, state = FINAL, _answer_chip(call)
    elif call.record:  # a write, whose transaction is its record
        station = SYNC
        state = Chip(tr("on disk"), "green", "hollow") if is_written else Chip(tr("saving"), "amber", "hollow")
        if decode_txn(call.record.data).header.type == OpCode.error:
            request = tr("{node}'s error", node=call.client)
    else:
        station, state = READS, Chip(tr("waits"), "amber", "hollow")
    return station, state._replace(text=f"{request}: {state.text}")


def _verdict(client: str, record: m.Logged) -> Chip:
    """Whether a write has passed Prep's checks, and its zxid. A write that fails them gets one, too."""
    header = decode_txn(record.data).header
    if header.type == OpCode.error:
        return Chip(f"{client}: {tr('fails, gets no. {zxid}', zxid=header.zxid)}", "red")
    return Chip(f"{client}: {tr('ok, gets no. {zxid}', zxid=header.zxid)}")


def _answer_chip(call: ReceivedCall) -> Chip:
    is_read = call.record is None
    if is_read and call.error == "NONODE":  # for a read, this is an ordinary result
        return Chip(tr("not found"), "green", "solid")
    if call.error:
        return Chip(tr("rejected"), "red", "solid")
    if isinstance(call.request, m.Create):
        return Chip(tr("created"), "green", "solid")
    if isinstance(call.request, m.Exists | m.GetData):
        return Chip(tr("found"), "green", "solid")
    return Chip(tr("answered"), "green", "solid")
