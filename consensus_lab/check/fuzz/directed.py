"""Runs that a grader's own plot directs: it chooses every request and every fault.

A script finds the one bug for which it was written. A plot is a script with choices in it, which each seed makes anew,
and it can wait for what the servers do. So it finds that bug's neighbours, too. `plots` has those that suit any cast.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from itertools import product
from typing import Any, TypeVar

from consensus_lab.check.fuzz.faults import heal, not_cut, servers_up, shuffled
from consensus_lab.check.fuzz.network import ConnectionRun
from consensus_lab.check.fuzz.plots import DAY, Plot, Wait
from consensus_lab.check.fuzz.schedules import Schedule
from consensus_lab.check.fuzz.simulation import Run
from consensus_lab.kernel import Address
from consensus_lab.kernel.client import Call
from consensus_lab.kernel.service import Asked
from consensus_lab.sim import Cut, Pause, Reset
from consensus_lab.sim.machine import microseconds

T = TypeVar("T")
Nodes = Sequence[Address]


@dataclass(frozen=True)
class Directed(Schedule):
    """The plot takes the place of random faults. When it ends, all is repaired, and progress is demanded as usual."""

    plot: Callable[[Director], Plot] = field(kw_only=True)


class Director:
    """What a plot can see and do. A fault lasts until the plot repairs it, and one that is impossible is left out."""

    def __init__(self, run: Run, ask: Callable[[Asked], None]) -> None:
        self.run, self.ask = run, ask
        self.servers, self.clients = run.servers, run.cast.clients

    def play(self, schedule: Directed) -> None:
        """A plot that waits in vain for a condition ends there, because further faults might hide the stall."""
        run = self.run
        for seconds, until in schedule.plot(self):
            run.claims.check()
            deadline = run.now + microseconds(seconds)
            while run.events < schedule.most_events and not until() and run.advance(deadline):
                pass
            if not until():
                if until is not bool or run.events >= schedule.most_events:
                    return
                run.now = deadline

    def steps(self, count: int, seconds: float = DAY / 12, until: Callable[[], object] = bool) -> Wait:
        """Wait for so many steps, so many seconds or the condition. The plot goes on whichever comes first."""
        run, last, end = self.run, self.run.events + count, self.run.now + microseconds(seconds)
        return Wait(seconds, lambda: run.events >= last or (due := run.next_due()) is None or due > end or until())

    def one_of(self, *values: T) -> T:
        return values[self.run.below(len(values))]

    def shuffled(self, nodes: Nodes) -> list[Address]:
        return shuffled(nodes, self.run)

    def leaders(self, servers: Nodes) -> list[Address]:
        return [me for me in servers if getattr(self.run.states[me].process, "leads", False)]

    def busy(self, clients: Nodes) -> list[Address]:
        return [me for me in clients if getattr(self.run.states[me].process, "open", None) is not None]

    def call(self, client: Address, operation: Any) -> None:
        self.ask([(client, Call(operation))])

    def cut(self, senders: Nodes, receivers: Nodes) -> None:
        """Messages in this direction wait."""
        links = not_cut(self.run, [(a, b) for a, b in product(senders, receivers) if a != b])
        self.run.inject("cut", Cut, links)
        self.run.cuts.update(links)

    def heal(self, senders: Nodes, receivers: Nodes) -> None:
        heal(self.run, list(product(senders, receivers)))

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
        up = {*servers_up(self.run), *self.clients}
        for a, b in product(nodes, peers):
            if a != b and {a, b} <= up:
                self.run.inject("reset", Reset, [(a, b)])
                self.run.lose_connection(a, b)

    def crash(self, servers: Nodes) -> None:
        for me in filter(servers_up(self.run).__contains__, servers):
            self.run.crash(me, "crash", microseconds(DAY))
            self.run.claims.check()

    def pause(self, servers: Nodes) -> None:
        self.run.inject("pause", Pause, [(me,) for me in servers if me not in self.run.absent])
        self.run.absent.update(servers)

    def start(self, servers: Nodes) -> None:
        """Restart those that have crashed, and resume those that are paused."""
        for me in servers:
            self.run.restart(me)
            self.run.claims.check()
            self.run.resume(me)
