"""Claims that the cast of two-phase commit does not make, and that some wrong answers break."""

from __future__ import annotations

from consensus_lab.kernel import View, invariant
from consensus_lab.protocols.two_phase_commit.messages import State
from consensus_lab.protocols.two_phase_commit.participant import Participant

DECIDED = (State.COMMIT, State.ABORT)


def participants(view: View) -> dict[str, Participant]:
    return {address: p for address, p in view.processes.items() if isinstance(p, Participant)}


@invariant("LOCKED", "a participant in doubt keeps its resource locked")
def locked(view: View) -> str | None:
    free = (address for address, p in participants(view).items() if p.state is State.READY and p.lock is None)
    return next((f"{address} has voted yes, and its resource is not locked" for address in free), None)


@invariant("UNDONE", "an abort restores the value from before the transaction")
def undone(view: View) -> str | None:  # for three-phase commit, too
    changed = (a for a, p in view.processes.items() if getattr(p, "value", "old") != "old" and p.state.name == "ABORT")
    return next((f"{address} has aborted and lacks the old value" for address in changed), None)


@invariant("AC5", "when all nodes are up, every participant decides, and the coordinator hears of it")
def everyone_decides(view: View) -> str | None:
    if len(view.processes) < len(view.cast.addresses):
        return None
    waiting = [address for address, p in participants(view).items() if p.state not in DECIDED]
    waiting += ["coordinator"] if view.processes["coordinator"].state in (State.WAIT, *DECIDED) else []
    return f"{waiting[0]} stays {view.processes[waiting[0]].state.name}" if waiting else None
