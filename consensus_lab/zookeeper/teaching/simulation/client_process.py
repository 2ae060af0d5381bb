"""A client as a process of a world. It runs the real `ClientCnxn`, and a recipe on top of that if it was given one."""

import inspect
import linecache
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any, ClassVar

from consensus_lab.kernel import CLIENT, Address, Context, Disconnected, Process, Recovered, Start, message, upon
from consensus_lab.kernel.display import Listing, Outline
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation import recipe_errors
from consensus_lab.zookeeper.teaching.simulation.live_client import (
    AFTER_GREETING,
    NOT_REPEATABLE,
    ClientEntry,
    ClientOutcome,
    ClientView,
    LiveClient,
    Recipe,
)
from consensus_lab.zookeeper.teaching.simulation.object_state import ObjectState

PING_INTERVAL = 3.0
"""The seconds between two pings, in casts with clocks."""


@message
class Begun:
    """A client's record of how often it has restarted after a crash."""

    lives: int


@dataclass(kw_only=True)
class ZooKeeperClient(Process):
    """The simulator's process for one client. It passes each message to a `LiveClient`, which runs the real code.

    It then sends the messages and sets the timers that the real client has asked for.
    """

    role: ClassVar[str] = "client"
    starts_afresh: ClassVar[bool] = True  # Its disk only serves the simulator, so captions don't say that it survives.
    server: Address
    store: Address  # empty if the cast has no store
    recipe: Callable[..., Any] | None  # without one, the client waits for commands
    opened: int  # the number of a session that is open from the beginning; 0 if the client has to ask for one
    bare: bool  # there are no clocks, and connections never break; see `ZooKeeperServer`
    part: type | None = None  # a student's class that replaces a part of the client
    life: ObjectState | None = None  # the real client (a LiveClient) in its current state, or None before it starts
    lives: int = 0  # how often it has restarted after a crash
    stays: bool = False  # it keeps pinging, and so keeps its session, even after its recipe has ended

    # -- for screens, stories and invariants -------------------------------------------------------------------------

    @property
    def has_started(self) -> bool:
        """Whether the real client exists. A `LateClient` creates it only at the command `Connect`."""
        return self.life is not None

    @property
    def view(self) -> ClientView:
        """The session, the queues and the watches of the client, and how far its recipe has come."""
        if self.life is None:
            return ClientView()
        view: ClientView = self.life.state[0]  # the state is a pair of the view and the hidden values
        return view

    @property
    def messages_handled(self) -> int:
        """The number of messages that the real client has handled since it last started."""
        return 0 if self.life is None else self.life.messages_handled

    def history(self, most: int | None = None) -> list[ClientEntry]:
        """The messages that the real client has handled since it last started, or only the last `most` of them."""
        return [] if self.life is None else list(self.life.history(most))

    @property
    def state(self) -> KeeperState:
        return self.view.state

    @property
    def session(self) -> int:
        return self.view.session

    @property
    def recipe_ended(self) -> str:
        """How the recipe has ended, such as ``done``. Empty while it runs."""
        return self.view.ended

    @property
    def holds(self) -> tuple[str, ...]:
        """The critical sections that the client believes it is in; see `LiveClient.enter`."""
        return self.view.holds

    @property
    def leads(self) -> bool:
        """Whether the client is in a critical section. Faults that aim at a leader choose such a client."""
        return bool(self.holds)

    @property
    def answer(self) -> Any:
        """The last answer to a command: its result, or the name of its error."""
        answer = self.view.answer
        if isinstance(answer, m.Refused):
            return answer.error
        return answer.value if isinstance(answer, m.Reply) else None

    @property
    def data(self) -> str:
        """The text in the last answer, if that was the pair of a node's data and its stat."""
        match self.answer:
            case tuple([bytes() as data, *_]):
                return data.decode("utf-8", "replace")
        return ""

    @property
    def events(self) -> int:
        """The number of notifications that the client's watches have brought it."""
        return sum(isinstance(entry.received, m.Event) for entry in self.history())

    @property
    def given_code(self) -> tuple[Any, ...]:
        """The user's code that this process runs, so that an error message can name its file."""
        code: list[object] = [self.recipe]
        for given in (self.recipe, self.part):
            if isinstance(given, type):
                code += vars(given).values()  # the methods of the class
        return tuple(code)

    @property
    def place(self) -> str:
        """The line that the recipe has reached, or how it has ended, for the sentences of a counterexample."""
        if not self.view.ended:
            return self.view.place
        how, _, detail = self.view.ended.partition(
            " "
        )  # `ended` is a text such as "returned 5" or "raised NoNodeError: /a"
        if how == "returned":
            return tr("its recipe returned {result}", result=detail)
        if how == "raised":
            return tr("its recipe raised {error}", error=detail)
        return tr("its recipe is done")

    def known_state(self) -> ClientView:
        """What the client knows, whichever code it runs. A turn compares this between the runs of its moves."""
        return self.view._replace(lines=(), watchers=0)

    def displays(self) -> dict[str, Outline | Listing]:
        """What the screen shows beside this client: the recipe's source, with a mark on the line where it waits."""
        if self.recipe is None:
            return {}
        file = inspect.getsourcefile(self.recipe) or ""
        source = "".join(linecache.getlines(file))
        line_numbers = [line.number for line in self.view.lines if line.file == file]
        marked_line = line_numbers[-1] if line_numbers else 0
        return {"recipe": Listing(source, marked_line)}

    def facts(self) -> dict[str, Any]:
        """The client's visible state as a dict, which is written into exported runs.

        A line of the recipe is given as ``module:25``, because the path of its file differs from machine to machine.
        """
        facts = self.view._asdict()
        facts["lines"] = tuple(f"{line.module}:{line.number}" for line in self.view.lines)
        return facts

    # -- rules -------------------------------------------------------------------------------------------------------

    @upon(Start)
    def start(self, start: Start, ctx: Context) -> None:
        self._begin(ctx, session=self.opened)  # a session that is open from the start, or 0 for none

    def restore(self, record: Begun) -> None:
        self.lives = record.lives

    @upon(Recovered)
    def start_again(self, recovered: Recovered, ctx: Context) -> None:
        """After a crash, begin a new session under a new name, and start the recipe again.

        The record must be on disk first. Otherwise the client would use the same name and connection numbers again
        after another crash, and could accept an answer that was meant for it before that crash.
        """
        self.lives += 1  # counts the restarts
        ctx.force(Begun(self.lives))
        self._begin(ctx, session=0)

    def _begin(self, ctx: Context, session: int) -> None:
        """Create the real client and start it, with this open `session` or with 0 for none.

        The client gets a new name after each crash: c1 calls itself c1-2, and then c1-3.
        """
        name = f"{ctx.me}-{self.lives + 1}" if self.lives else ctx.me
        self.life = ObjectState(self._maker(name, session))
        self.hear(Start(), ctx)
        # A "bare" run is for the model checker and has no clocks, so its clients ping only if told to (`stays`).
        if self.stays or not self.bare:
            ctx.set_timer(m.Tick(), PING_INTERVAL)

    def _maker(self, name: str, session: int) -> Callable[[], LiveClient]:
        """Return a function that creates the real client. `ObjectState` calls it again whenever it replays a run."""
        # In a bare run, connections are `lasting`: they never break. `part` is a student's replacement class, if any.
        program = self._program()
        return partial(LiveClient, name, program, session, lasting=self.bare, part=self.part, crashes=self.lives)

    def _program(self) -> Recipe | None:
        """What the real client runs once it has a session."""
        return self.recipe

    @upon((m.Connected, *AFTER_GREETING, m.Slept, m.Turn, m.Written, *m.REQUESTS))
    def hear(self, received: Any, ctx: Context) -> None:
        """Handle a message from the server, a timer, or a command from the screen."""
        assert self.life is not None
        had_ended = self.view.ended
        earlier_outcome = self.life.known_outcome(received)  # The simulator may have looked ahead from this state.
        self.life, outcome = self.life.tell(received)
        if earlier_outcome is not None and earlier_outcome.sent != outcome.sent:
            sentence = tr(NOT_REPEATABLE, first=_listed(earlier_outcome.sent), second=_listed(outcome.sent))
            raise recipe_errors.Unrepeatable(sentence)
        self._carry_out(outcome, ctx)
        recipe_has_just_ended = self.view.ended and not had_ended
        if recipe_has_just_ended and not self.bare:
            ctx.decide(m.Ended(self.view.ended))

    @upon(Disconnected)
    def lose(self, lost: Disconnected, ctx: Context) -> None:
        """Note that the connection is lost. The server may or may not have carried out the last requests."""
        if lost.peer != self.server:
            return  # the simulator also reports the crashes of other clients, and of the store
        if self.bare:
            raise ValueError("connections last in a bare cast: cast with bare=no to lose them")
        self.hear(lost, ctx)

    @upon(m.Tick)
    def tick(self, tick: m.Tick, ctx: Context) -> None:
        """Send a ping, or try to connect again. A bare client has no zxids to reconnect with, so it never hangs up."""
        # "Bare" means that the run was made for the model checker, without clocks. Such a client only pings.
        if not self.bare:
            self.hear(tick, ctx)
        elif self.state is KeeperState.CONNECTED:
            ctx.send(self.server, m.Ping())
        if self.stays or not self.view.ended:  # the pings end with the recipe, unless the client is to stay
            ctx.set_timer(tick, PING_INTERVAL)

    def _carry_out(self, outcome: ClientOutcome, ctx: Context) -> None:
        """Send the messages and set the timers that the real client has asked for."""
        for request in outcome.sent:
            ctx.send(self.server, request)
        for answer in outcome.answers:
            ctx.send(CLIENT, answer)  # CLIENT is the user outside the simulation, who has typed the command
        for wake_up, seconds in outcome.sleeps:
            if self.bare:
                ctx.send(ctx.me, wake_up)  # the run has no clocks, so a sleep may end at any moment
            else:
                ctx.set_timer(wake_up, seconds)
        for other_message in outcome.other_messages:
            if isinstance(other_message, m.Reported):
                ctx.decide(other_message)
            elif isinstance(other_message, m.Turn):
                ctx.send(ctx.me, other_message)  # a `Turn`, which lets the recipe go on inside its critical section
            elif self.store:
                ctx.send(self.store, other_message)
            else:
                raise ValueError("there is no store here: write STORE = 'fenced' into the recipe's file, or 'plain'")


def _listed(requests: list[m.Described]) -> str:
    return ", ".join(map(repr, requests)) or "nothing"


@dataclass(kw_only=True)
class LateClient(ZooKeeperClient):
    """A client that is added to a run later.

    It does nothing before ``submit c4 Connect()``, so the run until then is the same as without it.
    """

    def start(self, start: Start, ctx: Context) -> None:
        pass  # unlike an ordinary client, it waits for `Connect`

    @upon(m.Connect)
    def join(self, connect: m.Connect, ctx: Context) -> None:
        if not self.has_started:
            self._begin(ctx, session=0)  # it has no session yet, and must ask for one

    def hear(self, received: Any, ctx: Context) -> None:
        if self.has_started:
            super().hear(received, ctx)


__all__ = ["Begun", "LateClient", "ZooKeeperClient", "recipe_errors"]
