"""The real network: messages over TCP, journals on disk, and the host that runs a node with them.

It contains no protocol. The kernel decides what a node may send, and when. `tests/conformance` runs the same tests on
this network and on the simulated one.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from consensus_lab.kernel import node as ports
    from consensus_lab.net.clock import LoopClock
    from consensus_lab.net.journal import Journal
    from consensus_lab.net.tcp_bus import TcpBus

    def fits(bus: TcpBus, clock: LoopClock, journal: Journal) -> tuple[ports.Bus, ports.Clock, ports.Journal]:
        """Lets the type checker compare these classes with the protocols in `kernel.node`."""
        return bus, clock, journal
