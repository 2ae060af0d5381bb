"""What a search tracks for its invariants besides the nodes, and how it notices that an invariant needs more.

An *aspect* is a fact about a run that a state need not store, such as the number of faults or the order of decisions.
Every aspect that a search stores makes more states differ. So the search begins with the least: processes, journals,
and each node's own decisions. If an invariant reads more, the view raises `AspectNotTracked`, and the search begins
again and tracks that aspect, too. If no search of this kind can track it, the view raises `kernel.Unseen`, and the
invariant is not judged.

In two cases the view does return something incomplete, so the search must notice in another way that it matters:

- Timeouts, and the messages that crashes and cuts lose, are counted only up to a limit. See `AtLeast`.
- `decisions` are sorted by node and lack repetitions. See `try_other_decisions`.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from math import factorial, prod
from typing import Any, ClassVar, Literal, NoReturn

from consensus_lab.kernel import Address, Decision, View
from consensus_lab.kernel.cast import PACKAGE_PREFIX
from consensus_lab.kernel.invariant import Commute, Unseen

MOST_COUNTED = 32
"""If an invariant needs it, a search counts events that its bound does not limit, such as timeouts, this far."""
MOST_ORDERS = 4
"""After this many different `commute` functions, the whole order is tracked. An invariant may make a new function each
time that it runs, and the search would otherwise begin again for ever.
"""
MOST_INTERLEAVINGS = 720
"""`try_other_decisions` tries every order of the decisions if there are at most this many, as for six nodes."""
REPETITIONS = (2, 9)
"""How often `try_other_decisions` repeats each decision."""


@dataclass(frozen=True)
class OrderOfDecisions:
    """Tells a search to store the order of decisions, except between two for which `commute` returns True."""

    commute: Commute


@dataclass(frozen=True)
class TimeoutCount:
    """Tells a search to count timeouts, up to the number `most`."""

    most: int


@dataclass(frozen=True)
class OutageLossCount:
    """Tells a search to count the messages that crashes and cuts have lost, up to the number `most`."""

    most: int


def never_commute(one: Decision, other: Decision) -> bool:
    """No two decisions may change places."""
    return False


Aspect = Literal["at_rest", "faults", "timeouts", "repeats"] | OrderOfDecisions | TimeoutCount | OutageLossCount
"""A fact about a run that a search stores only if an invariant reads it. "repeats" are a node's repeated decisions."""
Aspects = frozenset[Aspect]
WHOLE_ORDER = OrderOfDecisions(never_commute)
"""Tells a search to store the exact order of all decisions."""


class AspectNotTracked(BaseException):
    """An invariant reads something that the search does not track. The search catches this and begins again.

    It is not an `Exception`, so that an ``except Exception`` in an invariant does not swallow it.
    """

    def __init__(self, aspect: Aspect) -> None:
        self.aspect = aspect


def commute_functions_in(aspects: Aspects) -> list[Commute]:
    """Return the `commute` functions of all invariants that read the order of decisions."""
    return [aspect.commute for aspect in aspects if isinstance(aspect, OrderOfDecisions)]


def commute_in_all(functions: Sequence[Commute]) -> Commute:
    """Return a function that lets two decisions change places only if all of these functions do."""
    return lambda one, other: all(commute(one, other) for commute in functions)


def timeouts_to_count(aspects: Aspects) -> int:
    """Return the number up to which the search must count timeouts."""
    most = 1 if "timeouts" in aspects else 0  # counting to 1 tells whether there was any
    for aspect in aspects:
        if isinstance(aspect, TimeoutCount):
            most = max(most, aspect.most)
    return most


def outage_losses_to_count(aspects: Aspects) -> int:
    """Return the number up to which the search must count the messages that crashes and cuts lose."""
    return max((aspect.most for aspect in aspects if isinstance(aspect, OutageLossCount)), default=0)


