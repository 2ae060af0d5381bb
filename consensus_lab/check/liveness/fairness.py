"""Fairness: the steps that an endless run must take at some time. Without fairness, no step ever has to happen.

An obligation is something that a fair run must do at some time if it can do it all the time (weak fairness). A strong
obligation must be met even if that is possible only now and then (strong fairness). Obligations are about messages,
that they arrive, or about nodes, that they act. Timers and disk writes count as messages.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Literal, get_args

from consensus_lab.check.engine.bounds import Bound
from consensus_lab.check.engine.cached_moves import CachedMove
from consensus_lab.sim import Deliver, Fire, Submit, Sync

Fairness = Literal["none", "message", "node", "both"]
FAIRNESS: tuple[str, ...] = get_args(Fairness)

HOW_FAIR = {
    "none": "for any schedule, as long as something happens",
    "message": "if every message, timer and disk write arrives in the end",
    "node": "if every node that can act does so in the end",
    "both": "if everything arrives in the end, and every node that can act does so",
}

Obligation = str


def obligations(moves: Iterable[CachedMove], fairness: Fairness) -> set[Obligation]:
    """The obligations that these moves can meet."""
    return {obligation for move in moves for obligation in fulfilled_by(move, fairness)}


def fulfilled_by(move: CachedMove, fairness: Fairness) -> Iterator[Obligation]:
    """The obligations that this move meets."""
    if isinstance(move.choice, Deliver | Submit | Sync | Fire):  # no fault or repair has to happen
        if fairness in ("message", "both"):
            yield str(move.choice)
        if fairness in ("node", "both"):
            yield f"{move.choice.actor} acts"


def strong_obligations(moves: Iterable[CachedMove], fairness: Fairness, bound: Bound) -> set[Obligation]:
    """The obligations that must be met although they can be met only now and then: that late timers fire."""
    late = [move for move in moves if isinstance(move.choice, Fire)] if bound.timers == "late" else []
    return obligations(late, fairness) if fairness in ("message", "both") else set()
