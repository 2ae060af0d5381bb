"""The real client with a recipe, in a simulated world. It handles one message at a time; see `object_state`.

Its `ClientCnxn` and `SendThread` read and write ZooKeeper's bytes, as on sockets, and `wire` converts these to
messages. There is no event loop. After each message, `LiveClient` resumes the recipe's coroutine itself, until the
recipe awaits a `PendingAnswer` that has not arrived yet.
"""

import sys
from collections.abc import Callable, Coroutine, Generator, Hashable
from contextvars import copy_context
from functools import partial
from operator import itemgetter
from typing import Any, NamedTuple

from consensus_lab.kernel import Disconnected, Start
from consensus_lab.kernel.cast import PACKAGE_PREFIX
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client.api import ZooKeeper
from consensus_lab.zookeeper.client.cnxn import ENDED, SERVING, ClientCnxn
from consensus_lab.zookeeper.client.connect_string import ServerAddress
from consensus_lab.zookeeper.client.critical_section import OBSERVER
from consensus_lab.zookeeper.client.errors import ZookeeperError, extend_kazoo_errors
from consensus_lab.zookeeper.client.host_provider import HostProvider
from consensus_lab.zookeeper.client.packet import Packet
from consensus_lab.zookeeper.client.send_thread import Due, SendThread
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.client.watch_manager import WatchKind
from consensus_lab.zookeeper.teaching.simulation import events, recipe_errors, wire
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.coroutine_state import ValueFreezer
from consensus_lab.zookeeper.teaching.simulation.events import ClientEvent
from consensus_lab.zookeeper.teaching.simulation.object_state import HistoryEntry
from consensus_lab.zookeeper.teaching.simulation.recipe_errors import (
    MOST_CALLS,
    Endless,
    RecipeMistake,
    Unrepeatable,
    place_of,
)
from consensus_lab.zookeeper.teaching.simulation.recipe_isolation import Isolation, needs_isolation
from consensus_lab.zookeeper.teaching.simulation.replaced_parts import added_fields, replace_parts, usual_fields
from consensus_lab.zookeeper.wire.framing import HEAD, framed
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import AUTH_XID, OpCode

# -- what is seen of a client ------------------------------------------------------------------------------------------


class ClientOutcome(NamedTuple):
    """What a client has done with one message. Unlike its state, this plays no part when states are compared."""

    sent: list[m.Described]  # its messages to the server, in order
    answers: list[m.Reply | m.Refused | m.Event]  # what it shows to the user who gives it commands
    sleeps: list[tuple[m.Slept, float]]  # the timers to set, each with its seconds
    other_messages: list[m.Turn | m.Write | m.Reported]  # for the client itself, the store, and the run's decisions
    xid: int = 0  # the xid of its latest request so far
    events: tuple[ClientEvent, ...] = ()


class RecipeLine(NamedTuple):
    """The line at which one frame of a recipe waits."""

    file: str
    number: int
    module: str


class ClientView(NamedTuple):
    """The part of a client's state that screens and invariants can see. Exported runs contain these fields."""

    state: KeeperState = KeeperState.CONNECTING
    session: int = 0
    holds: tuple[str, ...] = ()  # the critical sections that it believes it is in
    outgoing: tuple[str, ...] = ()  # the calls that it has not sent yet, such as ``get_data /config watched``
    pending: tuple[str, ...] = ()  # the calls that it has sent, and that have no answer yet
    watches: tuple[str, ...] = ()  # such as ``/config (data)``; see `split_watch`
    lines: tuple[RecipeLine, ...] = ()  # where the recipe waits, the outermost frame first
    ended: str = ""  # how the recipe has ended: ``done``, ``returned ...`` or ``raised ...``. Empty while it runs.
    answer: m.Reply | m.Refused | None = None  # the latest answer to a command
    watchers: int = 0  # the number of callbacks in all of its watches together

    @property
    def place(self) -> str:
        """Where the recipe waits: ``line 25`` in the user's own file, or else ``locks.py, line 25`` in our package."""
        if not self.lines:
            return ""
        user_lines = [line for line in self.lines if not line.module.startswith(PACKAGE_PREFIX)]
        if user_lines:
            return f"line {user_lines[-1].number}"
        innermost = self.lines[-1]
        file_name = innermost.module.rpartition(".")[2]
        return f"{file_name}.py, line {innermost.number}"


