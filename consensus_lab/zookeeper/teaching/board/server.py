"""The board of the server from inside: the latest requests on their way through the processors Prep, Sync and Final."""

from collections.abc import Sequence
from dataclasses import replace

from consensus_lab.kernel import View
from consensus_lab.language.sentences import counted, tr
from consensus_lab.presentation.picture import Board, Chip, Diagram, Occupant, Pipe, Standing, Station, Thought
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.teaching.board.stakes import stake
from consensus_lab.zookeeper.teaching.observed.answers import answered_calls
from consensus_lab.zookeeper.teaching.observed.reading import (
    RECENT,
    Client,
    ZooKeeperWorld,
    configured_server,
    operation_name,
    quoted,
    saved_by_server,
)
from consensus_lab.zookeeper.teaching.observed.received_calls import ReceivedCall, calls_in
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.live_server import ServerView
from consensus_lab.zookeeper.teaching.simulation.wire import request_record
from consensus_lab.zookeeper.wire.opcodes import OpCode

PREP = "Prep"
SYNC = "Sync"
FINAL = "Final"
READS = "reads"
LONGEST_PATH = 4
"""The label of a request leaves out a longer path."""
LONGEST_DATA = 5
"""The server's chip leaves out longer data."""
LATEST_CALLS = 5
"""The number of requests that are shown."""


def processors_board(view: View) -> Board:
    """Draw the chain of Prep, Sync and Final, with each recent request in the processor that has it now."""
    world = ZooKeeperWorld(view)
    has_slow_disk = configured_server(view).detail.slow_sync
    calls = _recent_calls(world, has_slow_disk=has_slow_disk)
    occupants = _occupants(world, calls)
    stations = {
        PREP: Station(PREP, 0, 0, tuple(occupants[PREP]), tr("checks writes")),
        SYNC: Station(SYNC, 1, 0, tuple(occupants[SYNC]), tr("saves them to disk")),
        FINAL: Station(FINAL, 2, 0, tuple(occupants[FINAL]), tr("applies and answers"), rows=2),
    }
    pipes = [Pipe(PREP, SYNC), Pipe(SYNC, FINAL)]
    if occupants[READS]:
        stations[READS] = Station(tr("waiting reads"), 1, 1, tuple(occupants[READS]))
        pipes.append(Pipe(READS, FINAL))
    standings = {}
    server_badge = Chip()
    if world.server_process is None:
        stations = {key: station._replace(is_absent=True) for key, station in stations.items()}
    else:
        # Without a slow disk, the simulated server applies a write at once, and only holds back what would reveal it.
        visible = world.server if has_slow_disk else saved_by_server(view)
        tree = _version_chip(visible) or _tree_chip(visible)
        if calls or view.undisturbed:
            standings[SERVER] = Standing(facts=(tree,))
        else:  # The words "just restarted" would hide a fact, but the reader must see what has survived.
            server_badge = tree
            standings = {client.name: Standing(facts=_fate_of_last_node(client)) for client in world.clients}
    badges = {client.name: Chip() for client in world.clients}
    diagram = Diagram(stations, tuple(pipes), bands={0: tr("inside {node}", node=SERVER)})
    reason = _reason(world, calls) if has_slow_disk and calls else ""
    thought = Thought(SERVER, reason) if reason else None
    return Board({**badges, SERVER: server_badge}, diagram, standings=standings, thought=thought)


def _recent_calls(world: ZooKeeperWorld, *, has_slow_disk: bool) -> list[ReceivedCall]:
    """The requests to draw, oldest first. `received_at` counts in the whole history, so it is a lasting key."""
    # With a slow disk, an answer can belong to a request from long ago. Pairing them needs the whole history.
    entries = world.server_history(None if has_slow_disk else RECENT)  # one for each message that it has handled
    calls = calls_in(entries)[-LATEST_CALLS:]
    if has_slow_disk:  # An answer leaves the picture when the next request arrives.
        calls = [call for call in calls if call.answer is None or call.answered_at >= calls[-1].received_at]
    skipped_entries = world.server_messages_handled - len(entries)
    return [replace(call, received_at=skipped_entries + call.received_at) for call in calls]


def _occupants(world: ZooKeeperWorld, calls: Sequence[ReceivedCall]) -> dict[str, list[Occupant]]:
    """What is in each station. Prep keeps nothing, and shows only its verdict on the newest request."""
    occupants: dict[str, list[Occupant]] = {key: [] for key in (PREP, SYNC, FINAL, READS)}
    for call in sorted(calls, key=lambda call: call.answered_at):
        station, chip = _place_of(call, world.unwritten_records(), world.held_messages())
        key = f"request {call.received_at}"
        route = (PREP, SYNC, FINAL) if call.record else (FINAL,)
        via = () if station == READS else route[: route.index(station)]
        occupants[station].append(Occupant(chip._replace(fleeting=True), key, via))
        if station == SYNC and call is calls[-1]:
            verdict = Chip(tr("rejected"), "red") if _is_rejected(call) else Chip(tr("allowed"))
            occupants[PREP].append(Occupant(verdict._replace(text=f"{call.client}: {verdict.text}")))
    return occupants


