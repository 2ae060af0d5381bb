"""The real servers of a visit, with the client that talks to them and the feed from which the board is drawn.

The visit runs on the screen's event loop, so whatever has to wait is a coroutine.
"""

import asyncio
import logging
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, asynccontextmanager, contextmanager, suppress
from contextvars import copy_context
from functools import partial
from itertools import count

from consensus_lab.language.sentences import tr
from consensus_lab.net.ports import HOST
from consensus_lab.protocols.zab.messages import address_of
from consensus_lab.zookeeper.client import KeeperState, NoNodeError
from consensus_lab.zookeeper.connect import NoServer, connect
from consensus_lab.zookeeper.connect.client import Client
from consensus_lab.zookeeper.serve.faults.reports import SERVING, State
from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble
from consensus_lab.zookeeper.shell.show import Show
from consensus_lab.zookeeper.teaching.own_server.blame import Mishap, suspects_among, with_suspects
from consensus_lab.zookeeper.teaching.own_server.written import OwnRules, WrittenRule
from consensus_lab.zookeeper.teaching.recordings.feed import Feed
from consensus_lab.zookeeper.teaching.recordings.following import Following, ensemble_folder
from consensus_lab.zookeeper.teaching.recordings.stand_in import StandIn

COMMIT_RULE = "may_commit"
PATIENCE = 45.0
"""The seconds after which we stop waiting for the servers. A partition alone takes them ten seconds to notice."""
POLL_EVERY = 0.1  # seconds
SESSION_TIMEOUT = 40.0
"""The longest that the servers grant, so that the client outwaits a leader that is cut off."""
CLOSE_TIMEOUT = 0.5
"""The seconds that the client gets to close its session. Without a quorum it cannot do that at all."""
SILENT = logging.Logger("visit", logging.CRITICAL)
"""The client would warn of every connection that we break on purpose."""


class Setback(Exception):
    """The visit cannot go on. The message tells the learner what has happened."""


