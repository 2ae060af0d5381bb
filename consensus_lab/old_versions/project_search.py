"""A check that the tests in the project folders of earlier releases call."""

from consensus_lab.check.fuzz.adversary import GuidedSearch
from consensus_lab.check.fuzz.search import Ask, BaseSearch
from consensus_lab.check.fuzz.strategies import Adversary
from consensus_lab.grading.projects.runs import survives
from consensus_lab.kernel import Cast


def survives_search(cast: Cast, ask: Ask, steps: int, *, seed: int = 1, kind: type[BaseSearch] = GuidedSearch) -> None:
    """The same as `survives` with the strategy `Adversary`."""
    __tracebackhide__ = True
    survives(cast, Adversary(kind, ask, steps, seed))
