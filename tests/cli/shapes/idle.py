"""Nodes without any rule: nothing ever happens."""

from dataclasses import dataclass

from consensus_lab.kernel import Cast, Process, invariant


@dataclass
class Stone(Process):
    moss: int = 0


@dataclass
class Wrong(Stone):
    moss: int = 1


@invariant("CLAIM", "no stone has moss")
def bare(view):
    return next((f"{name} has moss" for name, stone in view.processes.items() if stone.moss), None)


def cast(node: type[Stone] | None = None) -> Cast:
    return Cast("stones", {name: (node or Stone)() for name in "ab"}, invariants=(bare,))
