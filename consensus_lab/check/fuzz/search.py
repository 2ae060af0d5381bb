"""What the searches of the adversary have in common. `adversary`, `relay`, `duel` and `moves` each define one.

A search chooses every step of its runs itself, so it needs a cast that has a leader and FIFO links. It knows no
protocol: it sees who leads, who writes and who answers, and it compares the classes of messages.

A search plays one short run after another. Each run begins with a copy of some earlier state, so a rare situation is
reached once and then continued in many ways. A *probe* is a run that is put aside while another is being played, to try
something at that very step. A search gives no verdict. It yields the runs that seem to fail, and the fuzzer repeats
them with the usual checks and deadlines.
"""

import typing
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import product
from typing import Any, NamedTuple

from consensus_lab.check.fuzz.phases import ServiceView
from consensus_lab.check.fuzz.schedules import PATIENCE, Schedule
from consensus_lab.check.fuzz.search_state import SearchState, Watch, bytes_in
from consensus_lab.kernel import Address, Cast, Invariant, View
from consensus_lab.kernel.service import Asked
from consensus_lab.kernel.trace import SECOND
from consensus_lab.sim import Pick
from consensus_lab.sim.chance import Stream
from consensus_lab.sim.network import Link

Ask = Callable[[Address, int, Callable[[int], int]], Asked]
"""Makes the request with this number for this server. The last argument, `below(n)`, draws one of 0 to n - 1."""
Stuck = Sequence[Address] | None
"""How a run has ended. If a majority makes no progress, these are the other servers. Otherwise it is None."""
Play = Callable[[SearchState], Stuck]
"""Plays a run from this state."""

RETRY = SECOND // 2
"""A request that is not served within this time is followed by another."""
TURN = 3 * SECOND
"""A group of servers gets at least this much time to elect a leader and to serve a request."""
SLOW_ELECTION = 5 * SECOND // 2
"""A design that takes longer than this to replace a leader gets longer turns."""


class Suspect(NamedTuple):
    """A run that seems to fail: an invariant is broken, a rule raises, or the servers that are not `down` are stuck."""

    picks: list[Pick]
    down: Sequence[Address]
    is_stall: bool


class Chance:
    """The random choices of a search. The same seed gives the same choices."""

    def __init__(self, seed: int) -> None:
        self._random_bits = Stream.of(seed).many()  # each call returns 32 random bits

    def below(self, count: int) -> int:
        """Draw an integer from 0 to count - 1."""
        return (self._random_bits() * count) >> 32

    def happens(self, percent: int) -> bool:
        """Return True with this probability."""
        return (self._random_bits() * 100) >> 32 < percent

    def one_of[T](self, *values: T) -> T:
        """Pick one of the values. A value that is listed several times is more likely."""
        return values[(self._random_bits() * len(values)) >> 32]

    def shuffled(self, servers: Iterable[Address]) -> list[Address]:
        return sorted(servers, key=lambda _: self._random_bits())


def time_for_a_turn(played: Cast) -> int:
    """Return the microseconds that a group of these servers gets to elect a leader and to serve a request.

    That depends on how long they take to replace a leader. With a fixed time, a design with long timeouts would never
    change its leader in a search or a plot, and so would escape most checks.
    """
    # If a rule raises, the runs that follow will report that.
    with suppress(Exception, SystemExit):
        state = SearchState(played, Chance(seed=1).below, watch=None)
        first_leader = _hold_election(state, played.servers)
        began = state.now
        successor = _hold_election(state, [server for server in played.servers if server != first_leader])
        duration = state.now - began
        if successor and duration > SLOW_ELECTION:
            return 2 * duration
    return TURN


def _hold_election(state: SearchState, group: Sequence[Address]) -> Address:
    """Let a group run without faults until it is idle and has a leader. Return that leader, or "" if none comes."""
    deadline = state.now + round(PATIENCE * SECOND)
    step_limit = state.steps + Schedule.most_events
    while state.now < deadline and state.steps < step_limit:
        busy_links = [link for link in product(group, group) if state.queues[link]]
        busy_disks = [server for server in group if state.nodes[server].held]
        if busy_disks:
            state.sync(busy_disks[0])
        elif busy_links:
            state.deliver(busy_links[0])
        elif state.leader_in(group) or not state.fire(group):
            break
    return state.leader_in(group)


