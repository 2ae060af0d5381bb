"""Searches all schedules of clients that use one object of a recipe for several rounds, with faults.

Breaking real connections in a search takes millions of states, because then every message has a zxid. So here a timer
that may fire at any moment makes one call fail with ConnectionLoss, before or after the server has carried it out.
After an expiry, a client begins a new session and goes on with the same object. To the others that is a crash and a
restart. The clients write notes on what they have done, which cost no messages, and the claims read these.
"""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, fields, replace
from functools import partial
from typing import Any, NamedTuple

from consensus_lab.check import explore
from consensus_lab.check.verdict import Verdict
from consensus_lab.kernel import Cast, Context, Start, message, upon
from consensus_lab.kernel.invariant import View, invariant
from consensus_lab.zookeeper.client import ConnectionLoss, SessionExpiredError, ZooKeeper
from consensus_lab.zookeeper.teaching.simulation import cast, invariants
from consensus_lab.zookeeper.teaching.simulation.client_process import ZooKeeperClient
from consensus_lab.zookeeper.teaching.simulation.live_client import LiveClient

EXPIRED = "expired"


@message
class Lose:
    """The next "answer", or the next "request", is lost."""

    what: str


class UnluckyClient(LiveClient):
    loses = ""

    def tell(self, word: Any) -> Any:
        outcome = super().tell(word)
        if self.loses == "request" and not isinstance(word, Lose) and outcome.sent and self.cnxn.pending_queue:
            heard = list(self.heard)
            self._fail()
            retried = super().tell(Lose(""))
            self.heard = heard
            return retried
        return outcome

    def _act_on(self, word: Any) -> None:
        if isinstance(word, Lose):
            self.loses = word.what
        else:
            super()._act_on(word)

    def _hear_answer(self, word: Any) -> None:
        if self.loses == "answer" and self.cnxn.pending_queue:
            self._fail()
        else:
            super()._hear_answer(word)

    def _fail(self) -> None:
        self.loses = ""
        (packet,) = self.cnxn.pending_queue  # a recipe sends one request at a time
        self.cnxn.pending_queue.clear()
        packet.fail(ConnectionLoss(packet.path))

    def state(self) -> Any:
        view, hidden = super().state()
        return view, (hidden, "" if self.ended else self.loses)


@dataclass(kw_only=True)
class UnluckyProcess(ZooKeeperClient):
    losses: tuple[str, ...] = ()

    @upon(Start)
    def start(self, start: Start, ctx: Context) -> None:
        super().start(start, ctx)
        for what in self.losses:
            ctx.set_timer(Lose(what), 0)

    @upon(Lose)
    def lose_one(self, lose: Lose, ctx: Context) -> None:
        for what in self.losses:
            ctx.cancel_timer(Lose(what))
        self.hear(lose, ctx)

    def _maker(self, name: str, session: int) -> Callable[[], LiveClient]:
        return partial(UnluckyClient, name, self.recipe, session, lasting=True)


def who(zk: ZooKeeper) -> str:
    """The client's name, without the number that it gets with a new session."""
    return zk.me.partition("-")[0]


def note(zk: ZooKeeper, kind: str, value: object = None) -> None:
    """Write down what this client has done. The field for the last answer to a command is free here."""
    host: Any = zk.cnxn.host
    host.answer = (*(host.answer or ()), (kind, value))


class Seen:
    """What a claim may look at."""

    def __init__(self, view: View) -> None:
        self._view = view
        self.clients = invariants.clients_of(view)

    def notes(self, kind: str, client: str = "") -> list[Any]:
        """The values of one client's notes of this kind, or of all."""
        asked = [self.clients[client]] if client else self.clients.values()
        return [value for each in asked for noted, value in each.view.answer or () if noted == kind]

    def last_note(self, client: str) -> str:
        """Its kind."""
        return str((self.clients[client].view.answer or [("", None)])[-1][0])

    def below(self, path: str) -> dict[str, bytes]:
        """The data of the nodes whose path begins like this."""
        return {node.path: node.data for node in self._view.processes["zk"].view.nodes if node.path.startswith(path)}

    @property
    def waiting(self) -> list[str]:
        return [name for name, client in self.clients.items() if not client.view.ended]

    @property
    def with_a_session(self) -> list[str]:
        lives = invariants.sessions_that_live(self._view)
        return [name for name, client in self.clients.items() if client.view.session in lives]

    @property
    def expiries(self) -> int:
        return int(self._view.processes["zk"].view.expired)


