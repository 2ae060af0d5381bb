"""Plots: chains of faults in which each waits for the effect of the one before.

The faults of `aimed` strike independently, so a bug that needs five of them in one order is met once in thousands of
seeds. A script finds only the one bug for which it was written. A plot lies between the two: it fixes the order of the
faults, and leaves the servers and the details to the seed, so it finds that bug's neighbours, too.

A plot is a generator that yields what it waits for, and every wait has a deadline. The plot makes its own requests, and
the run's faults end when it does. `Director` plays the plots that a grader brings along. `Plotter` adds those that suit
any cast, because they know no message, record or field: they see who leads, writes and announces something.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import product
from typing import Any, NamedTuple, TypeVar

from consensus_lab.check.fuzz.faults import leaders, servers_up, shuffled
from consensus_lab.check.fuzz.network import ConnectionRun
from consensus_lab.check.fuzz.schedules import Schedule
from consensus_lab.check.fuzz.simulation import Run
from consensus_lab.kernel import Address
from consensus_lab.kernel.client import Call
from consensus_lab.kernel.service import Asked
from consensus_lab.sim.machine import microseconds

T = TypeVar("T")
Nodes = Sequence[Address]
HOP, ELECTION, DAY = 0.025, 3.0, 86_400.0
"""Seconds: for a message and a write, for a change of the leader, and for the longest outage."""


class Wait(NamedTuple):
    seconds: float  # at most
    until: Callable[[], object] = bool  # asked after every event


Plot = Iterator[Wait]


@dataclass(frozen=True)
class Directed(Schedule):
    """The plot takes the place of random faults. When it ends, all is repaired, and progress is demanded as usual."""

    plot: Callable[[Director], Plot] = field(kw_only=True)


class Director:
    """What a plot can see and do. A fault lasts until the plot repairs it, and one that is impossible is left out."""

    def __init__(self, run: Run, ask: Callable[[Asked], None]) -> None:
        self.run, self.ask = run, ask
        self.servers, self.clients = run.servers, run.cast.clients

    def play(self, plot: Plot, most_events: int) -> None:
        run = self.run
        for wait in plot:
            run.claims.check()
            deadline, until = run.now + microseconds(wait.seconds), wait.until
            while run.events < most_events and not until() and run.advance(deadline):
                pass
            if not until() and not self._goes_on_after(wait, deadline, is_spent=run.events >= most_events):
                return

    def _goes_on_after(self, wait: Wait, deadline: int, is_spent: bool) -> bool:
        """A plot that waits in vain for a condition ends there, because further faults might hide the stall."""
        if goes_on := wait.until is bool and not is_spent:
            self.run.now = deadline
        return goes_on

    def steps(self, count: int, seconds: float = DAY / 12, until: Callable[[], object] = bool) -> Wait:
        """Wait for so many steps, so many seconds or the condition. The plot goes on whichever comes first."""
        run, last, end = self.run, self.run.events + count, self.run.now + microseconds(seconds)
        return Wait(seconds, lambda: run.events >= last or (due := run.next_due()) is None or due > end or until())

    def one_of(self, *values: T) -> T:
        return values[self.run.below(len(values))]

    def shuffled(self, nodes: Nodes) -> list[Address]:
        return shuffled(nodes, self.run)

    def leaders(self, servers: Nodes) -> list[Address]:
        return leaders(self.run, servers)

    def busy(self, clients: Nodes) -> list[Address]:
        return [me for me in clients if getattr(self.run.states[me].process, "open", None) is not None]

    def call(self, client: Address, operation: Any) -> None:
        self.ask([(client, Call(operation))])

    def cut(self, senders: Nodes, receivers: Nodes) -> None:
        """Messages in this direction wait."""
        self.run.cut("cut", [(a, b) for a, b in product(senders, receivers) if a != b])

    def heal(self, senders: Nodes, receivers: Nodes) -> None:
        self.run.heal(product(senders, receivers))

    def flush(self, senders: Nodes, receivers: Nodes, most: int | None = None) -> None:
        """Heal these links, and deliver the messages that have waited on each before anything else, even a timer."""
        assert isinstance(self.run, ConnectionRun), "only FIFO links have connections"
        self.heal(senders, receivers)
        for link in product(senders, receivers):
            for message in self.run.waiting_on(link)[:most]:
                self.run.arrive(message)
                self.run.claims.check()

    def reset(self, nodes: Nodes, peers: Nodes) -> None:
        """Messages in both directions are lost."""
        assert isinstance(self.run, ConnectionRun), "only FIFO links have connections"
        for a, b in product(nodes, peers):
            if a != b:
                self.run.reset("reset", a, b)

    def crash(self, servers: Nodes) -> None:
        for me in filter(servers_up(self.run).__contains__, servers):
            self.run.crash(me, "crash", microseconds(DAY))
            self.run.claims.check()

    def pause(self, servers: Nodes) -> None:
        self.run.pause("pause", servers)

    def start(self, servers: Nodes) -> None:
        """Restart those that have crashed, and resume those that are paused."""
        for me in servers:
            self.run.restart(me)
            self.run.claims.check()
            self.run.resume(me)
