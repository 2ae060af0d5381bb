"""Chooses the server that a client tries next. (Apache: StaticHostProvider.java.)"""

from collections.abc import Sequence

from consensus_lab.zookeeper.client.connect_string import ServerAddress


class HostProvider:
    """A ring of servers: after the last one comes the first one again.

    The caller shuffles the servers once, so that clients are spread over all of them.
    """

    def __init__(self, servers: Sequence[ServerAddress]) -> None:
        self.servers = tuple(servers)
        # The index of the server that was tried last.
        self.current = -1
        # The index of the server that worked last. When `current` comes back to it,
        # the client has gone around the whole ring.
        self.last = -1

    def __len__(self) -> int:
        return len(self.servers)

    def next(self) -> tuple[ServerAddress, bool]:
        """Return the next server, and whether to pause before trying it.

        The client pauses each time it has gone around the whole ring.
        """
        self.current = (self.current + 1) % len(self.servers)
        tried_all = self.current == self.last
        if self.last == -1:
            # No server has worked yet, so the first round begins at the first server.
            self.last = 0
        return self.servers[self.current], tried_all

    def connected(self) -> None:
        """Note that the current server works, so that a new round begins there."""
        self.last = self.current
