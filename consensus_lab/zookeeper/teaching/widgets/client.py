"""The widgets of the chapter on the inside of ZooKeeper's client."""

import socket
import threading
from collections.abc import Callable, Collection, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from itertools import pairwise
from typing import Any, NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Diagram, Occupant, Pipe, Station
from consensus_lab.site.widgets import Panel, Shown, widget
from consensus_lab.zookeeper.client.cnxn import ClientCnxn, ClientSession, EventThread
from consensus_lab.zookeeper.client.connect_string import ServerAddress
from consensus_lab.zookeeper.client.host_provider import HostProvider
from consensus_lab.zookeeper.client.send_thread import SendThread
from consensus_lab.zookeeper.client.states import WatchedEvent
from consensus_lab.zookeeper.client.watch_manager import ClientWatchManager, Watching
from consensus_lab.zookeeper.teaching.in_memory import InMemory, ring

# -- the next server ---------------------------------------------------------------------------------------------------

MOST_ATTEMPTS = 6
"""If no server answers, the figure shows two rounds through the three servers."""


def _ring_connected_to(name: str) -> HostProvider:
    """The circular list of servers of a client that was last connected to the server `name`."""
    hosts = ring()
    server, _ = hosts.next()  # the second result says whether a client would pause first
    while server.host != name:
        server, _ = hosts.next()
    hosts.connected()
    return hosts


class Attempt(NamedTuple):
    """One attempt to connect."""

    server: str
    pauses_first: bool


def attempts_after(lost_server: str, reachable_server: str) -> list[Attempt]:
    """Ask a real HostProvider for one server after another, until it names the reachable one."""
    hosts = _ring_connected_to(lost_server)
    attempts = []
    for _ in range(MOST_ATTEMPTS):
        server, pauses_first = hosts.next()
        attempts.append(Attempt(server.host, pauses_first))
        if server.host == reachable_server:
            break
    return attempts


def _ring_diagram(lost_server: str, reachable_server: str, attempts: list[Attempt]) -> Diagram:
    """Draw the client inside the ring, pointing at the server of its latest attempt."""
    chips = {lost_server: Chip(tr("✗ lost"), "red")}
    for number, attempt in enumerate(attempts, 1):
        words = tr("attempt {number}", number=number)
        has_worked = attempt.server == reachable_server
        chips[attempt.server] = Chip(f"✓ {words}", "green") if has_worked else Chip(f"✗ {words}", "red")
    current = attempts[-1].server if attempts else lost_server
    occupants = {name: (Occupant(chip),) for name, chip in chips.items()}
    occupants[current] = (Occupant(chips[current]._replace(look="solid", new=True), "attempt"),)

    top, right, left = (server.host for server in ring().servers)
    stations = {}
    for name, column, row in ((top, 1, 0), (right, 2, 1), (left, 0, 1)):
        stations[name] = Station(tr("server {number}", number=name), column, row, occupants.get(name, ()))
    is_connected = bool(attempts) and current == reachable_server
    states = [Chip(tr("connected"), "green") if is_connected else Chip(tr("connecting"), "grey")]
    if attempts and attempts[-1].pauses_first:
        states.append(Chip(tr("paused first"), "amber", "hollow"))
    stations["client"] = Station(tr("client"), 1, 1, tuple(map(Occupant, states)))
    pipes = (Pipe("client", current, is_lit=True),) if attempts else ()
    return Diagram(stations, pipes, ring=(top, right, left))


@widget("The ring of servers")
def host_ring(panel: Panel) -> Shown:
    """Show which servers a client tries after it has lost its own, and when it pauses. At most one of them answers."""
    names = {name: name for name in ("A", "B", "C")}
    count = panel.slider("attempts", tr("Attempts"), range(MOST_ATTEMPTS + 1), start=2)
    lost_server = panel.buttons("lost", tr("The client has lost"), names)
    reachable_server = panel.buttons("up", tr("It can reach"), {"": tr("no server"), **names}, start="C")

    attempts = attempts_after(lost_server, reachable_server)[:count]
    board = Board(badges={}, body=_ring_diagram(lost_server, reachable_server, attempts))
    if not attempts:
        return Shown(board, tr("The client has lost its connection to {server}.", server=lost_server))
    server, pauses_first = attempts[-1]
    if server == reachable_server:
        order = " → ".join(attempt.server for attempt in attempts)
        return Shown(board, tr("The client tries {order}, and resumes its session there.", order=order))
    if pauses_first:
        template = "The client has gone around the whole ring, so it pauses before it tries {server} again."
        return Shown(board, tr(template, server=server))
    return Shown(
        board, tr("The client tries {server}, the next server on the ring, but can't reach it.", server=server)
    )


