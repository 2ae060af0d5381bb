"""Which fields of each node the screen shows: those that its class names, unless the viewer chose others."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress

from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.display import key_values
from consensus_lab.sim import RuleFailed, World
from consensus_lab.sim.machine import Machine, booted
from consensus_lab.tui.describe import role

MOST_KNOWN = 4096


class NodeFields:
    """The chosen fields, by role: all acceptors show the same."""

    def __init__(self, cast: Cast) -> None:
        self.cast = cast
        self.chosen: dict[str, tuple[str, ...]] = {}
        # By the id of a machine. Each entry keeps its machine alive, so that no other object can get that id.
        self._values: dict[tuple[int, tuple[str, ...]], tuple[Machine, dict[str, str]]] = {}

    def names(self, node: Address) -> tuple[str, ...]:
        """The fields that are shown of a node."""
        process = self.cast.processes[node]
        return self.chosen.get(self.role(node)) or process.key_fields or tuple(process.facts())

    def role(self, node: Address) -> str:
        """Nodes of one role and one class have the same fields."""
        return f"{role(self.cast, node)} {type(self.cast.processes[node]).__name__}"

    def choose(self, node: Address, names: Iterable[str]) -> None:
        """Show these fields of all nodes of this role; none restores the choice of the class."""
        self.chosen[self.role(node)] = tuple(names)

    def values(self, node: Address, world: World) -> dict[str, str]:
        """The chosen fields in short. For a node that is down, those that its disk will restore."""
        machine, names = world.machines[node], self.names(node)
        key = id(machine), names
        if key not in self._values:
            if len(self._values) >= MOST_KNOWN:
                self._values.clear()
            self._values[key] = machine, self._read(node, machine, names)
        return self._values[key][1]

    def _read(self, node: Address, machine: Machine, names: tuple[str, ...]) -> dict[str, str]:
        if machine.node is not None:
            return key_values(machine.node.process, names)
        process = self.cast.fresh(node)
        with suppress(RuleFailed):  # a class that cannot read its journal
            process = booted(node, process, machine.disk.records).process
        first = key_values(self.cast.processes[node], names)
        return {name: value for name, value in key_values(process, names).items() if value != first.get(name)}