def _fate_of_last_node(client: Client) -> tuple[Chip, ...]:
    """Whether the tree still has the node whose creation was the last thing confirmed to this client."""
    match answered_calls(client)[-1:]:
        case [(m.Create(), m.Reply(str() as path))] if len(path) <= LONGEST_PATH:
            is_kept = any(node.path == path for node in client.world.server.nodes)
            return (Chip(tr("created {path}", path=path)) if is_kept else stake(tr("its {path} is gone", path=path)),)
    return ()


def _version_chip(server: ServerView) -> Chip | None:
    """The data and the version of the tree's only node. None if there are others, or if that would say too little."""
    if len(server.nodes) != 1:
        return None
    (node,) = server.nodes
    if len(node.path) > LONGEST_PATH or not 0 < len(node.data) <= LONGEST_DATA:
        return None
    return Chip(f"{node.path} = {quoted(node.data)}, v{node.version}")


def _tree_chip(server: ServerView) -> Chip:
    paths = [node.path for node in server.nodes if node.path != "/"]
    is_short = len(paths) <= 2 and all(len(path) <= LONGEST_PATH for path in paths)
    content = tr(", ").join(paths) if is_short else counted(len(paths), "node")
    return Chip(tr("tree: {content}", content=content or tr("empty")))


def _reason(world: ZooKeeperWorld, calls: Sequence[ReceivedCall]) -> str:
    """Why the requests are where they are, in the words of a server with a slow disk. Empty if nothing is special."""
    newest = calls[-1]
    waiting = [call for call in calls if call.record and call.answer is None and not call.is_cut_off]
    if not waiting or newest.is_cut_off:
        return ""
    if not world.unwritten_records():
        return tr("Everything in Sync is on disk now, so Final may answer.")
    if newest.record is None and newest.answer is None and any(call.client == newest.client for call in waiting):
        return tr("{node} must see its own write, so its read waits for that.", node=newest.client)
    path = getattr(newest.request, "path", "")
    for call in waiting:
        if call.record is None or not isinstance(call.request, m.Create) or _is_rejected(call):
            continue
        if getattr(decode_txn(call.record.data).txn, "path", "") != path:
            continue
        if _is_rejected(newest) and newest.request == call.request:
            return tr(
                "{first} is already creating {path}, so I reject {node}'s create.",
                first=call.client,
                path=path,
                node=newest.client,
            )
        if newest.error == "NONODE":
            return tr(
                "{path} is not in the tree yet, so {node}'s read does not find it.", path=path, node=newest.client
            )
    return ""


def _operation_of(call: ReceivedCall) -> str:
    if isinstance(call.request, m.Connect):
        return "connect"
    opcode, _record = request_record(call.request)
    path = getattr(call.request, "path", "")
    # The label "exists /a: not found" would seem to contradict itself.
    operation = tr("read") if isinstance(call.request, m.Exists) else operation_name(opcode)
    return f"{operation} {path}" if 0 < len(path) <= LONGEST_PATH else operation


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
        state = Chip(tr("on disk"), "ink", "hollow") if is_written else Chip(tr("saving"), "amber", "hollow")
        if _is_rejected(call):
            request = tr("error for {node}", node=call.client)
    else:
        station, state = READS, Chip(tr("waits"), "amber", "hollow")
    return station, state._replace(text=f"{request}: {state.text}")


def _is_rejected(call: ReceivedCall) -> bool:
    """Whether a write has failed Prep's checks, which turns it into a transaction that records the error."""
    return call.record is not None and decode_txn(call.record.data).header.type == OpCode.error


def _answer_chip(call: ReceivedCall) -> Chip:
    is_read = call.record is None
    if is_read and call.error == "NONODE":  # for a read, this is an ordinary result
        return Chip(tr("not found"), "ink", "solid")
    if call.error == "NODEEXISTS":
        return Chip(tr("✗ name taken"), "red", "solid")
    if call.error:
        return Chip(tr("rejected"), "red", "solid")
    if isinstance(call.request, m.Create):
        return Chip(tr("created"), "green", "solid")
    if isinstance(call.request, m.SetData):
        return Chip(tr("done"), "green", "solid")
    if isinstance(call.request, m.Exists | m.GetData):
        return Chip(tr("found"), "green", "solid")
    return Chip(tr("answered"), "green", "solid")
