"""How the boards and the sentences read a simulated world: its server, its clients, and their histories.

A board is given the whole simulated world, which has more than a `View` promises, such as timers and messages in
flight. This package may not import the simulator's types, so `ZooKeeperWorld` wraps that world, and offers typed
answers about it.
"""

from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any, NamedTuple

from consensus_lab.kernel import Address, Cast, Process, Send, View
from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Names
from consensus_lab.presentation.picture import Chip
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.client_process import ZooKeeperClient
from consensus_lab.zookeeper.teaching.simulation.events import CloseRequested
from consensus_lab.zookeeper.teaching.simulation.live_client import ClientEntry, ClientView
from consensus_lab.zookeeper.teaching.simulation.live_server import LiveServer, Received, ServerEntry, ServerView
from consensus_lab.zookeeper.teaching.simulation.server_process import ZooKeeperServer
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.opcodes import OpCode

RECIPES_PACKAGE = "consensus_lab.zookeeper.recipes."
RECENT = 80
"""A board that shows the latest requests of a node looks through this number of entries in its history."""


def server_of(view: View) -> ServerView:
    """The state of the server. While it is down, this is the state that its disk would bring back."""
    server = view.processes.get(SERVER)
    if isinstance(server, ZooKeeperServer):
        return server.view.without_dead_watches()  # those of closed connections, which can never fire
    return saved_by_server(view)


def configured_server(view: View) -> ZooKeeperServer:
    """The server's process as it was before the run began. Use it to read settings, even while the server is down."""
    server = view.cast.processes[SERVER]
    assert isinstance(server, ZooKeeperServer)
    return server


def saved_by_server(view: View, records: int | None = None) -> ServerView:
    """The state that the server would have after a restart from its disk, or from only its first `records`."""
    return restarted_server(view, records).view()


def restarted_server(view: View, records: int | None = None) -> LiveServer:
    """A spare server that has replayed the disk, or only its first `records`. It is shared, so don't change it."""
    server = configured_server(view)
    return _after_restart(server.clients, server.initial_nodes(), server.part, tuple(view.journal(SERVER))[:records])


@lru_cache(maxsize=16)  # most rounds leave the log as it is, and a story is drawn again for its still and each language
def _after_restart(
    clients: tuple[Address, ...],
    nodes: tuple[str | Received, ...],
    part: type | None,
    log: tuple[m.Logged | m.Saved, ...],
) -> LiveServer:
    return LiveServer(clients, nodes, exact=True, part=part, log=log)  # an exact server does not leave out zxids


def client_names(view: View) -> list[Address]:
    """The clients to draw, including those that are down. One that joins the run later is drawn once it has started."""
    all_names = [name for name, process in view.cast.processes.items() if isinstance(process, ZooKeeperClient)]
    started_names = []
    for name in all_names:
        process = view.processes.get(name)
        is_yet_to_start = isinstance(process, ZooKeeperClient) and not process.has_started
        if not is_yet_to_start:
            started_names.append(name)
    return started_names or all_names  # some boards need at least one client


def _library_recipe(cast: Cast) -> object:
    """The cast's recipe. A faulty or a learner's class counts as the library's recipe whose nodes it uses."""
    recipe = cast.parameters.get("recipe")
    if not isinstance(recipe, type) or cast.parameters.get("caller"):  # The grader chooses paths of its own.
        return recipe
    return next((base for base in recipe.__mro__ if base.__module__.startswith(RECIPES_PACKAGE)), recipe)


class InFlight(NamedTuple):
    """A message that is on its way."""

    sender: Address
    to: Address
    message: Any


class RunningTimer(NamedTuple):
    """When a timer was set and when it is due, in seconds since the beginning of the run."""

    set_at: float
    due_at: float