class BaseSearch(Chance, ABC):
    """Searches for a failing run of one cast. A subclass says in `next_run` which run to play next.

    `ask` makes the clients' requests. If `watch` is given, it is called after every rule of a server.
    """

    name = ""
    """What the page on the fuzzer and the benchmarks call this search."""

    def __init__(self, played: Cast, ask: Ask, seed: int, watch: Watch | None = None) -> None:
        super().__init__(seed)
        self.cast = played
        self.servers = played.servers
        self.majority = len(played.servers) // 2 + 1
        self.ask = ask
        self.turn = time_for_a_turn(played)
        # A majority that makes no progress for this long, although nothing fails, is suspected of a stall.
        self.patience = 2 * self.turn
        self.start = SearchState(played, self.below, watch)
        self.commands: set[bytes] = set()  # all that clients have sent so far
        self.probes: list[tuple[SearchState, Play]] = []  # the newest is played first
        self._times_met: Counter[Hashable] = Counter()  # by situation; see `is_due`

        # These count what has been played so far, in all runs together.
        self.steps = 0
        self.runs = 0
        self.crashes = 0

    @abstractmethod
    def next_run(self, *, is_overtime: bool) -> tuple[SearchState, Play]:
        """Return a state that nothing else refers to, and the function that plays on from it.

        `is_overtime` says that the steps which the caller has asked for are used up, and `budget` has granted more.
        """

    def budget(self, steps: int) -> int:
        """Return how many steps to play if the caller has asked for so many."""
        return steps

    def suspects(self, steps: int) -> Iterator[Suspect]:
        """Play runs until about so many steps are used up, and yield those that seem to fail."""
        while self.steps < self.budget(steps):
            if self.probes:
                state, play = self.probes.pop()
            else:
                state, play = self.next_run(is_overtime=self.steps > steps)
            steps_before = state.steps
            decisions_before = len(state.decisions)
            down = None
            try:
                down = play(state)
                has_decided = len(state.decisions) > decisions_before
                is_wrong = has_decided and self.refutes(state, self.cast.invariants)
            except Exception, SystemExit:  # A rule has raised it. The run that repeats this one will say which.
                is_wrong = True
            self.steps += max(1, state.steps - steps_before)  # so that runs without a step cannot go on forever
            self.runs += 1
            if is_wrong or down is not None:
                yield Suspect(state.picks(), down or (), is_stall=not is_wrong)

    def later(self, state: SearchState, play: Callable[..., Stuck], *arguments: Any) -> None:
        """Put a probe aside: after the current run, call `play(*arguments, copy)` with a copy of this state."""
        self.probes.append((state.fork(), partial(play, *arguments)))

    def is_due(self, *situation: Hashable) -> bool:
        """Whether to try something here: always in a new situation, and with probability 1/n when it is met n times."""
        self._times_met[situation] += 1
        return self.below(self._times_met[situation]) == 0

    def others(self, *excluded: Address) -> list[Address]:
        """Return all servers but these, in the cast's order."""
        return [server for server in self.servers if server not in excluded]

    def request(self, state: SearchState, server: Address) -> list[Link]:
        """Give a client a request, and deliver at once what it sends. Return the links on which it awaits a reply."""
        state.requests += 1
        awaited: list[Link] = []
        for client, request in self.ask(server, state.requests, self.below):
            state.submit(client, request)
            if state.timers[client]:  # only a client that waits for a reply has a timer, with which it retries
                awaited += product(self.servers, [client])
            for link in product([client], self.servers):
                while state.queues[link]:
                    oldest_message, _ = state.queues[link][0]
                    self.commands.update(bytes_in([oldest_message]))
                    state.deliver(link)
        return awaited

    def refutes(self, state: SearchState, claims: Sequence[Invariant], up: Sequence[Address] = ()) -> bool:
        """Whether one of these invariants or goals fails to hold. If `up` is given, all other nodes count as down."""
        processes = {address: state.nodes[address].process for address in up or state.nodes}
        view = typing.cast(View, ServiceView(self.cast, state.decisions, state.decisions, processes))
        return any(claim.refute(view) for claim in claims)
