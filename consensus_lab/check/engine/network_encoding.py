"""Messages in flight, as fields of a state: counted on a bag network, marked on a set network. See also `fifo_links`.

Each kind of network says which messages can arrive at a node, and what it adds to the state when a node takes one and
sends others. For that it reads only the part of the state that the node sees.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from consensus_lab.check.engine.bounds import Bound
from consensus_lab.check.engine.local_states import Packet
from consensus_lab.check.engine.packed_state import RESTING, CachedByPart, Field
from consensus_lab.kernel import Address, Cast

Link = tuple[Address, Address]


class LimitReached(Exception):
    """The value of a field is too large for its bits. This ends a search like any other limit."""


class Change(NamedTuple):
    """The effect of one step on the network."""

    delta: int  # what it adds to the state
    fits: bool = True  # whether the bound allows so many equal messages, as far as the node sees
    again: tuple[int, ...] | None = None  # if all these fields are not 0, nothing new was sent; None: something new was
    connections: tuple[ConnectionChanges, ...] = ()  # the parts of `delta` that depend on what FIFO links hold


class ConnectionChanges(CachedByPart[Change]):
    """The effect of one event on the FIFO links between two nodes, by the part of the state under `mask`."""

    __slots__ = ("mask",)

    def __init__(self, mask: int, find: Callable[[int], Change]) -> None:
        super().__init__(find)
        self.mask = mask


class StateLayout:
    """The layout of the states of one search, and which of its fields each node sees."""

    def __init__(self, cast: Cast, bound: Bound, packet: Callable[[Address, Address, Any], Packet]) -> None:
        self.cast = cast
        self.bound = bound
        self.end = RESTING.bit_length()  # where the next field begins
        self.packet = packet  # finds the one packet with this sender, receiver and message
        self.masks = [0 for _ in cast.addresses]  # by node: the fields that it sees
        self.index = {address: node for node, address in enumerate(cast.addresses)}

    def field(self, width: int) -> Field:
        """A new field of this width in bits."""
        field = Field(self.end, width)
        self.end += width
        return field

    def show(self, field: Field, *nodes: Address) -> Field:
        """Let these nodes see this field."""
        for address in nodes:
            self.masks[self.index[address]] |= field.mask
        return field


class Bag:
    """Messages are counted, and arrive in any order. Clients' requests are counted here on every kind of network."""

    def __init__(self, layout: StateLayout) -> None:
        self.layout = layout
        self.most = layout.bound.copies  # equal messages in flight at once, duplicates not counted
        self.mask = 0  # all fields of messages in flight
        self.guard = 0  # after adding `bias`, these bits are set only in states with too many equal messages
        self.bias = 0
        self._places: dict[Packet, Field] = {}
        self._extra_copies: dict[Packet, Field] = {}  # counts the duplicates beyond `most`
        self._inboxes = [0 for _ in layout.masks]  # by node: the fields of messages to it
        self._from_others = [0 for _ in layout.masks]  # the same without its messages to itself
        self._packet_at_bit: dict[int, tuple[Packet, int]] = {}  # with the mask of all fields of this packet
        self._sendings: dict[tuple[Packet, ...], Change] = {}
        self.refused_copies = False  # whether a step was not taken because of too many equal messages

    def place(self, packet: Packet) -> Field:
        """The field that counts this message. It is made when it is first needed."""
        if packet not in self._places:
            field = self._new_request(packet) if packet.is_request else self._new_place(packet)
            self._places[packet] = field
            self._add_fields(packet, field)
        return self._places[packet]

    def _add_fields(self, packet: Packet, *fields: Field) -> None:
        """Note that these are all fields that count copies of this message."""
        mask = sum(self.layout.show(field, packet.to).mask for field in fields)
        self._inboxes[self.layout.index[packet.to]] |= mask
        self._from_others[self.layout.index[packet.to]] |= mask if packet.sender != packet.to else 0
        self._packet_at_bit |= {field.offset + bit: (packet, mask) for field in fields for bit in range(field.width)}
        self.mask |= mask

    def _new_request(self, packet: Packet) -> Field:
        asked = self.layout.cast.requests.count((packet.to, packet.message))
        return self.layout.field(asked.bit_length())

    def _new_place(self, packet: Packet) -> Field:
        width = self.most.bit_length()
        field = self.layout.field(width + 1)
        self.guard |= 1 << (field.offset + width)
        self.bias += ((1 << width) - 1 - self.most) * field.unit
        return field

    def _extra_copy(self, packet: Packet) -> Field:
        if not self.layout.bound.duplicates:
            raise self._full()
        if packet not in self._extra_copies:
            self._extra_copies[packet] = self.layout.field(self.layout.bound.duplicates.bit_length())
            self._add_fields(packet, self.place(packet), self._extra_copies[packet])
        return self._extra_copies[packet]

    def _full(self) -> LimitReached:
        return LimitReached(f"the limit of {self.most} equal messages in flight, met before the first step,")

    def encode(self, packets: Iterable[Packet], down: Iterable[Address]) -> int:
        """Part of a state: these packets in flight, oldest first, and requests that were not submitted yet."""
        state = 0
        for packet in packets:
            state += self.place(packet).unit if packet.is_request else self.repeat(state, packet).delta
        return state

    def arriving(self, node: int, seen: int) -> Iterator[Packet]:
        """The packets that may arrive next at this node: those whose field is not 0."""
        waiting = seen & self._inboxes[node]
        while waiting:
            packet, place = self._packet_at_bit[(waiting & -waiting).bit_length() - 1]
            waiting &= ~place
            yield packet

    def loose(self, node: int, seen: int) -> int:
        """The waiting messages from other nodes, as part of what a node sees."""
        return seen & self._from_others[node]

    def first(self, waiting: int) -> int:
        """The copies of the first of these messages."""
        return waiting & self._packet_at_bit[(waiting & -waiting).bit_length() - 1][1]

    def only(self, node: int, seen: int) -> Packet:
        """The one waiting message from another node."""
        return self._packet_at_bit[(seen & self._from_others[node]).bit_length() - 1][0]

    def inbox(self, node: int, seen: int) -> Iterator[tuple[Packet, int]]:
        """The messages that are counted as in flight to a node, and how many of each. A FIFO link counts none."""
        return ((packet, self._places[packet].read(seen)) for packet in Bag.arriving(self, node, seen))

    def exchange(self, seen: int, taken: Packet | None, sent: Sequence[Packet]) -> Change:
        """A node takes a message, or none, and sends others."""
        sending = self._sendings.get(tuple(sent))
        if sending is None:
            sending = self._sendings[tuple(sent)] = self._sending(sent)
        return Change(sending.delta + self.lose(seen, taken).delta, again=sending.again) if taken else sending

    def _sending(self, sent: Sequence[Packet]) -> Change:
        too_many = self.most + 1  # enough to set the guard bit
        delta = sum(min(count, too_many) * self.place(packet).unit for packet, count in Counter(sent).items())
        return Change(delta, again=tuple(self.place(packet).mask for packet in sent))

    def packets(self, state: int) -> list[Packet]:
        """All messages in flight in this state, with duplicates, and the requests that were not submitted yet."""
        waiting = (packet for node in range(len(self._inboxes)) for packet in Bag.arriving(self, node, state))
        return [packet for packet in waiting for _ in range(self._count(state, packet))]

    def _count(self, state: int, packet: Packet) -> int:
        spare = self._extra_copies.get(packet)
        return self._places[packet].read(state) + (spare.read(state) if spare else 0)

    def blocks_others(self, seen: int, packet: Packet) -> bool:
        """Whether another message can arrive only after this one."""
        return False

    def lose(self, seen: int, packet: Packet) -> Change:
        """Remove one copy of this message."""
        spare = self._extra_copies.get(packet)
        return Change(-(spare if spare and spare.read(seen) else self.place(packet)).unit)

    def repeat(self, seen: int, packet: Packet) -> Change:
        """One more copy of this message is in flight.

        It is counted apart, because the bound on copies does not apply to it.
        """
        room = self.place(packet).read(seen) < self.most
        return Change((self.place(packet) if room else self._extra_copy(packet)).unit)

    def crash(self, seen: int, me: Address) -> Change:
        """The effect of a crash on the network. Datagrams stay in flight."""
        return Change(0)

    def recover(self, seen: int, me: Address) -> int:
        """The effect of a restart on the network."""
        return 0

    def reset(self, seen: int, one: Address, other: Address) -> Change | None:
        """The effect of resetting their connection. None if there is no connection."""
        return None


class Set(Bag):
    """A message stays in flight for ever. It may arrive any number of times, or never."""

    def _new_place(self, packet: Packet) -> Field:
        return self.layout.show(self.layout.field(1), packet.sender)  # the sender sees whether it has sent this before

    def exchange(self, seen: int, taken: Packet | None, sent: Sequence[Packet]) -> Change:
        gone = -self.place(taken).unit if taken and taken.is_request else 0
        fresh = {packet: self.repeat(seen, packet).delta for packet in sent}
        return Change(gone + sum(fresh.values()), again=tuple(self.place(packet).mask for packet in sent))

    def repeat(self, seen: int, packet: Packet) -> Change:
        return Change(self.place(packet).unit & ~seen)