class ZooKeeperWorld:
    """One state of a simulated run with a single ZooKeeper server."""

    def __init__(self, world: Any) -> None:
        self.simulated = world  # the simulator's `World`
        self.cast: Cast = world.cast
        self.recipe: object = _library_recipe(self.cast)  # None if the clients only obey commands
        self.has_workload = "workload" in self.cast.parameters  # whether the run belongs to a step
        self.up: Mapping[Address, Process] = world.processes  # the processes that are not down
        self.now: float = world.now / SECOND  # in seconds
        server = self.up.get(SERVER)
        self.server_process = server if isinstance(server, ZooKeeperServer) else None  # None while it is down
        self.server = server_of(world)
        self.clients = [Client(self, name) for name in client_names(world)]
        self.in_flight = [InFlight(sent.sender, sent.to, sent.message) for sent in world.network.flight]  # oldest first

    @property
    def shows_fencing_tokens(self) -> bool:
        """Whether the board shows the fencing token of a write to the store. A "plain" store ignores tokens."""
        return self.cast.parameters.get("store") != "plain"

    def is_running(self, node: Address) -> bool:
        """Whether a node is neither down nor paused."""
        return bool(self.simulated.machines[node].running)

    def hears_server(self, node: Address) -> bool:
        """Whether a message that the server sends to this node now can arrive without delay."""
        return self.is_running(node) and not self.simulated.network.is_cut((SERVER, node))

    def timers(self, node: Address) -> dict[Any, RunningTimer]:
        """The running timers of a node, by their messages."""
        timers = {}
        for armed in self.simulated.machines[node].timers:
            due = armed.since + armed.low  # a timer's `low` and `high` are the bounds of its duration
            timers[armed.timer] = RunningTimer(armed.since / SECOND, due / SECOND)
        return timers

    # -- the server --------------------------------------------------------------------------------------------------

    def server_history(self, most: int | None = RECENT) -> list[ServerEntry]:
        """The latest messages that the server has handled; with None, all since it started. Empty while it is down."""
        return self.server_process.history(most) if self.server_process else []

    @property
    def server_messages_handled(self) -> int:
        """The length of the server's whole history."""
        return self.server_process.messages_handled if self.server_process else 0

    def notifications_sent(self) -> int:
        """The number of notifications that the server's watches have sent since it last started."""
        latest = self.server_history(most=1)
        return latest[0].outcome.notifications_so_far if latest else 0

    def timers_renewed_since(self, earlier: ZooKeeperWorld) -> list[Any]:
        """The server's timers that were overdue in the world `earlier`, and were then set again instead of firing.

        This happens after a pause of the server, if a client's ping is handled before the timer of its session.
        """
        old_machine = earlier.simulated.machines[SERVER]
        new_machine = self.simulated.machines[SERVER]
        resumed_at = old_machine.since  # when its status last changed; for a running server, when it resumed or started
        renewed = []
        for old_timer in old_machine.timers:
            latest_due_time = old_timer.since + old_timer.high  # when it was set, plus its longest duration
            was_overdue = latest_due_time < resumed_at
            new_timer = new_machine.armed(old_timer.timer)
            if was_overdue and new_timer is not None and new_timer != old_timer:
                renewed.append(old_timer.timer)
        return renewed

    def unwritten_records(self) -> tuple[m.Logged | m.Saved, ...]:
        """The server's records that are not on its disk yet."""
        return tuple(self.simulated.machines[SERVER].unwritten)

    def held_messages(self) -> list[Any]:
        """The server's messages that cannot leave before its unwritten records are on disk."""
        node = self.simulated.machines[SERVER].node
        if node is None:
            return []
        # `node.held` has all effects that wait for the disk, also decisions.
        return [effect.message for _, effect in node.held if isinstance(effect, Send)]

    def has_server_restarted(self) -> bool:
        """Whether the server has restarted, judging by its log: some records are older than its latest start."""
        since_start = sum(len(entry.outcome.records) for entry in self.server_history(most=None))
        in_total = len(self.simulated.journal(SERVER)) + len(self.unwritten_records())
        return since_start < in_total

    def closed_sessions(self) -> set[int]:
        """The sessions whose clients have asked the server to close them. These end without expiring."""
        sessions = set()
        for entry in self.server_history(most=None):
            for event in entry.outcome.events:
                if isinstance(event, CloseRequested):
                    sessions.add(event.session)
        return sessions

    def sessions_of(self, client: Address) -> list[int]:
        """The sessions that the server has given to a client, oldest first. It numbers them from 1 on."""
        return [session for session, (owner, _) in enumerate(self.server.sessions, 1) if owner == client]

    def is_abandoned(self, session: int) -> bool:
        """Whether the client of this session has restarted since, and so has another session or is asking for one."""
        name = self.server.client_of(session)
        later_sessions = self.server.sessions[session:]  # sessions are numbered from 1, so this skips `session` itself
        if any(owner == name for owner, _ in later_sessions):
            return True

        client = Client(self, name)
        asks_for_new_session = client.crashes > 0 and not client.session and client.state is KeeperState.CONNECTING
        if not asks_for_new_session:
            return False
        # The restarted client has no session yet. But `session` may be its new one, whose answer is still on the way.
        answers = (*client.incoming(), *self.held_messages())
        return not any(isinstance(answer, m.Connected) and answer.session == session for answer in answers)

    # -- clients with a special part ---------------------------------------------------------------------------------

    def graders_client(self) -> Address | None:
        """The name of the client that the grader controls directly, or None if this run does not come from the grader.

        The grader tests a student's recipe against "all other clients", whose requests one extra client makes. We
        recognize it as the last client, if the run calls recipes through a `caller` and this client never did so.
        """
        if len(self.clients) < 2 or not self.cast.parameters.get("caller"):
            return None
        last = self.clients[-1]
        has_called_recipe = any(isinstance(entry.received, m.Call) for entry in last.history(most=None))
        return None if has_called_recipe else last.name

    def busiest_client(self) -> Client:
        """The client with the newest request, not counting pings. Boards that have room for only one client draw it."""
        # List the senders of requests, newest first: requests that still wait inside a client, then those in flight,
        # and then those that have reached the server.
        requesters = [client.name for client in self.clients if client.view.outgoing]
        for sender, to, message in reversed(self.in_flight):
            if to == SERVER and not isinstance(message, m.Ping):
                requesters.append(sender)
        for entry in reversed(self.server_history()):
            if isinstance(entry.received.message, (*m.REQUESTS, m.Connect, m.SetWatches)):
                requesters.append(entry.received.client)

        clients_by_name = {client.name: client for client in self.clients}
        for name in requesters:
            if name in clients_by_name:
                return clients_by_name[name]
        return self.clients[0]