class AtLeast:
    """Stands in for a number of timeouts that is known only to be at least `least`, because the counter is full.

    With `least` 3, ``timeouts >= 2`` is true. ``timeouts >= 5`` is unknown, so it raises AspectNotTracked, and the
    search begins again and counts up to 5. Arithmetic needs the exact number, so it raises Unseen.
    """

    counted_by: ClassVar[type[TimeoutCount | OutageLossCount]] = TimeoutCount

    def __init__(self, least: int, outside_counter: int) -> None:
        self._least = least
        # The part of the number that the counter does not hold, such as the timeouts before the search began.
        self._outside_counter = outside_counter

    def _reaches(self, number: Any) -> bool:
        """Return True if there were at least this many, and raise if that is not known."""
        if number <= self._least:
            return True
        if number - self._outside_counter > MOST_COUNTED:
            self._refuse()  # no search counts that far
        # Ask for a new search that counts far enough to answer this comparison.
        rounded_up = -int(-number // 1)  # the ceiling of the number
        raise AspectNotTracked(self.counted_by(rounded_up - self._outside_counter))

    def _refuse(self, *_: object) -> NoReturn:
        self._needs_exact_number()

    def _needs_exact_number(self) -> NoReturn:
        """Give up on the invariant: it needs the exact number, which this search cannot know."""
        raise Unseen("the exact number of timeouts", "give --timeouts, or use fuzz")

    def __bool__(self) -> bool:
        return True

    def __ge__(self, number: float) -> bool:
        return self._reaches(number)

    def __gt__(self, number: float) -> bool:
        next_whole_number = number // 1 + 1
        return self._reaches(next_whole_number)

    def __lt__(self, number: float) -> bool:
        return not self >= number

    def __le__(self, number: float) -> bool:
        return not self > number

    def __eq__(self, number: object) -> bool:
        if not isinstance(number, int | float):
            self._refuse()
        # If there were surely more, the answer is False. In every other case it is unknown, and `>` raises.
        return not self > number

    def __format__(self, _: str) -> str:
        return repr(self)

    def __repr__(self) -> str:
        return f"{self._least} or more"

    # All of these would need the exact number.
    __hash__ = __index__ = __int__ = __float__ = __neg__ = __abs__ = __pow__ = __and__ = _refuse
    __add__ = __radd__ = __sub__ = __rsub__ = __mul__ = __rmul__ = __mod__ = __rmod__ = _refuse
    __floordiv__ = __rfloordiv__ = __truediv__ = __rtruediv__ = _refuse


class AtLeastFaults(AtLeast):
    """Stands in for a number of faults. As in a `World`, it includes each message that a crash or a cut has lost.

    Most invariants ask only whether there was any fault, so a search does not count those messages until it must.
    """

    counted_by = OutageLossCount

    def _needs_exact_number(self) -> NoReturn:
        if self._least - self._outside_counter < MOST_COUNTED:
            raise AspectNotTracked(OutageLossCount(MOST_COUNTED))
        raise Unseen("the exact number of faults, which includes every message that a crash or a cut loses", "use fuzz")


def is_shipped(check: object) -> bool:
    """Return whether an invariant's function belongs to this library, and not to a user.

    Only users' invariants are tried with reordered decisions. Those of the library read `view.chronicle` if the order
    between nodes matters to them.
    """
    module_name = str(getattr(check, "__module__", ""))
    return module_name.startswith(PACKAGE_PREFIX)


class RearrangedView:
    """A view that is like another one, except for its `decisions`.

    Invariants share helper functions, called summaries. `view.derive(summary, *about)` returns `summary(view, *about)`,
    and caches it. A cached result is valid here only if the summary does not read the decisions. The function
    `reads_decisions(summary, about)` says whether it may, in which case it runs again.
    """

    def __init__(self, view: View, decisions: Sequence[Decision], reads_decisions: Callable[..., bool]) -> None:
        self._view = view
        self._reads_decisions = reads_decisions
        self.decisions = decisions

    def derive[T](self, summary: Callable[..., T], *about: Hashable) -> T:
        if self._reads_decisions(summary, about):
            return summary(self, *about)
        return self._view.derive(summary, *about)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._view, name)


def try_other_decisions(
    view: View,
    question: Callable[[Any], bool],
    answer: bool,
    untracked: Sequence[Aspect],
    reads_decisions: Callable[..., bool] = lambda *_: True,
) -> None:
    """Raise AspectNotTracked if ``question(view)`` differs from `answer` when the decisions are repeated or reordered.

    A real run lists all decisions in the order of time, and a user's invariant may rely on that. To save states, a
    search lists them node by node and drops repetitions. `untracked` names which of the two it does. If that affects
    the answer, the exception makes the search begin again and store the missing information.

    All orders are tried, but only a few repetitions, because there are infinitely many. If the search has dropped a
    repeated decision, the verdict therefore says so (see `repeats_left_out`).
    """
    # `question` evaluates the invariant on a view, and `answer` is its result on the original view.
    decisions = list(view.decisions)
    for aspect in untracked:
        alternatives = _with_repetitions(decisions) if aspect == "repeats" else _other_orders(decisions)
        for alternative in alternatives:
            if question(RearrangedView(view, alternative, reads_decisions)) != answer:
                raise AspectNotTracked(aspect)


def _with_repetitions(decisions: list[Decision]) -> Iterator[list[Decision]]:
    """Yield the list with all decisions repeated, and then with each single one doubled.

    With REPETITIONS = (2, 9), the decisions AB give AABB and AAAAAAAAABBBBBBBBB, and then AAB and ABB.
    """
    if not decisions:
        return
    for times in REPETITIONS:
        all_repeated = []
        for decision in decisions:
            all_repeated += [decision] * times
        yield all_repeated
    if len(decisions) > 1:
        for position, decision in enumerate(decisions):
            yield [*decisions[:position], decision, *decisions[position:]]


def _other_orders(decisions: list[Decision]) -> Iterator[list[Decision]]:
    """Return every other order in which the nodes may have decided. Each node's own decisions keep their order.

    Raises AspectNotTracked if there are too many orders to try.
    """
    by_node: dict[Address, list[Decision]] = defaultdict(list)
    for decision in decisions:
        by_node[decision.node].append(decision)
    sequences = list(by_node.values())
    # Count the ways to merge these sequences: all permutations, divided by those that only reorder within a node.
    orders_within_nodes = prod(factorial(len(sequence)) for sequence in sequences)
    interleaving_count = factorial(len(decisions)) // orders_within_nodes
    if interleaving_count > MOST_INTERLEAVINGS:
        raise AspectNotTracked(WHOLE_ORDER)
    # Skip the first interleaving. It lists the decisions node after node, and the invariant has seen that already.
    return islice(_interleavings(sequences), 1, None)


def _interleavings(sequences: list[list[Decision]]) -> Iterator[list[Decision]]:
    """Yield every way to merge these nonempty sequences into one: AB and C give ABC, ACB and CAB."""
    if len(sequences) <= 1:
        yield sequences[0] if sequences else []
        return
    for position, (first, *rest) in enumerate(sequences):
        remaining = sequences.copy()
        if rest:
            remaining[position] = rest
        else:
            del remaining[position]
        for tail in _interleavings(remaining):
            yield [first, *tail]


def repeats_left_out(checks: Iterable[object], has_dropped_repeats: bool) -> str:
    """Return a clause for the verdict if the search has dropped a repeated decision that a user's check might count."""
    if has_dropped_repeats and not all(is_shipped(check) for check in checks):
        return "; a decision that a node repeats counts once"
    return ""
