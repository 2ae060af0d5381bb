"""Messages in flight in a seeded run, for the two kinds of links. `sim.network` and `sim.faults` define the rules."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterable, Sequence
from typing import Any

from consensus_lab.check.fuzz.events import Delivery
from consensus_lab.check.fuzz.simulation import Run
from consensus_lab.kernel import Address, Cast, Disconnected, Links
from consensus_lab.sim import Delay, Drop, Duplicate, Reset
from consensus_lab.sim.network import Link

DELAY = 1_000_000
"""Microseconds by which a delayed message arrives later."""
RELEASE = 400_000
"""Microseconds within which the messages arrive that have waited behind a cut link."""


class DatagramRun(Run):
    """A run on `Links.BAG`: messages overtake each other, get lost, and arrive twice."""

    def __init__(self, *given: Any, **named: Any) -> None:
        self._held: dict[Link, list[Delivery]] = {}  # messages that wait behind a cut link
        super().__init__(*given, **named)

    def send(self, messages: Sequence[Delivery]) -> None:
        profile, bits, arrive = self.profile, self.bits, DatagramRun.arrive
        loss, duplication, delay, most = profile.loss, profile.duplication, profile.delay, profile.most_faults
        self.pending += len(messages)
        if profile.unheard and messages and messages[0].sender not in self.servers:
            messages = [request for request in messages if self._is_heard(request)]
        for message in messages:
            late = 0
            if loss and bits() < loss and self.faults < most:
                self._lose(message, "loss")
                continue
            if duplication and bits() < duplication and self.faults < most:
                self.inject("duplication", Duplicate, [(message.sender, message.to, message.message)])
                self.pending += 1
                self.schedule_arrival(arrive, message, profile.latency)
            if delay and bits() < delay and self.faults < most:
                self.inject("delay", Delay, [(message.sender, message.to, message.message)])
                late = DELAY
            self.schedule_arrival(arrive, message, profile.latency, late)

    def _is_heard(self, request: Delivery) -> bool:
        """Lose some of a client's messages."""
        if is_lost := self.bits() < self.profile.unheard:
            self._lose(request, "reach")
        return not is_lost

    def _lose(self, message: Delivery, kind: str) -> None:
        self.pending -= 1
        self.last_lost = message
        self.inject(kind, Drop, [(message.sender, message.to, message.message)])

    def arrive(self, message: Delivery) -> None:
        """A message arrives. A paused node receives it later; it is lost if the node is down or the link is cut."""
        to = message.to
        if to in self.absent:
            if self.states[to].process is None:
                self._lose(message, "")
            else:
                self.wait(to, DatagramRun.arrive, message)
        elif self.cuts and message.link in self.cuts:
            if self.profile.hold and self.bits() < self.profile.hold:
                self._held.setdefault(message.link, []).append(message)
            else:
                self._lose(message, "")
        else:
            self.pending -= 1
            self.take(to, message)

    def links_healed(self, links: Iterable[Link]) -> None:
        """Messages that arrived while the link was cut are lost. Those that were held arrive now, in any order."""
        for link in links if self._held else ():
            for message in self._held.pop(link, ()):
                self.schedule_arrival(DatagramRun.arrive, message, self.profile.latency, self.below(RELEASE))


class ConnectionRun(Run):
    """A run on `Links.FIFO`: messages arrive once and in order. A lost connection loses all in flight on it."""

    def __init__(self, *given: Any, **named: Any) -> None:
        self._queues: defaultdict[Link, deque[Delivery]] = defaultdict(deque)
        super().__init__(*given, **named)

    def send(self, messages: Iterable[Delivery]) -> None:
        """Nothing is sent to a node that is down, or on a connection whose loss the sender is about to learn of."""
        for message in messages:
            back = self._queues.get((message.to, message.sender))
            if self.states[message.to].process is not None and not (back and isinstance(back[0].message, Disconnected)):
                self._put(message)

    def _put(self, message: Delivery) -> None:
        self.pending += 1
        self._queues[message.link].append(message)
        self.schedule_arrival(ConnectionRun.arrive, message, self.profile.latency)

    def arrive(self, message: Delivery) -> None:
        """It is time for a message of this link: the oldest one arrives. The one for which it was time may be lost."""
        queue = self._queues[message.link]
        if queue and message.to not in self.absent and message.link not in self.cuts:
            self.pending -= 1
            self.take(message.to, queue.popleft())

    def waiting_on(self, link: Link) -> list[Delivery]:
        """The messages in flight on a link, the oldest first."""
        return list(self._queues.get(link, ()))

    def reset(self, kind: str, a: Address, b: Address) -> None:
        if self.is_up(a) and self.is_up(b):
            self.inject(kind, Reset, [(a, b)])
            self._lose_connection(a, b)

    def _lose_connection(self, a: Address, b: Address) -> None:
        """Lose the connection between a and b with all messages in flight, and notify the nodes that are up."""
        for link in ((a, b), (b, a)):
            self.pending -= len(self._queues.get(link, ()))
            self._queues[link] = deque()
        for me, peer in ((a, b), (b, a)):
            notice = self.nodes.reset_notice(peer, me) if self.states[me].process is not None else None
            if notice is not None:
                self._put(notice)

    def node_crashed(self, me: Address) -> None:
        own = (me, me)
        self.pending -= len(self._queues.get(own, ()))
        self._queues[own] = deque()
        for peer in sorted(self.states.keys() - {me}):
            self._lose_connection(me, peer)

    def links_healed(self, links: Iterable[Link]) -> None:
        for link in links:
            self._schedule_queue(link)

    def node_resumed(self, me: Address) -> None:
        for link in self._queues:
            if link[1] == me:
                self._schedule_queue(link)

    def _schedule_queue(self, link: Link) -> None:
        """The messages that waited arrive from now on, one after the other."""
        for message in self._queues.get(link, ()):
            self.schedule_arrival(ConnectionRun.arrive, message, self.profile.latency)


def run_on_links_of(cast: Cast) -> type[DatagramRun] | type[ConnectionRun]:
    """The class of runs for the links of this cast."""
    return DatagramRun if cast.links is Links.BAG else ConnectionRun