class Client:
    """One client in a world. While it is down, it has no session, no recipe and no history."""

    def __init__(self, world: ZooKeeperWorld, name: Address) -> None:
        self.world = world
        self.name = name
        process = world.up.get(name)
        self._process = process if isinstance(process, ZooKeeperClient) else None
        self.is_up = self._process is not None
        self.view = self._process.view if self._process else ClientView()
        self.has_recipe = self._process is not None and self._process.recipe is not None
        self.crashes = self._process.lives if self._process else 0  # how often it has restarted after a crash
        self.messages_handled = self._process.messages_handled if self._process else 0
        self.state = self.view.state
        self.session = self.view.session
        self.ended = self.view.ended  # how its recipe has ended; empty while that runs

    def history(self, most: int | None = RECENT) -> list[ClientEntry]:
        """The latest messages that the client has handled; with None, all since it started."""
        return self._process.history(most) if self._process else []

    def history_without_pings(self) -> list[ClientEntry]:
        """The latest messages that the client has handled, apart from its ping timers and the answers to its pings.

        Otherwise pings would push the other messages out, and the picture would change while nothing happens.
        """
        entries = [entry for entry in self.history(most=None) if not isinstance(entry.received, m.Tick | m.Pong)]
        return entries[-RECENT:]

    def recently_read(self, *message_types: type) -> list[Any]:
        """The latest messages of these types that the client has received while it was connected, oldest first."""
        messages = []
        for entry in self.history_without_pings():
            if entry.before.state is KeeperState.CONNECTED and isinstance(entry.received, message_types):
                messages.append(entry.received)
        return messages

    def reports(self) -> list[m.Reported]:
        """What the client's job has reported since the client started."""
        messages = (message for entry in self.history(most=None) for message in entry.outcome.other_messages)
        return [message for message in messages if isinstance(message, m.Reported)]

    def incoming(self) -> list[Any]:
        """The messages that are on their way to the client."""
        return [flying.message for flying in self.world.in_flight if flying.to == self.name]

    def deleted_paths(self, most: int | None = RECENT) -> list[str]:
        """The path of each Delete that the client has sent in the last `most` entries of its history."""
        paths = []
        for entry in self.history(most):
            paths += [request.path for request in entry.outcome.sent if isinstance(request, m.Delete)]
        return paths

    def ephemeral_paths(self) -> list[str]:
        """The paths of the ephemeral nodes that belong to the client's session."""
        if not self.session:
            return []
        return [node.path for node in self.world.server.nodes if node.owner == self.session]