# -- the start of a session --------------------------------------------------------------------------------------------
# Our client has neither threads nor a socket of its own; other code feeds it bytes. To show how Java's client starts,
# we run it with two threads and a TCP connection on loopback. Only one thread works at a time, so all runs are alike.
# Steps 12 to 16 happen inside one call of `SendThread.receive`. To draw them, subclasses of the client's parts override
# the methods that are called in between.

PARTS = (
    Station("ZooKeeper", 0, 0),
    Station("ClientCnxn", 1, 0),
    Station("HostProvider", 2, 0),
    Station("Watcher", 0, 1),
    Station("SendThread", 1, 1, columns=2),
    Station("EventThread", 0, 2),
    Station("waitingEvents", 1, 2),
    Station("socket", 2, 2),
)
"""The parts of the client, at their places in the figure."""
HANDOVERS = (
    ("ZooKeeper", "Watcher"),
    ("ZooKeeper", "ClientCnxn"),
    ("HostProvider", "SendThread"),
    ("SendThread", "socket"),
    ("SendThread", "ClientCnxn"),
    ("SendThread", "waitingEvents"),
    ("waitingEvents", "EventThread"),
    ("EventThread", "Watcher"),
)


def _parts_diagram(texts: dict[str, str], changed: Collection[str], route: Sequence[str]) -> Diagram:
    """Draw the parts that exist with their `texts`. Something has just traveled along the `route`."""
    purposes = {
        "ZooKeeper": tr("your program calls it"),
        "ClientCnxn": tr("keeps the session"),
        "HostProvider": tr("the ring of servers"),
        "Watcher": tr("your code"),
        "SendThread": tr("sends and receives"),
        "EventThread": tr("runs your code"),
        "waitingEvents": tr("a queue"),
        "socket": tr("leads to the server"),
    }
    stations = {}
    for part in PARTS:
        name = part.title
        occupants: tuple[Occupant, ...] = ()
        if name in route[-1:]:
            occupants = (Occupant(Chip(texts[name], "teal", "solid", new=True), "news"),)
        elif name in texts:
            is_news = name in changed and not route
            occupants = (Occupant(Chip(texts[name], "ink" if is_news else "grey", new=is_news)),)
        stations[name] = part._replace(occupants=occupants, purpose=purposes[name], is_absent=name not in texts)

    hops = list(pairwise(route))
    pipes = [Pipe(source, target, is_lit=True) for source, target in hops]
    for source, target in HANDOVERS:
        if source in texts and target in texts and not {source, target} <= set(route):
            pipes.append(Pipe(source, target))
    return Diagram(stations, tuple(pipes))


def _names_with_mark(hosts: HostProvider, marked: ServerAddress, mark: str) -> str:
    """The names of all servers in the ring, with a mark before one of them."""
    names = [f"{mark} {server.host}" if server == marked else server.host for server in hosts.servers]
    return " · ".join(names)


def _pool_of(thread: threading.Thread) -> str:
    """The name of a thread's pool. The thread's own name has a number appended, as in "SendThread_0"."""
    pool_name, _, _ = thread.name.partition("_")
    return pool_name


