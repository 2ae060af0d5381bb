"""Repeats a search until it has kept all that its claims read, and leaves out the claims for which it cannot."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from consensus_lab.check.claims import Always, Claim
from consensus_lab.check.engine.bounds import Bound
from consensus_lab.check.engine.kept import AspectNotKept, Aspects
from consensus_lab.check.engine.search import Progress
from consensus_lab.check.liveness.eventually import Eventually
from consensus_lab.check.verdict import Ruling, Unjudged, Verdict
from consensus_lab.kernel.invariant import Unseen


def judged(
    claim: Claim | Eventually, bound: Bound, search: Callable[[Claim | Eventually, Aspects], Verdict]
) -> Verdict:
    """The verdict of the first search that lacks nothing. It is no proof if a claim was left out."""
    aspects: Aspects = frozenset()
    unjudged: tuple[Unjudged, ...] = ()
    while True:
        try:
            verdict = search(claim, aspects)
        except AspectNotKept as asked:
            aspects |= {asked.aspect}
        except Unseen as unseen:
            invariants = claim.invariants if isinstance(claim, Always) else ()
            others = tuple(each for each in invariants if each is not unseen.claim)
            unjudged += (Unjudged(unseen.name, unseen.sentence),)
            if not isinstance(claim, Always) or len(others) in (0, len(invariants)):
                return Verdict(Ruling.NOT_JUDGED, claim, bound, Progress(), unjudged=unjudged)
            claim = replace(claim, invariants=others)
        else:
            ruling = Ruling.NOT_JUDGED if unjudged and verdict.proved else verdict.ruling
            return replace(verdict, ruling=ruling, unjudged=unjudged)


def delivering_all(bound: Bound, aspects: Aspects) -> Bound:
    """The bound without `skip_ignored`, if a claim would notice messages and timers that stay where they are."""
    noticed = bound.network != "set" and aspects & {"at_rest", "timeouts"}
    return replace(bound, skip_ignored=False) if noticed else bound
