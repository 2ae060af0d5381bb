"""The real server and some clients that call a student's recipe. The adversary moves them, one request at a time.

What a recipe sees depends only on the order in which requests reach the server. So answers and watch events arrive at
once, and the adversary only chooses between requests.

This is several times faster than the general simulator, `World`, because the objects change in place. A run keeps a
log, from which `report.Replay` can repeat it in a `World`.
"""

from collections import deque
from dataclasses import dataclass, field, replace
from enum import Enum
from typing import Any, NamedTuple, NoReturn

from consensus_lab.grading.findings import plain_reason
from consensus_lab.grading.promises import due
from consensus_lab.grading.promises.trial import Broken
from consensus_lab.kernel import Disconnected, Start
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.rounds import joined
from consensus_lab.zookeeper.client.cnxn import ENDED
from consensus_lab.zookeeper.teaching.exercises.zookeeper_run import METHODS, brief
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.called import CalledClient, Caller, UnorderedServer
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.live_server import NOBODY, Received

RECONNECT_REQUESTS = (m.Connect, m.SetWatches)
"""The requests that the client library sends by itself after a lost connection."""
MOST_SLEEPS = 20
"""A client that sleeps this often in a row counts as waiting, until it receives a message."""
MOST_STEPS = 100
"""In a fixed run, a client that is still busy after this many steps in a row is left as it is."""


class ClientEvent(Enum):
    """What can happen to a client."""

    GO_ON = "its next request arrives, or its sleep ends"
    LOSE_REQUEST = "its connection breaks"
    LOSE_ANSWER = "its next request arrives, and then its connection breaks"
    EXPIRE = "its session expires"
    CRASH = "it crashes for good, and its session expires"


class Node(NamedTuple):
    """What a requirement can see of one znode."""

    data: bytes
    owner: int  # the number of the session of an ephemeral node, or 0 for a persistent node
    born: int  # the zxid of its creation, which tells it from an earlier node with the same path


class Tree(dict[str, Node]):
    """All nodes at one moment, by path."""

    def children(self, path: str) -> dict[str, Node]:
        """Return the children of a node by name, the oldest first."""
        prefix = f"{path}/"
        children = {}
        for node_path, node in self.items():
            if node_path.startswith(prefix):
                name = node_path.removeprefix(prefix)
                if "/" not in name:
                    children[name] = node
        return children

    def data(self, path: str) -> bytes | None:
        """Return the data of a node, or None if there is no such node."""
        return self[path].data if path in self else None


@dataclass(eq=False)
class RecipeCall:
    """One call of a method of the recipe. Its arguments and its result can be any values."""

    client: str
    method: str
    given: tuple[Any, ...]  # the arguments
    trees: list[Tree]  # the tree when the call began, and after every change until the call ended
    notes: list[Any] = field(default_factory=list)  # what the callbacks that the recipe was given have recorded
    seen: list[Any] = field(default_factory=list)  # whatever the requirement wants to remember about this call
    written: dict[str, bytes] = field(default_factory=dict)  # its last data for each path, even if that was no change
    requests: int = 0  # the number of requests that the recipe has sent
    losses: int = 0  # how often the client has lost its connection or its session
    sleeps: list[float] = field(default_factory=list)  # the seconds of each sleep that it has begun
    ended: bool = False
    result: Any = None
    error: Exception | None = None
    clause: str = ""  # the call in the words of the report, such as "c1 calls add(5)"

    @property
    def returned(self) -> bool:
        """Whether the call has ended without an error."""
        return self.ended and self.error is None

    def fail(self, what: str, /, *demands: due.Demand, must: str = "", plainly: str = "", **values: object) -> NoReturn:
        """Report that this call violates the requirement. `what` is a template for `tr`, and {client} is the caller.

        The picture of the failure shows what must happen instead: the `demands` about znodes, and the clause `must`,
        which is a template with the same values.

        `plainly` names the harm in one translated sentence, such as "Your client missed a change." A screen begins with
        it, and continues with `what`. It must be true whenever this check fails.
        """
        if must:
            demands = (*demands, due.does(tr(must, client=self.client, **values)))
        reason = tr(what, client=self.client, **values)
        raise broken(plainly, reason, *demands, client=self.client)