class Servers:
    """An ensemble that runs. Its coroutines raise Setback if a server fails, or if what they wait for never comes."""

    def __init__(self, show: Show, feed: Feed, own: OwnRules) -> None:
        self.show = show
        self.feed = feed
        self.own = own
        self.ensemble = show.ensemble
        self.numbers = tuple(show.ensemble.servers)
        self.mishaps: list[Mishap] = []  # all that has gone wrong on these servers, in a visit or at the prompt
        self._client: Client | None = None
        show.add_advice = self._advice_on_request

    def other_than(self, number: int) -> list[int]:
        return [other for other in self.numbers if other != number]

    def client_address(self, number: int) -> str:
        return f"{HOST}:{self.ensemble.servers[number].port}"

    @property
    def contact(self) -> str:
        """The board's name for the server to which the client is connected. Empty if there is none."""
        address = str(self._client.connection.server) if self._client is not None else ""
        return next((address_of(number) for number in self.numbers if self.client_address(number) == address), "")

    # -- what has gone wrong -------------------------------------------------------------------------------------------

    def suspects(self, guard: str = "", since: Counter[str] | None = None) -> list[WrittenRule]:
        """Like `suspects_among`, for the rules that have been called since these counts of calls, or else at all."""
        calls = self.ensemble.rule_calls() - (since or Counter())
        return suspects_among(self.own.written.values(), calls, guard)

    def note_mishap(self, words: str, suspects: Sequence[WrittenRule]) -> None:
        mishap = Mishap(words, suspects)
        if mishap not in self.mishaps:
            self.mishaps.append(mishap)

    def _advice_on_request(self, sentence: str, error: Exception) -> str:
        """Name the suspects for a typed request that has failed. This runs on the shell's thread."""
        if any(self.refuses_to_commit(number) for number in self.numbers):
            suspects = self.suspects(COMMIT_RULE)
        elif isinstance(error, NoServer):
            suspects = self.suspects()
        else:
            return sentence  # Correct servers also close their connections when their leader changes.
        self.note_mishap(tr("no answer to your command"), suspects)
        return with_suspects(sentence, suspects)

    # -- waiting -------------------------------------------------------------------------------------------------------

    async def wait_for[T](self, event: Awaitable[T], otherwise: str) -> T:
        """Return the result of `event`. `otherwise` is a sentence that says what is missing if it takes too long."""
        task = asyncio.ensure_future(event)
        try:
            # We count polls and read no clock, so a machine that is busy or asleep gets more time.
            for _ in range(round(PATIENCE / POLL_EVERY)):
                await asyncio.wait([task], timeout=POLL_EVERY)
                if self.show.failure:
                    raise Setback(self.show.failure)
                if task.done():
                    return task.result()
        finally:
            task.cancel()
        raise Setback(tr("{sentence} We have waited for {seconds:g} seconds.", sentence=otherwise, seconds=PATIENCE))

    async def states(self) -> dict[int, State]:
        """Return what each running server says of itself."""
        return await asyncio.to_thread(self.ensemble.control.states)

    async def _states_with(self, condition: Callable[[dict[int, State]], bool]) -> dict[int, State]:
        while True:
            states = await self.states()
            if condition(states):
                return states
            await asyncio.sleep(POLL_EVERY)

    async def leader_of(self, numbers: Collection[int]) -> int:
        """Wait until one of these servers leads the rest of them and no other server serves, and return that leader."""
        agreement = self._states_with(partial(_have_agreed, numbers))
        states = await self.wait_for(agreement, tr("The servers have not all joined one leader."))
        return next(number for number in numbers if states[number].mode == "leader")

    async def wait_until_applied(self, zxid: int) -> None:
        """Wait until every running server has applied the write with this zxid."""
        if zxid & 0xFFFFFFFF == 0:
            return  # The counter 0 is no write. It only marks the beginning of an epoch.
        applied = self._states_with(lambda states: all(state.zxid >= zxid for state in states.values()))
        await self.wait_for(applied, tr("The write was confirmed, but not every server has applied it."))

    def waits_with_own_ack(self, leader: int, path: str) -> bool:
        """Whether the recordings show that this leader has counted its own ACK of this write, but not committed it."""
        peer = self._recorded_peer(leader)
        if peer is None:
            return False
        waiting = [txn for txn in peer.history.log if peer.outstanding.get(txn.zxid) == {address_of(leader)}]
        return any(path in txn.body.what for txn in waiting)

    def refuses_to_commit(self, leader: int) -> bool:
        """Whether the recordings show that this leader's oldest open proposal has the ACKs of all running servers.

        Then no further ACK will come. A correct leader commits in the step in which it counts a quorum.
        """
        running = {address_of(number) for number, server in self.ensemble.servers.items() if server.runs}
        peer = self._recorded_peer(leader)
        if peer is None or not peer.outstanding or address_of(leader) not in running or len(running) < 2:
            return False
        return running <= peer.outstanding[min(peer.outstanding)]

    def _recorded_peer(self, number: int) -> StandIn | None:
        """A server's state according to the recordings. None if it is down, or if the real server differs from it."""
        peer = self.feed.latest().stretches[-1].end.processes.get(address_of(number))
        return peer if isinstance(peer, StandIn) and peer.differs is None else None

    # -- faults --------------------------------------------------------------------------------------------------------

    async def inject(self, fault: str) -> None:
        """Carry out a line such as `kill 2`, as if it were typed at the prompt."""
        await asyncio.wrap_future(self.show.inject(fault))

    async def repair(self) -> None:
        """Heal the network, and start or resume each server that is away."""
        control = self.ensemble.control
        if control.sides or control.switches.all_cut_off:
            await self.inject("heal")
        for number in control.absent():
            await self.inject(f"start {number}")

    # -- the client ----------------------------------------------------------------------------------------------------

    def redirect_client(self, numbers: Collection[int]) -> None:
        """Let the client turn to these servers when it loses its connection, so that its session outlives a fault."""
        if self._client is not None:
            self._client.set_hosts(list(map(self.client_address, numbers)))

    async def client_at(self, numbers: Collection[int]) -> Client:
        """Return a client that is connected to one of these servers."""
        return await self.wait_for(self._connect(numbers), tr("The client gets no session from the servers."))

    async def _connect(self, numbers: Collection[int]) -> Client:
        """Keep the old session if possible, because each new one would add a write to the picture."""
        addresses = list(map(self.client_address, numbers))
        self.redirect_client(numbers)
        client = self._client
        if client is not None:
            while client.client_state is KeeperState.CONNECTING:
                await client.state_change()
            if client.connected and str(client.connection.server) in addresses:
                return client
            await self.close_client()
        self._client = _new_client(addresses)
        return await self._client

    async def answer_to[T](self, request: Awaitable[T]) -> T:
        return await self.wait_for(request, tr("The client gets no answer to its request."))

    async def read(self, path: str, numbers: Collection[int]) -> bytes | None:
        """Return the data of a znode at one of these servers, or None if it does not exist there."""
        client = await self.client_at(numbers)
        try:
            data, _ = await self.answer_to(client.get(path))
        except NoNodeError:
            return None
        return data or b""

    async def close_client(self) -> None:
        client = self._client
        self._client = None
        if client is not None:
            await _close(client)

    @asynccontextmanager
    async def second_client(self, number: int) -> AsyncIterator[Client]:
        """Give the block a client of this server, with a session of its own."""
        client = _new_client([self.client_address(number)])
        try:
            yield await self.wait_for(client.__aenter__(), tr("The client gets no session from the servers."))
        finally:
            await _close(client)


