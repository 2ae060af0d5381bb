"""A network partition, as one member of an ensemble sees it: what it sends to the other side is lost.

Every member does the same, so the loss goes in both directions, on the election port and on the quorum port. Not even
the closing of a connection gets through. So each side learns of the partition only by its timeouts.

Until then, a server that is cut off answers reads from its own tree, which is becoming *stale*. A test can make that
time last as long as it likes. The server's ZAB process is then paused, so it sees neither a timeout nor a closed
connection, while the part of the server that answers reads keeps running.
"""

from collections.abc import Callable, Iterable
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.protocols.election.messages import Notification, NotificationTimeout, address_of
from consensus_lab.protocols.zab.messages import InitLimit, ReadTimeout, State
from consensus_lab.zookeeper.serve.ensemble.member import Member
from consensus_lab.zookeeper.serve.faults.reports import Switches


class PartitionedBus:
    """Puts itself between a member's host and its bus, and drops the messages to unreachable servers."""

    def __init__(self, member: Member) -> None:
        self._member = member
        self._bus = member.bus
        self._unreachable: set[Address] = set()
        self._last_dropped_vote: dict[Address, Notification] = {}  # by the server that it was meant for
        self._peers_with_gaps: set[Address] = set()  # the servers that have missed a message on the quorum port
        self._release_process: Callable[[], None] | None = None  # ends the pause of a stale server's process
        # Everything except `send` goes straight to the real bus.
        self.is_node = self._bus.is_node
        self.has_link = self._bus.has_link
        self.told = self._bus.told
        self.open = self._bus.open
        self.close = self._bus.close
        self.abort = self._bus.abort
        self.flush = self._bus.flush
        member.host.bus = self

    def send(self, sender: Address, to: Address, message: Any) -> None:
        """Send a message, unless the receiver is on the other side of the partition. Then note what was dropped."""
        if to not in self._unreachable:
            self._bus.send(sender, to, message)
        elif type(message) is Notification:
            self._last_dropped_vote[to] = message
        else:
            self._peers_with_gaps.add(to)

    def switch(self, switches: Switches) -> None:
        """Drop all messages to the unreachable servers from now on, and heal the links to all others."""
        self._set_stale(switches.stale)
        was_unreachable = self._unreachable
        self._unreachable = {address_of(server) for server in switches.unreachable}
        for peer in sorted(was_unreachable - self._unreachable):
            # TCP never skips a message, so a connection that has lost one must not continue.
            if peer in self._peers_with_gaps:
                self._hang_up_on(peer)
                self._peers_with_gaps.discard(peer)
            # The last vote arrives late, as if TCP had retransmitted it. That matters, because a server that has been
            # alone for a long time repeats its vote only once a minute.
            if peer in self._last_dropped_vote:
                self._bus.send(self._bus.me, peer, self._last_dropped_vote.pop(peer))

    def _set_stale(self, is_stale: bool) -> None:
        """Pause the ZAB process, so that it does not notice the partition, or let it continue."""
        if is_stale and self._release_process is None:
            self._release_process = self._member.host.hold_until_released()
        elif not is_stale and self._release_process is not None:
            self._release_process()
            self._release_process = None

    def give_up_on(self, silent_servers: Iterable[int]) -> None:
        """Close the connections to these servers now, instead of waiting for syncLimit."""
        for server in silent_servers:
            self._hang_up_on(address_of(server))

    def _hang_up_on(self, peer: Address) -> None:
        connection = self._bus.connection_to(peer)
        if connection is not None:
            connection.hang_up()

    def lose_patience(self) -> None:
        """Make a server that is still electing or joining a leader time out now, so that it votes again."""
        member = self._member
        if member.running and not member.read_only:  # it serves clients under a leader, so it waits for nothing
            return
        timeout_by_state = {State.LOOKING: NotificationTimeout(), State.LEADING: InitLimit()}
        timeout = timeout_by_state.get(member.process.state, ReadTimeout())
        member.host.deliver(member.host.me, timeout)

    @property
    def leader(self) -> int | None:
        """The number of this server's leader, which may be the server itself, or None if it has no leader."""
        process = self._member.process
        if process.state is State.LEADING:
            return self._member.server_id
        if not process.leader:
            return None
        return int(process.leader[1:])  # the address "n2" belongs to server 2
