"""Checks a claim in the states of a search, once for all states that look the same to it."""

from __future__ import annotations

from collections.abc import Sequence

from consensus_lab.check.claims import Always, Claim, Predicate, Sometimes
from consensus_lab.check.engine.kept import Aspects
from consensus_lab.check.engine.observed_state import ObservedState
from consensus_lab.check.engine.state_space import Space
from consensus_lab.check.engine.state_view import Sees, StateViewer


class ClaimEvaluator:
    """Checks one claim. Raises AspectNotKept if the claim reads something that the search does not keep."""

    def __init__(
        self,
        space: Space,
        claim: Claim,
        aspects: Aspects = frozenset(),
        prune: Predicate | None = None,
        sees: Sees | None = None,
        *,
        learns: bool = False,
    ) -> None:
        """`learns`: ask once about states that the claim cannot tell apart. Not for searches that call `visible`."""
        self.space = space
        self.claim = claim
        self.prune = prune
        self.viewer = StateViewer(space, aspects, sees)
        self._seen: set[int] = set()  # visible parts, before `representative`
        self._settling: dict[int, bool] = {}  # by visible part
        self._pruned: dict[int, bool] = {}
        self._observed = ObservedState(self.viewer, claim.invariants) if isinstance(claim, Always) else None
        if learns and self._observed and not (prune or sees):
            self.viewer.learn(self._observed.look)

    @property
    def mask(self) -> int:
        """The part of a state that claims can see."""
        return self.viewer.mask

    @property
    def shows_rest(self) -> bool:
        """Whether claims read, too, if anything is in flight."""
        return "at_rest" in self.viewer.aspects

    def representative(self, visible: int, *nodes: int) -> int:
        """The first known visible part that looks the same to claims. With `nodes`: of these nodes only."""
        return self.viewer.representative(visible, *nodes)

    def visible(self, state: int) -> int:
        """The part of this state that claims can see, for all states that look the same."""
        return self.viewer.representative(self.viewer.visible(state))

    def settles(self, visible: int) -> bool:
        """Whether a state with this visible part settles the claim, if states of its kind count."""
        if visible not in self._settling:
            if self._observed is not None:
                self._settling[visible] = self._observed.violates(visible)
            else:
                assert isinstance(self.claim, Sometimes)
                self._settling[visible] = self._is_so(self.claim.goal, visible)
        return self._settling[visible]

    def prunes(self, visible: int) -> bool:
        """Whether the search need not go on from a state with this visible part."""
        assert self.prune is not None
        if visible not in self._pruned:
            self._pruned[visible] = self._is_so(self.prune, visible)
        return self._pruned[visible]

    def _is_so(self, predicate: Predicate, visible: int) -> bool:
        return self.viewer.answer(visible, lambda view: bool(predicate(view)), predicate)

    @property
    def version(self) -> int:
        """Changes when the claim reads something new. Then states that looked the same may not do so any more."""
        return self.viewer.version

    def decides(self, state: int) -> bool:
        """Whether this state settles the claim."""
        while True:
            version, settles = self.version, self.settles(self.visible(state))
            if version == self.version:
                return settles and (not self.claim.when_quiescent or self.space.quiescent(state))

    def first_decisive(self, states: Sequence[int]) -> int | None:
        """The first of these states that settles the claim."""
        if self._any_settles(states) or self.claim.when_quiescent:
            return next((state for state in states if self.decides(state)), None)
        return None

    def _any_settles(self, states: Sequence[int]) -> bool:
        while True:
            version, known = self.version, self._seen
            fresh = [visible for visible in self.viewer.distinct(states) if visible not in known]
            settled = [self.settles(self.viewer.representative(visible)) for visible in fresh]
            if version == self.version:
                known.update(fresh)
                return any(settled)

    def expandable(self, states: list[int]) -> list[int]:
        """The states that are not pruned."""
        return [state for state in states if not self.prunes(self.visible(state))] if self.prune else states
