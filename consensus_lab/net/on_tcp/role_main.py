"""The program that runs one node: ``python -m consensus_lab.net.on_tcp.role_main --protocol ... --me p1 ...``.

It reports events on standard output as JSON lines (`net.events`), and errors on standard error with exit code 1. It
stops on SIGTERM, on SIGINT, and when its standard input closes, so it never outlives the process that started it.
"""

import argparse
import io
import sys
from contextlib import redirect_stdout, suppress
from pathlib import Path

from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.net.codec import Codec
from consensus_lab.net.errors import NetError
from consensus_lab.net.events import Event, Noted, Report, to_line
from consensus_lab.net.host import Host
from consensus_lab.net.journal import Journal
from consensus_lab.net.platforms import event_loop
from consensus_lab.net.platforms.processes import follow_input, has_live_input
from consensus_lab.net.tcp_bus import TcpBus, TcpNetwork
from consensus_lab.plugins.catalogue import make_cast, words_on_the_wire


def main() -> int:
    """Run one node until it is stopped. The exit code is 0 then, 1 if the node fails, and 2 for invalid options."""
    parser = argparse.ArgumentParser(prog="consensus_lab.net.on_tcp.role_main", description=__doc__)
    parser.add_argument("--protocol", required=True)
    parser.add_argument("--cast", default="", help="as in a trace: participants=2, variant=cooperative")
    parser.add_argument("--me", required=True, help="the address of this node")
    parser.add_argument("--ports", required=True, type=read_ports, help="coordinator=4001,p1=4002")
    parser.add_argument("--data", required=True, type=Path, help="the directory of the journals")
    options = parser.parse_args()
    try:
        cast = make_cast(options.protocol, read_parameters(options.cast))
        network = network_of(cast, dict(options.ports))
    except ValueError as error:
        print(error, file=sys.stderr)
        return 2
    event_loop.tune_interpreter()
    try:
        event_loop.run_on(event_loop.plain_loop, run_node(cast, options.me, network, options.data))
    except NetError as error:
        print(error, file=sys.stderr)
        return 1
    return 0


def read_ports(text: str) -> list[tuple[str, int]]:
    """Parse a list of ports, such as ``coordinator=4001,p1=4002``. Raises ValueError."""
    return [(address, int(port)) for address, port in read_parameters(text)]


def network_of(cast: Cast, ports: dict[str, int]) -> TcpNetwork:
    """Describe what all nodes of this cast must agree on: the protocol, the links, the message format and the ports."""
    message_classes = words_on_the_wire(cast)  # by their names
    return TcpNetwork(cast.protocol, cast.links, Codec(message_classes), ports)


class PrintsAsNotes(io.TextIOBase):
    """Stands in for standard output, which is reserved for events. Each line that a rule prints becomes a note."""

    def __init__(self, me: Address, report: Report) -> None:
        self._me = me
        self._report = report
        self._partial_line = ""

    def write(self, text: str) -> int:
        *lines, self._partial_line = (self._partial_line + text).split("\n")
        for line in lines:
            self._report(Noted(self._me, line))
        return len(text)


async def run_node(cast: Cast, me: str, network: TcpNetwork, data: Path) -> None:
    """Run the node with the address `me` until it is told to stop. Raises NetError if it fails."""
    output = sys.stdout.buffer  # the real standard output, before it is redirected below

    def report(event: Event) -> None:
        with suppress(OSError):  # the cluster has ended, so our standard input is about to close as well
            output.write(to_line(event, network.codec))
            output.flush()

    journal = Journal(data / f"{me}.journal", network.codec)
    bus = TcpBus(me, network, report=report)
    host = Host(me, cast.fresh(me), bus, journal, report)  # `fresh` makes the process in its initial state
    event_loop.on_stop_signals(host.stop)
    # A node that a person has started in the background has no input, and must not take that for a signal to stop.
    if has_live_input():
        follow_input(on_end=event_loop.from_any_thread(host.stop))
    with redirect_stdout(PrintsAsNotes(me, report)):
        await host.run()


if __name__ == "__main__":
    sys.exit(main())
