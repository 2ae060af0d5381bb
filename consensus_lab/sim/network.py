"""The simulator's carrier of the message bus: the messages in flight and the cut links, as an immutable value.

`sim.draft` puts each message that a node releases here, and the choice `Deliver` hands it to the receiver's node.

On a BAG network any message can arrive next. On a FIFO network only the oldest one of its link can; if the connection
is lost, so are all messages on it.
"""

from collections.abc import Collection, Iterator
from typing import Any

from consensus_lab.kernel import Address, Disconnected, Links, message
from consensus_lab.kernel.message import maker, value
from consensus_lab.kernel.notation import alike, render

# Each step asks for these several times, and a global name is found faster than a member of an enum.
BAG = Links.BAG
FIFO = Links.FIFO

Link = tuple[Address, Address]
"""One direction between two nodes: (sender, to)."""
Cuts = tuple[tuple[Link, int], ...]
"""The links that are cut, with the time in microseconds of each cut."""


@message
class Envelope:
    """One message in flight."""

    serial: int  # counted from 1 over the whole run: no two envelopes share one
    sender: Address
    to: Address
    message: Any
    sent: int  # microseconds
    step: int  # the number of steps taken when it was sent
    depth: int  # how many messages, one caused by the other, lead up to and include this one
    delays: int = 0  # how many times the fault Delay has struck it
    copy: bool = False  # made by a Duplicate

    @property
    def link(self) -> Link:
        return (self.sender, self.to)

    def __str__(self) -> str:
        return f"{self.sender} -> {self.to} {render(self.message)}"


@value
class Network:
    """The envelopes in the order in which they were sent, and the links that are cut, with the time of the cut."""

    links: Links  # BAG if messages may arrive in any order, and FIFO if each link keeps their order
    flight: tuple[Envelope, ...] = ()  # the messages in flight
    cuts: Cuts = ()
    unsent: tuple[Envelope, ...] = ()  # the messages that a pause has caught before they left their node

    @property
    def undelivered(self) -> tuple[Envelope, ...]:
        """The messages in flight, and those that will be when their senders resume."""
        return self.flight + self.unsent

    def is_cut(self, link: Link) -> bool:
        return link in dict(self.cuts)

    def is_next(self, envelope: Envelope) -> bool:
        """Whether this message can arrive next: on a FIFO network it must be the oldest one of its link."""
        if self.links is BAG:
            return True
        oldest = next(self.on(envelope.link), None)
        return oldest is envelope

    def next_ones(self) -> Collection[Envelope]:
        """All messages that can arrive next."""
        if self.links is BAG or len(self.flight) < 2:
            return self.flight
        oldest: dict[Link, Envelope] = {}
        for envelope in self.flight:
            oldest.setdefault((envelope.sender, envelope.to), envelope)
        return oldest.values()

    def on(self, link: Link) -> Iterator[Envelope]:
        """The messages in flight on this link, the oldest first."""
        sender, to = link
        return (envelope for envelope in self.flight if envelope.to == to and envelope.sender == sender)

    def find(self, sender: Address, to: Address, content: Any) -> Envelope | None:
        """The oldest envelope with this sender, receiver and content."""
        for envelope in self.flight:
            if envelope.to != to or envelope.sender != sender:
                continue
            if envelope.message is content or alike(envelope.message, content):
                return envelope
        return None

    def plus(self, *envelopes: Envelope) -> Network:
        """The network with these envelopes behind all others."""
        return _network(self.links, self.flight + envelopes, self.cuts, self.unsent)

    def take(self, sender: Address, to: Address, content: Any) -> tuple[Envelope, Network]:
        """Return the envelope that `find` would find, and the network without it. The envelope must be in flight.

        Every delivery needs both, so this does the work of `find` and `minus` in one pass.
        """
        flight = self.flight
        for index, envelope in enumerate(flight):
            if envelope.to != to or envelope.sender != sender:
                continue
            if envelope.message is content or alike(envelope.message, content):
                remaining = flight[:index] + flight[index + 1 :]
                return envelope, _network(self.links, remaining, self.cuts, self.unsent)
        raise AssertionError(f"nothing in flight for {sender} -> {to} {render(content)}")

    def minus(self, *envelopes: Envelope) -> Network:
        """The network without these envelopes in flight."""
        removed_ids = set(map(id, envelopes))
        remaining = tuple([envelope for envelope in self.flight if id(envelope) not in removed_ids])
        return _network(self.links, remaining, self.cuts, self.unsent)

    def holding(self, *envelopes: Envelope) -> Network:
        """The network in which these envelopes are no longer in flight, but wait at their sender."""
        return _network(self.links, self.minus(*envelopes).flight, self.cuts, self.unsent + envelopes)

    def without_unsent(self, sender: Address, to: Address | None = None) -> Network:
        """The network without the messages that wait at this sender: all of them, or those for one receiver."""
        if not self.unsent:
            return self
        remaining = [each for each in self.unsent if each.sender != sender or to not in (None, each.to)]
        return _network(self.links, self.flight, self.cuts, tuple(remaining))

    def cut(self, links: Iterator[Link] | tuple[Link, ...], now: int) -> Network:
        """Cut these links at the time `now`. A link that is cut already keeps the time of its cut."""
        new_cuts = tuple((link, now) for link in links if not self.is_cut(link))
        return _network(self.links, self.flight, tuple(sorted(self.cuts + new_cuts)), self.unsent)

    def heal(self, *links: Link) -> Network:
        """Repair these links, or every link if none is named."""
        if not links:
            return _network(self.links, self.flight, (), self.unsent)
        remaining_cuts = tuple([(link, since) for link, since in self.cuts if link not in links])
        return _network(self.links, self.flight, remaining_cuts, self.unsent)

    def is_broken(self, link: Link) -> bool:
        """On FIFO links: whether the connection was lost and the sender has not been notified yet."""
        sender, to = link
        for envelope in self.flight:
            # The notice is a message Disconnected, which travels to the sender from the other end.
            if envelope.to == sender and envelope.sender == to and type(envelope.message) is Disconnected:
                return True
        return False


_network = maker(Network)  # a faster constructor for Network
