"""Runs the process of a replicated log on real sockets, with two switches: one cuts its links, one slows its timers."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from consensus_lab.kernel import Address, Process
from consensus_lab.language.sentences import tr
from consensus_lab.net.clock import LoopClock
from consensus_lab.net.errors import TooLongError
from consensus_lab.net.events import Decided, Event, Noted, Report
from consensus_lab.net.framing import LONGEST
from consensus_lab.net.host import Disk, Host
from consensus_lab.net.tcp_bus import TcpBus, TcpNetwork


class LogBus(TcpBus):
    """A bus whose links can be cut, and which outlives a message that is too long. `warn` is told of that."""

    def __init__(self, me: Address, network: TcpNetwork, report: Report, warn: Callable[[str], None]) -> None:
        super().__init__(me, network, report=report)
        self._unreachable: set[Address] = set()
        self._warn = warn

    def cut(self, unreachable: Iterable[Address]) -> None:
        """Cut the links to these servers, and heal all others.

        A cut is silent, like a pulled cable: nothing passes, and nobody is told. When it heals, the connections are
        closed and made again, because a FIFO link may not go on after a gap.
        """
        before, self._unreachable = self._unreachable, set(unreachable)
        for peer in sorted(before - self._unreachable):
            self._lose(self.links[peer])

    def is_connected(self, peer: Address) -> bool:
        """Whether a message to this server would leave now."""
        return self.links[peer].connection is not None

    def received(self, peer: Address, messages: Iterable[Any]) -> None:
        if peer not in self._unreachable:
            super().received(peer, messages)

    def send(self, sender: Address, to: Address, message: Any) -> None:
        """Put a message on its link. One that is too long is lost with its connection, as any message may be."""
        if to in self._unreachable:
            return
        try:
            super().send(sender, to, message)
        except TooLongError:
            warning = tr(
                "{server} cannot send {message} to {peer}: a message may have at most {most} MB. It is lost with its "
                "connection. Send a long log in parts.",
                server=self.me,
                message=type(message).__name__,
                peer=to,
                most=LONGEST >> 20,
            )
            self._warn(warning)
            self._lose(self.links[to])


class SlowedClock(LoopClock):
    """Each timer runs `slowed` times as long as its rule asks for."""

    slowed = 1.0

    def arm(self, owner: Address, timer: Any, low: float, high: float) -> None:
        super().arm(owner, timer, low * self.slowed, high * self.slowed)


class LogHost(Host):
    """A host with such a clock. It reports only decisions and notes: an event for each step would cost too much."""

    def __init__(self, process: Process, bus: LogBus, journal: Disk, hear: Report) -> None:
        super().__init__(bus.me, process, bus, journal)
        self._clock = self.clock = SlowedClock(lambda ring: self.deliver(self.me, ring))
        self._hear = hear

    def _tell(self, event: Callable[..., Event], *facts: Any) -> None:
        if event is Decided or event is Noted:
            self._hear(event(self.me, *facts))
