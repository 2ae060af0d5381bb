"""A cluster whose nodes can be killed and started again."""

from consensus_lab.kernel import Address, Cast
from consensus_lab.net.events import Event, Report, silent
from consensus_lab.net.on_tcp.cluster import Cluster


class KillingCluster(Cluster):
    """`events` are all that its nodes have reported."""

    def __init__(self, cast: Cast, *, watch: Report = silent) -> None:
        self.events: list[Event] = []
        super().__init__(cast, watch=lambda event: (self.events.append(event), watch(event)))

    def kill(self, address: Address) -> None:
        """kill -9. Records that are not on disk are lost."""
        self._nodes[address].may_end = True
        self._nodes[address].process.kill()
        self.await_end(address)

    def await_end(self, address: Address) -> int:
        """Wait until this node ends by itself, and return its exit code (negative: the signal that ended it)."""
        role = self._nodes[address]
        role.may_end = True
        self.wait_for(lambda: role.process.poll() is not None, f"{address} ends")
        if address in self._callers:
            self._callers.pop(address).close()
        return role.wait()
