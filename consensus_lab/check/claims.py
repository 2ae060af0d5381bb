"""What a search can check: that something holds always, in some state, or whenever no node can make progress.

A search looks for a state that *settles* its claim. For `Always` and `Quiescent`, such a state is a counterexample. For
`Sometimes`, it is the proof.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import ClassVar

from consensus_lab.kernel import Invariant, View
from consensus_lab.language.line_breaks import summary_line

Predicate = Callable[[View], object]
"""A user's function of a view. It holds in a view if it returns a true value."""
PREDICATE = "CLAIM"
"""The name of every invariant that `as_invariant` makes of a predicate."""


@dataclass(frozen=True)
class Always:
    """The claim that all of these invariants hold in every state."""

    invariants: tuple[Invariant, ...]
    wanted: ClassVar[bool] = False  # the state that the search looks for is not wanted: it refutes this claim
    when_quiescent: ClassVar[bool] = False  # whether only those states count in which no node can make progress

    def __post_init__(self) -> None:
        if not self.invariants:
            raise ValueError("there is nothing to check: the cast claims no invariants, and none was named")

    def settled_by(self, view: View) -> str | None:
        """Return the first violation in this view as a sentence, or None if all invariants hold."""
        for invariant in self.invariants:
            violation = invariant.refute(view)
            if violation:
                return str(violation)
        return None

    @property
    def sentences(self) -> tuple[str, ...]:
        """The claim in the words of a verdict, with one line for each invariant."""
        return tuple(f"always {claim}" for claim in self.invariants)


@dataclass(frozen=True)
class Quiescent(Always):
    """The claim that the invariants hold whenever no node can make progress without a fault or its repair."""

    when_quiescent: ClassVar[bool] = True

    @property
    def sentences(self) -> tuple[str, ...]:
        return tuple(f"when no node can make progress, {claim}" for claim in self.invariants)


@dataclass(frozen=True)
class Sometimes:
    """The claim that the goal holds in some state. It guards against checks that pass because nothing ever happens."""

    goal: Predicate
    wanted: ClassVar[bool] = True  # the state that the search looks for proves this claim
    when_quiescent: ClassVar[bool] = False

    def settled_by(self, view: View) -> str | None:
        """Return a sentence if the goal holds in this view, and otherwise None."""
        return f"{in_words(self.goal)}: reached" if self.goal(view) else None

    @property
    def sentences(self) -> tuple[str, ...]:
        return (f"sometimes {in_words(self.goal)}",)


Claim = Always | Quiescent | Sometimes


def in_words(predicate: Callable[..., object]) -> str:
    """Describe a user's function for a verdict: by the first line of its docstring, or else by its name."""
    summary = summary_line(predicate.__doc__).removesuffix(".")
    if summary:
        return summary
    name: str = getattr(predicate, "__name__", type(predicate).__name__)  # a callable object may have no name
    if "lambda" in name:
        return "the goal"
    return name.replace("_", " ")


def as_invariant(given: Invariant | Predicate) -> Invariant:
    """Turn a predicate into an invariant. An invariant is returned as it is."""
    if isinstance(given, Invariant):
        return given

    def check(view: View) -> str | None:
        return None if given(view) else "it does not hold"

    # `engine.aspects.is_shipped` tells by the module whether an invariant is a user's.
    check.__module__ = getattr(given, "__module__", "")
    return Invariant(PREDICATE, in_words(given), check)
