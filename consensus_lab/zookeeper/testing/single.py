"""One server for a test: what `server()` and the fixture `zookeeper` give."""

from __future__ import annotations

from contextlib import suppress

from consensus_lab.zookeeper.serve.faults.child import Down
from consensus_lab.zookeeper.testing.servers import Servers

__tracebackhide__ = True

ONLY = 1  # its number


class Server(Servers):
    """A standalone server. It keeps its tree in memory, so writes do not wait for a disk."""

    def kill(self) -> None:
        """End the server. Its clients cannot connect until `restart`."""
        with self._fault("kill") as control:
            self._save()
            control.kill(ONLY)

    def restart(self) -> None:
        """Start the server again on the same port, with its tree and its sessions. If it runs, it is ended first."""
        with self._fault("restart") as control:
            self._save()
            control.kill(ONLY)
            control.start(ONLY)

    def pause(self) -> None:
        """Freeze the server: its connections stay open, but it does not answer."""
        with self._fault("pause") as control:
            control.pause(ONLY)

    def resume(self) -> None:
        """Let the server go on after `pause`."""
        with self._fault("resume") as control:
            control.resume(ONLY)

    def _save(self) -> None:
        """Let the server stop serving, and write down what a real one would have on its disk."""
        with suppress(Down):
            self._processes.children[ONLY].ask("save")

    def _empty(self, *, changed: bool, new_ports: bool) -> bool:
        child = self._processes.children[ONLY]
        child.start()  # after `kill`
        return bool(child.ask("renew", not new_ports))
