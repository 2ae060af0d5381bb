"""Reads the goals of `check --eventually` and `check --blocked`.

``decided`` fits every protocol. Any other goal is a claim as in a scenario, such as ``l1 decided red``.
"""

from __future__ import annotations

from consensus_lab.check.claims import Quiescent
from consensus_lab.check.liveness import Eventually, Fairness, everyone_decides
from consensus_lab.kernel import Cast, Invariant
from consensus_lab.scenarios.claims import BadClaim, read_claim
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.sim import World

DECIDED = "decided"
FORMS = (DECIDED, "NODE decided [VALUE]", "NODE.FIELD = VALUE", "at rest", "not GOAL")
UNSEEN = ("quiet", "violated", "up", "down")
"""Words of claims that a search of goals cannot check."""


def read_goal(text: str, cast: Cast) -> Invariant:
    """A goal of this cast. Raises BadInput for another text, and for an unknown node or field."""
    if text.strip() == DECIDED:
        return goal_of_all(cast)
    try:
        claim = read_claim(text)
        claim.holds(World.of(cast))
    except BadClaim as error:
        raise BadInput(f"--eventually: {error}; or {DECIDED}") from None
    if set(UNSEEN) & set(text.split()):
        raise BadInput(f"--eventually {text!r}: a goal is one of {' | '.join(FORMS)}")
    return Invariant("GOAL", claim.text, lambda view: None if claim.holds(view) else "it is false")


def goal_of_all(cast: Cast) -> Invariant:
    """Every node that is up has decided. Raises BadInput if no node ever decides."""
    try:
        return everyone_decides(cast)
    except ValueError as error:
        raise BadInput(f"{error}; a goal is one of {' | '.join(FORMS[1:])}") from None


def eventually(text: str, fairness: Fairness, cast: Cast) -> Eventually:
    """Every fair run reaches this goal."""
    return Eventually(read_goal(text, cast), fairness)


def never_blocked(cast: Cast) -> Quiescent:
    """No node that is up is undecided when nothing more can happen."""
    return Quiescent((goal_of_all(cast),))