def split_watch(watch: str) -> tuple[str, str]:
    """Split an entry of `ClientView.watches`, such as ``/config (data)``, into its path and its kind."""
    path, _, kind = watch.removesuffix(")").rpartition(" (")
    return path, kind


ClientEntry = HistoryEntry[Any, ClientOutcome, ClientView]
"""One message in the history of a client."""

# -- the client --------------------------------------------------------------------------------------------------------

Recipe = Callable[[ZooKeeper], Coroutine[Any, Any, object]]
"""A recipe is a coroutine function that takes a client, or a class with a coroutine `play(zk)`."""

NOW = 0.0
"""The time that the real client is given. It never advances, because the process around the client has the timers."""

CONNECTIONS_PER_START = 1_000
"""After each crash, a client skips to the next multiple of this, so that no two of its connections share a number."""

AFTER_GREETING = (m.Reply, m.Refused, m.OutOfTurn, m.Event, m.HungUp, m.Pong)
"""The messages that the server sends on a connection only after it has answered the client's `Connect`."""

# These messages describe typical mistakes in recipes. Each says what to write instead. {zk} is `zk` or `self.zk`.
NO_PAUSE = "the recipe went on {count} times without waiting for anything"
AFTER_EXPIRY = (
    "the recipe went on {count} times without waiting for anything: does it catch SessionExpiredError and try "
    "again? After that error every call fails, until `await {zk}.restart()`"
)
ASYNCIO = (
    "The simulator cannot run asyncio. To wait for a change, give a `Watcher` to a read and await it. To pause, write "
    "`await {zk}.sleep(seconds)`"
)
NOT_REPEATABLE = (
    "with the same answers, a recipe must send the same requests: it sent {first}, and when it ran again {second}. "
    "Does it read a clock, or keep something between runs?"
)


