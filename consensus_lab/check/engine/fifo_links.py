"""Messages in flight on FIFO links, as fields of a state: one number for the contents of each link.

A step changes the connections of its node with several others, and each of them independently of the rest. So the
effect of a step is worked out for each connection alone, and these are added. A node sees many more
combinations of contents than one connection has.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import partial

from consensus_lab.check.engine.local_states import Packet
from consensus_lab.check.engine.network_encoding import (
    Bag,
    Change,
    ConnectionChanges,
    LimitReached,
    Link,
    StateLayout,
)
from consensus_lab.check.engine.packed_state import Field
from consensus_lab.kernel import Address, Disconnected

QueueContents = tuple[Packet, ...]

QUEUE_BITS = 20
"""Each FIFO link may have a million different contents."""


class Queues(Bag):
    """FIFO links: the oldest message of a link arrives next. A lost connection loses what is in flight in both
    directions.

    A field of each link holds the number of its contents. A node sees its links in both directions, and which nodes are
    down.
    """

    def __init__(self, layout: StateLayout) -> None:
        super().__init__(layout)
        self._contents: list[tuple[Packet, ...]] = [()]
        self._numbers: dict[tuple[Packet, ...], int] = {(): 0}
        self._links: dict[tuple[Address, Address], Field] = {}
        everyone = layout.cast.addresses
        self._down = {address: layout.show(layout.field(1), *everyone) for address in everyone}
        self._listens = {address: process.hears(Disconnected) for address, process in layout.cast.processes.items()}
        self.links_mask = 0  # the fields of all links
        self._incoming: list[list[Field]] = [[] for _ in everyone]  # by node: the fields of the links to it
        self._changes: dict[Hashable, ConnectionChanges] = {}  # by what happens to one connection
        self._exchanges: dict[Hashable, tuple[ConnectionChanges, ...]] = {}  # by what a node takes and sends

    def encode(self, packets: Iterable[Packet], down: Iterable[Address]) -> int:
        queues: dict[Link, QueueContents] = {}
        state = sum(self._down[address].unit for address in down)
        for packet in packets:
            if packet.is_request:
                state += self.place(packet).unit
            else:
                queues[packet.link] = (*queues.get(packet.link, ()), packet)
        if not self._fit(queues):
            raise self._full()
        return state + self._stored(0, queues)

    def arriving(self, node: int, seen: int) -> Iterator[Packet]:
        yield from super().arriving(node, seen)
        yield from self.heads(node, seen)

    def heads(self, node: int, seen: int) -> list[Packet]:
        """The oldest message of each link to this node."""
        numbers = [seen >> offset & (1 << width) - 1 for offset, width in self._incoming[node]]
        return [self._contents[number][0] for number in numbers if number]

    def packets(self, state: int) -> list[Packet]:
        return [*super().packets(state), *(packet for link in self._links for packet in self._queue(state, link))]

    def exchange(self, seen: int, taken: Packet | None, sent: Sequence[Packet]) -> Change:
        event = (taken, *sent)
        if event not in self._exchanges:
            self._exchanges[event] = tuple(self._by_connection(taken, sent))
        return _together(seen, self._exchanges[event], -self.place(taken).unit if taken and taken.is_request else 0)

    def _by_connection(self, taken: Packet | None, sent: Sequence[Packet]) -> Iterator[ConnectionChanges]:
        """Split what a node takes and sends by the other end of the connection."""
        links = {taken.sender: taken.link} if taken and not taken.is_request else {}
        for packet in sent:
            links.setdefault(packet.to, packet.link)
        for peer, link in links.items():
            from_peer = taken if taken and taken.sender == peer else None
            to_peer = tuple([packet for packet in sent if packet.to == peer])
            yield self._connection((from_peer, to_peer), link, partial(self._exchange, from_peer, to_peer))

    def _connection(self, event: Hashable, link: Link, find: Callable[[int], Change]) -> ConnectionChanges:
        """The effects of an event that depends only on this link, the link back, and which of their ends are down."""
        if event not in self._changes:
            one, other = link
            fields = {self._field(link), self._field((other, one)), self._down[one], self._down[other]}
            self._changes[event] = ConnectionChanges(sum(field.mask for field in fields), find)
        return self._changes[event]

    def _exchange(self, taken: Packet | None, sent: Sequence[Packet], seen: int) -> Change:
        queues: dict[Link, QueueContents] = {taken.link: self._queue(seen, taken.link)[1:]} if taken else {}
        arrived = [packet for packet in sent if not self._goes_nowhere(seen, queues, packet)]
        for packet in arrived:
            queues[packet.link] = (*queues.get(packet.link, self._queue(seen, packet.link)), packet)
        old = all(packet in self._queue(seen, packet.link) for packet in arrived)
        fits = self._fit(queues)
        self.refused_copies |= not fits
        return Change(self._stored(seen, queues), fits, () if old else None)

    def blocks_others(self, seen: int, packet: Packet) -> bool:
        return not packet.is_request and len(self._queue(seen, packet.link)) > 1

    def crash(self, seen: int, me: Address) -> Change:
        lost = [self._connection(("crash", me, to), (me, to), partial(self._hang_up, me, to)) for to in self._down]
        return _together(seen, tuple(lost), self._down[me].unit)

    def _hang_up(self, me: Address, peer: Address, seen: int) -> Change:
        """A node crashes: the effect on its links with another one, or with itself."""
        notified = () if peer == me or self._down[peer].read(seen) else (peer,)
        return Change(self._stored(seen, self._disconnected(me, peer, notified)))

    def recover(self, seen: int, me: Address) -> int:
        return -self._down[me].unit

    def reset(self, seen: int, one: Address, other: Address) -> Change | None:
        if any(self._down[end].read(seen) for end in (one, other)):
            return None
        lost = self._connection(("reset", one, other), (one, other), partial(self._reset, one, other))
        return _together(seen, (lost,))

    def _reset(self, one: Address, other: Address, seen: int) -> Change:
        return Change(self._stored(seen, self._disconnected(one, other, notified=(one, other))))

    def _disconnected(self, one: Address, other: Address, notified: Iterable[Address]) -> dict[Link, QueueContents]:
        """Both directions, now empty but for the notices to those of `notified` that have a rule for them."""
        queues: dict[Link, QueueContents] = {(one, other): (), (other, one): ()}
        for me, peer in ((one, other), (other, one)):
            if me in notified and self._listens[me]:
                queues[peer, me] = (self.layout.packet(peer, me, Disconnected(peer)),)
        return queues

    def _goes_nowhere(self, seen: int, queues: dict[Link, QueueContents], packet: Packet) -> bool:
        """Whether a message is lost at once: its receiver is down, or the connection is lost and the sender has not
        learned of it yet (see `sim.draft`).
        """
        back = (packet.to, packet.sender)
        news = queues.get(back, self._queue(seen, back))
        return bool(self._down[packet.to].read(seen)) or any(isinstance(each.message, Disconnected) for each in news)

    def _queue(self, seen: int, link: Link) -> QueueContents:
        """The messages in flight on this link, oldest first."""
        return self._contents[self._field(link).read(seen)]

    def _field(self, link: Link) -> Field:
        if link not in self._links:
            field = self.layout.show(self.layout.field(QUEUE_BITS), *link)
            self._links[link] = field
            self._incoming[self.layout.index[link[1]]].append(field)
            self.links_mask |= field.mask
            self.mask |= field.mask
        return self._links[link]

    def _stored(self, seen: int, queues: dict[Link, QueueContents]) -> int:
        """The addition to a state that gives these links these contents."""
        fields = ((self._field(link), self._number(queue)) for link, queue in queues.items())
        return sum((number - field.read(seen)) * field.unit for field, number in fields)

    def _number(self, queue: QueueContents) -> int:
        number = self._numbers.setdefault(queue, len(self._contents))
        if number == len(self._contents):
            if number >> QUEUE_BITS:
                raise LimitReached(f"the limit of {1 << QUEUE_BITS:,} contents of links")
            self._contents.append(queue)
        return number

    def _fit(self, queues: dict[Link, QueueContents]) -> bool:
        return all(queue.count(packet) <= self.most for queue in queues.values() for packet in queue)


def _together(seen: int, connections: tuple[ConnectionChanges, ...], delta: int = 0) -> Change:
    """The effects on these connections as one, added to `delta`."""
    fits, old = True, True
    for changes in connections:
        change = changes[seen & changes.mask]
        delta += change.delta
        fits &= change.fits
        old &= change.again is not None
    return Change(delta, fits, () if old else None, connections)