class SessionStart:
    """Starts a session with the real parts of the client. Afterwards, `boards` has a picture for each of 16 steps."""

    cnxn: RecordingCnxn
    _system: InMemory
    _send_thread: SendThread

    def __init__(self) -> None:
        self.boards: list[Board] = []
        self._texts: dict[str, str] = {}  # what each of the `PARTS` shows, once it exists
        self._make_parts()
        with ThreadPoolExecutor(1, "SendThread") as send_pool, ThreadPoolExecutor(1, "EventThread") as event_pool:
            self._pools = {"SendThread": send_pool, "EventThread": event_pool}
            self._start_threads()
            self.run_in_thread("SendThread", self._connect)

    def record_step(self, *route: str, **changed: str) -> None:
        """Append a picture of the client's parts to `self.boards`.

        Each keyword gives the new text of one part, as in ``socket="open to B"``. The `route` names the parts through
        which something has traveled in this step.
        """
        self._texts.update(changed)
        self.boards.append(Board(badges={}, body=_parts_diagram(self._texts, changed, route)))

    def run_in_thread(self, name: str, work: Callable[[], None]) -> None:
        """Let one of the two threads do some work, and wait for its end."""
        context = copy_context()  # it carries the reader's language into the other thread
        self._pools[name].submit(context.run, work).result()

    def waiting_events(self) -> str:
        """Describe what is in the event thread's queue."""
        queue = self.cnxn.event_thread.waiting_events
        if not queue:
            return tr("empty")
        return " · ".join(f"{waiting.event.state.name} + Watcher" for waiting in queue)

    def _make_parts(self) -> None:
        """Take steps 1 to 4: make the table of watchers, the default watcher, the HostProvider and the ClientCnxn."""
        watch_manager = ClientWatchManager()
        self.record_step("ZooKeeper", ZooKeeper=tr("watchers: {count}", count=len(watch_manager.everybody())))

        event_thread = RecordingEventThread(self)
        event_thread.default_watchers[self._default_watcher] = None  # this dict is an ordered set
        self.record_step(
            "ZooKeeper", "Watcher", Watcher=tr("default watchers: {count}", count=len(event_thread.default_watchers))
        )

        hosts = ring()
        self.record_step("HostProvider", HostProvider=" · ".join(server.host for server in hosts.servers))

        self._system = InMemory()  # it provides the server, and the few callbacks that a ClientCnxn needs
        host: Any = self._system
        self.cnxn = RecordingCnxn(hosts, host)
        self.cnxn.recorder = self
        self.cnxn.watch_manager = watch_manager
        self.cnxn.event_thread = event_thread
        self.record_step("ZooKeeper", "ClientCnxn", ClientCnxn=self.cnxn.state.name)

    def _start_threads(self) -> None:
        """Take steps 5 and 6: make the two threads, and start them."""
        self._send_thread = SendThread(self.cnxn)
        self.record_step(SendThread=tr("made"), EventThread=tr("made"), waitingEvents=self.waiting_events())

        for name in self._pools:
            self.run_in_thread(name, lambda: None)  # a pool starts its thread only when it gets work
        running_pools = {_pool_of(thread) for thread in threading.enumerate()}
        running_threads = {name: tr("runs") for name in self._pools if name in running_pools}
        self.record_step(ZooKeeper=tr("returned"), **running_threads)

    def _connect(self) -> None:
        """Take the steps from 7 on, in the send thread: choose a server, connect to it, and ask for a session.

        The servers A, B and C do not exist, so the client really connects to a local socket that we open here.
        """
        chosen, _ = self.cnxn.hosts.next()
        self.record_step(
            "HostProvider",
            "SendThread",
            HostProvider=_names_with_mark(self.cnxn.hosts, chosen, "→"),
            SendThread=tr("server {number}", number=chosen.host),
        )
        with (
            socket.create_server(("127.0.0.1", 0)) as listener,
            socket.create_connection(listener.getsockname()) as client_socket,
            listener.accept()[0] as server_socket,
        ):
            self.record_step("SendThread", "socket", socket=tr("open to {server}", server=chosen.host))

            request = self._send_thread.greet(now=0)  # the bytes of the ConnectRequest
            self.record_step("SendThread", SendThread="ConnectRequest")

            client_socket.sendall(request)
            self.record_step(
                "SendThread", "socket", SendThread=tr("waits"), socket=tr("{count} bytes out", count=len(request))
            )

            # This thread plays the server, too, so that nothing runs at the same time.
            received_request = server_socket.recv(len(request), socket.MSG_WAITALL)
            response = self._system.serve(received_request)
            server_socket.sendall(response)

            received_response = client_socket.recv(len(response), socket.MSG_WAITALL)
            self.record_step("socket", socket=tr("{count} bytes in", count=len(received_response)))
            self._send_thread.receive(received_response, now=0)  # steps 12 to 16 happen in this call

    def _default_watcher(self, event: WatchedEvent) -> None:
        """Record step 16, in which the program's watcher is called. The calling thread changes, too."""
        calling_thread = _pool_of(threading.current_thread())
        changed = {
            "Watcher": tr("gets {state}", state=event.state.name),
            "waitingEvents": self.waiting_events(),
            calling_thread: tr("calls the watcher"),
        }
        self.record_step("waitingEvents", calling_thread, "Watcher", **changed)