class LiveClient:
    """A real client that runs a recipe, or else waits for commands.

    `session` is the number of a session that is open already. With 0, the client must ask for one. `part` is a
    student's class that replaces a part of the client, and `crashes` says how often its process has crashed so far.

    If connections are `lasting`, they end only together with their session, and the server reports that end without
    being asked. The client then never sends a second greeting, which saves the model checker many states.
    """

    def __init__(
        self,
        name: str,
        recipe: Recipe | None,
        session: int,
        *,
        lasting: bool = False,
        part: type | None = None,
        crashes: int = 0,
    ) -> None:
        self.name = name
        self.me = name  # the name that the recipe sees as `zk.me`; it changes with each `zk.restart()`
        self.recipe = recipe
        self.lasting = lasting
        # These are the objects of the real client. `self` takes the place of its event loop and its socket.
        cnxn = ClientCnxn(HostProvider([ServerAddress("zk", 2181)]), self, wire.TIMEOUT)
        self.cnxn = cnxn
        self.send_thread = SendThread(cnxn)
        self.parts = (cnxn, self.send_thread, cnxn.hosts, cnxn.watch_manager, cnxn.event_thread)
        # The names of each part's attributes, so that those which a student's class adds can be told apart.
        self._usual_fields = [(each, usual_fields(each)) for each in self.parts] if part else []
        replace_parts(self.parts, part)  # the student's class becomes the class of the object that it extends
        self.zk = ZooKeeper(cnxn, self.send_thread, self)

        self.heard: list[Any] = []  # all messages that it has received so far
        self.connection = crashes * CONNECTIONS_PER_START  # the number of the present connection
        self.commands: list[Packet] = []  # the requests for commands that have no answer yet
        self.answer: m.Reply | m.Refused | None = None  # the latest answer to a command
        self._restarts = 0  # the calls of `zk.restart()` so far
        self._silent_ticks = 0  # the ticks since the server last sent anything
        self._unpinged_ticks = 0  # the ticks since the last ping or greeting
        self._awaits_greeting = False  # whether the server has yet to answer the greeting on this connection
        # This collects the effects of the message that is being handled.
        self._outcome = ClientOutcome(sent=[], answers=[], sleeps=[], other_messages=[])
        self._prepare_for_recipe()
        # A workload's job gets the recipe as its last argument.
        own_code = recipe.args[-1] if isinstance(recipe, partial) and recipe.args else recipe
        self._name_of_zk = "self.zk" if isinstance(own_code, type) else "zk"  # for advice
        self._isolation = Isolation(seed=name) if needs_isolation(own_code) else None
        if session:
            # The session is to be open already, so we play the handshake here, without sending anything.
            self.send_thread.greet(NOW)
            self._hear_greeting(m.Connected(session))

    def _prepare_for_recipe(self) -> None:
        """Set the attributes that say how far the recipe has come, and what it waits for."""
        self.holds: dict[str, None] = {}  # its critical sections, as an ordered set
        self.ended = ""  # see `ClientView.ended`
        self._coroutine: Coroutine[Any, Any, object] | None = None
        self._awaited: PendingAnswer | None = None  # what the recipe is suspended on
        self._sleeps: dict[int, PendingAnswer] = {}  # by the numbers of their `Slept` timers
        self._turn: PendingAnswer | None = None  # `enter` waits for this; done when the message `Turn` arrives
        self._store_answer: PendingAnswer | None = None  # `write` waits for this; done when `Written` arrives
        self._new_session: PendingAnswer | None = None  # done when `zk.restart()` has its new session
        self._calls_after_end = 0  # the recipe's calls without a session, counted anew for each message
        # The recipe's `enter`, `leave` and `write` find this client through a context variable.
        self._context = copy_context()
        self._context.run(OBSERVER.set, self)
        # We remember the context variables and the attributes of `zk`, to notice later which the recipe has changed.
        self._initial_values: dict[Any, Any] = {**self._context, **vars(self.zk)}

    # -- what the real client and the recipe call --------------------------------------------------------------------
    # On real sockets, the event loop provides these methods.

    def future(self) -> PendingAnswer:
        """Return a new answer for a call to wait for. Raises Endless if a recipe keeps calling without a session."""
        if self.cnxn.state in ENDED:
            self._calls_after_end += 1
            if self._calls_after_end > MOST_CALLS:
                raise Endless
        return PendingAnswer()

    def wake(self) -> None:
        """There is nothing to wake here, because `_run_recipe` empties the outgoing queue after every message."""

    def hang_up(self) -> None:
        """Give up the present connection, and open a new one unless the session is over."""
        if self.lasting:
            # To save the model checker states, a `lasting` connection ends only when its session has expired, and the
            # server says so unasked, with `Connected(0)`. The real client accepts that only after a greeting, so we let
            # it make one, and drop it.
            self.send_thread.greet(NOW)
        elif self.cnxn.state not in ENDED:
            self._connect()

    def sleep(self, seconds: float) -> PendingAnswer:
        """Ask for a timer, and return the future that is done when it fires.

        The timer gets the lowest free number. With a growing counter, the model checker would take two states that
        differ only in this number for different states.
        """
        number = 1
        while number in self._sleeps:
            number += 1
        self._sleeps[number] = PendingAnswer()
        self._outcome.sleeps.append((m.Slept(number), seconds))
        return self._sleeps[number]

    def new_name(self) -> str:
        """Return the name that a recipe gives to a znode of this client. It is always the client's own name, `me`.

        A real client returns a new name each time, but that would give the model checker many more states. So two
        `Party` objects of one simulated client share a znode.
        """
        return self.me

    def in_background(self, work: Coroutine[Any, Any, object]) -> None:
        """Drop the work. It only cleans up after a canceled call, and here a call is canceled only when a run ends."""
        work.close()

    def restart(self) -> PendingAnswer:
        """Begin a new session under a new name: c1 becomes c1-2, and then c1-3."""
        self._restarts += 1
        self.me = f"{self.name}-{self._restarts + 1}"
        self.cnxn.begin_again()
        self._new_session = PendingAnswer()
        self._connect()
        return self._new_session

    async def enter(self, name: str) -> None:
        """Enter a critical section, and pause until `Turn` arrives, so that other clients can act in the meantime."""
        self.holds[name] = None
        self._turn = PendingAnswer()
        self._outcome.other_messages.append(m.Turn())
        await self._turn

    async def leave(self, name: str) -> None:
        """Leave a critical section."""
        self.holds.pop(name, None)

    async def write(self, text: str, token: int) -> bool:
        """Write to the store outside ZooKeeper, and return whether it has accepted the write."""
        self._store_answer = PendingAnswer()
        self._outcome.other_messages.append(m.Write(text, token))
        return bool(await self._store_answer)

    def report(self, reported: m.Reported) -> None:
        """Announce what the client's job has done."""
        self._outcome.other_messages.append(reported)

    # -- handling a message ------------------------------------------------------------------------------------------

    def tell(self, message: Any) -> ClientOutcome:
        """Handle a message from the server, a timer, or a command. Then let the recipe run as far as it can."""
        if self._isolation is None:
            return self._handle(message)
        with self._isolation.running():
            return self._handle(message)

    def _handle(self, message: Any) -> ClientOutcome:
        cnxn = self.cnxn
        # `_events` compares these facts with those after the message, to report what has changed.
        before = _Before(
            cnxn.state, tuple(cnxn.pending_queue), bool(cnxn.outgoing_queue), bool(self.ended), self._restarts
        )
        self.heard.append(message)
        self._outcome = ClientOutcome([], [], [], [])  # empty lists for this message's effects
        self._calls_after_end = 0
        self._receive(message)
        self._run_recipe()
        # The simulated server does not answer a login that succeeds, so we give the real client that answer at once.
        # The recipe may then append more requests to `sent`, even another login. This loop visits those, too.
        for request in self._outcome.sent:
            if isinstance(request, m.Auth):
                self.send_thread.receive(wire.frame_of_answer(OpCode.auth, AUTH_XID, m.Reply()), NOW)
                self._run_recipe()
        # Add the xid and the events to the outcome. This runs for every message, and `_replace` would be slower.
        sent, answers, sleeps, other_messages, _, _ = self._outcome
        return ClientOutcome(sent, answers, sleeps, other_messages, self.send_thread.xid, self._events(message, before))

    def _receive(self, message: Any) -> None:
        """Act on a message, unless it has come on an earlier connection."""
        if isinstance(message, AFTER_GREETING):  # an answer, a notification, a hang-up or a pong
            if self._awaits_greeting:
                # On a new connection, the server's first message is `Connected`. So this one is from an old connection.
                return
            self._silent_ticks = 0
        if not isinstance(message, m.Pong):
            self._act_on(message)

    def _act_on(self, message: Any) -> None:
        """Pass a message from the server, a timer or a command to the method that handles it."""
        match message:
            case m.Refused("AUTHFAILED"):  # this answers a login, which is not in the queue of pending calls
                self.send_thread.receive(wire.frame_of_answer(OpCode.auth, AUTH_XID, message), NOW)
            case m.Reply() | m.Refused():
                self._hear_answer(message)
            case m.Event():
                self._hear_notification(message)
            case m.Connected():
                self._hear_greeting(message)
            case m.HungUp() | m.OutOfTurn() | Disconnected():
                self._lose_connection()
            case m.Slept() | m.Turn() | m.Written():
                self._end_wait(message)
            case Start() if self.cnxn.state in SERVING:  # the session was open from the beginning
                self._start_recipe()
            case Start() | m.Tick():
                self._ping_or_connect()
            case _:
                self._queue_command(message)

    def _hear_answer(self, answer: m.Reply | m.Refused) -> None:
        """Give the real client the answer to its oldest pending call."""
        if self.cnxn.state not in SERVING or not self.cnxn.pending_queue:
            return  # it answers a request of an earlier connection
        packet = self.cnxn.pending_queue[0]
        self.send_thread.receive(wire.frame_of_answer(packet.type, packet.xid, answer), NOW)
        is_for_command = packet in self.commands  # otherwise the recipe has made this call
        if is_for_command:
            self.commands.remove(packet)
            self.answer = answer
            self._outcome.answers.append(answer)

    def _hear_notification(self, notification: m.Event) -> None:
        """Give the real client the notification of a watch. A client without a recipe also shows it to its user."""
        self.send_thread.receive(wire.frame_of_event(notification), NOW)
        if self.recipe is None:
            self._outcome.answers.append(notification)

    def _hear_greeting(self, connected: m.Connected) -> None:
        """Give the real client the answer to its greeting, and start the recipe if it was waiting for a session."""
        if connected.connection != self.connection or self.cnxn.state is not KeeperState.CONNECTING:
            return  # it answers the greeting on an earlier connection
        self._awaits_greeting = False
        self._silent_ticks = 0
        self._unpinged_ticks = 0
        self.send_thread.receive(framed(encode(wire.connect_response(connected))), NOW)
        if self._new_session is not None:
            self._new_session.set_result(None)
            self._new_session = None
        # `heard` has all messages so far, of which the first is `Start`.
        has_received_start = bool(self.heard)  # false when `__init__` calls this for a session that is open already
        if has_received_start and self._coroutine is None and not self.ended:
            self._start_recipe()

    def _end_wait(self, message: m.Slept | m.Turn | m.Written) -> None:
        """Let the recipe's call of `sleep`, `enter` or `write` return."""
        if isinstance(message, m.Slept):
            self._sleeps.pop(message.number).set_result(None)
        elif isinstance(message, m.Turn) and self._turn is not None:
            self._turn.set_result(None)
        elif isinstance(message, m.Written) and self._store_answer is not None:
            self._store_answer.set_result(message.accepted)

    def _queue_command(self, request: Any) -> None:
        """Queue a request that has come as a command from the screen or a story."""
        if isinstance(request, m.Auth):  # a login waits in no queue, and is sent again on every connection
            self.zk.add_auth(request.scheme, request.credential)
            return
        opcode, frame = wire.frame_of_request(request)
        body = frame[HEAD.size :]  # the real client writes its own header
        path = "" if isinstance(request, m.Multi | m.CloseSession) else request.path
        watch_kind = m.watch_kind(request)
        watcher = self._watch_for_command if watch_kind else None
        packet = Packet(opcode, body, path=path, watcher=watcher, kind=watch_kind or WatchKind.DATA)
        self.commands.append(packet)
        self.cnxn.queue_packet(packet)

    def _watch_for_command(self, event: object) -> None:
        """The callback of a command's watch. It does nothing, because `_hear_notification` shows the notification."""

    # -- the connection ----------------------------------------------------------------------------------------------

    def _ping_or_connect(self) -> None:
        """Ping the server. If there is no connection, or the last ping has had no answer, open a new connection."""
        if self.cnxn.state in SERVING:
            due = self._due_at_tick()
            if due is not Due.ANOTHER_SERVER:
                self._silent_ticks += 1
                self._unpinged_ticks += 1
                if due is Due.PING:
                    self._unpinged_ticks = 0
                    self._outcome.sent.append(m.Ping())
                return
            # Like Apache's client, we give up within two thirds of the timeout, before the session can expire.
            self._disconnect()
        if self.cnxn.state not in ENDED:
            self._connect()

    def _due_at_tick(self) -> Due:
        """Ask the real client's rule what to do. Its clock stands still, so we move its last messages into the past."""
        tick = self.send_thread.read_timeout / 2 + 0.001  # just over a third of the session's timeout
        self.send_thread.last_heard = NOW - (self._silent_ticks + 1) * tick
        self.send_thread.last_sent = NOW - (self._unpinged_ticks + 1) * tick
        return self.send_thread.due(NOW)

    def _lose_connection(self) -> None:
        """The connection has ended. Open a new one, unless the recipe has finished."""
        # A student may have replaced `cnxn.disconnected`, and that version might revive a session that has ended.
        # So we call it only while the session lasts.
        if self.cnxn.state not in ENDED:
            self._disconnect()
        if not self.ended:  # `ended` is about the recipe, and ENDED above about the session
            self.hang_up()

    def _disconnect(self) -> None:
        """Tell the real client that its connection has ended, which makes its pending calls fail."""
        is_closing = any(packet.type == OpCode.close_session for packet in self.cnxn.pending_queue)
        self.cnxn.disconnected()
        if is_closing:
            # A client that has asked to close its session does not connect again, even without an answer.
            self.cnxn.end(KeeperState.CLOSED)

    def _connect(self) -> None:
        """Open a new connection, and send its greeting."""
        self.connection += 1
        self._awaits_greeting = True
        self.send_thread.greet(NOW)
        self._outcome.sent.append(m.Connect(self.cnxn.session.id, self.cnxn.last_zxid, self.connection))

    # -- the recipe --------------------------------------------------------------------------------------------------

    def _start_recipe(self) -> None:
        if self.recipe is not None:
            # The user's recipe is either a coroutine function, or a class with the coroutine function `play`.
            coroutine_function = getattr(self.recipe, "play", self.recipe)
            self._coroutine = coroutine_function(self.zk)

    def _run_recipe(self) -> None:
        """Run the recipe until it waits for something that has not arrived. Then send all requests that are queued."""
        resumptions = 0
        while self._coroutine is not None and (self._awaited is None or self._awaited.done()):
            resumptions += 1
            if resumptions > MOST_CALLS:  # the recipe is in an endless loop
                raise RecipeMistake(tr(NO_PAUSE, count=MOST_CALLS), self.view().place)
            self._resume(self._coroutine)
        frames = self.send_thread.take_frames(NOW)
        self._outcome.sent.extend(wire.requests_in(frames))

    def _resume(self, coroutine: Coroutine[Any, Any, object]) -> None:
        """Run the recipe up to its next `await` or its end. Typical mistakes in it raise RecipeMistake."""
        if "kazoo.exceptions" in sys.modules:  # The recipe may catch kazoo's errors, as it can on a real server.
            extend_kazoo_errors(sys.modules["kazoo.exceptions"])
        try:
            awaited = self._context.run(coroutine.send, None)
        except StopIteration as end:
            self._end_recipe("done" if end.value is None else f"returned {end.value!r}")
        except (ZookeeperError, AssertionError) as error:
            # These end only the recipe, and not the run. The invariant NO-ERROR judges whether they are failures.
            self._end_recipe(f"raised {type(error).__name__}: {error}")
        except Endless as endless:  # the recipe keeps making calls, although its session is over
            raise RecipeMistake(tr(AFTER_EXPIRY, count=MOST_CALLS, zk=self._name_of_zk), place_of(endless)) from None
        except Exception as error:
            if recipe_errors.comes_from_asyncio(error):
                raise RecipeMistake(tr(ASYNCIO, zk=self._name_of_zk), place_of(error)) from None
            raise
        else:
            if not isinstance(awaited, PendingAnswer):  # It is one of asyncio's futures, or None for `sleep(0)`.
                if hasattr(awaited, "cancel"):
                    awaited.cancel()  # Otherwise an event loop might run its tasks after the simulation.
                raise RecipeMistake(tr(ASYNCIO, zk=self._name_of_zk), self.view().place)
            self._awaited = awaited

    def _end_recipe(self, how: str) -> None:
        self.ended = how
        self._coroutine = None
        self._awaited = None

    def __del__(self) -> None:
        """Close a recipe that still runs, without complaints: its `async with` may make calls while it is closed."""
        if self._coroutine is not None:
            recipe_errors.close_quietly(self._coroutine)

    # -- reporting events --------------------------------------------------------------------------------------------

    def _events(self, message: object, before: _Before) -> tuple[ClientEvent, ...]:
        """Compare the client with what it was `before` this message, and return the events that the board describes."""
        reported: list[ClientEvent] = []
        state = self.cnxn.state
        if state is not before.state:
            reported.append(events.StateChanged(state, _cause_of_change(message)))
        elif isinstance(message, m.Connected) and not message.session and self._restarts > before.restarts:
            # The recipe has asked for a new session at once, so the client is connecting again.
            reported.append(events.StateChanged(KeeperState.EXPIRED_SESSION, events.Cause.OTHER))

        reported += _fate_of_pending_calls(before, state)
        if state is KeeperState.CONNECTING:
            if isinstance(message, m.REQUESTS):
                reported.append(events.CallQueued())
        elif state in ENDED:
            if isinstance(message, m.CloseSession):
                reported.append(events.CloseNotSent())
            elif isinstance(message, m.REQUESTS) or before.had_unsent_calls:
                reported.append(events.CallNeverSent(error=ENDED[state]))  # such as SessionExpiredError

        if self.ended and not before.had_ended:
            reported.append(events.RecipeEnded(has_failed=self.ended.startswith("raised")))
        elif before.had_ended and not self.ended:
            reported.append(events.RecipeCalledAgain())
        return tuple(reported)

    # -- the state as a value ----------------------------------------------------------------------------------------

    def state(self) -> tuple[ClientView, Hashable]:
        """Return the view, and the hidden values on which the client's next steps also depend. May raise Incomparable.

        The model checker compares two clients by this result. A `ValueFreezer` turns mutable objects into hashable
        values. We use one for all parts, so that it notices when two parts share an object, such as a `PendingAnswer`.
        """
        cnxn = self.cnxn
        # If the recipe refers to one of these objects, the freezer writes its name instead of its contents.
        freezer = ValueFreezer([(self, "client"), (self.zk, "zk"), (cnxn, "cnxn"), (self.send_thread, "send")])
        hidden = (
            freezer.freeze(self._coroutine),  # where the recipe waits, and its local variables
            self._frozen_packets(freezer),
            freezer.freeze(tuple(cnxn.event_thread.default_watchers)),
            self._frozen_watches(freezer),
            freezer.freeze((self._sleeps, self._turn, self._store_answer, self._new_session)),  # its other waits
            freezer.freeze(self._stored_by_recipe()),
            tuple(freezer.freeze(added_fields(part, usual)) for part, usual in self._usual_fields),
            tuple((login.scheme, login.credential) for login in cnxn.auth_infos),
            self._isolation.state() if self._isolation else None,
        )
        connection = (self.connection, self._awaits_greeting, self._silent_ticks, self._unpinged_ticks, cnxn.last_zxid)
        return self.view(), (hidden, self.me, connection)

    def _frozen_packets(self, freezer: ValueFreezer) -> Hashable:
        """The pending and outgoing calls as a hashable value. We leave out their xids, which do not affect the run."""
        frozen = []
        for packet in (*self.cnxn.pending_queue, *self.cnxn.outgoing_queue):
            callbacks = freezer.freeze((packet.reply, packet.watcher))
            frozen.append((packet.type, packet.body, packet.kind, callbacks))
        return tuple(frozen)

    def _frozen_watches(self, freezer: ValueFreezer) -> Hashable:
        """The kind, the path and the callbacks of each watch, as a hashable value in a fixed order."""
        watches = []
        for kind, watchers_by_path in self.cnxn.watch_manager.watches.items():
            for path, watchers in watchers_by_path.items():
                watches.append((kind.value, path, watchers))
        return tuple((kind, path, freezer.freeze(tuple(watchers))) for kind, path, watchers in sorted(watches))

    def _stored_by_recipe(self) -> tuple[tuple[str, Any], ...]:
        """The context variables and the attributes of `zk` that the recipe has set or changed, as (name, value) pairs.

        A recipe can keep state there as well as in its local variables, so they belong to the client's state.
        """
        variables: list[tuple[Any, Any]] = [*self._context.items(), *vars(self.zk).items()]
        changed = []
        for key, value in variables:
            if key not in self._initial_values or self._initial_values[key] is not value:
                name = key if isinstance(key, str) else key.name  # otherwise the key is a ContextVar
                changed.append((name, value))
        return tuple(sorted(changed, key=itemgetter(0)))

    def check(self, expected: tuple[ClientView, Hashable]) -> None:
        """Raise Unrepeatable if a replay of the same messages has not led to the same view as the first time."""
        first_view, _hidden_state = expected  # what `state` returned the first time
        second_view = self.view()
        if second_view != first_view:
            raise Unrepeatable(tr(NOT_REPEATABLE, first=_progress(first_view), second=_progress(second_view)))

    def view(self) -> ClientView:
        """Return the visible state."""
        cnxn = self.cnxn
        watches = []
        for kind, watchers_by_path in cnxn.watch_manager.watches.items():
            for path in watchers_by_path:
                watches.append(f"{path} ({kind.value})")
        return ClientView(
            state=cnxn.state,
            session=cnxn.session.id,
            holds=tuple(self.holds),
            outgoing=tuple(map(repr, cnxn.outgoing_queue)),
            pending=tuple(map(repr, cnxn.pending_queue)),
            watches=tuple(sorted(watches)),
            lines=self._lines(),  # the recipe's call stack
            ended=self.ended,
            answer=self.answer,
            watchers=len(cnxn.watch_manager.everybody()),  # the callbacks of all watches
        )

    def _lines(self) -> tuple[RecipeLine, ...]:
        """The lines at which the recipe waits, outermost first, like a traceback through its chain of `await`s."""
        lines = []
        awaitable: Any = self._coroutine
        # The chain ends at something that is no coroutine, and so has no `cr_frame`.
        while (frame := getattr(awaitable, "cr_frame", None)) is not None:
            module = frame.f_globals.get("__name__", "")
            if recipe_errors.is_recipe(module):
                lines.append(RecipeLine(frame.f_code.co_filename, frame.f_lineno, module))
            awaitable = awaitable.cr_await
        return tuple(lines)


