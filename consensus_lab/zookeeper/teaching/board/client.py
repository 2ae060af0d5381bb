"""The board of one client from inside: its two queues of calls, and what its event thread delivers."""

from consensus_lab.kernel import View
from consensus_lab.language.sentences import counted, tr
from consensus_lab.presentation.picture import Board, Chip, Diagram, Occupant, Pipe, Station, Thought
from consensus_lab.zookeeper.client.states import EventType, KeeperState
from consensus_lab.zookeeper.recipes.exactly_once import DIGITS
from consensus_lab.zookeeper.teaching.observed.reading import Client, ZooKeeperWorld, connection_chip, operation_name
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.events import CallsKept, StateChanged
from consensus_lab.zookeeper.teaching.simulation.live_client import ClientEntry, split_watch
from consensus_lab.zookeeper.wire.opcodes import OpCode

LATEST = 2
"""The number of finished calls that are shown."""
MOST_WATCHES = 2
"""The note names the paths of at most this number of watches."""
LONGEST_QUEUE = 4
"""The number of calls that are shown of a queue."""
LONGEST_PATH = 8
"""A chip leaves out the path of a call if it has more letters than this."""


def client_board(view: View) -> Board:
    """Draw the client with the newest request. Each call moves through the two queues, and keeps its number as a key.

    The event thread takes each event at once, so its queue is always empty between two steps. Its station therefore
    shows what it has just delivered, and not what is waiting.
    """
    client = ZooKeeperWorld(view).busiest_client()
    entries = [entry for entry in client.history(most=None) if _is_news(entry)]
    finished = []
    first_shown = 0  # Finished calls leave the picture as soon as something else happens.
    for entry in entries:
        calls = _finished_calls(entry)
        finished += calls
        if not calls:
            first_shown = len(finished)
    events = _delivered_events(entries[-1]) if entries else []
    pending = [Chip(_call_label(call), "amber", "hollow") for call in client.view.pending]
    outgoing = [Chip(_call_label(call), "amber", "dashed") for call in client.view.outgoing]

    name = f"call of {client.name}"
    in_finished = _numbered(finished, name, 0, via=("outgoing", "pending"))[first_shown:][-LATEST:]
    in_pending = _front_of(_numbered(pending, name, len(finished), via=("outgoing",)))
    in_outgoing = _front_of(_numbered(outgoing, name, len(finished) + len(pending), via=()))
    in_events = _numbered(events, "event", len(entries), via=())
    stations = {
        "outgoing": Station(tr("outgoing queue"), 0, 0, in_outgoing, tr("not sent yet") if outgoing else ""),
        "pending": Station(tr("pending queue"), 1, 0, in_pending, tr("no reply yet") if pending else ""),
        "finished": Station(tr("finished calls"), 2, 0, in_finished),
        "events": Station(tr("event thread"), 2, 1, in_events),
    }
    # The label says which call has moved, because the pipe begins beside the next one.
    has_moved_one = bool(entries) and len(_finished_calls(entries[-1])) == 1
    last_call = _operation_of(entries[-1].before.pending[0]) if has_moved_one and pending else ""
    pipes = (Pipe("outgoing", "pending", tr("send thread")), Pipe("pending", "finished", last_call))
    diagram = Diagram(stations, pipes, bands={0: tr("inside {node}", node=client.name)})
    reason = _reason_for(entries[-1]) if entries else ""
    thought = Thought(client.name, reason) if reason else None
    badges = {client.name: connection_chip(client.state), SERVER: _numbered_nodes_chip(client.world)}
    return Board(badges, diagram, _note(client), thought=thought)


def _numbered_nodes_chip(world: ZooKeeperWorld) -> Chip:
    """How many sequential nodes the server has, if any. This shows how often it has executed a create."""
    count = sum(node.path[-DIGITS:].isdigit() for node in world.server.nodes)
    return Chip(counted(count, "numbered node")) if count else Chip()


def _is_news(entry: ClientEntry) -> bool:
    """Whether a call has moved or an event was delivered in this history entry."""
    has_moved = (entry.before.outgoing, entry.before.pending) != (entry.after.outgoing, entry.after.pending)
    return has_moved or bool(_delivered_events(entry))


