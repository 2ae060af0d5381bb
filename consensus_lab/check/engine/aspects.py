"""What a search tracks for its invariants beyond the nodes, and how it notices that one of them needs more.

Every aspect of a run that a search tracks makes more states differ. So it begins with the least: processes, journals,
and each node's own decisions. A view that is asked for more never answers with a substitute. It raises
`AspectNotTracked`, and the search begins again and tracks that, too. If no search of this kind can track it, the view
raises `kernel.Unseen`, and the invariant is not judged.

Two things cannot be noticed when they are read, because the view does return something: the number of timeouts, which
stops at a limit (`AtLeast`), and `decisions`, which are sorted by node and lack repetitions (`try_other_decisions`).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from math import factorial, prod
from typing import Any, Literal, NoReturn, TypeVar

from consensus_lab.kernel import Address, Decision, View
from consensus_lab.kernel.cast import SHIPPED
from consensus_lab.kernel.invariant import Commute, Unseen

T = TypeVar("T")
MOST_TIMEOUTS = 32
"""A search without a bound on timeouts counts them up to this number, if an invariant needs it."""
MOST_ORDERS = 4
"""After this many different `commute` functions the whole order is tracked: code may make a new one each time."""
MOST_INTERLEAVINGS = 720
"""`try_other_decisions` tries every order of the decisions if there are at most so many: those of six nodes."""
REPETITIONS = (2, 9)
"""How often `try_other_decisions` repeats each decision."""


@dataclass(frozen=True)
class Ordered:
    """The order of decisions, except between those that commute."""

    commute: Commute


@dataclass(frozen=True)
class Counted:
    """The number of timeouts, up to this number."""

    most: int


def never(one: Decision, other: Decision) -> bool:
    """No two decisions may change places."""
    return False


Aspect = Literal["at_rest", "faults", "timeouts", "repeats"] | Ordered | Counted
Aspects = frozenset[Aspect]
WHOLE_ORDER = Ordered(never)


class AspectNotTracked(BaseException):
    """An invariant reads something that the search did not track. Only the search sees this: it begins again."""

    def __init__(self, aspect: Aspect) -> None:
        self.aspect = aspect


def orders_in(aspects: Aspects) -> list[Commute]:
    """The functions that say which decisions may change places, for the invariants that read their order."""
    return [aspect.commute for aspect in aspects if isinstance(aspect, Ordered)]


def all_of(orders: Sequence[Commute]) -> Commute:
    """Two decisions may change places only if all of these allow it."""
    return lambda one, other: all(commute(one, other) for commute in orders)


def timeouts_in(aspects: Aspects) -> int:
    """Up to which number timeouts must be counted."""
    return max([int("timeouts" in aspects), *(aspect.most for aspect in aspects if isinstance(aspect, Counted))])


class AtLeast:
    """A number of timeouts of which only the least value is known. `before` of them fired before the search began."""

    def __init__(self, least: int, before: int) -> None:
        self._least = least
        self._before = before

    def _reaches(self, number: Any) -> bool:
        """True if it is at least this number. Raises if that is not known."""
        if number <= self._least:
            return True
        if number - self._before > MOST_TIMEOUTS:
            self._refuse()
        raise AspectNotTracked(Counted(-int(-number // 1) - self._before))

    def _refuse(self, *_: object) -> NoReturn:
        raise Unseen("the exact number of timeouts", "give --timeouts, or use fuzz")

    def __bool__(self) -> bool:
        return True

    def __ge__(self, number: float) -> bool:
        return self._reaches(number)

    def __gt__(self, number: float) -> bool:
        return self._reaches(number // 1 + 1)

    def __lt__(self, number: float) -> bool:
        return not self >= number

    def __le__(self, number: float) -> bool:
        return not self > number

    def __eq__(self, number: object) -> bool:
        return not self > number if isinstance(number, int | float) else self._refuse()

    def __format__(self, _: str) -> str:
        return repr(self)

    def __repr__(self) -> str:
        return f"{self._least} or more"

    __hash__ = __index__ = __int__ = __float__ = __neg__ = __abs__ = __pow__ = __and__ = _refuse
    __add__ = __radd__ = __sub__ = __rsub__ = __mul__ = __rmul__ = __mod__ = __rmod__ = _refuse
    __floordiv__ = __rfloordiv__ = __truediv__ = __rtruediv__ = _refuse


def is_shipped(check: object) -> bool:
    """Whether an invariant is one of this package, which reads the order between nodes only from the chronicle."""
    return str(getattr(check, "__module__", "")).startswith(SHIPPED)


class Rearranged:
    """A view with other decisions. `depends(summary, about)`: whether a summary may read the decisions."""

    def __init__(self, view: View, decisions: Sequence[Decision], depends: Callable[..., bool]) -> None:
        self._view = view
        self._depends = depends
        self.decisions = decisions

    def derive(self, summary: Callable[..., T], *about: Hashable) -> T:
        return summary(self, *about) if self._depends(summary, about) else self._view.derive(summary, *about)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._view, name)


def try_other_decisions(
    view: View,
    question: Callable[[Any], bool],
    answer: bool,
    lacking: Sequence[Aspect],
    depends: Callable[..., bool] = lambda *_: True,
) -> None:
    """Raise AspectNotTracked if `question` has another answer when the decisions are repeated or in another order.

    A `World` has all decisions in the order of time, so a user's invariant may count them or compare their places
    without asking for the chronicle. It is enough that one other sequence changes the answer: whether a run can have
    it, the next search shows. All orders are tried. Repetitions have no end, so only a few are, and a verdict says so
    if the search has dropped any (`repeats_left_out`).
    """
    decisions = list(view.decisions)
    for aspect in lacking:
        others = _repeated(decisions) if aspect == "repeats" else _reordered(decisions)
        if any(question(Rearranged(view, other, depends)) != answer for other in others):
            raise AspectNotTracked(aspect)


def _repeated(decisions: list[Decision]) -> Iterator[list[Decision]]:
    """With all decisions repeated, and with each of them alone."""
    for times in REPETITIONS if decisions else ():
        yield [decision for decision in decisions for _ in range(times)]
    for place in range(len(decisions)) if len(decisions) > 1 else ():
        yield [*decisions[: place + 1], *decisions[place:]]


def _reordered(decisions: list[Decision]) -> Iterator[list[Decision]]:
    """Every order in which the nodes may have decided this. Raises AspectNotTracked if there are too many to try."""
    by_node: dict[Address, list[Decision]] = defaultdict(list)
    for decision in decisions:
        by_node[decision.node].append(decision)
    lanes = list(by_node.values())
    if factorial(len(decisions)) // prod(factorial(len(lane)) for lane in lanes) > MOST_INTERLEAVINGS:
        raise AspectNotTracked(WHOLE_ORDER)
    return islice(_interleavings(lanes), 1, None)  # the first is node after node, which was asked already


def _interleavings(lanes: list[list[Decision]]) -> Iterator[list[Decision]]:
    if len(lanes) <= 1:
        yield lanes[0] if lanes else []
        return
    for place, (first, *rest) in enumerate(lanes):
        for later in _interleavings([*lanes[:place], *([rest] if rest else []), *lanes[place + 1 :]]):
            yield [first, *later]


def repeats_left_out(checks: Iterable[object], dropped: bool) -> str:
    """A clause for the bound of a search that has dropped a repeated decision which a user's invariant might count."""
    return "; a decision that a node repeats counts once" if dropped and not all(map(is_shipped, checks)) else ""
