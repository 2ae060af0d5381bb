"""An ensemble for a test: what `ensemble()` and the fixture `zookeeper_ensemble` give."""

from __future__ import annotations

from collections.abc import Iterable

from consensus_lab.zookeeper.serve.faults.arguments import FaultError, server_of
from consensus_lab.zookeeper.testing.ports import HOST
from consensus_lab.zookeeper.testing.servers import Servers

__tracebackhide__ = True


class Ensemble(Servers):
    """Servers with the numbers 1, 2, 3 and so on. After a fault, those that have a majority already have a leader."""

    @property
    def servers(self) -> list[int]:
        """The numbers of all servers, also of those that are down."""
        return list(self._processes.children)

    @property
    def leader(self) -> int:
        """The number of the leader. Waits for an election to end. Raises FaultError if no majority can hold one."""
        self._control.settle()
        leader = self._control.leader()
        if leader is None:
            raise FaultError(
                f"there is no leader, because there is no quorum: {self._outages()}. A leader needs "
                f"{len(self.servers) // 2 + 1} of the {len(self.servers)} servers; call restart, resume or heal"
            )
        return leader

    @property
    def followers(self) -> list[int]:
        """The numbers of the servers that follow the leader now. Without a quorum there are none."""
        self._control.settle()
        return [sid for sid, state in self._control.states().items() if state.mode == "follower"]

    def host_of(self, server: int) -> str:
        """The address of one server, for a client that shall use no other."""
        return f"{HOST}:{self._processes.client_ports[server_of(server, self.servers)]}"

    def kill(self, server: int) -> None:
        """End a server at once, as kill -9 does. Its data stays for `restart`."""
        with self._fault("kill", server) as control:
            control.kill(server)

    def restart(self, server: int) -> None:
        """Start a server again on the same ports, with its data. If it runs, it is shut down first."""
        with self._fault("restart", server) as control:
            control.restart(server)

    def pause(self, server: int) -> None:
        """Freeze a server, as a long garbage collection would: its connections stay open, but it does not answer."""
        with self._fault("pause", server) as control:
            control.pause(server)

    def resume(self, server: int) -> None:
        """Let a server go on after `pause`."""
        with self._fault("resume", server) as control:
            control.resume(server)

    def partition(self, *sides: int | Iterable[int]) -> None:
        """Let servers reach only those on their own side, until `heal`. Clients still reach every server.

        `partition([1], [2, 3])` names both sides. The servers that are not named form one more side, so
        `partition(zookeeper.leader)` cuts off the leader.
        """
        with self._fault("partition", *sides) as control:
            control.partition(*sides)

    def _outages(self) -> str:
        """Say which servers are missing, and why."""
        children = self._processes.children.items()
        told = [
            f"server {sid} is {'paused' if it.runs else 'down'}" for sid, it in children if it.paused or not it.runs
        ]
        if self._control.sides:
            told.append(f"the partition has the sides {' and '.join(map(str, self._control.sides))}")
        return ", ".join(told)

    def _empty(self, *, changed: bool, new_ports: bool) -> bool:
        """Give each server an empty tree at the same zxid. The leader stays, so no election is waited for.

        That is safe only while no transaction is under way. So first all servers turn their clients away, and each
        applies all up to the leader's last one. No server takes clients again before all have their new tree.
        """
        processes, control = self._processes, self._control
        if changed or processes.settings.get("reconfigEnabled", "false").lower() != "false":
            return False
        children = processes.children.values()
        for child in children:
            child.start()
        control.settle()
        last = max(child.ask("close_doors") for child in children)
        if not last or not all(child.ask("empty_at", last) for child in children):
            return False
        return all(child.ask("open_doors", processes.client_ports[sid]) for sid, child in processes.children.items())
