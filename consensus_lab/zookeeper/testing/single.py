"""One server for a test: what `server()` and the fixture `zookeeper` give."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from consensus_lab.zookeeper.serve.faults.arguments import server_of
from consensus_lab.zookeeper.serve.faults.child import Down
from consensus_lab.zookeeper.testing.servers import NOT_AN_ADDRESS, Servers

__tracebackhide__ = True

ONLY = 1  # its number
OF_ENSEMBLES = ("servers", "leader", "followers", "host_of", "partition")


class Server(Servers):
    """A standalone server. It keeps its tree in memory, so writes do not wait for a disk."""

    @property
    def port(self) -> int:
        """The port in `hosts`, for a client that takes host and port apart."""
        return self._processes.client_ports[ONLY]

    if not TYPE_CHECKING:  # a type checker would take every name for an attribute

        def __getattr__(self, name):
            if name not in OF_ENSEMBLES:
                return object.__getattribute__(self, name)
            problem = f"a single server has no {name}: use the fixture zookeeper_ensemble, or ensemble()"
            raise AttributeError(f"{problem}. {NOT_AN_ADDRESS}" if name == "partition" else problem)  # as of a str

    def stop(self, server: int = ONLY) -> None:
        """The same as `kill`: this server has no disk on which the two would differ."""
        self.kill(server)

    def kill(self, server: int = ONLY) -> None:
        """End the server. Its clients cannot connect until `restart`."""
        server_of(server, [ONLY])
        self._demand_effect("kill", ONLY)
        with self._fault("kill") as control:
            self._save()
            control.kill(ONLY)

    def restart(self, server: int = ONLY) -> None:
        """Start the server again on the same port, with its tree and its sessions. If it runs, it is ended first."""
        server_of(server, [ONLY])
        with self._fault("restart") as control:
            self._save()
            control.kill(ONLY)
            control.start(ONLY)

    def pause(self, server: int = ONLY) -> None:
        """Freeze the server: its connections stay open, but it does not answer."""
        server_of(server, [ONLY])
        self._demand_effect("pause", ONLY)
        with self._fault("pause") as control:
            control.pause(ONLY)

    def resume(self, server: int = ONLY) -> None:
        """Let the server go on after `pause`."""
        server_of(server, [ONLY])
        self._demand_effect("resume", ONLY)
        with self._fault("resume") as control:
            control.resume(ONLY)

    def _save(self) -> None:
        """Let the server stop serving, and write down what a real one would have on its disk."""
        self._control.expect_clients_back()
        with suppress(Down):
            self._processes.children[ONLY].ask("save")

    def _empty(self, *, changed: bool, new_ports: bool) -> bool:
        return bool(self._processes.children[ONLY].ask("renew", not new_ports))