def _new_client(addresses: list[str]) -> Client:
    return connect(addresses, timeout=SESSION_TIMEOUT, patience=10 * PATIENCE, logger=SILENT)


async def _close(client: Client) -> None:
    with suppress(TimeoutError):
        async with asyncio.timeout(CLOSE_TIMEOUT):
            await client.__aexit__()


async def unused_path(servers: Servers, client: Client, name: str) -> str:
    """Return a path such as /pizza, or /pizza2 if an earlier visit has created that one."""
    taken = await servers.answer_to(client.get_children("/"))
    candidates = (name if number == 1 else f"{name}{number}" for number in count(1))
    return next(f"/{candidate}" for candidate in candidates if candidate not in taken)


def _have_agreed(numbers: Collection[int], states: dict[int, State]) -> bool:
    serving = {number for number, state in states.items() if state.mode in SERVING}
    leaders = {states[number].leader for number in serving}
    return serving == set(numbers) and len(leaders) == 1 and leaders <= serving


@contextmanager
def running(ensemble: LocalEnsemble, own: OwnRules) -> Iterator[Servers]:
    """Run a prepared ensemble, whose servers have these rules, during the block. Raises ServeError and BadInput."""
    classes = own.peer_classes()
    with Show(ensemble) as show, Feed(Following(ensemble.folder, classes)) as feed:
        yield Servers(show, feed, own)


@contextmanager
def temporary_servers(own: OwnRules) -> Iterator[Servers]:
    """Run three new servers with these rules, on free ports and empty disks."""
    with ensemble_folder(None) as folder:
        ensemble = LocalEnsemble(folder, size=3, is_temporary=True)
        ensemble.prepare()
        if own.sources:
            ensemble.use_rules(own.sources)
        with running(ensemble, own) as servers:
            yield servers


@asynccontextmanager
async def spare_servers(own: OwnRules, executor: ThreadPoolExecutor) -> AsyncIterator[Servers]:
    """Like `temporary_servers`, without blocking the screen.

    The executor must have a single thread. Then the servers are stopped even if the learner leaves while they start.
    """
    stack = ExitStack()

    def start() -> Servers:
        return stack.enter_context(temporary_servers(own))

    try:
        servers = await asyncio.wrap_future(executor.submit(copy_context().run, start))
        try:
            yield servers
        finally:
            await servers.close_client()
    finally:
        executor.submit(stack.close)