class RecordingCnxn(ClientCnxn):
    """Records step 12, in which the ConnectResponse has been decoded, but the client is not connected yet."""

    recorder: SessionStart

    def connected(self, session: ClientSession, *, read_only: bool) -> None:
        self.recorder.record_step("socket", "SendThread", SendThread=f"ConnectResponse · {session.timeout} ms")
        super().connected(session, read_only=read_only)


class RecordingEventThread(EventThread):
    """Records steps 13 to 15, around the moment at which the first event enters the queue."""

    def __init__(self, recorder: SessionStart) -> None:
        super().__init__()
        self.recorder = recorder

    def queue_event(self, event: WatchedEvent, watchers: Iterable[Watching]) -> None:
        recorder = self.recorder
        cnxn = recorder.cnxn
        working_server = cnxn.hosts.servers[cnxn.hosts.last]  # `last` is the index of the last server that worked
        recorder.record_step(
            "SendThread",
            "ClientCnxn",
            ClientCnxn=cnxn.state.name,
            HostProvider=_names_with_mark(cnxn.hosts, working_server, "✓"),
        )
        recorder.record_step("SendThread", SendThread=tr("event {state}", state=event.state.name))
        super().queue_event(event, watchers)
        recorder.record_step(
            "SendThread", "waitingEvents", SendThread=tr("waits"), waitingEvents=recorder.waiting_events()
        )

    def run(self) -> None:
        """Call the watchers in the event thread, as Java's client does."""
        self.recorder.run_in_thread("EventThread", super().run)


@widget("A session begins, in sixteen steps")
def session_start(panel: Panel) -> Shown:
    """Show the way from a new client to its first event, with the real parts of the client."""
    sentences = (
        tr("Your program creates the client object, and with it an empty table of watchers."),
        tr("The watcher that you passed in becomes the default watcher. It will be notified of the connection."),
        tr("The addresses A, B and C are shuffled, and go into the HostProvider."),
        tr("ClientCnxn is created, with an empty outgoing queue and an empty pending queue."),
        tr("The two threads are created. The event thread gets a queue of its own, waitingEvents."),
        tr("Both threads start, and Java's constructor returns. Nothing has been sent yet."),
        tr("The send thread asks the HostProvider for an address."),
        tr("It opens a TCP connection. That is not a session yet."),
        tr("It builds a ConnectRequest with the timeout that it wants, and session 0 to ask for a new session."),
        tr("The request is encoded and sent. The server logs the new session before it answers."),
        tr("Bytes arrive. They are the first on this connection, so they must be a ConnectResponse."),
        tr("The send thread decodes them: the session's id, its password and the granted timeout."),
        tr("The client keeps the session and is connected. The HostProvider notes which server works."),
        tr("The send thread creates an event without a path. Java calls it SyncConnected, of type None."),
        tr("The watchers for this event are looked up. The event and its watchers enter the queue together."),
        tr("The event thread dequeues the event and calls your watcher. Only now does your program know."),
    )
    boards = SessionStart().boards
    assert len(boards) == len(sentences)
    step = panel.slider("step", tr("After step"), range(1, len(boards) + 1), start=6)
    return Shown(boards[step - 1], sentences[step - 1])
