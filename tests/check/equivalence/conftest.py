"""Makes the shortcuts of the checker do their work even on the tiny protocols of these tests."""

from typing import Any

import pytest

from consensus_lab.check.engine import parallel, partial_order
from consensus_lab.check.engine.search import PathSearch, RandomWalks
from consensus_lab.check.engine.state_space import Space
from tests.check.equivalence.searches import never_settled


class BlindWalks(RandomWalks):
    """Walks that don't look at the claim."""

    def search(self, space: Space, evaluator: Any, *others: Any, **named: Any) -> PathSearch:
        return super().search(space, never_settled(space), *others, **named)


@pytest.fixture(autouse=True)
def _partial_order_cannot_rely_on_its_walks(monkeypatch: pytest.MonkeyPatch) -> None:
    """The usual walks would find every run before the reduced search began. A few also make wrong predictions."""
    monkeypatch.setattr(partial_order, "FIRST_WALKS", BlindWalks(seed=1, count=5))


@pytest.fixture(autouse=True)
def _workers_share_even_the_smallest_work(monkeypatch: pytest.MonkeyPatch) -> None:
    thresholds = {"FEWEST_QUESTIONS": 8, "FORK_SECONDS": 0, "FORK_SECONDS_PER_BYTE": 0, "LEAST_SAVED_SHARE": 0}
    for name, value in thresholds.items():
        monkeypatch.setattr(parallel, name, value)
