"""An ensemble for a test: what `ensemble()` and the fixture `zookeeper_ensemble` give."""

from __future__ import annotations

from collections.abc import Iterable

from consensus_lab.net.ports import HOST
from consensus_lab.zookeeper.serve.faults.arguments import FaultError, server_of, sides_of
from consensus_lab.zookeeper.testing.servers import NOT_AN_ADDRESS, Servers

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
        while (leader := self._control.leader()) is None:
            self._control.demand_quorum("there is no leader")
            self._control.settle()
        return leader

    @property
    def followers(self) -> list[int]:
        """The numbers of the servers that follow the leader now. Without a quorum there are none."""
        self._control.settle()
        return [sid for sid, state in self._control.states().items() if state.mode == "follower"]

    def host_of(self, server: int | str) -> str:
        """The address of one server, for a client that shall use no other."""
        return f"{HOST}:{self._processes.client_ports[self._number(server)]}"

    def kill(self, server: int | str) -> None:
        """End a server at once, as kill -9 does. Its data stays for `restart`."""
        server = self._number(server)
        self._demand_effect("kill", server)
        with self._fault("kill", server) as control:
            control.kill(server)

    def stop(self, server: int | str) -> None:
        """Shut a server down cleanly. Its data stays for `restart`."""
        server = self._number(server)
        self._demand_effect("stop", server)
        with self._fault("stop", server) as control:
            control.stop(server)

    def restart(self, server: int | str) -> None:
        """Start a server again on the same ports, with its data. If it runs, it is shut down first."""
        server = self._to_bring_back("restart", server)
        with self._fault("restart", server) as control:
            control.restart(server)

    def pause(self, server: int | str) -> None:
        """Freeze a server, as a long garbage collection would: its connections stay open, but it does not answer."""
        server = self._number(server)
        self._demand_effect("pause", server)
        with self._fault("pause", server) as control:
            control.pause(server)

    def resume(self, server: int | str) -> None:
        """Let a server go on after `pause`."""
        server = self._to_bring_back("resume", server)
        self._demand_effect("resume", server)
        with self._fault("resume", server) as control:
            control.resume(server)

    def partition(self, *sides: int | str | Iterable[int]) -> None:
        """Let servers reach only those on their own side, until `heal`. Clients still reach every server.

        `partition([1], [2, 3])` names both sides. The servers that are not named form one more side, so
        `partition(zookeeper.leader)` cuts off the leader.
        """
        if sides == ("/",):  # a client takes this object for a text, and looks for its chroot
            raise FaultError(f"'/' is not the number of a server. {NOT_AN_ADDRESS}")
        sides = tuple(self._number(side) if isinstance(side, str) else side for side in sides)
        with self._fault("partition", *sides) as control:
            groups = sides_of(sides, self.servers)
            if sorted(groups) == sorted(control.sides):
                raise FaultError("the partition has these sides already")
            control.partition(*groups)

    def _to_bring_back(self, call: str, server: object) -> int:
        """After `kill("leader")` the word means another server, and the old leader would stay away unnoticed."""
        if server == "leader" and (absent := self._absent()):
            sid = next(sid for sid, it in self._processes.children.items() if it.paused or not it.runs)
            raise FaultError(f'"leader" is the server that leads now, and {absent}. Give a number, as in {call}({sid})')
        return self._number(server)

    def _number(self, server: object) -> int:
        """The number of a server, which may be given as "leader"."""
        return self.leader if server == "leader" else server_of(server, self.servers)

    def _empty(self, *, changed: bool, new_ports: bool) -> bool:
        """Give each server an empty tree at the same zxid. The leader stays, so no election is waited for.

        That is safe only while no transaction is under way. So first all servers turn their clients away, and each
        applies all up to the leader's last one. No server takes clients again before all have their new tree.
        """
        processes, control = self._processes, self._control
        if changed or processes.settings.get("reconfigEnabled", "false").lower() != "false":
            return False
        children = processes.children.values()
        control.settle()
        last = max(child.ask("close_doors") for child in children)
        if not last or not all(child.ask("empty_at", last) for child in children):
            return False
        return all(child.ask("open_doors", processes.client_ports[sid]) for sid, child in processes.children.items())