class _Before(NamedTuple):
    """What a client notes before it handles a message, so that it can report events afterward."""

    state: KeeperState
    pending_calls: tuple[Packet, ...]
    had_unsent_calls: bool
    had_ended: bool  # whether its recipe had ended
    restarts: int


def _fate_of_pending_calls(before: _Before, state: KeeperState) -> list[ClientEvent]:
    """What has become of the calls that were waiting for an answer on a connection that has ended."""
    if not before.pending_calls or KeeperState.CONNECTING not in (before.state, state):
        return []
    if not any(call.reply.done() for call in before.pending_calls):
        return [events.CallsKept()]
    return [events.CallsLost()] if state is KeeperState.CONNECTING else []


def _cause_of_change(message: object) -> events.Cause:
    """Why this message has changed the state of the connection."""
    if isinstance(message, m.Tick):
        return events.Cause.SILENCE
    if isinstance(message, m.HungUp | m.OutOfTurn | Disconnected):
        return events.Cause.BROKEN_CONNECTION
    return events.Cause.OTHER


def _progress(view: ClientView) -> str:
    """How far a recipe has come, for an error message: its pending calls, or else its end, or else its line."""
    return ", ".join(view.pending) or view.ended or view.place or "nothing"


# -- the future that a simulated client awaits -------------------------------------------------------------------------


