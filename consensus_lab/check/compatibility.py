"""Which settings of a search go together: the one table of those that do not, each with the reason."""

from __future__ import annotations

from collections.abc import Collection

REDUCTIONS = ("symmetry", "partial order")
ORDERS = ("depth first", "random walks")
PARTLY = ("prune", "commute", "until", "after", *ORDERS)
"""Settings with which a search is not one breadth-first search of all states, from the first step on."""

REFUSED = (
    (("eventually",), (*PARTLY, *REDUCTIONS, "steps"), "it looks for cycles among all states, from the first step on"),
    (REDUCTIONS, (*PARTLY, "engine numpy"), "it needs a breadth-first search in Python, from the first step on"),
    (("symmetry",), ("partial order",), "a search can use one reduction"),
    (
        ("partial order",),
        ("losses", "duplicates", "cuts", "resets"),
        "it delivers messages earlier than they would arrive",
    ),
    (("partial order",), ("network set", "network fifo"), "it works on a bag network only"),
    (ORDERS, ("engine numpy",), "numpy searches whole levels"),
    (("depth first",), ("steps",), "it would miss the states behind one that it first reaches late"),
    (("after",), ("network set",), "all messages sent before would still have to be in flight"),
)
"""Each of the first settings is refused with any of the second, for this reason."""


def refuse_conflicts(used: Collection[str]) -> None:
    """Raise ValueError, with a sentence, if two of these settings do not go together."""
    for ones, others, reason in REFUSED:
        one = next((name for name in ones if name in used), None)
        clashing = [name for name in others if name in used]
        if one and clashing:
            raise ValueError(f"{one} does not go with {', '.join(clashing)}: {reason}")