def _reason_for(entry: ClientEntry) -> str:
    """What the client has done in this history entry and why, in its own words. Empty if the picture says it all."""
    before = entry.before
    after = entry.after
    if isinstance(entry.received, m.Event):
        return tr("zk reports a change at {path}, so my event thread tells my program.", path=entry.received.path)
    if _finished_calls(entry):
        call = _call_label(before.pending[0])
        if isinstance(entry.received, m.Reply | m.Refused):
            return tr("zk has answered {call}, so that call is finished.", call=call)
        return tr("The connection is gone, so {call} fails without a reply.", call=call)
    if after.outgoing and after.state is KeeperState.CONNECTING:
        return tr("I have no connection, so {call} has to wait.", call=_call_label(after.outgoing[-1]))
    if len(after.pending) <= len(before.pending):
        return ""
    call = _call_label(after.pending[-1])
    if before.state is KeeperState.CONNECTING:
        return tr("Now that I am connected, I can send {call}.", call=call)
    if before.pending:
        return tr("I have sent {count} calls to zk, and wait for their replies.", count=len(after.pending))
    return tr("I have sent {call} to zk, and wait for its reply.", call=call)


def _numbered(chips: list[Chip], name: str, first: int, via: tuple[str, ...]) -> tuple[Occupant, ...]:
    numbered = enumerate(chips, first)
    return tuple(Occupant(chip._replace(fleeting=True), f"{name} {number}", via) for number, chip in numbered)


def _front_of(queue: tuple[Occupant, ...]) -> tuple[Occupant, ...]:
    """The oldest calls of a queue, and a count of the others."""
    if len(queue) <= LONGEST_QUEUE:
        return queue
    shown = queue[: LONGEST_QUEUE - 1]
    return *shown, Occupant(Chip(tr("and {count} more", count=len(queue) - len(shown)), "grey"))


def _note(client: Client) -> Chip:
    """The line below the board, which names the client and some paths that it watches."""
    paths: list[str] = []
    for watch in client.view.watches[:MOST_WATCHES]:
        path, _kind = split_watch(watch)
        if path not in paths:
            paths.append(path)
    if not paths:
        return Chip(tr("Inside {node}.", node=client.name), "grey")
    return Chip(tr("Inside {node}. It has watchers for {paths}.", node=client.name, paths=tr(", ").join(paths)), "grey")


def _operation_of(call: str) -> str:
    return operation_name(OpCode[call.partition(" ")[0]])


def _call_label(call: str) -> str:
    """Turn an entry of a queue, such as ``get_data /config watched``, into a label such as ``getData /config``."""
    operation = _operation_of(call)
    path = call.partition(" ")[2].removesuffix(" watched")
    if len(path) > LONGEST_PATH:
        return operation
    return f"{operation} {path}".rstrip()  # some calls have no path


def _new_state(entry: ClientEntry) -> KeeperState | None:
    """The new state of the connection, or None if the message in this history entry has not changed it."""
    for event in entry.outcome.events:
        if isinstance(event, StateChanged):
            return event.state
    return None


def _finished_calls(entry: ClientEntry) -> list[Chip]:
    """A green or red label for each call that has ended when the client handled the message in this history entry."""
    pending = entry.before.pending
    if pending and isinstance(entry.received, m.Reply | m.Refused):
        oldest_call = pending[0]  # an answer always belongs to the oldest pending call
        return [_finished_chip(oldest_call, has_failed=_is_failure(oldest_call, entry.received))]
    if any(isinstance(event, CallsKept) for event in entry.outcome.events):
        return []
    # When a connection ends, all of its pending calls fail.
    has_opened_new_connection = any(isinstance(request, m.Connect) for request in entry.outcome.sent)
    has_changed_state = _new_state(entry) is not None
    if has_changed_state or has_opened_new_connection:
        return [_finished_chip(call, has_failed=True) for call in pending]
    return []


def _is_failure(call: str, answer: m.Reply | m.Refused) -> bool:
    """Whether a call fails with this answer. For `exists`, a missing node is an ordinary result."""
    if isinstance(answer, m.Reply):
        return False
    return not (call.startswith("exists") and answer.error == "NONODE")


def _finished_chip(call: str, *, has_failed: bool) -> Chip:
    if has_failed:
        return Chip(f"✗ {_call_label(call)}", "red", "solid")
    return Chip(f"✓ {_call_label(call)}", "green", "solid")


def _delivered_events(entry: ClientEntry) -> list[Chip]:
    """A list with the label of the event that the client gave to a watcher in this history entry, or an empty list.

    A change of the connection goes to the default watcher, and a change of a node to the watchers of its path.
    """
    new_state = _new_state(entry)
    if new_state is KeeperState.CONNECTING:
        label = tr("disconnected")
    elif new_state is not None:
        label = connection_chip(new_state).text
    elif isinstance(entry.received, m.Event) and entry.before.state is KeeperState.CONNECTED:
        labels = {
            EventType.CREATED: tr("node created"),
            EventType.DELETED: tr("node deleted"),
            EventType.CHANGED: tr("data changed"),
        }
        label = labels.get(entry.received.type, tr("children changed"))
    else:
        return []
    return [Chip(label, "violet", "solid")]