def broken(plainly: str, reason: str, *demands: due.Demand, client: str = "") -> Broken:
    """The error of a failed check, whose verdict begins with `plainly`. The `client` takes the place of "it"."""
    for_screen = joined([plainly, plain_reason(reason, client)]) if plainly else ""
    return Broken(reason, *demands, plain_reason=for_screen)


class Change(NamedTuple):
    """A change of the tree."""

    call: RecipeCall | None  # the call that wrote; None for the other client's writes and for the end of a session
    before: Tree
    after: Tree


class LogEntry(NamedTuple):
    """One thing that has happened in a run."""

    step: ClientEvent | None  # None if the grader gave the node a command, such as a call or a write
    node: str
    message: Any  # the command or the timer; None if the step delivers or loses the client's next request


class RecipeRun:
    """A server, the `clients` that call the student's recipe, and one `other` client that the grader controls.

    The other client stands for the rest of the world: it makes the writes with which a test case disturbs the recipe.
    """

    def __init__(self, recipe_class: type, caller: type[Caller], client_count: int, path: str) -> None:
        """`caller` is the class of the small program that calls the recipe's methods in each client."""
        names = [f"c{number}" for number in range(1, client_count + 1)]
        self.path = path  # the path of the recipe
        self.other = f"c{client_count + 1}"
        # This server lists children in no useful order. With `exact`, its messages have zxids, which a reconnect needs.
        self.server = UnorderedServer(clients=(*names, self.other), paths=(), exact=True)
        self.clients: dict[str, CalledClient] = {}
        for session, name in enumerate(names, 1):
            self.clients[name] = CalledClient(name, recipe_class, session, caller)

        self.requests: dict[str, deque[m.Described]] = {name: deque() for name in names}  # in flight to the server
        self.tree = Tree()  # a copy of the server's nodes
        self.calls: list[RecipeCall] = []  # all calls of the recipe so far
        self.latest: dict[str, RecipeCall] = {}  # the latest call of each client that has not crashed
        self.expired: set[str] = set()  # the clients that have lost a session
        self.crashed: set[str] = set()
        self.news: list[Change | RecipeCall] = []  # changes and ended calls that the requirement has not checked yet
        self.log: list[LogEntry] = []
        self.clauses: list[str] = []  # the case in words, such as "c1 calls add(5)"
        self.is_fresh = False  # whether a call that begins now gets a new object of the recipe

        self._last_overtaking_clause = ""  # see `_add_clause`
        self._chosen_names: dict[str, str] = {}  # the `zk.me` that a client gets with its first call
        # The messages that will wake each client: the end of a sleep, or the `Turn` in a critical section.
        self._timers: dict[str, deque[m.Described]] = {name: deque() for name in names}
        self._sleeps_in_a_row = dict.fromkeys(names, 0)
        for client in self.clients.values():
            client.tell(Start())

    # -- for requirements --------------------------------------------------------------------------------------------
    # Test cases are built from these methods. Those that change something return False if that is not possible now.

    def call(self, client: str, call: m.Call, clause: str = "", *, restarts: bool = False) -> bool:
        """Let a client begin a call of the recipe. Return False if it is still in a call, or has lost its session.

        `clause` describes the call in the report, in place of words like "c1 calls add(5)". `restarts` allows the call
        even without a session, because the called method will open a new one.
        """
        is_in_a_call = client in self.latest and not self.latest[client].ended
        if is_in_a_call:
            return False
        if self.is_lost(client) and not restarts:
            return False

        if not clause:
            arguments = ", ".join(map(brief, call.given))
            clause = tr("{client} calls {call}", client=client, call=f"{call.method}({arguments})")
        if self.is_fresh:  # the call uses a new object of the recipe, and not that of the earlier calls
            clause = tr("{what} with a new object of the recipe", what=clause)
        self._add_clause(clause)

        chosen_name = self._chosen_names.pop(client, "")
        call = replace(call, fresh=self.is_fresh, me=chosen_name)
        recipe_call = RecipeCall(client, call.method, call.given, trees=[self.tree], clause=clause)
        self.latest[client] = recipe_call
        self.calls.append(recipe_call)
        self.log.append(LogEntry(step=None, node=client, message=call))
        self._deliver_to_client(client, call)
        return True

    def name(self, client: str, me: str) -> bool:
        """Choose a client's unique name, `zk.me`. Return False if it is too late, because it has made a call."""
        if client in self.latest:
            return False
        self._chosen_names[client] = me
        self.clauses.append(tr("{client}'s zk.me is {name}", client=client, name=repr(me)))
        return True

    def remake(self, path: str, data: bytes) -> bool:
        """Let the other client delete a childless node and create it again. This happens only between calls."""
        if path not in self.tree or self.tree.children(path):
            return False
        if not all(call.ended for call in self.calls):
            return False
        clause = tr("{path} is deleted and created again with the data {data}", path=path, data=brief(data))
        return self.write(clause, m.Delete(path), m.Create(path, data=data))

    def write(self, clause: str, *writes: m.Described) -> bool:
        """Let the other client make these writes atomically. `clause` describes them in the report, or is empty."""
        self._add_clause(clause)
        request = writes[0] if len(writes) == 1 else m.Multi(writes)
        self.log.append(LogEntry(step=None, node=self.other, message=request))
        self._deliver_to_server(self.other, request)
        return True

    def age(self, path: str, by: int, clause: str = "") -> bool:
        """Raise a node's versions by `by`, as if it had a long history. This also raises its next sequence number.

        `clause` describes that in the report. The result is True, because this action is always possible.
        """
        if by:
            self._add_clause(clause)
            command = m.Age(path, by)
            self.log.append(LogEntry(step=None, node=SERVER, message=command))
            self.server.tell(Received(NOBODY, command))
        return True

    def session(self, client: str) -> int:
        """Return the number of the client's session, or 0 if the server has ended it."""
        number = self.clients[client].cnxn.session.id
        session_id = self.server.sessions[number]
        return number if session_id in self.server.database.sessions else 0

    def is_lost(self, client: str) -> bool:
        """Whether the client knows that its session is over."""
        return self.clients[client].cnxn.state in ENDED

    def owned(self, client: str, path: str) -> list[str]:
        """Return the names of the client's ephemeral nodes among the children of `path`."""
        session = self.session(client)
        if not session:
            return []
        return [name for name, node in self.tree.children(path).items() if node.owner == session]

    def next_sequence_number(self, path: str) -> int:
        """Return the number that the next sequential child of this node will get."""
        return self.server.database.tree.nodes[path].cversion

    def is_entering(self, client: str) -> bool:
        """Whether the client is inside a call of `enter`, and can do nothing until that returns."""
        return m.Turn() in self._timers[client]

    def is_asleep(self, client: str) -> bool:
        """Whether the client's next step is the end of a sleep."""
        timers = self._timers[client]
        return not self.requests[client] and bool(timers) and isinstance(timers[0], m.Slept)

    def lines(self, client: str) -> tuple[object, ...]:
        """Return the client's call stack: the current line of each coroutine that is running the recipe."""
        return tuple(self.clients[client]._lines())

    # -- for the adversary -------------------------------------------------------------------------------------------

    def busy(self) -> list[str]:
        """Return the clients that can take a step, because they have a request in flight or are sleeping.

        A client that only sleeps, MOST_SLEEPS times in a row, counts as waiting. Otherwise its run would never end.
        """
        busy = []
        for client, in_flight in self.requests.items():
            if in_flight or (self._timers[client] and self._sleeps_in_a_row[client] < MOST_SLEEPS):
                busy.append(client)
        return busy

    def next_request(self, client: str) -> m.Described | None:
        """Return the recipe's request that reaches the server next. None if there is none, or the client reconnects."""
        in_flight = self.requests[client]
        if not in_flight or isinstance(in_flight[0], RECONNECT_REQUESTS):
            return None
        return in_flight[0]

    def take(self, step: ClientEvent, client: str) -> bool:
        """Let this step happen to a client. Returns False if it cannot happen now."""
        if step is ClientEvent.GO_ON:
            return self._go_on(client)
        # All other steps are faults. A client whose session has ended can suffer none.
        if not self.session(client):
            return False
        if step is ClientEvent.LOSE_ANSWER and self.next_request(client) is None:
            return False

        if client in self.latest:
            self.latest[client].losses += 1
        if step is ClientEvent.EXPIRE:
            self._expire(client)
        elif step is ClientEvent.CRASH:
            self._crash(client)
        else:
            self._disconnect(step, client)
        return True

    def go_on_until(self, client: str, request_types: tuple[type, ...] = ()) -> None:
        """Let a client go on without faults until it is idle, or until its next request is of one of these types."""
        for _ in range(MOST_STEPS):
            if not self.busy() or isinstance(self.next_request(client), request_types):
                return
            self.take(ClientEvent.GO_ON, client)

    def close(self, client: str) -> None:
        """Let the client's program call `zk.close()` from another task. Like `apply_late`, this is not in the log."""
        self._deliver_to_client(client, m.CloseSession())

    def apply_late(self, client: str, write: m.Described) -> None:
        """Carry out a write that the client sent on a connection that has since broken. The client gets no reply.

        This is not in the log, so such a run cannot be replayed in a `World`.
        """
        outcome = self.server.tell(Received(client, write))
        if outcome.records:
            self._update_tree(writer=self.latest.get(client))
        for receiver, message in outcome.sent:
            if receiver in self.clients and isinstance(message, m.Event):
                self._deliver_to_client(receiver, message)

    def _go_on(self, client: str) -> bool:
        """Deliver the client's next request, or else fire its next timer. Returns False if it has neither."""
        if self.requests[client]:
            request = self.requests[client].popleft()
            self.log.append(LogEntry(ClientEvent.GO_ON, client, message=None))
            self._deliver_to_server(client, request)
            return True
        if self._timers[client]:
            timer = self._timers[client].popleft()
            self.log.append(LogEntry(ClientEvent.GO_ON, client, timer))
            sleeps_before = self._sleeps_in_a_row[client]  # The delivery resets this count.
            self._deliver_to_client(client, timer)
            self._sleeps_in_a_row[client] = sleeps_before + 1
            return True
        return False

    def _expire(self, client: str) -> None:
        """End the client's session at the server, and describe that for the report."""
        clause = tr("the session of {client} expires", client=client)
        self._add_clause(self._with_activity(clause, client))
        expiry = m.Expire(self.session(client))
        self.log.append(LogEntry(ClientEvent.EXPIRE, client, expiry))
        self.expired.add(client)
        self._deliver_to_server(NOBODY, expiry)

    def _crash(self, client: str) -> None:
        """Stop a client for good, and end its session at once.

        A real session would last until its timeout. But until then, the others cannot tell a crashed client from a slow
        one, and slow clients are tried anyway.
        """
        clause = self._with_activity(tr("{client} crashes", client=client), client)
        request_name = self._request_name(self.next_request(client))
        if request_name:
            clause = _before_arrival(clause, client, request_name)
        self.clauses.append(clause)

        expiry = m.Expire(self.session(client))
        self.log.append(LogEntry(ClientEvent.CRASH, client, expiry))
        self.crashed.add(client)
        self.latest.pop(client, None)
        self.requests[client].clear()
        self._timers[client].clear()
        self._deliver_to_server(NOBODY, expiry, unreachable=client)

    def _disconnect(self, step: ClientEvent, client: str) -> None:
        """Break the client's connection. With LOSE_ANSWER, the server first carries out the next request."""
        request = self.next_request(client)
        request_name = self._request_name(request) or type(request).__name__
        self.log.append(LogEntry(step, client, message=None))
        if step is ClientEvent.LOSE_ANSWER:
            self.clauses.append(tr("the answer to {client}'s {request} is lost", client=client, request=request_name))
            self._deliver_to_server(client, request, unreachable=client)
        elif request is not None:
            self.clauses.append(tr("{client}'s {request} is lost in transit", client=client, request=request_name))
        else:
            clause = tr("{client} loses its connection", client=client)
            self.clauses.append(self._with_activity(clause, client))

        # Everything in flight is lost, and both ends notice that the connection is closed.
        self.requests[client].clear()
        self.server.tell(Received(client, None))  # for the server, the message None means a lost connection
        self._deliver_to_client(client, Disconnected(SERVER))

    # -- describing the run for the report, in clauses such as "c1 calls add(5)" -------------------------------------

    def _request_name(self, request: object) -> str:
        """The name of a request in the report, such as "create". Empty if it is None, or has no such name."""
        if isinstance(request, m.GetData) and request.path.startswith(f"{self.path}/"):
            # A recipe may read many children, so say which one.
            child = request.path.rpartition("/")[2]
            return tr("get of {name}", name=child)
        return METHODS.get(type(request), "")

    def _with_activity(self, fault: str, client: str) -> str:
        """Extend a clause such as "c1 crashes" by what the client is doing: "c1 crashes while it waits".

        If the client is between calls or has a request in flight, the clause stays as it is.
        """
        call = self.latest.get(client)
        if call is None or call.ended or self.requests[client]:
            return fault
        if self.is_entering(client):
            return tr("{what} while {method} runs", what=fault, method="enter")
        # The callback `do` records a tuple of its arguments when it begins, and something else when it ends.
        is_inside_do = call.notes and isinstance(call.notes[-1], tuple)
        if is_inside_do:
            return tr("{what} while {method} runs", what=fault, method="do")
        if self.clients[client].holds:  # it is inside a critical section
            return tr("{what} while it is the leader", what=fault)
        return tr("{what} while it waits", what=fault)

    def _add_clause(self, clause: str) -> None:
        """Add a clause such as "another client adds 5" to the description of the run.

        If a request is in flight, we append "before c1's set arrives". If several different things happen before the
        same request arrives, only the last gets this ending: "A, B before c1's set arrives".
        """
        if not clause:
            return
        for client in self.clients:
            request_name = self._request_name(self.next_request(client))
            if not request_name:
                continue
            previous = self._last_overtaking_clause
            previous_with_ending = _before_arrival(previous, client, request_name)
            previous_has_same_ending = self.clauses[-1:] == [previous_with_ending]
            if previous_has_same_ending and clause != previous:
                self.clauses[-1] = previous  # this removes its ending, which the new clause gets instead
            self._last_overtaking_clause = clause
            self.clauses.append(_before_arrival(clause, client, request_name))
            return
        self.clauses.append(clause)

    # -- delivering messages -----------------------------------------------------------------------------------------

    def _deliver_to_server(self, sender: str, message: object, unreachable: str = "") -> None:
        """Let the server handle a message, and deliver all that it sends, except to the `unreachable` client."""
        outcome = self.server.tell(Received(sender, message))
        if outcome.records:  # the server has logged a transaction, so the tree may have changed
            self._update_tree(writer=self.latest.get(sender))
        for receiver, reply in outcome.sent:
            if receiver in self.clients and receiver != unreachable:
                self._deliver_to_client(receiver, reply)

    def _update_tree(self, writer: RecipeCall | None) -> None:
        """Copy the server's nodes into `self.tree`. `writer` is the call whose request has just been handled, if any.

        If the tree has changed, queue that change for the requirement's checks, and show it to each running call.
        """
        tree = Tree()
        for path, node in self.server.database.tree.nodes.items():
            if node.czxid > 0:  # This leaves out the nodes with which every server begins, such as the root.
                # Replace the owner's long session id by its number: 1, 2 and so on.
                owner = self.server.sessions.index(node.ephemeral_owner) if node.ephemeral_owner else 0
                tree[path] = Node(node.data or b"", owner, node.czxid)
                if writer and node.mzxid == self.server.database.tree.last_processed_zxid:
                    writer.written[path] = tree[path].data
        if tree == self.tree:
            return
        self.news.append(Change(writer, before=self.tree, after=tree))
        self.tree = tree
        for call in self.latest.values():
            if not call.ended:
                call.trees.append(tree)

    def _deliver_to_client(self, name: str, message: object) -> None:
        """Let a client handle a message, queue its requests and timers, and bring its current call up to date."""
        client = self.clients[name]
        outcome = client.tell(message)
        self.requests[name].extend(outcome.sent)
        self._timers[name].extend(outcome.other_messages)
        for wake_up, _seconds in outcome.sleeps:
            self._timers[name].append(wake_up)
        self._sleeps_in_a_row[name] = 0

        call = self.latest.get(name)
        if call is None or call.ended:
            return
        call.notes = client.caller.notes  # what the recipe's callbacks have recorded so far
        call.sleeps += [seconds for _wake_up, seconds in outcome.sleeps]
        for request in outcome.sent:
            if not isinstance(request, RECONNECT_REQUESTS):
                call.requests += 1
        if client.ended:
            call.ended = True
            call.result = client.result
            call.error = client.error
            self.news.append(call)  # the requirement will check its result


def _before_arrival(clause: str, client: str, request_name: str) -> str:
    return tr("{what} before {client}'s {request} arrives", what=clause, client=client, request=request_name)
