"""A goal for every protocol: all nodes decide. The nodes that must decide are those that do in runs without faults."""

from __future__ import annotations

from consensus_lab.kernel import Cast, Invariant, View
from consensus_lab.sim.pickers import deciders


def everyone_decides(cast: Cast) -> Invariant:
    """Every node that is up has decided. Raises ValueError if no node decides in a run without faults."""
    players = deciders(cast)
    if not players:
        raise ValueError(f"no node of {cast.protocol} decides in a run without faults: name another goal")

    def check(view: View) -> str | None:
        waiting = (players & view.processes.keys()) - {decision.node for decision in view.decisions}
        return f"{min(waiting)} is undecided" if waiting else None

    among = (
        "" if len(players) == len(cast.addresses) else f"of {', '.join(me for me in cast.addresses if me in players)}, "
    )
    return Invariant("DECIDED", f"{among}every node that is up has decided", check)
