"""The invariants of single-decree consensus.

They must work for any user's server. So they read only the decisions, and never a field
of a process or a record.
"""

from itertools import pairwise

from consensus_lab.kernel import Cast, View, invariant
from consensus_lab.kernel.notation import render

COLORS = ("red", "blue", "green", "teal", "pink")
"""The values of a cast's first five proposals, unless it names others."""


def proposed_values(cast: Cast) -> tuple[str, ...]:
    """Return the values that the clients of a cast propose.

    A free board has no list of requests, so the values come from the parameters.
    """
    proposal_count = len(cast.parameters.get("proposers", ())) or 2
    return tuple(cast.parameters.get("values") or COLORS[:proposal_count])


@invariant("AGREEMENT", "all servers decide the same value, and none changes its mind")
def agreement(view: View) -> str | None:
    for (node, value), (other, other_value) in pairwise(view.decisions):
        if value == other_value:
            continue
        first = render(value)
        second = render(other_value)
        if node == other:
            return f"Reversed decision: {node} has decided {first}, and then {second}"
        return (
            f"Disagreement: {node} has decided {first}, "
            f"and {other} has decided {second}"
        )
    return None


@invariant(
    "VALIDITY", "a server decides only a proposed value", failure="Invented value"
)
def validity(view: View) -> str | None:
    proposed = proposed_values(view.cast)
    for node, value in view.decisions:
        if value not in proposed:
            values = ", ".join(proposed)
            return (
                f"{node} has decided {render(value)}, "
                f"but this run's values are {values}"
            )
    return None


INVARIANTS = (validity, agreement)