class Trial:
    """What the clients do with a recipe of this `kind`, and what must hold. The same search refutes each of `wrong`."""

    kind: Any
    wrong: tuple[tuple[Any, str], ...]
    """Variants of the recipe, each with the claim that it breaks."""
    nodes: tuple[str, ...] = ("/p",)

    def __init__(self, kind: Any = None) -> None:
        self.kind = kind or self.kind

    def make(self, zk: ZooKeeper) -> Any:
        return self.kind(zk, "/p")

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        raise NotImplementedError

    def always(self, seen: Seen) -> bool:
        return True

    def may_wait(self, seen: Seen) -> bool:
        """Whether those who wait when nothing can happen any more are right to do so."""
        return False

    def at_last(self, seen: Seen) -> bool:
        """What must hold when nothing can happen any more. Usually no node is left but those of the beginning."""
        return set(seen.below("/p")) <= {"/p", *self.nodes}


class Bound(NamedTuple):
    """`rounds` has a number for each client. Each of `unlucky` may lose one answer, or one of its `requests`."""

    rounds: tuple[int, ...]
    unlucky: tuple[str, ...] = ()
    expiries: int = 0
    path_exists: bool = True
    requests: bool = True
    resets: int = 0
    """Real connections that break, with reconnection and watches that are set again."""


def program(trial: Trial, rounds: tuple[int, ...]) -> Callable[[ZooKeeper], Awaitable[None]]:
    async def play(zk: ZooKeeper) -> None:
        """c1 repeats a round that an expiry has cut short, because others may depend on it. These leave it out."""
        recipe, turn = trial.make(zk), 0
        while turn < rounds[int(who(zk)[1:]) - 1]:
            try:
                await trial.round(zk, recipe, turn)
                turn += 1
            except SessionExpiredError:
                zk.cnxn.host.holds.clear()  # type: ignore[attr-defined]
                note(zk, EXPIRED)
                turn += who(zk) != "c1"
                await zk.restart()

    return play


def cast_of(trial: Trial, bound: Bound) -> Cast:
    nodes = trial.nodes if bound.path_exists else ()
    recipe = program(trial, bound.rounds)
    made = cast(len(bound.rounds), recipe=recipe, nodes=nodes, expiries=bound.expiries, bare=not bound.resets)
    processes = dict(made.processes)
    for name in bound.unlucky:
        given = {field.name: getattr(processes[name], field.name) for field in fields(processes[name])}
        processes[name] = UnluckyProcess(**given, losses=("answer", "request")[: 1 + bound.requests])
    return replace(made, processes=processes)


def search(trial: Trial, bound: Bound, **limits: Any) -> Verdict:
    """Raises Falsified, or NotProved."""

    @invariant("PROMISE", "what the recipe promises holds at every moment")
    def promise(view: View) -> str | None:
        return None if trial.always(Seen(view)) else "it does not"

    @invariant("DONE", "nobody waits for ever")
    def done(view: View) -> str | None:
        return invariants.waiting(view) if view.at_rest and not trial.may_wait(Seen(view)) else None

    @invariant("RESULT", "in the end, the nodes and what the clients know are right")
    def result(view: View) -> str | None:
        return f"the nodes are {Seen(view).below('/')}" if view.at_rest and not trial.at_last(Seen(view)) else None

    if bound.resets:
        limits |= {"resets": bound.resets, "timeouts": 0}
    own = [] if type(trial).always is Trial.always else [promise]  # a claim that cannot fail is not proved
    return explore(cast_of(trial, bound), **limits).always(invariants.alone, invariants.no_error, *own, done, result)