# -- words that several boards and the sentences share -----------------------------------------------------------------

LONGEST_QUOTED_DATA = 20
"""Data with more bytes than this is described by its size."""


def connection_chip(state: KeeperState) -> Chip:
    """The colored label that says what a client in this state believes about its session."""
    match state:
        case KeeperState.CONNECTING:
            return Chip(tr("connecting"), "amber")
        case KeeperState.EXPIRED_SESSION:
            return Chip(tr("expired"), "red")
        case KeeperState.AUTH_FAILED:
            return Chip(tr("login failed"), "red")
        case KeeperState.CLOSED:
            return Chip(tr("closed"), "grey")
    return Chip(tr("connected"), "green")


def operation_name(opcode: OpCode) -> str:
    """ZooKeeper's own name for an operation, such as ``setData`` for `OpCode.set_data`."""
    first_word, *other_words = opcode.name.split("_")
    return first_word + "".join(word.capitalize() for word in other_words)


def sorted_names(nodes: Iterable[Address]) -> Names:
    """These nodes for a sentence: each of them once, and c10 after c9."""
    return Names(sorted(set(nodes), key=lambda node: (len(node), node)))


def quoted(data: bytes) -> str:
    """The data of a node as text in quotation marks, or its size if it is long."""
    if len(data) > LONGEST_QUOTED_DATA:
        return tr("{count} bytes", count=len(data))
    return repr(data.decode("utf-8", "replace"))


def error_of(answer: object, *, is_multi: bool) -> str:
    """The name of the error in an answer, such as NONODE. Empty if there is none."""
    if isinstance(answer, m.Refused):
        return answer.error
    if is_multi and isinstance(answer, m.Reply):
        # A multi that fails still gets a Reply, with one result for each write, such as ("OK", "NONODE"). We want the
        # first one that names an error.
        for result in answer.value:
            if isinstance(result, str) and result in Code.__members__ and result != "OK":
                return result
    return ""


def reason(error: str) -> str:
    """Why the server refuses a request with the error of this name. A rare error keeps its name."""
    reasons = {
        "NONODE": tr("there is no such node"),
        "NODEEXISTS": tr("the node already exists"),
        "BADVERSION": tr("the version does not match"),
        "NOAUTH": tr("the access rights forbid it"),
        "NOTEMPTY": tr("the node has children"),
        "NOCHILDRENFOREPHEMERALS": tr("an ephemeral node cannot have children"),
        "SESSIONEXPIRED": tr("the session has expired"),
        "BADARGUMENTS": tr("the request is not valid"),
        "INVALIDACL": tr("the access control list is not valid"),
    }
    return reasons.get(error, error)
