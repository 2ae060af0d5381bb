"""What primary-backup replication guarantees."""

from consensus_lab.kernel import View, invariant


@invariant("DURABLE", "a decided value is on every disk")
def durable(view: View) -> str | None:
    for decision in view.decisions:
        for node in view.cast.addresses:
            if [record.value for record in view.journal(node)][-1:] != [decision.value.value]:
                return f"{node} has no copy of the value"
    return None


@invariant("FINISHED", "once all failures are repaired, a value on the primary's disk is decided")
def finished(view: View) -> str | None:
    return "the primary still waits for a backup" if view.journal("primary") and not view.decisions else None


INVARIANTS = (durable,)