class PendingAnswer:
    """Like asyncio's Future, but without an event loop or callbacks. It is done when the world delivers the answer.

    If a recipe forgets `await` and uses this object as a value, the error message says so.
    """

    __slots__ = ("_done", "_error", "_result", "awaited", "call")

    def __init__(self, call: str = "") -> None:
        self.call = call  # a description of the request
        self.awaited = False  # whether the recipe has awaited this answer
        self._done = False
        self._result: Any = None
        self._error: Exception | None = None

    def done(self) -> bool:
        return self._done

    def result(self) -> Any:
        """Return the answer, or raise the error with which the call has failed."""
        if self._error is not None:
            raise self._error
        return self._result

    def set_result(self, result: Any, /) -> None:
        self._done = True
        self._result = result

    def set_exception(self, exception: Exception, /) -> None:
        self._done = True
        self._error = exception

    def __await__(self) -> Generator[PendingAnswer, None, Any]:
        self.awaited = True
        if not self.done():
            if sys.exc_info()[0] is GeneratorExit:
                # The recipe is being closed, and its `async with` makes one more call. No answer will ever come.
                raise GeneratorExit
            yield self  # this suspends the recipe; `LiveClient._resume` receives the object
        return self.result()

    def _await_was_forgotten(self, *arguments: object) -> Any:
        raise RuntimeError("a call to ZooKeeper was used without its answer: write `await` before it")

    # These are the operations that a recipe typically applies to an answer.
    __bool__ = __iter__ = __len__ = __getitem__ = __contains__ = _await_was_forgotten
